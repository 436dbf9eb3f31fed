//! The rule for old states that readers keep in memory: the scans of remote clients, and the long
//! answers of commands.

use super::Usage;

/// One or more successive states that readers keep.
#[derive(Clone, Copy, Debug)]
pub struct PinnedStates {
    /// The usage of the first of them.
    pub oldest: Usage,
    /// The sum of their sizes.
    pub bytes: usize,
}

/// Returns `true` if these states, the oldest first, can keep more than `max_bytes` alive besides
/// the present state. One state alone is always allowed.
pub fn pins_too_much(pinned: &[PinnedStates], present: Usage, max_bytes: usize) -> bool {
    // A state shares with the next one whatever was not replaced between them.
    let successors = pinned.iter().skip(1).map(|next| next.oldest).chain([present]);
    let kept = pinned.iter().zip(successors).map(|(PinnedStates { oldest, bytes }, next)| {
        next.replaced.saturating_sub(oldest.replaced).min(*bytes as u64)
    });
    pinned.first().is_some_and(|first| kept.sum::<u64>() > max_bytes.max(first.oldest.bytes) as u64)
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    /// Applies the rule to states of 100 bytes, each given by the bytes that were replaced before
    /// it.
    fn is_too_much(states: &[u64], present: u64, max_bytes: usize) -> bool {
        let usage = |replaced| Usage { bytes: 100, replaced, ..Usage::default() };
        let pinned =
            states.iter().map(|replaced| PinnedStates { oldest: usage(*replaced), bytes: 100 });
        pins_too_much(&Vec::from_iter(pinned), usage(present), max_bytes)
    }

    #[test]
    fn a_state_counts_with_what_was_replaced_until_the_next() {
        assert!(!is_too_much(&[], 9000, 0));
        assert!(!is_too_much(&[0], 9000, 0), "one state is always allowed");
        assert!(!is_too_much(&[0, 0, 0], 9000, 0), "these are one state");
        assert!(!is_too_much(&[0, 8980], 9000, 120));
        assert!(is_too_much(&[0, 8979], 9000, 120));
    }
}

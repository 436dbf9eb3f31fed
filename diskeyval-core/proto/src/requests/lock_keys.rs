//! Refuses the writes that would take a lock from its holder, or block it.
//!
//! The requests of a lock are ordinary batches, so they are known by their shape. In the queue of a
//! lock, a write may only:
//!
//! 1. check or read keys;
//! 2. set the key that names a lease, with that lease, which enters the queue;
//! 3. delete such a key in a batch that revokes its lease, as `unlock --force` does;
//! 4. delete a stray key.
//!
//! This is checked where a node or client takes a write, and never when it is applied: the logs of
//! earlier releases have other writes, and must give the same state.

use alloc::format;
use alloc::vec::Vec;

use crate::mutants::mutate;
use crate::text::escape;
use crate::types::{
    Action, Content, Expiry, LeaseAction, Op, Refusal, is_in_queue, parse_queue_key,
};

/// How many bytes of a key, and of the name of its lock, a refusal quotes.
const MAX_QUOTED: usize = 200;

/// Returns an error if a write changes the queue of a lock as no lock does.
#[inline(always)]
pub(super) fn check_write(content: &Content) -> Result<(), Refusal> {
    let names_queue = match content {
        Content::Command(command) => is_in_queue(command.key()),
        Content::Batch(operations) => operations.names_queue,
    };
    if names_queue { decode_and_check(content) } else { Ok(()) }
}

#[cold]
fn decode_and_check(content: &Content) -> Result<(), Refusal> {
    match content {
        Content::Command(command) => check_lock_keys(&[command.clone().operation()]),
        Content::Batch(operations) => check_lock_keys(&Vec::from_iter(operations.iter())),
    }
}

/// Checks the operations of one write. Whoever joins the writes of several callers into a batch
/// checks each first, since a batch is refused as a whole.
///
/// # Errors
/// [`Refusal::BadBatch`] if they change the queue of a lock as no lock does.
pub fn check_lock_keys(ops: &[Op]) -> Result<(), Refusal> {
    // A range deletion skips the keys of locks when it is applied.
    let changes_its_key =
        |op: &&Op| !op.action.is_check() && !op.action.is_report() && op.range().is_none();
    for op in ops.iter().filter(changes_its_key) {
        let Some((name, named_lease)) = parse_queue_key(&op.key) else { continue };
        let is_allowed = match (&op.action, named_lease) {
            (Action::Set(_, Expiry::Lease(lease)), Some(named)) => *lease == named,
            (Action::Delete, Some(named)) => {
                let is_revoked = ops.contains(&Op::lease(LeaseAction::Revoke(named)));
                mutate!(is_revoked, BareDeleteOfLockPasses => true);
                is_revoked
            }
            (Action::Delete, None) => true,
            _ => false,
        };
        if !is_allowed {
            let [key, name] =
                [&op.key[..], name].map(|text| escape(&text[..text.len().min(MAX_QUOTED)]));
            let why = format!(
                "the key \"{key}\" belongs to the lock \"{name}\", so no write may change it: \
                 leave it out, or use a key outside `lock/`; `unlock --force` takes a lock away"
            );
            return Err(Refusal::BadBatch { why });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;
    use crate::types::{Batch, Command, Expect, KeyRange, LeaseId, Operations, Patch};

    const QUEUE: &str = "lock/1/a/";
    const KEY: &str = "lock/1/a/000000000000002a";
    const STRAY: &str = "lock/1/a/42";
    const LEASE: LeaseId = LeaseId(42);
    const TTL: Duration = Duration::from_secs(1);

    /// Checks a batch as the program has made it, and as it arrives from a client.
    fn passes(batch: impl Into<Batch>) -> bool {
        let own = batch.into().into_operations().expect("no mistake");
        let sent = Operations::parse(own.independent, own.count, own.time, own.bytes.clone());
        assert_eq!(sent.as_ref(), Some(&own));
        check_write(&Content::Batch(own)).is_ok()
    }

    fn revoke(lease: LeaseId) -> Op {
        Op::lease(LeaseAction::Revoke(lease))
    }

    fn changes_of(key: &'static str) -> [Op; 9] {
        [
            Op::set(key, "v"),
            Op::set(key, "v").expires(TTL),
            Op::set(key, "v").expires(Expiry::Keep),
            Op::set(key, "v").expires(LeaseId(43)),
            Op::expire(key, Expiry::Never),
            Op::expire(key, LEASE),
            Op::add(key, 1),
            Op::append(key, "v").expires(LEASE),
            Op::new(key, Action::Patch(Patch::new(b"v", &[]), LEASE.into())),
        ]
    }

    #[test]
    fn the_requests_of_a_lock_pass() {
        let is_held = || Op::check(KEY, Expect::Revision(7));
        assert!(passes(Batch::entering(&QUEUE.into(), "n1".into(), TTL, true)));
        assert!(passes([Op::check_none(QUEUE), Op::set(KEY, "n1").expires(LEASE)]));
        assert!(passes([is_held(), Op::set("work", "done")]));
        assert!(passes([is_held(), revoke(LEASE)]));
        assert!(passes([is_held(), revoke(LEASE), Op::delete(KEY)]));
        assert!(passes(Op::check_count(KeyRange::prefix(QUEUE), 0..=1)));
        assert!(passes(Op::delete(STRAY)));
    }

    #[test]
    fn no_other_change_of_a_queue_passes() {
        for op in [KEY, STRAY, QUEUE].into_iter().flat_map(changes_of) {
            assert!(!passes([Op::set("k", "v"), op.clone(), revoke(LEASE)]), "{op:?}");
        }
        assert!(!passes(Op::set(STRAY, "v").expires(LEASE)));
        assert!(!passes(Op::delete(KEY)));
        assert!(!passes([revoke(LeaseId(43)), Op::delete(KEY)]));
        assert!(!passes([revoke(LEASE).only_if_exists(), Op::delete(KEY)]));
        for command in [Command::set(KEY, "v"), Command::set(STRAY, "v"), Command::delete(KEY)] {
            assert!(check_write(&command.into()).is_err());
        }
    }

    #[test]
    fn keys_outside_the_queues_are_ordinary() {
        for key in [
            "lock/",
            "lock/orders",
            "lock/1/a",
            "lock/2/a/000000000000002a",
            "lock/01/a/000000000000002a",
            "lock/+1/a/000000000000002a",
            "lock/99999999999999999999999/a/",
            "locked/1/a/000000000000002a",
        ] {
            assert!(changes_of(key).into_iter().chain([Op::delete(key)]).all(passes), "{key}");
            assert!(check_write(&Command::set(key, KEY).into()).is_ok(), "{key}");
        }
    }
}

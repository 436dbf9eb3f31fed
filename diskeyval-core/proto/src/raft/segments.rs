//! A list that grows at the end and is released at the beginning. The cost of each step does not
//! depend on the length.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::mutants::{Mutant, is};

/// The number of elements in a segment.
const SEGMENT_LEN: usize = 1024;

/// Segments of equal size. Only the last one may be incomplete, and elements at the beginning of
/// the first may be released.
#[derive(Clone, Debug, Hash)]
pub(super) struct Segments<T> {
    segments: VecDeque<Vec<T>>,
    /// The number of released elements in the first segment. Default values have replaced them.
    released_len: usize,
    /// The number of elements that are not released.
    len: usize,
}

impl<T> Default for Segments<T> {
    fn default() -> Segments<T> {
        Segments { segments: VecDeque::new(), released_len: 0, len: 0 }
    }
}

impl<T: Default> Segments<T> {
    pub(super) fn push(&mut self, element: T) {
        if (self.released_len + self.len).is_multiple_of(SEGMENT_LEN) {
            self.segments.push_back(Vec::with_capacity(SEGMENT_LEN));
        }
        if let Some(last) = self.segments.back_mut() {
            last.push(element);
            self.len += 1;
        }
    }

    pub(super) fn pop(&mut self) -> Option<T> {
        if self.len == 0 {
            return None;
        }
        let last = self.segments.back_mut()?;
        let element = last.pop();
        if last.is_empty() {
            self.segments.pop_back();
        }
        self.len -= usize::from(element.is_some());
        if self.len == 0 {
            self.segments.clear();
            self.released_len = 0;
        }
        element
    }

    /// Releases elements at the beginning. `prepare` gets the elements whose memory is about to be
    /// freed.
    pub(super) fn release(&mut self, count: usize, prepare: impl Fn(&[T])) {
        let count = count.min(self.len);
        self.len -= count;
        if self.len == 0 {
            self.segments.clear();
            self.released_len = 0;
            return;
        }
        self.released_len += count;
        while self.released_len >= SEGMENT_LEN {
            if let Some(segment) = self.segments.pop_front() {
                prepare(&segment);
            }
            self.released_len -= SEGMENT_LEN;
        }
        debug_assert!(!self.segments.is_empty(), "the remaining elements have a segment");
        if is(Mutant::ReleasedEntriesStay) {
            return;
        }
        // Elements can be large, so they do not wait for the rest of their segment.
        let first = self.segments.front_mut();
        if let Some(released) = first.and_then(|first| {
            first.get_mut(self.released_len.saturating_sub(count)..self.released_len)
        }) {
            prepare(released);
            released.fill_with(T::default);
        }
    }

    pub(super) fn get(&self, at: usize) -> Option<&T> {
        let at = at.checked_add(self.released_len)?;
        self.segments.get(at / SEGMENT_LEN)?.get(at % SEGMENT_LEN)
    }

    pub(super) fn last(&self) -> Option<&T> {
        self.segments.back()?.last()
    }

    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Returns the elements from a position on.
    pub(super) fn from(&self, at: usize) -> impl Iterator<Item = &T> + Clone {
        let start = self.released_len + at.min(self.len);
        let segments = self
            .segments
            .range((start / SEGMENT_LEN).min(self.segments.len())..)
            .map(Vec::as_slice);
        segments.enumerate().flat_map(move |(n, segment)| match n {
            0 => segment.get(start % SEGMENT_LEN..).unwrap_or_default(),
            _ => segment,
        })
    }

    /// Returns how many elements at the beginning fulfil a condition. After the first that does
    /// not, none may.
    pub(super) fn partition_point(&self, fulfils: impl Fn(&T) -> bool) -> usize {
        let full = self.segments.partition_point(|segment| segment.last().is_some_and(&fulfils));
        // Released elements of the first segment precede all others, so they are counted as
        // fulfilling.
        let skipped = if full == 0 { self.released_len } else { 0 };
        let within = self.segments.get(full).map_or(0, |segment| {
            segment.get(skipped..).map_or(0, |segment| skipped + segment.partition_point(&fulfils))
        });
        (full * SEGMENT_LEN + within).saturating_sub(self.released_len).min(self.len)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_behave_like_a_vector() {
        let mut segments = Segments::default();
        let mut vector = Vec::new();
        for round in [SEGMENT_LEN - 1, 1, 1, 3 * SEGMENT_LEN, 7] {
            for _ in 0..round {
                segments.push(vector.len());
                vector.push(vector.len());
            }
            assert_eq!((segments.len(), segments.last()), (vector.len(), vector.last()));
            for at in [0, SEGMENT_LEN - 1, SEGMENT_LEN, vector.len() - 1, vector.len()] {
                assert_eq!(segments.get(at), vector.get(at));
                assert!(segments.from(at).eq(vector.iter().skip(at)));
                assert_eq!(
                    segments.partition_point(|n| *n < at),
                    vector.partition_point(|n| *n < at)
                );
            }
        }
        for count in [1, 5, SEGMENT_LEN - 7, 1, 2, SEGMENT_LEN + 3, 0] {
            segments.release(count, |_| {});
            vector.drain(..count);
            segments.push(vector[vector.len() - 1] + 1);
            vector.push(vector[vector.len() - 1] + 1);
            assert_eq!((segments.len(), segments.last()), (vector.len(), vector.last()));
            for at in [0, 1, SEGMENT_LEN - 1, SEGMENT_LEN, vector.len() - 1, vector.len()] {
                assert_eq!(segments.get(at), vector.get(at));
                assert!(segments.from(at).eq(vector.iter().skip(at)));
                let limit = vector[0] + at;
                assert_eq!(
                    segments.partition_point(|n| *n < limit),
                    vector.partition_point(|n| *n < limit)
                );
            }
        }
        while let Some(last) = vector.pop() {
            assert_eq!(segments.pop(), Some(last));
            assert_eq!(segments.len(), vector.len());
        }
        assert_eq!((segments.pop(), segments.len()), (None, 0));
    }

    #[test]
    fn a_released_element_is_dropped_at_once() {
        let element = alloc::rc::Rc::new(());
        let mut segments = Segments::default();
        for _ in 0..3 * SEGMENT_LEN {
            segments.push(Some(element.clone()));
        }
        for count in [1, 7, SEGMENT_LEN, SEGMENT_LEN - 8, SEGMENT_LEN - 1] {
            segments.release(count, |_| {});
            assert_eq!(alloc::rc::Rc::strong_count(&element) - 1, segments.len());
        }
    }

    #[test]
    fn released_segments_free_their_memory() {
        let mut segments = Segments::default();
        for n in 0..10 * SEGMENT_LEN {
            segments.push(n);
            segments.release(usize::from(n >= 5), |_| {});
            assert!(segments.segments.len() <= 2);
        }
        segments.release(usize::MAX, |_| {});
        assert!(segments.len() == 0 && segments.segments.is_empty());
        segments.push(7);
        assert_eq!(segments.get(0), Some(&7));
    }
}

//! The lines of a story of one kind, and the choice among them.

use std::collections::BTreeMap;

use diskeyval_proto::internal::SmallSort;

use crate::trace::observe::Time;

/// A story has so many of the first lines, of the last lines, and of those about a key that the
/// failure names.
const LISTED: usize = 4;

/// For each text: when it was true first and last, and how often.
#[derive(Default)]
pub(super) struct Lines(BTreeMap<String, (Time, Time, usize)>);

impl Lines {
    pub(super) fn add(&mut self, at: Time, text: String) {
        let (_, last, count) = self.0.entry(text).or_insert((at, at, 0));
        (*last, *count) = (at, *count + 1);
    }

    /// Adds the lines that matter most to a list, each with whether it is a likely cause. Returns
    /// the number of the others.
    pub(super) fn choose(
        self,
        failure: &str,
        are_faults: bool,
        chosen: &mut Vec<(Time, String, bool)>,
    ) -> usize {
        let words: Vec<&str> = failure
            .split(|letter: char| letter.is_whitespace() || "`\"',".contains(letter))
            .collect();
        let is_named =
            |text: &str| text.split('`').skip(1).step_by(2).any(|key| words.contains(&key));
        let mut lines = Vec::from_iter(self.0);
        lines.small_sort_by_key(|(_, (_, last, _))| core::cmp::Reverse(*last));
        let mut listed: Vec<_> =
            lines.extract_if(.., |(text, _)| is_named(text)).take(LISTED).collect();
        listed.extend(lines.drain(..lines.len().min(LISTED)));
        lines.small_sort_by_key(|(_, (first, ..))| *first);
        listed.extend(lines.drain(..lines.len().min(LISTED)));
        for (text, (first, last, count)) in listed {
            let is_cause = are_faults || is_named(&text);
            let text = if count == 1 {
                text
            } else {
                format!("{text} ({count} times until {})", super::seconds(last))
            };
            chosen.push((first, text, is_cause));
        }
        lines.len()
    }
}

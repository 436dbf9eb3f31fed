//! `import --between`: sets only the keys whose last write lies in a range of revisions, such as
//! that of a bad deploy.
//!
//! It needs no history, since each key has the revision of its last write.

use std::collections::BTreeMap;

use diskeyval_host::command::{Command, Failed, Listing, Page, Span, as_text, text};
use diskeyval_mio::{Bytes, Expect, Op};

use super::Pair;
use crate::commands::writes::decide;
use crate::commands::{Target, print_part};
use crate::exit::Failure;
use crate::log;
use crate::table::count;

/// A page has so many pairs for each key that the page before has settled. So the keys between
/// those of the file cost a bounded share.
const PAIRS_PER_KEY: usize = 8;

pub(in crate::commands) struct Between {
    after: u64,
    until: u64,
    pub(super) is_dry_run: bool,
    /// The most pairs of the next page.
    page_limit: usize,
    /// The keys that a dry run has listed.
    pub(super) listed: usize,
    /// How many keys were passed over for each reason.
    passed_over: BTreeMap<Reason, u64>,
}

/// Why a key does not get the value that the file has for it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Absent,
    WrittenBefore,
    WrittenAfter,
}

impl Reason {
    /// Returns the words before a key in the list of a dry run.
    fn label(self) -> &'static str {
        match self {
            Reason::Absent => "absent",
            Reason::WrittenBefore => "written before the range",
            Reason::WrittenAfter => "written after the range",
        }
    }

    /// Says what becomes of this number of keys.
    fn summary(self, keys: u64) -> String {
        match self {
            Reason::Absent => format!(
                "{} absent, since --between creates no key: to bring deleted keys back, import \
                 their lines without it",
                count(keys, "key of the file stays", "keys of the file stay")
            ),
            Reason::WrittenBefore | Reason::WrittenAfter => {
                format!("{} another value, {}", count(keys, "key keeps", "keys keep"), self.label())
            }
        }
    }
}

/// The pairs to set, each with the revision that its key has.
struct Plan<'p> {
    /// The revision of the last read.
    revision: u64,
    pairs: Vec<(&'p Pair, u64)>,
    /// The other pairs, except those whose keys have their values already.
    passed_over: Vec<(&'p Pair, Reason)>,
}

impl Between {
    pub(in crate::commands) fn new(
        after: u64,
        until: u64,
        is_dry_run: bool,
    ) -> Result<Between, Failure> {
        match after < until {
            true => Ok(Between {
                after,
                until,
                is_dry_run,
                page_limit: PAIRS_PER_KEY,
                listed: 0,
                passed_over: BTreeMap::new(),
            }),
            false => Err(Failure::input(
                "the range begins after REVISION, so UNTIL has to be higher: check the numbers",
            )),
        }
    }

    /// Sets those of the pairs that are due in one write. Returns its revision and their number, or
    /// the answer that has failed.
    pub(super) fn write(
        &mut self,
        target: &mut dyn Target,
        pairs: &[Pair],
    ) -> Result<Result<(u64, usize), Failed>, Failure> {
        // A key that fails its check has left the range, so this ends.
        loop {
            let Plan { revision, pairs: due, passed_over } = match self.plan(target, pairs)? {
                Ok(plan) => plan,
                Err(answer) => return Ok(Err(answer)),
            };
            if self.is_dry_run || due.is_empty() {
                self.listed += due.len();
                let line = |(pair, revision): &(&Pair, u64)| {
                    format!("{revision} {}\n", text::escape(&pair.key))
                };
                print_part(due.iter().map(line).collect::<String>().as_bytes())?;
                self.pass_over(&passed_over);
                return Ok(Ok((revision, 0)));
            }
            let operations = due.iter().flat_map(|(pair, revision)| {
                [Op::check(pair.key.clone(), Expect::Revision(*revision)), pair.set()]
            });
            match decide(target, operations.collect())? {
                Ok(done) if !done.applied => {}
                Ok(done) => {
                    self.pass_over(&passed_over);
                    return Ok(Ok((done.revision, due.len())));
                }
                Err(answer) => return Ok(Err(answer)),
            }
        }
    }

    /// Counts the keys that a plan has left alone. A plan that fails is made again, so only one
    /// that was carried out counts.
    fn pass_over(&mut self, pairs: &[(&Pair, Reason)]) {
        for (pair, reason) in pairs {
            *self.passed_over.entry(*reason).or_default() += 1;
            if self.is_dry_run {
                log::notice(&format!("{}: {}", reason.label(), text::escape(&pair.key)));
            }
        }
    }

    /// Says on stderr how many keys still differ from the file.
    pub(super) fn report_passed_over(&self) {
        for (reason, keys) in &self.passed_over {
            log::warning(&reason.summary(*keys));
        }
    }

    /// Reads the keys, and keeps those that were last written in the range, with another value.
    fn plan<'p>(
        &mut self,
        target: &mut dyn Target,
        pairs: &'p [Pair],
    ) -> Result<Result<Plan<'p>, Failed>, Failure> {
        // Of several lines for a key, the last one counts.
        let mut unread = BTreeMap::new();
        pairs.iter().for_each(|pair| _ = unread.insert(&pair.key[..], pair));
        let mut plan = Plan { revision: 0, pairs: Vec::new(), passed_over: Vec::new() };
        // Escapes take ten times as long as digits.
        let is_hex = pairs.iter().any(|pair| as_text(&pair.value).is_none());
        while let Some((&first, &last)) = unread.keys().next().zip(unread.keys().next_back()) {
            let [from, to] = [first, last].map(Bytes::copy_from_slice);
            let (span, limit) = match first == last {
                true => (Span::Prefix(from), Some(1)),
                false => (Span::Between(from, to), Some(self.page_limit)),
            };
            let page: Page = match target.json(&Command::Page(Listing { span, limit, is_hex }))? {
                Ok(page) => page,
                Err(answer) => return Ok(Err(answer)),
            };
            // What is written from now on is no part of the mistake.
            (plan.revision, self.until) = (page.revision, self.until.min(page.revision));
            if self.until <= self.after {
                let why = format!(
                    "this cluster is only at revision {}: check the numbers",
                    page.revision
                );
                return Ok(Err(Failed::refused(why)));
            }
            let (mut read_to, before) = (first.to_vec(), unread.len());
            for found in page.pairs {
                read_to = found.key_bytes();
                let Some(pair) = unread.remove(&read_to[..]) else { continue };
                if found.value_bytes().is_some_and(|value| value == pair.value) {
                    continue;
                }
                if found.revision <= self.after {
                    plan.passed_over.push((pair, Reason::WrittenBefore));
                } else if found.revision > self.until {
                    plan.passed_over.push((pair, Reason::WrittenAfter));
                } else {
                    plan.pairs.push((pair, found.revision));
                }
            }
            // The keys that the page has passed are absent.
            let is_ahead = |key: &[u8]| {
                key > first && if page.more { key > &read_to[..] } else { key == last }
            };
            while let Some(absent) = unread.first_entry().filter(|next| !is_ahead(next.key())) {
                plan.passed_over.push((absent.remove(), Reason::Absent));
            }
            // A page that was cut by the end of the batch says nothing about the keys after that.
            if page.more && first != last {
                self.page_limit = PAIRS_PER_KEY * (before - unread.len());
            }
        }
        Ok(Ok(plan))
    }
}

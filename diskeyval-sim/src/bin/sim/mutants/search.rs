//! Searches for a case that violates a rule with a mutant, and none without it.

use core::ops::Range;
use core::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::borrow::Cow;
use std::time::Duration;

use diskeyval_proto::mutants::{Mutant, arm, hits};
use diskeyval_sim::internal::draw::Wishes;
use diskeyval_sim::internal::draw::kinds::KINDS;
use diskeyval_sim::internal::hunt::{Quarry, hunt, run_seed};
use diskeyval_sim::internal::run::{Wanted, run_without};

use super::disk::By;
use super::hints::{Case, kept_plan};
use super::time_limit::TimeLimit;
use crate::args::SeedsToTry;
use crate::exit::{Failure, say};
use crate::hunt::{SEARCHED, in_parts};

/// A space is given up after so many of its cases have failed without the mutant, too.
const MOST_UNSOUND: usize = 10;

/// Cases that are searched together.
pub(super) enum Space {
    One(Case),
    /// As `sim hunt` runs them: some standard seeds have a further run of another kind.
    Seeds(Range<u64>),
    /// A kept schedule with each of these numbers added to its noise.
    Noises(String, Range<u64>),
    Disk(By),
}

impl Space {
    /// Returns a hint, and then all other spaces, those that are most like it first.
    pub(super) fn around(hint: Option<&Case>, seeds: &SeedsToTry) -> Vec<Space> {
        let mut spaces: Vec<Space> = hint.cloned().map(Space::One).into_iter().collect();
        let &SeedsToTry::First(count) = seeds else {
            spaces.push(Space::Seeds(seeds.range()));
            return spaces;
        };
        let mut kinds = KINDS.map(|(_, seeds)| seeds);
        let mut disks = vec![By::Images, By::Rot];
        match hint {
            Some(Case::Seed(seed)) => kinds.sort_by_key(|kind| !kind.contains(seed)),
            Some(Case::Schedule { name, .. }) => spaces.push(Space::Noises(name.clone(), 0..count)),
            Some(Case::Disk(by, _)) => {
                disks.sort_by_key(|other| other != by);
                spaces.extend(disks.drain(..).map(Space::Disk));
            }
            None => {}
        }
        let first = |kind: Range<u64>| kind.start..kind.start.saturating_add(count).min(kind.end);
        spaces.extend(kinds.into_iter().map(first).map(Space::Seeds));
        spaces.extend(disks.into_iter().map(Space::Disk));
        spaces
    }
}

/// The search for one mutant.
pub(super) struct Search {
    pub(super) mutant: Mutant,
    pub(super) jobs: usize,
    /// Rules that are ignored in seeds and schedules.
    pub(super) off: Vec<&'static str>,
    /// The real time after which the mutant counts as surviving.
    pub(super) search_for: Option<Duration>,
}

/// How a mutant was found.
pub(super) struct Killed {
    pub(super) case: Case,
    pub(super) rule: Cow<'static, str>,
    /// How many times the mutant has acted in that case.
    pub(super) hits: u64,
}

pub(super) enum SearchResult {
    Killed(Killed),
    /// With the number of times that it has acted in the whole search.
    Survives(u64),
}

impl Search {
    /// Searches one space after the other, each on all threads. A hint is tried whatever the time
    /// limit is.
    pub(super) fn through(&self, spaces: Vec<Space>) -> Result<SearchResult, Failure> {
        let limit = TimeLimit::start(self.search_for);
        let mut all_hits = 0;
        for space in spaces {
            let (mut rest, mut unsound) = (Some(space), 0);
            while let Some(space) = rest.take()
                && unsound < MOST_UNSOUND
                && (limit.has_time() || matches!(space, Space::One(_)))
            {
                let (suspects, hits) = self.armed(|| self.scan(space, limit));
                all_hits += hits;
                let cases;
                (cases, rest) = suspects?;
                for case in cases {
                    let (rule, hits) = self.armed(|| self.violated(&case));
                    all_hits += hits;
                    let Some(rule) = rule? else { continue };
                    let Some(also) = self.violated(&case)? else {
                        return Ok(SearchResult::Killed(Killed { case, rule, hits }));
                    };
                    say(format_args!(
                        "{:<30} {case} violates {also} without the mutant",
                        self.mutant.name()
                    ));
                    unsound += 1;
                }
            }
        }
        Ok(SearchResult::Survives(all_hits))
    }

    /// Calls `work` with the mutant active, and counts how often the mutant acts.
    pub(super) fn armed<T>(&self, work: impl FnOnce() -> T) -> (T, u64) {
        arm(Some(self.mutant));
        let done = (work(), hits());
        arm(None);
        done
    }

    /// Returns the first cases of a space that may violate a rule, and the rest of the space.
    fn scan(&self, space: Space, limit: TimeLimit) -> Result<(Vec<Case>, Option<Space>), Failure> {
        let rest = |rest: Range<u64>| (!rest.is_empty()).then_some(rest);
        Ok(match space {
            Space::One(case) => (vec![case], None),
            Space::Seeds(seeds) => {
                let quarry = Quarry {
                    seeds: seeds.clone(),
                    wishes: Wishes::default(),
                    jobs: self.jobs,
                    enough: 1,
                    searched: SEARCHED,
                    off: self.off.clone(),
                };
                let bag = hunt(&quarry, &|_| limit.has_time());
                let cases = bag.failed.iter().map(|(seed, _)| Case::Seed(*seed)).collect();
                (cases, rest(seeds.start + bag.seeds..seeds.end).map(Space::Seeds))
            }
            Space::Noises(name, steps) => {
                let (failed, next) = self.scan_noises(&name, steps.clone(), limit)?;
                let case = |noise| Case::Schedule { name: name.clone(), noise: Some(noise) };
                let cases = failed.into_iter().map(case).collect();
                (cases, rest(next..steps.end).map(|rest| Space::Noises(name, rest)))
            }
            Space::Disk(by) => {
                let first = by.search(self.jobs, limit);
                (first.map(|(number, _)| Case::Disk(by, number)).into_iter().collect(), None)
            }
        })
    }

    /// Returns the first values of the noise with which a schedule violates a rule, and the first
    /// step that was not tried.
    fn scan_noises(
        &self,
        name: &str,
        steps: Range<u64>,
        limit: TimeLimit,
    ) -> Result<(Vec<u64>, u64), Failure> {
        let plan = kept_plan(name, None)?;
        let own = plan.setting.noise;
        let (next, is_found) = (AtomicU64::new(steps.start), AtomicBool::new(false));
        let failed = in_parts(self.jobs, |_| {
            let mut plan = plan.clone();
            while !is_found.load(Ordering::Relaxed) && limit.has_time() {
                let step =
                    Some(next.fetch_add(1, Ordering::Relaxed)).filter(|step| *step < steps.end)?;
                let noise = own.wrapping_add(step);
                plan.setting.draw_noise(noise);
                if run_without(&plan, Wanted::default(), &self.off).violation.is_some() {
                    is_found.store(true, Ordering::Relaxed);
                    return Some(noise);
                }
            }
            None
        });
        let mut failed: Vec<u64> = failed.into_iter().flatten().collect();
        failed.sort_unstable();
        Ok((failed, next.into_inner()))
    }

    /// Runs a case, and returns the rule that it violates.
    pub(super) fn violated(&self, case: &Case) -> Result<Option<Cow<'static, str>>, Failure> {
        let ran = match case {
            Case::Seed(seed) => {
                let wanted = Wanted { history: true, ..Wanted::default() };
                run_seed(*seed, &Wishes::default(), wanted, &self.off)
            }
            Case::Schedule { name, noise } => {
                run_without(&kept_plan(name, *noise)?, Wanted::default(), &self.off)
            }
            Case::Disk(by, number) => {
                return Ok(by.check(*number).map(|(_, rule)| rule.into()));
            }
        };
        Ok(ran.violation.map(|violation| violation.rule.into()))
    }
}

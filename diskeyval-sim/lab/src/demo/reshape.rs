//! Membership changes while clients write and nodes are killed: from three members to five and
//! back, repeatedly.

use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, TryRecvError};
use std::time::{Duration, Instant};

use diskeyval::demo::clock;
use diskeyval::demo::cluster::{Cluster, Halt, PATIENCE, id, name};
use diskeyval_checker::choice::Choices;
use diskeyval_mio::MemberChange;

/// The number of nodes that are added, and then removed.
pub(super) const NEWCOMERS: usize = 2;

/// The pause after a membership change.
const STEP: Duration = Duration::from_millis(1500);

/// The steps, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// Adds a node and waits until it has caught up. It may have been a member before.
    Add(usize),
    Promote(usize),
    RemoveLeader,
    RemoveAny,
    /// Kills the removed nodes, and restarts them from their disks.
    RestartRemoved,
    /// Checks that the removed nodes know of their removal and have started no elections.
    CheckRemoved,
}

/// The results.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reshaped {
    /// The number of complete cycles.
    pub(super) cycles: usize,
    pub(super) changes: usize,
    /// The number of removed leaders.
    pub(super) leaders_removed: usize,
    /// The number of elections without a kill, while removed nodes were running again.
    pub(super) elections_in_peace: usize,
}

/// The schedule of the steps.
pub(super) struct Reshaper {
    steps: VecDeque<Step>,
    next: Instant,
    asked: Option<Asked>,
    dice: Choices<'static>,
    /// The number of terms with a leader when the removed nodes were restarted.
    leaders: usize,
    /// The results so far.
    pub(super) done: Reshaped,
}

/// A change that was requested from a node.
struct Asked {
    step: Step,
    target: usize,
    change: MemberChange,
    /// The node to ask first, if possible.
    first: Option<usize>,
    /// The answer of the node that was asked last.
    answer: Option<Receiver<Result<u64, String>>>,
    is_done: bool,
    since: Instant,
}

impl Reshaper {
    pub(super) fn new(cluster: &Cluster) -> Reshaper {
        Reshaper {
            steps: cycle(&cluster.outside()),
            next: Instant::now() + STEP,
            asked: None,
            dice: Choices::from_seed(clock::now()),
            leaders: 0,
            done: Reshaped::default(),
        }
    }

    /// Returns `true` while there must be no faults, so that any election is caused by a removed
    /// node.
    pub(super) fn wants_peace(&self) -> bool {
        matches!(self.steps.front(), Some(Step::RestartRemoved | Step::CheckRemoved))
    }

    /// Performs the next step if it is due, and returns its description. `is_peaceful`: there is no
    /// fault.
    pub(super) fn act(
        &mut self,
        cluster: &mut Cluster,
        is_peaceful: bool,
    ) -> Result<Option<String>, Halt> {
        if self.asked.is_some() {
            return self.go_on(cluster);
        }
        if Instant::now() < self.next {
            return Ok(None);
        }
        if self.steps.is_empty() {
            self.steps = cycle(&cluster.outside());
        }
        let Some(step) = self.steps.front().copied() else { return Ok(None) };
        match step {
            Step::Add(number) => {
                let Some(known) = cluster.serving().first().copied() else { return Ok(None) };
                // In every other cycle, the removed nodes return with their former data.
                if self.done.cycles > 0 && self.done.cycles.is_multiple_of(2) {
                    cluster.renew(number, known)?;
                }
                self.ask(step, number, MemberChange::AddLearner { member: cluster.member(number) });
            }
            Step::Promote(number) => {
                self.ask(step, number, MemberChange::Promote { node: id(number) });
            }
            Step::RemoveLeader | Step::RemoveAny => {
                let members = cluster.members();
                let leader = cluster.leader().filter(|leader| members.contains(leader));
                let any = members[self.dice.place(members.len())];
                // It waits until there is a leader.
                let target = if step == Step::RemoveLeader { leader } else { Some(any) };
                let Some(target) = target else { return Ok(None) };
                self.ask(step, target, MemberChange::Remove { node: id(target) });
            }
            Step::RestartRemoved if !is_peaceful || cluster.leader().is_none() => return Ok(None),
            Step::RestartRemoved => {
                let outside = cluster.outside();
                for &number in &outside {
                    cluster.restart(number)?;
                }
                self.leaders = cluster.leaders().len();
                self.is_done(2 * STEP);
                return Ok(Some(format!(
                    "{} were removed, and run again with their old data",
                    names(&outside)
                )));
            }
            Step::CheckRemoved => return self.check_removed(cluster),
        }
        Ok(None)
    }

    /// Completes the current cycle, so that there are as many members as at the start.
    pub(super) fn complete(
        &mut self,
        cluster: &mut Cluster,
        tell: &dyn Fn(&str),
    ) -> Result<(), Halt> {
        while !self.steps.is_empty() {
            self.next = Instant::now();
            if let Some(happened) = self.act(cluster, true)? {
                tell(&happened);
            }
            cluster.listen(Duration::from_millis(20))?;
        }
        Ok(())
    }

    fn ask(&mut self, step: Step, target: usize, change: MemberChange) {
        // A removed node has to get its answer as well.
        let first = matches!(step, Step::RemoveLeader | Step::RemoveAny).then_some(target);
        let since = Instant::now();
        self.asked =
            Some(Asked { step, target, change, first, answer: None, is_done: false, since });
    }

    fn go_on(&mut self, cluster: &mut Cluster) -> Result<Option<String>, Halt> {
        let Some(asked) = &mut self.asked else { return Ok(None) };
        let (step, target) = (asked.step, asked.target);
        if asked.since.elapsed() > PATIENCE {
            return Err(Halt::Trouble(format!(
                "a membership change did not succeed within {} s: {}",
                PATIENCE.as_secs(),
                asked.change
            )));
        }
        if !asked.is_done {
            match asked.answer.as_ref().map(Receiver::try_recv) {
                Some(Err(TryRecvError::Empty)) => return Ok(None),
                Some(Ok(Ok(_))) => asked.is_done = true,
                // The node has refused, or was killed. The same request can be sent to any node
                // again.
                None | Some(Ok(Err(_)) | Err(TryRecvError::Disconnected)) => {
                    let serving = cluster.serving();
                    if serving.is_empty() {
                        return Ok(None);
                    }
                    let any = serving[self.dice.place(serving.len())];
                    let whom =
                        asked.first.take().filter(|first| serving.contains(first)).unwrap_or(any);
                    asked.answer = Some(cluster.ask_for_change(whom, asked.change.clone()));
                    return Ok(None);
                }
            }
        }
        // The node counts as member once it is ready, so that its clients are not refused.
        if matches!(step, Step::Add(_)) && !cluster.is_ready(target) {
            return Ok(None);
        }
        self.asked = None;
        self.done.changes += 1;
        let happened = match step {
            Step::Add(_) => {
                cluster.take_in(target);
                format!("{} joined as a learner", name(target))
            }
            Step::Promote(_) => format!("{} is a voter now", name(target)),
            _ => {
                let led = step == Step::RemoveLeader;
                self.done.leaders_removed += usize::from(led);
                cluster.leave(target);
                format!("{}{} was removed", if led { "the leader " } else { "" }, name(target))
            }
        };
        self.is_done(STEP);
        Ok(Some(happened))
    }

    /// Continues with the next step after a pause.
    fn is_done(&mut self, pause: Duration) {
        self.steps.pop_front();
        self.next = Instant::now() + pause;
    }

    fn check_removed(&mut self, cluster: &mut Cluster) -> Result<Option<String>, Halt> {
        let outside = cluster.outside();
        cluster.wait("the removed nodes to learn of their removal", |cluster| {
            outside.iter().all(|number| cluster.knows_it_is_outside(*number))
        })?;
        let stood = cluster.elections_of(&outside)?;
        if stood > 0 {
            let why = format!("{} started {stood} elections after their removal", names(&outside));
            return Err(Halt::Trouble(why));
        }
        self.done.cycles += 1;
        self.done.elections_in_peace += cluster.leaders().len() - self.leaders;
        self.is_done(STEP);
        Ok(Some(format!("{} know of their removal and started no elections", names(&outside))))
    }
}

/// Returns the steps of one cycle.
fn cycle(newcomers: &[usize]) -> VecDeque<Step> {
    let come = newcomers.iter().map(|number| Step::Add(*number));
    let rise = newcomers.iter().map(|number| Step::Promote(*number));
    let go = [Step::RemoveLeader, Step::RemoveAny, Step::RestartRemoved, Step::CheckRemoved];
    come.chain(rise).chain(go).collect()
}

fn names(numbers: &[usize]) -> String {
    numbers.iter().map(|number| name(*number)).collect::<Vec<_>>().join(" and ")
}

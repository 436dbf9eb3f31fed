//! Puts the notes of several process runs on one time axis, in microseconds.
//!
//! 1. A message has the same id at its sender and its receiver.
//! 2. The quickest messages between two runs are taken to be equally quick in both directions. That
//!    gives the difference of their clocks. Runs that exchanged none are placed by the time of day.
//! 3. Clocks drift, so a run is moved forward wherever it would receive a message before that was
//!    sent.

use diskeyval_core::NodeId;
use diskeyval_core::record::{FlightRecording, Message, Note};
use diskeyval_proto::internal::{SmallMap, SmallSort};

/// All notes.
#[derive(Debug, Default)]
pub(super) struct Joined {
    /// All nodes that a recording is of or has messages of, in order. Everything else names them by
    /// their place.
    pub(super) names: Vec<NodeId>,
    /// In the order of their starts.
    pub(super) runs: Vec<Run>,
    /// The messages whose sending is recorded, in the order of that.
    pub(super) passages: Vec<Passage>,
    pub(super) end: i64,
    /// The time of day at 0.
    pub(super) since_1970: i64,
    /// The longest of any node.
    pub(super) election_timeout: i64,
    /// How many times the time of day had to do, since runs exchanged no recorded message.
    pub(super) by_time_of_day: usize,
}

/// One process run.
#[derive(Debug)]
pub(super) struct Run {
    pub(super) node: usize,
    /// When it started, which may be long before its first note, and when it was last recorded.
    pub(super) from: i64,
    pub(super) to: i64,
    /// The periods of which all messages are recorded.
    pub(super) detailed: Vec<(i64, i64)>,
    /// The periods by which it was moved forward (rule 3). No time has passed for this run in
    /// those.
    skipped: Vec<(i64, i64)>,
    pub(super) notes: Vec<(i64, Note)>,
    /// The nodes that its messages name.
    pub(super) peers: Vec<usize>,
    /// The time of day less the time of its notes.
    to_time_of_day: i64,
}

/// A message on its way.
#[derive(Clone, Copy, Debug)]
pub(super) struct Passage {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) message: Message,
    pub(super) sent: i64,
    pub(super) fate: Delivery,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delivery {
    Arrived(i64),
    /// Its receiver would have recorded it up to this time.
    Missing(i64),
    Unknown,
}

/// A run, and a note in it.
type Place = (usize, usize);

/// What is known of the other end of a message.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OtherEnd {
    None,
    At(Place),
    /// Several messages look the same.
    Unclear,
}

impl Joined {
    pub(super) fn of(recordings: Vec<FlightRecording>) -> Joined {
        let recordings = merged(recordings);
        let nodes = recordings
            .iter()
            .flat_map(|recording| recording.peers().iter().chain([&recording.run().node]));
        let mut names: Vec<NodeId> = nodes.cloned().collect();
        names.small_sort();
        names.dedup();
        let mut runs: Vec<Run> =
            recordings.iter().map(|recording| Run::of(recording, &names)).collect();
        let ends = match_messages(&runs);
        let by_time_of_day = align(&mut runs, &ends);
        keep_causality(&mut runs, &ends);

        let first = runs
            .iter()
            .map(|run| run.notes.first().map_or(run.to, |(at, _)| *at))
            .min()
            .unwrap_or(0);
        runs.iter_mut().for_each(|run| run.shift(-first));
        let timeouts =
            recordings.iter().map(|recording| recording.run().election_timeout.cast_signed());
        let election_timeout = timeouts.max().unwrap_or(0);
        let passages = passages(&runs, &ends, election_timeout / 2);
        runs.small_sort_by_key(|run| (run.from, run.node));
        let (end, since_1970) =
            (runs.iter().map(|run| run.to).max(), runs.first().map(|run| run.to_time_of_day));
        let (end, since_1970) = (end.unwrap_or(0), since_1970.unwrap_or(0));
        Joined { names, runs, passages, end, since_1970, election_timeout, by_time_of_day }
    }

    pub(super) fn node(&self, name: &NodeId) -> Option<usize> {
        self.names.binary_search(name).ok()
    }

    /// Returns how much time has passed for a node between two points of the axis.
    pub(super) fn passed_for(&self, node: usize, from: i64, to: i64) -> i64 {
        let skipped = self.runs.iter().filter(|run| run.node == node).flat_map(|run| &run.skipped);
        to - from
            - skipped.map(|(begin, end)| (to.min(*end) - from.max(*begin)).max(0)).sum::<i64>()
    }
}

/// Returns one recording for each run, in an order that does not depend on the given one.
fn merged(recordings: Vec<FlightRecording>) -> Vec<FlightRecording> {
    let mut runs: Vec<FlightRecording> = Vec::new();
    for recording in recordings {
        let other =
            runs.iter_mut().try_fold(recording, |recording, run| run.merge(recording).err());
        runs.extend(other);
    }
    runs.small_sort_by_key(|recording| {
        (recording.run().node.clone(), recording.taken().1, recording.run().id)
    });
    runs
}

impl Run {
    fn of(recording: &FlightRecording, names: &[NodeId]) -> Run {
        let place = |name: &NodeId| names.binary_search(name).expect("all names are listed");
        let notes: Vec<(i64, Note)> =
            recording.notes().into_iter().map(|(at, note)| (at.cast_signed(), note)).collect();
        let [taken, since_1970] = <[u64; 2]>::from(recording.taken()).map(u64::cast_signed);
        let to = notes
            .iter()
            .find(|(_, note)| matches!(note, Note::Ended(_)))
            .map_or(taken, |(at, _)| *at);
        let period = |(from, until): (u64, u64)| (from.cast_signed(), until.cast_signed().min(to));
        Run {
            node: place(&recording.run().node),
            from: recording.run().started.cast_signed(),
            to,
            detailed: recording.detailed().into_iter().map(period).collect(),
            skipped: Vec::new(),
            notes,
            peers: recording.peers().iter().map(place).collect(),
            to_time_of_day: since_1970 - taken,
        }
    }

    fn shift(&mut self, by: i64) {
        self.notes.iter_mut().for_each(|(at, _)| *at += by);
        self.move_marks(|at| at + by);
        self.to_time_of_day -= by;
    }

    /// Moves the times that belong to no note.
    fn move_marks(&mut self, moved: impl Fn(i64) -> i64) {
        (self.from, self.to) = (moved(self.from), moved(self.to));
        for (from, to) in self.detailed.iter_mut().chain(&mut self.skipped) {
            (*from, *to) = (moved(*from), moved(*to));
        }
    }

    /// Returns the other node of a message.
    pub(super) fn peer(&self, message: &Message) -> usize {
        self.peers[usize::from(message.peer)]
    }
}

/// Returns the other end for each note of each run.
fn match_messages(runs: &[Run]) -> Vec<Vec<OtherEnd>> {
    let mut all = Vec::new();
    for (number, run) in runs.iter().enumerate() {
        for (place, (_, note)) in run.notes.iter().enumerate() {
            let (nodes, mut message, is_received) = match note {
                Note::Sent(message) => ((run.node, run.peer(message)), *message, false),
                Note::Received(message) => ((run.peer(message), run.node), *message, true),
                _ => continue,
            };
            message.peer = 0;
            all.push((
                (u32::from_le_bytes(message.id), nodes, message),
                is_received,
                (number, place),
            ));
        }
    }
    all.sort_unstable();
    let mut ends: Vec<Vec<OtherEnd>> =
        runs.iter().map(|run| vec![OtherEnd::None; run.notes.len()]).collect();
    for same in all.chunk_by(|one, other| one.0 == other.0) {
        match same {
            [_] => {}
            [(_, false, sent), (_, true, received)] => {
                ends[sent.0][sent.1] = OtherEnd::At(*received);
                ends[received.0][received.1] = OtherEnd::At(*sent);
            }
            _ => same.iter().for_each(|(.., (run, place))| ends[*run][*place] = OtherEnd::Unclear),
        }
    }
    ends
}

/// Moves each run to the clock of the first one. Returns how often only the time of day could tell.
fn align(runs: &mut [Run], ends: &[Vec<OtherEnd>]) -> usize {
    // The time of arrival less that of sending, each by its own clock.
    let mut delays: SmallMap<(usize, usize), Vec<i64>> = SmallMap::new();
    for (from, run) in runs.iter().enumerate() {
        for ((sent, note), end) in run.notes.iter().zip(&ends[from]) {
            if let (Note::Sent(_), OtherEnd::At((to, place))) = (note, end) {
                delays.entry((from, *to)).or_default().push(runs[*to].notes[*place].0 - sent);
            }
        }
    }
    // Not the very least, which may come from two messages that only look the same.
    let quick = |mut delays: Vec<i64>| {
        let nth = delays.len() / 100;
        *delays.select_nth_unstable(nth).1
    };
    let least: SmallMap<(usize, usize), i64> =
        delays.into_iter().map(|(runs, delays)| (runs, quick(delays))).collect();
    // How far the clock of the second run is ahead, with how uncertain that is.
    let ahead =
        |one: usize, other: usize| match (least.get(&(one, other)), least.get(&(other, one))) {
            (Some(there), Some(back)) => Some(((there + back).abs(), (there - back) / 2)),
            (Some(there), None) => Some((i64::MAX, *there)),
            (None, Some(back)) => Some((i64::MAX, -back)),
            (None, None) => None,
        };
    let (mut shifts, mut by_time_of_day) =
        (SmallMap::from_iter((!runs.is_empty()).then_some((0, 0))), 0);
    while let Some(first) = (0..runs.len()).find(|run| !shifts.contains_key(run)) {
        let open = (first..runs.len()).filter(|run| !shifts.contains_key(run));
        let pairs =
            open.flat_map(|run| shifts.iter().map(move |(placed, shift)| (run, *placed, *shift)));
        let by_messages = pairs.clone().filter_map(|(run, placed, shift)| {
            ahead(placed, run).map(|(uncertainty, ahead)| (uncertainty, run, shift - ahead))
        });
        let (run, shift) =
            by_messages.min().map(|(_, run, shift)| (run, shift)).unwrap_or_else(|| {
                // Two runs of one node probably have the same clock.
                let (run, placed, shift) = pairs
                    .min_by_key(|(run, placed, _)| runs[*run].node != runs[*placed].node)
                    .expect("one is open");
                by_time_of_day += 1;
                (run, shift + runs[run].to_time_of_day - runs[placed].to_time_of_day)
            });
        shifts.insert(run, shift);
    }
    shifts.into_iter().for_each(|(run, shift)| runs[run].shift(shift));
    by_time_of_day
}

/// Moves the rest of a run forward wherever a message would arrive before it was sent.
fn keep_causality(runs: &mut [Run], ends: &[Vec<OtherEnd>]) {
    let mut next = vec![0; runs.len()];
    // For each run: from which of its former times on it is moved by how much.
    let mut steps: Vec<Vec<(i64, i64)>> = vec![vec![(i64::MIN, 0)]; runs.len()];
    let mut is_stuck = false;
    while next.iter().zip(&*runs).any(|(next, run)| *next < run.notes.len()) {
        let before = next.clone();
        for run in 0..runs.len() {
            while let Some((at, note)) = runs[run].notes.get(next[run]) {
                let (at, mut shift) = (*at, steps[run].last().map_or(0, |(_, shift)| *shift));
                if let (Note::Received(_), OtherEnd::At((sender, place))) =
                    (note, ends[run][next[run]])
                {
                    if place < next[sender] && runs[sender].notes[place].0 > at + shift {
                        shift = runs[sender].notes[place].0 - at;
                        steps[run].push((at, shift));
                    } else if place >= next[sender] && !core::mem::take(&mut is_stuck) {
                        break;
                    }
                }
                runs[run].notes[next[run]].0 = at + shift;
                next[run] += 1;
            }
        }
        // Only a wrong match makes runs wait for each other. Then one is ignored.
        is_stuck = before == next;
    }
    for (run, steps) in runs.iter_mut().zip(steps) {
        run.move_marks(|at| at + steps[steps.partition_point(|(from, _)| *from <= at) - 1].1);
        run.skipped = steps
            .array_windows()
            .map(|[(_, before), (at, after)]| (at + before, at + after))
            .collect();
    }
}

/// `patience` is how long a receiver has to be recorded after a message was sent, for that to be
/// missing.
fn passages(runs: &[Run], ends: &[Vec<OtherEnd>], patience: i64) -> Vec<Passage> {
    let mut passages = Vec::new();
    for (run, ends) in runs.iter().zip(ends) {
        for ((sent, note), end) in run.notes.iter().zip(ends) {
            let Note::Sent(message) = note else { continue };
            let (from, to, sent) = (run.node, run.peer(message), *sent);
            let fate = match end {
                OtherEnd::At((run, place)) => Delivery::Arrived(runs[*run].notes[*place].0),
                OtherEnd::Unclear => Delivery::Unknown,
                OtherEnd::None => {
                    let mut periods =
                        runs.iter().filter(|run| run.node == to).flat_map(|run| &run.detailed);
                    let covering =
                        periods.find(|(from, until)| *from <= sent && sent + patience <= *until);
                    covering.map_or(Delivery::Unknown, |(_, until)| Delivery::Missing(*until))
                }
            };
            passages.push(Passage { from, to, message: *message, sent, fate });
        }
    }
    passages.small_sort_by_key(|passage| passage.sent);
    passages
}

//! `demo --discover --seed`: events that a seed draws, one after the other, on one cluster. None of
//! them is a disaster.

use std::mem;
use std::time::{Duration, Instant};

use diskeyval_checker::choice::Choices;
use diskeyval_mio::Client;
use rustix::process::Signal;
use serde_json::Value;

use super::{Fleet, Forbidden, Load, PATIENCE, Replica, VOTERS, failed, say};

const MOST_REPLICAS: usize = 15;

/// The cluster holds so many values of this size.
const VALUES: u64 = 300;
const VALUE_BYTES: usize = 100_000;

/// The time without changes after each event of a soak.
const REST: Duration = Duration::from_secs(8);

type Event = fn(&mut Fleet, &mut Draw) -> Result<(), String>;

/// Each kind of event, with the most replicas before it.
const EVENTS: [(&str, Event, usize); 6] = [
    ("any survivors", any_survivors, MOST_REPLICAS),
    ("blue/green", blue_green, MOST_REPLICAS / 2),
    ("a drain", |fleet, draw| drain(fleet, draw, Duration::ZERO, false), MOST_REPLICAS / 2),
    ("late successors", late_successors, MOST_REPLICAS / 2),
    ("mixed directories, down and up", down_and_up, MOST_REPLICAS - 2),
    ("a single kill", single_kill, MOST_REPLICAS / 2),
];

struct Draw {
    choices: Choices<'static>,
    /// So many of two new replicas have temporary directories.
    temporary: u64,
}

impl Draw {
    fn count(&mut self, from: usize, to: usize) -> usize {
        from + self.choices.place(to - from + 1)
    }

    fn start(&mut self, fleet: &mut Fleet, count: usize) -> Result<(), String> {
        (0..count).try_for_each(|_| {
            fleet.platform.start_with(None, self.choices.chance(self.temporary, 2))
        })
    }

    /// Sends SIGTERM to any replicas, until so many are left.
    fn keep(&mut self, fleet: &mut Fleet, count: usize) -> Result<(), String> {
        (count..fleet.size())
            .try_for_each(|_| fleet.hit(self.choices.place(fleet.size()), Signal::TERM))
    }
}

impl Fleet {
    /// Returns the replicas that events may end, the oldest first.
    fn targets(&self) -> &[Replica] {
        &self.platform.replicas[self.permanent..]
    }

    fn size(&self) -> usize {
        self.targets().len()
    }

    /// Sends a signal to one of the targets.
    fn hit(&mut self, place: usize, signal: Signal) -> Result<(), String> {
        self.signal(self.permanent + place, signal)
    }

    fn await_ready(&mut self) -> Result<(), String> {
        self.grow_to(self.platform.replicas.len())
    }

    /// Starts the replicas that run throughout. They are fewer than the voters, so events still end
    /// voters.
    fn start_permanent(&mut self) -> Result<(), String> {
        for (kind, is_temporary) in [("lasting", false), ("temporary", true)] {
            self.platform.start_with(None, is_temporary)?;
            let process = self.platform.replicas[self.permanent].process.id();
            say(format_args!("  process {process} runs throughout, with a {kind} directory"));
            self.permanent += 1;
        }
        Ok(())
    }

    fn await_exits(&mut self) -> Result<(), String> {
        self.wait_until("the replicas have ended", |fleet| fleet.platform.leaving.is_empty())
    }

    fn cluster_ids(&self) -> impl Iterator<Item = Value> {
        self.platform
            .replicas
            .iter()
            .map(|replica| replica.status().unwrap_or_default()["clusterId"].clone())
    }
}

fn any_survivors(fleet: &mut Fleet, draw: &mut Draw) -> Result<(), String> {
    // A lasting voter without a successor expects to return.
    let least = if fleet.targets().iter().all(|replica| replica.is_temporary) { 1 } else { VOTERS };
    let count = draw.count(least, VOTERS);
    if draw.choices.chance(1, 2) {
        // The newest stay, which are observers if there are any.
        (count..fleet.size()).try_for_each(|_| fleet.hit(0, Signal::TERM))?;
    }
    draw.keep(fleet, count)?;
    fleet.await_exits()?;
    draw.start(fleet, VOTERS - count)
}

fn blue_green(fleet: &mut Fleet, draw: &mut Draw) -> Result<(), String> {
    let blue = fleet.size();
    draw.start(fleet, blue)?;
    fleet.await_ready()?;
    (0..blue).try_for_each(|_| fleet.hit(0, Signal::TERM))
}

/// Ends all replicas, or all but one or two. Their successors start after a delay.
fn drain(fleet: &mut Fleet, draw: &mut Draw, delay: Duration, kills: bool) -> Result<(), String> {
    let (size, left) = (fleet.size(), *draw.choices.pick(&[0, 0, 1, 2]));
    let voters: Vec<u32> =
        fleet.voters().unwrap_or_default().iter().map(|voter| voter.number).collect();
    draw.keep(fleet, left)?;
    fleet.platform.pause(delay)?;
    if let Some((voter, _)) =
        fleet.platform.leaving.iter().find(|(one, _)| kills && voters.contains(&one.number))
    {
        voter.signal(Signal::KILL)?;
    }
    draw.start(fleet, size - left)
}

fn late_successors(fleet: &mut Fleet, draw: &mut Draw) -> Result<(), String> {
    let delay = Duration::from_millis(draw.choices.between(1000, 6000));
    drain(fleet, draw, delay, false)
}

/// Kills a voter, in a calm cluster or during a drain.
fn single_kill(fleet: &mut Fleet, draw: &mut Draw) -> Result<(), String> {
    if draw.choices.chance(2, 3) {
        let delay = Duration::from_millis(draw.choices.below(2000));
        return drain(fleet, draw, delay, true);
    }
    let nth = draw.choices.place(VOTERS);
    let place_of =
        |voter: &Replica| fleet.targets().iter().position(|one| one.number == voter.number);
    let place =
        fleet.voters().unwrap_or_default().into_iter().filter_map(place_of).cycle().nth(nth);
    fleet.hit(place.unwrap_or(nth), Signal::KILL)?;
    draw.start(fleet, 1)
}

/// Stops replicas of both kinds together. Those with lasting directories start again, at new
/// addresses.
fn down_and_up(fleet: &mut Fleet, draw: &mut Draw) -> Result<(), String> {
    [false, true]
        .into_iter()
        .try_for_each(|is_temporary| fleet.platform.start_with(None, is_temporary))?;
    fleet.await_ready()?;
    let lasts = |replica: &&Replica| !replica.is_temporary;
    fleet.kept = fleet.targets().iter().filter(lasts).map(|replica| replica.home.clone()).collect();
    let lasting = fleet.platform.replicas.iter().filter(lasts).count();
    fleet.wait_until("lasting replicas have the votes", |fleet| {
        fleet
            .voters()
            .is_some_and(|voters| voters.into_iter().filter(lasts).count() == lasting.min(VOTERS))
    })?;
    draw.keep(fleet, 0)?;
    fleet.await_exits()?;
    mem::take(&mut fleet.kept)
        .into_iter()
        .try_for_each(|home| fleet.platform.start_with(Some(home), false))?;
    draw.start(fleet, VOTERS.saturating_sub(fleet.size()))
}

/// Returns a key, and a value that cannot be compressed.
fn ballast(version: u64, nth: u64) -> (String, Vec<u8>) {
    let mut bytes = Choices::from_seed(version * VALUES + nth);
    (
        format!("data/{nth}"),
        (0..VALUE_BYTES / 8).flat_map(|_| bytes.below(u64::MAX).to_le_bytes()).collect(),
    )
}

/// The data that has to survive the events.
struct Data {
    client: Client,
    /// The version of the large values.
    version: u64,
    /// The keys that callers wrote once, before the last renewal.
    old_keys: Vec<String>,
}

impl Data {
    fn values(&self) -> impl Iterator<Item = (String, Vec<u8>)> {
        (0..VALUES).map(|nth| ballast(self.version, nth))
    }

    fn write(&self) -> Result<(), String> {
        self.values()
            .try_for_each(|(key, value)| self.client.set(key, value).map(drop))
            .map_err(failed)
    }

    fn check(&self, load: &Load) -> Result<(), String> {
        for (key, value) in self.values() {
            if self.client.get(&key).map_err(failed)?.as_deref() != Some(&value[..]) {
                return Err(format!("{key} has lost its value"));
            }
        }
        load.read_back(&self.client, &self.old_keys).map(drop)
    }

    /// Checks the data, and deletes the large values and the old keys.
    fn check_and_delete(&mut self, load: &Load) -> Result<(), String> {
        self.check(load)?;
        let old_keys = mem::replace(&mut self.old_keys, load.take_new_keys());
        let mut keys = self.values().map(|(key, _)| key).chain(old_keys);
        keys.try_for_each(|key| self.client.delete(key).map(drop)).map_err(failed)?;
        // These writes displace the large values from the history, and from the end of the log.
        (0..500)
            .try_for_each(|_| self.client.set("filler", vec![0; 1000]).map(drop))
            .map_err(failed)
    }
}

/// Replaces the data of a soak. In between, the permanent replicas are measured, always in the same
/// state: in a small cluster, without large values, and after a snapshot. At any other moment,
/// those values and the log would hide a leak.
fn renew(fleet: &mut Fleet, draw: &mut Draw, data: &mut Data) -> Result<(), String> {
    fleet.step("the data is read and deleted", Forbidden::Nothing, |fleet| {
        draw.keep(fleet, VOTERS)?;
        data.check_and_delete(&fleet.load)
    })?;
    fleet.platform.replicas[..fleet.permanent].iter().try_for_each(Replica::take_snapshot)?;
    fleet.platform.pause(REST)?;
    // `soak.py` measures while this is the last line.
    say(format_args!("  the replicas are at rest"));
    fleet.platform.pause(REST)?;
    data.version += 1;
    fleet.step("new data is written", Forbidden::Nothing, |_| data.write())
}

pub(super) fn play(
    fleet: &mut Fleet,
    seed: u64,
    span: Duration,
    is_soak: bool,
) -> Result<(), String> {
    // A handover includes the copies of the state.
    fleet.grace = PATIENCE;
    if is_soak {
        fleet.start_permanent()?;
    }
    fleet.begin(fleet.permanent + VOTERS)?;
    let client = Client::connect(fleet.platform.client().timeout(PATIENCE)).map_err(failed)?;
    let mut data = Data { client, version: 0, old_keys: Vec::new() };
    data.write()?;
    let cluster = fleet.cluster_ids().find(Value::is_string).ok_or("no replica has a cluster")?;
    let (began, mut counts, mut deck) = (Instant::now(), [0; EVENTS.len()], Vec::new());
    let draw = &mut Draw { choices: Choices::from_seed(seed), temporary: 2 };
    while began.elapsed() < span || counts.contains(&0) {
        if deck.is_empty() {
            deck.extend(0..EVENTS.len());
        }
        let kind = deck.remove(draw.choices.place(deck.len()));
        let (name, event, most) = EVENTS[kind];
        draw.temporary = *draw.choices.pick(&[0, 1, 2, 2]);
        let size = draw.count(VOTERS, most);
        if size != fleet.size() {
            fleet.step(
                &format!("{} replicas become {size}", fleet.size()),
                Forbidden::Nothing,
                |fleet| {
                    draw.keep(fleet, size)?;
                    draw.start(fleet, size - fleet.size())
                },
            )?;
        }
        let temporary = fleet.targets().iter().filter(|replica| replica.is_temporary).count();
        let title = format!("{name}, with {temporary} of {size} directories temporary");
        fleet.step(&title, Forbidden::Nothing, |fleet| event(fleet, draw))?;
        if let Some(other) = fleet.cluster_ids().find(|id| *id != cluster) {
            return Err(format!("the cluster was {cluster}, and a replica now has {other}"));
        }
        counts[kind] += 1;
        if is_soak {
            fleet.platform.pause(REST)?;
        }
        if is_soak && deck.is_empty() {
            renew(fleet, draw, &mut data)?;
        }
    }
    data.check(&fleet.load)?;
    let counts: Vec<String> =
        EVENTS.iter().zip(counts).map(|((name, ..), count)| format!("{name}: {count}")).collect();
    say(format_args!("  it is the same cluster, with all its data, after {}", counts.join("; ")));
    Ok(())
}

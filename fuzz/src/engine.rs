//! Runs one engine with Byzantine peers: all inputs that a driver can give it, in any order, with
//! messages that are nearly valid. Checks that its effects follow the contract in `io.rs`.

mod driver;
mod said;
mod state;

use core::time::Duration;

use arbitrary::{Result, Unstructured};
use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::{
    CloseReason, Command, ConnId, DialError, DiskDone, DiskError, EntryId, Expect, Incarnation,
    Index, Input, KeyRange, MemberChange, NodeId, Op, Origin, Read, Request, Term,
};
use diskeyval_proto::inspect::forge::{self, Mask};

use crate::write::{self, Scene};
use driver::Driver;

/// The names of the node, of its peers, and of a node that is no member.
const NAMES: [&str; 5] = ["n1", "n2", "n3", "n4", "stranger"];

/// The largest number of steps. Most sequences are shorter.
const STEPS: usize = 300;

/// Takes steps until the bytes end. Then the disk carries out everything, time passes, and every
/// request must be answered.
pub fn run(bytes: &[u8]) {
    let mut chance = Unstructured::new(bytes);
    let (Ok(peers), Ok(kind)) = (chance.int_in_range(0..=2usize), chance.int_in_range(0..=15u8))
    else {
        return;
    };
    // One in eight joins a cluster.
    let (is_on_disk, joins) = (kind % 2 == 1, kind >= 14);
    let mut driver = Driver::new(&NAMES[..=peers], is_on_disk, joins);
    for _ in 0..STEPS {
        if chance.is_empty() || step(&mut driver, &mut chance).is_err() {
            break;
        }
    }
    driver.end();
}

fn step(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    match chance.int_in_range(0..=31u8)? {
        0..=3 => pass_time(driver, chance)?,
        4 => open(driver, chance)?,
        5 | 6 => link(driver, chance)?,
        7 => match chance.int_in_range(0..=7u8)? {
            0 | 2 => fail_dial(driver, DialError::Refused),
            1 | 3 => fail_dial(driver, DialError::Silent),
            7 => driver.wake(),
            _ => answer(driver, chance)?,
        },
        8..=12 => say(driver, chance)?,
        13 => exchange_state(driver, chance)?,
        14..=18 => agree(driver, chance)?,
        19 => drain(driver, chance)?,
        20 => close(driver, chance)?,
        21..=24 => ask(driver, chance)?,
        25 => elect(driver),
        26..=28 => work(driver, chance)?,
        29 => restart(driver, chance)?,
        30 => {
            let changes = chance.arbitrary()?;
            driver.give(Input::Listen { changes });
        }
        _ => {
            driver.settle();
            said::answer_all(driver);
            driver.wake();
        }
    }
    // Several inputs may come in one turn.
    if chance.ratio(3u8, 4u8)? {
        driver.turn();
    }
    Ok(())
}

fn pass_time(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let millis = match chance.int_in_range(0..=7u8)? {
        0 => 20_000,
        1 => 1_100,
        2 => 350,
        _ => u64::from(chance.arbitrary::<u8>()?),
    };
    driver.pass(Duration::from_millis(millis));
    Ok(())
}

fn name(chance: &mut Unstructured<'_>) -> Result<NodeId> {
    let name = *chance.choose(&NAMES)?;
    Ok(NodeId::new(name).expect("a good name"))
}

fn open(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let who = match chance.ratio(1u8, 8u8)? {
        true => Identity::client("somebody").expect("a good name"),
        false => Identity::Node(name(chance)?),
    };
    let origin = match driver.dials().first() {
        Some((dial, _)) if chance.arbitrary()? => Origin::Dialled(*dial),
        _ => Origin::Accepted,
    };
    driver.open(who, origin);
    Ok(())
}

/// A peer connects, or is dialled, and does a complete handshake.
fn link(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let dialled = driver.dials().first().cloned();
    let (who, origin) = match dialled {
        Some((dial, peer)) if chance.arbitrary()? => (peer, Origin::Dialled(dial)),
        _ => (name(chance)?, Origin::Accepted),
    };
    let number = chance.int_in_range(0..=15u8)?;
    let (life, is_damaged) = (u128::from(number % 2 + 1), number == 0);
    let knows_others = chance.ratio(1u8, 8u8)?;
    let knows_cluster = chance.arbitrary::<bool>()?;
    meet(driver, who, origin, |mask| {
        (mask.incarnation, mask.is_damaged) = (Incarnation(life), is_damaged);
        mask.leader_priority = number / 12;
        mask.cluster = mask.cluster.filter(|_| knows_cluster);
        if knows_others {
            mask.configuration = EntryId { index: Index(1 << 40), term: Term(1 << 40) };
        }
    });
    Ok(())
}

/// A peer sends its hello, possibly with some changes. It has its first incarnation.
fn meet(driver: &mut Driver, who: NodeId, origin: Origin, alter: impl FnOnce(&mut Mask)) -> ConnId {
    let conn = driver.open(Identity::Node(who.clone()), origin);
    let mut mask = Mask {
        node: who,
        cluster_name: "diskeyval".into(),
        cluster: driver.engine().status().cluster_id,
        incarnation: Incarnation(1),
        on_disk: driver.is_on_disk(),
        initial_members: driver.initial_members(),
        is_damaged: false,
        configuration: driver.engine().members_at(),
        leader_priority: 0,
    };
    alter(&mut mask);
    let mut bytes = forge::hello(&mask).to_vec();
    match origin {
        Origin::Accepted => bytes.extend_from_slice(&forge::confirm()),
        // A dialled peer sends a welcome: the same content with another kind, and the version.
        Origin::Dialled(_) => {
            let body = [&[1, 1], &bytes[5..]].concat();
            bytes = write::framed(&body);
        }
    }
    driver.give(Input::Received { conn, bytes: bytes.into() });
    conn
}

fn fail_dial(driver: &mut Driver, why: DialError) {
    if let Some((dial, _)) = driver.dials().first().cloned() {
        driver.fail_dial(dial, why);
    }
}

fn answer(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    match driver.conn(chance.arbitrary::<u8>()?.into()) {
        Some(conn) => said::answer(driver, conn, chance),
        None => Ok(()),
    }
}

fn scene(driver: &Driver) -> Scene {
    let vitals = driver.engine().vitals();
    Scene {
        term: vitals.term.0,
        last: (vitals.last.index.0, vitals.last.term.0),
        commit: vitals.commit.0,
        cluster: driver.engine().status().cluster_id.unwrap_or_default().0,
        names: NAMES[..3].iter().map(|name| (*name).to_owned()).collect(),
    }
}

/// Sends any message, cut at any place, on any connection.
fn say(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let Some(conn) = driver.conn(chance.arbitrary::<u8>()?.into()) else { return Ok(()) };
    let frame = write::framed(&write::frame(&scene(driver), chance)?);
    let cut = if chance.ratio(1u8, 4u8)? { chance.choose_index(frame.len())? } else { 0 };
    let frame = Bytes::from(frame);
    driver.give(Input::Received { conn, bytes: frame.slice(..cut) });
    driver.give(Input::Received { conn, bytes: frame.slice(cut..) });
    Ok(())
}

/// Restarts the node. Its files may have been modified.
fn restart(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let how = chance.int_in_range(0..=3u8)?;
    let (which, at, with): (u8, u16, u8) = chance.arbitrary()?;
    driver.restart(|directory| {
        let count = directory.files.len().max(1);
        let Some((file, bytes)) = directory.files.iter_mut().nth(usize::from(which) % count) else {
            return;
        };
        match how {
            0 => {
                let file = *file;
                directory.files.remove(&file);
            }
            1 => {
                let size = bytes.len().max(1);
                if let Some(byte) = bytes.get_mut(usize::from(at) % size) {
                    *byte ^= with;
                }
            }
            _ => {}
        }
    });
    Ok(())
}

/// Sends a message that a correct peer would send now, so that the engine leads, or follows, and
/// commits.
fn agree(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let which = chance.arbitrary::<u8>()?;
    let Some(conn) = driver.conn(which.into()) else { return Ok(()) };
    let vitals = driver.engine().vitals();
    let (term, last) = (vitals.term, vitals.last);
    let next = Term(term.0.saturating_add(1));
    // Sometimes a leader begins with the last entry of the engine, or with one that its log no
    // longer has.
    let first = match which {
        0xc0..0xe0 => last.index,
        0xe0.. => driver.engine().status().released_index,
        _ => Index(last.index.0.saturating_add(1)),
    };
    let is_early = first <= last.index && first.0 > 0;
    let prev = if is_early { EntryId { index: Index(first.0 - 1), ..last } } else { last };
    let cluster = driver.engine().status().cluster_id.unwrap_or_default();
    let word = match chance.int_in_range(0..=9u8)? {
        0 => forge::vote(next, true),
        1 | 2 => forge::vote(term, false),
        3 | 4 => forge::appended(term, last.index),
        5 => forge::confirmed(term, u64::from(chance.int_in_range(0..=9u8)?)),
        6 => forge::heartbeat(next, 1),
        7 => forge::append(next, cluster, prev, next),
        8 => forge::append(term, cluster, prev, if is_early { last.term } else { term }),
        _ => forge::vote_request(next, last),
    };
    driver.give(Input::Received { conn, bytes: word });
    Ok(())
}

/// The engine has no contact with a leader until it starts an election, and all peers vote for it.
fn elect(driver: &mut Driver) {
    driver.pass(Duration::from_secs(2));
    for is_asked_before in [true, false] {
        driver.settle();
        let term = driver.engine().vitals().term;
        let term = if is_asked_before { Term(term.0.saturating_add(1)) } else { term };
        for conn in driver.conns() {
            driver.give(Input::Received { conn, bytes: forge::vote(term, is_asked_before) });
        }
    }
    driver.settle();
}

/// Sends a snapshot, or acknowledges or rejects one that the engine sends.
fn exchange_state(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let Some(conn) = driver.conn(chance.arbitrary::<u8>()?.into()) else { return Ok(()) };
    match chance.int_in_range(0..=7u8)? {
        0..=2 => state::hand_over(driver, conn, chance),
        3..=6 => said::answer(driver, conn, chance),
        _ => {
            let term = driver.engine().vitals().term;
            driver.give(Input::Received { conn, bytes: forge::offer(term) });
            Ok(())
        }
    }
}

fn drain(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let at = chance.arbitrary::<u8>()?.into();
    driver.drain(at, chance.arbitrary()?);
    Ok(())
}

fn close(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    if let Some(conn) = driver.conn(chance.arbitrary::<u8>()?.into()) {
        driver.close(conn, CloseReason::Broken("closed".into()));
    }
    Ok(())
}

fn ask(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let key = Bytes::from(vec![b'k'; chance.int_in_range(0..=70usize)?]);
    let value = Bytes::from(vec![b'v'; chance.int_in_range(0..=40usize)? * 30]);
    let request = match chance.int_in_range(0..=15u8)? {
        0..=3 => Request::Write(Command::Set { key, value }),
        4 => Request::Write(Command::Delete { key }),
        5 => {
            let expect = match chance.int_in_range(0..=2u8)? {
                0 => Expect::Absent,
                1 => Expect::Revision(3),
                _ => Expect::Value(value.clone()),
            };
            Request::Write(Command::CompareAndSet { key, expect, value })
        }
        6..=8 => Request::Get {
            key,
            read: *chance.choose(&[Read::Linearizable, Read::Lease, Read::Local])?,
        },
        // These draw nothing, so that kept inputs keep their meaning.
        9 => match key.len() % 4 {
            0 => Request::View,
            1 => Request::Get { key, read: Read::AtLeast(value.len() as u64 / 30) },
            2 => Request::Batch(Op::append(key, value).into()),
            _ => Request::Batch(
                [Op::check_count(KeyRange::all().before(key.clone()), 0..=2), Op::set(key, value)]
                    .into(),
            ),
        },
        10 => Request::Status,
        11 => Request::Snapshot,
        12 => {
            let to = if chance.arbitrary()? { Some(name(chance)?) } else { None };
            Request::TransferLeadership { to }
        }
        13 => Request::ChangeMembers { change: change(chance)? },
        14 => Request::Recover,
        _ if chance.ratio(1u8, 4u8)? => Request::Stop,
        _ => Request::RenewLinks,
    };
    let budget = Duration::from_millis(u64::from(chance.arbitrary::<u8>()?) * 20);
    driver.ask(request, budget);
    Ok(())
}

fn change(chance: &mut Unstructured<'_>) -> Result<MemberChange> {
    let member = |chance: &mut Unstructured<'_>| -> Result<diskeyval_core::Member> {
        Ok(diskeyval_core::Member { node: name(chance)?, address: "host:7".parse().ok() })
    };
    Ok(match chance.int_in_range(0..=4u8)? {
        0 => {
            let count = chance.int_in_range(0..=4u8)?;
            MemberChange::Reconfigure {
                members: (0..count).map(|_| member(chance)).collect::<Result<_>>()?,
            }
        }
        1 => MemberChange::AddLearner { member: member(chance)? },
        2 => MemberChange::Promote { node: name(chance)? },
        3 => MemberChange::Remove { node: name(chance)? },
        _ => MemberChange::UpdateAddress {
            node: name(chance)?,
            address: "other:8".parse().expect("an address"),
        },
    })
}

/// The disk carries out an operation, or reports another result.
fn work(driver: &mut Driver, chance: &mut Unstructured<'_>) -> Result<()> {
    let how = chance.int_in_range(0..=31u8)?;
    let answer = match how {
        0 => Some(Err(DiskError::Full)),
        1 => Some(Err(DiskError::Missing)),
        2 => Some(Err(DiskError::Failed("broken".into()))),
        3 => Some(Ok(DiskDone::Done)),
        4 => Some(Ok(DiskDone::Listed(Vec::new()))),
        5 => Some(Ok(DiskDone::Read(Bytes::from_static(&[7; 100])))),
        _ => None,
    };
    let many = chance.int_in_range(1..=20u8)?;
    match answer {
        Some(answer) => driver.lie_about_disk(answer),
        None => (0..many).for_each(|_| driver.work()),
    }
    Ok(())
}

//! Opens and examines modified files of a node.

use core::time::Duration;

use arbitrary::Unstructured;
use bytes::Bytes;
use diskeyval_core::storage::{NoRecovery, Recoverer, describe};
use diskeyval_core::{
    Config, Damage, DiskDone, DiskError, DiskOp, Effect, Engine, Event, Fault, FileName, Input,
    Instant, Persistence, Seed, Settings, StorageFault,
};
use diskeyval_proto::testkit::Directory;

use crate::directory::{Files, tampered};

/// The files are described, opened twice, and recovered as a new cluster.
pub fn run(bytes: &[u8]) {
    let Ok(files) = tampered(&mut Unstructured::new(bytes)) else { return };
    let told = describe(&shared(&files)).fault;
    let original = Directory { files: files.into_iter().collect(), ..Directory::default() };
    let mut directory = original.clone();
    let opened = open(&mut directory, 1);
    match (&told, &opened) {
        (None, Opened::Damaged(damage)) => {
            panic!("in words nothing is wrong, and the node says: {damage}")
        }
        (Some(StorageFault::Damaged(damage)), Opened::Serves) => {
            panic!("in words there is damage, and the node serves: {damage}")
        }
        // An examination accepts the files of any node.
        (None, Opened::Halted(Fault::Storage(fault))) if is_of_another(fault) => {}
        (None, Opened::Halted(fault)) => {
            panic!("in words nothing is wrong, and the node halts: {fault}")
        }
        (_, Opened::Waits) => panic!("it neither opens nor says why not; in words: {told:?}"),
        _ => {}
    }
    if opened == Opened::Serves {
        let again = open(&mut directory, 2);
        assert_eq!(again, Opened::Serves, "what it has written itself is not what it can open");
    }
    go_on_alone(original);
}

fn shared(files: &Files) -> Vec<(FileName, Bytes)> {
    files.iter().map(|(file, bytes)| (*file, Bytes::copy_from_slice(bytes))).collect()
}

#[derive(Debug, PartialEq, Eq)]
enum Opened {
    Serves,
    Damaged(Damage),
    Halted(Fault),
    /// It is not open, and requests no more operations.
    Waits,
}

/// Returns whether the modification has changed the owner of the files.
fn is_of_another(fault: &StorageFault) -> bool {
    matches!(fault, StorageFault::OtherNode { .. } | StorageFault::OtherCluster { .. })
}

fn settings() -> Settings {
    let mut config = Config::new("node-1").expect("a good name").bootstrap();
    let mut persistence = Persistence::in_dir("data");
    persistence.compact_every = 64 << 10;
    config.persistence = Some(persistence);
    for (port, peer) in (1..).zip(["node-2", "node-3"]) {
        config = config.peer(peer, peer, port).expect("a good name");
    }
    config.limits.max_key = 64;
    config.limits.max_value = 1024;
    config.validate().expect("a good configuration")
}

fn open(directory: &mut Directory, life: u64) -> Opened {
    let mut engine = Engine::open(settings(), Seed::from_u64(life));
    let (mut inbox, mut now, mut opened) = (Vec::new(), Instant::ZERO, Opened::Waits);
    // After the opening, the node runs long enough to start an election, and to record that.
    for _ in 0..400 {
        let mut turn = engine.turn(now);
        inbox.drain(..).for_each(|input| turn.input(input));
        for effect in turn.end().collect::<Vec<_>>() {
            match effect {
                Effect::Disk { op, what } => {
                    inbox.push(Input::Disk { op, result: perform(directory, &what) });
                }
                Effect::Halt { fault } => return Opened::Halted(fault),
                Effect::Event(Event::Damaged(damage)) => opened = Opened::Damaged(damage),
                _ => {}
            }
        }
        if opened == Opened::Waits && engine.found().is_some() {
            opened = Opened::Serves;
        }
        if inbox.is_empty() {
            now = now + Duration::from_millis(400);
            if now > Instant::ZERO + Duration::from_secs(2) {
                break;
            }
        }
    }
    opened
}

/// Carries out an operation. No file may be much larger than the original ones.
fn perform(directory: &mut Directory, what: &DiskOp) -> Result<DiskDone, DiskError> {
    match what {
        DiskOp::Create { size, .. } => assert!(*size < 1 << 26, "a file of {size} bytes"),
        DiskOp::Write { at, .. } => assert!(*at < 1 << 26, "a write at {at}"),
        _ => {}
    }
    directory.perform(what)
}

fn go_on_alone(mut directory: Directory) {
    let mut recoverer = Recoverer::new(Seed::from_u64(3));
    let mut accepted = false;
    for _ in 0..400 {
        let ops = recoverer.take_ops();
        if ops.is_empty() {
            if accepted || recoverer.found().is_none() {
                break;
            }
            recoverer.accept_data_loss();
            accepted = true;
        }
        for (op, what) in ops {
            match recoverer.done(op, perform(&mut directory, &what)) {
                Ok(()) => {}
                Err(NoRecovery::Full) => panic!("there is room"),
                Err(why) => {
                    assert!(!accepted, "what was found cannot be gone on from: {why}");
                    return drop(why.to_string());
                }
            }
        }
    }
    if accepted {
        assert!(recoverer.set_aside().is_some(), "it is not done");
        match open(&mut directory, 4) {
            Opened::Serves => {}
            Opened::Halted(Fault::Storage(fault)) if is_of_another(&fault) => {}
            opened => panic!("nobody can go on from what was made: {opened:?}"),
        }
    }
}

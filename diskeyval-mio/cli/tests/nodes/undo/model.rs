//! Draws writes, deletions by prefix, snapshots and repeated undos, and compares each `undo` with
//! all values that the keys have had.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use diskeyval_core::{Batch, BatchResult, Error, Op, Read, View};
use diskeyval_host::command::{Interposed, Operator};
use diskeyval_mio::{Bytes, Config, LeaseId, Node};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{Config as Cases, TestRunner};
use serde_json::Value;

use crate::common::{PATIENCE, Scratch};

const KEYS: usize = 4;
const HISTORY_BYTES: usize = 64 << 10;

/// What another program does.
#[derive(Clone, Copy, Debug)]
enum Write {
    Set(usize),
    SetWithTtl(usize),
    SetLeased(usize),
    Delete(usize),
    /// Writes so much that the history forgets everything before.
    Flood,
}

#[derive(Clone, Debug)]
enum Action {
    Write(Write),
    /// Programs write between the steps of the deletion: one list comes before each of its views,
    /// and one before and after each of its batches.
    DeletePrefix {
        saves_copy: bool,
        meanwhile: Vec<Vec<Write>>,
    },
    Snapshot,
    Undo(prop::sample::Index),
}

fn write() -> impl Strategy<Value = Write> {
    prop_oneof![
        5 => (0..KEYS).prop_map(Write::Set),
        1 => (0..KEYS).prop_map(Write::SetWithTtl),
        1 => (0..KEYS).prop_map(Write::SetLeased),
        2 => (0..KEYS).prop_map(Write::Delete),
        3 => Just(Write::Flood),
    ]
}

fn action() -> impl Strategy<Value = Action> {
    prop_oneof![
        8 => write().prop_map(Action::Write),
        3 => (prop::bool::weighted(0.8), vec(vec(write(), 0..3), 0..6))
            .prop_map(|(saves_copy, meanwhile)| Action::DeletePrefix { saves_copy, meanwhile }),
        1 => Just(Action::Snapshot),
        5 => any::<prop::sample::Index>().prop_map(Action::Undo),
    ]
}

/// A state of a key. No two writes of programs have the same value.
#[derive(Clone, Debug, Default)]
struct State {
    since: u64,
    value: Option<Bytes>,
    is_by_program: bool,
}

/// A node that notes each state of the keys, and lets programs write around the batches of a
/// command.
#[derive(Clone)]
struct Observed {
    node: Node,
    lease: LeaseId,
    prefix: String,
    states: Arc<Mutex<[Vec<State>; KEYS]>>,
    meanwhile: Arc<Mutex<VecDeque<Vec<Write>>>>,
}

/// The range of a `delete --prefix`.
struct Deletion {
    after: u64,
    until: u64,
    has_copy: bool,
}

impl Observed {
    fn new(node: &Node, lease: &diskeyval_mio::Lease, prefix: String) -> Observed {
        Observed {
            node: node.clone(),
            lease: lease.id(),
            prefix,
            states: Arc::default(),
            meanwhile: Arc::default(),
        }
    }

    fn key(&self, key: usize) -> String {
        format!("{}{key}", self.prefix)
    }

    fn view(&self) -> View {
        self.node.view_with(Read::Linearizable).expect("it serves")
    }

    /// Carries out a batch, and notes the keys that it has changed.
    fn note(&self, batch: Batch, is_by_program: bool) -> BatchResult {
        let result = self.node.batch(batch).expect("it serves");
        let view = self.view();
        for (key, states) in locked(&self.states).iter_mut().enumerate() {
            let value = view.get(self.key(key).as_bytes()).map(|found| found.value.clone());
            if states.last().is_none_or(|last| last.value != value) {
                states.push(State { since: result.revision, value, is_by_program });
            }
        }
        result
    }

    fn write(&self, write: Write) {
        let value = |kind: &str| format!("{kind} {}", self.view().revision());
        let ops = match write {
            Write::Set(key) => vec![Op::set(self.key(key), value("plain"))],
            Write::SetWithTtl(key) => {
                vec![Op::set(self.key(key), value("ttl")).expires(Duration::from_secs(3600))]
            }
            Write::SetLeased(key) => {
                vec![Op::set(self.key(key), value("leased")).expires(self.lease)]
            }
            Write::Delete(key) => vec![Op::delete(self.key(key))],
            Write::Flood => vec![Op::set("flood", vec![0; 2 * HISTORY_BYTES]), Op::delete("flood")],
        };
        for op in ops {
            assert!(self.note(op.into(), true).applied);
        }
    }

    fn let_programs_write(&self) {
        let writes = locked(&self.meanwhile).pop_front();
        writes.into_iter().flatten().for_each(|write| self.write(write));
    }

    fn ask(&self, line: &str) -> String {
        let node = Operator::of(&self.node).interposed(Arc::new(self.clone()));
        crate::common::answer_of(node, line, true)
    }

    fn delete_prefix(&self, saves_copy: bool, meanwhile: Vec<Vec<Write>>) -> Option<Deletion> {
        let after = self.view().revision();
        *locked(&self.meanwhile) = meanwhile.into();
        let answer = self.ask(&format!(
            "delete --prefix {}{}",
            self.prefix,
            if saves_copy { "" } else { " --no-copy" }
        ));
        locked(&self.meanwhile).clear();
        let ["ok", until, count] = answer.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{answer}")
        };
        (count != "0").then(|| Deletion {
            after,
            until: until.parse().expect("a number"),
            has_copy: saves_copy,
        })
    }

    /// Returns whether the copies were needed.
    fn undo(&self, &Deletion { after, until, has_copy }: &Deletion) -> bool {
        let before = locked(&self.states).clone();
        let said = self.ask(&format!("undo {} {after} {until}", self.prefix));
        let answer: Value = serde_json::from_str(&said).unwrap_or_default();
        assert!(answer.is_object() || !has_copy && said.contains("nothing was changed"), "{said}");
        for (key, states) in before.iter().enumerate() {
            let name = Value::from(self.key(key));
            let is_in = |list: &Value| list.as_array().is_some_and(|keys| keys.contains(&name));
            let is_restored = is_in(&answer["restored"]) || is_in(&answer["restoredWithTtl"]);
            let is_listed = answer.as_object().is_none_or(|lists| lists.values().any(is_in));
            let now = locked(&self.states)[key].last().cloned().unwrap_or_default().value;
            let context =
                format!("{name} after {after} until {until}: {states:?}, now {now:?}: {said}");
            let is_in_range = |state: &State| after < state.since && state.since <= until;
            let last = states.last().expect("a state");
            let deleted =
                states.windows(2).rfind(|pair| pair[1].value.is_none() && is_in_range(&pair[1]));
            let Some([earlier, deletion]) = deleted else {
                assert!(!is_restored && now == last.value, "{context}");
                continue;
            };
            let is_last = deletion.since == last.since;
            let has =
                |kind: &[u8]| earlier.value.as_ref().is_some_and(|value| value.starts_with(kind));
            if is_restored {
                assert!(is_last && now == earlier.value && !has(b"leased"), "{context}");
                assert_eq!(is_in(&answer["restoredWithTtl"]), has(b"ttl"), "{context}");
                continue;
            }
            assert!(now == last.value, "{context}");
            // A copy knows nothing of the keys that programs have deleted.
            assert!(
                is_listed
                    || now == earlier.value
                    || deletion.is_by_program && answer["fromCopy"] == true,
                "{context}"
            );
            let is_untouched =
                !states.iter().any(|state| state.is_by_program && is_in_range(state));
            assert!(
                !(is_last && is_untouched && !has(b"leased") && answer.is_object()),
                "{context}"
            );
        }
        answer["fromCopy"] == true
    }
}

impl Interposed for Observed {
    fn batch(&self, batch: Batch) -> Result<BatchResult, Error> {
        self.let_programs_write();
        let result = self.note(batch, false);
        self.let_programs_write();
        Ok(result)
    }

    fn before_view(&self) {
        self.let_programs_write();
    }
}

fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().expect("no test has failed")
}

fn start(dir: &Scratch) -> (Node, diskeyval_mio::Lease) {
    let mut config =
        Config::new("n1").expect("a name").listen("127.0.0.1", 0).alone().persist(dir.path());
    (config.limits.history_bytes, config.proposal_timeout) = (HISTORY_BYTES, PATIENCE);
    let node = Node::start(config).expect("it starts");
    node.wait_ready(PATIENCE).expect("it serves");
    let lease = node.lease(Duration::from_secs(86_400)).expect("it serves");
    // The first deletion of a cluster has one more write, which would shift the steps between which
    // programs write.
    let first = Observed::new(&node, &lease, "first/".into());
    first.write(Write::Set(0));
    first.delete_prefix(true, Vec::new());
    (node, lease)
}

/// The deletion checks that the first key is still absent. That check fails, and ends the batch
/// before the other keys.
#[test]
fn a_key_that_goes_and_comes_during_a_deletion_keeps_no_other_from_being_restored() {
    let dir = Scratch::new();
    let (node, lease) = start(&dir);
    let observed = Observed::new(&node, &lease, "p/".into());
    (0..KEYS).for_each(|key| observed.write(Write::Set(key)));
    let values = || {
        Vec::from_iter(
            locked(&observed.states).iter().map(|states| states[states.len() - 1].value.clone()),
        )
    };
    let before = values();

    // The keys are listed by now. The first view measures them, and the second is saved.
    let mut meanwhile = vec![vec![], vec![Write::Delete(0)], vec![Write::Set(0), Write::Set(1)]];
    meanwhile.resize(12, vec![Write::Flood]);
    let deletion = observed.delete_prefix(true, meanwhile).expect("keys are deleted");
    observed.write(Write::Set(3));
    let written_since = values()[3].clone();
    assert!(observed.undo(&deletion), "the history has forgotten the deletion");
    // The last values of the first two keys are unknown, and older ones must not come back.
    assert_eq!(values(), [None, None, before[2].clone(), written_since]);
}

#[test]
fn a_deleted_key_is_listed_although_its_last_value_had_a_lease() {
    let dir = Scratch::new();
    let (node, lease) = start(&dir);
    for (prefix, first) in [("plain/", Write::Set(0)), ("leased/", Write::SetLeased(0))] {
        let observed = Observed::new(&node, &lease, prefix.into());
        observed.write(Write::Set(1));
        let deletion = observed.delete_prefix(false, vec![vec![first, Write::Delete(0)]]);
        observed.write(Write::SetLeased(0));
        observed.write(Write::Delete(0));
        assert!(
            !observed.undo(&deletion.expect("a key is deleted")),
            "the history has the deletion"
        );
    }
}

#[test]
fn a_key_that_a_program_deletes_during_a_deletion_stays_absent() {
    let dir = Scratch::new();
    let (node, lease) = start(&dir);
    // The program deletes its key before the page is saved, or just after that.
    for views in [1, 2] {
        let observed = Observed::new(&node, &lease, format!("{views}/"));
        (0..2).for_each(|key| observed.write(Write::Set(key)));
        let mut meanwhile = vec![Vec::new(); views];
        meanwhile.push(vec![Write::Delete(0)]);
        assert!(
            !observed.undo(&observed.delete_prefix(true, meanwhile).expect("a key is deleted"))
        );
        assert_eq!(
            [0, 1].map(|key| observed.view().get(observed.key(key).as_bytes()).is_some()),
            [false, true]
        );
    }
}

#[test]
fn each_key_is_restored_exactly_or_listed() {
    let dir = Scratch::new();
    let (node, lease) = start(&dir);
    let (cases, sources) = (RefCell::new(0..), RefCell::new([false; 2]));
    let mut runner =
        TestRunner::new(Cases { cases: 100, failure_persistence: None, ..Cases::default() });
    let ran = runner.run(&vec(action(), 10..30), |actions| {
        let prefix = format!("{}/", cases.borrow_mut().next().expect("a number"));
        let observed = Observed::new(&node, &lease, prefix);
        let mut deletions = Vec::new();
        observed.write(Write::Delete(0));
        for action in actions {
            match action {
                Action::Write(write) => observed.write(write),
                Action::DeletePrefix { saves_copy, meanwhile } => {
                    deletions.extend(observed.delete_prefix(saves_copy, meanwhile))
                }
                Action::Snapshot => assert!(observed.ask("snapshot").starts_with("ok ")),
                Action::Undo(_) if deletions.is_empty() => {}
                Action::Undo(which) => {
                    sources.borrow_mut()[usize::from(observed.undo(which.get(&deletions)))] = true
                }
            }
        }
        Ok(())
    });
    ran.unwrap_or_else(|failure| panic!("{failure}"));
    assert_eq!(sources.take(), [true; 2], "the history and the copies were both used");
}

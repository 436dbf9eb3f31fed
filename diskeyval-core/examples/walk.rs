//! How long it takes to walk over a `View` of a million pairs, with keys of 16 bytes and values
//! of 100.
//!
//! ```text
//! cargo run --release -p diskeyval-core --example walk
//! ```
//!
//! `docs/src/benchmarks.md` has the figures.

#![allow(clippy::print_stdout)]
// It drives the core from outside, and measures real time.
#![allow(clippy::disallowed_types, clippy::disallowed_methods)]

use std::assert_matches;
use std::hint::black_box;
use std::ops::ControlFlow;
use std::time::{Duration, Instant as Clock};

use diskeyval_core::{
    Answer, Command, Config, Effect, Engine, Input, Instant, KeyRange, Request, Seed, Ticket, View,
};

const KEYS: u64 = 1_000_000;
const ROUNDS: usize = 11;

/// The sum of the last bytes of all keys and values, so that a walk has to read both.
struct Sum(u64);

impl Sum {
    fn add(&mut self, key: &[u8], value: &[u8]) -> ControlFlow<()> {
        self.0 += u64::from(key[key.len() - 1]) + u64::from(value[value.len() - 1]);
        ControlFlow::Continue(())
    }
}

fn main() {
    let (view, all) = (filled(), KeyRange::all());
    report("iter", &view, |view, sum| {
        for (key, found) in view.iter() {
            let _ = sum.add(key, &found.value);
        }
    });
    report("for_each", &view, |view, sum| view.for_each(&all, |key, value, _| sum.add(key, value)));
}

/// Prints the median time of a walk. Each round has a new clone of the view, which has lent nothing
/// yet.
fn report(name: &str, view: &View, walk: impl Fn(&View, &mut Sum)) {
    let mut times = Vec::new();
    for _ in 0..ROUNDS {
        let (view, mut sum) = (view.clone(), Sum(0));
        let began = Clock::now();
        walk(&view, &mut sum);
        times.push(began.elapsed());
        assert!(black_box(sum.0) >= KEYS * u64::from(b'v'), "the walk has seen every pair");
    }
    times.sort();
    println!("{name}: {:.1} ms", times[ROUNDS / 2].as_secs_f64() * 1e3);
}

/// Returns the keys of a single node, which were written in a scattered order.
fn filled() -> View {
    let settings =
        Config::new("node-1").and_then(|config| config.validate()).expect("a valid configuration");
    let mut engine = Engine::open(settings, Seed::from_u64(1));
    for n in 0..KEYS {
        // The factor has no divisor in common with the number of keys.
        let key = format!("key-{:012}", n * 7919 % KEYS);
        let written = ask(&mut engine, Request::Write(Command::set(key, vec![b'v'; 100])));
        assert_matches!(written, Answer::Written(Ok(_)));
    }
    match ask(&mut engine, Request::View) {
        Answer::View(view) => view,
        other => panic!("{other:?}"),
    }
}

fn ask(engine: &mut Engine, request: Request) -> Answer {
    let mut turn = engine.turn(Instant::ZERO);
    turn.input(Input::Ask { ticket: Ticket(1), request, budget: Duration::from_secs(1) });
    let answers = turn.end().filter_map(|effect| match effect {
        Effect::Answer { answer, .. } => Some(answer),
        _ => None,
    });
    answers.last().expect("a single node answers at once")
}

//! With its default settings, the simulator finds five classic bugs of a service, and passes the
//! service without them.
//!
//! `cargo run --release -p diskeyval-smol --example five_bugs [SEEDS]`
#![expect(clippy::print_stdout, reason = "it shows what it finds")]

mod service;

use std::time::Instant;

use diskeyval_sim::{Sim, testing::Test};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let seeds = std::env::args().nth(1).map_or(Ok(500), |seeds| seeds.parse())?;
    let sim = Sim::builder().build()?;
    for (bug, symptom) in service::BUGS {
        let began = Instant::now();
        let hunted =
            sim.hunt(0..seeds, || Test::new(|cluster| service::test(cluster, Some(bug))))?;
        let failure = hunted.failure.ok_or_else(|| format!("{bug:?} was not found"))?.to_string();
        println!("{bug:?} is found after {:.1?}: {failure}\n", began.elapsed());
        assert!(failure.contains(symptom), "this is another failure");
    }
    let began = Instant::now();
    sim.assert_clean(0..seeds, || Test::new(|cluster| service::test(cluster, None)));
    println!("The correct service passes {seeds} seeds in {:.1?}.", began.elapsed());
    Ok(())
}

//! With its default settings, the simulator finds a bug for each kind of fault that is aimed at
//! programs, and passes the cures.
//!
//! `cargo run --release -p diskeyval-smol --example aimed_faults [SEEDS]`
#![expect(clippy::print_stdout, reason = "it shows what it finds")]

mod programs;

use std::time::Instant;

use diskeyval_sim::{Sim, testing::Test};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let seeds = std::env::args().nth(1).map_or(Ok(50), |seeds| seeds.parse())?;
    let sim = Sim::builder().build()?;
    for (fault, symptom) in programs::FAULTS {
        let test =
            |has_bug| move || Test::new(move |cluster| programs::test(cluster, fault, has_bug));
        let began = Instant::now();
        let failure = sim
            .hunt(0..1000, test(true))?
            .failure
            .ok_or_else(|| format!("{fault} finds nothing"))?;
        println!("{fault}: seed {} fails after {:.1?}", failure.seed, began.elapsed());
        let shrunk = sim.shrink(&failure.plan, test(true)).ok_or("the seed does not repeat")?;
        println!("{}\n", shrunk.violation);
        assert!(shrunk.violation.what.contains(symptom), "this is another failure");
        sim.assert_clean(0..seeds, test(false));
    }
    Ok(())
}

//! The table of costs in the manual is what the simulator measures today. `UPDATE=1` writes it
//! again.

use std::path::Path;
use std::{env, fs, thread};

use diskeyval_sim::internal::costs::{Row, SEEDS, rows, table};

const BEGINNING: &str = "<!-- costs -->\n";
const END: &str = "<!-- end of costs -->";

#[test]
fn the_table_of_costs_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/src/guarantees.md");
    let page = fs::read_to_string(&path).expect("the page");
    let (before, rest) = page.split_once(BEGINNING).expect("the beginning of the table");
    let (stored, after) = rest.split_once(END).expect("the end of the table");
    if crate::sample::is_sample() {
        let measured = table(&rows()[..1], SEEDS).unwrap_or_else(|violation| panic!("{violation}"));
        return assert!(
            stored.contains(measured.trim_end()),
            "the first row is stale:\n{measured}"
        );
    }
    // This is the longest test by far, so each cluster gets a thread.
    let rows = rows();
    let cluster = |row: &Row| row.to_string().split(',').next().map(String::from);
    let measured = thread::scope(|threads| {
        let clusters = rows.chunk_by(|one, next| cluster(one) == cluster(next));
        let running = Vec::from_iter(clusters.map(|rows| threads.spawn(|| table(rows, SEEDS))));
        let tables = running.into_iter().map(|thread| thread.join().expect("no panic"));
        tables.collect::<Result<String, String>>()
    });
    let measured = format!("\n{}", measured.unwrap_or_else(|violation| panic!("{violation}")));
    if env::var_os("UPDATE").is_some() {
        return fs::write(&path, [before, BEGINNING, &measured, END, after].concat())
            .expect("the page");
    }
    let changed = stored.lines().zip(measured.lines()).filter(|(old, new)| old != new);
    let changed: String = changed.map(|(old, new)| format!("- {old}\n+ {new}\n")).collect();
    assert!(
        stored == measured,
        "the table is stale; see \"The table of costs\" in CONTRIBUTING.md\n{changed}"
    );
}

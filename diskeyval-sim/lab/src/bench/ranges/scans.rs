//! Reads all keys through a node, and from a `BTreeMap` for comparison.

use std::collections::BTreeMap;
use std::hint::black_box;
use std::time::Instant;

use diskeyval::bench::row::Row;
use diskeyval_mio::{Bytes, Error, KeyRange, Node, Read, Scan, Versioned};

use super::super::taken::Taken;
use super::comparison;

const MAP: &str = "btreemap";
const BARRIER: &str = "read-barrier";
const PAGES: &str = "scan-pages";
const RANGE: &str = "view-range";

/// The metric of all cases.
const TIME: &str = "time";

/// How often each case is measured in a round.
const TIMES: usize = 10;

pub(super) fn measure(node: &Node, round: u16) -> Result<Vec<Row>, Error> {
    let view = node.view_with(Read::Linearizable)?;
    let map: BTreeMap<Bytes, Versioned> =
        view.iter().map(|(key, found)| (key.clone(), found.clone())).collect();
    drop(view);
    let mut rows = Vec::new();
    for _ in 0..TIMES {
        let mut take = |case: &str, f: &dyn Fn() -> Result<usize, Error>| -> Result<(), Error> {
            let began = Instant::now();
            black_box(f()?);
            let millis = began.elapsed().as_secs_f64() * 1e3;
            rows.push(Row::ours(case, TIME, "ms", round, Some(millis)));
            Ok(())
        };
        take(MAP, &|| Ok(map.iter().map(size).sum()))?;
        take(BARRIER, &|| Ok(node.view_with(Read::Linearizable)?.len()))?;
        take(RANGE, &|| {
            Ok(node.view_with(Read::Linearizable)?.range(&KeyRange::all()).map(size).sum())
        })?;
        take(PAGES, &|| {
            let (mut next, mut sum) = (Some(Scan::from(KeyRange::all())), 0);
            while let Some(scan) = next {
                let page = node.scan(scan, Read::Linearizable)?;
                sum += page.pairs.iter().map(|(key, found)| size((key, found))).sum::<usize>();
                next = page.next;
            }
            Ok(sum)
        })?;
    }
    Ok(rows)
}

/// Reads a byte of the key and one of the value, so that both are in the cache of the processor.
fn size((key, found): (&Bytes, &Versioned)) -> usize {
    usize::from(key[key.len() - 1]) + usize::from(found.value[0])
}

/// Returns how much longer a scan takes than the iteration, without the read barrier.
pub(super) fn compared(taken: &Taken) -> Vec<Row> {
    let ratio = |case: &str| {
        let (scan, map) = taken.both(case, MAP, TIME)?;
        let (barrier, _) = taken.both(BARRIER, MAP, TIME)?;
        comparison(&format!("{case}/{MAP}"), "time-ratio", "x", Some((scan - barrier) / map))
    };
    [RANGE, PAGES].into_iter().filter_map(ratio).collect()
}

//! C6: a client can read many ranges of several pages at the same time. None of them has to begin
//! again.

use diskeyval_core::{Answer, Batch, KeyRange, Op, Read, Request, Scan, Ticket};

use super::outside::time_to_be_served;
use super::{Bounds, must};
use crate::cluster::World;
use crate::trace::observe::{Rule, Violation};

/// More than a page has.
const KEYS: usize = 1_200;

/// The most operations of one batch.
const AT_ONCE: usize = 600;

/// The number of scans at the same time.
const SCANS: usize = 100;

/// One run in so many with clients outside the cluster has this phase.
const ONE_OF: u64 = 12;

/// Lets a client read many keys in many scans.
pub(super) fn end_together(world: &mut World<'_>, bounds: &Bounds) -> Result<(), Violation> {
    let Some(client) = world.client_numbers().first().copied() else { return Ok(()) };
    let within = time_to_be_served(world.setting.nodes, bounds);
    if world.setting.log_bytes < 1 << 20 || world.has_quota() || !world.chance(1, ONE_OF) {
        return Ok(());
    }
    let key = |number: usize| format!("range{number:04}");
    let keys: Vec<usize> = (0..KEYS).collect();
    for some in keys.chunks(AT_ONCE) {
        let batch: Vec<Op> = some.iter().map(|number| Op::set(key(*number), "v")).collect();
        let ticket = world.ask_client_now(client, Request::Batch(Batch::from(batch)), within);
        must(world, Rule::C3, within, "a client cannot write many keys", |world| {
            matches!(world.own_answer(ticket), Some(Answer::Batched(Ok(_))))
        })?;
    }
    let served = world.connections_of_client(client);
    let ask = |world: &mut World<'_>, scan: Scan| {
        let request = Request::Scan { scan: Box::new(scan), read: Read::Linearizable };
        world.ask_client_now(client, request, within)
    };
    // Each has an end of its own, by which it is recognized.
    let ranges = (0..SCANS).map(|scan| KeyRange::between("range", format!("rangf{scan}")));
    let mut open: Vec<Ticket> = ranges.map(|range| ask(world, range.into())).collect();
    while !open.is_empty() {
        must(world, Rule::C6, within, "a client does not answer a scan", |world| {
            open.iter().all(|ticket| world.own_answer(*ticket).is_some())
        })?;
        let mut next = Vec::new();
        for ticket in open {
            match world.own_answer(ticket).cloned() {
                Some(Answer::Scanned(Ok(page))) => next.extend(page.next),
                // Its next page was at the former node.
                _ if world.connections_of_client(client) != served => return Ok(()),
                answer => {
                    let said = answer.as_ref().map(crate::trace::texts::describe_answer);
                    let what =
                        format!("c{client} cannot read {SCANS} ranges at the same time: {said:?}");
                    return Err(Violation::new(Rule::C6, what));
                }
            }
        }
        open = next.into_iter().map(|scan| ask(world, scan)).collect();
    }
    world.coverage.count("run: many ranges read at the same time");
    Ok(())
}

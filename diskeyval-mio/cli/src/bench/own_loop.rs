//! A case whose load runs in the same thread as the leader, so that no operation waits for another
//! thread.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use diskeyval_checker::choice::Choices;
use diskeyval_host::dev_cluster;
use diskeyval_mio::{Config, Driver, Error, Node, Refusal};

use super::drive::{self, Counted, Ended, FILLING, Flight, Load, Span, To};
use super::load::{Case, Cost, Measured, PATIENCE, WARM_UP, counters, still_leads};
use super::memory::resident;
use super::place::below;
use crate::exit::Failure;

/// The longest wait between two looks at the state of the cluster.
const LOOK: Duration = Duration::from_millis(10);

/// Measures one case in a new cluster.
pub(super) fn measure(case: &Case<'_>) -> Result<Measured, Failure> {
    let place = case.data.map(below).transpose()?;
    let adjust = |config: Config| case.configure(config, place.as_ref());
    let mut configs = dev_cluster(case.nodes, adjust).map_err(Failure::failed)?.into_iter();
    let Some((listener, mut own)) = configs.next() else {
        return Err(Failure::failed("a cluster has a node"));
    };
    own.leader_priority = 1;
    let (leader, mut driver) = Node::with_driver_on(listener, own).map_err(Failure::failed)?;
    let mut nodes = vec![leader.clone()];
    for (listener, config) in configs {
        nodes.push(Node::start_on(listener, config).map_err(Failure::failed)?);
    }
    let failed = |error: Error| Failure::failed(format!("{case}: {error}"));
    lead(&nodes, &mut driver).map_err(failed)?;
    let (value, size) = (drive::value(case.value), resident());
    let set = |number| Some(Flight::Put(leader.submit(drive::set_to(number, &value))));
    let mut numbers = 0..case.keys;
    keep_in_flight(&mut driver, FILLING, || numbers.next().and_then(set), |_| {})
        .map_err(failed)?;
    let bytes_per_key = case.bytes_per_key(size);
    let span = Span::of(case.span, WARM_UP);
    let load = Load { to: To::Node(leader.clone()), op: case.op, keys: case.keys, value, span };
    let before = counters(&nodes);
    let counted = run(&load, &mut driver, case.in_flight).map_err(failed)?;
    let cost = case.counts_cost().then(|| Cost::of(&nodes, &leader, &before, case.payload()));
    still_leads(&leader, case)?;
    drop(driver);
    nodes.iter().for_each(Node::end);
    Ok(Measured { counted, cost, bytes_per_key })
}

/// Waits until all nodes are admitted and the first one leads.
fn lead(nodes: &[Node], driver: &mut Driver) -> Result<(), Error> {
    let end = Instant::now() + PATIENCE;
    while !(nodes[0].is_leader() && nodes.iter().all(Node::ready)) {
        if Instant::now() >= end {
            return Err(Refusal::NoQuorum { why: "the first node does not lead".into() }.into());
        }
        turn(driver, LOOK)?;
    }
    Ok(())
}

fn turn(driver: &mut Driver, most: Duration) -> Result<(), Error> {
    if driver.turn_within(most).is_break() { Err(Refusal::Stopped.into()) } else { Ok(()) }
}

fn run(load: &Load, driver: &mut Driver, in_flight: usize) -> Result<Counted, Error> {
    let (mut draws, mut ended): (_, Vec<Ended>) = (Choices::from_seed(1), Vec::new());
    let next = || (!load.span.is_over()).then(|| load.start(&mut draws));
    keep_in_flight(driver, in_flight, next, |began| {
        load.span.note(began, &mut ended);
    })?;
    Ok(Counted::new(load.span, ended))
}

/// Keeps this number of operations in flight until there is no next one. `ended` gets the start of
/// each that has ended.
fn keep_in_flight(
    driver: &mut Driver,
    count: usize,
    mut next: impl FnMut() -> Option<Flight>,
    mut ended: impl FnMut(Instant),
) -> Result<(), Error> {
    let mut flights: VecDeque<(Instant, Flight)> = VecDeque::with_capacity(count);
    loop {
        while flights.len() < count
            && let Some(flight) = next()
        {
            flights.push_back((Instant::now(), flight));
        }
        if flights.is_empty() {
            return Ok(());
        }
        turn(driver, PATIENCE)?;
        while let Some((began, flight)) = flights.front_mut()
            && let Some(end) = flight.try_end()
        {
            end?;
            ended(*began);
            flights.pop_front();
        }
    }
}

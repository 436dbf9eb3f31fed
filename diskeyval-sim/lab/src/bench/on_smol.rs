//! The same case with the async adapter. Each node has a thread for its driver. Each operation in
//! flight is a task, all of them on one thread.

use std::cell::RefCell;
use std::future::Future;
use std::thread::{self, JoinHandle};
use std::time::Instant;

use diskeyval::bench::Op;
use diskeyval::bench::drive::{self, Counted, Span, batch, key, set_to};
use diskeyval::bench::load::{Case, Cost, Measured, PATIENCE, WARM_UP, changed_leader};
use diskeyval::bench::memory::resident;
use diskeyval::bench::place::below;
use diskeyval::exit::Failure;
use diskeyval_checker::choice::Choices;
use diskeyval_host::dev_cluster;
use diskeyval_mio::{Config, Error, Metrics, Read};
use diskeyval_smol::Node;
use smol::{LocalExecutor, block_on};

/// Measures one case in a new cluster.
pub(super) fn measure(case: &Case<'_>) -> Result<Measured, Failure> {
    let place = case.data.map(below).transpose()?;
    let (nodes, threads) = start(case.nodes, |config| case.configure(config, place.as_ref()))
        .map_err(Failure::failed)?;
    let failed = |error: Error| Failure::failed(format!("{case}: {error}"));
    let leader = block_on(lead(&nodes)).map_err(failed)?;
    let (value, size) = (drive::value(case.value), resident());
    drive::fill_by(|set| leader.submit(set), case.keys, &value).map_err(failed)?;
    let bytes_per_key = case.bytes_per_key(size);
    let before: Vec<Metrics> = nodes.iter().map(Node::metrics).collect();
    let span = Span::of(case.span, WARM_UP);
    let counted = match case.op {
        Op::Put => by_tasks(span, case, |number| leader.submit(set_to(number, &value))),
        Op::Get => {
            by_tasks(span, case, |number| leader.submit_get(key(number), Read::Linearizable))
        }
        Op::Lease => by_tasks(span, case, |number| leader.submit_get(key(number), Read::Lease)),
        Op::Batch => {
            by_tasks(span, case, |number| leader.submit_batch(batch(number, case.keys, &value)))
        }
    };
    let counted = counted.map_err(failed)?;
    let cost = (place.is_some() && case.op == Op::Put).then(|| {
        let now = nodes.iter().map(|node| (node.id() == leader.id(), node.metrics()));
        let nodes = now.zip(before).map(|((leads, now), before)| (leads, before, now));
        Cost::between(nodes, case.payload())
    });
    if !leader.is_leader() {
        return Err(changed_leader(case));
    }
    nodes.iter().for_each(Node::stop);
    drop(nodes);
    for thread in threads {
        // A driver catches its own panics.
        let _ = thread.join();
    }
    Ok(Measured { counted, cost, bytes_per_key })
}

type Started = (Vec<Node>, Vec<JoinHandle<()>>);

fn start(
    count: usize,
    adjust: impl Fn(Config) -> Config,
) -> Result<Started, Box<dyn std::error::Error>> {
    let (mut nodes, mut threads) = (Vec::new(), Vec::new());
    for (listener, config) in dev_cluster(count, adjust)? {
        let name = config.node_id.clone();
        let (node, driver) = block_on(Node::with_driver_on(listener, config))?;
        threads.push(
            thread::Builder::new().name(format!("drives-{name}")).spawn(|| block_on(driver))?,
        );
        nodes.push(node);
    }
    Ok((nodes, threads))
}

/// Waits until all nodes are admitted and one leads.
async fn lead(nodes: &[Node]) -> Result<&Node, Error> {
    for node in nodes {
        node.wait_ready(PATIENCE).await?;
    }
    loop {
        let known = nodes[0].wait_leader(PATIENCE).await?;
        // Other nodes may know the leader before it knows its role.
        if let Some(leader) = nodes.iter().find(|node| *node.id() == known && node.is_leader()) {
            return Ok(leader);
        }
        smol::future::yield_now().await;
    }
}

/// Each operation in flight is a task, which starts the next one when it ends.
fn by_tasks<F, T>(span: Span, case: &Case<'_>, start: impl Fn(u64) -> F) -> Result<Counted, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    let (draws, ended) = (RefCell::new(Choices::from_seed(1)), RefCell::new(Vec::new()));
    let one = || async {
        loop {
            let (number, began) = (draws.borrow_mut().below(case.keys), Instant::now());
            start(number).await?;
            if !span.note(began, &mut ended.borrow_mut()) {
                return Ok::<(), Error>(());
            }
        }
    };
    let executor = LocalExecutor::new();
    let tasks: Vec<_> = (0..case.in_flight).map(|_| executor.spawn(one())).collect();
    smol::future::block_on(executor.run(async {
        for task in tasks {
            task.await?;
        }
        Ok::<(), Error>(())
    }))?;
    drop(executor);
    Ok(Counted::new(span, ended.into_inner()))
}

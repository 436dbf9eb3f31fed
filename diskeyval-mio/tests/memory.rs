//! The memory of three real nodes follows the formula of `docs/internals/memory-model.md`. The
//! allocator counts for all threads, so this is a process of its own, with one test.

use std::alloc::System;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use diskeyval_mio::{Cluster, Error, KeyRange, Op, Read, Redis, Refusal};
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;
const AGES: Duration = Duration::from_secs(120);

/// The memory of each node, and the limits that follow from it.
const MEMORY: usize = 32 * MIB;
const QUOTA: usize = MEMORY / 4;
const LOG: usize = MEMORY / 8;
const HISTORY: usize = MEMORY / 32;
const WRITES: usize = MEMORY / 32;

const MAX_VALUE: usize = 128 * KIB;
const APPEND_WINDOW: usize = 512 * KIB;

/// Returns the formula for a node with so much data. One batch of this test is in progress at a
/// time.
fn formula(data: usize) -> usize {
    let connections = 2 * APPEND_WINDOW;
    2 * data + (LOG + HISTORY) * 3 / 2 + WRITES + connections
}

fn allocated() -> usize {
    let stats = ALLOCATOR.stats();
    stats.bytes_allocated.saturating_sub(stats.bytes_deallocated)
}

struct Nodes {
    cluster: Cluster,
    /// What was allocated before the first write.
    at_start: usize,
}

impl Nodes {
    fn start(dir: &std::path::Path) -> Nodes {
        let cluster = Cluster::dev_with(3, |mut config| {
            config.limits.memory_bytes = Some(MEMORY);
            config.limits.max_value = MAX_VALUE;
            config.limits.append_window = APPEND_WINDOW;
            config.limits.flight_bytes = 0;
            config.election_timeout = Duration::from_secs(2);
            config.proposal_timeout = AGES;
            config.redis = Some(Redis::listen("127.0.0.1", 0).expect("an address"));
            if cfg!(unix) {
                config.control = Some(format!("{}/{}.sock", dir.display(), config.node_id));
            }
            let dir = dir.join(config.node_id.as_str());
            config.persist(dir.to_str().expect("text"))
        })
        .expect("they start");
        cluster.nodes().iter().for_each(|node| node.wait_serving(AGES).expect("it serves"));
        Nodes { cluster, at_start: allocated() }
    }

    #[track_caller]
    fn check(&self, data: usize) {
        let each = allocated().saturating_sub(self.at_start) / 3;
        assert!(
            each <= formula(data),
            "a node holds {each} bytes, and the formula allows {}",
            formula(data)
        );
    }

    /// Writes a batch, as soon as there is room in the log. Returns `false` if the quota refuses
    /// it.
    fn write(&self, ops: &[Op]) -> bool {
        loop {
            match self.cluster.node(0).batch(ops.to_vec()) {
                Ok(_) => return true,
                Err(Error::Refused(Refusal::OutOfMemory { .. })) => return false,
                Err(Error::Refused(Refusal::LogFull { .. })) => {
                    self.cluster
                        .leader(AGES)
                        .and_then(|leader| leader.snapshot())
                        .expect("a snapshot");
                }
                Err(error) => assert!(error.is_retryable(), "{error}"),
            }
        }
    }

    fn fill_and_empty(&self, size: usize) {
        let value = vec![1; size];
        let each = (MAX_VALUE / (size + 400)).max(1);
        let mut batches = 0;
        let keys =
            |batch: usize| (batch * each..(batch + 1) * each).map(|key| format!("key:{key:012}"));
        while self.write(&keys(batches).map(|key| Op::set(key, value.clone())).collect::<Vec<_>>())
        {
            batches += 1;
            self.check(QUOTA);
        }
        let used = self.cluster.node(0).status().expect("it runs").state_bytes;
        assert!(
            (QUOTA - 2 * MAX_VALUE..=QUOTA).contains(&used),
            "{used} bytes of values of {size}"
        );
        // A program holds all pairs of a view, while each is overwritten.
        let view = self.cluster.node(0).view().expect("it runs");
        let lent = view.iter().count();
        for batch in 0..batches {
            assert!(
                self.write(&keys(batch).map(|key| Op::set(key, value.clone())).collect::<Vec<_>>())
            );
            self.check(QUOTA);
        }
        assert!(lent >= batches * each);
        drop(view);
        let all: Vec<Op> = (0..batches).flat_map(keys).map(Op::delete).collect();
        assert!(all.chunks(1000).all(|ops| self.write(ops)), "deletions go on");
        drop(all);
        self.settle();
        assert_eq!(self.cluster.node(0).count(KeyRange::prefix("key:")), Ok(0));
        self.check(0);
    }

    /// Waits until all nodes have applied everything, and have written the snapshot that may keep
    /// former values.
    fn settle(&self) {
        for node in self.cluster.nodes() {
            node.view_with(Read::Linearizable).and_then(|_| node.snapshot()).expect("a snapshot");
        }
    }
}

#[test]
fn nodes_hold_no_more_than_the_formula() {
    diskeyval_mio::raise_file_limit();
    let dir = tempfile::tempdir().expect("a directory");
    let nodes = Nodes::start(dir.path());

    // Released entries, and large values that a batch has replaced by small ones.
    let large = vec![1; MAX_VALUE];
    for round in 0..150 {
        assert!(nodes.write(&[Op::set("k", large.clone()), Op::set("k", round.to_string())]));
        nodes.check(MAX_VALUE);
    }

    for size in [100, 10_000, MAX_VALUE] {
        nodes.fill_and_empty(size);
    }

    // Connections that have sent one large request each, and stay open.
    let request =
        [format!("*2\r\n$4\r\nECHO\r\n${MAX_VALUE}\r\n").as_bytes(), &large, b"\r\n"].concat();
    let connect = |_| {
        let mut connection =
            TcpStream::connect(nodes.cluster.node(0).redis_addr().expect("a port"))
                .expect("it listens");
        connection.write_all(&request).expect("it reads");
        assert_eq!(BufReader::new(&connection).split(b'\n').take(2).flatten().count(), 2);
        connection
    };
    let before = allocated();
    let connections: Vec<TcpStream> = (0..100).map(connect).collect();
    let each = allocated().saturating_sub(before) / connections.len();
    assert!(each < 32 * KIB, "an idle connection holds {each} bytes");

    let mut info = String::new();
    (&connections[0]).write_all(b"INFO memory\r\nQUIT\r\n").expect("it reads");
    std::io::Read::read_to_string(&mut &connections[0], &mut info).expect("text");
    assert!(info.contains(&format!("used_memory:221\r\nmaxmemory:{QUOTA}\r\n")), "{info}");

    // A long answer whose caller has only begun to read. Escapes make it six times as long as the
    // state.
    #[cfg(unix)]
    {
        assert!((0..32).all(|key| nodes.write(&[Op::set(format!("{key}"), large.clone())])));
        nodes.settle();
        let socket = dir.path().join(format!("{}.sock", nodes.cluster.node(0).id()));
        let (mut caller, before) = (
            BufReader::new(std::os::unix::net::UnixStream::connect(socket).expect("it listens")),
            allocated(),
        );
        caller
            .get_mut()
            .write_all(b"state\n")
            .and_then(|()| caller.fill_buf().map(drop))
            .expect("an answer");
        let held = allocated().saturating_sub(before);
        let length = caller.skip_until(b'\n').expect("the rest");
        assert!(length > 16 * MIB && held < 4 * MIB, "{held} of {length} bytes are in memory");
    }
    nodes.cluster.end();
}

//! What a platform does with replicas: it creates, starts, stops, moves and deletes them, and lists them under a name.

use core::time::Duration;

use diskeyval_core::{Address, Config, Engine, NodeId, Request, Seed};

use super::world::{SECOND, World};
use crate::env::disk::Disk;

/// A place for a process, with its address and its volume.
#[derive(Clone)]
pub(super) struct Replica {
    /// Each environment has a name of its own.
    pub(super) environment: usize,
    pub(super) secret: usize,
    /// The last part of its address.
    pub(super) host: u64,
    pub(super) disk: Disk,
    /// The id on its disk, or the one that its next process draws.
    pub(super) id: Option<NodeId>,
    pub(super) process: Option<usize>,
    pub(super) cut_until: Duration,
    pub(super) is_listed: bool,
    /// A further environment whose name lists it.
    pub(super) also_listed_in: Option<usize>,
    created_at: Duration,
    deleted_at: Option<Duration>,
}

/// What the name resolves to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Listing {
    Complete,
    /// The name does not resolve.
    Failing,
    OnlyReady,
    /// Each answer lacks some replicas.
    Partial,
    /// The replicas from this one on do not see the earlier ones.
    LaterOnesFrom(usize),
    /// One address, which leads to another replica each time.
    Balanced,
}

/// The host of [`Listing::Balanced`].
const BALANCER: u64 = 0;

fn address(host: u64) -> Address {
    Address::new(&format!("10.0.{}.{}", host >> 8, host & 255), 8050).expect("an address")
}

impl World<'_> {
    /// Creates a replica of the first environment with a new address and an empty volume, and does not start it.
    pub(super) fn create(&mut self) -> usize {
        let host = self.new_host();
        self.replicas.push(Replica {
            environment: 0,
            secret: 0,
            host,
            disk: Disk::default(),
            id: None,
            process: None,
            cut_until: Duration::ZERO,
            is_listed: true,
            also_listed_in: None,
            created_at: self.now,
            deleted_at: None,
        });
        self.replicas.len() - 1
    }

    pub(super) fn new_host(&self) -> u64 {
        self.replicas.iter().map(|replica| replica.host).max().unwrap_or(BALANCER) + 1
    }

    /// Creates and starts replicas.
    pub(super) fn add(&mut self, count: usize) -> Vec<usize> {
        let replicas: Vec<usize> = (0..count).map(|_| self.create()).collect();
        replicas.iter().for_each(|replica| self.start(*replica));
        replicas
    }

    /// Starts the process of a replica, unless it runs.
    pub(super) fn start(&mut self, replica: usize) {
        if self.replicas[replica].process.is_some() {
            return;
        }
        let drawn = NodeId::new(&format!("n{:03}-{replica}", 1 + self.choices.below(999))).expect("an id");
        let id = self.replicas[replica].id.take().unwrap_or(drawn);
        let mut config = Config::discover("replicas:8050").expect("a name");
        config.node_id = id.clone();
        config.founding_grace = self.options.patience() / 10;
        config.rpc_timeout = (config.rpc_timeout / self.options.haste).max(SECOND);
        config.discovery.iter_mut().for_each(|discovery| discovery.replace_after = self.options.patience());
        // Small segments are quicker to simulate.
        (config.limits.max_key, config.limits.max_value) = (64, 64);
        if self.options.is_durable {
            config = config.persist("data");
            config.persistence.iter_mut().for_each(|kept| kept.compact_every = 64 << 10);
            self.replicas[replica].id = Some(id.clone());
        }
        let seed = Seed::from_u64(self.choices.below(u64::MAX));
        let engine = Engine::open(config.validate().expect("a valid configuration"), seed);
        self.note(|world| format!("{id} starts at {}", address(world.replicas[replica].host)));
        self.replicas[replica].process = Some(self.spawn(replica, id, engine));
    }

    /// Asks a process to end or to leave.
    pub(super) fn stop(&mut self, replica: usize, request: Request) {
        let Some(process) = self.replicas[replica].process else { return };
        self.note(|world| format!("{} is asked to {request:?}", world.processes[process].id));
        self.processes[process].is_ending = true;
        self.tell(process, request);
    }

    pub(super) fn kill(&mut self, replica: usize) {
        let Some(process) = self.replicas[replica].process else { return };
        self.note(|world| format!("{} is killed", world.processes[process].id));
        self.exit(process);
    }

    /// Takes a replica away. A process that is ending may finish.
    pub(super) fn delete(&mut self, replica: usize) {
        if self.replicas[replica].process.is_some_and(|process| !self.processes[process].is_ending) {
            self.kill(replica);
        }
        self.replicas[replica].deleted_at.get_or_insert(self.now);
    }

    pub(super) fn cut(&mut self, replica: usize, span: Duration) {
        self.note(|_| format!("replica {replica} is cut off for {span:?}"));
        self.replicas[replica].cut_until = self.now + span;
    }

    pub(super) fn freeze(&mut self, replica: usize, span: Duration) {
        let Some(process) = self.replicas[replica].process else { return };
        self.note(|_| format!("replica {replica} is frozen for {span:?}"));
        self.processes[process].frozen_until = self.now + span;
    }

    pub(super) fn engine(&self, replica: usize) -> Option<&Engine> {
        self.processes[self.replicas[replica].process?].engine.as_deref()
    }

    /// Returns the replicas of an environment that run, and were not asked to stop.
    pub(super) fn running(&self, environment: usize) -> Vec<usize> {
        let runs =
            |replica: &Replica| replica.process.is_some_and(|process| !self.processes[process].is_ending);
        (0..self.replicas.len())
            .filter(|at| self.replicas[*at].environment == environment && runs(&self.replicas[*at]))
            .collect()
    }

    pub(super) fn is_ready(&self, replica: usize) -> bool {
        self.engine(replica).is_some_and(Engine::is_ready)
    }

    /// Returns the replica whose machine has an address.
    pub(super) fn reached_at(&mut self, wanted: &Address) -> Option<usize> {
        if *wanted == address(BALANCER) {
            let running = self.running(0);
            return Some(*self.choices.pick(&running));
        }
        let is_there = |replica: &Replica| replica.deleted_at.is_none() || replica.process.is_some();
        self.replicas.iter().position(|replica| is_there(replica) && address(replica.host) == *wanted)
    }

    /// Returns what the name resolves to at a replica.
    pub(super) fn listed_for(&mut self, asker: usize) -> (Vec<Address>, Option<String>) {
        let (environment, lag) = (self.replicas[asker].environment, self.listing_lag);
        let mut addresses = Vec::new();
        for (at, replica) in self.replicas.iter().enumerate() {
            let is_shown = match self.listing {
                Listing::OnlyReady => self.is_ready(at),
                Listing::Partial => self.choices.chance(2, 3),
                Listing::LaterOnesFrom(first) => asker < first || at >= first,
                Listing::Complete => true,
                Listing::Failing | Listing::Balanced => false,
            };
            let exists = self.now >= replica.created_at + lag
                && replica.deleted_at.is_none_or(|at| self.now < at + lag);
            let is_ours = replica.environment == environment || replica.also_listed_in == Some(environment);
            addresses
                .extend((is_shown && exists && is_ours && replica.is_listed).then(|| address(replica.host)));
        }
        addresses.extend((self.listing == Listing::Balanced).then(|| address(BALANCER)));
        let trouble = addresses.is_empty().then(|| "the name does not resolve".into());
        (addresses, trouble)
    }
}

//! Starts, crashes and freezes of nodes, and faults of their disks.

use std::format;

use core::time::Duration;

use super::{World, own_name};
use crate::CloseReason;
use crate::config::Config;
use crate::engine::Engine;
use crate::prng::Seed;
use crate::record::FullRecorder;
use crate::script::disk::Disk;

impl World {
    pub(crate) fn start(&mut self, name: &str) {
        let own = own_name(name);
        let mut config = Config::new(own).expect("a good name").listen(own, self.node(name).port);
        config.join = self.node(name).joins;
        config.bootstrap = true;
        for member in self.node(name).members.clone() {
            if member != own {
                config = config.peer(&member, &member, 1).expect("a good name");
            }
        }
        config.leader_priority = self.node(name).leader_priority;
        // Segments of the default size take long to fill and copy.
        let mut compact_every = 8 << 20;
        let mut applies_later = false;
        for (option, value) in &self.options {
            match option.as_str() {
                // Scripts may use a smaller value than the options allow.
                "compact_every" => compact_every = *value as u64,
                "append_window" => config.limits.append_window = *value,
                "max_uncommitted" => config.limits.max_uncommitted = *value,
                "log_bytes" => config.limits.log_bytes = *value,
                "memory_bytes" => {
                    config.limits.memory_bytes = Some(*value).filter(|bytes| *bytes > 0)
                }
                "state_bytes" => {
                    config.limits.state_bytes = Some(*value).filter(|bytes| *bytes > 0)
                }
                "max_writes" => config.limits.max_writes = *value,
                "max_value" => config.limits.max_value = *value,
                "max_clock_drift" => {
                    config.max_clock_drift = Some(u32::try_from(*value).expect("small"))
                }
                "max_key" => config.limits.max_key = *value,
                "applies_later" => applies_later = *value > 0,
                "bootstrap" => config.bootstrap = *value > 0,
                "election_timeout" => {
                    config.election_timeout = Duration::from_millis(*value as u64)
                }
                "heartbeat" => config.heartbeat = Duration::from_millis(*value as u64),
                "rpc_timeout" => config.rpc_timeout = Duration::from_millis(*value as u64),
                other => panic!("no such option: {other}"),
            }
        }
        self.starts += 1;
        if self.node(name).on_disk {
            config = config.persist("its disk");
        }
        let mut settings = config.validate().expect("a good configuration");
        settings.compact_every = compact_every;
        settings.applies_later = applies_later;
        settings.highest_protocol = self.node(name).highest_protocol;
        let seed = Seed::from_u64(self.starts);
        self.node(name).recorder = Some(FullRecorder::new(&settings, &seed));
        self.process(name).engine = Some(match self.node(name).jitter {
            Some(jitter) => Engine::open_with_fixed_jitter(settings, seed, jitter),
            None => Engine::open(settings, seed),
        });
        self.node(name).frozen = false;
        self.turn(name);
        // The disk answers at once, so the node can complete its start.
        while self.engine(name).is_some_and(Engine::is_opening)
            && !self.process(name).inbox.is_empty()
        {
            self.turn(name);
        }
    }

    pub(crate) fn crash(&mut self, name: &str) {
        let process = self.process(name);
        let durable = process.engine.take().map_or_default(|engine| engine.journal_durable());
        process.inbox.clear();
        if let Some(lost) = self.node(name).disk.crash(durable) {
            self.say(format!("{name} loses {lost}"));
        }
        for (conn, to) in self.conns(name) {
            self.close(name, &to, conn, &CloseReason::Silent);
        }
    }

    pub(crate) fn use_disk(&mut self, name: &str) {
        self.node(name).on_disk = true;
    }

    pub(crate) fn hold_disk(&mut self, name: &str) {
        self.node(name).disk.hold();
    }

    /// Performs the delayed disk operations. The node gets the results in its next turn.
    pub(crate) fn release_disk(&mut self, name: &str) {
        let durable = self.engine(name).map_or_default(Engine::journal_durable);
        let (stored, inputs) = self.node(name).disk.release(durable);
        self.process(name).inbox.extend(inputs);
        self.say(format!("{name} stores {stored}"));
    }

    pub(crate) fn fill_disk(&mut self, name: &str) {
        self.node(name).disk.set_full(true);
    }

    pub(crate) fn free_disk(&mut self, name: &str) {
        self.node(name).disk.set_full(false);
    }

    pub(crate) fn spoil(&mut self, name: &str, file: &str, at: usize) {
        assert!(self.engine(name).is_none(), "only the disk of a dead node is spoilt");
        self.node(name).disk.spoil(file, at);
    }

    pub(crate) fn wipe(&mut self, name: &str) {
        assert!(self.engine(name).is_none(), "only the disk of a dead node is wiped");
        self.node(name).disk = Disk::default();
    }

    pub(crate) fn copy_disk(&mut self, name: &str) {
        self.node(name).disk.keep_copy();
    }

    pub(crate) fn put_back(&mut self, name: &str) {
        assert!(self.engine(name).is_none(), "only the disk of a dead node is replaced");
        self.node(name).disk.put_back();
    }

    pub(crate) fn freeze(&mut self, name: &str) {
        self.node(name).frozen = true;
    }

    pub(crate) fn thaw(&mut self, name: &str) {
        self.node(name).frozen = false;
        self.turn(name);
    }
}

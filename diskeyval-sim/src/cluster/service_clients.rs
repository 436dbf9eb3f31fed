//! The remote clients of a service, as a platform runs them: replicas with one name, signals,
//! deploys, and writes that arrive late.

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::{Answer, ClientAccess, Request, Ticket};
use diskeyval_host::Driven;
use diskeyval_host::simulation::Signalled;
use diskeyval_proto::internal::EngineExt;

use super::clients::ClientDue;
use super::faults::STOP_WITHIN;
use super::services::{GRACE, RESTART};
use super::{Due, World};
use crate::env::network::{End, Mark};

use crate::workload::tasks::{Place, changed_keys};

/// What a replica has sent, and the network keeps back.
#[derive(Clone, Hash)]
pub(super) struct LateWrite {
    keys: Vec<Bytes>,
    /// The writes of other processes to these keys that have no answer yet.
    rivals: Vec<Ticket>,
    /// How long the replica is paused once the write has left. `None` afterwards.
    pause: Option<Duration>,
    pub(super) sent: Vec<(End, Bytes, Vec<Mark>)>,
}

impl World<'_> {
    /// Starts a replica, and lets it in at all nodes.
    pub(super) fn add_replica_client(&mut self, number: u64, access: Vec<ClientAccess>) {
        let name = access[0].name.clone();
        for rule in access {
            if self.variants.client_access.contains(&rule) {
                continue;
            }
            for driver in self.nodes.iter_mut().filter_map(|node| node.driver.as_mut()) {
                if let Driven::Node(engine) = driver.engine_mut() {
                    engine.allow_client(rule.clone());
                }
            }
            self.variants.client_access.push(rule);
        }
        self.add_client(number, Some(name));
    }

    /// Returns `true` if there is a client that the faults of a service can hit.
    pub(super) fn has_service_clients(&self) -> bool {
        self.clients.iter().any(|client| client.takes_signals())
    }

    fn service_clients(&self) -> Vec<usize> {
        (0..self.clients.len()).filter(|client| self.clients[*client].takes_signals()).collect()
    }

    /// Sends SIGTERM to the client with this place. The places count round and round.
    pub(super) fn terminate_service_client(&mut self, place: u32) {
        let clients = self.service_clients();
        self.terminate_client(clients[place as usize % clients.len()]);
    }

    /// Replaces the replicas by the second version of the program, some time apart.
    pub(super) fn deploy_clients(&mut self, apart: Duration) {
        let mut clients = self.service_clients();
        clients.retain(|client| self.clients[*client].shared_name.is_some());
        for (nth, client) in (0..).zip(clients) {
            self.schedule_in(apart * nth, Due::Client(client, ClientDue::Deploy));
        }
    }

    /// Replaces the process of a replica by one with the second version of the program.
    pub(super) fn deploy_client(&mut self, client: usize) {
        let number = self.clients[client].number;
        if self.has_faults() && self.conditions.deployed_clients.insert(number) {
            self.narrate(|| format!("c{number} gets the next version of the program"));
            self.terminate_client(client);
        }
    }

    /// Sends SIGTERM. The process is killed if it outlasts the grace.
    fn terminate_client(&mut self, client: usize) {
        let (number, process) = (self.clients[client].number, self.clients[client].ended);
        if !self.conditions.signalled.insert(Place::Client(number)) {
            return;
        }
        self.narrate(|| format!("c{number} gets SIGTERM"));
        let context = self.clients[client].driver.context();
        match context.signal() {
            Signalled::Nobody => return self.kill_client(number, RESTART),
            Signalled::Library => context.system().shut_down(),
            Signalled::Program => {}
        }
        self.prolong_faults(GRACE, STOP_WITHIN);
        self.schedule_in(GRACE, Due::Client(client, ClientDue::Exit(process)));
        self.schedule(self.now, Due::Program(number));
    }

    /// Returns how long the locks of a replica can outlive its pause, if it holds any.
    pub(super) fn life_of_locks(&self, place: Place) -> Option<Duration> {
        let replica = self
            .clients
            .iter()
            .find(|it| Place::Client(it.number) == place && it.shared_name.is_some())?;
        let remaining = replica
            .driver
            .context()
            .held_locks()
            .into_iter()
            .map(|(_, remaining)| remaining)
            .max()?;
        // A lock that is renewed in time has over half of its time to live left.
        (!remaining.is_zero()).then_some(remaining * 2)
    }

    /// A process has made a request. Chooses the write that arrives late, and notes its rivals.
    pub(super) fn aim_late_write(&mut self, place: Place, ticket: Ticket, request: &Request) {
        let keys = || changed_keys(request, None).into_iter().map(|(key, _)| key);
        for client in self.clients.iter_mut().filter(|client| Place::Client(client.number) != place)
        {
            if let Some(late) =
                client.late_write.as_mut().filter(|late| keys().any(|key| late.keys.contains(&key)))
            {
                late.rivals.push(ticket);
            }
        }
        let Some((writes, beyond)) = self.conditions.late_write.filter(|_| self.has_faults())
        else {
            return;
        };
        let sender = self.clients.iter().position(|client| Place::Client(client.number) == place);
        let Some((sender, life)) = sender.zip(self.life_of_locks(place)) else { return };
        if keys().next().is_none() || self.clients[sender].late_write.is_some() {
            return;
        }
        self.conditions.late_write = writes.checked_sub(1).map(|writes| (writes, beyond));
        if writes == 0 {
            let pause = Some(self.prolong_faults(life, beyond));
            let late =
                LateWrite { keys: keys().collect(), rivals: Vec::new(), pause, sent: Vec::new() };
            self.clients[sender].late_write = Some(late);
        }
    }

    /// Pauses a replica whose late write has just left.
    pub(super) fn hold_late_writer(&mut self, client: usize) {
        let Some(late) = &mut self.clients[client].late_write else { return };
        let Some(pause) = late.pause.take() else { return };
        let (key, number) =
            (diskeyval_proto::text::escape(&late.keys[0]), self.clients[client].number);
        self.narrate(|| format!("the write of `{key}` by c{number} is delayed in the network"));
        self.pause_client(client as u64, pause);
        // The node refuses the write once its sender has gone on.
        self.schedule_in(pause.saturating_sub(RESTART), Due::Client(client, ClientDue::Deliver));
    }

    /// Delivers the late writes that this answer has overtaken.
    pub(super) fn follow_late_writes(&mut self, ticket: Ticket, answer: &Answer) {
        let has_written = matches!(answer, Answer::Written(Ok(_)) | Answer::Batched(Ok(_)));
        for client in 0..self.clients.len() {
            if has_written
                && self.clients[client]
                    .late_write
                    .as_ref()
                    .is_some_and(|late| late.rivals.contains(&ticket))
            {
                self.schedule(self.now, Due::Client(client, ClientDue::Deliver));
            }
        }
    }

    /// Lets go of what the network has kept back. That arrives even if its sender has died.
    pub(super) fn deliver_late_write(&mut self, client: usize) {
        let Some(late) = self.clients[client].late_write.take() else { return };
        let (key, number) =
            (diskeyval_proto::text::escape(&late.keys[0]), self.clients[client].number);
        self.narrate(|| format!("the delayed write of `{key}` by c{number} goes on to its node"));
        for (end, bytes, marks) in late.sent {
            self.with_network(|network, now, noise| network.send(now, end, bytes, marks, noise));
        }
    }
}

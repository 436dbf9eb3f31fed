//! The operator who starts or restores a cluster, and the loss of all volumes.

use core::time::Duration;

use diskeyval_core::{Answer, Backup, BackupReader, Read, Request, Ticket};

use super::World;
use super::process_runs::Death;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

const CALL_WITHIN: Duration = Duration::from_secs(5);
const RESTORE_WITHIN: Duration = Duration::from_secs(1);

impl World<'_> {
    /// Sends `Init` or `InitFrom` to a node, if it runs.
    pub(crate) fn init(
        &mut self,
        node: usize,
        request: Request,
        budget: Duration,
    ) -> Option<Ticket> {
        if !self.is_up(node) {
            return None;
        }
        let kind = if matches!(request, Request::Init) { "init" } else { "init from a backup" };
        self.say(&[node], || format!("an operator calls {kind} at {}", name(node)));
        self.conduct.inits.is_permitted = true;
        Some(self.ask(node, request, budget))
    }

    /// Asks a node for something, and runs until it has answered, or the time is over.
    pub(crate) fn call(
        &mut self,
        node: usize,
        request: Request,
        within: Duration,
    ) -> Result<Option<Answer>, Violation> {
        let ticket = self.ask(node, request, within);
        self.run(self.now + within * 2, |world| world.own_answer(ticket).is_some())?;
        Ok(self.own_answer(ticket).cloned())
    }

    /// Returns a backup that a node has made at a date. A failure violates the caller's `rule`.
    pub(crate) fn back_up(
        &mut self,
        rule: Rule,
        node: usize,
        date: Duration,
    ) -> Result<Backup, Violation> {
        let request = Request::Backup { read: Read::Linearizable };
        let Some(Answer::Backup(Ok(mut stream))) = self.call(node, request, CALL_WITHIN)? else {
            return Err(Violation::new(rule, format!("{} makes no backup", name(node))));
        };
        stream.set_date(date);
        let mut reader = BackupReader::default();
        stream.flatten().for_each(|chunk| reader.push(&chunk).expect("a node has made it"));
        Ok(reader.finish().expect("it is whole"))
    }

    /// Restores a backup into the empty directory of a node that has just started, as the command
    /// does: without connections, and the process ends before it serves.
    pub(crate) fn restore(
        &mut self,
        rule: Rule,
        node: usize,
        backup: Backup,
    ) -> Result<(), Violation> {
        self.say(&[node], || format!("an operator restores a backup for {}", name(node)));
        self.isolate(node, RESTORE_WITHIN);
        // The pause of locks is a lease.
        self.conduct.upgrades.needs_new_entries();
        let (end, is_open) =
            (self.now + RESTORE_WITHIN, |world: &World<'_>| world.nodes[node].opened);
        self.run(end, is_open)?;
        let request = Request::Restore { backup: Box::new(backup), above: 0 };
        let Some(Answer::Recovered(Ok(_))) = self.call(node, request, CALL_WITHIN)? else {
            return Err(Violation::new(rule, format!("{} restores no backup", name(node))));
        };
        self.kill(node, Death::Process);
        self.run(end, |_| false).map(drop)
    }

    /// Kills the process of a node for some time, unless that takes a copy of the data that the
    /// others need.
    pub(crate) fn interrupt(&mut self, node: usize, lasting: Duration) {
        if !self.setting.memory || self.can_lose_state(node) {
            self.coverage.count("init: a founder is killed");
            self.end(node, Death::Crash, lasting);
        }
    }

    /// Ends all processes, which must run, and deletes their volumes. Nobody has asked for the next
    /// cluster yet.
    pub(crate) fn lose_all_volumes(&mut self, nodes: &[usize]) {
        self.say(nodes, || "all volumes are lost".into());
        self.coverage.count("init: all volumes are lost");
        nodes.iter().for_each(|node| self.take_down(*node, true));
        self.conduct.inits.is_permitted = false;
    }
}

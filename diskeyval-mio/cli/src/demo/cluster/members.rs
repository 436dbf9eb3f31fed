//! Membership changes in a cluster of processes.

use std::fs;
use std::io;
use std::sync::mpsc::Receiver;

use diskeyval_mio::{Member, MemberChange, Peer};

use super::{Cluster, Halt, id};
use crate::demo::messages::Order;

impl Cluster {
    /// Requests a membership change from a node. The answer is the entry of the change or an error;
    /// there is none if the node is killed.
    pub fn ask_for_change(
        &self,
        asked: usize,
        change: MemberChange,
    ) -> Receiver<Result<u64, String>> {
        self.order(asked, &Order::Change(change))
    }

    /// Returns the running members, as far as is known.
    pub fn serving(&self) -> Vec<usize> {
        self.living().into_iter().filter(|number| self.is_ready(*number)).collect()
    }

    /// Returns the nodes that are no members.
    pub fn outside(&self) -> Vec<usize> {
        self.outside.iter().copied().collect()
    }

    /// Returns the id and address of a node.
    pub fn member(&self, number: usize) -> Member {
        Member {
            node: id(number),
            address: self.nodes[number].setup.address.to_string().parse().ok(),
        }
    }

    /// Returns `true` if a node has reported that it is admitted.
    pub fn is_ready(&self, number: usize) -> bool {
        self.nodes[number].told.ready
    }

    /// Returns `true` if a node knows that it was removed, or a member has refused its connection.
    pub fn knows_it_is_outside(&self, number: usize) -> bool {
        let told = &self.nodes[number].told;
        told.removed || told.turned_away
    }

    /// Marks a node as a member, and starts its clients.
    pub fn take_in(&mut self, number: usize) {
        self.outside.remove(&number);
        self.go(number);
    }

    /// Marks a node as removed. Its clients stop when it learns that.
    pub fn leave(&mut self, number: usize) {
        self.outside.insert(number);
    }

    /// Kills a node that is no member, and restarts it from its disk, without clients.
    pub fn restart(&mut self, number: usize) -> Result<(), Halt> {
        self.kill(number)?;
        self.revive(number)
    }

    /// Restarts a removed node as a new one that joins: with an empty directory, and with one known
    /// member.
    pub fn renew(&mut self, number: usize, known: usize) -> Result<(), Halt> {
        self.kill(number)?;
        let address = self.nodes[known].setup.address;
        let config = &mut self.nodes[number].setup.config;
        if let Some(kept) = &config.persistence {
            match fs::remove_dir_all(&kept.dir) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => {
                    return Err(Halt::Trouble(format!(
                        "cannot delete the directory {}: {error}",
                        kept.dir
                    )));
                }
                Ok(()) | Err(_) => {}
            }
        }
        config.join = true;
        config.peers =
            vec![Peer { node_id: id(known), host: address.ip().to_string(), port: address.port() }];
        self.revive(number)
    }

    /// Returns the number of elections that these nodes have started since their last start.
    pub fn elections_of(&mut self, numbers: &[usize]) -> Result<u64, Halt> {
        let what = "the removed nodes to report their elections";
        Ok(self.ask::<u64>(numbers, &Order::Elections, what)?.iter().sum())
    }
}

//! The nodes that a client can choose from, and the attempts to connect to one of them.
//!
//! A silent node costs little time: while the first attempt goes on, the next node is dialled. The
//! client uses the first one that says welcome. An address that is given several times can have as
//! many attempts at once: it is a name of several nodes.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem;
use core::time::Duration;

use super::connection::Open;
use super::trouble::{Obstacles, Trouble};
use crate::io::Effect;
use crate::mutants::mutate;
use crate::prng::Prng;
use crate::small::SmallSort;
use crate::types::{Address, CloseReason, ConnId, DialId, Instant, Member, NodeId};

/// The time to connect to a node, with the TLS handshake. It has as long again to say welcome.
const DIAL_WITHIN: Duration = Duration::from_secs(2);

/// The next node is dialled if there is no welcome after this time.
const HEAD_START: Duration = Duration::from_millis(300);

/// The pause after all nodes have failed. It doubles up to the longest one.
const MIN_PAUSE: Duration = Duration::from_millis(25);
const MAX_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE_IN_FLEET: Duration = Duration::from_secs(2);

/// What was wrong with a node longer ago explains nothing now.
const RECENT: Duration = Duration::from_secs(10);

/// The most addresses that are remembered: of members, and in all.
const MOST_LEARNED: usize = 32;
const MOST_NODES: usize = 256;

#[derive(Clone, Debug, Hash)]
pub(super) struct Nodes {
    known: Vec<Known>,
    attempts: Vec<Attempt>,
    /// When the next node is dialled, if none serves the client.
    dial_at: Instant,
    dials: u64,
    /// How many attempts have failed since a node has said welcome.
    failures: u32,
    max_pause: Duration,
    /// The cluster has no second member.
    is_sole: bool,
    /// The addresses of the other members are not learned.
    pub(super) has_only_given: bool,
}

#[derive(Clone, Debug, Hash)]
struct Known {
    address: Address,
    /// The program has named it. The others are the members.
    is_given: bool,
    /// How many attempts it can have at once.
    max_attempts: u32,
    /// The member at this address, if a node has named it.
    member: Option<NodeId>,
    /// The number of the last dial.
    dialled: u64,
    /// What was wrong with the node, and when.
    trouble: Option<(Instant, Trouble)>,
}

/// An attempt to connect to a node.
#[derive(Clone, Debug, Hash)]
struct Attempt {
    dial: DialId,
    address: Address,
    began: Instant,
    /// The connection, and until when the node has to say welcome.
    open: Option<(Box<Open>, Instant)>,
}

impl Known {
    fn new(address: Address, is_given: bool) -> Known {
        Known { address, is_given, max_attempts: 1, member: None, dialled: 0, trouble: None }
    }
}

impl Nodes {
    pub(super) fn new(addresses: Vec<Address>) -> Nodes {
        let mut known: Vec<Known> = Vec::new();
        for address in addresses {
            match known.iter().position(|known| known.address == address) {
                Some(place) => known[place].max_attempts += 1,
                None if known.len() < MOST_NODES - MOST_LEARNED => {
                    known.push(Known::new(address, true))
                }
                None => {}
            }
        }
        Nodes {
            known,
            attempts: Vec::new(),
            dial_at: Instant::ZERO,
            dials: 0,
            failures: 0,
            max_pause: MAX_PAUSE,
            is_sole: false,
            has_only_given: false,
        }
    }

    /// Lets the dials have numbers above this one.
    pub(super) fn numbered_from(self, dials: u64) -> Nodes {
        Nodes { dials, ..self }
    }

    pub(super) fn of_fleet(self) -> Nodes {
        let max_pause = MAX_PAUSE_IN_FLEET;
        mutate!(max_pause, SearchNeverSlows => MAX_PAUSE);
        Nodes { max_pause, ..self }
    }

    /// Replaces the given addresses, if there are others.
    pub(super) fn give(&mut self, mut addresses: Vec<Address>) {
        addresses.truncate(MOST_NODES / 2);
        addresses.small_sort();
        addresses.dedup();
        if addresses.is_empty() {
            return;
        }
        self.known.iter_mut().for_each(|known| known.is_given = addresses.contains(&known.address));
        self.known.retain(|known| known.is_given || known.member.is_some());
        addresses.retain(|address| self.known.iter().all(|known| known.address != *address));
        self.known.extend(addresses.into_iter().map(|address| Known::new(address, true)));
    }

    /// Remembers the members that a node has named, and forgets former ones.
    pub(super) fn learn(&mut self, members: Vec<Member>) {
        self.is_sole = members.len() == 1;
        let members: Vec<(NodeId, Address)> =
            members.into_iter().filter_map(|member| Some((member.node, member.address?))).collect();
        self.known.retain(|known| {
            known.is_given || members.iter().any(|(_, address)| *address == known.address)
        });
        for (member, address) in members {
            let learned = self.known.iter().filter(|known| !known.is_given).count();
            let has_room = learned < MOST_LEARNED && !self.has_only_given;
            if has_room && self.known.iter().all(|known| known.address != address) {
                self.known.push(Known::new(address.clone(), false));
            }
            self.known_at(&address).for_each(|known| known.member = Some(member.clone()));
        }
    }

    /// Dials a node that has stopped serving the client after all others, under each of its
    /// addresses. If its machine has vanished, the dial gets no answer.
    pub(super) fn dial_last(&mut self, node: &NodeId, address: &Address) {
        self.dials += 1;
        let is_it =
            |known: &&mut Known| known.address == *address || known.member.as_ref() == Some(node);
        self.known.iter_mut().filter(is_it).for_each(|known| known.dialled = self.dials);
    }

    /// Returns the nodes that are dialled next: those whose last dial is the longest ago, and that
    /// have room for an attempt. `beside` a connection, only other nodes are of use.
    fn next(&self, beside: Option<&Open>) -> Vec<&Known> {
        let is_other = |known: &&Known| {
            beside.is_none_or(|open| {
                let is_its_address = known.address == open.address && known.max_attempts == 1;
                !self.is_sole && !is_its_address && known.member.as_ref() != Some(&open.node)
            })
        };
        let is_free = |known: &&Known| {
            let attempts = self.attempts.iter().filter(|attempt| attempt.address == known.address);
            attempts.count() < known.max_attempts as usize
        };
        let mut free: Vec<&Known> = self.known.iter().filter(is_other).filter(is_free).collect();
        let first = free.iter().map(|known| known.dialled).min();
        free.retain(|known| Some(known.dialled) == first);
        free
    }

    /// Returns when there is something to do while the client looks for a node.
    pub(super) fn deadline(&self, beside: Option<&Open>) -> Option<Instant> {
        let dial = (!self.next(beside).is_empty()).then_some(self.dial_at);
        let attempts = self.attempts.iter().filter_map(|attempt| attempt.open.as_ref());
        attempts.map(|(_, until)| *until).chain(dial).min()
    }

    /// Dials another node, if it is time.
    pub(super) fn dial(
        &mut self,
        beside: Option<&Open>,
        now: Instant,
        prng: &mut Prng,
    ) -> Option<Effect> {
        let next = self.next(beside);
        if now < self.dial_at || next.is_empty() {
            return None;
        }
        let place = usize::try_from(prng.below(next.len() as u64)).unwrap_or(0);
        let address = next[place].address.clone();
        self.dials += 1;
        let number = self.dials;
        self.known_at(&address).for_each(|known| known.dialled = number);
        let dial = DialId(number);
        self.attempts.push(Attempt { dial, address: address.clone(), began: now, open: None });
        self.dial_at = now + self.pause().filter(|pause| *pause > MAX_PAUSE).unwrap_or(HEAD_START);
        // Any node will do.
        Some(Effect::Dial { dial, peer: NodeId::nobody(), address, within: DIAL_WITHIN })
    }

    fn known_at(&mut self, address: &Address) -> impl Iterator<Item = &mut Known> {
        self.known.iter_mut().filter(move |known| known.address == *address)
    }

    /// A dial has led to a connection. Returns it, unless the attempt is over.
    pub(super) fn opened(
        &mut self,
        dial: DialId,
        conn: ConnId,
        node: NodeId,
        now: Instant,
    ) -> Option<&mut Open> {
        let attempt = self.attempts.iter_mut().find(|attempt| attempt.dial == dial)?;
        let open = Box::new(Open::new(conn, node, attempt.address.clone(), attempt.began, now));
        Some(&mut *attempt.open.insert((open, now + DIAL_WITHIN)).0)
    }

    /// Returns the connection of an attempt.
    pub(super) fn open(&mut self, conn: ConnId) -> Option<&mut Open> {
        let mut open = self.attempts.iter_mut().filter_map(|attempt| attempt.open.as_mut());
        open.find(|(open, _)| open.conn == conn).map(|(open, _)| &mut **open)
    }

    /// Returns a node that should have said welcome by now.
    pub(super) fn overdue(&self, now: Instant) -> Option<ConnId> {
        let mut open = self.attempts.iter().filter_map(|attempt| attempt.open.as_ref());
        open.find(|(_, until)| *until <= now).map(|(open, _)| open.conn)
    }

    /// Ends an attempt, and returns its connection.
    fn take(&mut self, conn: ConnId) -> Option<Box<Open>> {
        let is_it =
            |attempt: &Attempt| attempt.open.as_ref().is_some_and(|(open, _)| open.conn == conn);
        let place = self.attempts.iter().position(is_it)?;
        self.attempts.remove(place).open.map(|(open, _)| open)
    }

    /// A node has said welcome. Returns its connection.
    pub(super) fn succeeded(&mut self, conn: ConnId) -> Option<Box<Open>> {
        let open = self.take(conn)?;
        self.failures = 0;
        // What was wrong during this outage does not explain the next one.
        self.known.iter_mut().for_each(|known| known.trouble = None);
        Some(open)
    }

    /// Ends all attempts. Their connections say goodbye.
    pub(super) fn end_attempts(&mut self, why: &CloseReason) -> Vec<Effect> {
        let open = mem::take(&mut self.attempts).into_iter().filter_map(|attempt| attempt.open);
        open.flat_map(|(mut open, _)| open.close(why.clone())).collect()
    }

    /// Ends the attempts that have sent their hello.
    pub(super) fn end_open_attempts(&mut self) -> Vec<Effect> {
        let ended = self.attempts.extract_if(.., |attempt| attempt.open.is_some());
        let open = ended.filter_map(|attempt| attempt.open);
        open.flat_map(|(mut open, _)| open.close(CloseReason::Replaced)).collect()
    }

    /// Ends the search for another node, since the present one serves again.
    pub(super) fn end_search(&mut self) -> Vec<Effect> {
        self.failures = 0;
        self.end_attempts(&CloseReason::Replaced)
    }

    /// A dial has failed.
    pub(super) fn dial_failed(
        &mut self,
        dial: DialId,
        why: Trouble,
        now: Instant,
        prng: &mut Prng,
    ) {
        if let Some(place) = self.attempts.iter().position(|attempt| attempt.dial == dial) {
            let attempt = self.attempts.remove(place);
            self.failed(&attempt.address, why, now, prng);
        }
    }

    /// The connection of an attempt has ended without a welcome.
    pub(super) fn attempt_failed(
        &mut self,
        conn: ConnId,
        why: Trouble,
        now: Instant,
        prng: &mut Prng,
    ) {
        if let Some(open) = self.take(conn) {
            self.failed(&open.address, open.trouble.unwrap_or(why), now, prng);
        }
    }

    /// A node cannot be used. The next one is dialled at once, or after a pause if all have failed.
    pub(super) fn failed(
        &mut self,
        address: &Address,
        why: Trouble,
        now: Instant,
        prng: &mut Prng,
    ) {
        self.known_at(address).for_each(|known| known.trouble = Some((now, why.clone())));
        self.failures += 1;
        self.dial_at = now + self.pause().map_or(Duration::ZERO, |pause| prng.once_to_twice(pause));
    }

    /// Returns the least pause between two attempts, once all nodes have failed.
    fn pause(&self) -> Option<Duration> {
        let rounds =
            self.failures / self.known.iter().map(|known| known.max_attempts).sum::<u32>().max(1);
        Some((MIN_PAUSE * (1 << rounds.checked_sub(1)?.min(8))).min(self.max_pause))
    }

    /// Says why there is no progress. `present` is the node that serves the client, and what it
    /// cannot do.
    pub(super) fn obstacles<'n>(
        &'n self,
        now: Instant,
        present: Option<(&Address, &'n Trouble)>,
    ) -> Obstacles<'n> {
        let troubles = self.known.iter().map(|Known { address, trouble, .. }| {
            let recent =
                trouble.as_ref().filter(|(at, _)| now.since(*at) < RECENT).map(|(_, why)| why);
            let attempt = self.attempts.iter().find(|attempt| attempt.address == *address);
            let held = attempt.and_then(|attempt| attempt.open.as_ref()?.0.trouble.as_ref());
            let present = present.filter(|(present, _)| *present == address).map(|(_, why)| why);
            (address, present.or(held).or(recent).or(attempt.map(|_| &Trouble::NoAnswerYet)))
        });
        Obstacles(troubles.collect())
    }

    /// Returns the bytes to send now.
    pub(super) fn flush(&mut self) -> impl Iterator<Item = Effect> {
        let open = self.attempts.iter_mut().filter_map(|attempt| attempt.open.as_mut());
        open.filter_map(|(open, _)| open.flush())
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;
    use alloc::string::{String, ToString};

    use super::*;
    use crate::types::{DialError, Refusal};

    const REFUSED: Trouble = Trouble::Dial(DialError::Refused);

    fn address(host: &str) -> Address {
        Address::new(host, 1).expect("an address")
    }

    fn members(hosts: impl IntoIterator<Item = String>) -> Vec<Member> {
        let member = |host: String| Member {
            node: NodeId::new(&host).expect("a good name"),
            address: Some(address(&host)),
        };
        hosts.into_iter().map(member).collect()
    }

    fn hosts(nodes: &Nodes) -> Vec<&str> {
        nodes.known.iter().map(|known| known.address.host()).collect()
    }

    #[test]
    fn former_members_are_forgotten_and_given_addresses_are_not() {
        let mut nodes = Nodes::new(alloc::vec![address("given")]);
        nodes.learn(members(["n1", "n2"].map(String::from)));
        assert_eq!(hosts(&nodes), ["given", "n1", "n2"]);
        nodes.learn(members(["n2", "n3"].map(String::from)));
        assert_eq!(hosts(&nodes), ["given", "n2", "n3"]);
        nodes.learn(members((0..100).map(|node| format!("m{node}"))));
        assert_eq!(
            (nodes.known.len(), hosts(&nodes)[..2].to_vec()),
            (1 + MOST_LEARNED, alloc::vec!["given", "m0"])
        );
    }

    #[test]
    fn a_lost_node_is_dialled_last_under_all_of_its_addresses() {
        let mut nodes = Nodes::new(alloc::vec![address("alias")]);
        nodes.learn(members(["n1", "n2"].map(String::from)));
        nodes.dial_last(&NodeId::new("n1").expect("a good name"), &address("alias"));
        assert!(nodes.next(None).iter().map(|known| known.address.host()).eq(["n2"]));
    }

    #[test]
    fn an_error_names_the_reasons_of_now() {
        let mut prng = Prng::new(crate::prng::Seed::from_u64(1));
        let mut nodes = Nodes::new(["a", "b"].map(address).into());
        nodes.failed(&address("a"), REFUSED, Instant::ZERO, &mut prng);
        let at = |seconds| Instant::ZERO + Duration::from_secs(seconds);
        let unable =
            Trouble::Unable(Refusal::ByNode { why: "no leader".into(), is_temporary: true });
        assert_eq!(
            nodes.obstacles(at(1), Some((&address("b"), &unable))).to_string(),
            "no node has answered in time; a:1: connection refused; b:1: no leader"
        );
        assert!(
            nodes.dial(None, at(60), &mut prng).is_some()
                && nodes.dial(None, at(61), &mut prng).is_some()
        );
        assert_eq!(
            nodes.obstacles(at(61), None).to_string(),
            "no node has answered in time; a:1: no answer yet; b:1: no answer yet"
        );
    }

    #[test]
    fn the_next_node_is_dialled_while_the_first_one_is_silent() {
        let mut prng = Prng::new(crate::prng::Seed::from_u64(1));
        let mut nodes = Nodes::new(["a", "b"].map(address).into());
        let now = Instant::ZERO;
        assert!(
            nodes.dial(None, now, &mut prng).is_some()
                && nodes.dial(None, now, &mut prng).is_none()
        );
        assert_eq!(nodes.deadline(None), Some(now + HEAD_START));
        assert!(nodes.dial(None, now + HEAD_START, &mut prng).is_some());
        assert_eq!(nodes.deadline(None), None, "the driver reports the end of both dials");
        nodes.dial_failed(DialId(1), REFUSED, now + HEAD_START, &mut prng);
        assert!(
            nodes
                .dial(None, now + HEAD_START, &mut prng)
                .is_some_and(|effect| { matches!(effect, Effect::Dial { dial: DialId(3), .. }) })
        );
    }

    #[test]
    fn a_name_that_is_given_several_times_has_as_many_attempts_at_once() {
        let mut prng = Prng::new(crate::prng::Seed::from_u64(1));
        let mut nodes = Nodes::new(["app"; 3].map(address).into());
        let dials =
            (0..9).filter_map(|nth| nodes.dial(None, Instant::ZERO + HEAD_START * nth, &mut prng));
        assert_eq!(dials.count(), 3);
        assert_eq!(
            nodes.obstacles(Instant::ZERO, None).to_string(),
            "no node has answered in time; app:1: no answer yet"
        );
    }

    #[test]
    fn a_list_of_fifty_addresses_is_kept_beside_the_members() {
        let mut nodes = Nodes::new((0..50).map(|nth| address(&format!("h{nth}"))).collect());
        nodes.learn(members(["n1".into()]));
        assert_eq!(hosts(&nodes)[49..], ["h49", "n1"]);
    }
}

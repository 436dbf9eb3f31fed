//! The network by itself, with strings for messages.

use super::*;
use crate::env::queue::Queue;

const MS: Duration = Duration::from_millis(1);

/// Two connected nodes, and what the second has received.
struct Pair {
    network: Network<()>,
    queue: Queue<Due>,
    noise: Choices<'static>,
    now: Time,
    end: End,
    received: Vec<u8>,
    drained: usize,
    lost: Vec<Mark>,
    broken: Vec<Party>,
}

impl Pair {
    fn new(seed: u64) -> Pair {
        let mut network =
            Network::new(Links { delay: (MS, MS * 9), torn: 500, buffer: 8, retransmits: false });
        (0..2).for_each(|_| network.add_node());
        let end = network.connect(Party::Node(0), Party::Node(1));
        let (queue, noise) = (Queue::new(), Choices::from_seed(seed));
        let (received, lost, broken) = Default::default();
        Pair { network, queue, noise, now: Time(0), end, received, drained: 0, lost, broken }
    }

    fn send(&mut self, text: &'static str) {
        self.network.send(self.now, self.end, text.into(), vec![(0, text.len())], &mut self.noise);
    }

    /// Runs until nothing is left to happen.
    fn run(&mut self) {
        loop {
            while let Some(event) = self.network.next_event() {
                match event {
                    Event::Later(at, due) => self.queue.push(at, due),
                    Event::Received { bytes, .. } => self.received.extend(bytes),
                    Event::Drained { bytes, .. } => self.drained += bytes,
                    Event::Lost(marks) => self.lost.extend(marks),
                    Event::Broken { party, .. } => self.broken.push(party),
                    Event::Torn | Event::Full | Event::Blocked { .. } | Event::Unblocked { .. } => {
                    }
                }
            }
            let Some(next) = self.queue.next_time() else { return };
            self.now = next;
            self.queue.pop_at(next).into_iter().for_each(|due| self.network.happen(next, due));
        }
    }
}

#[test]
fn bytes_arrive_in_order_and_then_the_close() {
    for seed in 0..50 {
        let mut pair = Pair::new(seed);
        ["first ", "second ", "third"].into_iter().for_each(|text| pair.send(text));
        pair.network.close(pair.now, pair.end);
        pair.run();
        assert_eq!((&pair.received[..], pair.drained), (&b"first second third"[..], 18));
        assert_eq!(pair.broken, [Party::Node(1)]);
        assert_eq!(pair.network.party(pair.end), None, "nothing is left of the connection");
    }
}

#[test]
fn a_blocked_direction_holds_its_bytes_back_until_the_last_block_ends() {
    let mut pair = Pair::new(1);
    pair.network.block(&[(0, 1), (0, 1)]);
    pair.send("more than the buffer");
    for _ in 0..2 {
        pair.run();
        assert_eq!((pair.received.len(), pair.drained), (0, 0));
        pair.network.unblock(pair.now, &[(0, 1)]);
    }
    pair.run();
    assert_eq!((&pair.received[..], pair.drained), (&b"more than the buffer"[..], 20));
}

#[test]
fn a_cut_loses_what_is_in_transit_and_may_go_unnoticed() {
    let noticed = |seed| {
        let mut pair = Pair::new(seed);
        pair.send("lost");
        pair.network.cut(pair.now, &[pair.end], &mut pair.noise);
        pair.run();
        assert_eq!((pair.received.len(), &pair.lost[..]), (0, &[(0, 4)][..]));
        pair.broken.len()
    };
    let noticed: std::collections::BTreeSet<usize> = (0..50).map(noticed).collect();
    assert!(noticed.into_iter().eq([0, 2]));
}

#[test]
fn only_a_machine_that_stays_up_delivers_the_last_bytes_of_its_process() {
    for (silent, received, broken) in [(false, 4, 1), (true, 0, 0)] {
        let mut pair = Pair::new(1);
        pair.send("last");
        pair.network.drop_all(pair.now, Party::Node(0), silent);
        pair.run();
        assert_eq!((pair.received.len(), pair.broken.len()), (received, broken));
        assert_eq!(pair.network.half_closed().count(), 1 - broken);
    }
}

#[test]
fn a_far_link_takes_the_time_of_its_bytes() {
    let mut pair = Pair::new(1);
    pair.network.move_away(1, Far { delay: MS * 100, rate: 10 });
    pair.send("ten bytes.");
    pair.run();
    assert!((MS * 1_100..MS * 1_110).contains(&pair.now.since(Time(0))), "{}", pair.now);
}

#[test]
fn an_isolation_includes_later_nodes_and_passes_to_a_successor() {
    let Pair { mut network, mut noise, now, .. } = Pair::new(1);
    network.isolate(0);
    (2..70).for_each(|_| network.add_node());
    assert!(
        network.round_trip(69, 0, &mut noise).is_none()
            && network.round_trip(69, 1, &mut noise).is_some()
    );
    network.hand_over(0, 69);
    assert!(
        network.round_trip(69, 1, &mut noise).is_none()
            && network.round_trip(0, 1, &mut noise).is_some()
    );
    network.rejoin(now, 69);
    assert_eq!(network.blocked(), []);
}

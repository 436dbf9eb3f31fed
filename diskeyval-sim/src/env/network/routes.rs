//! Which directions between nodes are blocked, slow or narrow.

use core::time::Duration;

/// The links of a node to all others, if they are long and narrow.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Far {
    /// The additional time in each direction.
    pub(crate) delay: Duration,
    /// The bytes that each direction of a connection carries in a second.
    pub(crate) rate: u32,
}

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Routes {
    nodes: Vec<Node>,
}

#[derive(Clone, Debug, Default, Hash)]
struct Node {
    /// The directions to all nodes.
    to: Vec<Direction>,
    far: Option<Far>,
    /// The number of faults that cut it off from all nodes, also from those that are added
    /// meanwhile.
    isolations: u32,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Direction {
    /// The number of faults that block it.
    blocks: u32,
    slower: Duration,
    /// The time that it takes without any fault.
    distance: Duration,
}

impl Routes {
    pub(super) fn add_node(&mut self) {
        let direction = |node: &Node| Direction { blocks: node.isolations, ..Direction::default() };
        let to = self.nodes.iter().map(direction).collect();
        self.nodes.push(Node { to, ..Node::default() });
        for node in &mut self.nodes {
            node.to.push(direction(node));
        }
    }

    /// Exchanges the places of two nodes.
    pub(super) fn swap(&mut self, one: usize, other: usize) {
        self.nodes.swap(one, other);
        self.nodes.iter_mut().for_each(|node| node.to.swap(one, other));
    }

    /// Returns the directions between two different nodes that meet a condition.
    pub(super) fn pairs(&self, which: impl Fn(usize, usize) -> bool) -> Vec<(usize, usize)> {
        let nodes = self.nodes.len();
        let all = (0..nodes).flat_map(|from| (0..nodes).map(move |to| (from, to)));
        all.filter(|(from, to)| from != to && which(*from, *to)).collect()
    }

    pub(super) fn is_blocked(&self, from: usize, to: usize) -> bool {
        self.nodes[from].to[to].blocks > 0
    }

    /// Blocks a direction. Returns whether it was free.
    pub(super) fn block(&mut self, from: usize, to: usize) -> bool {
        let blocks = &mut self.nodes[from].to[to].blocks;
        *blocks += 1;
        *blocks == 1
    }

    /// Removes one block. Returns whether the direction is free now.
    pub(super) fn unblock(&mut self, from: usize, to: usize) -> bool {
        let blocks = &mut self.nodes[from].to[to].blocks;
        let was = *blocks;
        *blocks = was.saturating_sub(1);
        was == 1
    }

    /// Counts the beginning or the end of an isolation, and returns the directions that it blocks.
    pub(super) fn count_isolation(&mut self, node: usize, change: i32) -> Vec<(usize, usize)> {
        self.nodes[node].isolations = self.nodes[node].isolations.saturating_add_signed(change);
        self.pairs(|from, to| from == node || to == node)
    }

    pub(super) fn slower(&self, from: usize, to: usize) -> Duration {
        let Direction { slower, distance, .. } = self.nodes[from].to[to];
        slower + distance + self.far_ends(from, to).map(|far| far.delay).sum::<Duration>()
    }

    pub(super) fn set_slower(&mut self, from: usize, to: usize, by: Duration) {
        self.nodes[from].to[to].slower = by;
    }

    pub(super) fn set_distance(&mut self, from: usize, to: usize, time: Duration) {
        self.nodes[from].to[to].distance = time;
    }

    /// Returns the ends of a link that are far. A client outside the cluster stands beside its
    /// node.
    fn far_ends(&self, from: usize, to: usize) -> impl Iterator<Item = Far> {
        [self.nodes[from].far, self.nodes[to].far].into_iter().flatten().filter(move |_| from != to)
    }

    /// Makes a node far, or near again. Returns whether it was far.
    pub(super) fn set_far(&mut self, node: usize, far: Option<Far>) -> bool {
        core::mem::replace(&mut self.nodes[node].far, far).is_some()
    }

    /// Returns how many bytes arrive together: on a far link, about those of 20 ms.
    pub(super) fn burst(&self, from: usize, to: usize) -> usize {
        self.far_ends(from, to)
            .map(|far| (far.rate as usize / 50).max(1024))
            .min()
            .unwrap_or(usize::MAX)
    }

    /// Returns the bytes that a connection carries in a second, if its link is far.
    pub(super) fn rate(&self, from: usize, to: usize) -> Option<u32> {
        self.far_ends(from, to).map(|far| far.rate).min()
    }

    /// Ends all blocks and delays. Distances stay.
    pub(super) fn heal(&mut self) {
        for node in &mut self.nodes {
            node.isolations = 0;
            node.to.iter_mut().for_each(|to| (to.blocks, to.slower) = (0, Duration::ZERO));
        }
    }
}

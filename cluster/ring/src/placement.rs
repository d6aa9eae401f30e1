//! The placement of groups on nodes.

use std::{
    collections::BTreeMap,
    hash::{Hash, Hasher},
};

use consistent_hash::{Node, RingHash, StaticHashRing};
use ringtail_proto::{GroupId, NodeId};
use xxhash_rust::xxh3::Xxh3;

use crate::RingNode;

/// Options for placing groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlacementOptions {
    /// The maximum number of replicas of a group. Default 3.
    pub replicas_max: usize,
    /// The number of virtual points of a node on the hash ring. Default 128. The load imbalance falls with the square
    /// root of this number.
    pub points_per_node: usize,
    /// The maximum number of replicas on a node, in percent of the mean. Default 110 (consistent hashing with bounded
    /// loads). It is exceeded if a group finds too few nodes with room. A lower limit causes more moves.
    pub load_percent_max: usize,
    /// Whether spreading a group over the zones takes precedence over the load limit. Default true.
    pub prefers_zones: bool,
}

impl Default for PlacementOptions {
    fn default() -> Self {
        Self {
            replicas_max: 3,
            points_per_node: 128,
            load_percent_max: 110,
            prefers_zones: true,
        }
    }
}

impl PlacementOptions {
    /// The options with which versions below feature level 7 place groups.
    pub const BEFORE_ZONE_PLACEMENT: Self = Self {
        replicas_max: 3,
        points_per_node: 128,
        load_percent_max: 125,
        prefers_zones: false,
    };
}

/// The nodes of each group, the preferred leader first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Placement {
    /// Replica nodes by group.
    pub groups: BTreeMap<GroupId, Vec<NodeId>>,
}

impl Placement {
    /// Places groups on nodes. Each group is spread over the zones as evenly as their sizes allow. Within that rule,
    /// it takes the nodes that follow it on the hash ring and are not full. The result depends only on the arguments.
    ///
    /// The number of replicas is the largest odd number that exceeds neither `replicas_max` nor the number of nodes.
    #[must_use]
    pub fn compute(groups: &[GroupId], nodes: &[RingNode], options: &PlacementOptions) -> Self {
        let mut nodes = nodes.to_vec();
        nodes.sort();
        nodes.dedup_by_key(|node| node.id);
        let replicas = replication_factor(nodes.len(), options.replicas_max);
        if replicas == 0 {
            return Self::default();
        }
        let points = options.points_per_node.max(1);
        let ring = StaticHashRing::new(
            Xxh3Ring,
            nodes
                .iter()
                .map(|node| Node::new(node.id.0).value(node).quantity(points)),
        );
        let mut groups = groups.to_vec();
        groups.sort_unstable();
        groups.dedup();
        let total = groups.len() * replicas;
        let load_max = (total * options.load_percent_max.max(100)).div_ceil(100 * nodes.len());
        let mut chooser = ReplicaChooser {
            loads: BTreeMap::new(),
            load_max,
            replicas,
            prefers_zones: options.prefers_zones,
        };
        let place = |group: GroupId| {
            let candidates: Vec<&RingNode> = ring
                .calc_candidates(&group.0)
                .map(|node| node.value)
                .collect();
            (group, chooser.choose(&candidates))
        };
        let mut placement = Self {
            groups: groups.into_iter().map(place).collect(),
        };
        placement.balance_leaders();
        placement
    }

    /// Returns the number of groups for which each node is the preferred leader.
    #[must_use]
    pub fn leaders(&self) -> BTreeMap<NodeId, usize> {
        let mut leaders = BTreeMap::new();
        for node in self.groups.values().filter_map(|nodes| nodes.first()) {
            *leaders.entry(*node).or_default() += 1;
        }
        leaders
    }

    /// Moves leadership from nodes that lead many groups to replicas that lead few, until no move helps. Each move
    /// reduces the sum of squared counts, so the loop terminates.
    pub(crate) fn balance_leaders(&mut self) {
        let mut leaders = self.leaders();
        loop {
            let mut has_changed = false;
            for nodes in self.groups.values_mut() {
                has_changed |= move_leadership(nodes, &mut leaders);
            }
            if !has_changed {
                return;
            }
        }
    }

    /// Returns the number of replicas on each node.
    #[must_use]
    pub fn loads(&self) -> BTreeMap<NodeId, usize> {
        let mut loads = BTreeMap::new();
        for node in self.groups.values().flatten() {
            *loads.entry(*node).or_default() += 1;
        }
        loads
    }
}

/// Makes the replica that leads the fewest groups the preferred leader, if that improves the balance.
fn move_leadership(nodes: &mut [NodeId], leaders: &mut BTreeMap<NodeId, usize>) -> bool {
    let leads = |node: &NodeId| leaders.get(node).copied().unwrap_or_default();
    let Some(first) = nodes.first().copied() else {
        return false;
    };
    let fewest = nodes.iter().copied().min_by_key(|node| leads(node));
    let Some(next) = fewest.filter(|node| leads(&first) > leads(node) + 1) else {
        return false;
    };
    *leaders.entry(first).or_default() -= 1;
    *leaders.entry(next).or_default() += 1;
    if let Some(position) = nodes.iter().position(|node| *node == next) {
        nodes.swap(0, position);
    }
    true
}

/// Returns the largest odd number that exceeds neither argument. An even number of voters tolerates no more failures
/// than one voter fewer.
#[must_use]
pub const fn replication_factor(nodes: usize, replicas_max: usize) -> usize {
    let upper_bound = if nodes < replicas_max {
        nodes
    } else {
        replicas_max
    };
    if upper_bound == 0 {
        return 0;
    }
    upper_bound - 1 + upper_bound % 2
}

struct ReplicaChooser {
    loads: BTreeMap<NodeId, usize>,
    load_max: usize,
    replicas: usize,
    prefers_zones: bool,
}

impl ReplicaChooser {
    /// Chooses the replicas one by one, each time the first of the candidates with the lowest cost.
    fn choose(&mut self, candidates: &[&RingNode]) -> Vec<NodeId> {
        let mut chosen: Vec<&RingNode> = Vec::with_capacity(self.replicas);
        for _ in 0..self.replicas {
            let free = candidates.iter().filter(|node| !chosen.contains(node));
            let next = free.min_by_key(|node| self.cost(node, &chosen));
            chosen.extend(next);
        }
        for node in &chosen {
            *self.loads.entry(node.id).or_default() += 1;
        }
        chosen.into_iter().map(|node| node.id).collect()
    }

    /// Returns the cost of adding a node to a group, with the more important part first.
    fn cost(&self, node: &RingNode, chosen: &[&RingNode]) -> (usize, usize) {
        let in_zone = chosen.iter().filter(|other| other.shares_zone_with(node));
        let in_zone = in_zone.count();
        let overload = (self.load(node.id) + 1).saturating_sub(self.load_max);
        match (self.prefers_zones, overload) {
            (true, _) => (in_zone, overload),
            (false, 0) => (0, in_zone.min(1)),
            (false, _) => (1, 0),
        }
    }

    fn load(&self, node: NodeId) -> usize {
        self.loads.get(&node).copied().unwrap_or_default()
    }
}

/// Computes ring positions with xxh3, which is stable across nodes and versions.
struct Xxh3Ring;

impl RingHash for Xxh3Ring {
    fn hash_item<T: Hash>(&self, item: &T) -> u64 {
        let mut hasher = Xxh3::new();
        item.hash(&mut hasher);
        hasher.finish()
    }
}

//! The correction of a placement for groups that differ in load or size.
//!
//! It starts from the placement on the hash ring, and takes replicas only from overloaded nodes. All numbers are integers, because
//! every node must compute the same result.

use std::{cmp::Reverse, collections::BTreeMap};

use ringtail_proto::{GroupId, NodeId};
use serde::{Deserialize, Serialize};

use crate::{Placement, RingNode};

/// The weight that is added to every group, so that differences between small groups move nothing.
const BASE: GroupWeight = GroupWeight {
    events_per_second: 50,
    bytes: 1 << 30,
};
/// The value of the mean over all nodes in a [`Usage`].
const MEAN: i64 = 100_000;
/// The usage above which a node gives up replicas.
const OVERLOADED: i64 = MEAN * 11 / 10;
/// The amount by which the more loaded of two nodes must be relieved for a move to be worth its copy.
const GAIN_MIN: i64 = MEAN / 100;

/// The measured cost of one replica of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupWeight {
    /// The usual rate of events.
    pub events_per_second: u64,
    /// The size on the node's disk.
    pub bytes: u64,
}

/// The weight of each group. A missing group counts as empty and idle.
pub type GroupWeights = BTreeMap<GroupId, GroupWeight>;

/// The load and the bytes of a node or a replica, relative to [`MEAN`].
#[derive(Clone, Copy, Default)]
struct Usage(i64, i64);

impl Usage {
    const fn plus(self, other: Self) -> Self {
        Self(self.0 + other.0, self.1 + other.1)
    }

    const fn minus(self, other: Self) -> Self {
        Self(self.0 - other.0, self.1 - other.1)
    }

    fn peak(self) -> i64 {
        self.0.max(self.1)
    }
}

/// The move of a replica to a node, which may give up another one in exchange.
struct Exchange {
    group: GroupId,
    to: NodeId,
    returned: Option<GroupId>,
}

impl Placement {
    /// Moves replicas from the nodes with the most load or bytes to other nodes. No group is spread less evenly over the zones afterwards.
    pub fn balance(&mut self, nodes: &[RingNode], weights: &GroupWeights) {
        if weights.is_empty() {
            return;
        }
        let replicas = self.replica_usage(nodes.len(), weights);
        let nodes = BTreeMap::from_iter(nodes.iter().map(|node| (node.id, node)));
        let mut sources = Vec::from_iter(nodes.keys().copied());
        // Each step either drops a source or lowers the higher peak of two nodes, so the loop terminates.
        loop {
            let usage = self.node_usage(&replicas);
            sources.sort_by_key(|node| (usage_of(&usage, node).peak(), Reverse(*node)));
            let Some(from) = sources
                .pop()
                .filter(|node| usage_of(&usage, node).peak() > OVERLOADED)
            else {
                return self.balance_leaders();
            };
            if let Some(Exchange {
                group,
                to,
                returned,
            }) = self.best_exchange(from, &nodes, &usage, &replicas)
            {
                self.replace(group, from, to);
                if let Some(returned) = returned {
                    self.replace(returned, to, from);
                }
                sources.push(from);
            }
        }
    }

    /// Returns the load or the bytes of each node, whichever is higher, in percent of the mean. The highest come first.
    #[must_use]
    pub fn usage_percents(&self, nodes: usize, weights: &GroupWeights) -> Vec<i64> {
        let usage = self.node_usage(&self.replica_usage(nodes, weights));
        let mut percents = Vec::from_iter(usage.values().map(|it| it.peak() * 100 / MEAN));
        percents.sort_by_key(|it| Reverse(*it));
        percents
    }

    fn replica_usage(&self, nodes: usize, weights: &GroupWeights) -> BTreeMap<GroupId, Usage> {
        let shares = |field: fn(&GroupWeight) -> u64| {
            let value = move |group| {
                u128::from(weights.get(group).map_or(0, field)) + u128::from(field(&BASE))
            };
            let total: u128 = self
                .groups
                .iter()
                .map(|(group, hosts)| value(group) * hosts.len() as u128)
                .sum();
            self.groups.keys().map(move |group| {
                (value(group) * MEAN as u128 * nodes as u128 / total.max(1)) as i64
            })
        };
        let usage = shares(|it| it.events_per_second).zip(shares(|it| it.bytes));
        self.groups
            .keys()
            .copied()
            .zip(usage.map(|(load, bytes)| Usage(load, bytes)))
            .collect()
    }

    fn node_usage(&self, replicas: &BTreeMap<GroupId, Usage>) -> BTreeMap<NodeId, Usage> {
        let mut usage = BTreeMap::<NodeId, Usage>::new();
        for (hosts, replica) in self.groups.values().zip(replicas.values()) {
            for node in hosts {
                usage.insert(*node, usage_of(&usage, node).plus(*replica));
            }
        }
        usage
    }

    /// Returns the move that relieves a node the most. Only if there is none does it try exchanges, which need two copies.
    fn best_exchange(
        &self,
        from: NodeId,
        nodes: &BTreeMap<NodeId, &RingNode>,
        usage: &BTreeMap<NodeId, Usage>,
        replicas: &BTreeMap<GroupId, Usage>,
    ) -> Option<Exchange> {
        let movable = |from, to| {
            let groups = self.groups.iter().zip(replicas.values());
            let groups = groups.filter(move |((_, hosts), _)| can_move(hosts, from, to, nodes));
            groups.map(|((group, _), usage)| (*group, *usage))
        };
        let source = usage_of(usage, &from);
        [false, true].into_iter().find_map(|is_exchange| {
            let (mut lowest_peak, mut best) = (source.peak() - GAIN_MIN, None);
            for to in nodes.keys().copied() {
                let target = usage_of(usage, &to);
                let returns = if is_exchange {
                    movable(to, from)
                        .map(|(group, usage)| (Some(group), usage))
                        .collect()
                } else {
                    vec![(None, Usage::default())]
                };
                for (group, given) in movable(from, to) {
                    for &(returned, received) in &returns {
                        let moved = given.minus(received);
                        let peak = source.minus(moved).peak().max(target.plus(moved).peak());
                        if peak < lowest_peak {
                            (lowest_peak, best) = (
                                peak,
                                Some(Exchange {
                                    group,
                                    to,
                                    returned,
                                }),
                            );
                        }
                    }
                }
            }
            best
        })
    }

    fn replace(&mut self, group: GroupId, old: NodeId, new: NodeId) {
        let mut hosts = self.groups.get_mut(&group).into_iter().flatten();
        if let Some(host) = hosts.find(|host| **host == old) {
            *host = new;
        }
    }
}

fn usage_of(usage: &BTreeMap<NodeId, Usage>, node: &NodeId) -> Usage {
    usage.get(node).copied().unwrap_or_default()
}

/// Returns true if a group has a replica on `from` that can move to `to` without sharing its zone with more replicas.
fn can_move(
    hosts: &[NodeId],
    from: NodeId,
    to: NodeId,
    nodes: &BTreeMap<NodeId, &RingNode>,
) -> bool {
    let neighbours = |node| {
        let others = hosts
            .iter()
            .filter(|host| **host != from)
            .filter_map(|host| nodes.get(host));
        nodes
            .get(&node)
            .map(|node| others.filter(|other| other.shares_zone_with(node)).count())
    };
    hosts.contains(&from) && !hosts.contains(&to) && neighbours(to) <= neighbours(from)
}

//! How the ring is and what to do about it, in a sentence: a pure function of what is known.

use std::{cmp::Reverse, fmt};

use ringtail_proto::NodeId;
use serde::Serialize;
use serde_json::{Value, json};

/// What is known of a ring at one moment.
#[derive(Clone, Debug, Default)]
pub struct Known {
    /// How many nodes it has.
    pub nodes: usize,
    /// Those that do not answer, and should.
    pub silent: Vec<NodeId>,
    /// The votes in each group.
    pub groups: Vec<Votes>,
    /// Groups with fewer replicas than there are nodes for.
    pub under_replicated: usize,
    /// Groups that go to other nodes or have no leader yet.
    pub unsettled: usize,
    /// Nodes whose disk has no room for events.
    pub full: Vec<NodeId>,
    /// Nodes that mirror nothing, and why.
    pub mirror_failures: Vec<(NodeId, String)>,
    /// Nodes that archive nothing, and why.
    pub archive_failures: Vec<(NodeId, String)>,
}

/// The votes in a group.
#[derive(Clone, Copy, Debug)]
pub struct Votes {
    /// All.
    pub all: usize,
    /// Those of nodes that answer.
    pub answering: usize,
}

/// How bad it is; the number is what `ringtail status` ends with (`ops/docs/troubleshooting.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Condition {
    /// Nothing to do.
    Well = 0,
    /// It comes right by itself: wait before you stop a node.
    Settling = 10,
    /// Everything is served, and somebody should do something.
    AtRisk = 11,
    /// Events are refused, or counted later.
    Stopped = 12,
}

/// What to tell an operator, the worst first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    worst: Finding,
    /// What else there is.
    also: Vec<Finding>,
}

/// Something about a ring. As text it is a sentence with advice, as JSON the numbers behind it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum Finding {
    /// Nothing is wrong.
    Well { nodes: usize, replicas: usize },
    /// Nodes are down.
    Silent {
        nodes: Vec<NodeId>,
        nodes_all: usize,
        /// Those without a majority.
        groups_stopped: usize,
        groups_all: usize,
        /// Counting would go on without one more node.
        can_spare_one: bool,
    },
    /// Disks have no room for events.
    DiskFull {
        nodes: Vec<NodeId>,
        /// No other node takes them.
        is_refused: bool,
    },
    /// Groups lack replicas although nobody is down and nothing on its way.
    FewReplicas { groups: usize, groups_all: usize },
    /// Groups move or elect a leader.
    Unsettled { groups: usize },
    /// Nodes mirror nothing.
    MirrorFails(Failing),
    /// Nodes archive nothing.
    ArchiveFails(Failing),
}

/// Nodes that fail at the same thing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Failing {
    nodes: Vec<NodeId>,
    nodes_all: usize,
    /// The first one's: it is mostly that of all.
    reason: String,
}

impl Summary {
    /// Evaluates the health of the ring.
    pub fn of(known: &Known) -> Self {
        let findings = [
            silence(known),
            full_disks(known),
            few_replicas(known),
            (known.unsettled > 0).then_some(Finding::Unsettled {
                groups: known.unsettled,
            }),
            failing(known, &known.mirror_failures).map(Finding::MirrorFails),
            failing(known, &known.archive_failures).map(Finding::ArchiveFails),
        ];
        let mut findings: Vec<Finding> = findings.into_iter().flatten().collect();
        findings.sort_by_key(|finding| Reverse(finding.condition()));
        let mut findings = findings.into_iter();
        Self {
            worst: findings.next().unwrap_or_else(|| well(known)),
            also: findings.collect(),
        }
    }

    /// Returns the overall health.
    pub const fn condition(&self) -> Condition {
        self.worst.condition()
    }

    /// Returns the summary as JSON for the status routes.
    pub fn document(&self) -> Value {
        let also = self.also.iter().map(ToString::to_string);
        let findings = [&self.worst].into_iter().chain(&self.also);
        json!({
            "condition": self.condition().name(),
            "exit_code": self.condition() as u8,
            "text": self.worst.to_string(),
            "also": also.collect::<Vec<_>>(),
            "findings": findings.collect::<Vec<_>>(),
        })
    }
}

impl Condition {
    const fn name(self) -> &'static str {
        match self {
            Self::Well => "well",
            Self::Settling => "settling",
            Self::AtRisk => "at_risk",
            Self::Stopped => "stopped",
        }
    }
}

impl Votes {
    const fn has_majority(self) -> bool {
        2 * self.answering > self.all
    }

    /// True when one more node may go.
    const fn can_spare_one(self) -> bool {
        2 * self.answering > self.all + 2
    }
}

impl Finding {
    const fn condition(&self) -> Condition {
        match self {
            Self::Well { .. } => Condition::Well,
            Self::Unsettled { .. } => Condition::Settling,
            Self::Silent {
                groups_stopped: 1..,
                ..
            }
            | Self::DiskFull {
                is_refused: true, ..
            } => Condition::Stopped,
            Self::Silent { .. }
            | Self::DiskFull { .. }
            | Self::FewReplicas { .. }
            | Self::MirrorFails(_)
            | Self::ArchiveFails(_) => Condition::AtRisk,
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Well { nodes, replicas } => {
                let (nodes, replicas) = (counted(*nodes, "node"), counted(*replicas, "replica"));
                write!(out, "All is well: {nodes}, {replicas} of each group.")
            }
            Self::Silent {
                nodes,
                nodes_all,
                groups_stopped,
                groups_all,
                can_spare_one,
            } => {
                let answer = match nodes.len() {
                    1 => "does not answer",
                    _ => "do not answer",
                };
                write!(out, "{} of {nodes_all} nodes {answer}: ", nodes.len())?;
                let names = either(nodes);
                match (*groups_stopped, can_spare_one) {
                    (0, true) => write!(out, "counting goes on. Start {names} or join another."),
                    (0, false) => write!(
                        out,
                        "the next loss stops counting. Start {names} or join another."
                    ),
                    (stopped, _) if stopped == *groups_all => write!(
                        out,
                        "nothing new is counted, events wait on disk. Start {names}."
                    ),
                    (stopped, _) => write!(
                        out,
                        "{stopped} of {groups_all} groups count nothing new, events wait on disk. Start {names}."
                    ),
                }
            }
            Self::DiskFull {
                is_refused: true, ..
            } => write!(
                out,
                "No disk has room for events, and they are refused: make room."
            ),
            Self::DiskFull { nodes, .. } => {
                let names = either(nodes);
                write!(
                    out,
                    "The disk of {names} has no room for events: make room there."
                )
            }
            Self::FewReplicas { groups, groups_all } => write!(
                out,
                "{groups} of {groups_all} groups have fewer replicas than they should: join another node, or take back a drain."
            ),
            Self::Unsettled { groups: 1 } => write!(
                out,
                "1 group moves or elects a leader: wait before you stop a node."
            ),
            Self::Unsettled { groups } => write!(
                out,
                "{groups} groups move or elect a leader: wait before you stop a node."
            ),
            Self::MirrorFails(failing) => {
                let (whose, reason) = (whose(failing), &failing.reason);
                write!(out, "Checkpoints{whose} are not mirrored: {reason}")
            }
            Self::ArchiveFails(failing) => {
                let (whose, reason) = (whose(failing), &failing.reason);
                write!(
                    out,
                    "Events{whose} are not archived, and the log grows: {reason}"
                )
            }
        }
    }
}

fn well(known: &Known) -> Finding {
    let replicas = known.groups.iter().map(|votes| votes.answering).min();
    Finding::Well {
        nodes: known.nodes,
        replicas: replicas.unwrap_or_default(),
    }
}

fn silence(known: &Known) -> Option<Finding> {
    if known.silent.is_empty() {
        return None;
    }
    let groups = known.groups.iter();
    let stopped = groups.clone().filter(|votes| !votes.has_majority());
    let mut hit = groups.filter(|votes| votes.answering < votes.all);
    Some(Finding::Silent {
        nodes: known.silent.clone(),
        nodes_all: known.nodes,
        groups_stopped: stopped.count(),
        groups_all: known.groups.len(),
        can_spare_one: hit.all(|votes| votes.can_spare_one()),
    })
}

fn full_disks(known: &Known) -> Option<Finding> {
    (!known.full.is_empty()).then(|| Finding::DiskFull {
        nodes: known.full.clone(),
        // Else the others take what these refuse.
        is_refused: known.full.len() + known.silent.len() >= known.nodes,
    })
}

fn failing(known: &Known, failures: &[(NodeId, String)]) -> Option<Failing> {
    failures.first().map(|(_, reason)| Failing {
        nodes: failures.iter().map(|(node, _)| *node).collect(),
        nodes_all: known.nodes,
        reason: reason.clone(),
    })
}

fn few_replicas(known: &Known) -> Option<Finding> {
    let is_so = known.under_replicated > 0 && known.unsettled == 0 && known.silent.is_empty();
    is_so.then_some(Finding::FewReplicas {
        groups: known.under_replicated,
        groups_all: known.groups.len(),
    })
}

fn counted(number: usize, what: &str) -> String {
    match number {
        1 => format!("1 {what}"),
        _ => format!("{number} {what}s"),
    }
}

/// `node 1 or 2`
fn either(nodes: &[NodeId]) -> String {
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    format!("node {}", nodes.join(" or "))
}

/// ` of node 1 and 2`; nothing where it is so everywhere.
fn whose(failing: &Failing) -> String {
    let nodes = &failing.nodes;
    if nodes.len() >= failing.nodes_all {
        return String::new();
    }
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    format!(" of node {}", nodes.join(" and "))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A ring whose groups have all these votes.
    fn ring(nodes: usize, silent: &[u64], votes: &[(usize, usize)]) -> Known {
        Known {
            nodes,
            silent: silent.iter().copied().map(NodeId).collect(),
            groups: votes
                .iter()
                .map(|(answering, all)| Votes {
                    all: *all,
                    answering: *answering,
                })
                .collect(),
            ..Known::default()
        }
    }

    fn check(known: &Known, condition: Condition, expect: &[&str]) {
        let summary = Summary::of(known);
        let said = [&summary.worst].into_iter().chain(&summary.also);
        let said: Vec<String> = said.map(ToString::to_string).collect();
        assert_eq!(summary.condition(), condition, "{known:?}");
        assert_eq!(said, expect, "{known:?}");
    }

    #[test]
    fn what_is_known_becomes_a_sentence_with_advice() {
        use Condition::{AtRisk, Settling, Stopped, Well};
        check(
            &ring(1, &[], &[(1, 1)]),
            Well,
            &["All is well: 1 node, 1 replica of each group."],
        );
        let three = ring(3, &[], &[(3, 3); 5]);
        check(
            &three,
            Well,
            &["All is well: 3 nodes, 3 replicas of each group."],
        );
        let one_down = "1 of 3 nodes does not answer: the next loss stops counting. Start node 1 or join another.";
        check(&ring(3, &[1], &[(2, 3); 5]), AtRisk, &[one_down]);
        check(
            &ring(5, &[4], &[(4, 5), (5, 5)]),
            AtRisk,
            &["1 of 5 nodes does not answer: counting goes on. Start node 4 or join another."],
        );
        check(
            &ring(3, &[1, 2], &[(1, 3); 5]),
            Stopped,
            &[
                "2 of 3 nodes do not answer: nothing new is counted, events wait on disk. Start node 1 or 2.",
            ],
        );
        check(
            &ring(2, &[2], &[(1, 1), (0, 1)]),
            Stopped,
            &[
                "1 of 2 nodes does not answer: 1 of 2 groups count nothing new, events wait on disk. Start node 2.",
            ],
        );
        let moving = Known {
            under_replicated: 4,
            unsettled: 4,
            ..three.clone()
        };
        check(
            &moving,
            Settling,
            &["4 groups move or elect a leader: wait before you stop a node."],
        );
        let drained = Known {
            under_replicated: 5,
            ..ring(3, &[], &[(2, 2); 5])
        };
        check(
            &drained,
            AtRisk,
            &[
                "5 of 5 groups have fewer replicas than they should: join another node, or take back a drain.",
            ],
        );
        let full = |known: &Known, nodes: &[u64]| Known {
            full: nodes.iter().copied().map(NodeId).collect(),
            ..known.clone()
        };
        check(
            &full(&three, &[2]),
            AtRisk,
            &["The disk of node 2 has no room for events: make room there."],
        );
        let refused = "No disk has room for events, and they are refused: make room.";
        check(&full(&three, &[1, 2, 3]), Stopped, &[refused]);
        // The worst comes first.
        let worse = Known {
            unsettled: 1,
            mirror_failures: [2, 3]
                .map(|node| (NodeId(node), "no server answers".to_owned()))
                .into(),
            archive_failures: [1, 2, 3]
                .map(|node| (NodeId(node), "access denied".to_owned()))
                .into(),
            ..full(&ring(3, &[1], &[(2, 3); 5]), &[2, 3])
        };
        check(
            &worse,
            Stopped,
            &[
                refused,
                one_down,
                "Checkpoints of node 2 and 3 are not mirrored: no server answers",
                "Events are not archived, and the log grows: access denied",
                "1 group moves or elects a leader: wait before you stop a node.",
            ],
        );
    }
}

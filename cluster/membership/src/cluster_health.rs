//! Assessment of the ring's health, with advice for the operator. It is a pure function of its input.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use ringtail_proto::{GroupId, NodeId};
use serde::Serialize;
use serde_json::{Value, json};

use crate::{
    node_health::MissingArchiveFiles,
    replica_faults::{ReplicaFaults, SiteFaults},
};

/// The advice for a group without a majority.
const RECOVERY_ADVICE: &str = "After a permanent loss, use `ringtail recover`.";

/// The facts about a ring from which its health is assessed.
#[derive(Clone, Debug, Default)]
pub struct HealthInput {
    /// The number of nodes.
    pub nodes: usize,
    /// The nodes that should respond but do not.
    pub unresponsive: Vec<NodeId>,
    /// The voter counts of each group.
    pub groups: Vec<VoterCounts>,
    /// The number of groups with fewer replicas than the nodes could hold.
    pub under_replicated: usize,
    /// The number of groups that are moving, have no leader, or have a replica that is being refilled.
    pub unconverged: usize,
    /// The nodes whose disk is too full to accept events.
    pub full: Vec<NodeId>,
    /// The nodes that cannot write to the mirror, with the reason.
    pub mirror_failures: Vec<(NodeId, String)>,
    /// The nodes that cannot write to the archive, with the reason.
    pub archive_failures: Vec<(NodeId, String)>,
    /// The number of files that wait in the spool of each responding node.
    pub spool_files: BTreeMap<NodeId, u64>,
    /// The archive files that each responding node lacks.
    pub missing_files: BTreeMap<NodeId, MissingArchiveFiles>,
    /// The faults of the replicas of each responding node.
    pub replica_faults: BTreeMap<NodeId, ReplicaFaults>,
    /// The faults that each responding node has found in sites.
    pub site_faults: BTreeMap<NodeId, SiteFaults>,
    /// The groups on this node whose time is far ahead of its clock.
    pub ahead_of_clock: BTreeSet<GroupId>,
    /// The number of hours without a good backup, if scheduled backups are overdue.
    pub hours_without_backup: Option<u64>,
    /// The groups that would lose their quorum with each zone.
    pub stopped_by_zone: BTreeMap<String, Vec<GroupId>>,
}

/// The voter counts of a group.
#[derive(Clone, Copy, Debug)]
pub struct VoterCounts {
    /// The number of voters.
    pub all: usize,
    /// The number of voters that respond.
    pub responsive: usize,
}

/// The severity of a problem. Its number is the exit code of `ringtail status` (`ops/docs/troubleshooting.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum ClusterHealth {
    /// No action is needed.
    Healthy = 0,
    /// The ring is converging on its own. Wait before stopping a node.
    Converging = 10,
    /// The ring serves all requests but needs attention.
    AtRisk = 11,
    /// Events are rejected, or their counting is delayed.
    Stopped = 12,
}

/// The findings about a ring, ordered by severity.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealthSummary {
    worst: HealthFinding,
    /// The remaining findings.
    others: Vec<HealthFinding>,
}

/// One finding about a ring. It displays as a sentence with advice and serializes as the underlying numbers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(crate) enum HealthFinding {
    /// Nothing is wrong.
    Well { nodes: usize, replicas: usize },
    /// Nodes are down.
    Silent {
        nodes: Vec<NodeId>,
        nodes_all: usize,
        /// The number of groups without a quorum.
        groups_stopped: usize,
        groups_all: usize,
        /// Whether counting would continue after losing one more node.
        can_spare_one: bool,
    },
    /// Disks are too full to accept events.
    DiskFull {
        nodes: Vec<NodeId>,
        /// Whether events are rejected because no other node can accept them.
        is_refused: bool,
    },
    /// Groups lack replicas although no node is down and no group is moving.
    FewReplicas { groups: usize, groups_all: usize },
    /// Groups are moving or electing a leader.
    Unsettled { groups: usize },
    /// Nodes cannot write to the mirror.
    MirrorFails(FailingNodes),
    /// Nodes cannot write to the archive.
    ArchiveFails(FailingNodes),
    /// Acknowledged events wait in spools and are not counted yet.
    Spooled { nodes: Vec<NodeId>, files: u64 },
    /// Replicas are incomplete until these nodes have copied archive files.
    ArchiveCopying { nodes: Vec<NodeId>, files: u64 },
    /// These nodes need archive files that no node has. `files` is the highest number of one node, because the
    /// replicas of a group lack the same files.
    ArchiveLost { nodes: Vec<NodeId>, files: u64 },
    /// The stores of these nodes have damaged rows of these groups.
    StoreDamaged {
        nodes: Vec<NodeId>,
        groups: BTreeSet<GroupId>,
    },
    /// The logs of these nodes have a damaged segment.
    LogDamaged { nodes: Vec<NodeId> },
    /// Other nodes cannot connect to these nodes.
    Unreachable { nodes: Vec<NodeId> },
    /// The replicas of these groups differ, and no version has a majority.
    ReplicasDiffer { groups: BTreeSet<GroupId> },
    /// These nodes cannot load or checkpoint sites. `sites` is the highest number of one node.
    SitesFail { nodes: Vec<NodeId>, sites: u64 },
    /// The time of these groups is in the future.
    TimeAhead { groups: BTreeSet<GroupId> },
    /// Scheduled backups are overdue.
    BackupLate { hours: u64 },
    /// Losing a zone would stop groups. This does not affect the exit code, because with two zones it is permanent.
    ZoneRisk { zone: String, groups: Vec<GroupId> },
}

/// A set of nodes with the same kind of failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct FailingNodes {
    nodes: Vec<NodeId>,
    nodes_all: usize,
    /// The first node's reason, which usually applies to all of them.
    reason: String,
}

impl HealthSummary {
    /// Evaluates the health of the ring.
    pub fn assess(input: &HealthInput) -> Self {
        let findings = [
            unresponsive_nodes(input),
            full_disks(input),
            damaged_stores(input),
            nodes_with(input, |faults| faults.has_damaged_log)
                .map(|nodes| HealthFinding::LogDamaged { nodes }),
            nodes_with(input, |faults| faults.is_unreachable)
                .map(|nodes| HealthFinding::Unreachable { nodes }),
            differing_replicas(input),
            failing_sites(input),
            (!input.ahead_of_clock.is_empty()).then(|| HealthFinding::TimeAhead {
                groups: input.ahead_of_clock.clone(),
            }),
            few_replicas(input),
            lost_archive_files(input),
            spooled(input),
            waiting_archive_files(input),
            (input.unconverged > 0).then_some(HealthFinding::Unsettled {
                groups: input.unconverged,
            }),
            failing(input, &input.mirror_failures).map(HealthFinding::MirrorFails),
            failing(input, &input.archive_failures).map(HealthFinding::ArchiveFails),
            input
                .hours_without_backup
                .map(|hours| HealthFinding::BackupLate { hours }),
        ];
        let mut findings: Vec<HealthFinding> = findings.into_iter().flatten().collect();
        findings.extend(zone_risks(input));
        findings.sort_by_key(|finding| Reverse(finding.condition()));
        let mut findings = findings.into_iter();
        Self {
            worst: findings.next().unwrap_or_else(|| healthy(input)),
            others: findings.collect(),
        }
    }

    /// Returns the overall health.
    pub const fn condition(&self) -> ClusterHealth {
        self.worst.condition()
    }

    /// Returns the summary as JSON for the status routes.
    pub fn document(&self) -> Value {
        let also = self.others.iter().map(ToString::to_string);
        let findings = [&self.worst].into_iter().chain(&self.others);
        json!({
            "condition": self.condition().name(),
            "exit_code": self.condition() as u8,
            "text": self.worst.to_string(),
            "also": also.collect::<Vec<_>>(),
            "findings": findings.collect::<Vec<_>>(),
        })
    }
}

impl ClusterHealth {
    const fn name(self) -> &'static str {
        match self {
            Self::Healthy => "well",
            Self::Converging => "settling",
            Self::AtRisk => "at_risk",
            Self::Stopped => "stopped",
        }
    }
}

impl VoterCounts {
    const fn has_majority(self) -> bool {
        2 * self.responsive > self.all
    }

    /// Returns `true` if the group would keep its quorum after losing one more node.
    const fn can_spare_one(self) -> bool {
        2 * self.responsive > self.all + 2
    }
}

impl HealthFinding {
    const fn condition(&self) -> ClusterHealth {
        match self {
            Self::Well { .. } | Self::ZoneRisk { .. } => ClusterHealth::Healthy,
            Self::Unsettled { .. } | Self::Spooled { .. } | Self::ArchiveCopying { .. } => {
                ClusterHealth::Converging
            }
            Self::Silent {
                groups_stopped: 1..,
                ..
            }
            | Self::DiskFull {
                is_refused: true, ..
            } => ClusterHealth::Stopped,
            Self::Silent { .. }
            | Self::DiskFull { .. }
            | Self::FewReplicas { .. }
            | Self::ArchiveLost { .. }
            | Self::StoreDamaged { .. }
            | Self::LogDamaged { .. }
            | Self::Unreachable { .. }
            | Self::ReplicasDiffer { .. }
            | Self::SitesFail { .. }
            | Self::TimeAhead { .. }
            | Self::BackupLate { .. }
            | Self::MirrorFails(_)
            | Self::ArchiveFails(_) => ClusterHealth::AtRisk,
        }
    }
}

impl fmt::Display for HealthFinding {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Well { nodes, replicas } => {
                let (nodes, replicas) =
                    (pluralize(*nodes, "node"), pluralize(*replicas, "replica"));
                write!(out, "All is well: {nodes}, {replicas} of each group.")
            }
            Self::Silent {
                nodes,
                nodes_all,
                groups_stopped,
                groups_all,
                can_spare_one,
            } => {
                let verb = match nodes.len() {
                    1 => "is not responding",
                    _ => "are not responding",
                };
                write!(out, "{} of {nodes_all} nodes {verb}: ", nodes.len())?;
                let names = join_with_or(nodes);
                match (*groups_stopped, can_spare_one) {
                    (0, true) => write!(
                        out,
                        "counting continues. Start {names} or add another node."
                    ),
                    (0, false) => write!(
                        out,
                        "one more failure will stop counting. Start {names} or add another node."
                    ),
                    (stopped, _) if stopped == *groups_all => write!(
                        out,
                        "counting has stopped and events are spooled to disk. Start {names}. {RECOVERY_ADVICE}"
                    ),
                    (stopped, _) => write!(
                        out,
                        "{stopped} of {groups_all} groups have stopped counting and their events are spooled \
                         to disk. Start {names}. {RECOVERY_ADVICE}"
                    ),
                }
            }
            Self::DiskFull {
                is_refused: true, ..
            } => write!(
                out,
                "All disks are full and events are rejected: free up disk space."
            ),
            Self::DiskFull { nodes, .. } => {
                let names = join_with_or(nodes);
                write!(
                    out,
                    "The disk of {names} is too full to accept events: free up disk space."
                )
            }
            Self::FewReplicas { groups, groups_all } => write!(
                out,
                "{groups} of {groups_all} groups have too few replicas: add a node or reactivate a drained one."
            ),
            Self::Unsettled { groups: 1 } => write!(
                out,
                "1 group is moving or electing a leader: wait before you stop a node."
            ),
            Self::Unsettled { groups } => write!(
                out,
                "{groups} groups are moving or electing a leader: wait before you stop a node."
            ),
            Self::Spooled { nodes, files } => {
                let (files, nodes) = (
                    pluralize(*files as usize, "spool file"),
                    join(nodes, " and "),
                );
                write!(
                    out,
                    "Acknowledged events in {files} on node {nodes} are not counted yet: wait before you stop a node."
                )
            }
            Self::ArchiveCopying { nodes, files } => write!(
                out,
                "{} must still be copied to node {}: wait before you stop a node.",
                pluralize(*files as usize, "archive file"),
                join(nodes, " and ")
            ),
            Self::ArchiveLost { files, .. } => write!(
                out,
                "The ring has no copy of {}, so backups and some SQL statements fail: run `ringtail archive repair`.",
                pluralize(*files as usize, "archive file")
            ),
            Self::StoreDamaged { nodes, groups } => write!(
                out,
                "The store of node {} is damaged in {}: if this lasts, replace the node, or restore a single node from a \
                 backup.",
                join(nodes, " and "),
                pluralize(groups.len(), "group")
            ),
            Self::LogDamaged { nodes } => write!(
                out,
                "The log of node {} is damaged: if it is the only node, do not restart it until the damaged \
                 part has been purged.",
                join(nodes, " and ")
            ),
            Self::Unreachable { nodes } => write!(
                out,
                "Another node cannot connect to node {}: check the network and the firewall of the peer port.",
                join(nodes, " and ")
            ),
            Self::ReplicasDiffer { groups } => write!(
                out,
                "The replicas of {} differ, and none has a majority: run `ringtail verify`.",
                pluralize(groups.len(), "group")
            ),
            Self::SitesFail { nodes, sites } => write!(
                out,
                "Node {} cannot load or checkpoint {}, so the log is growing: read that node's stderr.",
                join(nodes, " and "),
                pluralize(*sites as usize, "site")
            ),
            Self::TimeAhead { groups } => write!(
                out,
                "The time of {} is ahead of this node's clock, so events may be misdated or dropped until it is set back: check \
                 all clocks.",
                pluralize(groups.len(), "group")
            ),
            Self::BackupLate { hours } => write!(
                out,
                "No backup has succeeded for {}: run `ringtail backup status` on the leader of group 0.",
                pluralize(*hours as usize, "hour")
            ),
            Self::ZoneRisk { zone, groups } => {
                let noun = if groups.len() == 1 { "group" } else { "groups" };
                write!(
                    out,
                    "Losing zone {zone} would stop {noun} {}: add nodes in other zones.",
                    join(groups, ", ")
                )
            }
            Self::MirrorFails(failing) => {
                let (affected, reason) = (affected_nodes(failing), &failing.reason);
                write!(out, "Checkpoints{affected} are not mirrored: {reason}")
            }
            Self::ArchiveFails(failing) => {
                let (affected, reason) = (affected_nodes(failing), &failing.reason);
                write!(
                    out,
                    "Events{affected} are not archived, so the log is growing: {reason}"
                )
            }
        }
    }
}

fn healthy(input: &HealthInput) -> HealthFinding {
    let replicas = input.groups.iter().map(|voters| voters.responsive).min();
    HealthFinding::Well {
        nodes: input.nodes,
        replicas: replicas.unwrap_or_default(),
    }
}

fn unresponsive_nodes(input: &HealthInput) -> Option<HealthFinding> {
    if input.unresponsive.is_empty() {
        return None;
    }
    let groups = input.groups.iter();
    let stopped = groups.clone().filter(|voters| !voters.has_majority());
    let mut affected = groups.filter(|voters| voters.responsive < voters.all);
    Some(HealthFinding::Silent {
        nodes: input.unresponsive.clone(),
        nodes_all: input.nodes,
        groups_stopped: stopped.count(),
        groups_all: input.groups.len(),
        can_spare_one: affected.all(|voters| voters.can_spare_one()),
    })
}

fn full_disks(input: &HealthInput) -> Option<HealthFinding> {
    (!input.full.is_empty()).then(|| HealthFinding::DiskFull {
        nodes: input.full.clone(),
        // Otherwise the remaining nodes accept the events.
        is_refused: input.full.len() + input.unresponsive.len() >= input.nodes,
    })
}

fn failing(input: &HealthInput, failures: &[(NodeId, String)]) -> Option<FailingNodes> {
    failures.first().map(|(_, reason)| FailingNodes {
        nodes: failures.iter().map(|(node, _)| *node).collect(),
        nodes_all: input.nodes,
        reason: reason.clone(),
    })
}

/// Returns the nodes that have a fault, or `None` if none has it.
fn nodes_with(input: &HealthInput, has_fault: fn(&ReplicaFaults) -> bool) -> Option<Vec<NodeId>> {
    let affected = input.replica_faults.iter().filter(|(_, it)| has_fault(it));
    Some(affected.map(|(node, _)| *node).collect::<Vec<_>>()).filter(|nodes| !nodes.is_empty())
}

fn damaged_stores(input: &HealthInput) -> Option<HealthFinding> {
    let nodes = nodes_with(input, |faults| !faults.damaged.is_empty())?;
    let groups = input.replica_faults.values().flat_map(|it| &it.damaged);
    let groups = groups.copied().collect();
    Some(HealthFinding::StoreDamaged { nodes, groups })
}

fn differing_replicas(input: &HealthInput) -> Option<HealthFinding> {
    let groups = input.site_faults.values().flat_map(|it| &it.differing);
    let groups: BTreeSet<GroupId> = groups.copied().collect();
    (!groups.is_empty()).then_some(HealthFinding::ReplicasDiffer { groups })
}

fn failing_sites(input: &HealthInput) -> Option<HealthFinding> {
    let failing = input
        .site_faults
        .iter()
        .filter(|(_, it)| it.failing_sites > 0);
    let sites = failing.clone().map(|(_, it)| it.failing_sites).max()?;
    let nodes = failing.map(|(node, _)| *node).collect();
    Some(HealthFinding::SitesFail { nodes, sites })
}

fn few_replicas(input: &HealthInput) -> Option<HealthFinding> {
    let applies =
        input.under_replicated > 0 && input.unconverged == 0 && input.unresponsive.is_empty();
    applies.then_some(HealthFinding::FewReplicas {
        groups: input.under_replicated,
        groups_all: input.groups.len(),
    })
}

fn spooled(input: &HealthInput) -> Option<HealthFinding> {
    let waiting = input.spool_files.iter().filter(|(_, files)| **files > 0);
    let nodes: Vec<NodeId> = waiting.map(|(node, _)| *node).collect();
    let files = input.spool_files.values().sum();
    (files > 0).then_some(HealthFinding::Spooled { nodes, files })
}

fn waiting_archive_files(input: &HealthInput) -> Option<HealthFinding> {
    let waiting = input.missing_files.iter().filter(|(_, it)| it.waiting > 0);
    let files = waiting.clone().map(|(_, it)| it.waiting).sum();
    let nodes = waiting.map(|(node, _)| *node).collect();
    (files > 0).then_some(HealthFinding::ArchiveCopying { nodes, files })
}

fn lost_archive_files(input: &HealthInput) -> Option<HealthFinding> {
    let lost = input.missing_files.iter().filter(|(_, it)| it.lost > 0);
    let files = lost.clone().map(|(_, it)| it.lost).max()?;
    let nodes = lost.map(|(node, _)| *node).collect();
    Some(HealthFinding::ArchiveLost { nodes, files })
}

fn zone_risks(input: &HealthInput) -> impl Iterator<Item = HealthFinding> {
    let zones = input.stopped_by_zone.clone().into_iter();
    zones.map(|(zone, groups)| HealthFinding::ZoneRisk { zone, groups })
}

fn join(items: &[impl ToString], separator: &str) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    items.join(separator)
}

fn pluralize(number: usize, noun: &str) -> String {
    match number {
        1 => format!("1 {noun}"),
        _ => format!("{number} {noun}s"),
    }
}

/// Formats nodes as `node 1 or 2`.
fn join_with_or(nodes: &[NodeId]) -> String {
    format!("node {}", join(nodes, " or "))
}

/// Formats nodes as ` of node 1 and 2`, or returns an empty string if all nodes are affected.
fn affected_nodes(failing: &FailingNodes) -> String {
    let nodes = &failing.nodes;
    if nodes.len() >= failing.nodes_all {
        return String::new();
    }
    format!(" of node {}", join(nodes, " and "))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds an input from the responsive and total voters of each group.
    fn ring(nodes: usize, unresponsive: &[u64], voters: &[(usize, usize)]) -> HealthInput {
        HealthInput {
            nodes,
            unresponsive: unresponsive.iter().copied().map(NodeId).collect(),
            groups: voters
                .iter()
                .map(|(responsive, all)| VoterCounts {
                    all: *all,
                    responsive: *responsive,
                })
                .collect(),
            ..HealthInput::default()
        }
    }

    fn check(input: &HealthInput, condition: ClusterHealth, expected: &[&str]) {
        let summary = HealthSummary::assess(input);
        let messages = [&summary.worst].into_iter().chain(&summary.others);
        let messages: Vec<String> = messages.map(ToString::to_string).collect();
        assert_eq!(summary.condition(), condition, "{input:?}");
        assert_eq!(messages, expected, "{input:?}");
    }

    #[test]
    fn spooled_events_and_zone_risks_replace_the_healthy_message() {
        let mut input = ring(3, &[], &[(3, 3); 5]);
        input.stopped_by_zone = [("a".to_owned(), vec![GroupId(0), GroupId(3)])].into();
        input.spool_files = [(NodeId(1), 0)].into();
        let zone = "Losing zone a would stop groups 0, 3: add nodes in other zones.";
        check(&input, ClusterHealth::Healthy, &[zone]);
        input
            .spool_files
            .extend([(NodeId(2), 300), (NodeId(3), 14)]);
        let spooled = "Acknowledged events in 314 spool files on node 2 and 3 are not counted yet: wait before you stop a node.";
        check(&input, ClusterHealth::Converging, &[spooled, zone]);
    }

    #[test]
    fn ring_is_not_healthy_while_archive_files_are_missing() {
        let assess = |missing: [(u64, u64); 3]| {
            let missing = missing.map(|(waiting, lost)| MissingArchiveFiles { waiting, lost });
            let input = HealthInput {
                missing_files: (1..).map(NodeId).zip(missing).collect(),
                ..ring(3, &[], &[(3, 3); 5])
            };
            let document = HealthSummary::assess(&input).document();
            json!([document["exit_code"], document["findings"]])
        };
        assert_eq!(assess([(0, 0); 3])[0], 0);
        let copying = json!({"kind": "archive_copying", "nodes": [2, 3], "files": 25});
        assert_eq!(assess([(0, 0), (20, 0), (5, 0)]), json!([10, [copying]]));
        let lost = json!({"kind": "archive_lost", "nodes": [1, 2], "files": 2});
        assert_eq!(
            assess([(0, 2), (20, 2), (5, 0)]),
            json!([11, [lost, copying]])
        );
    }

    #[test]
    fn faults_of_logs_connections_sites_clocks_and_backups_need_attention() {
        let faults = ReplicaFaults {
            has_damaged_log: true,
            is_unreachable: true,
            ..ReplicaFaults::default()
        };
        let sites = SiteFaults {
            failing_sites: 7,
            differing: [GroupId(4)].into(),
        };
        let input = HealthInput {
            replica_faults: [(NodeId(1), ReplicaFaults::default()), (NodeId(2), faults)].into(),
            site_faults: [(NodeId(1), SiteFaults::default()), (NodeId(3), sites)].into(),
            ahead_of_clock: [GroupId(1)].into(),
            hours_without_backup: Some(50),
            ..ring(3, &[], &[(3, 3); 5])
        };
        let summary = HealthSummary::assess(&input);
        assert!(
            summary
                .others
                .iter()
                .all(|it| it.condition() == ClusterHealth::AtRisk)
        );
        let expected = json!([
            {"kind": "log_damaged", "nodes": [2]},
            {"kind": "unreachable", "nodes": [2]},
            {"kind": "replicas_differ", "groups": [4]},
            {"kind": "sites_fail", "nodes": [3], "sites": 7},
            {"kind": "time_ahead", "groups": [1]},
            {"kind": "backup_late", "hours": 50},
        ]);
        assert_eq!(summary.document()["findings"], expected);
    }

    #[test]
    fn findings_are_described_with_advice() {
        use ClusterHealth::{AtRisk, Converging, Healthy, Stopped};
        check(
            &ring(1, &[], &[(1, 1)]),
            Healthy,
            &["All is well: 1 node, 1 replica of each group."],
        );
        let three = ring(3, &[], &[(3, 3); 5]);
        check(
            &three,
            Healthy,
            &["All is well: 3 nodes, 3 replicas of each group."],
        );
        let one_down = "1 of 3 nodes is not responding: one more failure will stop counting. Start node 1 or add another node.";
        check(&ring(3, &[1], &[(2, 3); 5]), AtRisk, &[one_down]);
        check(
            &ring(5, &[4], &[(4, 5), (5, 5)]),
            AtRisk,
            &[
                "1 of 5 nodes is not responding: counting continues. Start node 4 or add another node.",
            ],
        );
        check(
            &ring(3, &[1, 2], &[(1, 3); 5]),
            Stopped,
            &[
                "2 of 3 nodes are not responding: counting has stopped and events are spooled to disk. Start \
                 node 1 or 2. After a permanent loss, use `ringtail recover`.",
            ],
        );
        check(
            &ring(2, &[2], &[(1, 1), (0, 1)]),
            Stopped,
            &[
                "1 of 2 nodes is not responding: 1 of 2 groups have stopped counting and their events are \
                 spooled to disk. Start node 2. After a permanent loss, use `ringtail recover`.",
            ],
        );
        let moving = HealthInput {
            under_replicated: 4,
            unconverged: 4,
            ..three.clone()
        };
        check(
            &moving,
            Converging,
            &["4 groups are moving or electing a leader: wait before you stop a node."],
        );
        let drained = HealthInput {
            under_replicated: 5,
            ..ring(3, &[], &[(2, 2); 5])
        };
        check(
            &drained,
            AtRisk,
            &["5 of 5 groups have too few replicas: add a node or reactivate a drained one."],
        );
        let full = |input: &HealthInput, nodes: &[u64]| HealthInput {
            full: nodes.iter().copied().map(NodeId).collect(),
            ..input.clone()
        };
        check(
            &full(&three, &[2]),
            AtRisk,
            &["The disk of node 2 is too full to accept events: free up disk space."],
        );
        let rejected = "All disks are full and events are rejected: free up disk space.";
        check(&full(&three, &[1, 2, 3]), Stopped, &[rejected]);
        // The most severe finding comes first.
        let worse = HealthInput {
            unconverged: 1,
            mirror_failures: [2, 3]
                .map(|node| (NodeId(node), "no server responds".to_owned()))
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
                rejected,
                one_down,
                "Checkpoints of node 2 and 3 are not mirrored: no server responds",
                "Events are not archived, so the log is growing: access denied",
                "1 group is moving or electing a leader: wait before you stop a node.",
            ],
        );
    }
}

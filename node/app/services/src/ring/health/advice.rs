//! The sentences that explain findings to the operator.

use std::fmt;

use ringtail_api_model::HealthFindingDocument as HealthFinding;

/// The advice for a group without a majority.
const RECOVERY_ADVICE: &str = "After a permanent loss, use `ringtail recover`.";

/// Displays a finding as a sentence with advice.
pub(super) struct Advice<'a>(pub(super) &'a HealthFinding);

impl fmt::Display for Advice<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            HealthFinding::Well { nodes, replicas } => {
                let (nodes, replicas) =
                    (pluralize(*nodes, "node"), pluralize(*replicas, "replica"));
                write!(out, "All is well: {nodes}, {replicas} of each group.")
            }
            HealthFinding::Silent {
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
            HealthFinding::DiskFull {
                is_refused: true, ..
            } => write!(
                out,
                "All disks are full and events are rejected: free up disk space."
            ),
            HealthFinding::DiskFull { nodes, .. } => {
                let names = join_with_or(nodes);
                write!(
                    out,
                    "The disk of {names} is too full to accept events: free up disk space."
                )
            }
            HealthFinding::FewReplicas { groups, groups_all } => write!(
                out,
                "{groups} of {groups_all} groups have too few replicas: add a node or reactivate a drained one."
            ),
            HealthFinding::Unsettled { groups: 1 } => write!(
                out,
                "1 group is moving or electing a leader: wait before you stop a node."
            ),
            HealthFinding::Unsettled { groups } => write!(
                out,
                "{groups} groups are moving or electing a leader: wait before you stop a node."
            ),
            HealthFinding::Spooled { nodes, files } => {
                let (files, nodes) = (
                    pluralize(*files as usize, "spool file"),
                    join(nodes, " and "),
                );
                write!(
                    out,
                    "Acknowledged events in {files} on node {nodes} are not counted yet: wait before you stop a node."
                )
            }
            HealthFinding::ArchiveCopying { nodes, files } => write!(
                out,
                "{} must still be copied to node {}: wait before you stop a node.",
                pluralize(*files as usize, "archive file"),
                join(nodes, " and ")
            ),
            HealthFinding::ArchiveLost { files, .. } => write!(
                out,
                "The ring has no copy of {}, so backups and some SQL statements fail: run `ringtail archive repair`.",
                pluralize(*files as usize, "archive file")
            ),
            HealthFinding::StoreDamaged { nodes, groups } => write!(
                out,
                "The store of node {} is damaged in {}: if this lasts, replace the node, or restore a single node from a \
                 backup.",
                join(nodes, " and "),
                pluralize(groups.len(), "group")
            ),
            HealthFinding::LogDamaged { nodes } => write!(
                out,
                "The log of node {} is damaged: if it is the only node, do not restart it until the damaged \
                 part has been purged.",
                join(nodes, " and ")
            ),
            HealthFinding::Unreachable { nodes } => write!(
                out,
                "Another node cannot connect to node {}: check the network and the firewall of the peer port.",
                join(nodes, " and ")
            ),
            HealthFinding::ReplicasDiffer { groups } => write!(
                out,
                "The replicas of {} differ, and none has a majority: run `ringtail verify`.",
                pluralize(groups.len(), "group")
            ),
            HealthFinding::SitesFail { nodes, sites } => write!(
                out,
                "Node {} cannot load or checkpoint {}, so the log is growing: read that node's stderr.",
                join(nodes, " and "),
                pluralize(*sites as usize, "site")
            ),
            HealthFinding::TimeAhead { groups } => write!(
                out,
                "The time of {} is ahead of this node's clock, so events may be misdated or dropped until it is set back: check \
                 all clocks.",
                pluralize(groups.len(), "group")
            ),
            HealthFinding::BackupLate { hours } => write!(
                out,
                "No backup has succeeded for {}: run `ringtail backup status` on the leader of group 0.",
                pluralize(*hours as usize, "hour")
            ),
            HealthFinding::ZoneRisk { zone, groups } => {
                let noun = if groups.len() == 1 { "group" } else { "groups" };
                write!(
                    out,
                    "Losing zone {zone} would stop {noun} {}: add nodes in other zones.",
                    join(groups, ", ")
                )
            }
            HealthFinding::MirrorFails {
                nodes,
                nodes_all,
                reason,
            } => {
                let affected = affected_nodes(nodes, *nodes_all);
                write!(out, "Checkpoints{affected} are not mirrored: {reason}")
            }
            HealthFinding::ArchiveFails {
                nodes,
                nodes_all,
                reason,
            } => {
                let affected = affected_nodes(nodes, *nodes_all);
                write!(
                    out,
                    "Events{affected} are not archived, so the log is growing: {reason}"
                )
            }
        }
    }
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
fn join_with_or(nodes: &[u64]) -> String {
    format!("node {}", join(nodes, " or "))
}

/// Formats nodes as ` of node 1 and 2`, or returns an empty string if all nodes are affected.
fn affected_nodes(nodes: &[u64], nodes_all: usize) -> String {
    if nodes.len() >= nodes_all {
        return String::new();
    }
    format!(" of node {}", join(nodes, " and "))
}

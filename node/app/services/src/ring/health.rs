//! Assessment of the ring's health, with advice for the operator. It is a pure function of its input.

mod advice;

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use ringtail_api_model::{HealthFindingDocument as HealthFinding, HealthSummaryDocument};
use ringtail_membership::{MissingArchiveFiles, ReplicaFaults, SiteFaults};
use ringtail_proto::{GroupId, NodeId};

use self::advice::Advice;

/// The facts about a ring from which its health is assessed.
#[derive(Clone, Debug, Default)]
pub(crate) struct HealthInput {
    /// The number of nodes.
    pub(crate) nodes: usize,
    /// The nodes that should respond but do not.
    pub(crate) unresponsive: Vec<NodeId>,
    /// The voter counts of each group.
    pub(crate) groups: Vec<VoterCounts>,
    /// The number of groups with fewer replicas than the nodes could hold.
    pub(crate) under_replicated: usize,
    /// The number of groups that are moving, have no leader, or have a replica that is being refilled.
    pub(crate) unconverged: usize,
    /// The nodes whose disk is too full to accept events.
    pub(crate) full: Vec<NodeId>,
    /// The nodes that cannot write to the mirror, with the reason.
    pub(crate) mirror_failures: Vec<(NodeId, String)>,
    /// The nodes that cannot write to the archive, with the reason.
    pub(crate) archive_failures: Vec<(NodeId, String)>,
    /// The number of files that wait in the spool of each responding node.
    pub(crate) spool_files: BTreeMap<NodeId, u64>,
    /// The archive files that each responding node lacks.
    pub(crate) missing_files: BTreeMap<NodeId, MissingArchiveFiles>,
    /// The faults of the replicas of each responding node.
    pub(crate) replica_faults: BTreeMap<NodeId, ReplicaFaults>,
    /// The faults that each responding node has found in sites.
    pub(crate) site_faults: BTreeMap<NodeId, SiteFaults>,
    /// The groups on this node whose time is far ahead of its clock.
    pub(crate) ahead_of_clock: BTreeSet<GroupId>,
    /// The number of hours without a good backup, if scheduled backups are overdue.
    pub(crate) hours_without_backup: Option<u64>,
    /// The groups that would lose their quorum with each zone.
    pub(crate) stopped_by_zone: BTreeMap<String, Vec<GroupId>>,
}

/// The voter counts of a group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct VoterCounts {
    /// The number of voters.
    pub(crate) all: usize,
    /// The number of voters that respond.
    pub(crate) responsive: usize,
}

/// The severity of a problem. Its number is the exit code of `ringtail status` (`ops/docs/troubleshooting.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub(crate) enum ClusterHealth {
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
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct HealthSummary {
    worst: HealthFinding,
    /// The remaining findings.
    others: Vec<HealthFinding>,
}

impl HealthSummary {
    /// Evaluates the health of the ring.
    pub(crate) fn assess(input: &HealthInput) -> Self {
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
                groups: group_numbers(&input.ahead_of_clock),
            }),
            few_replicas(input),
            lost_archive_files(input),
            spooled(input),
            waiting_archive_files(input),
            (input.unconverged > 0).then_some(HealthFinding::Unsettled {
                groups: input.unconverged,
            }),
            failing(&input.mirror_failures).map(|(nodes, reason)| HealthFinding::MirrorFails {
                nodes,
                nodes_all: input.nodes,
                reason,
            }),
            failing(&input.archive_failures).map(|(nodes, reason)| HealthFinding::ArchiveFails {
                nodes,
                nodes_all: input.nodes,
                reason,
            }),
            input
                .hours_without_backup
                .map(|hours| HealthFinding::BackupLate { hours }),
        ];
        let mut findings: Vec<HealthFinding> = findings.into_iter().flatten().collect();
        findings.extend(zone_risks(input));
        findings.sort_by_key(|finding| Reverse(ClusterHealth::of(finding)));
        let mut findings = findings.into_iter();
        Self {
            worst: findings.next().unwrap_or_else(|| healthy(input)),
            others: findings.collect(),
        }
    }

    /// Returns the overall health.
    pub(crate) const fn condition(&self) -> ClusterHealth {
        ClusterHealth::of(&self.worst)
    }

    /// Returns the summary for the status routes.
    pub(crate) fn document(self) -> HealthSummaryDocument {
        HealthSummaryDocument {
            condition: self.condition().name().to_owned(),
            exit_code: self.condition() as u8,
            text: Advice(&self.worst).to_string(),
            also: self
                .others
                .iter()
                .map(|it| Advice(it).to_string())
                .collect(),
            findings: [self.worst].into_iter().chain(self.others).collect(),
        }
    }
}

impl ClusterHealth {
    const fn of(finding: &HealthFinding) -> Self {
        match finding {
            HealthFinding::Well { .. } | HealthFinding::ZoneRisk { .. } => Self::Healthy,
            HealthFinding::Unsettled { .. }
            | HealthFinding::Spooled { .. }
            | HealthFinding::ArchiveCopying { .. } => Self::Converging,
            HealthFinding::Silent {
                groups_stopped: 1..,
                ..
            }
            | HealthFinding::DiskFull {
                is_refused: true, ..
            } => Self::Stopped,
            HealthFinding::Silent { .. }
            | HealthFinding::DiskFull { .. }
            | HealthFinding::FewReplicas { .. }
            | HealthFinding::ArchiveLost { .. }
            | HealthFinding::StoreDamaged { .. }
            | HealthFinding::LogDamaged { .. }
            | HealthFinding::Unreachable { .. }
            | HealthFinding::ReplicasDiffer { .. }
            | HealthFinding::SitesFail { .. }
            | HealthFinding::TimeAhead { .. }
            | HealthFinding::BackupLate { .. }
            | HealthFinding::MirrorFails { .. }
            | HealthFinding::ArchiveFails { .. } => Self::AtRisk,
        }
    }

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
        nodes: input.unresponsive.iter().map(|node| node.0).collect(),
        nodes_all: input.nodes,
        groups_stopped: stopped.count(),
        groups_all: input.groups.len(),
        can_spare_one: affected.all(|voters| voters.can_spare_one()),
    })
}

fn full_disks(input: &HealthInput) -> Option<HealthFinding> {
    (!input.full.is_empty()).then(|| HealthFinding::DiskFull {
        nodes: input.full.iter().map(|node| node.0).collect(),
        // Otherwise the remaining nodes accept the events.
        is_refused: input.full.len() + input.unresponsive.len() >= input.nodes,
    })
}

/// Returns the failing nodes and the first one's reason, which usually applies to all of them.
fn failing(failures: &[(NodeId, String)]) -> Option<(Vec<u64>, String)> {
    let nodes = failures.iter().map(|(node, _)| node.0);
    Some((nodes.collect(), failures.first()?.1.clone()))
}

/// Returns the distinct numbers of groups in order.
fn group_numbers<'a>(groups: impl IntoIterator<Item = &'a GroupId>) -> Vec<u32> {
    let numbers = BTreeSet::from_iter(groups.into_iter().map(|group| group.0));
    numbers.into_iter().collect()
}

/// Returns the nodes that have a fault, or `None` if none has it.
fn nodes_with(input: &HealthInput, has_fault: fn(&ReplicaFaults) -> bool) -> Option<Vec<u64>> {
    let affected = input.replica_faults.iter().filter(|(_, it)| has_fault(it));
    Some(affected.map(|(node, _)| node.0).collect::<Vec<_>>()).filter(|nodes| !nodes.is_empty())
}

fn damaged_stores(input: &HealthInput) -> Option<HealthFinding> {
    let nodes = nodes_with(input, |faults| !faults.damaged.is_empty())?;
    let groups = input.replica_faults.values().flat_map(|it| &it.damaged);
    let groups = group_numbers(groups);
    Some(HealthFinding::StoreDamaged { nodes, groups })
}

fn differing_replicas(input: &HealthInput) -> Option<HealthFinding> {
    let groups = input.site_faults.values().flat_map(|it| &it.differing);
    let groups = group_numbers(groups);
    (!groups.is_empty()).then_some(HealthFinding::ReplicasDiffer { groups })
}

fn failing_sites(input: &HealthInput) -> Option<HealthFinding> {
    let failing = input
        .site_faults
        .iter()
        .filter(|(_, it)| it.failing_sites > 0);
    let sites = failing.clone().map(|(_, it)| it.failing_sites).max()?;
    let nodes = failing.map(|(node, _)| node.0).collect();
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
    let nodes = waiting.map(|(node, _)| node.0).collect();
    let files = input.spool_files.values().sum();
    (files > 0).then_some(HealthFinding::Spooled { nodes, files })
}

fn waiting_archive_files(input: &HealthInput) -> Option<HealthFinding> {
    let waiting = input.missing_files.iter().filter(|(_, it)| it.waiting > 0);
    let files = waiting.clone().map(|(_, it)| it.waiting).sum();
    let nodes = waiting.map(|(node, _)| node.0).collect();
    (files > 0).then_some(HealthFinding::ArchiveCopying { nodes, files })
}

fn lost_archive_files(input: &HealthInput) -> Option<HealthFinding> {
    let lost = input.missing_files.iter().filter(|(_, it)| it.lost > 0);
    let files = lost.clone().map(|(_, it)| it.lost).max()?;
    let nodes = lost.map(|(node, _)| node.0).collect();
    Some(HealthFinding::ArchiveLost { nodes, files })
}

fn zone_risks(input: &HealthInput) -> impl Iterator<Item = HealthFinding> {
    let zones = input.stopped_by_zone.clone().into_iter();
    zones.map(|(zone, groups)| HealthFinding::ZoneRisk {
        zone,
        groups: group_numbers(&groups),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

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
        let messages: Vec<String> = messages.map(|it| Advice(it).to_string()).collect();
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
            json!([document.exit_code, document.findings])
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
                .all(|it| ClusterHealth::of(it) == ClusterHealth::AtRisk)
        );
        let expected = json!([
            {"kind": "log_damaged", "nodes": [2]},
            {"kind": "unreachable", "nodes": [2]},
            {"kind": "replicas_differ", "groups": [4]},
            {"kind": "sites_fail", "nodes": [3], "sites": 7},
            {"kind": "time_ahead", "groups": [1]},
            {"kind": "backup_late", "hours": 50},
        ]);
        assert_eq!(json!(summary.document().findings), expected);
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

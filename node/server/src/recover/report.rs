//! The description of a recovery plan for the operator.

use std::{collections::BTreeMap, fmt};

use ringtail_cli::time_text;
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{GroupId, NodeId, UnixMillis};
use serde::Serialize;
use uuid::Uuid;

use super::plan::{PartitionSource, RecoveryPlan};

/// The maximum number of domains that the text lists for a group. The JSON document lists all of them.
const DOMAINS_SHOWN_MAX: usize = 10;

/// The sources and possible losses of a recovery.
#[derive(Serialize)]
pub(crate) struct RecoveryReport {
    old_cluster: Uuid,
    survivors: Vec<NodeId>,
    lost_nodes: Vec<NodeId>,
    groups: Vec<GroupReport>,
    spooled_events: usize,
    warnings: Vec<String>,
}

#[derive(Serialize)]
struct GroupReport {
    group: GroupId,
    state: GroupState,
    /// The node or backup that the group comes from.
    source: Option<String>,
    /// The time of the group's last entry, if it has one.
    as_of: Option<String>,
    /// The domains of the group's sites, unless the group is complete.
    sites: Vec<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum GroupState {
    /// The source has every committed entry.
    Complete,
    /// The lost nodes may have committed entries that the source lacks.
    MayLag,
    /// There is no source.
    Lost,
}

impl RecoveryReport {
    pub(crate) fn new(plan: &RecoveryPlan) -> Self {
        let mut lost_nodes = plan.members();
        lost_nodes.retain(|node| !plan.survivors.contains(node));
        Self {
            old_cluster: plan.old_cluster,
            survivors: plan.survivors.iter().copied().collect(),
            groups: groups(plan),
            spooled_events: plan.spools.events,
            warnings: warnings(plan, &lost_nodes),
            lost_nodes,
        }
    }
}

fn groups(plan: &RecoveryPlan) -> Vec<GroupReport> {
    let view = &plan.metadata.view;
    let mut domains: BTreeMap<GroupId, Vec<String>> = BTreeMap::new();
    for site in view.sites() {
        let group = domains.entry(view.group_of(site.id)).or_default();
        group.push(site.domain.to_string());
    }
    let surviving = |group, node: NodeId, time| {
        let state = if plan.may_lack_entries(group) {
            GroupState::MayLag
        } else {
            GroupState::Complete
        };
        (group, state, Some(format!("node {node}")), time)
    };
    let metadata = surviving(METADATA_GROUP, plan.metadata.replica.node, plan.metadata.at);
    let partitions = plan.partitions.iter().map(|(&group, source)| match source {
        PartitionSource::Survivor(partition) => {
            surviving(group, partition.replica.node, partition.state.leader_time())
        }
        PartitionSource::Backup(backup) => {
            let source = Some(format!("backup {}", backup.name));
            (
                group,
                GroupState::MayLag,
                source,
                UnixMillis(backup.group.stamp_ms),
            )
        }
        PartitionSource::Lost => (group, GroupState::Lost, None, UnixMillis(0)),
    });
    let report = |(group, state, source, time): (_, _, _, UnixMillis)| GroupReport {
        group,
        state,
        source,
        as_of: (time.0 > 0).then(|| time_text(time)),
        sites: match state {
            GroupState::Complete => Vec::new(),
            _ => domains.remove(&group).unwrap_or_default(),
        },
    };
    [metadata]
        .into_iter()
        .chain(partitions)
        .map(report)
        .collect()
}

fn warnings(plan: &RecoveryPlan, lost_nodes: &[NodeId]) -> Vec<String> {
    let mut warnings = Vec::new();
    let mut sources = plan.partitions.values();
    if sources.any(|source| matches!(source, PartitionSource::Lost)) {
        warnings.push(
            "The sites of a lost group keep their settings but lose their history, unless --backups names a backup of it."
                .to_owned(),
        );
    }
    if plan.may_lack_metadata() {
        warnings.push(format!(
            "Administrative changes after {} may be lost: keys revoked since then work again, and erasures must be repeated. \
             A retention that was extended since then is short again, and deletes the older events.",
            time_text(plan.metadata.at)
        ));
    }
    if !lost_nodes.is_empty() {
        warnings.push("Events that were spooled only on the lost nodes are missing.".to_owned());
    }
    if plan.missing_objects > 0 {
        warnings.push(format!(
            "{} archive files are missing. The new node recreates them if it can; check with `ringtail archive verify`. \
             Reports of a sealed month fail without its files. If the old ring had a bucket, pass it with --old-archive.",
            plan.missing_objects
        ));
    }
    if plan.spools.damaged > 0 {
        warnings.push(format!(
            "{} damaged spool files are left behind.",
            plan.spools.damaged
        ));
    }
    if let Some(cluster) = plan.earlier_recovery {
        warnings.push(format!(
            "Ring {cluster} was already recovered from these nodes. What it has received since is not included."
        ));
    }
    warnings
}

impl fmt::Display for RecoveryReport {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |nodes: &[NodeId]| match nodes {
            [] => "none".to_owned(),
            nodes => nodes
                .iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(", "),
        };
        writeln!(out, "Surviving nodes: {}", list(&self.survivors))?;
        writeln!(out, "Lost nodes: {}", list(&self.lost_nodes))?;
        writeln!(
            out,
            "Spooled events that are kept: {}\n",
            self.spooled_events
        )?;
        for group in &self.groups {
            writeln!(out, "{group}")?;
        }
        writeln!(out)?;
        self.warnings
            .iter()
            .try_for_each(|warning| writeln!(out, "{warning}"))
    }
}

impl fmt::Display for GroupReport {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "group {}: ", self.group)?;
        let source = self.source.as_deref().unwrap_or_default();
        match (self.state, &self.as_of) {
            (GroupState::Complete, _) => write!(out, "complete, from {source}")?,
            (GroupState::MayLag, Some(time)) => {
                write!(out, "from {source}; changes after {time} may be lost")?
            }
            (GroupState::MayLag, None) => {
                write!(out, "empty, from {source}; later changes may be lost")?
            }
            (GroupState::Lost, _) => write!(out, "LOST, no replica survives")?,
        }
        let (shown, hidden) = self.sites.split_at(self.sites.len().min(DOMAINS_SHOWN_MAX));
        match (shown.join(", "), hidden.len()) {
            (shown, _) if shown.is_empty() => Ok(()),
            (shown, 0) => write!(out, " ({shown})"),
            (shown, hidden) => write!(out, " ({shown} and {hidden} more)"),
        }
    }
}

//! The health of a node.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ApiTime;

/// The result of a health check.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct HealthDocument {
    /// `open`, `full` if the disk is full, or `no_site` if the ring never had a site.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub ingest: Option<String>,
    /// `live`, or the state of the node: `standby`, `replaying`, `catching_up`, `repairing`, `ready`, `draining` or `failed`.
    pub status: String,
}

/// The health of the ring and the state of one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct StatusDocument {
    /// The health of the ring.
    #[serde(default)]
    #[schema(required)]
    pub summary: HealthSummaryDocument,
    /// `replaying`, `ready`, `draining` or `failed`.
    pub state: String,
    /// The version of the binary.
    pub version: String,
    /// `open`, `full` if the disk is full, or `no_site` if the ring never had a site.
    pub ingest: String,
    /// The identity and resource usage of the node.
    pub node: NodeUsageDocument,
    /// Problems with incoming events.
    #[serde(default)]
    #[schema(required)]
    pub collecting: IngestProblemsDocument,
    /// The state of the archive.
    pub archive: ArchiveHealthDocument,
    /// The newest backup that was verified, or null if the ring has recorded none.
    #[serde(default)]
    #[schema(required)]
    pub last_backup: Option<LastBackupDocument>,
    /// Sites that are being backfilled after an upgrade.
    #[serde(default)]
    #[schema(required)]
    pub renewals: BackfillsDocument,
    /// The bundled lists of browsers, robots and sources.
    #[serde(default)]
    #[schema(required)]
    pub lists: Vec<BundledListDocument>,
    /// The node's replica of the metadata group.
    pub metadata: Option<MetadataReplicaDocument>,
    /// The state of the mirror, or null if none is configured.
    pub mirror: Option<MirrorDocument>,
    /// The node's replicas of partition groups.
    pub groups: Vec<LocalGroupDocument>,
}

/// A backup that was verified.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LastBackupDocument {
    /// The name of the backup.
    pub name: String,
    /// Its location.
    pub to: String,
    /// The time since it began.
    pub age_seconds: u64,
}

/// The health of the ring.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct HealthSummaryDocument {
    /// `well`, `settling` (wait before stopping a node), `at_risk` (action is needed) or `stopped` (events are
    /// refused or delayed).
    pub condition: String,
    /// The exit code of `ringtail status`: 0, 10, 11 or 12, in the order of the conditions.
    pub exit_code: u8,
    /// The worst finding, as a sentence with advice.
    pub text: String,
    /// The other findings, as sentences.
    pub also: Vec<String>,
    /// The data behind each sentence. Newer nodes may report other kinds.
    #[serde(default, deserialize_with = "known_findings")]
    pub findings: Vec<HealthFindingDocument>,
}

/// Reads the findings, and skips the kinds that only newer nodes know.
fn known_findings<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<HealthFindingDocument>, D::Error> {
    let findings = Vec::<serde_json::Value>::deserialize(deserializer)?;
    Ok(findings
        .into_iter()
        .flat_map(serde_json::from_value)
        .collect())
}

/// One finding about the ring.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum HealthFindingDocument {
    /// Nothing is wrong.
    Well {
        /// The number of nodes.
        nodes: usize,
        /// The number of replicas of each group.
        replicas: usize,
    },
    /// Some nodes do not respond.
    Silent {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// The number of nodes.
        nodes_all: usize,
        /// The number of groups without a quorum.
        groups_stopped: usize,
        /// The number of groups.
        groups_all: usize,
        /// Whether the ring would survive the loss of one more node.
        can_spare_one: bool,
    },
    /// Some disks are full.
    DiskFull {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// Whether events are refused because no other node can take them.
        is_refused: bool,
    },
    /// Some groups have too few replicas.
    FewReplicas {
        /// The number of those groups.
        groups: usize,
        /// The number of groups.
        groups_all: usize,
    },
    /// Some groups are moving or electing a leader.
    Unsettled {
        /// The number of those groups.
        groups: usize,
    },
    /// Acknowledged events wait in spools and are not counted yet.
    Spooled {
        /// The ids of the nodes with such events.
        nodes: Vec<u64>,
        /// The number of spool files.
        files: u64,
    },
    /// Replicas are incomplete until some nodes have copied archive files.
    ArchiveCopying {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// The number of files.
        files: u64,
    },
    /// Some nodes need archive files that no node has.
    ArchiveLost {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// The number of files.
        files: u64,
    },
    /// The stores of some nodes have damaged rows. In a ring, a damaged partition is copied from its leader.
    StoreDamaged {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// The groups that are damaged on at least one of them.
        groups: Vec<u32>,
    },
    /// The logs of some nodes have a damaged segment, which is purged once its entries are archived.
    LogDamaged {
        /// The ids of those nodes.
        nodes: Vec<u64>,
    },
    /// Another node cannot connect to some nodes.
    Unreachable {
        /// The ids of those nodes.
        nodes: Vec<u64>,
    },
    /// The replicas of some groups differ, and no version has a majority.
    ReplicasDiffer {
        /// The ids of those groups.
        groups: Vec<u32>,
    },
    /// Some nodes cannot load or checkpoint sites, whose events wait in the log.
    SitesFail {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// The highest number of such sites on one node.
        sites: u64,
    },
    /// The time of some groups is more than 15 minutes ahead of this node's clock.
    TimeAhead {
        /// The ids of those groups.
        groups: Vec<u32>,
    },
    /// Scheduled backups are overdue.
    BackupLate {
        /// The number of hours without a good backup.
        hours: u64,
    },
    /// Losing one zone would stop some groups. Only a ring with several zones reports this, and the condition is not
    /// affected.
    ZoneRisk {
        /// The name of the zone.
        zone: String,
        /// The groups that have at least half of their voters in the zone.
        groups: Vec<u32>,
    },
    /// Some nodes cannot write to the mirror.
    MirrorFails {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// The number of nodes.
        nodes_all: usize,
        /// The error of the first node.
        reason: String,
    },
    /// Some nodes cannot write to the archive.
    ArchiveFails {
        /// The ids of those nodes.
        nodes: Vec<u64>,
        /// The number of nodes.
        nodes_all: usize,
        /// The error of the first node.
        reason: String,
    },
}

/// The identity and resource usage of a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct NodeUsageDocument {
    /// The id of the node.
    pub id: u64,
    /// The id of the ring.
    pub cluster: String,
    /// The commit from which the node's binary was built.
    #[serde(default)]
    #[schema(required)]
    pub commit: String,
    /// The number of sites.
    pub sites: usize,
    /// The number of keys.
    pub keys: usize,
    /// The size of the events that await a commit.
    pub bytes_in_flight: usize,
    /// The size of the log.
    pub log_bytes: u64,
    /// The size of the log entries that cannot be purged yet.
    pub kept_log_bytes: u64,
    /// The size of the checkpoint store.
    pub store_bytes: u64,
    /// Checkpoint bytes written per byte of log.
    pub write_amplification: Option<f64>,
}

/// Problems with incoming events since the node started.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct IngestProblemsDocument {
    /// Proxies that send `X-Forwarded-For` but are not in `trusted_proxies`.
    pub overlooked_proxies: Vec<String>,
    /// The number of events with an invalid field that was ignored, by field.
    pub left_out: BTreeMap<String, u64>,
    /// Dropped events that arrived too fast to be stored. Reprocessing cannot count them.
    pub drops_not_kept: u64,
}

/// The state of the archive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ArchiveHealthDocument {
    /// The location of the archive, or null if archiving is off.
    pub location: Option<String>,
    /// Whether the archive is reachable.
    pub is_reached: bool,
    /// Why archiving fails.
    pub failure: Option<String>,
}

/// The sites of groups led by this node that need a backfill.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct BackfillsDocument {
    /// The number of sites that are being rebuilt.
    pub building: usize,
    /// The number of sites that cannot be rebuilt.
    pub refused: usize,
    /// The number of sites that are queued.
    pub waiting: usize,
    /// Up to 100 of the sites.
    pub sites: Vec<SiteBackfillDocument>,
}

/// The backfill of one site.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct SiteBackfillDocument {
    /// The domain of the site.
    pub site: String,
    /// `building`, `refused` or `waiting`.
    pub state: String,
    /// The progress of the build, 0 to 1.
    pub progress: Option<f64>,
    /// Why the backfill waits or was refused.
    pub reason: Option<String>,
}

/// A data list that is compiled into the binary.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct BundledListDocument {
    /// The name of the list.
    pub list: String,
    /// The package from which it was taken.
    pub package: String,
    /// When the package was published.
    pub published: String,
    /// The version of the package.
    pub version: String,
}

/// A replica of the metadata group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MetadataReplicaDocument {
    /// The current term.
    pub term: u64,
    /// The node that leads the group.
    pub leader: Option<u64>,
    /// The last applied index.
    pub applied: Option<u64>,
    /// The last index that is durable in the checkpoint store.
    pub floor: Option<u64>,
    /// The last index that was removed from the log.
    pub purged: Option<u64>,
    /// The nodes that vote.
    pub voters: Vec<u64>,
}

/// The state of the mirror.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct MirrorDocument {
    /// The Cassandra or ScyllaDB servers.
    pub nodes: Vec<String>,
    /// The keyspace.
    pub keyspace: String,
    /// `connecting`, `up` or `paused`.
    pub state: String,
    /// Why mirroring fails.
    pub error: Option<String>,
    /// The progress of the groups that this node leads.
    pub groups: Vec<GroupMirrorDocument>,
}

/// The progress of mirroring one group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GroupMirrorDocument {
    /// The id of the group.
    pub group: u32,
    /// The last mirrored log index.
    pub through: u64,
    /// The number of log entries that are not mirrored.
    pub lag: u64,
    /// The number of sites that remain to be written.
    pub sites_left: usize,
    /// The number of sites that await their next checkpoint.
    #[serde(default)]
    pub sites_waiting: usize,
    /// Why mirroring the group fails.
    pub failure: Option<String>,
}

/// A replica of a partition group on this node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LocalGroupDocument {
    /// The id of the group.
    pub group: u32,
    /// The node that leads the group.
    pub leader: Option<u64>,
    /// Whether this node leads the group.
    pub is_leader: bool,
    /// The last applied index.
    pub applied: Option<u64>,
    /// The last index that is durable in the checkpoint store.
    pub floor: Option<u64>,
    /// The last index that was removed from the log.
    pub purged: Option<u64>,
    /// The leader timestamp of the last applied entry.
    pub stamp: ApiTime,
    /// The number of sites in memory.
    pub sites_active: usize,
    /// The number of sites with changes that are not checkpointed.
    pub sites_dirty: usize,
    /// The number of sites that fail to apply or checkpoint.
    pub sites_failing: usize,
    /// The age of the oldest change that is not checkpointed.
    pub dirty_age_ms: u64,
    /// The age of the oldest late event that is not merged.
    pub late_age_ms: u64,
    /// The number of events applied since the node started.
    pub events: u64,
    /// The number of checkpoints since the node started.
    pub checkpoints: u64,
    /// The number of entries that could not be applied and were skipped.
    pub poisoned_entries: u64,
    /// Checkpoint bytes written per byte of log.
    pub write_amplification: Option<f64>,
    /// Why the replica has stopped.
    pub failure: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_of_newer_nodes_are_skipped() {
        let sent = serde_json::json!([{"kind": "newer"}, {"kind": "backup_late", "hours": 3}]);
        assert_eq!(
            known_findings(sent).unwrap(),
            [HealthFindingDocument::BackupLate { hours: 3 }]
        );
    }
}

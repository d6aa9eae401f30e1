//! The archive and backups.

use serde::{Deserialize, Serialize};

use crate::ApiTime;

/// The archive of the groups that a node hosts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ArchiveDocument {
    /// The location of the archive, or null if archiving is off.
    pub location: Option<String>,
    /// Whether the archive is reachable.
    pub is_reached: bool,
    /// Whether a split is under way, during which the files of two groups can hold the same rows.
    #[serde(default)]
    pub has_repeated_rows: bool,
    /// The archive of each group.
    pub groups: Vec<GroupArchiveDocument>,
}

/// The archive of one group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GroupArchiveDocument {
    /// The id of the group.
    pub group: u32,
    /// The last archived log index.
    pub sealed: Option<u64>,
    /// The last checkpointed log index.
    pub settled: Option<u64>,
    /// The first log index with events that are not archived.
    pub unsealed: Option<u64>,
    /// The Parquet files.
    pub objects: Vec<ArchiveObjectDocument>,
}

/// One Parquet file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ArchiveObjectDocument {
    /// The path below the location of the archive.
    pub path: String,
    /// The table to which the file belongs.
    pub table: Option<String>,
    /// The number of rows.
    pub rows: u64,
    /// The size of the file.
    pub bytes: u64,
    /// The first log index that it covers.
    pub first_index: u64,
    /// The last log index that it covers.
    pub last_index: u64,
    /// The time of the earliest row.
    pub from: ApiTime,
    /// The time of the latest row.
    pub to: ApiTime,
}

/// The work that one archiving run did.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ArchiveRunDocument {
    /// The number of archived log ranges.
    pub seals: usize,
    /// The number of steps that archived visits.
    pub visits: usize,
    /// The number of steps that copied files from other nodes.
    pub copies: usize,
    /// The number of merges of small files.
    pub merges: usize,
    /// The number of failed steps.
    pub failures: usize,
}

/// The result of verifying the archive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ArchiveCheckDocument {
    /// The number of damaged or missing files.
    pub wrong: usize,
    /// The result for each file.
    pub objects: Vec<ObjectCheckDocument>,
}

/// The result of verifying one file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct ObjectCheckDocument {
    /// The file.
    #[serde(flatten)]
    pub object: ArchiveObjectDocument,
    /// The problem, or null if the file is intact.
    pub error: Option<String>,
    /// Whether the file will be fetched again from another node.
    pub is_replaced: bool,
}

/// A backup to start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewBackup {
    /// The destination: `s3://BUCKET/PREFIX`, or a `file:///DIRECTORY` that all nodes share.
    pub to: String,
}

/// The last backup that was requested from this node since it started.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct LatestBackup {
    /// The backup, or null if there is none.
    pub backup: Option<BackupDocument>,
}

/// The state of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum BackupPhase {
    /// The backup is in progress.
    Running,
    /// The backup is complete.
    Finished,
    /// The backup failed.
    Failed,
}

/// The progress of a backup.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct BackupDocument {
    /// The name of the backup.
    pub name: String,
    /// The destination.
    pub to: String,
    /// The state.
    pub state: BackupPhase,
    /// Why the backup failed.
    pub error: Option<String>,
    /// Warnings about missing data. While a group has no majority, a backup contains only the local replicas.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// When the backup started.
    pub began: ApiTime,
    /// When the backup was completed.
    pub finished: Option<ApiTime>,
    /// The number of groups to back up.
    pub groups_wanted: usize,
    /// The number of parts so far.
    pub parts: u64,
    /// The size of those parts.
    pub bytes: u64,
    /// The number of parts that no earlier backup had stored.
    pub new_parts: u64,
    /// The size of the new parts.
    pub new_bytes: u64,
    /// The groups that are complete.
    pub groups: Vec<GroupBackupDocument>,
}

/// The backup of one group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct GroupBackupDocument {
    /// The id of the group.
    pub group: u32,
    /// The last log index that the backup contains.
    pub index: u64,
    /// The time of that log entry.
    pub as_of: ApiTime,
    /// The number of parts.
    pub parts: u64,
    /// The size of the parts.
    pub bytes: u64,
}

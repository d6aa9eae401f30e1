//! The partitions of one node, which apply log entries to sites, checkpoint the sites and serve their state to queries.
//!
//! Pipeline stages: *aggregate* and *checkpoint*. Raft delivers committed entries, and each site's slice goes to the
//! site's actor, which returns the verdicts. Background maintenance writes dirty sites to the store and then advances
//! the group's durable index.
//!
//! This crate does not interpret events ([`SiteMachine`] does) and does not depend on the metadata. Applying an entry
//! reads no clock: every input that affects the result is in the entry.
//!
//! Modules, from the bottom up; each imports only from those before it:
//!
//! | Module | Contents |
//! |---|---|
//! | `rows` | the group's stored rows and their encodings |
//! | `state` | in-memory state |
//! | `site` | one actor for each site |
//! | `partition` | one partition: its state, its actors and its locks |
//! | `snapshot`, `apply`, `checkpoint` | Raft snapshots, applying entries, background maintenance |
//! | `replica`, `partitions` | a partition with its Raft group; all partitions of the node |
//! | `history`, `scrub` | the interfaces for the archive, the mirror, backups, reprocessing and the scrub |
//!
//! Guarantees:
//! - An entry counts as applied only after all of its sites have responded. A site applies each entry once.
//! - The durable index on disk never covers an entry that is missing from the rows on disk.
//! - A replica installs a peer's snapshot atomically or stays unchanged. An uninitialized replica serves no queries.
//! - An entry that one site cannot apply is skipped for that site on every replica. No other data is lost.
//! - The entries of a site that cannot be loaded wait in the log, and the other sites continue.

mod apply;
mod checkpoint;
mod error;
mod history;
mod log_source;
mod machine;
mod options;
mod partition;
mod partitions;
mod replica;
mod replica_set;
mod rows;
mod scrub;
mod site;
mod site_hashes;
mod snapshot;
mod spawner;
mod split;
mod state;
mod status;
#[cfg(test)]
mod tests;
mod time_reset;
mod usage;

pub use checkpoint::maintenance::MaintenanceReport;
pub use error::{PartitionError, SiteError};
pub use history::{
    ArchiveBatchLimits, ArchiveState, UnarchivedBatch,
    archive_objects::{ArchiveManifest, ArchivedEntries},
    generation_build::GenerationBuild,
    log_range::{LogRange, LoggedEntry},
    mirror::MirrorRoundInput,
    rebuilt_partition::{RebuiltPartition, RebuiltSite},
    replay_slice::ReplaySlice,
    site_generations::{PendingBuild, SiteGenerations},
    snapshot_view::{
        GroupSnapshotView, row_for_new_ring, rows_without_history, rules_of_generations,
    },
    stored_partition::StoredPartition,
    visits::{PendingVisits, SiteHour, hours_changed_since},
};
pub use log_source::{DurableIndexSink, LogSource, SharedLog};
pub use machine::{
    ApplyAt, DirtyState, ReplicaHash, SiteChange, SiteMachine, SiteMachineError, SiteMachineState,
    SiteMemory,
};
pub use options::PartitionOptions;
pub use partitions::Partitions;
pub use rows::ownership::Ownership;
pub use rows::{
    change_record::{ChangeRecord, SliceVerdicts},
    manifest::{ArchiveStart, RemovalProgressMap},
};
pub use scrub::PartitionCopy;
pub use site::{
    entry::ArchivableEntry,
    site_actor::{CheckpointSummary, ViewAt},
};
pub use site_hashes::SiteHashes;
pub use spawner::{ArbiterSpawner, LocalSpawner, Spawner, StartActor};
pub use split::{
    PartitionLayout,
    child_copy::{ChildCopy, inherit_rows},
    fence::SplitFence,
};
pub use state::folder_changes::{ChangedFolders, ManifestRevision, folder_of};
pub use state::{context::PartitionDeps, memory_budget::MemoryBudget};
pub use status::PartitionStatus;

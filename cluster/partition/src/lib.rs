//! The partitions of one node: what their logs say is applied to sites, checkpointed, and shown to queries.
//!
//! Place in the flow: *aggregate* and *checkpoint*. Committed entries come from Raft, each site's slice goes to the
//! site's actor, verdicts go back; duties write dirty sites to the store and raise the group's floor behind them.
//!
//! It deliberately knows nothing of what an event means ([`SiteMachine`] does), nothing of metadata, and reads no clock
//! to apply: whatever alters apply comes in the entry.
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
//! | `history` | the interface for the archive, the mirror, backups and reprocessing |
//!
//! Promises:
//! - An entry counts as applied only after every site in it has answered; a site takes each entry once.
//! - A floor on disk never claims an entry that the rows on disk do not hold.
//! - A replica that gets a peer's rows takes all of them over at once or stays what it was; one that has nothing yet
//!   answers nothing.
//! - An entry that one site cannot apply is skipped for that site, alike on every replica; nothing else is lost.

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
mod site;
mod site_hashes;
mod snapshot;
mod spawner;
mod state;
mod status;
#[cfg(test)]
mod tests;

pub use checkpoint::maintenance::MaintenanceReport;
pub use error::{PartitionError, SiteError};
pub use history::{
    ArchiveBatchLimits, ArchiveState, UnarchivedBatch,
    archive_objects::{ArchiveManifest, ArchivedEntries},
    generation_build::GenerationBuild,
    log_range::{LogRange, LoggedEntry},
    mirror::MirrorRoundInput,
    replay_slice::ReplaySlice,
    site_generations::{PendingBuild, SiteGenerations},
    snapshot_view::{
        GroupSnapshotView, row_for_new_ring, rows_without_history, rules_of_generations,
    },
    visits::{PendingVisits, SiteHour, hours_changed_since},
};
pub use log_source::{DurableIndexSink, LogSource, SharedLog};
pub use machine::{
    ApplyAt, DirtyState, SiteChange, SiteMachine, SiteMachineError, SiteMachineState,
};
pub use options::PartitionOptions;
pub use partitions::Partitions;
pub use rows::{
    change_record::{ChangeRecord, SliceVerdicts},
    manifest::{ArchiveStart, RemovalProgressMap},
};
pub use site::{
    entry::ArchivableEntry,
    site_actor::{CheckpointSummary, ViewAt},
};
pub use site_hashes::SiteHashes;
pub use spawner::{ArbiterSpawner, LocalSpawner, Spawner, StartActor};
pub use state::context::PartitionDeps;
pub use status::PartitionStatus;

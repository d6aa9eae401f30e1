//! Archives each group's log, copies the archived objects to the nodes that need them, and builds new generations from
//! them.
//!
//! This crate implements the *archive* stage. Once all sites of a group are checkpointed beyond an entry, the leader's
//! [`Archiver`] writes the entries up to that point as objects and proposes an archive change that lists them. Every
//! replica applies this change before it purges its log. If each node has its own archive, the other replicas first
//! fetch the objects from a peer. When a new generation of a site begins, every replica builds it independently from
//! the archive and the log, because the same entries and rules produce the same state. The archiver also moves old rows of the
//! store to sealed files; see [`Sealing`].
//!
//! The crate deliberately does not interpret events and does not decide when history is reprocessed.
//!
//! Guarantees:
//! - Every entry that is purged from the log can be read from the archive, including by this node.
//! - An archive change that loses a race, or whose leader crashes while making it, leaves only unreferenced objects
//!   behind.

mod archiver;
mod backlog;
mod builder;
mod desired_generations;
mod division;
mod encode;
mod error;
mod event_stream;
mod fetch;
mod free_space;
mod gc;
mod generation_reconciler;
mod group_state;
mod lost;
mod merge;
mod objects;
mod options;
mod own_thread;
mod proposal;
mod purge;
mod rebuild;
mod removal_plan;
mod removals;
mod repair;
mod replay_batch;
mod sealing;
mod site_history;
mod unreadable;
mod visits;

pub use archiver::{ArchiveRound, Archiver, ForcedWork};
pub use backlog::ArchiveBacklog;
pub use builder::{BuildProgress, GenerationBuilder};
pub use desired_generations::{DesiredGeneration, DesiredGenerations, DesiredSiteState};
pub use error::HistoryError;
pub use event_stream::{EventPosition, EventStream, StreamItem, StreamSlice, StreamSource};
pub use free_space::FreeSpaceGuard;
pub use generation_reconciler::GenerationReconciler;
pub use objects::{ObjectPeers, ObjectsService, PeerObjects};
pub use options::HistoryOptions;
pub use rebuild::PartitionRebuild;
pub use removals::{Removal, RemovalSource, RemovedRows};
pub use sealing::{SealedFilesService, Sealing, SealingPolicy};
pub use site_history::{SiteHistory, SiteReplay};

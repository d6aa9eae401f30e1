//! The archive, which permanently stores every event of a group in Parquet files in an object store.
//!
//! Pipeline stage: a group's leader *archives* a range of its log. [`ArchiveBuilder`] turns the entries into at most
//! one object per table, [`Archive::put`] stores the objects, and a log entry (`ArchiveChange`) records their paths and
//! hashes. Only then are the objects read and the log range allowed to be purged. [`Replay`] returns the archived
//! entries unchanged and in log order. [`merge()`] and [`rewrite`] build new objects from old ones, and [`MergePlan`]
//! selects the objects to merge. [`may_contain`] and [`contains_row`] test whether an object has certain rows, and
//! [`verify`] checks an object against the manifest. [`Archive::scan`] reads columns for a query engine.
//!
//! | table     | one row per                                     | sorted by                                    |
//! |-----------|-------------------------------------------------|----------------------------------------------|
//! | `events`  | stored event, with its verdict                  | site, time, log index, slice, index in slice |
//! | `visits`  | visit and hour; the highest log index wins      | site, hour, log index                        |
//! | `changes` | site command, or slice that needs its own row   | site, leader timestamp, log index, slice     |
//!
//! Backups of a ring are stored in object stores too; see [`BackupStore`]. The manifest also lists sealed files, which
//! [`SealedReader`] reads.
//!
//! This crate does not depend on Raft, actors, the manifest's storage or the rules for applying events. It is the only
//! crate that uses Parquet and the object store directly.

mod archive;
mod background_read;
mod backups;
mod builder;
mod change;
mod checked_ranges;
mod cluster_file;
mod credentials;
mod error;
mod event;
mod footer;
mod health;
mod intern;
mod layout;
mod loaded_events;
mod local_files;
mod location;
mod merge;
mod merge_plan;
mod object_path;
mod object_reader;
mod object_writer;
mod orphans;
mod pruning;
mod replay;
mod retry;
mod rewrite;
mod scan;
mod sealed;
mod selection;
mod subject_index;
mod table;
mod unreadable;
mod upload;
mod verify;
mod visit;

/// Re-exported for callers that provide their own store.
pub use object_store;

pub use archive::{Archive, ArchiveOptions, ListedObject};
pub use backups::{
    BackedUpObject, BackupLease, BackupManifest, BackupPart, BackupPosition, BackupStore,
    DeletedParts, GroupBackup, PartListing, VerifiedBackup,
};
pub use builder::{ArchiveBuilder, EntryHead};
pub use error::ArchiveError;
pub use footer::may_contain;
pub use location::{StoreCredentials, StoreLocation};
pub use merge::merge;
pub use merge_plan::{MergeOptions, MergePlan, PlannedMerge};
pub use object_path::{ObjectPath, group_and_term, received_date};
pub use object_writer::BuiltObject;
pub use orphans::OrphanPlan;
pub use replay::{EventSlice, Replay, ReplayItem, ReplayStep};
pub use rewrite::{
    RewriteOutcome, RowView, contains_row, for_each_event, for_each_row, rewrite, rewrite_for,
};
pub use scan::{RowGroup, event_rows};
pub use sealed::{SealedPath, SealedReader};
pub use selection::ArchiveSelection;
pub use subject_index::IndexKey;
pub use table::{FORMAT, TableKind};
pub use unreadable::UnreadableObjects;
pub use verify::{VerifiedObject, verify};
pub use visit::{VisitRow, visit_rows};

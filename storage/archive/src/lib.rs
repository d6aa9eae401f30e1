//! The archive: every event of a group, for ever, in Parquet files in an object store.
//!
//! Place in the flow: a group's leader *seals* a range of its log. [`SealBuilder`] turns the entries into at most one
//! object for each table, [`Archive::put`] stores them, and a log entry (`ArchiveChange`) names them with their hashes:
//! only then they are read, and only then the log behind them may go. What was sealed comes back by [`Replay`], entry by
//! entry in the order of the log, exactly as it went in; [`merge()`] and [`rewrite`] make new objects out of old ones,
//! [`MergePlan`] says which, [`may_hold`] and [`finds`] tell whether an object has rows of a kind, and [`verify`] looks
//! whether it is what the manifest says. [`Archive::scan`] reads columns for a query engine.
//!
//! | table     | a row is                                       | sorted by                                   |
//! |-----------|------------------------------------------------|---------------------------------------------|
//! | `events`  | a stored event with the verdict of apply       | site, time, log index, slice, place in it   |
//! | `visits`  | a visit's part in one hour; highest index wins | site, hour, log index                       |
//! | `changes` | a site's command, or a slice that needs a row  | site, stamp, log index, slice               |
//!
//! Backups of a ring lie in such places, too: [`BackupPlace`].
//!
//! What it deliberately does not know: Raft, actors, where the manifest is kept, and the rules by which apply decides.
//! It is the only crate that names Parquet and the object store.

mod archive;
mod backups;
mod change;
mod cluster_file;
mod contact;
mod credentials;
mod error;
mod event;
mod glance;
mod intern;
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
mod reading;
mod replay;
mod retry;
mod rewrite;
mod scan;
mod seal;
mod selection;
mod table;
mod upload;
mod verify;
mod visit;

/// For those who bring a store of their own.
pub use object_store;

pub use archive::{Archive, ArchiveOptions, ListedObject};
pub use backups::{
    BackupPlace, BackupPosition, Catalogue, Deleted, GroupBackup, Lease, Listing, Part,
    StoredObject, VerifiedBackup,
};
pub use error::ArchiveError;
pub use glance::may_hold;
pub use location::{Keys, Location};
pub use merge::merge;
pub use merge_plan::{Merge, MergeOptions, MergePlan};
pub use object_path::{ObjectPath, received_date};
pub use object_writer::BuiltObject;
pub use orphans::OrphanPlan;
pub use replay::{EventSlice, Replay, ReplayItem, ReplayStep};
pub use rewrite::{Rewritten, RowView, finds, rewrite};
pub use scan::{RowGroup, event_rows};
pub use seal::{EntryHead, SealBuilder};
pub use selection::Selection;
pub use table::{FORMAT, Table};
pub use verify::{Verified, verify};
pub use visit::{VisitRow, visit_rows};

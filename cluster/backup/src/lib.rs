//! Backs up a ring and restores the backup as a new ring.
//!
//! This crate is outside the event flow. A group's leader takes a consistent snapshot at one log entry
//! ([`GroupSnapshotView`](ringtail_partition::GroupSnapshotView)), and an [`Uploader`] stores the rows, the log and the
//! archived objects as content-addressed parts. A [`BackupRestorer`] turns these parts into the store, log and archive
//! of a single-node ring. When that node starts, it applies the log to the rows as it does after any restart, which
//! leaves every site exactly at the entry recorded in the backup.
//!
//! A ring that has lost its majority is recovered in the same form from its surviving nodes ([`SurvivingMetadata`],
//! [`SurvivingPartition`]).
//!
//! The crate deliberately does not know which node backs up which group, where backups are stored, or who is authorized
//! to request them.

mod error;
mod log_record;
mod part_format;
mod progress;
mod recovery;
mod restorer;
mod uploader;

pub use error::BackupError;
pub use progress::{UploadProgress, UploadTotals};
pub use recovery::{
    OldArchives, RecoveryTarget, SurvivingMetadata, SurvivingNode, SurvivingPartition,
    SurvivingReplica,
};
pub use restorer::BackupRestorer;
pub use uploader::{KnownParts, SURVIVOR_SUFFIX, Uploader};

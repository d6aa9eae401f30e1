//! Snapshot transfer to a replica that has fallen behind the log.
//!
//! The sender streams the durable rows of its state machine. The receiver first writes them to a staging file and
//! verifies them; only a complete snapshot replaces the state machine's rows. An interrupted transfer therefore changes
//! nothing, and after a crash during installation the file is installed again at the next start.
//!
//! Interrupted transfers resume: the receiver reports the hashes of the parts that it has, and the sender sends only
//! the hash of each unchanged part. Rows that changed in the meantime produce different parts. Rows that the receiver
//! has prefetched from another source are skipped in the same way, row by row.

mod data;
mod log_alignment;
mod part;
mod prefetch;
mod receive;
mod send;
mod splitter;
mod staged_file;
mod staging;

pub(crate) use data::SnapshotData;
pub(crate) use log_alignment::{align_log_with_rows, align_log_with_snapshot, purge_durably};
pub use part::{SNAPSHOT_PART_BYTES_MAX, SnapshotPart, SnapshotSink, SnapshotSource};
pub use prefetch::SnapshotPrefetch;
pub(crate) use receive::receive_snapshot;
pub(crate) use send::send_snapshot;
pub(crate) use staged_file::StagedFile;
pub(crate) use staging::HeldParts;
pub use staging::SnapshotStaging;

#[cfg(test)]
mod resume_tests;

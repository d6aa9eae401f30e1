//! The durable log of a node: one sequence of segments, shared by all Raft groups.
//!
//! Pipeline stage: *replicate*. `ringtail-raft` appends entries here and responds to its callers once they are durable.
//! One write and one sync serve all waiting groups. Purged segments are deleted, or moved to `kept/` if they are not
//! archived.
//!
//! Guarantees:
//! - A callback with `Ok` means that the data is synced to disk. Every callback is called exactly once, even if the
//!   disk fails.
//! - After a failed write or sync the log rejects all writes ([`SegmentLog::failed`]), because the state of the disk is
//!   unknown. A full disk is not a failure: writes wait until there is space ([`SegmentLog::is_full`]).
//! - Opening either recovers every entry whose callback got `Ok`, or fails. It truncates a tail only if neither a later
//!   record nor the file `end` proves that the tail was once durable.
//! - A purge is durable before the first segment is moved.
//!
//! This crate does not interpret entries, authorize writers, implement consensus or lock the directory (the server
//! holds the lock).

mod active_segment;
mod disk;
mod driver;
mod durable_end;
mod error;
mod failure;
mod fault_disk;
mod group_head;
mod group_log;
mod group_state;
mod local_disk;
mod options;
mod position;
mod queue;
mod record;
mod recovery;
mod replacement;
mod scrub;
mod segment;
mod segment_log;
mod segments;
mod writer;

pub use disk::{Disk, DiskFile};
pub use driver::LogDriver;
pub use durable_end::has_recorded_end;
pub use error::LogError;
pub use fault_disk::FaultDisk;
pub use group_log::GroupLog;
pub use local_disk::LocalDisk;
pub use options::LogOptions;
pub use position::{GroupLogEntry, Position, Vote};
pub use queue::OnDurable;
pub use recovery::{RecoveryReport, TornTail};
pub use replacement::{Promises, replace_log};
pub use segment::SegmentId;
pub use segment_log::SegmentLog;

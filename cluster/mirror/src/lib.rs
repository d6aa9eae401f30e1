//! Mirrors the checkpointed rows of sites to ScyllaDB or Cassandra. Each group's leader writes them asynchronously,
//! behind the log.
//!
//! This crate belongs to the *checkpoint* stage. Each checkpoint writes a change record that lists the rows it changed.
//! The leader's [`MirrorJob`] reads the current values of these rows and writes them to the mirror. It then reports the
//! mirror's progress to the group, so that all replicas can remove their change records. A [`MirrorRestorer`] creates
//! the store of a new ring's first node from the mirror.
//!
//! The crate deliberately does not interpret rows, and no other stage waits for it. While the servers are unavailable,
//! the only effect is that change records accumulate on disk.
//!
//! Guarantees:
//! - Delayed writes from an earlier leader never overwrite data from a later leader.
//! - A change record is removed only after the rows it lists are in the mirror.

mod change_records;
mod error;
mod group_state;
mod job;
mod leader_state;
mod mirrored_rows;
mod options;
mod progress;
mod restorer;
mod ring_mirror;
mod round;
mod site_rows;
mod site_task;

pub use error::{MirrorRestoreError, MirroringError};
pub use job::MirrorJob;
pub use mirrored_rows::MirroredRows;
pub use options::MirrorJobOptions;
pub use progress::GroupMirrorProgress;
pub use restorer::{MirrorRestorer, RestoredGroup};
pub use ring_mirror::RingMirror;

//! Raft groups on top of the node's shared log. This is the only crate that depends on openraft.
//!
//! Pipeline stage: *replicate*. A command is submitted with [`Group::propose`], appended to `ringtail-log`, and
//! committed once a quorum has it on disk. It is then applied to the group's state machine ([`Machine`]), in the same
//! order on every replica.
//!
//! Guarantees:
//! - A committed proposal is on disk at a quorum. A failed proposal reports whether it may still commit
//!   ([`RaftError::may_commit`]).
//! - A state machine sees every committed entry after its durable index exactly once and in order, even across
//!   restarts.
//! - The log is purged only up to an index that the state machine has declared durable. A leader keeps more for
//!   members that lag; see [`TailLimits`].
//! - Leaders are never restored without an election; see `options`.
//!
//! This crate does not interpret commands, choose group members or resolve node addresses. The caller provides a
//! channel to each node.

mod applied_state;
mod candidacy;
mod channel;
mod convert;
mod entry_traces;
mod error;
mod failure;
mod group;
mod heartbeat;
mod leader_liveness;
mod leadership;
mod log_store;
mod log_tail;
mod machine;
mod machine_adapter;
mod membership;
mod options;
mod proposal;
mod purge;
mod raft_node;
mod read_entries;
mod replay_progress;
mod responder;
mod restored_log;
mod runtime;
mod snapshot;
#[cfg(test)]
mod store_suite;
mod transport;
mod types;

pub use error::RaftError;
pub use group::{Group, GroupMetrics};
pub use leadership::{Leadership, LeadershipWatch};
pub use log_tail::TailLimits;
pub use machine::{CommittedEntry, DurableIndex, EntryBody, LogPosition, Machine, MachineError};
pub use membership::Members;
pub use options::RaftOptions;
pub use proposal::{AppliedCommand, Proposal};
pub use raft_node::{PeerTransport, RaftNode};
pub use read_entries::read_entries;
pub use restored_log::{RestoredLog, sole_membership};
pub use runtime::seed_timeouts_on_this_thread;
pub use snapshot::{
    SNAPSHOT_PART_BYTES_MAX, SnapshotPart, SnapshotPrefetch, SnapshotSink, SnapshotSource,
    SnapshotStaging,
};
pub use transport::{Channels, no_channels};

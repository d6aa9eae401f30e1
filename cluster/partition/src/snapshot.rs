//! Sending and receiving Raft snapshots of a partition.

pub(crate) mod snapshot_row;
pub(crate) mod snapshot_sink;
pub(crate) mod snapshot_source;
pub(crate) mod snapshots;

//! The [`Metadata`](crate::Metadata) handle, its operations, and the forwarding of commands to the leader.

pub(crate) mod change_cluster_records;
mod change_quota;
pub(crate) mod consensus;
pub(crate) mod leader_link;
pub(crate) mod leader_request;
mod load_rates;
pub(crate) mod membership;
pub(crate) mod metadata;
pub(crate) mod new_ring;
pub(crate) mod record_changes;
pub(crate) mod recovered_ring;
mod repair;
pub(crate) mod restored_generations;
pub(crate) mod ring_link;

//! The transport between a node's groups and their replicas on other nodes.
//!
//! All groups share one connection to each node. One stream on it carries the appends of all groups and another their
//! heartbeats, so that a large append never delays a heartbeat. Votes and leadership transfers are separate calls. The
//! memory buffered for a slow node is bounded, and an unresponsive node delays only the appends sent to it.

mod connection;
mod failure_detector;
mod inbound;
mod links;
mod pipe;
mod service;
mod wire;

use std::sync::Arc;

use ringtail_proto::NodeId;
use tonic::transport::Channel;

pub(crate) use connection::{HasQuorum, Network};
pub(crate) use failure_detector::run as detect_failures;
pub(crate) use links::Links;
pub(crate) use service::RaftService;
pub(crate) use wire::{MESSAGE_BYTES_MAX, from_log_id, from_vote, to_log_id, to_vote};

/// A function that returns the channel to a node, if the node is known. The channel handles connecting and
/// reconnecting.
pub type Channels = Arc<dyn Fn(NodeId) -> Option<Channel> + Send + Sync>;

/// Returns the channels of a single-node ring, which has no peers.
#[must_use]
pub fn no_channels() -> Channels {
    Arc::new(|_node| None)
}

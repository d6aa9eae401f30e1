//! The traits for communication with other nodes, and their gRPC implementation.

mod forward_stream;
mod peer;
mod tonic_link;

use bytes::Bytes;
use futures::{
    FutureExt as _,
    future::{BoxFuture, ready},
};
use ringtail_proto::{GroupId, NodeId};

use crate::{Proposed, RouteError};

pub use ringtail_raft::Channels;
pub use tonic_link::{NodeZones, PeerNodes, TonicLink};

/// Forwards entries to the node that leads their group.
pub trait LeaderLink: Send + Sync + 'static {
    /// Waits for capacity and sends an entry without its leader timestamp. Entries of one group arrive in call order
    /// unless one is lost.
    ///
    /// An error means that nothing was written. Dropping the result stops waiting for the entry.
    fn forward(
        &self,
        leader: NodeId,
        group: GroupId,
        entry: Bytes,
    ) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>>;
}

/// Stores copies of spooled events on other nodes.
pub trait SpoolLink: Send + Sync + 'static {
    /// Returns the nodes that can store a copy.
    fn peers(&self) -> Vec<NodeId>;

    /// Returns true if a peer is known to be in another failure zone than this node.
    fn is_in_other_zone(&self, _peer: NodeId) -> bool {
        false
    }

    /// Stores a copy of one of this node's spool files on `holder`. The copy is on disk when the future completes.
    fn store_copy(
        &self,
        holder: NodeId,
        file: u64,
        content: Bytes,
    ) -> BoxFuture<'static, Result<(), LinkError>>;

    /// Notifies `holder` that the events of these files are in their logs, so that it deletes its copies.
    fn drop_copies(
        &self,
        holder: NodeId,
        files: Vec<u64>,
    ) -> BoxFuture<'static, Result<(), LinkError>>;

    /// Requests the states of these files from their owner.
    fn file_states(
        &self,
        owner: NodeId,
        files: Vec<u64>,
    ) -> BoxFuture<'static, Result<SpoolFileStates, LinkError>>;
}

/// The states that an owner reports for files of which another node has copies. Files in neither list are still
/// pending.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SpoolFileStates {
    /// Files whose events are in their logs.
    pub done: Vec<u64>,
    /// Files that the owner has lost. The holder of the copies must forward them.
    pub lost: Vec<u64>,
}

/// Another node was unreachable or rejected the request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("node {peer}: {message}")]
pub struct LinkError {
    /// The node.
    pub peer: NodeId,
    /// The cause.
    pub message: String,
}

/// The link of a single node without peers.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoPeers;

impl LeaderLink for NoPeers {
    fn forward(
        &self,
        leader: NodeId,
        group: GroupId,
        _: Bytes,
    ) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        let message = format!("there is no connection to node {leader}");
        ready(Err(RouteError::Unavailable { group, message })).boxed()
    }
}

impl SpoolLink for NoPeers {
    fn peers(&self) -> Vec<NodeId> {
        Vec::new()
    }

    fn store_copy(
        &self,
        peer: NodeId,
        _: u64,
        _: Bytes,
    ) -> BoxFuture<'static, Result<(), LinkError>> {
        ready(Err(LinkError::no_peers(peer))).boxed()
    }

    fn drop_copies(&self, peer: NodeId, _: Vec<u64>) -> BoxFuture<'static, Result<(), LinkError>> {
        ready(Err(LinkError::no_peers(peer))).boxed()
    }

    fn file_states(
        &self,
        peer: NodeId,
        _: Vec<u64>,
    ) -> BoxFuture<'static, Result<SpoolFileStates, LinkError>> {
        ready(Err(LinkError::no_peers(peer))).boxed()
    }
}

impl LinkError {
    fn no_peers(peer: NodeId) -> Self {
        Self {
            peer,
            message: "this node has no peers".to_owned(),
        }
    }
}

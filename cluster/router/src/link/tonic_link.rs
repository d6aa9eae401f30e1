//! The link over gRPC.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{FutureExt as _, future::BoxFuture};
use hashbrown::HashMap;
use parking_lot::Mutex;
use ringtail_proto::{
    GroupId, NodeId,
    wire::peer::{
        AskSpooledRequest, DropSpooledRequest, KeepSpooledRequest, events_client::EventsClient,
    },
};
use ringtail_raft::Channels;
use ringtail_runtime::{Clock, trace::TraceParent};
use tokio::{runtime::Handle, time::timeout};
use tonic::{Status, transport::Channel};

use super::peer::Peer;
use crate::{
    LeaderLink, LinkError, Proposed, RouteError, RouterOptions, SpoolFileStates, SpoolLink,
};

/// A function that returns the other nodes of the ring.
pub type PeerNodes = Arc<dyn Fn() -> Vec<NodeId> + Send + Sync>;

/// A function that returns the failure zone of a node, or `None` if the node is unknown.
pub type NodeZones = Arc<dyn Fn(NodeId) -> Option<String> + Send + Sync>;

/// The timeout of requests about spool files.
const RESPONSE_MS_MAX: u64 = 5_000;

/// The link over gRPC: one stream of entries for each peer.
pub struct TonicLink {
    node: NodeId,
    options: RouterOptions,
    clock: Arc<dyn Clock>,
    channels: Channels,
    nodes: PeerNodes,
    zones: NodeZones,
    runtime: Handle,
    peers: Mutex<HashMap<NodeId, Arc<Peer>>>,
}

impl TonicLink {
    /// Creates the link of this node. Streams run on the caller's runtime.
    #[must_use]
    pub fn new(
        node: NodeId,
        options: RouterOptions,
        clock: Arc<dyn Clock>,
        channels: Channels,
        nodes: PeerNodes,
    ) -> Self {
        Self {
            node,
            options,
            clock,
            channels,
            nodes,
            zones: Arc::new(|_| None),
            runtime: Handle::current(),
            peers: Mutex::default(),
        }
    }

    /// Sets the zones of the nodes, so that copies of spool files go to another zone.
    #[must_use]
    pub fn with_zones(self, zones: NodeZones) -> Self {
        Self { zones, ..self }
    }

    fn peer(&self, node: NodeId) -> Arc<Peer> {
        let mut peers = self.peers.lock();
        let peer = peers.entry(node).or_insert_with(|| {
            let (clock, runtime) = (Arc::clone(&self.clock), self.runtime.clone());
            Arc::new(Peer::new(node, self.options, clock, runtime))
        });
        Arc::clone(peer)
    }

    /// Sends a request to a node, with a timeout.
    fn call<T: Send + 'static>(
        &self,
        node: NodeId,
        call: impl FnOnce(EventsClient<Channel>) -> BoxFuture<'static, Result<T, Status>>,
    ) -> BoxFuture<'static, Result<T, LinkError>> {
        let error = move |message: String| LinkError {
            peer: node,
            message,
        };
        let Some(channel) = (self.channels)(node) else {
            return async move { Err(error("not connected".to_owned())) }.boxed();
        };
        let calling = call(EventsClient::new(channel));
        async move {
            match timeout(Duration::from_millis(RESPONSE_MS_MAX), calling).await {
                Ok(Ok(response)) => Ok(response),
                Ok(Err(status)) => Err(error(status.to_string())),
                Err(_elapsed) => Err(error("the request timed out".to_owned())),
            }
        }
        .boxed()
    }
}

impl LeaderLink for TonicLink {
    fn forward(
        &self,
        leader: NodeId,
        group: GroupId,
        entry: Bytes,
    ) -> BoxFuture<'static, Result<Box<dyn Proposed>, RouteError>> {
        let channel = (self.channels)(leader);
        let traceparent = TraceParent::current().to_header();
        self.peer(leader)
            .forward(channel, group, entry, traceparent)
            .boxed()
    }
}

impl SpoolLink for TonicLink {
    fn peers(&self) -> Vec<NodeId> {
        let mut nodes = (self.nodes)();
        nodes.retain(|node| *node != self.node);
        nodes
    }

    fn is_in_other_zone(&self, peer: NodeId) -> bool {
        let zones = (self.zones)(self.node).zip((self.zones)(peer));
        zones.is_some_and(|(own, other)| own != other)
    }

    fn store_copy(
        &self,
        holder: NodeId,
        file: u64,
        content: Bytes,
    ) -> BoxFuture<'static, Result<(), LinkError>> {
        let owner = self.node.0;
        self.call(holder, move |mut client| {
            let request = KeepSpooledRequest {
                owner,
                file,
                content,
            };
            async move { client.keep_spooled(request).await.map(drop) }.boxed()
        })
    }

    fn drop_copies(
        &self,
        holder: NodeId,
        files: Vec<u64>,
    ) -> BoxFuture<'static, Result<(), LinkError>> {
        let owner = self.node.0;
        self.call(holder, move |mut client| {
            let request = DropSpooledRequest { owner, files };
            async move { client.drop_spooled(request).await.map(drop) }.boxed()
        })
    }

    fn file_states(
        &self,
        owner: NodeId,
        files: Vec<u64>,
    ) -> BoxFuture<'static, Result<SpoolFileStates, LinkError>> {
        self.call(owner, move |mut client| {
            let request = AskSpooledRequest { files };
            async move {
                let reply = client.ask_spooled(request).await?.into_inner();
                Ok(SpoolFileStates {
                    done: reply.done,
                    lost: reply.lost,
                })
            }
            .boxed()
        })
    }
}

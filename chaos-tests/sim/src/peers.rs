//! The peer connections of a simulated node: `ringtail-peers` without certificates, over the simulated network.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures::future::join_all;
use hyper_util::rt::TokioIo;
use parking_lot::{Mutex, RwLock};
use ringtail_metadata::{Metadata, reconcile::NodeHealthSource};
use ringtail_proto::{
    NodeId,
    wire::peer::{ReadIndexRequest, ring_client::RingClient},
};
use ringtail_raft::{Channels, RaftNode};
use tokio::time::{Instant, timeout};
use tonic::transport::{Channel, Endpoint, Uri};
use tower::service_fn;

use super::network::connect;

/// The same values as between real nodes.
const CONNECT_WAIT_MAX: Duration = Duration::from_secs(2);
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);
const KEEP_ALIVE_WAIT_MAX: Duration = Duration::from_secs(4);
const CALL_INTERVAL: Duration = Duration::from_secs(1);

/// The peer connections of one node. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct SimPeers {
    own: NodeId,
    peers: Arc<RwLock<BTreeMap<NodeId, SimPeer>>>,
}

struct SimPeer {
    address: Arc<Mutex<String>>,
    connected_since: Arc<Mutex<Option<Instant>>>,
    channel: Channel,
}

impl SimPeers {
    /// Creates an empty set of peers.
    pub(crate) fn new(own: NodeId) -> Self {
        Self {
            own,
            peers: Arc::default(),
        }
    }

    /// Sets the addresses of all nodes, and forgets nodes that are not listed.
    pub(crate) fn set_addresses(&self, addresses: &BTreeMap<NodeId, String>) {
        let mut peers = self.peers.write();
        peers.retain(|node, _| addresses.contains_key(node));
        for (node, address) in addresses.iter().filter(|(node, _)| **node != self.own) {
            match peers.get(node) {
                Some(peer) => peer.address.lock().clone_from(address),
                None => {
                    peers.insert(*node, SimPeer::new(address.clone()));
                }
            }
        }
    }

    /// Returns the lazily connected channel to a known node.
    pub(crate) fn channel(&self, node: NodeId) -> Option<Channel> {
        let peers = self.peers.read();
        peers.get(&node).map(|peer| peer.channel.clone())
    }

    /// Returns a closure that calls `channel`.
    pub(crate) fn channels(&self) -> Channels {
        let peers = self.clone();
        Arc::new(move |node| peers.channel(node))
    }

    /// Returns the known nodes.
    pub(crate) fn nodes(&self) -> BTreeSet<NodeId> {
        self.peers.read().keys().copied().collect()
    }

    fn connected_for(&self, node: NodeId) -> Option<Duration> {
        let peers = self.peers.read();
        let since = *peers.get(&node)?.connected_since.lock();
        since.map(|since| since.elapsed())
    }
}

impl SimPeer {
    fn new(address: String) -> Self {
        let address = Arc::new(Mutex::new(address));
        let connected_since = Arc::new(Mutex::new(None));
        let (target, connection_state) = (Arc::clone(&address), Arc::clone(&connected_since));
        let connector = service_fn(move |_: Uri| {
            let (target, connection_state) = (target.lock().clone(), Arc::clone(&connection_state));
            async move {
                let connected = timeout(CONNECT_WAIT_MAX, connect(&target)).await;
                let connected =
                    connected.unwrap_or_else(|_elapsed| Err(std::io::ErrorKind::TimedOut.into()));
                *connection_state.lock() = connected.is_ok().then(Instant::now);
                connected.map(TokioIo::new)
            }
        });
        let channel = Endpoint::from_static("http://node.ringtail")
            .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
            .keep_alive_timeout(KEEP_ALIVE_WAIT_MAX)
            .keep_alive_while_idle(true)
            .connect_with_connector_lazy(connector);
        Self {
            address,
            connected_since,
            channel,
        }
    }
}

impl NodeHealthSource for SimPeers {
    fn connected_for(&self, node: NodeId) -> Option<Duration> {
        if node == self.own {
            Some(Duration::MAX)
        } else {
            self.connected_for(node)
        }
    }
}

/// Keeps the peer addresses in sync with the metadata, and calls disconnected nodes to reconnect.
pub(crate) async fn follow_addresses(metadata: Metadata, peers: SimPeers, raft: Arc<RaftNode>) {
    let directory = metadata.view();
    let mut changes = metadata.changes();
    loop {
        changes.mark_unchanged();
        let known = directory.peer_addresses();
        peers.set_addresses(&known);
        raft.disconnect_nodes(|node| !known.contains_key(&node));
        let disconnected = peers.nodes().into_iter();
        let disconnected = disconnected.filter(|node| peers.connected_for(*node).is_none());
        let calls = join_all(disconnected.map(|node| call(&peers, node)));
        // A call that times out is repeated in the next round.
        let _ = timeout(CALL_INTERVAL, calls).await;
        // Wait for a change or the interval. A closed channel means that the node is stopping.
        let _ = timeout(CALL_INTERVAL, changes.changed()).await;
    }
}

async fn call(peers: &SimPeers, node: NodeId) {
    if let Some(channel) = peers.channel(node) {
        // Only the connection matters, not the response.
        drop(
            RingClient::new(channel)
                .read_index(ReadIndexRequest {})
                .await,
        );
    }
}

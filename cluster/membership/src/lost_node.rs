//! Replacement of a node that lost its disk and rejoins as a new node at the same address.
//!
//! The old node only loses its address. It keeps its votes until the reconciler has initialized the new node's
//! replicas.

use std::{
    collections::HashMap,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use parking_lot::Mutex;
use ringtail_metadata::{Actor, Metadata, NewNode, Node, NodeAddresses, NodeInfo, PlacementMap};
use ringtail_peers::Peers;
use ringtail_proto::{
    GroupId, NodeId,
    wire::peer::{VitalsRequest, look_client::LookClient},
};
use tokio::{net::lookup_host, time::timeout};
use tonic::Status;

/// How long the old node must be unresponsive. A node that has moved announces its address within a second of starting.
const UNRESPONSIVE_MIN: Duration = Duration::from_secs(5);
/// The maximum gap between probes. After a longer gap the old node's state is unknown, so the timer restarts. A joining
/// node retries more often than this.
const PROBE_GAP_MAX: Duration = Duration::from_secs(8);
/// The time limit of a name lookup. Together with a probe, it stays below `PROBE_GAP_MAX`.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit of a probe.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Decides whether a new node may take over the address of an existing one.
pub(super) struct AddressTakeover {
    own: NodeId,
    metadata: Metadata,
    peers: Peers,
    /// The times of the first and the latest failed probe of each node.
    unresponsive: Mutex<HashMap<NodeId, (Duration, Duration)>>,
}

impl AddressTakeover {
    pub(super) fn new(own: NodeId, metadata: Metadata, peers: Peers) -> Self {
        Self {
            own,
            metadata,
            peers,
            unresponsive: Mutex::default(),
        }
    }

    /// Releases the old node's address once that node has stopped responding. The joining node's token must already be
    /// verified.
    pub(super) async fn release_address(
        &self,
        old: NodeId,
        joiner: &NewNode,
        from: IpAddr,
        now: Duration,
    ) -> Result<(), Status> {
        let address = &joiner.node_info.addresses.peer;
        if !resolves_to(address, from).await {
            let message = format!(
                "peer address {address} belongs to node {old}, but this request comes from {from}; join from \
                 that address or remove the old node first"
            );
            return Err(match address.parse::<SocketAddr>() {
                Ok(_) => Status::permission_denied(message),
                // Name servers keep the old machine's record for a while, so a retry may succeed.
                Err(_) => Status::unavailable(message),
            });
        }
        let metadata_view = self.metadata.view();
        let node = metadata_view.node(old);
        let node = node.ok_or_else(|| Status::unavailable(format!("node {old} has just left")))?;
        if let Some(group) =
            group_losing_quorum(old, &metadata_view.nodes(), &metadata_view.placement())
        {
            return Err(Status::permission_denied(format!(
                "peer address {address} belongs to node {old}, and group {group} has no quorum without it; \
                 start that node with its data or remove it"
            )));
        }
        self.check_unresponsive(old, now).await?;
        tracing::warn!(node = %old, address, "a new node takes over the address of a lost node");
        let node_info = NodeInfo {
            addresses: NodeAddresses {
                peer: NodeAddresses::lost_peer_address(old),
                ..node.addresses.clone()
            },
            zone: node.zone.clone(),
            feature_level: node.feature_level,
        };
        let actor = Actor::new(format!("join token {}", joiner.secret.token));
        let described = self.metadata.describe(old, node_info, &actor).await;
        described.map_err(|error| Status::unavailable(error.to_string()))
    }

    /// Fails with a retryable status until the old node has been unresponsive for long enough.
    async fn check_unresponsive(&self, old: NodeId, now: Duration) -> Result<(), Status> {
        if self.responds(old).await {
            self.unresponsive.lock().remove(&old);
            let text = format!("node {old} is running at this peer address");
            return Err(Status::permission_denied(text));
        }
        let mut unresponsive = self.unresponsive.lock();
        unresponsive.retain(|_, (_, last)| now.saturating_sub(*last) < PROBE_GAP_MAX);
        let (since, last) = unresponsive.entry(old).or_insert((now, now));
        *last = now;
        let unresponsive_for = now.saturating_sub(*since);
        if unresponsive_for >= UNRESPONSIVE_MIN {
            return Ok(());
        }
        let left = UNRESPONSIVE_MIN.saturating_sub(unresponsive_for);
        let text =
            format!("waiting another {left:?} for node {old} to respond at this peer address");
        Err(Status::unavailable(text))
    }

    async fn responds(&self, node: NodeId) -> bool {
        if node == self.own {
            return true;
        }
        let Some(channel) = self.peers.channel(node) else {
            return false;
        };
        let mut client = LookClient::new(channel);
        let result = timeout(RESPONSE_TIMEOUT, client.vitals(VitalsRequest::default())).await;
        matches!(result, Ok(Ok(_)))
    }
}

/// Returns `true` if `address` resolves to the caller's IP address.
async fn resolves_to(address: &str, from: IpAddr) -> bool {
    let Ok(Ok(mut resolved)) = timeout(LOOKUP_TIMEOUT, lookup_host(address)).await else {
        return false;
    };
    resolved.any(|entry| entry.ip().to_canonical() == from.to_canonical())
}

/// Returns a group that would have no quorum without `node` and the nodes that are already gone.
fn group_losing_quorum(
    node: NodeId,
    nodes: &[std::sync::Arc<Node>],
    placement: &PlacementMap,
) -> Option<GroupId> {
    let is_present = |id: &NodeId| {
        let known = nodes.iter().find(|known| known.id == *id);
        *id != node && known.is_some_and(|known| known.is_member() && !known.addresses.is_lost())
    };
    let mut groups = placement.iter().filter(|(_, entry)| {
        let present = entry.voters.iter().filter(|id| is_present(id)).count();
        entry.voters.contains(&node) && 2 * present <= entry.voters.len()
    });
    groups.next().map(|(group, _)| *group)
}

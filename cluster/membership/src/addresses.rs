//! Keeps the peer connections in sync with the node addresses in the metadata.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use ringtail_metadata::{Metadata, NodeAddresses, PeerReachability};
use ringtail_peers::{PeerState, Peers};
use ringtail_raft::RaftNode;
use tokio::time::timeout;

use crate::{
    error::{MembershipError, MembershipErrorKind},
    membership_guard::MembershipGuard,
};

/// The interval between attempts to reach a disconnected node, and the time limit of each attempt.
const CALL_INTERVAL: Duration = Duration::from_secs(1);

/// Applies address changes and reconnects to unreachable nodes. Runs until aborted.
pub async fn follow_addresses(
    metadata: Metadata,
    peers: Peers,
    raft: Arc<RaftNode>,
    membership_guard: Arc<MembershipGuard>,
) {
    let metadata_view = metadata.view();
    let mut changes = metadata.changes();
    loop {
        changes.mark_unchanged();
        let known = metadata_view.peer_addresses();
        if let Err(error) = peers.set_addresses(&known) {
            tracing::error!(%error, "cannot update the peer addresses");
        }
        raft.disconnect_nodes(|node| !known.contains_key(&node));
        let unreachable = peers.nodes().into_iter();
        let unreachable = unreachable.filter(|node| peers.state(*node) != PeerState::Reached);
        let calls = join_all(unreachable.map(|node| membership_guard.poll(&peers, node)));
        // A node that takes longer is retried in the next round.
        let _ = timeout(CALL_INTERVAL, calls).await;
        // Wait for a change or the next round. A closed channel means that the node is shutting down.
        let _ = timeout(CALL_INTERVAL, changes.changed()).await;
    }
}

/// Returns the error message for a wildcard peer address.
pub(crate) fn unreachable_address(address: &str) -> String {
    format!(
        "other nodes cannot connect to peer address {address}; set peer_advertised (RINGTAIL_PEER_ADVERTISED) \
         to the HOST:PORT at which they reach this node"
    )
}

/// Fails if other nodes cannot connect to the address.
pub fn check_advertised(peer: &str) -> Result<(), MembershipError> {
    let addresses = NodeAddresses {
        peer: peer.to_owned(),
        ..NodeAddresses::default()
    };
    match addresses.peer_reachability() {
        PeerReachability::Nowhere => Err(MembershipError::new(
            MembershipErrorKind::Usage,
            unreachable_address(peer),
        )),
        PeerReachability::SameMachine | PeerReachability::Anywhere => Ok(()),
    }
}

//! Keeps the connections where the metadata says that the nodes are.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use ringtail_metadata::{Metadata, NodeAddresses, PeerReachability};
use ringtail_peers::{PeerState, Peers};
use ringtail_raft::RaftNode;
use tokio::time::timeout;

use crate::{
    error::{MembershipError, MembershipErrorKind},
    standing::Standing,
};

/// How often a node that is not connected to is called, and how long it may take to answer.
const CALL_INTERVAL: Duration = Duration::from_secs(1);

/// Runs until it is aborted.
pub async fn follow_addresses(
    metadata: Metadata,
    peers: Peers,
    raft: Arc<RaftNode>,
    standing: Arc<Standing>,
) {
    let directory = metadata.view();
    let mut changes = metadata.changes();
    loop {
        changes.mark_unchanged();
        let known = directory.peer_addresses();
        if let Err(error) = peers.set_addresses(&known) {
            tracing::error!(%error, "addresses of the ring");
        }
        raft.disconnect_nodes(|node| !known.contains_key(&node));
        let silent = peers.nodes().into_iter();
        let silent = silent.filter(|node| peers.state(*node) != PeerState::Reached);
        let calls = join_all(silent.map(|node| standing.ask(&peers, node)));
        // One that takes longer is called again.
        let _ = timeout(CALL_INTERVAL, calls).await;
        // Whichever comes first. A closed channel means that the node stops.
        let _ = timeout(CALL_INTERVAL, changes.changed()).await;
    }
}

/// What is wrong with a peer address that says only where to listen.
pub(crate) fn unreachable_address(address: &str) -> String {
    format!(
        "peer address {address} tells no other node where to call: set peer_advertised (RINGTAIL_PEER_ADVERTISED) to \
         HOST:PORT as the others reach this one"
    )
}

/// Refuses an address at which no other node would find this one.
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

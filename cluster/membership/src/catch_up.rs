//! The initial wait of a newly joined node for the ring's metadata.

use std::{net::TcpListener, time::Duration};

use ringtail_metadata::{Actor, Metadata, NodeInfo};
use ringtail_peers::NodeCredentials;
use ringtail_proto::NodeId;
use ringtail_raft::RaftNode;
use tokio::time::sleep;
use tonic::service::Routes;

use crate::{error::MembershipError, members::MemberInterceptor, peer_server::PeerServer};

/// The interval between attempts to announce this node's address.
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(2);
/// The time limit of one attempt.
const ANNOUNCE_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until the metadata has been replicated to this node. The ring uses the address from the join request, which
/// may have changed after a crash, so the node also announces its current address.
pub async fn wait_for_metadata(
    node: NodeId,
    raft: &RaftNode,
    metadata: &Metadata,
    credentials: &NodeCredentials,
    peer: &TcpListener,
    node_info: &NodeInfo,
) -> Result<(), MembershipError> {
    let metadata_view = metadata.view();
    let mut changes = metadata.changes();
    if metadata_view.cluster().is_some() {
        return Ok(());
    }
    tracing::info!(%node, "waiting for the ring's metadata");
    let members = MemberInterceptor::new(metadata_view.clone());
    let routes = Routes::new(members.restrict(raft.service()));
    let _server = PeerServer::start(peer, credentials, routes)?;
    let receiving = async {
        while metadata_view.cluster().is_none() {
            changes.changed().await.map_err(MembershipError::failure)?;
        }
        Ok(())
    };
    tokio::select! {
        received = receiving => received,
        () = announce_address(node, metadata, node_info) => Ok(()),
    }
}

/// Announces this node's address repeatedly and never returns.
async fn announce_address(node: NodeId, metadata: &Metadata, node_info: &NodeInfo) {
    let actor = Actor::new(format!("node {node}"));
    let metadata = metadata.clone().with_deadline(ANNOUNCE_TIMEOUT);
    loop {
        sleep(ANNOUNCE_INTERVAL).await;
        let result = metadata.describe(node, node_info.clone(), &actor).await;
        match result {
            Ok(()) => tracing::info!(
                peer = node_info.addresses.peer,
                "announced this node's address to the ring"
            ),
            Err(error) => tracing::warn!(%error, "cannot announce this node's address to the ring"),
        }
    }
}

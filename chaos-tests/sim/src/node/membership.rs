//! How a simulated node becomes a ring member: its identity, bootstrapping, and catching up with the metadata.

use std::{sync::Arc, time::Duration};

use anyhow::Context as _;
use ringtail_metadata::{
    Actor, ClusterId, FEATURE_LEVEL, JoinAttempt, Limits, METADATA_GROUP, Metadata,
    MetadataCommand, NewNode, NodeAddresses, NodeInfo,
};
use ringtail_proto::NodeId;
use ringtail_raft::RaftNode;
use tokio::time::{sleep, timeout};
use tonic::service::Routes;

use super::{BOOTSTRAP_NODE, GROUPS, services::serve};
use crate::{
    host::{SimHost, SimIdentity},
    ring::SimRing,
};

const JOIN_RETRY_INTERVAL: Duration = Duration::from_millis(500);
const TOKEN_LIFETIME_MS: u64 = 3_600_000;
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the node's identity. A node without one joins the ring with a token that a running node creates for it.
pub(super) async fn load_identity_or_join(
    ring: &Arc<SimRing>,
    host: &Arc<SimHost>,
) -> anyhow::Result<SimIdentity> {
    if let Some(identity) = host.identity() {
        return Ok(identity);
    }
    if host.number == BOOTSTRAP_NODE.0 {
        let identity = SimIdentity {
            node: BOOTSTRAP_NODE,
            peers: Default::default(),
        };
        host.set_identity(identity.clone());
        return Ok(identity);
    }
    let actor = Actor::new("an operator");
    // Reuse the token across attempts, so that the ring recognizes a joiner that it has already admitted.
    let mut token = None;
    loop {
        if let Some(other) = ring.any_running() {
            let joined = async {
                let secret = match &token {
                    Some(secret) => secret,
                    None => {
                        let created =
                            other
                                .metadata
                                .create_join_token("", TOKEN_LIFETIME_MS, &actor, "");
                        token.insert(created.await?.1)
                    }
                };
                let joiner = NewNode {
                    secret: secret.clone(),
                    attempt: JoinAttempt([host.number as u8; 16]),
                    node_info: description(host),
                };
                other.metadata.join(joiner, &actor).await
            };
            // The other node may crash during the request. In that case retry with another node.
            if let Ok(Ok(joined)) = timeout(JOIN_TIMEOUT, joined).await {
                let identity = SimIdentity {
                    node: joined.id,
                    peers: other.metadata.view().peer_addresses(),
                };
                host.set_identity(identity.clone());
                ring.joined(host.number, joined.id);
                return Ok(identity);
            }
        }
        sleep(JOIN_RETRY_INTERVAL).await;
    }
}

pub(super) fn description(host: &SimHost) -> NodeInfo {
    NodeInfo {
        addresses: NodeAddresses {
            peer: format!("{}:7000", host.name()),
            ..NodeAddresses::default()
        },
        zone: String::new(),
        feature_level: FEATURE_LEVEL,
    }
}

/// Bootstraps the ring at the first start of its first node.
pub(super) async fn bootstrap(
    raft: &RaftNode,
    metadata: &Metadata,
    description: &NodeInfo,
    actor: &Actor,
) -> anyhow::Result<()> {
    let directory = metadata.view();
    if directory.cluster().is_some() && directory.node(BOOTSTRAP_NODE).is_some() {
        return Ok(());
    }
    let group = raft
        .group(METADATA_GROUP)
        .context("the metadata group is not open")?;
    group.initialize_single().await?;
    group.ready().await?;
    if directory.cluster().is_none() {
        let init = MetadataCommand::InitCluster {
            cluster: ClusterId(1),
            groups: GROUPS,
            limits: Limits::default(),
        };
        metadata.execute(init, actor, "first start").await?;
    }
    let register = MetadataCommand::RegisterNode {
        node: BOOTSTRAP_NODE,
        addresses: description.addresses.clone(),
    };
    metadata.execute(register, actor, "first start").await?;
    Ok(())
}

/// Waits until a joined node has received the ring's metadata.
pub(super) async fn wait_for_metadata(raft: &RaftNode, metadata: &Metadata) -> anyhow::Result<()> {
    let directory = metadata.view();
    let mut changes = metadata.changes();
    if directory.cluster().is_some() {
        return Ok(());
    }
    let server = serve(Routes::new(raft.service())).await?;
    while directory.cluster().is_none() {
        changes.changed().await?;
    }
    server.abort();
    // The socket is released once the task has ended.
    drop(server.await);
    Ok(())
}

/// Keeps the node's addresses and feature level up to date in the metadata.
pub(super) async fn announce(metadata: Metadata, node: NodeId, own_info: NodeInfo, actor: Actor) {
    loop {
        let known = metadata.view().node(node);
        let is_current = known.is_some_and(|known| {
            known.addresses == own_info.addresses && known.feature_level == own_info.feature_level
        });
        if !is_current && let Err(error) = metadata.describe(node, own_info.clone(), &actor).await {
            tracing::debug!(%error, "cannot announce the node yet");
        }
        sleep(ANNOUNCE_INTERVAL).await;
    }
}

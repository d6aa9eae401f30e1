//! How a simulated node comes into the ring: who it is, the ring's birth, and what the ring has to tell it.

use std::{sync::Arc, time::Duration};

use anyhow::Context as _;
use ringtail_metadata::{
    Actor, ClusterId, MetadataCommand, NodeInfo, FEATURE_LEVEL, JoinAttempt, Limits, METADATA_GROUP,
    Metadata, NewNode, NodeAddresses,
};
use ringtail_proto::NodeId;
use ringtail_raft::RaftNode;
use tokio::time::{sleep, timeout};
use tonic::service::Routes;

use super::{FOUNDER, GROUPS, serving::serve};
use crate::{
    host::{Host, Identity},
    ring::Ring,
};

const JOIN_RETRY_INTERVAL: Duration = Duration::from_millis(500);
const TOKEN_LASTS_MS: u64 = 3_600_000;
const JOIN_ANSWER_WITHIN: Duration = Duration::from_secs(10);
const DESCRIPTION_INTERVAL: Duration = Duration::from_secs(1);

/// Who this node is; one that is nobody yet joins the ring by a token that somebody else makes for it.
pub(super) async fn identify(ring: &Arc<Ring>, host: &Arc<Host>) -> anyhow::Result<Identity> {
    if let Some(identity) = host.identity() {
        return Ok(identity);
    }
    if host.number == FOUNDER.0 {
        let identity = Identity {
            node: FOUNDER,
            peers: Default::default(),
        };
        host.claim(identity.clone());
        return Ok(identity);
    }
    let by = Actor::new("an operator");
    // The same one for each attempt: so the ring knows a joiner that it has taken in already.
    let mut token = None;
    loop {
        if let Some(other) = ring.anybody() {
            let joined = async {
                let secret = match &token {
                    Some(secret) => secret,
                    None => {
                        let created = other
                            .metadata
                            .create_join_token("", TOKEN_LASTS_MS, &by, "");
                        token.insert(created.await?.1)
                    }
                };
                let joiner = NewNode {
                    secret: secret.clone(),
                    attempt: JoinAttempt([host.number as u8; 16]),
                    node_info: description(host),
                };
                other.metadata.join(joiner, &by).await
            };
            // Whoever was asked may have died with the question: then it is asked of somebody else.
            if let Ok(Ok(joined)) = timeout(JOIN_ANSWER_WITHIN, joined).await {
                let identity = Identity {
                    node: joined.id,
                    peers: other.metadata.view().peer_addresses(),
                };
                host.claim(identity.clone());
                ring.joined(host.number, joined.id);
                return Ok(identity);
            }
        }
        sleep(JOIN_RETRY_INTERVAL).await;
    }
}

pub(super) fn description(host: &Host) -> NodeInfo {
    NodeInfo {
        addresses: NodeAddresses {
            peer: format!("{}:7000", host.name()),
            ..NodeAddresses::default()
        },
        zone: String::new(),
        feature_level: FEATURE_LEVEL,
    }
}

/// Makes the ring at the first start of its first node.
pub(super) async fn found(
    raft: &RaftNode,
    metadata: &Metadata,
    description: &NodeInfo,
    actor: &Actor,
) -> anyhow::Result<()> {
    let directory = metadata.view();
    if directory.cluster().is_some() && directory.node(FOUNDER).is_some() {
        return Ok(());
    }
    let group = raft.group(METADATA_GROUP).context("it is open")?;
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
        node: FOUNDER,
        addresses: description.addresses.clone(),
    };
    metadata.execute(register, actor, "first start").await?;
    Ok(())
}

/// Waits until the ring has told a node that joined it what the ring is.
pub(super) async fn learn(raft: &RaftNode, metadata: &Metadata) -> anyhow::Result<()> {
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
    // Its socket is free again once the task is gone.
    drop(server.await);
    Ok(())
}

/// Tells the ring where this node is, as soon as the ring can be told.
pub(super) async fn describe(metadata: Metadata, node: NodeId, mine: NodeInfo, actor: Actor) {
    loop {
        let known = metadata.view().node(node);
        let is_right = known.is_some_and(|known| {
            known.addresses == mine.addresses && known.feature_level == mine.feature_level
        });
        if !is_right && let Err(error) = metadata.describe(node, mine.clone(), &actor).await {
            tracing::debug!(%error, "the ring is not told yet");
        }
        sleep(DESCRIPTION_INTERVAL).await;
    }
}

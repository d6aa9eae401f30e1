//! Bootstrap of a new ring.

use ringtail_metadata::{
    Actor, ClusterId, Limits, METADATA_GROUP, Metadata, MetadataCommand, NodeInfo,
};
use ringtail_raft::RaftNode;

use crate::{
    data_directory::{BOOTSTRAP_NODE, NodeIdentity},
    error::MembershipError,
};

/// Bootstraps the ring on the first start of its first node. Does nothing on later starts.
pub async fn bootstrap(
    identity: &NodeIdentity,
    partitions: u32,
    raft: &RaftNode,
    metadata: &Metadata,
    node_info: &NodeInfo,
    actor: &Actor,
) -> Result<(), MembershipError> {
    let metadata_view = metadata.view();
    if metadata_view.cluster().is_some() && metadata_view.node(BOOTSTRAP_NODE).is_some() {
        return Ok(());
    }
    let group = raft.group(METADATA_GROUP);
    let group = group.ok_or_else(|| MembershipError::failure("the metadata group is not open"))?;
    group
        .initialize_single()
        .await
        .map_err(MembershipError::failure)?;
    group.ready().await.map_err(MembershipError::failure)?;
    if metadata_view.cluster().is_none() {
        let init = MetadataCommand::InitCluster {
            cluster: ClusterId(identity.cluster.as_u128()),
            groups: partitions,
            limits: Limits::default(),
        };
        let initialized = metadata.execute(init, actor, "first start").await;
        initialized.map_err(MembershipError::failure)?;
    }
    let register = MetadataCommand::RegisterNode {
        node: BOOTSTRAP_NODE,
        addresses: node_info.addresses.clone(),
    };
    let registered = metadata.execute(register, actor, "first start").await;
    registered.map_err(MembershipError::failure)?;
    // A new ring has no older nodes, so this node's feature level applies from the first event.
    let described = metadata
        .describe(BOOTSTRAP_NODE, node_info.clone(), actor)
        .await;
    described.map_err(MembershipError::failure)?;
    let level = node_info.feature_level;
    let raise = MetadataCommand::RaiseFeatureGate { level };
    let raised = metadata.execute(raise, actor, "first start").await;
    raised.map(drop).map_err(MembershipError::failure)
}

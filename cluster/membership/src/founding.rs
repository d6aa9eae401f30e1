//! The birth of a ring.

use ringtail_metadata::{Actor, ClusterId, MetadataCommand, NodeInfo, Limits, METADATA_GROUP, Metadata};
use ringtail_raft::RaftNode;

use crate::{
    data_directory::{FOUNDER, Identity},
    error::MembershipError,
};

/// Makes the ring at the first start of its first node; later it does nothing.
pub async fn found(
    identity: &Identity,
    partitions: u32,
    raft: &RaftNode,
    metadata: &Metadata,
    description: &NodeInfo,
    actor: &Actor,
) -> Result<(), MembershipError> {
    let directory = metadata.view();
    if directory.cluster().is_some() && directory.node(FOUNDER).is_some() {
        return Ok(());
    }
    let group = raft.group(METADATA_GROUP);
    let group =
        group.ok_or_else(|| MembershipError::failure("the metadata's group is not open"))?;
    group
        .initialize_single()
        .await
        .map_err(MembershipError::failure)?;
    group.ready().await.map_err(MembershipError::failure)?;
    if directory.cluster().is_none() {
        let init = MetadataCommand::InitCluster {
            cluster: ClusterId(identity.cluster.as_u128()),
            groups: partitions,
            limits: Limits::default(),
        };
        let made = metadata.execute(init, actor, "first start").await;
        made.map_err(MembershipError::failure)?;
    }
    let register = MetadataCommand::RegisterNode {
        node: FOUNDER,
        addresses: description.addresses.clone(),
    };
    let registered = metadata.execute(register, actor, "first start").await;
    registered.map_err(MembershipError::failure)?;
    // There is no older node: what this one knows holds from the first event on.
    let described = metadata.describe(FOUNDER, description.clone(), actor).await;
    described.map_err(MembershipError::failure)?;
    let level = description.feature_level;
    let raise = MetadataCommand::RaiseFeatureGate { level };
    let raised = metadata.execute(raise, actor, "first start").await;
    raised.map(drop).map_err(MembershipError::failure)
}

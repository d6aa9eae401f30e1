//! Tests of groups that stop unexpectedly.

use std::time::Duration;

use futures::FutureExt;
use ringtail_log::FaultDisk;
use ringtail_proto::GroupId;
use ringtail_raft::RaftError;

use crate::support::*;

#[tokio::test(flavor = "multi_thread")]
async fn failed_group_is_reported_but_closed_group_is_not() {
    let node = start_node(&FaultDisk::new());
    let other = GroupId(GROUP.0 + 1);
    let closed = TestMachine::open(&Store::default());
    let opened = node.open_group(other, closed).await.unwrap();
    opened.initialize_single().await.unwrap();
    opened.ready().await.unwrap();
    let machine = TestMachine::open(&Store::default());
    let group = open_single(&node, &machine).await;
    node.close_group(other).await.unwrap();
    assert!(node.failed().now_or_never().is_none());
    machine.gate.close();
    let proposal = group.propose(command(1)).await.unwrap();
    proposal.applied().await.unwrap_err();
    let failure = tokio::time::timeout(Duration::from_secs(30), node.failed()).await;
    let error = failure.unwrap();
    assert!(
        matches!(error, RaftError::Stopped { group: GROUP, .. }),
        "{error}"
    );
}

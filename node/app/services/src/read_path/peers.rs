//! Reads from other nodes. Replicas are tried one after another, over one hop and within a deadline.

use std::sync::Arc;

use futures::future::{BoxFuture, join_all};
use ringtail_metadata::MetadataView;
use ringtail_peers::{PeerState, Peers};
use ringtail_proto::{
    ErrorKind, GroupId, NodeId, SiteId, wire::peer::queries_client::QueriesClient,
};
use tokio::time::{Duration, Instant, timeout};
use tonic::{Response, Status, transport::Channel};

use super::{
    LocalReplicas,
    failover::{FailoverError, call_with_failover},
};
use crate::error::ApiError;

/// The time limit for a call that only one specific node can handle.
const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum response size, which fits the most rows with the longest values.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

pub(crate) type ResponseFuture<T> = BoxFuture<'static, Result<Response<T>, Status>>;

/// Reads from the other nodes that host a site's partition.
#[derive(Clone)]
pub(crate) struct PeerReplicas {
    metadata_view: Arc<MetadataView>,
    local: LocalReplicas,
    peers: Peers,
}

impl PeerReplicas {
    pub(crate) fn new(
        metadata_view: Arc<MetadataView>,
        local: LocalReplicas,
        peers: Peers,
    ) -> Self {
        Self {
            metadata_view,
            local,
            peers,
        }
    }

    /// Calls the nodes that host a site's partition, starting with its leader, until one responds.
    pub(crate) async fn call_replicas<T>(
        &self,
        site: SiteId,
        deadline: Instant,
        call: impl Fn(QueriesClient<Channel>) -> ResponseFuture<T>,
    ) -> Result<T, FailoverError> {
        let group = self.local.group_of(site);
        let attempt = |node| {
            let call = &call;
            async move {
                // A background job reconnects every second, so there is no need to wait here.
                match self.peers.state(node) {
                    PeerState::Unreachable => Err(Status::unavailable("unreachable")),
                    _ => self.call_node(node, call).await,
                }
            }
        };
        call_with_failover(group, self.candidate_hosts(group), deadline, attempt).await
    }

    /// Calls one node.
    pub(crate) async fn call_one<T>(
        &self,
        node: NodeId,
        call: impl FnOnce(QueriesClient<Channel>) -> ResponseFuture<T>,
    ) -> Result<T, ApiError> {
        let result = self.call_with_timeout(node, call).await;
        result.map_err(|status| {
            let message = format!("node {node}: {}", status.message());
            ApiError::new(ErrorKind::Unavailable, message)
        })
    }

    /// Calls all other nodes and waits for their replies. Failures are logged with `subject` and otherwise ignored.
    pub(crate) async fn notify_all<T>(
        &self,
        site: SiteId,
        subject: &str,
        call: impl Fn(QueriesClient<Channel>) -> ResponseFuture<T>,
    ) {
        let call = &call;
        let notifying = self.peers.nodes().into_iter().map(|node| async move {
            if let Err(status) = self.call_with_timeout(node, call).await {
                let message = status.message();
                tracing::warn!(%node, %site, message, "cannot notify a node of {subject}");
            }
        });
        join_all(notifying).await;
    }

    async fn call_with_timeout<T>(
        &self,
        node: NodeId,
        call: impl FnOnce(QueriesClient<Channel>) -> ResponseFuture<T>,
    ) -> Result<T, Status> {
        match timeout(CALL_TIMEOUT, self.call_node(node, call)).await {
            Ok(response) => response,
            Err(_elapsed) => Err(Status::unavailable("timed out")),
        }
    }

    async fn call_node<T>(
        &self,
        node: NodeId,
        call: impl FnOnce(QueriesClient<Channel>) -> ResponseFuture<T>,
    ) -> Result<T, Status> {
        let channel = self.peers.channel(node);
        let channel = channel.ok_or_else(|| Status::unavailable("not connected"))?;
        let client = QueriesClient::new(channel).max_decoding_message_size(RESPONSE_BYTES_MAX);
        call(client).await.map(Response::into_inner)
    }

    /// Returns the other hosts of a group. Reachable nodes come first, and the leader comes first among them.
    fn candidate_hosts(&self, group: GroupId) -> Vec<NodeId> {
        let placement = self.metadata_view.placement();
        let hosts = placement
            .get(&group)
            .map(|group_placement| group_placement.hosts.clone());
        let mut hosts = hosts.unwrap_or_default();
        hosts.retain(|node| *node != self.local.node());
        let leader = self.local.leader(group);
        hosts.sort_by_key(|node| {
            let is_reachable = self.peers.state(*node) == PeerState::Reached;
            (!is_reachable, Some(*node) != leader)
        });
        hosts
    }
}

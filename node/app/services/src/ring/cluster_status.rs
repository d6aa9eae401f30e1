//! Collection of the status of all nodes, including the replication state that only group leaders know.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures::future::join_all;
use ringtail_metadata::Metadata;
use ringtail_peers::Peers;
use ringtail_proto::{
    GroupId, NodeId, SiteId,
    wire::peer::{GroupLook, NodeLookReply, NodeLookRequest, look_client::LookClient},
};
use tokio::time::timeout;

use super::node_status::NodeStatusService;

/// The time limit for one node. A slower node is reported as unresponsive.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Polls the status of the ring's nodes.
#[derive(Clone)]
pub(crate) struct ClusterPoller {
    pub(crate) node: NodeId,
    pub(crate) metadata: Metadata,
    pub(crate) peers: Peers,
    pub(crate) own: NodeStatusService,
}

/// The status responses of all nodes.
pub(crate) struct ClusterStatus {
    /// Each node's response, or the reason why it did not respond.
    pub(crate) nodes: BTreeMap<NodeId, Result<NodeLookReply, String>>,
}

impl ClusterPoller {
    /// Polls all members concurrently.
    pub(crate) async fn poll(&self) -> ClusterStatus {
        self.poll_sites(&[]).await
    }

    /// Polls all members concurrently, including the generations of the given sites.
    pub(crate) async fn poll_sites(&self, sites: &[SiteId]) -> ClusterStatus {
        let request = NodeLookRequest {
            sites: sites.iter().map(|site| site.0).collect(),
            includes_sizes: false,
        };
        self.poll_with(request).await
    }

    /// Sends a request to all members concurrently.
    pub(super) async fn poll_with(&self, request: NodeLookRequest) -> ClusterStatus {
        let nodes = self.metadata.view().nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        let requests =
            members.map(|node| async { (node.id, self.request_status(node.id, &request).await) });
        let nodes = join_all(requests).await.into_iter().collect();
        ClusterStatus { nodes }
    }

    /// Polls one node. The error is the reason why it did not respond.
    pub(crate) async fn poll_node(&self, node: NodeId) -> Result<NodeLookReply, String> {
        self.request_status(node, &NodeLookRequest::default()).await
    }

    async fn request_status(
        &self,
        node: NodeId,
        request: &NodeLookRequest,
    ) -> Result<NodeLookReply, String> {
        if node == self.node {
            return Ok(self.own.status(request));
        }
        let channel = self.peers.channel(node);
        let channel = channel.ok_or_else(|| "the node's address is unknown".to_owned())?;
        let mut client = LookClient::new(channel);
        match timeout(RESPONSE_TIMEOUT, client.node(request.clone())).await {
            Ok(Ok(reply)) => Ok(reply.into_inner()),
            Ok(Err(status)) => Err(status.message().to_owned()),
            Err(_elapsed) => Err(format!("no response within {RESPONSE_TIMEOUT:?}")),
        }
    }
}

impl ClusterStatus {
    /// Returns the nodes that responded.
    pub(crate) fn responsive_nodes(&self) -> BTreeSet<NodeId> {
        let responses = self.nodes.iter().filter(|(_, response)| response.is_ok());
        responses.map(|(node, _)| *node).collect()
    }

    /// Returns the status of each replica of a group.
    pub(crate) fn group_replicas(&self, group: GroupId) -> BTreeMap<NodeId, &GroupLook> {
        let responses = self.nodes.iter();
        let statuses = responses.filter_map(|(node, response)| {
            let statuses = &response.as_ref().ok()?.groups;
            let status = statuses.iter().find(|status| status.group == group.0)?;
            Some((*node, status))
        });
        statuses.collect()
    }

    /// Returns a group's leader and its status. If two nodes claim leadership, the higher term wins.
    pub(crate) fn leader_of(&self, group: GroupId) -> Option<(NodeId, &GroupLook)> {
        let statuses = self.group_replicas(group).into_iter();
        let leading = statuses.filter(|(node, status)| status.leader == Some(node.0));
        leading.max_by_key(|(_, status)| status.term)
    }

    /// Returns the leader of each group whose leader responded.
    pub(crate) fn leaders(&self) -> BTreeMap<GroupId, NodeId> {
        let groups: BTreeSet<GroupId> = self
            .nodes
            .values()
            .filter_map(|response| response.as_ref().ok())
            .flat_map(|response| &response.groups)
            .map(|status| GroupId(status.group))
            .collect();
        let leaders = groups.into_iter().filter_map(|group| {
            let (leader, _) = self.leader_of(group)?;
            Some((group, leader))
        });
        leaders.collect()
    }

    /// Explains why a group's leader is unknown, based on the responses of its voters.
    pub(crate) fn explain_unknown_leader(&self, group: GroupId, voters: &[NodeId]) -> String {
        let statuses = self.group_replicas(group);
        let reasons = voters.iter().filter_map(|node| {
            let response = self.nodes.get(node)?;
            match (response, statuses.contains_key(node)) {
                (Err(reason), _) => Some(format!("node {node}: {reason}")),
                (Ok(_), false) => Some(format!("node {node}: the group is not open")),
                (Ok(_), true) => None,
            }
        });
        let reasons: Vec<String> = reasons.collect();
        if reasons.is_empty() {
            "the group currently has no leader".to_owned()
        } else {
            format!("no leader responded; {}", reasons.join("; "))
        }
    }
}

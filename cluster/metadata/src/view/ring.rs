//! The ring in the view: its nodes, join tokens, slots and placement.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis};
use ringtail_ring::{Lineage, SlotTable};

use super::{MetadataView, Tables};
use crate::{
    access::join_token::JoinToken,
    ids::JoinTokenId,
    ring::{
        cluster::Cluster,
        group_placement::{GroupPlacement, METADATA_GROUP},
        growth::{Split, SplitStage},
        node::Node,
        placement_map::{PlacementMap, placement_of},
        ring_state::RingState,
    },
};

impl MetadataView {
    /// Returns the time at which the ring reached feature level 9, if a site existed before it.
    #[must_use]
    pub fn upgraded_to_order_records(&self, site: SiteId) -> Option<UnixMillis> {
        let since = self.ring_state().order_records_since?;
        (self.site(site)?.created < since).then_some(since)
    }

    /// Returns all nodes, ordered by id and including those that have left.
    #[must_use]
    pub fn nodes(&self) -> Vec<Arc<Node>> {
        self.tables().nodes.load().to_vec()
    }

    /// Returns the node with this id.
    #[must_use]
    pub fn node(&self, node: NodeId) -> Option<Arc<Node>> {
        let tables = self.tables();
        let nodes = tables.nodes.load();
        let position = nodes.binary_search_by_key(&node, |node| node.id).ok()?;
        nodes.get(position).cloned()
    }

    /// Returns all join tokens, ordered by id and including used and expired ones.
    #[must_use]
    pub fn join_tokens(&self) -> Vec<Arc<JoinToken>> {
        self.tables().tokens.load().to_vec()
    }

    /// Returns the current and target placement of each group, including the metadata group. The map is empty until the
    /// first node is registered.
    #[must_use]
    pub fn placement(&self) -> Arc<PlacementMap> {
        self.tables().placement.load_full()
    }

    /// Returns the partitions for which a node has or must have a replica.
    #[must_use]
    pub fn hosted_by(&self, node: NodeId) -> BTreeSet<GroupId> {
        let placement = self.placement();
        let hosted = placement
            .iter()
            .filter(|(group, entry)| **group != METADATA_GROUP && entry.hosts.contains(&node));
        hosted.map(|(group, _)| *group).collect()
    }

    /// Returns those of the groups that only this node has held since bootstrap, so that it can initialize itself as
    /// their first member. A group that has ever moved already has members, even if this node does not know them.
    #[must_use]
    pub fn never_moved(&self, node: NodeId, groups: &BTreeSet<GroupId>) -> BTreeSet<GroupId> {
        let placement = self.placement();
        let is_original = |group: &GroupId| {
            placement
                .get(group)
                .is_none_or(|entry| entry.revision == 0 && entry.voters == [node])
        };
        groups.iter().copied().filter(is_original).collect()
    }

    /// Returns the peer address of each member that has announced one.
    #[must_use]
    pub fn peer_addresses(&self) -> BTreeMap<NodeId, String> {
        let nodes = self.nodes();
        let members = nodes.iter().filter(|node| node.is_member());
        members
            .filter(|node| !node.addresses.peer.is_empty())
            .map(|node| (node.id, node.addresses.peer.clone()))
            .collect()
    }

    /// Returns the maximum number of replicas per group: 1, 3 or 5.
    #[must_use]
    pub fn replicas_max(&self) -> usize {
        usize::from(self.ring_state().replicas_max)
    }

    /// Returns true unless the node has left the ring, after which its certificate is no longer accepted. An unknown
    /// node is accepted if its id is higher than all allocated ids, because it may have just joined; otherwise it left
    /// and was evicted.
    #[must_use]
    pub fn is_peer_allowed(&self, node: NodeId) -> bool {
        let greatest = self.nodes().last().map_or(0, |node| node.id.0);
        match self.node(node) {
            Some(existing) => existing.is_member(),
            None => node.0 > greatest.max(self.ring_state().last_node),
        }
    }

    /// Returns the ring's description, or `None` before bootstrap.
    #[must_use]
    pub fn cluster(&self) -> Option<Arc<Cluster>> {
        self.tables().cluster.load_full()
    }

    /// Returns the number of partitions.
    #[must_use]
    pub fn partition_count(&self) -> u32 {
        self.cluster().map_or(0, |it| it.groups)
    }

    /// Returns the split that is under way.
    #[must_use]
    pub fn split(&self) -> Option<Split> {
        self.cluster()?.split().cloned()
    }

    /// Returns the split that is in the stage [`SplitStage::Switching`].
    #[must_use]
    pub fn switching_split(&self) -> Option<Split> {
        self.split().filter(|it| it.stage == SplitStage::Switching)
    }

    /// Returns the parents of the partitions.
    #[must_use]
    pub fn lineage(&self) -> Lineage {
        self.cluster()
            .map(|it| it.growth.lineage.clone())
            .unwrap_or_default()
    }

    /// Like [`Self::hosted_by`], without a child whose replicas are still made from those of its parent.
    #[must_use]
    pub fn ready_to_open(&self, node: NodeId) -> BTreeSet<GroupId> {
        let mut groups = self.hosted_by(node);
        if let Some(split) = self.switching_split() {
            groups.remove(&split.child);
        }
        groups
    }

    /// Returns the mapping from slots to groups.
    #[must_use]
    pub fn slots(&self) -> Arc<SlotTable> {
        self.tables().slots.load_full()
    }

    /// Returns the group of a site.
    #[must_use]
    pub fn group_of(&self, site: SiteId) -> GroupId {
        self.tables().slots.load().group_of(site)
    }

    /// Returns the number of nodes that have not left.
    pub(crate) fn member_count(&self) -> usize {
        let tables = self.tables();
        let nodes = tables.nodes.load();
        nodes.iter().filter(|node| node.is_member()).count()
    }

    pub(crate) fn ring_state(&self) -> RingState {
        self.tables().ring.lock().state
    }

    pub(crate) fn join_token(&self, token: JoinTokenId) -> Option<Arc<JoinToken>> {
        self.tables().ring.lock().tokens.get(&token).cloned()
    }

    pub(crate) fn put_ring_state(&self, state: RingState) {
        self.tables().ring.lock().state = state;
    }

    pub(crate) fn put_node(&self, node: Arc<Node>) {
        let tables = self.tables();
        tables.ring.lock().nodes.insert(node.id, node);
        tables.publish_nodes();
    }

    pub(crate) fn remove_node(&self, node: NodeId) {
        let tables = self.tables();
        tables.ring.lock().nodes.remove(&node);
        tables.publish_nodes();
    }

    pub(crate) fn put_token(&self, token: Arc<JoinToken>) {
        let tables = self.tables();
        tables.ring.lock().tokens.insert(token.id, token);
        tables.publish_tokens();
    }

    pub(crate) fn remove_token(&self, token: JoinTokenId) {
        let tables = self.tables();
        tables.ring.lock().tokens.remove(&token);
        tables.publish_tokens();
    }

    /// Stores the placements and publishes them together.
    pub(crate) fn put_placements(
        &self,
        placements: impl IntoIterator<Item = (GroupId, Arc<GroupPlacement>)>,
    ) {
        let tables = self.tables();
        tables.ring.lock().placements.extend(placements);
        tables.publish_placement();
    }

    pub(crate) fn put_cluster(&self, cluster: Arc<Cluster>) {
        let tables = self.tables();
        tables.slots.store(Arc::new(cluster.slots.clone()));
        tables.cluster.store(Some(cluster));
        tables.publish_placement();
    }
}

/// Each small table is published to readers as a single value.
impl Tables {
    fn publish_nodes(&self) {
        let nodes = self.ring.lock().nodes.values().cloned().collect();
        self.nodes.store(Arc::new(nodes));
        self.publish_placement();
    }

    fn publish_tokens(&self) {
        let tokens = self.ring.lock().tokens.values().cloned().collect();
        self.tokens.store(Arc::new(tokens));
    }

    fn publish_placement(&self) {
        let groups = self.cluster.load().as_ref().map(|cluster| cluster.groups);
        let ring = self.ring.lock();
        let placement = placement_of(groups, ring.nodes.values(), &ring.placements);
        self.placement.store(Arc::new(placement));
    }
}

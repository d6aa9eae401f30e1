//! The result of deciding a command, and the state that the rules read.

use std::sync::Arc;

use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis};

use crate::{
    access::{join_token::JoinToken, key::Key},
    error::MetadataError,
    ids::{ErasureId, JoinTokenId, KeyId},
    machine::command::CommandOutcome,
    records::{cluster_record::ClusterRow, record::RecordRow},
    ring::{cluster::Cluster, group_placement::GroupPlacement, node::Node, ring_state::RingState},
    site::{
        Site, deleted_site::DeletedSite, erasure::Erasure, generation_set::SiteGenerationSet,
        site_retention::SiteRetention,
    },
    view::MetadataView,
};

/// One change to the state and to the row that stores it.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    Cluster(Arc<Cluster>),
    Node(Arc<Node>),
    Site(Arc<Site>),
    Key(Arc<Key>),
    RemoveKey(KeyId),
    Ring(RingState),
    RemoveNode(NodeId),
    Token(Arc<JoinToken>),
    RemoveToken(JoinTokenId),
    Placement(GroupId, Arc<GroupPlacement>),
    GenerationSet(Arc<SiteGenerationSet>),
    /// A retention of zero days means forever.
    Retention(SiteRetention),
    /// Marks a site as deleted, or removes the mark.
    DeletedSite(SiteId, Option<Arc<DeletedSite>>),
    Records(SiteId, Vec<RecordRow>),
    ClusterRecord(ClusterRow),
    RemoveClusterRecord(u64),
    /// The last id given to a cluster record.
    LastClusterRecord(u64),
    /// Also removes the site's generations and records.
    RemoveSite(SiteId),
    Erasure(Arc<Erasure>),
    RemoveErasure(ErasureId),
}

/// The outcome of a command and the changes that it causes.
pub(crate) struct Decision {
    pub(crate) outcome: CommandOutcome,
    pub(crate) changes: Vec<Change>,
}

impl Decision {
    pub(crate) fn unchanged(outcome: CommandOutcome) -> Result<Self, MetadataError> {
        Ok(Self {
            outcome,
            changes: Vec::new(),
        })
    }

    pub(crate) fn change(outcome: CommandOutcome, change: Change) -> Result<Self, MetadataError> {
        Ok(Self {
            outcome,
            changes: vec![change],
        })
    }

    pub(crate) fn site(site: Site) -> Result<Self, MetadataError> {
        Self::change(CommandOutcome::Site(site.id), Change::Site(Arc::new(site)))
    }

    pub(crate) fn node(node: Node) -> Result<Self, MetadataError> {
        Self::change(CommandOutcome::Done, Change::Node(Arc::new(node)))
    }

    pub(crate) fn erasure(erasure: Erasure) -> Result<Self, MetadataError> {
        let outcome = CommandOutcome::Erasure(erasure.id);
        Self::change(outcome, Change::Erasure(Arc::new(erasure)))
    }

    pub(crate) fn placement(
        group: GroupId,
        placement: GroupPlacement,
    ) -> Result<Self, MetadataError> {
        Self::change(
            CommandOutcome::Done,
            Change::Placement(group, Arc::new(placement)),
        )
    }
}

pub(crate) struct CommandRules<'a> {
    pub(crate) view: &'a MetadataView,
    pub(crate) at: UnixMillis,
}

pub(crate) fn is_at_limit(count: usize, max: u32) -> bool {
    count >= max as usize
}

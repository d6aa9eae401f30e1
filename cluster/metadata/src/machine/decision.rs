//! The result of deciding a command, and the state that the rules read.

use std::sync::Arc;

use ringtail_proto::{GroupId, NodeId, SiteId, UnixMillis};

use crate::{
    access::{join_token::JoinToken, key::Key},
    directory::Directory,
    error::MetadataError,
    ids::{ErasureId, JoinTokenId, KeyId},
    machine::command::Outcome,
    records::{cluster_record::ClusterRow, record::RecordRow},
    ring::{cluster::Cluster, group_placement::GroupPlacement, node::Node, ring_state::RingState},
    site::{Site, erasure::Erasure, site_past::SitePast, site_retention::SiteRetention},
};

/// One change of the state, and of the row that keeps it.
#[derive(Clone, Debug)]
pub(crate) enum Change {
    Cluster(Arc<Cluster>),
    Node(Arc<Node>),
    Site(Arc<Site>),
    Key(Arc<Key>),
    ForgetKey(KeyId),
    Ring(RingState),
    ForgetNode(NodeId),
    Token(Arc<JoinToken>),
    ForgetToken(JoinTokenId),
    Placement(GroupId, Arc<GroupPlacement>),
    Past(Arc<SitePast>),
    /// No days are for ever.
    Retention(SiteRetention),
    Records(SiteId, Vec<RecordRow>),
    ClusterRecord(ClusterRow),
    RemoveClusterRecord(u64),
    /// The last id given to a cluster record.
    LastClusterRecord(u64),
    /// With its generations and records.
    ForgetSite(SiteId),
    Erasure(Arc<Erasure>),
    ForgetErasure(ErasureId),
}

/// What a command brings about.
pub(crate) struct Decision {
    pub(crate) outcome: Outcome,
    pub(crate) changes: Vec<Change>,
}

impl Decision {
    pub(crate) fn unchanged(outcome: Outcome) -> Result<Self, MetadataError> {
        Ok(Self {
            outcome,
            changes: Vec::new(),
        })
    }

    pub(crate) fn change(outcome: Outcome, change: Change) -> Result<Self, MetadataError> {
        Ok(Self {
            outcome,
            changes: vec![change],
        })
    }

    pub(crate) fn site(site: Site) -> Result<Self, MetadataError> {
        Self::change(Outcome::Site(site.id), Change::Site(Arc::new(site)))
    }

    pub(crate) fn node(node: Node) -> Result<Self, MetadataError> {
        Self::change(Outcome::Done, Change::Node(Arc::new(node)))
    }

    pub(crate) fn erasure(erasure: Erasure) -> Result<Self, MetadataError> {
        let outcome = Outcome::Erasure(erasure.id);
        Self::change(outcome, Change::Erasure(Arc::new(erasure)))
    }

    pub(crate) fn placement(group: GroupId, place: GroupPlacement) -> Result<Self, MetadataError> {
        Self::change(Outcome::Done, Change::Placement(group, Arc::new(place)))
    }
}

pub(crate) struct Rules<'a> {
    pub(crate) directory: &'a Directory,
    pub(crate) at: UnixMillis,
}

pub(crate) fn reaches(count: usize, max: u32) -> bool {
    count >= max as usize
}

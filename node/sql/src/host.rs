//! What SQL needs of the node that it runs in.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use ringtail_archive::Archive;
use ringtail_metadata::{MetadataView, Site};
use ringtail_partition::Partitions;
use ringtail_peers::{PeerState, Peers};
use ringtail_proto::{GroupId, LogIndex, NodeId, SiteId};

use crate::SqlError;

/// The node's services.
pub trait Host: Send + Sync {
    /// Whose secret this is.
    ///
    /// # Errors
    /// When it is no key that may read.
    fn caller(&self, secret: &str) -> Result<Arc<dyn Caller>, SqlError>;

    /// The archive.
    ///
    /// # Errors
    /// When there is none, or it is not reached.
    fn archive(&self) -> Result<Arc<Archive>, SqlError>;

    /// The last entry that the replica here has applied, once that is all that it knows to be committed. Fails when there
    /// is no replica, or it may have been left behind.
    fn caught_up(&self, group: GroupId) -> BoxFuture<'_, Result<LogIndex, SqlError>>;
}

/// Who came with a key that may read.
pub trait Caller: Send + Sync {
    /// The key's id, the same on all nodes.
    fn key(&self) -> u64;

    /// The only site that the key reaches; none for all.
    fn site(&self) -> Option<SiteId>;

    /// Looks whether the key still holds.
    ///
    /// # Errors
    /// When it was revoked or has expired.
    fn check(&self) -> Result<(), SqlError>;

    /// Answers the body of a `POST /api/v2/query`.
    fn report(&self, query: Bytes) -> BoxFuture<'_, Result<Bytes, SqlError>>;
}

/// The ring as one node sees it.
pub struct Ring {
    /// This node.
    pub node: NodeId,
    /// Its services.
    pub host: Box<dyn Host>,
    /// Sites, and where groups are.
    pub directory: Arc<MetadataView>,
    /// The replicas here.
    pub partitions: Arc<Partitions>,
    /// The other nodes.
    pub peers: Peers,
}

impl Ring {
    /// The nodes that hold a group and are not known to be away, this one first.
    pub(crate) fn holders(&self, group: GroupId) -> Vec<NodeId> {
        let placement = self.directory.placement();
        let hosts = placement.get(&group).map(|place| place.hosts.clone());
        let mut hosts = hosts.unwrap_or_default();
        hosts.retain(|node| self.peers.state(*node) != PeerState::Unreachable);
        hosts.sort_by_key(|node| *node != self.node);
        hosts
    }

    /// The sites that a caller may read: all, or those of these domains.
    pub(crate) fn sites(&self, caller: &dyn Caller, domains: Option<&[String]>) -> Vec<Arc<Site>> {
        let directory = &self.directory;
        let mut sites = match (caller.site(), domains) {
            (Some(site), _) => directory.site(site).into_iter().collect(),
            (None, None) => directory.sites(),
            (None, Some(domains)) => domains
                .iter()
                .filter_map(|domain| directory.site_by_exact_domain(domain))
                .collect(),
        };
        if let Some(domains) = domains {
            // An alias is not what the column `site` has.
            sites.retain(|site| domains.iter().any(|domain| *domain == *site.domain));
        }
        sites.sort_by_key(|site| site.id);
        sites.dedup_by_key(|site| site.id);
        sites
    }
}

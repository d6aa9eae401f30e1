//! The interface between the SQL engine and the node that runs it.

use std::sync::Arc;

use futures::future::BoxFuture;
use ringtail_api_model::{StatsRequest, StatsResponse};
use ringtail_archive::Archive;
use ringtail_metadata::{MetadataView, Site};
use ringtail_partition::Partitions;
use ringtail_peers::{PeerState, Peers};
use ringtail_proto::{GroupId, LogIndex, MemoryBudget, NodeId, SiteId};

use crate::SqlError;

/// The services that a node provides to the SQL engine.
pub trait SqlHost: Send + Sync {
    /// Authenticates a secret.
    ///
    /// # Errors
    ///
    /// Fails if the secret is not a key with read access.
    fn caller(&self, secret: &str) -> Result<Arc<dyn SqlCaller>, SqlError>;

    /// Returns the archive.
    ///
    /// # Errors
    ///
    /// Fails if there is no archive or it is unreachable.
    fn archive(&self) -> Result<Arc<Archive>, SqlError>;

    /// Waits until the local replica has applied all entries that it knows to be committed, and returns the last one.
    /// Fails if there is no local replica or it may be stale.
    fn caught_up(&self, group: GroupId) -> BoxFuture<'_, Result<LogIndex, SqlError>>;
}

/// A client that has authenticated with a key with read access.
pub trait SqlCaller: Send + Sync {
    /// Returns the id under which memory is limited, which is the same on all nodes. All keys of a site share one.
    fn tenant(&self) -> u64;

    /// Counts a Postgres connection against the caller's quota until the result is dropped.
    ///
    /// # Errors
    ///
    /// Fails if the caller or the node has too many connections.
    fn admit_connection(&self) -> Result<Box<dyn Send + Sync>, SqlError>;

    /// Waits until the caller's quota allows another running statement, which counts until the result is dropped.
    /// Fails if too many statements are already waiting.
    fn admit_statement(&self) -> BoxFuture<'_, Result<Box<dyn Send + Sync>, SqlError>>;

    /// Returns the site that the key is restricted to, or `None` if it can read all sites.
    fn site(&self) -> Option<SiteId>;

    /// Checks that the key is still valid.
    ///
    /// # Errors
    ///
    /// Fails if the key was revoked or has expired.
    fn check(&self) -> Result<(), SqlError>;

    /// Runs a report query.
    fn report(&self, query: StatsRequest) -> BoxFuture<'_, Result<StatsResponse, SqlError>>;
}

/// The SQL engine's access to the ring from one node.
pub struct RingAccess {
    /// The id of this node.
    pub node: NodeId,
    /// The services of this node.
    pub host: Box<dyn SqlHost>,
    /// The sites and the placement of groups.
    pub metadata: Arc<MetadataView>,
    /// The local replicas.
    pub partitions: Arc<Partitions>,
    /// The connections to other nodes.
    pub peers: Peers,
    /// The memory that statements share with reports.
    pub memory: Arc<MemoryBudget>,
}

impl RingAccess {
    /// Returns the nodes that host a group and are not known to be unreachable. This node is first, and nodes that are
    /// leaving the ring are last.
    pub(crate) fn hosts_of(&self, group: GroupId) -> Vec<NodeId> {
        let placement = self.metadata.placement();
        let hosts = placement
            .get(&group)
            .map(|replica_set| replica_set.hosts.clone());
        let mut hosts = hosts.unwrap_or_default();
        hosts.retain(|node| self.peers.state(*node) != PeerState::Unreachable);
        hosts.sort_by_key(|node| (*node != self.node, !self.is_active(*node)));
        hosts
    }

    /// Returns true unless the node is joining, draining or removed.
    pub(crate) fn is_active(&self, node: NodeId) -> bool {
        self.metadata
            .node(node)
            .is_some_and(|node| node.is_active())
    }

    /// Returns the sites that a caller may read, restricted to `domains` if given.
    pub(crate) fn sites(
        &self,
        caller: &dyn SqlCaller,
        domains: Option<&[String]>,
    ) -> Vec<Arc<Site>> {
        let metadata = &self.metadata;
        let mut sites = match (caller.site(), domains) {
            (Some(site), _) => metadata.site(site).into_iter().collect(),
            (None, None) => metadata.sites(),
            (None, Some(domains)) => domains
                .iter()
                .filter_map(|domain| metadata.site_by_exact_domain(domain))
                .collect(),
        };
        if let Some(domains) = domains {
            // Exclude matches by alias, because the `site` column holds only the main domain.
            sites.retain(|site| domains.iter().any(|domain| *domain == *site.domain));
        }
        sites.retain(|site| !metadata.is_deleted(site.id));
        sites.sort_by_key(|site| site.id);
        sites.dedup_by_key(|site| site.id);
        sites
    }
}

//! Builds the services of a node from its components.

use std::sync::Arc;

use ringtail_checkpoint::CheckpointStore;
use ringtail_gateway::Gateway;
use ringtail_membership::{
    NodeLifecycle, ReplicaManager, MemberInterceptor, PeerHealth, MembershipGuard, NodeHealthMonitor, data_directory::NodeIdentity, fingerprint,
};
use ringtail_metadata::{Actor, Metadata};
use ringtail_partition::{LogSource, Partitions};
use ringtail_peers::{NodeCredentials, Peers};
use ringtail_raft::RaftNode;
use ringtail_router::Router;
use ringtail_runtime::Clock;
use tokio::sync::Semaphore;
use tonic::service::Routes;

use crate::{
    access::Access,
    admin::{Admin, SettingsPusher},
    archive::{Archive, Past},
    backfill::Renewals,
    backups::{Backups, Uploads, UploadsService},
    erasure::Erasures,
    imports::Imports,
    lookup::Lookup,
    mirror::Mirroring,
    peer_queries::QueriesService,
    read_path::{LocalReplicas, PeerReplicas},
    realtime::Realtime,
    reports::Reports,
    reprocess::Reprocess,
    ring::{LookService, Overview, Ring, Surveyor},
    status::Status,
    subscriptions::{FeedsService, PAST_TURNS, Subscriptions},
};

/// The services of the node; clones are the same.
#[derive(Clone)]
pub struct Services {
    pub(crate) deps: ServiceDeps,
    /// Sites, goals, keys and records.
    pub admin: Admin,
    /// Report queries.
    pub reports: Reports,
    /// Current visitors.
    pub realtime: Realtime,
    /// Imports of access logs.
    pub imports: Imports,
    /// Lookup of a single event.
    pub lookup: Lookup,
    /// Membership and placement.
    pub ring: Ring,
    /// Operations on the archive.
    pub archive: Archive,
    /// Backups of the ring.
    pub backups: Backups,
    /// Event streams and exports.
    pub subscriptions: Subscriptions,
    /// Reprocessing of history.
    pub reprocess: Reprocess,
    /// Erasure of visitors, users and sites.
    pub erasures: Erasures,
    /// The status of the node and the ring.
    pub status: Status,
}

/// The components from which the services are built.
#[derive(Clone)]
pub struct ServiceDeps {
    /// The ids of this node and its ring.
    pub identity: NodeIdentity,
    /// The name of this node in the audit log.
    pub actor: Actor,
    /// The source of the current time.
    pub clock: Arc<dyn Clock>,
    /// The certificates of this node.
    pub credentials: Arc<NodeCredentials>,
    /// The connections to the other nodes.
    pub peers: Peers,
    /// Detects that this node was removed from the ring or is an outdated copy.
    pub standing: Arc<MembershipGuard>,
    /// The embedded store of checkpoints.
    pub store: Arc<dyn CheckpointStore>,
    /// The Raft groups on this node.
    pub raft: Arc<RaftNode>,
    /// The handle of the metadata group. It waits for a quorum.
    pub metadata: Metadata,
    /// Reads entries of the Raft log.
    pub log: Arc<dyn LogSource>,
    /// The partition replicas on this node.
    pub partitions: Arc<Partitions>,
    /// Opens and closes replicas as the placement changes.
    pub hosting: Arc<ReplicaManager>,
    /// Forwards events to the leaders of their deps.
    pub router: Router,
    /// The archive and its background jobs.
    pub past: Past,
    /// The mirror in ScyllaDB or Cassandra.
    pub mirroring: Mirroring,
    /// The lifecycle state of this node.
    pub health: Arc<NodeLifecycle>,
    /// Parses and enriches incoming events.
    pub gateway: Arc<Gateway>,
    /// Writes site settings into the logs of the partitions.
    pub settings: Arc<SettingsPusher>,
    /// The health of all nodes, as last polled.
    pub vitals: Arc<NodeHealthMonitor>,
}

impl Services {
    /// Builds all services of a node.
    pub fn new(deps: &ServiceDeps) -> Self {
        let directory = deps.metadata.view();
        let access = Access::new(Arc::clone(&directory), Arc::clone(&deps.clock));
        let (partitions, raft) = (Arc::clone(&deps.partitions), Arc::clone(&deps.raft));
        let node = deps.identity.node;
        let local = LocalReplicas::new(node, Arc::clone(&directory), partitions, raft);
        let peers = PeerReplicas::new(directory, local.clone(), deps.peers.clone());
        let reports = Reports::new(
            access.clone(),
            deps.metadata.clone(),
            Arc::clone(&deps.health),
            local.clone(),
            peers.clone(),
            Arc::clone(&deps.clock),
        );
        let ring = ring(deps, &access);
        let reprocess = Reprocess {
            access: access.clone(),
            metadata: deps.metadata.clone().fail_fast(),
            surveyor: ring.surveyor.clone(),
            reports: reports.clone(),
        };
        Self {
            deps: deps.clone(),
            admin: admin(deps, &access),
            erasures: Erasures {
                access: access.clone(),
                vitals: Arc::clone(&deps.vitals),
                metadata: deps.metadata.clone().fail_fast(),
                reprocess: reprocess.clone(),
                mirroring: deps.mirroring.clone(),
            },
            reprocess,
            reports,
            realtime: Realtime::new(
                access.clone(),
                Arc::clone(&deps.health),
                local.clone(),
                peers.clone(),
                Arc::clone(&deps.clock),
            ),
            imports: Imports::new(
                access.clone(),
                Arc::clone(&deps.health),
                Arc::clone(&deps.gateway),
                deps.router.clone(),
                local.clone(),
                peers.clone(),
            ),
            lookup: Lookup {
                access: access.clone(),
                health: Arc::clone(&deps.health),
                local,
                peers,
                log: Arc::clone(&deps.log),
                gateway: Arc::clone(&deps.gateway),
            },
            backups: backups(deps, &access, &ring),
            ring,
            archive: Archive {
                access: access.clone(),
                partitions: Arc::clone(&deps.partitions),
                past: deps.past.clone(),
            },
            subscriptions: subscriptions(deps, &access),
            status: status(deps, access),
        }
    }

    /// Adds the gRPC services that only members of the ring may call.
    pub fn add_peer_services(&self, routes: Routes, members: &MemberInterceptor) -> Routes {
        let queries = QueriesService {
            reports: self.reports.clone(),
            realtime: self.realtime.clone(),
            lookup: self.lookup.clone(),
            imports: self.imports.clone(),
        };
        let uploads = UploadsService(self.backups.uploads.clone());
        let feeds = FeedsService::new(self.subscriptions.clone());
        let routes = routes
            .add_service(members.restrict(look(&self.deps).server()))
            .add_service(members.restrict(queries.server()))
            .add_service(members.restrict(feeds.server()))
            .add_service(members.restrict(uploads.server()));
        match self.deps.past.objects() {
            Some(objects) => routes.add_service(members.restrict(objects.server())),
            None => routes,
        }
    }
}

fn admin(deps: &ServiceDeps, access: &Access) -> Admin {
    Admin {
        access: access.clone(),
        metadata: deps.metadata.clone().fail_fast(),
        directory: deps.metadata.view(),
        settings: Arc::clone(&deps.settings),
        clock: Arc::clone(&deps.clock),
    }
}

fn ring(deps: &ServiceDeps, access: &Access) -> Ring {
    Ring {
        access: access.clone(),
        metadata: deps.metadata.clone().fail_fast(),
        partitions: Arc::clone(&deps.partitions),
        surveyor: Surveyor {
            node: deps.identity.node,
            metadata: deps.metadata.clone(),
            peers: deps.peers.clone(),
            own: look(deps),
        },
        vitals: Arc::clone(&deps.vitals),
        fingerprint: fingerprint(&deps.credentials).into(),
    }
}

fn backups(deps: &ServiceDeps, access: &Access, ring: &Ring) -> Backups {
    Backups {
        access: access.clone(),
        metadata: deps.metadata.clone(),
        surveyor: ring.surveyor.clone(),
        peers: deps.peers.clone(),
        clock: Arc::clone(&deps.clock),
        uploads: Uploads {
            partitions: Arc::clone(&deps.partitions),
            past: deps.past.clone(),
            cluster: deps.identity.cluster.to_string().into(),
        },
        last: Arc::default(),
    }
}

fn subscriptions(deps: &ServiceDeps, access: &Access) -> Subscriptions {
    Subscriptions {
        access: access.clone(),
        health: Arc::clone(&deps.health),
        node: deps.identity.node,
        partitions: Arc::clone(&deps.partitions),
        past: deps.past.clone(),
        directory: deps.metadata.view(),
        peers: deps.peers.clone(),
        past_turns: Arc::new(Semaphore::new(PAST_TURNS)),
        open: Arc::default(),
    }
}

fn look(deps: &ServiceDeps) -> LookService {
    LookService {
        node: deps.identity.node,
        health: Arc::clone(&deps.health),
        raft: Arc::clone(&deps.raft),
        router: deps.router.clone(),
        vitals: Arc::clone(&deps.vitals),
        standing: Arc::clone(&deps.standing),
        partitions: Arc::clone(&deps.partitions),
        past: deps.past.clone(),
        mirroring: deps.mirroring.clone(),
        gateway: Arc::clone(&deps.gateway),
    }
}

fn status(deps: &ServiceDeps, access: Access) -> Status {
    Status {
        access,
        health: Arc::clone(&deps.health),
        identity: deps.identity.clone(),
        raft: Arc::clone(&deps.raft),
        partitions: Arc::clone(&deps.partitions),
        directory: deps.metadata.view(),
        store: Arc::clone(&deps.store),
        router: deps.router.clone(),
        past: deps.past.clone(),
        mirroring: deps.mirroring.clone(),
        gateway: Arc::clone(&deps.gateway),
        ring: Overview {
            metadata: deps.metadata.clone(),
            health: PeerHealth {
                node: deps.identity.node,
                peers: deps.peers.clone(),
                node_health: Arc::clone(&deps.vitals),
            },
            raft: Arc::clone(&deps.raft),
            past: deps.past.clone(),
            mirroring: deps.mirroring.clone(),
        },
        renewals: Renewals::default(),
    }
}

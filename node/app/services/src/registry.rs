//! Builds the services of a node from its components.

use std::{path::PathBuf, sync::Arc};

use ringtail_backup::SurvivingNode;
use ringtail_checkpoint::CheckpointStore;
use ringtail_gateway::Gateway;
use ringtail_membership::{
    MemberInterceptor, MembershipGuard, NodeHealthMonitor, NodeLifecycle, PeerHealth,
    ReplicaManager, data_directory::NodeIdentity,
};
use ringtail_metadata::{Actor, Metadata};
use ringtail_partition::{Partitions, SiteMachine};
use ringtail_peers::{NodeCredentials, Peers};
use ringtail_raft::RaftNode;
use ringtail_router::Router;
use ringtail_runtime::Clock;
use tokio::sync::Semaphore;
use tonic::service::Routes;

use crate::{
    access::{AccessControl, SignInLinks, SignInService},
    accounts::{AccountOptions, AccountService},
    admin::{AdminService, SettingsPusher},
    analyses::AnalysisService,
    archive::{ArchiveAdminService, ArchiveService, SealedHistory},
    authority::AuthorityService,
    backfill::BackfillTracker,
    backups::{BackupAge, BackupSchedule, BackupService, GroupUploader, PeerBackupService},
    data_api::DataApiService,
    erasure::ErasureService,
    imports::ImportService,
    lookup::EventLookupService,
    mirror::MirrorService,
    peer_queries::PeerQueryService,
    quotas::QuotaService,
    rates::RateService,
    read_path::{LocalReplicas, PeerReplicas},
    realtime::RealtimeService,
    reports::ReportService,
    reprocess::ReprocessService,
    ring::{ClusterOverview, ClusterPoller, NodeStatusService, RingAdminService},
    scrub::ScrubService,
    setup_check::SetupCheckService,
    status::StatusService,
    subscriptions::{ARCHIVE_READS_MAX, EventStreamService, SubscriptionService},
};

/// The services of the node. Clones share their state.
#[derive(Clone)]
pub struct NodeServices {
    pub(crate) deps: ServiceDeps,
    /// Sites, goals, keys and records.
    pub admin: AdminService,
    /// Accounts, teams and the ownership of sites.
    pub accounts: AccountService,
    /// The check of a site's setup.
    pub setup_checks: SetupCheckService,
    /// Funnels, journeys and the other analyses.
    pub analyses: AnalysisService,
    /// Quotas and usage.
    pub quotas: QuotaService,
    /// Exchange rates.
    pub rates: RateService,
    /// Sign-in links for the dashboard.
    pub sign_in: SignInService,
    /// Report queries.
    pub reports: ReportService,
    /// Reports in the format of Google's Data API.
    pub data_api: DataApiService,
    /// Current visitors.
    pub realtime: RealtimeService,
    /// Imports of access logs.
    pub imports: ImportService,
    /// Lookup of a single event.
    pub lookup: EventLookupService,
    /// Membership and placement.
    pub ring: RingAdminService,
    /// Operations on the archive.
    pub archive: ArchiveAdminService,
    /// Backups of the ring.
    pub backups: BackupService,
    /// Event streams and exports.
    pub subscriptions: SubscriptionService,
    /// Reprocessing of history.
    pub reprocess: ReprocessService,
    /// Erasure of visitors, users and sites.
    pub erasures: ErasureService,
    /// The search for damage, and the repair of lost archive files.
    pub scrub: ScrubService,
    /// The rotation of the ring's certificate authority.
    pub authority: AuthorityService,
    /// The status of the node and the ring.
    pub status: StatusService,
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
    /// The directory in which they are stored.
    pub tls_directory: PathBuf,
    /// The commit from which the binary was built.
    pub commit: &'static str,
    /// The settings of scheduled backups, if there are any.
    pub backup_schedule: Option<BackupSchedule>,
    /// The interval at which the partitions are measured for their placement, if they are.
    pub rebalance_interval: Option<std::time::Duration>,
    /// The store with its sealed rows, and the age at which months are sealed.
    pub sealed: SealedHistory,
    /// The connections to the other nodes.
    pub peers: Peers,
    /// Detects that this node was removed from the ring or is an outdated copy.
    pub membership_guard: Arc<MembershipGuard>,
    /// The embedded store of checkpoints.
    pub store: Arc<dyn CheckpointStore>,
    /// The Raft groups on this node.
    pub raft: Arc<RaftNode>,
    /// The handle of the metadata group. It waits for a quorum.
    pub metadata: Metadata,
    /// Loads the state of a site from its rows.
    pub machine: Arc<dyn SiteMachine>,
    /// The partition replicas on this node.
    pub partitions: Arc<Partitions>,
    /// Opens and closes replicas as the placement changes.
    pub replica_manager: Arc<ReplicaManager>,
    /// Forwards events to the leaders of their deps.
    pub router: Router,
    /// The archive and its background jobs.
    pub archive: ArchiveService,
    /// The mirror in ScyllaDB or Cassandra.
    pub mirror: MirrorService,
    /// The lifecycle state of this node.
    pub health: Arc<NodeLifecycle>,
    /// Parses and enriches incoming events.
    pub gateway: Arc<Gateway>,
    /// Writes site settings into the logs of the partitions.
    pub settings: Arc<SettingsPusher>,
    /// The health of all nodes, as last polled.
    pub node_health: Arc<NodeHealthMonitor>,
    /// The settings for accounts.
    pub accounts: Arc<AccountOptions>,
    /// The memory for queries and their caches.
    pub report_memory: ringtail_query::ReportMemory,
}

impl NodeServices {
    /// Builds all services of a node.
    pub fn new(deps: &ServiceDeps) -> Self {
        let metadata_view = deps.metadata.view();
        let access = AccessControl::new(deps.metadata.clone().fail_fast(), Arc::clone(&deps.clock));
        let (partitions, raft) = (Arc::clone(&deps.partitions), Arc::clone(&deps.raft));
        let node = deps.identity.node;
        let local = LocalReplicas::new(node, Arc::clone(&metadata_view), partitions, raft);
        let peers = PeerReplicas::new(metadata_view, local.clone(), deps.peers.clone());
        let reports = ReportService::new(
            access.clone(),
            deps.metadata.clone(),
            Arc::clone(&deps.health),
            local.clone(),
            peers.clone(),
            Arc::clone(&deps.clock),
            deps.report_memory,
        );
        let ring = ring(deps, &access);
        let reprocess = ReprocessService {
            access: access.clone(),
            metadata: deps.metadata.clone().fail_fast(),
            poller: ring.poller.clone(),
            reports: reports.clone(),
        };
        let admin = admin(deps, &access, &reprocess);
        let quotas = QuotaService {
            access: access.clone(),
            metadata: deps.metadata.clone().fail_fast(),
            reports: reports.clone(),
        };
        let erasures = ErasureService {
            quotas: quotas.clone(),
            access: access.clone(),
            node_health: Arc::clone(&deps.node_health),
            metadata: deps.metadata.clone().fail_fast(),
            reprocess: reprocess.clone(),
            mirror_service: deps.mirror.clone(),
        };
        let setup_checks = SetupCheckService {
            node,
            peers: deps.peers.clone(),
            gateway: Arc::clone(&deps.gateway),
            reports: reports.clone(),
        };
        Self {
            deps: deps.clone(),
            accounts: AccountService::new(
                admin.clone(),
                quotas.clone(),
                Arc::clone(&deps.accounts),
            ),
            analyses: AnalysisService::new(setup_checks.clone()),
            setup_checks,
            sign_in: SignInService {
                node,
                peers: deps.peers.clone(),
                local: Arc::new(SignInLinks::new(Arc::clone(&deps.clock))),
            },
            admin,
            quotas,
            rates: RateService {
                metadata: deps.metadata.clone().fail_fast(),
                clock: Arc::clone(&deps.clock),
            },
            erasures: erasures.clone(),
            reprocess,
            data_api: DataApiService {
                reports: reports.clone(),
            },
            subscriptions: subscriptions(deps, &access, &reports),
            reports,
            realtime: RealtimeService::new(
                access.clone(),
                Arc::clone(&deps.health),
                local.clone(),
                peers.clone(),
                Arc::clone(&deps.clock),
            ),
            imports: ImportService::new(
                erasures,
                Arc::clone(&deps.health),
                Arc::clone(&deps.gateway),
                deps.router.clone(),
                local.clone(),
                peers.clone(),
            ),
            lookup: EventLookupService {
                access: access.clone(),
                health: Arc::clone(&deps.health),
                local,
                peers,
                partitions: Arc::clone(&deps.partitions),
                archive_service: deps.archive.clone(),
                gateway: Arc::clone(&deps.gateway),
            },
            backups: backups(deps, &access, &ring),
            ring,
            archive: ArchiveAdminService {
                access: access.clone(),
                partitions: Arc::clone(&deps.partitions),
                archive_service: deps.archive.clone(),
            },
            scrub: ScrubService {
                deps: deps.clone(),
                poller: poller(deps),
                verification: Arc::default(),
            },
            authority: authority(deps),
            status: status(deps, access),
        }
    }

    /// Adds the gRPC services that only members of the ring may call.
    pub fn add_peer_services(&self, routes: Routes, members: &MemberInterceptor) -> Routes {
        let queries = PeerQueryService {
            reports: self.reports.clone(),
            realtime: self.realtime.clone(),
            lookup: self.lookup.clone(),
            imports: self.imports.clone(),
        };
        let uploads = PeerBackupService(self.backups.uploads.clone());
        let event_streams = EventStreamService::new(self.subscriptions.clone());
        let routes = routes
            .add_service(members.restrict(node_status_service(&self.deps).server()))
            .add_service(members.restrict(queries.server()))
            .add_service(members.restrict(self.sign_in.server()))
            .add_service(members.restrict(self.setup_checks.server()))
            .add_service(members.restrict(event_streams.server()))
            .add_service(members.restrict(uploads.server()))
            .add_service(members.restrict(self.deps.archive.sealed_files().server()))
            .add_service(members.restrict(self.scrub.clone().server()))
            .add_service(members.restrict(self.authority.clone().server()));
        match self.deps.archive.objects() {
            Some(objects) => routes.add_service(members.restrict(objects.server())),
            None => routes,
        }
    }

    /// Returns the archive of this node.
    pub const fn archive_service(&self) -> &ArchiveService {
        &self.deps.archive
    }

    /// Returns the health of the other nodes, as this node sees it.
    pub fn peer_health(&self) -> PeerHealth {
        peer_health(&self.deps)
    }
}

fn admin(deps: &ServiceDeps, access: &AccessControl, reprocess: &ReprocessService) -> AdminService {
    AdminService {
        access: access.clone(),
        metadata: deps.metadata.clone().fail_fast(),
        metadata_view: deps.metadata.view(),
        settings: Arc::clone(&deps.settings),
        reprocess: reprocess.clone(),
        passwords: Arc::default(),
        clock: Arc::clone(&deps.clock),
    }
}

fn ring(deps: &ServiceDeps, access: &AccessControl) -> RingAdminService {
    RingAdminService {
        access: access.clone(),
        metadata: deps.metadata.clone().fail_fast(),
        partitions: Arc::clone(&deps.partitions),
        poller: poller(deps),
        node_health: Arc::clone(&deps.node_health),
        credentials: Arc::clone(&deps.credentials),
    }
}

fn authority(deps: &ServiceDeps) -> AuthorityService {
    AuthorityService {
        metadata: deps.metadata.clone(),
        credentials: Arc::clone(&deps.credentials),
        directory: deps.tls_directory.clone(),
        peers: deps.peers.clone(),
        poller: poller(deps),
    }
}

fn backups(deps: &ServiceDeps, access: &AccessControl, ring: &RingAdminService) -> BackupService {
    BackupService {
        access: access.clone(),
        metadata: deps.metadata.clone(),
        poller: ring.poller.clone(),
        peers: deps.peers.clone(),
        clock: Arc::clone(&deps.clock),
        uploads: GroupUploader {
            known_parts: Arc::default(),
            partitions: Arc::clone(&deps.partitions),
            archive_service: deps.archive.clone(),
            cluster: deps.identity.cluster.to_string().into(),
        },
        local: SurvivingNode {
            id: deps.identity.node,
            store: Arc::clone(&deps.store),
            log: Arc::clone(deps.raft.log()),
        },
        machine: Arc::clone(&deps.machine),
        last: Arc::default(),
    }
}

fn subscriptions(
    deps: &ServiceDeps,
    access: &AccessControl,
    reports: &ReportService,
) -> SubscriptionService {
    SubscriptionService {
        engine: Arc::clone(&reports.engine),
        access: access.clone(),
        health: Arc::clone(&deps.health),
        node: deps.identity.node,
        partitions: Arc::clone(&deps.partitions),
        archive_service: deps.archive.clone(),
        metadata_view: deps.metadata.view(),
        peers: deps.peers.clone(),
        archive_permits: Arc::new(Semaphore::new(ARCHIVE_READS_MAX)),
    }
}

fn peer_health(deps: &ServiceDeps) -> PeerHealth {
    PeerHealth {
        node: deps.identity.node,
        peers: deps.peers.clone(),
        node_health: Arc::clone(&deps.node_health),
    }
}

fn poller(deps: &ServiceDeps) -> ClusterPoller {
    ClusterPoller {
        node: deps.identity.node,
        metadata: deps.metadata.clone(),
        peers: deps.peers.clone(),
        own: node_status_service(deps),
    }
}

fn node_status_service(deps: &ServiceDeps) -> NodeStatusService {
    NodeStatusService {
        node: deps.identity.node,
        commit: deps.commit,
        metadata: deps.metadata.clone(),
        health: Arc::clone(&deps.health),
        raft: Arc::clone(&deps.raft),
        router: deps.router.clone(),
        peers: deps.peers.clone(),
        node_health: Arc::clone(&deps.node_health),
        membership_guard: Arc::clone(&deps.membership_guard),
        partitions: Arc::clone(&deps.partitions),
        archive_service: deps.archive.clone(),
        mirror_service: deps.mirror.clone(),
        gateway: Arc::clone(&deps.gateway),
    }
}

fn status(deps: &ServiceDeps, access: AccessControl) -> StatusService {
    StatusService {
        access,
        poller: poller(deps),
        health: Arc::clone(&deps.health),
        identity: deps.identity.clone(),
        raft: Arc::clone(&deps.raft),
        partitions: Arc::clone(&deps.partitions),
        metadata_view: deps.metadata.view(),
        store: Arc::clone(&deps.store),
        router: deps.router.clone(),
        archive_service: deps.archive.clone(),
        mirror_service: deps.mirror.clone(),
        gateway: Arc::clone(&deps.gateway),
        ring: ClusterOverview {
            partitions: Arc::clone(&deps.partitions),
            backup_age: BackupAge::new(
                deps.metadata.view(),
                Arc::clone(&deps.clock),
                deps.backup_schedule.as_ref(),
            ),
            router: deps.router.clone(),
            metadata: deps.metadata.clone(),
            health: peer_health(deps),
            raft: Arc::clone(&deps.raft),
            archive_service: deps.archive.clone(),
            mirror_service: deps.mirror.clone(),
        },
        backfills: BackfillTracker::default(),
    }
}

//! The composition root: every part of a node, made in the order in which they need each other.

mod edge;
mod ground;
mod groups;
mod peer_services;
mod readiness;

use std::{net::TcpListener, sync::Arc};

use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_api::HealthView;
use ringtail_checkpoint::{CheckpointStore, DiskFreeSpace, FreeSpace};
use ringtail_gateway::{CollectorService, Gateway};
use ringtail_membership::{
    NodeLifecycle, ReplicaManager, PeerServer, SaltStore, SaltsFollower, MembershipGuard, NodeHealthMonitor,
    data_directory::{ServingAddresses, DataDirectory, NodeIdentity},
};
use ringtail_metadata::{
    Actor, NodeInfo, FEATURE_LEVEL, METADATA_GROUP, Metadata, NodeAddresses,
};
use ringtail_partition::Partitions;
use ringtail_peers::Peers;
use ringtail_proto::wire::v1::collector_server::CollectorServer;
use ringtail_raft::RaftNode;
use ringtail_router::Router;
use ringtail_runtime::JobRunner;
use ringtail_services::{ServiceDeps, NodeServices, admin::SettingsPusher, forecast::ForecastService};
use tonic_health::server::HealthReporter;

use self::{ground::Ground, groups::Groups};
use crate::{
    config::{self, Config},
    disk_watch, duties,
    exit::{ExitKind, ExitError, exit_error},
    proxy_protocol::ProxyProtocol,
    sql::Sql,
};

/// All parts of a running node.
pub(crate) struct Node {
    pub(crate) identity: NodeIdentity,
    pub(crate) description: NodeInfo,
    actor: Actor,
    pub(crate) health: Arc<NodeLifecycle>,
    pub(crate) health_view: HealthView,
    pub(crate) metrics: PrometheusHandle,
    pub(crate) grpc_health: HealthReporter,
    pub(crate) peers: Peers,
    pub(crate) standing: Arc<MembershipGuard>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) metadata: Metadata,
    pub(crate) forecasting: ForecastService,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) hosting: Arc<ReplicaManager>,
    pub(crate) router: Router,
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) salts: Arc<dyn SaltStore>,
    pub(crate) settings: Arc<SettingsPusher>,
    pub(crate) vitals: Arc<NodeHealthMonitor>,
    pub(crate) services: NodeServices,
    pub(crate) sql: Sql,
    pub(crate) peer_server: PeerServer,
    pub(crate) jobs: JobRunner,
}

impl Node {
    /// Opens what the data directory holds and starts every part; the node replays from here on.
    pub(crate) async fn open(
        config: &Config,
        data: &DataDirectory,
        addresses: &ServingAddresses,
        peer: &TcpListener,
        health: &Arc<NodeLifecycle>,
        metrics: PrometheusHandle,
    ) -> Result<Self, ExitError> {
        let description = description(config, addresses);
        let past = config::archive::open(config, data).await?;
        let ground = Ground::open(data, past.is_enabled()).await?;
        let partitions = config.partitions;
        ground.belong(data, partitions, peer, &description).await?;
        let mirroring = config::mirror::open(config, data)?;
        mirroring.enable_prefetch(&ground.raft);
        let carriers = (&past, &mirroring);
        let groups = Groups::open(config, data, &ground, carriers).await?;
        let (gateway, salts) = edge::open(config, data, &ground, &groups)?;
        let gate = groups.router.gate();
        let free: Arc<dyn FreeSpace> = Arc::new(DiskFreeSpace::new(data.path().to_owned()));
        let deps = ServiceDeps {
            identity: ground.identity.clone(),
            actor: ground.actor.clone(),
            clock: Arc::clone(&ground.clock),
            credentials: Arc::clone(&ground.credentials),
            peers: ground.peers.clone(),
            membership_guard: Arc::clone(&ground.standing),
            store: Arc::clone(&ground.store),
            raft: Arc::clone(&ground.raft),
            metadata: ground.metadata.clone(),
            log: Arc::clone(&groups.log),
            partitions: Arc::clone(&groups.partitions),
            replica_manager: Arc::clone(&groups.hosting),
            router: groups.router.clone(),
            archive: past.clone(),
            mirror: mirroring.clone(),
            health: Arc::clone(health),
            gateway: Arc::clone(&gateway),
            settings: settings_pusher(&ground, &groups),
            node_health: vitals(&ground, &groups, health, &free),
        };
        let services = NodeServices::new(&deps);
        let sql = Sql::start(
            config,
            &services.reports,
            &past,
            &groups.partitions,
            &ground.peers,
        )?;
        let peer_server = peer_services::serve(peer, &deps, &services, &salts, &sql)?;
        disk_watch::look(&*free, &gate, config.disk_reserve_bytes);
        let mut node = Self {
            health: Arc::clone(health),
            health_view: HealthView {
                health: Arc::clone(health),
                gate: Arc::clone(&gate),
                metadata_view: ground.metadata.view(),
            },
            metrics,
            grpc_health: HealthReporter::new(),
            settings: deps.settings,
            vitals: deps.node_health,
            identity: ground.identity,
            actor: ground.actor,
            description,
            peers: ground.peers,
            standing: ground.standing,
            store: ground.store,
            raft: ground.raft,
            metadata: ground.metadata,
            forecasting: config::forecast::open(config)?,
            partitions: groups.partitions,
            hosting: groups.hosting,
            router: groups.router,
            gateway,
            salts,
            services,
            sql,
            peer_server,
            jobs: JobRunner::default(),
        };
        node.jobs = duties::start(&node, free, gate, config.disk_reserve_bytes);
        for follower in &groups.followers {
            node.jobs.adopt("leader tracking", follower.abort_handle());
        }
        Ok(node)
    }

    /// Keeps the salts those of the ring.
    pub(crate) fn salts_follower(&self) -> Result<SaltsFollower, ExitError> {
        let group = self.raft.group(METADATA_GROUP);
        Ok(SaltsFollower {
            group: group.ok_or_else(|| ExitError::failure("the metadata's group is not open"))?,
            peers: self.peers.clone(),
            salts: Arc::clone(&self.salts),
        })
    }

    /// True when the ring is this node.
    pub(crate) fn is_alone(&self) -> bool {
        let nodes = self.metadata.view().nodes();
        nodes.iter().filter(|node| node.is_member()).count() <= 1
    }

    /// For whom the connections of proxies speak.
    pub(crate) fn proxy_protocol(&self, config: &Config) -> ProxyProtocol {
        let trusted = &self.gateway.settings().trusted_proxies;
        ProxyProtocol::new(config.proxy_protocol.then(|| trusted.clone()))
    }

    /// The service that takes events over gRPC.
    pub(crate) fn collector(&self) -> CollectorServer<CollectorService> {
        CollectorService::server(Arc::clone(&self.gateway))
    }

    /// Waits for a failure after which only a restart helps; says what failed. The log on disk has everything.
    pub(crate) async fn failed(&self) -> ExitError {
        tokio::select! {
            // The disk's failure makes the others.
            biased;
            error = self.raft.log().failed() => ExitError::new(ExitKind::Disk, error),
            failure = self.partitions.failed() => ExitError::new(ExitKind::Disk, failure),
            objection = self.standing.wait_until_invalid() => {
                // Nobody would take it from here.
                self.health_view.gate.stop();
                exit_error(objection)
            }
            error = self.raft.failed() => ExitError::failure(error),
        }
    }

    /// Who this node is in the audit log.
    pub(crate) fn actor(&self) -> &Actor {
        &self.actor
    }
}

fn settings_pusher(ground: &Ground, groups: &Groups) -> Arc<SettingsPusher> {
    let (metadata, router) = (ground.metadata.clone(), groups.router.clone());
    Arc::new(SettingsPusher::new(metadata, router, ground.actor.clone()))
}

fn vitals(
    ground: &Ground,
    groups: &Groups,
    health: &Arc<NodeLifecycle>,
    free: &Arc<dyn FreeSpace>,
) -> Arc<NodeHealthMonitor> {
    let (clock, gate) = (Arc::clone(&ground.clock), groups.router.gate());
    let (health, free) = (Arc::clone(health), Arc::clone(free));
    Arc::new(NodeHealthMonitor::new(ground.identity.node, clock, gate, health, free))
}

fn description(config: &Config, addresses: &ServingAddresses) -> NodeInfo {
    NodeInfo {
        addresses: NodeAddresses {
            http: addresses.http.clone(),
            grpc: addresses.grpc.clone(),
            peer: addresses.peer.clone(),
        },
        zone: config.zone.clone(),
        feature_level: FEATURE_LEVEL.min(config.feature_level_max),
    }
}

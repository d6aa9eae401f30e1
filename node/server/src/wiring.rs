//! The composition root, which creates the components of a node in dependency order.

mod catch_up;
mod core_services;
mod gateway;
mod groups;
mod log;
mod peer_services;
mod readiness;
mod store;
mod store_replacement;

use std::{net::TcpListener, sync::Arc};

use metrics_exporter_prometheus::PrometheusHandle;
use ringtail_api::HealthView;
use ringtail_checkpoint::{CheckpointStore, DiskFreeSpace, FreeSpace};
use ringtail_gateway::{CollectorService, Gateway, LimitedMessages};
use ringtail_membership::{
    MembershipGuard, NodeHealthMonitor, NodeLifecycle, PeerServer, ReplicaManager, SaltStore,
    SaltsFollower,
    data_directory::{DataDirectory, NodeIdentity, ServingAddresses},
};
use ringtail_metadata::{Actor, FEATURE_LEVEL, METADATA_GROUP, Metadata, NodeAddresses, NodeInfo};
use ringtail_partition::Partitions;
use ringtail_peers::{NodeCredentials, Peers};
use ringtail_proto::wire::v1::collector_server::CollectorServer;
use ringtail_raft::RaftNode;
use ringtail_router::Router;
use ringtail_runtime::{Clock, JobRunner};
use ringtail_services::{
    NodeServices, ServiceDeps, admin::SettingsPusher, archive::SealedHistory,
    forecast::ForecastService,
};
use tonic_health::server::HealthReporter;

use self::{core_services::CoreServices, groups::PartitionServices};
use crate::{
    config::{self, Config},
    disk_watch,
    exit::{ExitError, ExitKind, exit_error},
    jobs,
    proxy_protocol::ProxyProtocol,
    sql::SqlService,
};

/// All components of a running node.
pub(crate) struct RunningNode {
    pub(crate) identity: NodeIdentity,
    pub(crate) node_info: NodeInfo,
    actor: Actor,
    pub(crate) health: Arc<NodeLifecycle>,
    pub(crate) health_view: HealthView,
    pub(crate) metrics: PrometheusHandle,
    pub(crate) grpc_health: HealthReporter,
    pub(crate) peers: Peers,
    pub(crate) credentials: Arc<NodeCredentials>,
    pub(crate) membership_guard: Arc<MembershipGuard>,
    pub(crate) store: Arc<dyn CheckpointStore>,
    pub(crate) raft: Arc<RaftNode>,
    pub(crate) metadata: Metadata,
    pub(crate) forecast_service: ForecastService,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) replica_manager: Arc<ReplicaManager>,
    pub(crate) router: Router,
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) salts: Arc<dyn SaltStore>,
    pub(crate) settings: Arc<SettingsPusher>,
    pub(crate) node_health: Arc<NodeHealthMonitor>,
    pub(crate) services: NodeServices,
    pub(crate) sql: SqlService,
    pub(crate) peer_server: PeerServer,
    pub(crate) jobs: JobRunner,
}

impl RunningNode {
    /// Opens the data directory's contents and starts all components. Log replay begins here.
    pub(crate) async fn open(
        config: &Config,
        data: &DataDirectory,
        addresses: &ServingAddresses,
        peer: &TcpListener,
        health: &Arc<NodeLifecycle>,
        metrics: PrometheusHandle,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, ExitError> {
        let node_info = node_info(config, addresses);
        let cities = gateway::open_cities(config)?;
        let archive_service = config::archive::open(config, data).await?;
        let core = CoreServices::open(config, data, &archive_service, clock).await?;
        let partitions = config.partitions;
        core.bootstrap_or_join(data, partitions, peer, &node_info)
            .await?;
        let mirror_service = config::mirror::open(config, data)?;
        mirror_service.enable_prefetch(&core.raft);
        let exporters = (&archive_service, &mirror_service);
        let groups = PartitionServices::open(config, data, &core, exporters).await?;
        let (gateway, salts) = gateway::open(config, data, &core, &groups, cities)?;
        let gate = groups.router.gate();
        let free_space: Arc<dyn FreeSpace> = Arc::new(DiskFreeSpace::new(data.path().to_owned()));
        let forecast_service = config::forecast::open(config)?;
        let deps = ServiceDeps {
            accounts: Arc::new(config::accounts::options(config, &forecast_service)?),
            identity: core.identity.clone(),
            actor: core.actor.clone(),
            clock: Arc::clone(&core.clock),
            credentials: Arc::clone(&core.credentials),
            tls_directory: data.tls(),
            commit: env!("BUILD_COMMIT"),
            backup_schedule: config.backup_schedule(),
            rebalance_interval: config.rebalance_interval(),
            sealed: SealedHistory {
                node: core.identity.node,
                store: Arc::clone(&core.store),
                after_days: config.history_seal_days,
            },
            peers: core.peers.clone(),
            membership_guard: Arc::clone(&core.membership_guard),
            store: core.store.clone(),
            raft: Arc::clone(&core.raft),
            metadata: core.metadata.clone(),
            machine: Arc::new(ringtail_aggregator::Aggregator::default()),
            partitions: Arc::clone(&groups.partitions),
            replica_manager: Arc::clone(&groups.replica_manager),
            router: groups.router.clone(),
            archive: archive_service.clone(),
            mirror: mirror_service.clone(),
            health: Arc::clone(health),
            gateway: Arc::clone(&gateway),
            settings: settings_pusher(&core, &groups),
            node_health: node_health(&core, &groups, health, &free_space),
            report_memory: config.memory_limit().report_memory(),
        };
        let services = NodeServices::new(&deps);
        let sql = SqlService::start(
            config,
            &services.reports,
            &archive_service,
            &groups.partitions,
            &core.peers,
        )?;
        let peer_server = peer_services::serve(peer, &deps, &services, &salts, &sql)?;
        disk_watch::update_gate(&*free_space, &gate, config.disk_reserve_bytes);
        let mut node = Self {
            health: Arc::clone(health),
            health_view: HealthView {
                health: Arc::clone(health),
                has_caught_up: Arc::default(),
                node_health: Arc::clone(&deps.node_health),
                gate: Arc::clone(&gate),
                metadata_view: core.metadata.view(),
            },
            metrics,
            grpc_health: HealthReporter::new(),
            settings: deps.settings,
            node_health: deps.node_health,
            identity: core.identity,
            actor: core.actor,
            node_info,
            peers: core.peers,
            credentials: Arc::clone(&core.credentials),
            membership_guard: core.membership_guard,
            store: core.store,
            raft: core.raft,
            metadata: core.metadata,
            forecast_service,
            partitions: groups.partitions,
            replica_manager: groups.replica_manager,
            router: groups.router,
            gateway,
            salts,
            services,
            sql,
            peer_server,
            jobs: JobRunner::new(Arc::clone(&core.clock)),
        };
        node.jobs = jobs::start(&node, core.clock, free_space, gate, config, data);
        let renewal = ringtail_membership::renew_certificate(core.credentials, data.tls());
        node.jobs.spawn("certificate renewal", renewal);
        for follower in &groups.leader_watchers {
            node.jobs.adopt("leader tracking", follower.abort_handle());
        }
        Ok(node)
    }

    /// Returns the job that synchronizes the salts with the metadata leader.
    pub(crate) fn salts_follower(&self) -> Result<SaltsFollower, ExitError> {
        let group = self.raft.group(METADATA_GROUP);
        Ok(SaltsFollower {
            group: group.ok_or_else(|| ExitError::failure("the metadata group is not open"))?,
            peers: self.peers.clone(),
            salts: Arc::clone(&self.salts),
        })
    }

    /// Returns `true` if this node is the ring's only member.
    pub(crate) fn is_single_node(&self) -> bool {
        let nodes = self.metadata.view().nodes();
        nodes.iter().filter(|node| node.is_member()).count() <= 1
    }

    /// Returns the reader for the PROXY headers of trusted proxies.
    pub(crate) fn proxy_protocol(&self, config: &Config) -> ProxyProtocol {
        let trusted = &self.gateway.settings().trusted_proxies;
        ProxyProtocol::new(config.proxy_protocol.then(|| trusted.clone()))
    }

    /// Returns the gRPC service that receives events.
    pub(crate) fn collector(&self) -> LimitedMessages<CollectorServer<CollectorService>> {
        CollectorService::server(Arc::clone(&self.gateway))
    }

    /// Waits for a failure that requires a restart and returns it. The log on disk has all acknowledged data.
    pub(crate) async fn failed(&self) -> ExitError {
        tokio::select! {
            // Check the disk first, because its failure causes the others.
            biased;
            error = self.raft.log().failed() => ExitError::new(ExitKind::Disk, error),
            failure = self.partitions.failed() => ExitError::new(ExitKind::Disk, failure),
            objection = self.membership_guard.wait_until_invalid() => {
                // Stop accepting events, because the ring would not accept them from this node.
                self.health_view.gate.stop();
                exit_error(objection)
            }
            error = self.raft.failed() => ExitError::failure(error),
        }
    }

    /// Returns this node's identity for the audit log.
    pub(crate) fn actor(&self) -> &Actor {
        &self.actor
    }
}

fn settings_pusher(core: &CoreServices, groups: &PartitionServices) -> Arc<SettingsPusher> {
    let (metadata, router) = (core.metadata.clone(), groups.router.clone());
    Arc::new(SettingsPusher::new(metadata, router, core.actor.clone()))
}

fn node_health(
    core: &CoreServices,
    groups: &PartitionServices,
    health: &Arc<NodeLifecycle>,
    free_space: &Arc<dyn FreeSpace>,
) -> Arc<NodeHealthMonitor> {
    let (clock, gate) = (Arc::clone(&core.clock), groups.router.gate());
    let (health, free_space) = (Arc::clone(health), Arc::clone(free_space));
    Arc::new(NodeHealthMonitor::new(
        core.identity.node,
        clock,
        gate,
        health,
        free_space,
    ))
}

fn node_info(config: &Config, addresses: &ServingAddresses) -> NodeInfo {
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

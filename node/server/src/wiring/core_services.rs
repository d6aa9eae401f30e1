//! The core services of a node: the store, the Raft log and groups, the peer connections and the metadata.

use std::{net::TcpListener, sync::Arc, time::Duration};

use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_membership::{
    MembershipGuard, bootstrap, check_advertised, check_feature_level, check_recorded_time,
    credentials,
    data_directory::{BOOTSTRAP_NODE, DataDirectory, NodeIdentity},
    wait_for_metadata,
};
use ringtail_metadata::{
    Actor, METADATA_GROUP, Metadata, MetadataDeps, MetadataMachine, NodeInfo, RingLink,
};
use ringtail_peers::{NodeCredentials, Peers};
use ringtail_proto::UnixMillis;
use ringtail_raft::{Channels, PeerTransport, RaftNode, RaftOptions, SnapshotStaging, TailLimits};
use ringtail_runtime::Clock;
use ringtail_sealed::SealedStore;
use ringtail_services::archive::ArchiveService;

use super::{
    log::{LogOpener, channels},
    store::{FoundStore, OpenStore, check_cluster},
    store_replacement::{StoreReplacement, remove_leftovers},
};
use crate::{
    config::{Config, archive::sealed_reader},
    exit::{ExitError, exit_error},
    faults::InjectedFault,
};

/// The services that all other components depend on.
pub(super) struct CoreServices {
    /// The fault injected to test the chaos checkers. It is always `InjectedFault::None` in production.
    pub(super) fault: InjectedFault,
    pub(super) identity: NodeIdentity,
    pub(super) actor: Actor,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) credentials: Arc<NodeCredentials>,
    pub(super) peers: Peers,
    pub(super) membership_guard: Arc<MembershipGuard>,
    pub(super) store: Arc<SealedStore>,
    pub(super) raft: Arc<RaftNode>,
    pub(super) metadata: Metadata,
}

impl CoreServices {
    /// Opens the store, the log and the metadata. Without an archive, purged log segments are kept.
    pub(super) async fn open(
        config: &Config,
        data: &DataDirectory,
        archive: &ArchiveService,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, ExitError> {
        let fault = InjectedFault::from_env()?;
        let credentials = Arc::new(credentials(data).map_err(exit_error)?);
        metrics::gauge!("ringtail_replicate_certificate_expires_seconds")
            .set(credentials.expires_unix_seconds() as f64);
        let peers = Peers::new(&credentials).map_err(ExitError::damaged)?;
        peers.cache_lookups_in(data.resolved_addresses());
        let membership_guard = Arc::new(MembershipGuard::open(data).map_err(exit_error)?);
        let staging = SnapshotStaging::open(Arc::new(LocalDisk), &data.snapshots())
            .map_err(ExitError::damaged)?;
        let opener = LogOpener {
            data,
            options: LogOptions {
                keeps_purged: !archive.is_enabled(),
                ..config
                    .memory_limit()
                    .log_options(expected_partitions(config, data))
            },
            peers: &peers,
        };
        let (store, log) =
            open_storage(config, &opener, &membership_guard, &staging, archive).await?;
        let (store, machine) = store.accept(data);
        let store = Arc::new(SealedStore::new(store, sealed_reader(config, data)?));
        let raft = start_raft(config, data, &peers, log, staging, fault)?;
        check_recorded_time(data.path(), &*clock);
        let metadata = open_metadata(&raft, machine, &peers, &clock).await?;
        Ok(Self {
            fault,
            identity: data.identity.clone(),
            actor: Actor::new(format!("node {}", data.identity.node)),
            clock,
            credentials,
            metadata: metadata.with_seed_nodes(peers.nodes()),
            peers,
            membership_guard,
            store,
            raft,
        })
    }

    /// Bootstraps the ring or waits for its metadata, then checks that this node is compatible with it.
    pub(super) async fn bootstrap_or_join(
        &self,
        data: &DataDirectory,
        partitions: u32,
        peer: &TcpListener,
        node_info: &NodeInfo,
    ) -> Result<(), ExitError> {
        let (raft, metadata) = (&self.raft, &self.metadata);
        let node = self.identity.node;
        if node == BOOTSTRAP_NODE {
            let (identity, actor) = (&self.identity, &self.actor);
            bootstrap(identity, partitions, raft, metadata, node_info, actor)
                .await
                .map_err(exit_error)?;
        }
        wait_for_metadata(node, raft, metadata, &self.credentials, peer, node_info)
            .await
            .map_err(exit_error)?;
        check_feature_level(&metadata.view(), node_info.feature_level).map_err(exit_error)?;
        self.check_address(node_info)?;
        check_cluster(data, &metadata.view())
    }

    /// Fails if the ring has other members and they cannot connect to this node's address.
    fn check_address(&self, node_info: &NodeInfo) -> Result<(), ExitError> {
        let nodes = self.metadata.view().nodes();
        let is_another = |id| id != self.identity.node;
        let mut members = nodes.iter().filter(|node| node.is_member());
        if members.any(|member| is_another(member.id)) {
            check_advertised(&node_info.addresses.peer).map_err(exit_error)
        } else {
            Ok(())
        }
    }

    /// Returns the lookup of gRPC channels to peers.
    pub(super) fn channels(&self) -> Channels {
        channels(&self.peers)
    }
}

fn start_raft(
    config: &Config,
    data: &DataDirectory,
    peers: &Peers,
    log: Arc<SegmentLog>,
    staging: SnapshotStaging,
    fault: InjectedFault,
) -> Result<Arc<RaftNode>, ExitError> {
    let transport = PeerTransport {
        channels: channels(peers),
        staging: Some(staging),
    };
    let options = fault.raft_options(RaftOptions {
        tail: TailLimits {
            age_max: Duration::from_secs(config.log_tail_seconds_max),
            log_bytes_max: config.log_tail_bytes_max,
        },
        ..RaftOptions::new(data.identity.node)
    });
    let raft = RaftNode::start(options, log, transport).map_err(ExitError::failure)?;
    Ok(Arc::new(raft))
}

/// Opens the store and the log, and replaces them if they are damaged.
async fn open_storage(
    config: &Config,
    opener: &LogOpener<'_>,
    membership_guard: &MembershipGuard,
    staging: &SnapshotStaging,
    archive: &ArchiveService,
) -> Result<(OpenStore, Arc<SegmentLog>), ExitError> {
    let (data, peers) = (opener.data, opener.peers);
    let options = config
        .memory_limit()
        .store_options(expected_partitions(config, data));
    let found = FoundStore::open(data, options.clone())?;
    let view = match &found {
        FoundStore::Open(open) => open.machine.view(),
        FoundStore::Damaged(damage) => StoreReplacement::prepare(data, damage)?.view(),
    };
    let known = match view.peer_addresses() {
        known if known.is_empty() => data.peers().map_err(exit_error)?,
        known => known,
    };
    peers.set_addresses(&known).map_err(ExitError::damaged)?;
    // Check this before opening the log, so that a rejected start changes nothing.
    membership_guard
        .check_at_startup(peers, &view)
        .await
        .map_err(exit_error)?;
    let log = opener.open(&view, known).await?;
    remove_leftovers(data)?;
    let replacement = match found.check(data.identity.node, &log, staging).await? {
        FoundStore::Open(open) => return Ok((open, log)),
        FoundStore::Damaged(damage) => StoreReplacement::prepare(data, &damage)?,
    };
    let log = replacement
        .run(opener, log, options.clone(), archive)
        .await?;
    match FoundStore::open(data, options)? {
        FoundStore::Open(open) => Ok((open, log)),
        FoundStore::Damaged(damage) => Err(ExitError::damaged(damage)),
    }
}

async fn open_metadata(
    raft: &RaftNode,
    machine: MetadataMachine,
    peers: &Peers,
    clock: &Arc<dyn Clock>,
) -> Result<Metadata, ExitError> {
    let machine = Arc::new(machine);
    let opened = raft.open_group(METADATA_GROUP, machine.clone()).await;
    let group = opened.map_err(ExitError::damaged)?;
    let deps = Arc::new(SystemDeps(Arc::clone(clock)));
    let link = Arc::new(RingLink::new(channels(peers)));
    Ok(Metadata::new(group, machine, deps).with_link(link))
}

struct SystemDeps(Arc<dyn Clock>);

impl MetadataDeps for SystemDeps {
    fn now(&self) -> UnixMillis {
        self.0.now()
    }

    fn random(&self) -> [u8; 32] {
        let mut bytes = [0; 32];
        getrandom::fill(&mut bytes).expect("the system's random number generator failed");
        bytes
    }
}

/// Returns the number of partitions between which the caches are divided. The setting applies only to a new ring.
fn expected_partitions(config: &Config, data: &DataDirectory) -> u32 {
    config
        .partitions
        .max(ringtail_checkpoint::EmbeddedStore::estimate_partitions(
            &data.store(),
        ))
}

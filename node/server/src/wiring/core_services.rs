//! The core services of a node: the store, the Raft log and groups, the peer connections and the metadata.

use std::{net::TcpListener, sync::Arc, time::Duration};

use ringtail_checkpoint::{CheckpointStore, EmbeddedStore};
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_membership::{
    MembershipGuard, bootstrap, check_advertised, check_feature_level, check_recorded_time,
    credentials,
    data_directory::{BOOTSTRAP_NODE, DataDirectory, NodeIdentity},
    wait_for_metadata,
};
use ringtail_metadata::{
    Actor, ClusterId, METADATA_GROUP, Metadata, MetadataDeps, MetadataMachine, NodeInfo, RingLink,
};
use ringtail_peers::{NodeCredentials, Peers};
use ringtail_proto::UnixMillis;
use ringtail_raft::{Channels, PeerTransport, RaftNode, RaftOptions, SnapshotStaging, TailLimits};
use ringtail_runtime::Clock;

use crate::{
    config::Config,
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
    pub(super) store: Arc<dyn CheckpointStore>,
    pub(super) raft: Arc<RaftNode>,
    pub(super) metadata: Metadata,
}

impl CoreServices {
    /// Opens the store, the log and the metadata. Without an archive, purged log segments are kept.
    pub(super) async fn open(
        config: &Config,
        data: &DataDirectory,
        is_archived: bool,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, ExitError> {
        let fault = InjectedFault::from_env()?;
        let credentials = Arc::new(credentials(data).map_err(exit_error)?);
        metrics::gauge!("ringtail_replicate_certificate_expires_seconds")
            .set(credentials.expires_unix_seconds() as f64);
        let peers = Peers::new(&credentials).map_err(ExitError::damaged)?;
        peers.cache_lookups_in(data.resolved_addresses());
        let store = open_store(config, data)?;
        let machine = MetadataMachine::open(Arc::clone(&store)).map_err(ExitError::damaged)?;
        let known = match machine.view().peer_addresses() {
            known if known.is_empty() => data.peers().map_err(exit_error)?,
            known => known,
        };
        peers.set_addresses(&known).map_err(ExitError::damaged)?;
        let membership_guard = Arc::new(MembershipGuard::open(data).map_err(exit_error)?);
        // Check this before opening the log, so that a rejected start changes nothing.
        membership_guard
            .check_at_startup(&peers, &machine.view())
            .await
            .map_err(exit_error)?;
        let log_options = LogOptions {
            keeps_purged: !is_archived,
            ..config.memory_limit().log_options(config.partitions)
        };
        let log = super::log::open(data, log_options, &peers, known).await?;
        let raft = start_raft(config, data, &peers, log, fault)?;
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
        self.check_cluster(data)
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

    /// Fails if the store and the identity belong to different rings.
    fn check_cluster(&self, data: &DataDirectory) -> Result<(), ExitError> {
        let cluster = ClusterId(self.identity.cluster.as_u128());
        let found = self.metadata.view().cluster();
        let Some(found) = found.filter(|found| found.id != cluster) else {
            return Ok(());
        };
        let message = format!(
            "{} belongs to cluster {}, but its store belongs to cluster {}; files of two data directories \
             were mixed",
            data.path().display(),
            cluster,
            found.id
        );
        Err(ExitError::damaged(message))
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
    fault: InjectedFault,
) -> Result<Arc<RaftNode>, ExitError> {
    let disk = Arc::new(LocalDisk);
    let transport = PeerTransport {
        channels: channels(peers),
        staging: Some(SnapshotStaging::open(disk, &data.snapshots()).map_err(ExitError::damaged)?),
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

fn channels(peers: &Peers) -> Channels {
    let peers = peers.clone();
    Arc::new(move |node| peers.channel(node))
}

fn open_store(
    config: &Config,
    data: &DataDirectory,
) -> Result<Arc<dyn CheckpointStore>, ExitError> {
    let options = config.memory_limit().store_options(config.partitions);
    let store = EmbeddedStore::open(&data.store(), options).map_err(ExitError::damaged)?;
    Ok(Arc::new(store))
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

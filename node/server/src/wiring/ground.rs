//! What a node stands on: its store, its log with the groups in it, the way to the others, and the ring's metadata.

use std::{net::TcpListener, sync::Arc};

use ringtail_checkpoint::{CheckpointStore, EmbeddedOptions, EmbeddedStore};
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_membership::{
    MembershipGuard, check_advertised, check_feature_level, credentials,
    data_directory::{DataDirectory, BOOTSTRAP_NODE, NodeIdentity},
    bootstrap, wait_for_metadata,
};
use ringtail_metadata::{
    Actor, ClusterId, NodeInfo, METADATA_GROUP, Metadata, MetadataMachine, RingLink, MetadataDeps,
};
use ringtail_peers::{NodeCredentials, Peers};
use ringtail_proto::UnixMillis;
use ringtail_raft::{Channels, PeerTransport, RaftNode, RaftOptions, SnapshotStaging};
use ringtail_runtime::{Clock, SystemClock};

use crate::{
    exit::{ExitError, exit_error},
    faults::Fault,
};

/// What everything else is built upon.
pub(super) struct Ground {
    /// Injected for the tests of checkers; none in a node that serves.
    pub(super) fault: Fault,
    pub(super) identity: NodeIdentity,
    pub(super) actor: Actor,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) credentials: Arc<NodeCredentials>,
    pub(super) peers: Peers,
    pub(super) standing: Arc<MembershipGuard>,
    pub(super) store: Arc<dyn CheckpointStore>,
    pub(super) raft: Arc<RaftNode>,
    pub(super) metadata: Metadata,
}

impl Ground {
    /// Opens store, log and metadata.
    /// Purged log is kept aside unless it is archived.
    pub(super) async fn open(data: &DataDirectory, is_archived: bool) -> Result<Self, ExitError> {
        let fault = Fault::injected()?;
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let credentials = Arc::new(credentials(data).map_err(exit_error)?);
        metrics::gauge!("ringtail_replicate_certificate_expires_seconds")
            .set(credentials.expires_unix_seconds() as f64);
        let peers = Peers::new(&credentials).map_err(ExitError::damaged)?;
        let store = open_store(data)?;
        let machine = MetadataMachine::open(Arc::clone(&store)).map_err(ExitError::damaged)?;
        let known = match machine.view().peer_addresses() {
            known if known.is_empty() => data.peers().map_err(exit_error)?,
            known => known,
        };
        peers.set_addresses(&known).map_err(ExitError::damaged)?;
        let standing = Arc::new(MembershipGuard::open(data).map_err(exit_error)?);
        // Before the log is opened: a refused start changes nothing.
        standing
            .check_at_startup(&peers, &machine.view())
            .await
            .map_err(exit_error)?;
        let raft = start_raft(data, &peers, is_archived, fault)?;
        let metadata = open_metadata(&raft, machine, &peers, &clock).await?;
        Ok(Self {
            fault,
            identity: data.identity.clone(),
            actor: Actor::new(format!("node {}", data.identity.node)),
            clock,
            credentials,
            metadata: metadata.with_seed_nodes(peers.nodes()),
            peers,
            standing,
            store,
            raft,
        })
    }

    /// Makes the ring or hears from it, and refuses what does not fit to it.
    pub(super) async fn belong(
        &self,
        data: &DataDirectory,
        partitions: u32,
        peer: &TcpListener,
        description: &NodeInfo,
    ) -> Result<(), ExitError> {
        let (raft, metadata) = (&self.raft, &self.metadata);
        let node = self.identity.node;
        if node == BOOTSTRAP_NODE {
            let (identity, actor) = (&self.identity, &self.actor);
            bootstrap(identity, partitions, raft, metadata, description, actor)
                .await
                .map_err(exit_error)?;
        }
        wait_for_metadata(node, raft, metadata, &self.credentials, peer, description)
            .await
            .map_err(exit_error)?;
        check_feature_level(&metadata.view(), description.feature_level)
            .map_err(exit_error)?;
        self.check_address(description)?;
        self.check_cluster(data)
    }

    /// A node of several has to be found by the others.
    fn check_address(&self, description: &NodeInfo) -> Result<(), ExitError> {
        let nodes = self.metadata.view().nodes();
        let is_another = |id| id != self.identity.node;
        let mut members = nodes.iter().filter(|node| node.is_member());
        match members.any(|member| is_another(member.id)) {
            true => check_advertised(&description.addresses.peer).map_err(exit_error),
            false => Ok(()),
        }
    }

    /// Store and identity have to be of the same ring.
    fn check_cluster(&self, data: &DataDirectory) -> Result<(), ExitError> {
        let cluster = ClusterId(self.identity.cluster.as_u128());
        let found = self.metadata.view().cluster();
        let Some(found) = found.filter(|found| found.id != cluster) else {
            return Ok(());
        };
        let message = format!(
            "{} belongs to cluster {}, its store to cluster {}: parts of two data directories were mixed",
            data.path().display(),
            cluster,
            found.id
        );
        Err(ExitError::damaged(message))
    }

    /// The way to the others.
    pub(super) fn channels(&self) -> Channels {
        channels(&self.peers)
    }
}

fn start_raft(
    data: &DataDirectory,
    peers: &Peers,
    is_archived: bool,
    fault: Fault,
) -> Result<Arc<RaftNode>, ExitError> {
    let disk = Arc::new(LocalDisk);
    let log_options = LogOptions {
        keeps_purged: !is_archived,
        ..LogOptions::default()
    };
    let (log, report) =
        SegmentLog::open(disk.clone(), &data.log(), log_options).map_err(ExitError::damaged)?;
    match report.torn_tail {
        Some(_) => tracing::info!(%report, "log opened"),
        None => tracing::debug!(%report, "log opened"),
    }
    let peering = PeerTransport {
        channels: channels(peers),
        staging: Some(SnapshotStaging::open(disk, &data.snapshots()).map_err(ExitError::damaged)?),
    };
    let options = fault.raft_options(RaftOptions::new(data.identity.node));
    let raft = RaftNode::start(options, log, peering).map_err(ExitError::failure)?;
    Ok(Arc::new(raft))
}

fn channels(peers: &Peers) -> Channels {
    let peers = peers.clone();
    Arc::new(move |node| peers.channel(node))
}

fn open_store(data: &DataDirectory) -> Result<Arc<dyn CheckpointStore>, ExitError> {
    let store = EmbeddedStore::open(&data.store(), EmbeddedOptions::default())
        .map_err(ExitError::damaged)?;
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
    let seams = Arc::new(SystemSeams(Arc::clone(clock)));
    let link = Arc::new(RingLink::new(channels(peers)));
    Ok(Metadata::new(group, machine, seams).with_link(link))
}

struct SystemSeams(Arc<dyn Clock>);

impl MetadataDeps for SystemSeams {
    fn now(&self) -> UnixMillis {
        self.0.now()
    }

    fn random(&self) -> [u8; 32] {
        let mut bytes = [0; 32];
        getrandom::fill(&mut bytes).expect("the system has randomness");
        bytes
    }
}

//! All Raft groups of this process.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::candidacy::Candidacy;
use openraft::Config;
use parking_lot::Mutex;
use ringtail_log::{GroupLog, LogError, SegmentLog};
use ringtail_proto::wire::peer::raft_server::{Raft as RaftRpc, RaftServer};
use ringtail_proto::{GroupId, NodeId};
use ringtail_runtime::{boxed, spawn_blocking};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;

use crate::applied_state::AppliedState;
use crate::convert;
use crate::error::RaftError;
use crate::failure::{self, FirstFailure};
use crate::group::Group;
use crate::heartbeat;
use crate::log_store::{LogStore, durably};
use crate::log_tail::LogTail;
use crate::machine::Machine;
use crate::machine_adapter::MachineAdapter;
use crate::options::RaftOptions;
use crate::purge;
use crate::replay_progress;
use crate::snapshot::{SnapshotPrefetch, SnapshotStaging};
use crate::transport::{self, Channels, HasQuorum, Links, Network, RaftService, no_channels};
use crate::types::Raft;

/// All Raft groups of this process: one log, one heartbeat timer, one connection to each other node.
pub struct RaftNode {
    shared: SharedByGroups,
    config: Arc<Config>,
    groups: Arc<Groups>,
    links: Arc<Links>,
    staging: Option<SnapshotStaging>,
    tasks: Vec<JoinHandle<()>>,
    stopped: watch::Sender<bool>,
    failure: FirstFailure,
}

/// The parts of a node to which each of its groups has a handle.
#[derive(Clone)]
pub(crate) struct SharedByGroups {
    pub(crate) options: Arc<RaftOptions>,
    pub(crate) log: Arc<SegmentLog>,
    pub(crate) candidacy: Arc<Candidacy>,
    /// Limits the bytes of all partitions' in-flight proposals.
    pub(crate) proposal_bytes: Arc<Semaphore>,
    /// See [`RaftNode::set_spare_bytes`].
    pub(crate) spare_bytes: Arc<AtomicU64>,
}

/// The resources that groups need to replicate to other nodes.
pub struct PeerTransport {
    /// The connections to other nodes.
    pub channels: Channels,
    /// The directory for incoming snapshots. Without one, the node rejects snapshots.
    pub staging: Option<SnapshotStaging>,
}

impl PeerTransport {
    /// Returns a transport without peers, for a single-node ring.
    #[must_use]
    pub fn none() -> Self {
        Self {
            channels: no_channels(),
            staging: None,
        }
    }
}

/// The open groups; `None` while a group is being opened.
pub(crate) type Groups = Mutex<BTreeMap<GroupId, Option<Group>>>;

impl RaftNode {
    /// Starts without groups. Must be called within a tokio runtime.
    pub fn start(
        options: RaftOptions,
        log: Arc<SegmentLog>,
        peer_transport: PeerTransport,
    ) -> Result<Self, RaftError> {
        options.validate()?;
        let config = options.openraft_config()?;
        let groups = Arc::new(Groups::default());
        let (links, opened) = Links::new(peer_transport.channels);
        let heartbeats = heartbeat::run(groups.clone(), links.clone(), options.heartbeat_interval);
        // Twice the maximum duration of a lease plus an election.
        let failover_timeout = 4 * options.election_timeout_max;
        let detector =
            transport::detect_failures(options.node, groups.clone(), opened, failover_timeout);
        Ok(Self {
            shared: SharedByGroups {
                proposal_bytes: Arc::new(Semaphore::new(options.node_proposal_bytes_max)),
                options: Arc::new(options),
                log,
                candidacy: Arc::default(),
                spare_bytes: Arc::new(AtomicU64::new(u64::MAX)),
            },
            config,
            tasks: vec![
                tokio::spawn(heartbeats),
                tokio::spawn(detector),
                tokio::spawn(purge::run(groups.clone())),
            ],
            groups,
            links,
            staging: peer_transport.staging,
            stopped: watch::Sender::new(false),
            failure: Arc::default(),
        })
    }

    /// Returns the gRPC service through which other nodes reach this node's groups. Expose it only to nodes of the
    /// ring.
    #[must_use]
    pub fn service(&self) -> RaftServer<impl RaftRpc> {
        let stopped = self.stopped.subscribe();
        RaftService::server(self.groups.clone(), self.staging.clone(), stopped)
    }

    /// Sets a source from which new replicas prefetch rows, so that peers send only the remaining ones. Only the first
    /// call has an effect.
    pub fn set_snapshot_prefetch(&self, prefetch: Arc<dyn SnapshotPrefetch>) {
        if let Some(staging) = &self.staging {
            staging.set_prefetch_source(prefetch);
        }
    }

    /// Prevents this node from becoming a leader, by election or by transfer. It continues to lead its current groups
    /// until another node takes over.
    pub fn withdraw_candidacy(&self) {
        self.shared.candidacy.withdraw();
        self.groups().iter().for_each(Group::update_election_timer);
    }

    /// Sets the free disk space beyond the node's reserve. No entries are kept for lagging members while the log is
    /// larger than this.
    pub fn set_spare_bytes(&self, bytes: u64) {
        self.shared.spare_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Purges the entries that are kept only for lagging members, which then need a snapshot.
    ///
    /// # Errors
    /// Fails if a group has stopped.
    #[boxed]
    pub async fn purge_tails(&self) -> Result<(), RaftError> {
        for group in self.groups() {
            group.purge_tail().await?;
        }
        Ok(())
    }

    /// Closes the streams to nodes that have left the ring.
    pub fn disconnect_nodes(&self, is_gone: impl Fn(NodeId) -> bool) {
        self.links.disconnect(is_gone);
    }

    /// Stops a group on this node and keeps its log. Pending proposals fail with an unknown outcome.
    ///
    /// # Errors
    /// Fails if the group had already failed.
    #[boxed]
    pub async fn close_group(&self, group: GroupId) -> Result<(), RaftError> {
        let closed = self.groups.lock().remove(&group).flatten();
        let Some(closed) = closed else {
            return Ok(());
        };
        closed.shut_down().await?;
        if let Some(staging) = &self.staging
            && let Err(error) = staging.delete_partial_files(group).await
        {
            tracing::warn!(%group, %error, "cannot delete the partial snapshot files");
        }
        Ok(())
    }

    /// Discards the log of a closed group that is damaged or has left this node. The vote and the last position are kept: a
    /// node that rejoins must not vote twice in a term, or for a candidate that lacks entries this node helped to
    /// commit.
    ///
    /// # Errors
    /// Fails with [`RaftError::AlreadyOpen`] if the group is open, or with a log error if the log no longer accepts
    /// writes.
    #[boxed]
    pub async fn forget_group(&self, group: GroupId) -> Result<(), RaftError> {
        if self.groups.lock().contains_key(&group) {
            return Err(RaftError::AlreadyOpen(group));
        }
        let log = self.shared.log.group(group);
        Ok(durably(|on_durable| log.forget(on_durable)).await?)
    }

    /// Opens a group: applies the committed entries that the state machine lacks, then starts participating in the
    /// group.
    ///
    /// A group without members waits for [`Group::initialize_single`]. If this node is the only member, it elects
    /// itself immediately. [`Group::ready`] waits until the group can serve requests.
    #[boxed]
    pub async fn open_group(
        &self,
        group: GroupId,
        machine: Arc<dyn Machine>,
    ) -> Result<Group, RaftError> {
        {
            let mut groups = self.groups.lock();
            if groups.contains_key(&group) {
                return Err(RaftError::AlreadyOpen(group));
            }
            groups.insert(group, None);
        }
        let mut reservation = Reservation {
            groups: &self.groups,
            group,
            is_used: false,
        };
        let opened = self.open_reserved(group, machine).await?;
        self.groups.lock().insert(group, Some(opened.clone()));
        opened.update_election_timer();
        reservation.is_used = true;
        tokio::spawn(failure::watch(
            opened.clone(),
            self.groups.clone(),
            self.stopped.subscribe(),
            self.failure.clone(),
        ));
        Ok(opened)
    }

    async fn open_reserved(
        &self,
        group: GroupId,
        machine: Arc<dyn Machine>,
    ) -> Result<Group, RaftError> {
        let log = self.shared.log.group(group);
        let adapter = MachineAdapter::open(log.clone(), machine, self.staging.clone()).await?;
        let state = adapter.state().clone();
        check_log_matches_state(&log, &state)?;
        let tail = Arc::new(Mutex::new(LogTail::default()));
        let opening = Raft::new(
            self.shared.options.node.0,
            self.config.clone(),
            Network::new(
                self.shared.options.node,
                group,
                self.links.clone(),
                self.quorum_check(),
                tail.clone(),
            ),
            LogStore::new(log.clone()),
            adapter,
        );
        let raft = replay_progress::log_progress_until(&log, &state, opening).await;
        let raft = raft.map_err(|error| RaftError::Stopped {
            group,
            cause: error.to_string(),
        })?;
        let opened = Group::new(group, raft, state, tail, self.shared.clone());
        if opened.may_lead() && opened.is_single_voter().await? {
            opened.elect().await?;
        }
        Ok(opened)
    }

    /// Returns a check for whether a quorum has acknowledged this node's leadership within the lease duration.
    fn quorum_check(&self) -> HasQuorum {
        let (groups, lease) = (
            self.groups.clone(),
            self.shared.options.election_timeout_max,
        );
        Arc::new(move |group| {
            let age = find_group(&groups, group).and_then(|group| group.leader_contact_age());
            age.is_some_and(|age| age < lease)
        })
    }

    /// Returns the open group with the given id.
    #[must_use]
    pub fn group(&self, group: GroupId) -> Option<Group> {
        find_group(&self.groups, group)
    }

    /// Returns all open groups, ordered by id.
    #[must_use]
    pub fn groups(&self) -> Vec<Group> {
        open_groups(&self.groups)
    }

    /// Waits until a group stops unexpectedly. The node then no longer participates in that group and must be
    /// restarted. Never returns while all groups are healthy.
    #[boxed]
    pub async fn failed(&self) -> RaftError {
        let mut failure = self.failure.subscribe();
        loop {
            if let Some(error) = failure.borrow_and_update().clone() {
                return error;
            }
            if failure.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Returns the log that the groups share.
    #[must_use]
    pub fn log(&self) -> &Arc<SegmentLog> {
        &self.shared.log
    }

    /// Deletes the files left by a group's interrupted snapshot transfers, so that the next transfer starts from
    /// scratch.
    ///
    /// # Errors
    /// Fails if a snapshot of the group is being received, or on a disk error.
    #[boxed]
    pub async fn delete_partial_snapshots(&self, group: GroupId) -> io::Result<()> {
        match &self.staging {
            Some(staging) => staging.delete_partial_files(group).await,
            None => Ok(()),
        }
    }

    /// Stops all groups, then closes the log. Pending proposals fail with an unknown outcome.
    #[boxed]
    pub async fn shutdown(&self) -> Result<(), RaftError> {
        self.tasks.iter().for_each(JoinHandle::abort);
        self.stopped.send_replace(true);
        self.links.disconnect(|_| true);
        let mut result = Ok(());
        for group in self.groups() {
            result = result.and(group.shut_down().await);
        }
        self.groups.lock().clear();
        let log = self.shared.log.clone();
        let closed = spawn_blocking(move || log.close()).await;
        result.and(closed.map_err(|_| RaftError::Log(LogError::Closed)))
    }
}

impl Drop for RaftNode {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

/// Fails if the log starts after the state machine's durable index, or has no record of a group with durable state.
fn check_log_matches_state(log: &GroupLog, state: &Mutex<AppliedState>) -> Result<(), RaftError> {
    let group = log.group();
    let durable_index = state.lock().durable_index();
    let purged = log.purged().map(convert::log_id);
    if let Some(purged) = purged
        && durable_index < Some(purged)
    {
        return Err(RaftError::StateMissing {
            group,
            durable_index: durable_index.as_ref().map(convert::position),
            purged: convert::position(&purged),
        });
    }
    // Rows can be ahead of the log: they can reach the disk before entries that other nodes have committed, and they
    // can outlive a discarded log. Such rows are complete, so the log starts after them. Only a log with no record of
    // the group is rejected.
    let is_known = log.last().is_some() || log.vote().is_some();
    match durable_index {
        Some(durable_index) if !is_known => Err(RaftError::LogMissing {
            group,
            durable_index: convert::position(&durable_index),
        }),
        _ => Ok(()),
    }
}

pub(crate) fn open_groups(groups: &Groups) -> Vec<Group> {
    groups.lock().values().flatten().cloned().collect()
}

/// Returns the group if it is open.
pub(crate) fn find_group(groups: &Groups, group: GroupId) -> Option<Group> {
    groups.lock().get(&group).cloned().flatten()
}

/// A guard that releases the group's id if opening fails.
struct Reservation<'a> {
    groups: &'a Groups,
    group: GroupId,
    is_used: bool,
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        if !self.is_used {
            self.groups.lock().remove(&self.group);
        }
    }
}

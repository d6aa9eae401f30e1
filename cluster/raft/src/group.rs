//! One Raft group on this node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;
use openraft::Instant as _;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{InitializeError, LinearizableReadError, RaftError as OpenraftError};
use openraft::{EmptyNode, ReadPolicy};
use parking_lot::Mutex;
use ringtail_log::GroupLog;
use ringtail_proto::{GroupId, LogIndex, NodeId};
use ringtail_runtime::boxed;
use ringtail_runtime::trace::TraceParent;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;

use crate::applied_state::AppliedState;
use crate::convert;
use crate::error::RaftError;
use crate::leader_liveness::LeaderLiveness;
use crate::leadership::LeadershipWatch;
use crate::log_tail::LogTail;
use crate::machine::LogPosition;
use crate::options::RaftOptions;
use crate::proposal::Proposal;
use crate::raft_node::SharedByGroups;
use crate::replay_progress;
use crate::types::{Command, Raft};

/// The retry interval for snapshot requests. openraft drops a request that arrives while it is building a snapshot.
const SNAPSHOT_RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The id of the metadata group.
const METADATA: GroupId = GroupId(0);

/// A handle to one Raft group on this node. Clones refer to the same group.
#[derive(Clone)]
pub struct Group {
    inner: Arc<Inner>,
}

struct Inner {
    group: GroupId,
    raft: Raft,
    shared: SharedByGroups,
    state: Arc<Mutex<AppliedState>>,
    leader_liveness: LeaderLiveness,
    tail: Arc<Mutex<LogTail>>,
    /// Limits the number of this group's in-flight proposals.
    proposals: Arc<Semaphore>,
    /// Limits the bytes of this group's in-flight proposals, so that a slow group leaves capacity for the others.
    group_bytes: Arc<Semaphore>,
}

/// The metrics of a group at one point in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMetrics {
    /// Current term.
    pub term: u64,
    /// The leader, if it is known.
    pub leader: Option<NodeId>,
    /// True if this node is the leader.
    pub is_leader: bool,
    /// Index of the last entry in the log.
    pub last: Option<LogIndex>,
    /// Last entry known to be committed.
    pub committed: Option<LogPosition>,
    /// Last entry applied here.
    pub applied: Option<LogPosition>,
    /// The last entry that is durable in the state machine.
    pub durable_index: Option<LogPosition>,
    /// The last entry that was purged from the log.
    pub purged: Option<LogPosition>,
    /// Voters, in order.
    pub voters: Vec<NodeId>,
}

impl Group {
    pub(crate) fn new(
        group: GroupId,
        raft: Raft,
        state: Arc<Mutex<AppliedState>>,
        tail: Arc<Mutex<LogTail>>,
        shared: SharedByGroups,
    ) -> Self {
        let options = &shared.options;
        let group_bytes = Arc::new(Semaphore::new(options.group_proposal_bytes_max()));
        let proposals = Arc::new(Semaphore::new(options.group_proposals_max));
        Self {
            inner: Arc::new(Inner {
                group,
                raft,
                shared,
                state,
                leader_liveness: LeaderLiveness::default(),
                tail,
                proposals,
                group_bytes,
            }),
        }
    }

    /// Returns the group's id.
    #[must_use]
    pub fn id(&self) -> GroupId {
        self.inner.group
    }

    /// Makes this node the group's only member. Does nothing if the group has members.
    #[boxed]
    pub async fn initialize_single(&self) -> Result<(), RaftError> {
        let node = self.inner.shared.options.node.0;
        let members = BTreeMap::from([(node, EmptyNode::default())]);
        match self.inner.raft.initialize(members).await {
            Ok(()) | Err(OpenraftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(error) => Err(self.stopped_error(error)),
        }
    }

    /// Waits for capacity and submits the command to the group. The commands of one caller keep their order.
    ///
    /// An error from this function means that nothing was written. The returned [`Proposal`] reports the command's
    /// outcome.
    #[boxed]
    pub async fn propose(&self, command: Bytes) -> Result<Proposal, RaftError> {
        self.propose_traced(command, TraceParent::default()).await
    }

    /// Like [`Self::propose`], but the followers report their `apply` spans below `trace`.
    #[boxed]
    pub async fn propose_traced(
        &self,
        bytes: Bytes,
        trace: TraceParent,
    ) -> Result<Proposal, RaftError> {
        if self.inner.shared.log.is_full() {
            return Err(RaftError::StorageFull);
        }
        self.submit(Command { bytes, trace }).await
    }

    /// Like [`Self::propose`], but accepts the command even if the disk is full. This is intended for small commands
    /// that allow the log to be purged. They wait until there is free space.
    #[boxed]
    pub async fn propose_even_if_full(&self, command: Bytes) -> Result<Proposal, RaftError> {
        self.submit(command.into()).await
    }

    async fn submit(&self, command: Command) -> Result<Proposal, RaftError> {
        let inner = &self.inner;
        let (bytes, bytes_max) = (command.bytes.len(), inner.shared.options.command_bytes_max);
        if bytes > bytes_max {
            return Err(RaftError::CommandTooLarge { bytes, bytes_max });
        }
        let permits = u32::try_from(bytes.max(1)).expect("options keep commands below 4 GiB");
        // Acquire the node's permits last: a task that waits for the group's permits must not hold any of them.
        let proposal = inner.proposals.clone().acquire_owned().await;
        let group_permit = inner.group_bytes.clone().acquire_many_owned(permits).await;
        // The metadata group must not wait for the others.
        let node_permit = if inner.group == METADATA {
            None
        } else {
            let node_bytes = inner.shared.proposal_bytes.clone();
            Some(node_bytes.acquire_many_owned(permits).await)
        };
        let acquired_permits = (proposal, group_permit, node_permit);
        let (proposal, responder) = Proposal::new(inner.group, acquired_permits);
        inner
            .raft
            .client_write_ff(command, Some(responder))
            .await
            .map_err(|error| self.stopped_error(error))?;
        Ok(proposal)
    }

    /// Declares that the state machine is durable up to and including this entry, which allows the log to be purged.
    ///
    /// Returns once the group has recorded the index; the log is purged in the background. An index at or below the
    /// current one has no effect. If the state machine is still applying the entry, this waits until it has finished.
    #[boxed]
    pub async fn advance_durable_index(&self, durable_index: LogPosition) -> Result<(), RaftError> {
        let log_id = convert::position_log_id(durable_index);
        self.wait_until_applied(durable_index).await?;
        if !self.inner.state.lock().advance_durable_index(log_id) {
            return Ok(());
        }
        let target = Some(log_id);
        let mut snapshots = self.inner.raft.watch_snapshot_progress();
        loop {
            let trigger = self.inner.raft.trigger();
            trigger
                .snapshot()
                .await
                .map_err(|error| self.stopped_error(error))?;
            let reached = snapshots.wait_until_ge(&target);
            match timeout(SNAPSHOT_RETRY_INTERVAL, reached).await {
                Ok(Ok(_)) => break,
                Ok(Err(error)) => return Err(self.stopped_error(error)),
                Err(_elapsed) => {}
            }
        }
        self.inner.tail.lock().release(durable_index.index);
        self.purge_log().await
    }

    /// Waits until the state machine has applied the entry. Fails if the entry was not submitted to it.
    async fn wait_until_applied(&self, position: LogPosition) -> Result<(), RaftError> {
        let entry = convert::position_log_id(position);
        let mut applied_watch = self.watch_applied();
        loop {
            {
                let state = self.inner.state.lock();
                if state.applied() >= Some(entry) {
                    return Ok(());
                }
                if !state.is_submitted(entry) {
                    return Err(RaftError::DurableIndexNotApplied {
                        group: self.inner.group,
                        durable_index: position,
                    });
                }
            }
            let changed = applied_watch.changed().await;
            changed.map_err(|error| self.stopped_error(error))?;
        }
    }

    /// Waits until the group has a leader and this node has applied all previously committed entries.
    #[boxed]
    pub async fn ready(&self) -> Result<(), RaftError> {
        let inner = &self.inner;
        let recovering = inner.raft.wait_for_recovery(None);
        let recovered =
            replay_progress::log_progress_until(&self.log(), &inner.state, recovering).await;
        recovered.map_err(|error| self.stopped_error(error))?;
        let mut leadership = self.watch_leadership();
        while let Some(current) = leadership.changed().await {
            if current.leader.is_some() {
                return Ok(());
            }
        }
        Err(self.stopped_error("the group was shut down"))
    }

    /// Returns a position that covers every write acknowledged before this call, once it is applied on this node. Fails
    /// if this node is not the leader.
    #[boxed]
    pub async fn read_index(&self) -> Result<LogPosition, RaftError> {
        let group = self.inner.group;
        match self
            .inner
            .raft
            .ensure_linearizable(ReadPolicy::ReadIndex)
            .await
        {
            Ok(read) => Ok(convert::position(read.log_id())),
            Err(OpenraftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
                Err(RaftError::NotLeader {
                    group,
                    leader: forward.leader_id.map(NodeId),
                })
            }
            Err(OpenraftError::APIError(LinearizableReadError::QuorumNotEnough(error))) => {
                Err(RaftError::NoQuorum {
                    group,
                    cause: error.to_string(),
                })
            }
            Err(OpenraftError::Fatal(error)) => Err(self.stopped_error(error)),
        }
    }

    /// Returns true if this node considers itself the group's leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.watch_leadership().current().is_leader
    }

    /// Returns the group's leader, as known to this node.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.watch_leadership().current().leader
    }

    /// Returns a watcher for leadership changes.
    #[must_use]
    pub fn watch_leadership(&self) -> LeadershipWatch {
        LeadershipWatch::new(self.inner.raft.server_metrics())
    }

    /// Returns the last entry that the state machine has applied.
    #[must_use]
    pub fn applied(&self) -> Option<LogPosition> {
        self.inner
            .state
            .lock()
            .applied()
            .as_ref()
            .map(convert::position)
    }

    /// Returns a watcher for the last applied entry.
    #[must_use]
    pub fn watch_applied(&self) -> watch::Receiver<Option<LogPosition>> {
        self.inner.state.lock().watch_applied()
    }

    /// Returns the time since this replica last confirmed that it is current: since the last heartbeat on a follower,
    /// or since the last quorum acknowledgement on a leader. Returns `None` if there has been none.
    #[must_use]
    pub fn leader_contact_age(&self) -> Option<Duration> {
        if !self.is_leader() {
            return self.inner.leader_liveness.age();
        }
        if self.has_single_voter_in_metrics() {
            return Some(Duration::ZERO);
        }
        let receiver = self.inner.raft.data_metrics();
        let acked = receiver.borrow_watched().last_quorum_acked;
        acked.map(|acked| acked.elapsed())
    }

    /// Records that a heartbeat from the leader was accepted.
    pub(crate) fn record_leader_contact(&self) {
        self.inner.leader_liveness.renew();
    }

    /// Returns the last entry that this node knows to be committed. The local log may not contain it yet.
    #[must_use]
    pub fn committed(&self) -> Option<LogPosition> {
        let receiver = self.inner.raft.data_metrics();
        let metrics = receiver.borrow_watched();
        let known = metrics.cluster_committed.max(metrics.local_committed);
        known.as_ref().map(convert::position)
    }

    /// Returns the group's current metrics.
    #[must_use]
    pub fn metrics(&self) -> GroupMetrics {
        let leadership = self.watch_leadership().current();
        let (applied, durable_index) = {
            let state = self.inner.state.lock();
            (state.applied(), state.durable_index())
        };
        let receiver = self.inner.raft.metrics();
        let metrics = receiver.borrow_watched();
        GroupMetrics {
            term: leadership.term,
            leader: leadership.leader,
            is_leader: leadership.is_leader,
            last: metrics.last_log_index.map(LogIndex),
            committed: metrics.local_committed.as_ref().map(convert::position),
            applied: applied.as_ref().map(convert::position),
            durable_index: durable_index.as_ref().map(convert::position),
            purged: metrics.purged.as_ref().map(convert::position),
            voters: metrics.membership_config.voter_ids().map(NodeId).collect(),
        }
    }

    /// Returns true if this node is the only voter and can therefore elect itself immediately.
    ///
    /// Queries the Raft state directly, because the metrics do not contain the membership right after startup.
    pub(crate) async fn is_single_voter(&self) -> Result<bool, RaftError> {
        let node = self.inner.shared.options.node.0;
        let result = self.inner.raft.with_raft_state(move |state| {
            let members = state.membership_state.effective();
            members.voter_ids().eq([node])
        });
        result.await.map_err(|error| self.stopped_error(error))
    }

    /// Returns true if this node is the group's only voter according to the metrics.
    pub(crate) fn has_single_voter_in_metrics(&self) -> bool {
        let receiver = self.inner.raft.metrics();
        let metrics = receiver.borrow_watched();
        let mut voters = metrics.membership_config.voter_ids();
        voters.next().is_some() && voters.next().is_none()
    }

    pub(crate) fn raft(&self) -> &Raft {
        &self.inner.raft
    }

    pub(crate) fn log(&self) -> GroupLog {
        self.inner.shared.log.group(self.inner.group)
    }

    pub(crate) fn tail(&self) -> &Mutex<LogTail> {
        &self.inner.tail
    }

    pub(crate) fn options(&self) -> &RaftOptions {
        &self.inner.shared.options
    }

    pub(crate) fn spare_bytes(&self) -> &AtomicU64 {
        &self.inner.shared.spare_bytes
    }

    /// Returns the id of this node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.inner.shared.options.node
    }

    /// Returns true if this node has withdrawn its candidacy and will not become the leader, even by a transfer.
    pub(crate) fn has_withdrawn(&self) -> bool {
        self.inner.shared.candidacy.is_withdrawn()
    }

    /// Returns true if this node is allowed to become the leader.
    pub(crate) fn may_lead(&self) -> bool {
        !self.has_withdrawn() && self.log().is_complete()
    }

    /// Enables openraft's election timeout if this node is allowed to lead, and disables it otherwise.
    pub(crate) fn update_election_timer(&self) {
        self.inner.raft.runtime_config().elect(self.may_lead());
    }

    /// Runs a pre-vote and starts an election if a majority would vote for this node.
    ///
    /// # Errors
    /// Fails if the group has stopped.
    #[boxed]
    pub async fn stand_for_election(&self) -> Result<(), RaftError> {
        if !self.may_lead() {
            return Ok(());
        }
        let result = self.inner.raft.trigger().elect(true).await;
        result.map_err(|error| self.stopped_error(error))
    }

    pub(crate) async fn elect(&self) -> Result<(), RaftError> {
        let elected = self.inner.raft.trigger().elect(false).await;
        elected.map_err(|error| self.stopped_error(error))
    }

    pub(crate) async fn send_heartbeat(&self) -> Result<(), RaftError> {
        let sent = self.inner.raft.trigger().heartbeat().await;
        sent.map_err(|error| self.stopped_error(error))
    }

    pub(crate) async fn shut_down(&self) -> Result<(), RaftError> {
        let stopped = self.inner.raft.shutdown().await;
        stopped.map_err(|error| self.stopped_error(error))
    }

    /// Builds a `Stopped` error. Prefers the log's own error, which is more specific than openraft's.
    pub(crate) fn stopped_error(&self, cause: impl ToString) -> RaftError {
        let cause = match self.inner.shared.log.failure() {
            Some(error) => error.to_string(),
            None => cause.to_string(),
        };
        RaftError::Stopped {
            group: self.inner.group,
            cause,
        }
    }
}

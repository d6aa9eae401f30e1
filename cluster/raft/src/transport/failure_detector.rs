//! Fast failover. When the stream to a leader's node breaks, its followers attempt an election repeatedly until the
//! lease expires, instead of waiting for their own election timeout after the lease.

use std::sync::Arc;
use std::time::Duration;

use ringtail_proto::NodeId;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::links::OpenedLinks;
use crate::group::Group;
use crate::raft_node::{Groups, open_groups};

/// The pause between two election attempts. It differs between nodes to avoid split votes.
const ATTEMPT_PAUSE_MIN: Duration = Duration::from_millis(20);
const ATTEMPT_PAUSE_STEP: Duration = Duration::from_millis(13);
/// The number of distinct pause lengths.
const ATTEMPT_PAUSES: u64 = 4;

/// In-flight messages from a lost leader may still arrive for the failover timeout divided by this value.
const LATE_MESSAGE_DIVISOR: u32 = 8;
/// The first election is retried after the failover timeout divided by this value.
const ELECTION_RETRY_DIVISOR: u32 = 16;

/// Watches all streams until the node stops. Fast failover ends after `failover_timeout`; the regular election timeout
/// still applies.
pub(crate) async fn run(
    node: NodeId,
    groups: Arc<Groups>,
    mut opened: OpenedLinks,
    failover_timeout: Duration,
) {
    let mut watchers = tokio::task::JoinSet::new();
    while let Some((peer, is_up)) = opened.recv().await {
        while watchers.try_join_next().is_some() {}
        watchers.spawn(watch_peer(
            node,
            peer,
            groups.clone(),
            is_up,
            failover_timeout,
        ));
    }
}

async fn watch_peer(
    node: NodeId,
    peer: NodeId,
    groups: Arc<Groups>,
    mut is_up: watch::Receiver<bool>,
    failover_timeout: Duration,
) {
    loop {
        if is_up.wait_for(|is_up| *is_up).await.is_err()
            || is_up.wait_for(|is_up| !*is_up).await.is_err()
        {
            return;
        }
        take_over(node, peer, &groups, failover_timeout).await;
    }
}

/// A group that has lost the stream to its leader.
struct OrphanedGroup {
    group: Group,
    /// The last observed term.
    term: u64,
    /// The start of the current election attempt.
    since: Instant,
    /// The time after which the current election is retried. It doubles each time, because a slow disk may need longer.
    retry_timeout: Duration,
}

impl OrphanedGroup {
    fn new(group: Group, retry_timeout: Duration) -> Self {
        Self {
            term: group.watch_leadership().current().term,
            since: Instant::now(),
            group,
            retry_timeout,
        }
    }

    /// Returns false once the group has a new leader or receives heartbeats from the old one. Heartbeats shortly after
    /// the loss are ignored, because they may have been in flight. A reconnection alone proves nothing, because a
    /// restarted node is no longer the leader.
    fn needs_leader(&self, peer: NodeId, lost_at: Instant, failover_timeout: Duration) -> bool {
        let leader = self.group.leader();
        let since = lost_at
            .elapsed()
            .saturating_sub(failover_timeout / LATE_MESSAGE_DIVISOR);
        let has_new_heartbeat = || {
            self.group
                .leader_contact_age()
                .is_some_and(|age| age < since)
        };
        leader.is_none_or(|leader| leader == peer && !has_new_heartbeat()) && self.group.is_voter()
    }

    /// Returns false while an election is in progress that may still succeed.
    fn is_election_due(&mut self) -> bool {
        let current = self.group.watch_leadership().current();
        if current.term != self.term {
            self.term = current.term;
            self.since = Instant::now();
        }
        if current.leader.is_some() {
            return true;
        }
        let is_over = self.since.elapsed() >= self.retry_timeout;
        if is_over {
            self.since = Instant::now();
            self.retry_timeout *= 2;
        }
        is_over
    }
}

/// Starts elections in the groups that the lost peer led.
async fn take_over(node: NodeId, peer: NodeId, groups: &Groups, failover_timeout: Duration) {
    let pause = ATTEMPT_PAUSE_MIN
        + ATTEMPT_PAUSE_STEP * u32::try_from(node.0 % ATTEMPT_PAUSES).unwrap_or_default();
    let retry_timeout = failover_timeout / ELECTION_RETRY_DIVISOR + pause;
    let lost_at = Instant::now();
    let is_led_by_peer = |group: &Group| group.leader() == Some(peer);
    let orphans = open_groups(groups).into_iter().filter(is_led_by_peer);
    let orphans = orphans.map(|group| OrphanedGroup::new(group, retry_timeout));
    let mut orphans: Vec<OrphanedGroup> = orphans.collect();
    while lost_at.elapsed() < failover_timeout {
        orphans.retain(|orphan| orphan.needs_leader(peer, lost_at, failover_timeout));
        if orphans.is_empty() {
            return;
        }
        for orphan in &mut orphans {
            if orphan.is_election_due()
                && let Err(error) = orphan.group.stand_for_election().await
            {
                tracing::debug!(%error, "cannot start an election");
            }
        }
        sleep(pause).await;
    }
}

//! Purging of a group's log. openraft's own policy is disabled, because it disregards members that lag.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ringtail_runtime::ticker;
use tokio::time::Instant;

use crate::error::RaftError;
use crate::group::Group;
use crate::log_tail::LeaderLog;
use crate::raft_node::{Groups, open_groups};

/// The interval between checks of whether kept entries are still needed.
const INTERVAL: Duration = Duration::from_secs(1);

/// Purges the entries that were kept for other members once those no longer need them. Runs until the task is aborted.
pub(crate) async fn run(groups: Arc<Groups>) {
    let mut ticks = ticker(INTERVAL);
    loop {
        ticks.tick().await;
        for group in open_groups(&groups) {
            if let Err(error) = group.purge_log().await {
                // A stopped group reports its error to every caller, so a debug message is enough here.
                tracing::debug!(%error, "cannot purge the log");
            }
        }
    }
}

impl Group {
    /// Purges the entries that neither the state machine nor an awaited member needs.
    pub(crate) async fn purge_log(&self) -> Result<(), RaftError> {
        if !self.tail().lock().is_holding() {
            return Ok(());
        }
        self.purge_for(self.leader_log()).await
    }

    /// Purges the entries that the state machine does not need, even if another member lacks them.
    pub(crate) async fn purge_tail(&self) -> Result<(), RaftError> {
        self.purge_for(None).await
    }

    async fn purge_for(&self, leader: Option<LeaderLog>) -> Result<(), RaftError> {
        let (limits, now) = (self.options().tail, Instant::now());
        let purge = self.tail().lock().next_purge(leader.as_ref(), limits, now);
        let Some(index) = purge else {
            return Ok(());
        };
        let requested = self.raft().trigger().purge_log(index.0).await;
        requested.map_err(|error| self.stopped_error(error))?;
        // Wait until the group has taken the request, so that a shutdown does not overtake it.
        let taken = self.raft().with_raft_state(|_| ()).await;
        taken.map_err(|error| self.stopped_error(error))
    }

    /// Returns `None` if this node does not lead the group, or if its log is larger than the spare disk space.
    fn leader_log(&self) -> Option<LeaderLog> {
        let log = self.log();
        let log_bytes = log.log().log_bytes();
        if log.log().is_full() || log_bytes > self.spare_bytes().load(Ordering::Relaxed) {
            return None;
        }
        let mut matched = self.replication()?;
        matched.remove(&self.node());
        Some(LeaderLog {
            matched,
            purged: log.purged().map(|purged| purged.index),
            log_bytes,
        })
    }
}

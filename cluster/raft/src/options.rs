//! Timings and limits of a node's groups.

use std::sync::Arc;
use std::time::Duration;

use openraft::{Config, SnapshotPolicy};
use ringtail_proto::NodeId;

use crate::error::RaftError;
use crate::log_tail::TailLimits;

/// Timings and limits of a node's groups. The defaults are based on measurements of failover time and idle cost.
#[derive(Clone, Debug)]
pub struct RaftOptions {
    /// The id of this node. The id of a node that lost its disk must never be reused.
    pub node: NodeId,
    /// The interval between heartbeats in all groups that this node leads. Default 200 ms.
    pub heartbeat_interval: Duration,
    /// The minimum time without a heartbeat before a follower starts an election. Default 600 ms.
    pub election_timeout_min: Duration,
    /// The maximum time without a heartbeat before a follower starts an election. Default 800 ms.
    pub election_timeout_max: Duration,
    /// The maximum size of a command, in bytes. Default 16 MiB.
    pub command_bytes_max: usize,
    /// The maximum number of in-flight proposals per group; further proposals wait. Default 1,024.
    pub group_proposals_max: usize,
    /// The maximum bytes of in-flight proposals across all groups; further proposals wait. One group can use a quarter
    /// of this. The metadata group has an additional quarter of its own. Default 64 MiB.
    pub node_proposal_bytes_max: usize,
    /// The limits on the entries that a leader keeps for members that lack them. By default it keeps none.
    pub tail: TailLimits,
    /// Lets a restarted leader continue in its old term. This injected fault loses acknowledged entries and exists only
    /// to test the checkers. Default false.
    pub restores_leaders: bool,
}

impl RaftOptions {
    /// Returns the default options for the given node.
    #[must_use]
    pub fn new(node: NodeId) -> Self {
        Self {
            node,
            heartbeat_interval: Duration::from_millis(200),
            election_timeout_min: Duration::from_millis(600),
            election_timeout_max: Duration::from_millis(800),
            command_bytes_max: 16 << 20,
            group_proposals_max: 1024,
            node_proposal_bytes_max: 64 << 20,
            tail: TailLimits::default(),
            restores_leaders: false,
        }
    }

    pub(crate) fn validate(&self) -> Result<(), RaftError> {
        let invalid = |option, reason: &str| RaftError::InvalidOption {
            option,
            reason: reason.to_owned(),
        };
        if self.group_proposals_max == 0 {
            return Err(invalid("group_proposals_max", "must not be zero"));
        }
        if self.command_bytes_max == 0 {
            return Err(invalid("command_bytes_max", "must not be zero"));
        }
        if self.node_proposal_bytes_max < self.command_bytes_max {
            let reason = "must be at least command_bytes_max";
            return Err(invalid("node_proposal_bytes_max", reason));
        }
        if u32::try_from(self.node_proposal_bytes_max).is_err() {
            return Err(invalid("node_proposal_bytes_max", "must not be over 4 GiB"));
        }
        if self.heartbeat_interval.is_zero() {
            return Err(invalid("heartbeat_interval", "must not be zero"));
        }
        Ok(())
    }

    /// Returns the maximum bytes of one group's in-flight proposals. At least one command always fits, regardless of
    /// the node's limit.
    pub(crate) fn group_proposal_bytes_max(&self) -> usize {
        (self.node_proposal_bytes_max / 4).max(self.command_bytes_max)
    }

    /// Returns the timeout of an append. It also determines the groups' tick interval, and ticks are most of an idle
    /// node's CPU cost, so it is as long as possible while staying below the minimum election timeout.
    fn append_timeout(&self) -> Duration {
        self.election_timeout_min * 29 / 30
    }

    pub(crate) fn openraft_config(&self) -> Result<Arc<Config>, RaftError> {
        let config = Config {
            cluster_name: "ringtail".to_owned(),
            // A restored leader reuses log ids that its followers hold with different content. This was observed to
            // lose data.
            enable_leader_restore: Some(self.restores_leaders),
            enable_pre_vote: Some(true),
            // Elections are enabled once the node is allowed to lead; see `Group::update_election_timer`.
            enable_elect: false,
            // One timer per node sends the heartbeats of all groups together; see `heartbeat`.
            enable_heartbeat: false,
            heartbeat_interval: milliseconds(self.append_timeout()),
            election_timeout_min: milliseconds(self.election_timeout_min),
            election_timeout_max: milliseconds(self.election_timeout_max),
            // A snapshot is built when the durable index advances. The log is purged only on request; see `purge`.
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            // A damaged replica discards its log and needs the entries again. It votes only for candidates that have
            // them; see `Group::is_complete`.
            allow_log_reversion: Some(true),
            install_snapshot_timeout: 10_000,
            api_channel_size: Some(4096),
            backoff: "50ms 50ms 50ms".to_owned(),
            ..Config::default()
        };
        let config = config
            .validate()
            .map_err(|error| RaftError::InvalidOption {
                option: "election_timeout",
                reason: error.to_string(),
            })?;
        Ok(Arc::new(config))
    }
}

fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leaders_are_never_restored_without_an_election() {
        let config = RaftOptions::new(NodeId(1))
            .openraft_config()
            .expect("valid");
        assert_eq!(config.enable_leader_restore, Some(false));
        assert_eq!(config.enable_pre_vote, Some(true));
        assert!(!config.enable_heartbeat);
    }

    #[test]
    fn invalid_limits_are_rejected() {
        let check = |change: fn(&mut RaftOptions), expect: &str| {
            let mut options = RaftOptions::new(NodeId(1));
            change(&mut options);
            let error = options
                .validate()
                .and_then(|()| options.openraft_config().map(drop));
            let error = error.expect_err(expect).to_string();
            assert!(error.contains(expect), "{error}");
        };
        check(
            |options| options.group_proposals_max = 0,
            "group_proposals_max",
        );
        check(|options| options.command_bytes_max = 0, "command_bytes_max");
        check(
            |options| options.command_bytes_max = options.node_proposal_bytes_max + 1,
            "node_proposal_bytes_max",
        );
        check(|options| options.node_proposal_bytes_max = 5 << 30, "4 GiB");
        check(
            |options| options.heartbeat_interval = Duration::ZERO,
            "heartbeat_interval",
        );
        check(
            |options| options.election_timeout_max = options.election_timeout_min,
            "election_timeout",
        );
    }
}

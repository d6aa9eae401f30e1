//! Injected faults that the checkers of the chaos tests must detect.
//!
//! `RINGTAIL_PLANTED_BUG` selects a fault in a development build. A release build fails to start if it is set.

mod ack_before_quorum;
mod ack_before_write;
mod drops_dedup_state;
mod truncated_snapshots;

use std::{path::Path, sync::Arc};

use ringtail_aggregator::Aggregator;
use ringtail_checkpoint::CheckpointStore;
use ringtail_partition::SiteMachine;
use ringtail_proto::UnixMillis;
use ringtail_raft::RaftOptions;
use ringtail_router::{RaftLog, ReplicatedLog};

use crate::exit::{ExitError, ExitKind};

const VARIABLE: &str = "RINGTAIL_PLANTED_BUG";

/// A fault that is injected into a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum InjectedFault {
    /// No fault.
    #[default]
    None,
    /// An entry is acknowledged before it is proposed.
    AckBeforeWrite,
    /// An entry is acknowledged as soon as the leader has it, without a quorum.
    AckBeforeQuorum,
    /// Sites lose their deduplication state on restart.
    ForgetDedup,
    /// Spooled events are lost on restart.
    LostSpool,
    /// A replica drops the last row of a received snapshot.
    TruncatedSnapshots,
    /// A restarted leader resumes its old term, even if it has lost log entries.
    LeaderRestore,
}

impl InjectedFault {
    /// Returns the fault selected by the environment.
    pub(crate) fn from_env() -> Result<Self, ExitError> {
        let name = std::env::var(VARIABLE).unwrap_or_default();
        Self::from_name(&name, cfg!(debug_assertions))
            .map_err(|message| ExitError::new(ExitKind::Usage, message))
    }

    fn from_name(name: &str, is_development: bool) -> Result<Self, String> {
        let fault = match name {
            "" => return Ok(Self::None),
            "ack_before_write" => Self::AckBeforeWrite,
            "ack_before_quorum" => Self::AckBeforeQuorum,
            "forget_dedup_on_restart" => Self::ForgetDedup,
            "spool_lost_on_restart" => Self::LostSpool,
            "snapshot_skips_row" => Self::TruncatedSnapshots,
            "leader_restore" => Self::LeaderRestore,
            _ => return Err(format!("{VARIABLE}: unknown fault {name:?}")),
        };
        if is_development {
            Ok(fault)
        } else {
            Err(format!("{VARIABLE} cannot be set in a release build"))
        }
    }

    /// Wraps a group's log for the router, injecting the fault if it applies.
    #[must_use]
    pub fn replicated_log(self, log: RaftLog) -> Arc<dyn ReplicatedLog> {
        match self {
            Self::AckBeforeWrite => Arc::new(ack_before_write::AckBeforeWrite::new(log)),
            Self::AckBeforeQuorum => Arc::new(ack_before_quorum::AckBeforeQuorum(log)),
            _ => Arc::new(log),
        }
    }

    /// Returns the site state machine for a node that started at `started`.
    #[must_use]
    pub fn site_machine(self, intact: Aggregator, started: UnixMillis) -> Arc<dyn SiteMachine> {
        match self {
            Self::ForgetDedup => Arc::new(drops_dedup_state::DropsDedupState { started }),
            _ => Arc::new(intact),
        }
    }

    /// Wraps the checkpoint store, injecting the fault if it applies.
    #[must_use]
    pub fn store(self, store: Arc<dyn CheckpointStore>) -> Arc<dyn CheckpointStore> {
        match self {
            Self::TruncatedSnapshots => Arc::new(truncated_snapshots::TruncatesSnapshots(store)),
            _ => store,
        }
    }

    /// Adjusts the Raft options, injecting the fault if it applies.
    #[must_use]
    pub fn raft_options(self, options: RaftOptions) -> RaftOptions {
        RaftOptions {
            restores_leaders: self == Self::LeaderRestore,
            ..options
        }
    }

    /// Deletes the spool if the fault applies. Call this before opening the spool.
    pub(crate) fn before_spool(self, directory: &Path) {
        if self == Self::LostSpool {
            // The spool may not exist yet.
            let _ = std::fs::remove_dir_all(directory);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_development_builds_accept_a_fault() {
        assert_eq!(InjectedFault::from_name("", false), Ok(InjectedFault::None));
        assert_eq!(
            InjectedFault::from_name("leader_restore", true),
            Ok(InjectedFault::LeaderRestore)
        );
        let rejected = InjectedFault::from_name("leader_restore", false)
            .expect_err("a release build rejects faults");
        assert!(rejected.contains("release build"), "{rejected}");
        let unknown =
            InjectedFault::from_name("no_such", true).expect_err("an unknown fault is rejected");
        assert!(unknown.contains("no_such"), "{unknown}");
    }
}

//! Faults that the checkers of the chaos tests must catch, injected where a node is put together.
//!
//! `RINGTAIL_PLANTED_BUG` names one for a development build; a release build refuses to start with it.

mod cut_snapshots;
mod forgetful_machine;
mod hasty_log;
mod lonely_log;

use std::{path::Path, sync::Arc};

use ringtail_aggregator::Aggregator;
use ringtail_checkpoint::CheckpointStore;
use ringtail_partition::SiteMachine;
use ringtail_proto::UnixMillis;
use ringtail_raft::RaftOptions;
use ringtail_router::{RaftLog, ReplicatedLog};

use crate::exit::{ExitKind, ExitError};

const VARIABLE: &str = "RINGTAIL_PLANTED_BUG";

/// What is wrong with a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Fault {
    /// Nothing.
    #[default]
    None,
    /// An entry is acknowledged before it is proposed.
    AckBeforeWrite,
    /// An entry is acknowledged as soon as the leader alone has it.
    AckBeforeQuorum,
    /// A site does not know which events it counted before this start.
    ForgetDedup,
    /// A start forgets the events that an earlier run spooled.
    LostSpool,
    /// A replica that receives a snapshot leaves out the last rows.
    CutSnapshots,
    /// A leader that restarts leads on in its old term, whatever it has forgotten.
    LeaderRestore,
}

impl Fault {
    /// The one that the environment asks for.
    pub(crate) fn injected() -> Result<Self, ExitError> {
        let asked = std::env::var(VARIABLE).unwrap_or_default();
        Self::named(&asked, cfg!(debug_assertions))
            .map_err(|message| ExitError::new(ExitKind::Usage, message))
    }

    fn named(name: &str, is_development: bool) -> Result<Self, String> {
        let fault = match name {
            "" => return Ok(Self::None),
            "ack_before_write" => Self::AckBeforeWrite,
            "ack_before_quorum" => Self::AckBeforeQuorum,
            "forget_dedup_on_restart" => Self::ForgetDedup,
            "spool_lost_on_restart" => Self::LostSpool,
            "snapshot_skips_row" => Self::CutSnapshots,
            "leader_restore" => Self::LeaderRestore,
            _ => return Err(format!("{VARIABLE}: there is no fault {name:?}")),
        };
        match is_development {
            true => Ok(fault),
            false => Err(format!("{VARIABLE} is set, and this is a release build")),
        }
    }

    /// The log of a group as the router sees it.
    #[must_use]
    pub fn replicated_log(self, log: RaftLog) -> Arc<dyn ReplicatedLog> {
        match self {
            Self::AckBeforeWrite => Arc::new(hasty_log::HastyLog::new(log)),
            Self::AckBeforeQuorum => Arc::new(lonely_log::LonelyLog(log)),
            _ => Arc::new(log),
        }
    }

    /// What makes the states of sites, in a node that starts at this time.
    #[must_use]
    pub fn site_machine(self, started: UnixMillis) -> Arc<dyn SiteMachine> {
        match self {
            Self::ForgetDedup => Arc::new(forgetful_machine::ForgetfulMachine { started }),
            _ => Arc::new(Aggregator),
        }
    }

    /// Where rows are.
    #[must_use]
    pub fn store(self, store: Arc<dyn CheckpointStore>) -> Arc<dyn CheckpointStore> {
        match self {
            Self::CutSnapshots => Arc::new(cut_snapshots::CutSnapshots(store)),
            _ => store,
        }
    }

    /// How the groups vote.
    #[must_use]
    pub fn raft_options(self, options: RaftOptions) -> RaftOptions {
        RaftOptions {
            restores_leaders: self == Self::LeaderRestore,
            ..options
        }
    }

    /// Called before the spool in this directory is opened.
    pub(crate) fn before_spool(self, directory: &Path) {
        if self == Self::LostSpool {
            // It may not be there yet.
            let _ = std::fs::remove_dir_all(directory);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_development_build_takes_a_fault() {
        assert_eq!(Fault::named("", false), Ok(Fault::None));
        assert_eq!(
            Fault::named("leader_restore", true),
            Ok(Fault::LeaderRestore)
        );
        let refused = Fault::named("leader_restore", false).expect_err("a release build");
        assert!(refused.contains("release build"), "{refused}");
        let unknown = Fault::named("no_such", true).expect_err("no fault");
        assert!(unknown.contains("no_such"), "{unknown}");
    }
}

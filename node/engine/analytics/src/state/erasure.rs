//! The erasure of people from a generation in place. Its cost depends on the hours in which they appear.
//!
//! Rows do not show how visits would look without a person, and replicas must not read the archive while they apply the
//! log. The partition's leader therefore works out the changes and replicates them:
//!
//! 1. A first command adds the exclusions to the state, so that no further event of the people is counted.
//! 2. An [`ErasedEventSearch`] inspects the identifiers of their stored events and finds the event runs with such an event.
//! 3. An [`ErasurePlanner`] replays the events of those runs, and of the minutes with an erased event, with and without
//!    the exclusions. It fails unless the replay with the erased events reproduces the stored data.
//! 4. Each step of the [`ErasurePlan`] is a command that replaces the runs and minutes of a few hours. It has no effect
//!    if later events have changed them.
//!
//! The result equals a replay of the history without the people, with two exceptions. Property keys keep their slots,
//! and an event that was a duplicate of an erased one stays uncounted.
//!
//! An import is undone in the same way, unless one of these exceptions would show in reports.

mod apply;
mod error;
mod excerpt;
mod planner;
mod search;
mod step;
mod undo;

use std::sync::Arc;

use bytes::Bytes;
use ringtail_proto::LogIndex;
use serde::{Deserialize, Serialize};

use super::site_state::SiteState;
use crate::{Exclusion, RuleSet};

pub use error::PlanError;
pub use excerpt::HistoryItem;
pub use planner::{ErasurePlan, ErasurePlanner};
pub use search::ErasedEventSearch;

/// The people who were erased from a generation in place, and the progress of the current erasure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteErasures {
    /// The exclusions of the completed erasures, until they are stored as rows.
    completed: Vec<Exclusion>,
    /// The exclusions of the current erasure. Events that arrived before it began may still be counted.
    pending: Vec<Exclusion>,
    /// The entry that began the latest erasure.
    began_at: LogIndex,
    /// The number of its steps that were applied.
    steps: u32,
    /// The entry with the latest step that was applied.
    changed_at: LogIndex,
}

impl SiteErasures {
    /// Returns true if completed erasures cover all of these exclusions.
    #[must_use]
    pub fn covers(&self, exclusions: &[Exclusion]) -> bool {
        exclusions
            .iter()
            .all(|exclusion| self.completed.iter().any(|it| it.covers(exclusion)))
    }

    /// Returns the number of applied steps of the latest erasure.
    #[must_use]
    pub const fn steps(&self) -> u32 {
        self.steps
    }

    /// Returns the index of the entry with the latest step that was applied.
    #[must_use]
    pub const fn changed_at(&self) -> LogIndex {
        self.changed_at
    }

    /// Returns true if an erasure has begun but is not complete.
    pub(crate) const fn is_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Returns the exclusions of the completed erasures and of the current one.
    pub(crate) fn exclusions(&self) -> impl Iterator<Item = &Exclusion> {
        self.completed.iter().chain(&self.pending)
    }
}

impl SiteState {
    pub(crate) fn erasures(&self) -> &SiteErasures {
        &self.erasures
    }

    /// See [`GenerationState::presume_erased`](crate::GenerationState::presume_erased).
    pub(crate) fn presume_erased(&mut self, rules: &Bytes) {
        if let Ok(rules) = RuleSet::decode(rules) {
            let erasures = Arc::make_mut(&mut self.erasures);
            erasures.completed = merged(&erasures.completed, &rules.exclusions);
        }
    }

    /// Forgets the completed exclusions that are now stored as rows.
    pub(crate) fn forget_stored_exclusions(&mut self, stored: &[Exclusion]) {
        let completed = &mut Arc::make_mut(&mut self.erasures).completed;
        completed.retain(|exclusion| !stored.iter().any(|it| it.covers(exclusion)));
        self.is_checkpoint_requested = true;
    }

    /// Begins an erasure, which replaces an unfinished one. An invalid command changes nothing.
    pub(crate) fn begin_erasure(&mut self, rules: &Bytes) {
        if let Ok(rules) = RuleSet::decode(rules) {
            let erasures = Arc::make_mut(&mut self.erasures);
            erasures.pending = rules.exclusions;
            erasures.began_at = self.index;
            erasures.steps = 0;
        }
    }
}

fn merged(exclusions: &[Exclusion], added: &[Exclusion]) -> Vec<Exclusion> {
    let mut rules = RuleSet {
        exclusions: exclusions.to_vec(),
        ..RuleSet::default()
    };
    for exclusion in added {
        rules.exclude(exclusion.clone());
    }
    rules.exclusions
}

//! The decision whether a site keeps its hot state in memory.
//!
//! A cold site takes little memory and has cheap checkpoints, but its first query must load the hot state. A site
//! therefore keeps its hot state while it is being queried, and while it is large and the node has memory to spare.

use super::SiteActor;
use crate::{error::SiteError, machine::SiteMemory, state::memory_budget::MemoryBudget};

/// Loading a hot state of this size takes some tens of milliseconds.
const LARGE_BYTES: u64 = 3 << 20;
/// A site counts as being queried for this long after a view.
const VIEWED_MS: u64 = 2 * 60_000;
/// A large hot state stays in memory for this long after it was loaded, even beyond the budget. Otherwise a site that
/// often needs it would load and unload it for every entry.
const LOADED_MS: u64 = 30_000;
/// The actor with its task, mailbox and status.
const ACTOR_BYTES: u64 = 1_500;

/// The recent use of a site's hot state.
#[derive(Default)]
pub(super) struct Residency {
    /// The time of the last view.
    pub(super) viewed_at_ms: Option<u64>,
    /// The time at which the hot state was last loaded.
    loaded_at_ms: Option<u64>,
    was_cold: bool,
}

impl Residency {
    /// Records whether the site is cold now.
    fn observe(&mut self, is_cold: bool, now_ms: u64) {
        if std::mem::replace(&mut self.was_cold, is_cold) && !is_cold {
            self.loaded_at_ms = Some(now_ms);
        }
    }

    fn should_keep(&self, memory: SiteMemory, budget: &MemoryBudget, now_ms: u64) -> bool {
        let is_within = |at_ms: Option<u64>, ms| at_ms.is_some_and(|at_ms| now_ms < at_ms + ms);
        let is_large = memory.hot_state_bytes >= LARGE_BYTES;
        !memory.is_cold
            && ((is_large
                && (budget.has_spare_capacity() || is_within(self.loaded_at_ms, LOADED_MS)))
                || (is_within(self.viewed_at_ms, VIEWED_MS) && !budget.is_exceeded()))
    }

    /// Returns the number of bytes that a checkpoint would free.
    fn releasable_bytes(&self, memory: SiteMemory, budget: &MemoryBudget, now_ms: u64) -> u64 {
        if memory.can_unload && !self.should_keep(memory, budget, now_ms) {
            memory.hot_state_bytes
        } else {
            0
        }
    }
}

impl SiteActor {
    fn memory(&self) -> SiteMemory {
        let state = self.state.as_ref();
        state.map(|state| state.memory()).unwrap_or_default()
    }

    /// Returns true if the next checkpoint should leave the hot state in memory.
    pub(super) fn should_keep_hot_state(&self) -> bool {
        let partition = &self.partition;
        self.residency
            .should_keep(self.memory(), &partition.memory, partition.now_ms())
    }

    /// Loads a large hot state before a query has to wait for it, if there is room.
    pub(super) fn preload_hot_state(&mut self) {
        let memory = self.memory();
        if memory.is_cold
            && memory.hot_state_bytes >= LARGE_BYTES
            && self.partition.memory.can_preload(memory.hot_state_bytes)
        {
            // A failure discards the state, and the next message rebuilds it.
            if let Err(error) = self.load_hot_state() {
                tracing::warn!(site = %self.site, %error, "aggregate: failed to load the hot state");
            }
            self.publish_memory();
        }
    }

    pub(super) fn load_hot_state(&mut self) -> Result<(), SiteError> {
        if self.memory().is_cold {
            self.residency.observe(true, self.partition.now_ms());
            metrics::counter!("ringtail_aggregate_hot_state_loads_total").increment(1);
            self.run_on_state("load_hot_state", |state, rows| state.load_hot_state(rows))?;
        }
        Ok(())
    }

    /// Publishes the site's memory for the node's budget and the maintenance task.
    pub(super) fn publish_memory(&mut self) {
        let memory = self.memory();
        let now_ms = self.partition.now_ms();
        self.residency.observe(memory.is_cold, now_ms);
        let releasable = self
            .residency
            .releasable_bytes(memory, &self.partition.memory, now_ms);
        let bytes = ACTOR_BYTES + memory.bytes;
        self.charge.set(bytes);
        self.status
            .set_memory(bytes, releasable, memory.hot_state_bytes);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::state::memory_budget::MemoryCharge;

    const LARGE: SiteMemory = SiteMemory {
        bytes: LARGE_BYTES,
        hot_state_bytes: LARGE_BYTES,
        is_cold: false,
        can_unload: true,
    };

    fn releasable_beyond_the_budget(residency: &Residency, memory: SiteMemory, now_ms: u64) -> u64 {
        let budget = Arc::new(MemoryBudget::new(1_000));
        let mut charge = MemoryCharge::new(Arc::clone(&budget));
        charge.set(memory.bytes);
        residency.releasable_bytes(memory, &budget, now_ms)
    }

    #[test]
    fn hot_state_that_cannot_be_unloaded_is_not_releasable() {
        let (residency, can_unload) = (Residency::default(), false);
        assert_eq!(
            releasable_beyond_the_budget(&residency, LARGE, 0),
            LARGE_BYTES
        );
        let memory = SiteMemory {
            can_unload,
            ..LARGE
        };
        assert_eq!(releasable_beyond_the_budget(&residency, memory, 0), 0);
    }

    #[test]
    fn large_hot_state_is_kept_for_a_while_after_it_was_loaded() {
        let mut residency = Residency::default();
        residency.observe(true, 0);
        residency.observe(false, 5);
        residency.observe(false, 10);
        assert_eq!(
            releasable_beyond_the_budget(&residency, LARGE, LOADED_MS),
            0
        );
        assert_eq!(
            releasable_beyond_the_budget(&residency, LARGE, LOADED_MS + 5),
            LARGE_BYTES
        );
    }
}

//! The decision whether a site keeps its hot state in memory.
//!
//! A cold site takes little memory and has cheap checkpoints, but its first query must load the hot state. A site
//! therefore keeps its hot state while it is being queried, and while it is large and the node has memory to spare.

use super::SiteActor;
use crate::{error::SiteError, machine::SiteMemory};

/// Loading a hot state of this size takes some tens of milliseconds.
const LARGE_BYTES: u64 = 3 << 20;
/// A site counts as being queried for this long after a view.
const VIEWED_MS: u64 = 2 * 60_000;
/// The actor with its task, mailbox and status.
const ACTOR_BYTES: u64 = 1_500;

impl SiteActor {
    fn memory(&self) -> SiteMemory {
        let state = self.state.as_ref();
        state.map(|state| state.memory()).unwrap_or_default()
    }

    /// Returns true if the next checkpoint should leave the hot state in memory.
    pub(super) fn keeps_hot_state(&self) -> bool {
        self.keeps(self.memory())
    }

    fn keeps(&self, memory: SiteMemory) -> bool {
        let budget = &self.partition.memory;
        let is_viewed = || {
            let viewed_at_ms = self.viewed_at_ms;
            viewed_at_ms.is_some_and(|at_ms| self.partition.now_ms() < at_ms + VIEWED_MS)
        };
        !memory.is_cold
            && ((memory.hot_state_bytes >= LARGE_BYTES && budget.has_spare())
                || (is_viewed() && !budget.is_exceeded()))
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
            metrics::counter!("ringtail_aggregate_hot_state_loads_total").increment(1);
            self.run_on_state("load_hot_state", |state, rows| state.load_hot_state(rows))?;
        }
        Ok(())
    }

    /// Publishes the site's memory for the node's budget and the maintenance task.
    pub(super) fn publish_memory(&mut self) {
        let memory = self.memory();
        let releasable = match memory.is_cold || self.keeps(memory) {
            true => 0,
            false => memory.hot_state_bytes,
        };
        self.charge.set(ACTOR_BYTES + memory.bytes);
        self.status
            .set_memory(ACTOR_BYTES + memory.bytes, releasable);
    }
}

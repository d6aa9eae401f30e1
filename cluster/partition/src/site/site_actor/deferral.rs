//! The entries of a site that cannot be loaded. They wait in the log, so that the partition's other sites continue.
//!
//! The site counts as dirty from the first such entry. The log is therefore kept, and the first load that succeeds
//! replays the entries like those of any discarded state.

use std::sync::atomic::Ordering;

use ringtail_proto::Verdict;

use super::SiteActor;
use crate::{
    error::SiteError,
    machine::{DirtyState, SiteMachineError},
    site::entry::Slice,
};

/// The time between two attempts to load a site for new entries.
const RETRY_MS: u64 = 60_000;

impl SiteActor {
    /// Defers the slices if the error is a fault of this site that a retry will not cure.
    pub(super) fn or_defer(
        &mut self,
        applied: Result<Vec<u8>, SiteError>,
        slices: &[Slice],
    ) -> Result<Vec<u8>, SiteError> {
        let (group, site) = (self.partition.group, self.site);
        let Err(error) = applied else {
            return applied;
        };
        let is_lasting = match &error {
            SiteError::Panicked { .. } | SiteError::Machine(SiteMachineError::Damaged { .. }) => {
                true
            }
            error if error.lacks_sealed_file() => true,
            SiteError::Machine(SiteMachineError::Read(_)) => {
                self.partition.deps.store.is_damaged(group)
            }
            _ => false,
        };
        if !is_lasting {
            return Err(error);
        }
        tracing::error!(%group, %site, %error, "aggregate: cannot load a site; its entries wait in the log");
        let now_ms = self.partition.now_ms();
        self.status.record_failure(now_ms);
        self.deferred_until_ms = now_ms + RETRY_MS;
        Ok(self.defer(slices))
    }

    /// Records the slices as applied to a state that was lost. Returns their codes: the events are stored, although
    /// duplicates among them are not known yet.
    pub(super) fn defer(&self, slices: &[Slice]) -> Vec<u8> {
        if let (Some(first), Some(last)) = (slices.first(), slices.last()) {
            let dirty_since = self.status.read().dirty_since;
            let dirty_state = DirtyState {
                dirty_since: dirty_since.or(Some(first.at().index)),
                ..DirtyState::default()
            };
            let partition = &self.partition;
            let log_bytes = partition.deps.node_log_bytes.load(Ordering::Relaxed);
            self.status
                .advance(last.at().index, dirty_state, partition.now_ms(), log_bytes);
        }
        let count = slices.iter().map(Slice::code_count).sum();
        vec![Verdict::Accepted.code(); count]
    }
}

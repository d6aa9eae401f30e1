//! The search for the event run of one event, in memory and in the stored hours.

use std::sync::Arc;

use ringtail_proto::UnixMillis;

use super::{error::StateError, hour_cache::HourCache, site_state::SiteState};
use crate::visit::event_run::EventRun;

impl SiteState {
    /// Returns the run that contains a visitor's event. An event that was dropped or has expired is in no run.
    pub(super) fn find_run(
        &mut self,
        visitor: u64,
        time_ms: i64,
        store: &mut HourCache<'_>,
    ) -> Result<Option<EventRun>, StateError> {
        let ids = [visitor];
        let is_hit = |run: &&EventRun| run.covers(&ids, time_ms, time_ms);
        if let Some(run) = self.runs.for_visitor(&ids).find(is_hit) {
            return Ok(Some(run.clone()));
        }
        let settings = Arc::clone(&self.settings);
        let hour = store.get(settings.zone.hour_of(UnixMillis(time_ms)))?;
        let mut candidates = hour.rows_of(visitor);
        let row = candidates.find(|row| (row.run_first_ms..=row.run_last_ms).contains(&time_ms));
        let row = row.filter(|row| self.can_load_run(row));
        row.map(|row| store.load_run(row, &settings.zone, &mut self.interner))
            .transpose()
    }

    /// Makes sure that the run with a visitor's event is in memory, so that the next checkpoint writes its changes.
    pub(super) fn load_run_of(
        &mut self,
        visitor: u64,
        time_ms: i64,
        store: &mut HourCache<'_>,
    ) -> Result<(), StateError> {
        if let Some(run) = self.find_run(visitor, time_ms, store)?
            && !self.runs.covers(&run.ids, run.first_ms(), run.last_ms())
        {
            self.runs.adopt(run);
        }
        Ok(())
    }
}

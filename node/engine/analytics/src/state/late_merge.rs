//! Merging of late events into the stored visits around them.

use ringtail_proto::{HourStart, RowReader, UnixMillis};

use super::{
    error::StateError, hour_cache::HourCache, kept_sources::ChangedVisits, site_state::SiteState,
};
use crate::visit::{applied_event::AppliedEvent, hit_sum::HitKind};

impl SiteState {
    /// Merges the late events if one of them represents an order. The ledger has that order already, so a report would
    /// otherwise count it without its visit. Call this before [`Self::view`].
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read. The state must then be discarded.
    pub fn merge_late_orders(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        let values = self.interner.values();
        let mut details = self.late.iter().filter_map(|it| values.details(it.details));
        if details.any(|it| it.has(HitKind::ORDER)) {
            self.merge_late(rows)?;
        }
        Ok(())
    }

    /// Joins all late events to the visits around them. The runs that this loads stay in memory until the next
    /// checkpoint writes them.
    pub(super) fn merge_late(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        if self.late.is_empty() {
            return Ok(());
        }
        let mut late = std::mem::take(&mut self.late);
        self.merged_late += late.len();
        late.sort_by_key(|event| (event.time_ms, event.id));
        let hot_from = self.hot_from.unwrap_or(HourStart(i64::MIN));
        let mut store = HourCache::new(rows);
        let mut changed = ChangedVisits::default();
        for event in late {
            self.load_neighbours(&event, &mut store)?;
            let hour = self.settings.zone.hour_of(UnixMillis(event.time_ms));
            self.add_to_runs(hour, &event, true);
            self.count(hour, &event, hour < hot_from);
            if self.ever_kept_source {
                let (ids, first_ms, last_ms) =
                    self.runs.span_with(&event, self.settings.visit_timeout_ms);
                changed.record(&ids, first_ms, last_ms);
            }
        }
        self.load_affected_sales(changed, &mut store)
    }

    /// Loads the stored runs that a longer visit timeout has brought within reach of the hot window.
    pub(super) fn load_reachable_runs(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        let Some(hot_from) = self.hot_from else {
            return Ok(());
        };
        let settings = self.settings.clone();
        let mut store = HourCache::new(rows);
        let since = hot_from.0.saturating_sub(settings.visit_timeout_ms);
        let until = UnixMillis(hot_from.0 - 1);
        for hour in settings.zone.hours(UnixMillis(since), until) {
            let hour = store.get(hour)?;
            for row in &hour.hour.rows {
                if row.run_last_ms >= since && self.can_load_run(row) {
                    let run = store.load_run(row, &settings.zone, &mut self.interner)?;
                    self.runs.adopt(run);
                }
            }
        }
        Ok(())
    }

    /// Loads every stored run that the event would join.
    fn load_neighbours(
        &mut self,
        event: &AppliedEvent,
        store: &mut HourCache<'_>,
    ) -> Result<(), StateError> {
        let settings = self.settings.clone();
        let timeout_ms = settings.visit_timeout_ms;
        // Runs formed under a longer timeout can have longer gaps, and the event can fall into one.
        let reach_ms = timeout_ms.max(self.timeout_ms_max);
        let (mut from_ms, mut to_ms) = (event.begins_ms, event.time_ms);
        loop {
            let (ids, first_ms, last_ms) = self.runs.span_with(event, timeout_ms);
            let from = UnixMillis(from_ms.saturating_sub(reach_ms));
            let last_stored = self.hot_from.map_or(i64::MIN, |hour| hour.0 - 1);
            let to = UnixMillis(to_ms.saturating_add(reach_ms).min(last_stored));
            let mut is_any_loaded = false;
            for hour in settings.zone.hours(from, to) {
                let hour = store.get(hour)?;
                for row in ids.iter().flat_map(|id| hour.rows_of(*id)) {
                    let is_near = row.run_first_ms <= last_ms.saturating_add(timeout_ms)
                        && row.run_last_ms >= first_ms.saturating_sub(timeout_ms);
                    if is_near && self.can_load_run(row) {
                        let run = store.load_run(row, &settings.zone, &mut self.interner)?;
                        self.runs.adopt(run);
                        is_any_loaded = true;
                    }
                }
            }
            // With only the event's own ids, every run near the widened span was already joined. Additional ids,
            // including the one that a join adds, can have neighbours anywhere along the span.
            let (ids_now, first_now_ms, last_now_ms) = self.runs.span_with(event, timeout_ms);
            let is_wider = (event.is_join || ids_now.len() > event.ids().count())
                && (is_any_loaded || first_now_ms < from_ms || last_now_ms > to_ms);
            if !is_wider {
                return Ok(());
            }
            (from_ms, to_ms) = (first_now_ms, last_now_ms);
        }
    }
}

//! The return of a site's time from the future, after its partition's time has been reset.
//!
//! Events that were counted in the meantime keep their times, because their true times are unknown.

use std::{ops::ControlFlow, sync::Arc};

use ringtail_proto::{HourStart, LogIndex, RowReader, SiteRow, UnixMillis};

use super::{
    RowChanges, error::StateError, hour_cache::HourCache, hour_sums::HourSums,
    site_state::SiteState,
};
use crate::remove_rollups_covering;

/// The most bytes of stored hours that return to memory. With more, the hot window stays in the future, and new events
/// are merged like late ones.
const LOADED_BYTES_MAX: usize = 64 << 20;

impl SiteState {
    /// Sets the site's time back if it is far ahead of an entry. The state then depends on `rows`, which the next
    /// checkpoint must write.
    pub(crate) fn follow_time_reset(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        if !self.leader_time.is_far_ahead_of(leader_time) {
            return Ok(());
        }
        let dirty_since = self.dirty_since;
        // After a checkpoint, all replicas have the same hours in memory and have deleted the same expired ids.
        rows.extend(self.checkpoint(rows)?);
        self.dirty_since = dirty_since;
        self.is_checkpoint_requested = true;
        self.leader_time = leader_time;
        self.recent = Default::default();
        rows.extend(self.dedup.reopen_from(leader_time, rows)?);
        let hot_from = self
            .hot_window_start()
            .max(self.expiry.applied.closed_before);
        if Some(hot_from) < self.hot_from
            && let Some(hours) = loadable_hours(hot_from, rows)?
        {
            self.move_to_memory(&hours, rows)?;
            rows.extend(remove_rollups_covering(rows, self.zone(), hot_from)?);
            self.hot_from = Some(hot_from);
            self.load_reachable_runs(rows)?;
            // The hot rows can have outdated runs, which only the former hot window excluded.
            self.runs.set_unwritten();
            self.rewrite_log.record(hot_from, index);
            self.hour_visitors = Default::default();
            self.rebuild_caps();
            self.count_hot_events();
        }
        Ok(())
    }

    fn move_to_memory(
        &mut self,
        hours: &[HourStart],
        rows: &mut RowChanges<'_>,
    ) -> Result<(), StateError> {
        let mut store = HourCache::new(rows);
        for hour in hours {
            let stored = store.get(*hour)?;
            for row in &stored.hour.rows {
                if self.can_load_run(row) {
                    let run = store.load_run(row, &self.settings.zone, &mut self.interner)?;
                    self.runs.adopt(run);
                }
            }
            let sums = HourSums {
                minutes: Arc::new(stored.hour.minutes.clone()),
                remainder_counts: stored.hour.remainder_counts.clone(),
                ..HourSums::default()
            };
            self.hours.insert(*hour, sums);
        }
        for hour in hours {
            rows.set(SiteRow::Rows(*hour), None);
            rows.set(SiteRow::HourRollup(*hour), None);
            rows.extend(remove_rollups_covering(rows, self.zone(), *hour)?);
        }
        Ok(())
    }
}

/// Returns the stored hours from `first` on, or `None` if they are too large for memory.
fn loadable_hours(
    first: HourStart,
    rows: &dyn RowReader,
) -> Result<Option<Vec<HourStart>>, StateError> {
    let (mut hours, mut bytes) = (Vec::new(), 0);
    let last = SiteRow::Rows(HourStart(i64::MAX));
    rows.range(SiteRow::Rows(first), last, &mut |row, value| {
        bytes += value.len();
        match row {
            SiteRow::Rows(hour) if bytes <= LOADED_BYTES_MAX => hours.push(hour),
            _ => return ControlFlow::Break(()),
        }
        ControlFlow::Continue(())
    })?;
    Ok((bytes <= LOADED_BYTES_MAX).then_some(hours))
}

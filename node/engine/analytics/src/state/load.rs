//! Loading of a site's state from its rows.

use std::{collections::BTreeMap, mem::take, sync::Arc};

use ringtail_proto::{HourStart, RowReader, SiteId, SiteRow};

use super::{
    error::StateError,
    expiry::ExpiryState,
    hot_runs::HotRuns,
    hour_sums::HourSums,
    kept_sources::HourVisitors,
    recent::RecentMinutes,
    rewrite_log::RewriteLog,
    site_row::{SiteRowBody, decode_hot},
    site_state::SiteState,
    value_caps::ValueCaps,
};
use crate::{
    Zone,
    dedup::Dedup,
    interner::Interner,
    ledger::Ledger,
    rows::{error::damaged, minute::Minutes},
};

/// The information about a site that background jobs on its rows need.
#[derive(Clone, Debug)]
pub struct SiteHeader {
    /// The site's time zone.
    pub zone: Zone,
    /// The first hour that is not stored in rows, or `None` before the first accepted event.
    pub hot_from: Option<HourStart>,
    /// The key of the site's visitor hashes.
    pub sketch_key: u64,
    /// Only totals remain of the hours before this one.
    pub expired_before: HourStart,
}

impl SiteHeader {
    /// Reads only the site row. Returns `None` if the site has none.
    ///
    /// # Errors
    ///
    /// Fails if the row cannot be read or decoded.
    pub fn load(rows: &dyn RowReader) -> Result<Option<Self>, StateError> {
        let Some(body) = read_site_row(SiteRow::Site, rows)? else {
            return Ok(None);
        };
        let settings = body.settings.restore(false);
        Ok(Some(Self {
            zone: settings.zone,
            hot_from: body.hot_from,
            sketch_key: settings.sketch_key,
            expired_before: body.expiry.expired_before,
        }))
    }
}

impl SiteState {
    /// Loads the state from its rows. Without rows, the site is new. A site that was stored cold is loaded cold.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read or decoded.
    pub fn load(site: SiteId, rows: &dyn RowReader) -> Result<Self, StateError> {
        let mut state = Self::new(site);
        let Some(mut body) = read_site_row(SiteRow::Site, rows)? else {
            return Ok(state);
        };
        let keeps_source = body.trailer.keeps_source == Some(true);
        state.settings = Arc::new(body.settings.restore(keeps_source));
        state.ever_kept_source = body.trailer.keeps_source.is_some();
        state.hot_from = body.hot_from;
        state.journal = body.journal.take();
        state.may_use_journal = state.is_cold();
        if state.is_cold() {
            state.hot_slots = body.hot_slots
        } else {
            state.restore_hot_state(SiteRow::Site, &mut body, rows)?
        }
        state.index = body.index;
        state.value_limit = body.value_limit;
        state.ledger = Arc::new(Ledger::stored_at(body.index));
        state.rewrite_log = RewriteLog::since(body.index);
        state.leader_time = body.leader_time;
        state.timeout_ms_max = body.timeout_ms_max;
        state.first_hour = body.first_hour;
        state.expiry = ExpiryState::from_stored(body.expiry);
        state.erasures = Arc::new(body.erasures);
        state.imports = Arc::new(body.imports);
        state.dropped = Arc::new(body.dropped);
        state.dedup = Dedup::load(&body.dedup, rows)?;
        Ok(state)
    }

    /// Moves the hot state of an ordinary site row into memory, together with that of its hot rows.
    pub(super) fn restore_hot_state(
        &mut self,
        row: SiteRow,
        body: &mut SiteRowBody,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let invalid = |message: &str| StateError::Row {
            row,
            source: damaged(message),
        };
        if let Some(stored) = body.trailer.runs.take() {
            let runs = &mut self.runs;
            stored.load(&mut self.interner, |home, run| runs.restore(home, run));
        }
        // Load the newest row first. Older copies of the same run, and runs that left the hot window, are ignored.
        for slot in body.hot_slots.iter().rev() {
            self.load_hot_row(*slot, rows)?;
        }
        self.hot_slots = take(&mut body.hot_slots);
        self.recent = load_recent(
            take(&mut body.recent),
            &body.recent_values,
            &mut self.interner,
        )
        .ok_or_else(|| invalid("the set of recent visitors is invalid"))?;
        for (hour, minutes, remainder_counts) in take(&mut body.hours) {
            let minutes = Minutes::from_stored(minutes)
                .ok_or_else(|| invalid("the visitor set of a minute is invalid"))?;
            let sums = HourSums {
                minutes: Arc::new(minutes),
                remainder_counts,
                caps: ValueCaps::default(),
            };
            self.hours.insert(hour, sums);
        }
        self.rebuild_caps();
        self.count_hot_events();
        Ok(())
    }

    /// Drops the hot state from memory.
    pub(super) fn drop_hot_state(&mut self) {
        self.interner = Interner::default();
        self.runs = HotRuns::default();
        self.hours = BTreeMap::new();
        self.recent = RecentMinutes::default();
        self.hour_visitors = HourVisitors::default();
    }

    fn load_hot_row(&mut self, slot: u8, rows: &dyn RowReader) -> Result<(), StateError> {
        let row = SiteRow::Hot(slot);
        let bytes = rows.get(row)?.ok_or(StateError::Missing { row })?;
        let stored = decode_hot(&bytes).map_err(|source| StateError::Row { row, source })?;
        let hot_from = self.hot_from.map_or(i64::MIN, |hour| hour.0);
        let timeout_ms = self.settings.visit_timeout_ms;
        let runs = &mut self.runs;
        stored.load(&mut self.interner, |home, mut run| {
            let has_left = run.last_ms().saturating_add(timeout_ms) < hot_from;
            if !has_left && !runs.covers(&run.ids, run.first_ms(), run.last_ms()) {
                run.written_in = Some(slot);
                runs.restore(home, run);
            }
        });
        Ok(())
    }
}

/// Reads a row in the format of the site row.
pub(super) fn read_site_row(
    row: SiteRow,
    rows: &dyn RowReader,
) -> Result<Option<SiteRowBody>, StateError> {
    let body = rows.get(row)?.map(|bytes| SiteRowBody::decode(&bytes));
    body.transpose()
        .map_err(|source| StateError::Row { row, source })
}

pub(super) fn load_recent(
    stored: super::recent::StoredRecent,
    values: &crate::rows::stored_values::StoredValues,
    interner: &mut Interner,
) -> Option<RecentMinutes> {
    let mut recent = RecentMinutes::from_stored(stored)?;
    recent.remap(&mut values.load(interner));
    Some(recent)
}

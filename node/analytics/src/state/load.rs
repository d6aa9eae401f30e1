//! Loading of a site's state from its rows.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_proto::{HourStart, RowReader, SiteId, SiteRow};

use super::{
    error::StateError,
    expiry::ExpiryState,
    hour_sums::HourSums,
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
    rows::{
        minute::Minutes,
        stored_hour::{RowError, damaged},
    },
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
}

impl SiteHeader {
    /// Reads only the site row. Returns `None` if the site has none.
    ///
    /// # Errors
    ///
    /// Fails if the row cannot be read or decoded.
    pub fn load(rows: &dyn RowReader) -> Result<Option<Self>, StateError> {
        let Some(bytes) = rows.get(SiteRow::Site)? else {
            return Ok(None);
        };
        let body = SiteRowBody::decode(&bytes).map_err(|source| StateError::Row {
            row: SiteRow::Site,
            source,
        })?;
        let settings = body.settings.restore(false);
        Ok(Some(Self {
            zone: settings.zone,
            hot_from: body.hot_from,
            sketch_key: settings.sketch_key,
        }))
    }
}

impl SiteState {
    /// Loads the state from its rows. Without rows, the site is new.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read or decoded.
    pub fn load(site: SiteId, rows: &dyn RowReader) -> Result<Self, StateError> {
        let Some(bytes) = rows.get(SiteRow::Site)? else {
            return Ok(Self::new(site));
        };
        let row_error = |source: RowError| StateError::Row {
            row: SiteRow::Site,
            source,
        };
        let body = SiteRowBody::decode(&bytes).map_err(row_error)?;
        let mut state = Self::new(site);
        if let Some(stored) = body.trailer.runs {
            let runs = &mut state.runs;
            stored.load(&mut state.interner, |home, run| {
                runs.restore(home, run);
            });
        }
        let keeps_source = body.trailer.keeps_source == Some(true);
        state.settings = Arc::new(body.settings.restore(keeps_source));
        state.ever_kept_source = body.trailer.keeps_source.is_some();
        state.hot_from = body.hot_from;
        // Load the newest row first. Older copies of the same run, and runs that left the hot window, are ignored.
        for slot in body.hot_slots.iter().rev() {
            state.load_hot_row(*slot, rows)?;
        }
        state.hot_slots = body.hot_slots;
        state.recent = load_recent(body.recent, &body.recent_values, &mut state.interner)
            .ok_or_else(|| row_error(damaged("the set of recent visitors is invalid")))?;
        let mut hours = BTreeMap::new();
        for (hour, minutes, remainder_counts) in body.hours {
            let minutes = Minutes::from_stored(minutes)
                .ok_or_else(|| row_error(damaged("the visitor set of a minute is invalid")))?;
            let sums = HourSums {
                minutes: Arc::new(minutes),
                remainder_counts,
                caps: ValueCaps::default(),
            };
            hours.insert(hour, sums);
        }
        state.hours = hours;
        state.rebuild_caps();
        state.index = body.index;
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

pub(super) fn load_recent(
    stored: super::recent::StoredRecent,
    values: &crate::rows::stored_values::StoredValues,
    interner: &mut Interner,
) -> Option<RecentMinutes> {
    let mut recent = RecentMinutes::from_stored(stored)?;
    recent.remap(&mut values.load(interner));
    Some(recent)
}

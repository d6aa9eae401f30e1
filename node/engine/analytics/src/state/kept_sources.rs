//! Source attribution for sales that are confirmed late: a visit opened by such a sale keeps the source of the
//! visitor's previous visit.
//!
//! The previous visit can be in the store, and late events can change it. Each checkpoint therefore looks it up for
//! every such visit in memory, and loads the stored sales whose previous visit has changed. As a result, the numbers
//! depend only on the events.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_proto::{HourStart, RowReader, UnixMillis};
use smallvec::SmallVec;

use super::{
    error::StateError,
    hot_runs::RunLocation,
    hour_cache::{HourCache, read_hour},
    site_state::SiteState,
};
use crate::{
    Dimension, HitSelection, NO_VALUE, ValueId,
    dedup::IdFilter,
    id_hash::IdMap,
    rows::{stored_hour::StoredHour, stored_values::ValueTransfer},
    visit::{
        derive::visits,
        event_run::EventRun,
        remap::Remap,
        segment::{FirstEvent, VisitSegment},
    },
    zone::{DAY_MS, HOUR_MS},
};

/// The maximum time between the end of a visit and a sale that keeps its source.
pub(crate) const SOURCE_KEPT_MS_MAX: i64 = 7 * DAY_MS;

/// An event run that starts with a sale.
struct Sale {
    location: RunLocation,
    ids: SmallVec<[u64; 2]>,
    first_ms: i64,
    /// The latest earlier visit found in the store.
    stored: Option<LastVisit>,
    /// Visits that ended before this time need not be searched for.
    search_from_ms: i64,
}

/// The acquisition of a visitor's previous visit.
#[derive(Clone, Copy)]
struct LastVisit {
    /// The time of the visit's last event, with a tie-breaker.
    end_key: (i64, FirstEvent),
    acquisition: ValueId,
}

impl LastVisit {
    fn from_run(run: &EventRun) -> Option<Self> {
        let visits =
            visits(run).filter_map(|visit| Some((visit.attributes()?, *visit.segments.last()?)));
        let ([.., acquisition], segment) = visits.last()?;
        Some(Self {
            end_key: end_key(segment),
            acquisition,
        })
    }
}

const fn end_key(segment: &VisitSegment) -> (i64, FirstEvent) {
    (segment.last_ms, segment.first)
}

/// Returns whether a sale at `sale_ms` keeps the source of a visit that ended at `ended_ms`.
const fn is_within_attribution_window(sale_ms: i64, ended_ms: i64) -> bool {
    ended_ms < sale_ms && sale_ms - ended_ms <= SOURCE_KEPT_MS_MAX
}

/// For each visitor with a changed visit, the time until which sales can be affected.
#[derive(Default)]
pub(super) struct ChangedVisits {
    until_ms: IdMap<u64, i64>,
    /// The days on which affected sales can occur.
    days: BTreeSet<i64>,
}

impl ChangedVisits {
    pub(super) fn record(&mut self, ids: &[u64], first_ms: i64, last_ms: i64) {
        let reach_ms = last_ms.saturating_add(SOURCE_KEPT_MS_MAX);
        // The hour of the first event can start on the previous day.
        let first_day = (first_ms - HOUR_MS).div_euclid(DAY_MS);
        self.days.extend(first_day..=reach_ms.div_euclid(DAY_MS));
        for id in ids {
            let until_ms = self.until_ms.entry(*id).or_insert(reach_ms);
            *until_ms = reach_ms.max(*until_ms);
        }
    }

    fn affects(&self, ids: &[u64], first_ms: i64) -> bool {
        let mut known = ids.iter().filter_map(|id| self.until_ms.get(id));
        known.any(|until_ms| first_ms <= *until_ms)
    }
}

/// Visitor filters for the stored hours that were read for a sale, so that most need not be read again for the next
/// one.
#[derive(Clone, Debug, Default)]
pub(super) struct HourVisitors {
    hours: BTreeMap<HourStart, IdFilter>,
}

impl HourVisitors {
    /// Drops the filter of an hour that is being rewritten.
    pub(super) fn invalidate(&mut self, hour: HourStart) {
        self.hours.remove(&hour);
    }

    fn evict_before(&mut self, hour: HourStart) {
        self.hours = self.hours.split_off(&hour);
    }

    fn record(&mut self, hour: HourStart, stored: &StoredHour) {
        let mut ids: Vec<u64> = stored
            .rows
            .iter()
            .flat_map(|row| &row.ids)
            .copied()
            .collect();
        ids.sort_unstable();
        ids.dedup();
        self.hours.insert(hour, IdFilter::from_hashes(&ids));
    }

    /// Returns whether the hour definitely has none of these visitors.
    fn has_none_of<'a>(&self, hour: HourStart, mut ids: impl Iterator<Item = &'a u64>) -> bool {
        let known = self.hours.get(&hour);
        known.is_some_and(|filter| !ids.any(|id| filter.may_contain(*id)))
    }
}

impl SiteState {
    /// Loads the stored sales that can keep the source of a changed visit, and those that can in turn keep the source
    /// of these sales.
    pub(super) fn load_affected_sales(
        &mut self,
        mut changed: ChangedVisits,
        store: &mut HourCache<'_>,
    ) -> Result<(), StateError> {
        let (Some(first_day), Some(hot_from)) = (changed.days.first(), self.hot_from) else {
            return Ok(());
        };
        let settings = self.settings.clone();
        let last_stored = UnixMillis(hot_from.0 - 1);
        let since = UnixMillis(first_day * DAY_MS);
        for hour in settings.zone.hours(since, last_stored) {
            if !changed.days.contains(&hour.0.div_euclid(DAY_MS)) {
                continue;
            }
            if self
                .hour_visitors
                .has_none_of(hour, changed.until_ms.keys())
            {
                continue;
            }
            let hour = store.get(hour)?;
            for row in hour
                .hour
                .rows
                .iter()
                .filter(|row| row.segment.keeps_source())
            {
                let (first_ms, last_ms) = (row.run_first_ms, row.run_last_ms);
                if !changed.affects(&row.ids, first_ms) {
                    continue;
                }
                changed.record(&row.ids, first_ms, last_ms);
                if self.can_load_run(row) {
                    let run = store.load_run(row, &settings.zone, &mut self.interner)?;
                    self.runs.adopt(run);
                }
            }
        }
        Ok(())
    }

    /// Gives each in-memory visit that starts with a sale the source of the visitor's previous visit.
    pub(super) fn keep_sources(&mut self, rows: &dyn RowReader) -> Result<(), StateError> {
        if !self.ever_kept_source {
            return Ok(());
        }
        let keeps_source =
            |run: &EventRun| run.segments.iter().any(|segment| segment.keeps_source());
        let runs = self
            .runs
            .with_locations()
            .filter(|(_, run)| keeps_source(run));
        let mut sales: Vec<Sale> = runs
            .map(|(location, run)| {
                let first_ms = run.first_ms();
                let opening = run.segments.iter().find_map(|segment| segment.origin);
                let in_memory = self.last_in_memory(&run.ids, first_ms);
                Sale {
                    location,
                    ids: run.ids.clone(),
                    first_ms,
                    stored: None,
                    search_from_ms: match opening.and_then(|origin| origin.inherited) {
                        Some(_) => in_memory.map_or(i64::MIN, |last| last.end_key.0),
                        None => i64::MAX,
                    },
                }
            })
            .collect();
        self.find_stored_last_visits(&mut sales, rows)?;
        // Process the earliest sale first, because a later one can inherit its source.
        sales.sort_by_key(|sale| sale.first_ms);
        for sale in &sales {
            self.keep_source(sale);
        }
        Ok(())
    }

    fn last_in_memory(&self, ids: &[u64], first_ms: i64) -> Option<LastVisit> {
        self.runs
            .for_visitor(ids)
            .filter_map(LastVisit::from_run)
            .filter(|last| is_within_attribution_window(first_ms, last.end_key.0))
            .max_by_key(|last| last.end_key)
    }

    /// Searches the store for the previous visits, from the latest hour backwards, as long as one is missing.
    fn find_stored_last_visits(
        &mut self,
        sales: &mut [Sale],
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let earliest = sales.iter().map(|sale| sale.first_ms).min();
        let (Some(earliest_ms), Some(hot_from)) = (earliest, self.hot_from) else {
            return Ok(());
        };
        let mut sales_by_visitor: IdMap<u64, SmallVec<[usize; 1]>> = IdMap::default();
        for (position, sale) in sales.iter().enumerate() {
            for id in &sale.ids {
                sales_by_visitor.entry(*id).or_default().push(position);
            }
        }
        let zone = &self.settings.zone;
        let first_hour = self.first_hour.unwrap_or(hot_from);
        let since = UnixMillis((earliest_ms - SOURCE_KEPT_MS_MAX).max(first_hour.0));
        let since = since.max(self.expiry.applied.deleted_before());
        let hours: Vec<HourStart> = zone.hours(since, UnixMillis(hot_from.0 - 1)).collect();
        for hour in hours.into_iter().rev() {
            let last_ms = zone.hour_end(hour).0 - 1;
            let is_missing = |sale: &Sale| {
                hour.0 < sale.first_ms
                    && sale.first_ms - SOURCE_KEPT_MS_MAX <= last_ms
                    && sale.search_from_ms <= last_ms
            };
            let missing = sales.iter().filter(|sale| is_missing(sale));
            let mut ids = missing.flat_map(|sale| &sale.ids).peekable();
            if ids.peek().is_none() || self.hour_visitors.has_none_of(hour, ids) {
                continue;
            }
            let stored = read_hour(rows, hour)?.unwrap_or_default();
            self.hour_visitors.record(hour, &stored);
            let mut transfer = ValueTransfer::new(stored.interner.values(), &mut self.interner);
            for row in &stored.rows {
                let selection = HitSelection::Of(Dimension::Total);
                let Some((_, facts)) = row.sums_and_facts(stored.interner.values(), selection)
                else {
                    continue;
                };
                for position in row
                    .ids
                    .iter()
                    .filter_map(|id| sales_by_visitor.get(id))
                    .flatten()
                {
                    let Some(sale) = sales.get_mut(*position) else {
                        continue;
                    };
                    let ended = end_key(&row.segment);
                    if is_within_attribution_window(sale.first_ms, ended.0)
                        && sale.stored.is_none_or(|last| last.end_key < ended)
                        && !self
                            .runs
                            .covers(&row.ids, row.run_first_ms, row.run_last_ms)
                    {
                        sale.search_from_ms = sale.search_from_ms.max(ended.0);
                        sale.stored = Some(LastVisit {
                            end_key: ended,
                            acquisition: transfer.acquisition(facts.acquisition),
                        });
                    }
                }
            }
        }
        let oldest = UnixMillis(hot_from.0 - SOURCE_KEPT_MS_MAX);
        self.hour_visitors.evict_before(zone.hour_of(oldest));
        Ok(())
    }

    fn keep_source(&mut self, sale: &Sale) {
        let in_memory = self.last_in_memory(&sale.ids, sale.first_ms);
        let last = sale.stored.into_iter().chain(in_memory);
        let last = last.max_by_key(|last| last.end_key);
        let mut acquisition = last.map_or(NO_VALUE, |last| last.acquisition);
        let Some(run) = self.runs.get(sale.location) else {
            return;
        };
        let mut changes: SmallVec<[(HourStart, ValueId); 1]> = SmallVec::new();
        for visit in visits(run) {
            let opening = visit.origin();
            for segment in visit.segments {
                let Some((origin, kept)) =
                    segment.origin.and_then(|one| Some((one, one.inherited?)))
                else {
                    continue;
                };
                // A segment that does not open a visit inherits nothing.
                let new_acquisition = if Some(origin) == opening {
                    acquisition
                } else {
                    NO_VALUE
                };
                if kept != new_acquisition {
                    changes.push((segment.hour, new_acquisition));
                }
            }
            if let Some(origin) = opening
                && (origin.inherited.is_none() || acquisition == NO_VALUE)
            {
                acquisition = origin.acquisition;
            }
        }
        if changes.is_empty() {
            return;
        }
        let hot_from = self.hot_from.unwrap_or(HourStart(i64::MIN));
        let hours = run.segments.iter().map(|segment| segment.hour);
        self.stale.extend(hours.filter(|hour| *hour < hot_from));
        let Some(run) = self.runs.get_mut(sale.location) else {
            return;
        };
        for (hour, new_acquisition) in changes {
            if let Some(origin) = run
                .segment_mut(hour)
                .and_then(|segment| segment.origin.as_mut())
            {
                origin.inherited = Some(new_acquisition);
            }
        }
    }
}

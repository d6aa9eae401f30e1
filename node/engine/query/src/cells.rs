//! Cells for any span of whole hours, read from rollups for stored hours and folded from hot rows otherwise.

use std::{ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_analytics::{
    Cell, CellTable, DAY_MS, Dimension, DimensionRollup, HourRollup, Precision, ROLLUP_VALUES_MAX,
    RollupDecodeError, SiteView, StateError, Zone, fold_dimension, fold_row,
};
use ringtail_proto::{HourStart, RowReader, SiteId, SiteRow, UnixMillis};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::{
    cache::{CacheKey, TableCache},
    error::QueryError,
};

/// Reads the cells for one query.
pub(crate) struct CellReader<'a> {
    pub(crate) site: SiteId,
    pub(crate) source: &'a SiteView,
    pub(crate) rows: &'a dyn RowReader,
    pub(crate) cache: &'a TableCache,
}

/// An undecoded part of a span.
enum SpanPart {
    /// A stored rollup. If `row` is an hour's visits row, `value` is the hour's rollup, which identifies those visits,
    /// and the cells are folded from the visits.
    Rollup { row: SiteRow, value: Bytes },
    /// A day or month that has no rollup yet. It is truncated as its rollup will be, so that reports do not change when
    /// the rollup is written.
    PendingRollup(Vec<SpanPart>),
}

impl CellReader<'_> {
    /// Returns the cells of a dimension over `from..to`. `from` is the start of a local hour, and so is `to` unless the
    /// range is truncated.
    pub(crate) fn table(
        &self,
        from: UnixMillis,
        to: UnixMillis,
        dimension: Dimension,
    ) -> Result<Arc<CellTable>, QueryError> {
        let last = self.source.zone().hour_of(to);
        let full_hours = self.hours(HourStart(from.0), last, dimension)?;
        if last.0 == to.0 {
            return Ok(full_hours);
        }
        let part = self.fold_until(last, to, dimension)?;
        let precision = CellTable::precision_of(dimension);
        Ok(Arc::new(CellTable::merge_all(
            precision,
            [&*full_hours, &part],
        )))
    }

    /// Returns the site total over `from..to`.
    pub(crate) fn total(&self, from: UnixMillis, to: UnixMillis) -> Result<Cell, QueryError> {
        let last = self.source.zone().hour_of(to);
        let full_hours = self.hours(HourStart(from.0), last, Dimension::Total)?;
        let mut full_hours = total_of(&full_hours);
        if last.0 < to.0 {
            let part = self.fold_until(last, to, Dimension::Total)?;
            let mut part = total_of(&part);
            // The folded visits include events after `to`, so take these two counts from the minutes instead.
            (part.events, part.pageviews) = (0, 0);
            for (_, minute) in self.source.minutes(UnixMillis(last.0), to, self.rows)? {
                part.events += minute.events;
                part.pageviews += minute.pageviews;
            }
            full_hours.merge(&part);
        }
        Ok(full_hours)
    }

    /// Returns the number of events in `from..to` without folding any rows.
    pub(crate) fn events(&self, from: UnixMillis, to: UnixMillis) -> Result<u64, QueryError> {
        let (stored, rest) = self.stored_total(from, to)?;
        Ok(stored.events + self.events_of_minutes(to_millis(rest), to)?)
    }

    /// Returns the total of the whole stored hours in `from..to`, and the hour at which the rest of the range begins.
    pub(crate) fn stored_total(
        &self,
        from: UnixMillis,
        to: UnixMillis,
    ) -> Result<(Cell, HourStart), QueryError> {
        let (zone, hot_from) = (self.source.zone(), self.source.hot_from());
        let first = HourStart(zone.hour_end(zone.hour_of(UnixMillis(from.0 - 1))).0);
        let last = zone.hour_of(to);
        let cold = self.cold(first, last.min(hot_from), Dimension::Total)?;
        Ok((total_of(&cold), first.max(hot_from).min(last)))
    }

    /// Returns the number of events in the hot hours of `from..to`.
    pub(crate) fn hot_events(&self, from: UnixMillis, to: UnixMillis) -> Result<u64, QueryError> {
        self.events_of_minutes(from.max(to_millis(self.source.hot_from())), to)
    }

    fn events_of_minutes(&self, from: UnixMillis, to: UnixMillis) -> Result<u64, QueryError> {
        let from = from.max(self.source.first_hour().map_or(to, to_millis));
        if from >= to {
            return Ok(0);
        }
        let minutes = self.source.minutes(from, to, self.rows)?;
        Ok(minutes.iter().map(|(_, minute)| minute.events).sum())
    }

    /// Folds the hot hours in `from..to` into cells of a dimension.
    fn fold_hot_hours(&self, from: HourStart, to: HourStart, dimension: Dimension) -> CellTable {
        let hours = self
            .source
            .hot_hours()
            .filter(|hour| (from..to).contains(hour));
        let tables: Vec<CellTable> = hours
            .map(|hour| self.source.fold_hour(hour, dimension))
            .collect();
        CellTable::merge_all(CellTable::precision_of(dimension), &tables)
    }

    /// Folds the visits of a hot or stored hour that began before `until`. The sums include the later events of those
    /// visits in that hour.
    fn fold_until(
        &self,
        hour: HourStart,
        until: UnixMillis,
        dimension: Dimension,
    ) -> Result<CellTable, QueryError> {
        let visits = self
            .source
            .hour_rows_until(hour, until, dimension, self.rows)?;
        let key = self.source.settings().sketch_key;
        Ok(fold_dimension(visits.iter(), &visits, dimension, key))
    }

    /// Returns the cells of whole local hours.
    fn hours(
        &self,
        from: HourStart,
        to: HourStart,
        dimension: Dimension,
    ) -> Result<Arc<CellTable>, QueryError> {
        let hot_from = self.source.hot_from();
        let cold = self.cold(from, to.min(hot_from), dimension)?;
        let hot_start = from.max(hot_from);
        if hot_start >= to {
            return Ok(cold);
        }
        let hot = self.fold_hot_hours(hot_start, to, dimension);
        if hot.is_empty() {
            return Ok(cold);
        }
        if cold.is_empty() {
            return Ok(Arc::new(hot));
        }
        let precision = CellTable::precision_of(dimension);
        Ok(Arc::new(CellTable::merge_all(precision, [&*cold, &hot])))
    }

    /// Returns the cells of hours that are stored in rollups.
    fn cold(
        &self,
        from: HourStart,
        to: HourStart,
        dimension: Dimension,
    ) -> Result<Arc<CellTable>, QueryError> {
        let parts = self.parts(from, to, dimension)?;
        match parts.as_slice() {
            [] => return Ok(Arc::new(CellTable::new(dimension))),
            [SpanPart::Rollup { row, value }] => return self.decode(*row, value, dimension),
            _ => {}
        }
        let key = CacheKey::Merged {
            site: self.site,
            dimension: dimension.code(),
            contents: hash_parts(&parts, 0),
        };
        if let Some(cached) = self.cache.get(&key) {
            return Ok(cached);
        }
        let merged = Arc::new(self.merge(&parts, dimension)?);
        self.cache.insert(key, &merged);
        Ok(merged)
    }

    /// Covers `from..to` with whole months, then whole days, then hours at both ends. Skips everything before the
    /// site's first hour.
    fn parts(
        &self,
        from: HourStart,
        to: HourStart,
        dimension: Dimension,
    ) -> Result<Vec<SpanPart>, QueryError> {
        let zone = self.source.zone();
        let first = self.source.first_hour().unwrap_or(to);
        let mut parts = Vec::new();
        let mut hour = from.max(first);
        while hour < to {
            let is_covered = |start: HourStart, end: HourStart| {
                (start == hour || hour == first) && from <= start && end <= to
            };
            let (month, next_month) = (zone.month_of(to_millis(hour)), month_end(zone, hour));
            let (day, next_day) = (zone.day_of(to_millis(hour)), day_end(zone, hour));
            if is_covered(month, next_month) {
                self.add_month(month, next_month, dimension, &mut parts)?;
                hour = next_month;
            } else if is_covered(day, next_day) {
                self.add_day(day, next_day, dimension, &mut parts)?;
                hour = next_day;
            } else {
                let end = next_day.min(to);
                self.add_hours(hour, end, dimension, &mut parts)?;
                hour = end;
            }
        }
        Ok(parts)
    }

    fn add_month(
        &self,
        start: HourStart,
        end: HourStart,
        dimension: Dimension,
        parts: &mut Vec<SpanPart>,
    ) -> Result<(), QueryError> {
        let row = |dimension: Dimension| SiteRow::MonthRollup(start, dimension.code());
        if self.add_stored(row, dimension, parts)? {
            return Ok(());
        }
        let zone = self.source.zone();
        let mut days = Vec::new();
        let mut day = start;
        while day < end {
            let next = day_end(zone, day);
            self.add_day(day, next, dimension, &mut days)?;
            day = next;
        }
        if !days.is_empty() {
            parts.push(SpanPart::PendingRollup(days));
        }
        Ok(())
    }

    fn add_day(
        &self,
        start: HourStart,
        end: HourStart,
        dimension: Dimension,
        parts: &mut Vec<SpanPart>,
    ) -> Result<(), QueryError> {
        let row = |dimension: Dimension| SiteRow::DayRollup(start, dimension.code());
        if self.add_stored(row, dimension, parts)? {
            return Ok(());
        }
        let mut hours = Vec::new();
        self.add_hours(start, end, dimension, &mut hours)?;
        if !hours.is_empty() {
            parts.push(SpanPart::PendingRollup(hours));
        }
        Ok(())
    }

    /// Adds the stored rollup, if any. Returns true if the day or month has rollups, even if it has none for this
    /// dimension.
    fn add_stored(
        &self,
        row: impl Fn(Dimension) -> SiteRow,
        dimension: Dimension,
        parts: &mut Vec<SpanPart>,
    ) -> Result<bool, QueryError> {
        let rollup_row = row(dimension);
        if let Some(value) = self.rows.get(rollup_row)? {
            parts.push(SpanPart::Rollup {
                row: rollup_row,
                value,
            });
            return Ok(true);
        }
        // Every period with rollups has one for the total.
        Ok(dimension != Dimension::Total && self.rows.get(row(Dimension::Total))?.is_some())
    }

    fn add_hours(
        &self,
        from: HourStart,
        to: HourStart,
        dimension: Dimension,
        parts: &mut Vec<SpanPart>,
    ) -> Result<(), QueryError> {
        let mut rollups = Vec::new();
        let (first, last) = (
            SiteRow::HourRollup(from),
            SiteRow::HourRollup(HourStart(to.0 - 1)),
        );
        self.rows.range(first, last, &mut |row, value| {
            rollups.push((row, value));
            ControlFlow::Continue(())
        })?;
        for (row, value) in rollups {
            let row = match row {
                SiteRow::HourRollup(hour) if !HourRollup::covers(&value, dimension) => {
                    SiteRow::Rows(hour)
                }
                row => row,
            };
            parts.push(SpanPart::Rollup { row, value });
        }
        Ok(())
    }

    fn merge(&self, parts: &[SpanPart], dimension: Dimension) -> Result<CellTable, QueryError> {
        let mut tables = Vec::with_capacity(parts.len());
        for part in parts {
            tables.push(match part {
                SpanPart::Rollup { row, value } => self.decode(*row, value, dimension)?,
                SpanPart::PendingRollup(parts) => {
                    Arc::new(self.merge(parts, dimension)?.truncate(ROLLUP_VALUES_MAX))
                }
            });
        }
        let precision = CellTable::precision_of(dimension);
        Ok(CellTable::merge_all(
            precision,
            tables.iter().map(AsRef::as_ref),
        ))
    }

    fn decode(
        &self,
        row: SiteRow,
        value: &[u8],
        dimension: Dimension,
    ) -> Result<Arc<CellTable>, QueryError> {
        let key = CacheKey::Rollup {
            site: self.site,
            row,
            dimension: dimension.code(),
            contents: xxh3_64(value),
        };
        if let Some(cached) = self.cache.get(&key) {
            return Ok(cached);
        }
        let table = match row {
            SiteRow::Rows(_) => {
                let rows = self.rows.get(row)?.unwrap_or_default();
                fold_row(&rows, dimension, self.source.settings().sketch_key)
                    .map_err(|source| StateError::Row { row, source })?
            }
            _ => decode_rollup(row, value, dimension)
                .map_err(|source| QueryError::Rollup { row, source })?,
        };
        let table = Arc::new(table);
        self.cache.insert(key, &table);
        Ok(table)
    }
}

fn total_of(table: &CellTable) -> Cell {
    let total = table.get("").cloned();
    total.unwrap_or_else(|| Cell::new(Precision::Total))
}

fn decode_rollup(
    row: SiteRow,
    value: &[u8],
    dimension: Dimension,
) -> Result<CellTable, RollupDecodeError> {
    if matches!(row, SiteRow::HourRollup(..)) {
        let table = HourRollup::decode_dimension(value, dimension)?;
        return Ok(table.unwrap_or_else(|| CellTable::new(dimension)));
    }
    Ok(DimensionRollup::decode(value, dimension)?.table)
}

/// Hashes all inputs of a span's cells, for use as a cache key.
fn hash_parts(parts: &[SpanPart], seed: u64) -> u64 {
    let mut hash = xxh3_64_with_seed(&parts.len().to_le_bytes(), seed);
    for part in parts {
        hash = match part {
            SpanPart::Rollup { value, .. } => xxh3_64_with_seed(value, hash),
            SpanPart::PendingRollup(parts) => hash_parts(parts, hash.wrapping_add(1)),
        };
    }
    hash
}

const fn to_millis(hour: HourStart) -> UnixMillis {
    UnixMillis(hour.0)
}

/// Returns the end of the day of an hour.
pub(crate) fn day_end(zone: &Zone, hour: HourStart) -> HourStart {
    zone.day_end(to_millis(hour))
}

/// Returns the end of the month. 33 days after its start is always in the next month.
fn month_end(zone: &Zone, hour: HourStart) -> HourStart {
    let start = zone.month_of(to_millis(hour));
    zone.month_of(UnixMillis(start.0 + 33 * DAY_MS))
}

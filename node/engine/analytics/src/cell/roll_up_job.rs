//! Maintenance of day and month rollups. They are computed in the background from hours that are no longer hot, and
//! removed when one of those hours changes.

use std::ops::ControlFlow;

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReadError, RowReader, RowWrite, SiteRow, UnixMillis};

use super::{
    fold::fold_hour,
    rollup::{DimensionRollup, HourRollup, rollup_dimensions},
    table::{CellTable, TableSum},
    wire::RollupDecodeError,
};
use crate::{Dimension, HourRows, RowError, SiteHeader, Zone, zone::DAY_MS};

/// An error from computing day or month rollups.
#[derive(Clone, Debug, thiserror::Error)]
pub enum RollUpError {
    /// Reading from the store failed.
    #[error(transparent)]
    Read(#[from] RowReadError),
    /// A rollup is corrupt.
    #[error("cannot decode the rollup in {row:?}: {source}")]
    Decode {
        /// The row that holds the rollup.
        row: SiteRow,
        /// The decoding error.
        source: RollupDecodeError,
    },
    /// The rows of an hour are corrupt.
    #[error("cannot decode the rows of {hour:?}: {source}")]
    Rows {
        /// The hour of the corrupt rows.
        hour: HourStart,
        /// The decoding error.
        source: RowError,
    },
}

/// Computes the rollups that are due: those of days and months that ended before `hot_from`, contain hour rollups and
/// have no rollup yet. `sketch_key` is the key of the site's visitor hashes.
///
/// Processes at most `days_max` days per call, so call it until it returns no writes. A day whose hours cannot be read
/// does not block other days and is retried in the next call.
///
/// # Errors
///
/// Fails if a row cannot be read and nothing else is due.
pub fn roll_up(
    rows: &dyn RowReader,
    zone: &Zone,
    hot_from: HourStart,
    sketch_key: u64,
    days_max: usize,
) -> Result<Vec<RowWrite>, RollUpError> {
    let mut pass = RollUpPass {
        rows,
        sketch_key,
        days_left: days_max,
        writes: Vec::new(),
        read_error: None,
    };
    let mut from = HourStart(i64::MIN);
    while let Some(hour) = first_hour(rows, from, hot_from)? {
        let month = month_of(zone, hour);
        from = month.end;
        // A change to an hour removes the rollups of its day and of its month together.
        if rows.contains(month_row(month, Dimension::Total))? {
            continue;
        }
        let has_all_days = pass.roll_up_days(zone, hour, month.end.min(hot_from))?;
        if !has_all_days && pass.days_left == 0 {
            break;
        }
        if has_all_days && month.end <= hot_from {
            roll_up_month(rows, zone, month, &mut pass.writes)?;
        }
    }
    match pass.read_error {
        Some(error) if pass.writes.is_empty() => Err(error.into()),
        _ => Ok(pass.writes),
    }
}

/// Computes all due rollups of one month, which must have none.
pub(crate) fn roll_up_whole_month(
    rows: &dyn RowReader,
    header: &SiteHeader,
    month: Span,
    hot_from: HourStart,
) -> Result<Vec<RowWrite>, RollUpError> {
    let mut pass = RollUpPass {
        rows,
        sketch_key: header.sketch_key,
        days_left: usize::MAX,
        writes: Vec::new(),
        read_error: None,
    };
    let end = month.end.min(hot_from);
    if let Some(hour) = first_hour(rows, month.start, end)? {
        pass.roll_up_days(&header.zone, hour, end)?;
    }
    if let Some(error) = pass.read_error {
        return Err(error.into());
    }
    if month.end <= hot_from {
        roll_up_month(rows, &header.zone, month, &mut pass.writes)?;
    }
    Ok(pass.writes)
}

/// The state of one call to [`roll_up`].
struct RollUpPass<'a> {
    rows: &'a dyn RowReader,
    sketch_key: u64,
    /// The number of days that this call can still process.
    days_left: usize,
    writes: Vec<RowWrite>,
    /// The last error from reading a day's hours.
    read_error: Option<RowReadError>,
}

impl RollUpPass<'_> {
    /// Rolls up the due days from the day of `hour` until `end`. Returns whether all of those days now have rollups.
    fn roll_up_days(
        &mut self,
        zone: &Zone,
        hour: HourStart,
        end: HourStart,
    ) -> Result<bool, RollUpError> {
        let mut has_all = true;
        let mut next = Some(hour);
        while let Some(hour) = next {
            let day = day_of(zone, hour);
            if day.end > end {
                return Ok(has_all);
            }
            if !self.rows.contains(day_row(day, Dimension::Total))? {
                if self.days_left == 0 {
                    return Ok(false);
                }
                let is_read = self.roll_up_day(day)?;
                self.days_left -= usize::from(is_read);
                has_all &= is_read;
            }
            next = first_hour(self.rows, day.end, end)?;
        }
        Ok(has_all)
    }

    /// Rolls up one day. Returns `false` if its hours cannot be read.
    fn roll_up_day(&mut self, day: Span) -> Result<bool, RollUpError> {
        let rollups = match hour_rollups(self.rows, day) {
            Ok(rollups) => rollups,
            Err(error) => {
                self.read_error = Some(error);
                return Ok(false);
            }
        };
        let mut sums = DaySums::default();
        for (row, bytes) in &rollups {
            sums.add(&full_hour_rollup(self.rows, *row, bytes, self.sketch_key)?);
        }
        for (dimension, sum) in sums.finish() {
            write_rollup(day_row(day, dimension), dimension, &[sum], &mut self.writes);
        }
        Ok(true)
    }
}

/// The merged tables of a day's hours, for the dimensions that have values.
#[derive(Default)]
pub(super) struct DaySums(Vec<(Dimension, TableSum)>);

impl DaySums {
    pub(super) fn add(&mut self, hour: &HourRollup) {
        for (dimension, table) in hour.tables() {
            match self.0.iter_mut().find(|(known, _)| known == dimension) {
                Some((_, sum)) => sum.add(table),
                None => {
                    let mut sum = TableSum::new(table.precision());
                    sum.add(table);
                    self.0.push((*dimension, sum));
                }
            }
        }
    }

    pub(super) fn finish(self) -> Vec<(Dimension, CellTable)> {
        self.0
            .into_iter()
            .map(|(dimension, sum)| (dimension, sum.finish()))
            .collect()
    }
}

/// Returns all dimensions of an hour, from its rollup or from its rows.
pub(super) fn full_hour_rollup(
    rows: &dyn RowReader,
    row: SiteRow,
    bytes: &[u8],
    sketch_key: u64,
) -> Result<HourRollup, RollUpError> {
    let SiteRow::HourRollup(hour) = row else {
        return Ok(HourRollup::new(Vec::new()));
    };
    if HourRollup::covers(bytes, Dimension::Page) {
        return HourRollup::decode(bytes).map_err(|source| RollUpError::Decode { row, source });
    }
    let rows = rows.get(SiteRow::Rows(hour))?.unwrap_or_default();
    let rows = HourRows::decode(&rows).map_err(|source| RollUpError::Rows { hour, source })?;
    Ok(fold_hour(rows.iter(), &rows, sketch_key).truncate())
}

/// Returns the writes that remove the day and month rollups covering an hour, and its joined day. They must be in the same
/// batch as the change to that hour's rollup.
///
/// # Errors
///
/// Fails if a row cannot be read.
pub fn remove_rollups_covering(
    rows: &dyn RowReader,
    zone: &Zone,
    hour: HourStart,
) -> Result<Vec<RowWrite>, RowReadError> {
    let day = zone.day_of(start_time(hour));
    let month = zone.month_of(start_time(hour));
    let mut writes = Vec::new();
    let spans = [
        (
            SiteRow::DayRollup(day, 0),
            SiteRow::DayRollup(day, u32::MAX),
        ),
        (
            SiteRow::MonthRollup(month, 0),
            SiteRow::MonthRollup(month, u32::MAX),
        ),
    ];
    for (from, to) in spans {
        rows.keys(from, to, &mut |row| {
            writes.push(RowWrite { row, value: None });
            ControlFlow::Continue(())
        })?;
    }
    Ok(writes)
}

/// The hours of a local day or month.
#[derive(Clone, Copy)]
pub(crate) struct Span {
    pub(crate) start: HourStart,
    /// The first hour after the span.
    pub(crate) end: HourStart,
}

impl Span {
    /// Returns the days of a month.
    pub(crate) fn days(self, zone: &Zone) -> impl Iterator<Item = Self> {
        let days = std::iter::successors(Some(day_of(zone, self.start)), |day| {
            Some(day_of(zone, day.end))
        });
        days.take_while(move |day| day.start < self.end)
    }
}

/// Returns the stored rollups of a month's days. It skips the rows of joined days, which are far larger.
pub(crate) fn day_rollups(
    rows: &dyn RowReader,
    zone: &Zone,
    month: Span,
) -> Result<Vec<(SiteRow, Bytes)>, RowReadError> {
    let mut rollups = Vec::new();
    for day in month.days(zone) {
        let [first, last] =
            [0, Dimension::CODE_MAX].map(|code| SiteRow::DayRollup(day.start, code));
        rows.range(first, last, &mut |row, value| {
            rollups.push((row, value));
            ControlFlow::Continue(())
        })?;
    }
    Ok(rollups)
}

const fn start_time(hour: HourStart) -> UnixMillis {
    UnixMillis(hour.0)
}

pub(crate) fn day_of(zone: &Zone, hour: HourStart) -> Span {
    Span {
        start: zone.day_of(start_time(hour)),
        end: zone.day_end(start_time(hour)),
    }
}

pub(crate) fn month_of(zone: &Zone, hour: HourStart) -> Span {
    let start = zone.month_of(start_time(hour));
    // 33 days after the start is in the next month, regardless of the lengths of both months.
    let end = zone.month_of(UnixMillis(start.0.saturating_add(33 * DAY_MS)));
    Span { start, end }
}

/// Returns the earliest hour in `from..to` that has a rollup.
pub(crate) fn first_hour(
    rows: &dyn RowReader,
    from: HourStart,
    to: HourStart,
) -> Result<Option<HourStart>, RowReadError> {
    if from >= to {
        return Ok(None);
    }
    let last = HourStart(to.0.saturating_sub(1));
    let first = rows.first(SiteRow::HourRollup(from), SiteRow::HourRollup(last))?;
    Ok(first.and_then(|row| match row {
        SiteRow::HourRollup(hour) => Some(hour),
        _ => None,
    }))
}

/// Builds a month's rollups by merging its day rollups, both the stored ones and those in `writes`.
fn roll_up_month(
    rows: &dyn RowReader,
    zone: &Zone,
    month: Span,
    writes: &mut Vec<RowWrite>,
) -> Result<(), RollUpError> {
    let mut days = day_rollups(rows, zone, month)?;
    for write in writes.iter() {
        if let (SiteRow::DayRollup(day, _), Some(value)) = (write.row, &write.value)
            && month.start <= day
            && day < month.end
        {
            days.push((write.row, value.clone()));
        }
    }
    for dimension in rollup_dimensions() {
        let mut tables = Vec::new();
        for (row, bytes) in &days {
            if matches!(row, SiteRow::DayRollup(_, code) if *code == dimension.code()) {
                let rollup = DimensionRollup::decode(bytes, dimension)
                    .map_err(|source| RollUpError::Decode { row: *row, source })?;
                tables.push(rollup.table);
            }
        }
        write_rollup(month_row(month, dimension), dimension, &tables, writes);
    }
    Ok(())
}

/// Adds a write for the merged tables, unless there are no tables.
fn write_rollup(
    row: SiteRow,
    dimension: Dimension,
    tables: &[CellTable],
    writes: &mut Vec<RowWrite>,
) {
    if tables.is_empty() {
        return;
    }
    let rollup = DimensionRollup::merge(dimension, tables);
    writes.push(RowWrite {
        row,
        value: Some(rollup.encode()),
    });
}

pub(super) fn hour_rollups(
    rows: &dyn RowReader,
    span: Span,
) -> Result<Vec<(SiteRow, Bytes)>, RowReadError> {
    let mut rollups = Vec::new();
    rows.range(
        SiteRow::HourRollup(span.start),
        SiteRow::HourRollup(HourStart(span.end.0 - 1)),
        &mut |row, value| {
            rollups.push((row, value));
            ControlFlow::Continue(())
        },
    )?;
    Ok(rollups)
}

const fn day_row(day: Span, dimension: Dimension) -> SiteRow {
    SiteRow::DayRollup(day.start, dimension.code())
}

const fn month_row(month: Span, dimension: Dimension) -> SiteRow {
    SiteRow::MonthRollup(month.start, dimension.code())
}

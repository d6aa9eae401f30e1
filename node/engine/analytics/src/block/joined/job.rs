//! The background work that joins finished days, and its check.

use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReadError, RowReader, RowWrite, SiteRow};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    directory::{DIRECTORY_CODE, JoinedDay, JoinedHours},
    encode::encode,
};
use crate::{
    Dimension, DimensionRollup, SiteHeader, Zone,
    block::{Excerpt, ExcerptWriter, VisitBlock},
    cell::{Span, day_of, first_hour, month_of},
};

/// The decompressed size of hours at which a block ends, however few events it has.
const HOURS_BYTES_MAX: usize = 48 << 20;
/// The size of strings at which a block ends. A query holds three blocks at a time.
const TEXT_BYTES_MAX: usize = 2 << 20;

/// The sizes that decide which hours are joined. They do not affect any result.
#[derive(Clone, Copy, Debug)]
pub struct JoinLimits {
    /// A day with fewer events is not worth the space.
    pub day_events_min: u64,
    /// The number of events at which a block ends. A call to [`join_days`] also stops after this many.
    pub block_events: usize,
}

impl Default for JoinLimits {
    fn default() -> Self {
        Self {
            day_events_min: 200,
            block_events: 200_000,
        }
    }
}

/// Computes one step of joining the days that have their rollups, the latest month first. Call it until it returns no writes.
///
/// # Errors
/// Fails if the store cannot be read. A day with an unreadable hour fails the call only if nothing else is due.
pub fn join_days(
    rows: &dyn RowReader,
    header: &SiteHeader,
    limits: JoinLimits,
) -> Result<Vec<RowWrite>, RowReadError> {
    let (zone, mut writes, mut events) = (&header.zone, Vec::new(), 0);
    let mut read_error = None;
    // The rows of an expired day can change without a removal of its rollups.
    let stored = header.expired_before..header.hot_from.unwrap_or(header.expired_before);
    for month in periods(rows, zone, stored.clone(), month_of)?
        .into_iter()
        .rev()
    {
        let done_row = SiteRow::MonthRollup(month.start, DIRECTORY_CODE);
        if rows.get(done_row)?.is_some() {
            continue;
        }
        'days: for day in periods(
            rows,
            zone,
            month.start.max(stored.start)..month.end.min(stored.end),
            day_of,
        )? {
            let mut directory = JoinedDay::load(rows, day.start)?;
            if directory.done_until_ms >= day.end.0
                || day.start < stored.start
                || !is_due(rows, day, limits)?
            {
                continue;
            }
            let earlier_writes = writes.len();
            while directory.done_until_ms < day.end.0 && events < limits.block_events {
                let joined =
                    match join(rows, zone, directory.done_until_ms..day.end.0, Some(limits)) {
                        Ok(joined) => joined,
                        Err(error) => {
                            writes.truncate(earlier_writes);
                            read_error = Some(error);
                            continue 'days;
                        }
                    };
                directory.done_until_ms = joined.end_ms;
                events += joined.events;
                directory.parts.extend(joined.finish(day, &mut writes));
            }
            writes.push(RowWrite {
                row: SiteRow::DayRollup(day.start, DIRECTORY_CODE),
                value: Some(directory.encode()),
            });
            if events >= limits.block_events {
                return Ok(writes);
            }
        }
        if read_error.is_none()
            && rows
                .get(SiteRow::MonthRollup(month.start, Dimension::Total.code()))?
                .is_some()
        {
            writes.push(RowWrite {
                row: done_row,
                value: Some(Bytes::from_static(&[1])),
            });
        }
    }
    read_error
        .filter(|_| writes.is_empty())
        .map_or(Ok(writes), Err)
}

/// Returns the writes that remove those joined days of a month that differ from their hours.
pub(crate) fn check_joined_days(
    rows: &dyn RowReader,
    zone: &Zone,
    month: Span,
) -> Result<Vec<RowWrite>, RowReadError> {
    let mut removed = Vec::new();
    for day in month.days(zone) {
        let [first, last] =
            [DIRECTORY_CODE, u32::MAX].map(|code| SiteRow::DayRollup(day.start, code));
        let (mut stored, mut expected) = (Vec::new(), Vec::new());
        rows.range(first, last, &mut |row, bytes| {
            stored.push((row, xxh3_64(&bytes)));
            ControlFlow::Continue(())
        })?;
        if stored.is_empty() {
            continue;
        }
        let mut directory = JoinedDay::load(rows, day.start)?;
        for part in std::mem::take(&mut directory.parts) {
            directory
                .parts
                .extend(join(rows, zone, part.range, None)?.finish(day, &mut Vec::new()));
        }
        expected.push((first, xxh3_64(&directory.encode())));
        for excerpt in Excerpt::ALL {
            expected.extend(directory.parts.iter().filter_map(|part| part.row(excerpt)));
        }
        if stored != expected {
            removed.extend(stored.into_iter().map(|(row, _)| row));
        }
    }
    if !removed.is_empty() {
        removed.push(SiteRow::MonthRollup(month.start, DIRECTORY_CODE));
    }
    Ok(removed
        .into_iter()
        .map(|row| RowWrite { row, value: None })
        .collect())
}

/// Returns the days or the months that have an hour in a range.
fn periods(
    rows: &dyn RowReader,
    zone: &Zone,
    mut hours: Range<HourStart>,
    period_of: fn(&Zone, HourStart) -> Span,
) -> Result<Vec<Span>, RowReadError> {
    let mut periods = Vec::new();
    while let Some(hour) = first_hour(rows, hours.start, hours.end)? {
        let period = period_of(zone, hour);
        periods.push(period);
        hours.start = period.end;
    }
    Ok(periods)
}

/// Returns whether a day has its rollups and enough events.
fn is_due(rows: &dyn RowReader, day: Span, limits: JoinLimits) -> Result<bool, RowReadError> {
    let total = rows.get(SiteRow::DayRollup(day.start, Dimension::Total.code()))?;
    let total = total.and_then(|bytes| DimensionRollup::decode(&bytes, Dimension::Total).ok());
    Ok(total.is_some_and(|it| it.table.sum().events >= limits.day_events_min))
}

/// Builds the blocks of consecutive hours.
struct JoinedHoursWriter {
    writers: [ExcerptWriter; Excerpt::ALL.len()],
    /// The hours in the writers.
    range: Option<Range<i64>>,
    /// The time from which joining continues. It is after an hour that cannot be joined.
    end_ms: i64,
    /// The number of events that were read.
    events: usize,
}

/// Joins the hours of a range, until one cannot be joined or the block reaches its limits.
fn join(
    rows: &dyn RowReader,
    zone: &Zone,
    range: Range<i64>,
    limits: Option<JoinLimits>,
) -> Result<JoinedHoursWriter, RowReadError> {
    let mut joined = JoinedHoursWriter {
        writers: Excerpt::ALL.map(ExcerptWriter::new),
        range: None,
        end_ms: range.end,
        events: 0,
    };
    let ([first, last], mut hours_bytes) = (
        [range.start, range.end - 1].map(|ms| SiteRow::Rows(HourStart(ms))),
        0,
    );
    rows.range(first, last, &mut |row, bytes| {
        let SiteRow::Rows(start) = row else {
            return ControlFlow::Continue(());
        };
        let end_ms = zone.hour_end(start).0;
        let hour = VisitBlock::decode(&bytes)
            .ok()
            .inspect(|hour| joined.events += hour.events);
        // Damage and folded values must affect only the reports that read their hour. Readers take the range of a block
        // from its segments, so empty hours are left out too.
        let hour = hour.filter(|hour| {
            (hour.hour, hour.span().end) == (start, end_ms)
                && hour.segment_count() > 0
                && joined.writers.iter().all(|it| it.accepts(hour))
                && matches!(hour.has_folded_values(), Ok(false))
        });
        if let Some(hour) = hour {
            for writer in &mut joined.writers {
                writer.add(&hour).expect("the hour is decompressed");
            }
            joined.range.get_or_insert(start.0..end_ms).end = end_ms;
            hours_bytes += hour.memory_bytes();
            let is_small = hours_bytes < HOURS_BYTES_MAX
                && joined
                    .writers
                    .iter()
                    .all(|it| it.text_bytes() < TEXT_BYTES_MAX);
            if limits.is_none_or(|it| is_small && joined.events < it.block_events) {
                return ControlFlow::Continue(());
            }
        }
        joined.end_ms = end_ms;
        ControlFlow::Break(())
    })?;
    Ok(joined)
}

impl JoinedHoursWriter {
    /// Adds the writes of the rows, and returns their entry for the directory.
    fn finish(self, day: Span, writes: &mut Vec<RowWrite>) -> Option<JoinedHours> {
        let values = self
            .writers
            .map(|writer| writer.finish().as_ref().map(encode));
        let part = JoinedHours {
            day: day.start,
            range: self.range?,
            checksums: values.each_ref().map(|value| value.as_deref().map(xxh3_64)),
        };
        for (excerpt, value) in Excerpt::ALL.into_iter().zip(values) {
            writes.extend(part.row(excerpt).map(|(row, _)| RowWrite { row, value }));
        }
        Some(part)
    }
}

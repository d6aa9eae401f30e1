//! The background work that joins finished days, and its check.

use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReadError, RowReader, RowWrite, SiteRow};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    directory::{DIRECTORY_CODE, JoinedDay},
    writer::join,
};
use crate::{
    Dimension, DimensionRollup, SiteHeader, Zone,
    cell::{Span, day_of, first_hour, month_of},
};

/// The limits on the days that are joined and on the size of their blocks. They do not affect any result.
#[derive(Clone, Copy, Debug)]
pub struct JoinLimits {
    /// A day with fewer events is not worth the space.
    pub day_events_min: u64,
    /// The number of events at which a block ends. A call to [`join_days`] also stops after this many.
    pub block_events: usize,
    /// Whether the lists of visitors and the descriptions are stored too, which requires feature level 14.
    pub with_supplements: bool,
}

impl Default for JoinLimits {
    fn default() -> Self {
        Self {
            day_events_min: 200,
            block_events: 200_000,
            with_supplements: true,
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
    // Supplements change the mark, so that the months that were finished at level 13 are processed again.
    let done_mark = [1 + u8::from(limits.with_supplements)];
    // The rows of an expired day can change without a removal of its rollups.
    let stored = header.expired_before..header.hot_from.unwrap_or(header.expired_before);
    for month in periods(rows, zone, stored.clone(), month_of)?
        .into_iter()
        .rev()
    {
        let done_row = SiteRow::MonthRollup(month.start, DIRECTORY_CODE);
        if rows
            .get(done_row)?
            .is_some_and(|mark| *mark >= *done_mark.as_slice())
        {
            continue;
        }
        for day in periods(
            rows,
            zone,
            month.start.max(stored.start)..month.end.min(stored.end),
            day_of,
        )? {
            if day.start < stored.start {
                continue;
            }
            match join_day(rows, zone, day, limits, &mut events) {
                Ok(of_day) => writes.extend(of_day),
                Err(error) => read_error = Some(error),
            }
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
                value: Some(Bytes::copy_from_slice(&done_mark)),
            });
        }
    }
    read_error
        .filter(|_| writes.is_empty())
        .map_or(Ok(writes), Err)
}

/// Returns the next writes of a day. It adds the events that it reads to `events`, and stops when those fill a block.
fn join_day(
    rows: &dyn RowReader,
    zone: &Zone,
    day: Span,
    limits: JoinLimits,
    events: &mut usize,
) -> Result<Vec<RowWrite>, RowReadError> {
    let (mut directory, mut writes) = (JoinedDay::load(rows, day.start)?, Vec::new());
    let before = directory.encode();
    for part in std::mem::take(&mut directory.parts) {
        if limits.with_supplements && !part.has_supplements() && *events < limits.block_events {
            let joined = join(rows, zone, part.range, None, true)?;
            *events += joined.events;
            directory.parts.extend(joined.finish(day, &mut writes));
        } else {
            directory.parts.push(part);
        }
    }
    while directory.done_until_ms < day.end.0
        && *events < limits.block_events
        && is_due(rows, day, limits)?
    {
        let hours = directory.done_until_ms..day.end.0;
        let joined = join(
            rows,
            zone,
            hours,
            Some(limits.block_events),
            limits.with_supplements,
        )?;
        directory.done_until_ms = joined.end_ms;
        *events += joined.events;
        directory.parts.extend(joined.finish(day, &mut writes));
    }
    let after = directory.encode();
    if after != before {
        writes.push(RowWrite {
            row: SiteRow::DayRollup(day.start, DIRECTORY_CODE),
            value: Some(after),
        });
    }
    Ok(writes)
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
            directory.parts.extend(
                join(rows, zone, part.range.clone(), None, part.has_supplements())?
                    .finish(day, &mut Vec::new()),
            );
        }
        expected.push((first, xxh3_64(&directory.encode())));
        expected.extend(
            directory
                .parts
                .iter()
                .flat_map(|part| part.rows().flatten()),
        );
        expected.sort_unstable();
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

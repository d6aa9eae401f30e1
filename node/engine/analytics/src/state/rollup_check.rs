//! The check of rollups against the rows from which they are derived. Replicas compute rollups at different times, so
//! these cannot be compared with each other.

use std::{collections::BTreeMap, ops::ControlFlow};

use bytes::Bytes;
use ringtail_proto::{HourStart, RowReadError, RowReader, RowWrite, SiteRow, UnixMillis};

use super::{RowChanges, SiteHeader};
use crate::{
    Dimension, HourRollup, RollUpError, Zone,
    block::check_joined_days,
    cell::{Span, day_rollups, first_hour, month_of, roll_up_whole_month},
    rows::stored_hour::StoredHour,
};

/// Recomputes the rollups of the first month that has hours from `from` on. Returns the writes that correct the stored
/// ones, and the start of the next month. Returns `None` if no month is left.
///
/// # Errors
///
/// Fails if a row cannot be read or decoded.
pub fn check_rollups(
    rows: &dyn RowReader,
    header: &SiteHeader,
    from: HourStart,
) -> Result<Option<(Vec<RowWrite>, HourStart)>, RollUpError> {
    let Some(hot_from) = header.hot_from else {
        return Ok(None);
    };
    let Some(hour) = first_hour(rows, from, hot_from)? else {
        return Ok(None);
    };
    let month = month_of(&header.zone, hour);
    let mut corrections = check_hours(rows, header, month.start, month.end.min(hot_from))?;
    let stored = days_and_month(rows, &header.zone, month)?;
    let mut without = RowChanges::new(rows, stored.keys().map(|row| (*row, None)).collect());
    without.extend(corrections.clone());
    let expected = roll_up_whole_month(&without, header, month, hot_from)?;
    let mut expected: BTreeMap<_, _> = expected.into_iter().map(|it| (it.row, it.value)).collect();
    // A day or month without a total has not been rolled up yet. `roll_up` skips a finished month, so its missing days are restored here.
    let is_finished =
        stored.contains_key(&SiteRow::MonthRollup(month.start, Dimension::Total.code()));
    expected.retain(|row, _| is_finished || stored.contains_key(&total_of(*row)));
    for row in stored.keys() {
        expected.entry(*row).or_default();
    }
    expected.retain(|row, value| value.as_ref() != stored.get(row));
    corrections.extend(
        expected
            .into_iter()
            .map(|(row, value)| RowWrite { row, value }),
    );
    corrections.extend(check_joined_days(rows, &header.zone, month)?);
    Ok(Some((corrections, month.end)))
}

/// Returns the corrections of the hours' totals. Expired hours have no rows to recompute them from.
fn check_hours(
    rows: &dyn RowReader,
    header: &SiteHeader,
    start: HourStart,
    end: HourStart,
) -> Result<Vec<RowWrite>, RollUpError> {
    let start = UnixMillis(start.max(header.expired_before).0);
    let mut corrections = Vec::new();
    if start.0 >= end.0 {
        return Ok(corrections);
    }
    for hour in header.zone.hours(start, UnixMillis(end.0 - 1)) {
        let row = SiteRow::HourRollup(hour);
        let (Some(encoded), rollup) = (rows.get(SiteRow::Rows(hour))?, rows.get(row)?) else {
            continue;
        };
        // Older versions wrote rollups of all dimensions, which today's fold need not reproduce.
        let is_total_only = |bytes: &Bytes| {
            HourRollup::covers(bytes, Dimension::Total)
                && !HourRollup::covers(bytes, Dimension::Page)
        };
        if !rollup.as_ref().is_none_or(is_total_only) {
            continue;
        }
        let stored = StoredHour::decode(&encoded);
        let stored = stored.map_err(|source| RollUpError::Rows { hour, source })?;
        let value = Some(stored.rollup(&encoded, header.sketch_key));
        if value != rollup {
            corrections.push(RowWrite { row, value });
        }
    }
    Ok(corrections)
}

fn days_and_month(
    rows: &dyn RowReader,
    zone: &Zone,
    month: Span,
) -> Result<BTreeMap<SiteRow, Bytes>, RowReadError> {
    let mut found = BTreeMap::from_iter(day_rollups(rows, zone, month)?);
    let [first, last] =
        [0, Dimension::CODE_MAX].map(|code| SiteRow::MonthRollup(month.start, code));
    rows.range(first, last, &mut |row, value| {
        found.insert(row, value);
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

const fn total_of(row: SiteRow) -> SiteRow {
    match row {
        SiteRow::DayRollup(day, _) => SiteRow::DayRollup(day, Dimension::Total.code()),
        SiteRow::MonthRollup(month, _) => SiteRow::MonthRollup(month, Dimension::Total.code()),
        other => other,
    }
}

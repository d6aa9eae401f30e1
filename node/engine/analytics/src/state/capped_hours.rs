//! The search for stored hours that lost values under the limit before feature level 11.

use ringtail_proto::{EventExtras, HourStart, RowReader, SiteRow};

use super::{StateError, load::read_site_row, value_caps::ValueLimit};
use crate::{
    Dimension, DimensionRollup, REMAINDER,
    block::JoinedDay,
    cell::{day_of, first_hour, month_of},
    rows::{hour_rows::RemainderCounts, stored_hour::stored_dictionary},
};

/// Returns whether a rebuild under the current limit would restore values of a site's stored hours.
///
/// # Errors
/// Fails if a row cannot be read.
pub fn has_capped_hours(rows: &dyn RowReader) -> Result<bool, StateError> {
    let Some(site) =
        read_site_row(SiteRow::Site, rows)?.filter(|it| it.value_limit != ValueLimit::High)
    else {
        return Ok(false);
    };
    if site
        .hours
        .iter()
        .any(|(.., counts)| *counts != RemainderCounts::default())
    {
        return Ok(true);
    }
    let (zone, total) = (site.settings.restore(false).zone, Dimension::Total.code());
    let mut from = site.expiry.expired_before;
    while let Some(hour) = first_hour(rows, from, HourStart(i64::MAX))? {
        let (month, day) = (month_of(&zone, hour), day_of(&zone, hour));
        from = if has_few_events(SiteRow::MonthRollup(month.start, total), rows)? {
            month.end
        } else if has_few_events(SiteRow::DayRollup(day.start, total), rows)? {
            day.end
        } else if let Some(end) = joined_until(day.start, hour, rows)? {
            end
        } else if is_capped(SiteRow::Rows(hour), rows)? {
            return Ok(true);
        } else {
            HourStart(hour.0 + 1)
        };
    }
    Ok(false)
}

/// Returns the end of the joined hours that include an hour. An hour is not joined if scans lack some of its values.
fn joined_until(
    day: HourStart,
    hour: HourStart,
    rows: &dyn RowReader,
) -> Result<Option<HourStart>, StateError> {
    let mut ranges = JoinedDay::load(rows, day)?
        .parts
        .into_iter()
        .map(|it| it.range);
    Ok(ranges
        .find(|it| it.contains(&hour.0))
        .map(|it| HourStart(it.end)))
}

/// Returns true if a rollup shows that its period has too few events to reach the limit, even if each has the most items.
fn has_few_events(row: SiteRow, rows: &dyn RowReader) -> Result<bool, StateError> {
    let rollup = rows
        .get(row)?
        .and_then(|bytes| DimensionRollup::decode(&bytes, Dimension::Total).ok());
    Ok(rollup.is_some_and(|it| {
        it.table.sum().events <= (ValueLimit::Low.values_max() / EventExtras::ITEMS_MAX) as u64
    }))
}

fn is_capped(row: SiteRow, rows: &dyn RowReader) -> Result<bool, StateError> {
    let dictionary = rows
        .get(row)?
        .map_or(Ok(None), |bytes| stored_dictionary(&bytes));
    let dictionary = dictionary.map_err(|source| StateError::Row { row, source })?;
    Ok(dictionary.is_some_and(|(dictionary, counts)| {
        // The counts do not cover the properties without a slot.
        let mut details = dictionary.details.iter().flat_map(|(values, _)| values);
        counts != RemainderCounts::default() || details.any(|(.., value)| *value == REMAINDER)
    }))
}

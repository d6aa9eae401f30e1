//! Resolves `include.compare` to a comparison range.

use jiff::civil::Date;
use ringtail_api_model::DateRangeSpec;
use ringtail_proto::UnixMillis;

use crate::{
    error::{QueryError, invalid},
    period::{MINUTE_MS, Period, PeriodContext, TimeRange, minute_start, parse_date},
    shift::{DateShift, Shift},
};

pub(crate) const COMPARE_USAGE: &str = "must be previous_period, year_over_year or [date, date]";
const YEAR_MONTHS: i32 = 12;

/// A comparison range and its distance from the main range.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ComparisonRange {
    pub(crate) range: TimeRange,
    pub(crate) shift: Shift,
}

/// The words with which errors refer to the option that requests a comparison.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CompareOption {
    name: &'static str,
    /// The comparison itself, which an analysis can also make without the option.
    subject: &'static str,
}

impl CompareOption {
    pub(crate) const REPORT: Self = Self {
        name: "include.compare",
        subject: "include.compare",
    };
    pub(crate) const ANALYSIS: Self = Self {
        name: "compare",
        subject: "a comparison",
    };

    fn invalid<T>(self, problem: &str) -> Result<T, QueryError> {
        invalid(format!("{} {problem}", self.name))
    }
}

/// Returns the comparison range. If the queried range includes the present, the comparison range ends at the
/// corresponding time: today until 14:30 is compared with yesterday until 14:30.
pub(crate) fn comparison_range(
    compare: &DateRangeSpec,
    period: Period,
    range: &TimeRange,
    now: &PeriodContext<'_>,
    option: CompareOption,
) -> Result<ComparisonRange, QueryError> {
    if range.is_realtime || period == Period::All {
        return invalid(format!(
            "{} cannot be used with the date ranges realtime, realtime_30m and all",
            option.subject
        ));
    }
    match compare {
        DateRangeSpec::Named(name) if name == "previous_period" => {
            previous_period(period, range, now)
        }
        DateRangeSpec::Named(name) if name == "year_over_year" => match range.dates {
            Some(dates) => {
                shifted_range(period, range, dates, DateShift::Months(-YEAR_MONTHS), now)
            }
            None => option.invalid("year_over_year requires a range of whole days"),
        },
        DateRangeSpec::Named(_) => option.invalid(COMPARE_USAGE),
        DateRangeSpec::Between([first, last]) => match (parse_date(first), parse_date(last)) {
            (Some(first), Some(last)) if first <= last => explicit_range(range, (first, last), now),
            _ => option.invalid("requires two dates, the earlier one first"),
        },
    }
}

/// Returns the immediately preceding range with the same number of whole months, days or minutes.
fn previous_period(
    period: Period,
    range: &TimeRange,
    now: &PeriodContext<'_>,
) -> Result<ComparisonRange, QueryError> {
    let Some((first, last)) = range.dates else {
        let length = range.end.0 - range.start.0;
        let before = TimeRange::from_instants(UnixMillis(range.start.0 - length), range.start);
        return up_to_now(range, before, Shift::Millis(-length), now);
    };
    let shift = if counts_months(period, (first, last)) {
        DateShift::Months(-months_between(first, last) - 1)
    } else {
        DateShift::Days(-day_count((first, last)))
    };
    shifted_range(period, range, (first, last), shift, now)
}

/// Returns the range for explicit dates. If it is as long as `range`, it is truncated like a previous period.
fn explicit_range(
    range: &TimeRange,
    explicit: (Date, Date),
    now: &PeriodContext<'_>,
) -> Result<ComparisonRange, QueryError> {
    let other = TimeRange::from_dates(now.calendar, explicit.0, explicit.1)?;
    let Some(dates) = range.dates else {
        return Ok(ComparisonRange {
            range: other,
            shift: Shift::Millis(other.start.0 - range.start.0),
        });
    };
    let months = months_between(dates.0, explicit.0);
    let has_same_days = day_count(dates) == day_count(explicit);
    let are_whole_months = is_whole_months(dates) && is_whole_months(explicit);
    let is_by_months = dates.0.day() == explicit.0.day()
        && (!has_same_days || are_whole_months || months % YEAR_MONTHS == 0);
    let shift = Shift::Dates(if is_by_months {
        DateShift::Months(months)
    } else {
        DateShift::Days((explicit.0 - dates.0).get_days())
    });
    if has_same_days || shift.instant(range.end, now.calendar)? == other.end {
        up_to_now(range, other, shift, now)
    } else {
        Ok(ComparisonRange {
            range: other,
            shift,
        })
    }
}

/// Returns the days of `range` after a shift. Whole months stay whole.
fn shifted_range(
    period: Period,
    range: &TimeRange,
    (first, last): (Date, Date),
    shift: DateShift,
    now: &PeriodContext<'_>,
) -> Result<ComparisonRange, QueryError> {
    let other_last = if counts_months(period, (first, last)) {
        shift.nearest_date(last)?.last_of_month()
    } else {
        shift.nearest_date(last)?
    };
    let other = TimeRange::from_dates(now.calendar, shift.nearest_date(first)?, other_last)?;
    up_to_now(range, other, Shift::Dates(shift), now)
}

/// Truncates `other` at the time that corresponds to the present, if `range` includes the present.
fn up_to_now(
    range: &TimeRange,
    other: TimeRange,
    shift: Shift,
    now: &PeriodContext<'_>,
) -> Result<ComparisonRange, QueryError> {
    let range = if range.contains(now.now) {
        other.truncate(shift.instant(next_minute(now.now), now.calendar)?)
    } else {
        other
    };
    Ok(ComparisonRange { range, shift })
}

/// Returns true if the period is a number of whole months. Periods such as `30d` are always counted in days.
fn counts_months(period: Period, dates: (Date, Date)) -> bool {
    !matches!(period, Period::LastDays(_)) && is_whole_months(dates)
}

fn is_whole_months((first, last): (Date, Date)) -> bool {
    first.day() == 1 && last == last.last_of_month()
}

/// Returns the number of months from the month of `from` to the month of `to`.
fn months_between(from: Date, to: Date) -> i32 {
    let number = |date: Date| i32::from(date.year()) * YEAR_MONTHS + i32::from(date.month());
    number(to) - number(from)
}

fn day_count((first, last): (Date, Date)) -> i32 {
    (last - first).get_days() + 1
}

/// Rounds up to the next minute, because minutes are the finest stored resolution and the current minute is included.
fn next_minute(now: UnixMillis) -> UnixMillis {
    UnixMillis(minute_start(now) + MINUTE_MS)
}

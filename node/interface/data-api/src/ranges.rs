//! Date ranges and minute ranges, resolved in the site's time zone.

use jiff::{
    SignedDuration, Span, Timestamp, Zoned,
    civil::{Date, DateTime},
};
use ringtail_api_model::DateRangeSpec;

use crate::{
    calendar::TimeGrain,
    error::{DataApiError, check_count, invalid},
    wire::{DateRange, MinuteRange},
};

/// Google's limits.
const DATE_RANGES_MAX: usize = 4;
const MINUTE_RANGES_MAX: usize = 2;
const MINUTES_AGO_MAX: i32 = 59;
const MINUTES_AGO_DEFAULT: i32 = 29;
/// The name is repeated in every row.
const NAME_BYTES_MAX: usize = 100;
/// The maximum number of weeks or years in a range that is grouped by them. Each needs a query of its own.
const SLICES_MAX: usize = 120;

/// A range with its value of the dimension `dateRange`.
pub(crate) struct NamedRange {
    pub(crate) name: String,
    /// The local time that relative dimensions count from.
    pub(crate) origin: DateTime,
    period: Period,
}

enum Period {
    /// The first and the last day.
    Days(Date, Date),
    /// The start and the exclusive end.
    Minutes(Timestamp, Timestamp),
}

impl NamedRange {
    pub(crate) fn from_dates(ranges: &[DateRange], today: Date) -> Result<Vec<Self>, DataApiError> {
        if ranges.is_empty() {
            return invalid("dateRanges must contain a date range");
        }
        check_count("date ranges", ranges.len(), DATE_RANGES_MAX)?;
        let mut named = Vec::new();
        for range in ranges {
            let first = parse_date("startDate", &range.start_date, today)?;
            let last = parse_date("endDate", &range.end_date, today)?;
            if first > last {
                return invalid(format!("startDate {first} is after endDate {last}"));
            }
            named.push(Self {
                name: next_name(&range.name, &named)?,
                origin: first.into(),
                period: Period::Days(first, last),
            });
        }
        Ok(named)
    }

    pub(crate) fn from_minutes(
        ranges: &[MinuteRange],
        now: &Zoned,
    ) -> Result<Vec<Self>, DataApiError> {
        check_count("minute ranges", ranges.len(), MINUTE_RANGES_MAX)?;
        let seconds = now.timestamp().as_second();
        let minute = Timestamp::from_second(seconds - seconds.rem_euclid(60));
        let minute = minute.map_err(DataApiError::invalid)?;
        let before = |minutes: i32| minute - SignedDuration::from_mins(minutes.into());
        let default = ranges.is_empty().then(MinuteRange::default);
        let mut named = Vec::new();
        for range in ranges.iter().chain(&default) {
            let start = range.start_minutes_ago.unwrap_or(MINUTES_AGO_DEFAULT);
            let end = range.end_minutes_ago.unwrap_or(0);
            if start > MINUTES_AGO_MAX || !(0..=start).contains(&end) {
                return invalid(format!(
                    "startMinutesAgo is {start} and endMinutesAgo is {end}, but both must be from 0 to \
                     {MINUTES_AGO_MAX} and the start must not be after the end"
                ));
            }
            named.push(Self {
                name: next_name(&range.name, &named)?,
                origin: now.datetime(),
                period: Period::Minutes(before(start), before(end - 1)),
            });
        }
        Ok(named)
    }

    /// Returns the periods to query, each with its local start. There are several if the report engine lacks the grain.
    pub(crate) fn slices(
        &self,
        grain: Option<TimeGrain>,
    ) -> Result<Vec<(DateTime, DateRangeSpec)>, DataApiError> {
        let (mut first, last) = match self.period {
            Period::Days(first, last) => (first, last),
            Period::Minutes(start, end) => return Ok(vec![(self.origin, between(start, end))]),
        };
        let mut slices = Vec::new();
        loop {
            let end = match grain {
                Some(TimeGrain::Year) => first.last_of_year(),
                Some(TimeGrain::Week) => {
                    let days_left = 6 - first.weekday().to_sunday_zero_offset();
                    let saturday = first.saturating_add(Span::new().days(days_left));
                    saturday.min(first.last_of_year())
                }
                _ => last,
            };
            slices.push((first.into(), between(first, end.min(last))));
            check_count("weeks or years in a date range", slices.len(), SLICES_MAX)?;
            match end.tomorrow() {
                Ok(next) if next <= last => first = next,
                _ => return Ok(slices),
            }
        }
    }
}

fn between<T: ToString>(start: T, end: T) -> DateRangeSpec {
    DateRangeSpec::Between([start.to_string(), end.to_string()])
}

fn next_name(name: &str, earlier: &[NamedRange]) -> Result<String, DataApiError> {
    let problem = match name {
        "" => return Ok(format!("date_range_{}", earlier.len())),
        _ if name.len() > NAME_BYTES_MAX => &format!("is longer than {NAME_BYTES_MAX} bytes"),
        _ if name.starts_with("date_range_") || name.starts_with("RESERVED_") => {
            "has a reserved prefix"
        }
        _ if earlier.iter().any(|range| range.name == name) => "is used twice",
        _ => return Ok(name.to_owned()),
    };
    invalid(format!("the name of a range {problem}: {name:?}"))
}

fn parse_date(field: &str, text: &str, today: Date) -> Result<Date, DataApiError> {
    let days_ago = |days: u32| today.checked_sub(Span::new().try_days(days).ok()?).ok();
    let date = match (text, text.strip_suffix("daysAgo")) {
        ("today", _) => Some(today),
        ("yesterday", _) => days_ago(1),
        (_, Some(days)) => days.parse().ok().and_then(days_ago),
        _ => Date::strptime("%Y-%m-%d", text).ok(),
    };
    match date.filter(|date| date.year() >= 1970) {
        Some(date) => Ok(date),
        None => invalid(format!(
            "{field} must be YYYY-MM-DD, NdaysAgo, yesterday or today, and not before 1970, but is {text:?}"
        )),
    }
}

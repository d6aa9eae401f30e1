//! Resolves `date_range` to a span of time in the site's time zone.

use jiff::{Timestamp, ToSpan, civil::Date};
use ringtail_analytics::{HOUR_MS, RECENT_MINUTES, Zone};
use ringtail_api_model::DateRangeSpec;
use ringtail_proto::UnixMillis;

use crate::{
    calendar::Calendar,
    error::{QueryError, invalid},
    realtime::CURRENT_MINUTES,
};

/// A parsed `date_range` that is not yet resolved against the current date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Period {
    /// Today.
    Day,
    /// The current local hour and the 23 before it.
    LastHours,
    /// Whole days before today.
    LastDays(i32),
    Month,
    Year,
    /// Whole months before the current one.
    LastMonths(i32),
    All,
    /// The current minute and this many before it.
    Realtime(i64),
    Dates(Date, Date),
    Instants(UnixMillis, UnixMillis),
}

/// A resolved span of time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeRange {
    pub(crate) start: UnixMillis,
    /// The exclusive end.
    pub(crate) end: UnixMillis,
    /// The first and last date, if the range consists of whole days.
    pub(crate) dates: Option<(Date, Date)>,
    /// True for the realtime range, the only one that the recent page and country tables can answer.
    pub(crate) is_realtime: bool,
    /// True if a comparison range ends within an hour, at the same offset as the present. Of that hour, only visits
    /// that began before the end are counted.
    pub(crate) is_truncated: bool,
}

/// The context for resolving a period to dates.
pub(crate) struct PeriodContext<'a> {
    pub(crate) calendar: &'a Calendar,
    pub(crate) zone: &'a Zone,
    pub(crate) now: UnixMillis,
    /// The query's `date`, if it has one.
    pub(crate) date: Option<Date>,
    /// The site's first hour with data.
    pub(crate) first_hour: Option<UnixMillis>,
}

pub(crate) const MINUTE_MS: i64 = 60_000;
/// The longest periods relative to today, as in Plausible.
const DAYS_MAX: i32 = 5_000;
const MONTHS_MAX: i32 = 100;

impl Period {
    pub(crate) fn parse(range: &DateRangeSpec) -> Result<Self, QueryError> {
        match range {
            DateRangeSpec::Named(name) => Self::parse_name(name),
            DateRangeSpec::Between([first, last]) => Self::parse_ends(first, last),
        }
    }

    fn parse_name(name: &str) -> Result<Self, QueryError> {
        Ok(match name {
            "day" => Self::Day,
            "24h" => Self::LastHours,
            "month" => Self::Month,
            "year" => Self::Year,
            "all" => Self::All,
            "realtime" => Self::Realtime(CURRENT_MINUTES),
            "realtime_30m" => Self::Realtime(RECENT_MINUTES - 1),
            _ => match Self::parse_count(name) {
                Some(period) => period,
                None => {
                    return invalid(format!(
                        "unknown date_range {name:?}; expected day, 24h, 7d (up to {DAYS_MAX}d), month, year, \
                         12mo (up to {MONTHS_MAX}mo), all, realtime, realtime_30m, [date, date] or [instant, \
                         instant]"
                    ));
                }
            },
        })
    }

    /// Parses a count with a unit, such as `30d` or `6mo`.
    fn parse_count(name: &str) -> Option<Self> {
        let unit = name.find(|letter: char| !letter.is_ascii_digit())?;
        let (count, unit) = name.split_at(unit);
        let count: i32 = count.parse().ok().filter(|count| *count > 0)?;
        match unit {
            "d" if count <= DAYS_MAX => Some(Self::LastDays(count)),
            "mo" if count <= MONTHS_MAX => Some(Self::LastMonths(count)),
            _ => None,
        }
    }

    fn parse_ends(first: &str, last: &str) -> Result<Self, QueryError> {
        if let (Some(first), Some(last)) = (parse_date(first), parse_date(last)) {
            if first > last {
                return invalid(format!("date_range ends on {last}, before it starts"));
            }
            return Ok(Self::Dates(first, last));
        }
        let ends = (first.parse::<Timestamp>(), last.parse::<Timestamp>());
        let (Ok(first), Ok(last)) = ends else {
            return invalid(format!(
                "date_range [{first:?}, {last:?}] is neither two dates such as 2024-01-31 nor two RFC 3339 \
                 instants"
            ));
        };
        let start = UnixMillis(first.as_millisecond());
        let mut end = UnixMillis(last.as_millisecond());
        // Plausible's clients give the last second of a minute as the end, while ours may give the first instant after
        // it.
        if end.0.rem_euclid(MINUTE_MS) >= MINUTE_MS - 1000 {
            end = UnixMillis(minute_start(end) + MINUTE_MS);
        }
        if start >= end {
            return invalid("date_range ends before it starts");
        }
        Ok(Self::Instants(start, end))
    }

    /// Resolves the period to a span of time.
    pub(crate) fn resolve(self, now: &PeriodContext<'_>) -> Result<TimeRange, QueryError> {
        let today = now.date.unwrap_or_else(|| now.calendar.date(now.now));
        let rejects_date = matches!(
            self,
            Self::LastHours | Self::Realtime(_) | Self::Dates(..) | Self::Instants(..)
        );
        if rejects_date && now.date.is_some() {
            return invalid("date can only be used with a date_range that is relative to today");
        }
        match self {
            Self::Day => TimeRange::from_dates(now.calendar, today, today),
            Self::LastDays(days) => TimeRange::from_dates(
                now.calendar,
                shifted(today, -days.days())?,
                shifted(today, -1.days())?,
            ),
            Self::Month => {
                TimeRange::from_dates(now.calendar, today.first_of_month(), today.last_of_month())
            }
            Self::Year => {
                TimeRange::from_dates(now.calendar, today.first_of_year(), today.last_of_year())
            }
            Self::LastMonths(months) => TimeRange::from_dates(
                now.calendar,
                shifted(today.first_of_month(), -months.months())?,
                shifted(today.first_of_month(), -1.days())?,
            ),
            Self::All => {
                let first = now.first_hour.map(|first| now.calendar.date(first));
                let first = first.unwrap_or(today).min(today);
                TimeRange::from_dates(now.calendar, first, today)
            }
            Self::Dates(first, last) => TimeRange::from_dates(now.calendar, first, last),
            Self::LastHours => {
                let end = now.zone.hour_end(now.zone.hour_of(now.now));
                let start = now.zone.hour_of(UnixMillis(end.0 - 24 * HOUR_MS));
                Ok(TimeRange::from_instants(UnixMillis(start.0), end))
            }
            Self::Realtime(minutes) => Ok(TimeRange {
                is_realtime: true,
                ..TimeRange::from_instants(
                    UnixMillis(minute_start(now.now) - minutes * MINUTE_MS),
                    UnixMillis(minute_start(now.now) + MINUTE_MS),
                )
            }),
            Self::Instants(start, end) => Ok(TimeRange::from_instants(start, end)),
        }
    }

    /// Removes the future from the resolved range. The current day ends with the current hour, and the current month or
    /// year ends with today. Other periods are unchanged.
    pub(crate) fn trim(
        self,
        range: TimeRange,
        now: &PeriodContext<'_>,
    ) -> Result<TimeRange, QueryError> {
        match (self, range.dates) {
            _ if !range.contains(now.now) => Ok(range),
            (Self::Day, _) => {
                let end = now.zone.hour_end(now.zone.hour_of(now.now));
                Ok(TimeRange::from_instants(range.start, end))
            }
            (Self::Month | Self::Year, Some((first, _))) => {
                TimeRange::from_dates(now.calendar, first, now.calendar.date(now.now))
            }
            _ => Ok(range),
        }
    }
}

impl TimeRange {
    /// Returns the range in Unix milliseconds.
    pub(crate) const fn millis(&self) -> std::ops::Range<i64> {
        self.start.0..self.end.0
    }

    pub(crate) fn from_dates(
        calendar: &Calendar,
        first: Date,
        last: Date,
    ) -> Result<Self, QueryError> {
        Ok(Self {
            start: calendar.start_of(first)?,
            end: calendar.start_of(shifted(last, 1.days())?)?,
            dates: Some((first, last)),
            is_realtime: false,
            is_truncated: false,
        })
    }

    /// Creates a range widened to whole minutes, the finest stored resolution.
    pub(crate) fn from_instants(start: UnixMillis, end: UnixMillis) -> Self {
        let last = UnixMillis(end.0 - 1);
        Self {
            start: UnixMillis(minute_start(start)),
            end: UnixMillis(minute_start(last) + MINUTE_MS),
            dates: None,
            is_realtime: false,
            is_truncated: false,
        }
    }

    /// Truncates the range at `end`.
    pub(crate) fn truncate(self, end: UnixMillis) -> Self {
        if end >= self.end {
            return self;
        }
        Self {
            end: end.max(UnixMillis(self.start.0 + MINUTE_MS)),
            dates: None,
            is_truncated: true,
            ..self
        }
    }

    pub(crate) fn contains(&self, at: UnixMillis) -> bool {
        self.start <= at && at < self.end
    }

    /// Returns true if the range starts on a local hour and either ends on one or is truncated, as cells require.
    pub(crate) fn is_hour_aligned(&self, zone: &Zone) -> bool {
        let begins_an_hour = |at: UnixMillis| zone.hour_of(at).0 == at.0;
        !self.is_realtime
            && begins_an_hour(self.start)
            && (self.is_truncated || begins_an_hour(self.end))
    }
}

/// Parses a date as `YYYY-MM-DD`, the only format that Plausible accepts.
pub(crate) fn parse_date(text: &str) -> Option<Date> {
    (text.len() == "2024-01-31".len())
        .then(|| text.parse().ok())
        .flatten()
}

pub(crate) fn shifted(date: Date, span: jiff::Span) -> Result<Date, QueryError> {
    date.checked_add(span)
        .map_err(|_| QueryError::Invalid(format!("a date near {date} is out of range")))
}

pub(crate) fn minute_start(at: UnixMillis) -> i64 {
    at.0.div_euclid(MINUTE_MS) * MINUTE_MS
}

//! Google's time dimensions, and the buckets from which they are computed.

use jiff::civil::{Date, DateTime};
use ringtail_api_model::StatsDimension;

/// A time dimension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimePart {
    /// A `strftime` format that is constant within each bucket of this grain.
    Formatted(&'static str, TimeGrain),
    Week,
    YearWeek,
    NthDay,
    NthMonth,
    MinutesAgo,
}

/// The width of a time bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimeGrain {
    Minute,
    Hour,
    Day,
    /// A week that starts on Monday.
    IsoWeek,
    /// A week that starts on Sunday or on 1 January.
    Week,
    Month,
    Year,
}

impl TimePart {
    pub(crate) const fn grain(self) -> TimeGrain {
        match self {
            Self::Formatted(_, grain) => grain,
            Self::Week | Self::YearWeek => TimeGrain::Week,
            Self::NthDay => TimeGrain::Day,
            Self::NthMonth => TimeGrain::Month,
            Self::MinutesAgo => TimeGrain::Minute,
        }
    }

    /// Returns the value for the bucket that starts at `at`. `origin` is the start of a date range, or the current time
    /// in a realtime report.
    pub(crate) fn label(self, at: DateTime, origin: DateTime) -> String {
        let months = |time: DateTime| i32::from(time.year()) * 12 + i32::from(time.month());
        match self {
            Self::Formatted(format, _) => at.strftime(format).to_string(),
            Self::Week => format!("{:02}", week(at.date())),
            Self::YearWeek => format!("{}{:02}", at.year(), week(at.date())),
            Self::NthDay => format!("{:04}", at.duration_since(origin).as_hours() / 24),
            Self::NthMonth => format!("{:04}", months(at) - months(origin)),
            // A range spans at most an hour. Ignoring the hour keeps the value right when the clocks change.
            Self::MinutesAgo => format!("{:02}", (origin.minute() - at.minute()).rem_euclid(60)),
        }
    }
}

impl TimeGrain {
    /// Returns the widest grain whose buckets each lie within one bucket of both grains.
    pub(crate) fn common(self, other: Self) -> Self {
        match (self.min(other), self.max(other)) {
            (narrow, wide) if narrow == wide || narrow <= Self::Day => narrow,
            (narrow @ (Self::Week | Self::Month), Self::Year) => narrow,
            _ => Self::Day,
        }
    }

    /// Returns the report engine's dimension, or `None` if each bucket needs a query of its own.
    pub(crate) const fn engine_dimension(self) -> Option<StatsDimension> {
        match self {
            Self::Minute => Some(StatsDimension::Minute),
            Self::Hour => Some(StatsDimension::Hour),
            Self::Day => Some(StatsDimension::Day),
            Self::IsoWeek => Some(StatsDimension::Week),
            Self::Month => Some(StatsDimension::Month),
            Self::Week | Self::Year => None,
        }
    }
}

/// Returns the number of the week. Weeks start on Sunday, and 1 January is always in week 1.
fn week(date: Date) -> i16 {
    let offset = date.first_of_year().weekday().to_sunday_zero_offset();
    (date.day_of_year() - 1 + i16::from(offset)) / 7 + 1
}

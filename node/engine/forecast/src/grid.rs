//! Hour and day buckets in a site's local time. Every day has 24 hours here, so that 9:00 stays aligned with 9:00
//! across daylight saving changes.

use jiff::{
    SignedDuration,
    civil::DateTime,
    tz::{AmbiguousOffset, TimeZone},
};
use ringtail_api_model::{DateRangeSpec, StatsDimension};
use ringtail_metadata::Interval;

use crate::ForecastError;

/// Buckets of equal width, identified by their start times.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Grid(pub(crate) Interval);

impl Grid {
    pub(crate) const fn per_day(self) -> i64 {
        match self.0 {
            Interval::Hour => 24,
            Interval::Day => 1,
        }
    }

    /// Returns `hour` or `day`.
    pub(crate) const fn name(self) -> &'static str {
        match self.0 {
            Interval::Hour => "hour",
            Interval::Day => "day",
        }
    }

    /// Returns the dimension that groups a report by these buckets.
    pub(crate) const fn dimension(self) -> StatsDimension {
        match self.0 {
            Interval::Hour => StatsDimension::Hour,
            Interval::Day => StatsDimension::Day,
        }
    }

    /// Returns the bucket that contains `time`.
    pub(crate) fn floor(self, time: DateTime) -> DateTime {
        match self.0 {
            Interval::Hour => time.date().at(time.hour(), 0, 0, 0),
            Interval::Day => time.start_of_day(),
        }
    }

    /// Returns the first bucket that starts at or after `time`.
    pub(crate) fn ceiling(self, time: DateTime) -> DateTime {
        let floor = self.floor(time);
        self.shift(floor, i64::from(floor < time))
    }

    /// Adds a number of buckets, saturating at the limits of the calendar.
    pub(crate) fn shift(self, time: DateTime, buckets: i64) -> DateTime {
        time.saturating_add(SignedDuration::from_hours(buckets * 24 / self.per_day()))
    }

    /// Returns the number of buckets from `first` up to `end`.
    pub(crate) fn between(self, first: DateTime, end: DateTime) -> i64 {
        end.duration_since(first).as_hours() * self.per_day() / 24
    }

    /// Formats a bucket as reports label it.
    pub(crate) fn label(self, bucket: DateTime) -> String {
        match self.0 {
            Interval::Hour => format!("{} {:02}:00:00", bucket.date(), bucket.hour()),
            Interval::Day => bucket.date().to_string(),
        }
    }

    /// Returns how often a bucket occurs in local time: once, except for hours that are skipped or repeated when clocks
    /// change.
    pub(crate) fn occurrences(self, bucket: DateTime, zone: &TimeZone) -> usize {
        match (self.0, zone.to_ambiguous_timestamp(bucket).offset()) {
            (Interval::Hour, AmbiguousOffset::Gap { .. }) => 0,
            (Interval::Hour, AmbiguousOffset::Fold { .. }) => 2,
            _ => 1,
        }
    }

    /// Returns the `date_range` of a number of buckets that end with `last`.
    pub(crate) fn range(
        self,
        last: DateTime,
        buckets: usize,
        zone: &TimeZone,
    ) -> Result<DateRangeSpec, ForecastError> {
        let first = self.shift(last, 1 - buckets as i64);
        Ok(match self.0 {
            Interval::Hour => DateRangeSpec::between([
                zone.to_timestamp(first)?,
                zone.to_timestamp(self.shift(last, 1))?,
            ]),
            Interval::Day => DateRangeSpec::between([first.date(), last.date()]),
        })
    }
}

//! Hours and days on the clock of a site's zone. Every day has 24 hours here, so that 9 o'clock stays 9 o'clock when
//! clocks change.

use jiff::{
    SignedDuration,
    civil::DateTime,
    tz::{AmbiguousOffset, TimeZone},
};
use ringtail_metadata::Interval;
use serde_json::{Value, json};

use crate::ForecastError;

/// Buckets of one width, each known by its start.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Grid(pub(crate) Interval);

impl Grid {
    pub(crate) const fn per_day(self) -> i64 {
        match self.0 {
            Interval::Hour => 24,
            Interval::Day => 1,
        }
    }

    /// `hour` or `day`.
    pub(crate) const fn name(self) -> &'static str {
        match self.0 {
            Interval::Hour => "hour",
            Interval::Day => "day",
        }
    }

    /// The bucket that holds a time.
    pub(crate) fn floor(self, time: DateTime) -> DateTime {
        match self.0 {
            Interval::Hour => time.date().at(time.hour(), 0, 0, 0),
            Interval::Day => time.start_of_day(),
        }
    }

    /// The first bucket that does not begin before a time.
    pub(crate) fn ceiling(self, time: DateTime) -> DateTime {
        let floor = self.floor(time);
        self.shift(floor, i64::from(floor < time))
    }

    /// So many buckets later; the calendar's end at most.
    pub(crate) fn shift(self, time: DateTime, buckets: i64) -> DateTime {
        time.saturating_add(SignedDuration::from_hours(buckets * 24 / self.per_day()))
    }

    /// The number of buckets from one up to another.
    pub(crate) fn between(self, first: DateTime, end: DateTime) -> i64 {
        end.duration_since(first).as_hours() * self.per_day() / 24
    }

    /// As reports write it.
    pub(crate) fn label(self, bucket: DateTime) -> String {
        match self.0 {
            Interval::Hour => format!("{} {:02}:00:00", bucket.date(), bucket.hour()),
            Interval::Day => bucket.date().to_string(),
        }
    }

    /// How often clocks show a bucket: once, but for the hours at which they change.
    pub(crate) fn times_shown(self, bucket: DateTime, zone: &TimeZone) -> usize {
        match (self.0, zone.to_ambiguous_timestamp(bucket).offset()) {
            (Interval::Hour, AmbiguousOffset::Gap { .. }) => 0,
            (Interval::Hour, AmbiguousOffset::Fold { .. }) => 2,
            _ => 1,
        }
    }

    /// The `date_range` of one bucket.
    pub(crate) fn range(self, bucket: DateTime, zone: &TimeZone) -> Result<Value, ForecastError> {
        Ok(match self.0 {
            Interval::Hour => {
                let end = self.shift(bucket, 1);
                json!([zone.to_timestamp(bucket)?, zone.to_timestamp(end)?])
            }
            Interval::Day => json!([bucket.date(), bucket.date()]),
        })
    }
}

//! The part of chrono-tz's interface that Arrow and DataFusion use, implemented with jiff's time zone database.

use std::{
    collections::HashMap,
    fmt,
    str::FromStr,
    sync::{LazyLock, OnceLock},
};

use chrono::{FixedOffset, MappedLocalTime, NaiveDate, NaiveDateTime, NaiveTime};
use jiff::{
    Timestamp,
    tz::{AmbiguousOffset, Offset, TimeZone},
};

/// All zones by name. The rules of a zone are loaded on first use and kept, so that [`Tz`] can be `Copy`.
static ZONES: LazyLock<HashMap<String, OnceLock<Option<TimeZone>>>> = LazyLock::new(|| {
    let names = jiff::tz::db().available();
    names
        .map(|name| (name.to_string(), OnceLock::new()))
        .collect()
});

/// A zone of the IANA database.
#[derive(Clone, Copy, Debug)]
pub struct Tz(&'static TimeZone);

/// The offset from UTC that a zone has at some instant.
#[derive(Clone, Copy, Debug)]
pub struct TzOffset {
    zone: Tz,
    offset: Offset,
}

/// The error for a name that is not in the database.
#[derive(Clone, Copy, Debug)]
pub struct ParseError;

impl FromStr for Tz {
    type Err = ParseError;

    fn from_str(name: &str) -> Result<Self, ParseError> {
        let zone = ZONES.get(name).ok_or(ParseError)?;
        let zone = zone.get_or_init(|| TimeZone::get(name).ok());
        zone.as_ref().map(Self).ok_or(ParseError)
    }
}

impl chrono::TimeZone for Tz {
    type Offset = TzOffset;

    fn from_offset(offset: &TzOffset) -> Self {
        offset.zone
    }

    fn offset_from_local_date(&self, local: &NaiveDate) -> MappedLocalTime<TzOffset> {
        // Noon exists once on every day, unlike midnight.
        let noon = NaiveTime::MIN + chrono::TimeDelta::hours(12);
        self.offset_from_local_datetime(&local.and_time(noon))
    }

    fn offset_from_local_datetime(&self, local: &NaiveDateTime) -> MappedLocalTime<TzOffset> {
        let local = Offset::UTC.to_datetime(timestamp(local));
        let with_zone = |offset| TzOffset {
            zone: *self,
            offset,
        };
        match self.0.to_ambiguous_timestamp(local).offset() {
            AmbiguousOffset::Unambiguous { offset } => MappedLocalTime::Single(with_zone(offset)),
            AmbiguousOffset::Fold { before, after } => {
                MappedLocalTime::Ambiguous(with_zone(before), with_zone(after))
            }
            AmbiguousOffset::Gap { .. } => MappedLocalTime::None,
        }
    }

    fn offset_from_utc_date(&self, utc: &NaiveDate) -> TzOffset {
        self.offset_from_utc_datetime(&utc.and_time(NaiveTime::MIN))
    }

    fn offset_from_utc_datetime(&self, utc: &NaiveDateTime) -> TzOffset {
        TzOffset {
            zone: *self,
            offset: self.0.to_offset(timestamp(utc)),
        }
    }
}

/// Reads a time as UTC, in whole seconds. A time outside jiff's range becomes the nearest one inside it.
fn timestamp(time: &NaiveDateTime) -> Timestamp {
    let second = time.and_utc().timestamp();
    let nearest = if second < 0 {
        Timestamp::MIN
    } else {
        Timestamp::MAX
    };
    Timestamp::from_second(second).unwrap_or(nearest)
}

impl chrono::Offset for TzOffset {
    fn fix(&self) -> FixedOffset {
        FixedOffset::east_opt(self.offset.seconds()).expect("no zone is a whole day away from UTC")
    }
}

impl fmt::Display for Tz {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.0.iana_name().unwrap_or("UTC"))
    }
}

impl fmt::Display for ParseError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("unknown time zone")
    }
}

impl std::error::Error for ParseError {}

//! Conversions between instants and dates in a site's time zone.

use jiff::{
    Timestamp,
    civil::{Date, DateTime},
    tz::TimeZone,
};
use ringtail_proto::UnixMillis;

use crate::error::{QueryError, invalid};

/// The calendar of a site's zone.
#[derive(Clone, Debug)]
pub(crate) struct Calendar {
    zone: TimeZone,
}

impl Calendar {
    /// Creates the calendar for an IANA time zone name. An empty name means UTC.
    pub(crate) fn new(zone: &str) -> Result<Self, QueryError> {
        if zone.is_empty() {
            return Ok(Self {
                zone: TimeZone::UTC,
            });
        }
        match TimeZone::get(zone) {
            Ok(zone) => Ok(Self { zone }),
            Err(_) => invalid(format!("the site has an unknown time zone {zone:?}")),
        }
    }

    /// Returns the IANA name of the time zone.
    pub(crate) fn name(&self) -> &str {
        self.zone.iana_name().unwrap_or("UTC")
    }

    /// Returns the local time at `at`. Instants outside the supported range are clamped.
    pub(crate) fn local(&self, at: UnixMillis) -> DateTime {
        self.zone.to_datetime(timestamp(at))
    }

    pub(crate) fn date(&self, at: UnixMillis) -> Date {
        self.local(at).date()
    }

    /// Returns the first instant of a date. If clocks skip midnight, the day starts later.
    pub(crate) fn start_of(&self, date: Date) -> Result<UnixMillis, QueryError> {
        let start = date
            .to_zoned(self.zone.clone())
            .and_then(|midnight| midnight.start_of_day());
        match start {
            Ok(start) => Ok(UnixMillis(start.timestamp().as_millisecond())),
            Err(_) => invalid(format!("date {date} is out of range")),
        }
    }

    /// Returns the instant of a local time. A time that clocks skip is moved forward by the length of the gap.
    pub(crate) fn instant(&self, local: DateTime) -> Result<UnixMillis, QueryError> {
        match local.to_zoned(self.zone.clone()) {
            Ok(zoned) => Ok(UnixMillis(zoned.timestamp().as_millisecond())),
            Err(_) => invalid(format!("{local} is out of range")),
        }
    }

    /// Formats an instant as RFC 3339 with the UTC offset in effect at that instant.
    pub(crate) fn rfc3339(&self, at: UnixMillis) -> String {
        let instant = timestamp(at);
        let offset = self.zone.to_offset(instant);
        instant.display_with_offset(offset).to_string()
    }
}

fn timestamp(at: UnixMillis) -> Timestamp {
    Timestamp::from_millisecond(at.0).unwrap_or(if at.0 < 0 {
        Timestamp::MIN
    } else {
        Timestamp::MAX
    })
}

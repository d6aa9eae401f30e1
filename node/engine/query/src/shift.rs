//! The distance between a range and its comparison range.

use jiff::{Span, ToSpan, civil::Date};
use ringtail_proto::UnixMillis;

use crate::{
    calendar::Calendar,
    error::{QueryError, invalid},
    period::shifted,
};

/// A distance in calendar units. It is negative for an earlier range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DateShift {
    Days(i32),
    Months(i32),
}

/// A distance in calendar units for ranges of whole days, and in elapsed time for other ranges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shift {
    Dates(DateShift),
    Millis(i64),
}

impl DateShift {
    /// Shifts a date. If the target month is too short, returns its last day.
    pub(crate) fn nearest_date(self, date: Date) -> Result<Date, QueryError> {
        let span = match self {
            Self::Days(days) => Span::new().try_days(days),
            Self::Months(months) => Span::new().try_months(months),
        };
        match span {
            Ok(span) => shifted(date, span),
            Err(_) => invalid("the comparison range is too far from date_range"),
        }
    }

    /// Shifts a date. Returns `None` if the target month is too short.
    pub(crate) fn exact_date(self, date: Date) -> Result<Option<Date>, QueryError> {
        let target = self.nearest_date(date)?;
        let exists = matches!(self, Self::Days(_)) || target.day() == date.day();
        Ok(exists.then_some(target))
    }

    /// Shifts an instant and keeps its local time. If the target month is too short, returns the end of that month.
    pub(crate) fn instant(
        self,
        at: UnixMillis,
        calendar: &Calendar,
    ) -> Result<UnixMillis, QueryError> {
        let local = calendar.local(at);
        match self.exact_date(local.date())? {
            // A day does not always start at midnight.
            Some(date) if at == calendar.start_of(local.date())? => calendar.start_of(date),
            Some(date) => calendar.instant(date.to_datetime(local.time())),
            None => calendar.start_of(shifted(self.nearest_date(local.date())?, 1.days())?),
        }
    }
}

impl Shift {
    /// Returns the instant that corresponds to `at` in the comparison range.
    pub(crate) fn instant(
        self,
        at: UnixMillis,
        calendar: &Calendar,
    ) -> Result<UnixMillis, QueryError> {
        match self {
            Self::Dates(shift) => shift.instant(at, calendar),
            Self::Millis(distance) => Ok(UnixMillis(at.0 + distance)),
        }
    }
}

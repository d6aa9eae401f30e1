//! Determines the week or month that an email report covers.

use jiff::{
    ToSpan as _,
    civil::{Date, DateTime},
};
use ringtail_metadata::Period;
use serde::{Deserialize, Serialize};

/// The local hour at which reports are sent.
const SEND_HOUR: i64 = 7;

/// A calendar week or month.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ReportPeriod {
    pub(crate) every: Period,
    pub(crate) first: Date,
    pub(crate) last: Date,
}

impl ReportPeriod {
    /// Returns the latest period whose report is due.
    pub(crate) fn due(every: Period, now: DateTime) -> Self {
        Self::containing(every, now.saturating_sub(SEND_HOUR.hours()).date()).previous()
    }

    /// Returns the time at which the report of the following period is due.
    pub(crate) fn next_due(self) -> DateTime {
        Self::containing(self.every, self.end().date())
            .end()
            .saturating_add(SEND_HOUR.hours())
    }

    pub(crate) fn previous(self) -> Self {
        Self::containing(self.every, self.first.saturating_sub(1.day()))
    }

    /// Returns the midnight after the last day.
    pub(crate) fn end(self) -> DateTime {
        self.last.saturating_add(1.day()).into()
    }

    /// Formats the period, such as `14 to 20 December 2026` or `November 2026`.
    pub(crate) fn name(self) -> String {
        let first = match self.every {
            Period::Month => return self.first.strftime("%B %Y").to_string(),
            Period::Week if self.first.month() == self.last.month() => self.first.strftime("%-d"),
            Period::Week => self.first.strftime("%-d %B"),
        };
        format!("{first} to {}", self.last.strftime("%-d %B %Y"))
    }

    fn containing(every: Period, day: Date) -> Self {
        let monday = day.saturating_sub(day.weekday().to_monday_zero_offset().days());
        let (first, last) = match every {
            Period::Week => (monday, monday.saturating_add(6.days())),
            Period::Month => (day.first_of_month(), day.last_of_month()),
        };
        Self { every, first, last }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_due_at_seven_after_its_last_day() {
        for (every, now, expected) in [
            (Period::Week, "2026-12-21 06:59", "7 to 13 December 2026"),
            (Period::Week, "2026-12-21 07:00", "14 to 20 December 2026"),
            (Period::Week, "2026-12-27 23:59", "14 to 20 December 2026"),
            (
                Period::Week,
                "2027-01-04 07:00",
                "28 December to 3 January 2027",
            ),
            (Period::Month, "2027-01-01 06:59", "November 2026"),
            (Period::Month, "2027-01-01 07:00", "December 2026"),
            (Period::Month, "2028-03-31 12:00", "February 2028"),
        ] {
            let period = ReportPeriod::due(every, now.parse().unwrap());
            assert_eq!(period.name(), expected, "{now}");
            let next = period.next_due();
            assert_eq!(ReportPeriod::due(every, next - 1.second()), period);
            assert_eq!(ReportPeriod::due(every, next).previous(), period);
        }
    }
}

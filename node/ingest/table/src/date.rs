//! The spellings of dates.

use jiff::{
    SignedDuration, Timestamp,
    civil::{Date, DateTime, date},
    tz::Offset,
};
use ringtail_fields::{NumberUnit, parse_fixed};

use crate::{
    DateOrder, DecimalMark,
    time_of_day::{parse_time_of_day, take_while},
};

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = [
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
];
/// The day from which spreadsheets count.
const SERIAL_EPOCH: DateTime = date(1899, 12, 30).at(0, 0, 0, 0);

/// A time as a file states it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct WrittenTime {
    pub(crate) civil: DateTime,
    pub(crate) offset: Option<Offset>,
}

impl WrittenTime {
    /// Reads a cell. `order` only affects numeric dates that end with the year.
    pub(crate) fn parse(cell: &str, order: DateOrder) -> Option<Self> {
        let cell = cell.trim();
        let mut rest = cell;
        let digits = take_while(&mut rest, u8::is_ascii_digit);
        let date = match digits.len() {
            0..=4 => {
                rest = cell;
                take_date(&mut rest, order)?
            }
            5 => return Self::from_serial(cell),
            8 => build_date(
                digits.get(..4)?,
                digits.get(4..6)?.parse().ok()?,
                digits.get(6..)?,
            )?,
            length => return Self::from_unix(cell, length),
        };
        let (time, offset) = parse_time_of_day(rest)?;
        Some(Self {
            civil: date.to_datetime(time),
            offset,
        })
    }

    /// Reads a spreadsheet's number of days, rounded to a second.
    fn from_serial(cell: &str) -> Option<Self> {
        let seconds = (parse_plain(cell, 8)?.checked_mul(864)? / 500_000 + 1) / 2;
        let civil = SERIAL_EPOCH
            .checked_add(SignedDuration::from_secs(seconds))
            .ok()?;
        Some(Self {
            civil,
            offset: None,
        })
    }

    /// Reads a Unix time. The number of digits determines the unit.
    fn from_unix(cell: &str, digits: usize) -> Option<Self> {
        let microseconds = match digits {
            9 | 10 => parse_plain(cell, 6)?,
            13 => parse_plain(cell, 3)?,
            16 => parse_plain(cell, 0)?,
            19 => parse_plain(cell, 0)? / 1_000,
            _ => return None,
        };
        let civil = Offset::UTC.to_datetime(Timestamp::from_microsecond(microseconds).ok()?);
        Some(Self {
            civil,
            offset: Some(Offset::UTC),
        })
    }
}

fn parse_plain(cell: &str, decimals: u32) -> Option<i64> {
    parse_fixed(cell, NumberUnit::Plain, DecimalMark::Point, decimals)
        .or_else(|| parse_fixed(cell, NumberUnit::Plain, DecimalMark::Comma, decimals))
}

fn take_date(rest: &mut &str, order: DateOrder) -> Option<Date> {
    let mut first = take_part(rest);
    if find_name(&WEEKDAYS, first).is_some() {
        first = take_part(rest);
    }
    // No region writes the month first in a date with dots.
    let is_day_first = order == DateOrder::Dmy || rest.starts_with('.');
    let (second, third) = (take_part(rest), take_part(rest));
    let month = |part: &str| part.parse().ok().or_else(|| find_name(&MONTHS, part));
    if let Some(month) = find_name(&MONTHS, first) {
        build_date(third, month, second)
    } else if first.len() == 4 {
        build_date(first, month(second)?, third)
    } else if is_day_first || find_name(&MONTHS, second).is_some() {
        build_date(third, month(second)?, first)
    } else {
        build_date(third, month(first)?, second)
    }
}

/// Takes the next number or word of a date.
fn take_part<'a>(rest: &mut &'a str) -> &'a str {
    take_while(rest, |byte| b"-/., ".contains(byte));
    let digits = take_while(rest, u8::is_ascii_digit);
    if digits.is_empty() {
        return take_while(rest, u8::is_ascii_alphabetic);
    }
    if let Some(("st" | "nd" | "rd" | "th", after)) = rest.split_at_checked(2) {
        *rest = after;
    }
    digits
}

/// Returns the position, starting at 1, of the name that `word` spells or abbreviates.
fn find_name(names: &[&str], word: &str) -> Option<i8> {
    if word.len() < 3 || word.starts_with(|it: char| it.is_ascii_digit()) {
        return None;
    }
    let is_match = |name: &&str| {
        name.get(..word.len())
            .is_some_and(|it| it.eq_ignore_ascii_case(word))
    };
    i8::try_from(names.iter().position(is_match)? + 1).ok()
}

fn build_date(year: &str, month: i8, day: &str) -> Option<Date> {
    // Two-digit years follow POSIX.
    let year = match (year.len(), year.parse::<i16>().ok()?) {
        (2, year @ ..69) => 2000 + year,
        (2, year) => 1900 + year,
        (4, year) => year,
        _ => return None,
    };
    Date::new(year, month, day.parse().ok()?).ok()
}

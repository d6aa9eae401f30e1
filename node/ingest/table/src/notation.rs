//! The regional conventions of a file.

use std::str::FromStr;

use jiff::{Timestamp, civil::Date, tz::TimeZone};
use ringtail_fields::{DecimalMark, NumberUnit, parse_fixed};
use serde::{Deserialize, Serialize};

use crate::{ValueError, date::WrittenTime, preview};

/// The order of day and month in dates that end with the year.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DateOrder {
    /// The day comes first.
    Dmy,
    /// The month comes first.
    Mdy,
}

/// The known conventions of a file. Observe all of its values before reading them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notation {
    /// The order of day and month.
    pub date_order: Option<DateOrder>,
    /// The decimal mark.
    pub decimal_mark: Option<DecimalMark>,
}

impl Notation {
    /// Sets the date order if it is unknown and the cell is valid in only one order.
    pub fn observe_date(&mut self, cell: &str) {
        let is_year_first = matches!(cell.as_bytes(), [_, b'0'..=b'9', b'0'..=b'9', ..]);
        if self.date_order.is_none() && !is_year_first {
            self.date_order = only_valid([DateOrder::Dmy, DateOrder::Mdy], |order| {
                WrittenTime::parse(cell, order).is_some()
            });
        }
    }

    /// Sets the decimal mark if it is unknown and the cell is valid with only one mark.
    pub fn observe_number(&mut self, cell: &str) {
        if self.decimal_mark.is_none() && cell.contains(['.', ',']) {
            self.decimal_mark = only_valid([DecimalMark::Point, DecimalMark::Comma], |mark| {
                parse_fixed(cell, NumberUnit::AnyCurrency, mark, 0).is_some()
            });
        }
    }

    /// Reads a date and ignores its time of day.
    ///
    /// # Errors
    ///
    /// Fails if the date is invalid or ambiguous.
    pub fn date(&self, cell: &str) -> Result<Date, ValueError> {
        Ok(self.written_time(cell)?.civil.date())
    }

    /// Reads a date with an optional time and offset, a Unix time, or a spreadsheet's serial number. A time without an
    /// offset is in `zone`.
    ///
    /// # Errors
    ///
    /// Fails if the time is invalid or ambiguous.
    pub fn timestamp(&self, cell: &str, zone: &TimeZone) -> Result<Timestamp, ValueError> {
        let WrittenTime { civil, offset } = self.written_time(cell)?;
        let timestamp = match offset {
            Some(offset) => offset.to_timestamp(civil),
            None => zone.to_timestamp(civil),
        };
        timestamp.map_err(|_| ValueError::Date(preview(cell)))
    }

    /// Reads a number, multiplies it by 10 to the power of `decimals` and rounds it. A currency sign is ignored.
    ///
    /// # Errors
    ///
    /// Fails if the number is invalid, ambiguous or too large.
    pub fn fixed(&self, cell: &str, decimals: u32) -> Result<i64, ValueError> {
        self.read_number(cell, NumberUnit::Plain, decimals)
    }

    /// Reads an amount of money in millionths. The caller must check that a code or abbreviation in the cell is that of
    /// the right currency.
    ///
    /// # Errors
    ///
    /// Fails if the amount is invalid, ambiguous or too large.
    pub fn amount(&self, cell: &str) -> Result<i64, ValueError> {
        self.read_number(cell, NumberUnit::AnyCurrency, 6)
    }

    fn read_number(&self, cell: &str, unit: NumberUnit, decimals: u32) -> Result<i64, ValueError> {
        let read = |mark| parse_fixed(cell, unit, mark, decimals);
        if let Some(number) = self.decimal_mark.and_then(read) {
            return Ok(number);
        }
        match (read(DecimalMark::Point), read(DecimalMark::Comma)) {
            (None, None) => Err(ValueError::Number(preview(cell))),
            _ if self.decimal_mark.is_some() => Err(ValueError::OtherDecimalMark(preview(cell))),
            (Some(one), Some(other)) if one != other => {
                Err(ValueError::AmbiguousNumber(preview(cell)))
            }
            (Some(number), _) | (_, Some(number)) => Ok(number),
        }
    }

    /// Reads a whole number. With an unknown decimal mark, `1.234` is 1234, but `1.000` is ambiguous.
    ///
    /// # Errors
    ///
    /// Fails if the number is invalid, ambiguous, negative or not whole.
    pub fn count(&self, cell: &str) -> Result<u64, ValueError> {
        let read = |mark| {
            let scaled = parse_fixed(
                cell,
                NumberUnit::Plain,
                self.decimal_mark.unwrap_or(mark),
                4,
            )?;
            u64::try_from(scaled / 10_000)
                .ok()
                .filter(|_| scaled % 10_000 == 0)
        };
        match (read(DecimalMark::Point), read(DecimalMark::Comma)) {
            (None, None) => Err(ValueError::Count(preview(cell))),
            (Some(one), Some(other)) if one != other => {
                Err(ValueError::AmbiguousNumber(preview(cell)))
            }
            (Some(count), _) | (_, Some(count)) => Ok(count),
        }
    }

    fn written_time(&self, cell: &str) -> Result<WrittenTime, ValueError> {
        let first = WrittenTime::parse(cell, self.date_order.unwrap_or(DateOrder::Dmy));
        let is_settled =
            self.date_order.is_some() || cell.bytes().take(3).all(|it| it.is_ascii_digit());
        let second = if is_settled {
            None
        } else {
            WrittenTime::parse(cell, DateOrder::Mdy)
        };
        match (first, second) {
            (None, None) => Err(ValueError::Date(preview(cell))),
            (Some(one), Some(other)) if one != other => {
                Err(ValueError::AmbiguousDate(preview(cell)))
            }
            (Some(time), _) | (_, Some(time)) => Ok(time),
        }
    }
}

fn only_valid<T: Copy>([one, other]: [T; 2], is_valid: impl Fn(T) -> bool) -> Option<T> {
    match (is_valid(one), is_valid(other)) {
        (true, false) => Some(one),
        (false, true) => Some(other),
        _ => None,
    }
}

impl FromStr for DateOrder {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "dmy" => Ok(Self::Dmy),
            "mdy" => Ok(Self::Mdy),
            _ => Err(format!(
                "the date order must be dmy or mdy, not `{}`",
                preview(text)
            )),
        }
    }
}

//! Parsing of the time formats in logs.

use jiff::{civil, fmt::rfc2822, tz::Offset};
use ringtail_proto::UnixMillis;

const MONTHS: [&[u8; 3]; 12] = [
    b"jan", b"feb", b"mar", b"apr", b"may", b"jun", b"jul", b"aug", b"sep", b"oct", b"nov", b"dec",
];
/// The minimum number of digits for a number to be read as a Unix time.
const EPOCH_DIGITS_MIN: usize = 9;

/// Parses `17/May/2015:10:05:03 +0000`, ISO 8601 with `T` or a space, a Unix time in seconds, milliseconds,
/// microseconds or nanoseconds, or an RFC 2822 date, optionally in brackets. The seconds may have a fraction. A time
/// without a zone is UTC.
pub(crate) fn parse_time(text: &[u8]) -> Option<UnixMillis> {
    let text = match text.trim_ascii() {
        [b'[', inner @ .., b']'] => inner,
        text => text,
    };
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let mut rest = Cursor(text.get(digits..)?);
    match (digits, rest.0.first()) {
        (1 | 2, Some(b'/' | b' ' | b'-')) => parse_common(&mut Cursor(text)),
        (4, Some(b'-' | b'/')) => parse_iso(&mut Cursor(text)),
        (EPOCH_DIGITS_MIN.., _) => {
            let number: i64 = std::str::from_utf8(text.get(..digits)?)
                .ok()?
                .parse()
                .ok()?;
            let millis = rest.fraction()?;
            rest.0.is_empty().then(|| from_unix_time(number, millis))?
        }
        (0, Some(_)) => {
            let text = std::str::from_utf8(text).ok()?;
            let timestamp = rfc2822::parse(text).ok()?.timestamp();
            Some(UnixMillis(timestamp.as_millisecond()))
        }
        _ => None,
    }
}

/// Parses the separate date and time columns of W3C logs, such as `2015-05-17` and `10:05:03`, as UTC.
pub(crate) fn parse_date_and_time(date: &[u8], time: &[u8]) -> Option<UnixMillis> {
    let mut date = Cursor(date.trim_ascii());
    let day = iso_date(&mut date)?;
    let timestamp = time_of_day(&mut Cursor(time.trim_ascii()), day)?;
    date.0.is_empty().then_some(timestamp)
}

/// Converts a Unix time whose unit is inferred from its magnitude. Seconds have at most 11 digits until the year 5000.
fn from_unix_time(number: i64, millis: i64) -> Option<UnixMillis> {
    const SECONDS_MAX: i64 = 100_000_000_000;
    let millis = match number / SECONDS_MAX {
        0 => number * 1_000 + millis,
        1..1_000 => number,
        1_000..1_000_000 => number / 1_000,
        _ => number / 1_000_000,
    };
    Some(UnixMillis(millis))
}

fn parse_common(rest: &mut Cursor<'_>) -> Option<UnixMillis> {
    let day = rest.number(2)?;
    let separator = rest.byte()?;
    let month = rest.month()?;
    rest.expect_byte(separator)?;
    let date = civil::Date::new(rest.number(4)?, month, i8::try_from(day).ok()?).ok()?;
    matches!(rest.byte()?, b':' | b' ').then_some(())?;
    time_of_day(rest, date)
}

fn parse_iso(rest: &mut Cursor<'_>) -> Option<UnixMillis> {
    let date = iso_date(rest)?;
    matches!(rest.byte()?, b'T' | b't' | b' ' | b'_').then_some(())?;
    time_of_day(rest, date)
}

fn iso_date(rest: &mut Cursor<'_>) -> Option<civil::Date> {
    let year = rest.number(4)?;
    let separator = rest.byte()?;
    matches!(separator, b'-' | b'/').then_some(())?;
    let month = i8::try_from(rest.number(2)?).ok()?;
    rest.expect_byte(separator)?;
    civil::Date::new(year, month, i8::try_from(rest.number(2)?).ok()?).ok()
}

/// Parses hours, minutes, seconds, an optional fraction and an optional zone, and rejects trailing text.
fn time_of_day(rest: &mut Cursor<'_>, date: civil::Date) -> Option<UnixMillis> {
    let hour = rest.number(2)?;
    rest.expect_byte(b':')?;
    let minute = rest.number(2)?;
    rest.expect_byte(b':')?;
    // A leap second counts as the second before it.
    let second = match rest.number(2)? {
        60 => 59,
        second => second,
    };
    let millis = rest.fraction()?;
    let offset = rest.offset()?;
    let small = |number: i16| i8::try_from(number).ok();
    let time = civil::Time::new(small(hour)?, small(minute)?, small(second)?, 0).ok()?;
    let timestamp = offset.to_timestamp(date.to_datetime(time)).ok()?;
    Some(UnixMillis(timestamp.as_millisecond() + millis))
}

/// A cursor over the unparsed bytes.
struct Cursor<'a>(&'a [u8]);

impl Cursor<'_> {
    fn byte(&mut self) -> Option<u8> {
        let (first, rest) = self.0.split_first()?;
        self.0 = rest;
        Some(*first)
    }

    fn expect_byte(&mut self, expected: u8) -> Option<()> {
        (self.byte()? == expected).then_some(())
    }

    /// Parses a number of one to `digits_max` digits.
    fn number(&mut self, digits_max: usize) -> Option<i16> {
        let mut number = 0;
        let mut digits = 0;
        while let [digit @ b'0'..=b'9', rest @ ..] = self.0
            && digits < digits_max
        {
            number = number * 10 + i16::from(digit - b'0');
            digits += 1;
            self.0 = rest;
        }
        (digits > 0).then_some(number)
    }

    fn month(&mut self) -> Option<i8> {
        let (name, rest) = self.0.split_first_chunk::<3>()?;
        let month = MONTHS
            .iter()
            .position(|known| known.eq_ignore_ascii_case(name))?;
        self.0 = rest;
        i8::try_from(month + 1).ok()
    }

    /// Parses the fraction after a dot or a comma as milliseconds. Returns 0 if there is none.
    fn fraction(&mut self) -> Option<i64> {
        let [b'.' | b',', rest @ ..] = self.0 else {
            return Some(0);
        };
        let digits = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let (fraction, rest) = rest.split_at(digits);
        self.0 = rest;
        let first_three = fraction.iter().map(|digit| i64::from(digit - b'0'));
        let first_three = first_three.chain(std::iter::repeat(0)).take(3);
        (digits > 0).then(|| first_three.fold(0, |millis, digit| millis * 10 + digit))
    }

    /// Parses `+0200`, `+02:00`, `Z`, `UTC` or nothing, optionally after a space.
    fn offset(&mut self) -> Option<Offset> {
        self.0 = self.0.trim_ascii();
        let sign = match self.0 {
            b"" | b"Z" | b"z" | b"UTC" | b"GMT" => return Some(Offset::UTC),
            [b'+', ..] => 1,
            [b'-', ..] => -1,
            _ => return None,
        };
        self.byte()?;
        let hours = self.number(2)?;
        if let [b':', rest @ ..] = self.0 {
            self.0 = rest;
        }
        let minutes = match self.0 {
            [] => 0,
            _ => self.number(2)?,
        };
        let seconds = i32::from(hours) * 3_600 + i32::from(minutes) * 60;
        let offset = Offset::from_seconds(sign * seconds).ok()?;
        self.0.is_empty().then_some(offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME_MS: i64 = 1_773_136_800_000;

    #[test]
    fn time_is_parsed_in_all_formats() {
        let check = |text: &str, expected: i64| {
            assert_eq!(
                parse_time(text.as_bytes()),
                Some(UnixMillis(expected)),
                "{text}"
            );
        };
        check("10/Mar/2026:10:00:00 +0000", TIME_MS);
        check("10/mar/2026:12:00:00 +0200", TIME_MS);
        check("10/Mar/2026:02:00:00 -0800", TIME_MS);
        check("10/Mar/2026:10:00:00", TIME_MS);
        check("[10/Mar/2026:10:00:00 +0000]", TIME_MS);
        check("10/Mar/2026 10:00:00", TIME_MS);
        check("10/Mar/2026:10:00:00.123 +0000", TIME_MS + 123);
        check("10/Mar/2026:10:00:00,5 +0000", TIME_MS + 500);
        check("10/Mar/2026:10:00:00.123456789 +0000", TIME_MS + 123);
        check("2026-03-10T10:00:00Z", TIME_MS);
        check("2026-03-10T12:00:00+02:00", TIME_MS);
        check("2026-03-10T12:00:00.123+0200", TIME_MS + 123);
        check("2026-03-10 10:00:00", TIME_MS);
        check("2026-03-10 15:30:00 +0530", TIME_MS);
        check("2026/03/10 10:00:00 UTC", TIME_MS);
        check("1773136800", TIME_MS);
        check("1773136800.1276934", TIME_MS + 127);
        check("1773136800123", TIME_MS + 123);
        check("1773136800123456", TIME_MS + 123);
        check("1773136800123456789", TIME_MS + 123);
        check("Tue, 10 Mar 2026 10:00:00 GMT", TIME_MS);
        check("31/Dec/2016:23:59:60 +0000", 1_483_228_799_000);
    }

    #[test]
    fn invalid_times_are_rejected() {
        for text in [
            "",
            "-",
            "now",
            "12",
            "123",
            "32/Jan/2026:00:00:00 +0000",
            "30/Feb/2026:00:00:00 +0000",
            "01/Foo/2026:00:00:00 +0000",
            "01/Jan/2026:25:00:00 +0000",
            "01/Jan/2026:00:99:00 +0000",
            "01/Jan/2026:00:00:99 +0000",
            "01/Jan/2026:00:00:00 east",
            "01/Jan/2026",
            "2026-03-10",
            "2026-03-10T10:00:00+02:00:00",
            "10.0.0.1",
            "99999999999999999999",
        ] {
            assert_eq!(parse_time(text.as_bytes()), None, "{text}");
        }
    }
}

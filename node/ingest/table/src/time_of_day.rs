//! The time and the offset that follow a date.

use jiff::{civil::Time, tz::Offset};

/// Reads the text after a date. An empty text is midnight.
pub(crate) fn parse_time_of_day(text: &str) -> Option<(Time, Option<Offset>)> {
    let mut rest = text.trim_start_matches(['T', 't', ',', ' ']);
    if rest.is_empty() {
        return Some((Time::midnight(), None));
    }
    let hour = take_number(&mut rest, "")?;
    let minute = take_number(&mut rest, ":")?;
    let second = if rest.starts_with(':') {
        take_number(&mut rest, ":")?
    } else {
        0
    };
    let mut nanosecond = 0;
    if let Some(fraction) = rest.strip_prefix(['.', ',']) {
        rest = fraction;
        let digits = take_while(&mut rest, u8::is_ascii_digit).bytes();
        let padded = digits.chain(std::iter::repeat(b'0')).take(9);
        nanosecond = padded.fold(0, |sum, digit| sum * 10 + i32::from(digit - b'0'));
    }
    let (hour, rest) = match (hour, rest.trim_start().split_at_checked(2)) {
        (1..=12, Some(("AM" | "am", rest))) => (hour % 12, rest),
        (1..=12, Some(("PM" | "pm", rest))) => (hour % 12 + 12, rest),
        _ => (hour, rest),
    };
    let offset = match rest.trim_start() {
        "" => None,
        offset => Some(parse_offset(offset)?),
    };
    Some((Time::new(hour, minute, second, nanosecond).ok()?, offset))
}

fn parse_offset(text: &str) -> Option<Offset> {
    let mut names = ["Z", "z", "UTC", "GMT"].iter();
    let text = names
        .find_map(|name| text.strip_prefix(name))
        .unwrap_or(text);
    let (sign, digits) = match text.split_at_checked(1) {
        None if text.is_empty() => return Some(Offset::UTC),
        Some(("+", digits)) => (1, digits),
        Some(("-", digits)) => (-1, digits),
        _ => return None,
    };
    let (hours, minutes) = match digits.len() {
        1 | 2 => (digits, "0"),
        _ => digits
            .split_once(':')
            .or_else(|| digits.split_at_checked(2))?,
    };
    let (hours, minutes): (u8, u8) = (hours.parse().ok()?, minutes.parse().ok()?);
    let seconds = i32::from(hours) * 3_600 + i32::from(minutes) * 60;
    Offset::from_seconds(sign * seconds)
        .ok()
        .filter(|_| minutes < 60)
}

fn take_number(rest: &mut &str, prefix: &str) -> Option<i8> {
    *rest = rest.strip_prefix(prefix)?;
    take_while(rest, u8::is_ascii_digit).parse().ok()
}

/// Takes the leading bytes that match. `is_match` must accept only ASCII.
pub(crate) fn take_while<'a>(rest: &mut &'a str, is_match: impl Fn(&u8) -> bool) -> &'a str {
    let (taken, after) = rest.split_at(rest.bytes().take_while(is_match).count());
    *rest = after;
    taken
}

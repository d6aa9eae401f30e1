//! The names of time zones with a fixed offset.
//!
//! Arrow and Postgres give the sign opposite meanings. For Arrow `+05:30` is east of Greenwich, while Postgres follows
//! POSIX and counts west. It writes Arrow's `+05:30` as `<+05:30>-05:30`.

use jiff::tz::{Offset, TimeZone};

/// Returns the zone for a name as Postgres reads it.
pub(crate) fn parse(name: &str) -> Option<TimeZone> {
    let fixed = || posix_offset(name).map(TimeZone::fixed);
    TimeZone::get(name).ok().or_else(fixed)
}

/// Returns Arrow's name for a zone that Postgres calls `name`.
pub(crate) fn to_arrow(name: &str) -> String {
    let offset = posix_offset(name).filter(|_| name.starts_with('<'));
    offset.map_or_else(|| name.to_owned(), offset_text)
}

/// Returns the name in Postgres for a zone that Arrow calls `name`.
pub(crate) fn to_postgres(name: &str) -> String {
    let offset = offset(name).filter(|_| name.starts_with(['+', '-']));
    offset.map_or_else(|| name.to_owned(), fixed_name)
}

/// Returns the name in Postgres for a zone with this offset.
pub(crate) fn fixed_name(offset: Offset) -> String {
    format!("<{}>{}", offset_text(offset), offset_text(-offset))
}

/// Parses a zone such as `+05:30`, `GMT-3` or `<+04>-04`, whose offset counts west.
pub(crate) fn posix_offset(name: &str) -> Option<Offset> {
    let west = match name.strip_prefix('<') {
        Some(quoted) => quoted.split_once('>')?.1,
        None => name.trim_start_matches(|it: char| it.is_ascii_alphabetic()),
    };
    offset(west).map(Offset::negate)
}

/// Parses hours and optional minutes with an optional sign, such as `-3:30`.
pub(crate) fn offset(text: &str) -> Option<Offset> {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (hours, minutes) = digits.split_once(':').unwrap_or((digits, "0"));
    let number = |text: &str, limit: i32| {
        let is_unsigned = text.bytes().all(|byte| byte.is_ascii_digit());
        text.parse::<i32>()
            .ok()
            .filter(|it| is_unsigned && *it < limit)
    };
    let seconds = (number(hours, 24)? * 60 + number(minutes, 60)?) * 60;
    Offset::from_seconds(if text.starts_with('-') {
        -seconds
    } else {
        seconds
    })
    .ok()
}

fn offset_text(offset: Offset) -> String {
    let sign = if offset.is_negative() { '-' } else { '+' };
    let minutes = offset.seconds().abs() / 60;
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

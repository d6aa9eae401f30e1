//! UTC dates, as days since 1970. The demo must not wait for a date library to compile.

use std::time::UNIX_EPOCH;

pub(crate) const DAY_SECONDS: u64 = 86_400;

/// Returns the current Unix time in seconds.
pub(crate) fn now() -> anyhow::Result<u64> {
    Ok(UNIX_EPOCH.elapsed()?.as_secs())
}

/// Returns the day of a text that starts with a date such as `2026-12-29`.
pub(crate) fn day_of(text: &str) -> Option<u64> {
    let mut parts = text.get(..10)?.split('-');
    let mut number = || parts.next()?.parse::<u64>().ok();
    let (year, month, day) = (number()?, number()?, number()?);
    if !(1970..=9999).contains(&year) || !(1..=12).contains(&month) {
        return None;
    }
    let days_before_year: u64 = (1970..year).flat_map(month_lengths).sum();
    let days_before_month: u64 = month_lengths(year).iter().take(month as usize - 1).sum();
    Some(days_before_year + days_before_month + day.checked_sub(1)?)
}

/// Formats a day as a date such as `2026-12-29`.
pub(crate) fn date_of(day: u64) -> String {
    let (mut year, mut days_left) = (1970, day);
    loop {
        for (month, length) in (1..).zip(month_lengths(year)) {
            if days_left < length {
                return format!("{year}-{month:02}-{:02}", days_left + 1);
            }
            days_left -= length;
        }
        year += 1;
    }
}

fn month_lengths(year: u64) -> [u64; 12] {
    let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    let february = 28 + u64::from(is_leap);
    [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_and_dates_correspond() {
        for (day, date) in [
            (0, "1970-01-01"),
            (11_016, "2000-02-29"),
            (20_816, "2026-12-29"),
            (47_541, "2100-03-01"),
        ] {
            assert_eq!(date_of(day), date);
            assert_eq!(day_of(&format!("{date}T10:00:00Z")), Some(day));
        }
        assert_eq!(day_of("2026-13-01"), None);
        assert_eq!(day_of("shop.example"), None);
    }
}

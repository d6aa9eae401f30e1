//! Moves the dates in an output, so that it reads the same on every day.

use crate::demo::calendar::date_of;

/// The day on which the manual's examples appear to run: 29 December 2026.
const MANUAL_TODAY: u64 = 20_816;
/// Dates within this many days of today are relative to it. Fixed dates in examples must be older.
const RELATIVE_DAYS_MAX: u64 = 100;
/// The weekdays from 1 January 1970 on.
const WEEKDAYS: &str = "Thursday Friday Saturday Sunday Monday Tuesday Wednesday";
const MONTHS: &str =
    "January February March April May June July August September October November December";

/// Rewrites the dates near `today` as if the text was printed on the manual's day.
pub(super) fn shift(text: &str, today: u64) -> String {
    let days = today - RELATIVE_DAYS_MAX..=today + RELATIVE_DAYS_MAX;
    let replacements: Vec<(String, String)> = days
        .flat_map(|day| {
            spellings(day)
                .into_iter()
                .zip(spellings(day + MANUAL_TODAY - today))
        })
        .filter(|(actual, _)| text.contains(actual))
        .collect();
    // A single pass keeps a shifted date from being shifted again.
    let mut shifted = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let date = replacements
            .iter()
            .find(|(actual, _)| rest.starts_with(actual));
        let (length, part) = match date {
            Some((actual, shown)) => (actual.len(), shown.clone()),
            None => (first.len_utf8(), first.to_string()),
        };
        shifted += &part;
        rest = rest.split_at(length).1;
    }
    shifted
}

/// Returns a day as in tables, `2026-12-29`, and as in sentences, `Tuesday, 29 December`.
fn spellings(day: u64) -> [String; 2] {
    let date = date_of(day);
    let number = |position| {
        date.split('-')
            .nth(position)
            .and_then(|part| part.parse().ok())
    };
    let name =
        |names: &'static str, position: usize| names.split(' ').nth(position).unwrap_or_default();
    let (month, day_of_month): (usize, usize) = (number(1).unwrap_or(1), number(2).unwrap_or(1));
    let weekday = name(WEEKDAYS, (day % 7) as usize);
    let spelled = format!("{weekday}, {day_of_month} {}", name(MONTHS, month - 1));
    [date, spelled]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::demo::calendar::day_of;

    #[test]
    fn only_dates_near_today_are_shifted() {
        let today = day_of("2028-03-01").unwrap();
        assert_eq!(
            shift(
                "€ 2028-02-29T10:00, Thursday, 2 March and 2025-01-15",
                today
            ),
            "€ 2026-12-28T10:00, Wednesday, 30 December and 2025-01-15"
        );
    }

    #[test]
    fn a_date_is_shifted_once() {
        assert_eq!(
            shift("2026-12-27 2026-12-28", MANUAL_TODAY - 1),
            "2026-12-28 2026-12-29"
        );
    }
}

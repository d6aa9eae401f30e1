//! Numbers and findings as people read them.

use jiff::civil::DateTime;
use ringtail_metadata::Interval;

use crate::{
    answer::Cause,
    grid::Grid,
    measure::Measure,
    model::{Band, Kind, Lack},
};

/// Bytes of a text of others, wherever it is repeated.
const QUOTED_BYTES_MAX: usize = 200;

/// A text of others as a short line, without signs that steer.
pub(crate) fn plain(text: &str) -> String {
    let kept = text.get(..text.floor_char_boundary(QUOTED_BYTES_MAX));
    let cut = if text.len() > QUOTED_BYTES_MAX {
        "…"
    } else {
        ""
    };
    one_line(kept.unwrap_or_default()) + cut
}

/// Control signs, and those that turn the direction of text, become spaces.
pub(crate) fn one_line(text: &str) -> String {
    let steers = |sign: char| {
        sign.is_control() || matches!(sign, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    text.replace(steers, " ")
}

/// For HTML, in text and in quoted attributes.
pub(crate) fn escaped(text: &str) -> String {
    let text = one_line(text).replace('&', "&amp;").replace('"', "&quot;");
    text.replace('<', "&lt;").replace('>', "&gt;")
}

/// `12,345`.
pub(crate) fn whole(number: f64) -> String {
    let mut digits = format!("{:.0}", number.abs());
    for place in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(place, ',');
    }
    let sign = if number <= -0.5 { "-" } else { "" };
    format!("{sign}{digits}")
}

/// `1m 05s`.
pub(crate) fn duration(seconds: f64) -> String {
    match seconds.round() as u64 {
        seconds @ ..60 => format!("{seconds}s"),
        seconds => format!("{}m {:02}s", seconds / 60, seconds % 60),
    }
}

/// `1,234 EUR`; small amounts with their cents.
pub(crate) fn money(amount: f64, currency: &str) -> String {
    match amount.abs() < 100.0 {
        true => format!("{amount:.2} {currency}"),
        false => format!("{} {currency}", whole(amount)),
    }
}

/// A value of a measure, with its unit.
pub(crate) fn number(measure: &Measure, value: f64) -> String {
    match (measure.kind(), &measure.currency) {
        (_, Some(currency)) => money(value, &plain(currency)),
        (Kind::Percent, _) if value < 10.0 => format!("{value:.1}%"),
        (Kind::Percent, _) => format!("{value:.0}%"),
        (Kind::Mean, _) if measure.metric == "views_per_visit" => format!("{value:.2}"),
        (Kind::Mean, _) => duration(value),
        _ => whole(value),
    }
}

/// `Tuesday, 22 December`, and for an hour `, 14:00` behind it.
pub(crate) fn time(grid: Grid, bucket: DateTime) -> String {
    match grid.0 {
        Interval::Hour => bucket.strftime("%A, %-d %B, %H:00").to_string(),
        Interval::Day => bucket.strftime("%A, %-d %B").to_string(),
    }
}

/// `Visitors on Tuesday, 22 December: 412, where 830 to 1,120 were expected.`
pub(crate) fn bucket(
    measure: &Measure,
    grid: Grid,
    bucket: DateTime,
    value: f64,
    band: Band,
) -> String {
    let mut metric = match measure.metric.as_str() {
        "group_conversion_rate" => "conversion rate".to_owned(),
        "total_revenue" => "revenue".to_owned(),
        other => other.replace('_', " "),
    };
    if let Some(initial) = metric.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    let [value, lower, upper] = [value, band.lower, band.upper].map(|value| number(measure, value));
    let time = time(grid, bucket);
    format!("{metric} on {time}: {value}, where {lower} to {upper} were expected.")
}

/// `Source` for `visit:source`.
pub(crate) fn dimension(name: &str) -> &'static str {
    match name {
        "visit:source" => "Source",
        "visit:entry_page" => "Entry page",
        "visit:country" => "Country",
        "visit:device" => "Device",
        "visit:browser" => "Browser",
        _ => "Page",
    }
}

/// `12 instead of 430`.
pub(crate) fn instead(measure: &Measure, cause: &Cause) -> String {
    let value = number(measure, cause.value);
    match cause.usual {
        Some(usual) => format!("{value} instead of {}", number(measure, usual)),
        None => format!("{value}, new"),
    }
}

/// The best explanation, or that there is none.
pub(crate) fn cause(measure: &Measure, best: Option<&Cause>) -> String {
    let Some(cause) = best else {
        return "No single source, page, country, device or browser explains it.".to_owned();
    };
    format!(
        "{} “{}” explains {:.0}% of the difference: {}.",
        dimension(&cause.dimension),
        cause.name,
        cause.share * 100.0,
        instead(measure, cause),
    )
}

pub(crate) fn lack(lack: Lack, grid: Grid) -> String {
    let unit = grid.name();
    match lack {
        Lack::TooLittleHistory {
            buckets,
            buckets_min,
        } => {
            format!(
                "too little history: {buckets} of the {buckets_min} finished {unit}s that it takes"
            )
        }
        Lack::TooSparse => {
            format!("most {unit}s have no value: take a wider interval or fewer filters")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_quotes_are_readable() {
        let written = [0.2, 999.0, 1000.0, -123_456.7, 1_234_567.0].map(whole);
        assert_eq!(written, ["0", "999", "1,000", "-123,457", "1,234,567"]);
        assert_eq!([59.4, 65.0].map(duration), ["59s", "1m 05s"]);
        assert_eq!(plain("a\r\nb\u{202e}c"), "a  b c");
        assert_eq!(plain(&"€".repeat(99)), "€".repeat(66) + "…");
    }
}

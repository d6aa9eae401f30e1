//! Formats numbers and findings for people.

use jiff::civil::DateTime;
use ringtail_metadata::Interval;
use ringtail_notify::{quoted, sanitize};

use crate::{
    grid::Grid,
    measure::Measure,
    model::{MetricKind, PredictionBand, UnavailableReason},
    response::AnomalyCause,
};

/// Formats an integer with thousands separators, such as `12,345`.
pub(crate) fn integer(number: f64) -> String {
    let mut digits = format!("{:.0}", number.abs());
    for index in (1..digits.len()).rev().skip(2).step_by(3) {
        digits.insert(index, ',');
    }
    let sign = if number <= -0.5 { "-" } else { "" };
    format!("{sign}{digits}")
}

/// Formats a duration, such as `1m 05s`.
pub(crate) fn duration(seconds: f64) -> String {
    match seconds.round() as u64 {
        seconds @ ..60 => format!("{seconds}s"),
        seconds => format!("{}m {:02}s", seconds / 60, seconds % 60),
    }
}

/// Formats money, such as `1,234 EUR`. Small amounts include cents.
pub(crate) fn money(amount: f64, currency: &str) -> String {
    if amount.abs() < 100.0 {
        format!("{amount:.2} {currency}")
    } else {
        format!("{} {currency}", integer(amount))
    }
}

/// Formats a value of a measure with its unit.
pub(crate) fn number(measure: &Measure, value: f64) -> String {
    match (measure.kind(), &measure.currency) {
        (_, Some(currency)) => money(value, &sanitize(currency)),
        (MetricKind::Percent, _) if value < 10.0 => format!("{value:.1}%"),
        (MetricKind::Percent, _) => format!("{value:.0}%"),
        (MetricKind::Mean, _) if measure.metric == "views_per_visit" => format!("{value:.2}"),
        (MetricKind::Mean, _) => duration(value),
        _ => integer(value),
    }
}

/// Formats a bucket, such as `Tuesday, 22 December`. An hour also gets its time, such as `, 14:00`.
pub(crate) fn time(grid: Grid, bucket: DateTime) -> String {
    match grid.0 {
        Interval::Hour => bucket.strftime("%A, %-d %B, %H:00").to_string(),
        Interval::Day => bucket.strftime("%A, %-d %B").to_string(),
    }
}

/// Describes a bucket, such as `Visitors on Tuesday, 22 December: 412 (expected 830 to 1,120).`
pub(crate) fn bucket(
    measure: &Measure,
    grid: Grid,
    bucket: DateTime,
    value: f64,
    band: PredictionBand,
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
    format!("{metric} on {time}: {value} (expected {lower} to {upper}).")
}

/// Describes a level shift, such as `Since Monday, 14 December, the value has been 52% lower than expected.`
pub(crate) fn shift(grid: Grid, start: DateTime, change: f64) -> String {
    let direction = if change < 0.0 { "lower" } else { "higher" };
    let percent = integer(change.abs() * 100.0);
    format!(
        "Since {}, the value has been {percent}% {direction} than expected.",
        time(grid, start)
    )
}

/// The explanation for a bucket in which the whole site had no visitors.
pub(crate) const NO_VISITORS: &str = "The site had no visitors at all. Check that it is reachable and that the tracker is still installed.";

/// The explanation for a bucket whose visits, or those of comparable buckets, cannot be read.
pub(crate) const NO_VISITS: &str = "The visits that could explain it are not available.";

/// Returns the display name of a dimension, such as `Source` for `visit:source`.
pub(crate) fn dimension(name: &str) -> &'static str {
    match name {
        "visit:source" => "Source",
        "visit:entry_page" => "Entry page",
        "visit:country" => "Country",
        "visit:channel" => "Channel",
        "visit:utm_campaign" => "Campaign",
        "visit:device" | "visit:os" => "Device",
        "visit:browser" | "visit:browser_version" => "Browser",
        _ => "Page",
    }
}

/// Compares a cause with its usual value, such as `12 instead of 430`.
pub(crate) fn versus_usual(measure: &Measure, cause: &AnomalyCause) -> String {
    let value = number(measure, cause.value);
    match cause.usual {
        Some(usual) => format!("{value} instead of {}", number(measure, usual)),
        None => format!("{value} (new)"),
    }
}

/// Describes each cause, or states that there is none.
pub(crate) fn causes(measure: &Measure, causes: &[AnomalyCause]) -> String {
    if causes.is_empty() {
        return "No single source, page, country, device or browser explains the difference."
            .to_owned();
    }
    let sentences = causes.iter().map(|cause| {
        format!(
            "{} {} explains {:.0}% of the difference: {}.",
            dimension(&cause.dimension),
            quoted(cause.display_name()),
            cause.share * 100.0,
            versus_usual(measure, cause),
        )
    });
    Vec::from_iter(sentences).join(" ")
}

pub(crate) fn unavailable_reason(reason: UnavailableReason, grid: Grid) -> String {
    let unit = grid.name();
    match reason {
        UnavailableReason::TooLittleHistory {
            buckets,
            buckets_min,
        } => {
            format!("too little history: {buckets} of the required {buckets_min} completed {unit}s")
        }
        UnavailableReason::NoValues => {
            format!("no completed {unit} has a value for this metric and these filters")
        }
        UnavailableReason::TooSparse => {
            format!("most {unit}s have no value; use a wider interval or fewer filters")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_readable() {
        let formatted = [0.2, 999.0, 1000.0, -123_456.7, 1_234_567.0].map(integer);
        assert_eq!(formatted, ["0", "999", "1,000", "-123,457", "1,234,567"]);
        assert_eq!([59.4, 65.0].map(duration), ["59s", "1m 05s"]);
    }
}

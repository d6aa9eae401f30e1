//! Formats findings for people.

use jiff::civil::DateTime;
use ringtail_api_model::{StatsDimension, format_count};
use ringtail_metadata::Interval;
use ringtail_notify::quoted;

use crate::{
    grid::Grid,
    measure::Measure,
    model::{PredictionBand, UnavailableReason},
    response::AnomalyCause,
};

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
    let metric = measure.metric.subject();
    let [value, lower, upper] = [value, band.lower, band.upper].map(|value| measure.format(value));
    let time = time(grid, bucket);
    format!("{metric} on {time}: {value} (expected {lower} to {upper}).")
}

/// Describes a level shift, such as `Since Monday, 14 December, the value has been 52% lower than expected.`
pub(crate) fn shift(grid: Grid, start: DateTime, change: f64) -> String {
    let direction = if change < 0.0 { "lower" } else { "higher" };
    let percent = format_count(change.abs() * 100.0);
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
pub(crate) fn dimension(name: &str) -> &str {
    match StatsDimension::from_name(name) {
        // A cause has a name such as `iPhone` or `Firefox 130`.
        Some(StatsDimension::Os) => StatsDimension::Device.label(),
        Some(StatsDimension::BrowserVersion) => StatsDimension::Browser.label(),
        Some(dimension) => dimension.label(),
        None => name,
    }
}

/// Compares a cause with its usual value, such as `12 instead of 430`.
pub(crate) fn versus_usual(measure: &Measure, cause: &AnomalyCause) -> String {
    let value = measure.format(cause.value);
    match cause.usual {
        Some(usual) => format!("{value} instead of {}", measure.format(usual)),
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

//! Loads the series that a model is fitted to. If an outage began before the usual history, the series also includes
//! the weeks before that outage, so that the outage is not taken for the ordinary level.

use jiff::civil::DateTime;
use ringtail_metadata::Interval;

use crate::{
    ForecastError, ReportSource,
    grid::Grid,
    measure::{Measure, Series},
    model::{self, MetricKind},
};

const DAYS: Grid = Grid(Interval::Day);
/// The number of days before the usual history in which the start of an outage is searched.
const LOOKBACK_DAYS: i64 = 3_650;
/// The number of days at the start of a series that decide whether it may begin within an outage.
const LEADING_DAYS: usize = 28;
/// A day with at most this count may belong to an outage.
const STRAY_COUNT_MAX: f64 = 2.0;

/// Loads the buckets from `since` up to `end`, and `history_days` before an outage that is in progress at their start.
pub(crate) async fn load(
    measure: &mut Measure,
    source: &ReportSource,
    grid: Grid,
    (since, end): (DateTime, DateTime),
    history_days: i64,
) -> Result<Series, ForecastError> {
    let mut series = measure.series(source, grid, since, end).await?;
    if !starts_quietly(&series, measure.kind()) {
        return Ok(series);
    }
    // The long range can exceed a limit of the report engine although the usual one does not.
    match before_outage(measure, source, grid, (since, end), history_days).await {
        Ok(Some(earlier)) => series.prepend(earlier),
        Ok(None) => {}
        Err(error) => {
            tracing::warn!(site = %source.site.id, %error, "cannot search for an earlier outage; using the usual history")
        }
    }
    Ok(series)
}

/// Returns true if at least half of the first days have almost nothing.
fn starts_quietly(series: &Series, kind: MetricKind) -> bool {
    let total_max = if kind == MetricKind::Count {
        STRAY_COUNT_MAX
    } else {
        0.0
    };
    let days = series
        .observations
        .chunks(series.grid.per_day() as usize)
        .take(LEADING_DAYS);
    let totals = days.map(|day| {
        day.iter()
            .filter_map(|bucket| bucket.value)
            .reduce(|a, b| a + b)
    });
    2 * totals.flatten().filter(|total| *total <= total_max).count() >= LEADING_DAYS
}

/// Loads the buckets around the start of an outage. Whole weeks of the outage separate them from `since`.
async fn before_outage(
    measure: &mut Measure,
    source: &ReportSource,
    grid: Grid,
    (since, end): (DateTime, DateTime),
    history_days: i64,
) -> Result<Option<Series>, ForecastError> {
    let first_day = DAYS.shift(DAYS.floor(since), -LOOKBACK_DAYS);
    let days = measure
        .series(source, DAYS, first_day, DAYS.floor(end))
        .await?;
    let outages = model::daily_outages(&days.observations, measure.kind());
    let Some(outage) = outages
        .iter()
        .find(|outage| outage.end as i64 > LOOKBACK_DAYS)
    else {
        return Ok(None);
    };
    let start = days.time(outage.start);
    let first = DAYS.shift(start, -history_days);
    if first >= since {
        return Ok(None);
    }
    let weeks = (DAYS.between(start, since) - 1).max(0) / 7;
    let earlier = measure.series(source, grid, first, DAYS.shift(since, -7 * weeks));
    earlier.await.map(Some)
}

//! Computes expected past and future values from a time series. The module is pure.
//!
//! Values are transformed to a scale that is logarithmic for large values and linear near zero. Gross outliers and gaps
//! are replaced using medians, so that a spike does not distort the fit. MSTL then removes the seasonality, and AutoETS
//! models the remainder.
//!
//! Each past bucket is compared with an out-of-sample value: the level comes from the preceding buckets and the
//! seasonality from all other buckets. The errors of these values determine the width of the band.
//!
//! Outages are hidden from the model. Their buckets, and those of level shifts, are compared with the earlier level.

mod bands;
mod baseline;
mod levels;
mod outages;
mod outliers;
mod reference;
mod scale;
mod shifts;
mod smoothing;

use std::ops::Range;

use serde::{Deserialize, Serialize};

use self::{bands::Bands, levels::Levels};
pub use self::{
    baseline::Baseline,
    shifts::{LevelShift, SHIFT_DAYS_MAX, ShiftState},
};

/// The fraction of buckets that are expected to lie within their band.
pub const LEVEL: f64 = 0.95;
/// The half-width of such a band in standard deviations.
const BAND_DEVIATIONS: f64 = 1.96;
/// A rate based on fewer visitors is never an anomaly.
const RATE_VISITORS_MIN: f64 = 10.0;

/// The type of value that a metric has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// A count.
    Count,
    /// A sum of money or time. Refunds may make it negative.
    Amount,
    /// A mean over visits or events.
    Mean,
    /// A mean from 0 to 100.
    Percent,
}

impl MetricKind {
    /// Returns true if the values of rows add up to the total.
    #[must_use]
    pub const fn is_sum(self) -> bool {
        matches!(self, Self::Count | Self::Amount)
    }
}

/// The value of a metric in one bucket.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Observation {
    /// The value, or `None` for a mean without data.
    pub value: Option<f64>,
    /// The number of visitors that the value is based on, if known.
    pub visitors: Option<f64>,
}

impl Observation {
    /// Returns the value, unless it is a mean over too few visitors.
    fn reliable_value(&self, kind: MetricKind) -> Option<f64> {
        let has_visitors = self
            .visitors
            .is_none_or(|visitors| visitors >= RATE_VISITORS_MIN);
        self.value.filter(|_| kind.is_sum() || has_visitors)
    }

    /// Returns true if nothing was measured in the bucket.
    fn is_empty(&self, kind: MetricKind) -> bool {
        let has_visitors = self.visitors.is_some_and(|visitors| visitors > 0.0);
        self.value
            .is_none_or(|value| value == 0.0 && (kind.is_sum() || !has_visitors))
    }
}

/// An expected value and the range that contains the actual value in 19 of 20 buckets.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct PredictionBand {
    /// The most likely value.
    pub expected: f64,
    /// The lower bound.
    pub lower: f64,
    /// The upper bound.
    pub upper: f64,
}

/// The side of its band on which an anomaly lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BandSide {
    /// Below the band.
    Drop,
    /// Above the band.
    Spike,
}

/// The result of fitting a model to a series.
#[derive(Clone, Debug)]
pub struct ModelFit {
    /// The number of leading buckets that precede the first visit and have no band.
    pub skipped: usize,
    /// The band of each remaining bucket, and its direction if it is an anomaly.
    pub history: Vec<(PredictionBand, Option<BandSide>)>,
    /// The bands of the future buckets.
    pub future: Vec<PredictionBand>,
    /// The length of the seasonal cycle in buckets, or 1 if there is none.
    pub season: usize,
    /// The model's error on the past buckets.
    pub accuracy: ModelAccuracy,
    /// The outages and level shifts, as indices of `history`.
    pub shifts: Vec<LevelShift>,
    /// The index in `history` at which the anomaly in the last bucket began, or else the last index.
    pub baseline_start: usize,
    /// The level before `baseline_start`.
    pub baseline: Baseline,
}

/// The sum of absolute errors divided by the sum of values (WAPE).
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct ModelAccuracy {
    /// The error of the model's expected values.
    pub relative: f64,
    /// The error of a naive forecast that repeats the value from one season earlier.
    pub naive_relative: f64,
}

/// The reason why no forecast is available.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub enum UnavailableReason {
    /// Fewer than two seasons since the first visit.
    TooLittleHistory {
        /// The number of available buckets.
        buckets: usize,
        /// The number of required buckets.
        buckets_min: usize,
    },
    /// Most buckets have no value. This never applies to counts.
    TooSparse,
    /// The site has enough history, but no bucket has a value.
    #[serde(rename = "too_sparse")]
    NoValues,
}

/// Fits a model to a series with `per_day` buckets per day (1 or 24) and forecasts `horizon` more buckets.
///
/// # Errors
///
/// Fails if the series is too short or too sparse.
pub fn fit(
    series: &[Observation],
    kind: MetricKind,
    per_day: usize,
    horizon: usize,
) -> Result<ModelFit, UnavailableReason> {
    let skipped = series
        .iter()
        .take_while(|bucket| bucket.is_empty(kind))
        .count();
    let series = series.get(skipped..).unwrap_or_default();
    let buckets_min = 2 * shortest_season(per_day);
    if series.len() < buckets_min {
        return Err(UnavailableReason::TooLittleHistory {
            buckets: series.len(),
            buckets_min,
        });
    }
    let is_count = kind == MetricKind::Count;
    let outages = outages::find(&magnitudes(series, kind), is_count, per_day);
    let mut visible = series.to_vec();
    let mut available = series.len();
    for outage in &outages {
        hide(&mut visible, outage);
        available -= outage.len();
    }
    let filled = visible
        .iter()
        .filter(|bucket| !bucket.is_empty(kind))
        .count();
    if !is_count && filled * 2 < available {
        return Err(UnavailableReason::TooSparse);
    }
    let seasons = seasons(available, per_day);
    let mut bands = Bands::fit(&visible, kind, &seasons, per_day, horizon);

    let observed = magnitudes(&visible, kind);
    let usual = observed.iter().zip(&bands.history);
    let usual =
        usual.map(|(value, (band, side))| side.map_or(*value, |_| Some(band.expected.max(0.0))));
    let mut shifts = shifts::find(&observed, usual.collect(), is_count, per_day);
    let mut ended = shifts
        .iter()
        .filter(|shift| shift.state == ShiftState::Ended)
        .peekable();
    if ended.peek().is_some() {
        // Otherwise the return to the earlier level would be an anomaly itself.
        ended.for_each(|shift| hide(&mut visible, &shift.buckets));
        bands = Bands::fit(&visible, kind, &seasons, per_day, horizon);
    }
    shifts.extend(outages.into_iter().map(|buckets| LevelShift {
        state: if buckets.end == series.len() {
            ShiftState::Ongoing
        } else {
            ShiftState::Ended
        },
        side: BandSide::Drop,
        buckets,
    }));
    shifts.sort_by_key(|shift| shift.buckets.start);
    let levels = Levels::new(&visible, &bands, &shifts, kind, per_day);
    for shift in &shifts {
        levels.mark(shift, series, &mut bands);
    }
    let baseline_start = last_anomaly_start(&bands, &shifts);
    Ok(ModelFit {
        skipped,
        accuracy: accuracy(series, &bands.history, bands.season),
        baseline: Baseline {
            bands: levels.bands_before(baseline_start, &bands),
            kind,
            per_day,
        },
        baseline_start,
        shifts,
        history: bands.history,
        future: bands.future,
        season: bands.season,
    })
}

/// Returns the indices of the outages in a daily series.
pub(crate) fn daily_outages(series: &[Observation], kind: MetricKind) -> Vec<Range<usize>> {
    let mut values = magnitudes(series, kind);
    let skipped = series
        .iter()
        .take_while(|bucket| bucket.is_empty(kind))
        .count();
    let outages = outages::find(&values.split_off(skipped), kind == MetricKind::Count, 1);
    outages
        .into_iter()
        .map(|outage| outage.start + skipped..outage.end + skipped)
        .collect()
}

/// Returns the values in which outages and shifts are searched. A day with more refunds than sales counts as zero.
fn magnitudes(series: &[Observation], kind: MetricKind) -> Vec<Option<f64>> {
    series
        .iter()
        .map(|bucket| Some(bucket.reliable_value(kind)?.max(0.0)))
        .collect()
}

fn hide(series: &mut [Observation], buckets: &Range<usize>) {
    series
        .get_mut(buckets.clone())
        .unwrap_or_default()
        .fill(Observation::default());
}

/// Returns the first bucket of the shift or the run of anomalies that the series ends with, or else the last bucket.
fn last_anomaly_start(bands: &Bands, shifts: &[LevelShift]) -> usize {
    let buckets = bands.history.len();
    let last_side = bands.history.last().and_then(|(_, side)| *side);
    let run = bands
        .history
        .iter()
        .rev()
        .take_while(|(_, side)| side.is_some() && *side == last_side);
    let ongoing = shifts
        .iter()
        .rfind(|shift| shift.state == ShiftState::Ongoing && Some(shift.side) == last_side);
    ongoing.map_or(buckets - run.count().max(1), |shift| shift.buckets.start)
}

/// Returns a day for hourly series and a week for daily ones.
const fn shortest_season(per_day: usize) -> usize {
    if per_day > 1 { per_day } else { 7 }
}

/// Returns the season lengths that can be detected in this many buckets, shortest first.
fn seasons(buckets: usize, per_day: usize) -> Vec<usize> {
    let (shortest, week) = (shortest_season(per_day), 7 * per_day);
    let longer = (week > shortest && buckets >= 3 * week).then_some(week);
    [shortest].into_iter().chain(longer).collect()
}

/// Converts a normal quantile to Student's t (Abramowitz and Stegun 26.7.5), because a short history gives a poor
/// estimate of the spread.
fn student_quantile(normal: f64, degrees_of_freedom: f64) -> f64 {
    normal + (normal.powi(3) + normal) / (4.0 * degrees_of_freedom)
}

fn accuracy(
    series: &[Observation],
    history: &[(PredictionBand, Option<BandSide>)],
    season: usize,
) -> ModelAccuracy {
    let (mut model_error, mut naive, mut total) = (0.0, 0.0, f64::MIN_POSITIVE);
    for ((bucket, (band, _)), earlier) in series.iter().zip(history).skip(season).zip(series) {
        if let (Some(value), Some(earlier)) = (bucket.value, earlier.value) {
            model_error += (value - band.expected).abs();
            naive += (value - earlier).abs();
            total += value.abs();
        }
    }
    let share = |errors: f64| (errors / total * 1000.0).min(1e6).round() / 1000.0;
    ModelAccuracy {
        relative: share(model_error),
        naive_relative: share(naive),
    }
}

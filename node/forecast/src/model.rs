//! Computes expected past and future values from a time series. The module is pure.
//!
//! Values are transformed to a scale that is logarithmic for large values and linear near zero. Gross outliers and gaps
//! are replaced using medians, so that a spike does not distort the fit. MSTL then removes the seasonality, and AutoETS
//! models the remainder.
//!
//! Each past bucket is compared with an out-of-sample value: the level comes from the preceding buckets and the
//! seasonality from all other buckets. The errors of these values determine the width of the band.

mod outliers;
mod scale;
mod smoothing;

use serde::{Deserialize, Serialize};

use self::{
    outliers::{quantile, spread},
    scale::Scale,
};

/// The fraction of buckets that are expected to lie within their band.
pub const LEVEL: f64 = 0.95;
/// The half-width of such a band in standard deviations.
const BAND_DEVIATIONS: f64 = 1.96;
/// A bucket beyond this many standard deviations is an anomaly. With normal errors that is one bucket in 2,000.
const ANOMALY_DEVIATIONS: f64 = 3.5;
/// A rate based on fewer visitors is never an anomaly.
const RATE_VISITORS_MIN: f64 = 10.0;
/// The minimum standard deviation, which is about one percent.
const DEVIATION_MIN: f64 = 0.01;

/// The type of value that a metric has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// A count.
    Count,
    /// A sum of money; refunds may make it negative.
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
    let is_empty = |bucket: &&Observation| {
        bucket.value.is_none_or(|value| value == 0.0)
            && (kind.is_sum() || bucket.visitors.is_none_or(|visitors| visitors == 0.0))
    };
    let skipped = series.iter().take_while(is_empty).count();
    let series = series.get(skipped..).unwrap_or_default();
    let seasons = seasons(series.len(), per_day)?;
    if kind != MetricKind::Count && series.iter().filter(is_empty).count() * 2 > series.len() {
        return Err(UnavailableReason::TooSparse);
    }
    let scale = Scale::for_series(series, kind);
    let scaled = series
        .iter()
        .map(|bucket| Some(scale.transform(bucket.value?)));
    let scaled: Vec<Option<f64>> = scaled.collect();
    // A change that lasts longer than four days becomes the new level.
    let cleaned = outliers::clean(&scaled, &seasons, 4 * per_day);
    let smooth = smoothing::smooth(&cleaned, horizon);

    let widths = widths(series, kind);
    let errors = scaled.iter().zip(&smooth.history).zip(&widths);
    let errors = errors.map(|((value, expected), width)| Some(((*value)? - expected) / width));
    let errors: Vec<Option<f64>> = errors.collect();
    let noise = Noise::from_errors(&errors);
    let deviation = noise.deviation_without(None);
    let degrees_of_freedom = (noise.count - cleaned.season as f64).max(4.0);
    let [usual, anomaly_deviations] = [BAND_DEVIATIONS, ANOMALY_DEVIATIONS]
        .map(|normal| student_quantile(normal, degrees_of_freedom));
    let mut history = Vec::with_capacity(series.len());
    for (((bucket, expected), width), error) in
        series.iter().zip(&smooth.history).zip(&widths).zip(errors)
    {
        // Exclude the bucket's own error, which would widen the limits that it is tested against.
        let limits = scale.band(
            *expected,
            noise.deviation_without(error) * width,
            anomaly_deviations,
        );
        let band = scale.band(*expected, deviation * width, usual);
        history.push((band, direction(bucket, kind, limits)));
    }
    let future = smooth.future.iter();
    let future =
        future.map(|(expected, drift)| scale.band(*expected, deviation.hypot(*drift), usual));
    Ok(ModelFit {
        skipped,
        accuracy: accuracy(series, &history, cleaned.season),
        history,
        future: future.collect(),
        season: cleaned.season,
    })
}

/// Returns the season lengths that can be detected in this many buckets, shortest first.
fn seasons(buckets: usize, per_day: usize) -> Result<Vec<usize>, UnavailableReason> {
    let week = 7 * per_day;
    let shortest = if per_day > 1 { per_day } else { week };
    let buckets_min = 2 * shortest;
    if buckets < buckets_min {
        return Err(UnavailableReason::TooLittleHistory {
            buckets,
            buckets_min,
        });
    }
    let longer = (week > shortest && buckets >= 3 * week).then_some(week);
    Ok([shortest].into_iter().chain(longer).collect())
}

/// Returns the width factor of each band. A mean over few visitors is less certain and gets a wider band.
fn widths(series: &[Observation], kind: MetricKind) -> Vec<f64> {
    let usual = quantile(series.iter().filter_map(|bucket| bucket.visitors), 0.5);
    let width = |bucket: &Observation| match bucket.visitors {
        Some(visitors) if !kind.is_sum() && visitors > 0.0 => (usual / visitors).sqrt().max(1.0),
        _ => 1.0,
    };
    series.iter().map(width).collect()
}

/// The error statistics of a series, excluding gross outliers.
struct Noise {
    error_max: f64,
    squares: f64,
    count: f64,
}

impl Noise {
    fn from_errors(errors: &[Option<f64>]) -> Self {
        let all = || errors.iter().flatten().copied();
        let error_max = ANOMALY_DEVIATIONS * spread(all());
        let usual = || all().filter(|error| error.abs() <= error_max);
        Self {
            error_max,
            squares: usual().map(|error| error * error).sum(),
            count: usual().count() as f64,
        }
    }

    /// Returns the standard deviation of the errors, leaving out `error`.
    fn deviation_without(&self, error: Option<f64>) -> f64 {
        let (squares, count) = match error.filter(|error| error.abs() <= self.error_max) {
            Some(error) => (self.squares - error * error, self.count - 1.0),
            None => (self.squares, self.count),
        };
        (squares / count.max(1.0)).sqrt().max(DEVIATION_MIN)
    }
}

/// Converts a normal quantile to Student's t (Abramowitz and Stegun 26.7.5), because a short history gives a poor
/// estimate of the spread.
fn student_quantile(normal: f64, degrees_of_freedom: f64) -> f64 {
    normal + (normal.powi(3) + normal) / (4.0 * degrees_of_freedom)
}

fn direction(bucket: &Observation, kind: MetricKind, limits: PredictionBand) -> Option<BandSide> {
    let value = bucket.value?;
    let is_reliable = kind.is_sum()
        || bucket
            .visitors
            .is_none_or(|visitors| visitors >= RATE_VISITORS_MIN);
    match is_reliable {
        true if value < limits.lower => Some(BandSide::Drop),
        true if value > limits.upper => Some(BandSide::Spike),
        _ => None,
    }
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

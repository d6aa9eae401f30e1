//! From a series of numbers to what was, and is, to be expected. Pure.
//!
//! Values are put on a scale that is logarithmic for large ones and linear near zero. Gross outliers and gaps are filled
//! from medians, so that a spike bends nothing. MSTL then takes the season out, and AutoETS follows the rest.
//!
//! A past bucket is judged against a value that is not fitted to it: the level comes from the buckets before, the season
//! from all others. The errors of these values give the width of the band.

mod cleaning;
mod scale;
mod smoothing;

use serde::{Deserialize, Serialize};

use self::{
    cleaning::{quantile, spread},
    scale::Scale,
};

/// The share of buckets that a band is meant to hold.
pub const LEVEL: f64 = 0.95;
/// Standard deviations of such a band.
const BAND_DEVIATIONS: f64 = 1.96;
/// Beyond so many a bucket is odd: one in two thousand, were errors normal.
const ODD_DEVIATIONS: f64 = 3.5;
/// A rate of fewer visitors is never odd.
const RATE_VISITORS_MIN: f64 = 10.0;
/// Nothing is known better than to about a percent.
const DEVIATION_MIN: f64 = 0.01;

/// What sort of number a metric is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Things that are counted.
    Count,
    /// A sum of money; refunds may make it negative.
    Amount,
    /// A mean over visits or events.
    Mean,
    /// A mean from 0 to 100.
    Percent,
}

impl Kind {
    /// True when rows add up to the whole.
    #[must_use]
    pub const fn is_sum(self) -> bool {
        matches!(self, Self::Count | Self::Amount)
    }
}

/// A metric in one bucket.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Observation {
    /// None for a mean of nothing.
    pub value: Option<f64>,
    /// The visitors behind it, where they are known.
    pub visitors: Option<f64>,
}

/// An expected value, and between which two others the real one lies in 19 of 20 buckets.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Band {
    /// The likeliest value.
    pub expected: f64,
    /// The lower end.
    pub lower: f64,
    /// The upper end.
    pub upper: f64,
}

/// On which side of its band an odd bucket lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// Below.
    Drop,
    /// Above.
    Spike,
}

/// What a series lets expect.
#[derive(Clone, Debug)]
pub struct Fit {
    /// So many buckets at the start are from before the first visit, and have no band.
    pub skipped: usize,
    /// The band of each of the others, and whether it is odd.
    pub past: Vec<(Band, Option<Direction>)>,
    /// The buckets that follow.
    pub ahead: Vec<Band>,
    /// Buckets after which the series repeats itself; 1 when it does not.
    pub season: usize,
    /// How far off the past was.
    pub error: Error,
}

/// Absolute errors in sum, as a share of the values in sum (WAPE).
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Error {
    /// Of the expected values.
    pub relative: f64,
    /// Of the value one season earlier.
    pub naive_relative: f64,
}

/// Why nothing can be expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub enum Lack {
    /// Fewer than two seasons since the first visit.
    TooLittleHistory {
        /// Buckets that there are.
        buckets: usize,
        /// Buckets that it takes.
        buckets_min: usize,
    },
    /// Most buckets have no value. Counts never lack so.
    TooSparse,
}

/// Fits buckets of which a day has `per_day`, 1 or 24, and goes on for `horizon` more.
///
/// # Errors
/// When the series is too short or too empty.
pub fn fit(
    series: &[Observation],
    kind: Kind,
    per_day: usize,
    horizon: usize,
) -> Result<Fit, Lack> {
    let is_empty = |bucket: &&Observation| {
        bucket.value.is_none_or(|value| value == 0.0)
            && (kind.is_sum() || bucket.visitors.is_none_or(|visitors| visitors == 0.0))
    };
    let skipped = series.iter().take_while(is_empty).count();
    let series = series.get(skipped..).unwrap_or_default();
    let seasons = seasons(series.len(), per_day)?;
    if kind != Kind::Count && series.iter().filter(is_empty).count() * 2 > series.len() {
        return Err(Lack::TooSparse);
    }
    let scale = Scale::of(series, kind);
    let scaled = series.iter().map(|bucket| Some(scale.to(bucket.value?)));
    let scaled: Vec<Option<f64>> = scaled.collect();
    // What lasts longer than four days is the new normal.
    let cleaned = cleaning::clean(&scaled, &seasons, 4 * per_day);
    let smooth = smoothing::smooth(&cleaned, horizon);

    let widths = widths(series, kind);
    let errors = scaled.iter().zip(&smooth.past).zip(&widths);
    let errors = errors.map(|((value, expected), width)| Some(((*value)? - expected) / width));
    let errors: Vec<Option<f64>> = errors.collect();
    let noise = Noise::of(&errors);
    let deviation = noise.deviation_without(None);
    let freedom = (noise.count - cleaned.season as f64).max(4.0);
    let [usual, odd] = [BAND_DEVIATIONS, ODD_DEVIATIONS].map(|normal| student(normal, freedom));
    let mut past = Vec::with_capacity(series.len());
    for (((bucket, expected), width), error) in
        series.iter().zip(&smooth.past).zip(&widths).zip(errors)
    {
        // Its own error would widen the limits that it is held against.
        let limits = scale.band(*expected, noise.deviation_without(error) * width, odd);
        let band = scale.band(*expected, deviation * width, usual);
        past.push((band, direction(bucket, kind, limits)));
    }
    let ahead = smooth.ahead.iter();
    let ahead =
        ahead.map(|(expected, drift)| scale.band(*expected, deviation.hypot(*drift), usual));
    Ok(Fit {
        skipped,
        error: error(series, &past, cleaned.season),
        past,
        ahead: ahead.collect(),
        season: cleaned.season,
    })
}

/// The seasons that so many buckets can show, the shortest first.
fn seasons(buckets: usize, per_day: usize) -> Result<Vec<usize>, Lack> {
    let week = 7 * per_day;
    let shortest = if per_day > 1 { per_day } else { week };
    let buckets_min = 2 * shortest;
    if buckets < buckets_min {
        return Err(Lack::TooLittleHistory {
            buckets,
            buckets_min,
        });
    }
    let longer = (week > shortest && buckets >= 3 * week).then_some(week);
    Ok([shortest].into_iter().chain(longer).collect())
}

/// How much wider than usual each band is: a mean of few visitors is less sure.
fn widths(series: &[Observation], kind: Kind) -> Vec<f64> {
    let usual = quantile(series.iter().filter_map(|bucket| bucket.visitors), 0.5);
    let width = |bucket: &Observation| match bucket.visitors {
        Some(visitors) if !kind.is_sum() && visitors > 0.0 => (usual / visitors).sqrt().max(1.0),
        _ => 1.0,
    };
    series.iter().map(width).collect()
}

/// The errors of a series but for the gross ones.
struct Noise {
    error_max: f64,
    squares: f64,
    count: f64,
}

impl Noise {
    fn of(errors: &[Option<f64>]) -> Self {
        let all = || errors.iter().flatten().copied();
        let error_max = ODD_DEVIATIONS * spread(all());
        let usual = || all().filter(|error| error.abs() <= error_max);
        Self {
            error_max,
            squares: usual().map(|error| error * error).sum(),
            count: usual().count() as f64,
        }
    }

    /// Their standard deviation, without one of them.
    fn deviation_without(&self, error: Option<f64>) -> f64 {
        let (squares, count) = match error.filter(|error| error.abs() <= self.error_max) {
            Some(error) => (self.squares - error * error, self.count - 1.0),
            None => (self.squares, self.count),
        };
        (squares / count.max(1.0)).sqrt().max(DEVIATION_MIN)
    }
}

/// Student's quantile for a normal one (Abramowitz and Stegun 26.7.5): a short history knows its spread badly.
fn student(normal: f64, freedom: f64) -> f64 {
    normal + (normal.powi(3) + normal) / (4.0 * freedom)
}

fn direction(bucket: &Observation, kind: Kind, limits: Band) -> Option<Direction> {
    let value = bucket.value?;
    let is_sure = kind.is_sum() || bucket.visitors.is_none_or(|seen| seen >= RATE_VISITORS_MIN);
    match is_sure {
        true if value < limits.lower => Some(Direction::Drop),
        true if value > limits.upper => Some(Direction::Spike),
        _ => None,
    }
}

fn error(series: &[Observation], past: &[(Band, Option<Direction>)], season: usize) -> Error {
    let (mut own, mut naive, mut total) = (0.0, 0.0, f64::MIN_POSITIVE);
    for ((bucket, (band, _)), earlier) in series.iter().zip(past).skip(season).zip(series) {
        if let (Some(value), Some(earlier)) = (bucket.value, earlier.value) {
            own += (value - band.expected).abs();
            naive += (value - earlier).abs();
            total += value.abs();
        }
    }
    let share = |errors: f64| (errors / total * 1000.0).min(1e6).round() / 1000.0;
    Error {
        relative: share(own),
        naive_relative: share(naive),
    }
}

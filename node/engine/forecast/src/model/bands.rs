//! Fits the model and evaluates each bucket on its own.

use super::{
    BAND_DEVIATIONS, BandSide, MetricKind, Observation, PredictionBand,
    outliers::{self, quantile, spread},
    scale::Scale,
    smoothing, student_quantile,
};

/// A bucket beyond this many standard deviations is an anomaly. With normal errors that is one bucket in 2,000.
const ANOMALY_DEVIATIONS: f64 = 3.5;
/// The minimum standard deviation, which is about one percent.
const DEVIATION_MIN: f64 = 0.01;

/// The bands of a series.
pub(super) struct Bands {
    /// The band of each bucket, and its direction if it is an anomaly.
    pub(super) history: Vec<(PredictionBand, Option<BandSide>)>,
    pub(super) future: Vec<PredictionBand>,
    pub(super) season: usize,
    scale: Scale,
    deviation: f64,
    /// The half-width of a band in standard deviations.
    half_width: f64,
}

impl Bands {
    /// Fits the model with the best of the given season lengths.
    pub(super) fn fit(
        series: &[Observation],
        kind: MetricKind,
        seasons: &[usize],
        per_day: usize,
        horizon: usize,
    ) -> Self {
        let scale = Scale::for_series(series, kind);
        let scaled = series
            .iter()
            .map(|bucket| Some(scale.transform(bucket.value?)));
        let scaled: Vec<Option<f64>> = scaled.collect();
        // The model follows a change that lasts longer than four days.
        let cleaned = outliers::clean(&scaled, seasons, 4 * per_day);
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
        Self {
            history,
            future: future.collect(),
            season: cleaned.season,
            scale,
            deviation,
            half_width: usual,
        }
    }

    /// Returns a band of the usual width around a value.
    pub(super) fn around(&self, expected: f64) -> PredictionBand {
        self.scale.band(
            self.scale.transform(expected),
            self.deviation,
            self.half_width,
        )
    }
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

fn direction(bucket: &Observation, kind: MetricKind, limits: PredictionBand) -> Option<BandSide> {
    match bucket.reliable_value(kind)? {
        value if value < limits.lower => Some(BandSide::Drop),
        value if value > limits.upper => Some(BandSide::Spike),
        _ => None,
    }
}

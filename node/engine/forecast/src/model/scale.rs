//! A transformation that makes seasonality additive and errors uniform in size.

use super::{MetricKind, Observation, PredictionBand};

/// The inverse hyperbolic sine, which behaves like a logarithm but also accepts zero and negative values such as
/// refunds.
pub(super) struct Scale {
    kind: MetricKind,
    /// Below this value the scale is approximately linear.
    knee: f64,
    /// The lower limit of all bands.
    lower_limit: f64,
}

impl Scale {
    pub(super) fn for_series(series: &[Observation], kind: MetricKind) -> Self {
        let values = || series.iter().filter_map(|bucket| bucket.value);
        let mean = values().map(f64::abs).sum::<f64>() / values().count().max(1) as f64;
        let knee = match kind {
            MetricKind::Count => f64::max(mean / 2.0, 1.0),
            MetricKind::Amount | MetricKind::Mean => f64::max(mean / 2.0, 0.01),
            // Unlike the errors of a count, those of a percentage do not grow with its value.
            MetricKind::Percent => f64::max(mean * 2.0, 0.01),
        };
        let has_refunds = values().any(|value| value < 0.0);
        let lower_limit = if has_refunds { f64::MIN } else { 0.0 };
        Self {
            kind,
            knee,
            lower_limit,
        }
    }

    pub(super) fn transform(&self, value: f64) -> f64 {
        (value / self.knee).asinh()
    }

    /// Returns the band of `deviations` standard deviations around a transformed value.
    pub(super) fn band(&self, middle: f64, deviation: f64, deviations: f64) -> PredictionBand {
        let inverse = |scaled: f64| scaled.sinh() * self.knee;
        let expected = inverse(middle).max(self.lower_limit);
        let mut lower = inverse(middle - deviations * deviation);
        let mut upper = inverse(middle + deviations * deviation);
        if self.kind == MetricKind::Count {
            // Counts have at least Poisson noise, whose square root has a standard deviation of one half (Anscombe).
            let root = (expected + 0.375).sqrt();
            lower = lower.min((root - deviations / 2.0).max(0.0).powi(2) - 0.375);
            upper = upper.max((root + deviations / 2.0).powi(2) - 0.375);
        }
        let upper_limit = match self.kind {
            MetricKind::Percent => 100.0,
            _ => 1e15,
        };
        let [expected, lower, upper] = [expected, lower, upper].map(|value| {
            (value.clamp(self.lower_limit.max(-upper_limit), upper_limit) * 100.0).round() / 100.0
        });
        PredictionBand {
            expected,
            lower,
            upper,
        }
    }
}

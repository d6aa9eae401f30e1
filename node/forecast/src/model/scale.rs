//! The scale on which seasons add up and errors are of one size.

use super::{Band, Kind, Observation};

/// The inverse hyperbolic sine: a logarithm that takes zero and refunds.
pub(super) struct Scale {
    kind: Kind,
    /// Below this it is about linear.
    knee: f64,
    /// No band goes below.
    least: f64,
}

impl Scale {
    pub(super) fn of(series: &[Observation], kind: Kind) -> Self {
        let values = || series.iter().filter_map(|bucket| bucket.value);
        let mean = values().map(f64::abs).sum::<f64>() / values().count().max(1) as f64;
        let knee = match kind {
            Kind::Count => f64::max(mean / 2.0, 1.0),
            Kind::Amount | Kind::Mean => f64::max(mean / 2.0, 0.01),
            // Errors of a share do not grow with it as those of a count do.
            Kind::Percent => f64::max(mean * 2.0, 0.01),
        };
        let has_refunds = values().any(|value| value < 0.0);
        let least = if has_refunds { f64::MIN } else { 0.0 };
        Self { kind, knee, least }
    }

    pub(super) fn to(&self, value: f64) -> f64 {
        (value / self.knee).asinh()
    }

    /// The band of so many deviations around a value of this scale.
    pub(super) fn band(&self, middle: f64, deviation: f64, deviations: f64) -> Band {
        let back = |scaled: f64| scaled.sinh() * self.knee;
        let expected = back(middle).max(self.least);
        let mut lower = back(middle - deviations * deviation);
        let mut upper = back(middle + deviations * deviation);
        if self.kind == Kind::Count {
            // Counts vary by chance at least as Poisson has it, whose root has a deviation of a half (Anscombe).
            let root = (expected + 0.375).sqrt();
            lower = lower.min((root - deviations / 2.0).max(0.0).powi(2) - 0.375);
            upper = upper.max((root + deviations / 2.0).powi(2) - 0.375);
        }
        let most = match self.kind {
            Kind::Percent => 100.0,
            _ => 1e15,
        };
        let [expected, lower, upper] = [expected, lower, upper]
            .map(|value| (value.clamp(self.least.max(-most), most) * 100.0).round() / 100.0);
        Band {
            expected,
            lower,
            upper,
        }
    }
}

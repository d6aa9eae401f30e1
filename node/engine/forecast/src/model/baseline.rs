//! The level that a series had before an anomaly, and the test for whether the series has returned to it.

use super::{BAND_DEVIATIONS, BandSide, MetricKind, Observation, PredictionBand};

/// The log-likelihood ratio in favour of the baseline that counts as a recovery.
const RECOVERY_EVIDENCE: f64 = 6.0;
/// A recovery from a drop needs a period in which at least this count is expected.
const EXPECTED_COUNT_MIN: f64 = 5.0;

/// The expected values from before an anomaly. They repeat in each season and do not follow later values.
#[derive(Clone, Debug)]
pub struct Baseline {
    /// The bands of one season, beginning with the first bucket of the anomaly.
    pub bands: Vec<PredictionBand>,
    /// The type of the values.
    pub kind: MetricKind,
    /// The number of buckets per day.
    pub per_day: usize,
}

impl Baseline {
    /// Returns the band at this number of buckets after the start of the anomaly.
    #[must_use]
    pub fn band(&self, offset: usize) -> Option<PredictionBand> {
        self.bands
            .get(offset.checked_rem(self.bands.len())?)
            .copied()
    }

    /// Returns true if the series is back at the baseline in its last bucket. The series begins `offset` buckets after
    /// the start of the anomaly. `change_min` is the smallest relative change that counts as an anomaly.
    ///
    /// The latest buckets must be close to the baseline in total, and much more likely under it than under the level
    /// that preceded them. Hours in which little is expected provide almost no evidence.
    #[must_use]
    pub fn has_recovered(
        &self,
        series: &[Observation],
        offset: usize,
        side: BandSide,
        change_min: f64,
    ) -> bool {
        let total: f64 = self.bands.iter().map(|band| band.expected).sum();
        // A negative baseline, such as that of refunds, is mirrored.
        let sign = total.signum();
        let is_drop = (side == BandSide::Drop) == (sign > 0.0);
        let pairs = series
            .iter()
            .zip(offset..)
            .map(|(bucket, offset)| Some((bucket.reliable_value(self.kind)?, self.band(offset)?)));
        let pairs: Vec<Option<(f64, PredictionBand)>> = pairs.collect();
        let is_last_normal =
            pairs
                .last()
                .copied()
                .flatten()
                .is_some_and(|(value, band)| match side {
                    BandSide::Drop => value >= band.lower && (value != 0.0 || !is_drop),
                    BandSide::Spike => value <= band.upper,
                });
        if !is_last_normal {
            return false;
        }
        let is_count = self.kind == MetricKind::Count;
        let variances = self
            .bands
            .iter()
            .map(|band| ((band.upper - band.lower) / (2.0 * BAND_DEVIATIONS)).powi(2));
        let dispersion = (variances.sum::<f64>() / total.abs().max(0.01)).max(f64::from(is_count));
        let hourly_mean = total.abs() * self.per_day as f64 / (24 * self.bands.len()) as f64;
        let expected_min = if is_drop {
            hourly_mean.max(EXPECTED_COUNT_MIN * f64::from(is_count))
        } else {
            0.0
        };
        let totals = |pairs: &[Option<(f64, PredictionBand)>]| {
            pairs
                .iter()
                .flatten()
                .fold((0.0, 0.0), |(observed, expected), (value, band)| {
                    (
                        observed + (sign * value).max(0.0),
                        expected + (sign * band.expected).max(0.01),
                    )
                })
        };
        let week = 7 * self.per_day;
        let (tolerance, step) = (change_min.clamp(0.1, 0.2), change_min.clamp(0.05, 0.2));
        (1..pairs.len()).rev().take(4 * week).any(|split| {
            let (before, latest) = pairs.split_at(split);
            let (observed, expected) = totals(latest);
            let (earlier, earlier_expected) =
                totals(before.get(split.saturating_sub(week)..).unwrap_or_default());
            // The prior keeps a few small counts from suggesting an extreme level.
            let prior = 2.0 * dispersion;
            let ratio = (earlier + prior) / (earlier_expected + prior);
            let (ratio, gap) = if is_drop {
                (ratio.clamp(0.1, 1.0 - step), 1.0 - observed / expected)
            } else {
                (ratio.clamp(1.0 + step, 10.0), observed / expected - 1.0)
            };
            let evidence = ((ratio - 1.0) * expected - observed * ratio.ln()) / dispersion;
            // A noisy series may never provide that much evidence, so a whole week at the baseline is also enough.
            let is_usual_week = latest.len() >= week && gap <= step / 4.0;
            expected >= expected_min
                && gap <= tolerance
                && (evidence >= RECOVERY_EVIDENCE || is_usual_week)
        })
    }
}

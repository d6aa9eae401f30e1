//! Compares the total of a period with the days that precede it.

use std::ops::Range;

/// The maximum number of earlier days that a period is compared with.
pub(super) const REFERENCE_DAYS: usize = 56;
/// The standard deviation of a level's ordinary drift, relative to the level. It does not average out over a period.
const DRIFT: f64 = 0.03;

/// The statistics of the days before a period.
pub(super) struct Reference {
    /// The mean for each day of the cycle, starting with the first day of the period.
    means: Vec<f64>,
    /// The number of days that have a value.
    pub(super) days: usize,
    /// The variance divided by the mean. It is 1 for a Poisson process.
    pub(super) dispersion: f64,
    /// The factor by which correlation between consecutive days increases the variance of a long period.
    inflation: f64,
    /// The level of the latest days, relative to the level of all days.
    pub(super) recent_ratio: f64,
    /// The relative growth per day.
    slope: f64,
    /// The mean number of days between a day of the reference and the period.
    mean_age: f64,
}

impl Reference {
    /// Computes the statistics from daily totals, newest first. Returns `None` if all totals are zero or missing.
    pub(super) fn new(totals: &[Option<f64>]) -> Option<Self> {
        let for_phase = |phase, cycle| totals.iter().skip(phase).step_by(cycle).flatten().copied();
        let has_weekdays = (0..7).all(|phase| for_phase(phase, 7).count() >= 2);
        let cycle = if has_weekdays { 7 } else { 1 };
        let means = (0..cycle).map(|phase| mean(for_phase(phase, cycle)).unwrap_or_default());
        let mut means: Vec<f64> = means.collect();
        let (mut days, mut squares, mut products, mut previous) = (0, 0.0, 0.0, 0.0);
        let (mut recent, mut recent_expected) = (0.0, 0.0);
        let recent_days = if totals.len() > 28 { 14 } else { 7 };
        let ages = (0..)
            .zip(totals)
            .filter(|(_, total)| total.is_some())
            .map(|(age, _)| age);
        // The means of the weekdays hide growth within a week, so the slope is measured between whole cycles.
        let cycle_age = |age: usize| (age / cycle * cycle) as f64;
        let middle = mean(ages.clone().map(cycle_age))?;
        let mean_age = mean(ages.map(|age| age as f64 + 1.0))?;
        let (mut covariance, mut variance) = (0.0, f64::MIN_POSITIVE);
        for (age, (total, mean)) in totals.iter().zip(means.iter().cycle()).enumerate() {
            let Some(total) = total.filter(|_| *mean > 0.0) else {
                continue;
            };
            let residual = (total - mean) / mean.sqrt();
            days += 1;
            squares += residual * residual;
            products += residual * std::mem::replace(&mut previous, residual);
            let recency = middle - cycle_age(age);
            covariance += recency * (total - mean);
            variance += recency * recency * mean;
            if days <= recent_days {
                (recent, recent_expected) = (recent + total, recent_expected + mean);
            }
        }
        let estimated = means.iter().filter(|mean| **mean > 0.0).count();
        // Subtract one standard error, so that chance alone rarely inflates the variance.
        let correlation =
            products / f64::max(squares, f64::MIN_POSITIVE) - 1.0 / (days as f64).sqrt();
        let correlation = correlation.clamp(0.0, 0.9);
        means.reverse();
        (days > estimated).then(|| Self {
            means,
            slope: covariance / variance,
            mean_age,
            days: totals.iter().flatten().count(),
            dispersion: squares / (days - estimated) as f64,
            inflation: (1.0 + correlation) / (1.0 - correlation),
            recent_ratio: if recent_expected > 0.0 {
                recent / recent_expected
            } else {
                1.0
            },
        })
    }

    /// Returns 7 if each weekday has its own mean, and 1 otherwise.
    pub(super) fn cycle(&self) -> usize {
        self.means.len()
    }

    /// Returns the expected total of each day of the period.
    pub(super) fn expected(&self) -> impl Iterator<Item = f64> {
        self.means.iter().copied().cycle()
    }

    /// Returns the factor by which a continued trend would change the total of a period of this many days.
    pub(super) fn trend(&self, days: usize) -> f64 {
        (self.slope * (self.mean_age + (days - 1) as f64 / 2.0)).exp()
    }

    /// Returns the distance between the observed and the expected total of a period in standard deviations. This is the
    /// root of the quasi-Poisson deviance, which allows for the uncertainty of the reference itself.
    pub(super) fn deviations(
        &self,
        observed: f64,
        expected: f64,
        days: f64,
        dispersion_min: f64,
    ) -> f64 {
        let earlier = expected * self.days as f64 / days.max(self.cycle() as f64);
        let pooled = (observed + earlier) / (expected + earlier);
        let term = |total: f64, expected: f64| {
            if total > 0.0 {
                total * (total / (expected * pooled)).ln()
            } else {
                0.0
            }
        };
        let deviance = 2.0 * (term(observed, expected) + term(earlier, earlier));
        let dispersion = self.dispersion * self.inflation.min(days.max(1.0));
        (deviance / (dispersion.max(dispersion_min) + expected * DRIFT * DRIFT))
            .max(0.0)
            .sqrt()
    }
}

/// The mean of each phase of a cycle.
#[derive(Clone, Debug)]
pub(super) struct Profile(Vec<f64>);

impl Profile {
    /// Computes the means from indexed values. A phase without values gets the mean of all values.
    pub(super) fn new(values: impl Iterator<Item = (usize, f64)>, cycle: usize) -> Self {
        let mut phases = vec![(0.0, 0.0); cycle];
        let overall = mean(values.map(|(index, value)| {
            if let Some((sum, count)) = phases.get_mut(index % cycle) {
                (*sum, *count) = (*sum + value, *count + 1.0);
            }
            value
        }));
        let means = phases.into_iter().map(|(sum, count): (f64, f64)| {
            if count > 0.0 {
                sum / count
            } else {
                overall.unwrap_or_default()
            }
        });
        Self(means.collect())
    }

    /// Returns the mean for the bucket with this index.
    pub(super) fn at(&self, index: usize) -> f64 {
        self.0
            .get(index % self.0.len())
            .copied()
            .unwrap_or_default()
    }
}

/// Returns the values in a range that are not missing, with their indices.
pub(super) fn known(
    values: &[Option<f64>],
    range: Range<usize>,
) -> impl DoubleEndedIterator<Item = (usize, f64)> + Clone {
    range.filter_map(|index| Some((index, (*values.get(index)?)?)))
}

/// Returns the total of the `span` buckets before `end`, or `None` if more than a twelfth of them are missing.
pub(super) fn total_before(values: &[Option<f64>], end: usize, span: usize) -> Option<f64> {
    let values = values.get(end.checked_sub(span)?..end)?.iter().flatten();
    let (sum, count) = values.fold((0.0, 0), |(sum, count), value| (sum + value, count + 1));
    (span - count <= span / 12).then(|| sum * span as f64 / count as f64)
}

/// Returns the mean, or `None` if there are no values.
pub(super) fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    (count > 0.0).then(|| sum / count)
}

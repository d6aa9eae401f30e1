//! The ordinary variation of segments, from earlier comparisons. A source can differ by a fifth from one week to the next
//! however many visitors it has, so sampling error alone would find a cause in every week of a large site.

use std::cell::OnceCell;

use super::{
    facets::{FACETS, Segment},
    observations::Observations,
    search::{PeriodSums, samples},
    statistics::{Quantity, log_excess},
};

/// A typical variance of the logarithm of a segment's relative growth. It only weights the comparisons.
const TYPICAL_VARIANCE: f64 = 0.04;
/// A comparison counts with at most this multiple of its expected variance, so that an incident does not hide the next.
const OUTLIER_FACTOR: f64 = 6.0;
/// A few comparisons can underestimate the variance.
const MARGIN: f64 = 1.2;

/// Estimates the variance that sampling does not explain.
pub(super) struct Variation<'a> {
    segments: &'a [Segment],
    periods: Vec<PeriodSums>,
    pairs: Vec<[usize; 2]>,
    /// For each facet, the estimate for each quantity from all its segments. Few are needed, and a facet can have very many segments.
    by_facet: [[OnceCell<f64>; 3]; FACETS.len()],
}

#[derive(Clone, Copy, Default)]
struct WeightedMean {
    sum: f64,
    weight: f64,
}

impl WeightedMean {
    fn value(self) -> f64 {
        (self.sum / self.weight).max(0.0)
    }
}

impl<'a> Variation<'a> {
    pub(super) fn new(observations: &'a Observations, pairs: &[[usize; 2]]) -> Self {
        Self {
            segments: &observations.facets.segments,
            periods: observations
                .history
                .iter()
                .map(|sums| PeriodSums::new(sums, &observations.facets))
                .collect(),
            pairs: pairs.to_vec(),
            by_facet: Default::default(),
        }
    }

    pub(super) fn comparisons(&self) -> impl Iterator<Item = [&PeriodSums; 2]> {
        self.pairs.iter().filter_map(|[before, after]| {
            Some([self.periods.get(*before)?, self.periods.get(*after)?])
        })
    }

    fn of_facet(&self, facet: usize, quantity: Quantity) -> f64 {
        let mut mean = WeightedMean::default();
        for segment in self.segments.iter().filter(|it| it.facet == facet) {
            let own = excess_variance(self.comparisons(), segment, quantity);
            (mean.sum, mean.weight) = (mean.sum + own.sum, mean.weight + own.weight);
        }
        mean.value()
    }

    /// Returns the variance for a segment: that of its facet, or more if the segment itself is unsteady.
    pub(super) fn of(&self, segment: &Segment, quantity: Quantity) -> f64 {
        let of_facet = self
            .by_facet
            .get(segment.facet)
            .and_then(|means| means.get(quantity as usize))
            .map_or(0.0, |mean| {
                *mean.get_or_init(|| self.of_facet(segment.facet, quantity))
            });
        let own = excess_variance(self.comparisons(), segment, quantity);
        // The estimate of a small segment is mostly noise, so that of the facet counts like two exact comparisons.
        let prior_weight = 2.0 / TYPICAL_VARIANCE.powi(2);
        MARGIN * of_facet.max((own.sum + of_facet * prior_weight) / (own.weight + prior_weight))
    }
}

fn excess_variance<'a>(
    comparisons: impl Iterator<Item = [&'a PeriodSums; 2]>,
    segment: &Segment,
    quantity: Quantity,
) -> WeightedMean {
    let mut mean = WeightedMean::default();
    for periods in comparisons {
        let (excess, sampling_variance) = log_excess(samples(periods, segment, quantity));
        let expected = sampling_variance + TYPICAL_VARIANCE;
        if excess.is_finite() {
            mean.sum += (excess.powi(2).min(OUTLIER_FACTOR * expected) - sampling_variance)
                / expected.powi(2);
            mean.weight += expected.powi(-2);
        }
    }
    mean
}

//! The ordinary variation of segments, from earlier comparisons. A source can differ by a fifth from one week to the next
//! however many visitors it has, so sampling error alone would find a cause in every week of a large site.

use std::sync::Arc;

use super::{
    facets::{FACETS, Segment},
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
pub(super) struct Variation {
    comparisons: Vec<[Arc<PeriodSums>; 2]>,
    /// For each facet, the estimate for each quantity from all its segments.
    by_facet: [[WeightedMean; 3]; FACETS.len()],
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

impl Variation {
    pub(super) fn new(comparisons: Vec<[Arc<PeriodSums>; 2]>, segments: &[Segment]) -> Self {
        let mut by_facet = [[WeightedMean::default(); 3]; FACETS.len()];
        for segment in segments {
            let means = by_facet.get_mut(segment.facet).into_iter().flatten();
            for (mean, quantity) in
                means.zip([Quantity::Visitors, Quantity::Value, Quantity::Purchases])
            {
                let own = excess_variance(&comparisons, segment, quantity);
                (mean.sum, mean.weight) = (mean.sum + own.sum, mean.weight + own.weight);
            }
        }
        Self {
            comparisons,
            by_facet,
        }
    }

    pub(super) fn comparisons(&self) -> &[[Arc<PeriodSums>; 2]] {
        &self.comparisons
    }

    /// Returns the variance for a segment: that of its facet, or more if the segment itself is unsteady.
    pub(super) fn of(&self, segment: &Segment, quantity: Quantity) -> f64 {
        let of_facet = self
            .by_facet
            .get(segment.facet)
            .and_then(|means| means.get(quantity as usize))
            .map_or(0.0, |mean| mean.value());
        let own = excess_variance(&self.comparisons, segment, quantity);
        // The estimate of a small segment is mostly noise, so that of the facet counts like two exact comparisons.
        let prior_weight = 2.0 / TYPICAL_VARIANCE.powi(2);
        MARGIN * of_facet.max((own.sum + of_facet * prior_weight) / (own.weight + prior_weight))
    }
}

fn excess_variance(
    comparisons: &[[Arc<PeriodSums>; 2]],
    segment: &Segment,
    quantity: Quantity,
) -> WeightedMean {
    let mut mean = WeightedMean::default();
    for periods in comparisons {
        let (excess, sampling_variance) = log_excess(samples(
            periods.each_ref().map(Arc::as_ref),
            segment,
            quantity,
        ));
        let expected = sampling_variance + TYPICAL_VARIANCE;
        if excess.is_finite() {
            mean.sum += (excess.powi(2).min(OUTLIER_FACTOR * expected) - sampling_variance)
                / expected.powi(2);
            mean.weight += expected.powi(-2);
        }
    }
    mean
}

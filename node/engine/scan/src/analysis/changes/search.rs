//! The greedy search for the causes of a change.

use ringtail_analytics::Dimension;

use super::{
    super::{analyzer::Analyzer, metric::MetricShape},
    ChangeQuery,
    facets::{FACETS, Facets, Segment},
    observations::{Observations, VisitSums, add_at},
    statistics::{
        Moments, Quantity, Sample, Weight, chance_of, common_growth_deviance, deviance, growth,
        log_excess,
    },
    variation::Variation,
};
use crate::ScanError;

/// The probability of a false finding that each quantity's tests share. It is divided equally among the facets, and among
/// their segments by size. The true probability is lower, because the facets overlap.
const FALSE_FINDING_CHANCE: f64 = 0.02;
/// The deviance that chance exceeds in one of a hundred single tests.
const SINGLE_TEST_DEVIANCE: f64 = 6.63;
/// On a large site every segment differs significantly. A cause must also differ from the rest by this factor, and explain
/// these fractions of the difference and of the metric.
const EXCESS_MIN: f64 = 1.1;
const DIFFERENCE_SHARE_MIN: f64 = 0.1;
const METRIC_SHARE_MIN: f64 = 0.02;
/// The factor between a segment and the rest from which a change is drastic.
const DRASTIC_EXCESS: f64 = 3.0;
/// After a first finding the periods are known to differ. A drastic change that explains more of the difference may then be
/// this many times as likely by chance.
const FURTHER_CAUSE_LENIENCY: f64 = 10.0;
/// Two changes of volume cancel each other if at most this fraction of the larger one remains. A finding is also
/// cancelled if the whole difference is at most this fraction of it.
const CANCELLED_SHARE_MAX: f64 = 0.25;
/// The maximum number of findings about volume, and about rates.
const ROUNDS_MAX: usize = 4;

/// A segment that changed differently from the rest.
pub(super) struct Finding<'a> {
    pub(super) segment: &'a Segment,
    pub(super) is_volume: bool,
    pub(super) effect: f64,
    /// False for a change of volume whose effect on a ratio may be chance, because the segment's ratio is ordinary.
    is_reliable: bool,
    score: f64,
    /// The weights that give the segment the same change as the rest, for both periods.
    weights: [Weight; 2],
}

pub(super) struct Outcome<'a> {
    pub(super) findings: Vec<Finding<'a>>,
    pub(super) is_significant: bool,
    pub(super) volume_effect: f64,
}

/// The weighted sums of one period.
#[derive(Default)]
pub(super) struct PeriodSums {
    by_segment: Vec<Moments>,
    total: Moments,
}

pub(super) struct Search<'a> {
    analyzer: &'a Analyzer<'a>,
    observations: &'a Observations,
    is_ratio: bool,
    length_ratio: f64,
    periods: [PeriodSums; 2],
    /// For both periods, the weight of the visits with each label.
    weights: [Vec<Weight>; 2],
    variation: Variation<'a>,
    /// The smallest effect that is worth naming.
    effect_min: f64,
    findings: Vec<Finding<'a>>,
}

impl<'a> Search<'a> {
    pub(super) fn new(
        analyzer: &'a Analyzer<'a>,
        query: &ChangeQuery<'_>,
        observations: &'a Observations,
    ) -> Result<Self, ScanError> {
        let mut search = Self {
            analyzer,
            observations,
            is_ratio: matches!(
                query.metric.shape,
                MetricShape::Mean | MetricShape::VisitorShare
            ),
            length_ratio: query.length_ratio,
            periods: Default::default(),
            weights: [(); 2].map(|()| vec![Weight::ONE; observations.facets.label_count]),
            variation: Variation::new(observations, &query.history.pairs),
            effect_min: 0.0,
            findings: Vec::new(),
        };
        search.sum_visits()?;
        let [before, after] = search.totals().map(|total| search.metric(total));
        search.effect_min = (DIFFERENCE_SHARE_MIN * (after - before).abs())
            .max(METRIC_SHARE_MIN * before.abs().max(after.abs()));
        Ok(search)
    }

    /// Returns true if chance explains the difference of the total and that of every segment.
    pub(super) fn finds_nothing(&self) -> bool {
        !self.is_significant()
            && self
                .candidates(&[Quantity::Visitors, Quantity::Purchases, Quantity::Value])
                .next()
                .is_none()
    }

    fn is_significant(&self) -> bool {
        let variance: f64 = self
            .totals()
            .iter()
            .map(|total| total.metric_variance(self.is_ratio))
            .sum();
        self.difference(self.totals()).powi(2)
            > SINGLE_TEST_DEVIANCE * variance.max(self.ordinary_variance())
    }

    fn candidates(&self, quantities: &[Quantity]) -> impl Iterator<Item = Finding<'a>> {
        let segments = self.observations.facets.segments.iter();
        segments.flat_map(move |segment| {
            quantities
                .iter()
                .filter_map(move |it| self.test(segment, *it))
        })
    }

    pub(super) fn run(mut self) -> Result<Outcome<'a>, ScanError> {
        let (difference, is_significant) = (self.difference(self.totals()), self.is_significant());
        self.remove_causes(&[Quantity::Visitors])?;
        let mut volume_effect = self
            .findings
            .iter()
            .map(|finding| finding.effect)
            .filter(|it| it.is_finite())
            .sum();
        if !self.is_ratio {
            let [before, after] = self.totals();
            volume_effect += if before.visitors > 0.0 {
                before.value * (after.visitors / before.visitors - 1.0)
            } else {
                after.value - before.value
            };
        }
        self.remove_causes(&[Quantity::Purchases, Quantity::Value])?;
        let effect_min = self.effect_min;
        self.findings
            .retain(|finding| finding.is_reliable && finding.effect.abs() > effect_min);
        let moved = Vec::from_iter(
            self.findings
                .iter()
                .filter(|it| it.is_volume)
                .map(|it| it.effect),
        );
        self.findings.retain(|finding| {
            let cancels = |other: &f64| {
                (finding.effect + other).abs()
                    <= CANCELLED_SHARE_MAX * finding.effect.abs().max(other.abs())
            };
            difference.abs() > CANCELLED_SHARE_MAX * finding.effect.abs()
                && !(finding.is_volume && moved.iter().any(cancels))
        });
        Ok(Outcome {
            findings: self.findings,
            is_significant,
            volume_effect,
        })
    }

    /// Returns the mean squared difference of the metric in the earlier comparisons, without the largest one, which may be an
    /// incident.
    fn ordinary_variance(&self) -> f64 {
        let differences = self
            .variation
            .comparisons()
            .map(|periods| self.difference(periods.map(|it| it.total)).powi(2));
        let mut squares = Vec::from_iter(differences.filter(|it| it.is_finite()));
        squares.sort_by(f64::total_cmp);
        squares.pop();
        squares.iter().sum::<f64>() / squares.len().max(1) as f64
    }

    /// Repeatedly finds the best segment and reweights it.
    fn remove_causes(&mut self, quantities: &[Quantity]) -> Result<(), ScanError> {
        for _ in 0..ROUNDS_MAX {
            let Some(best) = self
                .candidates(quantities)
                .max_by(|one, other| one.score.total_cmp(&other.score))
            else {
                break;
            };
            for (weights, factor) in self.weights.iter_mut().zip(best.weights) {
                for label in &best.segment.labels {
                    if let Some(weight) = weights.get_mut(*label) {
                        *weight = weight.times(factor);
                    }
                }
            }
            self.findings.push(best);
            self.sum_visits()?;
        }
        Ok(())
    }

    /// Returns a finding if a quantity changed much and significantly more in a segment than in the rest.
    fn test(&self, segment: &'a Segment, quantity: Quantity) -> Option<Finding<'a>> {
        let is_volume = quantity == Quantity::Visitors;
        // An update moves the same people from one version to the next.
        if is_volume && matches!(segment.values.as_slice(), [(Dimension::BrowserVersion, _)]) {
            return None;
        }
        if self
            .findings
            .iter()
            .any(|known| std::ptr::eq(known.segment, segment) && known.is_volume == is_volume)
        {
            return None;
        }
        let [all_before, all_after] = self.totals();
        let [before, after] = self.periods.each_ref().map(|period| period.of(segment));
        let all_visitors = all_before.visitors + all_after.visitors;
        // Most pages are so small that not even their removal would have a large effect on a sum.
        let is_small = !self.is_ratio
            && before.value.abs() + after.value.abs() < self.effect_min
            && before.visitors + after.visitors < METRIC_SHARE_MIN * all_visitors;
        if is_small || [before, after] == [Moments::default(); 2] {
            return None;
        }
        let (rest_before, rest_after) = (all_before - before, all_after - after);
        let [own, rest] = samples(self.periods.each_ref(), segment, quantity);
        // If a segment differs from the rest, the rest also differs from it. The cause is the one that moved more.
        let movement = |pair| {
            (growth(pair) / if is_volume { self.length_ratio } else { 1.0 })
                .ln()
                .abs()
        };
        let excess = growth(own) / growth(rest);
        let stands_out = movement(own) > movement(rest) && excess.max(excess.recip()) >= EXCESS_MIN;
        if !stands_out {
            return None;
        }

        // The period with the excess is scaled down, which also works for a segment that appeared or vanished.
        let weights = [excess.min(1.0), excess.recip().min(1.0)].map(|factor| {
            if is_volume {
                Weight {
                    volume: factor,
                    rate: 1.0,
                }
            } else {
                Weight {
                    volume: 1.0,
                    rate: factor,
                }
            }
        });
        let adjusted = [
            rest_before + before.weighted(weights[0]),
            rest_after + after.weighted(weights[1]),
        ];
        let effect = self.difference([all_before, all_after]) - self.difference(adjusted);
        // Visitors who add nothing to the metric are removed too, because they would lower the rates of other segments.
        let removed_visitors = all_visitors - adjusted[0].visitors - adjusted[1].visitors;
        let is_large =
            effect.abs() > self.effect_min || removed_visitors > METRIC_SHARE_MIN * all_visitors;
        if !is_large {
            return None;
        }

        // Traffic and rates drift for all segments together, so the evidence is the contrast with the rest. Drift cannot
        // explain a drastic change of a rate, so there the segment's own change counts too, which needs less data.
        let fit = common_growth_deviance([own, rest]);
        let is_drastic = !is_volume && excess.max(excess.recip()) >= DRASTIC_EXCESS;
        let is_further_cause = is_drastic
            && !self.findings.is_empty()
            && effect * self.difference(self.totals()) > 0.0;
        let leniency = if is_further_cause {
            FURTHER_CAUSE_LENIENCY
        } else {
            1.0
        };
        let size = (before.visitors + after.visitors) / all_visitors;
        let is_significant = |drift: f64| {
            let beyond_drift = |deviance: f64| deviance / (1.0 + deviance * drift.max(0.0));
            let contrast = beyond_drift(fit);
            let evidence = if is_drastic {
                contrast.max(beyond_drift(deviance(own, 1.0)))
            } else {
                contrast
            };
            chance_of(contrast) < chance_of(SINGLE_TEST_DEVIANCE) * leniency
                && chance_of(evidence)
                    < FALSE_FINDING_CHANCE / FACETS.len() as f64 * size * leniency
        };
        // Drift only weakens the evidence, and its estimate takes long.
        let is_significant = is_significant(0.0)
            && is_significant(
                self.variation.of(segment, quantity) / log_excess([own, rest]).0.powi(2),
            );
        let rates = [before + after, rest_before + rest_after]
            .map(|it| it.sample(Quantity::Value, &(all_before + all_after)));
        is_significant.then_some(Finding {
            segment,
            is_volume,
            effect,
            is_reliable: !is_volume
                || !self.is_ratio
                || deviance(rates, 1.0) > SINGLE_TEST_DEVIANCE,
            score: fit * segment.preference,
            weights,
        })
    }

    fn totals(&self) -> [Moments; 2] {
        self.periods.each_ref().map(|period| period.total)
    }

    fn metric(&self, sums: Moments) -> f64 {
        if self.is_ratio {
            sums.value / sums.base
        } else {
            sums.value
        }
    }

    fn difference(&self, [before, after]: [Moments; 2]) -> f64 {
        self.metric(after) - self.metric(before)
    }

    /// Recomputes the sums with the current weights.
    fn sum_visits(&mut self) -> Result<(), ScanError> {
        let Observations {
            periods,
            facets,
            shape,
            currency,
            ..
        } = self.observations;
        let sums = self.analyzer.map(
            &Vec::from_iter(self.weights.iter().zip(periods)),
            |(weights, periods)| {
                // This weight turns a sum of periods into their mean.
                let mean = Weight {
                    volume: (periods.len() as f64).recip(),
                    rate: 1.0,
                };
                let at = |weights: &[Weight], index: usize| {
                    weights.get(index).copied().unwrap_or(Weight::ONE)
                };
                let by_combination = facets.by_combination(|labels| {
                    labels
                        .iter()
                        .map(|it| at(weights, *it))
                        .fold(mean, Weight::times)
                });
                let sums = VisitSums::new(self.analyzer, periods, (*shape, *currency), |visit| {
                    at(&by_combination, visit.combination)
                        .times(at(weights, facets.first_page + visit.page))
                })?;
                Ok(PeriodSums::new(&sums, facets))
            },
        )?;
        for (period, sums) in self.periods.iter_mut().zip(sums) {
            *period = sums;
        }
        Ok(())
    }
}

impl PeriodSums {
    pub(super) fn new(sums: &VisitSums, facets: &Facets) -> Self {
        let (mut by_profile, mut total) = (Vec::new(), Moments::default());
        for (number, labels) in &facets.combinations {
            if let Some(moments) = sums
                .by_combination
                .get(*number)
                .filter(|it| **it != Moments::default())
            {
                total = total + *moments;
                for label in labels {
                    add_at(&mut by_profile, *label, *moments);
                }
            }
        }
        let of_label = |label: &usize| match label.checked_sub(facets.first_page) {
            Some(page) => sums.by_page.get(page),
            None => by_profile.get(*label),
        };
        let by_segment = facets.segments.iter().map(|segment| {
            segment
                .labels
                .iter()
                .filter_map(of_label)
                .fold(Moments::default(), |sum, moments| sum + *moments)
        });
        Self {
            by_segment: by_segment.collect(),
            total,
        }
    }

    fn of(&self, segment: &Segment) -> Moments {
        self.by_segment
            .get(segment.index)
            .copied()
            .unwrap_or_default()
    }
}

/// Returns a quantity in two periods, for a segment and for all other visits.
pub(super) fn samples(
    periods: [&PeriodSums; 2],
    segment: &Segment,
    quantity: Quantity,
) -> [[Sample; 2]; 2] {
    let sums = periods.map(|period| (period.of(segment), period.total));
    [
        sums.map(|(own, all)| own.sample(quantity, &all)),
        sums.map(|(own, all)| (all - own).rest_sample(quantity, &all)),
    ]
}

//! The visits of all periods, and their sums by label.

use std::collections::BTreeMap;

use ringtail_proto::CurrencyCode;

use super::{
    super::{analyzer::Analyzer, metric::MetricShape},
    ChangeQuery, PeriodFigures,
    facets::{Facets, Segment},
    labeler::SharedLabels,
    period::{Observation, PeriodVisits},
    statistics::{Moments, Weight},
};
use crate::ScanError;

/// All visits and the segments that they form.
pub(super) struct Observations {
    /// The earlier periods, and the later one.
    pub(super) periods: [Vec<PeriodVisits>; 2],
    pub(super) facets: Facets,
    pub(super) shape: MetricShape,
    pub(super) currency: Option<CurrencyCode>,
    pub(super) other_currencies: Vec<CurrencyCode>,
    /// The periods of the history. They are never reweighted, so their sums suffice.
    pub(super) history: Vec<VisitSums>,
}

/// The weighted sums of some visits. The lists can omit trailing zeros.
#[derive(Default)]
pub(super) struct VisitSums {
    pub(super) by_combination: Vec<Moments>,
    pub(super) by_page: Vec<Moments>,
}

impl VisitSums {
    pub(super) fn new(
        analyzer: &Analyzer<'_>,
        periods: &[PeriodVisits],
        metric: (MetricShape, Option<CurrencyCode>),
        weight_of: impl Fn(&Observation) -> Weight,
    ) -> Result<Self, ScanError> {
        let mut sums = Self::default();
        for period in periods {
            period.for_each_visitor(analyzer, metric, |visits| {
                for (visit, moments) in visits.iter().zip(Moments::of_visitor(visits)) {
                    let moments = moments.weighted(weight_of(visit));
                    add_at(&mut sums.by_combination, visit.combination, moments);
                    add_at(&mut sums.by_page, visit.page, moments);
                }
            })?;
        }
        Ok(sums)
    }
}

/// Adds to one of the sums, and extends the list if it is too short.
#[inline(always)]
pub(super) fn add_at(sums: &mut Vec<Moments>, index: usize, moments: Moments) {
    match sums.get_mut(index) {
        Some(sum) => *sum = *sum + moments,
        None => {
            sums.resize(index, Moments::default());
            sums.push(moments);
        }
    }
}

impl Observations {
    /// Reads the compared periods.
    pub(super) fn read(
        analyzer: &Analyzer<'_>,
        query: &ChangeQuery<'_>,
        labels: &SharedLabels<'_>,
    ) -> Result<Self, ScanError> {
        let read = |period| PeriodVisits::read(analyzer, query, period, labels);
        let periods = [
            query.before.iter().map(read).collect::<Result<_, _>>()?,
            vec![read(&query.after)?],
        ];
        let mut counts = BTreeMap::new();
        for period in periods.iter().flatten() {
            period.count_currencies(&mut counts);
        }
        let reporting = analyzer
            .source
            .currency
            .map(|it| it.code)
            .filter(|code| counts.contains_key(code));
        let most_common = counts
            .iter()
            .max_by_key(|(_, count)| **count)
            .map(|(code, _)| *code);
        let currency = query.currency.or(reporting).or(most_common);
        Ok(Self {
            history: Vec::new(),
            periods,
            facets: labels.facets(),
            shape: query.metric.shape,
            other_currencies: counts
                .into_keys()
                .filter(|code| query.currency.is_none() && Some(*code) != currency)
                .collect(),
            currency,
        })
    }

    /// Adds the periods of the history.
    pub(super) fn read_history(
        &mut self,
        analyzer: &Analyzer<'_>,
        query: &ChangeQuery<'_>,
        labels: &SharedLabels<'_>,
    ) -> Result<(), ScanError> {
        let sum = |visits: &PeriodVisits| {
            VisitSums::new(
                analyzer,
                std::slice::from_ref(visits),
                (self.shape, self.currency),
                |_| Weight::ONE,
            )
        };
        for period in &query.history.periods {
            // The history usually ends with the comparison period.
            let sums = match query
                .before
                .iter()
                .zip(&self.periods[0])
                .find(|(known, _)| known.range == period.range)
            {
                Some((_, visits)) => sum(visits)?,
                None => sum(&PeriodVisits::read(analyzer, query, period, labels)?)?,
            };
            analyzer.track_memory(
                (sums.by_combination.len() + 2 * sums.by_page.len()) * size_of::<Moments>(),
            );
            self.history.push(sums);
        }
        self.facets = labels.facets();
        Ok(())
    }

    /// Returns the numbers that a report shows for a segment, or for all visits.
    pub(super) fn figures(
        &self,
        analyzer: &Analyzer<'_>,
        segment: Option<&Segment>,
    ) -> Result<[PeriodFigures; 2], ScanError> {
        let mut members = vec![segment.is_none(); self.facets.label_count];
        for label in segment.iter().flat_map(|segment| &segment.labels) {
            if let Some(is_member) = members.get_mut(*label) {
                *is_member = true;
            }
        }
        let has_label = |label: &usize| members.get(*label) == Some(&true);
        let combinations = self
            .facets
            .by_combination(|labels| labels.iter().any(has_label));
        let is_member = |visit: &&Observation| {
            combinations.get(visit.combination) == Some(&true)
                || has_label(&(self.facets.first_page + visit.page))
        };
        let figures = analyzer.map(&self.periods, |periods| {
            let (mut value, mut base, mut purchases, mut visitors, mut with_value) =
                (0.0, 0.0, 0.0, 0.0, 0.0);
            for period in periods {
                period.for_each_visitor(analyzer, (self.shape, self.currency), |visits| {
                    let (mut is_counted, mut has_value) = (false, false);
                    for visit in visits.iter().filter(is_member) {
                        value += visit.value;
                        base += f64::from(visit.base);
                        purchases += f64::from(visit.purchases);
                        is_counted |= visit.visitors > 0.0;
                        has_value |= visit.value > 0.0;
                    }
                    visitors += f64::from(is_counted);
                    with_value += f64::from(has_value);
                })?;
            }
            let periods = periods.len() as f64;
            let value: f64 = match self.shape {
                MetricShape::Sum => value / periods,
                MetricShape::Mean => value / base,
                MetricShape::Visitors | MetricShape::People => with_value / periods,
                MetricShape::VisitorShare => 100.0 * with_value / visitors,
            };
            Ok(PeriodFigures {
                value: value.is_finite().then_some(value),
                visitors: visitors / periods,
                purchases: purchases / periods,
            })
        })?;
        Ok(figures.try_into().unwrap_or_default())
    }
}

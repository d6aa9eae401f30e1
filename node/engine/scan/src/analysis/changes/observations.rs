//! The visits of both periods, reduced to their profiles and their contributions to the metric.

use std::collections::BTreeMap;

use ringtail_proto::CurrencyCode;
use smallvec::SmallVec;

use super::{
    super::{
        analyzer::Analyzer,
        by_person::{VisitRecord, WindowRecords},
        labels::Labels,
        metric::{Contribution, MetricPeriod, MetricReader, MetricShape},
    },
    ChangeQuery, PeriodFigures,
    facets::{PROFILE_COUNT, Profile, Segment, VisitLabeler, segments},
};
use crate::ScanError;

/// One visit.
#[derive(Clone, Copy)]
pub(super) struct Observation {
    pub(super) labels: [u32; PROFILE_COUNT],
    pub(super) value: f64,
    /// The metric's denominator, or `visitors` if it has none.
    pub(super) base: f32,
    pub(super) purchases: f32,
    /// The visit's equal share of its visitor. It is 0 if the visit is not in the population.
    pub(super) visitors: f32,
    /// Whether the previous observation has the same visitor.
    is_same_visitor: bool,
}

/// All visits and the segments that they form.
pub(super) struct Observations {
    /// The earlier and the later visits in parts. Their order is the same on every replica.
    pub(super) periods: [Vec<Vec<Observation>>; 2],
    pub(super) label_count: usize,
    pub(super) segments: Vec<Segment>,
    pub(super) currency: Option<CurrencyCode>,
    pub(super) other_currencies: Vec<CurrencyCode>,
    /// The visits of the periods of the history.
    pub(super) history: Vec<Vec<Vec<Observation>>>,
}

struct ObservedVisit {
    labels: [u32; PROFILE_COUNT],
    is_in_population: bool,
    contributions: SmallVec<[Contribution; 1]>,
}

/// Returns the observations of each visitor.
pub(super) fn by_visitor(observations: &[Observation]) -> impl Iterator<Item = &[Observation]> {
    observations.chunk_by(|_, next| next.is_same_visitor)
}

impl Observations {
    pub(super) fn read(
        analyzer: &Analyzer<'_>,
        query: &ChangeQuery<'_>,
    ) -> Result<Self, ScanError> {
        let labels = Labels::new(analyzer);
        let periods = query.before.iter().chain([&query.after]);
        let visits: Vec<_> = periods
            .map(|period| read_period(analyzer, query, period, &labels))
            .collect::<Result<_, _>>()?;
        let counts = count_currencies(&visits);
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
        let observe = |windows: Vec<WindowRecords<ObservedVisit>>| {
            let mut parts: Vec<Vec<Observation>> = analyzer
                .fold_people(&windows, |all, visits| {
                    add_visitor(all, visits, query.metric.shape, currency)
                })?;
            analyzer.release_records(windows);
            for part in &mut parts {
                part.shrink_to_fit();
                analyzer.track_memory(size_of_val(part.as_slice()));
            }
            Ok::<_, ScanError>(parts)
        };
        let mut periods: Vec<_> = visits.into_iter().map(observe).collect::<Result<_, _>>()?;
        let history = query
            .history
            .periods
            .iter()
            .map(|period| observe(read_period(analyzer, query, period, &labels)?))
            .collect::<Result<_, _>>()?;
        let (after, profiles) = (periods.pop().unwrap_or_default(), labels.into_list());
        Ok(Self {
            periods: [periods.into_iter().flatten().collect(), after],
            label_count: profiles.len(),
            segments: segments(&profiles),
            history,
            other_currencies: counts
                .into_keys()
                .filter(|code| query.currency.is_none() && Some(*code) != currency)
                .collect(),
            currency,
        })
    }

    /// Returns the numbers that a report shows for a segment, or for all visits.
    pub(super) fn figures(
        &self,
        analyzer: &Analyzer<'_>,
        query: &ChangeQuery<'_>,
        segment: Option<&Segment>,
    ) -> Result<[PeriodFigures; 2], ScanError> {
        let mut is_member = vec![segment.is_none(); self.label_count];
        for label in segment.iter().flat_map(|segment| &segment.labels) {
            if let Some(is_member) = is_member.get_mut(*label) {
                *is_member = true;
            }
        }
        let is_member = |visit: &&Observation| {
            visit
                .labels
                .iter()
                .any(|label| is_member.get(*label as usize) == Some(&true))
        };
        let [before, after] = &self.periods;
        let figures = analyzer.map(
            &[(before, query.before.len() as f64), (after, 1.0)],
            |(parts, periods)| {
                let (mut value, mut base, mut purchases, mut visitors, mut with_value) =
                    (0.0, 0.0, 0.0, 0.0, 0.0);
                for visits in parts.iter().flat_map(|part| by_visitor(part)) {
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
                }
                let value: f64 = match query.metric.shape {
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
            },
        )?;
        Ok(figures.try_into().unwrap_or_default())
    }
}

fn read_period(
    analyzer: &Analyzer<'_>,
    query: &ChangeQuery<'_>,
    period: &MetricPeriod,
    labels: &Labels<'_, Profile>,
) -> Result<Vec<WindowRecords<ObservedVisit>>, ScanError> {
    let totals = analyzer.totals_query(
        &period.range,
        &analyzer.source.filter,
        query.metric.measures,
    );
    let population = query
        .population
        .as_ref()
        .map(|filter| analyzer.totals_query(&period.range, filter, &[]));
    analyzer.read_contributing(period, |window| {
        let mut reader = MetricReader::new(window, &totals, &query.metric, period);
        let mut population = population.as_ref().map(|query| window.fold(query));
        let mut profiles = VisitLabeler::new(window);
        let mut kept = WindowRecords::new();
        window.for_each_visit(|visit| {
            let is_in_population = reader.read(visit)?
                || population
                    .as_mut()
                    .is_some_and(|fold| fold.count_alone(visit.segments).visitors > 0);
            if is_in_population || !reader.contributions.is_empty() {
                let record = ObservedVisit {
                    labels: profiles.labels(visit, labels),
                    is_in_population,
                    contributions: SmallVec::from_slice(&reader.contributions),
                };
                let visitor = if query.metric.shape == MetricShape::People {
                    visit.person()
                } else {
                    visit.key.visitor
                };
                kept.push(visitor, visit.key, record, 0);
            }
            Ok(())
        })?;
        Ok(kept.finish(analyzer))
    })
}

fn count_currencies(periods: &[Vec<WindowRecords<ObservedVisit>>]) -> BTreeMap<CurrencyCode, u64> {
    let mut counts: BTreeMap<CurrencyCode, u64> = BTreeMap::new();
    let visits = periods.iter().flatten().flat_map(WindowRecords::iter);
    // Either all contributions of a metric have a currency, or none has.
    for currency in visits
        .flat_map(|visit| &visit.record.contributions)
        .map_while(|it| it.currency)
    {
        *counts.entry(currency).or_default() += 1;
    }
    counts
}

fn add_visitor(
    all: &mut Vec<Observation>,
    visits: &[&VisitRecord<ObservedVisit>],
    shape: MetricShape,
    currency: Option<CurrencyCode>,
) {
    let in_population = visits
        .iter()
        .filter(|visit| visit.record.is_in_population)
        .count() as f32;
    let contributing = visits
        .iter()
        .filter(|visit| !visit.record.contributions.is_empty())
        .count() as f64;
    for (index, VisitRecord { record, .. }) in visits.iter().enumerate() {
        let visitors = if record.is_in_population {
            in_population.recip()
        } else {
            0.0
        };
        let (mut value, mut base, mut purchases) = (0.0, 0.0, 0.0);
        for contribution in &record.contributions {
            purchases += contribution.purchases;
            if contribution.currency.is_none() || contribution.currency == currency {
                value += contribution.value;
                base += contribution.base;
            }
        }
        let (value, base) = match shape {
            MetricShape::Sum => (value, visitors),
            MetricShape::Mean => (value, base),
            MetricShape::Visitors | MetricShape::People => {
                (value.min(1.0) / contributing.max(1.0), visitors)
            }
            MetricShape::VisitorShare => (100.0 * value / contributing.max(1.0), visitors),
        };
        all.push(Observation {
            labels: record.labels,
            value,
            base,
            purchases,
            visitors,
            is_same_visitor: index > 0,
        });
    }
}

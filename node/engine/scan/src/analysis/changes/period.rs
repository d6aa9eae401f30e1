//! The visits of one period, reduced to their labels and their contributions to the metric. A large site has tens of millions of
//! them, so each takes only 24 bytes until it is sorted, and then 12.

use std::{
    collections::BTreeMap,
    mem::take,
    sync::{Mutex, MutexGuard, PoisonError},
};

use ringtail_proto::{CurrencyCode, Reservation};
use smallvec::SmallVec;

use super::{
    super::{
        analyzer::Analyzer,
        bins::{BINS, bin_of},
        metric::{Contribution, MetricPeriod, MetricReader, MetricShape},
    },
    ChangeQuery,
    labeler::{SharedLabels, VisitLabeler},
};
use crate::{Filter, ScanError, windows::overlaps};

/// One visit as the statistics see it.
#[derive(Clone, Copy)]
pub(super) struct Observation {
    pub(super) combination: usize,
    pub(super) page: usize,
    pub(super) value: f64,
    /// The metric's denominator, or `visitors` if it has none.
    pub(super) base: f32,
    pub(super) purchases: f32,
    /// The visit's equal share of its visitor. It is 0 if the visit is not in the population.
    pub(super) visitors: f32,
}

/// The visits of one period by visitor. Their order is the same on every replica.
pub(super) struct PeriodVisits {
    bins: Vec<Vec<StoredVisit>>,
    outcomes: Vec<Outcome>,
    _memory: Vec<Reservation>,
}

#[derive(Clone, Copy)]
struct StoredVisit {
    combination: u32,
    page: u32,
    /// The index of the outcome, and [`SAME_VISITOR`].
    outcome: u32,
}

/// Set if the previous visit has the same visitor.
const SAME_VISITOR: u32 = 1 << 31;

/// A visitor, a number that orders its visits, and a visit.
type Record = (u64, u32, StoredVisit);

/// The contributions of a visit to the metric. Most visits share a few outcomes.
struct Outcome {
    is_in_population: bool,
    contributions: SmallVec<[Contribution; 1]>,
    /// The number of visits that have the outcome.
    visits: u32,
}

/// The outcomes of a window.
struct Outcomes {
    list: Vec<Outcome>,
    /// The index of a recent outcome for each hash.
    recent: [u32; 256],
}

impl Outcomes {
    #[inline]
    fn add(&mut self, is_in_population: bool, contributions: &[Contribution]) -> u32 {
        let bits = contributions
            .first()
            .map_or(u64::from(is_in_population), |it| !it.value.to_bits());
        let recent = self
            .recent
            .get_mut((bits.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 56) as usize)
            .expect("the hash has eight bits");
        match self.list.get_mut(*recent as usize) {
            Some(known)
                if known.is_in_population == is_in_population
                    && *known.contributions == *contributions =>
            {
                known.visits += 1
            }
            _ => {
                *recent = self.list.len() as u32;
                self.list.push(Outcome {
                    is_in_population,
                    contributions: contributions.into(),
                    visits: 1,
                });
            }
        }
        *recent
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl PeriodVisits {
    pub(super) fn read(
        analyzer: &Analyzer<'_>,
        query: &ChangeQuery<'_>,
        period: &MetricPeriod,
        labels: &SharedLabels<'_>,
    ) -> Result<Self, ScanError> {
        let (scan, filter) = (analyzer.source.scan, &analyzer.source.filter);
        let totals = analyzer.totals_query(&period.range, filter, query.metric.measures);
        let population = query
            .population
            .as_ref()
            .map(|filter| analyzer.totals_query(&period.range, filter, &[]));
        let (in_period, outside) = (
            query.population.as_ref().unwrap_or(filter).split_items().1,
            Filter::orders(),
        );
        let (all_outcomes, outcomes_memory) = (Mutex::new(Vec::new()), scan.reserve(0)?);
        let bins: [_; BINS] =
            std::array::from_fn(|_| (Mutex::new(Vec::new()), scan.cache.memory.reservation()));
        analyzer.read_contributing(period, |window| {
            window.prefilter(if window.is_in_period {
                &in_period
            } else {
                &outside
            });
            let mut reader = MetricReader::new(window, &totals, &query.metric, period);
            let mut population = population.as_ref().map(|query| window.fold(query));
            let mut labeler = VisitLabeler::new(window, labels);
            let (mut outcomes, mut visits) = (
                Outcomes {
                    list: Vec::new(),
                    recent: [0; 256],
                },
                Vec::with_capacity(window.visits.segment_count()),
            );
            // A visit counts only in the first range that it overlaps.
            let earlier = period
                .other_ranges
                .iter()
                .rfind(|it| it.end <= window.visits.period.start);
            let counted = Vec::from_iter(
                earlier
                    .into_iter()
                    .chain([&period.range])
                    .filter(|_| !window.is_in_period),
            );
            window.for_each_visit(|visit| {
                if counted
                    .iter()
                    .any(|range| overlaps((visit.first_event_ms(), visit.end_ms()), range))
                {
                    return Ok(());
                }
                let is_in_population = reader.read(visit)?
                    || population
                        .as_mut()
                        .is_some_and(|fold| fold.count_alone(visit.segments).visitors > 0);
                if is_in_population || !reader.contributions.is_empty() {
                    let visitor = if query.metric.shape == MetricShape::People {
                        visit.person()
                    } else {
                        visit.key.visitor
                    };
                    let order = visit.key.start_ms as u32 ^ visit.key.visitor as u32;
                    visits.push((
                        visitor,
                        order,
                        outcomes.add(is_in_population, &reader.contributions),
                    ));
                    labeler.add(visit);
                }
                Ok(())
            })?;
            outcomes_memory.grow(2 * size_of_val(outcomes.list.as_slice()))?;
            let mut all = lock(&all_outcomes);
            let first_outcome = all.len() as u32;
            all.append(&mut outcomes.list);
            drop(all);
            let records = visits
                .iter()
                .zip(labeler.finish(&window.visits.blocks))
                .map(|(&(visitor, order, outcome), (combination, page))| {
                    (
                        visitor,
                        order,
                        StoredVisit {
                            combination,
                            page,
                            outcome: first_outcome + outcome,
                        },
                    )
                });
            for ((bin, memory), records) in bins
                .iter()
                .zip(by_bin(records))
                .filter(|(_, it)| !it.is_empty())
            {
                memory.grow(size_of_val(records.as_slice()))?;
                lock(bin).push(records);
            }
            Ok(())
        })?;
        let sorted = analyzer.map(&bins, |(bin, memory)| {
            let visits = by_visitor(take(&mut *lock(bin)).concat());
            memory.shrink_to(size_of_val(visits.as_slice()));
            Ok(visits)
        })?;
        let outcomes = take(&mut *lock(&all_outcomes));
        Ok(Self {
            bins: sorted,
            outcomes,
            _memory: bins
                .into_iter()
                .map(|(_, memory)| memory)
                .chain([outcomes_memory])
                .collect(),
        })
    }

    /// Adds the number of contributions in each currency to `counts`.
    pub(super) fn count_currencies(&self, counts: &mut BTreeMap<CurrencyCode, u64>) {
        for outcome in &self.outcomes {
            for currency in outcome.contributions.iter().filter_map(|it| it.currency) {
                *counts.entry(currency).or_default() += u64::from(outcome.visits);
            }
        }
    }

    /// Calls `each` with the observations of every visitor. Amounts in other currencies are left out.
    pub(super) fn for_each_visitor(
        &self,
        analyzer: &Analyzer<'_>,
        (shape, currency): (MetricShape, Option<CurrencyCode>),
        mut each: impl FnMut(&[Observation]),
    ) -> Result<(), ScanError> {
        let sums = Vec::from_iter(
            self.outcomes
                .iter()
                .map(|it| (it.sum(currency), !it.contributions.is_empty())),
        );
        let (mut observed, mut in_population, mut contributing) = (Vec::new(), 0.0_f32, 0.0_f64);
        for bin in &self.bins {
            analyzer.check()?;
            for (visit, next) in bin.iter().zip(1..) {
                let Some((sum, contributes)) = sums.get((visit.outcome & !SAME_VISITOR) as usize)
                else {
                    continue;
                };
                in_population += sum.visitors;
                contributing += f64::from(*contributes);
                observed.push(Observation {
                    combination: visit.combination as usize,
                    page: visit.page as usize,
                    ..*sum
                });
                if bin
                    .get::<usize>(next)
                    .is_some_and(|next| next.outcome & SAME_VISITOR != 0)
                {
                    continue;
                }
                let (share, contributing) = (
                    take(&mut in_population).max(1.0).recip(),
                    take(&mut contributing).max(1.0),
                );
                for it in &mut observed {
                    it.visitors *= share;
                    (it.value, it.base) = match shape {
                        MetricShape::Sum => (it.value, it.visitors),
                        MetricShape::Mean => (it.value, it.base),
                        MetricShape::Visitors | MetricShape::People => {
                            (it.value.min(1.0) / contributing, it.visitors)
                        }
                        MetricShape::VisitorShare => (100.0 * it.value / contributing, it.visitors),
                    };
                }
                each(&observed);
                observed.clear();
            }
        }
        Ok(())
    }
}

impl Outcome {
    /// Returns the sums of the contributions, as an observation without labels.
    fn sum(&self, currency: Option<CurrencyCode>) -> Observation {
        let mut sum = Observation {
            combination: 0,
            page: 0,
            value: 0.0,
            base: 0.0,
            purchases: 0.0,
            visitors: self.is_in_population.into(),
        };
        for contribution in &self.contributions {
            sum.purchases += contribution.purchases;
            if contribution.currency.is_none() || contribution.currency == currency {
                sum.value += contribution.value;
                sum.base += contribution.base;
            }
        }
        sum
    }
}

/// Divides records among the bins of their visitors, without unused capacity.
fn by_bin(records: impl Iterator<Item = Record> + Clone) -> [Vec<Record>; BINS] {
    let mut counts = [0; BINS];
    for (visitor, ..) in records.clone() {
        if let Some(count) = counts.get_mut(bin_of(visitor)) {
            *count += 1;
        }
    }
    let mut bins = counts.map(Vec::with_capacity);
    for record in records {
        if let Some(bin) = bins.get_mut(bin_of(record.0)) {
            bin.push(record);
        }
    }
    bins
}

fn by_visitor(mut records: Vec<Record>) -> Vec<StoredVisit> {
    // Two sorts by short keys are faster than one by both.
    records.sort_unstable_by_key(|(visitor, ..)| *visitor);
    for own in records.chunk_by_mut(|one, other| one.0 == other.0) {
        own.sort_unstable_by_key(|(_, order, _)| *order);
    }
    let mut previous = None;
    let visits = records.iter().map(|&(visitor, _, visit)| StoredVisit {
        outcome: visit.outcome
            | if previous.replace(visitor) == Some(visitor) {
                SAME_VISITOR
            } else {
                0
            },
        ..visit
    });
    visits.collect()
}

//! The segments that explain the difference of a metric between two periods.
//!
//! The search is greedy. It finds the segment whose change differs most significantly from that of all other visits, and
//! then reweights the segment so that it no longer does. The next round therefore ignores segments that only overlap
//! with it, while all visits remain as evidence.

mod facets;
mod labeler;
mod observations;
mod period;
mod search;
mod statistics;
mod variation;

use ringtail_analytics::Dimension;
use ringtail_proto::{CurrencyCode, Text};

use self::{observations::Observations, search::Search};
use super::{
    analyzer::Analyzer,
    metric::{MetricPeriod, MetricShape, VisitMetric},
};
use crate::{Filter, ScanError};

/// The maximum number of causes in an explanation.
const CAUSES_MAX: usize = 4;

/// A difference to explain.
pub struct ChangeQuery<'a> {
    /// The metric.
    pub metric: VisitMetric<'a>,
    /// The currency of a metric of money, or `None` for the most common one.
    pub currency: Option<CurrencyCode>,
    /// Selects the visitors who could have contributed, if they are more than those who match the filter.
    pub population: Option<Filter>,
    /// The periods whose mean is the earlier value.
    pub before: Vec<MetricPeriod>,
    /// The period to explain.
    pub after: MetricPeriod,
    /// The elapsed length of that period divided by the mean length of the others.
    pub length_ratio: f64,
    /// Shows how much the site ordinarily varies.
    pub history: ChangeHistory,
}

/// Earlier comparisons of the same kind.
#[derive(Default)]
pub struct ChangeHistory {
    /// The periods.
    pub periods: Vec<MetricPeriod>,
    /// The indexes of the earlier and the later period of each comparison.
    pub pairs: Vec<[usize; 2]>,
}

/// The explanation of a difference. Pairs have the earlier period first.
pub struct ChangeExplanation {
    /// The other currencies, whose amounts are left out.
    pub other_currencies: Vec<CurrencyCode>,
    /// The currency of a metric of money.
    pub currency: Option<CurrencyCode>,
    /// The numbers of all visits.
    pub total: [PeriodFigures; 2],
    /// Whether the difference is larger than chance would explain.
    pub is_significant: bool,
    /// The part of the difference that is due to the number and mix of visitors.
    pub volume_effect: f64,
    /// The causes, the largest effect first.
    pub causes: Vec<Cause>,
}

/// The numbers of some visits in one period.
#[derive(Clone, Copy, Debug, Default)]
pub struct PeriodFigures {
    /// The metric, or `None` if its denominator is zero.
    pub value: Option<f64>,
    /// The distinct visitors.
    pub visitors: f64,
    /// The purchases in all currencies.
    pub purchases: f64,
}

/// A segment that changed differently from the rest.
pub struct Cause {
    /// The values that define the segment.
    pub values: Vec<(Dimension, Text)>,
    /// Whether its number of visitors changed, rather than their behaviour.
    pub is_volume: bool,
    /// The segment's numbers.
    pub figures: [PeriodFigures; 2],
    /// The part of the difference that it explains.
    pub effect: f64,
}

impl Analyzer<'_> {
    /// Explains the difference of a metric between two periods.
    pub fn explain_change(&self, query: &ChangeQuery<'_>) -> Result<ChangeExplanation, ScanError> {
        let labels = labeler::SharedLabels::new(self);
        let mut observations = Observations::read(self, query, &labels)?;
        let mut search = Search::new(self, query, &observations)?;
        // The history is several times as long as the compared periods, and can only make a difference less significant.
        if !query.history.periods.is_empty() && !search.finds_nothing() {
            drop(search);
            observations.read_history(self, query, &labels)?;
            search = Search::new(self, query, &observations)?;
        }
        let mut outcome = search.run()?;
        outcome
            .findings
            .sort_by(|one, other| other.effect.abs().total_cmp(&one.effect.abs()));
        let causes = outcome.findings.iter().take(CAUSES_MAX).map(|finding| {
            Ok(Cause {
                values: finding.segment.values.clone(),
                is_volume: finding.is_volume,
                figures: observations.figures(self, Some(finding.segment))?,
                effect: finding.effect,
            })
        });
        let mut total = observations.figures(self, None)?;
        if self.source.filter.is_everything() && query.metric.shape != MetricShape::People {
            for (figures, periods) in total
                .iter_mut()
                .zip([&query.before, std::slice::from_ref(&query.after)])
            {
                figures.value = ledger_total(periods, query.metric.shape, observations.currency)
                    .or(figures.value);
            }
        }
        Ok(ChangeExplanation {
            currency: observations.currency,
            other_currencies: observations.other_currencies.clone(),
            total,
            is_significant: outcome.is_significant,
            volume_effect: outcome.volume_effect,
            causes: causes.collect::<Result<_, ScanError>>()?,
        })
    }
}

/// Returns a sales metric including the sales that have no stored visit, or `None` if there are no sales.
fn ledger_total(
    periods: &[MetricPeriod],
    shape: MetricShape,
    currency: Option<CurrencyCode>,
) -> Option<f64> {
    let sales = periods
        .iter()
        .flat_map(|period| period.sales.values().flatten());
    let (sum, count) = sales
        .filter(|sale| sale.currency == currency)
        .fold((0.0, 0), |(sum, count), sale| (sum + sale.value, count + 1));
    (count > 0).then(|| {
        sum / if shape == MetricShape::Mean {
            count
        } else {
            periods.len()
        } as f64
    })
}

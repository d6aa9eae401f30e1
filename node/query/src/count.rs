//! From a plan's span to rows of numbers.

use std::sync::Arc;

use ringtail_analytics::{Cell, Field, Precision};
use ringtail_proto::Text;

use crate::{
    cells::Cells,
    count_visits::{FromVisits, VisitCounter},
    error::QueryError,
    metric::{MetricValue, Numbers, Shares, Visitors},
    plan::{Grain, Plan, Span},
    source::{GoalInfo, SiteSource},
};

/// Most rows that one query may count before pagination.
pub(crate) const ROWS_MAX: usize = 1_000_000;
/// The label of the visible remainder.
pub(crate) const REMAINDER_LABEL: &str = "(other)";
/// So many events of hot hours are folded into sums in less than a millisecond.
const HOT_EVENTS_FOLDED_MAX: u64 = 2_000;
/// To fold an event of a hot hour takes about as long as to scan so many stored ones.
const FOLD_COST: u64 = 4;

/// One row: a bucket of time, values, and the numbers.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// Position among the span's buckets.
    pub(crate) bucket: usize,
    /// One for each dimension beside time.
    pub(crate) values: Vec<RowValue>,
    /// The values as they are shown.
    pub(crate) labels: Vec<String>,
    pub(crate) metrics: Vec<MetricValue>,
}

/// The value of a dimension beside time. The remainder sorts last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum RowValue {
    /// "None" when it is empty.
    Text(Text),
    /// Values that a cap folded together.
    Remainder,
}

/// The rows of a span, and what their numbers are worth.
#[derive(Clone, Debug)]
pub(crate) struct Counted {
    pub(crate) rows: Vec<Row>,
    /// For each metric the largest relative standard error among the rows.
    pub(crate) errors: Vec<f64>,
    /// At most so many values stand behind remainder rows.
    pub(crate) remainder_values: u64,
    /// Events that the filters could not look at.
    pub(crate) unlisted_events: u64,
    /// Visits have shown more visitors than sums count exactly.
    pub(crate) outgrows_sums: bool,
}

impl Counted {
    /// Counts a span of a plan: from sums where they answer it exactly, else from visits.
    pub(crate) fn new(
        plan: &Plan,
        span: &Span,
        cells: &Cells<'_>,
        visits: &VisitCounter<'_>,
    ) -> Result<Self, QueryError> {
        let is_rough = plan.metrics.iter().any(|metric| metric.is_rough_in_sums());
        let grain = match &span.grain {
            Ok(grain) if !plan.prefers_visits() && !is_rough => *grain,
            grain => {
                return match (visits.count(plan, span)?, grain) {
                    (FromVisits::Counted(counted), _) => Ok(Arc::unwrap_or_clone(counted)),
                    (_, Ok(grain)) => Self::from_sums(plan, span, *grain, cells),
                    (FromVisits::Unknown(why), Err(_)) => Err(why),
                };
            }
        };
        let events = || cells.events(span.range.start, span.range.end);
        let may_estimate = |events: u64| !plan.include.exact && events > visits.exact_events_max;

        // Hot hours have no pages. Where they are much of the range, sums cost more than visits, and those may show that sums
        // would only estimate.
        let mut from_visits = None;
        if grain == Grain::Hours && plan.metrics.iter().any(|metric| metric.is_of_visitors()) {
            let hot = cells.hot_events(span.range.start, span.range.end)?;
            if hot > HOT_EVENTS_FOLDED_MAX {
                let events = events()?;
                if !may_estimate(events) && events / FOLD_COST <= hot {
                    from_visits = Some(visits.count(plan, span));
                }
            }
        }
        let from_visits = match from_visits {
            Some(Ok(FromVisits::Counted(counted))) if counted.outgrows_sums => {
                return Ok(Arc::unwrap_or_clone(counted));
            }
            other => other,
        };

        let from_sums = Self::from_sums(plan, span, grain, cells)?;
        if from_sums.errors.iter().all(|error| *error == 0.0) || may_estimate(events()?) {
            return Ok(from_sums);
        }
        match from_visits.unwrap_or_else(|| visits.count(plan, span))? {
            FromVisits::Counted(counted) => Ok(Arc::unwrap_or_clone(counted)),
            FromVisits::Unknown(_) => Ok(from_sums),
        }
    }

    /// About how many bytes it takes.
    pub(crate) fn memory_bytes(&self) -> usize {
        let texts = self
            .rows
            .iter()
            .flat_map(|row| &row.labels)
            .map(String::len);
        // Each value stands there twice, as it is and as it is shown.
        size_of::<Self>() + self.rows.len() * 2 * size_of::<Row>() + 2 * texts.sum::<usize>()
    }

    pub(crate) fn nothing(plan: &Plan) -> Self {
        Self {
            rows: Vec::new(),
            errors: vec![0.0; plan.metrics.len()],
            remainder_values: 0,
            unlisted_events: 0,
            outgrows_sums: false,
        }
    }

    pub(crate) fn add(
        &mut self,
        naming: &Naming<'_>,
        bucket: usize,
        values: Vec<RowValue>,
        numbers: Numbers<'_>,
        shares: &Shares,
    ) -> Result<(), QueryError> {
        if self.rows.len() == ROWS_MAX {
            return Err(QueryError::TooManyRows(ROWS_MAX));
        }
        let metrics = naming.plan.metrics.iter();
        for (metric, error) in metrics.zip(&mut self.errors) {
            *error = error.max(metric.relative_error(numbers.visitors, shares));
        }
        let metrics = naming.plan.metrics.iter();
        self.rows.push(Row {
            bucket,
            labels: naming.labels(&values),
            values,
            metrics: metrics.map(|metric| metric.of(numbers, shares)).collect(),
        });
        Ok(())
    }

    /// Empty buckets are left out of a series, and empty rows of a list; a total is always told.
    pub(crate) fn add_missing_total(&mut self, naming: &Naming<'_>) -> Result<(), QueryError> {
        let plan = naming.plan;
        if !self.rows.is_empty() || !plan.values.is_empty() || plan.interval.is_some() {
            return Ok(());
        }
        let cell = Cell::new(Precision::Value);
        let numbers = Numbers::new(&cell, Visitors::default());
        self.add(naming, 0, Vec::new(), numbers, &Shares::default())
    }
}

/// How values are shown.
pub(crate) struct Naming<'a> {
    pub(crate) plan: &'a Plan,
    goals: Vec<GoalInfo>,
}

impl<'a> Naming<'a> {
    pub(crate) fn new(plan: &'a Plan, source: &dyn SiteSource) -> Self {
        let goals = source.goals();
        Self { plan, goals }
    }

    fn labels(&self, values: &[RowValue]) -> Vec<String> {
        let dimensions = self.plan.values.iter().zip(values);
        let labels = dimensions.map(|(dimension, value)| match (value, &dimension.field) {
            (RowValue::Remainder, _) => REMAINDER_LABEL.to_owned(),
            (RowValue::Text(value), Field::Goal) => GoalInfo::name_of(&self.goals, value),
            (RowValue::Text(value), _) => dimension.label(value),
        });
        labels.collect()
    }
}

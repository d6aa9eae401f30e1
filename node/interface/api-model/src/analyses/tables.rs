//! The results of analyses as tables, for CSV and the command line.

use serde_json::{Value, json};

use super::{
    AttributionResult, ChangeFigures, ChangesResult, CohortRow, CohortsResult, ExperimentResult,
    FunnelResult, FunnelRow, JourneyNode, JourneysResult, SegmentsResult, SuggestedFunnel,
    VisitsResult,
};
use crate::MetricCell;

/// The cells of a row with the names of their columns. A cell is null, a boolean, text or a [`MetricCell`].
pub type NamedCells = Vec<(String, Value)>;

/// One part of the result of an analysis.
#[derive(Clone, Debug, PartialEq)]
pub struct AnalysisTable {
    /// The name of the part. The part named `summary` has exactly one row.
    pub section: String,
    /// Whether the numbers belong to the comparison period.
    pub is_comparison: bool,
    /// The rows, of which there is at least one. A row may lack some columns.
    pub rows: Vec<NamedCells>,
}

/// A result that can be shown as tables.
pub(super) trait Tabular {
    fn tables(&self) -> Vec<AnalysisTable>;
}

/// Returns the tables of both periods, except for empty ones.
pub(super) fn of_periods<T: Tabular>(result: &T, comparison: Option<&T>) -> Vec<AnalysisTable> {
    let mut tables = result.tables();
    let compared = comparison.into_iter().flat_map(T::tables);
    tables.extend(compared.map(|table| AnalysisTable {
        is_comparison: true,
        ..table
    }));
    tables.retain(|table| !table.rows.is_empty());
    tables
}

/// Builds a row from `column = value` pairs, followed by fields that keep their names.
macro_rules! row {
    ($($column:ident = $value:expr),* $(; $item:ident: $($field:ident),+)?) => {
        vec![
            $((stringify!($column).to_owned(), json!($value)),)*
            $($((stringify!($field).to_owned(), json!($item.$field)),)+)?
        ]
    };
}

fn table(section: &str, rows: impl IntoIterator<Item = NamedCells>) -> AnalysisTable {
    AnalysisTable {
        section: section.to_owned(),
        is_comparison: false,
        rows: rows.into_iter().collect(),
    }
}

/// Builds a row with a label and numbered columns, such as `step_1` and `step_2`.
fn numbered(label: &str, prefix: &str, first: usize, counts: &[u64]) -> NamedCells {
    let mut cells = row!(label = label);
    for (number, count) in (first..).zip(counts) {
        cells.push((format!("{prefix}_{number}"), json!(count)));
    }
    cells
}

impl Tabular for FunnelResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let (mut steps, mut exits) = (Vec::new(), Vec::new());
        for (number, step) in (1_u32..).zip(&self.steps) {
            steps.push(row!(step = number;
                step: label, visitors, conversion_rate, step_rate, median_seconds, mean_seconds, dropped, left_site));
            for exit in &step.went_to {
                exits.push(row!(step = number, kind = exit.point.kind, label = exit.point.name; exit: visitors));
            }
        }
        let by_step = |row: &FunnelRow| numbered(&row.label, "step", 1, &row.visitors);
        vec![
            table("steps", steps),
            table("went_to", exits),
            table("breakdown", self.breakdown.iter().map(by_step)),
            table("trend", self.trend.iter().map(by_step)),
        ]
    }
}

impl Tabular for SuggestedFunnel {
    fn tables(&self) -> Vec<AnalysisTable> {
        let steps = (1_u32..).zip(self.labels.iter().zip(&self.steps));
        let rows = steps.map(|(number, (label, filter))| {
            row!(step = number, label = label, filter = filter.to_string())
        });
        vec![
            table("steps", rows),
            table("summary", [row!(steps = self.steps.len())]),
        ]
    }
}

impl Tabular for JourneysResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let kind = |node: &JourneyNode| node.point.as_ref().map(|point| point.kind);
        let name = |node: &JourneyNode| {
            node.point
                .as_ref()
                .map_or("(other)", |point| &point.name)
                .to_owned()
        };
        let nodes = self.nodes.iter().map(|node| {
            row!(depth = node.depth, kind = kind(node), label = name(node); node: visits, entries, exits)
        });
        let links = self.links.iter().filter_map(|link| {
            let (from, to) = (self.nodes.get(link.from)?, self.nodes.get(link.to)?);
            Some(
                row!(depth = from.depth, kind = kind(from), label = name(from),
                next_kind = kind(to), next = name(to); link: visits),
            )
        });
        vec![
            table("nodes", nodes),
            table("links", links),
            table("summary", [row!(; self: visits)]),
        ]
    }
}

impl Tabular for CohortsResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let sums = |cohort: &CohortRow| row!(; cohort: label, people, customers, repeat_customers, purchases, revenue, revenue_per_customer);
        let returned = |cohort: &CohortRow| numbered(&cohort.label, "after", 0, &cohort.returned);
        let eligible = |cohort: &CohortRow| numbered(&cohort.label, "after", 0, &cohort.eligible);
        let total = &self.total;
        let total_returns = [
            numbered("returned", "after", 0, &total.returned),
            numbered("eligible", "after", 0, &total.eligible),
        ];
        let summary = sums(total)
            .into_iter()
            .skip(1)
            .chain(row!(; self: unidentified));
        vec![
            table("cohorts", self.cohorts.iter().map(sums)),
            table("cohorts_returned", self.cohorts.iter().map(returned)),
            table("breakdown", self.breakdown.iter().map(sums)),
            table("breakdown_returned", self.breakdown.iter().map(returned)),
            table("breakdown_eligible", self.breakdown.iter().map(eligible)),
            table("total", total_returns),
            table("summary", [summary.collect()]),
        ]
    }
}

impl Tabular for AttributionResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let rows = self.rows.iter().map(|row| {
            row!(
                label = row.label,
                first_touch = row.first_touch.conversions,
                last_touch = row.last_touch.conversions,
                last_non_direct = row.last_non_direct.conversions,
                linear = row.linear.conversions,
                first_touch_revenue = row.first_touch.revenue,
                last_touch_revenue = row.last_touch.revenue,
                last_non_direct_revenue = row.last_non_direct.revenue,
                linear_revenue = row.linear.revenue
            )
        });
        let total = &self.total;
        let summary = row!(conversions = total.conversions, revenue = total.revenue; self: multi_touch_conversions);
        vec![table("credits", rows), table("summary", [summary])]
    }
}

impl Tabular for ChangesResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let with_figures = |mut cells: NamedCells, figures: &ChangeFigures| {
            let (value, visitors) = (&figures.value, &figures.visitors);
            cells.extend(row!(; value: before, after));
            cells.extend(row!(
                visitors_before = visitors.before,
                visitors_after = visitors.after
            ));
            if let Some(purchases) = &figures.purchases {
                cells.extend(row!(
                    purchases_before = purchases.before,
                    purchases_after = purchases.after
                ));
            }
            cells
        };
        let summary = row!(explanation = self.summary; self: metric, currency, is_significant, volume_effect, rate_effect);
        let causes = self
            .causes
            .iter()
            .map(|cause| with_figures(row!(; cause: label, kind, effect, share), &cause.figures));
        vec![
            table("summary", [with_figures(summary, &self.total)]),
            table("causes", causes),
        ]
    }
}

impl Tabular for SegmentsResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let with_metrics = |mut cells: NamedCells, values: &[Option<MetricCell>]| {
            let values = values.iter().map(|value| json!(value));
            cells.extend(self.metrics.iter().cloned().zip(values));
            cells
        };
        let (mut segments, mut trend) = (Vec::new(), Vec::new());
        for segment in &self.segments {
            segments.push(with_metrics(row!(; segment: label), &segment.metrics));
            for bucket in &segment.trend {
                trend.push(with_metrics(
                    row!(label = segment.label, time = bucket.label),
                    &bucket.metrics,
                ));
            }
        }
        vec![table("segments", segments), table("trend", trend)]
    }
}

impl Tabular for ExperimentResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let (mut variants, mut differences) = (Vec::new(), Vec::new());
        for variant in &self.variants {
            let rate = &variant.rate;
            let counts = row!(; variant: label, visitors, conversions, revenue);
            variants.push([counts, row!(rate = rate.value; rate: low, high)].concat());
            if let Some(difference) = &variant.difference {
                differences.push(row!(label = variant.label, difference = difference.value,
                    low = difference.low, high = difference.high; variant: is_significant));
            }
        }
        vec![
            table("variants", variants),
            table("differences", differences),
            table("summary", [row!(; self: mixed_visitors)]),
        ]
    }
}

impl Tabular for VisitsResult {
    fn tables(&self) -> Vec<AnalysisTable> {
        let (mut visits, mut events) = (Vec::new(), Vec::new());
        for (number, visit) in (1_u32..).zip(&self.visits) {
            let mut cells = row!(visit = number;
                visit: person, visitor, start, duration_seconds, source_rule, channel_rule, more_events);
            cells.extend(
                visit
                    .dimensions
                    .iter()
                    .map(|(name, value)| (name.clone(), json!(value))),
            );
            visits.push(cells);
            for event in &visit.events {
                let props = (!event.props.is_empty()).then(|| json!(event.props).to_string());
                let items = (!event.items.is_empty()).then(|| json!(event.items).to_string());
                let fields = row!(visit = number; event: time, name, page, status, order_id, revenue, search_term);
                events.push([fields, row!(props = props, items = items)].concat());
            }
        }
        let left_out = self
            .left_out
            .iter()
            .map(|part| row!(; part: reason, count, is_events, explanation));
        vec![
            table("visits", visits),
            table("events", events),
            table("left_out", left_out),
            table(
                "summary",
                [row!(; self: total_visits, total_visitors, next)],
            ),
        ]
    }
}

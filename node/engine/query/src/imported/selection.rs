//! Selects and groups the imported rows that a query counts.

use ringtail_analytics::{
    DailyTotals, Dimension, Goal, GoalTrigger, SiteView, TotalsAccuracy, TotalsColumn,
};
use ringtail_proto::Text;
use ringtail_scan::{Field, Filter};

use super::{
    ImportedSums, add_visitors,
    day::ImportedDay,
    metrics::{column_of, is_conversion_rate},
};
use crate::{count::RowValue, error::QueryError, plan::QueryPlan};

/// The tables that answer a query.
pub(super) struct TotalsSelection<'a> {
    plan: &'a QueryPlan,
    filter: Filter,
    /// The dimensions to read. In a query on goals, each has the selected goals that its values can meet.
    tables: Vec<(Dimension, Vec<&'a Goal>)>,
}

impl<'a> TotalsSelection<'a> {
    /// Returns `None` if no imported totals can answer the query, for example because it combines two dimensions.
    pub(super) fn new(plan: &'a QueryPlan, source: &'a SiteView) -> Option<Self> {
        let field = match plan.values.as_slice() {
            [] => plan.filters.event_fields().pop(),
            // Imports have tables only for dimensions that also have cells.
            [value] if value.dimension.is_some() => Some(value.field.clone()),
            _ => return None,
        };
        let field = field.unwrap_or(Field::Dimension(Dimension::Total));
        let filter = plan.filters.to_filter();
        if !filter.tests_only(&field) {
            return None;
        }
        // A negated filter also selects events that meet no goal, and the totals do not have their visitors.
        let selects_goals = plan.filters.is_empty() || !filter.matches_value("");
        let tables = match field {
            Field::Dimension(dimension) => vec![(dimension, Vec::new())],
            Field::Goal if selects_goals => goal_tables(&source.settings().goals, &filter),
            _ => return None,
        };
        Some(Self {
            plan,
            filter,
            tables,
        })
    }

    /// Adds the selected rows of a day to a bucket.
    pub(super) fn add_day(
        &self,
        day: &ImportedDay<'_>,
        bucket: usize,
        sums: &mut ImportedSums,
    ) -> Result<(), QueryError> {
        let mut visitors = 0;
        for (dimension, goals) in &self.tables {
            let Some(mut totals) = day.totals(*dimension)? else {
                sums.coverage.lacks_dimension = true;
                continue;
            };
            if *dimension == Dimension::Page && !goals.is_empty() {
                count_views_as_events(&mut totals);
            }
            sums.rows_read += totals.rows.len();
            if self.check_columns(&totals, sums) {
                sums.coverage.days.insert(day.number);
                self.add_rows(&totals, goals, bucket, &mut visitors, sums);
            }
        }
        let has_shares = self.plan.metrics.iter().any(|metric| metric.is_share());
        if has_shares && sums.coverage.days.contains(&day.number) {
            self.add_denominators(day, bucket, visitors, sums)?;
        }
        Ok(())
    }

    /// Records the metrics that a table lacks. Returns false if it lacks all of them.
    fn check_columns(&self, totals: &DailyTotals, sums: &mut ImportedSums) -> bool {
        let mut has_any = false;
        for metric in &self.plan.metrics {
            // A day without activity has no columns.
            match column_of(*metric) {
                Some(column)
                    if totals.columns.is_empty() || totals.columns.contains_key(&column) =>
                {
                    has_any = true
                }
                _ => sums.coverage.missing_metrics.extend([*metric]),
            }
        }
        has_any
    }

    fn add_rows(
        &self,
        totals: &DailyTotals,
        goals: &[&Goal],
        bucket: usize,
        visitors: &mut u64,
        sums: &mut ImportedSums,
    ) {
        let mut selected = 0;
        for (value, row) in totals.rows.iter().filter(|(_, row)| !row.is_zero()) {
            let mut groups = self.groups_of(value.as_deref(), goals);
            if groups.is_empty() {
                sums.coverage.lacks_rare_values |= value.is_none();
                continue;
            }
            selected += 1;
            add_visitors(visitors, row);
            if self.plan.values.is_empty() {
                groups = vec![Vec::new()];
            }
            for values in groups {
                sums.rows.entry((bucket, values)).or_default().add(row);
            }
        }
        let joins_values = selected > 1 && (self.plan.values.is_empty() || !goals.is_empty());
        let is_summed =
            totals.columns.get(&TotalsColumn::Visitors) == Some(&TotalsAccuracy::Summed);
        sums.coverage.sums_visitors |= joins_values || is_summed;
    }

    /// Returns the dimension values of the result rows in which an imported value counts.
    fn groups_of(&self, value: Option<&str>, goals: &[&Goal]) -> Vec<Vec<RowValue>> {
        let group = |text: &str| vec![RowValue::Text(Text::from(text))];
        match (value, goals) {
            (None, []) if self.plan.filters.is_empty() => vec![vec![RowValue::Remainder]],
            (Some(value), []) if self.filter.matches_value(value) => vec![group(value)],
            (Some(value), goals) => {
                let met = goals.iter().filter(|goal| goal.matches_imported(value));
                met.map(|goal| group(&goal.id.to_string())).collect()
            }
            (None, _) => Vec::new(),
        }
    }

    fn add_denominators(
        &self,
        day: &ImportedDay<'_>,
        bucket: usize,
        mut selected: u64,
        sums: &mut ImportedSums,
    ) -> Result<(), QueryError> {
        let site = day.totals(Dimension::Total)?.unwrap_or_default();
        if site.columns.contains_key(&TotalsColumn::Visitors) {
            let site = site.total();
            add_visitors(sums.site_visitors.entry(bucket).or_default(), &site);
            if self.plan.filters.is_empty() {
                selected = site[TotalsColumn::Visitors].sum;
            }
        } else {
            let rates = self
                .plan
                .metrics
                .iter()
                .filter(|metric| is_conversion_rate(**metric));
            sums.coverage.missing_metrics.extend(rates);
        }
        sums.selected_visitors = sums.selected_visitors.saturating_add(selected);
        Ok(())
    }
}

fn goal_tables<'a>(goals: &'a [Goal], filter: &Filter) -> Vec<(Dimension, Vec<&'a Goal>)> {
    let selected = goals
        .iter()
        .filter(|goal| filter.matches_value(&goal.id.to_string()));
    let (events, pages): (Vec<_>, Vec<_>) =
        selected.partition(|goal| matches!(goal.condition(), GoalTrigger::EventName(_)));
    let mut tables = vec![(Dimension::EventName, events), (Dimension::Page, pages)];
    tables.retain(|(_, goals)| !goals.is_empty());
    tables
}

/// Replaces the events of pages with their views, which are the conversions of a page goal.
fn count_views_as_events(pages: &mut DailyTotals) {
    match pages.columns.get(&TotalsColumn::Pageviews).copied() {
        Some(accuracy) => pages.columns.insert(TotalsColumn::Events, accuracy),
        None => pages.columns.remove(&TotalsColumn::Events),
    };
    for row in pages.rows.values_mut() {
        row[TotalsColumn::Events] = row[TotalsColumn::Pageviews];
    }
}

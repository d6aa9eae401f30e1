//! Determines from a table's header which totals the table provides.

use std::collections::BTreeMap;

use ringtail_analytics::{Dimension, TotalsAccuracy, TotalsColumn};
use ringtail_table::{Row, column_key, preview};

use crate::{
    columns::{ColumnRole, ExportProduct, NumberColumn},
    numbers::{TallyFormula, formulas},
};

/// The columns of one table.
pub(crate) struct TableLayout {
    pub(crate) header: Row,
    pub(crate) roles: Vec<ColumnRole>,
    pub(crate) formulas: Vec<TallyFormula>,
    /// The dimensions by which the table is summed, each with the columns that are valid for it.
    pub(crate) outputs: BTreeMap<Dimension, BTreeMap<TotalsColumn, TotalsAccuracy>>,
}

impl TableLayout {
    pub(crate) fn new(product: ExportProduct, header: Row) -> Self {
        let roles = header
            .cells()
            .map(|name| product.role(&column_key(name)))
            .collect();
        let mut layout = Self {
            header,
            roles,
            formulas: Vec::new(),
            outputs: BTreeMap::new(),
        };
        let is_dashboard_export = layout.is_dashboard_export();
        let has_visits = layout
            .roles
            .contains(&ColumnRole::Number(NumberColumn::Visits));
        for role in &mut layout.roles {
            if is_dashboard_export && *role == ColumnRole::Number(NumberColumn::TotalDuration) {
                *role = ColumnRole::Number(NumberColumn::MeanDuration);
            }
            if !has_visits && matches!(role, ColumnRole::Number(number) if number.is_mean()) {
                *role = ColumnRole::Unknown;
            }
        }
        layout.formulas = formulas(&layout.roles);
        let outputs = layout
            .dimensions(product)
            .into_iter()
            .map(|dimension| (dimension, layout.columns_of(dimension)));
        layout.outputs = outputs.filter(|(_, columns)| !columns.is_empty()).collect();
        layout
    }

    /// Returns true for the export of Plausible's dashboard, which has means instead of sums.
    pub(crate) fn is_dashboard_export(&self) -> bool {
        let roles = self
            .header
            .cells()
            .map(|name| ExportProduct::Plausible.role(&column_key(name)));
        let roles: Vec<ColumnRole> = roles.collect();
        let has = |number| roles.contains(&ColumnRole::Number(number));
        has(NumberColumn::Visitors)
            && (has(NumberColumn::BouncePercent) || has(NumberColumn::ViewsPerVisit))
    }

    pub(crate) fn position(&self, role: ColumnRole) -> Option<usize> {
        self.roles.iter().position(|other| *other == role)
    }

    pub(crate) fn date_column(&self) -> Option<usize> {
        self.position(ColumnRole::Date)
            .or_else(|| self.position(ColumnRole::NthDay))
    }

    /// Returns the reason why the table cannot be imported.
    pub(crate) fn skip_reason(&self) -> Option<&'static str> {
        let repeats_metric = self.roles.iter().enumerate().any(|(position, role)| {
            let name = self.header.cell(position);
            matches!(role, ColumnRole::Number(_))
                && self
                    .header
                    .cells()
                    .take(position)
                    .any(|other| other == name)
        });
        if self.date_column().is_none() {
            Some("it has no column of days")
        } else if self.outputs.is_empty() {
            Some("its metrics or dimensions cannot be imported")
        } else {
            repeats_metric.then_some("it repeats a metric for several segments or periods")
        }
    }

    /// Returns the names of the columns that are not imported.
    pub(crate) fn ignored_columns(&self) -> Vec<String> {
        let columns = self.header.cells().zip(&self.roles);
        let ignored = columns.filter(|(name, role)| {
            !name.is_empty()
                && matches!(
                    role,
                    ColumnRole::Unknown | ColumnRole::VisitDetail | ColumnRole::EventDetail
                )
        });
        ignored.map(|(name, _)| preview(name)).collect()
    }

    /// Returns the positions and roles of the columns that distinguish the rows of one date.
    pub(crate) fn key_columns(&self) -> impl Iterator<Item = (usize, ColumnRole)> {
        use ColumnRole::{Date, NthDay, Number, Unknown};
        let roles = self.roles.iter().copied().enumerate();
        roles.filter(|(_, role)| !matches!(role, Date | NthDay | Number(_) | Unknown))
    }

    fn dimensions(&self, product: ExportProduct) -> Vec<Dimension> {
        let mut dimensions = Vec::new();
        for (_, role) in self.key_columns() {
            match role {
                ColumnRole::Value(dimension) => dimensions.push(dimension),
                ColumnRole::SourceAndMedium => {
                    dimensions.extend([Dimension::Source, Dimension::UtmMedium])
                }
                _ => {}
            }
        }
        if dimensions.contains(&Dimension::Source) && dimensions.contains(&Dimension::UtmMedium) {
            dimensions.push(Dimension::Channel);
        }
        // Plausible's breakdowns omit some visits, such as those without a location.
        if product == ExportProduct::Ga4 || self.key_columns().next().is_none() {
            dimensions.push(Dimension::Total);
        }
        dimensions
    }

    fn columns_of(&self, dimension: Dimension) -> BTreeMap<TotalsColumn, TotalsAccuracy> {
        use TotalsColumn::{Bounces, DurationMs, EngagedVisits, Events, Pageviews, VisitPageviews};
        let is_event_row = matches!(dimension, Dimension::Page | Dimension::EventName);
        // A page rarely has several hosts.
        let is_other = |role: &ColumnRole| {
            *role != ColumnRole::Value(dimension)
                && !(is_event_row && *role == ColumnRole::Value(Dimension::Hostname))
        };
        let others: Vec<ColumnRole> = self
            .key_columns()
            .map(|(_, role)| role)
            .filter(is_other)
            .collect();
        // A visit is in the row of each of its pages and events, so only those can be summed over such rows.
        let repeats_visits = others.iter().any(|role| match role {
            ColumnRole::Value(Dimension::Page | Dimension::EventName) => true,
            role => *role == ColumnRole::EventDetail && !is_event_row,
        });
        let formulas = self.formulas.iter().filter(|formula| match formula.column {
            Pageviews | Events => true,
            Bounces | DurationMs | VisitPageviews | EngagedVisits if is_event_row => false,
            _ => !repeats_visits,
        });
        let accuracy = |formula: &TallyFormula| {
            if others.is_empty() {
                formula.accuracy()
            } else {
                TotalsAccuracy::Summed
            }
        };
        formulas
            .map(|formula| (formula.column, accuracy(formula)))
            .collect()
    }
}

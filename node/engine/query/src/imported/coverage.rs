//! Describes which parts of a result come from imported totals, and what they could not answer.

use std::collections::BTreeSet;

use ringtail_api_model::{Metric, StatsMetadata};

use super::date_of;
use crate::plan::QueryPlan;

/// Added when the imported visitors are not exact.
const SUMMED_NOTE: &str =
    "imported visitors are summed over rows of the export, so a visitor may count more than once";

/// The use of imported totals in one span.
#[derive(Clone, Debug, Default)]
pub(crate) struct ImportCoverage {
    /// The days whose totals are counted.
    pub(super) days: BTreeSet<u32>,
    /// The metrics that the totals lack on some day.
    pub(super) missing_metrics: BTreeSet<Metric>,
    /// True if no totals can answer these filters and dimensions.
    pub(super) is_unsupported: bool,
    /// True if the exports of some day lack the query's dimension.
    pub(super) lacks_dimension: bool,
    /// True if the range or a bucket covers only a part of some day.
    pub(super) has_partial_days: bool,
    /// True if a filter or goal could not be applied to a remainder row.
    pub(super) lacks_rare_values: bool,
    /// True if a visitor may count several times on one day.
    pub(super) sums_visitors: bool,
}

impl ImportCoverage {
    /// Describes the main span and the comparison span together, in the metadata of a response.
    pub(crate) fn describe<'a>(
        plan: &QueryPlan,
        spans: impl Iterator<Item = &'a Self>,
        meta: &mut StatsMetadata,
    ) {
        let mut all = Self::default();
        spans.for_each(|span| all.merge(span));
        let metrics: Vec<String> = all
            .missing_metrics
            .iter()
            .copied()
            .map(String::from)
            .collect();
        let warning = all.warning(&metrics);
        let is_skipped = all.days.is_empty() && warning.is_some();
        let skip_reason = if all.has_partial_days && !all.lacks_dimension && metrics.is_empty() {
            "unsupported_interval"
        } else {
            "unsupported_query"
        };
        let days: Vec<u32> = all.days.iter().copied().collect();
        let runs = days.chunk_by(|day, next| day + 1 == *next);
        let runs = runs.filter_map(|run| Some([*run.first()?, *run.last()?]));
        meta.imports_included =
            !days.is_empty() || plan.include.imports == Some(true) && !is_skipped;
        meta.imported_dates = runs
            .map(|run| run.map(|day| date_of(day).to_string()))
            .collect();
        meta.imports_skip_reason = is_skipped.then(|| skip_reason.to_owned());
        meta.imports_warning = warning;
        meta.metrics_without_imports = metrics;
        if all.sums_visitors && plan.metrics.iter().any(|metric| metric.is_visitor_metric()) {
            meta.is_exact = false;
            meta.notes.push(SUMMED_NOTE.to_owned());
        }
    }

    fn merge(&mut self, other: &Self) {
        self.days.extend(&other.days);
        self.missing_metrics.extend(&other.missing_metrics);
        self.is_unsupported |= other.is_unsupported;
        self.lacks_dimension |= other.lacks_dimension;
        self.has_partial_days |= other.has_partial_days;
        self.lacks_rare_values |= other.lacks_rare_values;
        self.sums_visitors |= other.sums_visitors;
    }

    fn warning(&self, metrics: &[String]) -> Option<String> {
        let missing_metrics = format!(
            "The imported totals lack {} for some or all days.",
            metrics.join(", ")
        );
        let sentences = [
            (
                self.is_unsupported,
                "Imported totals are left out, because they cannot answer these filters and dimensions.",
            ),
            (
                self.lacks_dimension,
                "Imported days are left out if their export has no table for this report.",
            ),
            (
                self.has_partial_days,
                "Imported totals cover whole days, so they are left out of hours and partial days.",
            ),
            (
                self.lacks_rare_values,
                "Filters and goals do not match the rare imported values that are summed as (other).",
            ),
            (!metrics.is_empty(), &missing_metrics),
        ];
        let sentences: Vec<&str> = sentences
            .into_iter()
            .filter_map(|(applies, text)| applies.then_some(text))
            .collect();
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }
}

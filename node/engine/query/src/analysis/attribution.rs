//! Attribution.

use ringtail_analytics::DAY_MS;
use ringtail_api_model::{
    AttributionCredit, AttributionModel, AttributionOptions, AttributionResult, AttributionRow,
};
use ringtail_scan::{AttributionCounts, AttributionQuery, CONVERSION_PARTS, Credit, TouchModel};

use super::{
    context::AnalysisContext,
    request::{bounded, row_limit},
    runner::Needs,
};
use crate::{QueryError, error::invalid, period::TimeRange};

impl AnalysisContext<'_> {
    pub(super) fn attribution(
        &self,
        options: &AttributionOptions,
        range: &TimeRange,
    ) -> Result<AttributionResult, QueryError> {
        let limit = row_limit(options.limit)?;
        let mut counts = self.count_attribution(options, range, None)?;
        counts
            .groups
            .sort_unstable_by(|(one, [.., one_linear]), (other, [.., other_linear])| {
                conversions(other_linear)
                    .total_cmp(&conversions(one_linear))
                    .then(one.cmp(other))
            });
        let credit = |credit: Credit| AttributionCredit {
            conversions: conversions(&credit),
            revenue: self.money(&credit.revenue, 1),
        };
        let rows = counts
            .groups
            .into_iter()
            .take(limit)
            .map(|(label, credits)| {
                let [first_touch, last_touch, last_non_direct, linear] = credits.map(credit);
                AttributionRow {
                    label,
                    first_touch,
                    last_touch,
                    last_non_direct,
                    linear,
                }
            });
        Ok(AttributionResult {
            rows: rows.collect(),
            total: credit(counts.total),
            multi_touch_conversions: counts.multi_touch,
        })
    }

    pub(super) fn count_attribution(
        &self,
        options: &AttributionOptions,
        range: &TimeRange,
        cell: Option<(AttributionModel, &str)>,
    ) -> Result<AttributionCounts, QueryError> {
        let dimension = options.dimension.as_deref().unwrap_or("visit:source");
        let query = AttributionQuery {
            period: range.millis(),
            conversion: self.conversion(options.conversion.as_ref())?,
            lookback_ms: bounded(
                "lookback_days",
                options.lookback_days.unwrap_or(30),
                1..=AttributionQuery::LOOKBACK_DAYS_MAX,
            )? as i64
                * DAY_MS,
            grouping: self.grouping(dimension)?,
            cell: cell.map(|(model, label)| (touch_model(model), label.to_owned())),
        };
        if query.grouping.field.is_event_field() {
            return invalid(format!(
                "dimension {dimension:?} must be a dimension of visits, such as visit:source"
            ));
        }
        let needs = Needs {
            lookback_ms: query.lookback_ms,
            filters: std::slice::from_ref(&query.conversion),
            grouping: Some(&query.grouping),
            ..Needs::period(range)
        };
        self.run(&needs, |analyzer| analyzer.attribution(&query))
    }
}

/// Returns the conversions, rounded to six decimals.
fn conversions(credit: &Credit) -> f64 {
    (credit.parts as f64 / CONVERSION_PARTS as f64 * 1e6).round() / 1e6
}

const fn touch_model(model: AttributionModel) -> TouchModel {
    match model {
        AttributionModel::FirstTouch => TouchModel::First,
        AttributionModel::LastTouch => TouchModel::Last,
        AttributionModel::LastNonDirect => TouchModel::LastNonDirect,
        AttributionModel::Linear => TouchModel::Linear,
    }
}

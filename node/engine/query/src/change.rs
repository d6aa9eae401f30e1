//! The change of a metric between two ranges.

use ringtail_api_model::{Aggregation, Metric};

use crate::{metric::Rounding, metric_value::MetricValue};

/// Returns the change of a metric: percentage points for rates, otherwise whole percent of the magnitude of the earlier
/// value. Returns `None` if the values cannot be compared, or if only the earlier one is zero.
pub(crate) fn change(
    metric: Metric,
    before: &MetricValue,
    after: &MetricValue,
    rounding: Rounding,
) -> Option<f64> {
    if let ([before], [after]) = (before.money(), after.money())
        && before.amount.currency != after.amount.currency
    {
        return None;
    }
    let is_sum_of_money = metric.is_money() && metric.aggregation() == Aggregation::Sum;
    let number = |value: &MetricValue| {
        if is_sum_of_money && value.money().is_empty() {
            Some(0.0)
        } else {
            value.number()
        }
    };
    let (before, after) = (number(before)?, number(after)?);
    let change = if metric.is_rate() {
        rounding.apply(after - before)
    } else if before != 0.0 {
        ((after - before) / before.abs() * 100.0).round()
    } else if after == 0.0 {
        0.0
    } else {
        return None;
    };
    // Adding zero turns a negative zero into a positive one.
    Some(change + 0.0)
}

//! The change of a metric between two ranges.

use crate::metric::{Metric, MetricValue, Rounding};

/// Returns the change of a metric: percentage points for rates, otherwise whole percent of the magnitude of the earlier
/// value. The result is absent if the values cannot be compared, or if only the earlier one is zero.
pub(crate) fn change(
    metric: Metric,
    before: &MetricValue,
    after: &MetricValue,
    rounding: Rounding,
) -> MetricValue {
    if let ([before], [after]) = (before.money(), after.money())
        && before.currency != after.currency
    {
        return MetricValue::Absent;
    }
    let number = |value: &MetricValue| match metric {
        Metric::TotalRevenue if value.money().is_empty() => Some(0.0),
        Metric::Sales(metric) if metric.is_sum_of_money() && value.money().is_empty() => Some(0.0),
        _ => value.number(),
    };
    let (Some(before), Some(after)) = (number(before), number(after)) else {
        return MetricValue::Absent;
    };
    let change = if metric.is_rate() {
        rounding.apply(after - before)
    } else if before != 0.0 {
        ((after - before) / before.abs() * 100.0).round()
    } else if after == 0.0 {
        0.0
    } else {
        return MetricValue::Absent;
    };
    // Adding zero turns a negative zero into a positive one.
    MetricValue::Float(change + 0.0)
}

//! The order of a report's rows.

use std::cmp::Ordering;

use crate::{
    dimensions::ReportDimension,
    error::{DataApiError, check_count, invalid},
    metrics::ReportMetric,
    wire::{
        OrderBy,
        order_by::{OneOrderBy, dimension_order_by::OrderType},
    },
};

/// One key for each dimension and metric that a report can have.
const KEYS_MAX: usize = 20;

/// A row with its values in the order of the plan's dimensions and metrics.
pub(crate) struct ReportRow {
    pub(crate) labels: Vec<String>,
    pub(crate) values: Vec<f64>,
}

/// The sort keys, most significant first, each with `true` for descending order.
pub(crate) struct RowOrder(Vec<(SortKey, bool)>);

/// The position of the metric or dimension to compare.
#[derive(Clone, Copy)]
enum SortKey {
    Metric(usize),
    Dimension(usize, OrderType),
}

impl RowOrder {
    /// Parses the sort keys. The default is the first metric, descending.
    pub(crate) fn parse(
        order_bys: &[OrderBy],
        dimensions: &[ReportDimension],
        metrics: &[ReportMetric],
    ) -> Result<Self, DataApiError> {
        check_count("orderBys", order_bys.len(), KEYS_MAX)?;
        if order_bys.is_empty() {
            return Ok(Self(vec![(SortKey::Metric(0), true)]));
        }
        let mut keys = Vec::new();
        for order_by in order_bys {
            let (kind, name, key) = match &order_by.one_order_by {
                Some(OneOrderBy::Metric(by)) => {
                    let position = metrics
                        .iter()
                        .position(|metric| metric.name == by.metric_name);
                    ("metric", &by.metric_name, position.map(SortKey::Metric))
                }
                Some(OneOrderBy::Dimension(by)) => {
                    let Ok(order_type) = OrderType::try_from(by.order_type) else {
                        return invalid(format!("orderType {} is unknown", by.order_type));
                    };
                    let position = dimensions
                        .iter()
                        .position(|dimension| dimension.name == by.dimension_name);
                    let key = position.map(|position| SortKey::Dimension(position, order_type));
                    ("dimension", &by.dimension_name, key)
                }
                Some(OneOrderBy::Pivot(_)) | None => {
                    return invalid("each of orderBys needs a metric or a dimension");
                }
            };
            let Some(key) = key else {
                return invalid(format!(
                    "orderBys names {name:?}, which is not a {kind} of the request"
                ));
            };
            keys.push((key, order_by.desc));
        }
        Ok(Self(keys))
    }

    /// Sorts rows. Ties are ordered by their labels, so that pages do not overlap.
    pub(crate) fn sort(&self, rows: &mut [ReportRow]) {
        rows.sort_unstable_by(|left, right| {
            let mut orderings = self.0.iter().map(|(key, is_descending)| {
                if *is_descending {
                    key.compare(right, left)
                } else {
                    key.compare(left, right)
                }
            });
            let ordering = orderings.find(|ordering| ordering.is_ne());
            ordering.unwrap_or_else(|| left.labels.cmp(&right.labels))
        });
    }
}

impl SortKey {
    fn compare(self, left: &ReportRow, right: &ReportRow) -> Ordering {
        match self {
            Self::Metric(position) => {
                let value = |row: &ReportRow| row.values.get(position).copied().unwrap_or(0.0);
                value(left).total_cmp(&value(right))
            }
            Self::Dimension(position, order_type) => {
                let [left, right] =
                    [left, right].map(|row| row.labels.get(position).map_or("", String::as_str));
                match order_type {
                    OrderType::Unspecified | OrderType::Alphanumeric => left.cmp(right),
                    OrderType::CaseInsensitiveAlphanumeric => {
                        let lower = |text| str::chars(text).flat_map(char::to_lowercase);
                        lower(left).cmp(lower(right))
                    }
                    OrderType::Numeric => number(left).total_cmp(&number(right)),
                }
            }
        }
    }
}

/// Parses a label. Labels that are not numbers sort below all numbers.
fn number(label: &str) -> f64 {
    let number = label.parse().ok().filter(|number: &f64| number.is_finite());
    number.unwrap_or(f64::NEG_INFINITY)
}

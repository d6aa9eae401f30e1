//! The sales metrics in `report` and in the `metrics` table.

use std::collections::HashMap;

use datafusion::arrow::datatypes::Field;
use ringtail_api_model::{DateRangeSpec, Metric, StatsResponse, StatsRow};
use ringtail_proto::Feature;

use super::Report;
use crate::{
    error::Result,
    tables::{TableReader, revenue::RevenueColumn},
};

/// The sales metrics of the `metrics` table. Refunds are absent, because a day with only refunds has no row.
pub(super) const DAILY_METRICS: [Metric; 3] =
    [Metric::Orders, Metric::ItemQuantity, Metric::GrossRevenue];
/// The columns of an amount of sales, with the suffixes of their names.
const MONEY_COLUMNS: [(&str, RevenueColumn); 3] = [
    ("", RevenueColumn::Amount),
    ("_currency", RevenueColumn::Currency),
    ("_by_currency", RevenueColumn::ByCurrency),
];

const fn is_sales_amount(metric: Metric) -> bool {
    metric.is_money() && metric.is_sales_metric()
}

/// Returns the columns of a metric, or `None` if it is not an amount of sales.
pub(super) fn money_fields(metric: Metric) -> Option<[Field; 3]> {
    let field = |(suffix, part): (&str, RevenueColumn)| {
        Field::new(format!("{metric}{suffix}"), part.data_type(), true)
    };
    is_sales_amount(metric).then(|| MONEY_COLUMNS.map(field))
}

/// Returns the part of a metric that a column shows, if it is one of the metric's [`money_fields`].
pub(super) fn money_part(metric: Metric, column: &str) -> Option<RevenueColumn> {
    let suffix = column
        .strip_prefix(metric.name())
        .filter(|_| is_sales_amount(metric))?;
    MONEY_COLUMNS
        .into_iter()
        .find_map(|(known, part)| (known == suffix).then_some(part))
}

impl Report {
    /// Appends the daily sales to the rows of a page. They need a query of their own, because expired days and older
    /// nodes reject them. Rows without them have NULL.
    pub(super) async fn add_daily_sales(
        &self,
        reader: &TableReader,
        page: &mut StatsResponse,
    ) -> Result<()> {
        if self.daily_sales.is_empty() || !reader.scanner.ring.metadata.has_feature(Feature::Extras)
        {
            return Ok(());
        }
        let Some(days) = retained_days(&page.results, page.meta.expired_before.as_deref()) else {
            return Ok(());
        };
        let report = Self {
            range: match page.meta.expired_before {
                Some(_) => DateRangeSpec::between(days),
                None => self.range.clone(),
            },
            // With `events`, a day without orders has a row too.
            metrics: [&self.daily_sales[..], &[Metric::Events]].concat(),
            ..self.clone()
        };
        let rows = report.page(reader, 0).await?.results.into_iter();
        let mut sales: HashMap<_, _> = rows.map(|row| (row.dimensions, row.metrics)).collect();
        for row in &mut page.results {
            row.metrics
                .extend(sales.remove(&row.dimensions).unwrap_or_default());
        }
        Ok(())
    }
}

/// Returns the first and the last day of the rows that has not expired. `expired_before` is a local time in RFC 3339.
fn retained_days<'a>(rows: &'a [StatsRow], expired_before: Option<&str>) -> Option<[&'a str; 2]> {
    let is_retained = |day: &&str| {
        let midnight = format!("{day}T00:00:00");
        expired_before.and_then(|time| time.get(..midnight.len())) <= Some(&midnight)
    };
    let days = rows
        .iter()
        .filter_map(|row| Some(row.dimensions.first()?.as_str()));
    let mut days = days.filter(is_retained);
    let first = days.next()?;
    Some([first, days.next_back().unwrap_or(first)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_with_an_expired_hour_are_not_retained() {
        let days @ [first, second, third] = ["2026-03-01", "2026-03-02", "2026-03-05"];
        let rows = days.map(|day| StatsRow {
            dimensions: vec![day.to_owned()],
            metrics: Vec::new(),
            comparison: None,
        });
        for (expired_before, expected) in [
            (None, Some([first, third])),
            (Some("2026-03-02T00:00:00-05:00"), Some([second, third])),
            (Some("2026-03-02T01:00:00+01:00"), Some([third, third])),
            (Some("2026-03-06T00:00:00+00:00"), None),
        ] {
            assert_eq!(retained_days(&rows, expired_before), expected);
        }
    }
}

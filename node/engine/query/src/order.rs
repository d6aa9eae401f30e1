//! Sorts rows by the requested keys and then by dimension values, so that the order of ties is deterministic.

use std::{cmp::Ordering, collections::BTreeMap};

use crate::{
    count::{CountedRow, Labeler, RowValue},
    metric_value::{MetricValue, MoneyValue},
    plan::{OrderBy, OrderKey},
};

/// Returns the first `count` rows in order. The remainder row always comes last within its time bucket.
pub(crate) fn first_rows<'a>(
    rows: &'a [CountedRow],
    keys: &[OrderKey],
    labeler: &Labeler<'_>,
    count: usize,
) -> Vec<&'a CountedRow> {
    let order = RowOrder {
        keys,
        labeler,
        currencies: currencies(rows),
    };
    let compare = |left: &&CountedRow, right: &&CountedRow| order.compare(left, right);
    let mut first = Vec::from_iter(rows);
    if count < first.len() {
        first.select_nth_unstable_by(count, compare);
        first.truncate(count);
    }
    first.sort_unstable_by(compare);
    first
}

/// The requested sort order.
struct RowOrder<'a> {
    keys: &'a [OrderKey],
    labeler: &'a Labeler<'a>,
    /// The currencies of the rows, main currency first. Money is compared in this order.
    currencies: Vec<String>,
}

/// Returns the currencies ordered by number of sales and then by total amount, both descending.
fn currencies(rows: &[CountedRow]) -> Vec<String> {
    let mut totals: BTreeMap<&str, (u64, f64)> = BTreeMap::new();
    let metrics = rows.iter().flat_map(|row| &row.metrics);
    for money in metrics.flat_map(MetricValue::money) {
        let (sales, sum) = totals.entry(&money.amount.currency).or_default();
        *sales += money.sales;
        *sum += money.amount.value;
    }
    let mut totals: Vec<(&str, (u64, f64))> = totals.into_iter().collect();
    totals.sort_by(|(_, left), (_, right)| {
        let by_sales = right.0.cmp(&left.0);
        by_sales.then_with(|| right.1.total_cmp(&left.1))
    });
    let names = totals.into_iter().map(|(currency, _)| currency.to_owned());
    names.collect()
}

impl RowOrder<'_> {
    fn compare(&self, left: &CountedRow, right: &CountedRow) -> Ordering {
        let is_time_key = |key: &&OrderKey| key.by == OrderBy::Time;
        let leading_time_keys = self.keys.iter().take_while(is_time_key).count();
        let (times, others) = self.keys.split_at(leading_time_keys);
        self.by_keys(left, right, times)
            .then_with(|| is_remainder(left).cmp(&is_remainder(right)))
            .then_with(|| self.by_keys(left, right, others))
            .then_with(|| left.bucket.cmp(&right.bucket))
            .then_with(|| self.labeler.labels(left).cmp(self.labeler.labels(right)))
            .then_with(|| left.values.cmp(&right.values))
    }

    fn by_keys(&self, left: &CountedRow, right: &CountedRow, keys: &[OrderKey]) -> Ordering {
        for key in keys {
            let ordering = match key.by {
                OrderBy::Time => left.bucket.cmp(&right.bucket),
                OrderBy::Value(position) => self.by_value(left, right, position),
                OrderBy::Number(position) => self.by_number(left, right, position),
                OrderBy::Metric(position) => self.by_metric(left, right, position),
            };
            let directed = if key.is_descending {
                ordering.reverse()
            } else {
                ordering
            };
            if directed != Ordering::Equal {
                return directed;
            }
        }
        Ordering::Equal
    }

    /// Compares by a metric. Rows without a number sort below all others.
    fn by_metric(&self, left: &CountedRow, right: &CountedRow, position: usize) -> Ordering {
        let (left, right) = (left.metrics.get(position), right.metrics.get(position));
        if let (Some(MetricValue::Money(left)), Some(MetricValue::Money(right))) = (left, right) {
            return self.by_money(left, right);
        }
        let number = |value: Option<&MetricValue>| {
            value
                .and_then(MetricValue::number)
                .unwrap_or(f64::NEG_INFINITY)
        };
        number(left).total_cmp(&number(right))
    }

    /// Compares amounts of money. Rows without money sort below refunds.
    fn by_money(&self, left: &[MoneyValue], right: &[MoneyValue]) -> Ordering {
        let amount = |money: &[MoneyValue], currency: &str| {
            let mut money = money.iter();
            money
                .find(|money| money.amount.currency == currency)
                .map_or(0.0, |money| money.amount.value)
        };
        let has_money = (!left.is_empty()).cmp(&!right.is_empty());
        self.currencies
            .iter()
            .fold(has_money, |ordering, currency| {
                ordering.then_with(|| amount(left, currency).total_cmp(&amount(right, currency)))
            })
    }

    /// Compares by label, and by raw value if the labels are equal.
    fn by_value(&self, left: &CountedRow, right: &CountedRow, position: usize) -> Ordering {
        let label = |row| self.labeler.labels(row).nth(position);
        label(left)
            .cmp(&label(right))
            .then_with(|| left.values.get(position).cmp(&right.values.get(position)))
    }

    /// Compares labels as numbers. Other labels come last.
    fn by_number(&self, left: &CountedRow, right: &CountedRow, position: usize) -> Ordering {
        let number = |row| self.labeler.labels(row).nth(position)?.parse::<u64>().ok();
        number(left)
            .unwrap_or(u64::MAX)
            .cmp(&number(right).unwrap_or(u64::MAX))
    }
}

fn is_remainder(row: &CountedRow) -> bool {
    row.values.contains(&RowValue::Remainder)
}

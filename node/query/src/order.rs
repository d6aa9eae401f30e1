//! The order of rows: what was asked for, then the dimensions' values, so that equal rows never change places.

use std::{cmp::Ordering, collections::BTreeMap};

use crate::{
    count::{Row, RowValue},
    metric::MetricValue,
    money::MoneyValue,
    plan::{OrderBy, OrderKey},
};

/// Puts the first so many rows in order, and the others behind them in any. The visible remainder comes last among the rows
/// of its time, whatever is asked for.
pub(crate) fn sort_rows(rows: &mut [Row], keys: &[OrderKey], first: usize) {
    let currencies = currencies(rows);
    let order = Order { keys, currencies };
    let compare = |left: &Row, right: &Row| order.compare(left, right);
    let shown = match first < rows.len() {
        true => rows.select_nth_unstable_by(first, compare).0,
        false => rows,
    };
    shown.sort_unstable_by(compare);
}

/// What was asked for.
struct Order<'a> {
    keys: &'a [OrderKey],
    /// Those of the rows, the main one first: money is compared by it, then by the next.
    currencies: Vec<String>,
}

/// The one with the most sales first; among equals the one with the larger sum.
fn currencies(rows: &[Row]) -> Vec<String> {
    let mut totals: BTreeMap<&str, (u64, f64)> = BTreeMap::new();
    let metrics = rows.iter().flat_map(|row| &row.metrics);
    for money in metrics.flat_map(MetricValue::money) {
        let (sales, sum) = totals.entry(&money.currency).or_default();
        *sales += money.sales;
        *sum += money.value;
    }
    let mut totals: Vec<(&str, (u64, f64))> = totals.into_iter().collect();
    totals.sort_by(|(_, left), (_, right)| {
        let by_sales = right.0.cmp(&left.0);
        by_sales.then_with(|| right.1.total_cmp(&left.1))
    });
    let names = totals.into_iter().map(|(currency, _)| currency.to_owned());
    names.collect()
}

impl Order<'_> {
    fn compare(&self, left: &Row, right: &Row) -> Ordering {
        let is_of_time = |key: &&OrderKey| key.by == OrderBy::Time;
        let times_first = self.keys.iter().take_while(is_of_time).count();
        let (times, others) = self.keys.split_at(times_first);
        self.by_keys(left, right, times)
            .then_with(|| is_remainder(left).cmp(&is_remainder(right)))
            .then_with(|| self.by_keys(left, right, others))
            .then_with(|| left.bucket.cmp(&right.bucket))
            .then_with(|| (&left.labels, &left.values).cmp(&(&right.labels, &right.values)))
    }

    fn by_keys(&self, left: &Row, right: &Row, keys: &[OrderKey]) -> Ordering {
        for key in keys {
            let ordering = match key.by {
                OrderBy::Time => left.bucket.cmp(&right.bucket),
                OrderBy::Value(position) => by_value(left, right, position),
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

    /// Rows without a number are below all others.
    fn by_metric(&self, left: &Row, right: &Row, position: usize) -> Ordering {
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

    /// Rows without money are below refunds, too.
    fn by_money(&self, left: &[MoneyValue], right: &[MoneyValue]) -> Ordering {
        let amount = |money: &[MoneyValue], currency: &str| {
            let mut money = money.iter();
            money
                .find(|money| money.currency == currency)
                .map_or(0.0, |money| money.value)
        };
        let has_money = (!left.is_empty()).cmp(&!right.is_empty());
        self.currencies
            .iter()
            .fold(has_money, |ordering, currency| {
                ordering.then_with(|| amount(left, currency).total_cmp(&amount(right, currency)))
            })
    }
}

/// As values are shown; two that are shown alike differ by what they are.
fn by_value(left: &Row, right: &Row, position: usize) -> Ordering {
    let labels = left.labels.get(position).cmp(&right.labels.get(position));
    labels.then_with(|| left.values.get(position).cmp(&right.values.get(position)))
}

fn is_remainder(row: &Row) -> bool {
    row.values.contains(&RowValue::Remainder)
}

//! The metrics of orders and refunds. They are defined in `ops/docs/orders.md`.

use ringtail_analytics::{ReportingCurrency, Sale, SalesKind, SalesTotal, block::IdSet};
use ringtail_api_model::{Aggregation, Metric, MoneyCell};
use ringtail_proto::{CurrencyCode, EventItem};

use crate::metric_value::{MetricValue, MoneyValue};

/// The sums of one row.
#[derive(Default)]
pub(crate) struct SalesSums {
    orders: u64,
    /// The key of the buyer of each order, if the query counts them.
    pub(crate) buyers: Vec<u64>,
    gross: Amounts,
    refunds: Amounts,
    net: Amounts,
    item_quantity: u64,
    item_revenue: Amounts,
}

/// For each currency, a sum in millionths and the number of its terms.
#[derive(Default)]
struct Amounts(Vec<(CurrencyCode, (i128, u64))>);

impl Amounts {
    fn add(&mut self, amount: Option<(CurrencyCode, i128)>, terms: u64) {
        if let Some((currency, micros)) = amount {
            // The limit is far above any real amount, and keeps the sum and its formatting from overflowing.
            let micros = micros.clamp(-1 << 80, 1 << 80);
            if let Some((_, (sum, count))) = self.0.iter_mut().find(|(known, _)| *known == currency)
            {
                *sum += micros;
                *count += terms;
            } else {
                // Nearly every row has one currency.
                self.0.reserve_exact(1);
                self.0.push((currency, (micros, terms)));
            }
        }
    }
}

impl SalesSums {
    /// Adds an order with those of its items that belong to the row, or a refund.
    pub(crate) fn add(
        &mut self,
        sale: &Sale,
        items: &mut dyn Iterator<Item = &EventItem>,
        currency: Option<&ReportingCurrency>,
    ) {
        self.add_sum(SalesKind::of(sale), 1, sale.reported_amount(currency));
        for item in items.filter(|_| !sale.is_refund) {
            self.add_sum(
                SalesKind::Items,
                item.quantity.into(),
                sale.reported_item_amount(item, currency),
            );
        }
    }

    pub(crate) fn add_expired(&mut self, total: &SalesTotal, currency: Option<&ReportingCurrency>) {
        self.add_sum(total.kind, total.count, total.reported_amount(currency));
    }

    fn add_sum(&mut self, kind: SalesKind, count: u64, amount: Option<(CurrencyCode, i128)>) {
        match kind {
            SalesKind::Orders => {
                self.orders += count;
                self.gross.add(amount, count);
                self.net.add(amount, count);
            }
            SalesKind::Refunds => {
                self.refunds.add(amount, count);
                self.net
                    .add(amount.map(|(currency, micros)| (currency, -micros)), count);
            }
            SalesKind::Items => {
                self.item_quantity += count;
                self.item_revenue.add(amount, 1);
            }
        }
    }

    /// Computes a metric, which is absent unless it is one of sales. An amount in the reporting currency comes first.
    pub(crate) fn value(&self, metric: Metric, reporting: Option<CurrencyCode>) -> MetricValue {
        let amounts = match metric {
            Metric::Orders => return MetricValue::Integer(self.orders),
            Metric::Buyers => {
                return MetricValue::Integer(
                    IdSet::from_iter(self.buyers.iter().copied()).len() as u64
                );
            }
            Metric::ItemQuantity => return MetricValue::Integer(self.item_quantity),
            Metric::AverageOrderValue | Metric::GrossRevenue => &self.gross,
            Metric::Refunds => &self.refunds,
            Metric::NetRevenue => &self.net,
            Metric::ItemRevenue => &self.item_revenue,
            _ => {
                assert!(!metric.is_sales_metric(), "{metric} is not computed");
                return MetricValue::Absent;
            }
        };
        let mut amounts = amounts.0.clone();
        amounts.sort_by_key(|(currency, _)| (Some(*currency) != reporting, *currency));
        let values = amounts.into_iter().map(|(currency, (micros, sales))| {
            let divisor = if metric.aggregation() == Aggregation::Mean {
                sales
            } else {
                1
            };
            MoneyValue {
                amount: MoneyCell::new(currency, micros, divisor),
                sales,
            }
        });
        MetricValue::Money(values.collect())
    }
}

/// Returns true if a metric is a sum over the items of orders.
pub(crate) const fn sums_items(metric: Metric) -> bool {
    matches!(metric, Metric::ItemQuantity | Metric::ItemRevenue)
}

/// Returns true if a metric depends on refunds.
pub(crate) const fn includes_refunds(metric: Metric) -> bool {
    matches!(metric, Metric::Refunds | Metric::NetRevenue)
}

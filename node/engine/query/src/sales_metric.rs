//! The metrics of orders and refunds. They are defined in `ops/docs/orders.md`.

use std::collections::BTreeMap;

use ringtail_analytics::{ReportingCurrency, Sale};
use ringtail_proto::{CurrencyCode, EventItem};

use crate::{metric::MetricValue, money::MoneyValue};

/// A metric that is computed from the ledger instead of from visits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum SalesMetric {
    Orders,
    AverageOrderValue,
    GrossRevenue,
    Refunds,
    NetRevenue,
    ItemQuantity,
    ItemRevenue,
}

/// The sums of one row.
#[derive(Default)]
pub(crate) struct SalesSums {
    orders: u64,
    gross: Amounts,
    refunds: Amounts,
    net: Amounts,
    item_quantity: u64,
    item_revenue: Amounts,
}

/// For each currency, a sum in millionths and the number of its terms.
#[derive(Default)]
struct Amounts(BTreeMap<CurrencyCode, (i128, u64)>);

impl Amounts {
    fn add(&mut self, amount: Option<(CurrencyCode, i128)>) {
        if let Some((currency, micros)) = amount {
            let (sum, count) = self.0.entry(currency).or_default();
            // The limit is far above any real amount, and keeps the sum and its formatting from overflowing.
            *sum += micros.clamp(-1 << 80, 1 << 80);
            *count += 1;
        }
    }
}

impl SalesSums {
    /// Adds an order with those of its items that belong to the row, or a refund.
    pub(crate) fn add(
        &mut self,
        sale: &Sale,
        items: &[&EventItem],
        currency: Option<&ReportingCurrency>,
    ) {
        let amount = sale.reported_amount(currency);
        if sale.is_refund {
            self.refunds.add(amount);
            self.net
                .add(amount.map(|(currency, micros)| (currency, -micros)));
            return;
        }
        self.orders += 1;
        self.gross.add(amount);
        self.net.add(amount);
        for item in items {
            self.item_quantity += u64::from(item.quantity);
            self.item_revenue
                .add(sale.reported_item_amount(item, currency));
        }
    }
}

impl SalesMetric {
    pub(crate) const ALL: [Self; 7] = [
        Self::Orders,
        Self::AverageOrderValue,
        Self::GrossRevenue,
        Self::Refunds,
        Self::NetRevenue,
        Self::ItemQuantity,
        Self::ItemRevenue,
    ];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Orders => "orders",
            Self::AverageOrderValue => "average_order_value",
            Self::GrossRevenue => "gross_revenue",
            Self::Refunds => "refunds",
            Self::NetRevenue => "net_revenue",
            Self::ItemQuantity => "item_quantity",
            Self::ItemRevenue => "item_revenue",
        }
    }

    /// Returns false for the amounts of whole orders, which cannot be divided among their items.
    pub(crate) const fn applies_to_items(self) -> bool {
        matches!(self, Self::Orders | Self::ItemQuantity | Self::ItemRevenue)
    }

    pub(crate) const fn includes_refunds(self) -> bool {
        matches!(self, Self::Refunds | Self::NetRevenue)
    }

    pub(crate) const fn is_sum_of_money(self) -> bool {
        matches!(
            self,
            Self::GrossRevenue | Self::Refunds | Self::NetRevenue | Self::ItemRevenue
        )
    }

    /// Computes the metric for one row. An amount in the reporting currency comes first.
    pub(crate) fn compute(self, sums: &SalesSums, reporting: Option<CurrencyCode>) -> MetricValue {
        let amounts = match self {
            Self::Orders => return MetricValue::Integer(sums.orders),
            Self::ItemQuantity => return MetricValue::Integer(sums.item_quantity),
            Self::AverageOrderValue | Self::GrossRevenue => &sums.gross,
            Self::Refunds => &sums.refunds,
            Self::NetRevenue => &sums.net,
            Self::ItemRevenue => &sums.item_revenue,
        };
        let mut amounts: Vec<_> = amounts.0.iter().collect();
        amounts.sort_by_key(|(currency, _)| Some(**currency) != reporting);
        let values = amounts.into_iter().map(|(currency, (micros, count))| {
            let divisor = if self.is_sum_of_money() { 1 } else { *count };
            MoneyValue::new(*currency, *micros, divisor).with_sales(*count)
        });
        MetricValue::Money(values.collect())
    }
}

//! Orders and refunds as reports read them, and their conversion to the reporting currency.

use std::sync::Arc;

use ringtail_proto::{
    CurrencyCode, EventItem, EventRate, ExchangeRate, RateTable, Revenue, UnixMillis, VisitorId,
};
use serde::{Deserialize, Serialize};

use crate::DAY_MS;

/// The denominator of an [`EventRate`].
const NANOS: u64 = 1_000_000_000;

/// An order, or one refund of an order. Rows store this type, so its fields and their order are a format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sale {
    /// The shop's id of the order.
    pub order_id: String,
    /// Whether this is a refund.
    pub is_refund: bool,
    /// The time of the refund, or of the order's earliest copy.
    pub time: UnixMillis,
    /// The event whose visit is credited with the order. A refund of an unknown order has none.
    pub origin: Option<SaleOrigin>,
    /// The buyer's user id, or an empty string.
    pub user_id: String,
    /// The amount that was paid or refunded. A refund's amount is not negative.
    pub amount: Option<Revenue>,
    /// The products that were bought or refunded.
    pub items: Vec<EventItem>,
    /// The currency of the items' prices.
    pub item_currency: Option<CurrencyCode>,
    /// The sender's rate for the currency of `amount`.
    pub(super) rate: Option<EventRate>,
    /// The time whose rate applies if the sender supplied none.
    pub(super) rate_time: UnixMillis,
}

/// The event that represents an order in a visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SaleOrigin {
    /// The time of the event.
    pub time: UnixMillis,
    /// The visitor of the event.
    pub visitor: VisitorId,
    /// Identifies the event among those of its visit. Its details hold this number in decimal.
    pub mark: u64,
}

/// The currency in which a site's sales are reported, with the rates for converting to it.
#[derive(Clone, Debug)]
pub struct ReportingCurrency {
    /// The ISO 4217 code.
    pub code: CurrencyCode,
    /// The operator's rates.
    pub rates: Arc<dyn RateTable>,
}

impl Sale {
    pub(super) fn currency(&self) -> Option<CurrencyCode> {
        self.amount.map(|amount| amount.currency)
    }

    /// Returns the amount in millionths of the reporting currency, or of its own currency if there is no rate.
    #[must_use]
    pub fn reported_amount(
        &self,
        target: Option<&ReportingCurrency>,
    ) -> Option<(CurrencyCode, i128)> {
        let amount = self.amount?;
        Some(self.convert((amount.currency, amount.amount_micros.into()), target))
    }

    /// Like [`Self::reported_amount`], for the price of all units of one of the items.
    #[must_use]
    pub fn reported_item_amount(
        &self,
        item: &EventItem,
        target: Option<&ReportingCurrency>,
    ) -> Option<(CurrencyCode, i128)> {
        let micros = i128::from(item.price_micros?) * i128::from(item.quantity);
        Some(self.convert((self.item_currency?, micros), target))
    }

    fn convert(
        &self,
        (currency, micros): (CurrencyCode, i128),
        target: Option<&ReportingCurrency>,
    ) -> (CurrencyCode, i128) {
        let target = target.filter(|target| target.code != currency);
        let converted = target
            .and_then(|target| Some((target.code, self.rate(currency, target)?.convert(micros)?)));
        converted.unwrap_or((currency, micros))
    }

    fn rate(&self, from: CurrencyCode, target: &ReportingCurrency) -> Option<ExchangeRate> {
        match &self.rate {
            Some(rate)
                if self.currency() == Some(from) && rate.currency == target.code.as_str() =>
            {
                Some(ExchangeRate {
                    target: rate.nanos,
                    source: NANOS,
                })
            }
            _ => target
                .rates
                .rate(from, target.code, self.rate_time.0.div_euclid(DAY_MS)),
        }
    }
}

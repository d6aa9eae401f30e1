//! Orders and refunds as reports read them, and their conversion to the reporting currency.

use std::{collections::BTreeMap, sync::Arc};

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
    pub(crate) rate: Option<EventRate>,
    /// The time whose rate applies if the sender supplied none.
    pub(super) rate_time: UnixMillis,
    /// In the [status](super::CopyStatus) of a copy without a key, the properties that take precedence over the copy's own.
    #[serde(skip)]
    pub keyed_properties: BTreeMap<String, String>,
    /// In the status of a copy, whether the sale is not an order. Such a sale is never stored in a row of sales.
    #[serde(skip)]
    pub(crate) is_plain: bool,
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

impl SaleOrigin {
    /// How long before an order its event can be. A server may report an order only when its payment arrives.
    pub const LEAD_MS_MAX: i64 = 7 * DAY_MS;
}

/// The currency in which a site's sales are reported, with the rates for converting to it.
#[derive(Clone, Debug)]
pub struct ReportingCurrency {
    /// The ISO 4217 code.
    pub code: CurrencyCode,
    /// The operator's rates.
    pub rates: Arc<dyn RateTable>,
}

impl ReportingCurrency {
    /// Converts millionths of a currency at the sender's rate, or else at that of a time. Without a rate, the amount
    /// stays in its currency.
    #[must_use]
    pub fn convert(
        &self,
        amount: (CurrencyCode, i128),
        sent_rate: Option<&EventRate>,
        time: UnixMillis,
    ) -> (CurrencyCode, i128) {
        let (currency, micros) = amount;
        let rate = match sent_rate {
            _ if currency == self.code => None,
            Some(rate) if rate.currency == self.code.as_str() => Some(exchange_rate(rate)),
            _ => self
                .rates
                .rate(currency, self.code, time.0.div_euclid(DAY_MS)),
        };
        rate.and_then(|rate| rate.convert(micros))
            .map_or(amount, |micros| (self.code, micros))
    }
}

pub(super) const fn exchange_rate(rate: &EventRate) -> ExchangeRate {
    ExchangeRate {
        target: rate.nanos,
        source: NANOS,
    }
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

    /// Returns the mark and the reported amount of an order that is not in the reporting currency.
    #[must_use]
    pub fn foreign_amount(
        &self,
        target: &ReportingCurrency,
    ) -> Option<(u64, (CurrencyCode, i128))> {
        let is_foreign = !self.is_refund && self.currency()? != target.code;
        Some((
            self.origin.filter(|_| is_foreign)?.mark,
            self.reported_amount(Some(target))?,
        ))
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
        amount: (CurrencyCode, i128),
        target: Option<&ReportingCurrency>,
    ) -> (CurrencyCode, i128) {
        target.map_or(amount, |target| {
            target.convert(amount, self.rate_for(amount.0), self.rate_time)
        })
    }

    pub(super) fn rate_for(&self, currency: CurrencyCode) -> Option<&EventRate> {
        self.rate
            .as_ref()
            .filter(|_| self.currency() == Some(currency))
    }
}

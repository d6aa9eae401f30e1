//! The refunds of an order, from single refunds and from the stated total of all of them.

use std::collections::BTreeMap;

use ringtail_proto::{DropReason, EventItem, Revenue, UnixMillis, Verdict};

use super::{Order, OrderEvent, Sale};

/// The maximum number of refunds of one order.
const REFUNDS_MAX: usize = 100;

impl Order {
    /// Adds a refund, unless its event id is known or the order has too many. Once an order has a trusted refund, all
    /// others are taken to be copies from a browser.
    pub(crate) fn add_refund(&mut self, id: &str, refund: OrderEvent) -> Verdict {
        if refund.is_trusted {
            self.refunds.retain(|known| known.is_trusted);
            if let Some(record) = &mut self.record {
                record.has_keyed_refund = true;
            }
        }
        if self.refunds.iter().any(|known| known.mark == refund.mark) {
            return Verdict::Duplicate;
        }
        if self.refunds.len() >= REFUNDS_MAX {
            return Verdict::Dropped(DropReason::TooLong);
        }
        id.clone_into(&mut self.id);
        self.received += 1;
        if self
            .refunds
            .iter()
            .all(|known| known.is_trusted == refund.is_trusted)
        {
            self.refunds.push(refund);
            self.refunds.sort_unstable();
        }
        Verdict::Accepted
    }

    /// Returns the refunds in the form that reports read, in the same order.
    pub(super) fn refund_sales(&self, refunds: &[OrderEvent], order: Option<&Sale>) -> Vec<Sale> {
        let mut remaining = order.and_then(|order| order.amount);
        let (mut sales, record) = (Vec::new(), self.record.as_ref());
        let margin_micros = match (record, remaining) {
            (Some(record), Some(paid)) if !refunds.is_empty() => {
                record.versions().refund_margin_micros(paid)
            }
            _ => 0,
        };
        // A refund in another currency, or with an unknown amount, cannot be subtracted.
        let mut is_rest_known = true;
        for refund in refunds {
            let mut amount = refunded_amount(refund, order, remaining.filter(|_| is_rest_known));
            if let Some((rest, amount)) = remaining.as_mut().zip(amount.as_mut())
                && rest.currency == amount.currency
            {
                let margin_micros = if refund.is_trusted { margin_micros } else { 0 };
                let micros_max = rest.amount_micros.saturating_add(margin_micros);
                amount.amount_micros = amount.amount_micros.min(micros_max).max(0);
                rest.amount_micros -= amount.amount_micros;
            } else {
                is_rest_known = false;
            }
            // The order's rate applies, so that a full refund cancels the order in the reporting currency too.
            let currency = amount.map(|amount| amount.currency);
            let order_rate = order.filter(|order| order.currency() == currency);
            let expired = record.and_then(|record| record.expired);
            let expired = expired.filter(|order| Some(order.currency) == currency);
            let placed = order_rate
                .map(|order| order.time.0)
                .or(expired.map(|order| order.placed_ms));
            sales.push(Sale {
                order_id: order.map_or(&self.id, |order| &order.order_id).clone(),
                is_refund: true,
                time: UnixMillis(refund.time_ms),
                origin: order.and_then(|order| order.origin),
                user_id: order
                    .map_or(&refund.user_id, |order| &order.user_id)
                    .clone(),
                amount,
                items: refund.items.clone(),
                item_currency: currency,
                rate: refund.rate.clone().or_else(|| order_rate?.rate.clone()),
                rate_time: UnixMillis(placed.unwrap_or(refund.time_ms)),
                keyed_properties: BTreeMap::new(),
                is_plain: false,
            });
        }
        sales
    }

    /// Returns a refund for each rise of the refunded total that the single refunds do not cover.
    /// `totals` starts with the newest, and the result with the oldest.
    pub(super) fn uncovered_refunds(
        &self,
        totals: impl Iterator<Item = (OrderEvent, i64)>,
        refunds: &[OrderEvent],
        order: &Sale,
    ) -> Vec<OrderEvent> {
        let singles = self.refund_sales(refunds, Some(order));
        // A refund in another currency is an unknown part of the total.
        if singles
            .iter()
            .any(|it| it.amount.is_some() && it.currency() != order.currency())
        {
            return Vec::new();
        }
        let (mut uncovered, mut limit) = (Vec::<OrderEvent>::new(), i64::MAX);
        for (mut total, until_ms) in totals {
            let Some(rest) = &mut total.amount else {
                continue;
            };
            let covered = singles
                .iter()
                .filter(|it| it.time.0 <= until_ms)
                .filter_map(|it| it.amount);
            limit = covered
                .fold(rest.amount_micros, |rest, it| {
                    rest.saturating_sub(it.amount_micros)
                })
                .clamp(0, limit);
            rest.amount_micros = limit;
            if let Some(newer) = uncovered.last_mut().and_then(|it| it.amount.as_mut()) {
                newer.amount_micros -= limit;
            }
            uncovered.push(total);
        }
        uncovered.retain(|it| it.amount.is_some_and(|amount| amount.amount_micros > 0));
        uncovered.reverse();
        uncovered
    }
}

/// Returns the amount of a refund: its own without the sign, or else the price of its items, or else the rest of the
/// order. Returns `None` if that is unknown.
fn refunded_amount(
    refund: &OrderEvent,
    order: Option<&Sale>,
    remaining: Option<Revenue>,
) -> Option<Revenue> {
    if let Some(amount) = refund.amount {
        let amount_micros = amount.amount_micros.saturating_abs();
        return Some(Revenue {
            amount_micros,
            ..amount
        });
    }
    if refund.items.is_empty() {
        return remaining;
    }
    let order = order?;
    let sum = refund.items.iter().try_fold(0_i64, |sum, item| {
        let price = item.price_micros.or_else(|| paid_price(item, order))?;
        sum.checked_add(price.checked_mul(item.quantity.into())?)
    })?;
    Some(Revenue {
        amount_micros: sum.checked_abs()?,
        currency: order.item_currency?,
    })
}

/// Returns the price of the order's item with the same id, or else the same name. The same variant is preferred.
fn paid_price(item: &EventItem, order: &Sale) -> Option<i64> {
    let same = order.items.iter().filter(|bought| {
        if item.id.is_empty() || bought.id.is_empty() {
            !item.name.is_empty() && bought.name == item.name
        } else {
            bought.id == item.id
        }
    });
    same.min_by_key(|bought| bought.variant != item.variant)?
        .price_micros
}

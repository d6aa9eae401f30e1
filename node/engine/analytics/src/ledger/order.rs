//! An order as merged from all events that carry its id.
//!
//! A browser and a server can both send an order, and each may repeat it. Every part of the order comes from the copy
//! that ranks first for that part, so the result does not depend on the order of arrival.

use ringtail_proto::{DropReason, EventItem, EventRate, Revenue, UnixMillis, Verdict, VisitorId};
use serde::{Deserialize, Serialize};

use super::{Sale, SaleOrigin};

/// The maximum number of refunds of one order.
const REFUNDS_MAX: usize = 100;

/// An order and its refunds. Either may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Order {
    id: String,
    /// The copies that rank first for some part, sorted by time.
    copies: Vec<OrderEvent>,
    /// The number of copies and refunds received. An erasure compares it with the number that it has replayed.
    received: u64,
    /// Sorted by time.
    refunds: Vec<OrderEvent>,
}

/// An event that places or refunds an order.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct OrderEvent {
    pub(crate) time_ms: i64,
    /// A hash of the event id and the order id, by which the event is found in its visit.
    pub(crate) mark: u64,
    pub(crate) visitor: u64,
    pub(crate) sender: SenderKind,
    pub(crate) is_trusted: bool,
    pub(crate) user_id: String,
    pub(crate) amount: Option<Revenue>,
    pub(crate) rate: Option<EventRate>,
    pub(crate) items: Vec<EventItem>,
}

/// How much a sender knows about the buyer's visit, from most to least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum SenderKind {
    /// The event has a browser's user agent, or came without a write key.
    Browser,
    /// A server named the visitor or the user.
    Server,
    /// A server named neither.
    Anonymous,
}

impl OrderEvent {
    pub(crate) const fn origin(&self) -> SaleOrigin {
        SaleOrigin {
            time: UnixMillis(self.time_ms),
            visitor: VisitorId(self.visitor),
            mark: self.mark,
        }
    }
}

impl Order {
    /// Returns the event that represents the order in a visit. All other copies count as repeats.
    fn origin(&self) -> Option<SaleOrigin> {
        self.best_for_visit().map(OrderEvent::origin)
    }

    fn best_for_visit(&self) -> Option<&OrderEvent> {
        self.copies.iter().min_by_key(|copy| copy.sender)
    }

    /// Returns the earliest copy that has a part, preferring trusted senders.
    fn best_with(&self, has_part: fn(&OrderEvent) -> bool) -> Option<&OrderEvent> {
        let copies = self.copies.iter().filter(|copy| has_part(copy));
        copies.min_by_key(|copy| !copy.is_trusted)
    }

    /// Returns the copies that supply the amount, the rate, the items and the user id.
    fn best_for_content(&self) -> [Option<&OrderEvent>; 4] {
        [
            self.best_with(|copy| copy.amount.is_some()),
            self.best_with(|copy| copy.rate.is_some()),
            self.best_with(|copy| !copy.items.is_empty()),
            self.best_with(|copy| !copy.user_id.is_empty()),
        ]
    }

    pub(crate) fn add_copy(&mut self, id: &str, copy: OrderEvent) {
        id.clone_into(&mut self.id);
        self.received += 1;
        self.copies.push(copy);
        self.copies.sort_unstable();
        let best = [self.copies.first(), self.best_for_visit()].into_iter();
        let mut best: Vec<_> = best.chain(self.best_for_content()).flatten().collect();
        best.sort_unstable();
        best.dedup();
        self.copies = best.into_iter().cloned().collect();
    }

    /// Adds a refund, unless its event id is known or the order has too many. Once an order has a trusted refund, all
    /// others are taken to be copies from a browser.
    pub(crate) fn add_refund(&mut self, id: &str, refund: OrderEvent) -> Verdict {
        if refund.is_trusted {
            self.refunds.retain(|known| known.is_trusted);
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

    /// Removes the refunds before a time, and the order if it was placed before that time.
    pub(super) fn remove_before(&mut self, time_ms: i64) {
        if self
            .copies
            .first()
            .is_some_and(|first| first.time_ms < time_ms)
        {
            // The refunds keep the amounts and rates that they took from the order.
            for (sale, refund) in self.sales().into_iter().zip(&mut self.refunds) {
                (refund.amount, refund.rate) = (sale.amount, sale.rate);
            }
            (self.copies, self.received) = (Vec::new(), 0);
        }
        self.refunds.retain(|refund| refund.time_ms >= time_ms);
        if self.copies.is_empty() && self.refunds.is_empty() {
            *self = Self::default();
        }
    }

    /// Returns the refunds and then the order, in the form that reports read.
    pub(super) fn sales(&self) -> Vec<Sale> {
        let order = self.placed();
        let mut remaining = order.as_ref().and_then(|order| order.amount);
        let mut sales = Vec::new();
        // A refund in another currency, or with an unknown amount, cannot be subtracted.
        let mut is_rest_known = true;
        for refund in &self.refunds {
            let mut amount =
                refunded_amount(refund, order.as_ref(), remaining.filter(|_| is_rest_known));
            if let Some((rest, amount)) = remaining.as_mut().zip(amount.as_mut())
                && rest.currency == amount.currency
            {
                amount.amount_micros = amount.amount_micros.min(rest.amount_micros).max(0);
                rest.amount_micros -= amount.amount_micros;
            } else {
                is_rest_known = false;
            }
            // The order's rate applies, so that a full refund cancels the order in the reporting currency too.
            let currency = amount.map(|amount| amount.currency);
            let order_rate = order.as_ref().filter(|order| order.currency() == currency);
            sales.push(Sale {
                order_id: self.id.clone(),
                is_refund: true,
                time: UnixMillis(refund.time_ms),
                origin: self.origin(),
                user_id: order
                    .as_ref()
                    .map_or(&refund.user_id, |order| &order.user_id)
                    .clone(),
                amount,
                items: refund.items.clone(),
                item_currency: currency,
                rate: refund.rate.clone().or_else(|| order_rate?.rate.clone()),
                rate_time: order_rate.map_or(UnixMillis(refund.time_ms), |order| order.time),
            });
        }
        sales.extend(order);
        sales
    }

    /// Returns the order without its refunds, or `None` if only refunds have arrived.
    pub(crate) fn placed(&self) -> Option<Sale> {
        let time = UnixMillis(self.copies.first()?.time_ms);
        let [priced, rated, itemized, identified] = self.best_for_content();
        let amount = priced.and_then(|copy| copy.amount);
        let currency = |amount: Option<Revenue>| amount.map(|amount| amount.currency);
        let rated = rated.filter(|copy| currency(copy.amount) == currency(amount));
        let item_amount = itemized.and_then(|copy| copy.amount).or(amount);
        Some(Sale {
            order_id: self.id.clone(),
            is_refund: false,
            time,
            origin: self.origin(),
            user_id: identified
                .map(|copy| copy.user_id.clone())
                .unwrap_or_default(),
            amount,
            items: itemized.map(|copy| copy.items.clone()).unwrap_or_default(),
            item_currency: currency(item_amount),
            rate: rated.and_then(|copy| copy.rate.clone()),
            rate_time: time,
        })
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

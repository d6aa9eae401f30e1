//! The refunds that remain on the kept days after retention has deleted their order.

use std::collections::BTreeSet;

use ringtail_proto::{CurrencyCode, RowReader};
use serde::{Deserialize, Serialize};

use super::{Order, OrderEvent, Statement, record::OrderRecord};
use crate::{
    StateError,
    ledger::{Ledger, key_of},
};

/// The facts about a deleted order that decide the exchange rate of its refunds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ExpiredOrder {
    pub(super) currency: CurrencyCode,
    pub(super) placed_ms: i64,
}

/// The refunds of an expired order, without its id and its buyer. They are part of the command that expires it, because
/// a rebuilt generation lacks the order from which they took their amounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeptRefunds {
    /// The key of the order's row.
    key: u64,
    order: Option<ExpiredOrder>,
    /// The refunds that have events of their own.
    singles: Vec<OrderEvent>,
    /// The refunds that follow from a stated total.
    from_totals: Vec<OrderEvent>,
    /// The marks of the refunds that do not count, such as those of a cancelled order.
    discarded: Vec<u64>,
}

/// Returns the id under which a rebuilt generation stores the refunds that an expired order stated as a total.
pub(crate) fn expired_id(key: u64) -> String {
    format!("expired-{key:x}")
}

impl Order {
    fn begins_before(&self, time_ms: i64) -> bool {
        self.first_ms().is_some_and(|first_ms| first_ms < time_ms)
    }

    /// Like [`Self::begins_before`], but false if the ledger has only updates of the order.
    pub(crate) fn is_placed_before(&self, time_ms: i64) -> bool {
        self.has_placement() && self.begins_before(time_ms)
    }

    /// Applies [`Statement::withdraw`] to the copies of the order.
    pub(crate) fn withdraw_copies(&mut self) {
        self.copies.clear();
        if let Some(record) = &mut self.record {
            record
                .statements
                .iter_mut()
                .filter(|it| it.placed_ms.is_some())
                .for_each(Statement::withdraw);
            record.statements.sort_unstable();
        }
    }

    /// Removes the refunds before a time, and the order if it was placed before that time.
    pub(crate) fn remove_before(&mut self, time_ms: i64) {
        if self.begins_before(time_ms) {
            let (sales, order) = (self.sales(), self.placed());
            self.refunds = self.counted_refunds(order.as_ref());
            // The refunds keep the amounts and rates that they took from the order.
            for (sale, refund) in sales.into_iter().zip(&mut self.refunds) {
                (refund.amount, refund.rate) = (sale.amount, sale.rate);
            }
            (self.copies, self.received) = (Vec::new(), 0);
            if let Some(record) = &mut self.record {
                record.statements.clear();
                let expired = order.and_then(|order| {
                    Some(ExpiredOrder {
                        currency: order.currency()?,
                        placed_ms: order.time.0,
                    })
                });
                record.expired = expired.or(record.expired);
            }
        }
        self.refunds.retain(|refund| refund.time_ms >= time_ms);
        if self.events().next().is_none() {
            *self = Self::default();
        }
    }

    /// Returns the refunds that remain if the order expires at a time.
    pub(crate) fn kept_refunds(&self, key: u64, time_ms: i64) -> Option<KeptRefunds> {
        if !self.is_placed_before(time_ms) {
            return None;
        }
        let mut rest = self.clone();
        rest.remove_before(time_ms);
        let anonymous = rest.refunds.into_iter().map(|refund| OrderEvent {
            visitor: 0,
            user_id: String::new(),
            items: Vec::new(),
            ..refund
        });
        let (singles, from_totals): (Vec<_>, Vec<_>) =
            anonymous.partition(|it| self.refunds.iter().any(|single| single.mark == it.mark));
        let later = self.refunds.iter().filter(|it| it.time_ms >= time_ms);
        let mut discarded = Vec::from_iter(later.map(|it| it.mark));
        let is_needed = !discarded.is_empty() || !from_totals.is_empty();
        discarded.retain(|mark| singles.iter().all(|it| it.mark != *mark));
        is_needed.then(|| KeptRefunds {
            key,
            order: rest.record.and_then(|record| record.expired),
            singles,
            from_totals,
            discarded,
        })
    }
}

impl Ledger {
    /// Restores the refunds of an order that expires at a time, unless the ledger has that order itself.
    pub(crate) fn restore_refunds(
        &mut self,
        kept: KeptRefunds,
        time_ms: i64,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let (key, known) = self.order_at(kept.key, rows)?;
        if known.is_placed_before(time_ms) {
            return Ok(());
        }
        if !known.refunds.is_empty() {
            self.change_order(key, rows, |order| {
                order
                    .refunds
                    .retain(|it| !kept.discarded.contains(&it.mark));
                for refund in &mut order.refunds {
                    if let Some(single) = kept.singles.iter().find(|it| it.mark == refund.mark) {
                        (refund.amount, refund.rate) = (single.amount, single.rate.clone());
                    }
                }
                if let Some(record) = &mut order.record {
                    record.expired = kept.order;
                }
                if order.events().next().is_none() {
                    *order = Order::default();
                }
            })?;
        }
        if kept.from_totals.is_empty() {
            return Ok(());
        }
        let id = expired_id(kept.key);
        self.change_order(key_of(id.as_bytes()), rows, |order| {
            *order = Order {
                record: Some(OrderRecord {
                    ids: BTreeSet::from([id.clone()]),
                    expired: kept.order,
                    ..OrderRecord::default()
                }),
                id: id.clone(),
                refunds: kept.from_totals,
                ..Order::default()
            };
        })
    }
}

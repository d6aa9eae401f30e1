//! The ids of orders. An order with several ids is stored under the least one, and the rows of the others refer to it.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_proto::{DropReason, RowReader, SiteRow, Verdict};

use super::{Ledger, Order, OrderInput, Statement, key_of, order::OrderOutcome};
use crate::{DAY_MS, StateError};

/// The maximum number of ids of one order, without their spellings with a prefix.
const IDS_MAX: usize = 16;
/// The prefixes that a shop adds to an order's number in some places only.
const PREFIXES: [&str; 3] = ["#", "gid://shopify/Order/", "gid://shopify/OrderIdentity/"];
/// A corrected time zone moves an order by less than this.
const SAME_ORDER_MS_MAX: u64 = 2 * DAY_MS as u64;

/// Returns the ids with and without their prefixes.
pub(crate) fn spellings<'a>(id: &'a str, other_ids: &'a [String]) -> impl Iterator<Item = &'a str> {
    let ids = std::iter::once(id).chain(other_ids.iter().map(String::as_str));
    let ids = ids.flat_map(|id| [Some(id), without_prefix(id)]);
    ids.flatten().filter(|id| !id.is_empty())
}

/// Returns the rest of an id that has exactly one prefix. Otherwise anyone could give an order any number of ids.
fn without_prefix(id: &str) -> Option<&str> {
    let has_prefix = |id: &str| PREFIXES.iter().any(|prefix| id.starts_with(prefix));
    let rest = PREFIXES.iter().find_map(|prefix| id.strip_prefix(prefix));
    rest.filter(|rest| !has_prefix(rest))
}

/// Returns the id of an order whose number another store has used too.
pub(super) fn namesake_id(id: &str, time_ms: i64) -> String {
    format!("{id}/{}", time_ms.div_euclid(DAY_MS))
}

/// Returns true if two files show different orders under one number.
fn are_namesakes(one: &Statement, other: &Statement) -> bool {
    let (ids, other_ids) = (&one.details.other_ids, &other.details.other_ids);
    if one.imported_ms.is_none()
        || other.imported_ms.is_none()
        || one.details.document == other.details.document
    {
        false
    } else if !ids.is_empty() && !other_ids.is_empty() {
        ids.iter().all(|id| !other_ids.contains(id))
    } else {
        let amounts = one.event.amount.zip(other.event.amount);
        amounts.is_some_and(|(one, other)| one != other)
            && one.event.time_ms.abs_diff(other.event.time_ms) > SAME_ORDER_MS_MAX
    }
}

impl Ledger {
    /// Returns the order that has an id, with the key of its row. An unknown order is empty.
    pub(crate) fn find_order(
        &self,
        id: &str,
        rows: &dyn RowReader,
    ) -> Result<(u64, Arc<Order>), StateError> {
        self.order_at(key_of(id.as_bytes()), rows)
    }

    /// Like [`Self::find_order`], for the key of an id.
    pub(super) fn order_at(
        &self,
        key: u64,
        rows: &dyn RowReader,
    ) -> Result<(u64, Arc<Order>), StateError> {
        let read = |key| Ok((key, self.orders.get(SiteRow::Order(key), rows)?));
        let found = read(key)?;
        match found.1.alias_target() {
            Some(target) => read(key_of(target.as_bytes())),
            None => Ok(found),
        }
    }

    /// Adds an event to its order under the rules of level 9, and joins the orders whose ids it connects.
    pub(crate) fn add_to_record(
        &mut self,
        id: &str,
        mut input: OrderInput,
        rows: &dyn RowReader,
    ) -> Result<OrderOutcome, StateError> {
        let named = self.named_ids(id, &mut input, rows)?;
        let (mut ids, mut keys, mut parts) = (named.clone(), BTreeSet::new(), Vec::new());
        for id in &named {
            let (key, order) = self.find_order(id, rows)?;
            if keys.insert(key) {
                ids.extend(order.ids().cloned());
                parts.push(Arc::unwrap_or_clone(order));
            }
        }
        let before = parts.iter().flat_map(Order::copy_statuses).collect();
        let mut order = Order::join(ids.clone(), parts);
        let numbers = ids.iter().filter(|id| without_prefix(id).is_none());
        let verdict = if numbers.count() > IDS_MAX {
            Verdict::Dropped(DropReason::TooLong)
        } else {
            order.add(input)
        };
        let Some(least) = ids
            .pop_first()
            .filter(|_| !matches!(verdict, Verdict::Dropped(_)))
        else {
            return Ok(OrderOutcome {
                verdict,
                before: Vec::new(),
                after: Vec::new(),
            });
        };
        let after = order.copy_statuses();
        for id in ids {
            self.change_order(key_of(id.as_bytes()), rows, |row| {
                *row = Order::alias_of(&least)
            })?;
        }
        self.change_order(key_of(least.as_bytes()), rows, |row| *row = order)?;
        Ok(OrderOutcome {
            verdict,
            before,
            after,
        })
    }

    /// Returns the ids that an event gives its order. A different order with the same number gets an id of its own.
    fn named_ids(
        &self,
        id: &str,
        input: &mut OrderInput,
        rows: &dyn RowReader,
    ) -> Result<BTreeSet<String>, StateError> {
        let ids = match input {
            OrderInput::Statement(statement) if statement.event.is_trusted => {
                if statement.imported_ms.is_some()
                    && self
                        .find_order(id, rows)?
                        .1
                        .statements()
                        .any(|known| are_namesakes(known, statement))
                {
                    statement.order_id = namesake_id(id, statement.event.time_ms);
                }
                spellings(&statement.order_id, &statement.details.other_ids)
            }
            _ => spellings(id, &[]),
        };
        Ok(ids.map(str::to_owned).collect())
    }
}

//! An order as merged from all events that carry one of its ids.
//!
//! Browsers, servers and files can all send an order, repeat it and change it. Every part of the order comes from the
//! statement that ranks first for that part, so the result does not depend on the order of arrival.

mod codec;
mod expiry;
mod first_copies;
mod record;
mod refunds;
mod versions;

use std::collections::BTreeSet;

use ringtail_proto::{EventItem, EventRate, OrderDetails, Revenue, UnixMillis, Verdict, VisitorId};
use serde::{Deserialize, Serialize};

use super::{Sale, SaleOrigin, VisitorLink};
use expiry::ExpiredOrder;
pub(super) use expiry::{KeptRefunds, expired_id};
pub use record::CopyStatus;
use record::OrderRecord;
pub(crate) use record::Statement;

/// An order and its refunds. Either may be missing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Order {
    /// The id under which the order is stored.
    id: String,
    /// Before level 9, the copies that rank first for some part, sorted by time.
    copies: Vec<OrderEvent>,
    /// The number of copies and refunds received. An erasure compares it with the number that it has replayed.
    received: u64,
    /// Sorted by time.
    refunds: Vec<OrderEvent>,
    /// From level 9, the ids and statements of the order. The row of each of its other ids has an empty record.
    record: Option<OrderRecord>,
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
    /// A refund comes from the export of another analytics product. This requires feature level 9.
    Relay,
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

/// The effect of an event on its order.
pub(crate) enum OrderInput {
    Statement(Box<Statement>),
    Refund(OrderEvent),
}

impl OrderInput {
    pub(crate) fn event(&self) -> &OrderEvent {
        match self {
            Self::Statement(statement) => &statement.event,
            Self::Refund(refund) => refund,
        }
    }
}

/// The statuses of the copies of an order. A copy that is not listed is a repeat.
type CopyStatuses = Vec<(SaleOrigin, CopyStatus)>;

/// The result of adding an event to an order.
pub(crate) struct OrderOutcome {
    pub(crate) verdict: Verdict,
    pub(super) before: CopyStatuses,
    pub(super) after: CopyStatuses,
}

impl OrderOutcome {
    /// Returns the earlier copies whose status has changed.
    pub(crate) fn changed_copies(&self) -> impl Iterator<Item = (SaleOrigin, CopyStatus)> {
        self.before.iter().filter_map(|(copy, before)| {
            let after = self.status_after(*copy);
            (after != *before).then_some((*copy, after))
        })
    }

    /// Returns the status of the copy that was added.
    pub(crate) fn new_copy(&self, copy: SaleOrigin) -> CopyStatus {
        if self.before.iter().any(|(known, _)| *known == copy) {
            CopyStatus::Repeat
        } else {
            self.status_after(copy)
        }
    }

    fn status_after(&self, copy: SaleOrigin) -> CopyStatus {
        let found = self.after.iter().find(|(known, _)| *known == copy);
        found.map_or(CopyStatus::Repeat, |(_, status)| status.clone())
    }
}

impl Order {
    /// The name of a copy whose own name the ledger does not have.
    pub(super) const DEFAULT_NAME: &str = "purchase";

    /// Returns the name of one of the order's copies.
    pub(super) fn name_of(&self, copy: SaleOrigin) -> &str {
        let statement = self.statements().find(|it| it.event.origin() == copy);
        statement.map_or(Self::DEFAULT_NAME, |it| &it.name)
    }

    /// Creates the row that refers to the order with this id.
    pub(super) fn alias_of(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            record: Some(OrderRecord::default()),
            ..Self::default()
        }
    }

    /// Returns the id to which the row refers, unless it holds an order itself.
    pub(super) fn alias_target(&self) -> Option<&str> {
        self.record.as_ref()?.ids.is_empty().then_some(&self.id)
    }

    /// Returns true if the rules of level 9 apply to the order.
    pub(crate) const fn is_record(&self) -> bool {
        self.record.is_some()
    }

    /// Returns true if the order was placed with a key.
    pub(super) fn is_keyed(&self) -> bool {
        self.copies.iter().any(|copy| copy.is_trusted)
            || self.record.as_ref().is_some_and(OrderRecord::is_keyed)
    }

    /// Returns false if the ledger has only refunds and updates of the order.
    pub(super) fn has_placement(&self) -> bool {
        !self.copies.is_empty() || self.statements().any(|it| it.placed_ms.is_some())
    }

    /// Returns true if the record merges the copies of a sale that is not an order.
    pub(super) fn is_plain_sale(&self) -> bool {
        self.statements().any(|it| it.details.is_plain_sale)
    }

    pub(super) fn stored_id(&self) -> &str {
        &self.id
    }

    /// Returns all ids of the order.
    pub(super) fn ids(&self) -> impl Iterator<Item = &String> {
        self.record.iter().flat_map(|record| &record.ids)
    }

    pub(super) fn statements(&self) -> impl Iterator<Item = &Statement> {
        self.record.iter().flat_map(|record| &record.statements)
    }

    /// Returns all retained events of the order.
    pub(super) fn events(&self) -> impl Iterator<Item = &OrderEvent> {
        self.statements()
            .map(|it| &it.event)
            .chain(&self.copies)
            .chain(&self.refunds)
    }

    /// Returns true if an event with the same id and effect has come with a key.
    pub(crate) fn has_keyed_copy_of(&self, input: &OrderInput) -> bool {
        // Repeats are not retained, so any placement counts.
        let placements = self
            .statements()
            .filter(|it| it.placed_ms.is_some())
            .map(|it| &it.event);
        match input {
            OrderInput::Statement(new)
                if new.placed_ms.is_some() && new.details.document.is_empty() =>
            {
                placements.chain(&self.copies).any(|it| it.is_trusted)
            }
            // The earlier copy may be among the statements that were dropped.
            OrderInput::Statement(_)
                if self
                    .record
                    .as_ref()
                    .is_some_and(|record| record.has_pruned_keyed) =>
            {
                true
            }
            _ => self
                .events()
                .any(|it| it.is_trusted && it.mark == input.event().mark),
        }
    }

    /// Joins the orders that were stored under some ids into one. It is stored under the least id.
    pub(super) fn join(ids: BTreeSet<String>, parts: Vec<Self>) -> Self {
        let mut order = Self {
            id: ids.first().cloned().unwrap_or_default(),
            ..Self::default()
        };
        let mut statements = Vec::new();
        let has_pruned_keyed = parts
            .iter()
            .filter_map(|part| part.record.as_ref())
            .any(|record| record.has_pruned_keyed);
        let expired = parts.iter().find_map(|part| part.record.as_ref()?.expired);
        for part in parts {
            statements.extend(part.copies_as_statement());
            statements.extend(part.record.into_iter().flat_map(|record| record.statements));
            order.refunds.extend(part.refunds);
            order.received += part.received;
        }
        let has_trusted_refund = order.refunds.iter().any(|refund| refund.is_trusted);
        order
            .refunds
            .retain(|refund| refund.is_trusted == has_trusted_refund);
        order.refunds.sort_unstable();
        statements.sort_unstable();
        order.record = Some(OrderRecord {
            ids,
            statements,
            has_keyed_refund: has_trusted_refund,
            has_pruned_keyed,
            expired,
        });
        order
    }

    /// Adds an event to an order that [`Self::join`] has returned.
    pub(super) fn add(&mut self, input: OrderInput) -> Verdict {
        let statement = match input {
            OrderInput::Refund(refund) => return self.add_refund(&self.id.clone(), refund),
            OrderInput::Statement(statement) => *statement,
        };
        // A later export repeats most orders. It is recorded, because it is newer, but counts only if it changes something.
        if statement.imported_ms.is_some()
            && self.statements().any(|known| known.is_same_row(&statement))
        {
            let mut repeated = self.clone();
            let verdict = repeated.record.get_or_insert_default().add(Statement {
                is_counted: false,
                ..statement.clone()
            });
            if verdict == Verdict::Accepted
                && (repeated.sales(), repeated.details()) == (self.sales(), self.details())
            {
                *self = repeated;
                return Verdict::Duplicate;
            }
        }
        let verdict = self.record.get_or_insert_default().add(statement);
        self.received += u64::from(verdict == Verdict::Accepted);
        verdict
    }

    /// Returns the time by which retention deletes the order.
    pub(super) fn first_ms(&self) -> Option<i64> {
        match &self.record {
            Some(record) => record.first_ms(),
            None => Some(self.copies.first()?.time_ms),
        }
    }

    /// Returns the refunds and then the order, in the form that reports read.
    pub(super) fn sales(&self) -> Vec<Sale> {
        let order = self.placed();
        let mut sales = self.refund_sales(&self.counted_refunds(order.as_ref()), order.as_ref());
        sales.extend(order.filter(|order| !order.is_plain));
        sales
    }

    fn counted_refunds(&self, order: Option<&Sale>) -> Vec<OrderEvent> {
        let mut refunds = self.refunds.clone();
        if let Some(record) = &self.record {
            let (versions, needs_key) = (record.versions(), record.is_keyed());
            refunds.retain(|refund| !versions.is_cancelled() && (refund.is_trusted || !needs_key));
            // The refunds of an expired order were chosen when it expired, and some of them come from totals.
            if record.expired.is_none() && refunds.iter().any(|it| it.sender != SenderKind::Relay) {
                refunds.retain(|it| it.sender != SenderKind::Relay);
            }
            if let Some(order) = order {
                refunds.extend(self.uncovered_refunds(
                    versions.refunded_totals(order),
                    &refunds,
                    order,
                ));
            }
        }
        refunds
    }

    /// Returns the order without its refunds, or `None` if it was not placed or is cancelled.
    pub(crate) fn placed(&self) -> Option<Sale> {
        match &self.record {
            Some(record) => record.placed(),
            None => self.merged_copies(),
        }
    }

    /// Returns the user that a key has stated and the link to the order's visitor, if that visitor's copy names no user.
    pub(super) fn buyer_link(&self) -> Option<(u64, VisitorLink)> {
        self.record.as_ref()?.buyer_link()
    }

    /// Returns the coupon, the discount, the tax and the shipping.
    pub(super) fn details(&self) -> OrderDetails {
        self.record
            .as_ref()
            .map(|record| record.versions().details())
            .unwrap_or_default()
    }

    pub(super) fn copy_statuses(&self) -> CopyStatuses {
        match &self.record {
            Some(record) => record.copy_statuses(),
            None => Vec::from_iter(
                self.placed()
                    .and_then(|order| Some((order.origin?, CopyStatus::Order(Box::new(order))))),
            ),
        }
    }
}

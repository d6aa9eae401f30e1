//! Reads of sightings, single orders and hours, for readers that do not just sum the sales.

use std::{collections::BTreeSet, ops::ControlFlow};

use ringtail_proto::{
    EventId, HourStart, LogIndex, OrderDetails, RowReader, SiteRow, UnixMillis, VisitorId,
};

use super::{
    CopyStatus, Sale, SenderKind, Sighting,
    order::{Order, OrderEvent},
    order_ids::namesake_id,
    order_mark, sales_row, spellings,
};
use crate::{SiteView, StateError};

impl SiteView {
    /// Returns the UTC hours that overlap `first..=last` and may have orders or refunds.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn sales_hours(
        &self,
        (first, last): (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
    ) -> Result<BTreeSet<HourStart>, StateError> {
        if first > last {
            return Ok(BTreeSet::new());
        }
        let keys = self
            .ledger
            .sales
            .keys((sales_row(first.0), sales_row(last.0)), rows)?;
        let hours = keys.into_iter().filter_map(|row| match row {
            SiteRow::Sales(hour) => Some(hour),
            _ => None,
        });
        Ok(hours.collect())
    }

    /// Returns the first UTC hour that overlaps `first..=last` and may have sales.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn first_sales_hour(
        &self,
        (first, last): (UnixMillis, UnixMillis),
        rows: &dyn RowReader,
    ) -> Result<Option<HourStart>, StateError> {
        if first > last {
            return Ok(None);
        }
        let (first, last) = (sales_row(first.0), sales_row(last.0));
        let unsaved = self.ledger.sales.unsaved_keys((first, last)).take(1);
        Ok(match unsaved.chain(rows.first(first, last)?).min() {
            Some(SiteRow::Sales(hour)) => Some(hour),
            _ => None,
        })
    }

    /// Returns a version that changes whenever an order or a refund before a time may have changed.
    #[must_use]
    pub fn sales_version(&self, end: UnixMillis) -> LogIndex {
        self.ledger
            .sales_changes
            .last_rewrite_before(HourStart(end.0))
    }

    /// Returns the refunds of an order, regardless of their time.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn refunds_of(
        &self,
        order_id: &str,
        rows: &dyn RowReader,
    ) -> Result<Vec<Sale>, StateError> {
        let mut sales = self.ledger.find_order(order_id, rows)?.1.sales();
        sales.retain(|sale| sale.is_refund);
        Ok(sales)
    }

    /// Returns an order as merged from all its copies, or `None` if it is unknown.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn order(&self, order_id: &str, rows: &dyn RowReader) -> Result<Option<Sale>, StateError> {
        Ok(self.ledger.find_order(order_id, rows)?.1.placed())
    }

    /// Returns the coupon, the discount, the tax and the shipping of an order.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn order_details(
        &self,
        order_id: &str,
        rows: &dyn RowReader,
    ) -> Result<OrderDetails, StateError> {
        Ok(self.ledger.find_order(order_id, rows)?.1.details())
    }

    /// Returns the way in which reports count the copy of an order with this name, id and time, or `None` if the order is unknown.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn copy_status(
        &self,
        order_id: &str,
        name: &str,
        id: EventId,
        time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Option<CopyStatus>, StateError> {
        let (mark, mut default) = (order_mark(id.hash(), order_id), None);
        for stored_id in [order_id, &namesake_id(order_id, time.0)] {
            for (copy, status) in self.ledger.find_order(stored_id, rows)?.1.copy_statuses() {
                if (copy.mark, copy.time) == (mark, time) {
                    return Ok(Some(status));
                }
                default = Some(CopyStatus::Repeat);
            }
        }
        if default.is_none() && time >= self.expiry().deleted_before() {
            for id in spellings(order_id, &[]) {
                default = default.or(self
                    .ledger
                    .expired_id(id, rows)?
                    .map(|it| it.status_of(name)));
            }
        }
        Ok(default)
    }

    /// Calls `each` with the ids and the events of every order.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn for_each_order(
        &self,
        rows: &dyn RowReader,
        each: &mut dyn FnMut(&[&str], &[OrderSender<'_>]),
    ) -> Result<(), StateError> {
        self.ledger.orders.for_each(
            (SiteRow::Order(u64::MIN), SiteRow::Order(u64::MAX)),
            rows,
            &mut |_, order| {
                let of_buyer = buyer_events(order);
                let senders = order.events().map(|event| OrderSender {
                    visitor: VisitorId(event.visitor),
                    user_id: Some(&*event.user_id).filter(|id| !id.is_empty()),
                    time: UnixMillis(event.time_ms),
                    is_anonymous: event.sender == SenderKind::Anonymous,
                    is_buyer: of_buyer.contains(&event),
                });
                let ids = order.ids().map(String::as_str).chain([order.stored_id()]);
                each(&Vec::from_iter(ids), &Vec::from_iter(senders));
                ControlFlow::Continue(())
            },
        )
    }

    /// Returns the periods in which each user had a device. They are recorded from feature level 9.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn sightings(
        &self,
        visitor: u64,
        rows: &dyn RowReader,
    ) -> Result<Vec<Sighting>, StateError> {
        let row = self.ledger.visitors.get(SiteRow::Visitor(visitor), rows)?;
        let summaries = self
            .ledger
            .summaries
            .get(SiteRow::Summaries(visitor), rows)?;
        let mut sightings = row.sightings.clone();
        sightings.extend(summaries.iter().filter_map(|it| it.history()?.sighting));
        sightings.sort_unstable();
        Ok(sightings)
    }
}

/// The identifiers in one event of an order.
#[derive(Clone, Copy, Debug)]
pub struct OrderSender<'a> {
    /// The visitor id.
    pub visitor: VisitorId,
    /// The user id.
    pub user_id: Option<&'a str>,
    /// The time of the event.
    pub time: UnixMillis,
    /// Whether the visitor id was derived from the order id.
    pub is_anonymous: bool,
    /// Whether the identifiers are known to be those of the buyer. Anyone can send a further copy or a refund without a key.
    pub is_buyer: bool,
}

/// Returns the events that identify the buyer of an order.
fn buyer_events(order: &Order) -> Vec<&OrderEvent> {
    let origin = order.copy_statuses().first().map(|(copy, _)| *copy);
    let is_origin = |event: &OrderEvent| Some(event.origin()) == origin;
    let has_key = order.events().any(|it| it.is_trusted);
    let mut events = Vec::from_iter(order.events());
    events.sort_by_key(|it| (!it.is_trusted, !is_origin(it)));
    let user_id = match order.placed() {
        Some(sale) => sale.user_id,
        // Reports have no buyer for a cancelled or expired order.
        None => events
            .iter()
            .find(|it| !it.user_id.is_empty() && (it.is_trusted || is_origin(it) || !has_key))
            .map(|it| it.user_id.clone())
            .unwrap_or_default(),
    };
    let main = events.iter().copied().find(|it| {
        if user_id.is_empty() {
            origin.is_none() || is_origin(it)
        } else {
            it.user_id == user_id
        }
    });
    // Unless a key has named the user, the visitors that came with a key are the buyer too.
    let keyed_user_id = main
        .filter(|it| it.is_trusted)
        .map_or("", |it| it.user_id.as_str());
    events.retain(|it| Some(*it) == main || it.is_trusted && it.user_id == keyed_user_id);
    events
}

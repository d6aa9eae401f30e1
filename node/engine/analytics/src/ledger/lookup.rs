//! Reads of users, single orders and hours, for readers that do not just sum the sales.

use std::{collections::BTreeSet, ops::ControlFlow};

use ringtail_proto::{EventId, HourStart, RowReader, SiteRow, UnixMillis};

use super::{Sale, VisitorLink, key_of, order_mark, sales_row};
use crate::{SiteView, StateError};

impl SiteView {
    /// Visits the key of each user with the links to its visitors, in no particular order, until `each` breaks.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn for_each_user(
        &self,
        rows: &dyn RowReader,
        each: &mut dyn FnMut(u64, &[VisitorLink]) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        self.ledger
            .for_each_person(rows, &mut |key, person| each(key, &person.links))
    }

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
        let row = SiteRow::Order(key_of(order_id.as_bytes()));
        let mut sales = self.ledger.orders.get(row, rows)?.sales();
        sales.retain(|sale| sale.is_refund);
        Ok(sales)
    }

    /// Returns an order as merged from all its copies, or `None` if it is unknown.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn order(&self, order_id: &str, rows: &dyn RowReader) -> Result<Option<Sale>, StateError> {
        let row = SiteRow::Order(key_of(order_id.as_bytes()));
        Ok(self.ledger.orders.get(row, rows)?.placed())
    }
}

impl Sale {
    /// Returns true if the event with this id and time represents the order in a visit.
    #[must_use]
    pub fn has_origin(&self, id: EventId, time: UnixMillis) -> bool {
        let mark = order_mark(id.hash(), &self.order_id);
        self.origin
            .is_some_and(|origin| (origin.mark, origin.time) == (mark, time))
    }
}

//! The hashed ids of the orders that retention has deleted. Without them, a buyer who opens the confirmation page again would
//! place the order a second time.
//!
//! The hashes arrive in the log, because a generation that is rebuilt later has only the further copies of those orders.

use ringtail_proto::{RowReader, SiteRow, UnixMillis, stored};
use serde::{Deserialize, Serialize};

use super::{CopyStatus, Ledger, Order, SaleOrigin, Statement, key_of, spellings};
use crate::{SiteView, StateError, rows::framing::pack_plain};

/// The first and the last key of the rows of expired orders.
pub(crate) const EXPIRED_ORDER_ROWS: (SiteRow, SiteRow) = (
    SiteRow::ExpiredOrder(u64::MIN),
    SiteRow::ExpiredOrder(u64::MAX),
);

/// The maximum number of ids in one command, at about 15 bytes each.
const COMMAND_IDS_MAX: usize = 20_000;

/// The facts that remain of an order. Rows and commands store this type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct ExpiredId {
    /// Whether the order was placed with a key.
    is_keyed: bool,
    /// A hash of the name of the copy that represented the order.
    name: u32,
}

impl ExpiredId {
    /// Returns the status of a further copy of the order.
    pub(super) fn status_of(self, name: &str) -> CopyStatus {
        if self.name == name_hash(name) {
            CopyStatus::Repeat
        } else {
            CopyStatus::OtherName
        }
    }
}

fn name_hash(name: &str) -> u32 {
    key_of(name.as_bytes()) as u32
}

/// The content of [`stored::Expiry::order_ids`].
#[derive(Serialize, Deserialize)]
struct ExpiringIds {
    /// The orders were placed before this time.
    before_ms: i64,
    ids: Vec<(u64, ExpiredId)>,
}

impl Ledger {
    /// Returns the status of a statement that places an expired order again, or `None` for any other statement.
    ///
    /// The id of an order without a key may have been guessed, so it does not hide an order with a key. A file states the true
    /// date of its order, so an imported order on a kept day only shares its number with the expired one.
    pub(crate) fn status_after_expiry(
        &self,
        statement: &Statement,
        rows: &dyn RowReader,
    ) -> Result<Option<CopyStatus>, StateError> {
        if statement.placed_ms.is_none() || statement.imported_ms.is_some() {
            return Ok(None);
        }
        let mut expired = None;
        for id in spellings(&statement.order_id, &statement.details.other_ids) {
            if self.find_order(id, rows)?.1.has_placement() {
                return Ok(None);
            }
            expired = expired.max(self.expired_id(id, rows)?);
        }
        let expired = expired.filter(|it| it.is_keyed || !statement.event.is_trusted);
        Ok(expired.map(|it| it.status_of(&statement.name)))
    }

    pub(super) fn expired_id(
        &self,
        id: &str,
        rows: &dyn RowReader,
    ) -> Result<Option<ExpiredId>, StateError> {
        Ok(*self
            .expired_orders
            .get(SiteRow::ExpiredOrder(key_of(id.as_bytes())), rows)?)
    }

    /// Stores the ids of a command. In a ledger that was rebuilt without the first copies of these orders, later copies represent
    /// them. Returns those copies with their new statuses.
    pub(crate) fn add_expiring_ids(
        &mut self,
        encoded: &[u8],
        rows: &dyn RowReader,
    ) -> Result<Vec<(SaleOrigin, CopyStatus)>, StateError> {
        let Ok(ExpiringIds { before_ms, ids }) = postcard::from_bytes(encoded) else {
            return Ok(Vec::new());
        };
        let mut changes = Vec::new();
        for (key, expired) in ids {
            let known = self
                .expired_orders
                .get_mut(SiteRow::ExpiredOrder(key), rows)?;
            *known = Some(expired).max(*known);
            let (key, order) = self.order_at(key, rows)?;
            if order.has_placement()
                && !order.is_placed_before(before_ms)
                && (expired.is_keyed || !order.is_keyed())
                && order.statements().all(|it| it.imported_ms.is_none())
            {
                let copies = order.copy_statuses().into_iter();
                changes
                    .extend(copies.map(|(copy, _)| (copy, expired.status_of(order.name_of(copy)))));
                self.change_order(key, rows, Order::withdraw_copies)?;
            }
        }
        Ok(changes)
    }
}

impl SiteView {
    /// Returns the commands that store the ids of the orders before a time, which are about to be deleted.
    pub(crate) fn expiring_id_commands(
        &self,
        before: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Vec<stored::Expiry>, StateError> {
        let (before_ms, mut ids) = (before.0, Vec::new());
        for key in self.ledger.orders_before(before_ms, rows)? {
            let order = self.ledger.orders.get(SiteRow::Order(key), rows)?;
            if order.is_placed_before(before_ms) && !order.is_plain_sale() {
                let keys = order.ids().map(|id| key_of(id.as_bytes()));
                let keys = keys.filter(|other| *other != key).chain([key]);
                let first = order.copy_statuses().into_iter().next();
                let expired = ExpiredId {
                    is_keyed: order.is_keyed(),
                    name: name_hash(
                        first.map_or(Order::DEFAULT_NAME, |(copy, _)| order.name_of(copy)),
                    ),
                };
                ids.extend(keys.map(|key| (key, expired)));
            }
        }
        let commands = ids.chunks(COMMAND_IDS_MAX).map(|ids| stored::Expiry {
            closed_before_ms: self.expiry().closed_before.0,
            order_ids: pack_plain(&ExpiringIds {
                before_ms,
                ids: ids.to_vec(),
            })
            .into(),
            ..stored::Expiry::default()
        });
        Ok(commands.collect())
    }
}

//! The data of a site that is keyed by order or by user instead of by visit: orders, refunds and the links between
//! visitors and users. It also holds the daily totals that were imported from other products.

mod erasure;
mod expired_orders;
mod expired_sales;
mod imported;
mod link_changes;
mod link_index;
mod links;
mod lookup;
mod merged_users;
mod order;
mod order_ids;
mod person;
mod plain_sales;
mod sale;
mod summary;
pub(crate) mod table;
mod visitor;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
};

use ringtail_proto::{HourStart, LogIndex, RowReader, RowWrite, SiteRow};
use smallvec::SmallVec;

pub(crate) use erasure::{LedgerErasure, LedgerKeys};
pub(crate) use expired_orders::EXPIRED_ORDER_ROWS;
use expired_orders::ExpiredId;
use expired_sales::ExpiredSales;
pub use expired_sales::{SalesKind, SalesTotal};
use imported::ImportedRows;
pub use imported::{TOTALS_ID_BITS, TotalsCatalog};
use link_changes::LinkChanges;
pub(crate) use link_index::update_link_index;
pub use link_index::{LinkIndex, LinkReach, build_link_index, check_link_index};
pub use links::{Link, remove_overridden};
pub use lookup::OrderSender;
pub use merged_users::{Alias, MergedUsers};
pub use order::CopyStatus;
pub(crate) use order::{Order, OrderEvent, OrderInput, SenderKind, Statement};
pub(crate) use order_ids::spellings;
pub use person::VisitorLink;
pub(crate) use person::{Join, LinkTrust, Person, UserEvent, VisitorKind};
pub(crate) use plain_sales::PlainSale;
pub use ringtail_proto::subject_hash::key_of;
pub use sale::{ReportingCurrency, Sale, SaleOrigin};
pub(crate) use summary::SUMMARY_ROWS;
pub use summary::{
    ExpiredPurchase, ExpiredVisit, OrderAttributes, Summary, SummaryContent, VisitorHistory,
};
use table::Table;
pub use visitor::Sighting;
use visitor::Visitor;

use crate::{HOUR_MS, StateError, state::rewrite_log::RewriteLog};

/// With this much memory in changed rows, a checkpoint is due immediately.
const UNSAVED_BYTES_MAX: usize = 64 << 20;
/// The approximate memory that an item takes in its order and its sale.
const ITEM_BYTES: usize = 400;
/// The approximate memory that a changed row takes, with its share of the sales.
const ROW_BYTES: usize = 600;
/// The first and the last key of the ledger's rows.
pub(crate) const LEDGER_ROWS: (SiteRow, SiteRow) = (
    SiteRow::Sales(HourStart(i64::MIN)),
    SiteRow::ExpiredSales(HourStart(i64::MAX)),
);

/// The first and the last key of the rows with buyers.
pub(crate) const BUYER_ROWS: (SiteRow, SiteRow) =
    (SiteRow::Buyer(u64::MIN), SiteRow::Buyer(u64::MAX));

/// The first and the last key of the rows of users.
const PERSON_ROWS: (SiteRow, SiteRow) = (SiteRow::Person(u64::MIN), SiteRow::Person(u64::MAX));

/// The sales of one hour, by the key of their order.
type SalesHour = BTreeMap<u64, Arc<[Sale]>>;

/// The ledger's rows that have changed since the last checkpoint. Reads fall through to the store.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ledger {
    orders: Table<Order>,
    /// Derived from the orders, so that a report reads a period sequentially.
    sales: Table<SalesHour>,
    sales_changes: RewriteLog,
    /// Also derived from the orders: the key of the user, and the link to the visitor who supplies the visit.
    buyers: Table<Option<(u64, VisitorLink)>>,
    people: Table<Person>,
    visitors: Table<Visitor>,
    expired: Table<ExpiredSales>,
    expired_orders: Table<Option<ExpiredId>>,
    summaries: Table<Vec<Summary>>,
    /// The number of items in the changed sales.
    unsaved_items: usize,
    pub(crate) imported: ImportedRows,
    link_changes: LinkChanges,
    /// No entry after this one has changed the ledger.
    pub(crate) changed_at: LogIndex,
}

/// Returns the mark by which an order's event is found in its visit. `event` is the hash of the event's id.
pub(crate) fn order_mark(event: u64, order_id: &str) -> u64 {
    event ^ key_of(order_id.as_bytes())
}

const fn sales_row(time_ms: i64) -> SiteRow {
    SiteRow::Sales(HourStart(
        time_ms.div_euclid(HOUR_MS).saturating_mul(HOUR_MS),
    ))
}

fn sales_by_row(order: &Order) -> BTreeMap<SiteRow, Vec<Sale>> {
    let mut rows: BTreeMap<SiteRow, Vec<Sale>> = BTreeMap::new();
    // Retention finds orders through these rows, so a cancelled order has an empty entry.
    rows.extend(
        order
            .first_ms()
            .map(|time_ms| (sales_row(time_ms), Vec::new())),
    );
    for sale in order.sales() {
        rows.entry(sales_row(sale.time.0)).or_default().push(sale);
    }
    rows
}

impl Ledger {
    /// Changes an order, which is empty if it is new, and updates its sales.
    pub(crate) fn change_order<T>(
        &mut self,
        key: u64,
        rows: &dyn RowReader,
        change: impl FnOnce(&mut Order) -> T,
    ) -> Result<T, StateError> {
        let order = self.orders.get_mut(SiteRow::Order(key), rows)?;
        let (before, buyer_before) = (sales_by_row(order), order.buyer_link());
        let result = change(order);
        let (after, buyer) = (sales_by_row(order), order.buyer_link());
        if buyer != buyer_before {
            self.buyers.set(SiteRow::Buyer(key), buyer);
            match buyer.filter(|_| buyer_before.is_none()) {
                Some((user, link)) => {
                    self.link_changes
                        .record(self.changed_at, link.visitor, Some((link, user)))
                }
                None => self.restart_link_changes(),
            }
        }
        for row in before.keys().filter(|row| !after.contains_key(row)) {
            self.sales_mut(*row, rows)?.remove(&key);
        }
        for (row, sales) in after {
            if before.get(&row) != Some(&sales) {
                self.unsaved_items += sales.iter().map(|sale| sale.items.len()).sum::<usize>();
                self.sales_mut(row, rows)?.insert(key, sales.into());
            }
        }
        Ok(result)
    }

    fn sales_mut(
        &mut self,
        row: SiteRow,
        rows: &dyn RowReader,
    ) -> Result<&mut SalesHour, StateError> {
        if let SiteRow::Sales(hour) = row {
            self.sales_changes.record(hour, self.changed_at);
        }
        self.sales.get_mut(row, rows)
    }

    /// Changes a person, who is empty if they are new.
    pub(crate) fn change_person(
        &mut self,
        key: u64,
        rows: &dyn RowReader,
        change: impl FnOnce(&mut Person),
    ) -> Result<(), StateError> {
        let person = self.people.get_mut(SiteRow::Person(key), rows)?;
        let before = SmallVec::<[VisitorLink; 4]>::from_slice(&person.links);
        change(person);
        self.link_changes
            .record_user(self.changed_at, key, [&before, &person.links]);
        Ok(())
    }

    pub(crate) fn has_link_changes(&self) -> bool {
        self.link_changes.bytes() > 0
    }

    /// Makes queries read all links again.
    pub(crate) fn restart_link_changes(&mut self) {
        self.link_changes = LinkChanges::since(self.changed_at);
    }

    /// Returns the users of a visitor for modification.
    pub(crate) fn visitor_mut(
        &mut self,
        visitor: u64,
        rows: &dyn RowReader,
    ) -> Result<&mut Visitor, StateError> {
        self.link_changes.record(self.changed_at, visitor, None);
        self.visitors.get_mut(SiteRow::Visitor(visitor), rows)
    }

    /// Visits the orders and refunds in `from_ms..to_ms`, in no particular order, until `each` breaks.
    pub(crate) fn for_each_sale(
        &self,
        (from_ms, to_ms): (i64, i64),
        rows: &dyn RowReader,
        each: &mut dyn FnMut(&Sale) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        if from_ms >= to_ms {
            return Ok(());
        }
        let hours = (sales_row(from_ms), sales_row(to_ms - 1));
        self.sales.for_each(hours, rows, &mut |_, hour| {
            let sales = hour.values().flat_map(|sales| sales.iter());
            sales
                .filter(|sale| (from_ms..to_ms).contains(&sale.time.0))
                .try_for_each(&mut *each)
        })
    }

    /// Visits all people with their keys, in no particular order, until `each` breaks.
    pub(crate) fn for_each_person(
        &self,
        rows: &dyn RowReader,
        each: &mut dyn FnMut(u64, &Person) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        self.people
            .for_each(PERSON_ROWS, rows, &mut |row, person| match row {
                SiteRow::Person(key) => each(key, person),
                _ => ControlFlow::Continue(()),
            })
    }

    /// Returns the keys of the orders that may have an event before a time.
    fn orders_before(
        &self,
        time_ms: i64,
        rows: &dyn RowReader,
    ) -> Result<BTreeSet<u64>, StateError> {
        let mut orders = BTreeSet::new();
        self.sales.for_each(
            (sales_row(i64::MIN), sales_row(time_ms.saturating_sub(1))),
            rows,
            &mut |_, hour| {
                orders.extend(hour.keys().copied());
                ControlFlow::Continue(())
            },
        )?;
        Ok(orders)
    }

    /// Removes the data of the events before a time.
    fn remove_before(&mut self, time_ms: i64, rows: &dyn RowReader) -> Result<(), StateError> {
        let (mut people, mut visitors) = (Vec::new(), Vec::new());
        self.visitors.for_each(
            (SiteRow::Visitor(u64::MIN), SiteRow::Visitor(u64::MAX)),
            rows,
            &mut |row, visitor| {
                visitors.extend(
                    visitor
                        .sightings
                        .iter()
                        .any(|it| it.last_ms < time_ms)
                        .then_some(row),
                );
                ControlFlow::Continue(())
            },
        )?;
        self.for_each_person(rows, &mut |key, person| {
            people.extend(person.has_data_before(time_ms).then_some(key));
            ControlFlow::Continue(())
        })?;
        for key in self.orders_before(time_ms, rows)? {
            let unused_ids = self.change_order(key, rows, |order| {
                let ids = Vec::from_iter(order.ids().cloned());
                order.remove_before(time_ms);
                if order.is_record() { Vec::new() } else { ids }
            })?;
            for id in unused_ids {
                self.orders
                    .set(SiteRow::Order(key_of(id.as_bytes())), Order::default());
            }
        }
        for row in visitors {
            self.visitors
                .get_mut(row, rows)?
                .sightings
                .retain(|it| it.last_ms >= time_ms);
        }
        for key in people {
            self.change_person(key, rows, |person| person.remove_before(time_ms))?;
        }
        self.restart_link_changes();
        self.remove_summaries(rows, |it| it.needed_until_ms < time_ms)
    }

    fn unsaved_rows(&self) -> usize {
        self.orders.unsaved_rows()
            + self.sales.unsaved_rows()
            + self.buyers.unsaved_rows()
            + self.people.unsaved_rows()
            + self.visitors.unsaved_rows()
            + self.expired.unsaved_rows()
            + self.expired_orders.unsaved_rows()
            + self.summaries.unsaved_rows()
            + self.imported.unsaved_rows()
    }

    pub(crate) fn needs_checkpoint(&self) -> bool {
        self.bytes() >= UNSAVED_BYTES_MAX
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let loaded = self.orders.loaded_bytes
            + self.sales.loaded_bytes
            + self.people.loaded_bytes
            + self.visitors.loaded_bytes
            + self.summaries.loaded_bytes;
        self.unsaved_rows() * ROW_BYTES
            + self.unsaved_items * ITEM_BYTES
            + loaded
            + self.link_changes.bytes()
    }

    /// Adds the writes of the changed rows, and drops those rows from memory.
    pub(crate) fn checkpoint(
        ledger: &mut Arc<Self>,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), StateError> {
        if ledger.unsaved_rows() > 0 {
            writes.extend(ledger.orders.writes());
            writes.extend(ledger.sales.writes());
            writes.extend(ledger.buyers.writes());
            writes.extend(ledger.people.writes());
            writes.extend(ledger.visitors.writes());
            writes.extend(ledger.expired.writes());
            writes.extend(ledger.expired_orders.writes());
            writes.extend(ledger.summaries.writes());
            writes.extend(ledger.imported.writes());
            *ledger = Arc::new(Self {
                link_changes: ledger.link_changes.clone(),
                sales_changes: ledger.sales_changes.clone(),
                ..Self::stored_at(ledger.changed_at)
            });
        }
        update_link_index(rows, writes)
    }

    /// Creates a ledger whose rows are all in the store.
    pub(crate) fn stored_at(changed_at: LogIndex) -> Self {
        Self {
            changed_at,
            link_changes: LinkChanges::since(changed_at),
            sales_changes: RewriteLog::since(changed_at),
            ..Self::default()
        }
    }
}

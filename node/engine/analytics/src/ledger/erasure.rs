//! The changes to the ledger when people are erased in place.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ringtail_proto::{RowReader, SiteRow};
use serde::{Deserialize, Serialize};

use super::{Ledger, Order, Person};
use crate::{PlanError, StateError};

/// The keys of the orders and users in the events of the visits that an erasure rewrites.
#[derive(Default)]
pub(crate) struct LedgerKeys {
    pub(crate) orders: BTreeSet<u64>,
    pub(crate) people: BTreeSet<u64>,
}

/// The rows that an erasure replaces, each with its key and its value before and after.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct LedgerErasure {
    orders: Vec<(u64, Arc<Order>, Arc<Order>)>,
    people: Vec<(u64, Arc<Person>, Arc<Person>)>,
}

impl LedgerErasure {
    /// Compares the stored rows with replays of an excerpt of the history, with and without the erased events. Fails if
    /// the changes could depend on events outside the excerpt, or could affect other visits.
    pub(crate) fn plan(
        keys: &LedgerKeys,
        [with, without]: [&Ledger; 2],
        rows: &dyn RowReader,
    ) -> Result<Self, PlanError> {
        let (mut erasure, stored, no_rows) = (Self::default(), Ledger::default(), BTreeMap::new());
        for key in &keys.orders {
            let row = SiteRow::Order(*key);
            let (before, after) = (
                stored.orders.get(row, rows)?,
                without.orders.get(row, &no_rows)?,
            );
            // Without the other copy, a sale with a key has no record from which its new status could be read.
            let (_, record) = stored.order_at(*key, rows)?;
            if record.is_plain_sale() && record.is_keyed() && before != after {
                return Err(PlanError::Unsupported(
                    "a sale has copies with and without a key",
                ));
            }
            let copy_statuses = before.copy_statuses();
            let changes_visit = after
                .copy_statuses()
                .iter()
                .any(|it| !copy_statuses.contains(it));
            if changes_visit || before != with.orders.get(row, &no_rows)? {
                return Err(PlanError::Unsupported(
                    "an order has a copy or a refund from another visitor",
                ));
            }
            erasure.orders.push((*key, before, after));
        }
        for key in &keys.people {
            let row = SiteRow::Person(*key);
            let before = stored.people.get(row, rows)?;
            let (old, new) = (
                with.people.get(row, &no_rows)?,
                without.people.get(row, &no_rows)?,
            );
            let after = person_after(&before, &old, &new).ok_or(PlanError::Unsupported(
                "a link to a user also affects visits that are not erased",
            ))?;
            if *before != after {
                erasure.people.push((*key, before, Arc::new(after)));
            }
        }
        Ok(erasure)
    }

    /// Returns true if no row has changed since the erasure was planned.
    pub(crate) fn is_current(
        &self,
        ledger: &Ledger,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        let mut is_current = true;
        for (key, before, _) in &self.orders {
            is_current &= ledger.orders.get(SiteRow::Order(*key), rows)? == *before;
        }
        for (key, before, _) in &self.people {
            is_current &= ledger.people.get(SiteRow::Person(*key), rows)? == *before;
        }
        Ok(is_current)
    }

    pub(crate) fn apply(self, ledger: &mut Ledger, rows: &dyn RowReader) -> Result<(), StateError> {
        for (key, _, after) in self.orders {
            ledger.change_order(key, rows, |order| *order = Arc::unwrap_or_clone(after))?;
        }
        for (key, before, after) in self.people {
            for link in before
                .links
                .iter()
                .filter(|link| !after.links.contains(link))
            {
                let row = SiteRow::Visitor(link.visitor);
                if !ledger.visitors.get(row, rows)?.sightings.is_empty() {
                    ledger
                        .visitors
                        .get_mut(row, rows)?
                        .sightings
                        .retain(|it| it.user != key);
                }
            }
            ledger.change_person(key, rows, |person| *person = Arc::unwrap_or_clone(after))?;
        }
        ledger.restart_link_changes();
        Ok(())
    }
}

/// Returns a stored person without the erased events, or `None` if the replays do not determine that.
fn person_after(stored: &Person, with: &Person, without: &Person) -> Option<Person> {
    if stored == with && (without == with || *without == Person::default()) {
        return Some(without.clone());
    }
    if stored.has_events_without_device() {
        return None;
    }
    let mut after = stored.clone();
    for erased in with
        .links
        .iter()
        .filter(|link| !without.links.contains(link))
    {
        if without
            .links
            .iter()
            .any(|link| link.visitor == erased.visitor)
        {
            return None;
        }
        let position = after.links.iter().position(|link| link == erased)?;
        after.links.remove(position);
    }
    Some(after)
}

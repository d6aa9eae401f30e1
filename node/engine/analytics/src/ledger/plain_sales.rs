//! Sales without an order id. A browser and a server can send such a sale under one event id, and anyone can guess that id.
//!
//! A sale without a key therefore gets a record like an order's, which a later copy with a key joins. The record decides the
//! statuses of both copies, and adds no order to the reports.

use ringtail_proto::{EventFlags, EventId, QUEUED_DAYS_MAX, RowReader, UnixMillis};

use super::{CopyStatus, Ledger};
use crate::{DAY_MS, SiteView, StateError};

/// An event with [`EventExtras::has_guessable_id`](ringtail_proto::EventExtras::has_guessable_id).
#[derive(Clone, Copy)]
pub(crate) struct PlainSale {
    /// The hash of the event id.
    pub(crate) id: u64,
    pub(crate) time_ms: i64,
    pub(crate) is_keyed: bool,
}

impl PlainSale {
    /// Returns the id under which the sale's record is found. It has the sale's day, because a sender may use an event id again
    /// once that is forgotten.
    pub(crate) fn record_id(self) -> String {
        format!(
            "event-{:016x}-{}",
            self.mark(),
            self.time_ms.div_euclid(DAY_MS)
        )
    }

    /// Returns the mark of the sale in its visit. The two copies have the same event id, and need different marks.
    pub(crate) const fn mark(self) -> u64 {
        if self.is_keyed { !self.id } else { self.id }
    }

    /// Returns the ids of the records that a sale with a key can join, the latest first.
    pub(crate) fn keyless_record_ids(self) -> impl Iterator<Item = String> {
        (-1..=QUEUED_DAYS_MAX).map(move |days| {
            Self {
                time_ms: self.time_ms - days * DAY_MS,
                is_keyed: false,
                ..self
            }
            .record_id()
        })
    }
}

impl Ledger {
    /// Returns the id of the record that a sale with a key joins, if there is one.
    pub(crate) fn find_keyless_record(
        &self,
        sale: PlainSale,
        rows: &dyn RowReader,
    ) -> Result<Option<String>, StateError> {
        for id in sale.keyless_record_ids() {
            let (_, record) = self.find_order(&id, rows)?;
            if record.is_plain_sale() && !record.is_keyed() {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }
}

impl SiteView {
    /// Like [`Self::copy_status`], for an event with
    /// [`EventExtras::has_guessable_id`](ringtail_proto::EventExtras::has_guessable_id). Returns `None` if it counts as it is.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn plain_sale_status(
        &self,
        id: EventId,
        flags: EventFlags,
        time: UnixMillis,
        rows: &dyn RowReader,
    ) -> Result<Option<CopyStatus>, StateError> {
        let sale = PlainSale {
            id: id.hash(),
            time_ms: time.0,
            is_keyed: flags.has_keyed_id(),
        };
        let (_, record) = self.ledger.find_order(&sale.record_id(), rows)?;
        let mut copies = record.copy_statuses().into_iter();
        let own = copies.find(|(copy, _)| (copy.mark, copy.time) == (sale.mark(), time));
        Ok(own.map(|(_, status)| status))
    }
}

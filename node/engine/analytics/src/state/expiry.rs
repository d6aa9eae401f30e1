//! The expiry of old days under a site's retention: their visits are deleted and their totals are kept.
//!
//! The totals arrive in the log, so a generation that is rebuilt after the events have left the archive gets the same
//! totals as the generation that counted them.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{
    HourStart, RowReadError, RowReader, RowWrite, SiteRow, Text, UnixMillis, stored,
};
use serde::{Deserialize, Serialize};

use super::{copies::CopyChange, error::StateError, site_state::SiteState, view::SiteView};
use crate::{
    DAY_MS, Dimension, HOUR_MS, HourRollup, RollUpError,
    cell::{expired_totals, remove_rollups_covering},
    rows::stored_row::StoredRow,
};

const FIRST: HourStart = HourStart(i64::MIN);

/// How far a site's days have expired. Both bounds only increase.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpiryBounds {
    /// Events before this hour are dropped.
    pub closed_before: HourStart,
    /// Reports on the hours before this one can only use their totals. It is never after `closed_before`.
    pub expired_before: HourStart,
}

impl Default for ExpiryBounds {
    fn default() -> Self {
        Self::NONE
    }
}

impl ExpiryBounds {
    /// The bounds of a site in which nothing has expired.
    pub const NONE: Self = Self {
        closed_before: FIRST,
        expired_before: FIRST,
    };

    /// Returns the time before which events and visits are deleted. The last expired day is kept, because visits that
    /// began on it can continue on the next day.
    #[must_use]
    pub const fn deleted_before(&self) -> UnixMillis {
        UnixMillis(self.expired_before.0.saturating_sub(DAY_MS))
    }

    /// Returns true if the hour's visits are deleted.
    pub(super) const fn is_deleted(&self, hour: HourStart) -> bool {
        hour.0.saturating_add(HOUR_MS) <= self.deleted_before().0
    }
}

/// A site's expiry, including the part that the store does not reflect yet.
#[derive(Clone, Debug, Default)]
pub(super) struct ExpiryState {
    /// The bounds as of the last applied entry.
    pub(super) applied: ExpiryBounds,
    /// The bounds as of the last checkpoint.
    pub(super) stored: ExpiryBounds,
    /// The totals that the next checkpoint writes.
    totals: BTreeMap<HourStart, Bytes>,
}

impl ExpiryState {
    pub(super) const fn from_stored(bounds: ExpiryBounds) -> Self {
        Self {
            applied: bounds,
            stored: bounds,
            totals: BTreeMap::new(),
        }
    }
}

impl SiteView {
    /// Returns the next command that expires the days before `before`, or `None` if they have all expired. Each command
    /// must be applied and checkpointed before the next one is computed. `secret` must be random and must not be
    /// stored.
    ///
    /// # Errors
    ///
    /// Fails if a row cannot be read.
    pub fn next_expiry(
        &self,
        before: UnixMillis,
        secret: &[u8; 32],
        rows: &dyn RowReader,
    ) -> Result<Option<stored::Expiry>, RollUpError> {
        let (bounds, before) = (self.expiry(), self.zone().day_of(before));
        if bounds.expired_before >= before {
            return Ok(None);
        }
        let close = stored::Expiry {
            closed_before_ms: before.0,
            ..stored::Expiry::default()
        };
        if bounds.closed_before < before {
            return Ok(Some(close));
        }
        let hours = bounds.expired_before..before;
        let (totals, end) = expired_totals(rows, self.settings(), hours, secret)?;
        let keys = self.settings().property_keys.iter();
        Ok(Some(stored::Expiry {
            expired_before_ms: Some(end.0),
            totals,
            property_keys: keys
                .map(|key| Bytes::copy_from_slice(key.as_bytes()))
                .collect(),
            ..close
        }))
    }

    /// Adds the totals of the sales that a command from [`Self::next_expiry`] deletes. They require feature level 9.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn add_sales_totals(
        &self,
        command: &mut stored::Expiry,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if let Some(end) = self.deleted_before_after(command) {
            command.sales = self.encode_sales_totals(self.expiry().deleted_before()..end, rows)?;
        }
        Ok(())
    }

    /// Returns the commands that must precede one from [`Self::next_expiry`], so that the orders that it deletes do not count
    /// again. They require feature level 12.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn order_id_commands(
        &self,
        command: &stored::Expiry,
        rows: &dyn RowReader,
    ) -> Result<Vec<stored::Expiry>, StateError> {
        self.deleted_before_after(command)
            .map_or(Ok(Vec::new()), |end| self.expiring_id_commands(end, rows))
    }

    /// Returns the time before which a command deletes events, if it deletes any.
    fn deleted_before_after(&self, command: &stored::Expiry) -> Option<UnixMillis> {
        let next = ExpiryBounds {
            expired_before: HourStart(command.expired_before_ms?),
            ..self.expiry()
        };
        Some(next.deleted_before())
    }
}

impl SiteState {
    /// Applies an expiry command. A command that was already applied or is invalid changes nothing.
    pub(super) fn expire(
        &mut self,
        command: &stored::Expiry,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let closed_before = HourStart(command.closed_before_ms);
        let expired_before = command.expired_before_ms.map_or(FIRST, HourStart);
        // The hours in memory must never expire. The shortest retention is a day.
        let is_recent = closed_before.0 > self.leader_time.0.saturating_sub(DAY_MS / 2);
        if is_recent || expired_before > closed_before {
            return Ok(());
        }
        // On every replica, a late event must find the visits that existed when it was accepted.
        self.merge_late(rows)?;
        if !command.order_ids.is_empty() {
            let copies = self
                .ledger_mut()
                .add_expiring_ids(&command.order_ids, rows)?;
            let changes = Vec::from_iter(copies.into_iter().map(CopyChange::after_expiry));
            self.update_copies(&changes, rows)?;
        }
        let hours = self.expiry.applied.expired_before..expired_before;
        let mut totals = Vec::new();
        for total in &command.totals {
            let hour = HourStart(total.hour_ms);
            if hours.contains(&hour) {
                let Some(rollup) = self.remap_property_slots(&total.rollup, &command.property_keys)
                else {
                    return Ok(());
                };
                totals.push((hour, rollup));
            }
        }
        if let Some(first) = totals.iter().map(|(hour, _)| *hour).min() {
            // A rebuilt generation may have no events at all.
            self.first_hour = Some(self.first_hour.map_or(first, |known| known.min(first)));
            self.hot_from.get_or_insert(expired_before);
        }
        self.expiry.totals.extend(totals);
        let applied = &mut self.expiry.applied;
        applied.closed_before = applied.closed_before.max(closed_before);
        applied.expired_before = applied.expired_before.max(expired_before);
        let deleted_before = applied.deleted_before();
        if !hours.is_empty() {
            self.ledger_mut()
                .expire(deleted_before, &command.sales, rows)?;
        }
        self.recent.remove_before(closed_before.0);
        self.is_checkpoint_requested = true;
        Ok(())
    }

    /// Returns a rollup with its properties moved from the slots in `keys` to this generation's slots, or `None` if it
    /// cannot be decoded. The slots differ if the events that introduced the keys have expired.
    fn remap_property_slots(&mut self, rollup: &[u8], keys: &[Bytes]) -> Option<Bytes> {
        let rollup = HourRollup::decode(rollup).ok()?;
        let tables = rollup.tables().iter().filter_map(|(dimension, table)| {
            let Dimension::Property(slot) = *dimension else {
                return Some((*dimension, table.clone()));
            };
            let key = keys.get(usize::from(slot))?;
            if self.settings.can_add_property_key(key) {
                let key = Text::from_bytes(Bytes::copy_from_slice(key));
                Arc::make_mut(&mut self.settings).add_property_key(key);
            }
            let slot = self.settings.property_slot(key)?;
            Some((Dimension::Property(slot), table.clone()))
        });
        Some(HourRollup::new(tables.collect()).encode())
    }

    /// Returns true if a stored run can be loaded: it is not in memory, and none of its hours is deleted.
    pub(super) fn can_load_run(&self, row: &StoredRow) -> bool {
        let (first_ms, last_ms) = (row.run_first_ms, row.run_last_ms);
        first_ms >= self.expiry.applied.deleted_before().0
            && !self.runs.covers(&row.ids, first_ms, last_ms)
    }

    /// Adds the writes that delete expired visits and replace the rollups of their hours with the totals.
    pub(super) fn write_expiry(
        &mut self,
        rows: &dyn RowReader,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), RowReadError> {
        let applied = self.expiry.applied;
        let from = std::mem::replace(&mut self.expiry.stored, applied).expired_before;
        if from == applied.expired_before {
            return Ok(());
        }
        let mut changes: BTreeMap<SiteRow, Option<Bytes>> = BTreeMap::new();
        let mut remove = |row| {
            changes.insert(row, None);
            ControlFlow::Continue(())
        };
        let last_deleted = HourStart(applied.deleted_before().0.saturating_sub(HOUR_MS));
        let (first, last) = (SiteRow::Rows(FIRST), SiteRow::Rows(last_deleted));
        rows.keys(first, last, &mut remove)?;
        let last_expired = HourStart(applied.expired_before.0 - 1);
        let (first, last) = (SiteRow::HourRollup(from), SiteRow::HourRollup(last_expired));
        rows.keys(first, last, &mut remove)?;
        let totals = std::mem::take(&mut self.expiry.totals).into_iter();
        changes.extend(totals.map(|(hour, total)| (SiteRow::HourRollup(hour), Some(total))));

        let zone = &self.settings.zone;
        let days = changes.keys().filter_map(|row| match row {
            SiteRow::HourRollup(hour) => Some(zone.day_of(UnixMillis(hour.0))),
            _ => None,
        });
        for day in days.collect::<BTreeSet<HourStart>>() {
            let removals = remove_rollups_covering(rows, zone, day)?;
            changes.extend(removals.into_iter().map(|write| (write.row, None)));
        }
        self.rewrite_log.record(FIRST, self.index);
        writes.retain(|write| !changes.contains_key(&write.row));
        writes.extend(
            changes
                .into_iter()
                .map(|(row, value)| RowWrite { row, value }),
        );
        Ok(())
    }
}

//! The application of a slice of events: each gets a verdict, and the accepted ones go to the visits or the ledger.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_proto::{
    DropReason, EventFlags, EventRole, LogIndex, RowReader, Text, UnixMillis, Verdict,
    stored::{self, EventBatch, SiteEvents},
};
use smallvec::SmallVec;

use super::{
    batch_tables::BatchTables,
    copies::CopyChange,
    duplicates::keyed_marker,
    error::StateError,
    event_fields::EventFields,
    imports::MarkVerdict,
    orders::LedgerEffect,
    resolve::{BatchPositions, decide_time, effective_time, resolve},
    site_state::{LATE_EVENTS_HARD_MAX, SiteState},
    value_caps::ValueLimit,
};
use crate::{CopyStatus, RewrittenEvents, Summary, dedup::IdScope, visit::attendance::Attendance};

/// The data that the events of one slice share while they are applied.
struct SliceState {
    positions: BatchPositions,
    order_updates: Vec<CopyChange>,
}

impl SiteState {
    /// Applies the site's events of one entry and returns one verdict per event, in order.
    ///
    /// # Errors
    ///
    /// Fails if a required row cannot be read. The state must then be discarded.
    pub fn apply_events(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        batch: &EventBatch,
        events: &SiteEvents,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, StateError> {
        self.apply_slice(
            index,
            leader_time,
            BatchTables::from_batch(batch),
            events,
            rows,
        )
    }

    /// Applies events that a generation's rules have rewritten, and returns one verdict per remaining event.
    pub(crate) fn apply_rewritten(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        rewritten: &RewrittenEvents<'_>,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, StateError> {
        self.apply_slice(
            index,
            leader_time,
            rewritten.tables(),
            rewritten.events(),
            rows,
        )
    }

    fn apply_slice(
        &mut self,
        index: LogIndex,
        leader_time: UnixMillis,
        tables: BatchTables<'_>,
        events: &SiteEvents,
        rows: &dyn RowReader,
    ) -> Result<Vec<Verdict>, StateError> {
        self.begin(index, leader_time);
        let applied_up_to = match &events.import {
            None => None,
            Some(mark) => {
                self.load_hot_state(rows)?;
                let imports = Arc::make_mut(&mut self.imports);
                match imports.advance(mark, events.events.len()) {
                    MarkVerdict::AppliedUpTo(line) => Some((mark, line)),
                    MarkVerdict::Rejected => return Ok(self.reject(events.events.len())),
                }
            }
        };
        let mut slice = SliceState {
            positions: BatchPositions::new(tables, events.events.len()),
            order_updates: Vec::new(),
        };
        // Imports do not use the index of ids.
        let live_events = events.events.iter().filter(|_| events.import.is_none());
        let ids = SmallVec::<[_; 16]>::from_iter(live_events.map(|it| it.id().hash()));
        let scopes = self.dedup.scopes_of(&ids);
        let mut verdicts = Vec::with_capacity(events.events.len());
        for (position, event) in events.events.iter().enumerate() {
            let verdict = match applied_up_to {
                Some((mark, line))
                    if line_of(mark, position) <= line
                        && !EventFlags(event.flags).is_from_event_file() =>
                {
                    Verdict::Duplicate
                }
                mark => {
                    let scope = scopes.get(position).copied().unwrap_or(IdScope::AllHours);
                    self.apply_event(event, scope, tables, mark.is_some(), &mut slice, rows)?
                }
            };
            verdicts.push(verdict);
        }
        self.update_copies(&slice.order_updates, rows)?;
        if self.late.len() >= LATE_EVENTS_HARD_MAX {
            self.merge_late(rows)?;
            self.is_checkpoint_requested = true;
        }
        Ok(verdicts)
    }

    fn reject(&mut self, events: usize) -> Vec<Verdict> {
        self.count_dropped(DropReason::Malformed, events as u64);
        vec![Verdict::Dropped(DropReason::Malformed); events]
    }

    fn apply_event(
        &mut self,
        event: &stored::StoredEvent,
        scope: IdScope,
        tables: BatchTables<'_>,
        is_import: bool,
        slice: &mut SliceState,
        rows: &dyn RowReader,
    ) -> Result<Verdict, StateError> {
        if event.dropped != 0 {
            let code = u8::try_from(event.dropped).ok();
            let reason = code.and_then(DropReason::from_code);
            return Ok(self.drop_event(reason.unwrap_or(DropReason::Malformed)));
        }
        if EventFlags(event.flags).is_summary() {
            return self.apply_summary(event, tables, rows);
        }
        let time_ms = match decide_time(event, self.leader_time, is_import) {
            Ok(time_ms) => time_ms,
            Err(reason) => return Ok(self.drop_event(reason)),
        };
        let id = event.id().hash();
        let flags = EventFlags(event.flags).with_rules(self.flags);
        let has_own_time = EventFlags(event.flags).has_own_time() && event.time_ms != 0;
        let is_closed = time_ms < self.expiry.applied.closed_before.0;
        let own_time_ms = (has_own_time && !is_closed).then_some(event.time_ms);
        // An id that was first used without a key can expire before the marker of its use with one.
        let is_known = !is_import
            && (self.knows_id_in(scope, id, own_time_ms, rows)?
                || flags.has_keyed_id() && self.knows_id(keyed_marker(id), own_time_ms, rows)?);
        let validate = || EventFields::validate(event, id, flags, tables, time_ms);
        if is_known {
            let is_new = |fields| self.is_new_despite_id(&fields, own_time_ms, rows);
            if !validate().map_or(Ok(false), is_new)? {
                return Ok(Verdict::Duplicate);
            }
        }
        let names_line = is_import && EventFlags(event.flags).names_line();
        // A checkpoint deletes the permanent ids of closed hours, and a verdict must not depend on its timing.
        if names_line
            && !(is_closed && EventFlags(event.flags).is_from_event_file())
            && self
                .lines
                .contains(id, event.time_ms, self.leader_time, rows)?
        {
            return Ok(Verdict::Duplicate);
        }
        if is_closed {
            return Ok(self.drop_event(DropReason::TooLate));
        }

        if flags.uses_event_lists() {
            self.discover_property_keys(event, tables);
        } else {
            // Older events depend on the property keys of their time, so they cannot be replayed from a journal.
            self.load_hot_state(rows)?;
        }
        if flags.keeps_many_values() && self.value_limit == ValueLimit::Low {
            // Other replicas have counted the journaled events under the low limit.
            self.load_hot_state(rows)?;
            self.value_limit = self
                .first_hour
                .map_or(ValueLimit::High, |_| ValueLimit::Raised);
        }
        self.may_use_journal |= EventFlags(event.flags).uses_extras();
        let Some(fields) = validate() else {
            return Ok(self.drop_event(DropReason::Malformed));
        };
        let role = fields.role();
        let LedgerEffect { verdict, own_copy } =
            self.add_to_ledger(&fields, role, is_known, &mut slice.order_updates, rows)?;
        match verdict {
            Verdict::Dropped(reason) => return Ok(self.drop_event(reason)),
            Verdict::Duplicate | Verdict::Summary => return Ok(verdict),
            Verdict::Accepted | Verdict::Late => {}
        }
        if !is_import {
            self.record_id(&fields, own_time_ms, is_known);
        }
        if names_line {
            self.lines.insert(id, event, self.leader_time);
        }
        let is_counted = role.is_counted();
        if is_counted {
            self.add_to_visit(&fields, own_copy, slice, rows)?;
        }
        if !matches!(role, EventRole::Refund | EventRole::Update) && !fields.user_id.is_empty() {
            self.link_user(&fields, rows)?;
        }
        // The verdict depends only on the leader timestamp, because the in-memory hours differ between replicas.
        if is_counted && time_ms < self.hot_window_start().0 {
            Ok(Verdict::Late)
        } else {
            Ok(Verdict::Accepted)
        }
    }

    fn apply_summary(
        &mut self,
        event: &stored::StoredEvent,
        tables: BatchTables<'_>,
        rows: &dyn RowReader,
    ) -> Result<Verdict, StateError> {
        let time_ms = effective_time(event, self.leader_time);
        let Some(summary) = Summary::from_event(event, time_ms, tables) else {
            return Ok(self.drop_event(DropReason::Malformed));
        };
        self.ledger_mut().add_summary(&summary, rows)?;
        Ok(Verdict::Summary)
    }

    fn add_to_visit(
        &mut self,
        fields: &EventFields<'_>,
        own_copy: Option<CopyChange>,
        slice: &mut SliceState,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if own_copy.is_none() && self.append_to_journal(fields) {
            return Ok(());
        }
        self.load_hot_state(rows)?;
        let mut event = resolve(
            fields,
            &self.settings,
            &mut self.interner,
            &mut slice.positions,
        );
        if let Some(copy) = own_copy {
            // Like a server's copy of an order, the further copy of another sale makes no visit of its own.
            if copy.status == CopyStatus::Repeat
                && fields.plain_sale().is_some_and(|it| it.is_keyed)
            {
                event.attendance = event.attendance.max(Attendance::Remote);
            }
            copy.apply(
                event.kind,
                &mut event.name,
                &mut event.details,
                &self.settings,
                &mut self.interner,
            );
        }
        self.accept(event);
        Ok(())
    }

    /// Assigns slots to new property keys in order of appearance, so reports include a key from its first event on. The
    /// log order is the same on all replicas.
    fn discover_property_keys(&mut self, event: &stored::StoredEvent, tables: BatchTables<'_>) {
        for property in &event.properties {
            if let Some(key) = tables.text(property.key)
                && self.settings.can_add_property_key(key)
            {
                // Copy the key, because a slice of the entry would keep the whole entry in memory.
                let key = Text::from_bytes(Bytes::copy_from_slice(key));
                Arc::make_mut(&mut self.settings).add_property_key(key);
            }
        }
    }

    fn drop_event(&mut self, reason: DropReason) -> Verdict {
        self.count_dropped(reason, 1);
        Verdict::Dropped(reason)
    }
}

/// Returns the line number of an imported event. Marks without exactly one line per event were already rejected.
fn line_of(mark: &stored::ImportMark, position: usize) -> u64 {
    let offset = mark.lines.get(position).copied().unwrap_or(0);
    mark.first_line.saturating_add(u64::from(offset))
}

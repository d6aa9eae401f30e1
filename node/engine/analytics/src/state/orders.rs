//! The application of orders and refunds.
//!
//! Every copy of an order is an event of its visit, but only one has the order's revenue, items and goals. A further copy
//! can change that event or turn it into a repeat, so the visits do not depend on the order of arrival.

use ringtail_proto::{
    EventExtras, EventFlags, EventRole, HourStart, OrderStatus, Revenue, RowReader, UnixMillis,
    Verdict,
};

use super::{
    error::StateError,
    event_fields::EventFields,
    hour_cache::HourCache,
    keyed_properties::{with_keyed_properties, with_own_properties},
    site_state::SiteState,
};
use crate::{
    AppliedSettings, Money, Sale, SaleOrigin, ValueId,
    interner::Interner,
    ledger::{CopyStatus, OrderEvent, OrderInput, SenderKind, Statement, key_of, order_mark},
    visit::{
        attendance::absent_id, event_kind::EventKind, event_list::ListedEvent, extras::item_text,
        hit_sum::HitKind,
    },
};

/// The new status of one copy of an order.
pub(super) struct CopyChange {
    copy: SaleOrigin,
    status: CopyStatus,
    /// Whether the event keeps its original name and goals, so that it can represent the order later. That
    /// requires feature level 9.
    is_reversible: bool,
}

/// The result of adding an event to the ledger.
pub(super) struct LedgerEffect {
    pub(super) verdict: Verdict,
    /// Set if the event is a copy of an order.
    pub(super) own_copy: Option<CopyChange>,
}

impl SiteState {
    /// Returns true if an event came with a key and its order does not have it yet.
    pub(super) fn is_new_keyed_sale(
        &self,
        event: &EventFields<'_>,
        rows: &dyn RowReader,
    ) -> Result<bool, StateError> {
        let Some((id, input)) = self.order_input(event, event.role()) else {
            return Ok(false);
        };
        Ok(input.event().is_trusted
            && !self
                .ledger
                .find_order(id, rows)?
                .1
                .has_keyed_copy_of(&input))
    }

    /// Adds an event to its order if it has one, and appends the resulting changes of the order's earlier copies.
    pub(super) fn add_to_ledger(
        &mut self,
        event: &EventFields<'_>,
        role: EventRole,
        changes: &mut Vec<CopyChange>,
        rows: &dyn RowReader,
    ) -> Result<LedgerEffect, StateError> {
        let Some((id, input)) = self.order_input(event, role) else {
            return Ok(LedgerEffect {
                verdict: Verdict::Accepted,
                own_copy: None,
            });
        };
        let own = input.event().origin();
        let is_reversible = EventFlags(event.flags).uses_order_records()
            || self.ledger.find_order(id, rows)?.1.is_record();
        let outcome = if is_reversible {
            self.ledger_mut().add_to_record(id, input, rows)?
        } else {
            self.ledger_mut()
                .change_order(key_of(id.as_bytes()), rows, |order| {
                    order.add_before_order_records(id, input)
                })?
        };
        let change = |(copy, status)| CopyChange {
            copy,
            status,
            is_reversible,
        };
        changes.extend(outcome.changed_copies().map(change));
        Ok(LedgerEffect {
            verdict: outcome.verdict,
            own_copy: (role == EventRole::Order).then(|| change((own, outcome.new_copy(own)))),
        })
    }

    /// Returns the order id of an event and its effect on that order.
    fn order_input<'e>(
        &self,
        fields: &'e EventFields<'_>,
        role: EventRole,
    ) -> Option<(&'e str, OrderInput)> {
        let extras = fields
            .extras
            .as_ref()
            .filter(|_| !matches!(role, EventRole::Plain | EventRole::Identify))?;
        let (mut event, mut details) = (
            order_event(fields, extras),
            extras.order.as_deref().cloned(),
        );
        if role == EventRole::Refund {
            if details.is_some_and(|it| it.is_relayed) {
                event.sender = SenderKind::Relay;
            }
            return Some((&extras.order_id, OrderInput::Refund(event)));
        }
        if role == EventRole::Mention {
            if EventRole::is_cancellation(fields.name) {
                details
                    .get_or_insert_default()
                    .status
                    .get_or_insert(OrderStatus::Cancelled);
            }
            details.as_ref()?;
            (event.amount, event.rate, event.items) = (None, None, Vec::new());
        }
        let mut details = details.unwrap_or_default();
        let is_protected = extras.trusted && EventFlags(fields.flags).uses_keyed_orders();
        details.protects_name = is_protected && EventFlags(fields.flags).detects_guessed_ids();
        details.keyed_properties = is_protected.then(|| {
            let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
            // A duplicate key counts with its first value.
            let properties = fields
                .properties
                .iter()
                .rev()
                .filter(|_| role == EventRole::Order);
            properties
                .map(|&(key, value)| (text(key), text(value)))
                .collect()
        });
        let is_from_file =
            EventFlags(fields.flags).is_from_event_file() && !details.document.is_empty();
        let statement = Statement {
            placed_ms: (role == EventRole::Order).then_some(event.time_ms),
            event,
            order_id: extras.order_id.clone(),
            name: String::from_utf8_lossy(fields.name).into_owned(),
            is_counted: role == EventRole::Order,
            imported_ms: is_from_file.then_some(self.leader_time.0),
            details,
        };
        Some((&extras.order_id, OrderInput::Statement(Box::new(statement))))
    }

    /// Changes earlier copies of orders in their visits.
    pub(super) fn update_orders(
        &mut self,
        updates: &[CopyChange],
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if updates.is_empty() {
            return Ok(());
        }
        self.load_hot_state(rows)?;
        // Every replica must see the same visits, whenever its last checkpoint was.
        self.merge_late(rows)?;
        let mut store = HourCache::new(rows);
        for update in updates {
            let SaleOrigin { visitor, time, .. } = update.copy;
            for visitor in [visitor.0, absent_id(visitor.0)] {
                self.load_run_of(visitor, time.0, &mut store)?;
                if self.update_listed_order(visitor, update).is_some() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Returns `None` if no run in memory lists the event.
    fn update_listed_order(&mut self, visitor: u64, update: &CopyChange) -> Option<()> {
        let origin = update.copy;
        let hour = self.settings.zone.hour_of(origin.time);
        let interner = &mut self.interner;
        let mark = interner.text(&origin.mark.to_string());
        let run = self.runs.containing_mut(visitor, origin.time.0)?;
        let is_origin = |event: &&ListedEvent| {
            let details = interner.values().details(event.details);
            UnixMillis(hour.0 + i64::from(event.offset_ms)) == origin.time
                && details.is_some_and(|details| {
                    details
                        .values_of(HitKind::ORDER)
                        .chain(details.values_of(HitKind::COPY))
                        .eq([mark])
                })
        };
        let old = *run.segment(hour)?.list.events().iter().find(is_origin)?;
        let (segment, mut new) = (run.segment_mut(hour)?, old);
        if segment.sums.is_none() {
            update.apply(
                new.kind,
                &mut new.name,
                &mut new.details,
                &self.settings,
                interner,
            );
        } else {
            // The sums of a segment with too many events to list cannot be reduced, so the event keeps its revenue.
            new.details = interner.change_details(new.details, |details| match update.status {
                CopyStatus::Order(_) => details.change_kind(HitKind::COPY, HitKind::ORDER),
                _ if update.is_reversible => details.change_kind(HitKind::ORDER, HitKind::COPY),
                _ => details.remove(HitKind::ORDER),
            });
        }
        segment.list.replace(old, new);
        let hot_from = self.hot_from.unwrap_or(HourStart(i64::MIN));
        if let Some(sums) = self.hours.get_mut(&hour).filter(|_| hour >= hot_from) {
            sums.caps.record_segment(segment, interner.values());
        }
        for segment in run
            .segments
            .iter()
            .filter(|segment| segment.hour < hot_from)
        {
            self.stale.insert(segment.hour);
            self.incomplete_since.get_or_insert(self.index);
        }
        Some(())
    }
}

/// Returns an event's details with the amount, the items and the mark of the order that it represents.
fn with_order(details: ValueId, order: &Sale, interner: &mut Interner) -> ValueId {
    let items = order
        .items
        .iter()
        .map(|item| (HitKind::ITEM, item_text(item)));
    let mark = order
        .origin
        .map(|origin| (HitKind::ORDER, origin.mark.to_string()));
    let values: Vec<_> = items
        .chain(mark)
        .map(|(kind, text)| (kind, interner.text(&text)))
        .collect();
    interner.change_details(details, |details| {
        details.revenue = order.amount.map(|amount| Money {
            currency: amount.currency,
            amount_micros: amount.amount_micros,
            events: 1,
        });
        for (kind, value) in values {
            details.add(kind, value);
        }
    })
}

impl CopyChange {
    /// Gives an event the name, goals, properties and revenue of its status. A page view keeps its name and its goals.
    pub(super) fn apply(
        &self,
        kind: EventKind,
        name: &mut ValueId,
        details: &mut ValueId,
        settings: &AppliedSettings,
        interner: &mut Interner,
    ) {
        *details = interner.change_details(*details, |details| {
            *name = details
                .values_of(HitKind::FORMER_NAME)
                .next()
                .unwrap_or(*name);
            details.change_kind(HitKind::FORMER_GOAL, HitKind::GOAL);
            details.revenue = None;
            for kind in [
                HitKind::FORMER_NAME,
                HitKind::COPY,
                HitKind::ORDER,
                HitKind::ITEM,
            ] {
                details.remove(kind);
            }
        });
        *details = with_own_properties(*details, interner);
        if let CopyStatus::Order(order) = &self.status {
            *details = with_keyed_properties(*details, &order.keyed_properties, settings, interner);
            *details = with_order(*details, order, interner);
            return;
        }
        let new_name = self.status.name().filter(|_| kind != EventKind::Pageview);
        let former_name = new_name.map(|new_name| std::mem::replace(name, interner.text(new_name)));
        let mark = self
            .is_reversible
            .then(|| interner.text(&self.copy.mark.to_string()));
        *details = interner.change_details(*details, |details| {
            match former_name {
                Some(former_name) if self.is_reversible => {
                    details.add(HitKind::FORMER_NAME, former_name);
                    details.change_kind(HitKind::GOAL, HitKind::FORMER_GOAL);
                }
                Some(_) => details.remove(HitKind::GOAL),
                None => {}
            }
            if let Some(mark) = mark {
                details.add(HitKind::COPY, mark);
            }
        });
    }
}

fn order_event(event: &EventFields<'_>, extras: &EventExtras) -> OrderEvent {
    let [browser, ..] = event.client;
    let sender = if extras.anonymous {
        SenderKind::Anonymous
    } else if extras.trusted && browser.is_empty() {
        SenderKind::Server
    } else {
        SenderKind::Browser
    };
    OrderEvent {
        time_ms: event.time_ms,
        mark: order_mark(event.id, &extras.order_id),
        visitor: event.visitor,
        sender,
        is_trusted: extras.trusted,
        user_id: String::from_utf8_lossy(event.user_id).into_owned(),
        amount: event.revenue.map(|(currency, amount_micros)| Revenue {
            amount_micros,
            currency,
        }),
        rate: extras.rate.clone(),
        items: extras.items.clone(),
    }
}

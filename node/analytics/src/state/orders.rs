//! The application of orders and refunds.
//!
//! Every copy of an order is an event of its visit, but only one has the revenue, the items and the goals. If a better
//! copy arrives, the earlier one is turned into a repeat, so the visits do not depend on the order of arrival.

use ringtail_proto::{EventExtras, HourStart, Revenue, RowReader, UnixMillis, Verdict};

use super::{
    error::StateError, event_fields::EventFields, hour_cache::HourCache, site_state::SiteState,
};
use crate::{
    SaleOrigin, ValueId,
    interner::Interner,
    ledger::{OrderEvent, SenderKind, key_of},
    visit::{
        applied_event::{AppliedEvent, EventKind},
        event_list::ListedEvent,
        hit_sum::HitKind,
    },
};

/// The name under which the further copies of an order are counted.
const REPEAT_NAME: &str = "repeated_order";

impl SiteState {
    pub(super) fn add_refund(
        &mut self,
        event: &EventFields<'_>,
        extras: &EventExtras,
        rows: &dyn RowReader,
    ) -> Result<Verdict, StateError> {
        let (id, refund) = (&extras.order_id, order_event(event, extras));
        self.ledger_mut()
            .change_order(key_of(id.as_bytes()), rows, |order| {
                order.add_refund(id, refund)
            })
    }

    /// Adds a copy of an order to the ledger, and marks its event as either the order or a repeat. Returns the event
    /// that represented the order until now, if this one replaces it.
    pub(super) fn add_order(
        &mut self,
        fields: &EventFields<'_>,
        extras: &EventExtras,
        event: &mut AppliedEvent,
        rows: &dyn RowReader,
    ) -> Result<Option<SaleOrigin>, StateError> {
        let (id, copy) = (&extras.order_id, order_event(fields, extras));
        let mark = copy.mark;
        let (before, after) =
            self.ledger_mut()
                .change_order(key_of(id.as_bytes()), rows, |order| {
                    let before = order.origin();
                    order.add_copy(id, copy);
                    (before, order.origin())
                })?;
        let interner = &mut self.interner;
        if before == after {
            make_repeat(event.kind, &mut event.name, &mut event.details, interner);
            return Ok(None);
        }
        let mark = interner.text(&mark.to_string());
        event.details =
            interner.change_details(event.details, |details| details.add(HitKind::ORDER, mark));
        Ok(before)
    }

    /// Turns the events that no longer represent their orders into repeats.
    pub(super) fn demote_orders(
        &mut self,
        mut replaced: Vec<SaleOrigin>,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        replaced.retain(|origin| self.demote_in_memory(*origin).is_none());
        if replaced.is_empty() {
            return Ok(());
        }
        self.merge_late(rows)?;
        let mut store = HourCache::new(rows);
        for origin in replaced {
            if let Some(run) = self.find_run(origin.visitor.0, origin.time.0, &mut store)?
                && !self.runs.covers(&run.ids, run.first_ms(), run.last_ms())
            {
                self.runs.adopt(run);
            }
            self.demote_in_memory(origin);
        }
        Ok(())
    }

    /// Returns `None` if no run in memory lists the event.
    fn demote_in_memory(&mut self, origin: SaleOrigin) -> Option<()> {
        let hour = self.settings.zone.hour_of(origin.time);
        let interner = &mut self.interner;
        let mark = interner.text(&origin.mark.to_string());
        let run = self.runs.containing_mut(origin.visitor.0, origin.time.0)?;
        let is_origin = |event: &&ListedEvent| {
            let details = interner.values().details(event.details);
            UnixMillis(hour.0 + i64::from(event.offset_ms)) == origin.time
                && details.is_some_and(|details| details.values_of(HitKind::ORDER).eq([mark]))
        };
        let old = *run.segment(hour)?.list.events().iter().find(is_origin)?;
        let (segment, mut new) = (run.segment_mut(hour)?, old);
        match segment.sums {
            None => make_repeat(new.kind, &mut new.name, &mut new.details, interner),
            // The sums of a segment with too many events to list cannot be reduced, so the event keeps its revenue.
            Some(_) => {
                new.details =
                    interner.change_details(new.details, |details| details.remove(HitKind::ORDER))
            }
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

/// Removes the order from an event. A page view remains a page view and keeps its goals.
fn make_repeat(
    kind: EventKind,
    name: &mut ValueId,
    details: &mut ValueId,
    interner: &mut Interner,
) {
    let is_renamed = kind != EventKind::Pageview;
    if is_renamed {
        *name = interner.text(REPEAT_NAME);
    }
    *details = interner.change_details(*details, |details| {
        details.revenue = None;
        details.remove(HitKind::ORDER);
        details.remove(HitKind::ITEM);
        if is_renamed {
            details.remove(HitKind::GOAL);
        }
    });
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
        mark: event.id ^ key_of(extras.order_id.as_bytes()),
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

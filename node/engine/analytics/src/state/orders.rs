//! The application of orders and refunds.
//!
//! Every copy of an order is an event of its visit, but only one has the order's revenue, items and goals. A further copy
//! can change that event or turn it into a repeat, so the visits do not depend on the order of arrival.

use ringtail_proto::{EventExtras, HourStart, Revenue, RowReader, UnixMillis, Verdict};

use super::{
    error::StateError, event_fields::EventFields, hour_cache::HourCache, site_state::SiteState,
};
use crate::{
    Money, Sale, SaleOrigin, ValueId,
    interner::Interner,
    ledger::{OrderEvent, SenderKind, key_of, order_mark},
    visit::{
        applied_event::AppliedEvent, event_kind::EventKind, event_list::ListedEvent,
        extras::item_text, hit_sum::HitKind,
    },
};

/// The name under which the further copies of an order are counted.
const REPEAT_NAME: &str = "repeated_order";

/// A change to the event that has represented an order so far.
pub(super) struct OrderUpdate {
    origin: SaleOrigin,
    /// The order as it is now. If it has another origin, the event becomes a repeat.
    order: Sale,
}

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

    /// Adds a copy of an order to the ledger, and marks its event as either the order or a repeat. Returns the resulting
    /// change to an earlier copy.
    pub(super) fn add_order(
        &mut self,
        fields: &EventFields<'_>,
        extras: &EventExtras,
        event: &mut AppliedEvent,
        rows: &dyn RowReader,
    ) -> Result<Option<OrderUpdate>, StateError> {
        let (id, copy) = (&extras.order_id, order_event(fields, extras));
        let (before, after) =
            self.ledger_mut()
                .change_order(key_of(id.as_bytes()), rows, |order| {
                    let before = order.placed();
                    order.add_copy(id, copy);
                    (before, order.placed())
                })?;
        let order = after.expect("the order has a copy");
        let origin = before.as_ref().and_then(|before| before.origin);
        if origin == order.origin {
            make_repeat(
                event.kind,
                &mut event.name,
                &mut event.details,
                &mut self.interner,
            )
        } else {
            event.details = with_order(event.details, &order, &mut self.interner)
        }
        let is_changed = before.is_some_and(|before| before != order);
        Ok(origin
            .filter(|_| is_changed)
            .map(|origin| OrderUpdate { origin, order }))
    }

    /// Changes earlier copies of orders in their visits.
    pub(super) fn update_orders(
        &mut self,
        updates: &[OrderUpdate],
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if updates.is_empty() {
            return Ok(());
        }
        // Every replica must see the same visits, whenever its last checkpoint was.
        self.merge_late(rows)?;
        let mut store = HourCache::new(rows);
        for OrderUpdate { origin, order } in updates {
            self.load_run_of(origin.visitor.0, origin.time.0, &mut store)?;
            self.update_listed_order(*origin, order);
        }
        Ok(())
    }

    /// Returns `None` if no run in memory lists the event.
    fn update_listed_order(&mut self, origin: SaleOrigin, order: &Sale) -> Option<()> {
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
        let is_still_origin = order.origin == Some(origin);
        match segment.sums {
            None if is_still_origin => new.details = with_order(new.details, order, interner),
            None => make_repeat(new.kind, &mut new.name, &mut new.details, interner),
            // The sums of a segment with too many events to list cannot be reduced, so the event keeps its revenue.
            Some(_) if is_still_origin => {}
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
        details.remove(HitKind::ITEM);
        details.remove(HitKind::ORDER);
        for (kind, value) in values {
            details.add(kind, value);
        }
    })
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

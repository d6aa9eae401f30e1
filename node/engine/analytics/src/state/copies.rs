//! The copies of orders in their visits.
//!
//! Every copy of an order is an event of its visit, but only one has the order's revenue, items and goals. A further copy
//! can change that event or turn it into a repeat, so the visits do not depend on the order of arrival.

use ringtail_proto::{HourStart, RowReader};

use super::{
    error::StateError,
    hour_cache::HourCache,
    keyed_properties::{with_keyed_properties, with_own_properties},
    site_state::SiteState,
};
use crate::{
    AppliedSettings, Money, NO_VALUE, Sale, SaleOrigin, ValueId,
    interner::Interner,
    ledger::CopyStatus,
    visit::{
        attendance::absent_id,
        event_kind::EventKind,
        event_list::ListedEvent,
        extras::{item_text, rate_text},
        hit_sum::HitKind,
    },
};

/// The new status of one copy of an order.
pub(super) struct CopyChange {
    pub(super) copy: SaleOrigin,
    pub(super) status: CopyStatus,
    /// Whether the event keeps its original name and goals, so that it can represent the order later. That
    /// requires feature level 9.
    pub(super) is_reversible: bool,
    /// See [`EventFlags::LISTED_ORDERS`](ringtail_proto::EventFlags::LISTED_ORDERS).
    pub(super) is_always_listed: bool,
}

impl SiteState {
    /// Changes earlier copies of orders in their visits.
    pub(super) fn update_copies(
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
            details.is_some_and(|details| {
                details
                    .values_of(HitKind::ORDER)
                    .chain(details.values_of(HitKind::COPY))
                    .eq([mark])
            })
        };
        let offset_ms = u32::try_from(origin.time.0 - hour.0).ok()?;
        let old = *run
            .segment(hour)?
            .list
            .events_at(offset_ms)
            .find(is_origin)?;
        let (segment, mut new) = (run.segment_mut(hour)?, old);
        if segment.sums.is_none() || update.is_always_listed {
            update.apply(
                new.kind,
                &mut new.name,
                &mut new.details,
                &self.settings,
                interner,
            );
            segment.replace(old, new, interner.values());
        } else {
            // Before level 12, the sums of a segment with too many events to list were not reduced, so the event keeps its revenue.
            new.details = interner.change_details(new.details, |details| match update.status {
                CopyStatus::Order(_) => details.change_kind(HitKind::COPY, HitKind::ORDER),
                _ if update.is_reversible => details.change_kind(HitKind::ORDER, HitKind::COPY),
                _ => details.remove(HitKind::ORDER),
            });
            segment.list.replace(old, new);
        }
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

/// Returns an event's details with the amount, the items and the mark of the sale that it represents. Reports read the
/// exchange rate of an order from the ledger, and that of another sale from its event.
fn with_order(details: ValueId, order: &Sale, interner: &mut Interner) -> ValueId {
    let items = order
        .items
        .iter()
        .map(|item| (HitKind::ITEM, item_text(item)));
    let (mark_kind, rate) = if order.is_plain {
        (HitKind::COPY, order.rate.as_ref())
    } else {
        (HitKind::ORDER, None)
    };
    let mark = order
        .origin
        .map(|origin| (mark_kind, origin.mark.to_string()));
    let values: Vec<_> = items
        .chain(rate.map(|rate| (HitKind::RATE, rate_text(rate))))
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
    /// Creates the change that gives a further copy of an expired order its status.
    pub(super) fn after_expiry((copy, status): (SaleOrigin, CopyStatus)) -> Self {
        Self {
            copy,
            status,
            is_reversible: true,
            is_always_listed: true,
        }
    }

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
                HitKind::RATE,
            ] {
                details.remove(kind);
            }
            if self.is_always_listed && !details.has(HitKind::ALWAYS_LISTED) {
                details.add(HitKind::ALWAYS_LISTED, NO_VALUE);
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

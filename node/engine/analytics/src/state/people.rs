//! The linking of visitors to users.

use ringtail_proto::{
    EventFlags, EventRole, Presence, RowReader, is_placeholder_before_order_records,
    is_placeholder_id,
};

use super::{error::StateError, event_fields::EventFields, site_state::SiteState};
use crate::{
    ledger::{LinkTrust, UserEvent, VisitorKind, key_of},
    visit::applied_event::AppliedEvent,
    zone::MINUTE_MS,
};

impl SiteState {
    /// Links the visitor of an event to its user, and joins the visits that this connects.
    pub(super) fn link_user(
        &mut self,
        event: &EventFields<'_>,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        let flags = EventFlags(event.flags);
        let is_placeholder = if flags.uses_order_records() {
            is_placeholder_id
        } else {
            is_placeholder_before_order_records
        };
        if is_placeholder(event.user_id) {
            return Ok(());
        }
        let (user, is_absent) = (key_of(event.user_id), event.presence() == Presence::Absent);
        let kind = match (flags.has_lasting_visitor(), flags.follows_user()) {
            (false, _) => VisitorKind::Daily,
            (true, _) if !flags.uses_order_records() || is_absent => VisitorKind::Lasting,
            (true, false) => VisitorKind::Device,
            (true, true) if event.has_device() => VisitorKind::UserOnDevice,
            (true, true) => VisitorKind::Lasting,
        };
        let mut trust = if flags.has_unverified_user() {
            LinkTrust::Unverified
        } else {
            LinkTrust::Verified
        };
        // An id that stands for the user is not a device.
        if flags.uses_order_records()
            && !is_absent
            && !(flags.follows_user() && flags.has_lasting_visitor())
        {
            let visitor = self.ledger_mut().visitor_mut(event.visitor, rows)?;
            visitor.record(user, event.time_ms);
            if trust == LinkTrust::Unverified && visitor.is_crowded(event.time_ms) {
                trust = LinkTrust::Doubtful;
            }
        }
        let user_event = |visitor| UserEvent {
            time_ms: event.time_ms,
            visitor,
            kind,
        };
        let mut joins = Vec::new();
        self.ledger_mut().change_person(user, rows, |person| {
            person.link(user_event(event.visitor), trust, flags, &mut joins);
            if event.visitor_previous != 0 {
                person.link(user_event(event.visitor_previous), trust, flags, &mut joins);
            }
            if let Some(former) = event.extras.as_ref().and_then(|extras| extras.former_user)
                && flags.uses_order_records()
            {
                person.link_former_user(former, trust, event.time_ms);
            }
            if flags.follows_user()
                && !is_absent
                && trust != LinkTrust::Doubtful
                && event.role() != EventRole::Identify
            {
                person.add_event_without_device(user_event(event.visitor), flags, &mut joins);
            }
        })?;
        joins.retain(|join| join.event.time_ms >= self.expiry.applied.closed_before.0);
        for join in joins {
            if join.replaces_visitor {
                // Other users may have the device too. The start of the minute does not depend on the order of arrival.
                let time_ms = join.event.time_ms - join.event.time_ms.rem_euclid(MINUTE_MS);
                self.ledger_mut()
                    .visitor_mut(join.visitor, rows)?
                    .record(user, time_ms);
            }
            self.load_hot_state(rows)?;
            self.accept(AppliedEvent::from_join(join));
        }
        Ok(())
    }
}

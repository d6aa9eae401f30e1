//! The linking of visitors to users.

use ringtail_proto::{EventFlags, EventRole, RowReader, is_placeholder_user};

use super::{error::StateError, event_fields::EventFields, site_state::SiteState};
use crate::{
    ledger::{UserEvent, key_of},
    visit::applied_event::AppliedEvent,
};

impl SiteState {
    /// Links the visitor of an event to its user, and joins the visits that this connects.
    pub(super) fn link_user(
        &mut self,
        event: &EventFields<'_>,
        rows: &dyn RowReader,
    ) -> Result<(), StateError> {
        if is_placeholder_user(event.user_id) {
            return Ok(());
        }
        let flags = EventFlags(event.flags);
        let user_event = |visitor| UserEvent {
            time_ms: event.time_ms,
            visitor,
            is_lasting: flags.has_lasting_visitor(),
        };
        let mut joins = Vec::new();
        let person = self.ledger_mut().person_mut(key_of(event.user_id), rows)?;
        person.link(user_event(event.visitor), &mut joins);
        if event.visitor_previous != 0 {
            person.link(user_event(event.visitor_previous), &mut joins);
        }
        if flags.follows_user() && event.role() != EventRole::Identify {
            person.add_event_without_device(user_event(event.visitor), &mut joins);
        }
        joins.retain(|join| join.event.time_ms >= self.expiry.applied.closed_before.0);
        for join in joins {
            self.load_hot_state(rows)?;
            self.accept(AppliedEvent::from_join(join));
        }
        Ok(())
    }
}

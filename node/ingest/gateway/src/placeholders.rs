//! Removes the ids that identify nothing, such as `null`, so that they do not merge strangers or their orders.

use ringtail_proto::{EventRole, is_placeholder_id};

use crate::{Hit, event_ids::EventIds, ignored_fields::OptionalField};

/// Returns the hit without its placeholders, or `None` if it has none to remove.
pub(crate) fn remove<'a>(hit: &Hit<'a>, ids: &EventIds) -> Option<Hit<'a>> {
    let [in_visitor, in_user, in_order] = [hit.client_id(), hit.user(), hit.order_id()]
        .map(|id| id.is_some_and(|id| is_placeholder_id(id.as_bytes())));
    if !(in_visitor || in_user || in_order) {
        return None;
    }
    let (role, mut hit) = (hit.role(), hit.clone());
    if in_visitor {
        hit.visitor = None;
        hit.ignored_fields.add(OptionalField::Visitor);
    }
    // Without its user, an `identify` would count as a custom event. Replicas do not link placeholders.
    if in_user && role != EventRole::Identify {
        hit.user_id = None;
        hit.ignored_fields.add(OptionalField::UserId);
    }
    // The limits reject a refund or an update that keeps its placeholder.
    if in_order && !matches!(role, EventRole::Refund | EventRole::Update) {
        let id = *hit.id.get_or_insert_with(|| ids.next());
        hit.extras_mut().order_id = if role == EventRole::Order {
            format!("unknown-{id}")
        } else {
            String::new()
        };
        hit.has_replaced_order_id = true;
    }
    Some(hit)
}

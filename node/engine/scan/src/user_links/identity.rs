//! The identifiers from which the person of an event, a visit or an order follows.

use ringtail_analytics::{FoundVisit, Sale, block::key_of};
use ringtail_proto::is_placeholder_id;

use super::UserLinks;

/// The identifiers of an event, a visit or an order.
#[derive(Clone, Copy, Debug)]
pub struct Identity {
    /// The key of the user that the event states.
    user: Option<u64>,
    visitor: u64,
    /// The period of the visit.
    period: (i64, i64),
    /// The time of the event, or `None` for a whole visit.
    time_ms: Option<i64>,
}

/// Returns the key of a user id, or `None` for a placeholder.
pub(crate) fn user_key(user_id: &str) -> Option<u64> {
    let id = user_id.as_bytes();
    (!is_placeholder_id(id)).then(|| key_of(id))
}

impl Identity {
    /// Returns the identity of a visit. Of several users, its person is the last one.
    #[must_use]
    pub fn of_visit(visitor: u64, start_ms: i64, visit: Option<&FoundVisit>) -> Self {
        let found = visit.and_then(|visit| Some((visit.visitor?.0, visit.period)));
        let (visitor, period) = found.unwrap_or((visitor, (start_ms, start_ms)));
        Self {
            user: None,
            visitor,
            period,
            time_ms: None,
        }
    }

    /// Returns the identity of an event.
    #[must_use]
    pub fn of_event(user_id: &str, visitor: u64, time_ms: i64, visit: Option<&FoundVisit>) -> Self {
        Self {
            user: user_key(user_id),
            time_ms: Some(time_ms),
            ..Self::of_visit(visitor, time_ms, visit)
        }
    }

    /// Returns the identity of an order's buyer. A refund has none.
    #[must_use]
    pub fn of_buyer(sale: &Sale) -> Option<Self> {
        let origin = sale.origin.filter(|_| !sale.is_refund)?;
        Some(Self::of_event(
            &sale.user_id,
            origin.visitor.0,
            origin.time.0,
            None,
        ))
    }

    /// Returns the id whose links decide the person.
    #[must_use]
    pub fn id(&self) -> u64 {
        self.user.unwrap_or(self.visitor)
    }

    /// Returns the key of the stated user, or else of the device's user, or else the visitor.
    #[must_use]
    pub fn person(&self, links: &UserLinks) -> u64 {
        let user = match (self.user, self.time_ms) {
            (Some(user), _) => Some(links.merged().current(user)),
            (None, Some(time_ms)) => links.user_of_event(self.visitor, self.period, time_ms),
            (None, None) => links.user_at(self.visitor, self.period),
        };
        user.unwrap_or(self.visitor)
    }
}

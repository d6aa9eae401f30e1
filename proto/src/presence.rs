//! The one place that decides whether a person is present at an event. Stored data depends on these rules.

use crate::{EventFlags, EventRole, event_role::has_ending};

/// The events that a page sends as it loads.
const PASSIVE_EVENTS: [&str; 10] = [
    "view_item",
    "view_item_list",
    "view_promotion",
    "view_search_results",
    "CLS",
    "FCP",
    "FID",
    "INP",
    "LCP",
    "TTFB",
];
/// The endings of the names of events that billing, shipping and mail systems report.
const BACK_OFFICE_ENDINGS: [&str; 9] = [
    "renewal",
    "renewed",
    "shipped",
    "delivered",
    "fulfilled",
    "emailsent",
    "emailopened",
    "emailbounced",
    "invoicepaid",
];

/// The part that a person has in an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// The person did something. The event starts or continues a visit, and ends a bounce.
    Action = 1,
    /// The page did something. The event starts or continues a visit, but does not end a bounce.
    Passive = 2,
    /// A server or a file reports an action. The event joins the person's visit if there is one, and starts none.
    Remote = 3,
    /// Nobody is present. The event belongs to its person and its order, and to no visit.
    Absent = 4,
}

/// The facts about an event that decide its [`Presence`].
#[derive(Clone, Copy, Debug)]
pub struct PresenceEvidence<'a> {
    /// The name of the event.
    pub name: &'a [u8],
    /// Its flags, including those of the site's rules.
    pub flags: EventFlags,
    /// The way in which it is counted.
    pub role: EventRole,
    /// Whether it has a page.
    pub has_page: bool,
    /// Whether it has a browser or an operating system.
    pub has_device: bool,
    /// See [`EventExtras::anonymous`](crate::EventExtras::anonymous).
    pub is_anonymous: bool,
}

impl Presence {
    const ALL: [Self; 4] = [Self::Action, Self::Passive, Self::Remote, Self::Absent];

    /// Decides the presence of an event.
    #[must_use]
    pub fn of(event: PresenceEvidence<'_>) -> Self {
        let PresenceEvidence {
            name, flags, role, ..
        } = event;
        let default = if flags.is_interactive() {
            Self::Action
        } else {
            Self::Passive
        };
        if !flags.uses_order_records() || matches!(name, b"pageview" | b"engagement") {
            return default;
        }
        let is_stated = |presence: &Self| presence.flags() == flags.0 & EventFlags::STATED_PRESENCE;
        if let Some(stated) = Self::ALL.into_iter().find(is_stated) {
            return stated;
        }
        let names_no_device = flags.follows_user() || event.is_anonymous;
        if !event.has_device && (names_no_device || !event.has_page) {
            if role == EventRole::Mention
                || has_ending(name, &BACK_OFFICE_ENDINGS)
                || names_no_device && !flags.is_interactive()
            {
                return Self::Absent;
            }
            if role == EventRole::Order && (names_no_device || flags.is_from_event_file()) {
                return Self::Remote;
            }
        }
        if PASSIVE_EVENTS.iter().any(|known| known.as_bytes() == name) {
            Self::Passive
        } else {
            default
        }
    }

    /// Returns the [`EventFlags`] with which a sender states this presence.
    #[must_use]
    pub const fn flags(self) -> u32 {
        (self as u32) << EventFlags::STATED_PRESENCE.trailing_zeros()
    }

    /// Returns true if such an event ends a bounce.
    #[must_use]
    pub const fn is_interactive(self) -> bool {
        matches!(self, Self::Action | Self::Remote)
    }

    /// Returns the name in requests and exports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Action => "action",
            Self::Passive => "passive",
            Self::Remote => "remote",
            Self::Absent => "absent",
        }
    }

    /// Parses the output of [`Self::name`].
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|presence| presence.name() == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn presence_follows_from_the_name_and_from_what_the_sender_knows() {
        use EventRole::{Mention, Order, Plain};
        let (user_only, passive) = (EventFlags::FOLLOWS_USER, EventFlags::NOT_INTERACTIVE);
        for (name, flags, role, has_device, expected) in [
            ("signup", 0, Plain, true, Presence::Action),
            ("signup", 0, Plain, false, Presence::Action),
            ("purchase", 0, Order, false, Presence::Action),
            ("view_item", 0, Plain, true, Presence::Passive),
            ("variant", passive, Plain, false, Presence::Passive),
            ("purchase", user_only, Order, false, Presence::Remote),
            (
                "charge",
                user_only | passive,
                Order,
                false,
                Presence::Absent,
            ),
            ("Subscription Renewed", 0, Plain, false, Presence::Absent),
            ("Subscription Renewed", 0, Plain, true, Presence::Action),
            ("Payment Failed", 0, Mention, false, Presence::Absent),
            (
                "signup",
                Presence::Absent.flags(),
                Plain,
                true,
                Presence::Absent,
            ),
            (
                "pageview",
                Presence::Absent.flags(),
                Plain,
                true,
                Presence::Action,
            ),
        ] {
            let found = Presence::of(PresenceEvidence {
                name: name.as_bytes(),
                flags: EventFlags(flags | EventFlags::EXTRAS | EventFlags::ORDER_RECORDS),
                role,
                has_page: false,
                has_device,
                is_anonymous: false,
            });
            assert_eq!(found, expected, "{name} with the flags {flags}");
        }
    }
}

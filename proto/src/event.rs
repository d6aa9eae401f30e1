//! The output of the ingest pipeline: a parsed and enriched event that is either accepted or dropped with a reason.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Serialize};

use crate::{Acquisition, ClientInfo, DropReason, EventId, Geo, Text, UnixMillis, VisitorId};

/// The number of hours after its time at which an event is dropped as too late. Imports are exempt, and
/// [`EventFlags::OWN_TIME`] extends the limit.
pub const EVENT_AGE_HOURS_MAX: i64 = 72;
/// The number of days for which a sender may hold back an event that has its own time.
pub const QUEUED_DAYS_MAX: i64 = 30;

/// One event of one site, ready to be logged.
#[derive(Clone, Debug)]
pub struct Event {
    /// The event id. The gateway generates one if the client sent none.
    pub id: EventId,
    /// The client's visitor id, hashed, or the hash under today's salt.
    pub visitor: VisitorId,
    /// The hash under yesterday's salt, so that a visit is not split at midnight.
    pub visitor_previous: Option<VisitorId>,
    /// The client's own id of a known user.
    pub user_id: Option<Text>,
    /// `pageview`, `engagement` or a custom name.
    pub name: Text,
    /// The client's timestamp, if it sent one.
    pub time: Option<UnixMillis>,
    /// Path of the page with the allowed query parameters.
    pub page: Text,
    /// Host of the page.
    pub hostname: Text,
    /// Shared by all events of the same user agent, screen and language.
    pub client: Arc<ClientInfo>,
    /// Shared by all events from the same location.
    pub geo: Arc<Geo>,
    /// Shared by all events with the same traffic source.
    pub acquisition: Arc<Acquisition>,
    /// Custom properties, at most 30.
    pub properties: Vec<(Text, Text)>,
    /// Revenue of this event.
    pub revenue: Option<Revenue>,
    /// The encoded [`EventExtras`](crate::EventExtras), which require feature level 7.
    pub extras: Option<Text>,
    /// Maximum scroll depth in percent, for engagement events.
    pub scroll_depth: Option<u8>,
    /// Engaged time, for engagement events.
    pub engaged_ms: u32,
    /// Boolean attributes.
    pub flags: EventFlags,
    /// The drop reason, if the event is stored only so that reprocessing can recover it.
    pub dropped: Option<DropReason>,
}

/// Boolean attributes of an event, as a bit set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EventFlags(pub u32);

impl EventFlags {
    /// The event does not prevent its visit from counting as a bounce.
    pub const NOT_INTERACTIVE: u32 = 1;
    /// The event id identifies the imported log line, regardless of the file that contains the line.
    pub const NAMES_LINE: u32 = 2;
    /// All nodes of the ring had feature level 5 when the event arrived, so every replica applies the level 5 rules:
    /// revenue is recorded with its event count, undeclared properties are counted, and engagement counts from its
    /// start.
    pub const EVENT_LISTS: u32 = 4;
    /// All nodes of the ring had feature level 7 when the event arrived, so every replica ignores trailing slashes and
    /// surrounding spaces when it matches goals, reads the extras and links visitors to users.
    pub const EXTRAS: u32 = 8;
    /// The visitor id was chosen by the sender or derived from the user id, so it stays the same across days.
    pub const LASTING_VISITOR: u32 = 16;
    /// The sender named a user but not a device, so the event joins a visit of any visitor linked to that user.
    pub const FOLLOWS_USER: u32 = 32;
    /// The event was imported from a file of events. Only its id decides whether it is a duplicate, and that id is kept
    /// for as long as the event. The flag requires level 7.
    pub const FROM_EVENT_FILE: u32 = 64;
    /// All nodes of the ring had feature level 9 when the event arrived, so every replica decides its
    /// [`Presence`](crate::Presence), takes each attribute of a visit from the first event that knows it, and lets
    /// orders change. The following flags have no effect without this one.
    pub const ORDER_RECORDS: u32 = 128;
    /// The sender stated the event's time, so its id is kept for [`QUEUED_DAYS_MAX`] days.
    pub const OWN_TIME: u32 = 256;
    /// The event names a user and came without a write key.
    pub const UNVERIFIED_USER: u32 = 512;
    /// The three bits that hold the [`Presence`](crate::Presence) that the sender stated.
    pub const STATED_PRESENCE: u32 = 7 << 10;
    /// The event is not from a sender. Retention wrote it, and its extras are a summary of expired data. The flag requires
    /// [`Feature::Summaries`](crate::Feature::Summaries).
    pub const SUMMARY: u32 = 1 << 13;
    /// All nodes of the ring had feature level 10 when the event arrived. If it states an order with a key, a browser's copy
    /// gets its properties and its user, and must agree with it to supply an earlier visit.
    pub const KEYED_ORDERS: u32 = 1 << 14;
    /// All nodes of the ring had feature level 11 when the event arrived. If it came with a key, an event without one can
    /// take its place only if both have the same content. The next two flags have no effect without this one.
    pub const GUESSED_IDS: u32 = 1 << 15;
    /// A sender with a key chose the event's id, and the id is not a random UUID.
    pub const KEYED_ID: u32 = 1 << 16;
    /// A sender without a key chose the event's id, and the id is not a random UUID.
    pub const KEYLESS_ID: u32 = 1 << 17;
    /// All nodes of the ring had feature level 11 when the event arrived. From this event on, each hour of its site keeps up to
    /// 250,000 distinct values of a dimension instead of 10,000.
    pub const MANY_VALUES: u32 = 1 << 18;
    /// All nodes of the ring had feature level 12 when the event arrived. If it concerns an order, its visit lists the order's
    /// copies regardless of the limit on listed events, and corrects its sums when they change.
    pub const LISTED_ORDERS: u32 = 1 << 19;

    /// Adds the flags that the rules of a generation set on all events. The rules of level 9 build on those of level 7,
    /// so they do not apply to older events.
    #[must_use]
    pub const fn with_rules(self, rules: u32) -> Self {
        Self(
            self.0
                | if self.uses_extras() {
                    rules
                } else {
                    rules & !Self::ORDER_RECORDS
                },
        )
    }

    /// See [`Self::ORDER_RECORDS`].
    #[must_use]
    pub const fn uses_order_records(self) -> bool {
        self.0 & Self::ORDER_RECORDS != 0
    }

    /// See [`Self::KEYED_ORDERS`].
    #[must_use]
    pub const fn uses_keyed_orders(self) -> bool {
        self.uses_order_records() && self.0 & Self::KEYED_ORDERS != 0
    }

    /// See [`Self::GUESSED_IDS`].
    #[must_use]
    pub const fn detects_guessed_ids(self) -> bool {
        self.0 & Self::GUESSED_IDS != 0
    }

    /// See [`Self::KEYED_ID`].
    #[must_use]
    pub const fn has_keyed_id(self) -> bool {
        self.detects_guessed_ids() && self.0 & Self::KEYED_ID != 0
    }

    /// See [`Self::KEYLESS_ID`].
    #[must_use]
    pub const fn has_keyless_id(self) -> bool {
        self.detects_guessed_ids() && self.0 & Self::KEYLESS_ID != 0
    }

    /// See [`Self::MANY_VALUES`].
    #[must_use]
    pub const fn keeps_many_values(self) -> bool {
        self.0 & Self::MANY_VALUES != 0
    }

    /// See [`Self::LISTED_ORDERS`].
    #[must_use]
    pub const fn lists_orders(self) -> bool {
        self.0 & Self::LISTED_ORDERS != 0
    }

    /// See [`Self::SUMMARY`].
    #[must_use]
    pub const fn is_summary(self) -> bool {
        self.0 & Self::SUMMARY != 0
    }

    /// See [`Self::OWN_TIME`].
    #[must_use]
    pub const fn has_own_time(self) -> bool {
        self.uses_order_records() && self.0 & Self::OWN_TIME != 0
    }

    /// See [`Self::UNVERIFIED_USER`].
    #[must_use]
    pub const fn has_unverified_user(self) -> bool {
        self.uses_order_records() && self.0 & Self::UNVERIFIED_USER != 0
    }

    /// See [`Self::FROM_EVENT_FILE`].
    #[must_use]
    pub const fn is_from_event_file(self) -> bool {
        self.0 & Self::FROM_EVENT_FILE != 0
    }

    /// See [`Self::LASTING_VISITOR`]. The flag has no effect before level 7.
    #[must_use]
    pub const fn has_lasting_visitor(self) -> bool {
        self.uses_extras() && self.0 & Self::LASTING_VISITOR != 0
    }

    /// See [`Self::FOLLOWS_USER`]. The flag has no effect before level 7.
    #[must_use]
    pub const fn follows_user(self) -> bool {
        self.uses_extras() && self.0 & Self::FOLLOWS_USER != 0
    }

    /// Returns true if the event prevents its visit from counting as a bounce.
    #[must_use]
    pub const fn is_interactive(self) -> bool {
        self.0 & Self::NOT_INTERACTIVE == 0
    }

    /// Returns true if the id identifies an imported log line. Such an event is deduplicated regardless of its age.
    #[must_use]
    pub const fn names_line(self) -> bool {
        self.0 & Self::NAMES_LINE != 0
    }

    /// See [`Self::EVENT_LISTS`].
    #[must_use]
    pub const fn uses_event_lists(self) -> bool {
        self.0 & Self::EVENT_LISTS != 0
    }

    /// See [`Self::EXTRAS`].
    #[must_use]
    pub const fn uses_extras(self) -> bool {
        self.0 & Self::EXTRAS != 0
    }
}

/// The revenue of one event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Revenue {
    /// Millionths of the currency unit.
    pub amount_micros: i64,
    /// ISO 4217.
    pub currency: CurrencyCode,
}

/// ISO 4217 code: three upper-case ASCII letters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CurrencyCode([u8; 3]);

impl CurrencyCode {
    /// Parses three ASCII letters of either case.
    #[must_use]
    pub fn parse(text: &[u8]) -> Option<Self> {
        let letters: [u8; 3] = text.try_into().ok()?;
        letters
            .iter()
            .all(u8::is_ascii_alphabetic)
            .then(|| Self(letters.map(|letter| letter.to_ascii_uppercase())))
    }

    /// Returns the code as a string.
    #[must_use]
    pub fn as_str(&self) -> &str {
        std::str::from_utf8(&self.0).expect("three ASCII letters are UTF-8")
    }

    /// Returns the number of digits after the decimal point (the ISO 4217 minor unit).
    #[must_use]
    pub fn decimals(&self) -> u32 {
        match self.as_str() {
            "BIF" | "CLP" | "DJF" | "GNF" | "ISK" | "JPY" | "KMF" | "KRW" | "PYG" | "RWF"
            | "UGX" | "VND" | "VUV" | "XAF" | "XOF" | "XPF" => 0,
            "BHD" | "IQD" | "JOD" | "KWD" | "LYD" | "OMR" | "TND" => 3,
            _ => 2,
        }
    }

    /// Returns the code as ASCII bytes.
    #[must_use]
    pub const fn bytes(&self) -> &[u8; 3] {
        &self.0
    }
}

impl fmt::Display for CurrencyCode {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

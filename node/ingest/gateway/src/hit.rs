//! An event as a dialect parsed it, before the pipeline processes it.

use std::{borrow::Cow, net::IpAddr};

use ringtail_fields::InvalidValue;
use ringtail_proto::{
    EventExtras, EventFlags, EventId, EventRole, OrderDetails, Presence, Revenue, UnixMillis,
};

use crate::{
    IgnoredFields, StatedDevice, ignored_fields::OptionalField, steps::limits::CLIENT_ID_BYTES_MAX,
};

/// The exclusive limit of engaged time. 30 days on one page is not plausible.
const ENGAGED_MS_END: u32 = 30 * 86_400_000;

/// One event as it was sent: typed, but not yet limited, cleaned or enriched. It borrows from the request where
/// possible.
#[derive(Clone, Debug)]
pub struct Hit<'a> {
    /// The domain that the sender named.
    pub domain: &'a str,
    /// The sender's id of the event.
    pub id: Option<EventId>,
    /// `pageview`, `engagement` or a custom name.
    pub name: Cow<'a, str>,
    /// The URL of the page; empty when there is none.
    pub url: Cow<'a, str>,
    /// Where the visitor came from.
    pub referrer: Cow<'a, str>,
    /// The event time supplied by the sender.
    pub time: Option<UnixMillis>,
    /// The sender's id of the visitor. It is used only if the sender is trusted or the site accepts client ids.
    pub visitor: Option<Cow<'a, str>>,
    /// The sender's id of a known user.
    pub user_id: Option<Cow<'a, str>>,
    /// The visitor's user agent; empty when there is none.
    pub user_agent: Cow<'a, str>,
    /// The device as the sender describes it. It fills the fields that the user agent lacks.
    pub device: StatedDevice<'a>,
    /// The visitor's address.
    pub address: Option<IpAddr>,
    /// The visitor's language, or an `Accept-Language` header.
    pub language: Cow<'a, str>,
    /// Width of the screen in CSS pixels; 0 when unknown.
    pub screen_width: u32,
    /// Custom properties.
    pub properties: Vec<(Cow<'a, str>, Cow<'a, str>)>,
    /// The revenue of this event.
    pub revenue: Option<Revenue>,
    /// The order, the items and the other uncommon fields. The pipeline sets `trusted` and `anonymous`, and the
    /// currency of a rate that has none.
    pub extras: Option<Box<EventExtras>>,
    /// Deepest scroll in percent.
    pub scroll_depth: Option<u8>,
    /// The engaged time in milliseconds.
    pub engaged_ms: u32,
    /// False for events that do not end a bounce.
    pub is_interactive: bool,
    /// The presence that the sender stated.
    pub presence: Option<Presence>,
    /// True if the URL fragment is part of the page.
    pub is_hash_routed: bool,
    /// The `Origin` header; empty when there is none.
    pub origin: &'a str,
    /// The visitor's privacy preferences.
    pub signals: PrivacySignals,
    /// False if no user agent was recorded, or if the sender is known not to be a bot.
    pub is_tested_for_bots: bool,
    /// True if the sender has a write key. An app or server may then use its own user agent without being classified as
    /// a bot.
    pub is_trusted: bool,
    /// True if the sender named the site through a source. It may then choose its visitor id without a key.
    pub is_from_source: bool,
    /// True if the event is part of a batch, and false for a beacon.
    pub is_batched: bool,
    /// True if a server supplied no address for the visitor, so that `address` is the sender's own.
    pub has_server_address: bool,
    /// True if a server supplied no user agent for the visitor, so that `user_agent` is the sender's own.
    pub has_server_agent: bool,
    /// False if the address belongs to a proxy that serves people in any country.
    pub has_country: bool,
    /// False if the page is unknown, because the URL is empty or identifies only the site.
    pub has_page: bool,
    /// True if the order id that was sent was a placeholder.
    pub has_replaced_order_id: bool,
    /// The invalid fields that the dialect ignored.
    pub ignored_fields: IgnoredFields,
}

/// A visitor's privacy preferences.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PrivacySignals {
    /// `DNT: 1` or `Sec-GPC: 1`.
    pub do_not_track: bool,
    /// Whether consent was given, or `None` if it was not requested.
    pub consent: Option<bool>,
}

impl<'a> Hit<'a> {
    /// Creates a page view with only a domain and a URL.
    #[must_use]
    pub fn new(domain: &'a str, url: impl Into<Cow<'a, str>>) -> Self {
        let url = url.into();
        Self {
            domain,
            id: None,
            name: Cow::Borrowed("pageview"),
            has_page: !url.is_empty(),
            url,
            referrer: Cow::Borrowed(""),
            time: None,
            visitor: None,
            user_id: None,
            user_agent: Cow::Borrowed(""),
            device: StatedDevice::default(),
            address: None,
            language: Cow::Borrowed(""),
            screen_width: 0,
            properties: Vec::new(),
            revenue: None,
            extras: None,
            scroll_depth: None,
            engaged_ms: 0,
            is_interactive: true,
            presence: None,
            is_hash_routed: false,
            origin: "",
            signals: PrivacySignals::default(),
            is_tested_for_bots: true,
            is_trusted: false,
            is_from_source: false,
            is_batched: false,
            has_server_address: false,
            has_server_agent: false,
            has_country: true,
            has_replaced_order_id: false,
            ignored_fields: IgnoredFields::default(),
        }
    }

    /// Returns the extras, and creates them if there are none.
    pub fn extras_mut(&mut self) -> &mut EventExtras {
        self.extras.get_or_insert_default()
    }

    /// Sets the further fields of the order, unless they are all empty.
    pub(crate) fn set_order(&mut self, details: OrderDetails) {
        if details != OrderDetails::default() {
            self.extras_mut().order = Some(Box::new(details));
        }
    }

    /// Sets the presence from the fields `presence` and `interactive`.
    pub(crate) fn set_presence(
        &mut self,
        name: Result<Cow<'_, str>, InvalidValue>,
        is_interactive: Option<bool>,
    ) {
        let stated = name.and_then(|name| match &*name {
            "" => Ok(None),
            name => Presence::from_name(name).map(Some).ok_or(InvalidValue),
        });
        let stated = self
            .ignored_fields
            .value_or_ignore(OptionalField::Presence, stated);
        self.is_interactive = stated
            .map(Presence::is_interactive)
            .or(is_interactive)
            .unwrap_or(true);
        self.presence = stated.or((is_interactive == Some(true)).then_some(Presence::Action));
    }

    /// Returns the flags that hold the facts that feature level 9 needs.
    pub(crate) fn order_record_flags(&self) -> u32 {
        let flag = |is_set, flag| if is_set { flag } else { 0 };
        self.presence.map_or(0, Presence::flags)
            | flag(self.time.is_some(), EventFlags::OWN_TIME)
            | flag(
                self.user().is_some() && !self.is_trusted,
                EventFlags::UNVERIFIED_USER,
            )
    }

    /// Returns the visitor id that the sender chose, unless it is empty.
    pub(crate) fn client_id(&self) -> Option<&str> {
        self.visitor.as_deref().filter(|id| !id.is_empty())
    }

    /// Returns true if the sender may state who the visitor is.
    pub(crate) const fn may_name_visitor(&self) -> bool {
        self.is_trusted || self.is_from_source
    }

    /// Returns the user id, unless it is empty.
    pub(crate) fn user(&self) -> Option<&str> {
        self.user_id.as_deref().filter(|id| !id.is_empty())
    }

    /// Returns the order id without surrounding spaces, or `None` if the sender gave none.
    pub(crate) fn order_id(&self) -> Option<&str> {
        let id = &self.extras.as_ref()?.order_id;
        (!id.is_empty()).then(|| id.trim())
    }

    /// Returns true if the event names a visitor, a user or an order.
    pub(crate) fn has_identifier(&self) -> bool {
        self.visitor.is_some() || self.user_id.is_some() || self.order_id().is_some()
    }

    /// Returns the way in which the event will be counted.
    pub(crate) fn role(&self) -> EventRole {
        EventRole::of(
            self.name.trim().as_bytes(),
            EventFlags(EventFlags::ORDER_RECORDS),
            self.order_id().is_some(),
            self.revenue.is_some(),
            self.user().is_some(),
        )
    }

    /// Returns a visitor or user id if it is valid, and otherwise records the field as ignored.
    pub(crate) fn id_or_ignore(
        &mut self,
        field: OptionalField,
        id: Result<Cow<'a, str>, InvalidValue>,
    ) -> Option<Cow<'a, str>> {
        match id {
            Ok(id) if id.len() <= CLIENT_ID_BYTES_MAX => (!id.is_empty()).then_some(id),
            _ => {
                self.ignored_fields.add(field);
                None
            }
        }
    }

    /// Sets the scroll depth and the engaged time. The depth is capped at 100 percent, which it can exceed if a page
    /// shrinks. An implausible engaged time, which old scripts report, is ignored.
    pub(crate) fn set_engagement(&mut self, scroll_depth: Option<u32>, engaged_ms: Option<u32>) {
        self.scroll_depth = scroll_depth.map(|depth| depth.min(100) as u8);
        self.engaged_ms = engaged_ms.unwrap_or_default();
        if self.engaged_ms >= ENGAGED_MS_END {
            self.engaged_ms = 0;
            self.ignored_fields.add(OptionalField::EngagedTime);
        }
    }
}

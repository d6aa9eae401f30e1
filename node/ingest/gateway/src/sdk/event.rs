//! An event of another product, with its fields assigned to their meanings but not converted yet.

use std::borrow::Cow;

use super::{
    Value,
    json::DEPTH_MAX,
    shop::{ORDER_ID_KEYS, ShopFields},
};
use crate::{StatedDevice, responses::EventError};

/// The meaning of an event.
#[derive(Clone, Debug, Default)]
pub(crate) enum EventKind<'a> {
    PageView,
    /// The view of a screen with this name in an app. It counts as a page view of `/NAME`.
    Screen(Value<'a>),
    /// An interactive event. It may be a shop event.
    Action(Value<'a>),
    /// An interactive event with a category and this action. The action is free text, so it is never a shop event.
    Structured(Value<'a>),
    /// A non-interactive event, which does not end a bounce.
    Passive(Value<'a>),
    /// Engaged time, scroll depth or Web Vitals of a page.
    Engagement,
    /// A link between the visitor and the user.
    Identify,
    /// Bookkeeping of the vendor, or a feature that Ringtail does not have. It is acknowledged and not stored.
    #[default]
    Unmapped,
    Invalid(EventError),
}

/// An event as a dialect has read it.
#[derive(Clone, Debug, Default)]
pub(crate) struct SdkEvent<'a> {
    pub(crate) kind: EventKind<'a>,
    pub(crate) id: Value<'a>,
    /// True if the protocol requires ids to be unique only among the events of one person.
    pub(crate) has_personal_id: bool,
    /// The time of the event on the sender's clock.
    pub(crate) time: Value<'a>,
    /// The time at which the request left, on the sender's clock.
    pub(crate) sent_at: Value<'a>,
    /// True if the SDK writes `sent_at` into its stored batch, which may leave days later.
    pub(crate) stores_sent_at: bool,
    /// The time between the event and its sending, for a protocol that states it instead of a time.
    pub(crate) age_ms: Option<f64>,
    /// The anonymous id of the device.
    pub(crate) visitor: Value<'a>,
    pub(crate) user: Value<'a>,
    /// An id that `user` replaces. It may be anonymous or a user's.
    pub(crate) former_user: Value<'a>,
    /// The person's user agent and address, if the event states them.
    pub(crate) user_agent: Value<'a>,
    pub(crate) ip: Value<'a>,
    /// Whether the request came from the person's device rather than a server, if the protocol indicates it.
    pub(crate) is_from_device: Option<bool>,
    pub(crate) device: StatedDevice<'a>,
    pub(crate) language: Value<'a>,
    /// A width, or a resolution such as `1280x720`.
    pub(crate) screen: Value<'a>,
    pub(crate) consent: Option<bool>,
    /// A URL, or a path on the site's domain.
    pub(crate) url: Value<'a>,
    /// The query string with its `?`. It applies if `url` is a path without one.
    pub(crate) query: Value<'a>,
    pub(crate) referrer: Value<'a>,
    pub(crate) title: Value<'a>,
    /// The source, medium, name, content and term. They apply if the URL has no campaign.
    pub(crate) campaign: [Value<'a>; 5],
    /// The time at which the SDK first saw the campaign, if it remembers campaigns.
    pub(crate) campaign_time: Value<'a>,
    /// True if the SDK repeats a campaign on later events without stating its time.
    pub(crate) remembers_campaign: bool,
    /// The link of the event. Its campaign applies if it opened an app.
    pub(crate) link: Value<'a>,
    /// The screen of an app on which the event happened. It applies if there is no URL.
    pub(crate) screen_name: Value<'a>,
    pub(crate) search_term: Value<'a>,
    pub(crate) engaged_ms: Option<f64>,
    pub(crate) scroll_percent: Option<f64>,
    /// LCP, INP and CLS.
    pub(crate) vitals: [Option<f64>; 3],
    /// The shop fields that have a place of their own in the protocol. Others are found among the properties.
    pub(crate) shop: ShopFields<'a>,
    /// The application's properties, the most important first.
    pub(crate) properties: Vec<(Cow<'a, str>, Value<'a>)>,
}

/// The parameters of a campaign, in the order of [`SdkEvent::campaign`].
pub(super) const CAMPAIGN_PARAMETERS: [&str; 5] = [
    "utm_source",
    "utm_medium",
    "utm_campaign",
    "utm_content",
    "utm_term",
];

impl EventKind<'_> {
    pub(crate) fn invalid(field: &str, message: &str) -> Self {
        Self::Invalid(EventError::malformed(field, message))
    }
}

impl<'a> SdkEvent<'a> {
    /// Makes the event invalid unless the JSON from which it was read is an object within the nesting limit.
    pub(crate) fn checked(mut self, json: Value<'_>) -> Self {
        if !json.is_object() {
            self.kind = EventKind::invalid("event", "must be an object");
        } else if json.is_too_deep() {
            let message = format!("is nested more than {DEPTH_MAX} levels deep");
            self.kind = EventKind::invalid("event", &message);
        }
        self
    }

    /// Adds a property of the application. UTM parameters become the campaign, and the ids of advertising networks,
    /// which SDKs copy from the URL, are discarded because they identify a person.
    pub(crate) fn add_property(&mut self, key: impl Into<Cow<'a, str>>, value: Value<'a>) {
        if !value.is_present() {
            return;
        }
        let key = key.into();
        if key.starts_with("utm_") {
            let mut fields = CAMPAIGN_PARAMETERS.iter().zip(&mut self.campaign);
            if let Some((_, field)) = fields.find(|(name, _)| **name == key) {
                *field = value;
            }
        } else if !is_click_id(&key) {
            if key == "url" {
                self.link = value;
            }
            self.properties.push((key, value));
        }
    }

    pub(crate) fn add_properties(&mut self, object: Value<'a>) {
        for (key, value) in object.members() {
            self.add_property(key, value);
        }
    }

    /// Takes the name of Mixpanel's or PostHog's library, after the URL. In browsers and apps, these libraries persist
    /// properties and repeat them on all later events. The campaign of a click is in the URL or the link.
    pub(crate) fn set_library(&mut self, name: &str) {
        self.remembers_campaign = match name.trim_start_matches("posthog-") {
            "web" => self.url.raw().contains("://"),
            "android" | "flutter" | "ios" | "iphone" | "react-native" | "swift" | "unity" => true,
            _ => false,
        };
    }

    /// Returns true if the event follows a click whose campaign only its properties can state.
    pub(super) fn reports_click(&self) -> bool {
        let (EventKind::Action(name) | EventKind::Passive(name)) = self.kind else {
            return false;
        };
        name.raw() == "Application Installed"
            || name.raw() == "Deep Link Opened" && !self.link.is_present()
    }

    /// Returns the name of the screen that stands for the page.
    pub(super) fn app_screen(&self) -> Option<Value<'a>> {
        match self.kind {
            EventKind::Screen(name) => Some(name),
            _ => Some(self.screen_name).filter(|name| name.is_present() && !self.url.is_present()),
        }
    }

    /// Returns true if the event reports the opening of an app.
    pub(super) fn opens_app(&self) -> bool {
        let (EventKind::Action(name) | EventKind::Passive(name)) = self.kind else {
            return false;
        };
        let endings = ["Deep Link Opened", "Application Opened"];
        endings.iter().any(|ending| name.raw().ends_with(ending))
    }

    /// Returns the order id among the properties.
    pub(crate) fn order_id_property(&self) -> Option<Value<'a>> {
        super::shop::property(&self.properties, &ORDER_ID_KEYS)
    }

    /// Returns an event of another kind with the same person, time and page.
    pub(crate) fn with_kind(&self, kind: EventKind<'a>) -> Self {
        Self {
            kind,
            shop: ShopFields::default(),
            properties: Vec::new(),
            ..*self
        }
    }

    /// Returns an event that links a visitor to a user.
    pub(crate) fn link(&self, visitor: Value<'a>, user: Value<'a>) -> Self {
        Self {
            visitor,
            user,
            ..self.with_kind(EventKind::Identify)
        }
    }

    /// Like [`Self::link`], and also merges the user with the id `former_user`, if there is one, into `user`.
    pub(crate) fn alias(
        &self,
        visitor: Value<'a>,
        former_user: Value<'a>,
        user: Value<'a>,
    ) -> Self {
        Self {
            former_user,
            ..self.link(visitor, user)
        }
    }
}

/// Returns true for the events that mobile SDKs send by themselves. Amplitude adds a prefix to these names.
pub(crate) fn is_lifecycle_event(name: &str) -> bool {
    matches!(
        name.strip_prefix("Application "),
        Some("Installed" | "Opened" | "Foregrounded" | "Backgrounded" | "Updated")
    )
}

fn is_click_id(key: &str) -> bool {
    key.ends_with("clid")
        || matches!(
            key,
            "gbraid"
                | "wbraid"
                | "gclsrc"
                | "gad_source"
                | "li_fat_id"
                | "rdt_cid"
                | "sccid"
                | "igshid"
                | "epik"
                | "mc_cid"
                | "ko_click_id"
                | "_kx"
        )
}

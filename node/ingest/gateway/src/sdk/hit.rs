//! The conversion of an SDK's event to a hit.

use std::{borrow::Cow, net::IpAddr};

use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use ringtail_fields::NO_CURRENCY;
use ringtail_proto::{EventExtras, EventRole, UnixMillis, Vendor, is_placeholder_id, subject_hash};

use super::{DerivedIds, EventKind, SdkEvent, Value, event::CAMPAIGN_PARAMETERS, time};
use crate::{
    Hit, PrivacySignals, RequestContext, SiteRules, StatedDevice,
    address::parse_hop,
    dialects::extras::round_vitals,
    ignored_fields::OptionalField,
    responses::EventError,
    steps::limits::{PROPERTIES_MAX, PROPERTY_KEY_CHARS_MAX, PROPERTY_VALUE_CHARS_MAX, is_longer},
};

/// The characters of a screen's name that would end the path of a URL.
const PATH_DELIMITERS: &AsciiSet = &CONTROLS.add(b'?').add(b'#').add(b'%').add(b'\\');

/// The age from which a remembered campaign belongs to an earlier visit.
const CAMPAIGN_AGE_MS_MAX: i64 = 30 * 60_000;

/// The request and the site of an event.
#[derive(Clone, Copy)]
pub(crate) struct SdkSender<'a> {
    pub(crate) vendor: Vendor,
    pub(crate) context: &'a RequestContext<'a>,
    pub(crate) site: &'a SiteRules,
    /// True if the request has a write key or the source's secret.
    pub(crate) is_trusted: bool,
    /// The sender's own address, and the visitor's address if a server forwarded it in a header.
    pub(crate) addresses: (IpAddr, Option<IpAddr>),
    pub(crate) receipt: UnixMillis,
}

impl<'a> SdkSender<'a> {
    /// Converts an event. Returns `None` for an event that Ringtail does not store.
    pub(crate) fn hit(
        &self,
        mut event: SdkEvent<'a>,
        ids: &mut DerivedIds,
    ) -> Result<Option<Hit<'a>>, EventError> {
        let mut hit = Hit::new(self.site.domain(), self.url(&event));
        let url_without_campaign = self.has_remembered_campaign(&event).then(|| {
            event.campaign = Default::default();
            self.url(&event)
        });
        hit.has_page = event.url.is_present() || event.app_screen().is_some();
        hit.referrer = event.referrer.text();
        self.attribute(&event, &mut hit);
        match std::mem::take(&mut event.kind) {
            EventKind::Invalid(error) => return Err(error),
            EventKind::Unmapped => return Ok(None),
            EventKind::Identify if hit.user_id.is_none() => return Ok(None),
            EventKind::Identify => set_login(&event, &mut hit),
            EventKind::Engagement => set_engagement(&event, &mut hit),
            EventKind::PageView | EventKind::Screen(_) if event.title.is_present() => {
                hit.extras_mut().title = event.title.text().into_owned();
            }
            EventKind::PageView | EventKind::Screen(_) => {}
            EventKind::Structured(action) => {
                hit.name = action.text();
                if matches!(
                    &*hit.name,
                    "pageview" | "engagement" | "identify" | "refund"
                ) {
                    let category = event.properties.iter().find(|(key, _)| key == "category");
                    let category = category.map_or("custom".into(), |(_, value)| value.text());
                    hit.name = format!("{category}: {}", hit.name).into();
                }
            }
            kind @ (EventKind::Action(name) | EventKind::Passive(name)) => {
                hit.name = match name.text() {
                    // Ringtail's own events with these names are not listed in reports.
                    name if matches!(&*name, "engagement" | "identify") => {
                        format!("custom: {name}").into()
                    }
                    name => name,
                };
                hit.is_interactive = matches!(kind, EventKind::Action(_));
                let shop = std::mem::take(&mut event.shop);
                shop.apply(
                    &mut hit,
                    &mut event.properties,
                    self.default_currency(),
                    self.site.lacks_order_records,
                );
            }
        }
        if event.search_term.is_present() {
            hit.extras_mut().search_term = event.search_term.text().into_owned();
        }
        set_properties(std::mem::take(&mut event.properties), &mut hit);
        let time = time::parse(event.time)?;
        let skew_ms = time::skew_ms(event.sent_at, self.receipt);
        // A stored sending time can show that a clock is fast, but a slow one looks like a wait.
        let skew_ms = if event.stores_sent_at {
            skew_ms.min(0)
        } else {
            skew_ms
        };
        hit.time = match (time, event.age_ms) {
            (Some(time), _) => Some(time.0.saturating_add(skew_ms)),
            (None, age_ms) => age_ms.map(|age_ms| self.receipt.0.saturating_sub(age_ms as i64)),
        }
        .map(UnixMillis);
        let sent_id = event.id.text();
        let sent_id =
            (!sent_id.is_empty()).then(|| ids.sent(&hit, &sent_id, event.has_personal_id));
        // GA4's senders do not retry, so equal partial refunds are separate refunds.
        let may_be_retry = self.vendor != Vendor::Ga4 && hit.role() == EventRole::Refund;
        let time = time.or(may_be_retry.then_some(UnixMillis(0)));
        hit.id = sent_id
            .flatten()
            .or_else(|| ids.derive(&hit, time, self.site.lacks_order_records));
        // The id depends on the URL with the campaign, so that it matches the id that an older node gave the event.
        if let Some(url) = url_without_campaign {
            hit.url = url;
        }
        Ok(Some(hit))
    }

    /// Returns true if the event has a campaign that its SDK repeats from an earlier click.
    fn has_remembered_campaign(&self, event: &SdkEvent<'a>) -> bool {
        if !event.campaign.iter().any(|value| value.is_present()) {
            return false;
        }
        if let Ok(Some(seen)) = time::parse(event.campaign_time) {
            let time = time::parse(event.time)
                .ok()
                .flatten()
                .unwrap_or(self.receipt);
            return time.0.saturating_sub(seen.0) > CAMPAIGN_AGE_MS_MAX;
        }
        event.remembers_campaign && !event.reports_click()
    }

    /// Sets the fields that describe the person. A public id suffices to state them.
    fn attribute(&self, event: &SdkEvent<'a>, hit: &mut Hit<'a>) {
        let context = self.context;
        let id =
            |value: Value<'a>| Some(value.text()).filter(|id| !is_placeholder_id(id.as_bytes()));
        (hit.visitor, hit.user_id) = (id(event.visitor), id(event.user));
        (hit.is_batched, hit.is_from_source) = (true, true);
        hit.is_trusted = self.is_trusted;
        hit.origin = context.origin;

        let states_agent = event.user_agent.is_present();
        let has_browser_agent =
            context.user_agent.starts_with("Mozilla/") && context.user_agent.contains('(');
        let is_browser = !context.origin.is_empty() || (has_browser_agent && !states_agent);
        let app_device = StatedDevice::of_matomo_app(if states_agent {
            event.user_agent.raw()
        } else {
            &context.user_agent
        });
        let is_from_device = event
            .is_from_device
            .unwrap_or(is_browser || app_device.is_some());
        hit.user_agent = if states_agent {
            event.user_agent.text()
        } else {
            Cow::Borrowed(&context.user_agent)
        };
        hit.device = app_device.unwrap_or(event.device);
        hit.has_server_agent = !states_agent && !is_browser && !is_from_device;
        // An SDK's own user agent is not tested for bots if the event has a visitor or user id.
        let is_anonymous = hit.visitor.is_none() && hit.user_id.is_none() && !self.is_trusted;
        hit.is_tested_for_bots = states_agent || is_browser || is_anonymous;

        let (own, forwarded) = self.addresses;
        let stated = event.ip.is_present().then(|| parse_hop(event.ip.raw()));
        let address = stated.unwrap_or(forwarded.or(is_from_device.then_some(own)));
        // An address of 0.0.0.0 asks for the request's address not to be used.
        let address = address.filter(|address| !address.is_unspecified());
        hit.has_server_address = address.is_none();
        hit.has_country = address.is_some();
        hit.address = address.or(Some(own));

        hit.language = match event.language.text() {
            language if language.is_empty() => Cow::Borrowed(context.accept_language),
            language if language.contains('_') => Cow::Owned(language.replace('_', "-")),
            language => language,
        };
        let width = event.screen.raw().split(['x', '.']).next();
        hit.screen_width = width
            .and_then(|width| width.parse().ok())
            .unwrap_or_default();
        // An application's property may mean another consent, so `consent: true` is used and `consent: false` is ignored.
        let mut properties = event.properties.iter();
        let has_consent =
            properties.any(|(key, value)| key == "consent" && value.flag() == Some(true));
        hit.signals = PrivacySignals {
            consent: event.consent.or(has_consent.then_some(true)),
            ..context.signals
        };
    }

    /// Returns the absolute URL of the page, with the event's campaign.
    fn url(&self, event: &SdkEvent<'a>) -> Cow<'a, str> {
        let domain = self.site.domain();
        let mut url = event.url.text();
        if let Some(name) = event.app_screen() {
            let name = name.text();
            let path = utf8_percent_encode(name.trim_start_matches('/'), PATH_DELIMITERS);
            url = format!("https://{domain}/{path}").into();
        } else if url.starts_with('/') {
            let query = event.query.text();
            let is_missing = query.starts_with('?') && !url.contains('?');
            let query = if is_missing { &*query } else { "" };
            url = format!("https://{domain}{url}{query}").into();
        }
        if event.opens_app()
            && !url.contains('?')
            && let Some((_, query)) = event.link.text().split_once('?')
        {
            url = if url.is_empty() {
                format!("https://{domain}/?{query}")
            } else {
                format!("{url}?{query}")
            }
            .into();
        }
        if !event.campaign.iter().any(|value| value.is_present()) || url.contains("utm_") {
            return url;
        }
        let mut url = if url.is_empty() {
            format!("https://{domain}/")
        } else {
            url.into_owned()
        };
        for (name, value) in CAMPAIGN_PARAMETERS.iter().zip(event.campaign) {
            url.push(if url.contains('?') { '&' } else { '?' });
            url.extend([name, "="]);
            url.extend(utf8_percent_encode(&value.text(), NON_ALPHANUMERIC));
        }
        Cow::Owned(url)
    }

    /// Returns the site's currency, or else the one that the vendor assumes.
    fn default_currency(&self) -> &'a str {
        match (self.site.config().currency.as_str(), self.vendor) {
            ("", Vendor::Matomo | Vendor::Snowplow) => NO_CURRENCY,
            ("", _) => "USD",
            (currency, _) => currency,
        }
    }
}

fn set_login(event: &SdkEvent<'_>, hit: &mut Hit<'_>) {
    hit.name = Cow::Borrowed("identify");
    let former = event.former_user.text();
    if !is_placeholder_id(former.as_bytes()) && hit.user() != Some(&former) {
        hit.extras_mut().former_user = Some(subject_hash::key_of(former.as_bytes()));
    }
}

fn set_engagement(event: &SdkEvent<'_>, hit: &mut Hit<'_>) {
    hit.name = Cow::Borrowed("engagement");
    // Casting a float saturates.
    let whole = |number: Option<f64>| number.map(|number| number.round() as u32);
    hit.set_engagement(whole(event.scroll_percent), whole(event.engaged_ms));
    if event.vitals.iter().any(Option::is_some) {
        let vitals: EventExtras = round_vitals(event.vitals, &mut hit.ignored_fields);
        hit.extras = Some(Box::new(vitals));
    }
}

/// Keeps the first properties that are scalars within the limits. The application cannot react to a refusal, so an
/// invalid property is left out and the event still counts.
fn set_properties<'a>(properties: Vec<(Cow<'a, str>, Value<'a>)>, hit: &mut Hit<'a>) {
    for (key, value) in properties {
        let value = value.text();
        let is_valid = !value.is_empty()
            && !is_longer(&key, PROPERTY_KEY_CHARS_MAX)
            && !is_longer(&value, PROPERTY_VALUE_CHARS_MAX);
        if is_valid && hit.properties.len() < PROPERTIES_MAX {
            hit.properties.push((key, value))
        } else {
            hit.ignored_fields.add(OptionalField::Props)
        }
    }
}

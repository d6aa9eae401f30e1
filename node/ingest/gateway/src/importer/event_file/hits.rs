//! Converts the records of a file to the pipeline's input.

use std::borrow::Cow;

use ringtail_event_file::{FileEvent, FileOptions, describe_json_error};
use ringtail_proto::{EventExtras, UnixMillis};
use url::form_urlencoded;

use crate::{
    Hit, address::parse_hop, dialects::events::BodyEvent, event_ids::parse_event_id,
    request_context::RequestContext, sender::BatchSender,
};

const CAMPAIGN_KEYS: [&str; 5] = [
    "utm_source",
    "utm_medium",
    "utm_campaign",
    "utm_content",
    "utm_term",
];

/// Reads an event of `/api/v1/events`. Its time is required and may lack an offset.
pub(super) fn from_json<'a>(
    json: &'a str,
    domain: &'a str,
    context: &'a RequestContext<'a>,
    options: &FileOptions,
) -> Result<Hit<'a>, String> {
    let mut event: BodyEvent<'a> =
        serde_json::from_str(json).map_err(|error| describe_json_error(&error))?;
    let time = event
        .take_time()
        .text()
        .ok()
        .filter(|time| !time.is_empty());
    let time = options
        .notation
        .timestamp(&time.ok_or("time: is required")?, &options.zone);
    let time = time.map_err(|error| format!("time: {error}"))?;
    let mut hit = event
        .into_hit(domain, &BatchSender::import(context))
        .map_err(|it| it.error)?;
    hit.time = Some(UnixMillis(time.as_millisecond()));
    Ok(hit)
}

pub(super) fn from_event<'a>(event: &'a FileEvent<'_>, domain: &'a str) -> Result<Hit<'a>, String> {
    let non_empty = |text: &'a str| (!text.is_empty()).then_some(Cow::Borrowed(text));
    let is_exported = event.exported.is_some();
    if event.name == "refund" && event.extras.order_id.is_empty() && !is_exported {
        return Err("the refund has no order id".to_owned());
    }
    if event
        .extras
        .rate
        .as_ref()
        .is_some_and(|rate| rate.nanos == 0)
    {
        return Err("rate: must be positive".to_owned());
    }
    let address = non_empty(&event.ip).map(|ip| parse_hop(&ip).ok_or("ip: must be an IP address"));
    let [.., language] = &event.client;
    let properties = event.properties.iter();
    let mut hit = Hit {
        id: parse_event_id(&event.id, &event.name),
        name: Cow::Borrowed(&event.name),
        referrer: if is_exported {
            "".into()
        } else {
            with_scheme(&event.referrer)
        },
        time: Some(UnixMillis(event.time_ms)),
        visitor: non_empty(&event.visitor),
        user_id: non_empty(&event.user_id),
        user_agent: Cow::Borrowed(&event.user_agent),
        address: address.transpose()?,
        language: Cow::Borrowed(language),
        screen_width: event.screen_width,
        properties: properties
            .map(|(key, value)| (Cow::Borrowed(&**key), Cow::Borrowed(&**value)))
            .collect(),
        revenue: event.revenue,
        extras: (event.extras != EventExtras::default()).then(|| Box::new(event.extras.clone())),
        is_interactive: !event.is_passive,
        presence: event.presence,
        is_trusted: true,
        is_batched: true,
        has_page: !event.url.is_empty(),
        ..Hit::new(domain, page_url(event, domain))
    };
    hit.set_engagement(event.scroll_depth, event.engaged_ms);
    Ok(hit)
}

/// Returns an absolute URL that carries the event's campaign, unless the URL has its own.
fn page_url<'a>(event: &'a FileEvent<'_>, domain: &str) -> Cow<'a, str> {
    if event.exported.is_some() {
        // The pipeline only checks this URL against the site's limits and excluded paths.
        return ["https://", domain, "/", event.url.trim_start_matches('/')]
            .concat()
            .into();
    }
    let campaign = CAMPAIGN_KEYS
        .into_iter()
        .zip(&event.campaign)
        .filter(|(_, value)| !value.is_empty());
    let adds_campaign = campaign.clone().next().is_some() && !event.url.contains("utm_source=");
    let host = if event.hostname.is_empty() {
        domain
    } else {
        &event.hostname
    };
    let url = match event.url.starts_with('/') || event.url.is_empty() && adds_campaign {
        true => ["https://", host, &event.url].concat().into(),
        false if event.url.trim_start_matches("www.").starts_with(host) => with_scheme(&event.url),
        false => Cow::Borrowed(&*event.url),
    };
    if !adds_campaign {
        return url;
    }
    let url = url.split('#').next().unwrap_or_default();
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(campaign)
        .finish();
    [url, if url.contains('?') { "&" } else { "?" }, &query]
        .concat()
        .into()
}

/// Completes an address such as `example.com/page`.
fn with_scheme(url: &str) -> Cow<'_, str> {
    if url.split('/').next().is_some_and(|host| host.contains('.')) {
        ["https://", url].concat().into()
    } else {
        url.into()
    }
}

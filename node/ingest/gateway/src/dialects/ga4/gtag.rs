//! `/g/collect`: the query string describes the page and the visitor, and each line of the body is an event.

use std::{borrow::Cow, slice};

use actix_web::{
    HttpRequest, HttpResponse,
    http::{Method, StatusCode},
};
use ringtail_proto::Vendor;

use super::{kind, set_parameter};
use crate::{
    CollectError,
    dialect::Dialect,
    intake::Intake,
    sdk::{
        Credential, Emit, EventKind, ItemFields, Query, SdkBatch, SdkEvent, SdkOutcome, Value,
        body_text, response,
    },
};

/// The maximum number of lines. `gtag.js` sends at most 20, and each line repeats the work for the query string.
const LINES_MAX: usize = 100;

/// The requests of `gtag.js` and of its imitations.
pub(crate) struct GtagDialect;

impl Dialect for GtagDialect {
    const NAME: &'static str = "ga4";
    const PATHS: &'static [&'static str] = &["/g/collect"];
    const METHODS: &'static [Method] = &[Method::POST, Method::GET];
    const HAS_RETRIES: bool = false;
    const IS_VENDOR: bool = true;

    type Events = SdkBatch;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<SdkBatch, CollectError> {
        let body = body_text(body);
        let lines = || body.lines().filter(|line| !line.trim().is_empty());
        let found = lines().count();
        if found > LINES_MAX {
            let events_max = LINES_MAX;
            return Err(CollectError::TooManyEvents { found, events_max });
        }
        let shared = Query::parse(request.query_string());
        let lines: Vec<_> = lines().map(Query::parse).collect();
        let (no_line, mut number) = (Query::default(), 0);
        intake.sdk_batch(
            Vendor::Ga4,
            if lines.is_empty() {
                slice::from_ref(&no_line)
            } else {
                &lines
            },
            |line| Credential::token(line.get("tid").or(shared.get("tid"))),
            |line, emit| {
                number += 1;
                read(&shared, line, number, emit);
            },
        )
    }

    fn respond(request: &HttpRequest, outcome: SdkOutcome) -> HttpResponse {
        response::success(request, StatusCode::NO_CONTENT, &outcome).finish()
    }
}

fn read(shared: &Query<'_>, line: &Query<'_>, number: usize, emit: Emit<'_>) {
    let mut event = SdkEvent {
        is_from_device: Some(true),
        has_personal_id: true,
        ..SdkEvent::default()
    };
    let (mut name, mut stamp, mut items) = (Value::Absent, [""; 3], Vec::new());
    let (mut path, mut consent_state, mut updates_consent) = ("", "", false);
    for (key, value) in shared.iter().chain(line.iter()) {
        match key {
            "en" => name = value,
            "cid" => event.visitor = value,
            "uid" => event.user = value,
            "dl" => event.url = value,
            "dp" => path = value.raw(),
            "dr" => event.referrer = value,
            "dt" => event.title = value,
            "ul" => event.language = value,
            "sr" => event.screen = value,
            "_uip" | "uip" => event.ip = value,
            "_et" => event.engaged_ms = value.number(),
            "cu" => event.shop.currency = value,
            "cs" => event.campaign[0] = value,
            "cm" => event.campaign[1] = value,
            "cn" => event.campaign[2] = value,
            "cc" => event.campaign[3] = value,
            "ck" => event.campaign[4] = value,
            "gcs" => consent_state = value.raw(),
            "gcu" => updates_consent = value.flag() == Some(true),
            "_p" => stamp[0] = value.raw(),
            "_s" => stamp[1] = value.raw(),
            "tfd" => stamp[2] = value.raw(),
            _ => match key.split_once('.') {
                Some(("ep" | "epn", key)) => set_parameter(&mut event, Cow::Borrowed(key), value),
                None if is_item(key) => items.push(split_item(value.raw())),
                _ => {}
            },
        }
    }
    let url = with_path(event.url.raw(), path);
    event.url = url.as_deref().map_or(event.url, Value::from);
    for fields in &items {
        event.shop.add_item(item(fields));
    }
    // Imitations repeat the page's id and the hit's number, but only `gtag.js` adds the time since the page loaded.
    let id = stamp.iter().all(|part| !part.is_empty()).then(|| {
        let own = line.iter().flat_map(|(key, value)| [key, value.raw()]);
        let parts: Vec<_> = stamp.into_iter().chain(own).collect();
        format!("{number}&{}", parts.join("&"))
    });
    event.id = id.as_deref().unwrap_or_default().into();
    event.kind = kind(name, &mut event);
    event.consent = analytics_consent(consent_state);
    // After a change of consent, the tag repeats the view with which the page loaded, so both get the same id. If only
    // analytics was accepted, it sends an engagement instead.
    let [page, hit_number, _] = stamp;
    let load_id = (id.is_some() && (updates_consent || hit_number == "1"))
        .then(|| format!("{page}&{}", event.url.raw()));
    match load_id.as_deref().map(Value::from) {
        Some(id)
            if matches!(event.kind, EventKind::PageView) && (number == 1 || updates_consent) =>
        {
            event.id = id
        }
        Some(id)
            if updates_consent && consent_state == "G101" && name.raw() == "user_engagement" =>
        {
            emit(SdkEvent {
                id,
                ..event.with_kind(EventKind::PageView)
            })
        }
        _ => {}
    }
    // Any event carries the engaged time since the previous one. That of a page view belongs to the previous page.
    let is_named = matches!(event.kind, EventKind::Action(_) | EventKind::Passive(_));
    let engagement =
        (is_named && event.engaged_ms.is_some()).then(|| event.with_kind(EventKind::Engagement));
    emit(event);
    engagement.map(emit);
}

/// Returns the URL with the path that the page has set, or `None` if it has set none. The query keeps the campaign.
fn with_path(url: &str, path: &str) -> Option<String> {
    let path = path
        .split(['?', '#'])
        .next()
        .filter(|path| path.starts_with('/'))?;
    let Ok(mut url) = url::Url::parse(url) else {
        return Some(path.to_owned());
    };
    url.set_path(path);
    Some(url.into())
}

/// Reads the state of consent mode. Its fourth character is the consent to analytics, as in `G101`.
fn analytics_consent(state: &str) -> Option<bool> {
    match state.as_bytes().get(3)? {
        b'0' => Some(false),
        b'1' => Some(true),
        _ => None,
    }
}

/// Returns true for `pr1`, `pr2` and so on.
fn is_item(key: &str) -> bool {
    key.strip_prefix("pr")
        .is_some_and(|number| number.parse::<u8>().is_ok())
}

/// Splits `idMUG-1~nmMug~pr19.9` into its fields. A `~` within a value is doubled.
fn split_item(text: &str) -> Vec<Cow<'_, str>> {
    if !text.contains("~~") {
        return text.split('~').map(Cow::Borrowed).collect();
    }
    let text = text.replace("~~", "\0");
    text.split('~')
        .map(|field| field.replace('\0', "~").into())
        .collect()
}

fn item<'a>(fields: &'a [Cow<'a, str>]) -> ItemFields<'a> {
    let mut item = ItemFields::default();
    for (key, value) in fields.iter().filter_map(|field| field.split_at_checked(2)) {
        let field = match key {
            "id" => &mut item.id,
            "nm" => &mut item.name,
            "ca" => &mut item.category,
            "va" => &mut item.variant,
            "pr" => &mut item.price,
            "qt" => &mut item.quantity,
            _ => continue,
        };
        *field = value.into();
    }
    item
}

//! Matomo's tracking API: one event in a query string or a form, or a bulk request of query strings.

use std::borrow::Cow;

use actix_web::{
    HttpRequest, HttpResponse,
    http::{Method, StatusCode, header},
};
use ringtail_proto::Vendor;
use serde_json::json;

use crate::{
    CollectError,
    dialect::Dialect,
    http::header_str,
    intake::Intake,
    sdk::{
        Credential, Document, Emit, EventKind, ItemFields, Query, SdkBatch, SdkEvent, SdkOutcome,
        Value, body_text, response,
    },
};

/// `matomo.php`, and its former name.
pub(crate) struct MatomoDialect;

/// The form of response that a request asked for.
pub(crate) enum MatomoReply {
    Image,
    Empty,
    Bulk,
}

/// The parameters of one event: a query string, or an object in a bulk request.
struct Parameters<'a> {
    query: Query<'a>,
    object: Value<'a>,
    /// The page of an event without a `url`, such as the image for browsers without JavaScript.
    default_url: Value<'a>,
}

impl Dialect for MatomoDialect {
    const NAME: &'static str = "matomo";
    const PATHS: &'static [&'static str] = &["/matomo.php", "/piwik.php"];
    const METHODS: &'static [Method] = &[Method::POST, Method::GET];
    const HAS_RETRIES: bool = false;
    const IS_VENDOR: bool = true;

    type Events = SdkBatch<MatomoReply>;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<Self::Events, CollectError> {
        let (query, body) = (request.query_string(), body_text(body));
        if !body.trim_start().starts_with('{') {
            let text = [query, body.trim()].join("&");
            let event = [Parameters {
                default_url: header_str(request, header::REFERER)
                    .unwrap_or_default()
                    .into(),
                ..Parameters::of(&text, Value::Absent)
            }];
            let batch = receive(&event, Value::Absent, intake)?;
            return Ok(batch.with_reply(match event[0].get("send_image").flag() {
                Some(false) => MatomoReply::Empty,
                _ => MatomoReply::Image,
            }));
        }
        let (query, document) = (Query::parse(query), Document::parse("body", &body)?);
        let [requests, token] = document.root().pick(["requests", "token_auth"]);
        if !requests.is_array() {
            return Err(CollectError::malformed("requests", "must be an array"));
        }
        let requests = intake.sdk_elements(requests.elements())?;
        let texts: Vec<_> = requests.iter().map(|request| request.text()).collect();
        let events = texts.iter().zip(requests).map(|(text, object)| {
            // A request is a query string, with or without the URL before it.
            let query = text.split_once('?').filter(|(url, _)| !url.contains('='));
            Parameters::of(query.map_or(text, |(_, query)| query), object)
        });
        let batch = receive(
            &events.collect::<Vec<_>>(),
            token.or(query.get("token_auth")),
            intake,
        )?;
        Ok(batch.with_reply(MatomoReply::Bulk))
    }

    fn respond(request: &HttpRequest, outcome: SdkOutcome<MatomoReply>) -> HttpResponse {
        match outcome.reply {
            MatomoReply::Image => response::image(request, &outcome),
            MatomoReply::Empty => {
                response::success(request, StatusCode::NO_CONTENT, &outcome).finish()
            }
            MatomoReply::Bulk => {
                let invalid: Vec<_> = outcome.dropped.iter().map(|event| event.position).collect();
                response::success(request, StatusCode::OK, &outcome).json(json!({
                    "status": "success",
                    "tracked": outcome.accepted(),
                    "invalid": invalid.len(),
                    "invalid_indices": invalid,
                }))
            }
        }
    }
}

impl<'a> Parameters<'a> {
    fn of(query: &'a str, object: Value<'a>) -> Self {
        let query = Query::parse(query);
        Self {
            query,
            object,
            default_url: Value::Absent,
        }
    }

    fn iter(&self) -> impl Iterator<Item = (Cow<'_, str>, Value<'_>)> {
        let query = self
            .query
            .iter()
            .map(|(key, value)| (Cow::Borrowed(key), value));
        let object: Value<'_> = self.object;
        query.chain(object.members())
    }

    fn get(&self, name: &str) -> Value<'_> {
        self.query.get(name).or(self.object.get(name))
    }
}

fn receive(
    events: &[Parameters<'_>],
    token: Value<'_>,
    intake: &mut Intake<'_>,
) -> Result<SdkBatch, CollectError> {
    intake.sdk_batch(
        Vendor::Matomo,
        events,
        |event| Credential {
            token: event.get("idsite"),
            secret: event.get("token_auth").or(token).unless("anonymous"),
            url: event.get("url").or(event.default_url),
        },
        read,
    )
}

fn read(parameters: &Parameters<'_>, emit: Emit<'_>) {
    let mut event = SdkEvent {
        url: parameters.default_url,
        ..SdkEvent::default()
    };
    let [mut action, mut goal, mut items] = [Value::Absent; 3];
    let mut kind = EventKind::PageView;
    let mut is_recorded = true;
    for (key, value) in parameters.iter().filter(|(_, value)| value.is_present()) {
        match &*key {
            "url" => event.url = value,
            "urlref" => event.referrer = value,
            "action_name" => event.title = value,
            "cid" => event.visitor = value,
            "_id" => event.visitor = event.visitor.or(value),
            "uid" => event.user = value,
            "ua" => event.user_agent = value,
            "cip" => event.ip = value,
            "lang" => event.language = value,
            "res" => event.screen = value,
            "_rcn" => event.campaign[2] = value,
            "_rck" => event.campaign[4] = value,
            "_refts" => event.campaign_time = value,
            "cdt" => event.time = value,
            "cdo" => event.age_ms = value.number().map(|seconds| seconds.abs() * 1e3),
            "consent" => event.consent = value.flag(),
            "rec" => is_recorded = value.flag() != Some(false),
            "e_a" => action = value,
            "e_c" => event.add_property("category", value),
            "e_n" => event.add_property("label", value),
            "e_v" => event.add_property("value", value),
            "idgoal" => goal = value,
            "ec_id" => event.shop.order_id = value,
            "revenue" => event.shop.revenue = value,
            "ec_items" => items = value,
            "link" | "download" => {
                let name = if key == "link" {
                    "Outbound Link: Click"
                } else {
                    "File Download"
                };
                kind = EventKind::Action(name.into());
                event.add_property("url", value);
            }
            "search" => {
                kind = EventKind::Action("search".into());
                event.search_term = value;
            }
            // Content impressions, and the requests of plugins for media, forms and crashes.
            "c_n" | "ca" | "ma_id" | "fa_vid" | "fa_id" if matches!(kind, EventKind::PageView) => {
                kind = EventKind::Unmapped;
            }
            other if other.starts_with("dimension") => event.add_property(key, value),
            _ => {}
        }
    }
    let goal_name = goal.is_present().then(|| format!("Goal {}", goal.text()));
    let item_list = items.is_array().then_some(items);
    let items = items.text();
    let document = (!items.is_empty()).then(|| Document::parse("ec_items", &items).ok());
    event.kind = match goal.raw() {
        _ if !is_recorded => EventKind::Unmapped,
        // A ping repeats the parameters of its page.
        _ if parameters.get("ping").flag() == Some(true) => EventKind::Engagement,
        "0" if event.shop.order_id.is_present() => EventKind::Action("purchase".into()),
        "0" => EventKind::Action("add_to_cart".into()),
        "" if action.is_present() => EventKind::Structured(action),
        "" => kind,
        _ => EventKind::Action(goal_name.as_deref().unwrap_or_default().into()),
    };
    let parsed = document
        .as_ref()
        .map(|document| document.as_ref().map_or(Value::Absent, Document::root));
    if let Some(list) = item_list.or(parsed) {
        event.shop.has_invalid_items = !list.is_array();
        list.elements()
            .for_each(|line| event.shop.add_item(item(line)));
    }
    emit(event);
}

/// Reads `[sku, name, category, price, quantity]`.
fn item(line: Value<'_>) -> ItemFields<'_> {
    let mut fields = line.elements();
    let [id, name, category, price, quantity] =
        std::array::from_fn(|_| fields.next().unwrap_or_default());
    ItemFields {
        id,
        name,
        category,
        price,
        quantity,
        ..ItemFields::default()
    }
}

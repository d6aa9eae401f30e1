//! Snowplow's tracker protocol: a batch of flat objects, or one event in a query string.

mod self_describing;

use std::{borrow::Cow, collections::HashMap};

use actix_web::{
    HttpRequest, HttpResponse,
    http::{Method, StatusCode, header::ContentType},
};
use ringtail_proto::Vendor;

use crate::{
    CollectError,
    dialect::Dialect,
    intake::Intake,
    sdk::{
        Credential, Document, Emit, EventKind, ItemFields, Query, SdkBatch, SdkEvent, SdkOutcome,
        Value, body_text, response,
    },
};

/// The routes of a Snowplow collector.
pub(crate) struct SnowplowDialect;

/// The items of the `ti` events in a request, by app and order.
type OrderItems<'a> = HashMap<[&'a str; 2], Vec<ItemFields<'a>>>;

impl Dialect for SnowplowDialect {
    const NAME: &'static str = "snowplow";
    const PATHS: &'static [&'static str] =
        &["/com.snowplowanalytics.snowplow/tp2", "/i", "/ice.png"];
    const METHODS: &'static [Method] = &[Method::POST, Method::GET];
    const IS_VENDOR: bool = true;

    type Events = SdkBatch;

    fn parse(
        request: &HttpRequest,
        body: &[u8],
        intake: &mut Intake<'_>,
    ) -> Result<SdkBatch, CollectError> {
        if request.method() == Method::GET {
            let query = Query::parse(request.query_string());
            return intake.sdk_batch(
                Vendor::Snowplow,
                &[&query],
                |query| credential([query.get("aid"), query.get("url")]),
                |query, emit| {
                    let fields = query.iter().map(|(key, value)| (Cow::Borrowed(key), value));
                    read(fields, &mut OrderItems::new(), emit);
                },
            );
        }
        let body = body_text(body);
        let document = Document::parse("body", &body)?;
        let events = document.root().get("data");
        if !events.is_array() {
            return Err(CollectError::malformed("data", "must be an array"));
        }
        let events = intake.sdk_elements(events.elements())?;
        let mut items = order_items(&events);
        intake.sdk_batch(
            Vendor::Snowplow,
            &events,
            |event| credential(event.pick(["aid", "url"])),
            |json, emit| {
                read(json.members(), &mut items, &mut |event| {
                    emit(event.checked(*json))
                })
            },
        )
    }

    fn respond(request: &HttpRequest, outcome: SdkOutcome) -> HttpResponse {
        if request.method() == Method::GET {
            return response::image(request, &outcome);
        }
        let mut response = response::success(request, StatusCode::OK, &outcome);
        response.content_type(ContentType::plaintext()).body("ok")
    }
}

fn credential([app, url]: [Value<'_>; 2]) -> Credential<'_> {
    Credential {
        url,
        ..Credential::token(app)
    }
}

/// Collects the lines of orders, which the older form of a sale sends as separate events.
fn order_items<'a>(events: &[Value<'a>]) -> OrderItems<'a> {
    let mut items = OrderItems::new();
    for event in events.iter().filter(|event| event.get("e").raw() == "ti") {
        let mut item = ItemFields::default();
        event
            .members()
            .for_each(|(key, value)| set_item_field(&key, value, &mut item));
        let order = event.pick(["aid", "ti_id"]).map(Value::raw);
        items.entry(order).or_default().push(item);
    }
    items
}

fn set_item_field<'a>(key: &str, value: Value<'a>, item: &mut ItemFields<'a>) {
    match key {
        "ti_sk" => item.id = value,
        "ti_nm" | "ti_na" => item.name = value,
        "ti_ca" => item.category = value,
        "ti_pr" => item.price = value,
        "ti_qu" => item.quantity = value,
        _ => {}
    }
}

fn read<'a>(
    fields: impl Iterator<Item = (Cow<'a, str>, Value<'a>)>,
    order_items: &mut OrderItems<'a>,
    emit: Emit<'_>,
) {
    let mut event = SdkEvent::default();
    let mut item = ItemFields::default();
    let mut encoded = self_describing::Encoded::default();
    let [mut kind, mut app, mut action, mut true_time, mut network_id] = [Value::Absent; 5];
    let [mut offset, mut window, mut page] = [Value::Absent; 3];
    for (key, value) in fields {
        match &*key {
            "e" => kind = value,
            "aid" => app = value,
            "eid" => event.id = value,
            "duid" => event.visitor = value,
            "tnuid" | "nuid" => network_id = value,
            "uid" => event.user = value,
            "ip" => event.ip = value,
            "ua" => event.user_agent = value,
            "lang" => event.language = value,
            "res" => event.screen = value,
            "p" if matches!(value.raw(), "mob" | "tv" | "cnsl" | "iot") => {
                event.is_from_device = Some(true)
            }
            "url" => event.url = value,
            "refr" => event.referrer = value,
            "page" => event.title = value,
            "dtm" => event.time = value,
            "stm" => event.sent_at = value,
            "ttm" => true_time = value,
            "pp_may" => offset = value,
            "vp" => window = value,
            "ds" => page = value,
            "se_ac" => action = value,
            "se_ca" => event.add_property("category", value),
            "se_la" => event.add_property("label", value),
            "se_pr" => event.add_property("property", value),
            "se_va" => event.add_property("value", value),
            "tr_id" => event.shop.order_id = value,
            "tr_tt" => event.shop.revenue = value,
            "tr_cu" | "ti_cu" => event.shop.currency = value,
            "ti_id" => event.add_property("order_id", value),
            "ue_pr" | "ue_px" => encoded.event = value,
            "co" | "cx" => encoded.contexts = value,
            other => set_item_field(other, value, &mut item),
        }
    }
    if true_time.is_present() {
        (event.time, event.sent_at) = (true_time, Value::Absent);
    }
    event.visitor = event.visitor.or(network_id);
    event.kind = match kind.raw() {
        "pv" => EventKind::PageView,
        "pp" => {
            event.scroll_percent = scroll_percent(offset, window, page);
            EventKind::Engagement
        }
        "se" => EventKind::Structured(action),
        "tr" => {
            let items = order_items.remove(&[app.raw(), event.shop.order_id.raw()]);
            items
                .into_iter()
                .flatten()
                .for_each(|item| event.shop.add_item(item));
            EventKind::Action("purchase".into())
        }
        // A line is also an event of its own, because its order may arrive in another request.
        "ti" => {
            event.shop.add_item(item);
            EventKind::Passive("transaction_item".into())
        }
        "ue" => return self_describing::read(event, encoded, true, emit),
        _ => EventKind::invalid("e", "must be pv, pp, se, ue, tr or ti"),
    };
    // Apps name their visitor in a context.
    if event.visitor.is_present() {
        emit(event)
    } else {
        self_describing::read(event, encoded, false, emit)
    }
}

/// Returns the depth of the window's bottom, from the scroll offset and two sizes of the form `WIDTHxHEIGHT`.
fn scroll_percent(offset: Value<'_>, window: Value<'_>, page: Value<'_>) -> Option<f64> {
    let height = |size: Value<'_>| Value::from(size.raw().split_once('x')?.1).number();
    let page = height(page).filter(|height| *height > 0.0)?;
    Some((offset.number()? + height(window)?) / page * 100.0)
}

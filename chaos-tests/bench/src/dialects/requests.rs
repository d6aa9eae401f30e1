//! The same events in each protocol, with the further fields that its SDKs add.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

/// An id that is valid for every vendor.
pub(super) const SOURCE_ID: &str = "G-BENCH12345";
pub(super) const AGENT: &str = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36";

/// A format of batches.
pub(super) struct Protocol {
    pub(super) figure: &'static str,
    pub(super) vendor: &'static str,
    pub(super) batch_events: usize,
    /// GA4's batches have a single visitor.
    pub(super) events_per_visitor: u64,
    /// Returns the path and the body.
    pub(super) request: fn(&[Sample]) -> (String, String),
}

const fn protocol(
    figure: &'static str,
    vendor: &'static str,
    request: fn(&[Sample]) -> (String, String),
) -> Protocol {
    Protocol {
        figure,
        vendor,
        batch_events: 100,
        events_per_visitor: 5,
        request,
    }
}

pub(super) const NATIVE: Protocol = protocol("", "native", native);

pub(super) const PROTOCOLS: &[Protocol] = &[
    Protocol {
        batch_events: 20,
        events_per_visitor: 20,
        ..protocol("dialect_gtag", "ga4", gtag)
    },
    Protocol {
        batch_events: 25,
        events_per_visitor: 25,
        ..protocol("dialect_measurement", "ga4", measurement)
    },
    protocol("dialect_segment", "segment", segment),
    protocol("dialect_posthog_server", "posthog", |samples| {
        posthog(samples, 0)
    }),
    protocol("dialect_posthog_browser", "posthog", |samples| {
        posthog(samples, 35)
    }),
    protocol("dialect_amplitude", "amplitude", amplitude),
    protocol("dialect_mixpanel", "mixpanel", mixpanel),
    protocol("dialect_snowplow", "snowplow", snowplow),
    protocol("dialect_matomo", "matomo", matomo),
    protocol("dialect_umami", "umami", umami),
];

impl Protocol {
    pub(super) fn domain(&self) -> String {
        format!("{}.example", self.vendor)
    }
}

/// A page view with a title or, every fifth time, a custom event with two properties.
pub(super) struct Sample {
    id: String,
    visitor: String,
    ip: String,
    url: String,
    referrer: &'static str,
    title: Option<String>,
    label: String,
    time_ms: i64,
}

impl Sample {
    pub(super) fn new(number: u64, events_per_visitor: u64, now_ms: i64) -> Self {
        let (visitor, product) = (number / events_per_visitor, number * 31 % 500);
        let uuid = |number: u64| {
            uuid::Uuid::from_u128(u128::from(number + 1).wrapping_mul(u128::MAX / 0x9e37_79b9))
        };
        Self {
            id: uuid(number).to_string(),
            visitor: uuid(visitor).to_string(),
            ip: format!("{}.{}.0.1", 60 + visitor % 30, visitor % 251),
            url: format!("https://shop.example/products/{product}"),
            referrer: "https://www.google.com/",
            title: (number % 5 != 4).then(|| format!("Product {product}")),
            label: format!("video-{product}"),
            time_ms: now_ms - 30_000 + (number % events_per_visitor) as i64 * 1_000,
        }
    }

    /// Returns the name of the event, given the protocol's name for a page view.
    fn name(&self, page_view: &'static str) -> &'static str {
        if self.title.is_some() {
            page_view
        } else {
            "play"
        }
    }

    /// Adds the properties of a custom event to an object.
    fn with_properties(&self, mut object: Value) -> Value {
        if let Some(fields) = object.as_object_mut().filter(|_| self.title.is_none()) {
            fields.extend([
                ("category".into(), json!("video")),
                ("label".into(), json!(self.label)),
            ]);
        }
        object
    }

    fn time(&self) -> String {
        jiff::Timestamp::from_millisecond(self.time_ms)
            .unwrap_or_default()
            .to_string()
    }
}

fn query(pairs: &[(&str, &str)]) -> String {
    url::form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .finish()
}

fn each(samples: &[Sample], event: impl Fn(&Sample) -> Value) -> Vec<Value> {
    samples.iter().map(event).collect()
}

fn native(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        json!({
            "id": it.id, "name": it.name("pageview"), "time": it.time_ms, "visitor": it.visitor, "ip": it.ip, "user_agent": AGENT,
            "url": it.url, "referrer": it.referrer, "title": it.title, "props": it.with_properties(json!({})),
        })
    });
    (
        "/api/v1/events".into(),
        json!({"site": NATIVE.domain(), "events": events}).to_string(),
    )
}

fn gtag(samples: &[Sample]) -> (String, String) {
    let visitor = samples.first().map_or("", |it| &it.visitor);
    let shared = query(&[
        ("tid", SOURCE_ID),
        ("cid", visitor),
        ("dr", "https://www.google.com/"),
    ]);
    let lines = samples.iter().map(|it| match &it.title {
        Some(title) => query(&[("en", "page_view"), ("dl", &it.url), ("dt", title)]),
        None => query(&[
            ("en", "play"),
            ("dl", &it.url),
            ("ep.category", "video"),
            ("ep.label", &it.label),
        ]),
    });
    let path = format!(
        "/g/collect?v=2&gtm=45je&_p=1&ul=en-gb&sr=1280x720&_s=1&sid=1798260711&sct=1&seg=1&{shared}"
    );
    (path, lines.collect::<Vec<_>>().join("\r\n"))
}

fn measurement(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        let parameters = json!({
            "page_location": it.url, "page_referrer": it.referrer, "page_title": it.title, "session_id": 1_798_260_711,
            "engagement_time_msec": 100,
        });
        json!({"name": it.name("page_view"), "timestamp_micros": it.time_ms * 1_000, "params": it.with_properties(parameters)})
    });
    let (visitor, ip) = samples.first().map(|it| (&it.visitor, &it.ip)).unzip();
    let body =
        json!({"client_id": visitor, "ip_override": ip, "user_agent": AGENT, "events": events});
    (
        format!("/mp/collect?measurement_id={SOURCE_ID}"),
        body.to_string(),
    )
}

fn segment(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        let page =
            json!({"url": it.url, "path": "/products", "title": it.title, "referrer": it.referrer});
        let (call, properties) = match it.title {
            Some(_) => ("page", page.clone()),
            None => ("track", it.with_properties(json!({}))),
        };
        json!({
            "type": call, "event": it.name(""), "messageId": format!("node-next-1798261296781-{}", it.id), "timestamp": it.time(),
            "anonymousId": it.visitor, "integrations": {}, "properties": properties,
            "context": {"ip": it.ip, "userAgent": AGENT, "page": page, "library": {"name": "@segment/analytics-node", "version": "3.1.0"}},
            "_metadata": {"nodeVersion": "v20.20.2", "jsRuntime": "node"},
        })
    });
    let sent_at = samples.last().map(Sample::time);
    (
        "/v1/batch".into(),
        json!({"writeKey": SOURCE_ID, "sentAt": sent_at, "batch": events}).to_string(),
    )
}

/// posthog-js adds about 35 properties about the browser, the session and itself.
fn posthog(samples: &[Sample], further_properties: usize) -> (String, String) {
    let events = each(samples, |it| {
        let mut properties = it.with_properties(json!({
            "$current_url": it.url, "$referrer": it.referrer, "$ip": it.ip, "$raw_user_agent": AGENT, "title": it.title,
            "$lib": "posthog-node", "$lib_version": "6.0.5", "$is_server": true, "$geoip_disable": true,
        }));
        if let Some(fields) = properties.as_object_mut() {
            fields.extend((0..further_properties).map(|number| {
                (
                    format!("$session_entry_{number}"),
                    json!("a value of 20 letters"),
                )
            }));
            fields.extend(
                (further_properties > 0).then(|| ("$device_id".to_owned(), json!(it.visitor))),
            );
        }
        json!({"event": it.name("$pageview"), "uuid": it.id, "distinct_id": it.visitor, "timestamp": it.time(), "properties": properties})
    });
    let path = if further_properties > 0 {
        "/e/"
    } else {
        "/i/v1/analytics/events"
    };
    (
        path.into(),
        json!({"api_key": SOURCE_ID, "batch": events}).to_string(),
    )
}

fn amplitude(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        let page = json!({"[Amplitude] Page Location": it.url, "[Amplitude] Page Title": it.title, "referrer": it.referrer});
        json!({
            "event_type": it.name("[Amplitude] Page Viewed"), "insert_id": it.id, "device_id": it.visitor, "time": it.time_ms,
            "session_id": it.time_ms, "ip": it.ip, "user_agent": AGENT, "event_id": 7, "library": "amplitude-node-ts/1.5.83",
            "event_properties": it.with_properties(page),
        })
    });
    (
        "/2/httpapi".into(),
        json!({"api_key": SOURCE_ID, "events": events}).to_string(),
    )
}

fn mixpanel(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        let properties = json!({
            "token": SOURCE_ID, "distinct_id": format!("$device:{}", it.visitor), "$device_id": it.visitor, "$insert_id": it.id,
            "time": it.time_ms, "ip": it.ip, "$current_url": it.url, "$referrer": it.referrer, "current_page_title": it.title,
            "mp_lib": "node", "$lib_version": "0.24.0",
        });
        json!({"event": it.name("$mp_web_page_view"), "properties": it.with_properties(properties)})
    });
    (
        "/track?ip=0".into(),
        query(&[("data", &STANDARD.encode(json!(events).to_string()))]),
    )
}

fn snowplow(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        let action = it.title.is_none().then_some(("play", "video", &it.label));
        json!({
            "e": if it.title.is_some() { "pv" } else { "se" }, "eid": it.id, "aid": SOURCE_ID, "duid": it.visitor, "ip": it.ip,
            "ua": AGENT, "url": it.url, "refr": it.referrer, "page": it.title, "p": "srv", "tv": "node-4.8.0", "tna": "shop",
            "dtm": it.time_ms.to_string(), "stm": it.time_ms.to_string(),
            "se_ac": action.map(|it| it.0), "se_ca": action.map(|it| it.1), "se_la": action.map(|it| it.2),
        })
    });
    (
        "/com.snowplowanalytics.snowplow/tp2".into(),
        json!({"data": events}).to_string(),
    )
}

fn matomo(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        let own = match &it.title {
            Some(title) => query(&[("action_name", title)]),
            None => query(&[("e_c", "video"), ("e_a", "play"), ("e_n", &it.label)]),
        };
        let shared = query(&[
            ("_id", &it.visitor),
            ("url", &it.url),
            ("urlref", it.referrer),
            ("ua", AGENT),
            ("cip", &it.ip),
        ]);
        json!(format!(
            "?idsite={SOURCE_ID}&rec=1&apiv=1&cdt={}&{shared}&{own}",
            it.time_ms / 1_000
        ))
    });
    (
        "/matomo.php".into(),
        json!({"requests": events}).to_string(),
    )
}

fn umami(samples: &[Sample]) -> (String, String) {
    let events = each(samples, |it| {
        let payload = json!({
            "website": SOURCE_ID, "name": it.name(""), "hostname": "shop.example", "url": it.url.strip_prefix("https://shop.example"),
            "referrer": it.referrer, "title": it.title, "ip": it.ip, "userAgent": AGENT, "data": it.with_properties(json!({})),
        });
        json!({"type": "event", "payload": payload})
    });
    ("/api/batch".into(), json!(events).to_string())
}

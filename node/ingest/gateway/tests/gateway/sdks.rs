//! Tests of the dialects of other products. Each sends requests and compares the events that reach the sink.

mod amounts;
mod amplitude;
mod apps;
mod campaigns;
mod credentials;
mod encodings;
mod fuzz;
mod ga4;
mod matomo;
mod mixpanel;
mod posthog;
mod segment;
mod shared_rules;
mod snowplow;
mod umami;

use std::fmt::Write as _;

use actix_web::{
    App,
    http::{Method, header::HeaderMap},
    test::{self, TestRequest},
    web,
};
use base64::Engine as _;
use ringtail_gateway::{configure, hash_client_id};
use ringtail_proto::{Event, EventExtras, EventId, SiteId, subject_hash::key_of};
use serde_json::Value;

use crate::support::{BROWSER, NOW, TestGateway};

/// The visitor ids that [`describe`] recognizes.
const VISITORS: [&str; 4] = ["a", "b", "u", "v"];

/// A response, and the events that its request has stored.
struct Exchange {
    status: u16,
    headers: HeaderMap,
    body: web::Bytes,
    events: Vec<(SiteId, Event)>,
}

impl Exchange {
    fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    fn header(&self, name: &str) -> &str {
        self.headers
            .get(name)
            .map_or("", |value| value.to_str().unwrap())
    }

    fn lines(&self) -> Vec<String> {
        self.events
            .iter()
            .map(|(site, event)| describe(*site, event))
            .collect()
    }

    fn ids(&self) -> Vec<EventId> {
        self.events.iter().map(|(_, event)| event.id).collect()
    }

    /// Returns the times of the events in seconds before now.
    fn ages(&self) -> Vec<i64> {
        let times = self
            .events
            .iter()
            .map(|(_, event)| event.time.map_or(NOW, |time| time.0));
        times
            .map(|time| (NOW - time + 500).div_euclid(1_000))
            .collect()
    }

    fn event(&self, position: usize) -> &Event {
        &self.events[position].1
    }
}

impl TestGateway {
    async fn exchange(&self, request: TestRequest) -> Exchange {
        let gateway = web::Data::from(self.gateway.clone());
        let app =
            test::init_service(App::new().configure(|config| configure(config, gateway))).await;
        let response = test::call_service(&app, request.to_request()).await;
        Exchange {
            status: response.status().as_u16(),
            headers: response.headers().clone(),
            body: test::read_body(response).await,
            events: std::mem::take(&mut self.sink.events.lock().unwrap()),
        }
    }

    /// Returns the reasons in the setup check of a site, with their counts and details.
    fn setup_check(&self, site: u64) -> Vec<String> {
        let ignored = self.gateway.ignored_events(SiteId(site)).into_iter();
        let lines = ignored.map(|it| {
            format!(
                "{} {} {}",
                it.events,
                it.reason,
                it.detail.unwrap_or_default()
            )
        });
        lines.map(|line| line.trim_end().to_owned()).collect()
    }
}

/// Returns a request of a server in the US.
fn request(method: Method, uri: &str) -> TestRequest {
    TestRequest::with_uri(uri)
        .method(method)
        .peer_addr(([8, 8, 8, 8], 1).into())
        .insert_header(("user-agent", "python-requests/2.32"))
}

fn get(uri: &str) -> TestRequest {
    request(Method::GET, uri)
}

fn post(uri: &str, body: impl ToString) -> TestRequest {
    request(Method::POST, uri).set_payload(body.to_string())
}

/// Makes a request that of a page of `example.com`.
fn from_browser(request: TestRequest) -> TestRequest {
    request
        .insert_header(("user-agent", BROWSER))
        .insert_header(("origin", "https://example.com"))
}

fn base64(text: impl ToString) -> String {
    base64::engine::general_purpose::STANDARD.encode(text.to_string())
}

fn form(pairs: &[(&str, &str)]) -> String {
    url::form_urlencoded::Serializer::new(String::new())
        .extend_pairs(pairs)
        .finish()
}

/// Returns the name, page, people, campaign, sale and properties of an event on one line.
fn describe(site: SiteId, event: &Event) -> String {
    let mut line = event.name.to_string();
    let mut add = |label: &str, value: &str| {
        if !value.is_empty() {
            write!(line, " {label}{value}").unwrap();
        }
    };
    add("", &event.page);
    let mut known = VISITORS.into_iter();
    let visitor = known.find(|id| hash_client_id(site, site.0, id) == event.visitor);
    add("visitor=", visitor.unwrap_or_default());
    add("user=", event.user_id.as_deref().unwrap_or_default());
    let from = &event.acquisition;
    let origin = [&*from.source, &from.utm_medium, &from.utm_campaign].join("/");
    add("from=", origin.trim_end_matches('/'));
    let units = |micros: i64| micros as f64 / 1e6;
    if let Some(revenue) = event.revenue {
        add(
            "",
            &format!("{} {}", units(revenue.amount_micros), revenue.currency),
        );
    }
    let extras = event
        .extras
        .as_deref()
        .and_then(|json| EventExtras::decode(json.as_bytes()));
    let extras = extras.unwrap_or_default();
    let is_former = |id: &&str| extras.former_user == Some(key_of(id.as_bytes()));
    add(
        "former=",
        VISITORS.into_iter().find(is_former).unwrap_or_default(),
    );
    add("order=", &extras.order_id);
    add("", if extras.trusted { "trusted" } else { "" });
    for item in &extras.items {
        let price = item
            .price_micros
            .map_or(String::new(), |price| units(price).to_string());
        add(
            "",
            &format!(
                "[{}|{}|{}|{}x{price}]",
                item.id, item.name, item.category, item.quantity
            ),
        );
    }
    add("title=", &extras.title);
    add("search=", &extras.search_term);
    let number = |number: Option<u32>| number.map(|number| number.to_string()).unwrap_or_default();
    add("lcp=", &number(extras.lcp_ms));
    add(
        "engaged=",
        &number(Some(event.engaged_ms).filter(|ms| *ms > 0)),
    );
    add("scroll=", &number(event.scroll_depth.map(u32::from)));
    for (key, value) in &event.properties {
        add("", &format!("{key}:{value}"));
    }
    add(
        "",
        if event.flags.is_interactive() {
            ""
        } else {
            "passive"
        },
    );
    add("dropped=", event.dropped.map_or("", |reason| reason.name()));
    line
}

//! The rules that hold for all protocols.

use ringtail_gateway::{Rate, vendor_paths};
use ringtail_proto::ErrorKind;
use serde_json::json;

use super::*;

/// Returns a request of each protocol with one valid event.
fn one_of_each() -> [TestRequest; 10] {
    let posthog = json!({"api_key": "example", "batch": [{"event": "x", "distinct_id": "a"}]});
    [
        get("/g/collect?tid=example&cid=a&en=x"),
        post(
            "/mp/collect?measurement_id=example",
            json!({"client_id": "a", "events": [{"name": "x"}]}),
        ),
        post(
            "/v1/t",
            json!({"writeKey": "example", "anonymousId": "a", "event": "x"}),
        ),
        post("/batch/", &posthog),
        post("/i/v1/analytics/events", &posthog),
        post(
            "/2/httpapi",
            json!({"api_key": "example", "events": [{"event_type": "x", "device_id": "a"}]}),
        ),
        post(
            "/track",
            json!({"event": "x", "properties": {"token": "example", "distinct_id": "a"}}),
        ),
        get("/i?aid=example&e=se&se_ac=x&duid=a"),
        get("/matomo.php?idsite=example&_id=a&e_c=c&e_a=x"),
        post(
            "/api/send",
            json!({"type": "event", "payload": {"website": "example", "name": "x"}}),
        ),
    ]
    .map(from_browser)
}

fn track(properties: &str) -> String {
    format!(r#"{{"type":"track","event":"x","anonymousId":"a","properties":{properties}}}"#)
}

fn batch(events: &[String]) -> TestRequest {
    post(
        "/v1/batch",
        format!(r#"{{"writeKey":"example","batch":[{}]}}"#, events.join(",")),
    )
}

#[actix_web::test]
async fn no_protocol_reports_success_for_an_event_that_is_not_durable() {
    let harness = TestGateway::new();
    for request in one_of_each() {
        let sent = harness.exchange(request).await;
        assert!(matches!(sent.status, 200 | 204) && sent.events.len() == 1);
    }
    assert_eq!(*harness.sink.waits.lock().unwrap(), ["applied"; 10]);
    *harness.sink.rejection.lock().unwrap() = Some(ErrorKind::InDoubt);
    for request in one_of_each() {
        let sent = harness.exchange(request).await;
        assert_eq!((sent.status, sent.header("retry-after")), (503, "1"));
        assert_eq!(
            sent.header("access-control-allow-origin"),
            "https://example.com"
        );
        assert_eq!(sent.header("access-control-allow-credentials"), "true");
        assert_eq!(sent.header("access-control-expose-headers"), "retry-after");
    }
}

#[actix_web::test]
async fn a_rate_limit_is_a_503_and_appears_in_the_setup_check() {
    for is_site_limit in [true, false] {
        let harness = TestGateway::with(|settings| {
            if is_site_limit {
                settings.site_rate = Rate {
                    events: 1,
                    period_ms: 1_000,
                    burst_events: 1,
                }
            } else {
                settings.address_rate = Rate {
                    events: 1,
                    period_ms: 1_000,
                    burst_events: 1,
                }
            }
        });
        assert_eq!(harness.exchange(batch(&[track("{}")])).await.status, 200);
        for request in one_of_each() {
            let sent = harness.exchange(request).await;
            assert_eq!(
                (sent.status, &sent.json()["kind"]),
                (503, &json!("rate_limited"))
            );
        }
        assert_eq!(harness.setup_check(1), ["10 rate_limited"]);
        let keyed = post(
            "/v1/t",
            json!({"writeKey": "old-secret", "userId": "u", "event": "x"}),
        );
        assert_eq!(harness.exchange(keyed).await.status, 200);
    }
}

#[actix_web::test]
async fn overload_spares_the_protocols_that_never_retry() {
    let harness = TestGateway::with(|settings| settings.pending_requests_max = 0);
    let mut statuses = Vec::new();
    for request in one_of_each() {
        statuses.push(harness.exchange(request).await.status);
    }
    assert_eq!(statuses, [204, 204, 503, 503, 503, 503, 503, 503, 200, 200]);
}

#[actix_web::test]
async fn every_path_allows_the_headers_that_a_page_asks_for() {
    let harness = TestGateway::new();
    for path in vendor_paths().chain(["/flags/", "/v1/projects/x/settings", "/config/x"]) {
        let preflight = from_browser(request(Method::OPTIONS, path));
        let sent = harness
            .exchange(preflight.insert_header(("access-control-request-headers", "x-retry-count")))
            .await;
        assert!(
            sent.header("access-control-allow-headers")
                .ends_with("x-retry-count"),
            "{path}"
        );
    }
}

#[actix_web::test]
async fn a_bad_event_or_property_costs_only_itself() {
    let many: serde_json::Map<_, _> = (10..50).map(|key| (key.to_string(), json!(1))).collect();
    let events = [
        track(r#"{"mean":NaN,"cut":"a\ud83d","nested":{"a":1}}"#),
        track(&format!(r#"{{"long":"{}","short":1}}"#, "x".repeat(2_001))),
        track(&format!(
            r#"{{"deep":{}{}}}"#,
            "[".repeat(10_000),
            "]".repeat(10_000)
        )),
        "null".to_owned(),
        track("{}").replace(r#""x""#, &format!("{:?}", "x".repeat(121))),
        track(r#"{"revenue":"much"}"#),
        track(&json!(many).to_string()),
    ];
    let harness = TestGateway::new();
    let sent = harness.exchange(batch(&events)).await;
    assert_eq!(
        (sent.status, sent.header("x-ringtail-left-out")),
        (200, "props, revenue")
    );
    assert_eq!(
        sent.lines()[..3],
        [
            "x visitor=a cut:a\u{fffd}",
            "x visitor=a short:1",
            "x visitor=a"
        ]
    );
    assert_eq!((sent.events.len(), sent.event(3).properties.len()), (4, 30));
    assert_eq!(harness.setup_check(1), ["2 malformed", "1 too_long"]);
}

#[actix_web::test]
async fn equal_events_without_ids_are_distinct_but_repeatable() {
    let event = track("{}").replace(r#""type""#, r#""timestamp":"2026-11-21T11:00:00Z","type""#);
    let harness = TestGateway::new();
    let first = harness
        .exchange(batch(&[event.clone(), event.clone()]))
        .await
        .ids();
    assert_ne!(first[0], first[1]);
    assert_eq!(
        harness
            .exchange(batch(&[track("{}"), event.clone(), event]))
            .await
            .ids()[1..],
        first
    );
}

#[actix_web::test]
async fn a_batch_may_have_five_times_the_events_of_a_native_one() {
    let harness = TestGateway::with(|settings| settings.batch_events_max = 10);
    assert_eq!(
        harness
            .exchange(batch(&vec![track("{}"); 50]))
            .await
            .events
            .len(),
        50
    );
    assert_eq!(harness.sink.waits.lock().unwrap().len(), 5);
    let sent = harness.exchange(batch(&vec![track("{}"); 51])).await;
    assert_eq!(sent.status, 413);
    ringtail_testkit::assert_wording(
        "too_many_sdk_events",
        sent.json()["error"].as_str().unwrap(),
    );
}

#[actix_web::test]
async fn the_fields_that_a_batch_shares_are_limited() {
    let body =
        json!({"writeKey": "example", "context": {"locale": "x".repeat(20_000)}, "batch": []});
    let sent = TestGateway::new().exchange(post("/v1/batch", body)).await;
    assert_eq!(
        (sent.status, &sent.json()["error"]),
        (
            400,
            &json!("context: is longer than 16384 bytes, the limit for a batch of this size")
        )
    );
}

#[actix_web::test]
async fn the_stated_agent_is_tested_for_bots() {
    let call = |agent: &str| {
        post(
            "/v1/t",
            json!({"writeKey": "example", "anonymousId": "a", "event": "x", "context": {"userAgent": agent}}),
        )
    };
    let harness = TestGateway::new();
    let crawler = "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)";
    assert_eq!(
        harness.exchange(call(crawler)).await.lines(),
        ["x visitor=a dropped=bot"]
    );
    for sdk in ["Python-urllib/3.11", "node", "Googlebot-like SDK", ""] {
        assert_eq!(
            harness
                .exchange(call("").insert_header(("user-agent", sdk)))
                .await
                .lines(),
            ["x visitor=a"],
            "{sdk}"
        );
    }
}

#[actix_web::test]
async fn a_page_may_be_stated_as_a_path() {
    let harness = TestGateway::new();
    let segment = json!({"writeKey": "example", "anonymousId": "a", "properties": {"path": "/plans", "search": "?utm_source=radio"}});
    let measurement = json!({"client_id": "a", "events": [{"name": "page_view", "params": {"page_path": "/plans?utm_source=radio"}}]});
    let gtag = "/g/collect?tid=example&cid=a&en=page_view&dl=https://example.com/?utm_source%3Dradio&dp=/plans";
    for request in [
        post("/v1/page", segment),
        post("/mp/collect?measurement_id=example", measurement),
        from_browser(get(gtag)),
    ] {
        assert_eq!(
            harness.exchange(request).await.lines(),
            ["pageview /plans visitor=a from=radio"]
        );
    }
}

#[actix_web::test]
async fn a_shared_field_must_be_shorter_in_a_larger_batch() {
    let harness = TestGateway::new();
    for (events, status) in [(1, 204), (500, 400)] {
        let events = vec![json!({"name": "x"}); events];
        let body = json!({"client_id": "a", "user_agent": "x".repeat(10_000), "events": events});
        let request = post("/mp/collect?measurement_id=example", body);
        assert_eq!(harness.exchange(request).await.status, status);
    }
}

#[actix_web::test]
async fn a_custom_event_is_not_taken_for_a_built_in_one() {
    let harness = TestGateway::new();
    let matomo = |action: &str| {
        get(&format!(
            "/matomo.php?idsite=example&_id=a&e_c=Button&e_a={action}&e_v=3"
        ))
    };
    let segment = json!({"writeKey": "example", "anonymousId": "a", "event": "engagement"});
    for (request, expected) in [
        (
            matomo("Purchase"),
            "Purchase visitor=a category:Button value:3",
        ),
        (
            matomo("pageview"),
            "Button: pageview visitor=a category:Button value:3",
        ),
        (
            get("/i?aid=example&e=se&duid=a&se_ac=refund"),
            "custom: refund visitor=a",
        ),
        (post("/v1/track", segment), "custom: engagement visitor=a"),
    ] {
        assert_eq!(harness.exchange(request).await.lines(), [expected]);
    }
}

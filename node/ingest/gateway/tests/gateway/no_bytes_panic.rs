//! Tests that arbitrary input never causes a panic, and that drops are counted.

use actix_web::{
    App,
    http::{Method, header::HeaderValue},
    test::{TestRequest, call_service, init_service},
    web,
};
use metrics_exporter_prometheus::PrometheusBuilder;
use proptest::prelude::*;
use ringtail_gateway::{ImportOptions, collect_paths, configure, vendor_paths};

use crate::support::{BROWSER, TestGateway};

const SEEDS: [&str; 6] = [
    r#"{"n":"refund","u":"https://shop.example/","order_id":1,"items":[{"id":1,"price":"$2","quantity":3}],"vitals":{"cls":0.1}}"#,
    r#"{"d":"example.com","n":"pageview","u":"https://example.com/a?q=1#x","p":{"a":"b"},"$":{"amount":"1","currency":"EUR"}}"#,
    r#"{"site":"example.com","events":[{"name":"pageview","url":"https://example.com/","time":"2026-11-21T12:00:00Z","props":{}}]}"#,
    r#"83.149.9.216 - - [17/May/2015:10:05:03 +0000] "GET /x HTTP/1.1" 200 203023 "http://a.b/" "Mozilla/5.0 \"x\" \x41""#,
    "d=example.com&u=https%3A%2F%2Fexample.com%2F&r=%ff&n=x",
    "https://[::1]:99999/%zz?utm_source=%E2%82&gclid=\u{0}",
];

/// Generates random bytes, or a valid input with a few bytes changed.
fn bytes() -> impl Strategy<Value = Vec<u8>> {
    let noise = prop::collection::vec(any::<u8>(), 0..300);
    let changed = (
        0..SEEDS.len(),
        prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..6),
    )
        .prop_map(|(seed, changes)| {
            let mut bytes = SEEDS[seed].as_bytes().to_vec();
            for (position, byte) in changes {
                let position = position.index(bytes.len());
                bytes[position] = byte;
            }
            bytes
        });
    prop_oneof![noise, changed]
}

/// Returns a request with `bytes` as its body, and in its query and headers as far as HTTP can carry them.
fn request_of(path: &str, bytes: &[u8], is_trusted: bool) -> TestRequest {
    let escape = |byte: &u8| {
        if byte.is_ascii_graphic() && !b"\"#<>".contains(byte) {
            char::from(*byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    let query: String = bytes.iter().map(escape).collect();
    let mut request = TestRequest::with_uri(&format!("{path}?{query}")).set_payload(bytes.to_vec());
    let text: Vec<u8> = bytes
        .iter()
        .copied()
        .filter(|byte| !byte.is_ascii_control())
        .collect();
    for name in [
        "user-agent",
        "x-forwarded-for",
        "origin",
        "referer",
        "accept-language",
    ] {
        request = request.insert_header((name, HeaderValue::from_bytes(&text).unwrap()));
    }
    if is_trusted {
        request
            .insert_header(("user-agent", BROWSER))
            .insert_header(("authorization", "Bearer writer"))
    } else {
        request
    }
}

#[test]
fn no_dialect_panics_on_arbitrary_bytes() {
    let harness = TestGateway::new();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let gateway = web::Data::from(harness.gateway.clone());
    let app = runtime.block_on(init_service(
        App::new().configure(|config| configure(config, gateway)),
    ));
    let site = harness.gateway.site("example.com").unwrap();
    proptest!(ProptestConfig::with_cases(ringtail_testkit::scaled(2_000)), |(bytes in bytes(), is_trusted in any::<bool>())| {
        // The other paths have their own inputs in `sdks::fuzz`.
        for path in collect_paths().filter(|path| vendor_paths().all(|other| other != *path)) {
            for (method, encoding) in [(Method::POST, "identity"), (Method::POST, "gzip"), (Method::GET, "")] {
                let request = request_of(path, &bytes, is_trusted).method(method);
                let request = request.insert_header(("content-encoding", encoding));
                let status = runtime.block_on(call_service(&app, request.to_request())).status();
                prop_assert!(!status.is_server_error(), "{path}: {status}");
            }
        }
        let mut importer = harness.gateway.dry_run_importer(site.clone(), ImportOptions::default());
        let lines = importer.enrich(&bytes, 1);
        prop_assert_eq!(lines.lines as usize, lines.events.len() + lines.skipped.len());
    });
}

#[test]
fn each_drop_is_counted_once_under_its_reason() {
    let recorder = PrometheusBuilder::new().build_recorder();
    let metrics = recorder.handle();
    let harness = metrics::with_local_recorder(&recorder, TestGateway::new);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let gateway = web::Data::from(harness.gateway.clone());
    let app = runtime.block_on(init_service(
        App::new().configure(|config| configure(config, gateway)),
    ));
    let beacon = |user_agent: &'static str, body: &'static str| {
        let request = TestRequest::post()
            .uri("/api/event")
            .insert_header(("user-agent", user_agent))
            .set_payload(body);
        runtime
            .block_on(call_service(&app, request.to_request()))
            .status()
            .is_success()
    };
    assert!(beacon(
        "curl/8.5.0",
        r#"{"d":"example.com","n":"x","u":"https://example.com/"}"#
    ));
    assert!(beacon(
        BROWSER,
        r#"{"d":"nobody.example","n":"x","u":"https://example.com/"}"#
    ));
    assert!(beacon(
        BROWSER,
        r#"{"d":"paused.example","n":"x","u":"https://example.com/"}"#
    ));
    assert!(beacon(
        BROWSER,
        r#"{"d":"strict.example","n":"x","u":"https://example.com/"}"#
    ));
    assert!(!beacon(BROWSER, "{"));
    let text = metrics.render();
    for reason in ["bot", "unknown_site", "paused", "origin", "malformed"] {
        let line = format!("ringtail_enrich_dropped_total{{reason=\"{reason}\"}} 1");
        assert!(text.contains(&line), "{reason} in {text}");
    }
    assert!(text.contains("ringtail_collect_refused_total{kind=\"invalid_request\"} 1"));
    assert!(!text.contains("example.com"), "no metric has a site label");
}

//! The short path of beacons, and lists of events.

use actix_web::HttpResponse;
use ringtail_gateway::{ParseOutcome, PlainBeacons};

use crate::support::{BROWSER, TestGateway};

fn view(page: &str) -> String {
    format!(r#"{{"n":"pageview","u":"https://example.com/{page}"}}"#)
}

fn post(body: &str) -> String {
    format!(
        "POST /api/event HTTP/1.1\r\nHost: node\r\nUser-Agent: {BROWSER}\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
}

async fn send(harness: &TestGateway, body: &str) -> HttpResponse {
    let (beacons, request) = (PlainBeacons::new(harness.gateway.clone()), post(body));
    let ParseOutcome::Complete(beacon) = beacons.parse(request.repeat(2).as_bytes(), None) else {
        panic!("{request} is not plain")
    };
    assert_eq!(beacon.bytes, request.len());
    beacon.deliver().await
}

#[test]
fn only_small_requests_with_unambiguous_framing_are_plain() {
    let harness = TestGateway::with(|settings| settings.event_body_bytes_max = 1_000);
    let (beacons, request) = (PlainBeacons::new(harness.gateway), post(&view("")));
    for end in 0..request.len() {
        assert!(
            matches!(
                beacons.parse(&request.as_bytes()[..end], None),
                ParseOutcome::Partial
            ),
            "{end}"
        );
    }
    let long = format!("Cookie: {}", "x".repeat(PlainBeacons::BYTES_MAX));
    let headers = [
        "Transfer-Encoding: chunked",
        "content-length: 1",
        "Expect: 100-continue",
        "Connection: upgrade",
        "Authorization: Bearer key",
        "Content-Encoding: gzip",
        "Host: other",
        " folded",
        &long,
    ];
    let added = headers.map(|it| request.replace("User-Agent", &format!("{it}\r\nUser-Agent")));
    let changes = [
        ("1.1", "1.0"),
        ("/event", "/events"),
        ("Length: ", "Length: +"),
        ("Length:", "Length :"),
        ("Length: ", "Length: 10"),
        ("Length: ", "Length: 99999999999999999999"),
        ("Content-", "X-"),
        ("\r\n\r\n", &long),
    ];
    for other in added
        .into_iter()
        .chain(changes.map(|(from, to)| request.replace(from, to)))
    {
        assert!(
            matches!(beacons.parse(other.as_bytes(), None), ParseOutcome::Other),
            "{other}"
        );
    }
}

#[tokio::test]
async fn a_plain_beacon_is_refused_at_overload() {
    let harness = TestGateway::with(|settings| settings.pending_requests_max = 0);
    let response = send(&harness, &view("")).await;
    assert_eq!((response.status().as_u16(), harness.sink.count()), (503, 0));
    assert_eq!(response.headers().get("retry-after").unwrap(), "1");
}

#[tokio::test]
async fn a_list_keeps_its_order_and_loses_only_its_invalid_events() {
    let harness = TestGateway::new();
    let response = send(&harness, &format!("[{},{{}},7,{}]", view("b"), view("a"))).await;
    assert_eq!(response.status(), 202);
    assert_eq!(
        response.headers().get("x-ringtail-dropped").unwrap(),
        "malformed, malformed"
    );
    let events = harness.sink.events.lock().unwrap();
    let found = events.iter().map(|(_, it)| it.page.as_str());
    assert_eq!(Vec::from_iter(found), ["/b", "/a"]);
}

#[tokio::test]
async fn a_list_has_between_one_and_twenty_events() {
    let harness = TestGateway::new();
    for (events, is_accepted) in [(0, false), (20, true), (21, false)] {
        let response = send(&harness, &format!("[{}]", vec![view(""); events].join(","))).await;
        assert_eq!(
            response.status().is_client_error(),
            !is_accepted,
            "{events}"
        );
    }
    assert_eq!(harness.sink.count(), 20);
}

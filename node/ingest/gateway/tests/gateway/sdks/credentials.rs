//! Public ids, secrets and keys.

use serde_json::json;

use super::*;

fn order(key: &str) -> TestRequest {
    let page = json!({"page": {"url": "https://example.com/"}});
    let call = json!({"writeKey": key, "anonymousId": "a", "event": "purchase", "properties": {"order_id": 7}, "context": page});
    post("/v1/track", call)
}

#[actix_web::test]
async fn a_single_token_is_a_public_id_a_secret_or_a_write_key_of_one_site() {
    let harness = TestGateway::new();
    for (token, trust) in [
        ("other", ""),
        ("old-secret", " trusted"),
        ("writer-2", " trusted"),
    ] {
        let sent = harness.exchange(order(token)).await;
        assert_eq!(
            sent.lines(),
            [format!("purchase / visitor=a order=7{trust}")]
        );
        assert_eq!(sent.events[0].0, SiteId(2));
    }
    for token in [
        "",
        "writer",
        "reader",
        &"x".repeat(5_000),
        "a-mistyped-secret",
    ] {
        let sent = harness.exchange(order(token)).await;
        assert_eq!((sent.status, sent.events.len()), (401, 0), "{token}");
    }
    assert_eq!(harness.setup_check(1), ["5 unknown_site segment:a-mistyp…"]);
}

#[actix_web::test]
async fn a_secret_beside_the_id_must_be_right_if_it_can_be_checked() {
    let harness = TestGateway::new();
    for (site, secret, expected) in [
        ("other", "old-secret", Some(true)),
        ("other", "writer", Some(true)),
        ("other", "anonymous", Some(false)),
        ("other", "", Some(false)),
        ("other", "wrong", None),
        ("other", "reader", None),
        ("example", "old-secret", Some(false)),
        ("example", "writer-2", None),
        ("example", "rt_write_revoked", None),
    ] {
        let uri = format!("/matomo.php?idsite={site}&token_auth={secret}&_id=a&idgoal=0&ec_id=7");
        let sent = harness.exchange(get(&uri)).await;
        let is_trusted = sent.lines().pop().map(|line| line.ends_with("trusted"));
        assert_eq!(is_trusted, expected, "{site} {secret}");
        assert_eq!(sent.status, if expected.is_some() { 200 } else { 401 });
    }
    assert_eq!(harness.setup_check(2), ["2 wrong_secret"]);
}

#[actix_web::test]
async fn the_events_of_one_request_go_to_their_own_sites() {
    let event = |app: &str| json!({"aid": app, "e": "se", "se_ac": "x", "duid": "a"});
    let events = ["example", "nobody", "other", "paused", "example"].map(event);
    let request = post(
        "/com.snowplowanalytics.snowplow/tp2",
        json!({"data": events}),
    );
    let harness = TestGateway::new();
    let sent = harness.exchange(request).await;
    assert_eq!(
        (sent.status, sent.header("x-ringtail-dropped")),
        (200, "paused, unknown_site")
    );
    assert_eq!(
        sent.events
            .iter()
            .map(|(site, _)| site.0)
            .collect::<Vec<_>>(),
        [1, 1, 2]
    );
    assert_eq!(harness.setup_check(3), ["1 paused"]);
}

#[actix_web::test]
async fn the_origin_check_applies_to_public_ids() {
    let harness = TestGateway::new();
    let call = json!({"writeKey": "strict", "anonymousId": "a", "event": "x"});
    assert_eq!(
        harness.exchange(post("/v1/t", &call)).await.lines(),
        ["x visitor=a"]
    );
    assert_eq!(
        harness
            .exchange(from_browser(post("/v1/t", &call)))
            .await
            .lines(),
        ["x visitor=a dropped=origin"]
    );
}

#[actix_web::test]
async fn a_beacon_may_name_its_site_by_a_source() {
    let harness = TestGateway::new();
    let beacon = |site: &str, host: &str| {
        let body = json!({"d": site, "n": "Sale", "u": format!("https://{host}/"), "visitor": "a", "$": {"amount": 2, "currency": "XXX"}});
        post("/api/event", body).insert_header(("user-agent", BROWSER))
    };
    for (site, host, expected) in [
        (
            "matomo:shop",
            "shop.example",
            &["Sale / visitor=a 2 EUR"][..],
        ),
        ("umami:example", "example.com", &["Sale / visitor=a 2 XXX"]),
        ("example.com", "example.com", &["Sale / 2 XXX"]),
        ("ga4_property:example", "example.com", &[]),
        ("matomo:9", "example.com", &[]),
    ] {
        assert_eq!(
            harness.exchange(beacon(site, host)).await.lines(),
            expected,
            "{site}"
        );
    }
    assert_eq!(harness.setup_check(1), ["2 unknown_site matomo:9"]);
}

use serde_json::json;

use super::*;

#[actix_web::test]
async fn a_browser_keeps_its_device_after_a_login() {
    let event = |name: &str, distinct_id: &str, mut properties: Value| {
        for number in 0..60 {
            properties[format!("$sdk_{number}")] = json!(number);
        }
        let shared = json!({
            "token": "example", "distinct_id": distinct_id, "$device_id": "a", "$referrer": "$direct",
            "$current_url": "https://example.com/mug", "gclid": "secret", "utm_term": null,
        });
        properties
            .as_object_mut()
            .unwrap()
            .extend(shared.as_object().unwrap().clone());
        json!({"event": name, "properties": properties})
    };
    let previous = json!({"$prev_pageview_pathname": "/", "$prev_pageview_duration": 1.5, "$prev_pageview_max_scroll_percentage": 0.4});
    let body = json!([
        event(
            "$pageview",
            "a",
            json!({"title": "Mug", "$feature/button": "red", "tier": 2})
        ),
        event("$identify", "u", json!({"$anon_distinct_id": "a"})),
        event("$pageview", "u", previous.clone()),
        event("$pageleave", "u", previous),
        event("$web_vitals", "u", json!({"$web_vitals_LCP_value": 812.4})),
        event("$snapshot", "u", json!({})),
        event("$feature_flag_called", "u", json!({})),
        event(
            "Subscribed",
            "u",
            json!({"revenue": "12.50", "currency": "EUR", "price": 99})
        ),
    ]);
    let sent = TestGateway::new()
        .exchange(from_browser(post("/e/", body)))
        .await;
    assert_eq!((sent.status, sent.header("x-ringtail-left-out")), (200, ""));
    assert_eq!(
        sent.lines(),
        [
            "pageview /mug visitor=a title=Mug tier:2 $feature/button:red",
            "identify /mug visitor=a user=u",
            "pageview /mug visitor=a user=u",
            "engagement / visitor=a user=u engaged=1500 scroll=40",
            "engagement /mug visitor=a user=u engaged=1500 scroll=40",
            "engagement /mug visitor=a user=u lcp=812",
            "Subscribed /mug visitor=a user=u 12.5 EUR price:99",
        ]
    );
}

#[actix_web::test]
async fn the_newer_protocol_gets_a_result_for_each_event() {
    let body = json!({"created_at": "2020-01-01T00:00:00Z", "batch": [
        {"uuid": "1", "event": "Seen", "distinct_id": "a", "timestamp": "2026-11-20T11:59:00Z", "options": {"process_person_profile": false}},
        {"uuid": "2", "event": "$create_alias", "distinct_id": "a", "properties": {"alias": "u"}},
        {"uuid": "3", "event": "", "distinct_id": "u"},
        {"uuid": "4", "event": "$set", "distinct_id": "u"},
        {"uuid": "5", "event": "Paid", "distinct_id": "u"},
    ]});
    let request = post("/i/v1/analytics/events", body)
        .insert_header(("authorization", "Bearer example"))
        .insert_header(("posthog-request-timestamp", "2026-11-20T12:00:00Z"));
    let sent = TestGateway::new().exchange(request).await;
    let ok = json!({"result": "ok"});
    assert_eq!(
        sent.json()["results"],
        json!({"1": ok, "2": ok, "3": {"result": "drop", "details": "malformed"}, "4": ok, "5": ok})
    );
    assert_eq!(
        sent.lines(),
        [
            "Seen visitor=a",
            "identify visitor=a user=u",
            "identify visitor=u user=a former=u",
            "Paid visitor=u user=u"
        ]
    );
    assert_eq!(sent.ages()[0], 60);
    assert_ne!(sent.ids()[1], sent.ids()[2]);
    // The server's address and user agent are not the person's.
    assert_eq!(
        (
            &*sent.event(0).geo.country,
            &*sent.event(0).client.raw_user_agent
        ),
        ("", "")
    );
}

#[actix_web::test]
async fn older_scripts_send_base64_in_a_form_and_an_offset() {
    let event = json!({"event": "x", "offset": 3_000, "properties": {"token": "example", "distinct_id": "a", "$device_id": "a"}});
    let harness = TestGateway::new();
    for body in [
        form(&[("data", &base64(&event))]),
        base64(&event),
        event.to_string(),
    ] {
        let sent = harness.exchange(post("/capture", body)).await;
        assert_eq!(
            (sent.lines(), sent.ages()),
            (vec!["x visitor=a".to_owned()], vec![3])
        );
    }
}

#[actix_web::test]
async fn flags_are_empty_and_a_token_stays_text_in_the_script() {
    let harness = TestGateway::new();
    assert_eq!(
        harness.exchange(post("/flags/?v=2", "{}")).await.json()["flags"],
        json!({})
    );
    assert_eq!(
        harness.exchange(get("/array/x/config")).await.json()["sessionRecording"],
        false
    );
    let script = harness.exchange(get("/array/a%22]=1;x/config.js")).await;
    assert!(
        str::from_utf8(&script.body)
            .unwrap()
            .contains(r#"["a\"]=1;x"] = {config"#)
    );
}

#[actix_web::test]
async fn the_script_of_a_feature_is_missing_but_not_blocked() {
    let harness = TestGateway::new();
    for path in ["/static/surveys.js?v=1", "/static/1.2.3/web-vitals.js"] {
        let script = harness.exchange(from_browser(get(path))).await;
        let origin = script.header("access-control-allow-origin");
        assert_eq!((script.status, origin), (404, "https://example.com"));
    }
}

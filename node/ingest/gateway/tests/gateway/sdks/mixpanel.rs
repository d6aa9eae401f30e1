use serde_json::json;

use super::*;

fn event(name: &str, mut properties: Value) -> Value {
    properties["token"] = json!("example");
    json!({"event": name, "properties": properties})
}

#[actix_web::test]
async fn every_transport_is_read_and_answered_in_its_own_way() {
    let data = event(
        "Signup",
        json!({"distinct_id": "$device:a", "time": NOW / 1_000 - 9, "mp_lib": "node"}),
    );
    let encoded = form(&[("data", &base64(&data))]);
    let harness = TestGateway::new();
    let mut ids = Vec::new();
    for (request, answer) in [
        (get(&format!("/track?{encoded}")), "1"),
        (post("/track/", &encoded), "1"),
        (
            post(
                "/track",
                form(&[("data", &data.to_string()), ("verbose", "1")]),
            ),
            r#""status":1"#,
        ),
        (post("/track?verbose=1", json!([data])), r#""status":1"#),
        (post("/import", &encoded), "1"),
        (
            post("/import?strict=1", format!("{data}\n{{\n")),
            r#""num_records_imported":1"#,
        ),
        (get(&format!("/track?img=1&{encoded}")), "GIF89a"),
    ] {
        let sent = harness.exchange(request).await;
        let body = String::from_utf8_lossy(&sent.body);
        assert!(
            body == answer || (answer != "1" && body.contains(answer)),
            "{body}"
        );
        assert_eq!(
            (sent.lines(), sent.ages()),
            (vec!["Signup visitor=a".to_owned()], vec![9])
        );
        ids.extend(sent.ids());
    }
    ids.dedup();
    assert_eq!(
        ids.len(),
        1,
        "an event without an id is identified by its fields and time"
    );
    assert_eq!(
        harness.exchange(post("/track", "data=*")).await.json()["status"],
        0
    );
}

#[actix_web::test]
async fn each_form_of_a_login_links_the_device_to_the_user() {
    let body = json!([
        event(
            "$mp_web_page_view",
            json!({"distinct_id": "a", "$device_id": "a", "$current_url": "https://example.com/", "current_page_title": "Home"})
        ),
        event(
            "$identify",
            json!({"distinct_id": "u", "$anon_distinct_id": "$device:a"})
        ),
        event("$identify", json!({"$identified_id": "u", "$anon_id": "b"})),
        event("$create_alias", json!({"distinct_id": "a", "alias": "u"})),
        event("$merge", json!({"$distinct_ids": ["u", "v"]})),
        event("$mp_scroll", json!({"distinct_id": "u"})),
        event("Paid", json!({"distinct_id": "u", "$device_id": "a"})),
        event("Paid", json!({"distinct_id": "u"})),
    ]);
    let harness = TestGateway::new();
    assert_eq!(
        harness.exchange(post("/track", body)).await.lines(),
        [
            "pageview / visitor=a title=Home",
            "identify visitor=a user=u",
            "identify visitor=b user=u",
            "identify visitor=a user=u former=a",
            "identify visitor=u user=v",
            "identify visitor=v user=u former=v",
            "Paid visitor=a user=u",
            "Paid visitor=u user=u",
        ]
    );
    let profiles = json!([
        {"$token": "example", "$distinct_id": "u", "$set": {"plan": "pro"}},
        {"$token": "example", "$device_id": "a", "$user_id": "u", "$set": {"plan": "pro"}},
    ]);
    assert_eq!(
        harness.exchange(post("/engage", profiles)).await.lines(),
        ["identify visitor=a user=u"]
    );
}

#[actix_web::test]
async fn the_browser_states_its_clock_and_asks_for_its_address() {
    let behind = NOW - 5 * 86_400_000;
    let body = event(
        "x",
        json!({"distinct_id": "$device:a", "time": (behind - 2_000) as f64 / 1e3}),
    );
    let harness = TestGateway::new();
    for (ip, country) in [(1, "US"), (0, "")] {
        let sent = harness
            .exchange(from_browser(post(
                &format!("/track/?ip={ip}&_={behind}"),
                &body,
            )))
            .await;
        assert_eq!(
            (sent.ages(), &*sent.event(0).geo.country),
            (vec![2], country)
        );
        assert_eq!(&*sent.event(0).client.browser, "Firefox");
    }
}

#[actix_web::test]
async fn an_import_may_name_its_project_by_the_secret_alone() {
    let body =
        json!([{"event": "purchase", "properties": {"distinct_id": "$device:a", "order_id": 7}}]);
    let request = post("/import", body)
        .insert_header(("authorization", format!("Basic {}", base64("old-secret:"))));
    assert_eq!(
        TestGateway::new().exchange(request).await.lines(),
        ["purchase visitor=a order=7 trusted"]
    );
}

#[actix_web::test]
async fn a_verbose_import_has_the_status_and_the_count() {
    let body = json!([{"event": "x", "properties": {"token": "example", "distinct_id": "a"}}]);
    let request = post("/import?strict=1&verbose=1", body);
    let response = TestGateway::new().exchange(request).await.json();
    assert_eq!(
        (&response["status"], &response["num_records_imported"]),
        (&json!(1), &json!(1))
    );
}

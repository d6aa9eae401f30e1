//! Tests of the events that the SDKs for mobile apps send.

use serde_json::json;

use super::*;

/// Returns the first request of an iPad app in each protocol.
#[rustfmt::skip]
fn first_requests() -> [(&'static str, Value); 6] {
    let mobile = json!({"data": [
        {"schema": "iglu:a/client_session/jsonschema/1-0-2", "data": {"userId": "a"}},
        {"schema": "iglu:a/mobile_context/jsonschema/1-0-3", "data": {"osType": "ios", "osVersion": "17.4.1", "deviceModel": "iPad13,1"}},
    ]});
    let install = json!({"data": {"schema": "iglu:a/application_install/jsonschema/1-0-0", "data": {}}});
    [
        ("/v1/t", json!({"writeKey": "example", "anonymousId": "a", "event": "Application Opened",
            "context": {"os": {"name": "iPadOS", "version": "17.4.1"}, "device": {"model": "arm64"}}})),
        ("/e/", json!({"api_key": "example", "distinct_id": "a", "event": "Application Installed",
            "properties": {"$os_name": "iOS", "$os_version": "17.4.1", "$device_type": "Tablet"}})),
        ("/2/httpapi", json!({"api_key": "example", "events": [{"device_id": "a", "event_type": "[Amplitude] Application Opened",
            "os_name": "ios", "os_version": "17.4.1", "device_model": "iPad13,1"}]})),
        ("/track", json!({"event": "$experiment_started", "properties": {"token": "example", "distinct_id": "a",
            "$os": "iOS", "$os_version": "17.4.1", "$model": "iPad13,1"}})),
        ("/com.snowplowanalytics.snowplow/tp2", json!({"data": [
            {"aid": "example", "e": "ue", "p": "mob", "ue_pr": install.to_string(), "co": mobile.to_string()}]})),
        ("/mp/collect?measurement_id=example", json!({"client_id": "a", "events": [{"name": "exception"}],
            "device": {"category": "tablet", "operating_system": "iOS", "operating_system_version": "17.4.1"}})),
    ]
}

fn device(sent: &Exchange) -> [&str; 3] {
    let client = &sent.event(0).client;
    [&*client.os, &client.os_version, &client.device]
}

#[actix_web::test]
async fn an_app_states_its_device_and_its_automatic_events_do_not_end_a_bounce() {
    let harness = TestGateway::new();
    for (path, body) in first_requests() {
        let request = post(path, body).insert_header(("user-agent", "shop-sdk/3.20.0"));
        let sent = harness.exchange(request).await;
        assert_eq!(device(&sent), ["iOS", "17.4", "Tablet"], "{path}");
        assert!(!sent.event(0).flags.is_interactive(), "{path}");
    }
}

#[actix_web::test]
async fn the_user_agent_takes_precedence_and_unknown_names_are_ignored() {
    let harness = TestGateway::new();
    let android = "Dalvik/2.1.0 (Linux; U; Android 14; Pixel 8 Build/AP1A)";
    for (agent, os, version, expected) in [
        (android, "iOS", "17", ["Android", "14", "Mobile"]),
        ("shop-sdk/1", "<script>", "17", ["", "", ""]),
        (
            "shop-sdk/1",
            "Android",
            "fourteen",
            ["Android", "", "Mobile"],
        ),
        (
            "shop-sdk/1",
            "Android",
            "123456789",
            ["Android", "", "Mobile"],
        ),
    ] {
        let context = json!({"os": {"name": os, "version": version}, "device": {}});
        let body =
            json!({"writeKey": "example", "anonymousId": "a", "event": "x", "context": context});
        let request = post("/v1/t", body).insert_header(("user-agent", agent));
        assert_eq!(device(&harness.exchange(request).await), expected);
    }
}

#[actix_web::test]
async fn the_settings_of_segment_do_not_replace_the_host_of_an_app() {
    let request = get("/v1/projects/KEY/settings");
    let settings = TestGateway::new().exchange(request).await.json();
    assert_eq!(
        settings["integrations"]["Segment.io"],
        json!({"apiKey": "KEY"})
    );
}

#[actix_web::test]
async fn a_stored_sending_time_does_not_move_queued_events() {
    let (harness, yesterday) = (TestGateway::new(), NOW - 86_400_000);
    for (library, age) in [("analytics-swift", 86_400), ("analytics.js", 0)] {
        let call = json!({"writeKey": "example", "anonymousId": "a", "event": "Tap", "timestamp": yesterday, "sentAt": yesterday,
            "context": {"library": {"name": library}}});
        assert_eq!(harness.exchange(post("/v1/t", call)).await.ages(), [age]);
    }
}

#[actix_web::test]
async fn user_agents_of_apple_apps_give_a_device_and_no_mail_client() {
    let harness = TestGateway::new();
    let request = get("/matomo.php?idsite=example&_id=a").insert_header((
        "user-agent",
        "Darwin/23.4.0 (iPhone15,2; iOS 17.4) MatomoTrackerSDK/7.7 Shop/1.0",
    ));
    assert_eq!(
        device(&harness.exchange(request).await),
        ["iOS", "17.4", "Mobile"]
    );
    let call = json!({"writeKey": "example", "anonymousId": "a", "event": "Tap", "context": {"os": {"name": "macOS"},
        "userAgent": "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko)"}});
    assert_eq!(
        &*harness
            .exchange(post("/v1/t", call))
            .await
            .event(0)
            .client
            .browser,
        ""
    );
}

#[actix_web::test]
async fn a_custom_event_of_a_posthog_app_happens_on_its_screen() {
    let properties = json!({"token": "example", "distinct_id": "a", "$screen_name": "Cart"});
    let request = post("/e/", json!({"event": "Tap", "properties": properties}));
    assert_eq!(
        &*TestGateway::new().exchange(request).await.event(0).page,
        "/Cart"
    );
}

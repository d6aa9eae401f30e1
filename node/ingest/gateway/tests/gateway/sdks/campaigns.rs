//! Tests that a campaign comes from a click, and survives a consent banner.

use serde_json::json;

use super::*;

#[actix_web::test]
async fn a_remembered_campaign_is_ignored_and_that_of_a_deep_link_counts() {
    let harness = TestGateway::new();
    let view = |path, name, library| {
        post(
            path,
            json!({"event": name, "properties": {"token": "example", "mp_lib": library, "$lib": library,
        "distinct_id": "a", "$current_url": "https://example.com/", "utm_campaign": "spring"}}),
        )
    };
    let matomo = |age| {
        get(&format!(
            "/matomo.php?idsite=example&_id=a&url=https://example.com/&_rcn=spring&_refts={}",
            NOW / 1_000 - age
        ))
    };
    let link = |name| {
        post(
            "/2/httpapi",
            json!({"api_key": "example", "events": [{"device_id": "a", "event_type": name,
        "event_properties": {"[Amplitude] Link URL": "shop://offer?utm_campaign=spring"}}]}),
        )
    };
    for (remembered, clicked) in [
        (
            view("/track", "mp_page_view", "web"),
            view("/track", "mp_page_view", "python"),
        ),
        (
            view("/e/", "$pageview", "web"),
            view("/e/", "$pageview", "python"),
        ),
        (matomo(86_400), matomo(5)),
        (
            link("[Amplitude] File Downloaded"),
            link("[Amplitude] Deep Link Opened"),
        ),
    ] {
        for (request, expected) in [(remembered, ""), (clicked, "spring")] {
            assert_eq!(
                &*harness
                    .exchange(request)
                    .await
                    .event(0)
                    .acquisition
                    .utm_campaign,
                expected
            );
        }
    }
}

#[actix_web::test]
async fn a_consent_update_repeats_the_first_page_view_under_its_id() {
    let harness = TestGateway::new();
    let send = async |hit: &str| {
        let uri = format!("/g/collect?tid=example&cid=a&_p=7&tfd=90&dl=https://example.com/&{hit}");
        harness.exchange(from_browser(post(&uri, ""))).await.ids()[0]
    };
    let first = send("_s=1&en=page_view&gcs=G101").await;
    assert_eq!(send("_s=2&en=page_view&gcs=G111&gcu=1").await, first);
    assert_eq!(send("_s=2&en=user_engagement&gcs=G101&gcu=1").await, first);
    assert_ne!(send("_s=3&en=page_view&gcs=G111").await, first);
}

#[actix_web::test]
async fn the_persisted_campaign_of_an_app_is_ignored_without_changing_the_event_id() {
    let harness = TestGateway::new();
    for (path, app) in [("/track", "android"), ("/e/", "posthog-ios")] {
        let send = async |name: &str, library: &str| {
            let properties = json!({"token": "example", "mp_lib": library, "$lib": library,
                "distinct_id": "a", "time": NOW, "utm_campaign": "spring"});
            let body = json!({"event": name, "properties": properties});
            harness.exchange(post(path, body)).await
        };
        let played = send("Played", app).await;
        assert_eq!(&*played.event(0).acquisition.utm_campaign, "");
        let opened = send("Deep Link Opened", app).await;
        assert_eq!(&*opened.event(0).acquisition.utm_campaign, "spring");
        if path == "/track" {
            assert_eq!(played.ids(), send("Played", "python").await.ids());
        }
    }
}

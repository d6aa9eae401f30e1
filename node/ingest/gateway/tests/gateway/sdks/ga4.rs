use serde_json::json;

use super::*;

const PAGE: &str = "/g/collect?v=2&tid=example&cid=a&dl=https%3A%2F%2Fexample.com%2Fmug";
const MEASUREMENT: &str = "/mp/collect?measurement_id=example";

#[actix_web::test]
async fn each_line_of_a_gtag_body_is_an_event() {
    let body = [
        "en=page_view&dt=Mug&cs=news&cm=email&cn=spring&_et=900",
        "en=session_start",
        "en=scroll&epn.percent_scrolled=90&_et=1500",
        "en=view_search_results&ep.search_term=wok",
        "en=add_to_cart&cu=EUR&epn.value=19.9&pr1=idM~nmMug~~XL~caHome~pr19.9~qt1&_et=20",
        "en=purchase&uid=u&cu=JPY&epn.value=1.500&ep.transaction_id=7&pr1=idM~pr0.75~qt2&up.plan=pro",
        "ep.nameless=1",
    ];
    let sent = TestGateway::new()
        .exchange(from_browser(post(PAGE, body.join("\r\n"))))
        .await;
    assert_eq!(
        (sent.status, sent.header("x-ringtail-dropped")),
        (204, "malformed")
    );
    assert_eq!(
        sent.lines(),
        [
            "pageview /mug visitor=a from=news/email/spring title=Mug",
            "engagement /mug visitor=a engaged=1500 scroll=90",
            "view_search_results /mug visitor=a search=wok passive",
            "add_to_cart /mug visitor=a [M|Mug~XL|Home|1x19.9] value:19.9",
            "engagement /mug visitor=a engaged=20",
            "purchase /mug visitor=a user=u 1.5 JPY order=7 [M|||2x0.75]",
        ]
    );
    assert_eq!(&*sent.event(0).geo.country, "US");
}

#[actix_web::test]
async fn only_a_hit_of_gtag_itself_is_recognized_when_it_arrives_twice() {
    let harness = TestGateway::new();
    let id = async |query: &str| {
        harness
            .exchange(get(&format!("{PAGE}&en=x&{query}")))
            .await
            .ids()
    };
    assert_eq!(id("_p=1&_s=2&tfd=30").await, id("_p=1&_s=2&tfd=30").await);
    assert_ne!(id("_p=1&_s=2&tfd=30").await, id("_p=1&_s=3&tfd=30").await);
    assert_ne!(id("_p=1&_s=1").await, id("_p=1&_s=1").await);
}

#[actix_web::test]
async fn consent_mode_decides_whether_a_hit_counts() {
    let harness = TestGateway::new();
    for (query, dropped) in [
        ("tid=example&gcs=G100", "consent"),
        ("tid=private&gcs=G101", ""),
        ("tid=private&gcs=G1--", "consent"),
    ] {
        let sent = harness
            .exchange(get(&format!("/g/collect?cid=a&en=x&{query}")))
            .await;
        assert_eq!(sent.header("x-ringtail-dropped"), dropped, "{query}");
    }
}

#[actix_web::test]
async fn a_gtag_body_has_at_most_100_lines() {
    let sent = TestGateway::new()
        .exchange(post(PAGE, "en=x\n".repeat(101)))
        .await;
    assert_eq!(sent.status, 413);
    ringtail_testkit::assert_wording(
        "too_many_ga4_events",
        sent.json()["error"].as_str().unwrap(),
    );
}

#[actix_web::test]
async fn the_measurement_protocol_sends_the_events_of_one_person() {
    let item = json!({"item_id": "M", "item_name": "Mug", "price": "19.90", "quantity": 2});
    let body = json!({
        "client_id": "a", "user_id": "u", "timestamp_micros": ((NOW - 60_000) * 1_000).to_string(),
        "user_agent": BROWSER, "ip_override": "77.0.0.1",
        "events": [
            {"name": "campaign_details", "params": {"source": "radio", "medium": "ad", "session_id": 1}},
            {"name": "screen_view", "params": {"screen_name": "Cart?"}},
            {"name": "purchase", "timestamp_micros": (NOW - 5_000) * 1_000,
             "params": {"transaction_id": 7, "currency": "EUR", "items": [item], "engagement_time_msec": 100}},
            {"name": "refund", "params": {"transaction_id": 7}},
            17,
        ],
    });
    let harness = TestGateway::new();
    let sent = harness.exchange(post(MEASUREMENT, &body)).await;
    assert_eq!(sent.status, 204);
    assert_eq!(
        sent.lines(),
        [
            "campaign_details visitor=a user=u from=radio/ad passive",
            "pageview /Cart%3F visitor=a user=u screen_name:Cart?",
            "purchase visitor=a user=u 39.8 EUR order=7 [M|Mug||2x19.9]",
            "refund visitor=a user=u order=7",
        ]
    );
    assert_eq!(sent.ages(), [60, 60, 5, 60]);
    assert_eq!(
        (&*sent.event(0).geo.country, &*sent.event(0).client.browser),
        ("DE", "Firefox")
    );
    assert_eq!(
        harness.exchange(post(MEASUREMENT, &body)).await.ids(),
        sent.ids()
    );
}

#[actix_web::test]
async fn validation_lists_problems_and_stores_nothing() {
    let harness = TestGateway::new();
    let problems = async |query: &str, body: &str| -> Vec<String> {
        let sent = harness
            .exchange(post(&format!("/debug/mp/collect?{query}"), body))
            .await;
        assert_eq!((sent.status, sent.events.len()), (200, 0));
        let messages = sent.json()["validationMessages"]
            .as_array()
            .unwrap()
            .clone();
        let line =
            |it: Value| format!("{} {}", it["fieldPath"], it["validationCode"]).replace('"', "");
        messages.into_iter().map(line).collect()
    };
    let valid = r#"{"client_id":"a","events":[{"name":"sign_up"}]}"#;
    assert_eq!(problems("measurement_id=example", valid).await, [""; 0]);
    assert_eq!(
        problems("measurement_id=G-X", valid).await,
        ["measurement_id VALUE_INVALID"]
    );
    assert_eq!(
        problems("measurement_id=other&api_secret=x", valid).await,
        ["api_secret VALUE_INVALID"]
    );
    assert_eq!(
        problems("measurement_id=example", "{").await,
        ["body VALUE_INVALID"]
    );
    let invalid = json!({"events": [
        {"name": "_bad"},
        {"params": {}},
        {"name": "old", "timestamp_micros": (NOW - 31 * 86_400_000) * 1_000},
        {"name": "purchase", "params": {"value": "much"}},
        {"name": "purchase", "params": {"transaction_id": "undefined"}},
    ]});
    assert_eq!(
        problems("measurement_id=example", &invalid.to_string()).await,
        [
            "client_id VALUE_REQUIRED",
            "events[0] NAME_INVALID",
            "events[1] VALUE_INVALID",
            "events[2] VALUE_OUT_OF_BOUNDS",
            "events[3] VALUE_INVALID",
            "events[4] VALUE_INVALID",
        ]
    );
}

#[actix_web::test]
async fn equal_lines_are_separate_events_and_their_retry_has_the_same_ids() {
    let harness = TestGateway::new();
    let request = || {
        from_browser(post(
            "/g/collect?tid=example&cid=a&_p=5&_s=2&tfd=900",
            "en=click\r\nen=click",
        ))
    };
    let ids = harness.exchange(request()).await.ids();
    assert_ne!(ids[0], ids[1]);
    assert_eq!(harness.exchange(request()).await.ids(), ids);
}

#[actix_web::test]
async fn a_web_vital_is_a_sample_and_equal_refunds_both_count() {
    let harness = TestGateway::new();
    let vital = harness
        .exchange(from_browser(post(PAGE, "en=LCP&epn.metric_value=2400")))
        .await;
    assert_eq!(vital.lines(), ["engagement /mug visitor=a lcp=2400"]);
    let params = json!({"transaction_id": "7", "value": 5, "currency": "EUR"});
    let refund = json!({"client_id": "a", "events": [{"name": "refund", "params": params}]});
    let first = harness.exchange(post(MEASUREMENT, &refund)).await;
    let second = harness.exchange(post(MEASUREMENT, &refund)).await;
    assert_ne!(first.ids()[0], second.ids()[0]);
}

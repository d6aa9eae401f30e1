//! Each format yields the expected reports.

use reqwest::Method;
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use super::{ImportSite, counts};
use crate::support::ring::BROWSER;

fn lines(events: &Value) -> String {
    events
        .as_array()
        .unwrap()
        .iter()
        .map(|event| format!("{event}\n"))
        .collect()
}

pub(super) async fn json_lines_count_like_live_events(site: ImportSite<'_>) {
    let view = json!({"name": "pageview", "time": "2024-03-01 23:30", "url": "https://shop.test/caf%C3%A9?utm_source=news",
        "visitor": "jo", "user_agent": BROWSER, "ip": "81.2.69.142", "title": "=Café, \"1\"", "props": {"plan": "a;b"}});
    let file = lines(&json!([
        view,
        view,
        {"site": "shop.test", "events": [
            {"name": "identify", "time": "2024-03-01T22:31:00Z", "visitor": "jo", "user_id": "u1"},
            {"name": "engagement", "time": 1_709_332_320, "visitor": "jo", "url": "https://shop.test/café", "engaged_ms": 900, "vitals": {"cls": 1.125}},
        ]},
        {"name": "purchase", "time": "2024-03-01T22:35:00Z", "user_id": "u1", "order_id": 1,
            "revenue": {"amount": 41, "currency": "USD", "rate": 0.5}, "items": [{"name": "Pan", "price": 20.5, "quantity": 2}]},
        {"name": "refund", "time": "2024-03-05", "order_id": 1, "revenue": {"amount": 10, "currency": "USD"}},
        {"name": "pageview", "time": "2024-03-09", "url": "https://shop.test/", "visitor": "jo", "referrer": "https://www.google.com/", "screen_width": "wide"},
        {"name": "pageview", "url": "https://shop.test/"},
        {"name": "purchase", "time": "2024-03-09", "order_id": 2, "revenue": {"amount": "much", "currency": "EUR"}},
    ]));
    let preview = site.json(&[
        "import",
        "events",
        "--dry-run",
        &site.write("preview", &file),
    ]);
    assert_eq!(counts(&preview), [7, 0]);
    assert_eq!(site.json(&["import", "list"])["imports"], json!([]));

    let receipt = site.import("events", &file);
    assert_eq!(counts(&receipt), [7, 0]);
    let error = &receipt["errors"][0];
    assert_eq!(
        (&error["file"], &error["line"]),
        (&json!("events"), &json!(7))
    );
    assert_wording(
        "imported_event_without_time",
        error["cause"].as_str().unwrap(),
    );
    assert_eq!(
        [
            &receipt["errors"][1]["line"],
            &receipt["warnings"][0]["line"]
        ],
        [8, 6]
    );
    assert_eq!(
        site.report("visits pageviews net_revenue", "visit:source")
            .await,
        ["Google 1 1 null", "news 1 2 15.5"]
    );
    assert_eq!(site.import("renamed", &file)["imports"], receipt["imports"]);
    assert_eq!(
        counts(&site.import("saved", format!("\u{feff}{}", file.replace('\n', "\r\n")))),
        [0, 7]
    );

    let live = json!({"site": site.domain, "events": [{"name": "live", "visitor": "jo"}]});
    site.node.admin(Method::POST, "/api/v1/events", live).await;
    let export = site.run(&["export", "--json"]).unwrap();
    let events: Vec<Value> = export
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(
        (&events[7]["name"], &events[7]["visitor"]),
        (&json!("live"), &events[0]["visitor"])
    );
}

pub(super) async fn export_reproduces_the_reports(
    original: ImportSite<'_>,
    [json, csv, old]: [ImportSite<'_>; 3],
) {
    for (copy, command) in [(json, &["export", "--json"]), (csv, &["export", "--bom"])] {
        let receipt = copy.import("export", original.run(command).unwrap());
        assert_eq!(
            (counts(&receipt), &receipt["ignored_columns"]),
            ([8, 0], &json!([])),
            "{receipt}"
        );
        assert_eq!(copy.run(&["export"]), original.run(&["export"]));
        for (metrics, dimensions) in [
            (
                "visitors users visits bounce_rate visit_duration orders net_revenue",
                "visit:channel visit:visitor_type",
            ),
            ("events cls_p75", "event:page visit:browser visit:country"),
            ("item_quantity item_revenue", "item:name"),
        ] {
            assert_eq!(
                copy.report(metrics, dimensions).await,
                original.report(metrics, dimensions).await
            );
        }
    }
    let released = "time,name,page,hostname,props,revenue,currency,visitor,user_id,source,channel,referrer,utm_source,utm_medium,\
        utm_campaign,utm_content,utm_term,country,region,city,browser,browser_version,os,os_version,device,screen,language,\
        interactive,scroll_depth,engaged_ms,id\r\n\
        2024-03-01 00:30:00,Sale,/a,a.test,,1.125,EUR,00000000000000ff,,Google,Organic Search,google.com,,,,,,DE,,,Firefox,140.0,\
        Linux,,Desktop,,de,true,,,0123456789abcdef0123456789abcdef\r\n";
    old.import("released.csv", released);
    assert_eq!(
        old.report(
            "events",
            "time:day visit:source visit:country visit:browser"
        )
        .await,
        ["2024-03-01 Google DE Firefox 1"]
    );
}

pub(super) async fn orders_count_once_however_they_are_saved(site: ImportSite<'_>) {
    let shopify = "Name,Email,Financial Status,Total,Created at,Lineitem quantity,Lineitem name,Lineitem price,Refunded Amount,Notes\n\
        #1,jo@mail.test,paid,1040.50,2024-03-01 10:00:00 +0100,2,Pan,515.00,0.00,\n\
        #1,jo@mail.test,,,2024-03-01 10:00:00 +0100,1,Café,10.50,,\n\
        #2,jo@mail.test,partially_refunded,10.50,2024-03-08 10:00:00 +0100,1,Café,10.50,0.50,\n";
    let receipt = site.import("orders.csv", shopify);
    assert_eq!(
        (counts(&receipt), &receipt["ignored_columns"]),
        ([2, 0], &json!(["Notes"]))
    );
    let saved = b"Orders\r\n\r\nOrder No.;Date;Product;Price;UTM Source\r\n#2;08.03.2024 10:00;Caf\xe9;10,50\r\n#3;09.03.2024;Caf\xe9;1.000;news";
    assert_eq!(counts(&site.import("saved.csv", saved)), [2, 0]);
    assert_eq!(
        site.report("visitors buyers orders net_revenue", "").await,
        ["0 2 3 2050.5"]
    );
    assert_eq!(
        site.report("item_quantity", "item:name").await,
        ["Café 3", "Pan 2"]
    );
    assert_eq!(site.report("orders", "visit:source").await[1], "news 1");
    assert!(!site.run(&["export"]).unwrap().contains("mail.test"));
}

pub(super) async fn ga4_export_keeps_its_attributes(site: ImportSite<'_>) {
    let row = |name: &str, visitor: &str, second: u64, session: u64| {
        json!({
            "event_name": name, "event_timestamp": format!("{}000000", 1_709_287_200 + second), "user_pseudo_id": visitor, "user_id": null,
            "event_params": [
                {"key": "page_location", "value": {"string_value": "https://ga4.test/pans"}},
                {"key": "ga_session_number", "value": {"string_value": null, "int_value": session}},
                {"key": "engagement_time_msec", "value": {"int_value": "1000"}},
                {"key": "currency", "value": {"string_value": "EUR"}},
                {"key": "plan", "value": {"string_value": "gold"}},
            ],
            "device": {"category": "desktop", "operating_system": "Macintosh", "web_info": {"browser": "Safari", "browser_version": "17.4.1"}},
            "geo": {"country": "Germany", "region": "(not set)", "city": "Berlin"},
            "traffic_source": {"source": "google", "medium": "cpc", "name": "spring"},
            "ecommerce": (name == "purchase").then(|| json!({"transaction_id": "T1", "purchase_revenue": 30.5})),
            "items": (name == "purchase").then(|| json!([{"item_id": "p", "item_name": "Pan", "price": 15.25, "quantity": "2"}])),
        })
    };
    let file = json!([
        row("session_start", "1.1", 0, 2),
        row("page_view", "1.1", 0, 2),
        row("user_engagement", "1.1", 2, 2),
        row("purchase", "2.2", 60, 1),
        row("first_visit", "2.2", 0, 1),
        row("page_view", "2.2", 0, 1),
    ]);
    assert_eq!(
        site.import("ga4.json", lines(&file))["dropped"],
        json!({"bookkeeping": 2})
    );
    assert_eq!(
        counts(&site.import("array.json", format!("{file:#}"))),
        [0, 4]
    );
    assert_eq!(
        site.report("bounce_rate gross_revenue", "visit:channel")
            .await,
        ["Direct 100 null", "Paid Search 0 30.5"]
    );
    assert_eq!(
        site.report("visitors", "visit:country visit:device visit:os")
            .await,
        ["DE Desktop macOS 2"]
    );
    assert_eq!(
        site.report("pageviews", "event:props:plan").await,
        ["gold 2"]
    );
    assert_eq!(site.report("item_revenue", "item:name").await, ["Pan 30.5"]);
}

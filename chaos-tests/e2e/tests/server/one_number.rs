//! Compares every surface with what happened in a generated shop, after shuffling, a kill, reprocessing and retention.

mod people;
mod shop;

use std::collections::BTreeSet;

use anyhow::ensure;
use jiff::Timestamp;
use rand::{SeedableRng as _, seq::SliceRandom as _};
use rand_chacha::ChaCha8Rng;
use reqwest::Method;
use serde_json::{Value, json};

use self::shop::{DAY_MS, DAYS, DOLLARS_PER_EURO, Shop};
use crate::{
    forecasts::{FAST_ALERTS, receivers::WebhookServer},
    numbers::node_with_site,
    sql,
    support::{Host, TestNode, http_client, ring::BROWSER, wait_for, wait_long_for, with_fields},
};

const SITE: &str = "shop.test";
const PEOPLE_SQL: &str = "SELECT * FROM (SELECT count(DISTINCT person) AS of_visits FROM visits) v, \
    (SELECT count(DISTINCT person) AS of_events FROM events WHERE visitor IS NOT NULL) e, \
    (SELECT count(DISTINCT person) AS of_orders FROM orders) o";

/// The numbers of the whole shop, and the surfaces that differ from them.
struct Audit<'a> {
    node: &'a TestNode,
    shop: &'a Shop,
    visitors: i64,
    visits: i64,
    people: i64,
    orders: i64,
    gross: i64,
    net: i64,
    differences: Vec<String>,
}

fn distinct<T: Ord>(values: impl Iterator<Item = T>) -> i64 {
    BTreeSet::from_iter(values).len() as i64
}

/// Reads a number, its text or an amount.
fn number(value: &Value) -> Option<f64> {
    let value = value.get("value").unwrap_or(value);
    value.as_f64().or_else(|| value.as_str()?.parse().ok())
}

fn cli(node: &TestNode, arguments: &[&str]) -> String {
    let output = node.cli(&[arguments, &["--site", SITE]].concat());
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

async fn ask(node: &TestNode, route: &str, fields: Value) -> Value {
    let request = with_fields(json!({"site_id": SITE, "date_range": "30d"}), fields);
    node.admin(Method::POST, &format!("/api/v2/{route}"), request)
        .await
}

impl<'a> Audit<'a> {
    async fn new(node: &'a TestNode, shop: &'a Shop) -> Self {
        wait_for(async || {
            let meta = &ask(node, "query", json!({"metrics": ["events"]})).await["meta"];
            ensure!(meta["pending_late"] == 0, "{meta}");
            Ok(())
        })
        .await;
        Self {
            node,
            shop,
            visitors: distinct(shop.visits.iter().map(|it| &it.device)),
            visits: shop.visits.len() as i64,
            people: distinct(shop.visits.iter().map(|it| &it.person)),
            orders: shop.orders.len() as i64,
            gross: shop.orders.iter().map(|it| it.amount).sum(),
            net: shop.orders.iter().map(|it| it.amount - it.refunded).sum(),
            differences: Vec::new(),
        }
    }

    async fn run(node: &'a TestNode, shop: &'a Shop, stage: &str) {
        let mut audit = Self::new(node, shop).await;
        audit.reports().await;
        audit.analyses().await;
        audit.sql().await;
        audit.export();
        audit.alert(stage).await;
        audit.finish(stage);
    }

    fn finish(self, stage: &str) {
        assert!(
            self.differences.is_empty(),
            "{stage}: {:#?}",
            self.differences
        );
    }

    /// Compares the totals that outlive retention, and the orders and people of the days that it keeps.
    async fn totals(&mut self) {
        let metrics = [
            "visitors",
            "visits",
            "orders",
            "gross_revenue",
            "net_revenue",
        ];
        let found = ask(self.node, "query", json!({"metrics": metrics})).await;
        let expected = [
            self.visitors,
            self.visits,
            self.orders,
            self.gross,
            self.net,
        ];
        self.compare("the totals", &found["results"][0]["metrics"], &expected);

        let kept = self.shop.orders.iter().filter(|it| it.day >= DAYS - 7);
        let fields = json!({"metrics": ["buyers", "gross_revenue"], "date_range": "7d"});
        let found = ask(self.node, "query", fields).await;
        let expected = [
            distinct(kept.clone().map(|it| &it.person)),
            kept.map(|it| it.amount).sum(),
        ];
        self.compare("the last week", &found["results"][0]["metrics"], &expected);

        let (earlier, kept): (Vec<_>, Vec<_>) =
            self.shop.visits.iter().partition(|it| it.day < DAYS - 7);
        let people = kept.iter().map(|it| &it.person);
        let new = distinct(people.filter(|person| earlier.iter().all(|it| it.person != **person)));
        let fields = json!({"metrics": ["visits"], "date_range": "7d", "filters": [["is", "visit:visitor_type", ["new"]]]});
        let report = ask(self.node, "query", fields).await;
        let cohorts = ask(self.node, "retention", json!({"date_range": "7d"})).await;
        let found = json!([
            report["results"][0]["metrics"][0],
            cohorts["total"]["people"]
        ]);
        self.compare("the new people of the last week", &found, &[new, new]);
    }

    fn compare(&mut self, surface: &str, found: &Value, expected: &[i64]) {
        let numbers = found.as_array().into_iter().flatten().map(number);
        if !numbers.eq(expected.iter().map(|it| Some(*it as f64))) {
            self.differences
                .push(format!("{surface} has {found} instead of {expected:?}"));
        }
    }

    async fn reports(&mut self) {
        let Self {
            node,
            shop,
            visitors,
            visits,
            people,
            orders,
            gross,
            net,
            ..
        } = *self;
        let bounces = shop.visits.iter().filter(|it| it.is_bounce).count() as i64;
        let buyers = distinct(shop.orders.iter().map(|it| &it.person));
        // A filter that matches everything makes a report read visits instead of rollups.
        for filters in [json!([]), json!([["is_not", "visit:source", ["nowhere"]]])] {
            for (metric, expected) in [
                ("visitors", visitors),
                ("visits", visits),
                ("users", people),
                ("bounces", bounces),
                ("orders", orders),
                ("buyers", buyers),
                ("gross_revenue", gross),
                ("total_revenue", gross),
                ("net_revenue", net),
            ] {
                let found = ask(
                    node,
                    "query",
                    json!({"metrics": [metric], "filters": filters}),
                )
                .await;
                self.compare(
                    &format!("{metric} with {filters}"),
                    &found["results"][0]["metrics"],
                    &[expected],
                );
            }
        }
        let found = ask(
            node,
            "query",
            json!({"metrics": ["visits"], "filters": [["is", "visit:source", ["ads"]]]}),
        )
        .await;
        self.compare(
            "the source",
            &found["results"][0]["metrics"],
            &[shop.visits.iter().filter(|it| it.source == "ads").count() as i64],
        );

        let found = &node
            .admin(Method::GET, "/api/v1/overview?days=30", Value::Null)
            .await["sites"][0]["current"];
        self.compare(
            "the overview",
            &json!([found["visitors"], found["sales"]["EUR"]]),
            &[visitors, net],
        );

        let metrics = [
            "totalUsers",
            "sessions",
            "transactions",
            "grossPurchaseRevenue",
            "purchaseRevenue",
            "totalRevenue",
        ]
        .map(|name| json!({"name": name}));
        let request = json!({"metrics": metrics, "dateRanges": [{"startDate": "30daysAgo", "endDate": "today"}]});
        let found = node
            .admin(
                Method::POST,
                "/v1beta/properties/shop.test:runReport",
                request,
            )
            .await;
        self.compare(
            "the Data API",
            &found["rows"][0]["metricValues"],
            &[people, visits, orders, gross, net, gross],
        );
    }

    async fn analyses(&mut self) {
        let Self {
            node,
            shop,
            people,
            orders,
            gross,
            ..
        } = *self;
        let steps = ["pageview", "purchase"].map(|name| json!(["is", "event:name", [name]]));
        let found = &ask(node, "funnel", json!({"steps": steps})).await["steps"];
        let online = shop.orders.iter().filter(|it| it.last_click.is_some());
        self.compare(
            "the funnel",
            &json!([found[0]["visitors"], found[1]["visitors"]]),
            &[people, distinct(online.map(|it| &it.person))],
        );

        let found = &ask(node, "retention", json!({})).await["total"];
        self.compare("the cohorts", &json!([found["people"]]), &[people]);

        let found = &ask(node, "attribution", json!({})).await["total"];
        self.compare(
            "attribution",
            &json!([found["conversions"], found["revenue"][0]]),
            &[orders, gross],
        );
        let found = ask(
            node,
            "attribution",
            json!({"dimension": "visit:source", "conversion": steps[1]}),
        )
        .await;
        let row = found["rows"]
            .as_array()
            .unwrap()
            .iter()
            .find(|row| row["label"] == "coupon");
        let emailed = shop
            .orders
            .iter()
            .filter(|it| it.last_click == Some("coupon"));
        self.compare(
            "the last touch",
            &json!([row.map(|row| &row["last_touch"]["revenue"][0])]),
            &[emailed.map(|it| it.amount).sum()],
        );

        for (metric, expected) in [
            ("visitors", self.visitors),
            ("visits", self.visits),
            ("orders", orders),
            ("total_revenue", gross),
        ] {
            let found = ask(node, "changes", json!({"metric": metric})).await;
            self.compare(
                &format!("the change of {metric}"),
                &json!([found["total"]["value"]["after"]]),
                &[expected],
            );
        }
    }

    async fn sql(&mut self) {
        let Self {
            node,
            shop,
            visitors,
            visits,
            orders,
            gross,
            net,
            ..
        } = *self;
        let online = shop
            .orders
            .iter()
            .filter(|it| it.last_click.is_some())
            .map(|it| it.amount)
            .sum();
        let buyers = distinct(shop.orders.iter().map(|it| &it.person));
        let client = sql::connect(node, &node.token()).await;
        for (statement, expected) in [
            (PEOPLE_SQL, [self.people, self.people, buyers]),
            (
                "SELECT count(DISTINCT visitor), count(*), sum(revenue) FROM visits",
                [visitors, visits, online],
            ),
            (
                "SELECT count(DISTINCT visitor), count(DISTINCT visit_id), sum(total_revenue) FROM events",
                [visitors, visits, gross],
            ),
            (
                "SELECT count(*), sum(gross_revenue), sum(net_revenue) FROM orders",
                [orders, gross, net],
            ),
            (
                "SELECT sum(visits), sum(orders), sum(revenue) FROM metrics",
                [visits, orders, gross],
            ),
        ] {
            self.compare(
                statement,
                &Value::from_iter(sql::rows(&client, statement).await.concat().split(' ')),
                &expected,
            );
        }
    }

    fn export(&mut self) {
        let lines = cli(self.node, &["export", "--range", "30d", "--json"]);
        let events = Vec::from_iter(
            lines
                .lines()
                .map(|line| serde_json::from_str::<Value>(line).unwrap()),
        );
        let amounts = Vec::from_iter(
            events
                .iter()
                .filter_map(|it| number(&it["counted_revenue"])),
        );
        let visitors = distinct(
            events
                .iter()
                .filter_map(|it| it["counted_visitor"].as_str()),
        );
        let in_visits = events.iter().filter(|it| it["counted_visitor"].is_string());
        let people = distinct(in_visits.map(|it| it["counted_person"].as_str()));
        self.compare(
            "the export",
            &json!([visitors, people, amounts.len(), amounts.iter().sum::<f64>()]),
            &[self.visitors, self.people, self.orders, self.gross],
        );
    }

    async fn alert(&mut self, name: &str) {
        let mut hook = WebhookServer::start(200).await;
        let alert =
            json!({"name": name, "on": "drop", "metric": "total_revenue", "webhook": hook.url()});
        self.node
            .admin(Method::POST, "/api/v1/sites/shop.test/alerts", alert)
            .await;
        let yesterday = self
            .shop
            .orders
            .iter()
            .filter(|it| it.day == DAYS - 1)
            .map(|it| it.amount)
            .sum();
        self.compare(
            "the alert",
            &json!([hook.inbox.next().await["odd"]["value"]]),
            &[yesterday],
        );
    }
}

async fn send(node: &TestNode, events: &[(bool, Value)]) {
    let client = http_client();
    for (batch, has_key) in events
        .chunks(150)
        .flat_map(|batch| [(batch, false), (batch, true)])
    {
        let events = Vec::from_iter(batch.iter().filter(|it| it.0 == has_key).map(|it| &it.1));
        let request = client
            .post(format!("{}/api/v1/events", node.http))
            .json(&json!({"site": SITE, "events": events}));
        let request = if has_key {
            request.bearer_auth(node.token().trim())
        } else {
            request.header("user-agent", BROWSER)
        };
        let response: Value = request.send().await.unwrap().json().await.unwrap();
        assert_eq!(response["dropped"], json!([]), "{response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn all_surfaces_show_what_happened_in_the_shop() {
    let seed = std::env::var("RINGTAIL_SEED").map_or(1, |seed| seed.parse().unwrap());
    println!("RINGTAIL_SEED={seed}");
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    // It is noon in this zone, so no day ends during the test.
    let now = Timestamp::now();
    let zone = format!("Etc/GMT{:+}", now.in_tz("UTC").unwrap().hour() - 12);
    let midnight_ms = now
        .in_tz(&zone)
        .unwrap()
        .start_of_day()
        .unwrap()
        .timestamp()
        .as_millisecond();
    let mut shop = Shop::generate(midnight_ms, &mut random);
    shop.events.shuffle(&mut random);
    shop.exports.shuffle(&mut random);

    let node = node_with_site(Host::Process, &zone, &FAST_ALERTS).await;
    node.admin(
        Method::PATCH,
        "/api/v1/sites/shop.test",
        json!({"currency": "EUR", "client_ids": true}),
    )
    .await;
    let days =
        (1..DAYS + 3).map(|days| Timestamp::from_millisecond(midnight_ms - days * DAY_MS).unwrap());
    let rates =
        String::from_iter(days.map(|day| format!("\n{},{DOLLARS_PER_EURO}", day.strftime("%F"))));
    let (status, response) = node
        .send(
            Method::POST,
            "/api/v1/rates",
            Some(&node.token()),
            format!("Date,USD{rates}"),
        )
        .await;
    assert!(status.is_success(), "{response}");

    // The middle third is sent twice, as by senders that saw no reply before the kill.
    let third = shop.events.len() / 3;
    send(&node, &shop.events[..2 * third]).await;
    let node = TestNode::start_with(node.kill(), &[], &FAST_ALERTS);
    send(&node, &shop.events[third..]).await;
    for export in &shop.exports {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, export).unwrap();
        cli(&node, &["import", "events", file.path().to_str().unwrap()]);
    }
    Audit::run(&node, &shop, "shuffled").await;

    let node = TestNode::start_with(node.kill(), &[], &FAST_ALERTS);
    Audit::run(&node, &shop, "killed").await;

    cli(&node, &["reprocess"]);
    cli(&node, &["reprocess", "switch"]);
    Audit::run(&node, &shop, "reprocessed").await;

    node.admin(
        Method::PATCH,
        "/api/v1/sites/shop.test",
        json!({"archive_days": 14}),
    )
    .await;
    wait_long_for(async || {
        let meta = &ask(&node, "query", json!({"metrics": ["events"]})).await["meta"];
        ensure!(meta["expired_before"].is_string(), "{meta}");
        Ok(())
    })
    .await;
    let mut audit = Audit::new(&node, &shop).await;
    audit.totals().await;
    audit.finish("expired");
}

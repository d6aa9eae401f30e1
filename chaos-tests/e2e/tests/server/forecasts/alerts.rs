//! Tests of alerts delivered to a webhook.

use std::{cell::Cell, collections::BTreeSet, time::Duration};

use anyhow::{Context as _, ensure};
use futures::future::join_all;
use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use super::{
    ALERTS, FAST_ALERTS, cli, delivery, has_sent,
    receivers::WebhookServer,
    shop::{SITE, Shop},
    wait_for_record, with_fields,
};
use crate::support::{
    Host, TestNode,
    ring::{is_converged, send_to, wait_for_ring},
    wait_for,
};

const CHECKS: &str = "ringtail_notice_checks_total";

/// Returns a silence alert. It fires at once because the shop's last event was yesterday.
pub(super) fn silence(name: &str, webhook: &str) -> Value {
    json!({"name": name, "on": "silence", "silence_minutes": 30, "webhook": webhook})
}

/// Waits for a full round of alert checks that starts after this call. It adds a new alert, which is checked last, and
/// waits for its delivery.
async fn wait_for_next_round(node: &TestNode, token: &str, name: &str) {
    let witness = WebhookServer::start(200).await;
    let alert = with_fields(
        silence(name, &witness.url()),
        json!({"filters": [["is", "event:page", ["/shoes"]]]}),
    );
    wait_for(async || {
        let (status, response) = node
            .send(Method::POST, ALERTS, Some(token), alert.to_string())
            .await;
        // During an election the alert may be stored although the request fails.
        ensure!(
            status.is_success() || status == StatusCode::CONFLICT,
            "{response}"
        );
        Ok(())
    })
    .await;
    wait_for_record(node, token, ALERTS, name, has_sent).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn drop_alert_fires_once_with_its_reason_and_other_alerts_stay_quiet() {
    let (node, mut hook) = (
        TestNode::start_on(Host::Process, &FAST_ALERTS),
        WebhookServer::start(200).await,
    );
    let mut shop = Shop::recent(29, 120.0);
    shop.without_google = Some(shop.days_ago(1));
    shop.import_into(&node).await;
    let (token, url) = (node.token(), hook.url());
    for (name, fields) in [
        ("Spike", json!({"on": "spike"})),
        ("Huge", json!({"change_percent_min": 90})),
        ("Muted", json!({"muted": true})),
        (
            "Ducks",
            json!({"filters": [["is", "visit:source", ["DuckDuckGo"]]]}),
        ),
        (
            "Empty",
            json!({"filters": [["is", "visit:source", ["Nobody"]]]}),
        ),
    ] {
        let alert = with_fields(json!({"name": name, "on": "drop", "webhook": url}), fields);
        node.admin(Method::POST, ALERTS, alert).await;
    }
    cli(
        &node,
        &[
            "alert",
            "add",
            "<!channel> Fewer",
            "--on",
            "drop",
            "--webhook",
            &url,
        ],
    );
    let post = hook.inbox.next().await;
    eprintln!("{post:#}");
    assert_eq!(
        (&post["site"], &post["on"], &post["is_firing"]),
        (&json!(SITE), &json!("drop"), &json!(true))
    );
    assert_eq!(post["odd"]["time"], json!(shop.days_ago(1)));
    assert!(post["reason"].as_str().unwrap().contains("“Google”"));
    assert!(
        post["text"]
            .as_str()
            .unwrap()
            .contains("&lt;!channel&gt; Fewer: Visitors")
    );
    let fired = wait_for_record(&node, &token, ALERTS, "<!channel> Fewer", has_sent).await;
    assert_eq!(
        (&fired["state"], &fired["notices"][0]["id"]),
        (&json!("firing"), &post["id"])
    );
    assert!(cli(&node, &["alert", "log", &fired["id"].to_string()]).contains("webhook  sent   1"));
    let empty = wait_for_record(&node, &token, ALERTS, "Empty", |_| true).await;
    assert_wording("alert_without_history", empty["problem"].as_str().unwrap());

    let node = TestNode::start_with(node.kill(), &[], &FAST_ALERTS);
    wait_for_next_round(&node, &token, "Witness").await;
    assert_eq!(hook.inbox.drain(), Vec::<Value>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn spike_alert_reports_start_and_end() {
    let (node, mut hook) = (
        TestNode::in_process_with(&FAST_ALERTS),
        WebhookServer::start(200).await,
    );
    let mut shop = Shop::recent(29, 120.0);
    shop.forum_spike = Some(shop.days_ago(1));
    shop.import_into(&node).await;
    let alert = json!({"name": "More", "on": "spike", "webhook": hook.url()});
    let made = node.admin(Method::POST, ALERTS, alert.clone()).await;
    let post = hook.inbox.next().await;
    assert_eq!(
        (&post["on"], &post["odd"]["rows"][0]["name"]),
        (&json!("spike"), &json!("forum.example"))
    );
    let text = post["text"].as_str().unwrap();
    assert!(text.contains("“`forum\u{2024}example`”"), "{text}");
    wait_for_record(&node, &node.token(), ALERTS, "More", has_sent).await;
    // The test cannot wait for the next day, so it switches to today's hours, which have no spike.
    let hourly = with_fields(alert, json!({"interval": "hour"}));
    node.admin(Method::PUT, &format!("{ALERTS}/{}", made["id"]), hourly)
        .await;
    let end = hook.inbox.next().await;
    let reason = end["reason"].as_str().unwrap();
    assert_eq!(end["is_firing"], false);
    assert!(
        reason.contains("Visitors") && reason.contains(":00: 0 ("),
        "{reason}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn silence_alert_is_retried_can_be_muted_and_ends_with_an_event() {
    let (node, mut hook) = (
        TestNode::start_on(Host::Process, &FAST_ALERTS),
        WebhookServer::start(503).await,
    );
    Shop::recent(1, 60.0).import_into(&node).await;
    let token = node.token();
    let id = node
        .admin(Method::POST, ALERTS, silence("Quiet", &hook.url()))
        .await["id"]
        .to_string();
    let first = hook.inbox.next().await;
    assert!(
        first["reason"].as_str().unwrap().contains("30 minutes"),
        "{first}"
    );
    assert_eq!(
        hook.inbox.next().await,
        first,
        "a retry must send the same body"
    );
    let failing = wait_for_record(&node, &token, ALERTS, "Quiet", |alert| {
        delivery(alert)["error"].is_string()
    })
    .await;
    assert_wording(
        "webhook_unavailable",
        delivery(&failing)["error"].as_str().unwrap(),
    );

    assert_wording(
        "alert_muted",
        cli(&node, &["alert", "mute", &id, "--hours", "2"]),
    );
    wait_for_record(&node, &token, ALERTS, "Quiet", |alert| {
        delivery(alert)["state"] == "cancelled"
    })
    .await;
    hook.respond_with(200);
    hook.inbox.drain();
    wait_for_next_round(&node, &token, "Witness").await;
    assert_eq!(hook.inbox.drain(), Vec::<Value>::new());

    // An expired mute has no effect.
    let over = json!({"muted": "2020-01-01T00:00:00Z"});
    node.admin(Method::PATCH, &format!("{ALERTS}/{id}"), over)
        .await;
    let again = hook.inbox.next().await;
    assert!(
        again["is_firing"] == true && again["id"] != first["id"],
        "{again}"
    );
    send_to(&node, &token, SITE, 1).await;
    let end = hook.inbox.next().await;
    assert_eq!(end["is_firing"], false, "{end}");
    assert_wording("silence_ended", end["reason"].as_str().unwrap());
    let (_, metrics) = node.send(Method::GET, "/metrics", Some(&token), "").await;
    for outcome in ["retried", "sent"] {
        let counter =
            format!("ringtail_notice_deliveries_total{{by=\"webhook\",outcome=\"{outcome}\"}}");
        assert!(metrics.as_str().unwrap().contains(&counter), "{counter}");
    }
}

/// Waits for the next check of an alert, and returns the index of the node that has made it.
async fn sending_node(nodes: &[TestNode]) -> usize {
    let checks = || join_all(nodes.iter().map(|node| node.prometheus_value(CHECKS)));
    let before = checks().await;
    wait_for(async || {
        let after = checks().await;
        before
            .iter()
            .zip(after)
            .position(|(before, after)| after > *before)
            .context("no node checks the alert")
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_alerts_are_not_checked_and_each_leader_checks_its_own_sites() {
    let (first, hook) = (
        TestNode::start_on(Host::Process, &FAST_ALERTS),
        WebhookServer::start(200).await,
    );
    let token = first.token();
    let mut nodes = vec![
        first.start_joining_with(&FAST_ALERTS),
        first.start_joining_with(&FAST_ALERTS),
    ];
    nodes.insert(0, first);
    wait_for_ring(&nodes[0], &token, "balanced", |ring| {
        let partitions = ring["groups"].as_array().into_iter().flatten().skip(1);
        let leaders = BTreeSet::from_iter(partitions.map(|group| group["leader"].as_u64()));
        is_converged(ring, 3) && leaders.len() > 1
    })
    .await;
    // Half of the alerts are quiet, and the others wait for their site's first event.
    for number in 0..24 {
        let site = format!("s{number}.test");
        nodes[0]
            .admin(Method::POST, "/api/v1/sites", json!({"domain": site}))
            .await;
        if number % 2 == 0 {
            send_to(&nodes[0], &token, &site, number).await;
        }
        nodes[0]
            .admin(
                Method::POST,
                &format!("/api/v1/sites/{site}/alerts"),
                silence("Quiet", &hook.url()),
            )
            .await;
    }
    Shop::recent(1, 60.0).import_into(&nodes[0]).await;
    let checks = || join_all(nodes.iter().map(|node| node.prometheus_value(CHECKS)));
    let witnesses = Cell::new(0);
    wait_for(async || {
        let before: u64 = checks().await.iter().sum();
        wait_for_next_round(
            &nodes[0],
            &token,
            &format!("Witness {}", witnesses.replace(witnesses.get() + 1)),
        )
        .await;
        let after = checks().await;
        ensure!(
            after.iter().filter(|checks| **checks > 0).count() > 1,
            "{after:?}"
        );
        ensure!(
            before >= 24 && after.iter().sum::<u64>() - before < 6,
            "{before}, then {after:?}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silence_alert_fires_when_its_time_has_passed_and_ends_with_the_next_event() {
    let (node, mut hook) = (
        TestNode::start_on(Host::InProcess, &FAST_ALERTS),
        WebhookServer::start(200).await,
    );
    let token = node.token();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    // The last event is located by minute for the first alert, and by hour for the second.
    for (number, minutes) in [(1, 30), (3, 600)] {
        send_to(&node, &token, SITE, number).await;
        let alert = with_fields(
            silence("Quiet", &hook.url()),
            json!({"silence_minutes": minutes}),
        );
        let id = node.admin(Method::POST, ALERTS, alert).await["id"].to_string();
        node.run_job("notices").await;
        node.advance(Duration::from_mins(minutes - 5)).await;
        node.run_job("notices").await;
        let alert = wait_for_record(&node, &token, ALERTS, "Quiet", |_| true).await;
        assert_eq!(alert["state"], "ok", "{alert}");
        node.advance(Duration::from_mins(7)).await;
        assert_eq!(hook.inbox.next().await["is_firing"], true);
        wait_for_record(&node, &token, ALERTS, "Quiet", has_sent).await;
        node.advance(Duration::from_hours(2)).await;
        node.run_job("notices").await;
        send_to(&node, &token, SITE, number + 1).await;
        assert_eq!(hook.inbox.next().await["is_firing"], false);
        node.send(Method::DELETE, &format!("{ALERTS}/{id}"), Some(&token), "")
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_node_continues_delivery_after_the_sender_dies() {
    let (first, mut hook) = (
        TestNode::start_on(Host::Process, &FAST_ALERTS),
        WebhookServer::start(503).await,
    );
    Shop::recent(1, 60.0).import_into(&first).await;
    let token = first.token();
    let mut nodes = vec![
        first.start_joining_with(&FAST_ALERTS),
        first.start_joining_with(&FAST_ALERTS),
    ];
    nodes.insert(0, first);
    wait_for_ring(&nodes[0], &token, "settled", |ring| is_converged(ring, 3)).await;
    nodes[0]
        .admin(Method::POST, ALERTS, silence("Quiet", &hook.url()))
        .await;
    let id = hook.inbox.next().await["id"].clone();
    wait_for_record(&nodes[0], &token, ALERTS, "Quiet", |alert| {
        delivery(alert)["error"].is_string()
    })
    .await;
    let sender = sending_node(&nodes).await;
    nodes.remove(sender).kill();

    // Wait until another node records a failed attempt, then let the receiver recover.
    let before = wait_for_record(&nodes[0], &token, ALERTS, "Quiet", |_| true).await;
    let attempts = |alert: &Value| delivery(alert)["attempts"].as_u64().unwrap();
    wait_for_record(&nodes[0], &token, ALERTS, "Quiet", |alert| {
        attempts(alert) > attempts(&before)
    })
    .await;
    hook.respond_with(200);
    let sent = wait_for_record(&nodes[1], &token, ALERTS, "Quiet", has_sent).await;
    wait_for_next_round(&nodes[0], &token, "Witness").await;
    let posts = hook.inbox.drain();
    assert!(posts.iter().all(|post| post["id"] == id), "{posts:?}");
    assert!((posts.len() as u64) < attempts(&sent), "{posts:?} {sent}");
    assert_eq!(
        posts.iter().filter(|post| post["answered"] == 200).count(),
        1
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redirect_is_not_followed() {
    let (node, mut hook) = (
        TestNode::in_process_with(&FAST_ALERTS),
        WebhookServer::start(307).await,
    );
    Shop::recent(1, 60.0).import_into(&node).await;
    node.admin(Method::POST, ALERTS, silence("Moved", &hook.url()))
        .await;
    let failed = wait_for_record(&node, &node.token(), ALERTS, "Moved", |alert| {
        delivery(alert)["state"] == "failed"
    })
    .await;
    assert_wording(
        "webhook_redirects",
        delivery(&failed)["error"].as_str().unwrap(),
    );
    let paths: Vec<Value> = hook
        .inbox
        .drain()
        .iter()
        .map(|post| post["path"].clone())
        .collect();
    assert_eq!(paths, ["/hook"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_or_undeliverable_alerts_are_rejected() {
    let (node, mut hook) = (
        TestNode::in_process_with(&FAST_ALERTS[..1]),
        WebhookServer::start(200).await,
    );
    Shop::recent(1, 60.0).import_into(&node).await;
    let token = node.token();
    // This host name is checked when it is resolved. It points to the receiver above.
    let named = silence("Named", &format!("http://localhost:{}/hook", hook.port));
    let mut errors = Vec::new();
    for (fields, status) in [
        (json!({"webhook": hook.url()}), 400),
        (json!({"webhook": "hook"}), 400),
        (json!({"webhook": null}), 400),
        (json!({"mail": ["a@shop.test"]}), 409),
        (json!({"mail": ["a@shop.test\r\nBcc: b@shop.test"]}), 400),
        (json!({"name": "a\r\nBcc: b@shop.test"}), 400),
        (json!({"silence_minutes": 4}), 400),
        (json!({"on": "drop", "metric": "luck"}), 400),
        (json!({"filters": [["is", "visit:colour", ["red"]]]}), 400),
        (json!({"muted": "soon"}), 400),
    ] {
        let alert = with_fields(named.clone(), fields.clone()).to_string();
        let (actual_status, response) = node.send(Method::POST, ALERTS, Some(&token), alert).await;
        assert_eq!(actual_status.as_u16(), status, "{response}");
        errors.push(format!(
            "{fields} => {}",
            response["error"].as_str().unwrap()
        ));
    }
    assert_wording("invalid_alerts", errors.join("\n"));
    node.admin(Method::POST, ALERTS, named).await;
    let rejected = wait_for_record(&node, &token, ALERTS, "Named", |alert| {
        delivery(alert)["error"].is_string()
    })
    .await;
    let error = delivery(&rejected)["error"].as_str().unwrap();
    assert_wording("webhook_to_private_host", error);
    assert_eq!(hook.inbox.drain(), Vec::<Value>::new());

    // An alert whose segment was deleted reports a problem.
    cli(
        &node,
        &[
            "segment",
            "add",
            "Ducks",
            "--filter",
            "visit:source is DuckDuckGo",
        ],
    );
    let segments = node
        .admin(
            Method::GET,
            &ALERTS.replace("alerts", "segments"),
            json!({}),
        )
        .await;
    let url = format!("http://localhost:{}/hook", hook.port);
    cli(
        &node,
        &[
            "alert",
            "add",
            "Ducks",
            "--on",
            "silence",
            "--filter",
            "segment is Ducks",
            "--webhook",
            &url,
        ],
    );
    cli(
        &node,
        &[
            "segment",
            "remove",
            &segments["segments"][0]["id"].to_string(),
        ],
    );
    let is_broken = |alert: &Value| {
        alert["problem"]
            .as_str()
            .is_some_and(|problem| problem.starts_with("unknown segment"))
    };
    wait_for_record(&node, &token, ALERTS, "Ducks", is_broken).await;
}

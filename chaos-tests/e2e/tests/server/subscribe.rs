//! Tests that a subscriber gets each event exactly once from any node, even when nodes fail.

use std::{
    io::{BufRead as _, BufReader},
    process::Stdio,
};

use anyhow::ensure;
use prost::Message as _;
use reqwest::Method;
use ringtail_proto::{
    SiteId,
    wire::v1::{
        SubscribeRequest, SubscribeResponse, SubscribedEvent, subscribe_request::From,
        subscriber_client::SubscriberClient,
    },
};
use ringtail_ring::SlotTable;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};
use tonic::{Code, Request, Status, Streaming};

use crate::support::{
    PARTITIONS, TestNode, binary_command,
    ring::{BROWSER, SITE, TIMEOUT, is_converged, send, send_to, wait_for_count, wait_for_ring},
    wait_for,
};

/// Gives each node its own archive directory and frequent checkpoints.
const LOCAL_ARCHIVE: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];

/// A site in a different group than [`SITE`].
const OTHER: &str = "other.test";

pub(crate) async fn subscribe(
    node: &TestNode,
    token: &str,
    request: SubscribeRequest,
) -> Result<Streaming<SubscribeResponse>, Status> {
    let mut client = SubscriberClient::connect(node.grpc.clone()).await.unwrap();
    let mut request = Request::new(request);
    let bearer = format!("Bearer {}", token.trim()).parse().unwrap();
    request.metadata_mut().insert("authorization", bearer);
    Ok(client.subscribe(request).await?.into_inner())
}

pub(crate) fn site_request(from: Option<From>) -> SubscribeRequest {
    SubscribeRequest {
        site: SITE.to_owned(),
        from,
        every_verdict: false,
    }
}

/// Reads at least `count_min` events and disconnects. Returns them with the cursor that follows them.
pub(crate) async fn read_events(
    node: &TestNode,
    token: &str,
    request: SubscribeRequest,
    count_min: usize,
) -> (Vec<SubscribedEvent>, Vec<u8>) {
    let mut stream = subscribe(node, token, request).await.unwrap();
    let (mut events, mut cursor) = (Vec::new(), Vec::new());
    while events.len() < count_min {
        let response = timeout(TIMEOUT, stream.message()).await;
        let response = response
            .expect("events should arrive")
            .unwrap()
            .expect("the stream should stay open");
        events.extend(response.events);
        cursor = response.cursor;
    }
    (events, cursor)
}

/// Returns the number from which [`send`] derived the event's id.
fn number(event: &SubscribedEvent) -> u64 {
    let id: [u8; 16] = event.id[..].try_into().unwrap();
    (u128::from_be_bytes(id) - (1 << 90)) as u64
}

/// Returns the site, number and verdict of each event, sorted by site. Order is defined only within a site.
fn summarize(events: &mut [SubscribedEvent]) -> Vec<(&str, u64, &str)> {
    events.sort_by(|one, other| one.site.cmp(&other.site));
    let events = events.iter();
    events
        .map(|event| (event.site.as_str(), number(event), event.verdict.as_str()))
        .collect()
}

pub(crate) fn numbers(events: &[SubscribedEvent]) -> Vec<u64> {
    events.iter().map(number).collect()
}

async fn trigger_archiving(node: &TestNode, token: &str) {
    let path = "/api/v1/archive/seal";
    let (status, reply) = node.send(Method::POST, path, Some(token), "{}").await;
    assert!(status.is_success(), "{reply}");
}

/// Triggers archiving until at least `count_min` events are archived.
pub(crate) async fn wait_until_archived(nodes: &[TestNode], token: &str, count_min: u64) {
    wait_for(async || {
        for node in nodes {
            trigger_archiving(node, token).await;
        }
        let mut archived = 0;
        for node in nodes {
            let path = "/api/v1/archive";
            let (_, archive) = node.send(Method::GET, path, Some(token), "").await;
            let groups = archive["groups"].as_array().unwrap().iter();
            let objects = groups.flat_map(|group| group["objects"].as_array().unwrap());
            let events = objects.filter(|object| object["table"] == json!("events"));
            let rows: u64 = events.map(|object| object["rows"].as_u64().unwrap()).sum();
            archived = archived.max(rows);
        }
        ensure!(
            archived >= count_min,
            "only {archived} of {count_min} events are archived"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn each_event_arrives_once_from_archive_and_log_on_any_node_despite_a_crash() {
    let first = TestNode::start_with(tempfile::tempdir().unwrap(), &[], LOCAL_ARCHIVE);
    let token = first.token();
    let site = json!({"domain": SITE});
    first.admin(Method::POST, "/api/v1/sites", site).await;
    let mut nodes = vec![first];
    for _ in 0..3 {
        let node = nodes[0].start_joining_with(LOCAL_ARCHIVE);
        nodes.push(node);
    }
    // With four nodes, one does not hold the site.
    for node in &nodes {
        wait_for_ring(node, &token, "converged on three replicas", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
    for event in (0..20).chain(5..10) {
        send(&nodes[event as usize % 4], &token, event).await;
    }
    let mut seen = Vec::new();
    let (events, mut cursor) = read_events(&nodes[0], &token, site_request(None), 7).await;
    assert_eq!(events[0].site, SITE);
    assert_eq!(events[0].verdict, "accepted");
    seen.extend(events);
    wait_until_archived(&nodes, &token, 25).await;
    // Send new events for each node, so that it has some to return however many the previous node returned.
    for (node, first) in nodes.iter().zip([20, 25, 30, 35]) {
        for event in first..first + 5 {
            send(&nodes[event as usize % 4], &token, event).await;
        }
        let from = Some(From::Cursor(cursor));
        let (events, next) = read_events(node, &token, site_request(from), 1).await;
        seen.extend(events);
        cursor = next;
    }
    drop(nodes.pop().unwrap().kill());
    for event in 40..50 {
        send(&nodes[event as usize % 3], &token, event).await;
    }
    wait_for_count(&nodes[0], &token, 50).await;
    while seen.len() < 50 {
        let node = &nodes[seen.len() % 3];
        let count_min = (50 - seen.len()).min(4);
        let from = Some(From::Cursor(cursor));
        let (events, next) = read_events(node, &token, site_request(from), count_min).await;
        seen.extend(events);
        cursor = next;
    }
    let mut sorted = numbers(&seen);
    let (all_events, _) = read_events(&nodes[1], &token, site_request(None), 50).await;
    assert_eq!(
        sorted,
        numbers(&all_events),
        "all subscribers must see the same order"
    );
    sorted.sort_unstable();
    assert_eq!(sorted, (0..50).collect::<Vec<_>>());
    // A bounded stream ends, even on the node that does not hold the site.
    for node in &nodes {
        let export = ["export", "--site", SITE, "--range", "day", "--json"];
        let export = node.cli_as(&token, &export);
        assert!(export.status.success(), "{export:?}");
        let lines = export.stdout.iter().filter(|byte| **byte == b'\n');
        assert_eq!(lines.count(), 50);
    }
}

#[tokio::test]
async fn subscription_from_now_gets_new_events_and_optional_verdicts() {
    let node = TestNode::in_process_with(LOCAL_ARCHIVE);
    let token = node.token();
    for site in [SITE, OTHER] {
        let site = json!({"domain": site});
        node.admin(Method::POST, "/api/v1/sites", site).await;
    }
    let slots = SlotTable::even(PARTITIONS).unwrap();
    let [group, other] = [1, 2].map(|site| slots.group_of(SiteId(site)));
    assert_ne!(group, other, "the sites must be in different groups");
    for event in 0..3 {
        send(&node, &token, event).await;
    }
    let all = SubscribeRequest {
        site: String::new(),
        from: Some(From::Now(true)),
        every_verdict: true,
    };
    let mut stream = subscribe(&node, &token, all).await.unwrap();
    // The first response carries the cursor for "now".
    let first_response = timeout(TIMEOUT, stream.message()).await.unwrap();
    let first_response = first_response.unwrap().unwrap();
    assert_eq!(first_response.events, []);
    for (site, event) in [(SITE, 3), (OTHER, 7), (SITE, 1), (OTHER, 8), (SITE, 4)] {
        send_to(&node, &token, site, event).await;
    }
    let mut events = Vec::new();
    while events.len() < 5 {
        let response = timeout(TIMEOUT, stream.message()).await.unwrap();
        events.extend(response.unwrap().unwrap().events);
    }
    let expected = [
        (OTHER, 7, "accepted"),
        (OTHER, 8, "accepted"),
        (SITE, 3, "accepted"),
        (SITE, 1, "duplicate"),
        (SITE, 4, "accepted"),
    ];
    assert_eq!(summarize(&mut events), expected);

    // The cursor yields the same events once they are archived.
    wait_until_archived(std::slice::from_ref(&node), &token, 8).await;
    let again = SubscribeRequest {
        site: String::new(),
        from: Some(From::Cursor(first_response.cursor.clone())),
        every_verdict: true,
    };
    let (mut again, _) = read_events(&node, &token, again, 5).await;
    assert_eq!(summarize(&mut again), expected);
    assert_eq!(again, events);
    // A subscription to one site gets no events of other sites.
    for (site, expected) in [(SITE, [0, 1, 2, 3, 4].as_slice()), (OTHER, &[7, 8])] {
        let request = SubscribeRequest {
            site: site.to_owned(),
            ..SubscribeRequest::default()
        };
        let (events, _) = read_events(&node, &token, request, expected.len()).await;
        assert_eq!(numbers(&events), expected, "{site}");
        assert!(events.iter().all(|event| event.site == site), "{events:?}");
    }
    let site_request = site_request(Some(From::Cursor(first_response.cursor)));
    let rejected = subscribe(&node, &token, site_request).await.unwrap_err();
    assert_eq!(rejected.code(), Code::InvalidArgument, "{rejected}");
}

#[tokio::test]
async fn subscriptions_are_authorized_and_limited_per_key() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], LOCAL_ARCHIVE);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    let created = node.cli(&[
        "key", "add", "--name", "reader", "--scope", "read", "--site", SITE,
    ]);
    let printed = String::from_utf8(created.stdout).unwrap();
    assert!(
        created.status.success(),
        "{}",
        String::from_utf8_lossy(&created.stderr)
    );
    let reader = printed
        .split_whitespace()
        .max_by_key(|word| word.len())
        .unwrap();
    let all = SubscribeRequest::default();
    let rejected = subscribe(&node, reader, all).await.unwrap_err();
    assert_eq!(rejected.code(), Code::PermissionDenied, "{rejected}");
    let mut open = Vec::new();
    for _ in 0..8 {
        open.push(subscribe(&node, reader, site_request(None)).await.unwrap());
    }
    let rejected = subscribe(&node, reader, site_request(None))
        .await
        .unwrap_err();
    assert_eq!(rejected.code(), Code::ResourceExhausted, "{rejected}");
    let other = subscribe(&node, &token, site_request(None)).await;
    assert!(other.is_ok(), "the limit must not affect another key");
    wait_for_subscriptions(&node, 9).await;
    drop((open, other));
    wait_for_subscriptions(&node, 0).await;
    let mut stream =
        wait_for(async || Ok(subscribe(&node, reader, site_request(None)).await?)).await;
    // An open subscription ends when its key is revoked, even if no events arrive.
    let keys = node
        .send(Method::GET, "/api/v1/keys", Some(&token), "")
        .await
        .1;
    let keys = keys["keys"].as_array().unwrap();
    let key = keys
        .iter()
        .find(|key| key["name"] == json!("reader"))
        .unwrap();
    let path = format!("/api/v1/keys/{}", key["id"].as_str().unwrap());
    let (status, reply) = node.send(Method::DELETE, &path, Some(&token), "").await;
    assert!(status.is_success(), "{reply}");
    let ended = timeout(TIMEOUT, async {
        loop {
            match stream.message().await {
                Ok(response) => assert!(response.is_some(), "the stream must end with an error"),
                Err(error) => return error,
            }
        }
    });
    let ended = ended.await.expect("the stream should end");
    assert_eq!(ended.code(), Code::Unauthenticated, "{ended}");
}

/// Waits until the node's gauge shows `expected` subscriptions.
async fn wait_for_subscriptions(node: &TestNode, expected: usize) {
    wait_for(async || {
        let (_, metrics) = node.send(Method::GET, "/metrics", None, "").await;
        let metrics = metrics.as_str().unwrap_or_default();
        let mut lines = metrics.lines();
        let shown = lines.find_map(|line| line.strip_prefix("ringtail_subscriptions "));
        ensure!(
            shown == Some(&expected.to_string()),
            "{shown:?} instead of {expected}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn unavailable_group_ends_the_subscription_after_a_minute() {
    let first = TestNode::start();
    let token = first.token();
    let second = first.start_joining();
    // Each group has one replica, so the second node's groups are lost with it.
    wait_for_ring(&first, &token, "converged on one replica", |ring| {
        let groups = ring["groups"].as_array().unwrap();
        let has_some = groups.iter().any(|group| group["voters"] == json!([2]));
        has_some && is_converged(ring, 1)
    })
    .await;
    let mut stream = subscribe(&first, &token, SubscribeRequest::default())
        .await
        .unwrap();
    drop(second.kill());
    let started_at = Instant::now();
    let ended = loop {
        match timeout(TIMEOUT, stream.message()).await.unwrap() {
            Ok(response) => assert!(response.is_some(), "the stream must end with an error"),
            Err(error) => break error,
        }
    };
    assert_eq!(ended.code(), Code::Unavailable, "{ended}");
    assert!(ended.message().contains("is unavailable"), "{ended}");
    let took = started_at.elapsed().as_secs();
    assert!((50..110).contains(&took), "{took} s");
}

#[tokio::test]
async fn large_events_arrive_in_responses_of_bounded_size() {
    let node = TestNode::in_process_with(LOCAL_ARCHIVE);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    // A subscriber that never reads blocks neither the node nor other subscribers.
    let _stalled = subscribe(&node, &token, site_request(None)).await.unwrap();
    let text = "x".repeat(2_000);
    let props: serde_json::Map<String, Value> = (0..30)
        .map(|number| (format!("property{number}"), json!(text)))
        .collect();
    let event = |number: u64| {
        json!({
            "id": uuid::Uuid::from_u128(u128::from(number) + (1 << 90)),
            "name": "pageview",
            "url": format!("https://{SITE}/page"),
            "user_agent": BROWSER,
            "visitor": "visitor",
            "props": props,
        })
    };
    // In total these exceed a client's default message size limit.
    for request in 0..20 {
        let events: Vec<Value> = (4 * request..4 * request + 4).map(event).collect();
        let body = json!({"site": SITE, "events": events}).to_string();
        let (status, reply) = node
            .send(Method::POST, "/api/v1/events", Some(&token), body)
            .await;
        assert!(status.is_success(), "{reply}");
    }
    let mut stream = subscribe(&node, &token, site_request(None)).await.unwrap();
    let mut seen = Vec::new();
    while seen.len() < 80 {
        let response = timeout(TIMEOUT, stream.message()).await;
        let response = response
            .expect("events should arrive")
            .unwrap()
            .expect("the stream should stay open");
        let bytes = response.encoded_len();
        assert!(bytes < 1_200_000, "{bytes}");
        seen.extend(numbers(&response.events));
        assert!(response.events.iter().all(|event| event.props.len() == 30));
    }
    assert_eq!(seen, (0..80).collect::<Vec<_>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn cli_prints_json_lines_and_resumes_from_a_cursor() {
    let node = TestNode::in_process();
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for event in 0..4 {
        send(&node, &token, event).await;
    }
    let lines = |from: &str, count: usize| {
        let mut child = binary_command()
            .args(["subscribe", "--site", SITE, "--from", from, "--data-dir"])
            .arg(node.data.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        let (line_sender, lines_read) = std::sync::mpsc::channel();
        let reader = std::thread::spawn(move || {
            for line in stdout.lines() {
                let _ = line_sender.send(line.unwrap());
            }
        });
        let (mut events, mut last) = (Vec::new(), String::new());
        loop {
            let line = lines_read
                .recv_timeout(TIMEOUT)
                .expect("another line should arrive");
            let line: Value = serde_json::from_str(&line).unwrap();
            match line["cursor"].as_str() {
                Some(cursor) => last = cursor.to_owned(),
                None => events.push(line.clone()),
            }
            // A cursor line follows its events.
            if events.len() >= count && line["cursor"].is_string() {
                break;
            }
        }
        child.kill().unwrap();
        child.wait().unwrap();
        reader.join().unwrap();
        (events, last)
    };
    let (events, cursor) = tokio::task::block_in_place(|| lines("first", 4));
    assert_eq!(events.len(), 4);
    assert_eq!(events[0]["name"], json!("pageview"));
    assert_eq!(events[0]["page"], json!("/page"));
    send(&node, &token, 4).await;
    let (events, _) = tokio::task::block_in_place(|| lines(&cursor, 1));
    assert_eq!(events.len(), 1);
    let rejected = node.cli(&["subscribe", "--site", "elsewhere.test"]);
    assert!(!rejected.status.success());
    let rejected = node.cli(&["subscribe", "--site", SITE, "--from", "yesterday"]);
    let printed = String::from_utf8(rejected.stderr).unwrap();
    assert!(printed.contains("cursor"), "{printed}");
}

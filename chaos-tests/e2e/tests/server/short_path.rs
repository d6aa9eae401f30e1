//! Tests that clients cannot tell the short path of beacons from the ordinary route.

use serde_json::json;
use tokio::io::AsyncWriteExt as _;

use crate::{
    ring_damage::node_with_site,
    slow_clients::{begin, read_until_closed},
    support::{
        TestNode,
        ring::{BROWSER, SITE, wait_for_count},
    },
};

const CLOSE: &str = "connection: close\r\n";
/// This request moves a connection to the ordinary route.
const OTHER: &str = "OPTIONS /api/event HTTP/1.1\r\nhost: node\r\n\r\n";

fn view(domain: &str) -> String {
    json!({"d": domain, "n": "pageview", "u": format!("https://{domain}/")}).to_string()
}

fn post(headers: &str, body: &str) -> String {
    format!(
        "POST /api/event HTTP/1.1\r\nhost: node\r\nuser-agent: {BROWSER}\r\n{headers}content-length: {}\r\n\r\n{body}",
        body.len()
    )
}

async fn exchange(node: &TestNode, requests: &str) -> String {
    read_until_closed(begin(&node.http, requests.as_bytes()).await).await
}

fn statuses(responses: &str) -> Vec<&str> {
    responses
        .split("HTTP/1.1 ")
        .skip(1)
        .map(|it| &it[..3])
        .collect()
}

/// Returns the sorted lines of the last response, without the value of its date.
fn last_response(responses: &str) -> Vec<&str> {
    let lines = responses.rsplit("HTTP/1.1 ").next().unwrap().lines();
    let mut lines =
        Vec::from_iter(lines.map(|it| if it.starts_with("date: ") { "date" } else { it }));
    lines.sort_unstable();
    lines
}

#[tokio::test]
async fn both_paths_give_the_same_responses_and_count_once() {
    let (node, token) = node_with_site(&[]).await;
    let list = |events| format!("[{}]", vec![view(SITE); events].join(","));
    for (headers, body, status) in [
        ("", view(SITE), "202"),
        ("", list(2), "202"),
        (
            "Origin: https://unknown.test\r\n",
            view("unknown.test"),
            "202",
        ),
        ("", "{".to_owned(), "400"),
        ("", String::new(), "400"),
        ("X-Debug-Request: true\r\n", view(SITE), "200"),
    ] {
        let request = post(&format!("{CLOSE}{headers}"), &body);
        let (short, ordinary) = (
            exchange(&node, &request).await,
            exchange(&node, &format!("{OTHER}{request}")).await,
        );
        assert_eq!(statuses(&short), [status], "{request}");
        assert_eq!(last_response(&short), last_response(&ordinary));
    }
    wait_for_count(&node, &token, 6).await;
}

#[tokio::test]
async fn pipelined_and_fragmented_requests_are_answered_in_order() {
    let (node, token) = node_with_site(&[]).await;
    let beacon = post("", &view(SITE));
    let requests = [
        &beacon,
        &post("", "{"),
        &beacon,
        OTHER,
        &post(CLOSE, &view(SITE)),
    ]
    .concat();
    for size in [1, 100, requests.len()] {
        let mut client = begin(&node.http, b"").await;
        client.set_nodelay(true).unwrap();
        for part in requests.as_bytes().chunks(size) {
            client.write_all(part).await.unwrap();
        }
        assert_eq!(
            statuses(&read_until_closed(client).await),
            ["202", "400", "202", "204", "202"]
        );
    }
    wait_for_count(&node, &token, 9).await;
}

#[tokio::test]
async fn stalled_beacons_and_silent_connections_still_time_out() {
    let (node, _) = node_with_site(&[]).await;
    let two = post("", &view(SITE)).repeat(2);
    let responses = tokio::join!(
        exchange(&node, ""),
        exchange(&node, &two[..40]),
        exchange(&node, &two[..two.len() - 1])
    );
    assert_eq!(responses.0, "");
    assert_eq!(statuses(&responses.1), ["408"]);
    assert_eq!(statuses(&responses.2), ["202", "408"]);
}

//! Tests that the graceful shutdown of a node is invisible to clients.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use reqwest::{Client, Method};
use ringtail_proto::wire::v1::{CollectRequest, Event, collector_client::CollectorClient};
use serde_json::{Value, json};
use tokio::{io::AsyncWriteExt as _, net::TcpStream, sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Request;

use crate::support::{
    TestNode, http_client,
    ring::{BROWSER, SITE, TIMEOUT, is_converged, ring_of_three, wait_for_count, wait_for_ring},
};

#[tokio::test]
async fn stopping_node_transfers_leadership_and_ends_open_streams() {
    let (mut nodes, token) = ring_of_three().await;
    let (requests, outgoing) = mpsc::channel(4);
    let batch = CollectRequest {
        site: SITE.to_owned(),
        events: vec![Event {
            name: "pageview".to_owned(),
            url: format!("https://{SITE}/"),
            user_agent: BROWSER.to_owned(),
            visitor: "streaming".to_owned(),
            ..Event::default()
        }],
        sequence: 1,
    };
    requests.send(batch).await.unwrap();
    let mut stream = Request::new(ReceiverStream::new(outgoing));
    let bearer = format!("Bearer {token}").parse().unwrap();
    stream.metadata_mut().insert("authorization", bearer);
    let mut client = CollectorClient::connect(nodes[0].grpc.clone())
        .await
        .unwrap();
    let responses = client.collect_stream(stream).await.unwrap();
    let mut responses = responses.into_inner();
    let ack = responses.message().await.unwrap().unwrap();
    assert_eq!((ack.sequence, ack.durable, ack.failure), (1, 1, None));

    let mut visitors = http_client()
        .get(format!("{}/api/v1/realtime?site={SITE}", nodes[0].http))
        .bearer_auth(&token)
        .send()
        .await
        .unwrap();
    assert!(visitors.status().is_success(), "{visitors:?}");
    let first = timeout(TIMEOUT, visitors.chunk()).await.unwrap();
    let first = first.unwrap().unwrap();
    assert!(first.starts_with(b"event: realtime"), "{first:?}");
    let visitors = tokio::spawn(visitors.text());

    let _data = timeout(TIMEOUT, nodes.remove(0).terminate()).await.unwrap();
    // The server ended the stream: the client's side stayed open throughout.
    assert_eq!(responses.message().await.unwrap(), None);
    // The stream ended cleanly. A truncated one would be an error.
    let rest = timeout(TIMEOUT, visitors).await.unwrap().unwrap();
    assert!(rest.is_ok(), "{rest:?}");
    drop(requests);
    // No election timeout was needed, because the node transferred leadership before it exited.
    let (_, ring) = nodes[0]
        .send(Method::GET, "/api/v1/ring", Some(&token), "")
        .await;
    let groups = ring["groups"].as_array().unwrap();
    for group in groups {
        let leader = group["leader"].as_u64();
        assert!(leader == Some(2) || leader == Some(3), "{group}");
    }
    wait_for_count(&nodes[0], &token, 1).await;
}

/// Opens a request whose body is never completed. A stopping node waits for it until the drain timeout.
async fn unfinished_request(node: &TestNode) -> TcpStream {
    let address = node.http.trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).await.unwrap();
    let head = format!(
        "POST /api/v1/events HTTP/1.1\r\nhost: {address}\r\ncontent-type: application/json\r\ncontent-length: 1000\r\n\r\n{{"
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    stream
}

#[tokio::test]
async fn draining_node_does_not_lead_even_when_leaders_fail() {
    let (mut nodes, token) = ring_of_three().await;
    let data = nodes.remove(0).terminate().await;
    let slow = [("RINGTAIL_DRAIN_SECONDS_MAX", "600")];
    nodes.insert(0, TestNode::start_with(data, &[], &slow));
    for node in &nodes {
        wait_for_ring(node, &token, "converged again", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
    let request = unfinished_request(&nodes[0]).await;
    nodes[0].request_shutdown();
    let is_led_by = |ring: &Value, leaders: &[u64]| {
        let mut groups = ring["groups"].as_array().unwrap().iter();
        groups.all(|group| {
            let leader = group["leader"].as_u64();
            leader.is_some_and(|leader| leaders.contains(&leader))
        })
    };
    wait_for_ring(&nodes[1], &token, "handed over", |ring| {
        is_led_by(ring, &[2, 3])
    })
    .await;
    // The draining node keeps voting until it exits, but never for itself.
    let survivor = nodes.pop().unwrap();
    drop(nodes.pop().unwrap().kill());
    wait_for_ring(&survivor, &token, "led by the third", |ring| {
        is_led_by(ring, &[3])
    })
    .await;
    assert!(nodes[0].is_running());
    drop(request);
}

#[tokio::test]
async fn router_is_flushed_before_background_jobs_end() {
    let (node, log) = TestNode::start_logged_at("debug");
    drop(timeout(TIMEOUT, node.terminate()).await.unwrap());
    let log = std::fs::read_to_string(log.path()).unwrap();
    let position = |text: &str| log.find(text).unwrap_or_else(|| panic!("no {text}: {log}"));
    assert!(position("no entries are in flight") < position("background jobs stopped"));
}

/// Sends numbered page views until `is_over` is set, each to the first node that accepts the connection, like a load
/// balancer. Returns the number of accepted events.
async fn send_through_balancer(
    nodes: mpsc::Receiver<Vec<String>>,
    token: String,
    is_over: Arc<AtomicBool>,
) -> u64 {
    let mut nodes = nodes;
    let mut addresses = nodes.recv().await.unwrap();
    // Use one connection per request. Closing kept-alive connections in time is the load balancer's job.
    let client = Client::builder()
        .no_proxy()
        .pool_max_idle_per_host(0)
        .build()
        .unwrap();
    let mut number = 0;
    while !is_over.load(Ordering::Relaxed) {
        while let Ok(current) = nodes.try_recv() {
            addresses = current;
        }
        let event = json!({
            "site": SITE,
            "events": [{
                "id": uuid::Uuid::from_u128(u128::from(number) + (1 << 91)),
                "name": "pageview",
                "url": format!("https://{SITE}/rolling"),
                "user_agent": BROWSER,
                "visitor": format!("visitor {}", number % 7),
            }],
        });
        let mut is_accepted = false;
        for attempt in 0..addresses.len() {
            let address = &addresses[(number as usize + attempt) % addresses.len()];
            let request = client
                .post(format!("{address}/api/v1/events"))
                .bearer_auth(&token)
                .json(&event);
            match request.send().await {
                Ok(response) => {
                    let status = response.status();
                    let text = response.text().await.unwrap_or_default();
                    assert!(status.is_success(), "event {number}: {status} {text}");
                    is_accepted = true;
                    break;
                }
                // The node is gone, so send the event to the next node with the same id.
                Err(error) => assert!(error.is_connect() || error.is_request(), "{error:?}"),
            }
        }
        assert!(is_accepted, "no node accepted event {number}");
        number += 1;
    }
    number
}

#[tokio::test(flavor = "multi_thread")]
async fn rolling_restart_rejects_and_loses_no_event() {
    let (mut nodes, token) = ring_of_three().await;
    let is_over = Arc::new(AtomicBool::new(false));
    let (address_sender, address_receiver) = mpsc::channel(16);
    let addresses = |nodes: &[TestNode]| nodes.iter().map(|node| node.http.clone()).collect();
    address_sender.send(addresses(&nodes)).await.unwrap();
    let visitor = tokio::spawn(send_through_balancer(
        address_receiver,
        token.clone(),
        Arc::clone(&is_over),
    ));
    for _ in 0..3 {
        let data = timeout(TIMEOUT, nodes.remove(0).terminate()).await.unwrap();
        nodes.push(TestNode::start_in(data, &[]));
        address_sender.send(addresses(&nodes)).await.unwrap();
        for node in &nodes {
            wait_for_ring(node, &token, "converged again", |ring| {
                is_converged(ring, 3)
            })
            .await;
        }
    }
    is_over.store(true, Ordering::Relaxed);
    let accepted = visitor.await.unwrap();
    assert!(accepted > 0);
    for node in &nodes {
        wait_for_count(node, &token, accepted).await;
    }
}

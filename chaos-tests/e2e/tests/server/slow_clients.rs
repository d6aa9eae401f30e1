//! Tests that clients without a key cannot hold the node's memory or connections.

use std::time::Duration;

use futures::future::join_all;
use reqwest::{Method, StatusCode};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{sleep, timeout},
};

use crate::support::{TestNode, ring::TIMEOUT};

const UPLOADS: usize = 1_000;
const UPLOAD_BYTES: usize = 1 << 20;
/// The allowed growth of the node: its budget of 128 MiB, the connections' buffers and the allocator's overhead.
const GROWTH_MIB_MAX: usize = 500;

pub(crate) async fn begin(url: &str, bytes: &[u8]) -> TcpStream {
    let mut client = TcpStream::connect(url.trim_start_matches("http://"))
        .await
        .unwrap();
    // The node may close the connection before it has read everything.
    let _ = client.write_all(bytes).await;
    client
}

fn head(path: &str, length: usize) -> String {
    format!(
        "POST {path} HTTP/1.1\r\nhost: node\r\nconnection: close\r\ncontent-type: application/json\r\n\
         content-length: {length}\r\n\r\n"
    )
}

pub(crate) async fn read_until_closed(mut client: TcpStream) -> String {
    let mut received = Vec::new();
    let closed = timeout(TIMEOUT, client.read_to_end(&mut received)).await;
    assert!(closed.is_ok(), "the connection is still open");
    String::from_utf8_lossy(&received).into_owned()
}

async fn send_beacon(node: &TestNode) {
    let beacon = json!({"d": "one.test", "n": "pageview", "u": "https://one.test/"});
    let (status, response) = node
        .send(Method::POST, "/api/event", None, beacon.to_string())
        .await;
    assert_eq!(status, StatusCode::ACCEPTED, "{response}");
}

#[tokio::test]
async fn thousand_stalled_uploads_stay_under_a_memory_cap_while_beacons_are_answered() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = maximum;
    setrlimit(Resource::Nofile, Rlimit { current, maximum }).unwrap();
    let node = TestNode::start();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": "one.test"}))
        .await;
    send_beacon(&node).await;
    let peak_mib = || node.status_of_process("VmHWM").parse::<usize>().unwrap() >> 10;
    let before = peak_mib();

    let second_head = b"GET /health/live HTTP/1.1\r\nhost: node\r\n\r\n";
    let mut kept = begin(&node.http, second_head).await;
    kept.read_exact(&mut [0; 12]).await.unwrap();
    kept.write_all(b"GET /health/li").await.unwrap();
    let sign_in = begin(&node.http, head("/api/v1/sign-in", 2).as_bytes()).await;
    let mut stalled = vec![begin(&node.grpc, b"").await, begin(&node.peer, b"").await];
    let upload = head("/api/v1/events", UPLOAD_BYTES + 1) + &" ".repeat(UPLOAD_BYTES);
    for number in 0..UPLOADS {
        stalled.push(begin(&node.http, upload.as_bytes()).await);
        if number % 20 == 0 {
            send_beacon(&node).await;
        }
    }
    // A large request that does arrive is still served.
    let event = json!({"name": "pageview", "url": "https://one.test/"});
    let batch =
        json!({"site": "one.test", "events": [event]}).to_string() + &" ".repeat(UPLOAD_BYTES);
    let (status, response) = node.send(Method::POST, "/api/v1/events", None, batch).await;
    assert!(status.is_success(), "{status} {response}");

    let growth = peak_mib() - before;
    eprintln!("the node has grown by {growth} MiB");
    assert!(
        growth < GROWTH_MIB_MAX,
        "the node has grown by {growth} MiB"
    );
    join_all(stalled.into_iter().map(read_until_closed)).await;
    for client in [kept, sign_in] {
        let response = read_until_closed(client).await;
        assert!(response.contains("HTTP/1.1 408"), "{response}");
        assert!(
            response.ends_with(r#""kind":"invalid_request"}"#),
            "{response}"
        );
    }
}

#[tokio::test]
async fn request_that_is_completed_while_the_node_is_frozen_is_served() {
    let node = TestNode::start();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": "one.test"}))
        .await;
    let beacon = json!({"d": "one.test", "n": "pageview", "u": "https://one.test/"}).to_string();
    let request = head("/api/event", beacon.len()) + &beacon;
    let mut clients = Vec::new();
    for split in [0, 10, request.len() - 1] {
        let (start, rest) = request.split_at(split);
        clients.push((begin(&node.http, start.as_bytes()).await, rest));
    }
    send_beacon(&node).await;
    node.freeze();
    for (client, rest) in &mut clients {
        client.write_all(rest.as_bytes()).await.unwrap();
    }
    // This exceeds the time limits for a head and for the body of a beacon.
    sleep(Duration::from_secs(16)).await;
    node.thaw();
    for (client, _) in clients {
        let response = read_until_closed(client).await;
        assert!(response.starts_with("HTTP/1.1 202"), "{response}");
    }
}

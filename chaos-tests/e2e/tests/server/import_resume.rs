//! Tests that an import continues by itself after temporary failures.

use std::{
    fs,
    io::{BufRead as _, BufReader},
    process::Stdio,
};

use reqwest::Method;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
    task::spawn_blocking,
};

use crate::support::{
    TestNode, binary_command,
    ring::{BROWSER, SITE, ring_of_three, wait_for_count},
    ringtail,
};

const LINES: u64 = 50;

/// Writes a log in which every line occurs twice, and returns its path.
fn write_log(node: &TestNode) -> String {
    let lines = (0..LINES).map(|number| {
        let visit = number / 2;
        format!("203.0.113.{visit} - - [03/Mar/2026:09:{visit:02}:00 +0000] \"GET / HTTP/1.1\" 200 512 \"-\" \"{BROWSER}\"\n")
    });
    let path = node.path("access.log");
    fs::write(&path, lines.collect::<String>()).unwrap();
    path.to_str().unwrap().to_owned()
}

/// Forwards requests to a node. Of the first chunk it forwards 15 lines and responds with 503. It forwards all of the
/// second chunk and closes the connection without a response.
async fn run_failing_proxy(listener: TcpListener, node: &TestNode) {
    let mut chunks = 0;
    loop {
        let mut stream = tokio::io::BufReader::new(listener.accept().await.unwrap().0);
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert_ne!(stream.read_line(&mut head).await.unwrap(), 0);
        }
        let path = head.split(' ').nth(1).unwrap();
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.unwrap().parse().unwrap()];
        stream.read_exact(&mut body).await.unwrap();
        let chunk = path.contains("/lines").then(|| {
            chunks += 1;
            chunks
        });
        if chunk == Some(1) {
            body = body
                .split_inclusive(|byte| *byte == b'\n')
                .take(15)
                .flatten()
                .copied()
                .collect();
        }
        let (status, response) = node
            .send(Method::POST, path, Some(&node.token()), body)
            .await;
        assert!(status.is_success(), "{response}");
        let (status, response) = match chunk {
            Some(1) => (503, json!({"error": "no leader"}).to_string()),
            Some(2) => continue,
            _ => (200, response.to_string()),
        };
        let length = response.len();
        let response = format!(
            "HTTP/1.1 {status} \r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{response}"
        );
        stream.write_all(response.as_bytes()).await.unwrap();
    }
}

#[tokio::test]
async fn import_continues_within_a_partly_stored_chunk() {
    let node = TestNode::in_process();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (proxy, log) = (listener.local_addr().unwrap().to_string(), write_log(&node));
    let import = spawn_blocking(move || {
        ringtail(
            &[
                "import",
                "access-log",
                "--json",
                "--site",
                SITE,
                "--server",
                &proxy,
                &log,
            ],
            &[],
        )
    });
    let output = tokio::select! {
        output = import => output.unwrap(),
        () = run_failing_proxy(listener, &node) => unreachable!(),
    };
    assert!(output.status.success(), "{output:?}");
    let counts: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(
        [&counts["lines"], &counts["unreported"]],
        [LINES, LINES],
        "{counts}"
    );
    wait_for_count(&node, &node.token(), LINES).await;
}

#[tokio::test]
async fn import_waits_for_a_quorum() {
    let (nodes, token) = ring_of_three().await;
    nodes[1..].iter().for_each(TestNode::freeze);
    let mut import = binary_command()
        .args([
            "import",
            "access-log",
            "--site",
            SITE,
            &write_log(&nodes[0]),
            "--data-dir",
        ])
        .arg(nodes[0].data.path())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut notes = BufReader::new(import.stderr.take().unwrap()).lines();
    let note = notes.next().unwrap().unwrap();
    nodes[1..].iter().for_each(TestNode::thaw);
    let status = import.wait().unwrap();
    assert!(
        status.success() && note.ends_with("(503); retrying"),
        "{status}: {note}"
    );
    wait_for_count(&nodes[0], &token, LINES).await;
}

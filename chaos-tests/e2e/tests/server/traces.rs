//! Tests of traces, with a ring that exports to an OTLP receiver on loopback.

use std::collections::BTreeSet;

use opentelemetry_proto::tonic::{
    collector::trace::v1::{
        ExportTraceServiceRequest, ExportTraceServiceResponse,
        trace_service_server::{TraceService, TraceServiceServer},
    },
    common::v1::any_value,
    trace::v1::Span,
};
use reqwest::Method;
use serde_json::json;
use tokio::{net::TcpListener, sync::watch, time::timeout};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status, transport::Server};

use crate::support::{
    TestNode, http_client,
    ring::{BROWSER, SITE, TIMEOUT, count, ring_of_three_with, send, wait_for_ring, wait_until},
};

/// All spans that were received so far. Each also has the attributes of its resource.
struct SpanStore(watch::Sender<Vec<Span>>);

#[tonic::async_trait]
impl TraceService for SpanStore {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        for batch in request.into_inner().resource_spans {
            let shared = batch.resource.unwrap().attributes;
            let received = batch.scope_spans.into_iter().flat_map(|scope| scope.spans);
            let received = received.map(|mut span| {
                span.attributes.extend_from_slice(&shared);
                span
            });
            self.0.send_modify(|spans| spans.extend(received));
        }
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

async fn start_collector() -> (String, watch::Receiver<Vec<Span>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (sender, spans) = watch::channel(Vec::new());
    let server = Server::builder().add_service(TraceServiceServer::new(SpanStore(sender)));
    tokio::spawn(server.serve_with_incoming(TcpListenerStream::new(listener)));
    (url, spans)
}

fn attribute_of(span: &Span, key: &str) -> Option<any_value::Value> {
    let attribute = span.attributes.iter().find(|it| it.key == key)?;
    attribute.value.clone()?.value
}

fn node_of(span: &Span) -> i64 {
    match attribute_of(span, "node") {
        Some(any_value::Value::IntValue(node)) => node,
        _ => panic!("{span:?}"),
    }
}

/// Returns the names of the spans from the root to `last`, and the number of nodes that reported them.
fn path_to(spans: &[Span], last: &Span) -> (String, usize) {
    let parent = |child: &&Span| {
        let mut all = spans.iter();
        all.find(|span| span.span_id == child.parent_span_id && span.trace_id == child.trace_id)
    };
    let path: Vec<&Span> = std::iter::successors(Some(last), parent).collect();
    let names: Vec<&str> = path.iter().rev().map(|span| span.name.as_str()).collect();
    let nodes: BTreeSet<i64> = path.into_iter().map(node_of).collect();
    (names.join(" "), nodes.len())
}

async fn wait_for_path(spans: &mut watch::Receiver<Vec<Span>>, path: &str, nodes: usize) {
    let expected = (path.to_owned(), nodes);
    let found = spans.wait_for(|spans| spans.iter().any(|span| path_to(spans, span) == expected));
    let is_found = timeout(TIMEOUT, found).await.is_ok();
    assert!(is_found, "{expected:?}: {:#?}", *spans.borrow());
}

#[tokio::test(flavor = "multi_thread")]
async fn events_and_queries_are_followed_across_nodes() {
    let (url, mut spans) = start_collector().await;
    let environment = [
        ("RINGTAIL_OTLP_ENDPOINT", url.as_str()),
        ("RINGTAIL_TRACE_ONE_IN", "1"),
        ("RINGTAIL_LOG", "error"),
        ("OTEL_BSP_SCHEDULE_DELAY", "100"),
    ];
    let (nodes, token) = ring_of_three_with(&environment).await;
    for (node, number) in nodes.iter().zip(0..) {
        send(node, &token, number).await;
    }
    for last in ["replicate", "apply"] {
        wait_for_path(
            &mut spans,
            &format!("collect route forward route {last}"),
            2,
        )
        .await;
    }
    // The path crosses the forwarding node, the leader and the third node, which is a follower.
    wait_for_path(&mut spans, "collect route forward route replicate apply", 3).await;

    let client_trace = "0123456789abcdef0123456789abcdef";
    let beacon =
        json!({"name": "pageview", "domain": SITE, "url": format!("https://{SITE}/private-page")});
    let request = http_client()
        .post(format!("{}/api/event", nodes[0].http))
        .header(
            "traceparent",
            format!("00-{client_trace}-00000000000000a1-01"),
        )
        .header("user-agent", BROWSER);
    assert_eq!(request.json(&beacon).send().await.unwrap().status(), 202);
    let is_joined =
        |span: &Span| span.name == "apply" && hex::encode(&span.trace_id) == client_trace;
    timeout(TIMEOUT, spans.wait_for(|spans| spans.iter().any(is_joined)))
        .await
        .unwrap()
        .unwrap();

    // With one replica per group, two of the three nodes forward the query.
    nodes[0]
        .admin(Method::PATCH, "/api/v1/ring", json!({"replicas_max": 1}))
        .await;
    wait_for_ring(&nodes[0], &token, "one replica per partition", |ring| {
        let mut partitions = ring["groups"].as_array().unwrap().iter().skip(1);
        partitions.all(|group| group["voters"].as_array().unwrap().len() == 1)
    })
    .await;
    let is_forwarded = |spans: &[Span]| {
        spans
            .iter()
            .any(|span| path_to(spans, span) == ("query query".to_owned(), 2))
    };
    wait_until(async || {
        for node in &nodes {
            count(node, &token).await;
        }
        is_forwarded(&spans.borrow())
    })
    .await;

    let exported = format!("{:?}", *spans.borrow());
    for private in ["private-page", "Chrome", "127.0.0.1", &token] {
        assert!(!exported.contains(private), "{private}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_cannot_force_sampling() {
    let (url, spans) = start_collector().await;
    for (one_in, expected) in [("1000000000", 0), ("1", 1)] {
        let environment = [
            ("RINGTAIL_OTLP_ENDPOINT", url.as_str()),
            ("RINGTAIL_TRACE_ONE_IN", one_in),
        ];
        let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &environment);
        let request = http_client()
            .post(format!("{}/api/event", node.http))
            .header(
                "traceparent",
                format!("00-{}-{}-01", "a".repeat(32), "b".repeat(16)),
            );
        assert_eq!(request.body("{").send().await.unwrap().status(), 400);
        // A node exports its remaining spans before it exits.
        node.terminate().await;
        assert_eq!(spans.borrow().len(), expected);
    }
    assert_eq!(
        spans.borrow()[0].status.as_ref().unwrap().message,
        "invalid_request"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_service_name_comes_from_the_standard_variables() {
    for (name, attributes, expected) in [
        ("", "", "ringtail"),
        ("", "service.name=shop", "shop"),
        ("stats", "service.name=shop", "stats"),
    ] {
        let (url, spans) = start_collector().await;
        let environment = [
            ("RINGTAIL_OTLP_ENDPOINT", url.as_str()),
            ("RINGTAIL_TRACE_ONE_IN", "1"),
            ("OTEL_SERVICE_NAME", name),
            ("OTEL_RESOURCE_ATTRIBUTES", attributes),
        ];
        let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], &environment);
        let request = http_client().post(format!("{}/api/event", node.http));
        assert_eq!(request.body("{").send().await.unwrap().status(), 400);
        node.terminate().await;
        assert_eq!(
            attribute_of(&spans.borrow()[0], "service.name"),
            Some(any_value::Value::StringValue(expected.to_owned()))
        );
    }
}

//! The gRPC interface on a real server.

use ringtail_gateway::CollectorService;
use ringtail_proto::wire::v1::{CollectRequest, Event, Revenue, collector_client::CollectorClient};
use tokio::{net::TcpListener, sync::oneshot};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{
    Code, Request,
    transport::{Channel, Server},
};

use crate::support::{BROWSER, TestGateway};

pub(crate) async fn start(
    harness: &TestGateway,
) -> (CollectorClient<Channel>, oneshot::Sender<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (stop, stopped) = oneshot::channel::<()>();
    let server = Server::builder().add_service(CollectorService::server(harness.gateway.clone()));
    tokio::spawn(
        server.serve_with_incoming_shutdown(TcpListenerStream::new(listener), async {
            drop(stopped.await)
        }),
    );
    (
        CollectorClient::connect(format!("http://{address}"))
            .await
            .unwrap(),
        stop,
    )
}

pub(crate) fn view(visitor: &str) -> Event {
    Event {
        name: "pageview".into(),
        url: "https://example.com/".into(),
        visitor: visitor.into(),
        user_agent: BROWSER.into(),
        ip: "8.8.8.8".into(),
        ..Event::default()
    }
}

pub(crate) fn with_key<T>(message: T, key: &str) -> Request<T> {
    let mut request = Request::new(message);
    request
        .metadata_mut()
        .insert("authorization", format!("Bearer {key}").parse().unwrap());
    request
}

#[tokio::test]
async fn events_that_wait_for_a_quorum_are_pending() {
    let harness = TestGateway::new();
    harness
        .sink
        .is_spooling
        .store(true, std::sync::atomic::Ordering::Relaxed);
    let (mut client, stop) = start(&harness).await;
    let request = CollectRequest {
        site: "example.com".into(),
        events: vec![view("a"), view("b")],
        sequence: 7,
    };
    let response = client
        .collect(with_key(request.clone(), "writer"))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(
        (response.accepted, response.duplicate, response.pending),
        (0, 0, 2)
    );
    let stream = tokio_stream::iter([request]);
    let acks = client.collect_stream(with_key(stream, "writer")).await;
    let ack = acks.unwrap().into_inner().message().await.unwrap().unwrap();
    assert_eq!((ack.sequence, ack.durable, ack.is_pending), (7, 2, true));
    drop(stop);
}

#[tokio::test]
async fn a_batch_is_counted_and_its_drops_are_named() {
    let harness = TestGateway::new();
    let (mut client, stop) = start(&harness).await;
    let revenue = |amount: &str| {
        Some(Revenue {
            amount: amount.into(),
            currency: "EUR".into(),
            rate: String::new(),
        })
    };
    let events = vec![
        Event {
            revenue: revenue("12.50"),
            ..view("a")
        },
        Event {
            revenue: revenue("much"),
            ..view("b")
        },
        Event {
            id: vec![1, 2, 3],
            ..view("c")
        },
        Event {
            time_unix_ms: i64::MIN,
            ..view("d")
        },
        Event {
            ip: "nowhere".into(),
            ..view("e")
        },
    ];
    let request = CollectRequest {
        site: "example.com".into(),
        events,
        sequence: 7,
    };
    let response = client
        .collect(with_key(request, "writer"))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(
        (response.accepted, response.duplicate, response.pending),
        (2, 0, 0)
    );
    let dropped: Vec<_> = response
        .dropped
        .iter()
        .map(|drop| (drop.position, drop.reason.as_str()))
        .collect();
    assert_eq!(
        dropped,
        [(2, "malformed"), (3, "absurd_time"), (4, "malformed")]
    );
    let messages = Vec::from_iter(response.dropped.iter().map(|drop| drop.error.as_str()));
    ringtail_testkit::assert_wording("dropped_grpc_events", messages.join("\n"));
    let ignored_fields = &response.left_out[0];
    assert_eq!(
        (ignored_fields.position, ignored_fields.parts.len()),
        (1, 1)
    );
    let events = harness.sink.events.lock().unwrap();
    let revenue = |event: &ringtail_proto::Event| event.revenue.map(|money| money.amount_micros);
    assert_eq!(events[0].1.geo.country.as_str(), "US");
    assert_eq!(revenue(&events[0].1), Some(12_500_000));
    assert_eq!(revenue(&events[1].1), None);
    drop(stop);
}

#[tokio::test]
async fn wrong_key_or_site_is_rejected() {
    let harness = TestGateway::new();
    let (mut client, stop) = start(&harness).await;
    let request = |site: &str| CollectRequest {
        site: site.into(),
        events: vec![view("a")],
        sequence: 1,
    };
    let code = |response: Result<_, tonic::Status>| {
        response.map(|_: tonic::Response<_>| ()).unwrap_err().code()
    };
    assert_eq!(
        code(
            client
                .collect(with_key(request("example.com"), "wrong"))
                .await
        ),
        Code::Unauthenticated
    );
    assert_eq!(
        code(
            client
                .collect(with_key(request("example.com"), "writer-2"))
                .await
        ),
        Code::PermissionDenied
    );
    assert_eq!(
        code(client.collect(request("nobody.example")).await),
        Code::NotFound
    );
    assert_eq!(harness.sink.count(), 0);
    drop(stop);
}

#[tokio::test]
async fn a_stream_acknowledges_each_batch_by_its_sequence() {
    let harness = TestGateway::with(|settings| settings.stream_batches_max = 4);
    let (mut client, stop) = start(&harness).await;
    let requests = (0..100_u64).map(|sequence| CollectRequest {
        site: if sequence == 50 {
            "nobody.example".into()
        } else {
            "example.com".into()
        },
        events: vec![view("a"), view("b")],
        sequence,
    });
    let requests: Vec<_> = requests.collect();
    let responses = client
        .collect_stream(with_key(tokio_stream::iter(requests), "writer"))
        .await
        .unwrap();
    let mut responses = responses.into_inner();
    let mut durable = vec![None; 100];
    while let Some(ack) = responses.message().await.unwrap() {
        let failure = ack.failure.map(|failure| failure.kind);
        assert!(
            durable[ack.sequence as usize]
                .replace((ack.durable, failure))
                .is_none()
        );
    }
    for (sequence, response) in durable.into_iter().enumerate() {
        let expected = if sequence == 50 {
            (0, Some("not_found".to_owned()))
        } else {
            (2, None)
        };
        assert_eq!(response, Some(expected), "{sequence}");
    }
    assert_eq!(harness.sink.count(), 198);
    drop(stop);
}

#[tokio::test]
async fn an_open_stream_ends_after_its_last_acknowledgement_when_the_node_stops() {
    let harness = TestGateway::new();
    let (mut client, stop) = start(&harness).await;
    let (requests, outgoing) = tokio::sync::mpsc::channel(4);
    let request = CollectRequest {
        site: "example.com".into(),
        events: vec![view("a")],
        sequence: 1,
    };
    requests.send(request).await.unwrap();
    let stream = tokio_stream::wrappers::ReceiverStream::new(outgoing);
    let responses = client.collect_stream(with_key(stream, "writer")).await;
    let mut responses = responses.unwrap().into_inner();
    let ack = responses.message().await.unwrap().unwrap();
    assert_eq!((ack.sequence, ack.durable), (1, 1));
    harness.gateway.close_streams();
    // The client's side is still open.
    assert_eq!(responses.message().await.unwrap(), None);
    drop((requests, stop));
}

#[tokio::test]
async fn consent_must_be_explicit_without_a_key_and_is_assumed_with_one() {
    let harness = TestGateway::new();
    let (mut client, stop) = start(&harness).await;
    for (has_key, consent, expected) in [
        (true, None, None),
        (true, Some(true), None),
        (true, Some(false), Some("consent")),
        (false, None, Some("consent")),
        (false, Some(false), Some("consent")),
        (false, Some(true), None),
    ] {
        let message = CollectRequest {
            site: "private.example".into(),
            events: vec![Event {
                name: "pageview".into(),
                url: "https://private.example/".into(),
                consent,
                ..Event::default()
            }],
            sequence: 1,
        };
        let request = if has_key {
            with_key(message, "writer")
        } else {
            Request::new(message)
        };
        let response = client.collect(request).await.unwrap().into_inner();
        let reason = response.dropped.first().map(|drop| drop.reason.as_str());
        assert_eq!(reason, expected, "key: {has_key}, consent: {consent:?}");
    }
    drop(stop);
}

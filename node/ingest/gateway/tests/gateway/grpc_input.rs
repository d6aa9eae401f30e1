//! Compression, ids, limits and error kinds of the gRPC interface.

use ringtail_gateway::parse_event_id;
use ringtail_proto::{
    ErrorKind, EventId,
    wire::v1::{CollectRequest, Event},
};
use tonic::{Code, Status, codec::CompressionEncoding};

use crate::{
    grpc::{start, view, with_key},
    support::{NOW, TestGateway},
};

fn batch(sequence: u64, events: Vec<Event>) -> CollectRequest {
    CollectRequest {
        site: "example.com".into(),
        events,
        sequence,
    }
}

fn padded(bytes: usize) -> Vec<Event> {
    let referrer = "a".repeat(bytes);
    vec![Event {
        referrer,
        ..view("a")
    }]
}

/// Returns the code, the kind and the retry delay of an error.
fn describe(status: &Status) -> (Code, Option<&str>, Option<&str>) {
    let text = |key| status.metadata().get(key).map(|it| it.to_str().unwrap());
    let (kind, retry_after) = (text("ringtail-error-kind"), text("ringtail-retry-after-ms"));
    (status.code(), kind, retry_after)
}

#[tokio::test]
async fn gzip_is_accepted_up_to_the_limits_of_size_and_ratio() {
    for (bytes_max, padding, problem) in [
        (10_000, 10_000, "10000 bytes"),
        (4_000_000, 1_000_000, "200 times"),
    ] {
        let harness = TestGateway::with(|settings| settings.batch_body_bytes_max = bytes_max);
        let (client, _stop) = start(&harness).await;
        let mut client = client.send_compressed(CompressionEncoding::Gzip);
        let request = with_key(batch(1, vec![view("a"), view("b")]), "writer");
        let response = client.collect(request).await.unwrap().into_inner();
        assert_eq!(response.accepted, 2);
        let request = with_key(batch(2, padded(padding)), "writer");
        let status = client.collect(request).await.unwrap_err();
        let expected = (Code::ResourceExhausted, Some("too_large"), None);
        assert_eq!(describe(&status), expected);
        assert!(status.message().contains(problem), "{status}");
    }
}

#[tokio::test]
async fn an_id_may_be_text() {
    const UUID: &str = "0197f9a0-7b5e-7cc1-8a5e-2f1d3c4b5a69";
    let uuid = EventId(0x0197_f9a0_7b5e_7cc1_8a5e_2f1d_3c4b_5a69);
    let hashed = parse_event_id("order-1", "pageview").unwrap();
    let harness = TestGateway::new();
    let (mut client, _stop) = start(&harness).await;
    for (id, id_text, expected) in [
        (uuid.0.to_be_bytes().to_vec(), "", uuid),
        (UUID.into(), "", uuid),
        (UUID.replace('-', "").into(), "", uuid),
        (Vec::new(), UUID, uuid),
        (Vec::new(), "order-1", hashed),
        (UUID.into(), "order-1", hashed),
    ] {
        let id_text = id_text.to_owned();
        let event = Event {
            id,
            id_text,
            ..view("a")
        };
        let request = with_key(batch(1, vec![event.clone()]), "writer");
        client.collect(request).await.unwrap();
        let (_, stored) = harness.sink.events.lock().unwrap().pop().unwrap();
        assert_eq!(stored.id, expected, "{event:?}");
    }
}

#[tokio::test]
async fn properties_after_the_first_thirty_are_left_out() {
    let harness = TestGateway::new();
    let (mut client, _stop) = start(&harness).await;
    let event = |count: usize| Event {
        props: (0..count)
            .map(|number| (format!("key{number:02}"), "value".to_owned()))
            .collect(),
        ..view("a")
    };
    let request = with_key(batch(1, vec![event(30), event(45)]), "writer");
    let response = client.collect(request).await.unwrap().into_inner();
    assert_eq!((response.accepted, response.left_out.len()), (2, 1));
    assert_eq!(response.left_out[0].position, 1);
    assert_eq!(response.left_out[0].parts, ["props"]);
    let events = harness.sink.events.lock().unwrap();
    assert_eq!(events[0].1.properties.len(), 30);
    assert_eq!(events[0].1.properties, events[1].1.properties);
}

#[tokio::test]
async fn too_large_and_overloaded_have_different_kinds() {
    let harness = TestGateway::with(|settings| {
        settings.batch_events_max = 2;
        settings.batch_body_bytes_max = 10_000;
    });
    *harness.sink.rejection.lock().unwrap() = Some(ErrorKind::Overloaded);
    let (mut client, _stop) = start(&harness).await;
    let (many, one) = (vec![view("a"); 3], vec![view("a")]);
    for (events, code, kind, retry_after) in [
        (many.clone(), Code::ResourceExhausted, "too_large", None),
        (padded(10_000), Code::OutOfRange, "too_large", None),
        (
            one.clone(),
            Code::ResourceExhausted,
            "overloaded",
            Some("1000"),
        ),
    ] {
        let response = client.collect(with_key(batch(1, events), "writer")).await;
        assert_eq!(
            describe(&response.unwrap_err()),
            (code, Some(kind), retry_after)
        );
    }
    for (events, expected) in [
        (many, ("too_large", false, 0)),
        (one, ("overloaded", true, 1_000)),
    ] {
        let requests = tokio_stream::iter([batch(1, events)]);
        let acks = client.collect_stream(with_key(requests, "writer")).await;
        let ack = acks.unwrap().into_inner().message().await.unwrap().unwrap();
        let failure = ack.failure.unwrap();
        assert_eq!(
            (
                failure.kind.as_str(),
                failure.is_retryable,
                failure.retry_after_ms
            ),
            expected
        );
    }
}

#[tokio::test]
async fn an_oversized_message_ends_a_stream_with_an_error_after_the_earlier_acknowledgements() {
    for (is_gzip, code) in [(false, Code::OutOfRange), (true, Code::ResourceExhausted)] {
        let harness = TestGateway::with(|settings| settings.batch_body_bytes_max = 10_000);
        let (mut client, _stop) = start(&harness).await;
        if is_gzip {
            client = client.send_compressed(CompressionEncoding::Gzip);
        }
        let requests = [
            batch(1, padded(0)),
            batch(2, padded(10_000)),
            batch(3, padded(0)),
        ];
        let requests = with_key(tokio_stream::iter(requests), "writer");
        let mut acks = client.collect_stream(requests).await.unwrap().into_inner();
        let ack = acks.message().await.unwrap().unwrap();
        assert_eq!((ack.sequence, ack.durable), (1, 1));
        let status = acks.message().await.unwrap_err();
        assert_eq!(describe(&status), (code, Some("too_large"), None));
        assert_eq!(harness.sink.count(), 1);
    }
}

#[tokio::test]
async fn a_stream_waits_for_verdicts_only_if_an_event_may_be_too_late() {
    let harness = TestGateway::new();
    let (mut client, _stop) = start(&harness).await;
    for (time_unix_ms, wait) in [
        (0, "committed"),
        (NOW - 3_600_000, "committed"),
        (NOW - 24 * 3_600_000, "applied"),
    ] {
        let event = Event {
            time_unix_ms,
            ..view("a")
        };
        let requests = tokio_stream::iter([batch(1, vec![event])]);
        let acks = client.collect_stream(with_key(requests, "writer")).await;
        let ack = acks.unwrap().into_inner().message().await.unwrap().unwrap();
        assert_eq!(ack.durable, 1);
        assert_eq!(harness.sink.waits.lock().unwrap().pop(), Some(wait));
    }
}

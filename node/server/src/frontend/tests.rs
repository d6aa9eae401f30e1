//! Tests of the client limits on real sockets, with short time limits.

use std::{
    convert::Infallible,
    future::poll_fn,
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll},
};

use actix_web::{HttpResponse, web};
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use http_body::Frame;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{Instant, sleep, timeout},
};
use tonic::{
    Code, Request, Status, Streaming,
    body::Body,
    codegen::{Service as _, http},
    service::Routes,
    transport::{Channel, Endpoint},
};
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse, health_client::HealthClient};
use tonic_reflection::pb::v1::{
    ServerReflectionRequest, server_reflection_client::ServerReflectionClient,
    server_reflection_request::MessageRequest,
};

use super::{budget::ReceiveBudget, *};

const LIMIT: Duration = Duration::from_millis(1_000);
const TIMEOUT: Duration = Duration::from_secs(30);
const GET: &str = "GET / HTTP/1.1\r\nhost: node\r\n\r\n";

fn limits() -> ClientLimits {
    ClientLimits {
        budget: Arc::new(ReceiveBudget::new(100_000)),
        is_key: Arc::new(|secret| secret == "valid"),
        head: LIMIT,
        body: LIMIT,
        idle: 2 * LIMIT,
    }
}

fn listen() -> (TcpListener, SocketAddr, ClientAcceptor) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let acceptor = ClientAcceptor {
        proxies: ProxyProtocol::new(None),
        tls: None,
    };
    (listener, address, acceptor)
}

fn http_server(limits: ClientLimits) -> (HttpServer, SocketAddr) {
    let (listener, address, acceptor) = listen();
    let options = HttpOptions {
        short_path: None,
        threads: 1,
        connections_max: 64,
        drain_seconds_max: 0,
        acceptor,
        limits,
    };
    let late = async || {
        sleep(3 * LIMIT).await;
        "late"
    };
    let routes: HttpRoutes = Arc::new(move |config| {
        let streamed = move || async move {
            let chunks = stream::once(late()).map(|text| Ok::<_, Infallible>(Bytes::from(text)));
            HttpResponse::Ok().streaming(chunks)
        };
        config
            .route("/", web::get().to(async || "hello"))
            .route(
                "/",
                web::post().to(async |body: Bytes| body.len().to_string()),
            )
            .route("/large", web::get().to(async || vec![b'x'; 32 << 20]))
            .route("/late", web::to(late))
            .route("/stream", web::get().to(streamed));
    });
    let server = HttpServer::start(listener, options, Arc::default(), routes).unwrap();
    (server, address)
}

fn post(length: usize) -> String {
    format!(
        "POST / HTTP/1.1\r\nhost: node\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n"
    )
}

/// Returns everything that the server sends until it closes the connection.
async fn read_until_closed(client: &mut TcpStream) -> String {
    let mut received = Vec::new();
    // A reset also closes the connection.
    let closed = timeout(TIMEOUT, client.read_to_end(&mut received)).await;
    assert!(closed.is_ok(), "the connection is still open");
    String::from_utf8_lossy(&received).into_owned()
}

/// Sends the parts with a pause after each, and returns the server's responses.
async fn exchange(address: SocketAddr, parts: &[&str]) -> String {
    let mut client = TcpStream::connect(address).await.unwrap();
    for part in parts {
        if client.write_all(part.as_bytes()).await.is_err() {
            break;
        }
        sleep(LIMIT / 4).await;
    }
    read_until_closed(&mut client).await
}

#[tokio::test]
async fn only_incomplete_requests_get_408() {
    let (server, address) = http_server(limits());
    let check = async |parts: &[&str], statuses: &[&str], end: &str| {
        let received = exchange(address, parts).await;
        let responses = received.split("HTTP/1.1 ").skip(1);
        let found: Vec<_> = responses.map(|response| &response[..3]).collect();
        assert_eq!(found, statuses, "{received}");
        assert!(received.ends_with(end), "{received}");
    };
    let error = r#""kind":"invalid_request"}"#;
    let (head, block) = (post(80_000), "x".repeat(10_000));
    let steady: Vec<&str> = [head.as_str()]
        .into_iter()
        .chain([block.as_str(); 8])
        .collect();
    let stalled = [head.as_str(), "x"];
    let chunked = "POST /none HTTP/1.1\r\nhost: node\r\ntransfer-encoding: chunked\r\n\r\n";
    let late_with_body = ["POST /late HTTP/1.1\r\nhost: node\r\ncontent-length: 1\r\n\r\nx"];
    let drained = [chunked, "1\r\nx\r\n"];
    tokio::join!(
        check(&[], &[], ""),
        check(&[GET], &["200"], "hello"),
        check(&["GET / HT"], &["408"], error),
        check(&[GET, "GET / HT"], &["200", "408"], error),
        check(&stalled, &["408"], error),
        check(&steady, &["200"], "80000"),
        check(&drained, &["404"], ""),
        check(&late_with_body, &["200"], "late"),
        check(
            &["GET /stream HTTP/1.1\r\nhost: node\r\n\r\n"],
            &["200"],
            "late\r\n0\r\n\r\n"
        ),
    );
    server.abort().await;
}

#[tokio::test]
async fn trickling_client_and_client_that_does_not_read_are_disconnected() {
    let (server, address) = http_server(limits());
    let trickle = async |start: &str| {
        let mut client = TcpStream::connect(address).await.unwrap();
        client.write_all(start.as_bytes()).await.unwrap();
        let sending = async {
            while client.write_all(b"x").await.is_ok() {
                sleep(LIMIT / 20).await;
            }
        };
        timeout(TIMEOUT, sending).await.expect(start);
    };
    let body = post(80_000);
    tokio::join!(
        trickle("GET / HTTP/1.1\r\nlong: "),
        trickle(&body),
        trickle("GET /large HTTP/1.1\r\nhost: node\r\n\r\nGET /"),
    );
    server.abort().await;
}

#[tokio::test]
async fn upload_is_evicted_by_a_newer_one_but_a_small_request_is_not() {
    let (server, address) = http_server(ClientLimits {
        budget: limits().budget,
        ..ClientLimits::default()
    });
    let begin = async |length: usize| {
        let mut client = TcpStream::connect(address).await.unwrap();
        let request = post(length + 1) + &"x".repeat(length);
        client.write_all(request.as_bytes()).await.unwrap();
        // The only worker has read the upload by the time that it answers a later request.
        assert!(exchange(address, &[&post(0)]).await.contains("200 OK"));
        client
    };
    let (small, mut older, newer) = (begin(500).await, begin(60_000).await, begin(60_000).await);
    let response = read_until_closed(&mut older).await;
    assert!(
        response.starts_with("HTTP/1.1 503") && response.contains("overloaded"),
        "{response}"
    );
    for mut client in [small, newer] {
        client.write_all(b"x").await.unwrap();
        assert!(read_until_closed(&mut client).await.contains("200 OK"));
    }
    server.abort().await;
}

fn grpc_server(limits: ClientLimits, connections_max: usize) -> (GrpcServer, SocketAddr) {
    let (listener, address, acceptor) = listen();
    let reflection = tonic_reflection::server::Builder::configure()
        .build_v1()
        .unwrap();
    let routes = LimitedRoutes {
        routes: Routes::new(tonic_health::server::health_reporter().1).add_service(reflection),
        limits,
    };
    let server = GrpcServer::start(listener, acceptor, connections_max, routes).unwrap();
    (server, address)
}

async fn channel(address: SocketAddr) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    endpoint.connect().await.unwrap()
}

/// A request body that stalls after its first bytes.
struct StalledBody(Option<Bytes>);

impl http_body::Body for StalledBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        match self.0.take() {
            Some(bytes) => Poll::Ready(Some(Ok(Frame::data(bytes)))),
            None => Poll::Pending,
        }
    }
}

async fn stalled_call(address: SocketAddr, path: &str, sent: Vec<u8>) -> http::Response<Body> {
    let request = http::Request::post(path)
        .header("authorization", "Bearer valid")
        .body(Body::new(StalledBody(Some(sent.into()))));
    let mut channel = channel(address).await;
    poll_fn(|context| channel.poll_ready(context))
        .await
        .unwrap();
    let response = timeout(TIMEOUT, channel.call(request.unwrap())).await;
    response.unwrap().unwrap()
}

#[tokio::test]
async fn grpc_stream_may_pause_only_between_messages() {
    let idle = 2 * TIMEOUT;
    let (_server, address) = grpc_server(ClientLimits { idle, ..limits() }, 8);
    let ends_within = async |sent: &[u8], time: Duration| {
        let path = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
        let mut body = stalled_call(address, path, sent.to_vec()).await.into_body();
        let frames =
            stream::poll_fn(|context| http_body::Body::poll_frame(Pin::new(&mut body), context));
        timeout(time, frames.count()).await.is_ok()
    };
    // The request to list the services, and then the start of another message.
    let sent = [0, 0, 0, 0, 2, 0x3a, 0, 0, 0];
    let ended = tokio::join!(
        ends_within(&sent[..7], 3 * LIMIT),
        ends_within(&sent, TIMEOUT)
    );
    assert_eq!(ended, (false, true));
}

#[tokio::test]
async fn stalled_grpc_call_is_ended() {
    let idle = TIMEOUT;
    let (_server, address) = grpc_server(ClientLimits { idle, ..limits() }, 8);
    let check = async |sent: Vec<u8>, expected: Code| {
        let response = stalled_call(address, "/grpc.health.v1.Health/Check", sent).await;
        let status = Status::from_header_map(response.headers());
        assert_eq!(status.unwrap().code(), expected);
    };
    tokio::join!(
        check(vec![0, 0, 0], Code::DeadlineExceeded),
        // The message is complete, but the body does not end.
        check(vec![0; 5], Code::DeadlineExceeded),
    );
    // This call runs last, because it would also evict the older ones.
    let large = [[0, 0, 9, 0, 0].as_slice(), &[0; 200_000]].concat();
    check(large, Code::Unavailable).await;
}

#[tokio::test]
async fn idle_grpc_connection_stays_open_only_with_a_key() {
    let (_server, address) = grpc_server(limits(), 8);
    let ((_first, mut keyed), (_second, mut keyless)) =
        (watch(address, "valid").await, watch(address, "wrong").await);
    exchange(address, &[]).await;
    exchange(address, &["PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]).await;
    assert!(timeout(TIMEOUT, keyless.message()).await.unwrap().is_err());
    assert!(timeout(LIMIT, keyed.message()).await.is_err());
}

/// Returns limits under which no connection times out during a test.
fn long_timeouts() -> ClientLimits {
    let long = 4 * TIMEOUT;
    ClientLimits {
        head: long,
        body: long,
        idle: long,
        ..limits()
    }
}

/// Opens a connection with a call that stays open, and returns the call's stream after its first message.
async fn watch(address: SocketAddr, key: &str) -> (Channel, Streaming<HealthCheckResponse>) {
    let mut request = Request::new(HealthCheckRequest::default());
    let value = format!("Bearer {key}").parse().unwrap();
    request.metadata_mut().insert("authorization", value);
    let channel = channel(address).await;
    let mut client = HealthClient::new(channel.clone());
    let mut states = client.watch(request).await.unwrap().into_inner();
    states.message().await.unwrap();
    (channel, states)
}

#[tokio::test]
async fn grpc_connections_without_a_key_yield_their_slots() {
    let (_server, address) = grpc_server(long_timeouts(), 3);
    let mut keyed = vec![watch(address, "valid").await];
    let mut keyless = Vec::new();
    for _ in 0..5 {
        keyless.push(watch(address, "wrong").await);
    }
    keyed.extend([watch(address, "valid").await, watch(address, "valid").await]);
    for (_, states) in &mut keyless {
        timeout(TIMEOUT, states.message())
            .await
            .unwrap()
            .unwrap_err();
    }
    // An accepted connection would receive the server's settings.
    assert_eq!(exchange(address, &[]).await, "");
    for (_, states) in &mut keyed {
        assert!(timeout(LIMIT / 4, states.message()).await.is_err());
    }
}

#[tokio::test]
async fn http_connections_without_a_key_yield_their_slots() {
    let (server, address) = http_server(long_timeouts());
    let open = async |key: &str| {
        let mut client = TcpStream::connect(address).await.unwrap();
        let request =
            format!("GET / HTTP/1.1\r\nhost: node\r\nauthorization: Bearer {key}\r\n\r\n");
        client.write_all(request.as_bytes()).await.unwrap();
        timeout(TIMEOUT, client.read_u8()).await.unwrap().unwrap();
        client
    };
    let keyed = [
        open("valid").await,
        open("proxy\r\nx-ringtail-key: valid").await,
    ];
    let mut keyless = Vec::new();
    for _ in 0..100 {
        keyless.push(open("wrong").await);
    }
    open("valid").await;
    read_until_closed(&mut keyless[0]).await;
    for mut keyed in keyed {
        keyed.write_all(post(0).as_bytes()).await.unwrap();
        assert!(read_until_closed(&mut keyed).await.ends_with("\r\n0"));
    }
    server.abort().await;
}

#[tokio::test]
async fn request_without_a_key_is_answered_during_a_flood_of_connections() {
    let (server, address) = http_server(long_timeouts());
    let mut client = TcpStream::connect(address).await.unwrap();
    let request = "GET /stream HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n";
    client.write_all(request.as_bytes()).await.unwrap();
    // The head of the response shows that the handler has started.
    timeout(TIMEOUT, client.read_u8()).await.unwrap().unwrap();
    let mut silent = Vec::new();
    for _ in 0..200 {
        silent.push(TcpStream::connect(address).await.unwrap());
    }
    read_until_closed(&mut silent[0]).await;
    assert!(read_until_closed(&mut client).await.contains("late"));
    server.abort().await;
}

/// Sends `batches` times 100 requests on one reflection stream. Returns `true` if the call fails. If `is_reading`, each
/// batch waits for the responses to the previous one. Otherwise no response is read until all requests are queued.
async fn reflection_fails(
    address: SocketAddr,
    key: &str,
    batches: usize,
    is_reading: bool,
) -> bool {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    let channel = endpoint
        .initial_stream_window_size(1_000)
        .connect()
        .await
        .unwrap();
    let (sender, requests) = futures::channel::mpsc::unbounded();
    let mut request = Request::new(requests);
    let value = format!("Bearer {key}").parse().unwrap();
    request.metadata_mut().insert("authorization", value);
    let mut client = ServerReflectionClient::new(channel);
    let mut responses = client
        .server_reflection_info(request)
        .await
        .unwrap()
        .into_inner();
    let message = ServerReflectionRequest {
        host: "x".repeat(200),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let mut pending = 0;
    for batch in 1..=batches {
        pending += (0..100)
            .filter(|_| sender.unbounded_send(message.clone()).is_ok())
            .count();
        if batch == batches && !is_reading {
            // A call with a key must stay open. Any other call ends once the server has read enough.
            let deadline = Instant::now() + if key == "valid" { 2 * LIMIT } else { TIMEOUT };
            while !sender.is_closed() && Instant::now() < deadline {
                sleep(LIMIT / 10).await;
            }
        }
        while pending > 0 && (is_reading || batch == batches) {
            pending -= 1;
            if timeout(TIMEOUT, responses.message())
                .await
                .unwrap()
                .is_err()
            {
                return true;
            }
        }
    }
    false
}

#[tokio::test]
async fn unread_grpc_data_without_a_key_is_charged_to_the_budget() {
    let budget = Arc::new(ReceiveBudget::new(300_000));
    let (_server, address) = grpc_server(
        ClientLimits {
            budget,
            ..long_timeouts()
        },
        8,
    );
    // Each call sends about twice the budget.
    assert!(reflection_fails(address, "wrong", 30, false).await);
    assert!(!reflection_fails(address, "wrong", 30, true).await);
    assert!(!reflection_fails(address, "valid", 30, false).await);
}

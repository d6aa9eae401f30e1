//! The HTTP interfaces on a real server.

use std::{io::Write, net::SocketAddr, time::Duration};

use actix_web::{App, HttpServer, dev::ServerHandle, web};
use flate2::{Compression, write::GzEncoder};
use reqwest::{Client, Response, header::HeaderMap};
use ringtail_gateway::{PIXEL, Rate, configure};
use ringtail_proto::{DropReason, ErrorKind};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::support::{BROWSER, TestGateway};

struct Node {
    harness: TestGateway,
    address: SocketAddr,
    server: ServerHandle,
    client: Client,
}

impl Node {
    fn start(harness: TestGateway) -> Self {
        let gateway = web::Data::from(harness.gateway.clone());
        let server = HttpServer::new(move || {
            App::new().configure(|config| configure(config, gateway.clone()))
        })
        .workers(1)
        // The first event waits until the rules are loaded, which takes seconds without optimisation.
        .keep_alive(Duration::from_secs(75))
        .client_disconnect_timeout(Duration::from_millis(100))
        .disable_signals()
        .bind("127.0.0.1:0")
        .unwrap();
        let address = server.addrs()[0];
        let running = server.run();
        let handle = running.handle();
        actix_web::rt::spawn(running);
        let client = Client::builder()
            .no_proxy()
            .user_agent(BROWSER)
            .build()
            .unwrap();
        Self {
            harness,
            address,
            server: handle,
            client,
        }
    }

    fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.address)
    }

    async fn beacon(&self, body: impl Into<reqwest::Body>) -> Response {
        self.client
            .post(self.url("/api/event"))
            .header("content-type", "text/plain")
            .body(body)
            .send()
            .await
            .unwrap()
    }

    async fn events(&self, key: Option<&str>, body: impl Into<reqwest::Body>) -> (u16, Value) {
        let mut request = self.client.post(self.url("/api/v1/events")).body(body);
        if let Some(key) = key {
            request = request.header("authorization", format!("Bearer {key}"));
        }
        let response = request.send().await.unwrap();
        let status = response.status().as_u16();
        (status, response.json().await.unwrap())
    }

    async fn stop(self) -> TestGateway {
        self.server.stop(false).await;
        self.harness
    }
}

fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    headers
        .get(name)
        .map_or("", |value| value.to_str().unwrap())
}

fn view(domain: &str) -> String {
    json!({"d": domain, "n": "pageview", "u": "https://example.com/shop?utm_source=google&utm_medium=cpc"}).to_string()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

#[actix_web::test]
async fn beacon_gets_a_response_when_it_is_durable() {
    let node = Node::start(TestGateway::new());
    let response = node.beacon(view("example.com")).await;
    assert_eq!(response.status(), 202);
    // Clients treat the header as a loss, regardless of its value.
    assert_eq!(response.headers().get("x-plausible-dropped"), None);
    assert_eq!(
        header(response.headers(), "access-control-allow-origin"),
        "*"
    );
    assert_eq!(response.text().await.unwrap(), "ok");
    let harness = node.stop().await;
    let event = harness.sink.single_event();
    assert_eq!(
        (event.page.as_str(), event.hostname.as_str()),
        ("/shop", "example.com")
    );
    assert_eq!(
        (
            event.acquisition.source.as_str(),
            event.acquisition.channel.as_str()
        ),
        ("Google", "Paid Search")
    );
    assert_eq!(event.client.browser.as_str(), "Firefox");
    assert_eq!(*harness.sink.waits.lock().unwrap(), ["committed"]);
}

#[actix_web::test]
async fn drops_return_202_with_their_count_and_reasons() {
    let node = Node::start(TestGateway::new());
    for (domain, dropped, sent) in [
        ("nobody.example", "1 unknown_site", 0),
        ("paused.example", "1 paused", 0),
        ("strict.example", "1 origin", 1),
        (
            "example.com, other.example,nobody.example,paused.example",
            "2 unknown_site, paused",
            3,
        ),
    ] {
        let response = node.beacon(view(domain)).await;
        assert_eq!(response.status(), 202);
        let headers = response.headers();
        let reported =
            ["x-plausible-dropped", "x-ringtail-dropped"].map(|name| header(headers, name));
        assert_eq!(reported.join(" "), dropped, "{domain}");
        assert_eq!(node.harness.sink.count(), sent, "{domain}");
    }
    let robot = node
        .client
        .post(node.url("/api/event"))
        .header("user-agent", "curl/8.5.0")
        .body(view("example.com"));
    let response = robot.send().await.unwrap();
    assert_eq!(header(response.headers(), "x-ringtail-dropped"), "bot");
    let harness = node.stop().await;
    let events = harness.sink.events.lock().unwrap();
    assert_eq!(events.last().unwrap().1.dropped, Some(DropReason::Bot));
}

#[actix_web::test]
async fn ignored_fields_are_reported_and_counted() {
    let node = Node::start(TestGateway::new());
    let body = r#"{"n":"Buy","u":"https://example.com/","p":{"size":"XL","tags":[1]},"$":{"amount":"much","currency":"EUR"}}"#;
    let response = node.beacon(body).await;
    assert_eq!(response.status(), 202);
    let headers = response.headers();
    assert_eq!(header(headers, "x-ringtail-left-out"), "props, revenue");
    assert!(header(headers, "access-control-expose-headers").contains("x-ringtail-left-out"));
    let ignored_fields = node.harness.gateway.events_with_ignored_fields();
    assert_eq!(ignored_fields, [("props", 1), ("revenue", 1)].into());
    let event = node.stop().await.sink.single_event();
    assert_eq!((event.properties.len(), event.revenue), (1, None));
}

#[actix_web::test]
async fn number_of_sites_per_event_is_limited() {
    let node = Node::start(TestGateway::new());
    // Two domains of the same site produce only one event.
    let domains = |more: usize| {
        format!(
            "example.com,EXAMPLE.com,other.example{}",
            ",a.b".repeat(more)
        )
    };
    let response = node.beacon(view(&domains(20))).await;
    assert_eq!(response.status(), 202);
    assert_eq!(header(response.headers(), "x-plausible-dropped"), "20");
    assert_eq!(node.beacon(view(&domains(1_000))).await.status(), 413);
    assert_eq!(node.stop().await.sink.count(), 2);
}

#[actix_web::test]
async fn a_page_without_host_counts_and_so_does_one_with_a_long_query() {
    let node = Node::start(TestGateway::new());
    for url in [
        "/blog?x=1".to_owned(),
        "file:///app/index.html".to_owned(),
        format!("https://example.com/login?state={}", "x".repeat(9_000)),
    ] {
        let body = json!({"d": "example.com", "n": "pageview", "u": url});
        assert_eq!(node.beacon(body.to_string()).await.status(), 202, "{url}");
    }
    let harness = node.stop().await;
    let events = harness.sink.events.lock().unwrap();
    let pages = events
        .iter()
        .map(|(_, event)| format!("{}{}", event.hostname, event.page));
    assert_eq!(
        pages.collect::<Vec<_>>(),
        ["(none)/blog", "(none)/app/index.html", "example.com/login"]
    );
}

#[actix_web::test]
async fn sender_with_a_key_may_supply_the_visitor_address() {
    let node = Node::start(TestGateway::new());
    let send = async |key: Option<&str>, user_agent: &str| {
        let mut request = node
            .client
            .post(node.url("/api/event"))
            .header("user-agent", user_agent)
            .header("x-forwarded-for", "8.8.8.8, 10.0.0.4");
        if let Some(key) = key {
            request = request.header("authorization", key);
        }
        let response = request.body(view("example.com")).send().await.unwrap();
        assert_eq!(response.status(), 202);
        let (_, event) = node.harness.sink.events.lock().unwrap().pop().unwrap();
        (event.geo.country.to_string(), event.dropped)
    };
    let none = String::new();
    let us = "US".to_owned();
    let robot = Some(DropReason::Bot);
    assert_eq!(
        send(Some("Bearer writer"), BROWSER).await,
        (us.clone(), None)
    );
    assert_eq!(
        send(Some("Bearer writer"), "okhttp/4.12.0").await,
        (us.clone(), None)
    );
    assert_eq!(
        send(Some("Bearer writer"), "Googlebot/2.1").await,
        (us, robot)
    );
    // Without a key that may write to this site, the header is not trusted.
    for key in [
        None,
        Some("Bearer reader"),
        Some("Bearer writer-2"),
        Some("Bearer wrong"),
        Some("Basic dXNlcjpwYXNz"),
    ] {
        assert_eq!(send(key, BROWSER).await, (none.clone(), None), "{key:?}");
        assert_eq!(
            send(key, "okhttp/4.12.0").await,
            (none.clone(), robot),
            "{key:?}"
        );
    }
    node.stop().await;
}

#[actix_web::test]
async fn untrusted_proxy_is_recorded() {
    let node = Node::start(TestGateway::new());
    assert_eq!(node.beacon(view("example.com")).await.status(), 202);
    assert!(node.harness.gateway.untrusted_proxies().is_empty());
    for header in ["x-forwarded-for", "x-real-ip"] {
        let request = node.client.post(node.url("/api/event"));
        let request = request.header(header, "8.8.8.8").body(view("example.com"));
        assert_eq!(request.send().await.unwrap().status(), 202);
        let proxies = node.harness.gateway.untrusted_proxies();
        assert_eq!(proxies, ["127.0.0.1".parse::<std::net::IpAddr>().unwrap()]);
    }
    node.stop().await;
}

#[actix_web::test]
async fn debug_request_returns_the_visitor_address_and_counts_nothing() {
    let node = Node::start(TestGateway::with(|settings| {
        settings.trusted_proxies = "127.0.0.0/8".parse().unwrap();
    }));
    for (name, value) in [
        ("x-forwarded-for", "203.0.113.9, 8.8.8.8"),
        ("forwarded", "for=\"8.8.8.8:1234\";proto=https"),
        ("x-real-ip", "8.8.8.8"),
    ] {
        let request = node.client.post(node.url("/api/event"));
        let request = request
            .header("x-debug-request", "true")
            .header(name, value)
            .body(view("example.com"));
        let response = request.send().await.unwrap();
        assert_eq!(response.status(), 200);
        assert_eq!(response.text().await.unwrap(), "8.8.8.8", "{name}");
    }
    assert_eq!(node.stop().await.sink.count(), 0);
}

#[actix_web::test]
async fn non_ascii_user_agent_is_not_a_bot() {
    let node = Node::start(TestGateway::new());
    for user_agent in [
        "Anna\u{2019}s Phone (Android 14)".as_bytes(),
        b"Caf\xe9/2.1 (iPhone; iOS 18.5)",
    ] {
        let request = node.client.post(node.url("/api/event"));
        let request = request.header("user-agent", user_agent);
        let response = request.body(view("example.com")).send().await.unwrap();
        assert_eq!(response.headers().get("x-plausible-dropped"), None);
    }
    assert_eq!(node.stop().await.sink.count(), 2);
}

#[actix_web::test]
async fn invalid_beacons_are_rejected_with_a_reason() {
    let node = Node::start(TestGateway::with(|settings| {
        settings.event_body_bytes_max = 10_000
    }));
    let check = async |body: Vec<u8>, encoding: &'static str, status: u16, expected: &str| {
        let request = node
            .client
            .post(node.url("/api/event"))
            .header("content-encoding", encoding)
            .body(body);
        let response = request.send().await.unwrap();
        assert_eq!(response.status().as_u16(), status, "{expected}");
        assert_eq!(
            header(response.headers(), "access-control-allow-origin"),
            "*"
        );
        let text = response.text().await.unwrap();
        assert!(
            text.starts_with("{\"errors\":{") && text.contains(expected),
            "{text}"
        );
        text
    };
    check(b"{".to_vec(), "", 400, "EOF while parsing").await;
    check(b"\xff\xfe".to_vec(), "", 400, "invalid UTF-8 at byte 0").await;
    let text = check(
        br#"{"d":"example.com","n":"x","u":"data:text/html,x"}"#.to_vec(),
        "",
        400,
        "\"url\":[",
    )
    .await;
    ringtail_testkit::assert_wording("invalid_page_url", text);
    let long = format!("https://example.com/{}", "a.".repeat(1_001));
    let long = json!({"d": "example.com", "n": "x", "u": long});
    let text = check(long.to_string().into_bytes(), "", 400, "\"url\":[").await;
    ringtail_testkit::assert_wording("long_page_url", text);
    check(
        br#"{"d":"example.com","n":"x"}"#.to_vec(),
        "",
        400,
        "\"url\":[\"is required\"]",
    )
    .await;
    check(vec![b' '; 10_001], "", 413, "larger than 10000 bytes").await;
    check(
        gzip(&vec![b' '; 1_000_000]),
        "gzip",
        413,
        "larger than 10000 bytes",
    )
    .await;
    check(b"not gzip".to_vec(), "gzip", 400, "not gzip").await;
    check(view("example.com").into_bytes(), "br", 400, "only gzip").await;
    let response = node
        .client
        .post(node.url("/api/event"))
        .header("content-encoding", "gzip")
        .body(gzip(view("example.com").as_bytes()));
    assert_eq!(response.send().await.unwrap().status(), 202);
    assert_eq!(node.stop().await.sink.count(), 1);
}

#[actix_web::test]
async fn endless_body_is_cut_off_and_stalled_body_times_out() {
    let node = Node::start(TestGateway::with(|settings| {
        settings.event_body_bytes_max = 100_000;
        settings.body_read_ms_max = 200;
    }));
    let head = "POST /api/event HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n";
    let (mut read_half, mut endless) = TcpStream::connect(node.address).await.unwrap().into_split();
    endless.write_all(head.as_bytes()).await.unwrap();
    let chunk = format!("{:x}\r\n{}\r\n", 50_000, " ".repeat(50_000));
    let sending = async { while endless.write_all(chunk.as_bytes()).await.is_ok() {} };
    let mut reply = vec![0; 12];
    let reading = async { read_half.read_exact(&mut reply).await.unwrap() };
    let both = async { tokio::join!(sending, reading) };
    tokio::time::timeout(Duration::from_secs(20), both)
        .await
        .expect("the node did not stop reading");
    assert_eq!(String::from_utf8_lossy(&reply), "HTTP/1.1 413");
    let mut stalled = TcpStream::connect(node.address).await.unwrap();
    stalled.write_all(head.as_bytes()).await.unwrap();
    let mut reply = vec![0; 12];
    stalled.read_exact(&mut reply).await.unwrap();
    assert_eq!(String::from_utf8_lossy(&reply), "HTTP/1.1 408");
    assert_eq!(node.stop().await.sink.count(), 0);
}

#[actix_web::test]
async fn batch_response_follows_counting_and_lists_drop_reasons() {
    let node = Node::start(TestGateway::new());
    let event = |name: &str, url: &str| json!({"name": name, "url": url});
    let body = json!({"site": "example.com", "events": [
        event("pageview", "https://example.com/"),
        event(&"n".repeat(121), "https://example.com/"),
        event("pageview", "about:blank"),
        {"name": "pageview", "url": "https://example.com/", "time": "yesterday"},
        {"name": "pageview", "url": "https://example.com/", "time": "1970-01-01T00:00:00Z"},
    ]});
    let (status, mut reply) = node.events(None, body.to_string()).await;
    assert_eq!(status, 200);
    let mut messages = Vec::new();
    for dropped in reply["dropped"].as_array_mut().unwrap() {
        let error = dropped.as_object_mut().unwrap().remove("error").unwrap();
        messages.push(error.as_str().unwrap().to_owned());
    }
    ringtail_testkit::assert_wording("dropped_http_events", messages.join("\n"));
    assert_eq!(
        reply,
        json!({"accepted": 1, "duplicate": 0, "pending": 0,
            "dropped": [
                {"position": 1, "reason": "too_long"},
                {"position": 2, "reason": "malformed"},
                {"position": 3, "reason": "malformed"},
                {"position": 4, "reason": "absurd_time"}],
            "dropped_by_reason": {"absurd_time": 1, "malformed": 2, "too_long": 1}})
    );
    assert_eq!(*node.harness.sink.waits.lock().unwrap(), ["applied"]);
    let empty = node
        .events(None, r#"{"site":"example.com","events":[]}"#)
        .await;
    assert_eq!((empty.0, &empty.1["accepted"]), (200, &json!(0)));
    node.stop().await;
}

#[actix_web::test]
async fn rejected_batch_reports_the_error_kind() {
    let node = Node::start(TestGateway::with(|settings| settings.batch_events_max = 3));
    let body = |site: &str, events: usize| {
        let event = json!({"name": "pageview", "url": "https://example.com/", "visitor": "v", "ip": "8.8.8.8"});
        json!({"site": site, "events": vec![event; events]}).to_string()
    };
    let check = async |key: Option<&str>, body: String, status: u16, kind: &str| {
        let (found, reply) = node.events(key, body).await;
        assert_eq!(
            (found, reply["kind"].as_str().unwrap()),
            (status, kind),
            "{reply}"
        );
        assert!(
            reply["error"]
                .as_str()
                .is_some_and(|error| !error.is_empty())
        );
    };
    check(None, "[".into(), 400, "invalid_request").await;
    check(
        None,
        r#"{"site":"example.com"}"#.into(),
        400,
        "invalid_request",
    )
    .await;
    check(
        None,
        r#"{"site":"example.com","events":{}}"#.into(),
        400,
        "invalid_request",
    )
    .await;
    check(None, body("example.com", 4), 413, "too_large").await;
    check(None, body("nobody.example", 1), 404, "not_found").await;
    check(
        Some("wrong"),
        body("example.com", 1),
        401,
        "unauthenticated",
    )
    .await;
    check(Some("reader"), body("example.com", 1), 403, "forbidden").await;
    check(Some("writer-2"), body("example.com", 1), 403, "forbidden").await;
    for (kind, status) in [
        (ErrorKind::Overloaded, 503),
        (ErrorKind::StorageFull, 503),
        (ErrorKind::InDoubt, 503),
    ] {
        *node.harness.sink.rejection.lock().unwrap() = Some(kind);
        check(None, body("example.com", 1), status, kind.name()).await;
    }
    *node.harness.sink.rejection.lock().unwrap() = None;
    let (status, reply) = node.events(Some("writer"), body("example.com", 1)).await;
    assert_eq!((status, &reply["accepted"]), (200, &json!(1)));
    // Without a quorum the event is spooled on disk, which also counts as an acknowledgement.
    let is_spooling = &node.harness.sink.is_spooling;
    is_spooling.store(true, std::sync::atomic::Ordering::Relaxed);
    let (status, reply) = node.events(Some("writer"), body("example.com", 2)).await;
    assert_eq!((status, &reply["pending"]), (202, &json!(2)));
    assert_eq!(reply["accepted"], json!(0));
    node.harness.sink.events.lock().unwrap().truncate(1);
    let harness = node.stop().await;
    assert_eq!(harness.sink.single_event().geo.country.as_str(), "US");
}

#[actix_web::test]
async fn too_many_pending_requests_return_503_until_they_finish() {
    let node = Node::start(TestGateway::with(|settings| {
        settings.pending_requests_max = 1
    }));
    // A request whose body has not arrived does not count.
    let mut slow = TcpStream::connect(node.address).await.unwrap();
    let head = "POST /api/event HTTP/1.1\r\nhost: node\r\ncontent-length: 10\r\n\r\n";
    slow.write_all(head.as_bytes()).await.unwrap();
    let paused = node.harness.sink.pause.lock().await;
    // Whichever request arrives second is refused, and therefore finishes first.
    let [first, second] = [(); 2].map(|()| Box::pin(node.beacon(view("example.com"))));
    let (refused, pending) = futures::future::select(first, second).await.into_inner();
    assert_eq!(refused.status(), 503);
    assert_eq!(header(refused.headers(), "retry-after"), "1");
    assert_eq!(header(refused.headers(), "connection"), "");
    let message = refused.text().await.unwrap();
    assert!(message.contains("the node is overloaded"), "{message}");
    drop(paused);
    assert_eq!(pending.await.status(), 202);
    assert_eq!(node.beacon(view("example.com")).await.status(), 202);
    assert_eq!(node.stop().await.sink.count(), 2);
}

#[actix_web::test]
async fn pixel_is_counted_although_the_node_is_overloaded() {
    let node = Node::start(TestGateway::with(|settings| {
        settings.pending_requests_max = 0
    }));
    assert_eq!(node.beacon(view("example.com")).await.status(), 503);
    let pixel = node.url("/pixel.gif?d=example.com&u=https://example.com/");
    assert_eq!(node.client.get(pixel).send().await.unwrap().status(), 200);
    assert_eq!(node.stop().await.sink.count(), 1);
}

#[actix_web::test]
async fn exceeding_the_rate_returns_429_with_retry_after() {
    let node = Node::start(TestGateway::with(|settings| {
        settings.address_rate = Rate {
            events: 1,
            period_ms: 10_000,
            burst_events: 2,
        };
        settings.site_rate = Rate {
            events: 1,
            period_ms: 10_000,
            burst_events: 3,
        };
        settings.trusted_proxies = "127.0.0.0/8".parse().unwrap();
    }));
    let from = async |addresses: &str| {
        // One trusted proxy appends to the list, and another adds a header.
        let request = addresses
            .split(' ')
            .fold(node.client.post(node.url("/api/event")), |request, list| {
                request.header("x-forwarded-for", list)
            });
        let response = request.body(view("example.com")).send().await.unwrap();
        (
            response.status().as_u16(),
            header(response.headers(), "retry-after").to_owned(),
        )
    };
    assert_eq!(from("192.0.2.1").await, (202, String::new()));
    assert_eq!(from("192.0.2.1").await, (202, String::new()));
    assert_eq!(from("192.0.2.1 127.0.0.2").await, (429, "11".to_owned()));
    assert_eq!(from("192.0.2.2").await, (202, String::new()));
    // This address is within its limit, but the site is not.
    assert_eq!(from("192.0.2.3").await.0, 429);
    assert_eq!(node.stop().await.sink.count(), 3);
}

#[actix_web::test]
async fn pixel_request_always_returns_the_image() {
    let node = Node::start(TestGateway::new());
    let article = "https://example.com/article";
    for (query, referer) in [
        ("?d=example.com&u=https%3A%2F%2Fexample.com%2Fmail", article),
        ("?d=example.com", article),
        ("?d=nobody.example", article),
        ("", article),
        ("?%ff=%00", article),
        // By default, browsers send only the origin to another host.
        ("?d=example.com", "https://example.com/"),
    ] {
        let request = node.client.get(node.url(&format!("/pixel.gif{query}")));
        let response = request.header("referer", referer).send().await.unwrap();
        assert_eq!(response.status(), 200, "{query}");
        assert_eq!(header(response.headers(), "content-type"), "image/gif");
        assert!(header(response.headers(), "cache-control").contains("no-store"));
        let image = response.bytes().await.unwrap();
        assert_eq!((image.len(), image.as_ref()), (43, PIXEL.as_slice()));
    }
    let harness = node.stop().await;
    let pages: Vec<_> = harness
        .sink
        .events
        .lock()
        .unwrap()
        .iter()
        .map(|(_, event)| event.page.to_string())
        .collect();
    assert_eq!(pages, ["/mail", "/article", "/article", "/article", ""]);
}

#[actix_web::test]
async fn cors_allows_any_origin_with_credentials() {
    let node = Node::start(TestGateway::new());
    let check = |response: &Response, origin: &str, credentials: &str| {
        let headers = response.headers();
        let found = [
            "access-control-allow-origin",
            "access-control-allow-credentials",
        ];
        assert_eq!(
            found.map(|name| header(headers, name)),
            [origin, credentials]
        );
    };
    for path in ["/api/event", "/api/v1/events"] {
        let preflight = node
            .client
            .request(reqwest::Method::OPTIONS, node.url(path));
        let preflight = preflight
            .header("origin", "https://shop.example")
            .header("access-control-request-headers", "content-type");
        let response = preflight.send().await.unwrap();
        assert_eq!(response.status(), 204);
        check(&response, "https://shop.example", "true");
        let headers = response.headers();
        assert!(header(headers, "access-control-allow-headers").contains("content-type"));
        assert_eq!(header(headers, "access-control-max-age"), "86400");
        let beacon = node.client.post(node.url(path));
        let beacon = beacon.header("origin", "https://shop.example").body("{");
        check(
            &beacon.send().await.unwrap(),
            "https://shop.example",
            "true",
        );
    }
    check(&node.beacon(view("example.com")).await, "*", "");
    node.stop().await;
}

#[actix_web::test]
async fn site_that_requires_consent_counts_only_consenting_visitors() {
    let node = Node::start(TestGateway::new());
    let consents = [("true", ""), ("false", "consent"), ("null", "consent")];
    for (consent, dropped) in consents {
        let body = format!(r#"{{"d":"private.example","n":"x","u":"/","consent":{consent}}}"#);
        let response = node.beacon(body).await;
        assert_eq!(header(response.headers(), "x-ringtail-dropped"), dropped);
        let body = format!(
            r#"{{"site":"private.example","events":[{{"name":"x","url":"/","consent":{consent}}}]}}"#
        );
        let (_, reply) = node.events(None, body).await;
        assert_eq!(reply["accepted"], json!(u32::from(dropped.is_empty())));
        let pixel = node.url(&format!("/pixel.gif?d=private.example&u=/&c={consent}"));
        let response = node.client.get(pixel).send().await.unwrap();
        assert_eq!(header(response.headers(), "x-ringtail-dropped"), dropped);
    }
    assert_eq!(node.stop().await.sink.count(), 3);
}

//! Tests of how the dashboard's files and the tracker scripts are served to browsers, monitors and other clients.

use std::io::Read as _;

use reqwest::{
    Method, Response, StatusCode,
    header::{self, HeaderName},
};

use serde_json::json;

use crate::support::TestNode;

/// A client that neither requests nor decodes any content encoding by itself.
struct Browser {
    client: reqwest::Client,
    node: TestNode,
}

impl Browser {
    fn new(node: TestNode) -> Self {
        let client = reqwest::Client::builder().no_proxy().no_gzip();
        Self {
            client: client.build().unwrap(),
            node,
        }
    }

    async fn send(&self, method: Method, path: &str, headers: &[(HeaderName, &str)]) -> Response {
        let mut request = self
            .client
            .request(method, format!("{}{path}", self.node.http));
        for (name, value) in headers {
            request = request.header(name, *value);
        }
        request.send().await.unwrap()
    }

    async fn get(&self, path: &str, encoding: &str) -> Response {
        let accept = [(header::ACCEPT_ENCODING, encoding)];
        let response = self.send(Method::GET, path, &accept).await;
        assert_eq!(response.status(), StatusCode::OK, "{path} {encoding}");
        response
    }
}

fn field(response: &Response, name: HeaderName) -> &str {
    let value = response.headers().get(name);
    value.map_or("", |value| value.to_str().unwrap())
}

fn unzipped(bytes: &[u8]) -> String {
    let mut text = String::new();
    let mut reader = flate2::read::GzDecoder::new(bytes);
    reader.read_to_string(&mut text).unwrap();
    text
}

#[tokio::test]
async fn text_is_sent_in_an_accepted_encoding() {
    let browser = Browser::new(TestNode::start());
    for path in ["/", "/some.test", "/js/ringtail.js", "/js/script.js"] {
        let plain = browser.get(path, "identity").await;
        assert_eq!(field(&plain, header::CONTENT_ENCODING), "");
        let plain_tag = field(&plain, header::ETAG).to_owned();
        let plain_type = field(&plain, header::CONTENT_TYPE).to_owned();
        let text = plain.text().await.unwrap();

        let zipped = browser.get(path, "gzip").await;
        assert_eq!(field(&zipped, header::CONTENT_ENCODING), "gzip");
        assert_eq!(field(&zipped, header::VARY), "accept-encoding");
        assert_eq!(field(&zipped, header::CONTENT_TYPE), plain_type);
        assert_ne!(field(&zipped, header::ETAG), plain_tag);
        assert_eq!(unzipped(&zipped.bytes().await.unwrap()), text);

        let brotli = browser.get(path, "gzip, deflate, br").await;
        assert_eq!(field(&brotli, header::CONTENT_ENCODING), "br");
        assert!(brotli.bytes().await.unwrap().len() < text.len());

        let rejected = browser.get(path, "br;q=0, gzip;q=0").await;
        assert_eq!(field(&rejected, header::CONTENT_ENCODING), "");
        assert_eq!(rejected.text().await.unwrap(), text);
    }
}

#[tokio::test]
async fn cached_variant_is_not_sent_again() {
    let browser = Browser::new(TestNode::start());
    let path = "/js/ringtail.js";
    let zipped = browser.get(path, "gzip").await;
    let tag = field(&zipped, header::ETAG).to_owned();
    let weak = format!("\"other\", W/{tag}");
    for (encoding, tag, expected) in [
        ("gzip", &tag, StatusCode::NOT_MODIFIED),
        ("gzip", &weak, StatusCode::NOT_MODIFIED),
        ("gzip", &"*".to_owned(), StatusCode::NOT_MODIFIED),
        ("br", &tag, StatusCode::OK),
    ] {
        let known = [
            (header::ACCEPT_ENCODING, encoding),
            (header::IF_NONE_MATCH, tag),
        ];
        let response = browser.send(Method::GET, path, &known).await;
        assert_eq!(response.status(), expected, "{encoding} {tag}");
        assert_eq!(field(&response, header::VARY), "accept-encoding");
    }
}

#[tokio::test]
async fn assets_are_immutable_and_only_served_under_their_version() {
    let browser = Browser::new(TestNode::start());
    let page = browser.get("/some.test/-/settings", "identity").await;
    assert_eq!(field(&page, header::CACHE_CONTROL), "no-cache");
    let page = page.text().await.unwrap();
    let script = page.split('"').find(|part| part.ends_with(".js")).unwrap();
    let served = browser.get(script, "br").await;
    assert_eq!(field(&served, header::CONTENT_ENCODING), "br");
    assert_eq!(
        field(&served, header::CACHE_CONTROL),
        "public, max-age=31536000, immutable"
    );

    // During an upgrade, a page can request its files from a node of another version.
    let (_, name) = script.rsplit_once('/').unwrap();
    for folder in ["/assets/0123456789abcdef", "/assets"] {
        let path = format!("{folder}/{name}");
        let response = browser.send(Method::GET, &path, &[]).await;
        assert_eq!(response.status(), StatusCode::NOT_FOUND, "{path}");
        let cache = field(&response, header::CACHE_CONTROL);
        assert!(!cache.contains("max-age"), "{path}: {cache}");
    }
}

#[tokio::test]
async fn head_returns_the_headers_of_get() {
    let browser = Browser::new(TestNode::start());
    for path in ["/", "/some.test", "/js/ringtail.js"] {
        let accept = [(header::ACCEPT_ENCODING, "br")];
        let head = browser.send(Method::HEAD, path, &accept).await;
        let got = browser.get(path, "br").await;
        assert_eq!(head.status(), StatusCode::OK);
        for name in [
            header::ETAG,
            header::CONTENT_LENGTH,
            header::CONTENT_TYPE,
            header::CONTENT_ENCODING,
            header::CACHE_CONTROL,
        ] {
            assert_eq!(
                field(&head, name.clone()),
                field(&got, name.clone()),
                "{name}"
            );
            assert_ne!(field(&head, name.clone()), "", "{name}");
        }
        assert!(head.bytes().await.unwrap().is_empty());
    }
}

#[tokio::test]
async fn plausible_script_names_select_the_matching_options() {
    let browser = Browser::new(TestNode::start());
    for (path, option) in [
        ("/js/script.js", "JSON.parse"),
        ("/js/plausible.js", "JSON.parse"),
        ("/js/script.tagged-events.revenue.js", "JSON.parse"),
        (
            "/js/script.hash.outbound-links.js",
            "\"outboundLinks\":true",
        ),
        (
            "/js/script.outbound-links.hash.js",
            "\"hashBasedRouting\":true",
        ),
        ("/js/script.manual.js", "\"autoCapturePageviews\":false"),
        (
            "/js/pa-0qY3de9XxgJYC_q5t8qII.js",
            "\"formSubmissions\":true",
        ),
    ] {
        let plain = browser.get(path, "identity").await;
        assert_eq!(field(&plain, header::ACCESS_CONTROL_ALLOW_ORIGIN), "*");
        assert!(field(&plain, header::CONTENT_TYPE).starts_with("text/javascript"));
        let text = plain.text().await.unwrap();
        assert!(
            text.contains("/api/event") && text.contains(option),
            "{path}"
        );

        let zipped = browser.get(path, "gzip").await;
        let tag = field(&zipped, header::ETAG).to_owned();
        let zipped = zipped.bytes().await.unwrap();
        assert!(zipped.len() < 3_000, "{path}: {} bytes", zipped.len());
        assert_eq!(unzipped(&zipped), text);
        let known = [
            (header::ACCEPT_ENCODING, "gzip"),
            (header::IF_NONE_MATCH, &tag),
        ];
        let again = browser.send(Method::GET, path, &known).await;
        assert_eq!(again.status(), StatusCode::NOT_MODIFIED, "{path}");
    }
}

#[tokio::test]
async fn scripts_of_matomo_and_umami_are_served_to_any_origin() {
    let browser = Browser::new(TestNode::start());
    for (path, prefix) in [
        ("/matomo.js", "matomo:"),
        ("/piwik.js", "matomo:"),
        ("/script.js", "umami:"),
    ] {
        let response = browser.get(path, "gzip").await;
        assert_eq!(field(&response, header::ACCESS_CONTROL_ALLOW_ORIGIN), "*");
        assert!(field(&response, header::CONTENT_TYPE).starts_with("text/javascript"));
        let text = unzipped(&response.bytes().await.unwrap());
        assert!(text.contains(prefix), "{path}");
    }
}

#[tokio::test]
async fn path_that_is_not_a_page_is_not_found() {
    const BROWSER_ACCEPT: &str = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";
    let browser = Browser::new(TestNode::start());
    let check = async |path: &str, accept: &str, expected: StatusCode| {
        for method in [Method::GET, Method::HEAD] {
            let accept = [(header::ACCEPT, accept)];
            let response = browser.send(method.clone(), path, &accept).await;
            assert_eq!(response.status(), expected, "{method} {path} {accept:?}");
        }
    };
    for accept in [BROWSER_ACCEPT, "*/*"] {
        for path in [
            "/assets/none.js",
            "/api/v1/none",
            "/assets/../index.html.br/x",
            "/track.php?url=https://shop.example/",
            "/umami.js",
            "/js/none.js",
            "/js/script.nothing.js",
            "/com.snowplowanalytics.iglu/v1",
            "/j/collect?v=1&t=pageview",
        ] {
            check(path, accept, StatusCode::NOT_FOUND).await;
        }
        check("/", accept, StatusCode::OK).await;
        check("/shop.example", accept, StatusCode::OK).await;
    }
    for beacon in ["/count?p=/", "/collect?v=1&t=pageview"] {
        check(beacon, "*/*", StatusCode::NOT_FOUND).await;
    }
    check("/localhost", BROWSER_ACCEPT, StatusCode::OK).await;
}

#[tokio::test]
async fn robots_txt_and_favicon_are_served() {
    let browser = Browser::new(TestNode::start());
    let robots = browser.get("/robots.txt", "identity").await;
    assert_eq!(robots.text().await.unwrap(), "User-agent: *\nDisallow: /\n");
    let icon = browser.get("/favicon.ico", "identity").await;
    assert_eq!(field(&icon, header::CONTENT_TYPE), "image/x-icon");
    assert!(icon.bytes().await.unwrap().starts_with(&[0, 0, 1, 0]));
}

#[tokio::test]
async fn head_works_wherever_get_does_and_counts_no_event() {
    let browser = Browser::new(TestNode::start());
    let site = json!({"domain": "monitored.test", "timezone": "UTC"});
    browser
        .node
        .admin(Method::POST, "/api/v1/sites", site)
        .await;
    let key = format!("Bearer {}", browser.node.token());
    let headers = [
        (header::AUTHORIZATION, key.as_str()),
        (header::USER_AGENT, "Mozilla/5.0 Firefox/140.0"),
    ];
    for path in [
        "/health/live",
        "/health/ready",
        "/api/health",
        "/metrics",
        "/robots.txt",
        "/favicon.ico",
        "/js/script.js",
        "/api/v1/sites",
        "/api/v1/realtime?site=monitored.test",
        "/pixel.gif?d=monitored.test&u=https://monitored.test/",
    ] {
        let head = browser.send(Method::HEAD, path, &headers).await;
        assert_eq!(head.status(), StatusCode::OK, "{path}");
        assert_ne!(field(&head, header::CONTENT_TYPE), "", "{path}");
        assert!(head.bytes().await.unwrap().is_empty(), "{path}");
    }
    let query = json!({"site_id": "monitored.test", "date_range": "day", "metrics": ["events"]});
    assert_eq!(browser.node.metrics(query).await, json!([0]));
}

#[tokio::test]
async fn long_responses_are_compressed_if_the_client_accepts_it() {
    let browser = Browser::new(TestNode::start());
    let plain = browser.get("/metrics", "identity").await;
    assert_eq!(field(&plain, header::CONTENT_ENCODING), "");
    assert_eq!(field(&plain, header::VARY), "accept-encoding");
    let plain = plain.bytes().await.unwrap();
    let zipped = browser.get("/metrics", "gzip, br").await;
    assert_eq!(field(&zipped, header::CONTENT_ENCODING), "gzip");
    let zipped = zipped.bytes().await.unwrap();
    assert!(zipped.len() * 2 < plain.len(), "{} bytes", zipped.len());
    assert!(unzipped(&zipped).contains("# TYPE"));

    let short = browser.get("/health/live", "gzip").await;
    assert_eq!(field(&short, header::CONTENT_ENCODING), "");
}

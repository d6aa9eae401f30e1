//! Tests of a real node's HTTP and gRPC APIs: authorization, rejections and error responses.

use reqwest::{Method, StatusCode};
use ringtail_proto::wire::v1::{
    self, admin_client::AdminClient, collector_client::CollectorClient,
    reports_client::ReportsClient,
};
use serde_json::{Value, json};
use tonic::{Request, transport::Endpoint};
use tonic_reflection::pb::v1alpha::{
    ServerReflectionRequest, server_reflection_client::ServerReflectionClient,
    server_reflection_request::MessageRequest, server_reflection_response::MessageResponse,
};

use crate::support::{PARTITIONS, TestNode, ring::wait_for_latest_features};

fn day_query(site: &str, metrics: &[&str]) -> Value {
    json!({"site_id": site, "metrics": metrics, "date_range": "day"})
}

async fn add_site(node: &TestNode, domain: &str) {
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
        .await;
}

async fn add_key(node: &TestNode, site: &str, scope: &str) -> (String, String) {
    let body = json!({"site": site, "scope": scope});
    let key = node.admin(Method::POST, "/api/v1/keys", body).await;
    let field = |name: &str| key[name].as_str().unwrap().to_owned();
    (field("id"), field("secret"))
}

fn ids(keys: &Value) -> Vec<Value> {
    let keys = keys.as_array().unwrap();
    keys.iter().map(|key| key["id"].clone()).collect()
}

#[tokio::test]
async fn keys_grant_only_their_scope_on_their_site() {
    let node = TestNode::in_process();
    add_site(&node, "one.test").await;
    add_site(&node, "two.test").await;
    let (id, read) = add_key(&node, "one.test", "read").await;
    let (_, write) = add_key(&node, "one.test", "write").await;
    let query = |site: &str| day_query(site, &["visitors"]).to_string();
    let check = async |key: Option<&str>, site: &str, expected: StatusCode| {
        let (status, response) = node
            .send(Method::POST, "/api/v2/query", key, query(site))
            .await;
        assert_eq!(status, expected, "{site} {response}");
        if !status.is_success() {
            assert!(response["error"].is_string(), "{response}");
        }
    };
    check(None, "one.test", StatusCode::UNAUTHORIZED).await;
    check(Some("rt_read_wrong"), "one.test", StatusCode::UNAUTHORIZED).await;
    check(Some(&read), "one.test", StatusCode::OK).await;
    check(Some(&read), "two.test", StatusCode::NOT_FOUND).await;
    check(Some(&write), "one.test", StatusCode::FORBIDDEN).await;
    let (status, _) = node
        .send(Method::GET, "/api/v1/keys", Some(&read), "")
        .await;
    assert_eq!(status, StatusCode::FORBIDDEN);
    let (_, sites) = node
        .send(Method::GET, "/api/v1/sites", Some(&read), "")
        .await;
    assert_eq!(sites["sites"].as_array().unwrap().len(), 1);
    node.admin(Method::DELETE, &format!("/api/v1/keys/{id}"), json!({}))
        .await;
    check(Some(&read), "one.test", StatusCode::UNAUTHORIZED).await;
    // Paging one key at a time yields the same list.
    let mut path = "/api/v1/keys?limit=1".to_owned();
    let mut one_by_one = Vec::new();
    loop {
        let page = node.admin(Method::GET, &path, json!({})).await;
        one_by_one.append(&mut ids(&page["keys"]));
        let Some(next) = page["next"].as_str() else {
            break;
        };
        path = format!("/api/v1/keys?limit=1&after={next}");
    }
    assert!(one_by_one.len() > 2);
    let keys = node.admin(Method::GET, "/api/v1/keys", json!({})).await;
    assert_eq!(ids(&keys["keys"]), one_by_one);
    let revoked = keys["keys"]
        .as_array()
        .unwrap()
        .iter()
        .find(|key| key["id"] == *id)
        .unwrap();
    assert_eq!(revoked["revoked"], true);
    assert!(revoked["last_used"].is_string(), "{revoked}");
    assert!(
        !keys.to_string().contains(&read),
        "a secret must be shown only once"
    );
}

#[tokio::test]
async fn site_settings_can_be_read_back() {
    let node = TestNode::in_process();
    wait_for_latest_features(&node).await;
    let settings = [
        ("visit_timeout_minutes", "45", json!(45)),
        ("property_keys", "plan,size", json!(["plan", "size"])),
        ("allowed_query_parameters", "q", json!(["q"])),
        ("check_origin", "true", json!(true)),
        ("allowed_origins", "cdn.test", json!(["cdn.test"])),
        ("require_consent", "true", json!(true)),
        ("obey_do_not_track", "true", json!(true)),
        ("keep_source", "true", json!(true)),
        ("archive_days", "400", json!(400)),
    ];
    let flags = settings
        .iter()
        .map(|(name, text, _)| format!("--{}={text}", name.replace('_', "-")));
    let flags: Vec<String> = flags.collect();
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let show = |domain: &str| {
        let shown = node.cli(&["site", "show", domain, "--json"]).stdout;
        serde_json::from_slice::<Value>(&shown).unwrap()
    };
    add_site(&node, "old.test").await;
    for (verb, domain) in [("add", "new.test"), ("set", "old.test")] {
        let done = node.cli(&[&["site", verb, domain][..], &flags[..]].concat());
        assert!(done.status.success(), "{done:?}");
        let site = show(domain);
        for (name, _, value) in &settings {
            assert_eq!(site[name], *value, "{name}: {site:#}");
        }
    }
    let done = node.cli(&["site", "set", "new.test", "--property-keys", ""]);
    assert!(done.status.success(), "{done:?}");
    let site = show("new.test");
    assert_eq!(
        (&site["property_keys"], &site["check_origin"]),
        (&json!([]), &json!(true))
    );
}

#[tokio::test]
async fn bad_requests_get_a_reason() {
    let node = TestNode::in_process();
    add_site(&node, "site.test").await;
    let token = node.token();
    let large = json!({"site_id": "x".repeat(70_000)}).to_string();
    let larger = json!({"site_id": "x".repeat(2_000_000)}).to_string();
    let deep = format!("{{\"filters\": [{}", "[\"not\",".repeat(1_000));
    for (method, path, body, expected) in [
        (Method::POST, "/api/v2/query", "{", StatusCode::BAD_REQUEST),
        (
            Method::POST,
            "/api/v2/query",
            large.as_str(),
            StatusCode::PAYLOAD_TOO_LARGE,
        ),
        (
            Method::POST,
            "/api/v2/query",
            larger.as_str(),
            StatusCode::PAYLOAD_TOO_LARGE,
        ),
        (
            Method::POST,
            "/api/v1/sign-in-links",
            larger.as_str(),
            StatusCode::PAYLOAD_TOO_LARGE,
        ),
        (
            Method::POST,
            "/api/v2/query",
            deep.as_str(),
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::POST,
            "/api/v1/sites/site.test/segments",
            deep.as_str(),
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::POST,
            "/api/v1/sites",
            r#"{"domain": 7}"#,
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::POST,
            "/api/v1/sites",
            r#"{"domain": "site.test"}"#,
            StatusCode::CONFLICT,
        ),
        (
            Method::POST,
            "/api/v1/sites",
            r#"{"domain": "not a host"}"#,
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::POST,
            "/api/v1/sites",
            r#"{"domain": "a.test", "timezone": "Mars/Olympus"}"#,
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::POST,
            "/api/v1/keys",
            r#"{"site": "site.test", "scope": "root"}"#,
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::GET,
            "/api/v1/keys?limit=0",
            "",
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::GET,
            "/api/v1/keys?limit=10001",
            "",
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::GET,
            "/api/v1/keys?after=x",
            "",
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::DELETE,
            "/api/v1/keys/x",
            "",
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::POST,
            "/api/v1/sites/site.test/goals",
            r#"{"name": "both", "event": "a", "page": "/b"}"#,
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::PATCH,
            "/api/v1/sites/none.test",
            "{}",
            StatusCode::NOT_FOUND,
        ),
        (
            Method::GET,
            "/api/v1/events/7?site=site.test",
            "",
            StatusCode::BAD_REQUEST,
        ),
        (
            Method::GET,
            "/api/v1/events/00000000-0000-4000-8000-000000000000?site=site.test",
            "",
            StatusCode::NOT_FOUND,
        ),
        (
            Method::GET,
            "/api/v1/realtime?site=none.test",
            "",
            StatusCode::NOT_FOUND,
        ),
        (
            Method::DELETE,
            "/api/v1/sites/site.test/goals/7",
            "",
            StatusCode::NOT_FOUND,
        ),
        (
            Method::DELETE,
            "/api/v1/sites/site.test/goals/x",
            "",
            StatusCode::BAD_REQUEST,
        ),
        (Method::GET, "/api/v1/nothing", "", StatusCode::NOT_FOUND),
        (Method::DELETE, "/api/v1/nothing", "", StatusCode::NOT_FOUND),
    ] {
        let (status, response) = node.send(method, path, Some(&token), body.to_owned()).await;
        assert_eq!(status, expected, "{path} {response}");
        let error = response["error"].as_str().expect(path);
        assert!(!error.contains("recursion"), "{path} {response}");
        assert!(response["kind"].is_string(), "{path} {response}");
    }
}

#[tokio::test]
async fn health_metrics_and_files_need_no_key() {
    let node = TestNode::start();
    add_site(&node, "secret-name.test").await;
    for (path, expected) in [
        ("/health/live", "live"),
        ("/health/ready", "ready"),
        ("/api/health", "ready"),
    ] {
        let (status, response) = node.send(Method::GET, path, None, "").await;
        assert_eq!(status, StatusCode::OK, "{path}");
        assert_eq!(response["status"], expected, "{path}");
    }
    let beacon =
        json!({"n": "pageview", "d": "secret-name.test", "u": "https://secret-name.test/"});
    let (status, _) = node
        .send(Method::POST, "/api/event", None, beacon.to_string())
        .await;
    assert_eq!(status, StatusCode::ACCEPTED);
    let (status, metrics) = node.send(Method::GET, "/metrics", None, "").await;
    assert_eq!(status, StatusCode::OK);
    let metrics = metrics.as_str().unwrap();
    assert!(
        metrics.contains("ringtail_enrich_dropped_total"),
        "{metrics}"
    );
    assert!(
        !metrics.contains("secret-name"),
        "no metric may name a site"
    );
    for path in ["/", "/secret-name.test", "/js/ringtail.js"] {
        let (status, _) = node.send(Method::GET, path, None, "").await;
        assert_eq!(status, StatusCode::OK, "{path}");
    }
}

#[tokio::test]
async fn an_event_can_be_followed_from_beacon_to_visit() {
    let node = TestNode::in_process();
    add_site(&node, "site.test").await;
    let (_, key) = add_key(&node, "site.test", "write").await;
    let goal = json!({"name": "bought", "event": "purchase"});
    node.admin(Method::POST, "/api/v1/sites/site.test/goals", goal)
        .await;
    let (page, purchase) = (
        "11111111-1111-4111-8111-111111111111",
        "22222222-2222-4222-8222-222222222222",
    );
    let event = |id: &str, name: &str, agent: &str| {
        json!({
            "id": id, "name": name, "url": "https://site.test/cart?token=abc", "visitor": "v1",
            "user_agent": agent, "ip": "203.0.113.7",
            "revenue": {"amount": "12.50", "currency": "EUR"},
        })
    };
    let browser = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
    let robot = "33333333-3333-4333-8333-333333333333";
    let events = json!({"site": "site.test", "events": [
        event(page, "pageview", browser),
        event(purchase, "purchase", browser),
        event(purchase, "purchase", browser),
        event(robot, "pageview", "Googlebot/2.1"),
    ]});
    let (status, response) = node
        .send(
            Method::POST,
            "/api/v1/events",
            Some(&key),
            events.to_string(),
        )
        .await;
    assert_eq!(status, StatusCode::OK, "{response}");
    assert_eq!(response["accepted"], 2, "{response}");
    assert_eq!(response["duplicate"], 1, "{response}");
    assert_eq!(response["dropped"][0]["reason"], "bot", "{response}");
    let metrics = node
        .metrics(day_query(
            "site.test",
            &["visitors", "visits", "pageviews", "events"],
        ))
        .await;
    assert_eq!(metrics, json!([1, 1, 1, 2]));
    let mut by_goal = day_query("site.test", &["visitors", "events", "total_revenue"]);
    by_goal["dimensions"] = json!(["event:goal"]);
    let goal = node.metrics(by_goal).await;
    assert_eq!(goal[0], 1);
    assert_eq!(goal[1], 1);
    assert_eq!(goal[2]["value"], 12.5, "{goal}");
    let path = format!("/api/v1/events/{purchase}?site=site.test");
    let found = node.admin(Method::GET, &path, json!({})).await;
    assert_eq!(found["verdict"], "accepted");
    assert_eq!(found["event"]["name"], "purchase");
    assert_eq!(found["event"]["page"], "/cart", "{found}");
    assert!(found["visit"]["visitor"].is_string(), "{found}");
    let dropped = node.cli(&["event", robot, "--site", "site.test", "--json"]);
    let dropped: Value = serde_json::from_slice(&dropped.stdout).unwrap();
    assert_eq!(dropped["verdict"], "dropped");
    assert_eq!(dropped["reason"], "bot");
}

#[tokio::test]
async fn a_renamed_site_keeps_its_numbers_and_a_paused_one_counts_nothing() {
    let node = TestNode::in_process();
    add_site(&node, "old.test").await;
    let (_, key) = add_key(&node, "old.test", "write").await;
    let send = async |site: &str| {
        let body = json!({"site": site, "events": [{
            "name": "pageview", "url": format!("https://{site}/"), "visitor": "v",
            "user_agent": "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
        }]});
        node.send(Method::POST, "/api/v1/events", Some(&key), body.to_string())
            .await
            .1
    };
    assert_eq!(send("old.test").await["accepted"], 1);
    let renamed = node.cli(&["site", "rename", "old.test", "new.test", "--json"]);
    assert!(renamed.status.success(), "{renamed:?}");
    assert_eq!(
        send("old.test").await["accepted"],
        1,
        "the former name stays an alias"
    );
    assert_eq!(
        node.metrics(day_query("new.test", &["pageviews"])).await,
        json!([2])
    );
    assert!(node.cli(&["site", "pause", "new.test"]).status.success());
    assert_eq!(send("new.test").await["dropped"][0]["reason"], "paused");
    assert!(
        node.cli(&["site", "pause", "new.test", "--resume"])
            .status
            .success()
    );
    assert_eq!(send("new.test").await["accepted"], 1);
}

/// evans, Postman and Kreya support only the older of the two reflection services.
#[tokio::test]
async fn grpc_reflection_supports_older_clients() {
    let node = TestNode::in_process();
    let address = Endpoint::new(node.grpc.clone()).unwrap();
    let mut client = ServerReflectionClient::new(address.connect().await.unwrap());
    let requests = [
        MessageRequest::ListServices(String::new()),
        MessageRequest::FileContainingSymbol("ringtail.v1.Collector".to_owned()),
    ];
    let requests = requests.map(|message| ServerReflectionRequest {
        host: String::new(),
        message_request: Some(message),
    });
    let responses = client.server_reflection_info(tokio_stream::iter(requests));
    let mut responses = responses.await.unwrap().into_inner();
    let mut next = async || responses.message().await.unwrap().unwrap().message_response;
    let Some(MessageResponse::ListServicesResponse(services)) = next().await else {
        panic!("no list of services");
    };
    let names: Vec<_> = services.service.into_iter().map(|it| it.name).collect();
    for service in ["Admin", "Collector", "Reports", "Subscriber"] {
        let name = format!("ringtail.v1.{service}");
        assert!(names.contains(&name), "{name} in {names:?}");
    }
    let Some(MessageResponse::FileDescriptorResponse(files)) = next().await else {
        panic!("no description of a service");
    };
    assert!(!files.file_descriptor_proto.is_empty());
}

#[tokio::test]
async fn grpc_collects_reports_and_administers() {
    let node = TestNode::in_process();
    let authorization = format!("Bearer {}", node.token());
    let with_key = |mut request: Request<()>| {
        request
            .metadata_mut()
            .insert("authorization", authorization.parse().unwrap());
        request
    };
    fn keyed<T>(value: T, key: Request<()>) -> Request<T> {
        let (metadata, extensions, ()) = key.into_parts();
        Request::from_parts(metadata, extensions, value)
    }
    let key = || with_key(Request::new(()));
    let mut admin = AdminClient::connect(node.grpc.clone()).await.unwrap();
    let rejected = admin.list_sites(v1::ListSitesRequest {}).await.unwrap_err();
    assert_eq!(rejected.code(), tonic::Code::Unauthenticated);
    let site = v1::AddSiteRequest {
        domain: "grpc.test".to_owned(),
        timezone: "Asia/Kolkata".to_owned(),
    };
    let site = admin
        .add_site(keyed(site, key()))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(site.timezone, "Asia/Kolkata");
    let mut collector = CollectorClient::connect(node.grpc.clone()).await.unwrap();
    let event = v1::Event {
        name: "pageview".to_owned(),
        url: "https://grpc.test/a".to_owned(),
        visitor: "v".to_owned(),
        user_agent: "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
            .to_owned(),
        ..v1::Event::default()
    };
    let batch = |sequence| v1::CollectRequest {
        site: "grpc.test".to_owned(),
        events: vec![event.clone(); 3],
        sequence,
    };
    let collected = collector
        .collect(keyed(batch(0), key()))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(collected.accepted, 3, "{collected:?}");
    let batches = tokio_stream::iter([batch(7), batch(8)]);
    let mut acks = collector
        .collect_stream(keyed(batches, key()))
        .await
        .unwrap()
        .into_inner();
    let mut sequences = Vec::new();
    while let Some(ack) = acks.message().await.unwrap() {
        assert_eq!((ack.durable, &ack.failure), (3, &None), "{ack:?}");
        sequences.push(ack.sequence);
    }
    sequences.sort_unstable();
    assert_eq!(sequences, [7, 8]);
    let mut reports = ReportsClient::connect(node.grpc.clone()).await.unwrap();
    let mut last = Value::Null;
    // A durable batch is applied at once, but not necessarily before its acknowledgement.
    while last["results"][0]["metrics"] != json!([9]) {
        let query = v1::QueryRequest {
            json: day_query("grpc.test", &["pageviews"]).to_string(),
        };
        let report = reports
            .query(keyed(query, key()))
            .await
            .unwrap()
            .into_inner();
        last = serde_json::from_str(&report.json).unwrap();
    }
    let realtime = v1::RealtimeRequest {
        site: "grpc.test".to_owned(),
    };
    let mut counts = reports
        .realtime(keyed(realtime, key()))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(counts.message().await.unwrap().unwrap().visitors, 1);
    let status = admin
        .status(keyed(v1::StatusRequest {}, key()))
        .await
        .unwrap()
        .into_inner();
    let status: Value = serde_json::from_str(&status.json).unwrap();
    assert_eq!(status["state"], "ready");
    let groups = status["groups"].as_array().unwrap();
    assert_eq!(groups.len(), PARTITIONS as usize);
}

//! Tests of a site's segments and annotations over HTTP and gRPC.

use reqwest::{Method, StatusCode};
use ringtail_proto::wire::v1::{self, admin_client::AdminClient, reports_client::ReportsClient};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};
use tonic::{Request, transport::Endpoint};

use crate::support::{
    Host, TestNode,
    ring::{BROWSER, wait_for_latest_features},
};

const GOALS: &str = "/api/v1/sites/one.test/goals";
const SEGMENTS: &str = "/api/v1/sites/one.test/segments";
const ANNOTATIONS: &str = "/api/v1/sites/one.test/annotations";

/// Starts a node that accepts records and has the sites `one.test` and `two.test`.
pub(crate) async fn node_with_two_sites(host: Host) -> TestNode {
    let node = TestNode::start_on(host, &[]);
    for domain in ["one.test", "two.test"] {
        node.admin(Method::POST, "/api/v1/sites", json!({"domain": domain}))
            .await;
    }
    wait_for_latest_features(&node).await;
    node
}

/// Like [`node_with_two_sites`], and the first site has the goal `Purchase`.
async fn node_with_sites() -> TestNode {
    let node = node_with_two_sites(Host::InProcess).await;
    let goal = json!({"name": "Purchase", "event": "Purchase"});
    node.admin(Method::POST, GOALS, goal).await;
    node
}

async fn key(node: &TestNode, site: &str, scope: &str) -> String {
    let key = json!({"site": site, "scope": scope, "name": "team"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    key["secret"].as_str().unwrap().to_owned()
}

fn authorized_request<T>(bearer: &str, message: T) -> Request<T> {
    let mut request = Request::new(message);
    let header = bearer.parse().unwrap();
    request.metadata_mut().insert("authorization", header);
    request
}

fn buyers() -> Value {
    json!({"name": "Buyers", "filters": [["is", "event:goal", ["Purchase"]]]})
}

#[tokio::test]
async fn segments_and_goals_record_their_creator() {
    let node = node_with_sites().await;
    let (owner, reader) = (
        key(&node, "one.test", "admin").await,
        key(&node, "one.test", "read").await,
    );
    let other = key(&node, "two.test", "admin").await;
    let send = async |key: &str, method: Method, path: &str, body: Value| {
        node.send(method, path, Some(key), body.to_string()).await
    };
    let (status, created) = send(&owner, Method::POST, SEGMENTS, buyers()).await;
    assert_eq!(status, StatusCode::CREATED, "{created}");
    let (id, by) = (created["id"].as_u64().unwrap(), created["made_by"].as_str());
    assert!(by.unwrap().ends_with("(team)"), "{created}");
    assert!(
        created["made_at"].as_str().unwrap().ends_with('Z'),
        "{created}"
    );
    let one = format!("{SEGMENTS}/{id}");
    let (_, listed) = send(&reader, Method::GET, SEGMENTS, json!({})).await;
    assert_eq!(listed, json!({"segments": [created]}));
    let goal = json!({"name": "Thanks", "page": "/thanks"});
    let (_, goal) = send(&owner, Method::POST, GOALS, goal).await;
    assert_eq!(goal["made_by"], created["made_by"], "{goal}");
    let (_, listed) = send(&reader, Method::GET, GOALS, json!({})).await;
    assert_eq!(listed["goals"][1], goal);

    for (key, expected) in [
        (&reader, StatusCode::FORBIDDEN),
        (&other, StatusCode::NOT_FOUND),
    ] {
        for (method, path) in [
            (Method::POST, SEGMENTS),
            (Method::PUT, &*one),
            (Method::DELETE, &*one),
        ] {
            let (status, response) = send(key, method.clone(), path, buyers()).await;
            assert_eq!(status, expected, "{method} {path}: {response}");
        }
    }
    let renamed = json!({"name": "Customers", "filters": buyers()["filters"]});
    let (status, changed) = send(&node.token(), Method::PUT, &one, renamed).await;
    assert_eq!(status, StatusCode::OK, "{changed}");
    assert_eq!(changed["name"], "Customers");
    assert_eq!(
        (&changed["made_by"], &changed["made_at"]),
        (&created["made_by"], &created["made_at"])
    );
    let (status, _) = send(&owner, Method::DELETE, &one, json!({})).await;
    assert_eq!(status, StatusCode::OK);
    let (status, _) = send(&owner, Method::DELETE, &one, json!({})).await;
    assert_eq!(status, StatusCode::NOT_FOUND);
    let audit = node.admin(Method::GET, "/api/v1/audit?limit=9", json!({}));
    let audit = audit.await.to_string();
    assert!(audit.contains("remove segment"), "{audit}");
}

#[tokio::test]
async fn invalid_records_are_rejected_with_a_reason() {
    let node = node_with_sites().await;
    node.admin(Method::POST, SEGMENTS, buyers()).await;
    let deep = "[".repeat(20_000);
    let nested = format!("{}1{}", "[".repeat(60), "]".repeat(60));
    let long = json!([["is", "visit:source", ["x".repeat(9_000)]]]);
    let bad = StatusCode::BAD_REQUEST;
    for (path, body, expected) in [
        (SEGMENTS, buyers().to_string(), StatusCode::CONFLICT),
        (SEGMENTS, r#"{"name": "x"}"#.into(), bad),
        (SEGMENTS, r#"{"name": "x", "filters": []}"#.into(), bad),
        (SEGMENTS, r#"{"name": "x", "filters": "y"}"#.into(), bad),
        (SEGMENTS, r#"{"name": "", "filters": [1]}"#.into(), bad),
        (
            SEGMENTS,
            r#"{"name": "x", "filters": [1], "by": 7}"#.into(),
            bad,
        ),
        (
            SEGMENTS,
            format!(r#"{{"name": "x", "filters": {deep}"#),
            bad,
        ),
        (
            SEGMENTS,
            format!(r#"{{"name": "x", "filters": {nested}}}"#),
            bad,
        ),
        (
            SEGMENTS,
            json!({"name": "x", "filters": long}).to_string(),
            bad,
        ),
        (
            SEGMENTS,
            json!({"name": "x".repeat(121), "filters": [1]}).to_string(),
            bad,
        ),
        (ANNOTATIONS, r#"{"at": "soon", "text": "Sale"}"#.into(), bad),
        (
            ANNOTATIONS,
            r#"{"at": "2026-12-21", "text": " "}"#.into(),
            bad,
        ),
        (
            ANNOTATIONS,
            r#"{"at": "2026-12-21", "text": "Sale", "link": "javascript:alert(1)"}"#.into(),
            bad,
        ),
    ] {
        let token = node.token();
        let (status, response) = node
            .send(Method::POST, path, Some(&token), body.clone())
            .await;
        assert_eq!(status, expected, "{body:.100}: {response}");
        assert!(response["error"].is_string(), "{response}");
    }
    let token = node.token();
    for (path, expected) in [("x", bad), ("99", StatusCode::NOT_FOUND)] {
        let path = format!("{SEGMENTS}/{path}");
        let (status, response) = node.send(Method::DELETE, &path, Some(&token), "").await;
        assert_eq!(status, expected, "{path}: {response}");
    }
}

#[tokio::test]
async fn segment_with_invalid_filters_is_rejected() {
    let node = node_with_sites().await;
    let token = node.token();
    let send = async |method: Method, path: &str, filter: Value| {
        let name = format!("{method} {path} {filter}");
        let body = json!({"name": name, "filters": [filter]}).to_string();
        node.send(method, path, Some(&token), body).await
    };
    let rejection = async |method: Method, path: &str, filter: Value| {
        let (status, response) = send(method, path, filter.clone()).await;
        assert_eq!(status, StatusCode::BAD_REQUEST, "{response}");
        format!("{filter} => {}", response["error"].as_str().unwrap())
    };
    let mut errors = Vec::new();
    for filter in [
        json!(["not", ["is", "visit:color", ["red"]]]),
        json!(["equals", "visit:source", ["a"]]),
        json!(["is", "event:goal", ["Buy"]]),
        json!(["is", "segment", [7]]),
    ] {
        errors.push(rejection(Method::POST, SEGMENTS, filter).await);
    }

    let (_, first) = send(Method::POST, SEGMENTS, buyers()["filters"][0].clone()).await;
    let named = |segment: &Value| json!(["is", "segment", [segment["id"]]]);
    let (status, second) = send(Method::POST, SEGMENTS, named(&first)).await;
    assert_eq!(status, StatusCode::CREATED, "{second}");
    let one = format!("{SEGMENTS}/{}", first["id"]);
    errors.push(rejection(Method::PUT, &one, named(&second)).await);
    assert_wording("invalid_segment_filters", errors.join("\n"));

    // A segment that was valid when saved is kept, so that it can be read and corrected.
    node.admin(Method::DELETE, &format!("{GOALS}/1"), json!({}))
        .await;
    let listed = node.admin(Method::GET, SEGMENTS, json!({})).await;
    assert_eq!(listed["segments"], json!([first, second]));
    let query = json!({
        "site_id": "one.test", "metrics": ["visitors"], "date_range": "day", "filters": [named(&second)],
    });
    let request = node.send(
        Method::POST,
        "/api/v2/query",
        Some(&token),
        query.to_string(),
    );
    let (status, response) = request.await;
    assert_eq!(status, StatusCode::BAD_REQUEST, "{response}");
    assert_wording(
        "segment_with_removed_goal",
        response["error"].as_str().unwrap(),
    );
}

#[tokio::test]
async fn http_and_grpc_share_the_same_records() {
    let node = node_with_sites().await;
    let text = "<img src=x onerror=alert(1)> =1+1";
    let annotation =
        json!({"at": "2026-12-21T10:00:00+01:00", "text": text, "link": "https://one.test/"});
    let created = node.admin(Method::POST, ANNOTATIONS, annotation).await;
    assert_eq!(
        (&created["text"], &created["at"]),
        (&json!(text), &json!("2026-12-21T09:00:00Z"))
    );
    let channel = Endpoint::from_shared(node.grpc.clone()).unwrap();
    let mut client = AdminClient::new(channel.connect().await.unwrap());
    let bearer = format!("Bearer {}", node.token().trim());
    let domain = || "one.test".to_owned();
    let request = v1::ListAnnotationsRequest { domain: domain() };
    let found = client
        .list_annotations(authorized_request(&bearer, request))
        .await
        .unwrap();
    let found = &found.into_inner().annotations[0];
    assert_eq!((&*found.text, &*found.link), (text, "https://one.test/"));
    let segment = v1::AddSegmentRequest {
        domain: domain(),
        name: "Buyers".into(),
        filters_json: buyers()["filters"].to_string(),
    };
    let added = client
        .add_segment(authorized_request(&bearer, segment.clone()))
        .await;
    let added = added.unwrap().into_inner();
    let listed = node.admin(Method::GET, SEGMENTS, json!({})).await;
    assert_eq!(listed["segments"][0]["id"], added.id);
    assert_eq!(listed["segments"][0]["filters"], buyers()["filters"]);
    let again = client
        .add_segment(authorized_request(&bearer, segment))
        .await
        .unwrap_err();
    assert_eq!(again.code(), tonic::Code::AlreadyExists, "{again}");
    let goals = node.admin(Method::GET, GOALS, json!({})).await;
    let goal = v1::RemoveGoalRequest {
        domain: domain(),
        id: goals["goals"][0]["id"].as_str().unwrap().parse().unwrap(),
    };
    client
        .remove_goal(authorized_request(&bearer, goal.clone()))
        .await
        .unwrap();
    let goals = node.admin(Method::GET, GOALS, json!({})).await;
    assert_eq!(goals, json!({"goals": []}));
    let again = client
        .remove_goal(authorized_request(&bearer, goal))
        .await
        .unwrap_err();
    assert_eq!(again.code(), tonic::Code::NotFound, "{again}");
}

#[tokio::test]
async fn http_and_grpc_reports_accept_segments_and_filters() {
    let node = node_with_sites().await;
    let view = |visitor: &str, referrer: &str| json!({"name": "pageview", "url": "https://one.test/", "referrer": referrer, "visitor": visitor, "user_agent": BROWSER});
    let google = "https://www.google.com/";
    let events = [view("a", google), view("b", google), view("c", "")];
    let events = json!({"site": "one.test", "events": events});
    node.admin(Method::POST, "/api/v1/events", events).await;
    let segment = json!({"name": "Searchers", "filters": [["is", "visit:source", ["Google"]]]});
    let segment = node.admin(Method::POST, SEGMENTS, segment).await;
    let visitors = |operator: &str| {
        let filters = json!([[operator, "segment", [segment["id"]]]]);
        json!({"site_id": "one.test", "metrics": ["visitors"], "date_range": "all", "filters": filters})
    };
    assert_eq!(node.metrics(visitors("is")).await, json!([2]));
    assert_eq!(node.metrics(visitors("is_not")).await, json!([1]));

    let mut client = ReportsClient::connect(node.grpc.clone()).await.unwrap();
    let bearer = format!("Bearer {}", node.token().trim());
    let mut rows = async |filter: Value| {
        let query = json!({
            "site_id": "one.test", "metrics": ["visitors"], "date_range": "all",
            "dimensions": ["visit:source", "event:page"], "filters": [filter],
        });
        let json = query.to_string();
        let report = client
            .query(authorized_request(&bearer, v1::QueryRequest { json }))
            .await;
        report.map(|report| {
            let report: Value = serde_json::from_str(&report.get_ref().json).unwrap();
            report["results"].clone()
        })
    };
    for (filter, source, visitors) in [
        (json!(["is", "segment", [segment["id"]]]), "Google", 2),
        (
            json!(["matches_not", "visit:source", ["^G"]]),
            "Direct / None",
            1,
        ),
    ] {
        let expected = json!([{"dimensions": [source, "/"], "metrics": [visitors]}]);
        assert_eq!(rows(filter).await.unwrap(), expected);
    }
    let rejection = rows(json!(["is", "visit:color", ["red"]]))
        .await
        .unwrap_err();
    assert_eq!(
        rejection.code(),
        tonic::Code::InvalidArgument,
        "{rejection}"
    );
    assert!(rejection.message().contains("visit:color"), "{rejection}");
}

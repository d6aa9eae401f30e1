//! Tests of managing a site's sources over HTTP.

mod cli;
mod promises;

use futures::future::join_all;
use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::{
    backup,
    numbers::FIREFOX,
    records::node_with_two_sites,
    support::{
        Host, TestNode, http_client,
        ring::{wait_for_ring, wait_until},
    },
};

const ONE: &str = "/api/v1/sites/one.test/sources";
const TWO: &str = "/api/v1/sites/two.test/sources";
const SECRET: &str = "first-secret-0123456789";
const OTHER_SECRET: &str = "second-secret-0123456789";

fn source(vendor: &str, id: &str, secret: Option<&str>) -> Value {
    json!({"vendor": vendor, "public_id": id, "secret": secret})
}

/// Sends a request with the admin token and returns the status and the body.
async fn send(node: &TestNode, method: Method, path: &str, body: &Value) -> (u16, Value) {
    let token = node.token();
    let (status, body) = node
        .send(method, path, Some(&token), body.to_string())
        .await;
    (status.as_u16(), body)
}

/// Adds a source and returns its path.
async fn add(node: &TestNode, path: &str, source: Value) -> String {
    let added = node.admin(Method::POST, path, source).await;
    format!("{path}/{}", added["id"])
}

/// Returns the public id of each source, and whether it has a secret.
async fn summary(node: &TestNode, path: &str) -> Value {
    let list = node.admin(Method::GET, path, Value::Null).await;
    let sources = list["sources"].as_array().unwrap().iter();
    sources
        .map(|source| json!([source["public_id"], source["has_secret"]]))
        .collect()
}

#[tokio::test]
async fn secrets_can_be_changed_and_are_audited_but_never_shown() {
    let node = node_with_two_sites(Host::InProcess).await;
    let padded = source("segment", " web\n", Some(&format!(" {SECRET}\r\n")));
    let (status, added) = send(&node, Method::POST, ONE, &padded).await;
    assert_eq!(status, 201, "{added}");
    assert_eq!(summary(&node, ONE).await, json!([["web", true]]));
    assert!(added["made_by"].is_string() && added["made_at"].is_string());
    let path = format!("{ONE}/{}", added["id"]);

    // Another site can use a secret exactly while the first source does not have it.
    let other = add(&node, TWO, source("segment", "other", None)).await;
    let is_free = async |secret: &str| {
        let (status, _) = send(&node, Method::PATCH, &other, &json!({"secret": secret})).await;
        node.admin(Method::PATCH, &other, json!({"secret": null}))
            .await;
        status == 200
    };
    assert!(!is_free(SECRET).await);
    for _ in 0..2 {
        node.admin(Method::PATCH, &path, json!({"secret": OTHER_SECRET}))
            .await;
    }
    assert!(is_free(SECRET).await && !is_free(OTHER_SECRET).await);
    assert_eq!(send(&node, Method::PATCH, &path, &json!({})).await.0, 400);
    let changed = node.admin(Method::PATCH, &path, json!({"secret": null}));
    assert_eq!(changed.await["has_secret"], false);
    assert!(is_free(OTHER_SECRET).await);
    node.admin(Method::PATCH, &path, json!({"secret": SECRET}))
        .await;
    node.admin(Method::DELETE, &path, Value::Null).await;
    assert!(is_free(SECRET).await);
    assert_eq!(send(&node, Method::DELETE, &path, &json!({})).await.0, 404);

    let audit = node.admin(Method::GET, "/api/v1/audit", Value::Null).await;
    let entries = audit["records"].as_array().unwrap().iter().rev();
    let actions: Vec<_> = entries
        .filter(|entry| entry["what"] == format!("change source {} \"segment web\"", added["id"]))
        .filter_map(|entry| entry["why"].as_str()?.split(" to ").nth(1))
        .collect();
    let (set, remove) = ("set its secret", "remove its secret");
    assert_eq!(actions, [set, set, set, remove, set]);
    let shown = format!("{audit}{added}");
    assert!(
        !shown.contains("-secret-") && !shown.contains("source secret"),
        "{shown}"
    );
}

#[tokio::test]
async fn invalid_and_taken_values_add_nothing() {
    let node = node_with_two_sites(Host::InProcess).await;
    add(&node, TWO, source("ga4", "G-TAKEN", Some(SECRET))).await;
    let public = "phc_public_0123456789";
    add(&node, TWO, source("posthog", public, Some(SECRET))).await;
    let (long, key) = ("x".repeat(257), node.token());
    #[rustfmt::skip]
    let cases = [
        (source("plausible", "a", None), 400),
        (json!({"vendor": "umami"}), 400),
        (json!({"vendor": "umami", "public_id": "a", "site": 2}), 400),
        (source("segment", " ", None), 400),
        (source("segment", &long, None), 400),
        (source("segment", "a\u{1b}b", None), 400),
        (source("segment", &key, None), 400),
        (source("ga4", "UA-1", None), 400),
        (source("ga4_property", "G-1", None), 400),
        (source("umami", "a", Some(SECRET)), 400),
        (source("segment", "a", Some("")), 400),
        (source("segment", "a", Some(&long)), 400),
        (source("segment", "a", Some(&key)), 400),
        (source("segment", SECRET, Some(SECRET)), 400),
        (source("ga4", "g-taken", None), 409),
        (source("posthog", "a", Some(SECRET)), 409),
        (source("posthog", "a", Some(public)), 409),
        (source("posthog", SECRET, None), 409),
    ];
    let mut errors = Vec::new();
    for (body, expected) in cases {
        let (status, response) = send(&node, Method::POST, ONE, &body).await;
        let error = response["error"].as_str().unwrap_or_default();
        assert_eq!(status, expected, "{body}: {response}");
        assert!(!error.contains("two.test"), "{body}: {error}");
        let body = body
            .to_string()
            .replace(key.trim(), "KEY")
            .replace(&long, "LONG");
        errors.push(format!("{body} => {error}"));
    }
    assert_wording("invalid_sources", errors.join("\n"));
    assert_eq!(summary(&node, ONE).await, json!([]));

    // A secret that is sent beside the id can serve several sites, but not two sources that it alone identifies.
    add(&node, ONE, source("ga4", "G-OWN", Some(SECRET))).await;
    add(&node, ONE, source("mixpanel", "first", Some(SECRET))).await;
    let second = source("mixpanel", "second", Some(SECRET));
    assert_eq!(send(&node, Method::POST, ONE, &second).await.0, 409);
    let app = "1:1234567890:android:321abc456def7890";
    add(&node, ONE, source("ga4", app, None)).await;
    let expected = json!([["G-OWN", true], ["first", true], [app, false]]);
    assert_eq!(summary(&node, ONE).await, expected);
}

#[tokio::test]
async fn concurrent_requests_cannot_exceed_the_limit() {
    let node = node_with_two_sites(Host::InProcess).await;
    let sources: Vec<_> = (0..60)
        .map(|number| source("matomo", &number.to_string(), None))
        .collect();
    let requests = sources.iter().map(|it| send(&node, Method::POST, ONE, it));
    let responses = join_all(requests).await;
    let count = |status| responses.iter().filter(|it| it.0 == status).count();
    assert_eq!((count(201), count(413)), (50, 10));
    assert_eq!(summary(&node, ONE).await.as_array().unwrap().len(), 50);
    add(&node, TWO, source("matomo", "60", None)).await;
}

#[tokio::test]
async fn only_those_who_can_add_keys_reach_a_source() {
    let node = node_with_two_sites(Host::InProcess).await;
    let path = add(&node, ONE, source("segment", "web", Some(SECRET))).await;
    let key = async |site: &str, scope: &str| {
        let key = json!({"site": site, "scope": scope});
        let key = node.admin(Method::POST, "/api/v1/keys", key).await;
        key["secret"].as_str().unwrap().to_owned()
    };
    let site = "/api/v1/sites/one.test";
    node.admin(Method::PATCH, site, json!({"public": true}))
        .await;
    let links = format!("{site}/links");
    let link = node.admin(Method::POST, &links, json!({"name": "a"})).await;
    let (_, link) = link["url"].as_str().unwrap().split_once("token=").unwrap();
    let (tenant, no_secret) = (key("two.test", "admin").await, json!({"secret": null}));
    for (caller, expected) in [
        (key("one.test", "read").await.as_str(), 403),
        (key("one.test", "write").await.as_str(), 403),
        (link, 403),
        ("public:one.test", 403),
        (&tenant, 404),
    ] {
        for (method, path, body) in [
            (Method::GET, ONE, Value::Null),
            (Method::POST, ONE, source("umami", "a", None)),
            (Method::PATCH, &path, no_secret.clone()),
            (Method::DELETE, &path, Value::Null),
        ] {
            let (status, _) = node
                .send(method.clone(), path, Some(caller), body.to_string())
                .await;
            assert_eq!(status, expected, "{method} {path}");
        }
    }
    let through_own_site = path.replace(ONE, TWO);
    for method in [Method::PATCH, Method::DELETE] {
        let (status, _) = node
            .send(
                method,
                &through_own_site,
                Some(&tenant),
                no_secret.to_string(),
            )
            .await;
        assert_eq!(status, StatusCode::NOT_FOUND);
    }
    assert_eq!(summary(&node, ONE).await, json!([["web", true]]));
    let owner = key("one.test", "admin").await;
    let (status, _) = node.send(Method::DELETE, &path, Some(&owner), "").await;
    assert_eq!(status, StatusCode::OK);
}

#[tokio::test]
async fn sources_survive_a_restart_and_a_restore_and_go_with_their_site() {
    let node = node_with_two_sites(Host::Process).await;
    let web = source("segment", "web", Some(SECRET));
    add(&node, ONE, web.clone()).await;
    let node = TestNode::start_in(node.kill(), &[]);
    assert_eq!(send(&node, Method::POST, TWO, &web).await.0, 409);
    assert_eq!(summary(&node, ONE).await, json!([["web", true]]));

    let backups = tempfile::tempdir().unwrap();
    let url = backup::url(backups.path());
    let output = node.cli(&["backup", "--to", &url]);
    assert!(output.status.success(), "{output:?}");
    let node = TestNode::start_in(backup::restore(&url, &[]).0, &[]);
    assert_eq!(summary(&node, ONE).await, json!([["web", true]]));

    node.admin(Method::DELETE, "/api/v1/sites/one.test", Value::Null)
        .await;
    add(&node, TWO, web).await;
}

#[tokio::test]
async fn a_ring_with_older_nodes_rejects_sources() {
    let older = [("RINGTAIL_FEATURE_LEVEL_MAX", "6")];
    let node = TestNode::in_process_with(&older);
    let has_level_6 = |ring: &Value| ring["feature_gate"] == 6;
    wait_for_ring(&node, &node.token(), "at level 6", has_level_6).await;
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": "one.test"}))
        .await;
    let (status, response) = send(&node, Method::POST, ONE, &source("umami", "a", None)).await;
    assert_eq!(status, 409, "{response}");
    assert!(response.to_string().contains("level 7"));
    assert_eq!(summary(&node, ONE).await, json!([]));
}

#[tokio::test]
async fn instructions_contain_the_address_and_the_escaped_id() {
    let node = node_with_two_sites(Host::InProcess).await;
    let code = async |vendor: &str, id: &str| {
        let added = node.admin(Method::POST, ONE, source(vendor, id, None));
        let added = added.await;
        assert_eq!(added["vendor"], vendor);
        added["instructions"][0]["code"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    for vendor in ringtail_proto::Vendor::ALL {
        let id = if vendor.name() == "ga4" {
            "G-1"
        } else {
            "987654321"
        };
        let code = code(vendor.name(), id).await;
        assert!(code.contains(id) && code.contains(&node.http), "{code}");
    }
    let (id, url) = ("'\"</script>\\{url}\u{202e}", &node.http);
    assert_eq!(
        code("posthog", id).await,
        format!(
            r#"posthog.init('\x27"\x3c/script>\x5c{{url}}\u{{202e}}', {{ api_host: '{url}' }});"#
        )
    );
    let script = code("umami", id).await;
    assert!(script.ends_with(r#"id="'&#34;&#60;/script>\{url}&#8238;"></script>"#));
}

#[tokio::test]
async fn sites_with_the_same_local_id_get_only_their_own_events() {
    let node = node_with_two_sites(Host::InProcess).await;
    let post = async |path: &str, body: Value| {
        let request = http_client().post(format!("{}{path}", node.http));
        let request = request.header("user-agent", FIREFOX).json(&body);
        request.send().await.unwrap().status().as_u16()
    };
    let matomo = async |query: &str| {
        post(
            "/matomo.php",
            json!({"requests": [format!("?idsite=1&_id=a&{query}")]}),
        )
        .await
    };
    add(&node, ONE, source("matomo", "1", None)).await;
    assert_eq!(matomo("e_a=early&url=https://two.test/").await, 401);
    let check = node.admin(Method::GET, "/api/v1/sites/two.test/check", Value::Null);
    assert_eq!(check.await["ignored"][0]["detail"], "matomo:1");

    let second = source("matomo", "1", Some(SECRET));
    let added = node.admin(Method::POST, TWO, second).await;
    assert_eq!(added["is_shared"], true);
    for path in [ONE, TWO] {
        assert_eq!(
            send(&node, Method::POST, path, &source("matomo", "1", None))
                .await
                .0,
            409
        );
    }
    for query in [
        "e_a=page&url=https://one.test/",
        "e_a=page&url=https://www.two.test/",
        "e_a=no_page",
        &format!("e_a=secret&token_auth={SECRET}"),
    ] {
        assert_eq!(matomo(query).await, 200, "{query}");
    }
    let beacon = json!({"d": "matomo:1", "n": "script", "u": "https://two.test/"});
    assert_eq!(post("/api/event", beacon).await, 202);

    let names = async |site: &str| {
        let query = json!({"site_id": site, "date_range": "all", "metrics": ["events"],
            "dimensions": ["event:name"], "order_by": [["event:name", "asc"]]});
        let report = node.admin(Method::POST, "/api/v2/query", query).await;
        let rows = report["results"].as_array().unwrap().iter();
        rows.map(|row| json!([row["dimensions"][0], row["metrics"][0]]))
            .collect::<Value>()
    };
    let expected = json!([["page", 1], ["script", 1], ["secret", 1]]);
    wait_until(async || names("two.test").await == expected).await;
    assert_eq!(
        names("one.test").await,
        json!([["no_page", 1], ["page", 1]])
    );
}

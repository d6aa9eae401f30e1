//! Tests of CLI queries with textual filters, and of the CLI commands for segments, annotations and links.

use std::process::Output;

use reqwest::{Method, StatusCode};
use ringtail_testkit::assert_wording;
use serde_json::{Value, json};

use crate::support::{
    TestNode,
    ring::{BROWSER, wait_for_latest_features},
};

const SITE: &str = "shop.test";
const USAGE_EXIT_CODE: Option<i32> = Some(2);
const REJECTED_EXIT_CODE: Option<i32> = Some(4);

/// Starts a node with three visits: one from Google with a purchase, one from Bing, and one from a campaign whose name
/// has a comma.
async fn node_with_visits() -> TestNode {
    let node = TestNode::in_process();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    wait_for_latest_features(&node).await;
    let event = |visitor: &str, name: &str, page: &str, referrer: &str| {
        json!({
            "name": name, "url": format!("https://shop.test{page}"), "referrer": referrer,
            "visitor": visitor, "user_agent": BROWSER,
        })
    };
    let google = "https://www.google.com/";
    let events = json!({"site": SITE, "events": [
        event("a", "pageview", "/blog/one", google),
        event("a", "Purchase", "/cart", google),
        event("b", "pageview", "/pricing", "https://www.bing.com/"),
        event("c", "pageview", "/?utm_campaign=May%2C%20part%202", ""),
    ]});
    node.admin(Method::POST, "/api/v1/events", events).await;
    node
}

fn run_query(node: &TestNode, arguments: &[&str]) -> Output {
    let query = [
        "query",
        "--site",
        SITE,
        "--range",
        "day",
        "--metrics",
        "visitors",
    ];
    node.cli(&[&query[..], arguments].concat())
}

/// Returns the stdout of a command that must have succeeded.
#[track_caller]
fn stdout_of(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn assert_failure(output: Output, code: Option<i32>, expected: &str) {
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), code, "{error}");
    assert!(error.contains(expected), "{error}");
    assert!(output.stdout.is_empty(), "{output:?}");
}

#[tokio::test]
async fn filters_can_be_written_as_text() {
    let node = node_with_visits().await;
    let check = |filters: &[&str], expected: u32| {
        let flags: Vec<&str> = filters
            .iter()
            .flat_map(|filter| ["--filter", *filter])
            .collect();
        let table = stdout_of(run_query(&node, &flags));
        assert_eq!(table, format!("visitors\n{expected}\n"), "{filters:?}");
    };
    check(&["visit:source is Google, Bing"], 2);
    check(&["visit:source is-not Google"], 2);
    check(
        &[
            "event:page contains /blog,/pricing",
            "visit:source is_not Bing",
        ],
        1,
    );
    check(&["event:page matches ^/(blog|cart)"], 1);
    check(
        &["has_done event:name is Purchase", "event:page is /blog/one"],
        1,
    );
    check(&["has-not-done event:name is Purchase"], 2);
    check(&[r#"visit:utm_campaign is "May, part 2""#], 1);
    check(
        &[r#"["not", ["is", "visit:source", ["google"], {"case_sensitive": false}]]"#],
        2,
    );

    let by_source = ["--by", "visit:source"];
    let print = |more: &[&str]| stdout_of(run_query(&node, &[&by_source[..], more].concat()));
    assert_eq!(
        print(&[
            "--csv",
            "--order-by",
            "visit:source desc",
            "--limit",
            "1",
            "--offset",
            "1"
        ]),
        "visit:source,visitors\r\nDirect / None,1\r\n"
    );
    let body = json!({
        "site_id": SITE, "date_range": "day", "metrics": ["visitors"],
        "dimensions": ["event:name"], "order_by": [["visitors", "asc"]],
    });
    let table = stdout_of(node.cli(&["query", "--csv", "--body", &body.to_string()]));
    assert_eq!(table, "event:name,visitors\r\nPurchase,1\r\npageview,3\r\n");

    let form = "'visit:source is Google,Bing'";
    assert_failure(
        run_query(&node, &["--filter", "visit:source equals Google"]),
        USAGE_EXIT_CODE,
        form,
    );
    assert_failure(
        run_query(&node, &["--filter", "visit:color is red"]),
        REJECTED_EXIT_CODE,
        "visit:color",
    );
    assert_failure(
        run_query(&node, &["--filter", "event:page matches ("]),
        REJECTED_EXIT_CODE,
        "pattern",
    );
    assert_failure(
        run_query(&node, &["--order-by", "pageviews"]),
        REJECTED_EXIT_CODE,
        "pageviews",
    );
    assert_failure(
        run_query(&node, &["--csv", "--json"]),
        USAGE_EXIT_CODE,
        "--json",
    );
    let soon = ["query", "--site", SITE, "--range", "soon", "--csv"];
    assert_failure(node.cli(&soon), REJECTED_EXIT_CODE, "soon");
}

#[tokio::test]
async fn segments_are_stored_and_queried_by_name() {
    let node = node_with_visits().await;
    let segment = |arguments: &[&str]| {
        let segment = ["segment", arguments[0], "--site", SITE];
        node.cli(&[&segment[..], &arguments[1..]].concat())
    };
    let searchers = [
        "add",
        "Searchers",
        "--filter",
        "visit:source is Google,Bing",
    ];
    assert_wording("segment_added", stdout_of(segment(&searchers)));
    let taken = segment(&searchers);
    assert_eq!(taken.status.code(), REJECTED_EXIT_CODE, "{taken:?}");
    assert_wording("taken_segment_name", String::from_utf8_lossy(&taken.stderr));
    assert_failure(segment(&["add", "All"]), REJECTED_EXIT_CODE, "filters");
    let list = stdout_of(segment(&["list"]));
    let filters = r#"[["is","visit:source",["Google","Bing"]]]"#;
    assert!(list.contains(filters), "{list}");
    for (flags, expected) in [
        (&["--segment", "Searchers"][..], "2"),
        (
            &["--segment", "1", "--filter", "event:name is Purchase"],
            "1",
        ),
        (&["--filter", "segment is-not Searchers"], "1"),
        // The JSON form that the list prints.
        (&["--filter", filters], "2"),
    ] {
        let table = stdout_of(run_query(&node, flags));
        assert_eq!(table, format!("visitors\n{expected}\n"), "{flags:?}");
    }
    assert_failure(
        run_query(&node, &["--segment", "Buyers"]),
        USAGE_EXIT_CODE,
        "\"Buyers\"",
    );
    assert_wording("segment_removed", stdout_of(segment(&["remove", "1"])));
    assert_failure(segment(&["remove", "1"]), REJECTED_EXIT_CODE, "404");
    assert_failure(
        segment(&["remove", "Searchers"]),
        USAGE_EXIT_CODE,
        "Searchers",
    );
}

#[tokio::test]
async fn goal_applies_retroactively_until_it_is_removed() {
    let node = node_with_visits().await;
    let goal = |arguments: &[&str]| {
        let goal = ["goal", arguments[0], "--site", SITE];
        node.cli(&[&goal[..], &arguments[1..]].concat())
    };
    let add = ["add", "Bought", "--event", "Purchase"];
    assert_wording("goal_added", stdout_of(goal(&add)));
    let buyers = ["--filter", "event:goal is Bought"];
    assert_eq!(stdout_of(run_query(&node, &buyers)), "visitors\n1\n");
    assert_wording("goal_removed", stdout_of(goal(&["remove", "1"])));
    assert_failure(run_query(&node, &buyers), REJECTED_EXIT_CODE, "\"Bought\"");
    assert_failure(goal(&["remove", "1"]), REJECTED_EXIT_CODE, "404");
}

#[tokio::test]
async fn annotations_and_links_can_be_added_listed_and_removed() {
    let node = node_with_visits().await;
    let run = |arguments: &[&str]| {
        let site = ["--site", SITE];
        node.cli(&[arguments, &site[..]].concat())
    };
    let sale = ["annotation", "add", "Winter sale", "--at", "2026-12-21"];
    assert_wording("annotation_added", stdout_of(run(&sale)));
    assert_failure(
        run(&["annotation", "add", "Sale", "--at", "soon"]),
        REJECTED_EXIT_CODE,
        "date",
    );
    let linked = ["--at", "2026-12-21", "--link", "javascript:alert(1)"];
    assert_failure(
        run(&[&["annotation", "add", "Sale"], &linked[..]].concat()),
        REJECTED_EXIT_CODE,
        "https://",
    );
    let list = stdout_of(run(&["annotation", "list"]));
    assert!(list.contains("2026-12-21  Winter sale"), "{list}");
    assert_wording(
        "annotation_removed",
        stdout_of(run(&["annotation", "remove", "1"])),
    );

    let url = stdout_of(run(&["link", "add", "Investors", "--expires-days", "30"]));
    let (page, secret) = url.trim().split_once("#token=").unwrap();
    assert_eq!(page, format!("{}/{SITE}", node.http));
    let session = async || {
        let request = node.send(Method::GET, "/api/v1/sites", Some(secret), "");
        request.await.0
    };
    assert_eq!(session().await, StatusCode::OK);
    assert_failure(
        run(&["link", "add", "x", "--expires-days", "0"]),
        REJECTED_EXIT_CODE,
        "0",
    );
    let list: Value = serde_json::from_str(&stdout_of(run(&["link", "list", "--json"]))).unwrap();
    assert_eq!(list["links"][0]["name"], "Investors");
    let id = list["links"][0]["id"].to_string();
    stdout_of(run(&["link", "remove", &id]));
    assert_eq!(session().await, StatusCode::UNAUTHORIZED);

    let key = json!({"site": SITE, "scope": "read"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let list = ["link", "list", "--site", SITE];
    let shown = node.cli_as(key["secret"].as_str().unwrap(), &list);
    assert_failure(shown, REJECTED_EXIT_CODE, "admin");
}

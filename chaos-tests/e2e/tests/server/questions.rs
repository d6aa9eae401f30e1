//! What can be asked and kept on the command line: filters in words, segments, annotations and links.

use std::process::Output;

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};

use crate::support::{
    TestNode,
    ring::{BROWSER, until_all_is_used},
};

const SITE: &str = "shop.test";
const USAGE: Option<i32> = Some(2);
const REFUSED: Option<i32> = Some(4);

/// Three visits: one from Google that buys, one from Bing, one from a campaign whose name has a comma.
async fn shop() -> TestNode {
    let node = TestNode::start();
    node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}))
        .await;
    until_all_is_used(&node).await;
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

fn ask(node: &TestNode, arguments: &[&str]) -> Output {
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

/// What a command printed.
#[track_caller]
fn said(output: Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn refused(output: Output, code: Option<i32>, expect: &str) {
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), code, "{error}");
    assert!(error.contains(expect), "{error}");
    assert!(output.stdout.is_empty(), "{output:?}");
}

#[tokio::test]
async fn filters_are_typed_in_words() {
    let node = shop().await;
    let check = |filters: &[&str], expect: u32| {
        let flags: Vec<&str> = filters
            .iter()
            .flat_map(|filter| ["--filter", *filter])
            .collect();
        let table = said(ask(&node, &flags));
        assert_eq!(table, format!("visitors\n{expect}\n"), "{filters:?}");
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
    let print = |more: &[&str]| said(ask(&node, &[&by_source[..], more].concat()));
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
    let table = said(node.cli(&["query", "--csv", "--body", &body.to_string()]));
    assert_eq!(table, "event:name,visitors\r\nPurchase,1\r\npageview,3\r\n");

    let form = "'visit:source is Google,Bing'";
    refused(
        ask(&node, &["--filter", "visit:source equals Google"]),
        USAGE,
        form,
    );
    refused(
        ask(&node, &["--filter", "visit:color is red"]),
        REFUSED,
        "visit:color",
    );
    refused(
        ask(&node, &["--filter", "event:page matches ("]),
        REFUSED,
        "pattern",
    );
    refused(
        ask(&node, &["--order-by", "pageviews"]),
        REFUSED,
        "pageviews",
    );
    refused(ask(&node, &["--csv", "--json"]), USAGE, "--json");
    let soon = ["query", "--site", SITE, "--range", "soon", "--csv"];
    refused(node.cli(&soon), REFUSED, "soon");
}

#[tokio::test]
async fn segments_are_kept_and_asked_for_by_name() {
    let node = shop().await;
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
    assert_eq!(said(segment(&searchers)), "added segment 1\n");
    refused(segment(&searchers), REFUSED, "has this name already");
    refused(segment(&["add", "All"]), REFUSED, "filters");
    let list = said(segment(&["list"]));
    let filters = r#"[["is","visit:source",["Google","Bing"]]]"#;
    assert!(list.contains(filters), "{list}");
    for (flags, expect) in [
        (&["--segment", "Searchers"][..], "2"),
        (
            &["--segment", "1", "--filter", "event:name is Purchase"],
            "1",
        ),
        (&["--filter", "segment is-not Searchers"], "1"),
        // As the list shows it.
        (&["--filter", filters], "2"),
    ] {
        let table = said(ask(&node, flags));
        assert_eq!(table, format!("visitors\n{expect}\n"), "{flags:?}");
    }
    refused(
        ask(&node, &["--segment", "Buyers"]),
        USAGE,
        "no segment \"Buyers\"",
    );
    assert_eq!(said(segment(&["remove", "1"])), "removed segment 1\n");
    refused(segment(&["remove", "1"]), REFUSED, "404");
    refused(segment(&["remove", "Searchers"]), USAGE, "Searchers");
}

#[tokio::test]
async fn a_goal_counts_over_the_past_until_it_is_removed() {
    let node = shop().await;
    let goal = |arguments: &[&str]| {
        let goal = ["goal", arguments[0], "--site", SITE];
        node.cli(&[&goal[..], &arguments[1..]].concat())
    };
    let add = ["add", "Bought", "--event", "Purchase"];
    assert_eq!(said(goal(&add)), "added goal Bought (1)\n");
    let buyers = ["--filter", "event:goal is Bought"];
    assert_eq!(said(ask(&node, &buyers)), "visitors\n1\n");
    assert_eq!(said(goal(&["remove", "1"])), "removed goal 1\n");
    refused(ask(&node, &buyers), REFUSED, "there is no goal \"Bought\"");
    refused(goal(&["remove", "1"]), REFUSED, "404");
}

#[tokio::test]
async fn annotations_and_links_are_kept_like_segments() {
    let node = shop().await;
    let run = |arguments: &[&str]| {
        let site = ["--site", SITE];
        node.cli(&[arguments, &site[..]].concat())
    };
    let sale = ["annotation", "add", "Winter sale", "--at", "2026-12-21"];
    assert_eq!(said(run(&sale)), "added annotation 1\n");
    refused(
        run(&["annotation", "add", "Sale", "--at", "soon"]),
        REFUSED,
        "date",
    );
    let linked = ["--at", "2026-12-21", "--link", "javascript:alert(1)"];
    refused(
        run(&[&["annotation", "add", "Sale"], &linked[..]].concat()),
        REFUSED,
        "https://",
    );
    let list = said(run(&["annotation", "list"]));
    assert!(list.contains("2026-12-21  Winter sale"), "{list}");
    assert_eq!(
        said(run(&["annotation", "remove", "1"])),
        "removed annotation 1\n"
    );

    let url = said(run(&["link", "add", "Investors", "--expires-days", "30"]));
    let (page, secret) = url.trim().split_once("#token=").unwrap();
    assert_eq!(page, format!("{}/{SITE}", node.http));
    let session = async || {
        let asked = node.send(Method::GET, "/api/v1/sites", Some(secret), "");
        asked.await.0
    };
    assert_eq!(session().await, StatusCode::OK);
    refused(
        run(&["link", "add", "x", "--expires-days", "0"]),
        REFUSED,
        "0",
    );
    let list: Value = serde_json::from_str(&said(run(&["link", "list", "--json"]))).unwrap();
    assert_eq!(list["links"][0]["name"], "Investors");
    let id = list["links"][0]["id"].to_string();
    said(run(&["link", "remove", &id]));
    assert_eq!(session().await, StatusCode::UNAUTHORIZED);

    let key = json!({"site": SITE, "scope": "read"});
    let key = node.admin(Method::POST, "/api/v1/keys", key).await;
    let list = ["link", "list", "--site", SITE];
    let shown = node.cli_as(key["secret"].as_str().unwrap(), &list);
    refused(shown, REFUSED, "admin");
}

//! Tests of reprocessing history under new rules on real nodes.

use std::{collections::BTreeMap, fs, process::Output, time::Instant};

use anyhow::{bail, ensure};
use reqwest::{Method, StatusCode};
use ringtail_proto::{GroupId, SiteId};
use ringtail_ring::SlotTable;
use serde_json::{Value, json};

use crate::support::{
    Host, PARTITIONS, TestNode, WITHOUT_ARCHIVE, http_client,
    ring::{
        BROWSER, SITE, beacon, count, is_converged, send, wait_for_count, wait_for_latest_features,
        wait_for_ring,
    },
    wait_for,
};

const LOCAL_ARCHIVE: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];
/// A user agent that is classified as a bot because it also names Googlebot.
const KIOSK: &str = "Mozilla/5.0 (compatible; Googlebot/2.1; KioskBrowser/2.1)";
const KIOSKS_ARE_PEOPLE: &str = "[bots]\nare_not = \"KioskBrowser\"\n";

fn start(host: Host) -> TestNode {
    TestNode::start_on(host, LOCAL_ARCHIVE)
}

/// Starts a single node and waits until it uses the newest features.
async fn start_single_node(host: Host) -> TestNode {
    let node = start(host);
    wait_for_latest_features(&node).await;
    node
}

async fn add_site(node: &TestNode, domain: &str) {
    let site = json!({"domain": domain});
    node.admin(Method::POST, "/api/v1/sites", site).await;
}

fn reprocess_path(domain: &str) -> String {
    format!("/api/v1/sites/{domain}/reprocess")
}

async fn state(node: &TestNode, token: &str, domain: &str) -> Value {
    let (status, state) = node
        .send(Method::GET, &reprocess_path(domain), Some(token), "")
        .await;
    assert_eq!(status, StatusCode::OK, "{state}");
    state
}

/// Returns the number of events in the archive, as seen by this node.
async fn archived_events(node: &TestNode, token: &str) -> u64 {
    let path = "/api/v1/archive";
    let (status, archive) = node.send(Method::GET, path, Some(token), "").await;
    assert_eq!(status, StatusCode::OK, "{archive}");
    let groups = archive["groups"].as_array().unwrap().iter();
    let objects = groups.flat_map(|group| group["objects"].as_array().unwrap());
    let of_events = objects.filter(|object| object["table"] == json!("events"));
    of_events
        .map(|object| object["rows"].as_u64().unwrap())
        .sum()
}

/// Triggers archiving until the archive holds `expected` events, including stored drops.
async fn wait_until_archived(node: &TestNode, token: &str, expected: u64) {
    wait_for(async || {
        post(node, token, "/api/v1/archive/seal").await;
        let found = archived_events(node, token).await;
        if found == expected {
            return Ok(());
        }
        assert!(found < expected, "{found}");
        bail!("{found}")
    })
    .await;
}

/// Starts the next generation of a site, pauses it and returns its number. If the build finishes before the pause, it
/// is cancelled and retried.
async fn start_paused_build(node: &TestNode, token: &str, domain: &str) -> u64 {
    let path = reprocess_path(domain);
    loop {
        post(node, token, &path).await;
        let paused = post(node, token, &format!("{path}/pause")).await;
        if paused["next"]["is_complete"] == json!(false) {
            return paused["next"]["generation"].as_u64().unwrap();
        }
        post(node, token, &format!("{path}/cancel")).await;
    }
}

/// Waits until all replicas hold the next generation.
async fn wait_until_built(node: &TestNode, token: &str, domain: &str) -> Value {
    wait_for(async || {
        let state = state(node, token, domain).await;
        ensure!(state["next"]["is_complete"] == json!(true), "{state:#}");
        Ok(state)
    })
    .await
}

fn combined_output(output: &Output) -> String {
    let (out, error) = (&output.stdout, &output.stderr);
    String::from_utf8_lossy(&[out.as_slice(), error.as_slice()].concat()).into_owned()
}

/// Runs a CLI command that must succeed, and returns its output.
fn cli(node: &TestNode, arguments: &[&str]) -> String {
    let output = node.cli(arguments);
    assert!(
        output.status.success(),
        "{arguments:?}: {}",
        combined_output(&output)
    );
    combined_output(&output)
}

/// Runs a CLI command that must fail with the given reason.
fn assert_command_fails(node: &TestNode, arguments: &[&str], reason: &str) {
    let output = node.cli(arguments);
    let printed = combined_output(&output);
    assert!(!output.status.success(), "{arguments:?}: {printed}");
    assert!(printed.contains(reason), "{arguments:?}: {printed}");
}

#[tokio::test]
async fn wrong_bot_rule_is_fixed_compared_switched_and_undone() {
    let node = start_single_node(Host::Process).await;
    let token = node.token();
    add_site(&node, SITE).await;
    for page in 0..3 {
        beacon(&node, BROWSER, page).await;
    }
    for page in 0..4 {
        beacon(&node, KIOSK, page).await;
    }
    wait_for_count(&node, &token, 3).await;
    wait_until_archived(&node, &token, 7).await;
    // These events are only in the log when the build starts.
    beacon(&node, KIOSK, 4).await;
    beacon(&node, BROWSER, 5).await;
    wait_for_count(&node, &token, 4).await;

    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("kiosks.toml");
    fs::write(&rules, KIOSKS_ARE_PEOPLE).unwrap();
    let rules = rules.to_str().unwrap();
    let built = cli(&node, &["reprocess", "--site", SITE, "--rules", rules]);
    assert!(built.contains("kiosks.toml"), "{built}");
    assert_eq!(
        count(&node, &token).await,
        Some(4),
        "the old generation must still serve"
    );

    let diff = cli(&node, &["reprocess", "diff", "--site", SITE, "--json"]);
    let diff: Value = serde_json::from_str(&diff).unwrap();
    let metrics = diff["metrics"].as_array().unwrap();
    let value_of = |name: &str| {
        let position = metrics.iter().position(|metric| metric == name).unwrap();
        let row = &diff["rows"][0];
        (
            row["before"][position].clone(),
            row["after"][position].clone(),
        )
    };
    assert_eq!(value_of("pageviews"), (json!(4), json!(9)), "{diff:#}");
    assert_eq!(value_of("visitors"), (json!(1), json!(2)), "{diff:#}");
    assert_eq!(metrics.len(), 9, "{metrics:?}");
    let by = ["reprocess", "diff", "--site", SITE, "--by", "event:page"];
    let by_page = cli(&node, &by);
    assert!(by_page.contains("/4"), "{by_page}");

    cli(&node, &["reprocess", "switch", "--site", SITE]);
    assert_eq!(count(&node, &token).await, Some(9));
    // Both generations are active: the new one under its rules, the former one under the old rules.
    beacon(&node, KIOSK, 6).await;
    wait_for_count(&node, &token, 10).await;
    cli(&node, &["reprocess", "undo", "--site", SITE]);
    assert_eq!(count(&node, &token).await, Some(4));
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    assert_eq!(count(&node, &token).await, Some(10));
    cli(&node, &["reprocess", "accept", "--site", SITE]);
    let undo = ["reprocess", "undo", "--site", SITE];
    assert_command_fails(&node, &undo, "no former generation");

    let node = TestNode::start_with(node.kill(), &[], LOCAL_ARCHIVE);
    wait_for_count(&node, &token, 10).await;
    beacon(&node, KIOSK, 7).await;
    wait_for_count(&node, &token, 11).await;
    // An event that the site's own rules count is not reported to the sender as dropped.
    let event = json!({"domain": SITE, "name": "pageview", "url": format!("https://{SITE}/8")});
    let sent = http_client()
        .post(format!("{}/api/event", node.http))
        .header("user-agent", KIOSK)
        .body(event.to_string());
    let response = sent.send().await.unwrap();
    assert_eq!(response.headers().get("x-plausible-dropped"), None);
    wait_for_count(&node, &token, 12).await;
    let status = cli(&node, &["reprocess", "status", "--site", SITE]);
    assert!(
        status.contains("serving") && !status.contains("former"),
        "{status}"
    );
}

/// Page views in the sample log whose user agent names Googlebot, counted by the rules of `ops/sample/recompute.py`.
const GOOGLEBOT_PAGE_VIEWS: i64 = 479;

#[tokio::test]
async fn imported_bot_events_are_all_kept_and_discarded_live_drops_are_reported() {
    let node = start_single_node(Host::InProcess).await;
    let token = node.token();
    add_site(&node, SITE).await;
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../../");
    let log = format!("{root}ops/sample/access.log.gz");
    cli(&node, &["import", "access-log", "--site", SITE, &log]);
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("google.toml");
    fs::write(&rules, "[bots]\nare_not = \"Googlebot\"\n").unwrap();
    let rules = rules.to_str().unwrap();
    cli(&node, &["reprocess", "--site", SITE, "--rules", rules]);
    let diff = ["reprocess", "diff", "--site", SITE];
    let json = cli(&node, &[&diff[..], &["--json"]].concat());
    let json: Value = serde_json::from_str(&json).unwrap();
    let mut metrics = json["metrics"].as_array().unwrap().iter();
    let pageviews = metrics.position(|metric| metric == "pageviews").unwrap();
    let value_of = |side: &str| json["rows"][0][side][pageviews].as_i64().unwrap();
    assert_eq!(
        value_of("after") - value_of("before"),
        GOOGLEBOT_PAGE_VIEWS,
        "{json:#}"
    );
    assert_eq!(json["drops_not_kept"], json!(0));

    let robot =
        json!({"name": "pageview", "url": format!("https://{SITE}/"), "user_agent": "bingbot/2.0"});
    let events = json!({"site": SITE, "events": vec![robot; 1_000]}).to_string();
    let (path, started) = ("/api/v1/events", Instant::now());
    let (status, response) = node.send(Method::POST, path, Some(&token), events).await;
    assert!(status.is_success(), "{response}");
    // A site stores a burst of 600 dropped events, and one more every 100 ms.
    let refilled = started.elapsed().as_millis().div_ceil(100) as u64;
    let status = node.admin(Method::GET, "/api/v1/status", json!({})).await;
    let count = status["collecting"]["drops_not_kept"].as_u64().unwrap();
    assert!(
        count <= 400 && count + refilled >= 400,
        "{count} drops were not kept"
    );
    let not_kept = &format!("{count} dropped events arrived too fast to be stored");
    let printed = cli(&node, &diff);
    assert!(printed.contains(not_kept), "{printed}");
    let printed = cli(&node, &["status"]);
    assert!(printed.contains(not_kept), "{printed}");
}

#[tokio::test]
async fn invalid_reprocessing_is_rejected_with_a_reason() {
    let node = TestNode::in_process_with(WITHOUT_ARCHIVE);
    add_site(&node, SITE).await;
    let start = ["reprocess", "--site", SITE];
    assert_command_fails(&node, &start, "has no archive");
    assert_command_fails(&node, &["reprocess", "--site", "no.test"], "no site");
    assert_command_fails(&node, &["reprocess"], "--site");

    let node = start_single_node(Host::InProcess).await;
    add_site(&node, SITE).await;
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("rules.toml");
    let rules = rules.to_str().unwrap();
    let with_rules = ["reprocess", "--site", SITE, "--rules", rules];
    for (text, reason) in [
        ("[bots]\nare = 7\n", "line 2"),
        ("[robots]\n", "robots"),
        ("[bots]\nare = '/(/'\n", "bots.are"),
        ("[settings]\ntimezone = \"Mars/Olympus\"\n", "Mars/Olympus"),
        ("[settings]\nvisit_timeout_minutes = 900\n", "1 to 240"),
    ] {
        fs::write(rules, text).unwrap();
        assert_command_fails(&node, &with_rules, reason);
    }
    fs::write(rules, KIOSKS_ARE_PEOPLE).unwrap();
    let from = ["--from", "yesterday"];
    let yesterday = [with_rules.as_slice(), from.as_slice()].concat();
    assert_command_fails(&node, &yesterday, "neither a date");
    assert_command_fails(&node, &["reprocess", "undo", "--site", SITE], "no former");
    for step in ["switch", "cancel", "pause", "resume"] {
        let command = ["reprocess", step, "--site", SITE];
        assert_command_fails(&node, &command, "not being reprocessed");
    }
    assert_command_fails(
        &node,
        &["reprocess", "diff", "--site", SITE],
        "only one generation",
    );
}

#[tokio::test]
async fn build_can_be_paused_resumed_and_cancelled() {
    let node = start_single_node(Host::InProcess).await;
    let token = node.token();
    // Builders process the groups in turn, so once the first site is built, the other site's group has been visited
    // too.
    add_site(&node, "first.test").await;
    add_site(&node, SITE).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }
    wait_until_archived(&node, &token, 10).await;
    let generation = start_paused_build(&node, &token, SITE).await;
    let again = ["reprocess", "--site", SITE, "--detach"];
    assert_command_fails(&node, &again, "already");
    cli(&node, &["reprocess", "--site", "first.test"]);
    cli(&node, &["reprocess", "pause", "--site", SITE]);
    let next = state(&node, &token, SITE).await["next"].take();
    assert_eq!(next["is_paused"], json!(true));
    assert_eq!(
        (&next["events"], &next["is_complete"]),
        (&json!(0), &json!(false))
    );
    let ring = wait_for_ring(&node, &token, "told", |_| true).await;
    let reported = ring["reprocessing"].as_array().unwrap().iter();
    let reported: Vec<_> = reported
        .map(|one| (&one["site"], &one["why"], &one["is_paused"]))
        .collect();
    let (first, second, rules) = (json!("first.test"), json!(SITE), json!("rules"));
    let (no, yes) = (json!(false), json!(true));
    assert_eq!(reported, [(&first, &rules, &no), (&second, &rules, &yes)]);
    let switch = ["reprocess", "switch", "--site", SITE];
    let missing_generation = format!("has not built generation {generation} of site 2 yet");
    assert_command_fails(&node, &switch, &missing_generation);
    cli(&node, &["reprocess", "resume", "--site", SITE]);
    let state_now = wait_until_built(&node, &token, SITE).await;
    assert_eq!(state_now["next"]["progress"], json!(1.0));
    cli(&node, &["reprocess", "cancel", "--site", SITE]);
    assert_command_fails(&node, &switch, "not being reprocessed");
    // Generation numbers are never reused.
    cli(&node, &["reprocess", "--site", SITE]);
    let state_now = state(&node, &token, SITE).await;
    assert_eq!(state_now["next"]["generation"], json!(generation + 1));
    assert_eq!(count(&node, &token).await, Some(10));
}

#[tokio::test]
async fn rules_can_apply_from_a_date_on() {
    let node = start_single_node(Host::InProcess).await;
    let token = node.token();
    add_site(&node, SITE).await;
    beacon(&node, BROWSER, 1).await;
    beacon(&node, KIOSK, 2).await;
    wait_for_count(&node, &token, 1).await;
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("kiosks.toml");
    fs::write(&rules, KIOSKS_ARE_PEOPLE).unwrap();
    let rules = rules.to_str().unwrap();
    for (from, expected) in [
        ("2999-01-01", "no differences"),
        ("2000-01-01T00:00:00Z", "pageviews"),
    ] {
        let start = [
            "reprocess",
            "--site",
            SITE,
            "--rules",
            rules,
            "--from",
            from,
        ];
        cli(&node, &start);
        let diff = cli(&node, &["reprocess", "diff", "--site", SITE]);
        assert!(diff.contains(expected), "from {from}: {diff}");
        cli(&node, &["reprocess", "cancel", "--site", SITE]);
    }
}

/// One rule of each kind, except for bot rules.
const RULES: &str = r#"
[[channels]]
channel = "Newsletter"
source = "*.mailer.example"
[[pages]]
replace = '^/a.*'
with = "/all-of-a"
[settings]
visit_timeout_minutes = 45
timezone = "Europe/Berlin"
goals = [{ name = "Thanks", page = "/thanks" }]
"#;

/// One report per rule that only this rule changes: dimension, metric, and the result before and after.
const CHANGED: [(&str, &str, &str, &str); 5] = [
    (
        "event:page",
        "pageviews",
        "/a 2, /b 1, /thanks 1",
        "/all-of-a 2, /b 1, /thanks 1",
    ),
    (
        "visit:channel",
        "visitors",
        "Direct 2, Referral 1",
        "Direct 2, Newsletter 1",
    ),
    // The page view after 40 minutes starts a new visit under the old timeout, but not under the new one.
    ("time:month", "visits", "2025-05-01 4", "2025-05-01 3"),
    ("event:goal", "visitors", "", "Thanks 1"),
    (
        "time:day",
        "pageviews",
        "2025-05-03 4",
        "2025-05-03 3, 2025-05-04 1",
    ),
];

/// Formats all values of a dimension with their metric, sorted by value.
async fn report(node: &TestNode, dimension: &str, metric: &str) -> String {
    let query = json!({
        "site_id": SITE,
        "metrics": [metric],
        "date_range": "all",
        "dimensions": [dimension],
    });
    let report = node.admin(Method::POST, "/api/v2/query", query).await;
    let rows = report["results"].as_array().unwrap().iter();
    let rows = rows.map(|row| {
        let value = row["dimensions"][0].as_str().unwrap();
        (value, row["metrics"][0].as_u64().unwrap())
    });
    let rows = rows.collect::<BTreeMap<_, _>>().into_iter();
    let rows = rows.map(|(value, number)| format!("{value} {number}"));
    rows.collect::<Vec<_>>().join(", ")
}

#[tokio::test]
async fn imported_history_is_archived_and_each_rule_changes_its_report() {
    let node = start_single_node(Host::InProcess).await;
    let token = node.token();
    add_site(&node, SITE).await;
    let log = node.path("access.log");
    let newsletter_url = "https://spring.mailer.example/";
    let lines = [
        (1, "10:00", "/a?q=1", newsletter_url),
        (2, "10:00", "/a?q=2", "-"),
        (2, "10:40", "/b", "-"),
        // Half past midnight in Berlin.
        (3, "22:30", "/thanks", "-"),
    ];
    let lines = lines.map(|(visitor, time, page, referrer)| {
        format!(
            "192.0.2.{visitor} - - [03/May/2025:{time}:00 +0000] \"GET {page} HTTP/1.1\" 200 9 \"{referrer}\" \"{BROWSER}\"\n"
        )
    });
    fs::write(&log, lines.concat()).unwrap();
    let import = [
        "import",
        "access-log",
        "--site",
        SITE,
        log.to_str().unwrap(),
    ];
    cli(&node, &import);
    wait_for_count(&node, &token, 4).await;
    wait_until_archived(&node, &token, 4).await;
    for (dimension, metric, before, _) in CHANGED {
        assert_eq!(report(&node, dimension, metric).await, before);
    }
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("rules.toml");
    fs::write(&rules, RULES).unwrap();
    let start = [
        "reprocess",
        "--site",
        SITE,
        "--rules",
        rules.to_str().unwrap(),
    ];
    cli(&node, &start);
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    for (dimension, metric, _, after) in CHANGED {
        assert_eq!(report(&node, dimension, metric).await, after);
    }
    // The import resumes where it stopped, because its position is part of every generation.
    cli(&node, &import);
    assert_eq!(count(&node, &token).await, Some(4));
}

#[tokio::test]
async fn reprocessing_continues_while_one_of_three_replicas_is_down() {
    let first = start(Host::Process);
    let token = first.token();
    add_site(&first, SITE).await;
    let second = first.start_joining_with(LOCAL_ARCHIVE);
    let third = first.start_joining_with(LOCAL_ARCHIVE);
    for node in [&first, &second, &third] {
        wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
    send(&first, &token, 1).await;
    let data = third.kill();
    post(&second, &token, &reprocess_path(SITE)).await;
    wait_until_built(&second, &token, SITE).await;
    for step in ["switch", "accept"] {
        post(&first, &token, &format!("{}/{step}", reprocess_path(SITE))).await;
    }
    let third = TestNode::start_with(data, &[], LOCAL_ARCHIVE);
    // A client that has seen the new generation never sees the old one again, on any node.
    let mut query = json!({"site_id": SITE, "metrics": ["pageviews"], "date_range": "all"});
    for node in [&first, &second, &third, &first] {
        let report = wait_for(async || {
            let path = "/api/v2/query";
            let (status, report) = node
                .send(Method::POST, path, Some(&token), query.to_string())
                .await;
            ensure!(status.is_success(), "{status} {report}");
            Ok(report)
        })
        .await;
        assert_eq!(report["meta"]["generation"], json!(1), "{report:#}");
        assert_eq!(report["results"][0]["metrics"][0], json!(1));
        query["session"] = report["meta"]["session"].clone();
    }
    wait_for(async || {
        ensure!(
            hashes(&third, &token).await == hashes(&first, &token).await,
            "the replica did not catch up"
        );
        Ok(())
    })
    .await;
}

/// Sends a POST request and retries on 503, because a busy node may report its state late.
async fn post(node: &TestNode, token: &str, path: &str) -> Value {
    wait_for(async || {
        let (status, response) = node.send(Method::POST, path, Some(token), "{}").await;
        if status.is_success() {
            return Ok(response);
        }
        let is_possible = status == StatusCode::SERVICE_UNAVAILABLE;
        assert!(is_possible, "{path}: {status} {response}");
        bail!("{path}: {status} {response}")
    })
    .await
}

/// Returns the state hashes of all site generations on a node.
async fn hashes(node: &TestNode, token: &str) -> Vec<(String, String)> {
    let (status, response) = node
        .send(Method::GET, "/api/v1/ring/hashes", Some(token), "")
        .await;
    assert_eq!(status, StatusCode::OK, "{response}");
    let groups = response["groups"].as_array().unwrap().iter();
    groups
        .flat_map(|group| group["sites"].as_object().unwrap())
        .map(|(site, hash)| (site.clone(), hash.as_str().unwrap().to_owned()))
        .collect()
}

/// Sends one event to each of the sites, one request per site.
async fn send_to_sites(node: &TestNode, token: &str, sites: usize, number: u64) {
    for site in 0..sites {
        let id = uuid::Uuid::from_u128((u128::from(number) << 64) + site as u128 + 1);
        let visitor = format!("visitor {}", number % 3);
        let event = json!({
            "site": format!("site-{site}.test"),
            "events": [{
                "id": id,
                "name": "pageview",
                "url": format!("https://site-{site}.test/{number}"),
                "user_agent": BROWSER,
                "visitor": visitor,
            }],
        });
        wait_for(async || {
            let path = "/api/v1/events";
            let (status, response) = node
                .send(Method::POST, path, Some(token), event.to_string())
                .await;
            ensure!(status.is_success(), "{site}: {status} {response}");
            Ok(())
        })
        .await;
    }
}

/// Returns the leader of a group in a ring status, if one is known.
fn leader(ring: &Value, group: GroupId) -> Option<u64> {
    let mut groups = ring["groups"].as_array().unwrap().iter();
    let found = groups.find(|found| found["group"] == json!(group.0));
    found.unwrap()["leader"].as_u64()
}

/// Returns the number of replicas that have built the site's next generation.
async fn complete_replicas(node: &TestNode, token: &str, domain: &str) -> usize {
    let state = state(node, token, domain).await;
    let replicas = state["next"]["replicas"].as_array().unwrap().iter();
    let built = replicas.filter(|replica| replica["is_complete"] == json!(true));
    built.count()
}

/// Kills the leader of a site's group before its next generation is built, and checks that the other replicas build it
/// under a new leader.
async fn kill_leader_during_build(
    nodes: &mut Vec<TestNode>,
    token: &str,
    domain: &str,
    site: SiteId,
) {
    start_paused_build(&nodes[0], token, domain).await;
    let group = SlotTable::even(PARTITIONS).unwrap().group_of(site);
    let is_led = |ring: &Value| leader(ring, group).is_some();
    let ring = wait_for_ring(&nodes[0], token, "led", is_led).await;
    let dying = leader(&ring, group).unwrap();
    // Nodes are numbered in the order in which they joined.
    let dead = nodes.remove(dying as usize - 1).kill();
    let is_led = |ring: &Value| leader(ring, group).is_some_and(|leader| leader != dying);
    wait_for_ring(&nodes[0], token, "led by another node", is_led).await;
    let built_by = complete_replicas(&nodes[0], token, domain).await;
    assert!(
        built_by < nodes.len(),
        "the build finished before the leader was killed"
    );

    let path = reprocess_path(domain);
    post(&nodes[0], token, &format!("{path}/resume")).await;
    wait_for(async || {
        ensure!(
            complete_replicas(&nodes[0], token, domain).await >= nodes.len(),
            "the generation was not built"
        );
        Ok(())
    })
    .await;
    nodes.push(TestNode::start_with(dead, &[], LOCAL_ARCHIVE));
}

#[tokio::test]
async fn unchanged_rules_reproduce_the_same_state_on_every_replica() {
    let sites = ringtail_testkit::scaled(100) as usize;
    let first = start(Host::Process);
    let token = first.token();
    for site in 0..sites {
        add_site(&first, &format!("site-{site}.test")).await;
    }
    let second = first.start_joining_with(LOCAL_ARCHIVE);
    let third = first.start_joining_with(LOCAL_ARCHIVE);
    let mut nodes = vec![first, second, third];
    for node in &nodes {
        wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
    for number in 0..4 {
        send_to_sites(&nodes[number as usize % 3], &token, sites, number).await;
    }
    // Trigger archiving on all leaders until most events are in the archive.
    wait_for(async || {
        for node in &nodes {
            post(node, &token, "/api/v1/archive/seal").await;
        }
        let archived = archived_events(&nodes[0], &token).await;
        ensure!(
            archived >= 3 * sites as u64,
            "{archived} events are archived"
        );
        Ok(())
    })
    .await;
    for site in 1..sites {
        let path = reprocess_path(&format!("site-{site}.test"));
        post(&nodes[site % 3], &token, &path).await;
    }
    kill_leader_during_build(&mut nodes, &token, "site-0.test", SiteId(1)).await;
    send_to_sites(&nodes[0], &token, sites, 4).await;
    // Wait in the order of the requests, so that each wait covers only one build.
    for site in (1..sites).chain([0]) {
        wait_until_built(&nodes[1], &token, &format!("site-{site}.test")).await;
    }
    send_to_sites(&nodes[0], &token, sites, 5).await;
    for node in &nodes {
        wait_for(async || {
            let hashes = hashes(node, &token).await;
            // The latest events may not be applied on this replica yet, but they are applied to both generations at
            // once.
            let pairs = (1..=sites).map(|site| {
                let value_of = |generation: u32| {
                    let name = match generation {
                        0 => site.to_string(),
                        later => format!("{site}#{later}"),
                    };
                    let found = hashes.iter().find(|(site, _)| *site == name);
                    found.map(|(_, hash)| hash.clone())
                };
                (site, value_of(0), value_of(1))
            });
            let differing: Vec<_> = pairs
                .filter(|(_, before, after)| before.is_none() || before != after)
                .collect();
            if differing.is_empty() {
                return Ok(());
            }
            let is_missing = differing
                .iter()
                .all(|(_, before, after)| before.is_none() || after.is_none());
            assert!(is_missing, "{}: {differing:?}", node.http);
            bail!("{}: {differing:?}", node.http)
        })
        .await;
    }
}

#[tokio::test]
async fn history_from_before_level_9_changes_only_when_the_offered_reprocessing_is_served() {
    let older = [LOCAL_ARCHIVE, &[("RINGTAIL_FEATURE_LEVEL_MAX", "8")]].concat();
    let node = TestNode::start_on(Host::Process, &older);
    add_site(&node, SITE).await;
    let events = json!([
        {"name": "pageview", "visitor": "a", "url": format!("https://{SITE}/")},
        {"name": "charge", "user_id": "kim", "interactive": false, "order_id": "1", "revenue": {"amount": 9, "currency": "EUR"}},
    ]);
    node.admin(
        Method::POST,
        "/api/v1/events",
        json!({"site": SITE, "events": events}),
    )
    .await;
    let node = TestNode::start_with(node.kill(), &[], LOCAL_ARCHIVE);
    wait_for_latest_features(&node).await;
    let state = async |domain: &str| {
        let site = node
            .admin(Method::GET, &format!("/api/v1/sites/{domain}"), Value::Null)
            .await;
        let query =
            json!({"site_id": domain, "date_range": "all", "metrics": ["visits", "orders"]});
        json!([site["has_older_definitions"], node.metrics(query).await])
    };
    add_site(&node, "new.test").await;
    assert_eq!(state("new.test").await, json!([false, [0, 0]]));
    cli(&node, &["reprocess", "--site", SITE]);
    assert_eq!(state(SITE).await, json!([true, [2, 1]]));
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    assert_eq!(state(SITE).await, json!([false, [1, 1]]));
}

//! History under other rules, on real nodes.

use std::{collections::BTreeMap, fs, process::Output};

use reqwest::{Method, StatusCode};
use ringtail_proto::{GroupId, SiteId};
use ringtail_ring::SlotTable;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::support::{
    PARTITIONS, TestNode, WITHOUT_ARCHIVE,
    ring::{
        BROWSER, LOOK, PATIENCE, SITE, beacon, count, is_settled, send, until_all_is_used,
        until_counted, until_ring,
    },
};

const OWN: &[(&str, &str)] = &[
    ("RINGTAIL_ARCHIVE", "own"),
    ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1"),
];
/// Taken for a robot because of what it calls itself beside.
const KIOSK: &str = "Mozilla/5.0 (compatible; Googlebot/2.1; KioskBrowser/2.1)";
const KIOSKS_ARE_PEOPLE: &str = "[bots]\nare_not = \"KioskBrowser\"\n";

fn start() -> TestNode {
    TestNode::start_with(tempfile::tempdir().unwrap(), &[], OWN)
}

/// A node alone, as soon as it is sure that it uses all that it knows.
async fn start_alone() -> TestNode {
    let node = start();
    until_all_is_used(&node).await;
    node
}

async fn add_site(node: &TestNode, domain: &str) {
    let site = json!({"domain": domain});
    node.admin(Method::POST, "/api/v1/sites", site).await;
}

fn path_of(domain: &str) -> String {
    format!("/api/v1/sites/{domain}/reprocess")
}

async fn state(node: &TestNode, token: &str, domain: &str) -> Value {
    let (status, state) = node
        .send(Method::GET, &path_of(domain), Some(token), "")
        .await;
    assert_eq!(status, StatusCode::OK, "{state}");
    state
}

/// Events in the archive, as a node knows it.
async fn sealed(node: &TestNode, token: &str) -> u64 {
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

/// Seals until the archive holds so many events, stored drops among them.
async fn until_sealed(node: &TestNode, token: &str, expect: u64) {
    let begin = Instant::now();
    loop {
        post(node, token, "/api/v1/archive/seal").await;
        let found = sealed(node, token).await;
        if found == expect {
            return;
        }
        assert!(found < expect && begin.elapsed() < PATIENCE, "{found}");
        sleep(LOOK).await;
    }
}

/// Begins the next generation of a site and pauses it; its number. One that was built before that is given up.
async fn begin_paused(node: &TestNode, token: &str, domain: &str) -> u64 {
    let path = path_of(domain);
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
async fn until_built(node: &TestNode, token: &str, domain: &str) -> Value {
    let begin = Instant::now();
    loop {
        let state = state(node, token, domain).await;
        if state["next"]["is_complete"] == json!(true) {
            return state;
        }
        assert!(begin.elapsed() < PATIENCE, "{state:#}");
        sleep(LOOK).await;
    }
}

fn said(output: &Output) -> String {
    let (out, error) = (&output.stdout, &output.stderr);
    String::from_utf8_lossy(&[out.as_slice(), error.as_slice()].concat()).into_owned()
}

/// Runs the command line; it has to succeed.
fn cli(node: &TestNode, arguments: &[&str]) -> String {
    let output = node.cli(arguments);
    assert!(output.status.success(), "{arguments:?}: {}", said(&output));
    said(&output)
}

/// Runs the command line; it has to fail and to say why.
fn refused(node: &TestNode, arguments: &[&str], why: &str) {
    let output = node.cli(arguments);
    let said = said(&output);
    assert!(!output.status.success(), "{arguments:?}: {said}");
    assert!(said.contains(why), "{arguments:?}: {said}");
}

#[tokio::test]
async fn a_rule_that_dropped_real_visitors_is_repaired_compared_switched_and_undone() {
    let node = start_alone().await;
    let token = node.token();
    add_site(&node, SITE).await;
    for page in 0..3 {
        beacon(&node, BROWSER, page).await;
    }
    for page in 0..4 {
        beacon(&node, KIOSK, page).await;
    }
    until_counted(&node, &token, 3).await;
    until_sealed(&node, &token, 7).await;
    // These are in the log alone when the generation begins.
    beacon(&node, KIOSK, 4).await;
    beacon(&node, BROWSER, 5).await;
    until_counted(&node, &token, 4).await;

    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("kiosks.toml");
    fs::write(&rules, KIOSKS_ARE_PEOPLE).unwrap();
    let rules = rules.to_str().unwrap();
    let built = cli(&node, &["reprocess", "--site", SITE, "--rules", rules]);
    assert!(built.contains("kiosks.toml"), "{built}");
    assert_eq!(count(&node, &token).await, Some(4), "the old one serves");

    let diff = cli(&node, &["reprocess", "diff", "--site", SITE, "--json"]);
    let diff: Value = serde_json::from_str(&diff).unwrap();
    let metrics = diff["metrics"].as_array().unwrap();
    let of = |name: &str| {
        let place = metrics.iter().position(|metric| metric == name).unwrap();
        let row = &diff["rows"][0];
        (row["before"][place].clone(), row["after"][place].clone())
    };
    assert_eq!(of("pageviews"), (json!(4), json!(9)), "{diff:#}");
    assert_eq!(of("visitors"), (json!(1), json!(2)), "{diff:#}");
    assert_eq!(metrics.len(), 9, "{metrics:?}");
    let by = ["reprocess", "diff", "--site", SITE, "--by", "event:page"];
    let by_page = cli(&node, &by);
    assert!(by_page.contains("/4"), "{by_page}");

    cli(&node, &["reprocess", "switch", "--site", SITE]);
    assert_eq!(count(&node, &token).await, Some(9));
    // Both are fed: the new one under its rules, the former one as ever.
    beacon(&node, KIOSK, 6).await;
    until_counted(&node, &token, 10).await;
    cli(&node, &["reprocess", "undo", "--site", SITE]);
    assert_eq!(count(&node, &token).await, Some(4));
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    assert_eq!(count(&node, &token).await, Some(10));
    cli(&node, &["reprocess", "accept", "--site", SITE]);
    let undo = ["reprocess", "undo", "--site", SITE];
    refused(&node, &undo, "no former generation");

    let node = TestNode::start_with(node.kill(), &[], OWN);
    until_counted(&node, &token, 10).await;
    beacon(&node, KIOSK, 7).await;
    until_counted(&node, &token, 11).await;
    // What the site's own rules count is no drop to whoever sent it.
    let event = json!({"domain": SITE, "name": "pageview", "url": format!("https://{SITE}/8")});
    let sent = reqwest::Client::new()
        .post(format!("{}/api/event", node.http))
        .header("user-agent", KIOSK)
        .body(event.to_string());
    let answer = sent.send().await.unwrap();
    assert_eq!(answer.headers().get("x-plausible-dropped"), None);
    until_counted(&node, &token, 12).await;
    let status = cli(&node, &["reprocess", "status", "--site", SITE]);
    assert!(
        status.contains("serving") && !status.contains("former"),
        "{status}"
    );
}

/// Page views in the sample log whose user agent names Googlebot, counted by the rules of `ops/sample/recompute.py`.
const OF_GOOGLEBOT: i64 = 479;

#[tokio::test]
async fn robots_of_an_import_are_kept_whole_and_what_was_not_kept_of_others_is_told() {
    let node = start_alone().await;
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
    let of = |side: &str| json["rows"][0][side][pageviews].as_i64().unwrap();
    assert_eq!(of("after") - of("before"), OF_GOOGLEBOT, "{json:#}");
    assert_eq!(json["drops_not_kept"], json!(0));

    let robot =
        json!({"name": "pageview", "url": format!("https://{SITE}/"), "user_agent": "bingbot/2.0"});
    let events = json!({"site": SITE, "events": vec![robot; 1_000]}).to_string();
    let path = "/api/v1/events";
    let (status, answer) = node.send(Method::POST, path, Some(&token), events).await;
    assert!(status.is_success(), "{answer}");
    // A minute's 600 are kept.
    let not_kept = "400 dropped events came too fast to be kept";
    let said = cli(&node, &diff);
    assert!(said.contains(not_kept), "{said}");
    let said = cli(&node, &["status"]);
    assert!(said.contains(not_kept), "{said}");
}

#[tokio::test]
async fn what_cannot_be_reprocessed_is_refused_with_its_reason() {
    let node = TestNode::start_with(tempfile::tempdir().unwrap(), &[], WITHOUT_ARCHIVE);
    add_site(&node, SITE).await;
    let begin = ["reprocess", "--site", SITE];
    refused(&node, &begin, "archives nothing");
    refused(&node, &["reprocess", "--site", "no.test"], "no site");
    refused(&node, &["reprocess"], "--site");

    let node = start_alone().await;
    add_site(&node, SITE).await;
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("rules.toml");
    let rules = rules.to_str().unwrap();
    let under = ["reprocess", "--site", SITE, "--rules", rules];
    for (text, why) in [
        ("[bots]\nare = 7\n", "line 2"),
        ("[robots]\n", "robots"),
        ("[bots]\nare = '/(/'\n", "bots.are"),
        ("[settings]\ntimezone = \"Mars/Olympus\"\n", "Mars/Olympus"),
        ("[settings]\nvisit_timeout_minutes = 900\n", "1 to 240"),
    ] {
        fs::write(rules, text).unwrap();
        refused(&node, &under, why);
    }
    fs::write(rules, KIOSKS_ARE_PEOPLE).unwrap();
    let from = ["--from", "yesterday"];
    let yesterday = [under.as_slice(), from.as_slice()].concat();
    refused(&node, &yesterday, "neither a date");
    refused(&node, &["reprocess", "undo", "--site", SITE], "no former");
    for step in ["switch", "cancel", "pause", "resume"] {
        let command = ["reprocess", step, "--site", SITE];
        refused(&node, &command, "not being reprocessed");
    }
    refused(
        &node,
        &["reprocess", "diff", "--site", SITE],
        "one generation only",
    );
}

#[tokio::test]
async fn a_build_is_paused_goes_on_and_is_given_up() {
    let node = start_alone().await;
    let token = node.token();
    // Builders go from group to group: once the first site's is built, the turn of the other one has come, too.
    add_site(&node, "first.test").await;
    add_site(&node, SITE).await;
    for number in 0..10 {
        send(&node, &token, number).await;
    }
    until_sealed(&node, &token, 10).await;
    let generation = begin_paused(&node, &token, SITE).await;
    let again = ["reprocess", "--site", SITE, "--detach"];
    refused(&node, &again, "already");
    cli(&node, &["reprocess", "--site", "first.test"]);
    cli(&node, &["reprocess", "pause", "--site", SITE]);
    let next = state(&node, &token, SITE).await["next"].take();
    assert_eq!(next["is_paused"], json!(true));
    assert_eq!(
        (&next["events"], &next["is_complete"]),
        (&json!(0), &json!(false))
    );
    let ring = until_ring(&node, &token, "told", |_| true).await;
    let told = ring["reprocessing"].as_array().unwrap().iter();
    let told: Vec<_> = told
        .map(|one| (&one["site"], &one["why"], &one["is_paused"]))
        .collect();
    let (first, second, rules) = (json!("first.test"), json!(SITE), json!("rules"));
    let (no, yes) = (json!(false), json!(true));
    assert_eq!(told, [(&first, &rules, &no), (&second, &rules, &yes)]);
    let switch = ["reprocess", "switch", "--site", SITE];
    let lacks = format!("does not hold generation {generation} of site 2 yet");
    refused(&node, &switch, &lacks);
    cli(&node, &["reprocess", "resume", "--site", SITE]);
    let state_now = until_built(&node, &token, SITE).await;
    assert_eq!(state_now["next"]["progress"], json!(1.0));
    cli(&node, &["reprocess", "cancel", "--site", SITE]);
    refused(&node, &switch, "not being reprocessed");
    // A number is never used again.
    cli(&node, &["reprocess", "--site", SITE]);
    let state_now = state(&node, &token, SITE).await;
    assert_eq!(state_now["next"]["generation"], json!(generation + 1));
    assert_eq!(count(&node, &token).await, Some(10));
}

#[tokio::test]
async fn rules_may_spare_what_came_before_a_date() {
    let node = start_alone().await;
    let token = node.token();
    add_site(&node, SITE).await;
    beacon(&node, BROWSER, 1).await;
    beacon(&node, KIOSK, 2).await;
    until_counted(&node, &token, 1).await;
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("kiosks.toml");
    fs::write(&rules, KIOSKS_ARE_PEOPLE).unwrap();
    let rules = rules.to_str().unwrap();
    for (from, expect) in [
        ("2999-01-01", "nothing differs"),
        ("2000-01-01T00:00:00Z", "pageviews"),
    ] {
        let begin = [
            "reprocess",
            "--site",
            SITE,
            "--rules",
            rules,
            "--from",
            from,
        ];
        cli(&node, &begin);
        let diff = cli(&node, &["reprocess", "diff", "--site", SITE]);
        assert!(diff.contains(expect), "from {from}: {diff}");
        cli(&node, &["reprocess", "cancel", "--site", SITE]);
    }
}

/// A rule of each kind but that about bots.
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

/// A report for each rule, changed by it alone: dimension, metric, and what it says before and after.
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
    // Who read on after 40 minutes came back before and has stayed after.
    ("time:month", "visits", "2025-05-01 4", "2025-05-01 3"),
    ("event:goal", "visitors", "", "Thanks 1"),
    (
        "time:day",
        "pageviews",
        "2025-05-03 4",
        "2025-05-03 3, 2025-05-04 1",
    ),
];

/// All values of a dimension with their numbers, in the order of the values.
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
async fn imported_history_is_archived_and_each_rule_changes_its_report_of_it() {
    let node = start_alone().await;
    let token = node.token();
    add_site(&node, SITE).await;
    let log = node.path("access.log");
    let letter = "https://spring.mailer.example/";
    let lines = [
        (1, "10:00", "/a?q=1", letter),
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
    until_counted(&node, &token, 4).await;
    until_sealed(&node, &token, 4).await;
    for (dimension, metric, before, _) in CHANGED {
        assert_eq!(report(&node, dimension, metric).await, before);
    }
    let folder = tempfile::tempdir().unwrap();
    let rules = folder.path().join("rules.toml");
    fs::write(&rules, RULES).unwrap();
    let begin = [
        "reprocess",
        "--site",
        SITE,
        "--rules",
        rules.to_str().unwrap(),
    ];
    cli(&node, &begin);
    cli(&node, &["reprocess", "switch", "--site", SITE]);
    for (dimension, metric, _, after) in CHANGED {
        assert_eq!(report(&node, dimension, metric).await, after);
    }
    // The import goes on where it was: its position is part of every generation.
    cli(&node, &import);
    assert_eq!(count(&node, &token).await, Some(4));
}

#[tokio::test]
async fn nobody_switches_before_every_replica_has_said_that_it_is_ready() {
    let first = start();
    let token = first.token();
    add_site(&first, SITE).await;
    let second = first.start_joining_with(OWN);
    let third = first.start_joining_with(OWN);
    for node in [&first, &second, &third] {
        until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
    send(&first, &token, 1).await;
    post(&second, &token, &path_of(SITE)).await;
    until_built(&second, &token, SITE).await;
    third.freeze();
    let path = format!("{}/switch", path_of(SITE));
    let (status, answer) = first.send(Method::POST, &path, Some(&token), "{}").await;
    assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE, "{answer}");
    assert!(answer.to_string().contains("does not answer"), "{answer}");
    third.go_on();
    post(&first, &token, &path).await;
    // Who has seen the new generation sees no other one again, whichever node answers.
    let mut query = json!({"site_id": SITE, "metrics": ["pageviews"], "date_range": "all"});
    for node in [&first, &second, &third, &first] {
        let begin = Instant::now();
        let report = loop {
            let path = "/api/v2/query";
            let (status, report) = node
                .send(Method::POST, path, Some(&token), query.to_string())
                .await;
            if status.is_success() {
                break report;
            }
            assert!(begin.elapsed() < PATIENCE, "{status} {report}");
            sleep(LOOK).await;
        };
        assert_eq!(report["meta"]["generation"], json!(1), "{report:#}");
        assert_eq!(report["results"][0]["metrics"][0], json!(1));
        query["session"] = report["meta"]["session"].clone();
    }
}

/// A request that succeeds, perhaps not at once: a busy node may be late to say that it is there.
async fn post(node: &TestNode, token: &str, path: &str) -> Value {
    let begin = Instant::now();
    loop {
        let (status, answer) = node.send(Method::POST, path, Some(token), "{}").await;
        if status.is_success() {
            return answer;
        }
        let is_possible = status == StatusCode::SERVICE_UNAVAILABLE;
        assert!(
            is_possible && begin.elapsed() < PATIENCE,
            "{path}: {status} {answer}"
        );
        sleep(LOOK).await;
    }
}

/// The hashes of all sites' generations on a node.
async fn hashes(node: &TestNode, token: &str) -> Vec<(String, String)> {
    let (status, answer) = node
        .send(Method::GET, "/api/v1/ring/hashes", Some(token), "")
        .await;
    assert_eq!(status, StatusCode::OK, "{answer}");
    let groups = answer["groups"].as_array().unwrap().iter();
    groups
        .flat_map(|group| group["sites"].as_object().unwrap())
        .map(|(site, hash)| (site.clone(), hash.as_str().unwrap().to_owned()))
        .collect()
}

/// Sends an event to each of many sites in one request.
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
        let begin = Instant::now();
        loop {
            let path = "/api/v1/events";
            let (status, answer) = node
                .send(Method::POST, path, Some(token), event.to_string())
                .await;
            if status.is_success() {
                break;
            }
            assert!(begin.elapsed() < PATIENCE, "{site}: {status} {answer}");
            sleep(LOOK).await;
        }
    }
}

/// Who leads a group, as a node knows it; none while nobody is known to.
fn leader(ring: &Value, group: GroupId) -> Option<u64> {
    let mut groups = ring["groups"].as_array().unwrap().iter();
    let found = groups.find(|found| found["group"] == json!(group.0));
    found.unwrap()["leader"].as_u64()
}

/// How many replicas hold the next generation of a site.
async fn built(node: &TestNode, token: &str, domain: &str) -> usize {
    let state = state(node, token, domain).await;
    let replicas = state["next"]["replicas"].as_array().unwrap().iter();
    let built = replicas.filter(|replica| replica["is_complete"] == json!(true));
    built.count()
}

/// The leader of a site's group is killed before the site's next generation is built. The others build it under their next
/// leader.
async fn one_dies_while_a_site_is_not_built(
    nodes: &mut Vec<TestNode>,
    token: &str,
    domain: &str,
    site: SiteId,
) {
    begin_paused(&nodes[0], token, domain).await;
    let group = SlotTable::even(PARTITIONS).unwrap().group_of(site);
    let is_led = |ring: &Value| leader(ring, group).is_some();
    let ring = until_ring(&nodes[0], token, "led", is_led).await;
    let dying = leader(&ring, group).unwrap();
    // Nodes are numbered as they joined.
    let dead = nodes.remove(dying as usize - 1).kill();
    let is_led = |ring: &Value| leader(ring, group).is_some_and(|leader| leader != dying);
    until_ring(&nodes[0], token, "led by another one", is_led).await;
    let built_by = built(&nodes[0], token, domain).await;
    assert!(built_by < nodes.len(), "nothing is left to be built");

    let path = path_of(domain);
    post(&nodes[0], token, &format!("{path}/resume")).await;
    let begin = Instant::now();
    while built(&nodes[0], token, domain).await < nodes.len() {
        assert!(begin.elapsed() < PATIENCE, "it is not built");
        sleep(LOOK).await;
    }
    nodes.push(TestNode::start_with(dead, &[], OWN));
}

#[tokio::test]
async fn under_unchanged_rules_every_replica_has_the_same_state_again() {
    // Each is built on three nodes that share the machine with other tests.
    let sites: usize =
        std::env::var("RINGTAIL_REPROCESSED_SITES").map_or(100, |sites| sites.parse().unwrap());
    let first = start();
    let token = first.token();
    for site in 0..sites {
        add_site(&first, &format!("site-{site}.test")).await;
    }
    let second = first.start_joining_with(OWN);
    let third = first.start_joining_with(OWN);
    let mut nodes = vec![first, second, third];
    for node in &nodes {
        until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
    for number in 0..4 {
        send_to_sites(&nodes[number as usize % 3], &token, sites, number).await;
    }
    // Seals of whoever leads what, until most of it is in the archive.
    let begin = Instant::now();
    while sealed(&nodes[0], &token).await < 3 * sites as u64 {
        for node in &nodes {
            post(node, &token, "/api/v1/archive/seal").await;
        }
        assert!(begin.elapsed() < PATIENCE, "nothing is sealed");
        sleep(LOOK).await;
    }
    for site in 1..sites {
        let path = path_of(&format!("site-{site}.test"));
        post(&nodes[site % 3], &token, &path).await;
    }
    one_dies_while_a_site_is_not_built(&mut nodes, &token, "site-0.test", SiteId(1)).await;
    send_to_sites(&nodes[0], &token, sites, 4).await;
    // In the order in which they were asked for: each wait is for one more.
    for site in (1..sites).chain([0]) {
        until_built(&nodes[1], &token, &format!("site-{site}.test")).await;
    }
    send_to_sites(&nodes[0], &token, sites, 5).await;
    for node in &nodes {
        let begin = Instant::now();
        loop {
            let hashes = hashes(node, &token).await;
            // What was fed last may not be applied on this replica yet, but it is applied to both generations at once.
            let pairs = (1..=sites).map(|site| {
                let of = |generation: u32| {
                    let name = match generation {
                        0 => site.to_string(),
                        later => format!("{site}#{later}"),
                    };
                    let found = hashes.iter().find(|(site, _)| *site == name);
                    found.map(|(_, hash)| hash.clone())
                };
                (site, of(0), of(1))
            });
            let differing: Vec<_> = pairs
                .filter(|(_, before, after)| before.is_none() || before != after)
                .collect();
            if differing.is_empty() {
                break;
            }
            let is_missing = differing
                .iter()
                .all(|(_, before, after)| before.is_none() || after.is_none());
            assert!(
                is_missing && begin.elapsed() < PATIENCE,
                "{}: {differing:?}",
                node.http
            );
            sleep(LOOK).await;
        }
    }
}

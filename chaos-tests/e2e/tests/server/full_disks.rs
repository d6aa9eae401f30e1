//! Disks that are really full: nodes refuse and wait, and go on by themselves when there is room.

use std::{cell::Cell, fs, path::PathBuf, time::Duration};

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep},
};

use crate::support::{
    TestNode,
    ring::{
        BROWSER, LOOK, PATIENCE, SITE, count, is_settled, send, try_to_send_to, until_counted,
        until_ring,
    },
    serve,
};
use ringtail_testkit::SmallDisk;

/// Less than the default, so that a small disk has room for more.
const RESERVE: (&str, &str) = ("RINGTAIL_DISK_RESERVE_BYTES", "50000000");
/// And every round of duties writes checkpoints.
const SETTINGS: &[(&str, &str)] = &[RESERVE, ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
/// Long enough for every duty of a node to meet the full disk.
const FULL_FOR: Duration = Duration::from_secs(5);

#[tokio::test]
async fn a_ring_whose_disks_are_full_to_the_last_byte_loses_no_node_and_no_event() {
    let Some(disk) = SmallDisk::mount(1_000) else {
        return;
    };
    let data = || tempfile::tempdir_in(disk.path()).unwrap();
    let first = TestNode::start_with(data(), &[], SETTINGS);
    let token = first.token();
    let site = json!({"domain": SITE});
    first.admin(Method::POST, "/api/v1/sites", site).await;
    let second = first.start_joining_in(data(), SETTINGS);
    let third = first.start_joining_in(data(), SETTINGS);
    let mut nodes = vec![first, second, third];
    for node in &nodes {
        until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
    // The disk fills under traffic, so that checkpoints are due when its last byte goes.
    for number in 0..30 {
        disk.fill((590 - 10 * number) << 20);
        send(&nodes[number as usize % 3], &token, number).await;
    }
    disk.fill(0);
    for (number, node) in (30..).zip(&nodes) {
        until_refused(node, &token, number).await;
    }
    sleep(FULL_FOR).await;
    for node in &mut nodes {
        assert!(node.is_running());
    }
    // One that starts now waits for room, too; its end gave back what it had deleted.
    let data = nodes.remove(2).kill();
    disk.fill(0);
    let back = spawn_blocking(move || TestNode::start_with(data, &[], SETTINGS));
    sleep(FULL_FOR).await;
    assert!(!back.is_finished());

    disk.clear();
    nodes.push(back.await.unwrap());
    // The same events once more, as clients repeat what was refused.
    for (number, node) in (30..).zip(&nodes) {
        send(node, &token, number).await;
    }
    for node in &mut nodes {
        until_counted(node, &token, 33).await;
        assert!(node.is_running());
    }
}

/// Page views with long addresses: each checkpoint writes them all, some megabytes.
const LONG_VIEWS: u64 = 2_000;
/// A table with such a checkpoint has more when it is finished.
const TABLE_BYTES_MIN: u64 = 1 << 20;
/// The engine merges so many tables of a group: the first one, and four that have come on top.
const TABLES_MERGED: usize = 5;

#[tokio::test]
async fn a_ring_whose_disks_fill_during_a_flush_and_a_compaction_loses_no_node_and_no_event() {
    let Some(disk) = SmallDisk::mount(1_500) else {
        return;
    };
    let (first, log) = start_logged(&disk, &[]);
    let token = first.token();
    let site = json!({"domain": SITE});
    first.admin(Method::POST, "/api/v1/sites", site).await;
    let (mut nodes, mut logs) = (vec![first], vec![log]);
    for _ in 0..2 {
        let made = String::from_utf8(nodes[0].cli(&["token", "create"]).stdout).unwrap();
        let (node, log) = start_logged(&disk, &["--join", &nodes[0].peer, "--token", made.trim()]);
        nodes.push(node);
        logs.push(log);
    }
    for node in &nodes {
        until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3)).await;
    }
    send_long_views(&nodes[0], &token).await;

    // Two nodes stand still in the middle of a table, one of each kind, while the last byte goes.
    let next = Cell::new(LONG_VIEWS);
    let merging = tokio::select! {
        node = freeze_in_table(&nodes, &[0, 1, 2], |tables| tables == TABLES_MERGED) => node,
        never = go_on_sending(&nodes[0], &token, &next) => never,
    };
    let others = [(merging + 1) % 3, (merging + 2) % 3];
    let flushing = tokio::select! {
        node = freeze_in_table(&nodes, &others, |tables| (1..TABLES_MERGED).contains(&tables)) => node,
        never = go_on_sending(&nodes[others[0]], &token, &next) => never,
    };
    disk.fill(0);
    nodes.iter().for_each(TestNode::go_on);
    until_logged(&logs[flushing], &["Flush error"]).await;
    let stopped = ["Compaction failed", "merging tables waits for room"];
    until_logged(&logs[merging], &stopped).await;
    for node in &nodes {
        until_refused(node, &token, next.get()).await;
    }
    sleep(FULL_FOR).await;
    for node in &mut nodes {
        assert!(node.is_running());
        assert!(count(node, &token).await >= Some(LONG_VIEWS));
    }

    // The stores go on by themselves: each finishes a table that it had not before.
    disk.clear();
    let before: Vec<_> = nodes.iter().map(|node| tables(node).pop()).collect();
    let written = async {
        let begin = Instant::now();
        for (node, before) in nodes.iter().zip(before) {
            let is_new = |table: &Table| {
                table.is_finished() && before.as_ref().is_none_or(|it| it.number < table.number)
            };
            while !tables(node).iter().any(is_new) {
                assert!(begin.elapsed() < 2 * PATIENCE, "no table is written");
                sleep(LOOK).await;
            }
        }
    };
    tokio::select! {
        () = written => {}
        never = go_on_sending(&nodes[0], &token, &next) => never,
    }
    send(&nodes[0], &token, next.get()).await;
    for node in &mut nodes {
        until_counted(node, &token, next.get() + 1).await;
        assert!(node.is_running());
    }
    // What was half written is in nobody's way at the next start.
    for place in [merging, flushing] {
        let data = nodes.remove(place).kill();
        nodes.insert(place, TestNode::start_with(data, &[], SETTINGS));
        until_counted(&nodes[place], &token, next.get() + 1).await;
    }
}

/// Sends one event after the other, so that each round of duties writes a checkpoint. The next one may have arrived or not.
async fn go_on_sending(node: &TestNode, token: &str, next: &Cell<u64>) -> ! {
    loop {
        send(node, token, next.get()).await;
        next.set(next.get() + 1);
        sleep(LOOK).await;
    }
}

/// Starts a node on the disk; its log goes elsewhere.
fn start_logged(disk: &SmallDisk, arguments: &[&str]) -> (TestNode, NamedTempFile) {
    let data = tempfile::tempdir_in(disk.path()).unwrap();
    let log = NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), arguments);
    command.envs(SETTINGS.iter().copied());
    command.stderr(log.reopen().unwrap());
    (TestNode::run(command, data), log)
}

async fn until_logged(log: &NamedTempFile, any: &[&str]) {
    let begin = Instant::now();
    loop {
        let said = fs::read_to_string(log.path()).unwrap();
        if any.iter().any(|words| said.contains(words)) {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "none of {any:?} in:\n{said}");
        sleep(LOOK).await;
    }
}

async fn send_long_views(node: &TestNode, token: &str) {
    let mut state = 1_u64;
    let mut letter = || {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        char::from(b'a' + ((state >> 33) % 26) as u8)
    };
    for first in (0..LONG_VIEWS).step_by(100) {
        let events = (first..first + 100).map(|number| {
            let page: String = (0..1_900).map(|_| letter()).collect();
            json!({
                "name": "pageview",
                "url": format!("https://{SITE}/{page}"),
                "user_agent": BROWSER,
                "visitor": format!("reader {}", number % 100),
            })
        });
        let batch = json!({"site": SITE, "events": events.collect::<Vec<Value>>()});
        let (status, answer) = node
            .send(
                Method::POST,
                "/api/v1/events",
                Some(token),
                batch.to_string(),
            )
            .await;
        assert!(status.is_success(), "{status} {answer}");
    }
}

/// A file of the store with sorted rows.
struct Table {
    number: u64,
    bytes: u64,
}

impl Table {
    /// Or nearly so.
    const fn is_finished(&self) -> bool {
        self.bytes >= TABLE_BYTES_MIN
    }
}

/// Those of the site's group, oldest first; none before the first one is finished.
fn tables(node: &TestNode) -> Vec<Table> {
    // Files come and go meanwhile.
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
    let mut groups = entries(node.path("store/engine/keyspaces")).map(|keyspace| {
        let tables = entries(keyspace.path().join("tables")).filter_map(|file| {
            Some(Table {
                number: file.file_name().to_str()?.parse().ok()?,
                bytes: file.metadata().ok()?.len(),
            })
        });
        tables.collect::<Vec<Table>>()
    });
    let tables = groups.find(|tables| tables.iter().any(Table::is_finished));
    let mut tables = tables.unwrap_or_default();
    tables.sort_by_key(|table| table.number);
    tables
}

/// Stops the first of some nodes that has begun a table beside as many finished ones as are wanted.
async fn freeze_in_table(
    nodes: &[TestNode],
    among: &[usize],
    is_wanted: fn(usize) -> bool,
) -> usize {
    let has_begun = |node: &TestNode| {
        let tables = tables(node);
        let newest = tables.split_last();
        newest.is_some_and(|(newest, older)| !newest.is_finished() && is_wanted(older.len()))
    };
    let begin = Instant::now();
    loop {
        for place in among.iter().filter(|place| has_begun(&nodes[**place])) {
            let node = &nodes[*place];
            node.freeze();
            // A signal takes a moment to stop all threads.
            sleep(LOOK).await;
            if has_begun(node) {
                return *place;
            }
            node.go_on();
        }
        assert!(begin.elapsed() < 4 * PATIENCE, "no such table is begun");
        sleep(Duration::from_millis(1)).await;
    }
}

async fn until_refused(node: &TestNode, token: &str, number: u64) {
    let begin = Instant::now();
    loop {
        let (status, answer) = try_to_send_to(node, token, SITE, number).await;
        if status == StatusCode::SERVICE_UNAVAILABLE && answer.to_string().contains("storage_full")
        {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "{status} {answer}");
        sleep(LOOK).await;
    }
}

#[tokio::test]
async fn erasing_waits_for_room_on_the_disk_and_says_so() {
    let Some(disk) = SmallDisk::mount(700) else {
        return;
    };
    let data = tempfile::tempdir_in(disk.path()).unwrap();
    let node = TestNode::start_with(data, &[], SETTINGS);
    let token = node.token();
    let site = json!({"domain": SITE});
    node.admin(Method::POST, "/api/v1/sites", site).await;
    for number in 0..5 {
        send(&node, &token, number).await;
    }
    // Enough to serve, not enough to fill the engine's journal up.
    disk.fill(150 << 20);
    let path = format!("/api/v1/sites/{SITE}");
    let erasure = node.admin(Method::DELETE, &path, json!({})).await;
    let path = format!("/api/v1/erasures/{}", erasure["id"].as_str().unwrap());
    let until = async |what: &str, is_so: fn(&Value) -> bool| {
        let begin = Instant::now();
        loop {
            let erasure = node.admin(Method::GET, &path, json!({})).await;
            if is_so(&erasure) {
                return;
            }
            assert!(begin.elapsed() < 4 * PATIENCE, "not {what}: {erasure:#}");
            sleep(LOOK).await;
        }
    };
    until("waiting", |erasure| {
        erasure["nodes"][0]["waits_for_free_bytes"].as_u64() > Some(150 << 20)
    })
    .await;
    let id = erasure["id"].as_str().unwrap();
    let status = node.cli(&["erase", "status", id]).stdout;
    let status = String::from_utf8(status).unwrap();
    assert!(status.contains("node 1 waits until "), "{status}");
    disk.clear();
    until("done", |erasure| erasure["state"] == "done").await;
}

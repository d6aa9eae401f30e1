//! Tests with full disks: nodes reject writes, wait, and resume by themselves when space is freed.

use std::{cell::Cell, fs, path::PathBuf, time::Duration};

use anyhow::ensure;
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
        BROWSER, POLL_INTERVAL, SITE, TIMEOUT, count, is_converged, send, try_to_send_to,
        wait_for_count, wait_for_ring,
    },
    serve, wait_for, wait_long_for, wait_within,
};
use ringtail_testkit::SmallDisk;

/// A reserve below the default, so that a small disk has more usable space.
const RESERVE: (&str, &str) = ("RINGTAIL_DISK_RESERVE_BYTES", "50000000");
/// Also makes every maintenance round write checkpoints.
const SETTINGS: &[(&str, &str)] = &[RESERVE, ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1")];
/// Long enough for every background job of a node to hit the full disk.
const FULL_FOR: Duration = Duration::from_secs(5);

#[tokio::test]
async fn completely_full_disks_lose_no_node_and_no_event() {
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
        wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
    // Fill the disk under traffic, so that checkpoints are due when it becomes full.
    for number in 0..30 {
        disk.fill((590 - 10 * number) << 20);
        send(&nodes[number as usize % 3], &token, number).await;
    }
    disk.fill(0);
    for (number, node) in (30..).zip(&nodes) {
        wait_until_rejected(node, &token, number).await;
    }
    sleep(FULL_FOR).await;
    for node in &mut nodes {
        assert!(node.is_running());
    }
    // A node that starts now also waits for space. Killing it released the space of its deleted files, so fill the disk
    // again.
    let data = nodes.remove(2).kill();
    disk.fill(0);
    let restarted = spawn_blocking(move || TestNode::start_with(data, &[], SETTINGS));
    sleep(FULL_FOR).await;
    assert!(!restarted.is_finished());

    disk.clear();
    nodes.push(restarted.await.unwrap());
    // Send the same events again, as clients retry rejected requests.
    for (number, node) in (30..).zip(&nodes) {
        send(node, &token, number).await;
    }
    for node in &mut nodes {
        wait_for_count(node, &token, 33).await;
        assert!(node.is_running());
    }
}

/// The number of page views with long URLs. Each checkpoint writes them all, which is several megabytes.
const LONG_VIEWS: u64 = 2_000;
/// A finished table that holds such a checkpoint is larger than this.
const TABLE_BYTES_MIN: u64 = 1 << 20;
/// The number of tables of a group that triggers a compaction: the first one and four newer ones.
const TABLES_MERGED: usize = 5;

#[tokio::test]
async fn disks_filling_during_flush_and_compaction_lose_no_node_and_no_event() {
    let Some(disk) = SmallDisk::mount(1_500) else {
        return;
    };
    let (first, log) = start_logged(&disk, &[]);
    let token = first.token();
    let site = json!({"domain": SITE});
    first.admin(Method::POST, "/api/v1/sites", site).await;
    let (mut nodes, mut logs) = (vec![first], vec![log]);
    for _ in 0..2 {
        let join_token = String::from_utf8(nodes[0].cli(&["token", "create"]).stdout).unwrap();
        let (node, log) = start_logged(
            &disk,
            &["--join", &nodes[0].peer, "--token", join_token.trim()],
        );
        nodes.push(node);
        logs.push(log);
    }
    for node in &nodes {
        wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        })
        .await;
    }
    send_long_views(&nodes[0], &token).await;
    // A cold site would write only its new events. After a report, a hot state of this size stays in memory.
    for node in &nodes {
        wait_for_count(node, &token, LONG_VIEWS).await;
    }

    // Freeze one node during a compaction and another during a flush, then fill the disk.
    let next = Cell::new(LONG_VIEWS);
    let merging = tokio::select! {
        node = freeze_in_table(&nodes, &[0, 1, 2], |tables| tables == TABLES_MERGED) => node,
        never = keep_sending(&nodes[0], &token, &next) => never,
    };
    let others = [(merging + 1) % 3, (merging + 2) % 3];
    let flushing = tokio::select! {
        node = freeze_in_table(&nodes, &others, |tables| (1..TABLES_MERGED).contains(&tables)) => node,
        never = keep_sending(&nodes[others[0]], &token, &next) => never,
    };
    disk.fill(0);
    nodes.iter().for_each(TestNode::thaw);
    wait_until_logged(&logs[flushing], &["Flush error"]).await;
    let stopped = [
        "Compaction failed",
        "compaction is waiting for free disk space",
    ];
    wait_until_logged(&logs[merging], &stopped).await;
    for node in &nodes {
        wait_until_rejected(node, &token, next.get()).await;
    }
    sleep(FULL_FOR).await;
    for node in &mut nodes {
        assert!(node.is_running());
        assert!(count(node, &token).await >= Some(LONG_VIEWS));
    }

    // The stores resume by themselves: each finishes a new table.
    disk.clear();
    let before: Vec<_> = nodes.iter().map(|node| tables(node).pop()).collect();
    let mut has_written = [false; 3];
    let written = wait_within(2 * TIMEOUT, async || {
        for (position, before) in before.iter().enumerate() {
            let is_new = |table: &Table| {
                table.is_finished() && before.as_ref().is_none_or(|it| it.number < table.number)
            };
            has_written[position] |= tables(&nodes[position]).iter().any(is_new);
        }
        ensure!(
            has_written == [true; 3],
            "some node has written no table: {has_written:?}"
        );
        Ok(())
    });
    tokio::select! {
        () = written => {}
        never = keep_sending(&nodes[0], &token, &next) => never,
    }
    send(&nodes[0], &token, next.get()).await;
    for node in &mut nodes {
        wait_for_count(node, &token, next.get() + 1).await;
        assert!(node.is_running());
    }
    // Half-written tables do not prevent the next start.
    for position in [merging, flushing] {
        let data = nodes.remove(position).kill();
        nodes.insert(position, TestNode::start_with(data, &[], SETTINGS));
        wait_for_count(&nodes[position], &token, next.get() + 1).await;
    }
}

/// Sends events continuously so that each maintenance round writes a checkpoint. When cancelled, event `next` may or
/// may not have arrived.
async fn keep_sending(node: &TestNode, token: &str, next: &Cell<u64>) -> ! {
    loop {
        send(node, token, next.get()).await;
        next.set(next.get() + 1);
        sleep(POLL_INTERVAL).await;
    }
}

/// Starts a node on the disk, with its log file on another disk.
fn start_logged(disk: &SmallDisk, arguments: &[&str]) -> (TestNode, NamedTempFile) {
    let data = tempfile::tempdir_in(disk.path()).unwrap();
    let log = NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), arguments);
    command.envs(SETTINGS.iter().copied());
    command.stderr(log.reopen().unwrap());
    (TestNode::run(command, data), log)
}

async fn wait_until_logged(log: &NamedTempFile, any: &[&str]) {
    wait_for(async || {
        let printed = fs::read_to_string(log.path()).unwrap();
        ensure!(
            any.iter().any(|words| printed.contains(words)),
            "none of {any:?} in:\n{printed}"
        );
        Ok(())
    })
    .await;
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
        let (status, response) = node
            .send(
                Method::POST,
                "/api/v1/events",
                Some(token),
                batch.to_string(),
            )
            .await;
        assert!(status.is_success(), "{status} {response}");
    }
}

/// A sorted table file of the store.
struct Table {
    number: u64,
    bytes: u64,
}

impl Table {
    /// Returns whether the table is finished or nearly finished.
    const fn is_finished(&self) -> bool {
        self.bytes >= TABLE_BYTES_MIN
    }
}

/// Returns the tables of the site's group, oldest first. Empty until the first table is finished.
fn tables(node: &TestNode) -> Vec<Table> {
    // Files may be created and deleted during the listing.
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

/// Freezes the first node in `among` that is writing a table while its number of finished tables satisfies `predicate`.
async fn freeze_in_table(
    nodes: &[TestNode],
    among: &[usize],
    predicate: fn(usize) -> bool,
) -> usize {
    let is_writing_table = |node: &TestNode| {
        let tables = tables(node);
        let newest = tables.split_last();
        newest.is_some_and(|(newest, older)| !newest.is_finished() && predicate(older.len()))
    };
    // The pauses of `wait_for` are longer than the writing of a table.
    let started_at = Instant::now();
    loop {
        for position in among
            .iter()
            .filter(|position| is_writing_table(&nodes[**position]))
        {
            let node = &nodes[*position];
            node.freeze();
            // A signal takes a moment to stop all threads.
            sleep(POLL_INTERVAL).await;
            if is_writing_table(node) {
                return *position;
            }
            node.thaw();
        }
        assert!(
            started_at.elapsed() < 4 * TIMEOUT,
            "no node started writing such a table"
        );
        sleep(Duration::from_millis(1)).await;
    }
}

async fn wait_until_rejected(node: &TestNode, token: &str, number: u64) {
    wait_for(async || {
        let (status, response) = try_to_send_to(node, token, SITE, number).await;
        ensure!(
            status == StatusCode::SERVICE_UNAVAILABLE
                && response.to_string().contains("storage_full"),
            "{status} {response}"
        );
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn erasure_waits_for_disk_space_and_reports_it() {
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
    // Enough space to serve, but not enough to pad the engine's journal.
    disk.fill(150 << 20);
    let path = format!("/api/v1/sites/{SITE}");
    let erasure = node.admin(Method::DELETE, &path, json!({})).await;
    let path = format!("/api/v1/erasures/{}", erasure["id"].as_str().unwrap());
    let wait_for_erasure = async |description: &str, predicate: fn(&Value) -> bool| {
        wait_long_for(async || {
            let erasure = node.admin(Method::GET, &path, json!({})).await;
            ensure!(
                predicate(&erasure),
                "the erasure is not {description}: {erasure:#}"
            );
            Ok(())
        })
        .await;
    };
    wait_for_erasure("waiting", |erasure| {
        erasure["nodes"][0]["waits_for_free_bytes"].as_u64() > Some(150 << 20)
    })
    .await;
    let id = erasure["id"].as_str().unwrap();
    let status = node.cli(&["erase", "status", id]).stdout;
    let status = String::from_utf8(status).unwrap();
    let names_the_space = |line: &str| line.contains("node 1") && line.contains(" MiB");
    assert!(status.lines().any(names_the_space), "{status}");
    disk.clear();
    wait_for_erasure("done", |erasure| erasure["state"] == "done").await;
}

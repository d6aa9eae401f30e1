//! Tests the upgrade of a node from the released version, which kept old rollups only in the mirror.

use std::{ops::ControlFlow, path::Path};

use anyhow::ensure;
use bytes::Bytes;
use reqwest::{Method, StatusCode};
use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupKey,
};
use ringtail_proto::{GroupId, HourStart, SiteGeneration, SiteRow};
use serde_json::{Value, json};

use crate::{
    fixture::{MirrorFixture, borrow_environment, start},
    load::Load,
    support::{TestNode, block_for, serve},
};

const KEYSPACE: &str = "evicted";

/// Checks that the new mirror has all rollups, that reports are unchanged and that the old tables are dropped.
pub(crate) fn upgrades_old_mirror(fixture: &mut MirrorFixture) {
    let environment = fixture.environment(KEYSPACE);
    let without_mirror = vec![("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1".to_owned())];
    let node = start(&without_mirror);
    let mut load = Load::new(fixture, &node, 2);
    load.send(fixture, &node, 3_000);
    let before = wait_for_count(fixture, &node, load.sent / 2);
    let cluster = fixture.cluster(&node);
    let data = fixture.runtime.block_on(node.terminate());
    assert!(evict_rollups(data.path()) > 20);
    for text in [
        format!(
            "CREATE KEYSPACE {KEYSPACE} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}"
        ),
        format!(
            "CREATE TABLE {KEYSPACE}.clusters (name text, cluster uuid, schema_version int, PRIMARY KEY ((name), cluster))"
        ),
        format!(
            "CREATE TABLE {KEYSPACE}.row_versions (incarnation uuid, site bigint, value blob, PRIMARY KEY (incarnation, site))"
        ),
        format!(
            "INSERT INTO {KEYSPACE}.clusters (name, cluster, schema_version) VALUES ('ringtail', {cluster}, 1)"
        ),
        format!(
            "INSERT INTO {KEYSPACE}.row_versions (incarnation, site, value) VALUES ({cluster}, 1, 0x01)"
        ),
    ] {
        fixture.execute_cql(&text);
    }

    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), &[]);
    command.envs(borrow_environment(&environment));
    command.env("RINGTAIL_MIRROR_LOCAL_DAYS", "1");
    command.stderr(log.reopen().unwrap());
    let node = TestNode::run(command, data);
    assert_eq!(wait_for_count(fixture, &node, load.sent / 2), before);
    fixture.wait_for_mirror(&node, "renewed", |mirror| mirror["state"] == "up");
    load.wait_until_mirrored(fixture, std::slice::from_ref(&node), KEYSPACE);
    block_for(|| {
        ensure!(
            fixture.tables(KEYSPACE) == ["checkpoints", "clusters"],
            "{:?}",
            fixture.tables(KEYSPACE)
        );
        Ok(())
    });
    let printed = std::fs::read_to_string(log.path()).unwrap();
    let is_warning =
        |line: &str| line.contains("is obsolete") && line.contains("mirror_local_days");
    assert!(printed.lines().any(is_warning), "{printed}");
}

/// Replaces all hourly rollups with the eviction marker of the released version, and returns their number.
fn evict_rollups(data: &Path) -> usize {
    let store = EmbeddedStore::open(&data.join("store"), EmbeddedOptions::default()).unwrap();
    let mut evicted = 0;
    for group in (1..=16).map(GroupId) {
        let rows = store.group(group).unwrap();
        let mut batch = GroupBatch::new();
        let page = |site, hour| GroupKey::Site(site, SiteRow::HourRollup(HourStart(hour)));
        let (first, last) = (
            page(SiteGeneration::MIN, i64::MIN),
            page(SiteGeneration::MAX, i64::MAX),
        );
        let read = rows.snapshot().range(&first, &last, &mut |key, _| {
            batch.put(&key, Bytes::from_static(&[0xff; 25]));
            ControlFlow::Continue(())
        });
        read.unwrap();
        evicted += batch.len();
        rows.commit(batch).unwrap();
    }
    store.persist().unwrap();
    evicted
}

/// Queries page views by hour over all days of the load.
fn pageviews_by_hour(fixture: &MirrorFixture, node: &TestNode) -> (StatusCode, Value) {
    let day = |hours: i64| {
        let at = jiff::Timestamp::now() - jiff::SignedDuration::from_hours(hours);
        at.strftime("%Y-%m-%d").to_string()
    };
    let query = json!({
        "site_id": "site0.test",
        "metrics": ["pageviews"],
        "dimensions": ["time:hour"],
        "date_range": [day(48), day(0)],
    });
    run_query(fixture, node, &query)
}

pub(crate) fn run_query(
    fixture: &MirrorFixture,
    node: &TestNode,
    query: &Value,
) -> (StatusCode, Value) {
    let (token, query) = (node.token(), query.to_string());
    let request = node.send(Method::POST, "/api/v2/query", Some(&token), query);
    fixture.runtime.block_on(request)
}

/// Waits until the hourly page views add up to `expected`, and returns the rows.
pub(crate) fn wait_for_count(fixture: &MirrorFixture, node: &TestNode, expected: u64) -> Value {
    block_for(|| {
        let (status, response) = pageviews_by_hour(fixture, node);
        let rows = response["results"].as_array();
        let counts = rows
            .into_iter()
            .flatten()
            .map(|row| row["metrics"][0].as_u64().unwrap());
        ensure!(
            status == StatusCode::OK && counts.sum::<u64>() == expected,
            "{expected} expected: {status} {response}"
        );
        Ok(response["results"].clone())
    })
}

pub(crate) fn metric(fixture: &MirrorFixture, node: &TestNode, name: &str) -> u64 {
    let request = node.send(Method::GET, "/metrics", None, "");
    let (_, text) = fixture.runtime.block_on(request);
    let text = text.as_str().unwrap().to_owned();
    let lines = text.lines().filter(|line| line.starts_with(name));
    let values = lines.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok());
    values.sum()
}

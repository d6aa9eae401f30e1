//! A node of the released version, whose old pages rested in the mirror alone.

use std::{ops::ControlFlow, path::Path, thread, time::Instant};

use bytes::Bytes;
use reqwest::{Method, StatusCode};
use ringtail_checkpoint::{
    CheckpointStore as _, EmbeddedOptions, EmbeddedStore, GroupBatch, GroupKey,
};
use ringtail_proto::{GroupId, HourStart, SiteGeneration, SiteRow};
use serde_json::{Value, json};

use crate::{
    load::Load,
    shared::{LOOK, PATIENCE, Shared, plain, start},
    support::{TestNode, serve},
};

const KEYSPACE: &str = "evicted";

/// The new mirror has all pages, reports are what they were, and nothing is left of the old tables.
pub(crate) fn taken_over(shared: &mut Shared) {
    let environment = shared.environment(KEYSPACE);
    let alone = vec![("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1".to_owned())];
    let node = start(&alone);
    let mut load = Load::new(shared, &node, 2);
    load.send(shared, &node, 3_000);
    let before = until_counted(shared, &node, load.sent / 2);
    let cluster = shared.cluster(&node);
    let data = shared.runtime.block_on(node.terminate());
    assert!(give_up_pages(data.path()) > 20);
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
        shared.run(&text);
    }

    let log = tempfile::NamedTempFile::new().unwrap();
    let mut command = serve(data.path(), &[]);
    command.envs(plain(&environment));
    command.env("RINGTAIL_MIRROR_LOCAL_DAYS", "1");
    command.stderr(log.reopen().unwrap());
    let node = TestNode::run(command, data);
    assert_eq!(until_counted(shared, &node, load.sent / 2), before);
    shared.until_mirror(&node, "renewed", |mirror| mirror["state"] == "up");
    load.until_equal(shared, std::slice::from_ref(&node), KEYSPACE);
    let begin = Instant::now();
    while shared.tables(KEYSPACE) != ["checkpoints", "clusters"] {
        assert!(begin.elapsed() < PATIENCE, "{:?}", shared.tables(KEYSPACE));
        thread::sleep(LOOK);
    }
    let said = std::fs::read_to_string(log.path()).unwrap();
    let is_told = |line: &str| line.contains("no meaning") && line.contains("mirror_local_days");
    assert!(said.lines().any(is_told), "{said}");
}

/// Puts in the place of all hour pages what the released version left there; how many there were.
fn give_up_pages(data: &Path) -> usize {
    let store = EmbeddedStore::open(&data.join("store"), EmbeddedOptions::default()).unwrap();
    let mut given_up = 0;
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
        given_up += batch.len();
        rows.commit(batch).unwrap();
    }
    store.persist().unwrap();
    given_up
}

/// Page views by hour over all days of the load.
fn hours(shared: &Shared, node: &TestNode) -> (StatusCode, Value) {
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
    ask(shared, node, &query)
}

pub(crate) fn ask(shared: &Shared, node: &TestNode, query: &Value) -> (StatusCode, Value) {
    let (token, query) = (node.token(), query.to_string());
    let asked = node.send(Method::POST, "/api/v2/query", Some(&token), query);
    shared.runtime.block_on(asked)
}

/// Waits until the hours hold so many page views; gives them.
pub(crate) fn until_counted(shared: &Shared, node: &TestNode, expect: u64) -> Value {
    let begin = Instant::now();
    loop {
        let (status, answer) = hours(shared, node);
        let rows = answer["results"].as_array();
        let counts = rows
            .into_iter()
            .flatten()
            .map(|row| row["metrics"][0].as_u64().unwrap());
        if status == StatusCode::OK && counts.sum::<u64>() == expect {
            return answer["results"].clone();
        }
        assert!(
            begin.elapsed() < PATIENCE,
            "{expect} expected: {status} {answer}"
        );
        thread::sleep(LOOK);
    }
}

pub(crate) fn metric(shared: &Shared, node: &TestNode, name: &str) -> u64 {
    let asked = node.send(Method::GET, "/metrics", None, "");
    let (_, text) = shared.runtime.block_on(asked);
    let text = text.as_str().unwrap().to_owned();
    let lines = text.lines().filter(|line| line.starts_with(name));
    let values = lines.filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok());
    values.sum()
}

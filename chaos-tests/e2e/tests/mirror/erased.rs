//! Tests that an erased visitor and a deleted site leave nothing in the mirror, neither in CQL results nor in
//! Cassandra's files after compaction.

use std::{collections::BTreeSet, path::Path};

use anyhow::ensure;
use futures::TryStreamExt as _;
use reqwest::Method;
use scylla::client::{session::Session, session_builder::SessionBuilder};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::{
    fixture::{MirrorFixture, assert_success, start, store_init},
    load::Load,
    support::{
        TestNode, block_for,
        data_search::DataSearch,
        ring::{BROWSER, visitor_of, wait_for_ring},
    },
};

const KEYSPACE: &str = "erased";
const SITE: &str = "site0.test";
pub(crate) const JANES_PAGE: &str = "/only-jane-read-this";

pub(crate) fn leaves_no_data(fixture: &mut MirrorFixture) {
    let environment = fixture.environment(KEYSPACE);
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    let session = session(fixture);
    compact_eagerly(fixture, &session);
    let token = node.token();
    let newest = wait_for_ring(&node, &token, "the newest features are enabled", |ring| {
        ring["feature_gate"] == ring["feature_level"]
    });
    fixture.runtime.block_on(newest);
    let mut load = Load::new(fixture, &node, 1);
    load.send(fixture, &node, 1_000);
    let visitor = send_janes_visit(fixture, &node, &token);
    let jane = DataSearch::new(&[JANES_PAGE], &[visitor]);
    load.wait_until_mirrored(fixture, std::slice::from_ref(&node), KEYSPACE);
    let files = fixture.cassandra.node(0).data_folder().join(KEYSPACE);
    wait_for_matches_in_files(&jane, &files, jane.count);
    assert_eq!(generations(fixture, &session), [0].into());

    // Nothing is archived yet, so the log holds the site's whole history.
    let report = run_until_done(&node, &["erase", "--site", SITE, "--visitor", "jane"]);
    assert_eq!(generations(fixture, &session), [0].into());
    let left = report["left_to_you"].as_array().unwrap().iter();
    let mut left = left.filter_map(Value::as_str);
    assert!(
        left.any(|left| left.contains("mirror") && left.contains("gc_grace_seconds")),
        "{report:#}"
    );
    wait_for_matches_in_files(&jane, &files, 0);
    load.wait_until_mirrored(fixture, std::slice::from_ref(&node), KEYSPACE);

    run_until_done(&node, &["site", "delete", "--site", SITE, "--yes"]);
    assert_eq!(generations(fixture, &session), BTreeSet::new());
}

fn session(fixture: &MirrorFixture) -> Session {
    let address = fixture.cassandra.addresses()[0];
    let builder = SessionBuilder::new().known_node_addr(address);
    fixture.runtime.block_on(builder.build()).unwrap()
}

/// Makes tombstones take effect in seconds instead of ten days: Cassandra flushes every second and compacts as soon as
/// there are two files. Compression is off so that the files can be searched.
fn compact_eagerly(fixture: &MirrorFixture, session: &Session) {
    let text = format!(
        "ALTER TABLE {KEYSPACE}.checkpoints WITH gc_grace_seconds = 0 AND memtable_flush_period_in_ms = 1000 \
         AND compaction = {{'class': 'SizeTieredCompactionStrategy', 'min_threshold': 2}} \
         AND compression = {{'enabled': false}}"
    );
    let altered = session.query_unpaged(text, ());
    fixture.runtime.block_on(altered).unwrap();
}

/// Sends a page view of a page that only Jane visits, and returns her visitor id.
pub(crate) fn send_janes_visit(fixture: &MirrorFixture, node: &TestNode, token: &str) -> u64 {
    let id = Uuid::from_u128(1 << 91);
    let event = json!({
        "id": id,
        "name": "pageview",
        "url": format!("https://{SITE}{JANES_PAGE}"),
        "user_agent": BROWSER,
        "visitor": "jane",
    });
    let sent = json!({"site": SITE, "events": [event]});
    fixture.runtime.block_on(async {
        node.admin(Method::POST, "/api/v1/events", sent).await;
        visitor_of(node, token, SITE, id).await
    })
}

/// Runs a CLI command that waits for its operation to finish, and returns its report.
pub(crate) fn run_until_done(node: &TestNode, arguments: &[&str]) -> Value {
    let output = node.cli(&[arguments, &["--json"]].concat());
    assert_success(&output);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["state"], json!("done"), "{report:#}");
    report
}

/// Returns the generations of the only site that have rows in the mirror.
fn generations(fixture: &MirrorFixture, session: &Session) -> BTreeSet<i32> {
    let text =
        format!("SELECT generation FROM {KEYSPACE}.checkpoints WHERE site = 1 ALLOW FILTERING");
    let rows = async {
        let rows = session.query_iter(text, ()).await.unwrap();
        let rows = rows.rows_stream::<(i32,)>().unwrap();
        rows.map_ok(|(generation,)| generation).try_collect().await
    };
    fixture.runtime.block_on(rows).unwrap()
}

/// Waits until Cassandra's files contain exactly `count` of the searched values.
fn wait_for_matches_in_files(search: &DataSearch, files: &Path, count: usize) {
    block_for(|| {
        let found = search.find(files);
        let matches = found.iter().flat_map(|(_, matches)| matches);
        ensure!(
            matches.collect::<BTreeSet<_>>().len() == count,
            "expected {count} matches: {found:#?}"
        );
        Ok(())
    });
}

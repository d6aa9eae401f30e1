//! What is left of somebody who was erased, and of a deleted site, in the mirror: nothing that CQL gives, and nothing in the
//! servers' files once they are compacted.

use std::{collections::BTreeSet, path::Path, thread, time::Instant};

use futures::TryStreamExt as _;
use reqwest::Method;
use scylla::client::{session::Session, session_builder::SessionBuilder};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::{
    load::Load,
    shared::{LOOK, PATIENCE, Shared, assert_success, start, store_init},
    support::{
        TestNode,
        ring::{BROWSER, until_ring, visitor_of},
        traces::Traces,
    },
};

const KEYSPACE: &str = "erased";
const SITE: &str = "site0.test";
pub(crate) const JANES_PAGE: &str = "/only-jane-read-this";

pub(crate) fn nothing_is_left(shared: &mut Shared) {
    let environment = shared.environment(KEYSPACE);
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    let session = session(shared);
    without_grace(shared, &session);
    let token = node.token();
    let newest = until_ring(&node, &token, "the newest features are used", |ring| {
        ring["feature_gate"] == ring["feature_level"]
    });
    shared.runtime.block_on(newest);
    let mut load = Load::new(shared, &node, 1);
    load.send(shared, &node, 1_000);
    let visitor = jane_comes(shared, &node, &token);
    let jane = Traces::of(&[JANES_PAGE], &[visitor]);
    load.until_equal(shared, std::slice::from_ref(&node), KEYSPACE);
    let files = shared.cassandra.node(0).data_folder().join(KEYSPACE);
    until_files_hold(&jane, &files, jane.count);
    assert_eq!(generations(shared, &session), [0].into());

    // Nothing is sealed yet: the log has all of its past.
    let report = done(&node, &["erase", "--site", SITE, "--visitor", "jane"]);
    assert_eq!(generations(shared, &session), [1].into());
    let left = report["left_to_you"].as_array().unwrap().iter();
    let mut left = left.filter_map(Value::as_str);
    assert!(
        left.any(|left| left.contains("mirror") && left.contains("gc_grace_seconds")),
        "{report:#}"
    );
    until_files_hold(&jane, &files, 0);
    load.until_equal(shared, std::slice::from_ref(&node), KEYSPACE);

    done(&node, &["site", "delete", "--site", SITE, "--yes"]);
    assert_eq!(generations(shared, &session), BTreeSet::new());
}

fn session(shared: &Shared) -> Session {
    let address = shared.cassandra.addresses()[0];
    let builder = SessionBuilder::new().known_node_addr(address);
    shared.runtime.block_on(builder.build()).unwrap()
}

/// What takes ten days and a compaction takes seconds: every second all that is new becomes a file, and files are compacted as
/// soon as there are two. They are not packed, so that one sees what they hold.
fn without_grace(shared: &Shared, session: &Session) {
    let text = format!(
        "ALTER TABLE {KEYSPACE}.checkpoints WITH gc_grace_seconds = 0 AND memtable_flush_period_in_ms = 1000 \
         AND compaction = {{'class': 'SizeTieredCompactionStrategy', 'min_threshold': 2}} \
         AND compression = {{'enabled': false}}"
    );
    let altered = session.query_unpaged(text, ());
    shared.runtime.block_on(altered).unwrap();
}

/// A visitor with a page of her own; her number.
pub(crate) fn jane_comes(shared: &Shared, node: &TestNode, token: &str) -> u64 {
    let id = Uuid::from_u128(1 << 91);
    let event = json!({
        "id": id,
        "name": "pageview",
        "url": format!("https://{SITE}{JANES_PAGE}"),
        "user_agent": BROWSER,
        "visitor": "jane",
    });
    let sent = json!({"site": SITE, "events": [event]});
    shared.runtime.block_on(async {
        node.admin(Method::POST, "/api/v1/events", sent).await;
        visitor_of(node, token, SITE, id).await
    })
}

/// Runs the command line until what it asks for is done; the report.
pub(crate) fn done(node: &TestNode, arguments: &[&str]) -> Value {
    let output = node.cli(&[arguments, &["--json"]].concat());
    assert_success(&output);
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(report["state"], json!("done"), "{report:#}");
    report
}

/// The generations of the only site that have rows.
fn generations(shared: &Shared, session: &Session) -> BTreeSet<i32> {
    let text =
        format!("SELECT generation FROM {KEYSPACE}.checkpoints WHERE site = 1 ALLOW FILTERING");
    let rows = async {
        let rows = session.query_iter(text, ()).await.unwrap();
        let rows = rows.rows_stream::<(i32,)>().unwrap();
        rows.map_ok(|(generation,)| generation).try_collect().await
    };
    shared.runtime.block_on(rows).unwrap()
}

/// Waits until the servers' files hold so many of the things that are looked for.
fn until_files_hold(traces: &Traces, files: &Path, count: usize) {
    let begin = Instant::now();
    loop {
        let found = traces.find(files);
        let things = found.iter().flat_map(|(_, things)| things);
        if things.collect::<BTreeSet<_>>().len() == count {
            return;
        }
        assert!(begin.elapsed() < PATIENCE, "not {count}: {found:#?}");
        thread::sleep(LOOK);
    }
}

//! Tests that a site's retention deletes visits from the mirror and keeps their totals there.

use std::fs;

use anyhow::ensure;
use futures::TryStreamExt as _;
use reqwest::Method;
use ringtail_e2e::block_for;
use scylla::client::{session::Session, session_builder::SessionBuilder};
use serde_json::json;

use crate::{
    fixture::{MirrorFixture, assert_success, start, store_init},
    support::ring::{BROWSER, SITE},
};

const KEYSPACE: &str = "expired";

pub(crate) fn keeps_only_totals(fixture: &mut MirrorFixture) {
    let environment = fixture.environment(KEYSPACE);
    let node = start(&environment);
    assert_success(&store_init(&node, &environment));
    let added = node.admin(Method::POST, "/api/v1/sites", json!({"domain": SITE}));
    fixture.runtime.block_on(added);
    let log = node.path("access.log");
    let line = format!(
        "192.0.2.1 - - [03/May/2015:10:00:00 +0000] \"GET /order/3 HTTP/1.1\" 200 9 \"-\" \"{BROWSER}\"\n"
    );
    fs::write(&log, line).unwrap();
    let log = log.to_str().unwrap();
    assert_success(&node.cli(&["import", "access-log", "--site", SITE, log]));
    let builder = SessionBuilder::new().known_node_addr(fixture.cassandra.addresses()[0]);
    let session = fixture.runtime.block_on(builder.build()).unwrap();
    wait_for_kinds(fixture, &session, &["hour", "log lines", "page"]);
    assert_success(&node.cli(&["site", "set", SITE, "--archive-days", "400"]));
    wait_for_kinds(fixture, &session, &["log lines", "page"]);
}

/// Waits until the imported day has values of exactly these kinds.
fn wait_for_kinds(fixture: &MirrorFixture, session: &Session, expected: &[&str]) {
    let text = format!(
        "SELECT kind, value FROM {KEYSPACE}.checkpoints WHERE site = 1 AND day = '2015-05-03'"
    );
    block_for(|| {
        let rows: Vec<(String, Option<Vec<u8>>)> = fixture.runtime.block_on(async {
            let rows = session.query_iter(text.as_str(), ()).await.unwrap();
            rows.rows_stream().unwrap().try_collect().await.unwrap()
        });
        let present = rows
            .iter()
            .filter(|(_, value)| value.iter().flatten().next().is_some());
        let kinds: Vec<&str> = present.map(|(kind, _)| kind.as_str()).collect();
        ensure!(kinds == expected, "{kinds:?}");
        Ok(())
    });
}

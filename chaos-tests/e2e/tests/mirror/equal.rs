//! Tests that the mirror holds the same state as the nodes.

use reqwest::Method;

use crate::{
    fixture::{MirrorFixture, assert_success, start, start_joining, store_init},
    load::Load,
    rows,
    support::ring::{is_converged, wait_for_ring},
};

pub(crate) fn three_nodes(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "three_nodes";
    let mut environment = fixture.environment(KEYSPACE);
    // With an archive, the groups have group-level rows too.
    environment.push(("RINGTAIL_ARCHIVE", "own".to_owned()));
    let first = start(&environment);
    assert_success(&store_init(&first, &environment));
    // Some events arrive before the other nodes join.
    let mut load = Load::new(fixture, &first, 5);
    load.send(fixture, &first, 1_000);
    let (second, third) = (
        start_joining(&first, &environment),
        start_joining(&first, &environment),
    );
    let nodes = [first, second, third];
    let token = nodes[0].token();
    for node in &nodes {
        let converged = wait_for_ring(node, &token, "converged on three nodes", |ring| {
            is_converged(ring, 3)
        });
        fixture.runtime.block_on(converged);
    }
    for round in 0..6 {
        load.send(fixture, &nodes[round % 3], 250);
    }
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
    for node in &nodes {
        let archive_request = node.send(Method::POST, "/api/v1/archive/seal", Some(&token), "{}");
        let (status, response) = fixture.runtime.block_on(archive_request);
        assert!(status.is_success(), "{status} {response}");
    }
    // After this, every node has applied the archive entries.
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
    // The rows themselves must be equal, not only the state derived from them.
    let mirror = fixture.mirror(&nodes[0], KEYSPACE);
    let [first, ..] = nodes;
    let data = fixture.runtime.block_on(first.terminate());
    let compared = rows::wait_until_rows_match(fixture, data.path(), &mirror, load.sites);
    assert!(compared > 200, "{compared}");
}

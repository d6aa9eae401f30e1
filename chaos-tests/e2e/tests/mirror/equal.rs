//! The mirror holds what the nodes hold.

use reqwest::Method;

use crate::{
    load::Load,
    rows,
    shared::{Shared, assert_success, start, start_joining, store_init},
    support::ring::{is_settled, until_ring},
};

pub(crate) fn three_nodes(shared: &mut Shared) {
    const KEYSPACE: &str = "three_nodes";
    let mut environment = shared.environment(KEYSPACE);
    // So that the groups have rows of their own.
    environment.push(("RINGTAIL_ARCHIVE", "own".to_owned()));
    let first = start(&environment);
    assert_success(&store_init(&first, &environment));
    // Some of it is there before the others come.
    let mut load = Load::new(shared, &first, 5);
    load.send(shared, &first, 1_000);
    let (second, third) = (
        start_joining(&first, &environment),
        start_joining(&first, &environment),
    );
    let nodes = [first, second, third];
    let token = nodes[0].token();
    for node in &nodes {
        let settled = until_ring(node, &token, "settled on three", |ring| is_settled(ring, 3));
        shared.runtime.block_on(settled);
    }
    for round in 0..6 {
        load.send(shared, &nodes[round % 3], 250);
    }
    load.until_equal(shared, &nodes, KEYSPACE);
    for node in &nodes {
        let sealed = node.send(Method::POST, "/api/v1/archive/seal", Some(&token), "{}");
        let (status, answer) = shared.runtime.block_on(sealed);
        assert!(status.is_success(), "{status} {answer}");
    }
    // By then every node has applied the seals.
    load.until_equal(shared, &nodes, KEYSPACE);
    // Not only the state that follows from the rows is the same, but the rows are.
    let mirror = shared.mirror(&nodes[0], KEYSPACE);
    let [first, ..] = nodes;
    let data = shared.runtime.block_on(first.terminate());
    let compared = rows::until_same(shared, data.path(), &mirror, load.sites);
    assert!(compared > 200, "{compared}");
}

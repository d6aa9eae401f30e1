//! Tests that a node that lost its disk gets its rows from the mirror.

use std::time::{Duration, Instant};

use crate::{
    evicted::metric,
    fixture::{
        Environment, MirrorFixture, assert_success, borrow_environment, start, start_joining,
        store_init,
    },
    load::Load,
    outage::wait_until_converged,
    support::TestNode,
};

const SENT_BYTES_METRIC: &str = "ringtail_replicate_snapshot_sent_bytes_total";
const MIRROR_BYTES_METRIC: &str = "ringtail_replicate_snapshot_elsewhere_bytes_total";

pub(crate) fn from_the_mirror(fixture: &mut MirrorFixture) {
    const KEYSPACE: &str = "replaced";
    let mut environment = fixture.environment(KEYSPACE);
    // With an archive the log is retained for a while, and a new replica would catch up from it.
    environment.push(("RINGTAIL_ARCHIVE", "none".to_owned()));
    let first = start(&environment);
    assert_success(&store_init(&first, &environment));
    let (second, third) = (
        start_joining(&first, &environment),
        start_joining(&first, &environment),
    );
    let mut nodes = vec![first, second, third];
    wait_until_converged(fixture, &nodes);
    let mut load = Load::new(fixture, &nodes[0], 8);
    load.send(fixture, &nodes[0], 8_000);
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
    // A graceful shutdown truncates the log up to the checkpoints. Otherwise a new replica would catch up from the log.
    for position in 0..2 {
        let data = fixture.runtime.block_on(nodes.remove(position).terminate());
        let node = TestNode::start_with(data, &[], &borrow_environment(&environment));
        nodes.insert(position, node);
        wait_until_converged(fixture, &nodes);
    }

    let (took, sent, read) = replace(fixture, &mut nodes, &environment);
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);
    println!("{sent} bytes came from peers, {read} from the mirror, in {took:.1?}");
    assert!(read > 0, "nothing came from the mirror");
    let sent_beside_mirror = sent;

    // While Cassandra is unresponsive, peers send everything, without a long delay.
    fixture.cassandra.node(0).freeze().unwrap();
    let (took, sent, read) = replace(fixture, &mut nodes, &environment);
    println!("{sent} bytes came from peers, none from frozen servers, in {took:.1?}");
    assert!(
        sent > sent_beside_mirror && read == 0,
        "{sent} bytes came from peers, {read} from frozen servers"
    );
    fixture.cassandra.node(0).thaw().unwrap();
    load.wait_until_mirrored(fixture, &nodes, KEYSPACE);

    // With the setting off, the rows also come from peers.
    environment.push(("RINGTAIL_MIRROR_FILLS_REPLICAS", "false".to_owned()));
    let (_, sent, read) = replace(fixture, &mut nodes, &environment);
    assert!(sent > 0 && read == 0, "{read} bytes came from the mirror");
}

/// Restarts the last node with an empty disk. Returns the time taken, the bytes sent by its peers and the bytes it read
/// from the mirror.
fn replace(
    fixture: &MirrorFixture,
    nodes: &mut Vec<TestNode>,
    environment: &Environment,
) -> (Duration, u64, u64) {
    let lost = nodes.pop().unwrap();
    let address = lost.peer.clone();
    drop(lost.kill());
    let sent = |nodes: &[TestNode]| {
        let sent = nodes
            .iter()
            .map(|node| metric(fixture, node, SENT_BYTES_METRIC));
        sent.sum::<u64>()
    };
    let before = sent(nodes);
    let started_at = Instant::now();
    let replacement = nodes[0].start_replacement(&address, &borrow_environment(environment));
    nodes.push(replacement);
    wait_until_converged(fixture, nodes);
    let took = started_at.elapsed();
    let (replacement, others) = nodes.split_last().unwrap();
    (
        took,
        sent(others) - before,
        metric(fixture, replacement, MIRROR_BYTES_METRIC),
    )
}

//! A machine that lost its disk, and gets its rows from the mirror.

use std::time::{Duration, Instant};

use crate::{
    evicted::metric,
    load::Load,
    outage::settle,
    shared::{Environment, Shared, assert_success, plain, start, start_joining, store_init},
    support::TestNode,
};

const SENT: &str = "ringtail_replicate_snapshot_sent_bytes_total";
const READ: &str = "ringtail_replicate_snapshot_elsewhere_bytes_total";

pub(crate) fn from_the_mirror(shared: &mut Shared) {
    const KEYSPACE: &str = "replaced";
    let mut environment = shared.environment(KEYSPACE);
    // What is archived keeps its log for a while, which a new replica would get.
    environment.push(("RINGTAIL_ARCHIVE", "none".to_owned()));
    let first = start(&environment);
    assert_success(&store_init(&first, &environment));
    let (second, third) = (
        start_joining(&first, &environment),
        start_joining(&first, &environment),
    );
    let mut nodes = vec![first, second, third];
    settle(shared, &nodes);
    let mut load = Load::new(shared, &nodes[0], 8);
    load.send(shared, &nodes[0], 8_000);
    load.until_equal(shared, &nodes, KEYSPACE);
    // Who ends in order gives up the log behind its checkpoints: else a new replica would get that.
    for place in 0..2 {
        let data = shared.runtime.block_on(nodes.remove(place).terminate());
        let node = TestNode::start_with(data, &[], &plain(&environment));
        nodes.insert(place, node);
        settle(shared, &nodes);
    }

    let (took, sent, read) = replace(shared, &mut nodes, &environment);
    load.until_equal(shared, &nodes, KEYSPACE);
    println!("{sent} bytes came from peers, {read} from the mirror, in {took:.1?}");
    assert!(read > 0, "nothing came from the mirror");
    let sent_beside_mirror = sent;

    // While the servers answer nothing, peers send all of it, and nobody waits long for that.
    shared.cassandra.node(0).freeze().unwrap();
    let (took, sent, read) = replace(shared, &mut nodes, &environment);
    println!("{sent} bytes came from peers, none from frozen servers, in {took:.1?}");
    assert!(
        sent > sent_beside_mirror && read == 0,
        "{sent} bytes came from peers, {read} from frozen servers"
    );
    shared.cassandra.node(0).thaw().unwrap();
    load.until_equal(shared, &nodes, KEYSPACE);

    // Who does not want it has it from peers, too.
    environment.push(("RINGTAIL_MIRROR_FILLS_REPLICAS", "false".to_owned()));
    let (_, sent, read) = replace(shared, &mut nodes, &environment);
    assert!(sent > 0 && read == 0, "{read} bytes came from the mirror");
}

/// Takes the last node's disk away and starts it anew; how long that took, what the others sent, and what the new one read
/// from the mirror.
fn replace(
    shared: &Shared,
    nodes: &mut Vec<TestNode>,
    environment: &Environment,
) -> (Duration, u64, u64) {
    let lost = nodes.pop().unwrap();
    let address = lost.peer.clone();
    drop(lost.kill());
    let sent = |nodes: &[TestNode]| {
        let sent = nodes.iter().map(|node| metric(shared, node, SENT));
        sent.sum::<u64>()
    };
    let before = sent(nodes);
    let made = nodes[0].cli(&["token", "create"]);
    let token = String::from_utf8(made.stdout).unwrap();
    let arguments = [
        "--peer",
        &address,
        "--join",
        &nodes[0].peer,
        "--token",
        token.trim(),
    ];
    let begin = Instant::now();
    let data = tempfile::tempdir().unwrap();
    let back = TestNode::start_with(data, &arguments, &plain(environment));
    nodes.push(back);
    settle(shared, nodes);
    let took = begin.elapsed();
    let (back, others) = nodes.split_last().unwrap();
    (took, sent(others) - before, metric(shared, back, READ))
}

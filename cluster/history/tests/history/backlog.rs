//! Tests of the report of the objects that a replica lacks.

use std::{fs, sync::atomic::Ordering};

use ringtail_history::HistoryOptions;
use ringtail_proto::LogIndex;

use crate::support::{GROUP, Ring, RingNode, eager, wait_until};

/// Archives `count` objects on the leader, and returns the index at which the follower has applied them.
async fn archive(leader: &RingNode, follower: &RingNode, count: u64) -> LogIndex {
    for visitor in 1..=count {
        leader.submit(visitor..visitor + 1).await;
        leader.archive_all().await;
    }
    let applied = |node: &RingNode| {
        node.partitions()
            .group(GROUP)
            .unwrap()
            .applied()
            .unwrap()
            .index
    };
    let index = applied(leader);
    wait_until("the follower has applied the changes", async || {
        applied(follower) >= index && follower.objects() == leader.objects()
    })
    .await;
    index
}

/// Returns whether the node is complete at the index, and its numbers of waiting and lost objects.
fn backlog(node: &RingNode, index: LogIndex) -> (bool, usize, usize) {
    let backlog = node.archiver.backlog(GROUP).unwrap();
    (
        backlog.complete_through >= index,
        backlog.waiting,
        backlog.lost,
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn replica_is_complete_once_one_round_has_fetched_all_objects() {
    let ring = Ring::new(eager());
    let [first, second, _third] = ring.bootstrap_three().await;
    let index = archive(&first, &second, 20).await;
    assert_eq!(backlog(&second, index), (false, 0, 0));

    ring.free.0.store(0, Ordering::Relaxed);
    second.archiver.run_once(false).await;
    assert_eq!(backlog(&second, index), (false, 20, 0));

    ring.free.0.store(u64::MAX, Ordering::Relaxed);
    assert_eq!(second.archiver.run_once(false).await.copies, 20);
    assert_eq!(backlog(&second, index), (true, 0, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn object_without_a_copy_is_lost_and_does_not_keep_the_replica_incomplete() {
    let ring = Ring::new(eager());
    let node = ring.bootstrap().await;
    let index = archive(&node, &node, 1).await;
    // This purges the log entries from which the object could be recreated.
    node.checkpoint().await;
    let object = node.objects().into_values().next().unwrap();
    let path = std::str::from_utf8(&object.path).unwrap();
    fs::remove_file(node.directory().join("archive").join(path)).unwrap();
    assert!(node.archiver.schedule_repair(&object).unwrap());
    node.archiver.run_once(false).await;
    assert_eq!(backlog(&node, index), (true, 0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn peer_that_is_down_is_awaited_for_a_limited_time() {
    for (fetch_wait_ms_max, is_complete) in [(3_600_000, false), (0, true)] {
        let ring = Ring::new(HistoryOptions {
            fetch_wait_ms_max,
            ..eager()
        });
        let [first, second, _third] = ring.bootstrap_three().await;
        // Without a checkpoint, the second node cannot recreate the object.
        let index = archive(&first, &second, 1).await;
        ring.peers.disconnect(1);
        second.archiver.run_once(false).await;
        assert_eq!(backlog(&second, index), (is_complete, 1, 0));
    }
}

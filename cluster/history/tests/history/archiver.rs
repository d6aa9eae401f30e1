//! Tests of archiving, fetching, merging and repair with real groups, the real log and real directories.

use std::{fs, sync::atomic::Ordering};

use ringtail_archive::{
    Archive, ArchiveError, ArchiveOptions, BuiltObject, ObjectPath, StoreLocation, verify,
};
use ringtail_history::{Archiver, HistoryOptions};
use ringtail_proto::{
    GroupId,
    stored::{ArchiveChange, ArchiveObject},
};

use crate::support::{
    GROUP, Ring, add_two_voters, eager,
    faults::{ALWAYS, FaultStore, StoreFault},
    tidy, wait_until,
};

fn bucket() -> ArchiveOptions {
    ArchiveOptions {
        retry_ms_max: 200,
        ..ArchiveOptions::new(StoreLocation::parse("s3://bucket").unwrap())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn archiving_survives_leader_changes_and_every_node_has_every_object() {
    let ring = Ring::new(eager());
    let [first, second, third] = ring.bootstrap_three().await;
    first.submit(1..4).await;
    first.archive_all().await;
    second.take_leadership(&first).await;
    second.submit(4..7).await;
    second.archive_all().await;
    first.stop().await;
    wait_until("one of the two remaining nodes leads", async || {
        let is_leader =
            |node: &crate::support::RingNode| node.partitions().group(GROUP).unwrap().is_leader();
        is_leader(&second) || is_leader(&third)
    })
    .await;
    let leader = if second.partitions().group(GROUP).unwrap().is_leader() {
        &second
    } else {
        &third
    };
    leader.submit(7..8).await;
    leader.archive_all().await;
    for node in [&second, &third] {
        wait_until("the node has all objects", async || {
            node.archiver.run_once(false).await;
            let objects = node.objects();
            objects == leader.objects()
                && node.partitions().missing_objects(GROUP).unwrap().is_empty()
        })
        .await;
        for object in node.objects().values() {
            verify(&node.archive, object).await.unwrap();
        }
        node.assert_archived(1..8).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn log_is_purged_only_when_the_node_has_the_archived_objects() {
    let ring = Ring::new(eager());
    let [first, second, third] = ring.bootstrap_three().await;
    first.submit(1..3).await;
    first.archive_all().await;
    let archived = first
        .partitions()
        .archive_state(GROUP)
        .unwrap()
        .archived
        .unwrap();
    let durable_index = |node: &crate::support::RingNode| {
        let status = node.partitions().status();
        let status = status.iter().find(|status| status.group == GROUP).unwrap();
        status.durable_index.unwrap_or_default()
    };
    wait_until("the second node applies the archive change", async || {
        second.checkpoint().await;
        second.partitions().archive_state(GROUP).unwrap().archived == Some(archived)
    })
    .await;
    assert!(
        durable_index(&second) < archived,
        "the second node does not have the objects yet"
    );
    let round = second.archiver.run_once(false).await;
    assert!(round.copies > 0 && round.failures == 0, "{round:?}");
    wait_until("the second node's durable index advances", async || {
        second.checkpoint().await;
        durable_index(&second) >= archived
    })
    .await;
    drop(third);
}

#[tokio::test(flavor = "multi_thread")]
async fn object_that_no_peer_has_is_recreated_from_the_log() {
    let ring = Ring::new(eager());
    let [first, second, third] = ring.bootstrap_three().await;
    first.submit(1..4).await;
    first.archive_all().await;
    // The only node with the object is lost, including its disk.
    for id in 1..=3 {
        ring.peers.remove(id);
    }
    wait_until("the archive change is applied", async || {
        second
            .partitions()
            .archive_manifest(GROUP)
            .unwrap()
            .archived
            .is_some()
    })
    .await;
    // The node needs a checkpoint before it has all verdicts of the object.
    second.checkpoint().await;
    let round = second.archiver.run_once(false).await;
    assert!(round.copies > 0 && round.failures == 0, "{round:?}");
    second.assert_tidy().await;
    second.assert_archived(1..4).await;
    drop(third);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_object_is_fetched_again() {
    let ring = Ring::new(eager());
    let [first, second, third] = ring.bootstrap_three().await;
    first.submit(1..4).await;
    first.archive_all().await;
    wait_until("the second node has all objects", async || {
        second.archiver.run_once(false).await;
        second.objects() == first.objects()
            && second
                .partitions()
                .missing_objects(GROUP)
                .unwrap()
                .is_empty()
    })
    .await;
    second.checkpoint().await;
    let object = second.objects().into_values().next().unwrap();
    let path = std::str::from_utf8(&object.path).unwrap();
    let file = second.directory().join("archive").join(path);
    let mut bytes = fs::read(&file).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, bytes).unwrap();
    let error = verify(&second.archive, &object).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    assert_eq!(second.archiver.run_once(false).await.copies, 1);
    second.assert_tidy().await;
    drop(third);
}

#[tokio::test(flavor = "multi_thread")]
async fn small_objects_are_merged_and_deleted_on_every_node() {
    let ring = Ring::new(tidy());
    let [first, second, third] = ring.bootstrap_three().await;
    for visitor in 1..6 {
        first.submit(visitor..visitor + 1).await;
        first.archive_all().await;
    }
    wait_until("one object is left of each table", async || {
        first.archiver.run_once(true).await;
        first.objects().len() == 1 && first.listed().await.len() == 1
    })
    .await;
    first.assert_archived(1..6).await;
    wait_until("the second node has only the merged object", async || {
        second.archiver.run_once(false).await;
        second.objects() == first.objects() && second.listed().await == first.listed().await
    })
    .await;
    second.assert_tidy().await;
    second.assert_archived(1..6).await;
    drop(third);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_merged_object_that_was_lost_with_its_leader_is_merged_again() {
    let ring = Ring::new(eager());
    let [first, second, third] = ring.bootstrap_three().await;
    for visitor in 1..4 {
        first.submit(visitor..visitor + 1).await;
        first.archive_all().await;
    }
    wait_until(
        "the second node has all objects and has purged their log",
        async || {
            second.archiver.run_once(false).await;
            second.checkpoint().await;
            second.objects() == first.objects()
                && second
                    .partitions()
                    .missing_objects(GROUP)
                    .unwrap()
                    .is_empty()
        },
    )
    .await;
    let merging = Archiver::new(
        first.partitions().clone(),
        first.archive.clone(),
        std::sync::Arc::new(ring.peers.clone()),
        HistoryOptions {
            grace_ms: u64::MAX >> 1,
            ..tidy()
        },
    );
    wait_until("all objects are merged", async || {
        merging.run_once(false).await;
        first.objects().len() == 1
    })
    .await;
    for id in 1..=3 {
        ring.peers.remove(id);
    }
    wait_until(
        "the second node recreates the merged object without a peer",
        async || {
            second.archiver.run_once(false).await;
            second.objects() == first.objects()
                && second
                    .partitions()
                    .missing_objects(GROUP)
                    .unwrap()
                    .is_empty()
        },
    )
    .await;
    second.assert_archived(1..4).await;
    drop(third);
}

#[tokio::test(flavor = "multi_thread")]
async fn permanently_lost_object_does_not_block_garbage_collection() {
    let ring = Ring::new(tidy());
    let node = ring.bootstrap().await;
    node.submit(1..2).await;
    node.archive_all().await;
    // This purges the object's log entries too.
    node.checkpoint().await;
    let gone = node.objects().into_values().next().unwrap();
    let path = std::str::from_utf8(&gone.path).unwrap();
    fs::remove_file(node.directory().join("archive").join(path)).unwrap();
    assert!(node.archiver.schedule_repair(&gone).unwrap());
    for visitor in 2..5 {
        node.submit(visitor..visitor + 1).await;
        node.checkpoint().await;
        node.archiver.run_once(true).await;
    }
    wait_until(
        "the other objects are merged and their inputs deleted",
        async || {
            node.checkpoint().await;
            node.archiver.run_once(true).await;
            let state = node.partitions().archive_state(GROUP).unwrap();
            state.first_unarchived.is_none()
                && node.objects().len() == 2
                && node.listed().await.len() == 1
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_archive_change_leaves_no_objects() {
    let ring = Ring::new(eager());
    let store = FaultStore::new();
    let archive = Archive::open_store(std::sync::Arc::new(store.clone()), bucket(), "ring");
    let node = ring
        .start_with_archive(1, &[GROUP], archive.await.unwrap())
        .await;
    node.initialize().await;
    node.submit(1..3).await;
    node.checkpoint().await;
    let writes = store.writes();
    let gate = store.hold_writes().await;
    let round = tokio::join!(node.archiver.run_once(true), async {
        wait_until("the object is being written", async || {
            store.writes() > writes
        })
        .await;
        // The same entries are archived concurrently.
        let limits = ringtail_partition::ArchiveBatchLimits {
            bytes_max: u64::MAX,
            events_max: u64::MAX,
        };
        let unarchived = node
            .partitions()
            .unarchived_batch(GROUP, limits)
            .await
            .unwrap()
            .unwrap();
        let state = node.partitions().archive_state(GROUP).unwrap();
        let change = ArchiveChange {
            seal: Some(unarchived.range),
            term: state.leading_term.unwrap(),
            ..ArchiveChange::default()
        };
        assert!(
            node.partitions()
                .change_archive(GROUP, change)
                .await
                .unwrap()
        );
        drop(gate);
    });
    assert_eq!((round.0.archived_ranges, round.0.failures), (0, 0));
    assert!(node.objects().is_empty());
    node.assert_tidy().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn archive_change_from_an_earlier_term_is_rejected_and_leaves_no_objects() {
    let ring = Ring::new(eager());
    let store = FaultStore::new();
    let node = async |id: u64, hosted: &[GroupId]| {
        let options = ArchiveOptions {
            retry_ms_max: crate::support::TIMEOUT.as_millis() as u64,
            ..bucket()
        };
        let archive = Archive::open_store(std::sync::Arc::new(store.clone()), options, "ring");
        ring.start_with_archive(id, hosted, archive.await.unwrap())
            .await
    };
    let first = node(1, &[GROUP]).await;
    first.initialize().await;
    let others = [node(2, &[]).await, node(3, &[]).await];
    let [first, second, _third] = add_two_voters(first, others).await;
    first.submit(1..3).await;
    first.checkpoint().await;
    let gate = store.hold_writes().await;
    let before = store.writes();
    let round = tokio::join!(first.archiver.run_once(true), async {
        wait_until("the object is being written", async || {
            store.writes() > before
        })
        .await;
        second.take_leadership(&first).await;
        first.take_leadership(&second).await;
        // The first node's proposals are accepted again.
        first.submit(3..4).await;
        drop(gate);
    });
    assert_eq!((round.0.archived_ranges, round.0.failures), (0, 0));
    assert!(first.objects().is_empty());
    first.assert_tidy().await;
    first.archive_all().await;
    first.assert_archived(1..4).await;
    first.assert_tidy().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn gc_deletes_orphans_of_earlier_leaders_and_keeps_referenced_objects() {
    let ring = Ring::new(tidy());
    let store = FaultStore::new();
    let archive = Archive::open_store(std::sync::Arc::new(store.clone()), bucket(), "ring");
    let node = ring
        .start_with_archive(1, &[GROUP], archive.await.unwrap())
        .await;
    node.initialize().await;
    node.submit(1..3).await;
    node.archive_all().await;
    let referenced = node.objects().into_values().next().unwrap();
    // Store one object as if from an earlier leader and one as if from a future leader.
    for term in [0, 1_000] {
        let bytes = node.archive.get(&referenced).await.unwrap();
        let left = BuiltObject {
            object: referenced.clone(),
            bytes,
        };
        node.archive.put(&left.with_term(term)).await.unwrap();
    }
    assert_eq!(node.listed().await.len(), 3);
    wait_until("the orphan is deleted", async || {
        node.archiver.run_once(false).await;
        node.listed().await.len() == 2
    })
    .await;
    let kept = node.listed().await;
    assert!(kept.iter().any(|path| path.contains("-1000-")), "{kept:?}");
    node.assert_archived(1..3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn gc_lists_the_folder_of_an_earlier_day_only_after_a_change_or_a_start() {
    let ring = Ring::new(tidy());
    let (node, _store) = ring.bootstrap_with_bucket().await;
    node.submit(1..3).await;
    node.archive_all().await;
    let mut object = node.objects().into_values().next().unwrap();
    let (path, bytes) = (
        ObjectPath::from_object(&object).unwrap(),
        node.archive.get(&object).await.unwrap(),
    );
    for day in ["2001-01-01", "2001-01-02"] {
        object.path = ObjectPath {
            received: day.parse().unwrap(),
            ..path
        }
        .to_string()
        .into();
        node.archive
            .put(&BuiltObject {
                object: object.clone(),
                bytes: bytes.clone(),
            })
            .await
            .unwrap();
    }
    assert_eq!(node.archiver.run_once(false).await.deletes, 0);

    (object.first_index, object.last_index) = (1_000, 1_000);
    for (added, removed) in [(vec![object.clone()], vec![]), (vec![], vec![object.path])] {
        let change = ArchiveChange {
            added,
            removed,
            term: path.term,
            ..ArchiveChange::default()
        };
        assert!(
            node.partitions()
                .change_archive(GROUP, change)
                .await
                .unwrap()
        );
    }
    assert_eq!(node.archiver.run_once(false).await.deletes, 1);
    let restarted = ring.archiver(node.partitions(), &node.archive);
    assert_eq!(restarted.run_once(false).await.deletes, 1);
    node.assert_tidy().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unavailable_bucket_delays_archiving_without_data_loss() {
    let ring = Ring::new(eager());
    let store = FaultStore::new();
    let archive = Archive::open_store(std::sync::Arc::new(store.clone()), bucket(), "ring");
    let node = ring
        .start_with_archive(1, &[GROUP], archive.await.unwrap())
        .await;
    node.initialize().await;
    node.submit(1..2).await;
    node.archive_all().await;
    store.set(StoreFault::Unavailable, ALWAYS);
    for visitor in 2..5 {
        node.submit(visitor..visitor + 1).await;
        node.checkpoint().await;
        let round = node.archiver.run_once(true).await;
        assert_eq!((round.archived_ranges, round.failures), (0, 1));
    }
    store.set(StoreFault::Unavailable, 0);
    store.set(StoreFault::ResponseLost, 3);
    store.set(StoreFault::HalfWritten, 2);
    // Archiving does not depend on listings, which do not show the new objects yet.
    let listed = node.listed().await;
    store.set_lists_lag(true);
    node.archive_all().await;
    assert_eq!(node.listed().await, listed);
    node.assert_archived(1..5).await;
    store.set_lists_lag(false);
    assert!(node.listed().await.len() > listed.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn full_archive_delays_archiving_without_data_loss() {
    let ring = Ring::new(eager());
    let store = FaultStore::new();
    let archive = Archive::open_store(std::sync::Arc::new(store.clone()), bucket(), "ring");
    let node = ring
        .start_with_archive(1, &[GROUP], archive.await.unwrap())
        .await;
    node.initialize().await;
    node.submit(1..3).await;
    node.checkpoint().await;
    store.set(StoreFault::Full, ALWAYS);
    let round = node.archiver.run_once(true).await;
    assert_eq!((round.archived_ranges, round.failures), (0, 1));
    store.set(StoreFault::Full, 0);
    node.archive_all().await;
    node.assert_archived(1..3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nearly_full_disk_allows_archiving_and_defers_merges() {
    let ring = Ring::new(tidy());
    let node = ring.bootstrap().await;
    for visitor in 1..4 {
        // Less than the reserve, and more than a quarter of it.
        ring.free.0.store(500_000, Ordering::Relaxed);
        node.submit(visitor..visitor + 1).await;
        wait_until("the entries are archived", async || {
            node.checkpoint().await;
            node.archiver.run_once(true).await;
            let state = node.partitions().archive_state(GROUP).unwrap();
            state.first_unarchived.is_none()
        })
        .await;
    }
    assert!(node.objects().len() >= 3, "merges are deferred");
    ring.free.0.store(200_000, Ordering::Relaxed);
    node.submit(4..5).await;
    node.checkpoint().await;
    let round = node.archiver.run_once(true).await;
    assert_eq!((round.archived_ranges, round.failures), (0, 1));
    ring.free.0.store(u64::MAX, Ordering::Relaxed);
    node.archive_all().await;
    wait_until("the objects are merged", async || {
        node.archiver.run_once(true).await;
        node.objects().len() == 1
    })
    .await;
    node.assert_archived(1..5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn archive_batches_respect_the_event_limit_and_cover_all_events() {
    let ring = Ring::new(crate::support::with_batch_events_max(7));
    let node = ring.bootstrap().await;
    node.submit(1..5).await;
    node.archive_all().await;
    assert!(node.objects().values().all(|object| object.rows <= 7));
    node.assert_archived(1..5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_object_does_not_block_merges() {
    let ring = Ring::new(tidy());
    let (node, _bucket) = ring.bootstrap_with_bucket().await;
    node.submit(1..2).await;
    node.archive_all().await;
    let lost = node.objects().into_keys().next().unwrap();
    node.archive
        .delete(str::from_utf8(&lost).unwrap())
        .await
        .unwrap();
    for visitor in 2..4 {
        node.submit(visitor..visitor + 1).await;
        node.archive_all().await;
    }
    wait_until("the other objects are merged", async || {
        node.archiver.run_once(false).await;
        node.objects().len() == 2
    })
    .await;
    assert!(node.objects().contains_key(&lost));
}

#[tokio::test(flavor = "multi_thread")]
async fn object_that_a_merge_cannot_read_is_fetched_again_and_merged() {
    let ring = Ring::new(tidy());
    let [first, second, third] = ring.bootstrap_three().await;
    // There are too few objects for a merge while the day lasts.
    first.submit(1..2).await;
    first.archive_all().await;
    let damaged = first.objects().into_values().next().unwrap();
    wait_until("the second node has the object", async || {
        second.archiver.run_once(false).await;
        second.objects() == first.objects()
            && second
                .partitions()
                .missing_objects(GROUP)
                .unwrap()
                .is_empty()
    })
    .await;
    let file = |node: &crate::support::RingNode, object: &ArchiveObject| {
        let path = std::str::from_utf8(&object.path).unwrap();
        node.directory().join("archive").join(path)
    };
    let good = fs::read(file(&first, &damaged)).unwrap();
    fs::write(file(&first, &damaged), &good[1..]).unwrap();
    for visitor in 2..4 {
        first.submit(visitor..visitor + 1).await;
        first.archive_all().await;
    }
    wait_until("all objects are merged", async || {
        first.archiver.run_once(false).await;
        first.objects().len() == 1
    })
    .await;
    first.assert_archived(1..4).await;
    drop((second, third));
}

//! Tests with injected object store faults: no acknowledged data is lost, and no wrong data is returned.
//!
//! The tests use tokio's paused clock, so that waiting takes no real time.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures::TryStreamExt;
use ringtail_archive::{
    Archive, ArchiveError, ArchiveOptions, ArchiveSelection, BuiltObject, Replay, StoreLocation,
};
use ringtail_proto::{LogIndex, SiteId, stored::ArchiveObject};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    common::{
        faults::{ALWAYS, FaultStore, StoreFault},
        log::{LogGenerator, ResolvedItem, TestEntry, build_objects, items_of_site, resolve_item},
    },
    stores::large,
};

fn options() -> ArchiveOptions {
    ArchiveOptions {
        part_bytes_max: 1 << 10,
        // Disable the cache, so that every read reaches the store.
        cached_bytes_max: 0,
        ..ArchiveOptions::new(StoreLocation::parse("s3://memory").unwrap())
    }
}

async fn open(store: &FaultStore) -> Arc<Archive> {
    let store = Arc::new(store.clone());
    Arc::new(Archive::open_store(store, options(), "ring").await.unwrap())
}

fn log_and_objects(seed: u64) -> (Vec<TestEntry>, Vec<BuiltObject>) {
    let log = LogGenerator::new(seed, 2).entries(50);
    let built = log
        .chunks(10)
        .flat_map(|part| build_objects(1, part))
        .collect();
    (log, built)
}

fn objects(built: &[BuiltObject]) -> Vec<ArchiveObject> {
    built.iter().map(|built| built.object.clone()).collect()
}

/// Returns the items up to the first error, and that error.
async fn replay(
    archive: &Arc<Archive>,
    objects: &[ArchiveObject],
) -> (Vec<ResolvedItem>, Option<ArchiveError>) {
    let selection = ArchiveSelection::for_site(SiteId(1), LogIndex(0)..=LogIndex(u64::MAX));
    let mut replay = Replay::new(archive.clone(), objects, selection).unwrap();
    let mut items = Vec::new();
    loop {
        match replay.next().await {
            Ok(Some(item)) => items.push(resolve_item(&item)),
            Ok(None) => return (items, None),
            Err(error) => return (items, Some(error)),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn transient_faults_are_retried_transparently() {
    let transient = [
        StoreFault::Unavailable,
        StoreFault::ResponseLost,
        StoreFault::Hang,
        StoreFault::HalfWritten,
        StoreFault::TruncatedRead,
    ];
    for fault in transient {
        let store = FaultStore::new();
        // A truncated cluster file is a permanent error that needs an operator, so skip that fault while opening.
        store.set(
            fault,
            if fault == StoreFault::HalfWritten {
                0
            } else {
                2
            },
        );
        let archive = open(&store).await;
        let (log, built) = log_and_objects(1);
        for object in &built {
            store.set(fault, 3);
            archive.put(object).await.unwrap();
        }
        store.set(fault, 3);
        let (items, error) = replay(&archive, &objects(&built)).await;
        assert!(error.is_none(), "{fault:?}: {error:?}");
        assert_eq!(items, items_of_site(&log, 1), "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_persistent_outage_fails_within_the_retry_limit() {
    for fault in [
        StoreFault::Unavailable,
        StoreFault::ResponseLost,
        StoreFault::HalfWritten,
    ] {
        let store = FaultStore::new();
        let archive = open(&store).await;
        let (_, built) = log_and_objects(2);
        store.set(fault, ALWAYS);
        let started = Instant::now();
        // Small enough for one request.
        let small = built.iter().min_by_key(|built| built.bytes.len()).unwrap();
        let single_part_options = ArchiveOptions {
            part_bytes_max: 1 << 20,
            ..options()
        };
        let single_part_archive = {
            store.set(fault, 0);
            let archive =
                Archive::open_store(Arc::new(store.clone()), single_part_options, "ring").await;
            store.set(fault, ALWAYS);
            archive.unwrap()
        };
        let error = single_part_archive.put(small).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Unavailable { .. }), "{error}");
        let waited_ms = started.elapsed().as_millis() as u64;
        assert!(waited_ms <= options().retry_ms_max, "{waited_ms} ms");
        store.set(fault, 0);
        // The leftovers of the failed write are never returned as the object.
        match archive.get(&small.object).await {
            Ok(bytes) => assert_eq!(bytes, small.bytes),
            Err(ArchiveError::Missing { .. } | ArchiveError::Damaged { .. }) => {}
            Err(error) => panic!("{fault:?}: {error}"),
        }
        archive.put(small).await.unwrap();
        assert_eq!(archive.get(&small.object).await.unwrap(), small.bytes);
    }
}

#[tokio::test(start_paused = true)]
async fn an_interrupted_upload_leaves_no_object() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let (_, built) = log_and_objects(3);
    let large = built.iter().max_by_key(|built| built.bytes.len()).unwrap();
    assert!(large.bytes.len() > 4 << 10, "several parts");
    store.set(StoreFault::Unavailable, ALWAYS);
    let error = archive.put(large).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Unavailable { .. }), "{error}");
    store.set(StoreFault::Unavailable, 0);
    let error = archive.get(&large.object).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Missing { .. }), "{error}");
    assert!(!archive.contains(&large.object).await.unwrap());
    archive.put(large).await.unwrap();
    assert_eq!(archive.get(&large.object).await.unwrap(), large.bytes);
}

#[tokio::test(start_paused = true)]
async fn an_upload_that_fails_or_hangs_is_aborted() {
    let object = large(20 << 10);
    for fault in [
        StoreFault::PartRejected,
        StoreFault::PartHangs,
        StoreFault::ResponseLost,
    ] {
        let store = FaultStore::new();
        let archive = open(&store).await;
        store.set(fault, ALWAYS);
        let error = archive.put(&object).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Unavailable { .. }), "{error}");
        let aborted = async {
            while store.open_uploads() > 0 {
                sleep(Duration::from_secs(1)).await;
            }
        };
        let aborted = timeout(Duration::from_secs(60), aborted).await;
        assert!(aborted.is_ok(), "{fault:?}: {}", store.open_uploads());
    }
}

#[tokio::test(start_paused = true)]
async fn an_upload_limits_its_concurrent_parts() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let object = large(20 << 10);
    archive.put(&object).await.unwrap();
    assert_eq!(archive.get(&object.object).await.unwrap(), object.bytes);
    assert_eq!(store.peak_concurrent_parts(), 4, "of 20");
}

#[tokio::test(start_paused = true)]
async fn an_archive_works_on_a_file_system_without_hard_links() {
    let store = FaultStore::new();
    store.set(StoreFault::NoLinks, ALWAYS);
    open(&store).await;
    let store = Arc::new(store);
    let other = Archive::open_store(store, options(), "another ring").await;
    let error = other.unwrap_err();
    assert!(
        matches!(error, ArchiveError::OtherCluster { .. }),
        "{error}"
    );
}

#[tokio::test(start_paused = true)]
async fn an_hour_without_the_store_loses_nothing() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let (log, built) = log_and_objects(4);
    store.set(StoreFault::Unavailable, ALWAYS);
    let (mut waiting, started) = (built.clone(), Instant::now());
    let mut failures = 0;
    while let Some(next) = waiting.first() {
        match archive.put(next).await {
            Ok(()) => drop(waiting.remove(0)),
            Err(ArchiveError::Unavailable { .. }) => failures += 1,
            Err(error) => panic!("{error}"),
        }
        if started.elapsed().as_secs() > 3_600 {
            store.set(StoreFault::Unavailable, 0);
        }
    }
    assert!(failures > 20, "{failures}");
    let (items, error) = replay(&archive, &objects(&built)).await;
    assert!(error.is_none(), "{error:?}");
    assert_eq!(items, items_of_site(&log, 1));
}

#[tokio::test(start_paused = true)]
async fn lists_that_lag_hide_nothing_from_readers() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let (log, built) = log_and_objects(5);
    let count = || async {
        archive
            .list("v1")
            .try_fold(0, |n, _| async move { Ok(n + 1) })
            .await
    };
    store.set_lists_lag(true);
    for object in &built {
        archive.put(object).await.unwrap();
    }
    assert_eq!(count().await.unwrap(), 1, "only the cluster file is listed");
    let (items, error) = replay(&archive, &objects(&built)).await;
    assert!(error.is_none(), "{error:?}");
    assert_eq!(items, items_of_site(&log, 1));
    store.set_lists_lag(false);
    assert_eq!(count().await.unwrap(), built.len() + 1);
    for fault in [StoreFault::Unavailable, StoreFault::Hang] {
        store.set(fault, 1);
        assert!(count().await.is_err(), "{fault:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_flipped_bit_causes_a_reread_and_is_never_returned() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let (log, built) = log_and_objects(6);
    for object in &built {
        archive.put(object).await.unwrap();
    }
    store.set(StoreFault::Altered, 1);
    let (items, error) = replay(&archive, &objects(&built)).await;
    assert!(error.is_none(), "{error:?}");
    assert_eq!(items, items_of_site(&log, 1));
    store.set(StoreFault::Altered, ALWAYS);
    let (items, error) = replay(&archive, &objects(&built)).await;
    assert!(
        matches!(error, Some(ArchiveError::Damaged { .. })),
        "{error:?}"
    );
    assert_eq!(items, Vec::new());
}

#[tokio::test(start_paused = true)]
async fn a_missing_object_ends_a_replay_at_its_entries() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let (log, built) = log_and_objects(7);
    for object in &built {
        archive.put(object).await.unwrap();
    }
    let expected = items_of_site(&log, 1);
    for lost in &built {
        let path = std::str::from_utf8(&lost.object.path).unwrap();
        archive.delete(path).await.unwrap();
        let (items, error) = replay(&archive, &objects(&built)).await;
        assert!(
            matches!(error, Some(ArchiveError::Missing { .. })),
            "{error:?}"
        );
        assert_eq!(items, expected[..items.len()]);
        assert!(items.len() < expected.len());
        archive.put(lost).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_full_store_fails_without_retries() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let (_, built) = log_and_objects(8);
    let single_part_options = ArchiveOptions {
        part_bytes_max: 1 << 20,
        ..options()
    };
    let single_part_archive =
        Archive::open_store(Arc::new(store.clone()), single_part_options, "ring")
            .await
            .unwrap();
    let before = store.writes();
    store.set(StoreFault::Full, ALWAYS);
    let error = single_part_archive.put(&built[0]).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Full { .. }), "{error}");
    assert_eq!(error.kind(), ringtail_proto::ErrorKind::StorageFull);
    assert_eq!(store.writes(), before + 1);
    store.set(StoreFault::Full, 0);
    single_part_archive.put(&built[0]).await.unwrap();
    assert_eq!(archive.get(&built[0].object).await.unwrap(), built[0].bytes);
}

#[tokio::test(start_paused = true)]
async fn deletes_are_retried() {
    let store = FaultStore::new();
    let archive = open(&store).await;
    let (_, built) = log_and_objects(9);
    archive.put(&built[0]).await.unwrap();
    store.set(StoreFault::Unavailable, 3);
    let path = Bytes::clone(&built[0].object.path);
    archive
        .delete(std::str::from_utf8(&path).unwrap())
        .await
        .unwrap();
    assert!(!archive.contains(&built[0].object).await.unwrap());
}

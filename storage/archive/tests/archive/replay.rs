//! Tests that replay returns archived entries unchanged.

use std::sync::Arc;

use object_store::memory::InMemory;
use proptest::prelude::*;
use ringtail_archive::{
    Archive, ArchiveBuilder, ArchiveError, ArchiveSelection, BuiltObject, EntryHead, Replay,
    ReplayItem, StoreLocation,
};
use ringtail_proto::{
    DropReason, GroupId, LogIndex, SiteId, UnixMillis, Verdict,
    stored::{ArchiveObject, EventBatch, SiteEvents},
};

use crate::common::log::{
    LogGenerator, ResolvedItem, TestEntry, build_objects, items_of_site, resolve_item,
};

async fn archive() -> Arc<Archive> {
    let options = crate::common::options(StoreLocation::parse("s3://memory").unwrap());
    let store = Arc::new(InMemory::new());
    Arc::new(Archive::open_store(store, options, "ring").await.unwrap())
}

async fn put_all(archive: &Archive, built: Vec<BuiltObject>) -> Vec<ArchiveObject> {
    let mut objects = Vec::new();
    for object in built {
        archive.put(&object).await.unwrap();
        objects.push(object.object);
    }
    objects
}

async fn drain(mut replay: Replay) -> Vec<ReplayItem> {
    let mut items = Vec::new();
    while let Some(item) = replay.next().await.unwrap() {
        items.push(item);
    }
    items
}

async fn replay_site(
    archive: &Arc<Archive>,
    objects: &[ArchiveObject],
    site: u64,
) -> Vec<ResolvedItem> {
    let selection = ArchiveSelection::for_site(SiteId(site), LogIndex(0)..=LogIndex(u64::MAX));
    let replay = Replay::new(archive.clone(), objects, selection).unwrap();
    drain(replay).await.iter().map(resolve_item).collect()
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap()
        .block_on(future)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn replay_returns_the_archived_entries(seed in any::<u64>(), sites in 1..6_u64, lens in prop::collection::vec(1..40_usize, 1..4)) {
        block_on(async {
            let archive = archive().await;
            let mut generator = LogGenerator::new(seed, sites);
            let mut log = Vec::new();
            let mut objects = Vec::new();
            for len in lens {
                let entries = generator.entries(len);
                objects.extend(put_all(&archive, build_objects(7, &entries)).await);
                log.extend(entries);
            }
            // The order of objects in the manifest does not matter.
            objects.reverse();
            for site in 0..=sites {
                let found = replay_site(&archive, &objects, site).await;
                let expected = items_of_site(&log, site);
                prop_assert_eq!(found, expected, "site {} of seed {}", site, seed);
            }
            Ok(())
        })?;
    }

    #[test]
    fn equal_entries_make_equal_objects(seed in any::<u64>()) {
        let entries = LogGenerator::new(seed, 3).entries(20);
        prop_assert_eq!(build_objects(1, &entries), build_objects(1, &entries));
    }
}

#[tokio::test]
async fn an_index_range_selects_the_items_of_those_entries() {
    let archive = archive().await;
    let mut generator = LogGenerator::new(4, 3);
    let log = generator.entries(60);
    let mut objects = Vec::new();
    for part in log.chunks(20) {
        objects.extend(put_all(&archive, build_objects(1, part)).await);
    }
    let middle = &log[25..45];
    let (first, last) = (middle[0].head().index, middle[19].head().index);
    for site in 0..3 {
        let selection = ArchiveSelection::for_site(SiteId(site), first..=last);
        let replay = Replay::new(archive.clone(), &objects, selection).unwrap();
        let found: Vec<_> = drain(replay).await.iter().map(resolve_item).collect();
        assert_eq!(found, items_of_site(middle, site));
    }
}

#[tokio::test]
async fn events_of_all_sites_come_in_the_order_of_the_log() {
    let archive = archive().await;
    let log = LogGenerator::new(5, 4).entries(50);
    let objects = put_all(&archive, build_objects(1, &log)).await;
    let replay = Replay::events_only(archive, &objects, ArchiveSelection::default()).unwrap();
    let found: Vec<(LogIndex, u32, usize)> = drain(replay)
        .await
        .iter()
        .map(|item| match item {
            ReplayItem::Events(slice) => (slice.entry.index, slice.slice, slice.codes.len()),
            ReplayItem::Command { .. } => panic!("no commands were requested"),
        })
        .collect();
    let mut expected = Vec::new();
    for entry in &log {
        if let TestEntry::Events { head, codes, .. } = entry {
            let slices = codes.iter().enumerate();
            expected.extend(
                slices
                    .filter(|(_, codes)| !codes.is_empty())
                    .map(|(slice, codes)| (head.index, slice as u32, codes.len())),
            );
        }
    }
    assert_eq!(found, expected);
}

#[tokio::test]
async fn a_time_range_selects_the_events_in_it() {
    let archive = archive().await;
    let log = LogGenerator::new(6, 1).entries(50);
    let objects = put_all(&archive, build_objects(1, &log)).await;
    let (from, to) = (
        crate::common::log::NOON_MS - 5_000_000,
        crate::common::log::NOON_MS,
    );
    let selection = ArchiveSelection {
        times: UnixMillis(from)..=UnixMillis(to),
        ..ArchiveSelection::default()
    };
    let replay = Replay::events_only(archive, &objects, selection).unwrap();
    let found: usize = drain(replay)
        .await
        .iter()
        .map(|item| match item {
            ReplayItem::Events(slice) => slice.codes.len(),
            ReplayItem::Command { .. } => 0,
        })
        .sum();
    let mut expected = 0;
    for entry in &log {
        if let TestEntry::Events { head, batch, .. } = entry {
            let events = batch.sites.iter().flat_map(|slice| &slice.events);
            let counted = events.map(|event| match event.time_ms {
                0 => head.leader_time.0,
                time if time > head.leader_time.0 + 60_000 => head.leader_time.0,
                time => time,
            });
            expected += counted.filter(|time| (from..=to).contains(time)).count();
        }
    }
    assert!(expected > 0);
    assert_eq!(found, expected);
}

#[tokio::test]
async fn overlapping_objects_are_rejected() {
    let archive = archive().await;
    let log = LogGenerator::new(7, 2).entries(30);
    let mut objects = put_all(&archive, build_objects(1, &log[..20])).await;
    objects.extend(put_all(&archive, build_objects(1, &log[10..])).await);
    let result = Replay::new(archive, &objects, ArchiveSelection::default());
    assert!(matches!(
        result.err(),
        Some(ArchiveError::Overlapping { .. })
    ));
}

#[test]
fn the_builder_requires_one_day_and_a_verdict_per_event() {
    let mut builder = ArchiveBuilder::new(GroupId(1));
    let head = |index, leader_time_ms| EntryHead {
        index: LogIndex(index),
        leader_time: UnixMillis(leader_time_ms),
        version: 1,
    };
    let batch = EventBatch::default();
    let slice = SiteEvents::default();
    builder
        .events(head(1, 86_399_999), 0, &batch, &slice, &[])
        .unwrap();
    let error = builder.events(head(2, 86_400_000), 0, &batch, &slice, &[]);
    assert!(matches!(error, Err(ArchiveError::Entry { index: 2, .. })));
    let error = builder.events(head(3, 86_399_999), 0, &batch, &slice, &[0]);
    assert!(matches!(error, Err(ArchiveError::Entry { index: 3, .. })));
}

#[test]
fn erased_events_have_no_rows_and_other_events_are_kept() {
    const ERASED: u8 = Verdict::Dropped(DropReason::Erased).code();
    block_on(async {
        let archive = archive().await;
        let mut log = LogGenerator::new(11, 3).entries(60);
        let (mut erased, mut kept) = (0, 0);
        for entry in &mut log {
            let TestEntry::Events { codes, .. } = entry else {
                continue;
            };
            for (position, code) in codes.iter_mut().flatten().enumerate() {
                if position % 3 == 1 {
                    *code = ERASED;
                    erased += 1;
                } else {
                    kept += 1;
                }
            }
        }
        assert!(erased > 9 && kept > 9);
        let objects = put_all(&archive, build_objects(7, &log)).await;
        let mut found = 0;
        for site in 0..3 {
            let selection =
                ArchiveSelection::for_site(SiteId(site), LogIndex(0)..=LogIndex(u64::MAX));
            let replay = Replay::new(archive.clone(), &objects, selection).unwrap();
            for item in drain(replay).await {
                if let ReplayItem::Events(slice) = item {
                    assert!(!slice.codes.contains(&ERASED));
                    assert_eq!(slice.offsets.len(), slice.codes.len());
                    found += slice.codes.len();
                }
            }
        }
        assert_eq!(found, kept);
    });
}

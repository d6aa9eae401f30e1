//! Tests of merging, rewriting and verifying objects, which must neither lose nor add rows.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use object_store::{ObjectStoreExt, memory::InMemory, path::Path};
use ringtail_archive::{
    Archive, ArchiveBuilder, ArchiveError, ArchiveSelection, BuiltObject, MergeOptions, MergePlan,
    OrphanPlan, Replay, RewriteOutcome, RowView, StoreLocation, TableKind, VisitRow, merge,
    rewrite, verify,
};
use ringtail_proto::{
    Generation, GroupId, HourStart, LogIndex, SiteId, UnixMillis, VisitAttributes, VisitPart,
    VisitorId,
    stored::{ArchiveObject, ImportMark},
};

use crate::common::log::{
    LogGenerator, NOON_MS, ResolvedItem, TestEntry, build_objects, items_of_site, resolve_item,
};

pub(crate) struct Setup {
    store: Arc<InMemory>,
    pub(crate) archive: Arc<Archive>,
}

impl Setup {
    pub(crate) async fn new() -> Self {
        let store = Arc::new(InMemory::new());
        let options = crate::common::options(StoreLocation::parse("s3://memory").unwrap());
        let archive = Archive::open_store(store.clone(), options, "ring")
            .await
            .unwrap();
        Self {
            store,
            archive: Arc::new(archive),
        }
    }

    pub(crate) async fn put(&self, built: &[BuiltObject]) -> Vec<ArchiveObject> {
        for object in built {
            self.archive.put(object).await.unwrap();
        }
        built.iter().map(|built| built.object.clone()).collect()
    }

    pub(crate) async fn replay(&self, objects: &[ArchiveObject], site: u64) -> Vec<ResolvedItem> {
        let selection = ArchiveSelection::for_site(SiteId(site), LogIndex(0)..=LogIndex(u64::MAX));
        let mut replay = Replay::new(self.archive.clone(), objects, selection).unwrap();
        let mut items = Vec::new();
        while let Some(item) = replay.next().await.unwrap() {
            items.push(resolve_item(&item));
        }
        items
    }
}

fn pair(built: &BuiltObject) -> (ArchiveObject, Bytes) {
    (built.object.clone(), built.bytes.clone())
}

pub(crate) fn objects_of_table(
    built: &[BuiltObject],
    table: TableKind,
) -> Vec<(ArchiveObject, Bytes)> {
    built
        .iter()
        .filter(|built| TableKind::from_stored(built.object.table) == Some(table))
        .map(pair)
        .collect()
}

#[tokio::test]
async fn merged_objects_replay_like_their_inputs() {
    for seed in 0..6 {
        let setup = Setup::new().await;
        let log = LogGenerator::new(seed, 4).entries(80);
        let parts: Vec<BuiltObject> = log
            .chunks(9)
            .flat_map(|part| build_objects(2, part))
            .collect();
        let mut objects = Vec::new();
        for table in [TableKind::Events, TableKind::Changes] {
            let parts = objects_of_table(&parts, table);
            let rows: u64 = parts.iter().map(|(object, _)| object.rows).sum();
            let merged = merge(&parts).unwrap();
            assert_eq!(merged.object.rows, rows);
            assert_eq!(merge(&parts).unwrap(), merged);
            objects.extend(setup.put(&[merged]).await);
            verify(&setup.archive, objects.last().unwrap())
                .await
                .unwrap();
        }
        for site in 0..4 {
            let found = setup.replay(&objects, site).await;
            assert_eq!(found, items_of_site(&log, site), "seed {seed}");
        }
    }
}

#[test]
fn incompatible_objects_are_not_merged() {
    let log = LogGenerator::new(1, 3).entries(60);
    let one = objects_of_table(&build_objects(2, &log[..30]), TableKind::Events);
    let incompatible = [
        objects_of_table(&build_objects(2, &log[30..]), TableKind::Changes),
        objects_of_table(&build_objects(3, &log[30..]), TableKind::Events),
    ];
    for other in incompatible {
        let error = merge(&[one.clone(), other].concat()).unwrap_err();
        assert!(
            matches!(error, ArchiveError::Incompatible { .. }),
            "{error}"
        );
    }
    let error = merge(&[]).unwrap_err();
    assert!(
        matches!(error, ArchiveError::Incompatible { .. }),
        "{error}"
    );
    let again = objects_of_table(&build_objects(2, &log[20..]), TableKind::Events);
    let error = merge(&[one, again].concat()).unwrap_err();
    assert!(matches!(error, ArchiveError::Overlapping { .. }), "{error}");
}

/// Returns the items that remain after erasing the events that `keep` rejects.
fn without_visitor(items: Vec<ResolvedItem>, keep: &dyn Fn(u64, u64) -> bool) -> Vec<ResolvedItem> {
    items
        .into_iter()
        .filter_map(|item| match item {
            ResolvedItem::Slice {
                entry,
                slice,
                site,
                import,
                events,
                codes,
            } => {
                let kept: Vec<bool> = events
                    .iter()
                    .map(|event| keep(event.visitor(), event.visitor_previous()))
                    .collect();
                let is_empty_now = !events.is_empty() && !kept.contains(&true);
                if is_empty_now && import.is_none() {
                    return None;
                }
                let has_lines = import
                    .as_ref()
                    .is_some_and(|mark| mark.lines.len() == events.len());
                let pick = |position: &usize| kept[*position];
                let import = import.map(|mark| {
                    if has_lines {
                        ImportMark {
                            lines: (0..events.len())
                                .filter(pick)
                                .map(|position| mark.lines[position])
                                .collect(),
                            ..mark
                        }
                    } else {
                        mark
                    }
                });
                Some(ResolvedItem::Slice {
                    entry,
                    slice,
                    site,
                    import,
                    codes: (0..events.len())
                        .filter(pick)
                        .map(|position| codes[position])
                        .collect(),
                    events: (0..events.len())
                        .filter(pick)
                        .map(|position| events[position].clone())
                        .collect(),
                })
            }
            command @ ResolvedItem::Command(..) => Some(command),
        })
        .collect()
}

#[tokio::test]
async fn erasing_a_visitor_leaves_other_rows_unchanged() {
    let setup = Setup::new().await;
    let log = LogGenerator::new(11, 3).entries(80);
    let built = build_objects(2, &log);
    let erased = 5 * 0x1234_5678_9abc;
    let keep = |row: &RowView<'_>| {
        row.site != SiteId(1)
            || (row.visitor != Some(VisitorId(erased))
                && row.visitor_previous != Some(VisitorId(erased)))
    };
    let mut objects = Vec::new();
    let mut removed_in_all = 0;
    for built in &built {
        match rewrite(&built.object, built.bytes.clone(), &keep).unwrap() {
            RewriteOutcome::Changed {
                built: rewritten,
                removed,
            } => {
                assert_eq!(rewritten.object.rows + removed, built.object.rows);
                removed_in_all += removed;
                objects.extend(setup.put(&[rewritten]).await);
                verify(&setup.archive, objects.last().unwrap())
                    .await
                    .unwrap();
            }
            RewriteOutcome::Unchanged => {
                objects.extend(setup.put(std::slice::from_ref(built)).await)
            }
            RewriteOutcome::Empty { .. } => panic!("other visitors stay"),
        }
    }
    assert!(removed_in_all > 0);
    for site in [0, 2] {
        assert_eq!(
            setup.replay(&objects, site).await,
            items_of_site(&log, site)
        );
    }
    let expected = without_visitor(items_of_site(&log, 1), &|visitor, previous| {
        visitor != erased && previous != erased
    });
    assert_eq!(setup.replay(&objects, 1).await, expected);
}

#[test]
fn rewriting_removes_expired_rows_and_rows_of_deleted_sites() {
    let log = LogGenerator::new(12, 2).entries(60);
    let built = build_objects(2, &log);
    let all = built.len();
    for built in &built {
        let bytes = || built.bytes.clone();
        let none = rewrite(&built.object, bytes(), &|_| false).unwrap();
        let removed = built.object.rows;
        assert_eq!(none, RewriteOutcome::Empty { removed });
        let every = rewrite(&built.object, bytes(), &|_| true).unwrap();
        assert_eq!(every, RewriteOutcome::Unchanged);
        let recent = rewrite(&built.object, bytes(), &|row| row.time.0 >= NOON_MS).unwrap();
        match recent {
            RewriteOutcome::Changed { built, .. } => assert!(built.object.first_ms >= NOON_MS),
            RewriteOutcome::Unchanged => assert!(built.object.first_ms >= NOON_MS),
            RewriteOutcome::Empty { .. } => panic!("some rows are recent"),
        }
        let other = rewrite(&built.object, bytes(), &|row| row.site != SiteId(0)).unwrap();
        let RewriteOutcome::Changed { built, .. } = other else {
            panic!("both sites have rows");
        };
        assert_eq!((built.object.first_site, built.object.last_site), (1, 1));
    }
    assert_eq!(all, 2);
}

/// Builds the objects for ranges of one entry each, with the given visit rows.
fn objects_with_visits(rows: impl IntoIterator<Item = Vec<VisitRow>>) -> Vec<BuiltObject> {
    let mut generator = LogGenerator::new(1, 1);
    rows.into_iter()
        .flat_map(|rows| {
            let mut builder = ArchiveBuilder::new(GroupId(1));
            crate::common::log::add(&mut builder, &generator.entries(1));
            for row in rows {
                builder.visit(row);
            }
            builder.finish().unwrap()
        })
        .collect()
}

#[tokio::test]
async fn merging_keeps_only_the_latest_visits_of_an_hour() {
    let rows = |generation, index, visitors: std::ops::Range<u64>| {
        let rows = visitors.map(move |visitor| visit(generation, index, Some(visitor)));
        rows.collect::<Vec<_>>()
    };
    let none_left = vec![visit(2, 9, None)];
    let objects = objects_with_visits([
        [rows(0, 3, 0..40), rows(1, 3, 0..7)].concat(),
        [rows(0, 5, 0..50), rows(2, 5, 0..9)].concat(),
        [rows(0, 4, 0..99), none_left].concat(),
    ]);
    let merged = merge(&objects_of_table(&objects, TableKind::Visits)).unwrap();
    // 50 rows of generation 0 at index 5, 7 of generation 1 at index 3, and the marker that generation 2 has none.
    assert_eq!(merged.object.rows, 58);
    let setup = Setup::new().await;
    let object = setup.put(std::slice::from_ref(&merged)).await.remove(0);
    verify(&setup.archive, &object).await.unwrap();
    let mut kept = std::collections::BTreeMap::<(u32, u64), u64>::new();
    let seen = std::cell::RefCell::new(&mut kept);
    rewrite(&object, merged.bytes, &|row| {
        let key = (row.generation.unwrap().0, row.index.0);
        *seen.borrow_mut().entry(key).or_default() += 1;
        true
    })
    .unwrap();
    assert_eq!(
        kept.into_iter().collect::<Vec<_>>(),
        [((0, 5), 50), ((1, 3), 7), ((2, 9), 1)]
    );
}

#[test]
fn visit_rows_are_erased_like_events() {
    let rows = (0..40).map(|visitor| visit(0, 1, Some(visitor))).collect();
    let built = objects_with_visits([rows]);
    let (object, bytes) = objects_of_table(&built, TableKind::Visits).remove(0);
    let keep = |row: &RowView<'_>| row.visitor != Some(VisitorId(7));
    let rewritten = rewrite(&object, bytes, &keep).unwrap();
    assert!(matches!(
        rewritten,
        RewriteOutcome::Changed { removed: 1, .. }
    ));
}

fn visit(generation: u32, index: u64, visitor: Option<u64>) -> VisitRow {
    let part = visitor.map(|visitor| VisitPart {
        visitor: VisitorId(visitor),
        first: UnixMillis(NOON_MS),
        last: UnixMillis(NOON_MS + 1),
        events: 1,
        pageviews: 1,
        engaged_ms: 0,
        attributes: VisitAttributes::default(),
        start: None,
    });
    VisitRow {
        site: SiteId(1),
        generation: Generation(generation),
        hour: HourStart(NOON_MS),
        index: LogIndex(index),
        part,
    }
}

#[tokio::test]
async fn verification_detects_every_mismatch() {
    let setup = Setup::new().await;
    let built = build_objects(2, &LogGenerator::new(3, 3).entries(40)).swap_remove(0);
    setup.put(std::slice::from_ref(&built)).await;
    let verified = verify(&setup.archive, &built.object).await.unwrap();
    assert_eq!(verified.rows, built.object.rows);
    let object = &built.object;
    let mismatches = [
        ArchiveObject {
            rows: object.rows + 1,
            ..object.clone()
        },
        ArchiveObject {
            first_ms: object.first_ms + 1,
            ..object.clone()
        },
        ArchiveObject {
            last_site: object.last_site + 1,
            ..object.clone()
        },
        ArchiveObject {
            table: TableKind::Changes.to_stored() as i32,
            ..object.clone()
        },
        ArchiveObject {
            last_index: object.last_index + 1,
            ..object.clone()
        },
    ];
    for wrong in mismatches {
        let error = verify(&setup.archive, &wrong).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    }
    let path = Path::from(std::str::from_utf8(&object.path).unwrap());
    for position in [0, built.bytes.len() / 2, built.bytes.len() - 3] {
        let mut altered = built.bytes.to_vec();
        altered[position] ^= 4;
        setup.store.put(&path, altered.into()).await.unwrap();
        let error = verify(&setup.archive, object).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    }
    let half = built.bytes.slice(..built.bytes.len() / 2);
    setup.store.put(&path, half.into()).await.unwrap();
    let error = verify(&setup.archive, object).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    setup.store.delete(&path).await.unwrap();
    let error = verify(&setup.archive, object).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Missing { .. }), "{error}");
}

#[tokio::test]
async fn invalid_files_are_rejected_even_if_their_hash_matches() {
    let setup = Setup::new().await;
    let real = build_objects(2, &LogGenerator::new(3, 3).entries(40)).swap_remove(0);
    let mut without_footer = real.bytes.to_vec();
    let end = without_footer.len() - 20;
    without_footer[end..].fill(0);
    for bytes in [Vec::new(), b"PAR1".to_vec(), vec![7; 5000], without_footer] {
        let hash = blake3::hash(&bytes);
        let start = real.object.path.len() - ".parquet".len() - 16;
        let mut path = real.object.path.to_vec();
        path[start..start + 16].copy_from_slice(&hash.to_hex().as_bytes()[..16]);
        let fake = BuiltObject {
            object: ArchiveObject {
                path: path.into(),
                hash: Bytes::copy_from_slice(hash.as_bytes()),
                bytes: bytes.len() as u64,
                ..real.object.clone()
            },
            bytes: bytes.into(),
        };
        setup.put(std::slice::from_ref(&fake)).await;
        let error = verify(&setup.archive, &fake.object).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
        let mut replay = Replay::new(
            setup.archive.clone(),
            &[fake.object],
            ArchiveSelection::default(),
        )
        .unwrap();
        let error = replay.next().await.unwrap_err();
        assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    }
}

#[test]
fn a_plan_merges_neighbors_and_skips_large_objects() {
    let object = |first: u64, rows: u64| {
        ArchiveObject {
        path: format!(
            "v1/table=events/group=4/received=2026-11-22/{first:020}-{:020}-1-0123456789abcdef.parquet",
            first + 9
        )
        .into(),
        rows,
        bytes: rows * 30,
        first_index: first,
        last_index: first + 9,
        table: TableKind::Events.to_stored() as i32,
        ..ArchiveObject::default()
    }
    };
    let sizes = [10, 20, 600, 30, 40, 50, 900, 5];
    let mut objects: Vec<ArchiveObject> = sizes
        .iter()
        .zip(0..)
        .map(|(rows, number)| object(number * 10, *rows))
        .collect();
    objects.reverse();
    objects.push(ArchiveObject {
        path: "somewhere/else".into(),
        ..ArchiveObject::default()
    });
    let options = MergeOptions {
        rows_max: 1_000,
        bytes_max: 1 << 20,
        objects_min: 3,
    };
    let day = |text: &str| text.parse().unwrap();
    let plan = MergePlan::new(&objects, day("2026-11-22"), options);
    assert_eq!(
        plan.to_string(),
        "merge 3 objects of events of group 4 of 2026-11-22: entries 30..=59, 120 rows, 3600 bytes"
    );
    let plan = MergePlan::new(&objects, day("2026-11-23"), options);
    assert_eq!(
        plan.to_string(),
        "merge 2 objects of events of group 4 of 2026-11-22: entries 0..=19, 30 rows, 900 bytes\n\
         merge 3 objects of events of group 4 of 2026-11-22: entries 30..=59, 120 rows, 3600 bytes"
    );
    let tight = MergeOptions {
        rows_max: 90,
        objects_min: 2,
        ..options
    };
    let plan = MergePlan::new(&objects, day("2026-11-22"), tight);
    assert_eq!(
        plan.to_string(),
        "merge 2 objects of events of group 4 of 2026-11-22: entries 0..=19, 30 rows, 900 bytes\n\
         merge 2 objects of events of group 4 of 2026-11-22: entries 30..=49, 70 rows, 2100 bytes"
    );
    assert_eq!(
        MergePlan::new([], day("2026-11-22"), options).to_string(),
        "nothing to merge"
    );
}

#[test]
fn a_day_of_merges_rewrites_each_row_only_a_few_times() {
    let object = |first: u64, last: u64| {
        ArchiveObject {
        path: format!("v1/table=events/group=4/received=2026-11-22/{first:020}-{last:020}-1-0123456789abcdef.parquet").into(),
        rows: 500 * (last - first + 1),
        first_index: first,
        last_index: last,
        ..ArchiveObject::default()
    }
    };
    let plan = |objects: &[ArchiveObject], day: &str| {
        MergePlan::new(objects, day.parse().unwrap(), MergeOptions::default()).merges
    };
    let (mut objects, mut rewritten) = (Vec::new(), 0);
    for index in 0..1_000 {
        objects.push(object(index, index));
        for merge in plan(&objects, "2026-11-22") {
            let (first, last) = merge.indexes();
            objects.retain(|it| !merge.objects.contains(it));
            objects.push(object(first.0, last.0));
            rewritten += last.0 - first.0 + 1;
        }
        assert!(objects.len() < 32);
    }
    assert!(rewritten < 5 * 1_000, "{rewritten}");
    assert_eq!(plan(&objects, "2026-11-23")[0].objects, objects);
}

#[test]
fn a_merged_object_spans_no_entries_of_another_one() {
    let object = |name: &str, first: u64| ArchiveObject {
        path: name
            .replace("FIRST", &format!("{first:020}-{:020}", first + 9))
            .into(),
        rows: 10,
        bytes: 300,
        first_index: first,
        last_index: first + 9,
        table: TableKind::Events.to_stored() as i32,
        ..ArchiveObject::default()
    };
    let path_for_day = |day: u64| {
        format!("v1/table=events/group=4/received=2026-11-2{day}/FIRST-1-0123456789abcdef.parquet")
    };
    // A leader whose clock was behind continued with the previous day.
    let days = [1, 1, 2, 1, 1, 2, 2];
    let mut objects: Vec<ArchiveObject> = (0..)
        .zip(days)
        .map(|(number, day)| object(&path_for_day(day), 10 * number))
        .collect();
    objects.push(object("v1/named/otherwise/FIRST", 70));
    objects.extend([80, 90].map(|first| object(&path_for_day(2), first)));
    let options = MergeOptions {
        objects_min: 2,
        ..MergeOptions::default()
    };
    let plan = MergePlan::new(&objects, "2026-11-23".parse().unwrap(), options);
    let spans: Vec<_> = plan.merges.iter().map(|merge| merge.indexes()).collect();
    let expected = [(0, 19), (30, 49), (50, 69), (80, 99)];
    assert_eq!(
        spans,
        expected.map(|(first, last)| (LogIndex(first), LogIndex(last)))
    );
    let long = MergePlan::new(&objects[8..], "2026-11-23".parse().unwrap(), options);
    assert_eq!(long.merges.len(), 1);
    let remaining = long.excluding(|object| object.first_index == 80);
    assert_eq!(
        remaining,
        MergePlan::default(),
        "a single object is not merged"
    );
}

#[test]
fn entries_without_rows_make_no_objects() {
    assert_eq!(build_objects(1, &[]), Vec::new());
    let commands: Vec<TestEntry> = LogGenerator::new(2, 1)
        .entries(60)
        .into_iter()
        .filter(|entry| matches!(entry, TestEntry::Command { .. }))
        .collect();
    assert_eq!(build_objects(1, &commands).len(), 1);
}

#[tokio::test]
async fn unreferenced_objects_are_orphans_once_their_term_is_decided() {
    let setup = Setup::new().await;
    let log = LogGenerator::new(8, 2).entries(60);
    let put = async |objects: Vec<BuiltObject>, term: u64| {
        let objects = objects.into_iter().map(|built| built.with_term(term));
        setup.put(&objects.collect::<Vec<_>>()).await
    };
    let referenced = put(build_objects(7, &log[..30]), 3).await;
    let lost = put(build_objects(7, &log[30..]), 5).await;
    // Add objects of another group and a foreign file.
    put(build_objects(70, &log), 3).await;
    let foreign = Path::from("v1/table=events/group=7/notes.txt");
    setup.store.put(&foreign, "x".into()).await.unwrap();
    let manifest: BTreeMap<Bytes, ArchiveObject> = referenced
        .iter()
        .map(|object| (object.path.clone(), object.clone()))
        .collect();
    let find = async |decided_term| {
        OrphanPlan::find(&setup.archive, GroupId(7), &manifest, decided_term)
            .await
            .unwrap()
    };
    let plan = find(5).await;
    let mut paths: Vec<&[u8]> = lost.iter().map(|object| object.path.as_ref()).collect();
    paths.sort_unstable();
    let found: Vec<&[u8]> = plan
        .objects
        .iter()
        .map(|object| object.path.as_bytes())
        .collect();
    assert_eq!(found, paths);
    assert!(
        plan.to_string().starts_with("delete 2 objects of "),
        "{plan}"
    );
    let undecided = OrphanPlan {
        undecided: 2,
        ..OrphanPlan::default()
    };
    assert_eq!(find(4).await, undecided);
    for object in &plan.objects {
        setup.archive.delete(&object.path).await.unwrap();
    }
    assert_eq!(find(5).await, OrphanPlan::default());
    for object in &referenced {
        verify(&setup.archive, object).await.unwrap();
    }
}

//! Tests of the index by which erasures skip objects.

use std::sync::Arc;

use object_store::{ObjectStoreExt as _, memory::InMemory, path::Path};
use ringtail_archive::{
    Archive, ArchiveBuilder, ArchiveOptions, ArchiveSelection, BuiltObject, EntryHead, IndexKey,
    Replay, ReplayItem, StoreLocation, TableKind, VisitRow, for_each_row,
};
use ringtail_proto::{
    Generation, GroupId, HourStart, LogIndex, SiteId, UnixMillis,
    stored::{
        EventBatch, ImportMark, SiteCommand, SiteErasure, SiteEvents, StoredEvent,
        site_command::Change, site_erasure::Stage,
    },
    subject_hash,
};

const SITE: SiteId = SiteId(1);
const ENTRY: EntryHead = EntryHead {
    index: LogIndex(1),
    leader_time: UnixMillis(1_000_000),
    version: 1,
};

/// Returns an archive that has `bytes` at the path of an object.
async fn archive_with(built: &BuiltObject, bytes: Vec<u8>) -> Archive {
    let store = Arc::new(InMemory::new());
    let path = Path::parse(str::from_utf8(&built.object.path).unwrap()).unwrap();
    let options = ArchiveOptions::new(StoreLocation::parse("s3://memory").unwrap());
    let archive = Archive::open_store(store.clone(), options, "ring")
        .await
        .unwrap();
    store.put(&path, bytes.into()).await.unwrap();
    archive
}

/// Returns an object with the visitors `1..=count`, whose previous ids are a million higher. The first is Jane.
fn events(count: u64) -> BuiltObject {
    let events = (1..=count).map(|visitor| StoredEvent {
        visitor,
        visitor_previous: visitor + 1_000_000,
        user_id_plus_one: u32::from(visitor == 1),
        ..StoredEvent::default()
    });
    let events = SiteEvents {
        site: SITE.0,
        events: events.collect(),
        import: None,
    };
    let batch = EventBatch {
        texts: vec!["jane".into()],
        ..EventBatch::default()
    };
    let mut builder = ArchiveBuilder::new(GroupId(1));
    builder
        .events(ENTRY, 0, &batch, &events, &vec![0; count as usize])
        .unwrap();
    builder.finish().unwrap().swap_remove(0)
}

fn visitor(site: SiteId, visitor: u64) -> IndexKey {
    IndexKey::visitor(site, subject_hash::visitor(visitor))
}

#[tokio::test]
async fn index_has_every_person_and_few_others() {
    let built = events(1_000);
    let archive = archive_with(&built, built.bytes.to_vec()).await;
    let may_have = async |key| archive.may_have_any(&built.object, &[key]).await.unwrap();
    let mut false_positives = 0;
    for id in 1..=1_000 {
        assert!(may_have(visitor(SITE, id)).await && may_have(visitor(SITE, id + 1_000_000)).await);
        false_positives += u32::from(may_have(visitor(SITE, id + 1_000)).await);
        false_positives += u32::from(may_have(visitor(SiteId(2), id)).await);
    }
    assert!(false_positives <= 3, "{false_positives}");
    let user = |name: &str| IndexKey::user(SITE, subject_hash::user(name.as_bytes()));
    assert!(may_have(user("jane")).await && !may_have(user("john")).await);
}

#[tokio::test]
async fn no_damaged_byte_hides_a_person() {
    let built = events(15);
    let text = b"ringtail.subjects";
    let key_at = built
        .bytes
        .windows(text.len())
        .position(|bytes| bytes == text)
        .unwrap();
    // The key is followed by the value's tag and length.
    let location = &built.bytes[key_at + text.len() + 2..];
    let digits = location
        .iter()
        .take_while(|byte| byte.is_ascii_digit())
        .count();
    let offset: usize = str::from_utf8(&location[..digits])
        .unwrap()
        .parse()
        .unwrap();
    for position in (offset..offset + 2 * 64).chain(key_at..key_at + text.len() + digits + 4) {
        for mask in [0x01, 0x03, 0xFF] {
            let mut bytes = built.bytes.to_vec();
            bytes[position] ^= mask;
            let archive = archive_with(&built, bytes).await;
            for id in 1..=15 {
                let found = archive
                    .may_have_any(&built.object, &[visitor(SITE, id)])
                    .await;
                assert!(found.unwrap(), "byte {position}, visitor {id}");
            }
        }
    }
}

#[tokio::test]
async fn index_of_visits_has_their_days_and_generations() {
    let mut builder = ArchiveBuilder::new(GroupId(1)).with_day(ENTRY.leader_time);
    builder.visit(VisitRow {
        site: SITE,
        generation: Generation(2),
        hour: HourStart(UnixMillis::DAY + 3_600_000),
        index: LogIndex(1),
        part: None,
    });
    let built = builder.finish().unwrap().swap_remove(0);
    let archive = archive_with(&built, built.bytes.to_vec()).await;
    for (key, expected) in [
        (
            IndexKey::visits_of_day(SITE, UnixMillis(UnixMillis::DAY)),
            true,
        ),
        (IndexKey::visits_of_day(SITE, UnixMillis(0)), false),
        (IndexKey::visits_of_generation(SITE, Generation(2)), true),
        (IndexKey::visits_of_generation(SITE, Generation(1)), false),
    ] {
        assert_eq!(
            archive.may_have_any(&built.object, &[key]).await.unwrap(),
            expected
        );
    }
    let mut rows = Vec::new();
    for_each_row(
        &built.object,
        built.bytes,
        &ArchiveSelection::default(),
        &mut |row| rows.push((row.table, row.generation)),
    )
    .unwrap();
    assert_eq!(rows, [(TableKind::Visits, Some(Generation(2)))]);
}

#[tokio::test]
async fn step_of_an_erasure_is_archived_empty() {
    let [with_data, empty] = ["the ids of Jane", ""].map(|step| SiteCommand {
        site: SITE.0,
        change: Some(Change::Erasure(SiteErasure {
            generation: 0,
            stage: Some(Stage::Step(step.into())),
        })),
    });
    let mut builder = ArchiveBuilder::new(GroupId(1));
    builder.command(ENTRY, &with_data).unwrap();
    let built = builder.finish().unwrap().swap_remove(0);
    let archive = Arc::new(archive_with(&built, built.bytes.to_vec()).await);
    let mut replay = Replay::new(archive, &[built.object], ArchiveSelection::default()).unwrap();
    let expected = ReplayItem::Command {
        entry: ENTRY,
        command: empty,
    };
    assert_eq!(replay.next().await.unwrap(), Some(expected));
}

#[tokio::test]
async fn an_object_without_imports_or_with_only_another_one_is_skipped() {
    let long = "b".repeat(200);
    for (sources, wanted, expected) in [
        (&[None][..], "a", false),
        (&[Some("b"), None], "a", false),
        (&[Some("a"), None], "a", true),
        (&[Some("a"), Some("b"), Some("c")], "b", true),
        (&[Some(&*long)], &long, true),
    ] {
        let mut builder = ArchiveBuilder::new(GroupId(1));
        for (slice, source) in (0..).zip(sources) {
            let import = source.map(|it| ImportMark {
                source: it.to_owned().into(),
                first_line: 1,
                last_line: 1,
                lines: vec![0],
                ..ImportMark::default()
            });
            let events = SiteEvents {
                site: SITE.0,
                events: vec![StoredEvent::default()],
                import,
            };
            builder
                .events(ENTRY, slice, &EventBatch::default(), &events, &[0])
                .unwrap();
        }
        let built = builder.finish().unwrap().swap_remove(0);
        let archive = archive_with(&built, built.bytes.to_vec()).await;
        let keys = [IndexKey::import(subject_hash::import(wanted.as_bytes()))];
        assert_eq!(
            archive.may_have_any(&built.object, &keys).await.unwrap(),
            expected,
            "{sources:?}"
        );
    }
}

//! Tests of the column `extras`, which only some objects have.

use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use parquet::file::reader::{FileReader as _, SerializedFileReader};
use ringtail_archive::{
    ArchiveSelection, BuiltObject, RewriteOutcome, TableKind, merge, rewrite, verify,
};

use crate::{
    common::log::{LogGenerator, TestEntry, build_objects, items_of_site},
    maintenance::{Setup, objects_of_table},
};

/// Returns a log and its objects, with one part for each flag.
fn parts(have_extras: &[bool]) -> (Vec<TestEntry>, Vec<BuiltObject>) {
    let (mut generator, mut log, mut built) = (LogGenerator::new(7, 2), Vec::new(), Vec::new());
    for has_extras in have_extras {
        generator.has_extras = *has_extras;
        let entries = generator.entries(12);
        built.extend(build_objects(1, &entries));
        log.extend(entries);
    }
    (log, built)
}

fn last_column(bytes: &Bytes) -> String {
    let file = SerializedFileReader::new(bytes.clone()).unwrap();
    let fields = file.metadata().file_metadata().schema().get_fields();
    fields.last().unwrap().name().to_owned()
}

/// Older nodes can read only objects that end with `import_line`.
#[tokio::test]
async fn merges_and_rewrites_keep_extras_and_add_the_column_only_for_them() {
    for (have_extras, expected) in [
        ([false, false, false], "import_line"),
        ([false, true, false], "extras"),
        ([true, false, true], "extras"),
    ] {
        let (setup, (log, built)) = (Setup::new().await, parts(&have_extras));
        let [events, changes] = [TableKind::Events, TableKind::Changes]
            .map(|table| merge(&objects_of_table(&built, table)).unwrap());
        let outcome = rewrite(&events.object, events.bytes.clone(), &|row| row.site.0 == 1);
        let RewriteOutcome::Changed {
            built: rewritten, ..
        } = outcome.unwrap()
        else {
            panic!("the object should have rows of both sites");
        };
        for events in [events, rewritten] {
            assert_eq!(last_column(&events.bytes), expected);
            let objects = setup.put(&[events, changes.clone()]).await;
            verify(&setup.archive, &objects[0]).await.unwrap();
            assert_eq!(setup.replay(&objects, 1).await, items_of_site(&log, 1));
        }
    }
}

#[tokio::test]
async fn scans_return_nulls_for_objects_without_the_column() {
    for has_extras in [false, true] {
        let (setup, table) = (Setup::new().await, TableKind::Events);
        let object = setup.put(&parts(&[has_extras]).1).await.swap_remove(0);
        assert_eq!(
            setup.archive.may_have_extras(table, &object).await.unwrap(),
            has_extras
        );
        let scan = setup.archive.scan(
            table,
            object.clone(),
            ArchiveSelection::default(),
            vec!["extras"],
        );
        let batches: Vec<_> = stream::iter(scan.await.unwrap())
            .flatten()
            .try_collect()
            .await
            .unwrap();
        let extras = &batches[0]["extras"];
        assert_eq!(extras.len() as u64, object.rows);
        assert_eq!(extras.null_count() < extras.len(), has_extras);
    }
}

//! Tests that a scan of a damaged object returns the right rows or an error, and reports the damage.

use std::{fs, path::PathBuf, sync::Arc};

use arrow_array::RecordBatch;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_archive::{
    Archive, ArchiveError, ArchiveOptions, ArchiveSelection, BuiltObject, StoreLocation, TableKind,
};
use tempfile::TempDir;

use crate::common::log::{LogGenerator, build_objects};

/// A directory with one object of events that has several blocks.
struct Stored {
    directory: TempDir,
    built: BuiltObject,
}

impl Stored {
    async fn new() -> Self {
        let entries = LogGenerator::new(7, 2).entries(400);
        let stored = Self {
            directory: tempfile::tempdir().unwrap(),
            built: build_objects(1, &entries).swap_remove(0),
        };
        assert!(
            stored.built.bytes.len() > 64 << 10,
            "{}",
            stored.built.bytes.len()
        );
        stored.open().await.put(&stored.built).await.unwrap();
        stored
    }

    async fn open(&self) -> Arc<Archive> {
        let options = ArchiveOptions::new(StoreLocation::Local(self.directory.path().to_owned()));
        Arc::new(Archive::open(options, "ring").await.unwrap())
    }

    fn file(&self) -> PathBuf {
        let path = str::from_utf8(&self.built.object.path).unwrap();
        self.directory.path().join(path)
    }

    async fn scan(&self, archive: &Arc<Archive>) -> Result<Vec<RecordBatch>, ArchiveError> {
        let (object, all) = (self.built.object.clone(), ArchiveSelection::default());
        let columns = vec!["site", "log_index", "name", "user_id"];
        let scan = Arc::clone(archive).scan(TableKind::Events, object, all, columns);
        stream::iter(scan.await?).flatten().try_collect().await
    }

    /// Returns the object with one flipped bit at each of many places, and truncated.
    fn damaged_contents(&self) -> impl Iterator<Item = Vec<u8>> {
        let intact = &self.built.bytes;
        let places = (0..intact.len()).step_by(intact.len() / 40);
        let flipped = places.map(|place| {
            let mut content = intact.to_vec();
            content[place] ^= 4;
            content
        });
        flipped.chain([0, 100].map(|length| intact[..length].to_vec()))
    }
}

#[tokio::test]
async fn damage_before_the_first_read_is_always_found() {
    let stored = Stored::new().await;
    for content in stored.damaged_contents() {
        fs::write(stored.file(), content).unwrap();
        let archive = stored.open().await;
        let scanned = stored.scan(&archive).await;
        assert!(matches!(scanned, Err(ArchiveError::Damaged { .. })));
        assert!(archive.unreadable().is_damaged(&stored.built.object));
    }
}

#[tokio::test]
async fn later_damage_never_changes_the_rows_and_is_found_by_a_scrub() {
    let stored = Stored::new().await;
    let (archive, object) = (stored.open().await, &stored.built.object);
    let right = stored.scan(&archive).await.unwrap();
    let mut errors = 0;
    for content in stored.damaged_contents() {
        fs::write(stored.file(), content).unwrap();
        match stored.scan(&archive).await {
            Ok(rows) => assert_eq!(rows, right),
            Err(error) => {
                assert!(archive.unreadable().is_damaged(object), "{error}");
                errors += 1;
            }
        }
        archive.scrub(object).await.unwrap_err();
        fs::write(stored.file(), &stored.built.bytes).unwrap();
        archive.scrub(object).await.unwrap();
        assert!(archive.unreadable().paths().is_empty());
    }
    assert!(errors > 2, "no flipped bit was in a block of the scan");
}

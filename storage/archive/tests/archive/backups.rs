//! Tests of backup stores in a directory and on a real S3 server: shared parts survive deletion, unfinished backups are
//! not listed, and deleting excludes writing.

use std::{fs, path::PathBuf, sync::Arc, time::SystemTime};

use bytes::Bytes;
use ringtail_archive::{
    ArchiveError, BackupManifest, BackupPart, BackupPosition, BackupStore, GroupBackup,
    PartListing, StoreLocation,
};

use crate::common::{
    faults::FaultStore,
    s3::{S3Server, SECRET},
};

const RING: &str = "ring-a";

/// Stores a backup of these contents and returns its parts.
async fn back_up(backups: &BackupStore, name: &str, contents: &[&'static str]) -> Vec<BackupPart> {
    let lease = backups.begin_writing(name).await.unwrap();
    let mut listing = PartListing::default();
    for content in contents {
        let (part, _) = backups
            .put(&Bytes::from_static(content.as_bytes()))
            .await
            .unwrap();
        listing.rows.push(part);
    }
    let manifest = manifest(backups, name, &listing).await;
    backups.finish(&manifest, &lease).await.unwrap();
    lease.release().await;
    listing.rows
}

async fn manifest(backups: &BackupStore, name: &str, listing: &PartListing) -> BackupManifest {
    let position = BackupPosition {
        term: 1,
        node: 1,
        index: 9,
    };
    BackupManifest {
        name: name.to_owned(),
        cluster: backups.cluster().to_owned(),
        began_ms: 1,
        finished_ms: 2,
        groups: vec![GroupBackup {
            group: 1,
            floor: position,
            through: position,
            stamp_ms: 0,
            listing: backups.put_listing(listing).await.unwrap(),
            parts: listing.rows.len() as u64,
            bytes: listing.rows.iter().map(|part| part.bytes).sum(),
        }],
    }
}

async fn conformance(location: &StoreLocation) {
    let no_backups = BackupStore::open(location.clone()).await.unwrap_err();
    assert!(
        matches!(no_backups, ArchiveError::NoBackups { .. }),
        "{no_backups}"
    );
    let backups = BackupStore::open_for(location.clone(), RING).await.unwrap();
    assert_eq!(backups.names().await.unwrap(), Vec::<String>::new());
    shared_parts_outlive_a_backup(&backups).await;
    parts_without_a_manifest_are_deleted(&backups).await;
    writing_and_deleting_exclude_each_other(&backups).await;
    let other = BackupStore::open_for(location.clone(), "ring-b").await;
    let error = other.unwrap_err();
    assert!(
        matches!(error, ArchiveError::OtherCluster { .. }),
        "{error}"
    );
    let reader = BackupStore::open(location.clone()).await.unwrap();
    assert_eq!(reader.cluster(), RING);
}

async fn shared_parts_outlive_a_backup(backups: &BackupStore) {
    let first = back_up(backups, "1", &["old", "both"]).await;
    let second = back_up(backups, "2", &["both", "new"]).await;
    assert_eq!(backups.names().await.unwrap(), ["1", "2"]);
    assert_eq!(first[1], second[0]);
    let (_, is_new) = backups.put(&Bytes::from_static(b"both")).await.unwrap();
    assert!(!is_new);
    assert_eq!(backups.verify("1").await.unwrap().parts, 2);

    let deleted = backups.delete_backup("1").await.unwrap();
    assert_eq!(deleted.parts, 2, "the old part, and the list of parts");
    assert!(!backups.contains(&first[0]).await.unwrap());
    assert_eq!(backups.names().await.unwrap(), ["2"]);
    assert!(backups.verify("2").await.unwrap().errors.is_empty());
    let error = backups.delete_backup("1").await.unwrap_err();
    assert!(matches!(error, ArchiveError::Missing { .. }), "{error}");
}

async fn parts_without_a_manifest_are_deleted(backups: &BackupStore) {
    let (left, _) = backups
        .put(&Bytes::from_static(b"left over"))
        .await
        .unwrap();
    assert_eq!(backups.names().await.unwrap(), ["2"]);
    back_up(backups, "3", &["three"]).await;
    backups.delete_backup("3").await.unwrap();
    assert!(!backups.contains(&left).await.unwrap());
}

async fn writing_and_deleting_exclude_each_other(backups: &BackupStore) {
    let busy = |error: ArchiveError| matches!(error, ArchiveError::Busy { .. });
    let writer = backups.begin_writing("4").await.unwrap();
    let second_writer = backups.begin_writing("5").await.unwrap();
    assert!(busy(backups.delete_backup("2").await.unwrap_err()));
    backups.check_writing("4").await.unwrap();
    let error = backups.check_writing("6").await.unwrap_err();
    assert!(matches!(error, ArchiveError::NotShared { .. }), "{error}");
    writer.release().await;
    second_writer.release().await;
    backups.delete_backup("2").await.unwrap();
}

#[tokio::test]
async fn a_directory_stores_backups() {
    let directory = tempfile::tempdir().unwrap();
    let location = StoreLocation::Local(directory.path().join("new"));
    conformance(&location).await;
}

#[tokio::test]
async fn an_s3_server_stores_backups() {
    let server = S3Server::start().await;
    conformance(&server.location("rings/a", SECRET)).await;
}

async fn local() -> (tempfile::TempDir, BackupStore) {
    let directory = tempfile::tempdir().unwrap();
    let location = StoreLocation::Local(directory.path().to_owned());
    let backups = BackupStore::open_for(location, RING).await.unwrap();
    (directory, backups)
}

#[tokio::test]
async fn a_backup_whose_lease_expired_cannot_finish() {
    let (directory, backups) = local().await;
    back_up(&backups, "1", &["one"]).await;
    let lease = backups.begin_writing("2").await.unwrap();
    let file = directory.path().join("backups/v1/leases/write-2");
    let hour_ago = SystemTime::now() - std::time::Duration::from_secs(3_700);
    fs::File::open(&file)
        .unwrap()
        .set_modified(hour_ago)
        .unwrap();

    backups.delete_backup("1").await.unwrap();
    let manifest = manifest(&backups, "2", &PartListing::default()).await;
    let error = backups.finish(&manifest, &lease).await.unwrap_err();
    assert!(matches!(error, ArchiveError::LeaseLost { .. }), "{error}");
    assert_eq!(backups.names().await.unwrap(), Vec::<String>::new());
}

#[tokio::test]
async fn damage_is_detected_and_an_unreadable_backup_blocks_deletion_of_others() {
    let (directory, backups) = local().await;
    let parts = back_up(&backups, "1", &["one", "two"]).await;
    back_up(&backups, "2", &["three"]).await;
    let path = |part: &BackupPart| -> PathBuf { directory.path().join(part.path()) };
    fs::write(path(&parts[0]), "oni").unwrap();
    fs::remove_file(path(&parts[1])).unwrap();
    let errors = backups.verify("1").await.unwrap().errors;
    let texts: Vec<String> = errors.iter().map(|(_, error)| error.to_string()).collect();
    assert_eq!(errors.len(), 2, "{texts:?}");
    for part in &parts {
        assert!(
            texts.iter().any(|text| text.contains(&part.path())),
            "{texts:?}"
        );
    }
    let wrong: Vec<BackupPart> = errors.iter().map(|(part, _)| *part).collect();
    let lease = backups.begin_writing("3").await.unwrap();
    let busy = backups.remove_damaged(&wrong).await.unwrap_err();
    assert!(matches!(busy, ArchiveError::Busy { .. }), "{busy}");
    lease.release().await;
    backups.remove_damaged(&wrong).await.unwrap();
    for content in ["one", "two"] {
        let bytes = Bytes::from_static(content.as_bytes());
        assert!(
            backups.put(&bytes).await.unwrap().1,
            "{content} is written again"
        );
    }
    assert!(backups.verify("1").await.unwrap().errors.is_empty());

    let file = directory.path().join("backups/v1/catalogues/1");
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, text.replace("\"index\":9", "\"index\":8")).unwrap();
    let error = backups.manifest("1").await.unwrap_err();
    assert!(error.to_string().contains("altered"), "{error}");
    let error = backups.delete_backup("2").await.unwrap_err();
    assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    assert!(backups.verify("2").await.unwrap().errors.is_empty());
    // The damaged backup itself can be deleted.
    backups.delete_backup("1").await.unwrap();
}

#[tokio::test]
async fn a_store_without_list_after_write_consistency_is_rejected() {
    let store = FaultStore::new();
    let location = StoreLocation::parse("s3://memory").unwrap();
    let backups = BackupStore::open_store(Arc::new(store.clone()), location, RING).await;
    let backups = backups.unwrap();
    back_up(&backups, "1", &["one"]).await;
    store.set_lists_lag(true);
    for error in [
        backups.begin_writing("2").await.map(drop).unwrap_err(),
        backups.delete_backup("1").await.map(drop).unwrap_err(),
    ] {
        assert!(
            matches!(error, ArchiveError::InconsistentListing { .. }),
            "{error}"
        );
    }
    store.set_lists_lag(false);
    assert!(backups.verify("1").await.unwrap().errors.is_empty());
}

#[tokio::test]
async fn a_new_backup_reads_its_new_parts_and_a_large_reused_part_only_when_it_is_due() {
    let directory = tempfile::tempdir().unwrap();
    let location = StoreLocation::parse(&format!("file://{}", directory.path().display())).unwrap();
    let backups = BackupStore::open_for(location, RING).await.unwrap();
    let mut rows = back_up(&backups, "1", &["x".repeat(17 << 20).leak()]).await;
    rows.push(backups.put(&Bytes::from_static(b"new")).await.unwrap().0);
    for part in &rows {
        fs::write(directory.path().join(part.path()), "bad").unwrap();
    }
    let groups = manifest(
        &backups,
        "2",
        &PartListing {
            rows,
            ..PartListing::default()
        },
    )
    .await
    .groups;
    // The first backup began at 1, so the last case is that of a clock that was set back.
    for (began_ms, damaged) in [(2, 1), (31 * 86_400_000, 2), (0, 2)] {
        let verified = backups.verify_new(&groups, began_ms).await.unwrap();
        assert_eq!(verified.errors.len(), damaged, "{began_ms}");
    }
}

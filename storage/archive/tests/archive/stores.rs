//! A conformance suite that runs against a local directory and a real S3 server.

use std::{collections::BTreeSet, fs};

use bytes::Bytes;
use futures::{TryStreamExt, stream};
use ringtail_archive::{
    Archive, ArchiveError, ArchiveOptions, BackupStore, BuiltObject, StoreLocation,
};
use ringtail_proto::stored::ArchiveObject;

use crate::common::{
    log::{LogGenerator, build_objects},
    options,
    s3::S3Server,
};

async fn conformance(location: &StoreLocation, other: &StoreLocation) {
    let archive = Archive::open(options(location.clone()), "ring-a")
        .await
        .unwrap();
    stored_objects_are_read_back(&archive).await;
    large_objects_are_uploaded_in_parts(location).await;
    mismatching_objects_are_errors(&archive).await;
    copies_are_verified_before_they_are_stored(&archive).await;
    lists_return_the_stored_objects(&archive).await;
    a_location_belongs_to_one_cluster(location, other).await;
}

fn objects(seed: u64) -> Vec<BuiltObject> {
    build_objects(3, &LogGenerator::new(seed, 3).entries(30))
}

async fn stored_objects_are_read_back(archive: &Archive) {
    for built in objects(1) {
        assert!(!archive.contains(&built.object).await.unwrap());
        archive.put(&built).await.unwrap();
        archive.put(&built).await.unwrap();
        assert!(archive.contains(&built.object).await.unwrap());
        assert_eq!(archive.get(&built.object).await.unwrap(), built.bytes);
        let path = String::from_utf8(built.object.path.to_vec()).unwrap();
        archive.delete(&path).await.unwrap();
        archive.delete(&path).await.unwrap();
        let error = archive.get(&built.object).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Missing { .. }), "{error}");
    }
}

/// Returns an object of the given size, for testing multipart uploads.
pub(crate) fn large(size: usize) -> BuiltObject {
    let bytes: Vec<u8> = (0..size).map(|n| (n * 7) as u8).collect();
    let path = format!("v1/table=events/group=1/received=2026-11-22/large-{size}.parquet");
    BuiltObject {
        object: ArchiveObject {
            path: path.into(),
            hash: Bytes::copy_from_slice(blake3::hash(&bytes).as_bytes()),
            bytes: bytes.len() as u64,
            ..ArchiveObject::default()
        },
        bytes: bytes.into(),
    }
}

async fn large_objects_are_uploaded_in_parts(location: &StoreLocation) {
    let options = ArchiveOptions {
        part_bytes_max: 5 << 20,
        ..options(location.clone())
    };
    let archive = Archive::open(options, "ring-a").await.unwrap();
    let built = large(13 << 20);
    archive.put(&built).await.unwrap();
    assert_eq!(archive.get(&built.object).await.unwrap(), built.bytes);
    archive
        .delete(std::str::from_utf8(&built.object.path).unwrap())
        .await
        .unwrap();
}

async fn mismatching_objects_are_errors(archive: &Archive) {
    let built = objects(2).swap_remove(0);
    archive.put(&built).await.unwrap();
    let mut other = built.object.clone();
    other.hash = Bytes::from_static(&[7; 32]);
    let error = archive.get(&other).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    for bytes in [built.object.bytes - 1, built.object.bytes + 1] {
        other.bytes = bytes;
        let error = archive.get(&other).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
        assert!(!archive.contains(&other).await.unwrap());
    }
    other.bytes = archive.options().object_bytes_max + 1;
    let error = archive.get(&other).await.unwrap_err();
    assert!(matches!(error, ArchiveError::TooLarge { .. }), "{error}");
    let wrong = BuiltObject {
        bytes: built.bytes.slice(1..),
        ..built
    };
    let error = archive.put(&wrong).await.unwrap_err();
    assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
}

async fn copies_are_verified_before_they_are_stored(archive: &Archive) {
    let built = objects(3).swap_remove(0);
    let chunks = |bytes: &Bytes| {
        let chunks: Vec<Result<Bytes, String>> = bytes
            .chunks(1000)
            .map(|chunk| Ok(Bytes::copy_from_slice(chunk)))
            .collect();
        chunks
    };
    let mut truncated = chunks(&built.bytes);
    truncated.pop();
    let mut broken = truncated.clone();
    broken.push(Err("the peer hung up".to_owned()));
    let mut long = chunks(&built.bytes);
    long.push(Ok(Bytes::from_static(b"x")));
    let mut altered = built.bytes.to_vec();
    altered[50] ^= 1;
    for wrong in [truncated, broken, long, chunks(&altered.into())] {
        let copied = archive.copy_in(&built.object, stream::iter(wrong)).await;
        assert!(matches!(copied, Err(ArchiveError::Damaged { .. })));
        assert!(!archive.contains(&built.object).await.unwrap());
    }
    archive
        .copy_in(&built.object, stream::iter(chunks(&built.bytes)))
        .await
        .unwrap();
    assert_eq!(archive.get(&built.object).await.unwrap(), built.bytes);
}

async fn lists_return_the_stored_objects(archive: &Archive) {
    let before = names(archive, "v1").await;
    let built = objects(4);
    for object in &built {
        archive.put(object).await.unwrap();
    }
    let mut expected = before.clone();
    for object in &built {
        expected.insert(String::from_utf8(object.object.path.to_vec()).unwrap());
    }
    assert_eq!(names(archive, "v1").await, expected);
    assert!(expected.contains("v1/cluster.json"));
    expected.retain(|path| path.starts_with("v1/table=changes/"));
    assert!(!expected.is_empty());
    assert_eq!(names(archive, "v1/table=changes").await, expected);
    assert_eq!(names(archive, "v1/table=nothing").await, BTreeSet::new());
}

async fn names(archive: &Archive, folder: &str) -> BTreeSet<String> {
    let listed: Vec<_> = archive.list(folder).try_collect().await.unwrap();
    listed
        .into_iter()
        .map(|object| {
            assert!(object.bytes > 0);
            assert!(object.modified.0 > 1_700_000_000_000);
            object.path
        })
        .collect()
}

async fn a_location_belongs_to_one_cluster(location: &StoreLocation, other: &StoreLocation) {
    Archive::open(options(location.clone()), "ring-a")
        .await
        .unwrap();
    let error = Archive::open(options(location.clone()), "ring-b")
        .await
        .unwrap_err();
    assert!(
        matches!(&error, ArchiveError::OtherCluster { found, expected, .. } if found == "ring-a" && expected == "ring-b"),
        "{error}"
    );
    Archive::open(options(other.clone()), "ring-b")
        .await
        .unwrap();
}

#[tokio::test]
async fn a_local_directory_conforms() {
    let directory = tempfile::tempdir().unwrap();
    let location = |name: &str| StoreLocation::Local(directory.path().join(name));
    conformance(&location("a/deep/one"), &location("b")).await;
}

#[tokio::test]
async fn an_unmounted_disk_is_detected_and_not_written_to() {
    let directory = tempfile::tempdir().unwrap();
    let location = StoreLocation::Local(directory.path().join("archive"));
    let (mounted, away) = (
        directory.path().join("archive/v1"),
        directory.path().join("away"),
    );
    let archive = Archive::open(options(location.clone()), "ring")
        .await
        .unwrap();
    let failure = archive.failure();
    let [first, second, ..] = &objects(1)[..] else {
        panic!("the builder produces several objects");
    };
    archive.put(first).await.unwrap();
    fs::rename(&mounted, &away).unwrap();
    let is_gone = |error: &ArchiveError| matches!(error, ArchiveError::Gone { .. });
    let put_error = archive.put(second).await.unwrap_err();
    assert!(is_gone(&put_error), "{put_error}");
    assert!(!mounted.exists(), "nothing is written to the mount point");
    let again = Archive::reopen(options(location.clone()), "ring").await;
    assert!(is_gone(&again.err().unwrap()));
    archive.check_health().await;
    // A read that succeeds does not clear the failure.
    assert!(!archive.contains(&first.object).await.unwrap());
    let reported = failure.borrow().clone();
    assert_eq!(reported, Some(put_error.to_string()));
    fs::rename(&away, &mounted).unwrap();
    archive.check_health().await;
    assert_eq!(*failure.borrow(), None);
    archive.put(second).await.unwrap();
    let again = Archive::reopen(options(location), "ring").await.unwrap();
    assert!(again.contains(&first.object).await.unwrap());
}

#[tokio::test]
async fn an_s3_bucket_conforms() {
    let server = S3Server::start().await;
    conformance(
        &server.location("some/prefix", crate::common::s3::SECRET),
        &server.location("", crate::common::s3::SECRET),
    )
    .await;
}

#[tokio::test]
async fn a_bucket_without_conditional_writes_supports_archive_and_backups() {
    let server = S3Server::start_without_conditions().await;
    let location = server.location("some/prefix", crate::common::s3::SECRET);
    let other = server.location("", crate::common::s3::SECRET);
    conformance(&location, &other).await;
    BackupStore::open_for(location.clone(), "ring-a")
        .await
        .unwrap();
    let error = BackupStore::open_for(location, "ring-b").await.unwrap_err();
    assert!(
        matches!(error, ArchiveError::OtherCluster { .. }),
        "{error}"
    );
}

#[tokio::test]
async fn a_wrong_key_is_rejected_without_retries() {
    let server = S3Server::start().await;
    let location = server.location("a", "guessed");
    let error = Archive::open(options(location), "ring").await.unwrap_err();
    assert!(matches!(error, ArchiveError::Rejected { .. }), "{error}");
}

#[tokio::test]
async fn a_newer_archive_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("v1/cluster.json");
    std::fs::create_dir(directory.path().join("v1")).unwrap();
    let open = || {
        let location = StoreLocation::Local(directory.path().into());
        Archive::open(options(location), "ring")
    };
    std::fs::write(&file, r#"{"format":2,"cluster":"ring"}"#).unwrap();
    let error = open().await.unwrap_err();
    assert!(matches!(error, ArchiveError::Newer { .. }), "{error}");
    std::fs::write(&file, "{").unwrap();
    let error = open().await.unwrap_err();
    assert!(matches!(error, ArchiveError::Damaged { .. }), "{error}");
    std::fs::write(&file, r#"{"format":1,"cluster":"ring"}"#).unwrap();
    open().await.unwrap();
}

#[tokio::test]
async fn only_one_of_several_concurrent_clusters_claims_a_location() {
    let directory = tempfile::tempdir().unwrap();
    let open = async |number: u32| {
        let cluster = format!("ring-{}", number % 4);
        let location = StoreLocation::Local(directory.path().into());
        Archive::open(options(location), &cluster).await
    };
    let opened = futures::future::join_all((0..16).map(open)).await;
    let winners: BTreeSet<usize> = opened
        .iter()
        .zip(0_usize..)
        .filter(|(opened, _)| opened.is_ok())
        .map(|(_, number)| number % 4)
        .collect();
    assert_eq!(winners.len(), 1, "{winners:?}");
    for error in opened.into_iter().filter_map(Result::err) {
        assert!(
            matches!(error, ArchiveError::OtherCluster { .. }),
            "{error}"
        );
    }
}

//! Tests of a local archive on a real full disk.

use std::{fs, path::Path};

use bytes::Bytes;
use futures::TryStreamExt;
use ringtail_archive::{Archive, ArchiveError, ArchiveOptions, BuiltObject, StoreLocation};
use ringtail_proto::stored::ArchiveObject;
use ringtail_testkit::SmallDisk;

use crate::common::{log::LogGenerator, options};

fn object(bytes: usize) -> BuiltObject {
    let bytes: Vec<u8> = (0..bytes).map(|n| (n % 251) as u8).collect();
    BuiltObject {
        object: ArchiveObject {
            path: format!(
                "v1/table=events/group=1/received=2026-11-22/{}",
                bytes.len()
            )
            .into(),
            hash: Bytes::copy_from_slice(blake3::hash(&bytes).as_bytes()),
            bytes: bytes.len() as u64,
            ..ArchiveObject::default()
        },
        bytes: bytes.into(),
    }
}

fn files(directory: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let entry = entry.unwrap();
        if entry.file_type().unwrap().is_dir() {
            found.extend(files(&entry.path()))
        } else {
            found.push(entry.file_name().into_string().unwrap())
        }
    }
    found.sort();
    found
}

#[tokio::test]
async fn a_full_disk_keeps_its_objects_and_recovers_when_space_is_freed() {
    let Some(disk) = SmallDisk::mount_kilobytes(256) else {
        // The fault tests cover the same error with a simulated store.
        return;
    };
    for part_bytes_max in [64 << 10, 1 << 20] {
        let options = ArchiveOptions {
            part_bytes_max,
            ..options(StoreLocation::Local(
                disk.path().join(part_bytes_max.to_string()),
            ))
        };
        let archive = Archive::open(options, "ring").await.unwrap();
        let (small, large) = (object(100 << 10), object(200 << 10));
        archive.put(&small).await.unwrap();
        let error = archive.put(&large).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Full { .. }), "{error}");
        assert_eq!(archive.get(&small.object).await.unwrap(), small.bytes);
        let error = archive.get(&large.object).await.unwrap_err();
        assert!(matches!(error, ArchiveError::Missing { .. }), "{error}");
        // No partial file is left to fill the disk.
        let listed: Vec<_> = archive.list("v1").try_collect().await.unwrap();
        assert_eq!(listed.len(), 2);
        archive.delete(&listed_path(&small)).await.unwrap();
        archive.put(&large).await.unwrap();
        assert_eq!(archive.get(&large.object).await.unwrap(), large.bytes);
        archive.delete(&listed_path(&large)).await.unwrap();
        let directory = disk.path().join(part_bytes_max.to_string());
        assert_eq!(files(&directory), ["cluster.json"]);
    }
}

fn listed_path(built: &BuiltObject) -> String {
    String::from_utf8(built.object.path.to_vec()).unwrap()
}

#[tokio::test]
async fn opening_the_archive_removes_partial_files_left_by_a_crash() {
    let directory = tempfile::tempdir().unwrap();
    let location = || options(StoreLocation::Local(directory.path().into()));
    let archive = Archive::open(location(), "ring").await.unwrap();
    let built =
        crate::common::log::build_objects(1, &LogGenerator::new(1, 1).entries(5)).swap_remove(0);
    archive.put(&built).await.unwrap();
    let file = directory.path().join(listed_path(&built));
    fs::write(format!("{}#1", file.display()), "half").unwrap();
    fs::write(format!("{}#23", file.display()), "half").unwrap();
    assert_eq!(files(directory.path()).len(), 4);
    // Another process may be writing its claim.
    let claim = directory.path().join("v1/cluster.json#1");
    fs::write(&claim, "half").unwrap();
    let archive = Archive::open(location(), "ring").await.unwrap();
    fs::remove_file(claim).unwrap();
    assert_eq!(files(directory.path()).len(), 2);
    assert_eq!(archive.get(&built.object).await.unwrap(), built.bytes);
}

//! Tests that a node that must not start reports the reason in one line and exits with a specific code.

use std::{fs, path::Path};

use ringtail_harness::process::{NodeExit, TestNodeOptions, WorkloadNode};

const DATA_DIRECTORY_EXIT_CODE: Option<i32> = Some(5);
const ADDRESS_EXIT_CODE: Option<i32> = Some(6);

async fn initialized_directory(folder: &Path, name: &str) -> TestNodeOptions {
    let node = WorkloadNode::start(TestNodeOptions::new(folder.join(name)).unwrap())
        .await
        .unwrap();
    node.terminate().await.unwrap()
}

fn check(rejection: &NodeExit, code: Option<i32>, expected: &str) {
    assert_eq!(rejection.status.code(), code, "{}", rejection.message);
    let matching_line = rejection
        .message
        .lines()
        .find(|line| line.contains(expected));
    assert!(
        matching_line.is_some(),
        "nothing about `{expected}` in: {}",
        rejection.message
    );
}

#[tokio::test]
async fn directory_in_use_is_rejected_and_its_node_keeps_running() {
    let folder = tempfile::tempdir().unwrap();
    let node = WorkloadNode::start(TestNodeOptions::new(folder.path().join("data")).unwrap())
        .await
        .unwrap();
    let rejection = node.options().start_expecting_failure().await.unwrap();
    check(&rejection, DATA_DIRECTORY_EXIT_CODE, "in use");
    node.terminate().await.unwrap();
}

#[tokio::test]
async fn directory_of_a_newer_version_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let options = initialized_directory(folder.path(), "data").await;
    fs::write(options.data_dir.join("format"), "ringtail 99\n").unwrap();
    check(
        &options.start_expecting_failure().await.unwrap(),
        DATA_DIRECTORY_EXIT_CODE,
        "99",
    );
}

#[tokio::test]
async fn directory_of_another_cluster_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let options = initialized_directory(folder.path(), "data").await;
    let other = initialized_directory(folder.path(), "other").await;
    fs::copy(
        other.data_dir.join("node.id"),
        options.data_dir.join("node.id"),
    )
    .unwrap();
    check(
        &options.start_expecting_failure().await.unwrap(),
        DATA_DIRECTORY_EXIT_CODE,
        "cluster",
    );
}

#[tokio::test]
async fn directory_with_unrelated_files_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("data");
    fs::create_dir(&data).unwrap();
    fs::write(data.join("holiday.jpg"), "not ours").unwrap();
    let rejection = TestNodeOptions::new(&data)
        .unwrap()
        .start_expecting_failure()
        .await
        .unwrap();
    check(&rejection, DATA_DIRECTORY_EXIT_CODE, "not a data directory");
}

#[tokio::test]
async fn ports_in_use_are_rejected_and_named() {
    let folder = tempfile::tempdir().unwrap();
    let node = WorkloadNode::start(TestNodeOptions::new(folder.path().join("first")).unwrap())
        .await
        .unwrap();
    for (flag, address) in [("--http", &node.http), ("--grpc", &node.grpc)] {
        let mut options =
            TestNodeOptions::new(folder.path().join(format!("second{flag}"))).unwrap();
        options.arguments = vec![flag.to_owned(), address.clone()];
        check(
            &options.start_expecting_failure().await.unwrap(),
            ADDRESS_EXIT_CODE,
            address,
        );
    }
    node.terminate().await.unwrap();
}

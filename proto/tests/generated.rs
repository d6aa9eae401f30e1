//! A check that the generated protobuf code is up to date. The code is committed so that builds need not compile a code
//! generator. The test regenerates it with protox (pure Rust, no protoc) and compares.

#![allow(clippy::unwrap_used)]

use std::{collections::BTreeMap, fs, path::Path};

use prost::Message as _;

/// Set this variable to regenerate the committed files.
const WRITE: &str = "RINGTAIL_UPDATE";

const SOURCES: [&str; 16] = [
    "ringtail/v1/collector.proto",
    "ringtail/v1/reports.proto",
    "ringtail/v1/subscribe.proto",
    "ringtail/v1/admin.proto",
    "ringtail/stored/v1/entry.proto",
    "ringtail/peer/v1/raft.proto",
    "ringtail/peer/v1/ring.proto",
    "ringtail/peer/v1/events.proto",
    "ringtail/peer/v1/queries.proto",
    "ringtail/peer/v1/look.proto",
    "ringtail/peer/v1/objects.proto",
    "ringtail/peer/v1/feed.proto",
    "ringtail/peer/v1/backup.proto",
    "ringtail/peer/v1/sessions.proto",
    "ringtail/peer/v1/scrub.proto",
    "ringtail/peer/v1/authority.proto",
];

/// Packages hidden from clients: the peer protocol and the log format.
const PRIVATE: [&str; 2] = ["ringtail.peer.v1", "ringtail.stored.v1"];

#[test]
fn generated_code_matches_the_proto_files() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let tracked = root.join("src/generated");
    let fresh = tempfile::tempdir().unwrap();
    generate(root, fresh.path());
    // Rewriting equal files would make Cargo rebuild the whole workspace.
    if std::env::var(WRITE).is_ok_and(|value| value == "1")
        && files(&tracked) != files(fresh.path())
    {
        fs::remove_dir_all(&tracked).unwrap();
        fs::create_dir(&tracked).unwrap();
        for (name, bytes) in files(fresh.path()) {
            fs::write(tracked.join(name), bytes).unwrap();
        }
    }
    let (tracked, fresh) = (files(&tracked), files(fresh.path()));
    let names = tracked.keys().chain(fresh.keys());
    let stale: Vec<&String> = names
        .filter(|name| tracked.get(*name) != fresh.get(*name))
        .collect();
    assert!(
        stale.is_empty(),
        "proto/src/generated is stale: {stale:?}; run {WRITE}=1 cargo test -p ringtail-proto --test generated"
    );
}

/// Generates the code of all messages and services, and the descriptor set that reflection serves.
fn generate(root: &Path, directory: &Path) {
    let descriptors = protox::compile(SOURCES, [root]).unwrap();
    let mut public = descriptors.clone();
    public
        .file
        .retain(|file| !PRIVATE.contains(&file.package()));
    fs::write(directory.join("descriptors.bin"), public.encode_to_vec()).unwrap();
    tonic_prost_build::configure()
        .out_dir(directory)
        .bytes(".ringtail.stored.v1")
        .bytes(".ringtail.peer.v1")
        .compile_fds(descriptors)
        .unwrap();
}

/// Returns the name and content of each file in a directory.
fn files(directory: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(directory).unwrap().map(Result::unwrap);
    let file = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().unwrap();
        (name, fs::read(entry.path()).unwrap())
    };
    entries.map(file).collect()
}

//! Ties each feature level to the formats that it stores.
//!
//! `tests/levels/` lists the features, metadata commands, fields of log entries and golden files that each level added.
//! A node of a released level knows only those, so its list never changes. `RINGTAIL_UPDATE=1` rewrites the list of an
//! unreleased level.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use ringtail_metadata::{FEATURE_LEVEL, MetadataCommand};
use serde::{
    Deserialize as _,
    de::value::{Error, StrDeserializer},
};

/// The released levels, with the hashes of their lists. Each list includes the unreleased levels before it.
const RELEASED: [(u32, &str); 15] = [
    (4, "d9d537e38e83b561"),
    (6, "4f7b01387cdb2247"),
    (7, "1eb9c40db31caaeb"),
    (8, "4db4a44eecb3b62f"),
    (9, "4ac77a816d68dc2d"),
    (10, "0867cf8520eb29c3"),
    (11, "2ce0a13464e5c77d"),
    (12, "4f00b8b8d4baeddf"),
    (13, "b36a7acec8778876"),
    (14, "2b2125548b922ab3"),
    (15, "c8ba5ccdf6258ea0"),
    (16, "51fc225ba08cde35"),
    (17, "f537ec2b4761fd93"),
    (18, "e537f815d6d1c356"),
    (19, "afa9613d9178db67"),
];

fn in_workspace(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .join(path)
}

fn list_path(level: u32) -> PathBuf {
    in_workspace(&format!("cluster/metadata/tests/levels/{level}.txt"))
}

fn short_hash(bytes: &[u8]) -> String {
    blake3::hash(bytes).to_hex().chars().take(16).collect()
}

/// Returns the features with their levels. The table exists only as a macro's input.
fn features() -> Vec<String> {
    let source = fs::read_to_string(in_workspace("proto/src/feature.rs")).unwrap();
    let (mut level, mut features) = ("", Vec::new());
    for line in source.split_once("\nfeatures! {").unwrap().1.lines() {
        let line = line.trim();
        if let Some(number) = line.strip_suffix(" => {") {
            level = number;
        } else if let Some(name) = line.strip_suffix(',').filter(|_| !line.starts_with("//")) {
            features.push(format!("feature {name} at {level}"));
        }
    }
    features
}

/// Returns the commands with their positions, which the log stores. Serde lists them in its error for an unknown one.
fn commands() -> Vec<String> {
    let rejected = MetadataCommand::deserialize(StrDeserializer::<Error>::new("?"));
    let message = rejected.unwrap_err().to_string();
    let names = message.split('`').skip(3).step_by(2).enumerate();
    names
        .map(|(position, name)| format!("command {name} = {position}"))
        .collect()
}

/// Returns the fields and enum values of a partition's log entries.
fn fields() -> Vec<String> {
    let source = fs::read_to_string(in_workspace("proto/ringtail/stored/v1/entry.proto")).unwrap();
    let (mut message, mut fields) = ("", Vec::new());
    for line in source.lines() {
        if line.starts_with("message ") || line.starts_with("enum ") {
            message = line.split(' ').nth(1).unwrap();
        } else if line.starts_with(' ')
            && let Some((field, _)) = line.split("//").next().unwrap().split_once(';')
        {
            fields.push(format!("field {message}: {}", field.trim()));
        }
    }
    fields
}

/// Returns the golden files of all crates below `folder`, with their hashes.
fn golden_files(folder: &Path) -> Vec<String> {
    let entries = |folder: &Path| {
        let entries = fs::read_dir(folder).into_iter().flatten();
        Vec::from_iter(entries.map(|entry| entry.unwrap().path()))
    };
    if !folder.join("Cargo.toml").exists() {
        let is_source = |path: &&PathBuf| !path.ends_with("node_modules");
        let folders = entries(folder);
        return folders
            .iter()
            .filter(is_source)
            .flat_map(|it| golden_files(it))
            .collect();
    }
    let describe = |file: PathBuf| {
        let name = file.file_name().unwrap().display();
        format!("golden {name} {}", short_hash(&fs::read(&file).unwrap()))
    };
    entries(&folder.join("tests/golden"))
        .into_iter()
        .map(describe)
        .collect()
}

#[test]
fn every_stored_format_belongs_to_a_level_and_released_levels_do_not_change() {
    let golden = ["cluster", "node", "proto", "storage"].map(|it| golden_files(&in_workspace(it)));
    let formats = [features(), commands(), fields(), golden.concat()].concat();
    let mut unreleased = BTreeSet::from_iter(formats);
    for (level, hash) in RELEASED {
        let list = fs::read_to_string(list_path(level)).unwrap();
        assert_eq!(
            short_hash(list.as_bytes()),
            hash,
            "the list of level {level} must not change"
        );
        for format in list.lines() {
            let exists = unreleased.remove(format);
            assert!(exists, "level {level} stores `{format}`, which has changed");
        }
    }
    let (released, _) = RELEASED[RELEASED.len() - 1];
    let late = Vec::from_iter(unreleased.iter().filter(|format| {
        let level = format
            .strip_prefix("feature ")
            .and_then(|it| it.rsplit(' ').next());
        level.map_or(FEATURE_LEVEL, |level| level.parse().unwrap()) <= released
    }));
    assert!(late.is_empty(), "these need a new level: {late:?}");
    if FEATURE_LEVEL > released {
        let list: String = unreleased.into_iter().map(|format| format + "\n").collect();
        if std::env::var_os("RINGTAIL_UPDATE").is_some() {
            fs::write(list_path(FEATURE_LEVEL), &list).unwrap();
        }
        assert_eq!(fs::read_to_string(list_path(FEATURE_LEVEL)).unwrap(), list);
    }
}

//! The manifest of a backup.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::BackupPart;
use crate::error::ArchiveError;

/// The format that this binary reads and writes.
const FORMAT: u32 = 1;
const NAME_BYTES_MAX: usize = 64;
/// The prefix of the last line, which holds the checksum.
const CHECKSUM_PREFIX: &str = "\nblake3 ";

/// The manifest of a backup, which holds every group of a ring at one log position each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupManifest {
    /// The name of the backup. Names sort chronologically.
    pub name: String,
    /// The id of the ring that was backed up.
    pub cluster: String,
    /// The start time, in milliseconds since the Unix epoch.
    pub began_ms: i64,
    /// The completion time, in milliseconds since the Unix epoch.
    pub finished_ms: i64,
    /// The groups in order of id, starting with the metadata group.
    pub groups: Vec<GroupBackup>,
}

/// One group of a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupBackup {
    /// The group.
    pub group: u32,
    /// The durable index: the rows include every entry up to this position, and for some sites later ones.
    pub floor: BackupPosition,
    /// The last entry in the backup. The stored log covers the entries from the durable index to this one.
    pub through: BackupPosition,
    /// The highest leader timestamp up to `through`, in milliseconds since the Unix epoch.
    pub stamp_ms: i64,
    /// The part that lists all other parts, a [`PartListing`].
    pub listing: BackupPart,
    /// The number of listed parts.
    pub parts: u64,
    /// The total size of the listed parts in bytes.
    pub bytes: u64,
}

/// The position of an entry in a group's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupPosition {
    /// The term of the leader that proposed the entry.
    pub term: u64,
    /// The leader that proposed the entry.
    pub node: u64,
    /// The log index of the entry.
    pub index: u64,
}

/// The parts of one group, in the order in which they are read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartListing {
    /// Rows of the store.
    pub rows: Vec<BackupPart>,
    /// Entries of the log.
    pub log: Vec<BackupPart>,
    /// Objects of the archive.
    pub objects: Vec<BackedUpObject>,
}

/// An object of the archive in a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackedUpObject {
    /// The object's path relative to the archive's prefix.
    pub path: String,
    /// The part that holds the object's content.
    pub part: BackupPart,
}

impl PartListing {
    /// Returns all parts.
    pub fn parts(&self) -> impl Iterator<Item = &BackupPart> {
        let objects = self.objects.iter().map(|object| &object.part);
        self.rows.iter().chain(&self.log).chain(objects)
    }
}

#[derive(Serialize)]
struct VersionedManifest<'a> {
    format: u32,
    #[serde(flatten)]
    manifest: &'a BackupManifest,
}

#[derive(Deserialize)]
struct FormatHeader {
    format: u32,
}

impl BackupManifest {
    /// Encodes the manifest as one line of JSON and one line with its hash. The manifest needs its own checksum,
    /// because nothing else in a backup covers it.
    pub(super) fn encode(&self) -> Result<Bytes, ArchiveError> {
        let written = VersionedManifest {
            format: FORMAT,
            manifest: self,
        };
        let text = serde_json::to_string(&written).map_err(ArchiveError::encode)?;
        let hash = blake3::hash(text.as_bytes());
        Ok(format!("{text}{CHECKSUM_PREFIX}{hash}\n").into())
    }

    /// Decodes the output of [`Self::encode`].
    pub(super) fn decode(path: &str, bytes: &[u8]) -> Result<Self, ArchiveError> {
        let damaged = |message: &str| ArchiveError::damaged(path, message);
        let text = std::str::from_utf8(bytes).map_err(|_| damaged("it is not valid UTF-8"))?;
        let (text, hash) = text
            .rsplit_once(CHECKSUM_PREFIX)
            .ok_or_else(|| damaged("its checksum line is missing"))?;
        let read = |error: serde_json::Error| ArchiveError::damaged(path, error);
        let FormatHeader { format } = serde_json::from_str(text).map_err(read)?;
        if format > FORMAT {
            return Err(ArchiveError::Newer {
                path: path.to_owned(),
                found: format,
                known: FORMAT,
            });
        }
        if blake3::hash(text.as_bytes()).to_string() != hash.trim_end() {
            return Err(damaged("it was altered: its checksum does not match"));
        }
        serde_json::from_str(text).map_err(read)
    }
}

/// Returns true if `name` is a valid backup name.
pub(super) fn is_valid_name(name: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest() -> BackupManifest {
        let position = |index| BackupPosition {
            term: 2,
            node: 3,
            index,
        };
        BackupManifest {
            name: "2026-12-18-145609-9f3c".to_owned(),
            cluster: "ring".to_owned(),
            began_ms: 1,
            finished_ms: 2,
            groups: vec![GroupBackup {
                group: 7,
                floor: position(4),
                through: position(9),
                stamp_ms: 5,
                listing: BackupPart {
                    hash: [0xab; 32],
                    bytes: 6,
                },
                parts: 1,
                bytes: 8,
            }],
        }
    }

    #[test]
    fn the_encoding_matches_the_golden_file() {
        let written = manifest().encode().unwrap();
        let golden = include_str!("../../tests/golden/catalogue.txt");
        assert_eq!(std::str::from_utf8(&written).unwrap(), golden);
        assert_eq!(
            BackupManifest::decode("c", golden.as_bytes()).unwrap(),
            manifest()
        );
    }

    #[test]
    fn altered_truncated_and_newer_manifests_are_rejected() {
        let written = manifest().encode().unwrap();
        let good = std::str::from_utf8(&written).unwrap();
        let mut messages = Vec::new();
        for (case, text) in [
            ("altered", good.replace("\"index\":9", "\"index\":8")),
            ("newer", good.replace("\"format\":1", "\"format\":2")),
            ("first half", good[..good.len() / 2].to_owned()),
            ("truncated checksum", good[..good.len() - 9].to_owned()),
            ("empty", String::new()),
        ] {
            let error = BackupManifest::decode("c", text.as_bytes()).unwrap_err();
            messages.push(format!("{case} => {error}"));
        }
        ringtail_testkit::assert_wording("invalid_backup_manifests", messages.join("\n"));
    }

    #[test]
    fn names_stay_within_their_folder() {
        for (name, expect) in [
            ("2026-12-18-145609-9f3c", true),
            ("", false),
            ("..", false),
            ("a/b", false),
            (&"a".repeat(65), false),
        ] {
            assert_eq!(is_valid_name(name), expect, "{name}");
        }
    }
}

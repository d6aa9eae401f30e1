//! The format of a sealed file: the values, an index and a trailer. All numbers are big-endian.
//!
//! For each value, the index has the length of its key (one byte), the key, the value's length (four bytes) and its XXH3 checksum.
//! The trailer has the offset of the index (four bytes), its XXH3 checksum, `RTSR` and a version byte.

use bytes::{Buf as _, BufMut as _, Bytes};
use ringtail_archive::{ArchiveError, BuiltObject, SealedPath, SealedReader};
use ringtail_checkpoint::GroupKey;
use ringtail_proto::{
    GroupId, LogIndex,
    stored::{ArchiveObject, ArchiveTable},
};
use xxhash_rust::xxh3::xxh3_64;

use crate::{months::site_and_time, pointer::Pointer};

const SUFFIX: &[u8] = b"RTSR\x01";
const TRAILER_BYTES: u64 = 4 + 8 + SUFFIX.len() as u64;

/// The position of the leader that builds a file.
#[derive(Clone, Copy, Debug)]
pub struct FileOrigin {
    /// The last applied entry, which becomes the number of the file.
    pub applied: LogIndex,
    /// The leader's term.
    pub term: u64,
}

/// Returns the number of a sealed file. It is unique, because a manifest rejects objects of one kind whose log indexes overlap.
#[must_use]
pub const fn file_number(object: &ArchiveObject) -> u64 {
    object.first_index
}

/// Collects values in a file, which must stay below 4 GiB.
#[derive(Default)]
pub(crate) struct FileWriter {
    values: Vec<u8>,
    index: Vec<u8>,
    /// The site and the time of each row.
    rows: Vec<(u64, i64)>,
}

impl FileWriter {
    pub(crate) fn push(&mut self, key: &GroupKey, value: &[u8]) {
        let ((site, time), key) = (
            site_and_time(key).expect("the row can be sealed"),
            key.encode(),
        );
        self.rows.push((site.site.0, time.0));
        self.values.put_slice(value);
        self.index.put_u8(key.len() as u8);
        self.index.put_slice(&key);
        self.index.put_u32(value.len() as u32);
        self.index.put_u64(xxh3_64(value));
    }

    /// Returns `None` if there is no value.
    pub(crate) fn finish(self, group: GroupId, origin: FileOrigin) -> Option<BuiltObject> {
        let mut content = self.values;
        let index_offset = u32::try_from(content.len()).expect("a file stays below 4 GiB");
        content.put_slice(&self.index);
        content.put_u32(index_offset);
        content.put_u64(xxh3_64(&self.index));
        content.put_slice(SUFFIX);
        let (hash, number) = (blake3::hash(&content), origin.applied.0);
        let path = SealedPath {
            group,
            number,
            term: origin.term,
            hash: *hash.as_bytes().first_chunk()?,
        };
        let (sites, times) = (
            self.rows.iter().map(|row| row.0),
            self.rows.iter().map(|row| row.1),
        );
        let object = ArchiveObject {
            path: path.to_string().into(),
            hash: Bytes::copy_from_slice(hash.as_bytes()),
            bytes: content.len() as u64,
            rows: self.rows.len() as u64,
            table: ArchiveTable::Sealed as i32,
            first_index: number,
            last_index: number,
            first_ms: times.clone().min()?,
            last_ms: times.max()?,
            first_site: sites.clone().min()?,
            last_site: sites.max()?,
        };
        Some(BuiltObject {
            object,
            bytes: content.into(),
        })
    }
}

/// Returns the key of each value in a file, with a pointer to the value.
pub(crate) fn read_index(
    reader: &SealedReader,
    object: &ArchiveObject,
) -> Result<Vec<(GroupKey, Pointer)>, ArchiveError> {
    let end = object.bytes.saturating_sub(TRAILER_BYTES);
    let (start, checksum) = reader.read(object, end..object.bytes, |mut trailer| {
        let (start, checksum) = (
            u64::from(trailer.try_get_u32().ok()?),
            trailer.try_get_u64().ok()?,
        );
        (trailer == SUFFIX && start <= end).then_some((start, checksum))
    })?;
    reader.read(object, start..end, |index| {
        (xxh3_64(&index) == checksum).then(|| decode_index(file_number(object), &index))?
    })
}

fn decode_index(file: u64, mut index: &[u8]) -> Option<Vec<(GroupKey, Pointer)>> {
    let (mut entries, mut offset) = (Vec::new(), 0_u32);
    while let Ok(key_bytes) = index.try_get_u8() {
        let key = GroupKey::decode(index.split_off(..usize::from(key_bytes))?).ok()?;
        let (bytes, checksum) = (index.try_get_u32().ok()?, index.try_get_u64().ok()?);
        entries.push((
            key,
            Pointer {
                file,
                offset,
                bytes,
                checksum,
            },
        ));
        offset = offset.checked_add(bytes)?;
    }
    Some(entries)
}

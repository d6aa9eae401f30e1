//! A second copy of the named rows of all groups, in one file outside the store.
//!
//! The rows of sites can be rebuilt from the archive, but the metadata and the archive's manifests cannot. The file has
//! a header and frames: the first with all rows, and then one with the changes of each persist.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use bytes::{Buf as _, BufMut as _, Bytes};
use parking_lot::Mutex;
use ringtail_proto::GroupId;
use xxhash_rust::xxh3::xxh3_64;

use super::engine::Changes;
use crate::{RawRow, StoreError};

/// The name of the format and its version.
const HEADER: &[u8] = b"RTNR\x01";
/// The length that stands for a removed row.
const REMOVED: u32 = u32::MAX;
/// The file is rewritten once its changes exceed both its first frame and this size.
const APPENDED_BYTES_MIN: usize = 1 << 20;

/// The named rows of each group, ordered by key.
pub type NamedRows = BTreeMap<GroupId, Vec<RawRow>>;
/// The named rows of each group in the store, or `None` for a group whose rows are damaged.
pub(super) type CurrentRows = BTreeMap<GroupId, Option<Vec<RawRow>>>;

/// The writer of the file.
pub(super) struct NamedCopy {
    path: PathBuf,
    /// The encoded changes since the last persist.
    pending: Mutex<Vec<u8>>,
    /// `None` before the first write and after a failed one.
    file: Mutex<Option<OpenCopy>>,
}

struct OpenCopy {
    file: File,
    /// The bytes that may be appended before the next rewrite.
    spare_bytes: usize,
}

impl NamedCopy {
    pub(super) fn new(path: PathBuf) -> Self {
        Self {
            path,
            pending: Mutex::default(),
            file: Mutex::default(),
        }
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Records changes that the store has applied.
    pub(super) fn record(&self, group: GroupId, changes: &Changes) {
        let mut pending = self.pending.lock();
        for (key, value) in changes {
            encode_change(&mut pending, group, key, value.as_deref());
        }
    }

    /// Makes the next persist rewrite the file.
    pub(super) fn request_rewrite(&self) {
        if let Some(open) = &mut *self.file.lock() {
            open.spare_bytes = 0;
        }
    }

    /// Makes the recorded changes durable. After a failure, the file has an earlier state.
    pub(super) fn persist(
        &self,
        current: impl FnOnce() -> Result<CurrentRows, StoreError>,
    ) -> io::Result<()> {
        let mut slot = self.file.lock();
        let (mut open, pending) = (slot.take(), std::mem::take(&mut *self.pending.lock()));
        if let Some(open) = open.as_mut().filter(|_| !pending.is_empty()) {
            write_frame(&mut open.file, &pending)?;
            open.spare_bytes = open.spare_bytes.saturating_sub(pending.len());
        }
        *slot = Some(match open {
            Some(open) if open.spare_bytes > 0 => open,
            open => self.rewrite(current().map_err(io::Error::other)?, open.is_some())?,
        });
        Ok(())
    }

    /// Damaged rows are taken from the old file, but only if it is current. Later changes would otherwise follow a gap.
    fn rewrite(&self, current: CurrentRows, is_file_current: bool) -> io::Result<OpenCopy> {
        let mut body = Vec::new();
        for (group, rows) in current {
            let old_rows = || {
                let (mut groups, is_whole) = decode(fs::read(&self.path).ok()?.into())?;
                groups.remove(&group).filter(|_| is_whole)
            };
            let rows = rows.or_else(|| old_rows().filter(|_| is_file_current));
            let damaged = || io::Error::other(format!("the rows of group {group} are damaged"));
            for (key, value) in rows.ok_or_else(damaged)? {
                encode_change(&mut body, group, &key, Some(&value));
            }
        }
        let temporary = self.path.with_extension("new");
        let mut options = File::options();
        options.write(true).create(true).truncate(true).mode(0o600);
        let mut file = options.open(&temporary)?;
        file.write_all(HEADER)?;
        write_frame(&mut file, &body)?;
        fs::rename(temporary, &self.path)?;
        File::open(self.path.with_file_name("."))?.sync_all()?;
        let spare_bytes = body.len().max(APPENDED_BYTES_MIN);
        Ok(OpenCopy { file, spare_bytes })
    }
}

/// Reads the file of [`EmbeddedStore::keep_named_copy`](crate::EmbeddedStore::keep_named_copy) up to its first invalid
/// frame. The rows are consistent, but the caller must check that the log continues from them.
///
/// # Errors
/// Fails if the file cannot be read or its first frame is damaged.
pub fn read_named_copy(path: &Path) -> Result<NamedRows, StoreError> {
    let content = fs::read(path).map_err(|error| StoreError::Io {
        message: format!("{}: {error}", path.display()),
    })?;
    decode(content.into())
        .map(|(rows, _)| rows)
        .ok_or_else(|| StoreError::Corrupt {
            message: format!("{} is invalid", path.display()),
        })
}

fn encode_change(body: &mut Vec<u8>, group: GroupId, key: &[u8], value: Option<&[u8]>) {
    body.put_u32(group.0);
    body.put_u16(key.len() as u16);
    body.put_u32(value.map_or(REMOVED, |value| value.len() as u32));
    body.put_slice(key);
    body.put_slice(value.unwrap_or_default());
}

fn write_frame(file: &mut File, body: &[u8]) -> io::Result<()> {
    let head = [body.len() as u64, xxh3_64(body)].map(u64::to_be_bytes);
    file.write_all(head.as_flattened())?;
    file.write_all(body)?;
    file.sync_data()
}

/// Returns the rows, and whether all frames are valid.
fn decode(mut content: Bytes) -> Option<(NamedRows, bool)> {
    take(&mut content, HEADER.len()).filter(|header| header == HEADER)?;
    let mut rows = BTreeMap::new();
    let mut frame = Some(take_frame(&mut content)?);
    let mut is_whole = false;
    while let Some(mut body) = frame {
        while !body.is_empty() {
            let group = GroupId(body.try_get_u32().ok()?);
            let (key_bytes, value_bytes) = (body.try_get_u16().ok()?, body.try_get_u32().ok()?);
            let key = (group, take(&mut body, key_bytes.into())?);
            match value_bytes {
                REMOVED => rows.remove(&key),
                bytes => rows.insert(key, take(&mut body, bytes as usize)?),
            };
        }
        is_whole = content.is_empty();
        frame = take_frame(&mut content);
    }
    let mut groups = NamedRows::new();
    for ((group, key), value) in rows {
        groups.entry(group).or_default().push((key, value));
    }
    Some((groups, is_whole))
}

fn take_frame(content: &mut Bytes) -> Option<Bytes> {
    let (bytes, checksum) = (content.try_get_u64().ok()?, content.try_get_u64().ok()?);
    take(content, bytes as usize).filter(|body| xxh3_64(body) == checksum)
}

fn take(content: &mut Bytes, bytes: usize) -> Option<Bytes> {
    (bytes <= content.len()).then(|| content.split_to(bytes))
}

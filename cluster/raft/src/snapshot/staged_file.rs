//! The file format of a received snapshot.
//!
//! | bytes | content |
//! |---|---|
//! | 8 | `RTSNAP` and a two-byte version |
//! | frame | the snapshot's metadata, as encoded by the adapter |
//! | frames | parts: for each row, the key length, the key, the value length and the value |
//! | frame | an empty frame that marks the end |
//! | 32 | BLAKE3 hash of all preceding bytes |
//!
//! A frame is a four-byte little-endian length followed by that many bytes.

use std::collections::HashMap;
use std::io::{self, IoSlice};
use std::path::PathBuf;
use std::sync::Arc;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use ringtail_log::{Disk, DiskFile};

use super::SnapshotPart;
use super::staging::ReceivePermit;

const MAGIC: &[u8; 8] = b"RTSNAP\0\x01";
/// The maximum size of a frame. A part holds at least one row, regardless of the row's size.
const FRAME_BYTES_MAX: u32 = 64 << 20;
const HASH_BYTES: usize = 32;
/// The maximum number of parts of an interrupted transfer that are offered for reuse.
const HELD_PARTS_MAX: usize = 65_536;

/// The identifier of a part: the first half of its BLAKE3 hash.
pub(crate) type PartHash = [u8; 16];

/// A complete and verified snapshot on disk.
pub(crate) struct StagedFile {
    file: Arc<dyn DiskFile>,
    path: PathBuf,
    meta: Bytes,
    /// The offset of the first part.
    parts_offset: u64,
    /// Prevents another snapshot of the group from replacing this file while it is in use.
    _permit: Option<ReceivePermit>,
}

impl StagedFile {
    /// Opens a file and verifies all of it. Blocks.
    pub(crate) fn open(disk: &dyn Disk, path: PathBuf) -> io::Result<Self> {
        let file = disk.open(&path)?;
        let mut reader = FrameReader::new(&*file)?;
        let meta = reader
            .frame()?
            .ok_or_else(|| damaged("the file is empty"))?;
        let parts_offset = reader.offset;
        while let Some(frame) = reader.frame()? {
            parse_part(frame)?;
        }
        reader.check_hash()?;
        Ok(Self {
            file,
            path,
            meta,
            parts_offset,
            _permit: None,
        })
    }

    /// Updates the path after the file was renamed to its final name, and attaches the permit.
    pub(super) fn with_final_path(self, path: PathBuf, permit: ReceivePermit) -> Self {
        Self {
            path,
            _permit: Some(permit),
            ..self
        }
    }

    /// Returns the snapshot's encoded metadata.
    pub(crate) fn meta(&self) -> &Bytes {
        &self.meta
    }

    pub(crate) fn path(&self) -> &PathBuf {
        &self.path
    }

    /// Returns the part at `offset` and the offset of the next part, or `None` at the end. Start at
    /// [`Self::parts_offset`]. Blocks.
    pub(crate) fn part_at(&self, offset: u64) -> io::Result<Option<(SnapshotPart, u64)>> {
        match read_frame(&*self.file, offset)? {
            Some(frame) => {
                let next = offset + 4 + frame.len() as u64;
                Ok(Some((parse_part(frame)?, next)))
            }
            None => Ok(None),
        }
    }

    pub(crate) fn parts_offset(&self) -> u64 {
        self.parts_offset
    }
}

/// A writer for a staged snapshot file.
pub(crate) struct StagedWriter {
    file: Arc<dyn DiskFile>,
    offset: u64,
    hasher: blake3::Hasher,
}

impl StagedWriter {
    /// Creates the file and writes its header. Blocks.
    pub(crate) fn create(disk: &dyn Disk, path: &std::path::Path, meta: &[u8]) -> io::Result<Self> {
        let mut writer = Self {
            file: disk.create(path)?,
            offset: 0,
            hasher: blake3::Hasher::new(),
        };
        writer.write(MAGIC)?;
        writer.frame(meta)?;
        Ok(writer)
    }

    /// Appends a part. Blocks.
    pub(crate) fn put(&mut self, part: &SnapshotPart) -> io::Result<()> {
        let bytes = part_bytes(part)?;
        if bytes.is_empty() {
            return Ok(());
        }
        self.frame(&bytes)
    }

    /// Writes the end marker and the hash, and syncs the file. Blocks.
    pub(crate) fn finish(mut self) -> io::Result<()> {
        self.frame(&[])?;
        let hash = *self.hasher.finalize().as_bytes();
        self.write(&hash)?;
        self.file.sync_data()
    }

    fn frame(&mut self, bytes: &[u8]) -> io::Result<()> {
        let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        if length > FRAME_BYTES_MAX {
            return Err(damaged(format!("a part of {length} bytes is too large")));
        }
        self.write(&length.to_le_bytes())?;
        self.write(bytes)
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.hasher.update(bytes);
        self.file
            .write_all_at(&mut [IoSlice::new(bytes)], self.offset)?;
        self.offset += bytes.len() as u64;
        Ok(())
    }
}

/// Encodes a part as the content of a frame.
pub(super) fn part_bytes(part: &SnapshotPart) -> io::Result<Bytes> {
    let mut bytes = BytesMut::new();
    for (key, value) in &part.rows {
        put_row(&mut bytes, key, value)?;
    }
    Ok(bytes.freeze())
}

/// Appends the encoding of a row to `bytes`.
pub(super) fn put_row(bytes: &mut BytesMut, key: &[u8], value: &[u8]) -> io::Result<()> {
    for field in [key, value] {
        let length = u32::try_from(field.len()).map_err(|_| damaged("a row is too large"))?;
        bytes.put_u32_le(length);
        bytes.put_slice(field);
    }
    Ok(())
}

/// Returns the identifier of an encoded part.
pub(super) fn part_hash(frame: &[u8]) -> PartHash {
    let mut hash = PartHash::default();
    let full = blake3::hash(frame);
    for (byte, found) in hash.iter_mut().zip(full.as_bytes()) {
        *byte = *found;
    }
    hash
}

/// The parts in the file of an interrupted transfer, indexed by hash.
#[derive(Default)]
pub(super) struct PartialFile {
    file: Option<Arc<dyn DiskFile>>,
    offsets: HashMap<PartHash, u64>,
}

impl PartialFile {
    /// Indexes the parts up to the point where the file is truncated. Blocks.
    pub(super) fn read(disk: &dyn Disk, path: &std::path::Path) -> io::Result<Self> {
        let file = disk.open(path)?;
        let mut offsets = HashMap::new();
        {
            let mut reader = FrameReader::new(&*file)?;
            reader.frame()?;
            let mut offset = reader.offset;
            while let Ok(Some(frame)) = reader.frame() {
                if offsets.len() >= HELD_PARTS_MAX {
                    break;
                }
                offsets.insert(part_hash(&frame), offset);
                offset = reader.offset;
            }
        }
        let file = Some(file);
        Ok(Self { file, offsets })
    }

    pub(super) fn hashes(&self) -> impl Iterator<Item = &PartHash> {
        self.offsets.keys()
    }

    /// Returns a part after verifying its hash, or `None` if the hash is unknown. Blocks.
    pub(super) fn part(&self, hash: &PartHash) -> io::Result<Option<SnapshotPart>> {
        let (Some(file), Some(offset)) = (&self.file, self.offsets.get(hash)) else {
            return Ok(None);
        };
        let frame = read_frame(&**file, *offset)?.unwrap_or_default();
        if part_hash(&frame) == *hash {
            parse_part(frame).map(Some)
        } else {
            Err(damaged("a part does not match its hash"))
        }
    }
}

/// Reads frames in order and hashes their bytes.
struct FrameReader<'a> {
    file: &'a dyn DiskFile,
    offset: u64,
    hasher: blake3::Hasher,
}

impl<'a> FrameReader<'a> {
    fn new(file: &'a dyn DiskFile) -> io::Result<Self> {
        let mut magic = [0; MAGIC.len()];
        file.read_exact_at(&mut magic, 0)?;
        if magic != *MAGIC {
            return Err(damaged(format!("invalid magic bytes {magic:?}")));
        }
        let mut hasher = blake3::Hasher::new();
        hasher.update(&magic);
        Ok(Self {
            file,
            offset: MAGIC.len() as u64,
            hasher,
        })
    }

    fn frame(&mut self) -> io::Result<Option<Bytes>> {
        let frame = read_frame(self.file, self.offset)?;
        let bytes = frame.clone().unwrap_or_default();
        self.hasher.update(&(bytes.len() as u32).to_le_bytes());
        self.hasher.update(&bytes);
        self.offset += 4 + bytes.len() as u64;
        Ok(frame)
    }

    fn check_hash(&self) -> io::Result<()> {
        let mut found = [0; HASH_BYTES];
        self.file.read_exact_at(&mut found, self.offset)?;
        if self.hasher.finalize() != found {
            return Err(damaged("hash mismatch"));
        }
        Ok(())
    }
}

fn read_frame(file: &dyn DiskFile, offset: u64) -> io::Result<Option<Bytes>> {
    let mut length = [0; 4];
    file.read_exact_at(&mut length, offset)?;
    let length = u32::from_le_bytes(length);
    if length > FRAME_BYTES_MAX {
        return Err(damaged(format!("a part of {length} bytes is too large")));
    }
    if length == 0 {
        return Ok(None);
    }
    let mut bytes = vec![0; length as usize];
    file.read_exact_at(&mut bytes, offset + 4)?;
    Ok(Some(bytes.into()))
}

pub(super) fn parse_part(mut bytes: Bytes) -> io::Result<SnapshotPart> {
    let mut part = SnapshotPart::default();
    while bytes.has_remaining() {
        let key = take_field(&mut bytes)?;
        let value = take_field(&mut bytes)?;
        part.rows.push((key, value));
    }
    Ok(part)
}

fn take_field(bytes: &mut Bytes) -> io::Result<Bytes> {
    let length = bytes
        .try_get_u32_le()
        .map_err(|_| damaged("a row is truncated"))? as usize;
    if length > bytes.len() {
        return Err(damaged("a row is truncated"));
    }
    Ok(bytes.split_to(length))
}

fn damaged(reason: impl ToString) -> io::Error {
    let text = format!("staged snapshot is damaged: {}", reason.to_string());
    io::Error::new(io::ErrorKind::InvalidData, text)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use ringtail_log::FaultDisk;

    use super::*;

    fn part(rows: &[(&'static str, &'static str)]) -> SnapshotPart {
        let rows = rows.iter().map(|(key, value)| {
            (
                Bytes::from_static(key.as_bytes()),
                Bytes::from_static(value.as_bytes()),
            )
        });
        SnapshotPart {
            rows: rows.collect(),
        }
    }

    fn write(disk: &FaultDisk, parts: &[SnapshotPart]) -> PathBuf {
        let path = PathBuf::from("/snapshots/1.staged");
        disk.create_directory(Path::new("/snapshots"))
            .expect("a fresh disk");
        let mut writer = StagedWriter::create(disk, &path, b"meta").expect("a fresh disk");
        for part in parts {
            writer.put(part).expect("a fresh disk");
        }
        writer.finish().expect("a fresh disk");
        path
    }

    #[test]
    fn written_parts_are_read_back() {
        let disk = FaultDisk::new();
        let parts = [part(&[("a", "1"), ("b", "")]), part(&[("c", "3")])];
        let file = StagedFile::open(&disk, write(&disk, &parts)).expect("just written");
        assert_eq!(file.meta(), "meta");
        let mut offset = file.parts_offset();
        for expect in parts {
            let (found, next) = file.part_at(offset).expect("checked").expect("one more");
            assert_eq!(found, expect);
            offset = next;
        }
        assert_eq!(file.part_at(offset).expect("checked"), None);
    }

    #[test]
    fn partial_file_offers_complete_parts_but_not_a_torn_one() {
        let disk = FaultDisk::new();
        let parts = [part(&[("a", "1"), ("b", "")]), part(&[("c", "3")])];
        let path = write(&disk, &parts);
        let file = disk.open(&path).expect("just written");
        let full = PartialFile::read(&disk, &path).expect("a healthy disk");
        assert_eq!(full.hashes().count(), 2);
        // Remove the end marker, the hash and the last byte of the second part.
        let truncated_length = file.bytes().expect("just written") - 4 - HASH_BYTES as u64 - 1;
        file.truncate(truncated_length).expect("a healthy disk");
        let partial = PartialFile::read(&disk, &path).expect("a healthy disk");
        let held: Vec<_> = partial.hashes().copied().collect();
        let [first, second] = &parts;
        let hash_of = |part| part_hash(&part_bytes(part).expect("small rows"));
        assert_eq!(held, [hash_of(first)]);
        let part = partial.part(&hash_of(first)).expect("a healthy disk");
        assert_eq!(part.as_ref(), Some(first));
        assert_eq!(
            partial
                .part(&hash_of(second))
                .expect("an unknown hash is not an error"),
            None
        );
    }

    #[test]
    fn every_bit_flip_and_truncation_is_detected() {
        let disk = FaultDisk::new();
        let path = write(&disk, &[part(&[("key", "value")])]);
        let file = disk.open(&path).expect("just written");
        let length = file.bytes().expect("just written");
        let mut full = vec![0; length as usize];
        file.read_exact_at(&mut full, 0).expect("just written");
        for position in 0..full.len() {
            let mut corrupted = full.clone();
            if let Some(byte) = corrupted.get_mut(position) {
                *byte ^= 1;
            }
            file.write_all_at(&mut [IoSlice::new(&corrupted)], 0)
                .expect("a healthy disk");
            assert!(
                StagedFile::open(&disk, path.clone()).is_err(),
                "byte {position}"
            );
        }
        file.write_all_at(&mut [IoSlice::new(&full)], 0)
            .expect("a healthy disk");
        assert!(StagedFile::open(&disk, path.clone()).is_ok());
        for truncated_length in 0..length {
            file.truncate(truncated_length).expect("a healthy disk");
            assert!(
                StagedFile::open(&disk, path.clone()).is_err(),
                "truncated at {truncated_length}"
            );
            file.write_all_at(&mut [IoSlice::new(&full)], 0)
                .expect("a healthy disk");
        }
    }
}

//! The segment that is being written.

use std::collections::BTreeMap;
use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ringtail_proto::GroupId;

use crate::disk::{Disk, DiskFile};
use crate::durable_end::LogEnd;
use crate::error::LogError;
use crate::group_head::GroupHead;
use crate::record::{LogRecord, RECORD_HEADER_BYTES, RecordLocation};
use crate::segment::{self, SEGMENT_HEADER_BYTES, SegmentId};

/// The segment that is being written, with its written and synced lengths.
pub(crate) struct ActiveSegment {
    pub(crate) id: SegmentId,
    pub(crate) file: Arc<dyn DiskFile>,
    pub(crate) path: PathBuf,
    pub(crate) bytes: u64,
    synced_up_to: u64,
}

impl ActiveSegment {
    /// Creates a segment under a temporary name, syncs it and renames it.
    pub(crate) fn create(
        disk: &dyn Disk,
        directory: &Path,
        id: SegmentId,
        heads: &BTreeMap<GroupId, GroupHead>,
    ) -> Result<Self, LogError> {
        let unfinished = directory.join(id.unfinished_file_name());
        let created = Self::create_unfinished(disk, &unfinished, id, heads);
        if created.is_err()
            && let Err(error) = disk.remove(&unfinished)
        {
            // The next open removes it.
            tracing::debug!(%error, segment = %id, "cannot remove unfinished log segment");
        }
        let mut active = created?;
        let path = directory.join(id.file_name());
        disk.rename(&unfinished, &path)
            .map_err(|error| LogError::io("name", &path, error).into_fatal("name", &path))?;
        disk.sync_directory(directory).map_err(|error| {
            LogError::io("sync", directory, error).into_fatal("sync", directory)
        })?;
        active.path = path;
        Ok(active)
    }

    fn create_unfinished(
        disk: &dyn Disk,
        path: &Path,
        id: SegmentId,
        heads: &BTreeMap<GroupId, GroupHead>,
    ) -> Result<Self, LogError> {
        let records: Vec<LogRecord> = heads
            .iter()
            .map(|(group, head)| head.to_record(*group))
            .collect();
        let head_bytes = SEGMENT_HEADER_BYTES + records.iter().map(LogRecord::len).sum::<usize>();
        let header = segment::encode_header(id, head_bytes as u32);
        let file = disk
            .create(path)
            .map_err(|error| LogError::io("create", path, error))?;
        file.write_all_at(&mut [IoSlice::new(&header)], 0)
            .map_err(|error| LogError::io("write", path, error))?;
        let mut active = Self {
            id,
            file,
            path: path.to_owned(),
            bytes: SEGMENT_HEADER_BYTES as u64,
            synced_up_to: SEGMENT_HEADER_BYTES as u64,
        };
        active.write(&records.iter().collect::<Vec<_>>())?;
        active.sync()?;
        Ok(active)
    }

    /// Wraps a segment found by recovery. All its bytes are durable.
    pub(crate) fn recovered(
        id: SegmentId,
        file: Arc<dyn DiskFile>,
        path: PathBuf,
        bytes: u64,
    ) -> Self {
        Self {
            id,
            file,
            path,
            bytes,
            synced_up_to: bytes,
        }
    }

    /// Appends the records and returns their offsets. They are durable after [`Self::sync`].
    ///
    /// [`LogError::NoSpace`] guarantees that no part of them is in the file.
    pub(crate) fn write(&mut self, records: &[&LogRecord]) -> Result<Vec<u32>, LogError> {
        let mut headers = Vec::with_capacity(records.len() * RECORD_HEADER_BYTES);
        let mut offsets = Vec::with_capacity(records.len());
        let mut end = self.bytes;
        for record in records {
            let location = RecordLocation {
                segment: self.id,
                offset: u32::try_from(end).expect("limits keep a segment below 4 GiB"),
                synced_up_to: u32::try_from(self.synced_up_to)
                    .expect("the synced length never exceeds the offset"),
            };
            record.encode_header(location, &mut headers);
            offsets.push(location.offset);
            end += record.len() as u64;
        }
        let mut slices = Vec::with_capacity(records.len() * 2);
        for (header, record) in headers.chunks(RECORD_HEADER_BYTES).zip(records) {
            slices.push(IoSlice::new(header));
            if !record.payload.is_empty() {
                slices.push(IoSlice::new(&record.payload));
            }
        }
        match self.file.write_all_at(&mut slices, self.bytes) {
            Ok(()) => {
                self.bytes = end;
                Ok(offsets)
            }
            Err(error) => Err(self.undo_write(LogError::io("write", &self.path, error))),
        }
    }

    /// Truncates a partial write on a full disk. If the truncation cannot be verified, the error becomes a fatal I/O
    /// error.
    fn undo_write(&self, error: LogError) -> LogError {
        if !matches!(error, LogError::NoSpace(_)) {
            return error;
        }
        let is_absent = self.file.truncate(self.bytes).is_ok()
            && self.file.bytes().is_ok_and(|bytes| bytes == self.bytes);
        if is_absent {
            error
        } else {
            error.into_fatal("undo a write to", &self.path)
        }
    }

    /// Makes all written data durable. Every sync error is fatal, even a lack of space, because the data may be lost.
    pub(crate) fn sync(&mut self) -> Result<(), LogError> {
        self.file.sync_data().map_err(|error| {
            LogError::io("sync", &self.path, error).into_fatal("sync", &self.path)
        })?;
        self.synced_up_to = self.bytes;
        Ok(())
    }

    /// Returns true if all written data is durable.
    pub(crate) const fn is_synced(&self) -> bool {
        self.synced_up_to == self.bytes
    }

    /// Returns the place up to which the log is durable.
    pub(crate) const fn durable_end(&self) -> LogEnd {
        LogEnd {
            segment: self.id,
            bytes: self.synced_up_to,
        }
    }

    /// Writes the end marker, which records that all earlier data is durable and that nothing follows.
    pub(crate) fn finalize(&mut self) -> Result<(), LogError> {
        self.write(&[&LogRecord::end_marker()])?;
        self.sync()
    }
}

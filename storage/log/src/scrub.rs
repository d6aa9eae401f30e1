//! The check of segments while the log is open. It finds damage before the next start would fail on it.

use std::io;

use bytes::Bytes;

use crate::error::LogError;
use crate::record;
use crate::segment::{self, SEGMENT_HEADER_BYTES, SegmentId};
use crate::segment_log::{SegmentLog, SharedLogState};

impl SegmentLog {
    /// Returns the ids of all segments, oldest first.
    #[must_use]
    pub fn segment_ids(&self) -> Vec<SegmentId> {
        self.shared().segments.lock().keys().copied().collect()
    }

    /// Reads a segment and verifies all its records. A segment that has left the log is not an error. Blocks.
    pub fn check_segment(&self, id: SegmentId) -> Result<(), LogError> {
        let shared = self.shared();
        let Some(bytes) = shared.segments.lock().get(&id).map(|info| info.bytes) else {
            return Ok(());
        };
        let checked = read(shared, id, bytes).and_then(|content| check_records(&content, id));
        match checked {
            Err(_) if is_retired(shared, id) => Ok(()),
            checked => checked.inspect_err(|error| shared.record_damage(id, error)),
        }
    }

    /// Returns true while the log has a segment in which a read has found damage. Purging its entries ends that.
    #[must_use]
    pub fn is_damaged(&self) -> bool {
        let shared = self.shared();
        let newest = *shared.newest_damaged.lock();
        newest.is_some_and(|newest| newest >= self.first_segment())
    }
}

impl SharedLogState {
    /// Records a failed read of a segment, unless the error says nothing about the segment's content.
    pub(crate) fn record_damage(&self, id: SegmentId, error: &LogError) {
        let mut newest = self.newest_damaged.lock();
        if error.is_damage() && *newest < Some(id) {
            *newest = Some(id);
            tracing::error!(%error, "the log is damaged");
        }
    }
}

fn is_retired(shared: &SharedLogState, id: SegmentId) -> bool {
    let _retiring = shared.retiring.lock();
    !shared.segments.lock().contains_key(&id)
}

/// Opens the file by its name, because the log's own handle would still read a file that was deleted or replaced.
fn read(shared: &SharedLogState, segment: SegmentId, bytes: u64) -> Result<Bytes, LogError> {
    let path = shared.directory.join(segment.file_name());
    let mut content = vec![0; bytes as usize];
    let file = shared.disk.open(&path);
    match file.and_then(|file| file.read_exact_at(&mut content, 0)) {
        Ok(()) => Ok(content.into()),
        Err(error) => Err(match error.kind() {
            io::ErrorKind::NotFound => LogError::MissingSegment { segment },
            io::ErrorKind::UnexpectedEof => LogError::LostEnd { segment, bytes },
            _ => LogError::io("read", &path, error),
        }),
    }
}

fn check_records(content: &Bytes, segment: SegmentId) -> Result<(), LogError> {
    segment::check_header(content, segment)?;
    let mut offset = SEGMENT_HEADER_BYTES;
    while offset < content.len() {
        let decoded = record::decode(content, segment, offset);
        let (record, _) = decoded.map_err(|reason| LogError::Corrupt {
            segment,
            offset: offset as u64,
            reason,
        })?;
        offset += record.len();
    }
    Ok(())
}

//! Log recovery, which reads every segment, truncates a provably torn tail and fails on any other damage.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use ringtail_proto::{GroupId, LogIndex};

use crate::active_segment::ActiveSegment;
use crate::disk::{Disk, DiskFile};
use crate::durable_end::LogEnd;
use crate::error::LogError;
use crate::group_head::GroupHead;
use crate::group_state::{GroupState, Location};
use crate::record::{self, LogRecord, RecordKind};
use crate::segment::{self, SEGMENT_HEADER_BYTES, SegmentId};
use crate::segments::{SegmentInfo, Segments, forget};

/// A summary of the recovery performed when the log was opened.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    /// Segments read.
    pub segments: u64,
    /// The total size of those segments in bytes.
    pub log_bytes: u64,
    /// Retained entries of all groups.
    pub entries: u64,
    /// The tail that was truncated from the last segment, if any.
    pub torn_tail: Option<TornTail>,
}

/// Bytes that were being written when the node stopped; none of them was ever acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TornTail {
    /// The segment.
    pub segment: SegmentId,
    /// The offset at which the segment was truncated, in bytes.
    pub offset: u64,
    /// The number of bytes removed.
    pub bytes: u64,
}

impl fmt::Display for RecoveryReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{} entries in {} segments, {} bytes",
            self.entries, self.segments, self.log_bytes
        )?;
        if let Some(tail) = self.torn_tail {
            write!(
                formatter,
                "; torn tail of {} bytes cut off segment {} at byte {}",
                tail.bytes, tail.segment, tail.offset
            )?;
        }
        Ok(())
    }
}

/// The state rebuilt by recovery.
#[derive(Default)]
pub(crate) struct RecoveredLog {
    pub(crate) groups: BTreeMap<GroupId, GroupState>,
    pub(crate) heads: BTreeMap<GroupId, GroupHead>,
    pub(crate) segments: Segments,
    pub(crate) report: RecoveryReport,
    /// For each group whose first segments were removed, the first index still on disk. A purge must cover all earlier
    /// entries.
    unread: HashMap<GroupId, LogIndex>,
}

/// Reads all segments of the directory. Files are changed only after all checks have passed.
pub(crate) fn recover(disk: &dyn Disk, directory: &Path) -> Result<RecoveredLog, LogError> {
    let ids = segment_ids(disk, directory)?;
    let mut recovered = RecoveredLog::default();
    let mut last: Option<ReadSegment> = None;
    for id in &ids {
        if let Some(previous) = last.take()
            && previous.id.next() != *id
        {
            return Err(LogError::MissingSegment {
                segment: previous.id.next(),
            });
        }
        last = Some(recovered.read_segment(disk, directory, *id, ids.last() == Some(id))?);
    }
    let reached = last.as_ref().map(|last| LogEnd {
        segment: last.id,
        bytes: last.good_bytes as u64,
    });
    if let Some(end @ LogEnd { segment, bytes }) = LogEnd::read(disk, directory)?
        && reached < Some(end)
    {
        return Err(LogError::LostEnd { segment, bytes });
    }
    recovered.check_unread()?;
    remove_unfinished(disk, directory)?;
    if let Some(last) = last {
        recovered.finish_last(last)?;
    }
    let sizes = recovered.segments.values().map(|segment| segment.bytes);
    recovered.report.log_bytes = sizes.sum();
    recovered.report.segments = ids.len() as u64;
    Ok(recovered)
}

fn file_names(disk: &dyn Disk, directory: &Path) -> Result<Vec<String>, LogError> {
    disk.list_files(directory)
        .map_err(|error| LogError::io("list", directory, error))
}

/// Returns the segments of a directory in order.
pub(crate) fn segment_ids(disk: &dyn Disk, directory: &Path) -> Result<Vec<SegmentId>, LogError> {
    let names = file_names(disk, directory)?;
    let ids = names
        .iter()
        .filter_map(|name| SegmentId::from_file_name(name));
    let mut ids: Vec<SegmentId> = ids.collect();
    ids.sort_unstable();
    Ok(ids)
}

fn remove_unfinished(disk: &dyn Disk, directory: &Path) -> Result<(), LogError> {
    for name in file_names(disk, directory)? {
        if segment::is_unfinished(&name) {
            let path = directory.join(name);
            disk.remove(&path)
                .map_err(|error| LogError::io("remove", &path, error))?;
        }
    }
    Ok(())
}

/// A segment whose records have been replayed.
struct ReadSegment {
    id: SegmentId,
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    bytes: Bytes,
    /// The length without a torn tail.
    good_bytes: usize,
    /// The length that the segment's records prove to be durable.
    synced_up_to: usize,
    is_finalized: bool,
}

impl RecoveredLog {
    fn read_segment(
        &mut self,
        disk: &dyn Disk,
        directory: &Path,
        id: SegmentId,
        is_last: bool,
    ) -> Result<ReadSegment, LogError> {
        let path = directory.join(id.file_name());
        let file = disk
            .open(&path)
            .map_err(|error| LogError::io("open", &path, error))?;
        let bytes = read_file(file.as_ref(), &path)?;
        let mut info = SegmentInfo {
            file: file.clone(),
            bytes: bytes.len() as u64,
            last_indexes: HashMap::new(),
        };
        let (end, synced_up_to) = self.replay_records(&bytes, id, &mut info)?;
        let good_bytes = match end {
            SegmentEnd::Finalized => bytes.len(),
            SegmentEnd::Open if !is_last => {
                return Err(LogError::Corrupt {
                    segment: id,
                    offset: bytes.len() as u64,
                    reason: "segment has no end marker but is not the last one",
                });
            }
            SegmentEnd::Open => bytes.len(),
            SegmentEnd::Bad { offset, reason } => {
                let is_torn = is_last && proven_durable(&bytes, id, offset, synced_up_to) <= offset;
                if !is_torn {
                    return Err(LogError::Corrupt {
                        segment: id,
                        offset: offset as u64,
                        reason,
                    });
                }
                offset
            }
        };
        self.segments.insert(id, info);
        Ok(ReadSegment {
            id,
            path,
            file,
            bytes,
            good_bytes,
            synced_up_to,
            is_finalized: matches!(end, SegmentEnd::Finalized),
        })
    }

    /// Truncates the torn tail of the last segment, rewrites data that may not be durable, and adds a missing end
    /// marker.
    fn finish_last(&mut self, last: ReadSegment) -> Result<(), LogError> {
        let ReadSegment {
            id,
            path,
            file,
            bytes,
            good_bytes,
            synced_up_to,
            is_finalized,
        } = last;
        if good_bytes < bytes.len() {
            self.report.torn_tail = Some(TornTail {
                segment: id,
                offset: good_bytes as u64,
                bytes: (bytes.len() - good_bytes) as u64,
            });
            file.truncate(good_bytes as u64)
                .map_err(|error| LogError::io("cut", &path, error))?;
        }
        // If a sync failed before the restart, the data just read may exist only in the page cache, marked as clean. It
        // is trusted from now on, so write it again.
        let unproven = synced_up_to.min(good_bytes);
        let tail = bytes.get(unproven..good_bytes).unwrap_or_default();
        file.write_all_at(&mut [IoSlice::new(tail)], unproven as u64)
            .map_err(|error| LogError::io("write", &path, error))?;
        file.sync_data()
            .map_err(|error| LogError::io("sync", &path, error))?;
        if !is_finalized {
            let mut active = ActiveSegment::recovered(id, file, path, good_bytes as u64);
            active.finalize()?;
            if let Some(info) = self.segments.get_mut(&id) {
                info.bytes = active.bytes;
            }
        }
        Ok(())
    }

    /// Replays the records of a segment. Returns how they end and their highest `synced_up_to`.
    fn replay_records(
        &mut self,
        bytes: &Bytes,
        id: SegmentId,
        info: &mut SegmentInfo,
    ) -> Result<(SegmentEnd, usize), LogError> {
        let mut synced_up_to = segment::check_header(bytes, id)? as usize;
        let mut offset = SEGMENT_HEADER_BYTES;
        while offset < bytes.len() {
            let (record, record_location) = match record::decode(bytes, id, offset) {
                Ok(decoded) => decoded,
                Err(reason) => return Ok((SegmentEnd::Bad { offset, reason }, synced_up_to)),
            };
            synced_up_to = synced_up_to.max(record_location.synced_up_to as usize);
            let location = Location {
                segment: id,
                offset: record_location.offset,
                payload_bytes: record.payload.len() as u32,
            };
            self.replay_record(&record, location, info)?;
            offset += record.len();
            if record.kind == RecordKind::EndMarker {
                if offset < bytes.len() {
                    return Err(LogError::Corrupt {
                        segment: id,
                        offset: offset as u64,
                        reason: "bytes follow the end marker",
                    });
                }
                return Ok((SegmentEnd::Finalized, synced_up_to));
            }
        }
        if synced_up_to > offset {
            let reason = "segment is shorter than its synced length";
            return Ok((SegmentEnd::Bad { offset, reason }, synced_up_to));
        }
        Ok((SegmentEnd::Open, synced_up_to))
    }

    fn replay_record(
        &mut self,
        record: &LogRecord,
        location: Location,
        info: &mut SegmentInfo,
    ) -> Result<(), LogError> {
        let group = record.group;
        match record.kind {
            RecordKind::EndMarker => return Ok(()),
            RecordKind::GroupHead => return self.replay_head(record, location),
            _ => {}
        }
        let state = self.groups.entry(group).or_default();
        match record.kind {
            RecordKind::Entry => {
                let found = record.position.index;
                if let Some(expected) = state.next()
                    && expected != found.0
                {
                    return Err(LogError::Hole {
                        group,
                        expected: LogIndex(expected),
                        found,
                    });
                }
                state.push_recovered(record.position, record.tag, location);
                info.record_entry(group, found);
            }
            RecordKind::Truncate => {
                if self.unread.contains_key(&group) {
                    state.start_below(record.position.index);
                }
                state.truncate(record.position.index);
            }
            RecordKind::Purge => state.purge(record.position),
            RecordKind::Vote => state.vote = Some(record.as_vote()),
            RecordKind::Committed => state.committed = Some(record.position),
            RecordKind::Forget => {
                state.forget(record.position);
                self.unread.remove(&group);
                info.last_indexes.remove(&group);
                forget(&mut self.segments, group);
            }
            RecordKind::GroupHead | RecordKind::EndMarker => {}
        }
        self.heads.entry(group).or_default().apply(record);
        Ok(())
    }

    /// Replays a group head. The heads in the first segment summarize the removed segments; later heads must match the
    /// records read so far.
    fn replay_head(&mut self, record: &LogRecord, location: Location) -> Result<(), LogError> {
        let corrupt = |reason| LogError::Corrupt {
            segment: location.segment,
            offset: u64::from(location.offset),
            reason,
        };
        let group = record.group;
        let head =
            GroupHead::from_record(record).ok_or_else(|| corrupt("group head is cut short"))?;
        if !self.segments.is_empty() {
            let known = self.heads.get(&group).copied().unwrap_or_default();
            if known != head {
                return Err(corrupt("group head contradicts the segments before it"));
            }
            return Ok(());
        }
        let state = self.groups.entry(group).or_default();
        state.vote = head.vote;
        state.committed = head.committed;
        state.forgotten = head.forgotten;
        if let Some(purged) = head.purged {
            state.purge(purged);
        }
        if let Some(next) = head.next {
            state.start_at(next);
            self.unread.insert(group, next);
        }
        self.heads.insert(group, head);
        Ok(())
    }

    /// Checks that the entries of removed segments were purged.
    fn check_unread(&mut self) -> Result<(), LogError> {
        for (group, found) in &self.unread {
            let state = self.groups.get(group);
            let purged = state.and_then(|state| state.purged);
            let expected = LogIndex(purged.map_or(0, |purged| purged.index.0 + 1));
            if expected < *found {
                return Err(LogError::Hole {
                    group: *group,
                    expected,
                    found: *found,
                });
            }
        }
        for state in self.groups.values() {
            let first = state.first_entry().map_or(0, |entry| entry.index.0);
            let next = state.next().filter(|_| state.first_entry().is_some());
            self.report.entries += next.map_or(0, |next| next - first);
        }
        Ok(())
    }
}

/// How the records of a segment end.
enum SegmentEnd {
    /// With an end marker, at the end of the file.
    Finalized,
    /// With a valid record, at the end of the file.
    Open,
    /// At an invalid record.
    Bad { offset: usize, reason: &'static str },
}

/// Returns the length of the segment that is proven to have been durable by the records before and after the invalid
/// one.
fn proven_durable(bytes: &Bytes, id: SegmentId, bad: usize, synced_up_to: usize) -> usize {
    let mut durable = synced_up_to;
    let mut from = bad + 1;
    while let Some(candidate) = record::next_marker(bytes, from) {
        from = candidate + 1;
        if let Ok((record, record_location)) = record::decode(bytes, id, candidate) {
            durable = durable.max(record_location.synced_up_to as usize);
            from = candidate + record.len();
        }
    }
    durable
}

fn read_file(file: &dyn DiskFile, path: &Path) -> Result<Bytes, LogError> {
    let length = file
        .bytes()
        .map_err(|error| LogError::io("measure", path, error))?;
    let mut bytes = vec![0; length as usize];
    file.read_exact_at(&mut bytes, 0)
        .map_err(|error| LogError::io("read", path, error))?;
    Ok(Bytes::from(bytes))
}

/// Returns the total size of the files in the directory of purged segments.
pub(crate) fn kept_bytes(disk: &dyn Disk, kept_directory: &Path) -> Result<u64, LogError> {
    let mut total = 0;
    for name in file_names(disk, kept_directory)? {
        let path = kept_directory.join(name);
        let file: Arc<dyn DiskFile> = disk
            .open(&path)
            .map_err(|error| LogError::io("open", &path, error))?;
        total += file
            .bytes()
            .map_err(|error| LogError::io("measure", &path, error))?;
    }
    Ok(total)
}

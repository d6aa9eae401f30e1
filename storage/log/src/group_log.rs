//! One group's part of the shared log.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use ringtail_proto::{GroupId, LogIndex};

use crate::disk::DiskFile;
use crate::error::LogError;
use crate::group_state::{EntrySource, GroupState, Location};
use crate::position::{GroupLogEntry, Position, Vote};
use crate::queue::{OnDurable, WriteRequest};
use crate::record::{self, LogRecord, RECORD_HEADER_BYTES, RecordKind};
use crate::segment_log::SegmentLog;

/// One group's part of the shared log. Clones refer to the same log.
///
/// Appended entries are readable immediately and durable once their callback reports success. Requests of one group
/// reach the disk in the order in which they are made.
#[derive(Clone)]
pub struct GroupLog {
    log: Arc<SegmentLog>,
    group: GroupId,
    state: Arc<Mutex<GroupState>>,
}

impl fmt::Debug for GroupLog {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "GroupLog({})", self.group)
    }
}

impl GroupLog {
    pub(crate) fn new(log: Arc<SegmentLog>, group: GroupId, state: Arc<Mutex<GroupState>>) -> Self {
        Self { log, group, state }
    }

    /// Returns the group id.
    #[must_use]
    pub fn group(&self) -> GroupId {
        self.group
    }

    /// Returns the shared log.
    #[must_use]
    pub fn log(&self) -> &Arc<SegmentLog> {
        &self.log
    }

    /// Appends consecutive entries that continue the log. The callback runs on the writer thread once they are durable,
    /// so it must not block.
    ///
    /// The callback always runs, with the error if there is one, even if the append is rejected immediately.
    pub fn append(
        &self,
        entries: Vec<GroupLogEntry>,
        on_durable: OnDurable,
    ) -> Result<(), LogError> {
        let mut state = self.state.lock();
        if let Err(error) = self.check_append(&state, &entries) {
            drop(state);
            on_durable(Err(error.clone()));
            return Err(error);
        }
        let mut records = Vec::with_capacity(entries.len() + 1);
        for entry in entries {
            state.push(&entry);
            records.push(LogRecord::entry(self.group, entry));
        }
        // A commit point need not be durable, so it is written along with the next append.
        if state.committed_is_unwritten
            && let Some(committed) = state.committed
        {
            state.committed_is_unwritten = false;
            let kind = RecordKind::Committed;
            records.push(LogRecord::positioned(kind, self.group, committed));
        }
        self.send(state, records, Some(on_durable))
    }

    fn check_append(&self, state: &GroupState, entries: &[GroupLogEntry]) -> Result<(), LogError> {
        if let Some(error) = self.log.failure() {
            return Err(error);
        }
        let bytes_max = self.log.shared().options.entry_bytes_max;
        let mut next = state.next();
        for entry in entries {
            let found = entry.position.index;
            let expected = next.unwrap_or(found.0);
            if expected != found.0 {
                return Err(LogError::Hole {
                    group: self.group,
                    expected: LogIndex(expected),
                    found,
                });
            }
            let bytes = entry.payload.len() as u64;
            if bytes > bytes_max {
                return Err(LogError::EntryTooLarge { bytes, bytes_max });
            }
            next = Some(expected + 1);
        }
        Ok(())
    }

    /// Removes the entries after the index, or all with `None`. Later requests reach the disk after it.
    pub fn truncate_after(&self, last_kept: Option<LogIndex>) -> Result<(), LogError> {
        let mut state = self.state.lock();
        let first_removed = LogIndex(last_kept.map_or(0, |last| last.0 + 1));
        state.truncate(first_removed);
        let record = LogRecord::truncate(self.group, first_removed);
        self.send(state, vec![record], None)
    }

    /// Discards the entries up to the position. Once that is durable, segments that hold only purged entries leave the
    /// log.
    ///
    /// A group that never purges keeps every segment since its first entry.
    pub fn purge(&self, upto: Position) -> Result<(), LogError> {
        self.purge_with(upto, None)
    }

    /// Like [`GroupLog::purge`], with a callback that runs once the purge is durable.
    pub fn purge_durably(&self, upto: Position, on_durable: OnDurable) -> Result<(), LogError> {
        self.purge_with(upto, Some(on_durable))
    }

    fn purge_with(&self, upto: Position, on_durable: Option<OnDurable>) -> Result<(), LogError> {
        let mut state = self.state.lock();
        state.purge(upto);
        let record = LogRecord::positioned(RecordKind::Purge, self.group, upto);
        self.send(state, vec![record], on_durable)
    }

    /// Discards everything except the vote and the last position, after the group has left this node. The group no
    /// longer retains any segment, and starts with an empty log if it returns. The callback runs once this is durable.
    pub fn forget(&self, on_durable: OnDurable) -> Result<(), LogError> {
        let mut state = self.state.lock();
        let Some(last) = state.last() else {
            drop(state);
            on_durable(Ok(()));
            return Ok(());
        };
        state.forget(last);
        let record = LogRecord::positioned(RecordKind::Forget, self.group, last);
        self.send(state, vec![record], Some(on_durable))
    }

    /// Saves the vote. The callback runs once it is durable, and the vote must not be revealed before then.
    pub fn save_vote(&self, vote: Vote, on_durable: OnDurable) -> Result<(), LogError> {
        let mut state = self.state.lock();
        state.vote = Some(vote);
        let record = LogRecord::vote(self.group, vote);
        self.send(state, vec![record], Some(on_durable))
    }

    /// Records the commit point. It is not durable until a later append or the closing of the log writes it.
    pub fn save_committed(&self, committed: Option<Position>) {
        let mut state = self.state.lock();
        if state.committed != committed && committed.is_some() {
            state.committed = committed;
            state.committed_is_unwritten = true;
        }
    }

    /// Enqueues a request while the group is locked, so that memory and disk see the same order.
    fn send(
        &self,
        state: MutexGuard<'_, GroupState>,
        records: Vec<LogRecord>,
        on_durable: Option<OnDurable>,
    ) -> Result<(), LogError> {
        let request = WriteRequest {
            records,
            truncations: state.truncations(),
            on_durable,
        };
        let rejected = match self.log.failure() {
            Some(error) => Some((request, error)),
            None => self
                .log
                .shared()
                .queue
                .push(request)
                .err()
                .map(|request| (request, LogError::Closed)),
        };
        drop(state);
        let Some((request, error)) = rejected else {
            return Ok(());
        };
        request.complete(Err(error.clone()));
        Err(error)
    }

    /// Returns the retained entries in `[from, to)`, limited to `bytes_max` of payload but at least one entry if there
    /// is any.
    ///
    /// Blocks on the disk unless [`GroupLog::is_cached_from`] returns true.
    pub fn read(
        &self,
        from: LogIndex,
        to: LogIndex,
        bytes_max: u64,
    ) -> Result<Vec<GroupLogEntry>, LogError> {
        let mut files: Vec<Option<Arc<dyn DiskFile>>> = Vec::new();
        let sources = {
            let state = self.state.lock();
            let sources = state.sources(from, to, bytes_max);
            // A segment stays open while we read it, even if a purge moves it away meanwhile.
            let segments = self.log.shared().segments.lock();
            for source in &sources {
                files.push(match source {
                    EntrySource::Memory(_) => None,
                    EntrySource::Disk(_, location) => segments
                        .get(&location.segment)
                        .map(|segment| segment.file.clone()),
                });
            }
            sources
        };
        let mut entries = Vec::with_capacity(sources.len());
        for (source, file) in sources.into_iter().zip(files) {
            entries.push(match source {
                EntrySource::Memory(entry) => entry,
                EntrySource::Disk(position, location) => {
                    let shared = self.log.shared();
                    let read = self.read_record(position, location, file);
                    read.inspect_err(|error| shared.record_damage(location.segment, error))?
                }
            });
        }
        Ok(entries)
    }

    fn read_record(
        &self,
        position: Position,
        location: Location,
        file: Option<Arc<dyn DiskFile>>,
    ) -> Result<GroupLogEntry, LogError> {
        let corrupt = |reason| LogError::Corrupt {
            segment: location.segment,
            offset: u64::from(location.offset),
            reason,
        };
        let file = file.ok_or(LogError::MissingSegment {
            segment: location.segment,
        })?;
        let mut bytes = vec![0; RECORD_HEADER_BYTES + location.payload_bytes as usize];
        file.read_exact_at(&mut bytes, u64::from(location.offset))
            .map_err(|error| {
                let path = self
                    .log
                    .shared()
                    .directory
                    .join(location.segment.file_name());
                LogError::io("read", &path, error)
            })?;
        let bytes = Bytes::from(bytes);
        let (record, _) = record::decode_single(&bytes, location.segment, location.offset as usize)
            .map_err(corrupt)?;
        let is_expected = record.kind == RecordKind::Entry
            && record.group == self.group
            && record.position == position;
        if !is_expected {
            return Err(corrupt("record is not the entry that was written there"));
        }
        Ok(GroupLogEntry {
            position,
            tag: record.tag,
            payload: record.payload,
        })
    }

    /// Returns true if reading from this index on needs no disk access.
    #[must_use]
    pub fn is_cached_from(&self, from: LogIndex) -> bool {
        self.state.lock().is_cached_from(from)
    }

    /// Returns the position of the first retained entry.
    #[must_use]
    pub fn first(&self) -> Option<Position> {
        self.state.lock().first_entry()
    }

    /// Returns the position of the last entry, or of the purge point if no entry follows it.
    #[must_use]
    pub fn last(&self) -> Option<Position> {
        self.state.lock().last()
    }

    /// Returns the last log position when the group left this node, or `None` if it never left. A node that helped to
    /// commit up to this position must not vote for a candidate with a shorter log.
    #[must_use]
    pub fn forgotten(&self) -> Option<Position> {
        self.state.lock().forgotten
    }

    /// Returns false if the log lacks entries that this node may have acknowledged before the log was discarded. Such a
    /// log must not be used to request or grant a vote.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.last() >= self.forgotten()
    }

    /// Returns the position up to which entries were purged.
    #[must_use]
    pub fn purged(&self) -> Option<Position> {
        self.state.lock().purged
    }

    /// Returns the last vote.
    #[must_use]
    pub fn vote(&self) -> Option<Vote> {
        self.state.lock().vote
    }

    /// Returns the last recorded commit point, capped at [`GroupLog::last`].
    #[must_use]
    pub fn committed(&self) -> Option<Position> {
        let state = self.state.lock();
        let last = state.last()?;
        let committed = state.committed?;
        Some(if committed.index > last.index {
            last
        } else {
            committed
        })
    }
}

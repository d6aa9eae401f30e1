//! A stream of a group's events from a given position. It reads from the archive, then from the log, and then follows
//! new entries.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use ringtail_archive::{
    Archive, ArchiveError, ArchiveSelection, EntryHead, EventSlice, Replay, ReplayItem, ReplayStep,
};
use ringtail_partition::{LogRange, LoggedEntry, Partitions};
use ringtail_proto::{
    GroupId, LogIndex, SiteId,
    stored::{EventBatch, SiteEvents},
};
use ringtail_runtime::boxed;

use tokio::{
    sync::Semaphore,
    time::{Instant, timeout_at},
};

use crate::HistoryError;

/// The maximum time that a stream keeps an object in memory while other streams wait for a permit.
const PERMIT_HOLD_MAX: Duration = Duration::from_secs(30);
/// The maximum number of retries after a missing object. It may have been replaced, in which case the manifest lists
/// the replacement.
const MISSES_MAX: u32 = 3;

/// A subscriber's position in a group's log, just after the identified event. It is valid on every replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventPosition {
    /// The index of the entry.
    pub index: LogIndex,
    /// The position of the slice within the entry.
    pub slice: u32,
    /// The position of the event within the slice.
    pub offset: u32,
}

impl EventPosition {
    /// Returns the position after all events of an entry.
    #[must_use]
    pub const fn end_of(index: LogIndex) -> Self {
        Self {
            index,
            slice: u32::MAX,
            offset: u32::MAX,
        }
    }

    /// Returns true if the position is after all events of its entry, so resuming here does not read that entry again.
    #[must_use]
    pub fn is_end(&self) -> bool {
        *self == Self::end_of(self.index)
    }
}

/// One site's events in one entry.
#[derive(Clone, Debug, PartialEq)]
pub struct StreamSlice {
    /// The header of the entry.
    pub entry: EntryHead,
    /// The position that the slice has in the log's batch.
    pub slice: u32,
    /// The batch with the tables that the events refer to.
    pub batch: Arc<EventBatch>,
    /// The position of the slice in `batch`.
    batch_position: usize,
    /// The verdict code of each event.
    pub codes: Vec<u8>,
    /// The position of each event in the slice of the log.
    pub offsets: Vec<u32>,
    /// True if the entry has no further requested events.
    pub ends_entry: bool,
}

impl StreamSlice {
    /// Returns the slice's events.
    #[must_use]
    pub fn events(&self) -> Option<&SiteEvents> {
        self.batch.sites.get(self.batch_position)
    }

    /// Returns the position just after the event with the given number in this slice.
    #[must_use]
    pub fn position(&self, event: usize) -> EventPosition {
        EventPosition {
            index: self.entry.index,
            slice: self.slice,
            offset: self.offsets.get(event).copied().unwrap_or(u32::MAX),
        }
    }

    /// Returns the position after all events of the slice, or after the entry if this is its last slice.
    #[must_use]
    pub const fn end(&self) -> EventPosition {
        let index = self.entry.index;
        if self.ends_entry {
            EventPosition::end_of(index)
        } else {
            EventPosition {
                index,
                slice: self.slice,
                offset: u32::MAX,
            }
        }
    }
}

/// The next item of an event stream.
#[derive(Clone, Debug, PartialEq)]
pub enum StreamItem {
    /// A slice of events. It can include events at or before the requested position if they share the slice with later
    /// ones.
    Slice(StreamSlice),
    /// There are no further events up to this position.
    Progress(EventPosition),
}

/// The data sources that all event streams of a node share.
pub struct StreamSource {
    /// The local replicas.
    pub partitions: Arc<Partitions>,
    /// The archive, if one is configured and reachable.
    pub archive: Option<Arc<Archive>>,
    /// Limits the number of archive objects in memory across all streams of the node.
    pub permits: Arc<Semaphore>,
}

/// A stream of one group's events from a given position.
pub struct EventStream {
    source: StreamSource,
    group: GroupId,
    site: Option<SiteId>,
    position: EventPosition,
    replay: Option<(Replay, LogIndex)>,
    buffered: VecDeque<StreamSlice>,
    /// The index that the stream reaches once `buffered` is empty.
    buffered_through: Option<LogIndex>,
    misses: u32,
}

impl EventStream {
    /// Creates a stream of the events after `position`, for one site or for all sites.
    #[must_use]
    pub const fn new(
        source: StreamSource,
        group: GroupId,
        site: Option<SiteId>,
        position: EventPosition,
    ) -> Self {
        Self {
            source,
            group,
            site,
            position,
            replay: None,
            buffered: VecDeque::new(),
            buffered_through: None,
            misses: 0,
        }
    }

    /// Returns the position after all delivered events.
    #[must_use]
    pub const fn position(&self) -> EventPosition {
        self.position
    }

    /// Releases buffered data, so that a slow consumer does not block other streams. The data is read again when it is
    /// requested.
    pub fn release_buffers(&mut self) {
        self.replay = None;
        self.buffered.clear();
        self.buffered_through = None;
    }

    /// Returns the next item. If no events arrive before the deadline, returns [`StreamItem::Progress`]. This method is
    /// cancellation safe.
    ///
    /// # Errors
    /// Fails if this node cannot provide the events, and with [`HistoryError::Purged`] if no node can. A new stream on
    /// any node can resume from this stream's position.
    #[boxed]
    pub async fn next(&mut self, deadline: Instant) -> Result<StreamItem, HistoryError> {
        loop {
            if let Some(slice) = self.buffered.pop_front() {
                self.position = slice.end();
                return Ok(StreamItem::Slice(slice));
            }
            if let Some(through) = self.buffered_through.take() {
                self.position = self.position.max(EventPosition::end_of(through));
                return Ok(StreamItem::Progress(self.position));
            }
            let item = if self.replay.is_some() {
                self.next_from_archive(deadline).await?
            } else {
                self.poll_log(deadline).await?
            };
            self.source.partitions.check_sites(self.group, self.site)?;
            if let Some(item) = item {
                return Ok(item);
            }
        }
    }

    /// Finds the next events in the log or switches to the archive.
    async fn poll_log(&mut self, deadline: Instant) -> Result<Option<StreamItem>, HistoryError> {
        let mut applied = self.source.partitions.watch_applied(self.group)?;
        applied.mark_unchanged();
        // If an entry was only partly delivered, it must be read again.
        let after = if self.position.is_end() {
            self.position.index
        } else {
            LogIndex(self.position.index.0.saturating_sub(1))
        };
        match self.source.partitions.log_range(self.group, after).await? {
            Some(LogRange::Entries { entries, through }) => {
                for entry in entries {
                    self.buffer_entry(entry);
                }
                self.buffered_through = Some(through);
            }
            Some(LogRange::Archived) => self.open_replay()?,
            // A stream from the beginning starts at the oldest available events.
            Some(LogRange::Purged(through)) if self.position == EventPosition::default() => {
                self.position = EventPosition::end_of(through);
            }
            Some(LogRange::Purged(through)) => {
                return Err(HistoryError::Purged {
                    group: self.group,
                    through,
                });
            }
            None => match timeout_at(deadline, applied.changed()).await {
                Ok(changed) => changed.map_err(|_| HistoryError::Stopping)?,
                Err(_elapsed) => return Ok(Some(StreamItem::Progress(self.position))),
            },
        }
        Ok(None)
    }

    fn buffer_entry(&mut self, entry: LoggedEntry) {
        let head = EntryHead {
            index: entry.index,
            leader_time: entry.leader_time,
            version: entry.version,
        };
        let batch = Arc::new(entry.batch);
        let before = self.buffered.len();
        for (batch_position, (events, codes)) in batch.sites.iter().zip(entry.codes).enumerate() {
            let slice = StreamSlice {
                entry: head,
                slice: batch_position as u32,
                batch: Arc::clone(&batch),
                batch_position,
                offsets: (0..codes.len() as u32).collect(),
                codes,
                ends_entry: false,
            };
            let is_selected = self.site.is_none_or(|site| site.0 == events.site);
            if is_selected && self.has_undelivered_events(&slice) {
                self.buffered.push_back(slice);
            }
        }
        let has_more = self.buffered.len() > before;
        if let Some(last) = self.buffered.back_mut().filter(|_| has_more) {
            last.ends_entry = true;
        }
    }

    /// Returns false if all events of the slice have been delivered.
    fn has_undelivered_events(&self, slice: &StreamSlice) -> bool {
        let last = slice.offsets.len().checked_sub(1);
        last.is_some_and(|last| slice.position(last) > self.position)
    }

    fn open_replay(&mut self) -> Result<(), HistoryError> {
        let archive = self.source.archive.clone();
        let archive = archive.ok_or(HistoryError::ArchiveUnavailable)?;
        let manifest = self.source.partitions.archive_manifest(self.group)?;
        let archived = manifest.archived.unwrap_or_default();
        let selection = ArchiveSelection {
            site: self.site,
            indexes: self.position.index..=archived,
            ..ArchiveSelection::default()
        };
        let objects: Vec<_> = manifest.objects.values().cloned().collect();
        let replay = Replay::events_only(archive, &objects, selection)?;
        let replay = replay.with_permits(Arc::clone(&self.source.permits));
        self.replay = Some((replay, archived));
        Ok(())
    }

    /// Returns the next item from the archive, or `None` if the caller must poll again.
    async fn next_from_archive(
        &mut self,
        deadline: Instant,
    ) -> Result<Option<StreamItem>, HistoryError> {
        let Some((replay, archived)) = &mut self.replay else {
            return Ok(None);
        };
        let loaded_since = replay.loaded_since();
        let is_held_too_long = loaded_since.is_some_and(|since| since.elapsed() >= PERMIT_HOLD_MAX);
        if is_held_too_long && self.source.permits.available_permits() == 0 {
            self.replay = None;
            return Ok(None);
        }
        let archived = *archived;
        let slice = match timeout_at(deadline, replay.step()).await {
            Err(_elapsed) => return Ok(Some(StreamItem::Progress(self.position))),
            Ok(Ok(ReplayStep::Item(ReplayItem::Events(slice)))) => StreamSlice::from(slice),
            Ok(Ok(ReplayStep::Item(ReplayItem::Command { .. }))) => return Ok(None),
            Ok(Ok(ReplayStep::Skipped(through))) => {
                self.position = self.position.max(EventPosition::end_of(through));
                return Ok(Some(StreamItem::Progress(self.position)));
            }
            Ok(Ok(ReplayStep::End)) => {
                self.replay = None;
                self.position = self.position.max(EventPosition::end_of(archived));
                return Ok(Some(StreamItem::Progress(self.position)));
            }
            Ok(Err(error)) => {
                self.replay = None;
                // The object may have been replaced by a merge in the meantime.
                if matches!(error, ArchiveError::Missing { .. }) && self.misses < MISSES_MAX {
                    self.misses += 1;
                    return Ok(None);
                }
                return Err(error.into());
            }
        };
        self.misses = 0;
        if !self.has_undelivered_events(&slice) {
            return Ok(None);
        }
        self.position = slice.end();
        Ok(Some(StreamItem::Slice(slice)))
    }
}

impl From<EventSlice> for StreamSlice {
    fn from(slice: EventSlice) -> Self {
        Self {
            entry: slice.entry,
            slice: slice.slice,
            batch: Arc::new(slice.batch),
            batch_position: 0,
            codes: slice.codes,
            offsets: slice.offsets,
            ends_entry: slice.ends_entry,
        }
    }
}

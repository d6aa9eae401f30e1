//! Replay of archived entries in log order.

use std::{cmp::Ordering, collections::VecDeque, ops::RangeInclusive, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{
    LogIndex, UnixMillis,
    stored::{ArchiveObject, EventBatch, SiteCommand, SiteEvents},
};
use ringtail_runtime::boxed;
use tokio::{sync::Semaphore, time::Instant};

use crate::{
    archive::{Archive, path_of},
    background_read::BackgroundRead,
    builder::EntryHead,
    change::{self, ChangeRow},
    error::ArchiveError,
    loaded_events::LoadedEvents,
    object_reader::ObjectReader,
    selection::ArchiveSelection,
    table::TableKind,
};

/// A replayed part of a log entry.
#[derive(Clone, Debug, PartialEq)]
pub enum ReplayItem {
    /// Events of one site.
    Events(EventSlice),
    /// A command of one site.
    Command {
        /// The header of the command's entry.
        entry: EntryHead,
        /// The command as it was in the log, except that the step of an erasure is empty.
        command: SiteCommand,
    },
}

/// One site's slice of an entry.
#[derive(Clone, Debug, PartialEq)]
pub struct EventSlice {
    /// The header of the command's entry.
    pub entry: EntryHead,
    /// The position that the slice had in the entry's batch.
    pub slice: u32,
    /// A batch that holds only this slice. Shared values are ordered differently than in the log, and a text may appear
    /// once per column.
    pub batch: EventBatch,
    /// The verdict code of each event.
    pub codes: Vec<u8>,
    /// The position of each event in the original slice. There are gaps where events were erased or not selected.
    pub offsets: Vec<u32>,
    /// True if the entry has no further selected events.
    pub ends_entry: bool,
}

impl EventSlice {
    /// Returns the site's events.
    #[must_use]
    pub fn events(&self) -> Option<&SiteEvents> {
        self.batch.sites.first()
    }
}

impl ReplayItem {
    /// Returns the header of the item's entry.
    #[must_use]
    pub const fn entry(&self) -> EntryHead {
        match self {
            Self::Events(slice) => slice.entry,
            Self::Command { entry, .. } => *entry,
        }
    }
}

/// The result of one replay step.
#[derive(Clone, Debug, PartialEq)]
pub enum ReplayStep {
    /// The next item.
    Item(ReplayItem),
    /// An events object that ends at this index had no selected rows.
    Skipped(LogIndex),
    /// The replay is complete.
    End,
}

/// A replay of archived entries. It reads one object per table at a time and keeps only the selected rows in memory.
pub struct Replay {
    archive: Arc<Archive>,
    selection: ArchiveSelection,
    /// The disjoint parts of the selection whose events are replayed.
    event_selections: Vec<ArchiveSelection>,
    /// Limits the number of events objects in memory. Each read takes one permit.
    permits: Option<Arc<Semaphore>>,
    /// The objects still to be read, in log order.
    event_objects: VecDeque<ArchiveObject>,
    change_objects: VecDeque<ArchiveObject>,
    event_read: BackgroundRead<LoadedEvents>,
    change_read: BackgroundRead<VecDeque<(EntryHead, ChangeRow)>>,
    events: LoadedEvents,
    loaded: Option<Instant>,
    changes: VecDeque<(EntryHead, ChangeRow)>,
}

impl Replay {
    /// Creates a replay of one group's objects, as listed in its manifest.
    ///
    /// # Errors
    /// Fails if two objects of a table hold the same entries.
    pub fn new(
        archive: Arc<Archive>,
        objects: &[ArchiveObject],
        selection: ArchiveSelection,
    ) -> Result<Self, ArchiveError> {
        let mut replay = Self::events_only(archive, objects, selection)?;
        // The time range applies only to events. Commands and import marks take effect from their entry on.
        let changes = without_time_range(&replay.selection);
        replay.change_objects = in_log_order(TableKind::Changes, objects, &changes)?;
        Ok(replay)
    }

    /// Creates a replay of events only, without commands, import marks or empty slices.
    ///
    /// # Errors
    /// See [`Self::new`].
    pub fn events_only(
        archive: Arc<Archive>,
        objects: &[ArchiveObject],
        selection: ArchiveSelection,
    ) -> Result<Self, ArchiveError> {
        Ok(Self {
            archive,
            event_objects: in_log_order(TableKind::Events, objects, &selection)?,
            change_objects: VecDeque::new(),
            event_selections: vec![selection.clone()],
            selection,
            permits: None,
            event_read: BackgroundRead::default(),
            change_read: BackgroundRead::default(),
            events: LoadedEvents::default(),
            loaded: None,
            changes: VecDeque::new(),
        })
    }

    /// Replays only the events in these disjoint time ranges. Commands and import marks are not affected.
    #[must_use]
    pub fn with_event_times(mut self, times: &[RangeInclusive<UnixMillis>]) -> Self {
        let selections = times.iter().map(|times| ArchiveSelection {
            times: times.clone(),
            ..self.selection.clone()
        });
        self.event_selections = selections.collect();
        self.event_objects.retain(|object| {
            let mut selections = self.event_selections.iter();
            selections.any(|selection| selection.may_match(object))
        });
        self
    }

    /// Makes the replay hold one of these permits while event rows are in memory. It is released after the last row of
    /// each object.
    #[must_use]
    pub fn with_permits(mut self, permits: Arc<Semaphore>) -> Self {
        self.permits = Some(permits);
        self
    }

    /// Returns when the rows of the current events object were loaded, or `None` if no rows are in memory.
    #[must_use]
    pub const fn loaded_since(&self) -> Option<Instant> {
        self.loaded
    }

    /// Returns the next item, or `None` at the end. This method is cancellation safe.
    ///
    /// # Errors
    /// Fails if an object is missing, damaged or unreadable. The next call reads it again.
    #[boxed]
    pub async fn next(&mut self) -> Result<Option<ReplayItem>, ArchiveError> {
        loop {
            match self.step().await? {
                ReplayStep::Item(item) => return Ok(Some(item)),
                ReplayStep::Skipped(_) => {}
                ReplayStep::End => return Ok(None),
            }
        }
    }

    /// Returns the next item, or reports that the next events object has no selected rows. This method is cancellation
    /// safe, and a read in progress continues in the background.
    ///
    /// # Errors
    /// See [`Self::next`].
    #[boxed]
    pub async fn step(&mut self) -> Result<ReplayStep, ArchiveError> {
        if self.events.is_exhausted()
            && let Some(skipped) = self.load_events().await?
        {
            return Ok(ReplayStep::Skipped(skipped));
        }
        while self.changes.is_empty() && !self.change_objects.is_empty() {
            self.load_changes().await?;
        }
        let event = self.events.next();
        let change = self.changes.front().map(|(entry, change)| match change {
            ChangeRow::Command(_) => (entry.index.0, 0),
            ChangeRow::Slice(slice, _) => (entry.index.0, *slice),
        });
        let order = match (event, change) {
            (None, None) => return Ok(ReplayStep::End),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some(event), Some(change)) => event.cmp(&change),
        };
        let mark = match order {
            Ordering::Less => None,
            Ordering::Equal | Ordering::Greater => match self.changes.pop_front() {
                Some((entry, ChangeRow::Command(command))) => {
                    return Ok(ReplayStep::Item(ReplayItem::Command { entry, command }));
                }
                Some((entry, ChangeRow::Slice(slice, mark))) => Some((entry, slice, mark)),
                None => None,
            },
        };
        let slice = match (order, mark) {
            (Ordering::Greater, Some((entry, slice, mark))) => empty_slice(entry, slice, mark),
            (_, mark) => self.next_slice(mark.map(|(_, _, mark)| mark))?,
        };
        Ok(ReplayStep::Item(ReplayItem::Events(slice)))
    }

    fn next_slice(&mut self, mark: Option<SiteEvents>) -> Result<EventSlice, ArchiveError> {
        let slice = self.events.next_slice(mark)?;
        if self.events.is_exhausted() {
            self.events = LoadedEvents::default();
            self.loaded = None;
        }
        Ok(slice)
    }

    /// Reads the next events object, if there is one. Returns its last index if it has no selected rows.
    async fn load_events(&mut self) -> Result<Option<LogIndex>, ArchiveError> {
        let Some(object) = self.event_objects.front() else {
            return Ok(None);
        };
        let last = LogIndex(object.last_index);
        let path = path_of(object)?.to_owned();
        let (archive, object) = (Arc::clone(&self.archive), object.clone());
        let (mut selections, permits) = (self.event_selections.clone(), self.permits.clone());
        selections.retain(|selection| selection.may_match(&object));
        let read = async move {
            // The semaphore is never closed.
            let permit = match permits {
                Some(permits) => permits.acquire_owned().await.ok(),
                None => None,
            };
            read_object(&archive, TableKind::Events, &object, move |path, reader| {
                LoadedEvents::read(path, reader, &selections, permit)
            })
            .await
        };
        self.events = self.event_read.resume_or_start(&path, read).await?;
        self.event_objects.pop_front();
        if self.events.is_exhausted() {
            self.events = LoadedEvents::default();
            return Ok(Some(last));
        }
        self.loaded = Some(Instant::now());
        Ok(None)
    }

    async fn load_changes(&mut self) -> Result<(), ArchiveError> {
        let Some(object) = self.change_objects.front() else {
            return Ok(());
        };
        let path = path_of(object)?.to_owned();
        let (archive, object) = (Arc::clone(&self.archive), object.clone());
        let selection = without_time_range(&self.selection);
        let read = async move {
            read_object(
                &archive,
                TableKind::Changes,
                &object,
                move |path, reader| read_changes(path, reader, &selection),
            )
            .await
        };
        self.changes = self.change_read.resume_or_start(&path, read).await?;
        self.change_objects.pop_front();
        Ok(())
    }
}

/// Fetches an object and decodes it on a background thread.
async fn read_object<T: Send + 'static>(
    archive: &Archive,
    table: TableKind,
    object: &ArchiveObject,
    read: impl FnOnce(&str, &ObjectReader) -> Result<T, ArchiveError> + Send + 'static,
) -> Result<T, ArchiveError> {
    let bytes: Bytes = archive.get_cached(object).await?;
    let path = path_of(object)?.to_owned();
    let task = ringtail_runtime::spawn_background(move || {
        let reader = ObjectReader::open(&path, table, bytes)?;
        read(&path, &reader)
    });
    match task.await {
        Ok(read) => read,
        Err(error) => Err(ArchiveError::damaged(path_of(object)?, error)),
    }
}

fn read_changes(
    path: &str,
    reader: &ObjectReader,
    selection: &ArchiveSelection,
) -> Result<VecDeque<(EntryHead, ChangeRow)>, ArchiveError> {
    let mut rows = Vec::new();
    for batch in reader.select(selection)? {
        let changes = change::read(&batch?)
            .ok_or_else(|| ArchiveError::damaged(path, "a change row is invalid"))?;
        rows.extend(changes);
    }
    rows.sort_by_key(|(entry, change)| match change {
        ChangeRow::Command(_) => (entry.index, 0),
        ChangeRow::Slice(slice, _) => (entry.index, *slice),
    });
    Ok(rows.into())
}

fn empty_slice(entry: EntryHead, slice: u32, mark: SiteEvents) -> EventSlice {
    EventSlice {
        entry,
        slice,
        batch: EventBatch {
            sites: vec![mark],
            ..EventBatch::default()
        },
        codes: Vec::new(),
        offsets: Vec::new(),
        ends_entry: false,
    }
}

fn without_time_range(selection: &ArchiveSelection) -> ArchiveSelection {
    ArchiveSelection {
        times: ArchiveSelection::default().times,
        ..selection.clone()
    }
}

/// Returns the table's objects that may hold selected rows, in log order. Fails if two of them overlap.
fn in_log_order(
    table: TableKind,
    objects: &[ArchiveObject],
    selection: &ArchiveSelection,
) -> Result<VecDeque<ArchiveObject>, ArchiveError> {
    let mut candidates: Vec<&ArchiveObject> = objects
        .iter()
        .filter(|object| TableKind::from_stored(object.table) == Some(table))
        .filter(|object| selection.may_match(object))
        .collect();
    candidates.sort_by_key(|object| object.first_index);
    for (one, other) in candidates.iter().zip(candidates.iter().skip(1)) {
        if other.first_index <= one.last_index {
            return Err(ArchiveError::Overlapping {
                one: path_of(one)?.to_owned(),
                other: path_of(other)?.to_owned(),
            });
        }
    }
    Ok(candidates.into_iter().cloned().collect())
}

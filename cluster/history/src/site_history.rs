//! Selective reads of one site's history from the archive and the log.

use std::{
    ops::{Range, RangeInclusive},
    sync::Arc,
};

use ringtail_archive::{
    Archive, ArchiveSelection, EntryHead, IndexKey, Replay, ReplayItem, RowView, TableKind,
    event_rows, for_each_event, for_each_row,
};
use ringtail_partition::{ApplyAt, Partitions, ReplaySlice, SiteChange};
use ringtail_proto::{LogIndex, SiteId, UnixMillis, Verdict, stored::ArchiveObject};
use ringtail_runtime::{boxed, spawn_background};

use crate::HistoryError;

/// The number of archived slices or events after which a batch is returned.
const BATCH_ITEMS_MAX: usize = 4_096;

/// A site's entries up to an index, which the local replica must have applied.
#[derive(Clone)]
pub struct SiteHistory {
    /// The local replicas.
    pub partitions: Arc<Partitions>,
    /// The archive.
    pub archive: Arc<Archive>,
    /// The site to read.
    pub site: SiteId,
    /// The last entry to read.
    pub through: LogIndex,
}

/// Consecutive entries from one source.
enum Part {
    Archived(Vec<ArchiveObject>, ArchiveSelection),
    Logged(Vec<Box<dyn ReplaySlice>>),
}

impl SiteHistory {
    /// Returns the entries that follow `position`, and advances it. Returns `None` at the end.
    async fn next_part(&self, position: &mut LogIndex) -> Result<Option<Part>, HistoryError> {
        if *position >= self.through {
            return Ok(None);
        }
        let group = self.partitions.slots().group_of(self.site);
        let archived = self.partitions.archive_state(group)?.archived;
        let archived = archived.unwrap_or_default().min(self.through);
        if archived > *position {
            let indexes = LogIndex(position.0 + 1)..=archived;
            let objects = self.partitions.archive_objects(group)?;
            self.partitions.check_sites(group, [self.site])?;
            *position = archived;
            let selection = ArchiveSelection::for_site(self.site, indexes);
            return Ok(Some(Part::Archived(objects, selection)));
        }
        let logged = self
            .partitions
            .logged_slices(self.site, *position, self.through);
        let (slices, last) = logged.await?;
        *position = last;
        Ok(Some(Part::Logged(slices)))
    }

    /// Calls `visit` for at least every event with one of the keys, and returns the final `search`.
    ///
    /// # Errors
    /// Fails if an object or a log entry cannot be read.
    pub async fn search<S: Send + 'static>(
        &self,
        keys: &[IndexKey],
        search: S,
        visit: fn(&mut S, RowView<'_>),
    ) -> Result<S, HistoryError> {
        self.search_in(i64::MIN..i64::MAX, Some(keys), search, visit)
            .await
    }

    /// Like [`Self::search`], but may skip the events outside a period. Without keys, it visits all events of the period.
    ///
    /// # Errors
    /// Fails if an object or a log entry cannot be read.
    pub async fn search_in<S: Send + 'static>(
        &self,
        times: Range<i64>,
        keys: Option<&[IndexKey]>,
        mut search: S,
        visit: fn(&mut S, RowView<'_>),
    ) -> Result<S, HistoryError> {
        let mut position = LogIndex(0);
        while let Some(part) = self.next_part(&mut position).await? {
            let (objects, selection) = match part {
                Part::Archived(objects, selection) => (objects, selection),
                Part::Logged(slices) => {
                    visit_logged(&slices, &mut |row| visit(&mut search, row))?;
                    continue;
                }
            };
            for object in objects {
                let is_candidate = TableKind::from_stored(object.table) == Some(TableKind::Events)
                    && object.last_ms >= times.start
                    && object.first_ms < times.end
                    && selection.may_match(&object);
                if !is_candidate {
                    continue;
                }
                if let Some(keys) = keys
                    && !self.archive.may_have_any(&object, keys).await?
                {
                    continue;
                }
                let (bytes, selection) = (self.archive.get(&object).await?, selection.clone());
                let visited = spawn_background(move || {
                    for_each_row(&object, bytes, &selection, &mut |row| {
                        visit(&mut search, row)
                    })
                    .map(|()| search)
                });
                search = visited.await.map_err(|_| HistoryError::Stopping)??;
            }
        }
        Ok(search)
    }

    /// Starts a replay of all commands and import marks, and of at least the events in `times`, which must be disjoint.
    #[must_use]
    pub fn replay(&self, times: Vec<RangeInclusive<UnixMillis>>) -> SiteReplay {
        SiteReplay {
            history: self.clone(),
            times,
            position: LogIndex(0),
            archived: None,
        }
    }

    /// Starts a replay of only the last entry.
    #[must_use]
    pub fn replay_last(&self) -> SiteReplay {
        self.replay_after(LogIndex(self.through.0.saturating_sub(1)))
    }

    /// Starts a replay of all entries after one.
    #[must_use]
    pub fn replay_after(&self, position: LogIndex) -> SiteReplay {
        SiteReplay {
            position,
            ..self.replay(vec![UnixMillis(i64::MIN)..=UnixMillis(i64::MAX)])
        }
    }
}

/// Visits logged events as the rows that the archive will have for them.
fn visit_logged(
    slices: &[Box<dyn ReplaySlice>],
    visit: &mut dyn FnMut(RowView<'_>),
) -> Result<(), HistoryError> {
    let slices = slices.iter().filter_map(|slice| match slice.change()? {
        SiteChange::Events { batch, events } => Some((slice.at(), batch, events)),
        SiteChange::Command(_) => None,
    });
    // Neither the verdicts nor the entry's version are part of a `RowView`.
    let longest = slices
        .clone()
        .map(|(_, _, events)| events.events.len())
        .max();
    let codes = vec![Verdict::Accepted.code(); longest.unwrap_or(0)];
    let rows = event_rows(slices.map(|(at, batch, events)| {
        let entry = EntryHead {
            index: at.index,
            leader_time: at.leader_time,
            version: 0,
        };
        (entry, batch, events, codes.as_slice())
    }))?;
    Ok(for_each_event(&rows, visit)?)
}

/// A replay of parts of a site's history, in log order.
pub struct SiteReplay {
    history: SiteHistory,
    times: Vec<RangeInclusive<UnixMillis>>,
    position: LogIndex,
    archived: Option<Replay>,
}

impl SiteReplay {
    /// Returns the next slices, or `None` at the end.
    ///
    /// # Errors
    /// Fails if an object or a log entry cannot be read.
    #[boxed]
    pub async fn next(&mut self) -> Result<Option<Vec<Box<dyn ReplaySlice>>>, HistoryError> {
        loop {
            if let Some(replay) = &mut self.archived {
                let (mut slices, mut items) = (Vec::<Box<dyn ReplaySlice>>::new(), 0);
                while items < BATCH_ITEMS_MAX {
                    let Some(item) = replay.next().await? else {
                        self.archived = None;
                        break;
                    };
                    let slice = ArchivedSlice(item);
                    items += 1 + slice.codes().len();
                    slices.push(Box::new(slice));
                }
                return Ok(Some(slices));
            }
            match self.history.next_part(&mut self.position).await? {
                Some(Part::Archived(objects, selection)) => {
                    let replay =
                        Replay::new(Arc::clone(&self.history.archive), &objects, selection)?;
                    self.archived = Some(replay.with_event_times(&self.times));
                }
                Some(Part::Logged(slices)) => return Ok(Some(slices)),
                None => return Ok(None),
            }
        }
    }
}

/// A slice that was read from the archive.
pub(crate) struct ArchivedSlice(pub(crate) ReplayItem);

impl ReplaySlice for ArchivedSlice {
    fn at(&self) -> ApplyAt {
        let entry = self.0.entry();
        ApplyAt {
            index: entry.index,
            leader_time: entry.leader_time,
        }
    }

    fn change(&self) -> Option<SiteChange<'_>> {
        match &self.0 {
            ReplayItem::Events(slice) => slice.events().map(|events| SiteChange::Events {
                batch: &slice.batch,
                events,
            }),
            ReplayItem::Command { command, .. } => Some(SiteChange::Command(command)),
        }
    }

    fn codes(&self) -> &[u8] {
        match &self.0 {
            ReplayItem::Events(slice) => &slice.codes,
            ReplayItem::Command { .. } => &[],
        }
    }
}

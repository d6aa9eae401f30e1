//! The shared log as openraft's log storage.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use futures::Stream;
use futures::stream;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{OptionalSend, RaftLogReader};
use ringtail_log::{GroupLog, LogError, OnDurable};
use ringtail_proto::LogIndex;
use ringtail_runtime::spawn_blocking;
use tokio::sync::oneshot;

use crate::convert;
use crate::entry_traces::EntryTraces;
use crate::error::RaftError;
use crate::types::{Entry, LogId, TypeConfig, Vote};

/// The maximum payload bytes of one read when entries are streamed.
const READ_BYTES_MAX: u64 = 1 << 20;

/// One group's log, which serves as both openraft's log storage and its log reader.
#[derive(Clone, Debug)]
pub(crate) struct LogStore {
    log: GroupLog,
    traces: Arc<EntryTraces>,
}

impl LogStore {
    pub(crate) fn new(log: GroupLog) -> Self {
        let traces = Arc::default();
        Self { log, traces }
    }

    async fn read(&self, from: u64, to: u64, bytes_max: u64) -> io::Result<Vec<Entry>> {
        let log = self.log.clone();
        let (from, to) = (LogIndex(from), LogIndex(to));
        let stored = if log.is_cached_from(from) {
            log.read(from, to, bytes_max)?
        } else {
            spawn_blocking(move || log.read(from, to, bytes_max))
                .await
                .map_err(io::Error::other)??
        };
        stored
            .into_iter()
            .map(|entry| convert::entry(entry).map_err(io::Error::other))
            .map(|entry| Ok(self.traces.restore(entry?)))
            .collect()
    }
}

/// Starts a log operation and waits until it is durable.
pub(crate) async fn durably(
    operation: impl FnOnce(OnDurable) -> Result<(), LogError>,
) -> Result<(), LogError> {
    let (done, is_durable) = oneshot::channel();
    operation(Box::new(move |result| {
        // The receiver is gone if the group was closed in the meantime.
        let _ = done.send(result);
    }))?;
    is_durable.await.unwrap_or(Err(LogError::Closed))
}

/// Converts a range of indexes to half-open bounds.
fn bounds(range: &impl RangeBounds<u64>) -> (u64, u64) {
    let from = match range.start_bound() {
        Bound::Included(index) => *index,
        Bound::Excluded(index) => index.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let to = match range.end_bound() {
        Bound::Included(index) => index.saturating_add(1),
        Bound::Excluded(index) => *index,
        Bound::Unbounded => u64::MAX,
    };
    (from, to)
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        // The caller needs the whole range and requests at most 64 entries at a time.
        let (from, to) = bounds(&range);
        self.read(from, to, u64::MAX).await
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.read(start, end, READ_BYTES_MAX).await
    }

    /// Reads in batches, so that a long backlog is never in memory all at once.
    async fn entries_stream<RB>(
        &mut self,
        range: RB,
    ) -> impl Stream<Item = io::Result<Entry>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let (from, to) = bounds(&range);
        let store = self.clone();
        let batches = stream::unfold(Some(from), move |from| {
            let store = store.clone();
            async move {
                let from = from.filter(|from| *from < to)?;
                let batch = store.read(from, to, READ_BYTES_MAX).await;
                let next = match &batch {
                    Ok(entries) => entries.last().map(|entry| entry.log_id.index + 1),
                    Err(_) => None,
                };
                let items: Vec<io::Result<Entry>> = match batch {
                    Ok(entries) => entries.into_iter().map(Ok).collect(),
                    Err(error) => vec![Err(error)],
                };
                Some((stream::iter(items), next))
            }
        });
        futures::StreamExt::flatten(batches)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.log.vote().map(convert::vote))
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        Ok(LogState {
            last_purged_log_id: self.log.purged().map(convert::log_id),
            last_log_id: self.log.last().map(convert::log_id),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let vote = convert::stored_vote(vote);
        Ok(durably(|on_durable| self.log.save_vote(vote, on_durable)).await?)
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        self.log
            .save_committed(committed.as_ref().map(convert::stored_position));
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.log.committed().map(convert::log_id))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let stored = entries
            .into_iter()
            .inspect(|entry| self.traces.record(entry))
            .map(convert::stored_entry)
            .collect::<Result<Vec<_>, RaftError>>()
            .map_err(io::Error::other)?;
        let on_durable = Box::new(move |result: Result<(), ringtail_log::LogError>| {
            callback.io_completed(result.map_err(io::Error::from));
        });
        Ok(self.log.append(stored, on_durable)?)
    }

    async fn truncate_after(&mut self, last_kept: Option<LogId>) -> io::Result<()> {
        let last_kept = last_kept.map(|log_id| LogIndex(log_id.index));
        Ok(self.log.truncate_after(last_kept)?)
    }

    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        Ok(self.log.purge(convert::stored_position(&upto))?)
    }
}

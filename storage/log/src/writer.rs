//! The writer thread, which commits the pending requests of all groups with one write and one sync.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use ringtail_proto::GroupId;

use crate::active_segment::ActiveSegment;
use crate::durable_end::EndFile;
use crate::error::LogError;
use crate::group_head::GroupHead;
use crate::group_state::Location;
use crate::queue::WriteRequest;
use crate::record::{LogRecord, RecordKind};
use crate::segment_log::SharedLogState;
use crate::segments::{self, RetentionPlan, SegmentInfo};

pub(crate) struct LogWriter {
    pub(crate) shared: Arc<SharedLogState>,
    active: ActiveSegment,
    end: EndFile,
    /// The on-disk metadata of each group, which becomes the heads of the next segment.
    heads: BTreeMap<GroupId, GroupHead>,
    /// The last attempt to retire segments failed.
    is_retire_failing: bool,
}

impl LogWriter {
    pub(crate) fn new(
        shared: Arc<SharedLogState>,
        active: ActiveSegment,
        end: EndFile,
        heads: BTreeMap<GroupId, GroupHead>,
    ) -> Self {
        Self {
            shared,
            active,
            end,
            heads,
            is_retire_failing: false,
        }
    }

    /// Runs until the queue is closed and empty. Every request is completed, even after a failure.
    pub(crate) fn run(mut self) {
        while let Some(requests) = self.shared.queue.take() {
            self.commit_all(requests);
        }
        self.finish();
    }

    /// Commits requests in as few writes as the limits allow.
    pub(crate) fn commit_all(&mut self, requests: Vec<WriteRequest>) {
        let mut requests = requests.into_iter().peekable();
        while requests.peek().is_some() {
            let mut batch_bytes = 0;
            let batch: Vec<WriteRequest> = std::iter::from_fn(|| {
                let fits = batch_bytes < self.shared.options.batch_bytes_max;
                let request = if fits { requests.next() } else { None }?;
                batch_bytes += request.bytes();
                Some(request)
            })
            .collect();
            self.commit(batch, batch_bytes);
        }
    }

    fn commit(&mut self, batch: Vec<WriteRequest>, batch_bytes: u64) {
        let result = match self.shared.failure.get() {
            Some(error) => Err(error),
            None => self.write_durably(&batch, batch_bytes),
        };
        if let Err(error) = &result {
            self.shared.fail(error);
        }
        assert!(
            result.is_err() || self.active.is_synced(),
            "a write must be synced before it is acknowledged"
        );
        for request in batch {
            request.complete(result.clone());
        }
        if result.is_ok()
            && let Err(error) = self.roll_and_retire()
        {
            self.shared.fail(&error);
        }
    }

    fn write_durably(&mut self, batch: &[WriteRequest], batch_bytes: u64) -> Result<(), LogError> {
        if self.active.bytes + batch_bytes > u64::from(u32::MAX) {
            self.roll()?;
        }
        let records: Vec<&LogRecord> = batch.iter().flat_map(|request| &request.records).collect();
        let offsets = self.retry_while_full(|writer| writer.active.write(&records))?;
        self.active.sync()?;
        self.end.record(self.active.durable_end())?;
        self.shared.count_commit(records.len(), batch_bytes);
        self.publish(batch, offsets);
        Ok(())
    }

    /// Retries `work` while the disk or the table of open files is full, until it succeeds or the log is closed. Both
    /// conditions clear once resources are freed, and no data is lost while callers wait.
    fn retry_while_full<T>(
        &mut self,
        mut work: impl FnMut(&mut Self) -> Result<T, LogError>,
    ) -> Result<T, LogError> {
        loop {
            let result = work(self);
            let shortage = match &result {
                Err(error @ LogError::NoSpace(_)) => Some(error),
                _ => None,
            };
            let was_full = self
                .shared
                .is_full
                .swap(shortage.is_some(), Ordering::Relaxed);
            let Some(error) = shortage else {
                if was_full {
                    tracing::info!("log has space again");
                }
                return result;
            };
            if !was_full {
                tracing::error!(%error, "log is waiting for disk space or file descriptors");
            }
            if self
                .shared
                .queue
                .pause(self.shared.options.space_retry_interval)
            {
                return result;
            }
        }
    }

    /// Reports the disk locations of entries to their groups, and applies the records to the group heads in disk order.
    fn publish(&mut self, batch: &[WriteRequest], offsets: Vec<u32>) {
        let mut offsets = offsets.into_iter();
        let mut entries = Vec::new();
        // Forgotten groups, each with the number of entries that precede its forget record.
        let mut forgotten = HashMap::new();
        for request in batch {
            for (record, offset) in request.records.iter().zip(offsets.by_ref()) {
                self.heads.entry(record.group).or_default().apply(record);
                match record.kind {
                    RecordKind::Entry => entries.push((record, offset, request.truncations)),
                    RecordKind::Forget => {
                        forgotten.insert(record.group, entries.len());
                    }
                    _ => {}
                }
            }
        }
        for run in entries.chunk_by(|(left, ..), (right, ..)| left.group == right.group) {
            let Some((first, ..)) = run.first() else {
                continue;
            };
            let group = self.shared.group(first.group);
            let mut group = group.lock();
            for (record, offset, truncations) in run {
                let location = Location {
                    segment: self.active.id,
                    offset: *offset,
                    payload_bytes: record.payload.len() as u32,
                };
                group.locate(record.position.index, *truncations, location);
            }
            group.shrink_cache(self.shared.options.group_cache_bytes_max);
        }
        let mut segments = self.shared.segments.lock();
        for group in forgotten.keys() {
            segments::forget(&mut segments, *group);
        }
        if let Some(info) = segments.get_mut(&self.active.id) {
            for (number, (record, ..)) in entries.iter().enumerate() {
                let forgotten = forgotten.get(&record.group);
                if forgotten.is_none_or(|before| number >= *before) {
                    info.record_entry(record.group, record.position.index);
                }
            }
            info.bytes = self.active.bytes;
        }
    }

    /// Starts a new segment and retires old ones, if the last commit made that necessary.
    fn roll_and_retire(&mut self) -> Result<(), LogError> {
        let ends_segment = self.shared.ends_segment.swap(false, Ordering::Relaxed);
        if ends_segment || self.active.bytes >= self.shared.options.segment_bytes_max {
            self.roll()?;
        }
        self.retire_segments();
        Ok(())
    }

    fn roll(&mut self) -> Result<(), LogError> {
        self.retry_while_full(|writer| writer.active.finalize())?;
        let next = self.active.id.next();
        let active = self.retry_while_full(|writer| {
            let shared = &writer.shared;
            ActiveSegment::create(shared.disk.as_ref(), &shared.directory, next, &writer.heads)
        })?;
        self.end.record(active.durable_end())?;
        let mut segments = self.shared.segments.lock();
        if let Some(info) = segments.get_mut(&self.active.id) {
            info.bytes = self.active.bytes;
        }
        let info = SegmentInfo {
            file: active.file.clone(),
            bytes: active.bytes,
            last_indexes: HashMap::new(),
        };
        segments.insert(next, info);
        drop(segments);
        self.active = active;
        self.shared.measure_segments();
        Ok(())
    }

    /// Retires segments whose entries are all purged. The purge records are durable, because `heads` reflects only
    /// synced records.
    ///
    /// A failure only costs disk space: the segment stays in the log, and the next commit tries again.
    pub(crate) fn retire_segments(&mut self) {
        assert!(
            self.active.is_synced(),
            "a purge must be synced before segments move"
        );
        let plan = {
            let segments = self.shared.segments.lock();
            let keeps_purged = self.shared.options.keeps_purged;
            RetentionPlan::new(&segments, keeps_purged, |group| {
                Some(self.heads.get(&group)?.purged?.index)
            })
        };
        if plan.is_empty() {
            return;
        }
        let result = self.shared.retire(&plan);
        let was_failing = std::mem::replace(&mut self.is_retire_failing, result.is_err());
        match result {
            Ok(()) => tracing::info!(%plan, "retired purged log segments"),
            Err(error) => {
                metrics::counter!("ringtail_log_retire_failures_total").increment(1);
                // Log only the first of consecutive failures.
                if !was_failing {
                    tracing::error!(%error, %plan, "cannot retire purged log segments");
                }
            }
        }
    }

    /// Finalizes the last segment, so that recovery knows that all of it was durable.
    pub(crate) fn finish(mut self) {
        if self.shared.failure.get().is_some() {
            return;
        }
        let committed = self.shared.take_unwritten_committed();
        let written = self.active.write(&committed.iter().collect::<Vec<_>>());
        if let Err(error) = written.and_then(|_| self.active.finalize()) {
            // No acknowledged data depends on the end marker. Without it, the next open checks for a torn tail.
            tracing::warn!(%error, "cannot write the end marker of the log segment");
        }
    }
}

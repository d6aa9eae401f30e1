//! The log of a node: shared by all its groups.

use std::collections::HashMap;
use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::{self, JoinHandle};

use parking_lot::{Mutex, RwLock};
use ringtail_proto::GroupId;

use crate::active_segment::ActiveSegment;
use crate::disk::Disk;
use crate::driver::LogDriver;
use crate::durable_end::EndFile;
use crate::error::LogError;
use crate::failure::FailureLatch;
use crate::group_log::GroupLog;
use crate::group_state::GroupState;
use crate::options::LogOptions;
use crate::queue::{WriteQueue, WriteRequest};
use crate::record::{LogRecord, RecordKind};
use crate::recovery::{self, RecoveryReport};
use crate::segment::SegmentId;
use crate::segments::{RetentionPlan, SegmentInfo, Segments};
use crate::writer::LogWriter;

/// The subdirectory for purged segments.
pub(crate) const KEPT_DIRECTORY: &str = "kept";

/// The log of a node, shared by all its groups and written by one thread.
///
/// Dropping the last handle closes the log: pending requests are written, and the last segment is finalized.
pub struct SegmentLog {
    shared: Arc<SharedLogState>,
    writer: Mutex<Option<JoinHandle<()>>>,
}

/// State shared by the writer thread and the groups.
///
/// Lock order: group, segments, queue. The writer holds one lock at a time.
pub(crate) struct SharedLogState {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) directory: PathBuf,
    kept_directory: PathBuf,
    pub(crate) options: LogOptions,
    groups: RwLock<HashMap<GroupId, Arc<Mutex<GroupState>>>>,
    pub(crate) segments: Mutex<Segments>,
    pub(crate) queue: WriteQueue,
    pub(crate) failure: FailureLatch,
    pub(crate) is_full: AtomicBool,
    /// Makes the next commit finalize the active segment, regardless of its size.
    pub(crate) ends_segment: AtomicBool,
    /// The newest segment in which a read has found damage. Segments leave the log in order, so it outlasts the others.
    pub(crate) newest_damaged: Mutex<Option<SegmentId>>,
    /// Held from the removal of a segment's file until its removal from `segments`. It is taken before that lock.
    pub(crate) retiring: Mutex<()>,
    log_bytes: AtomicU64,
    kept_bytes: AtomicU64,
}

impl SegmentLog {
    /// Opens or creates the log in a directory that no other process uses.
    ///
    /// A torn tail is truncated and reported. Any other damage is an error, and no file is changed. Blocks while it
    /// reads the whole log.
    pub fn open(
        disk: Arc<dyn Disk>,
        directory: &Path,
        options: LogOptions,
    ) -> Result<(Arc<Self>, RecoveryReport), LogError> {
        let (shared, writer, report) = open_shared(disk, directory, options)?;
        let thread = thread::Builder::new()
            .name("log-writer".to_owned())
            .spawn(move || writer.run())
            .map_err(|error| LogError::io("start the writer of", directory, error))?;
        let log = Arc::new(Self {
            shared,
            writer: Mutex::new(Some(thread)),
        });
        Ok((log, report))
    }

    /// Like [`SegmentLog::open`], but without a writer thread: data is written only when the driver is stepped. For
    /// simulators, in which disk I/O takes virtual time.
    pub fn open_driven(
        disk: Arc<dyn Disk>,
        directory: &Path,
        options: LogOptions,
    ) -> Result<(Arc<Self>, LogDriver, RecoveryReport), LogError> {
        let (shared, writer, report) = open_shared(disk, directory, options)?;
        let log = Arc::new(Self {
            shared,
            writer: Mutex::new(None),
        });
        Ok((log, LogDriver::new(writer), report))
    }

    /// Returns the log of one group. It is created on disk with its first entry.
    #[must_use]
    pub fn group(self: &Arc<Self>, group: GroupId) -> GroupLog {
        GroupLog::new(self.clone(), group, self.shared.group(group))
    }

    /// Returns the ids of all groups in the log, sorted.
    #[must_use]
    pub fn groups(&self) -> Vec<GroupId> {
        let mut groups: Vec<GroupId> = self.shared.groups.read().keys().copied().collect();
        groups.sort_unstable();
        groups
    }

    /// Returns the error that stopped the log, if any. The node must then exit, because the state of the disk is
    /// unknown.
    #[must_use]
    pub fn failure(&self) -> Option<LogError> {
        self.shared.failure.get()
    }

    /// Resolves when the log fails, which a healthy log never does.
    pub fn failed(&self) -> impl Future<Output = LogError> + Send + '_ {
        self.shared.failure.wait()
    }

    /// Returns true while the log waits for disk space or for a free file descriptor. Callers should shed load; no data
    /// is lost.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.shared.is_full.load(Ordering::Relaxed)
    }

    /// Finalizes the active segment, so that it can be retired once its entries are purged, and returns its id. Once
    /// [`Self::first_segment`] is greater than this id, the log holds no entry that was purged before the call.
    #[must_use]
    pub fn end_segment(&self) -> SegmentId {
        let ended = self.shared.last_segment();
        self.shared.ends_segment.store(true, Ordering::Relaxed);
        // An empty request wakes the writer, which alone finalizes segments. If the log is closed, the segment is
        // already final.
        drop(self.shared.queue.push(WriteRequest::default()));
        ended
    }

    /// Returns the oldest segment of the log.
    #[must_use]
    pub fn first_segment(&self) -> SegmentId {
        let segments = self.shared.segments.lock();
        let first = segments.first_key_value().map(|(id, _)| *id);
        first.unwrap_or(SegmentId(0))
    }

    /// Deletes the purged segments in `kept/`, durably. Blocks.
    pub fn remove_kept(&self) -> Result<(), LogError> {
        let (disk, kept) = (&self.shared.disk, &self.shared.kept_directory);
        let names = disk.list_files(kept);
        for name in names.map_err(|error| LogError::io("list", kept, error))? {
            let path = kept.join(name);
            let removed = disk.remove(&path);
            removed.map_err(|error| LogError::io("remove", &path, error))?;
        }
        self.shared.kept_bytes.store(0, Ordering::Relaxed);
        let synced = disk.sync_directory(kept);
        synced.map_err(|error| LogError::io("sync", kept, error))
    }

    /// Returns the total size of the log's segments in bytes.
    #[must_use]
    pub fn log_bytes(&self) -> u64 {
        self.shared.log_bytes.load(Ordering::Relaxed)
    }

    /// Returns the total size of the purged segments in `kept/` in bytes.
    #[must_use]
    pub fn kept_bytes(&self) -> u64 {
        self.shared.kept_bytes.load(Ordering::Relaxed)
    }

    /// Writes pending requests, finalizes the last segment and stops the writer. Later requests fail with
    /// [`LogError::Closed`]. Blocks; a second call does nothing.
    pub fn close(&self) {
        self.shared.queue.close();
        let Some(writer) = self.writer.lock().take() else {
            return;
        };
        // A callback may hold the last handle. The writer cannot join itself, and exits anyway.
        if writer.thread().id() == thread::current().id() {
            return;
        }
        if writer.join().is_err() {
            self.shared.failure.set(LogError::Closed);
            tracing::error!("log writer panicked");
        }
    }

    pub(crate) fn shared(&self) -> &SharedLogState {
        &self.shared
    }
}

/// Recovers or creates the log on disk, and creates its writer.
fn open_shared(
    disk: Arc<dyn Disk>,
    directory: &Path,
    options: LogOptions,
) -> Result<(Arc<SharedLogState>, LogWriter, RecoveryReport), LogError> {
    options.validate()?;
    let kept_directory = directory.join(KEPT_DIRECTORY);
    disk.create_directory(&kept_directory)
        .map_err(|error| LogError::io("create", &kept_directory, error))?;
    disk.sync_directory(directory)
        .map_err(|error| LogError::io("sync", directory, error))?;
    let kept_bytes = recovery::kept_bytes(disk.as_ref(), &kept_directory)?;
    let recovered = recovery::recover(disk.as_ref(), directory)?;
    let mut segments = recovered.segments;
    let next = segments
        .last_key_value()
        .map_or(SegmentId(1), |(last, _)| last.next());
    let end = EndFile::open(disk.as_ref(), directory)?;
    let active = ActiveSegment::create(disk.as_ref(), directory, next, &recovered.heads)?;
    end.record(active.durable_end())?;
    let info = SegmentInfo {
        file: active.file.clone(),
        bytes: active.bytes,
        last_indexes: HashMap::new(),
    };
    segments.insert(next, info);
    let groups = recovered
        .groups
        .into_iter()
        .map(|(group, state)| (group, Arc::new(Mutex::new(state))))
        .collect();
    let shared = Arc::new(SharedLogState {
        disk,
        directory: directory.to_owned(),
        kept_directory,
        options,
        groups: RwLock::new(groups),
        segments: Mutex::new(segments),
        queue: WriteQueue::default(),
        failure: FailureLatch::default(),
        is_full: AtomicBool::new(false),
        ends_segment: AtomicBool::new(false),
        newest_damaged: Mutex::default(),
        retiring: Mutex::default(),
        log_bytes: AtomicU64::new(0),
        kept_bytes: AtomicU64::new(kept_bytes),
    });
    shared.measure_segments();
    let mut writer = LogWriter::new(shared.clone(), active, end, recovered.heads);
    // A crash may have occurred between a durable purge record and the removal of the segments that it freed.
    writer.retire_segments();
    Ok((shared, writer, recovered.report))
}

impl Drop for SegmentLog {
    fn drop(&mut self) {
        self.close();
    }
}

impl SharedLogState {
    pub(crate) fn group(&self, group: GroupId) -> Arc<Mutex<GroupState>> {
        if let Some(state) = self.groups.read().get(&group) {
            return state.clone();
        }
        self.groups.write().entry(group).or_default().clone()
    }

    /// Stops the log permanently. Only the first failure is logged and counted.
    pub(crate) fn fail(&self, error: &LogError) {
        if self.failure.get().is_none() {
            tracing::error!(%error, "log has failed and rejects all further writes");
            metrics::counter!("ringtail_log_failures_total").increment(1);
        }
        self.failure.set(error.clone());
    }

    pub(crate) fn count_commit(&self, records: usize, bytes: u64) {
        metrics::counter!("ringtail_log_syncs_total").increment(1);
        metrics::counter!("ringtail_log_records_total").increment(records as u64);
        metrics::counter!("ringtail_log_written_bytes_total").increment(bytes);
        self.log_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    fn last_segment(&self) -> SegmentId {
        let segments = self.segments.lock();
        let last = segments.last_key_value().map(|(id, _)| *id);
        last.unwrap_or(SegmentId(0))
    }

    pub(crate) fn measure_segments(&self) {
        let segments = self.segments.lock();
        let bytes = segments.values().map(|segment| segment.bytes).sum();
        self.log_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Takes the commit points that no append has written yet.
    pub(crate) fn take_unwritten_committed(&self) -> Vec<LogRecord> {
        let groups = self.groups.read();
        let mut records = Vec::new();
        for (group, state) in groups.iter() {
            let mut state = state.lock();
            if state.committed_is_unwritten
                && let Some(committed) = state.committed
            {
                state.committed_is_unwritten = false;
                records.push(LogRecord::positioned(
                    RecordKind::Committed,
                    *group,
                    committed,
                ));
            }
        }
        records
    }

    /// Executes the plan, oldest segment first, so that a crash leaves a log without gaps. After an error the rest of
    /// the plan remains to be done.
    pub(crate) fn retire(&self, plan: &RetentionPlan) -> Result<(), LogError> {
        let mut ids: Vec<SegmentId> = plan.keep.iter().chain(&plan.remove).copied().collect();
        ids.sort_unstable();
        let mut ids = ids.into_iter();
        let moved = ids.try_for_each(|id| self.retire_one(id, plan.keep.contains(&id)));
        self.measure_segments();
        moved?;
        for directory in [&self.kept_directory, &self.directory] {
            self.disk
                .sync_directory(directory)
                .map_err(|error| LogError::io("sync", directory, error))?;
        }
        Ok(())
    }

    fn has_file(&self, name: &str) -> bool {
        let names = self.disk.list_files(&self.directory);
        names.map_or(true, |names| names.iter().any(|other| other == name))
    }

    fn retire_one(&self, id: SegmentId, is_kept: bool) -> Result<(), LogError> {
        let name = id.file_name();
        let path = self.directory.join(&name);
        let _retiring = self.retiring.lock();
        let done = if is_kept {
            self.disk.rename(&path, &self.kept_directory.join(&name))
        } else {
            self.disk.remove(&path)
        };
        match done {
            // A file that was lost must not keep all later segments in the log.
            Err(error) if error.kind() == io::ErrorKind::NotFound && !self.has_file(&name) => {}
            done => done.map_err(|error| LogError::io("retire", &path, error))?,
        }
        let retired = self.segments.lock().remove(&id);
        if let Some(segment) = retired
            && is_kept
        {
            self.kept_bytes.fetch_add(segment.bytes, Ordering::Relaxed);
        }
        Ok(())
    }
}

//! The build of a new generation on this replica. History is replayed while the partition keeps running, and the
//! generation then becomes active.

use std::{collections::BTreeSet, ops::ControlFlow, sync::Arc};

use bytes::Bytes;
use ringtail_checkpoint::{GroupBatch, GroupStore};
use ringtail_proto::{HourStart, LogIndex, RowReader as _, SiteGeneration, SiteId, SiteRow};
use ringtail_runtime::{BlockingTask, boxed, spawn_background, spawn_blocking};

use crate::{
    error::{PartitionError, SiteError},
    history::replay_slice::{ReplaySlice, apply_entry},
    machine::{SiteMachineError, SiteMachineState},
    partition::Partition,
    partitions::Partitions,
    rows::{change_record::ChangeRecord, complete_generations::complete_key},
    site::{entry::slices_of, lazy_rows::LazyRows, site_actor::catch_panic},
};

/// The maximum number of entries left to replay when the partition is paused to finish a build.
const FINAL_ENTRIES_MAX: u64 = 64;
/// The maximum number of log entries that a build reads at a time.
const LOG_ENTRIES_MAX: u64 = 1_024;

/// A generation that is being built. It can be dropped at any time, and a new build resumes from its last checkpoint.
pub struct GenerationBuild {
    partition: Arc<Partition>,
    site: SiteGeneration,
    rules: Bytes,
    rows: Arc<dyn GroupStore>,
    /// `None` while a step owns the state, and after a failed step.
    state: Option<Box<dyn SiteMachineState>>,
    /// Entries that cannot be applied.
    poisoned: BTreeSet<LogIndex>,
    /// The rows that the build has written. The visits exporter is notified of all these hours at once.
    change_record: ChangeRecord,
    /// Whether the partition is paused until the build finishes.
    is_blocking_apply: bool,
}

impl Partitions {
    /// Starts or resumes the build of a generation.
    ///
    /// # Errors
    /// Fails if the partition is not on this node, the generation is unknown, or the rows built so far cannot be read.
    #[boxed]
    pub async fn build(&self, site: SiteGeneration) -> Result<GenerationBuild, PartitionError> {
        let partition = self.replica_for_site(site.site)?.partition.clone();
        GenerationBuild::begin(partition, site).await
    }

    /// Reads a site's slices from some of the log entries in `after + 1..=to`. Returns them with the last index read.
    ///
    /// # Errors
    /// Fails if the partition is not on this node, or if the next entry is not in the log.
    #[boxed]
    pub async fn logged_slices(
        &self,
        site: SiteId,
        after: LogIndex,
        to: LogIndex,
    ) -> Result<(Vec<Box<dyn ReplaySlice>>, LogIndex), PartitionError> {
        let partition = &self.replica_for_site(site)?.partition;
        let group = partition.group;
        let after = partition.skip_purged_without_data(after);
        if after >= to {
            return Ok((Vec::new(), to));
        }
        let last = to.min(LogIndex(after.0 + LOG_ENTRIES_MAX));
        let entries = partition.read_log(LogIndex(after.0 + 1), last).await?;
        if entries
            .first()
            .is_none_or(|entry| entry.position.index.0 != after.0 + 1)
        {
            let message = format!("the entry after {after} is missing");
            return Err(PartitionError::Log { group, message });
        }
        let last = LogIndex(after.0 + entries.len() as u64);
        let slices = slices_of(group, site, entries)?.into_iter();
        Ok((slices.map(|slice| Box::new(slice) as _).collect(), last))
    }
}

impl GenerationBuild {
    pub(crate) async fn begin(
        partition: Arc<Partition>,
        site: SiteGeneration,
    ) -> Result<Self, PartitionError> {
        // A reopened partition may not have applied the entry that begins the generation yet.
        let rules = partition.live_rules(site);
        let mut build = Self {
            rules: rules.ok_or(PartitionError::NotBuilt(site))?,
            rows: partition.rows(),
            partition,
            site,
            state: None,
            poisoned: BTreeSet::new(),
            change_record: ChangeRecord::default(),
            is_blocking_apply: false,
        };
        build.load().await?;
        Ok(build)
    }

    /// Returns the generation that is being built.
    #[must_use]
    pub const fn site(&self) -> SiteGeneration {
        self.site
    }

    /// Returns the index of the site's last entry in the build. The next entry to apply must come after it.
    #[must_use]
    pub fn applied(&self) -> LogIndex {
        let state = self.state.as_ref();
        state.map_or(LogIndex(0), |state| state.applied())
    }

    async fn load(&mut self) -> Result<(), PartitionError> {
        let (machine, site) = (self.partition.machine.clone(), self.site);
        let (rows, rules) = (self.rows.clone(), self.rules.clone());
        let loaded = self.blocking(move || {
            catch_panic("load", || {
                machine.load(site, &rules, &LazyRows::new(&*rows, site))
            })
        });
        self.state = Some(loaded.await?);
        Ok(())
    }

    /// Applies slices of the site's entries. They must be in log order, and all slices of an entry must be passed
    /// together. Entries that the build already includes are ignored.
    ///
    /// Returns false if an entry cannot be applied. The build is then reset to its last checkpoint, and the caller must
    /// pass all later entries again. The failing entry is skipped on that attempt, as on every replica.
    ///
    /// # Errors
    /// Fails if rows cannot be read.
    pub async fn apply<P: ReplaySlice>(&mut self, slices: Vec<P>) -> Result<bool, PartitionError> {
        let (site, rows) = (self.site, self.rows.clone());
        let (state, poisoned) = (self.state.take(), self.poisoned.clone());
        let apply = move || {
            let mut state = state.ok_or_else(missing_state_error)?;
            let rows = LazyRows::new(&*rows, site);
            for entry in slices.chunk_by(|left, right| left.at().index == right.at().index) {
                let applied = apply_entry(&mut *state, &poisoned, entry, &rows);
                if let Err(failed) = applied {
                    return Ok(Err(failed));
                }
            }
            Ok(Ok(state))
        };
        let applied = if self.is_blocking_apply {
            spawn_blocking(apply)
        } else {
            spawn_background(apply)
        };
        match self.outcome(applied).await? {
            Ok(state) => {
                self.state = Some(state);
                Ok(true)
            }
            Err((index, error)) => {
                self.load().await?;
                if !error.is_poison() {
                    return Err(self.partition.site_error(self.site, error));
                }
                tracing::error!(%site, %index, %error, "reprocess: skipping a poisoned entry");
                self.poisoned.insert(index);
                Ok(false)
            }
        }
    }

    /// Fails if the generation has ended in the meantime.
    fn check_live(&self) -> Result<(), PartitionError> {
        let progress = self.partition.progress.lock();
        if progress.history.generations.is_live(self.site) {
            Ok(())
        } else {
            Err(PartitionError::NotBuilt(self.site))
        }
    }

    /// Writes the state built so far in one atomic batch.
    ///
    /// # Errors
    /// Fails if the store rejects the batch. The build then resumes from its last checkpoint.
    #[boxed]
    pub async fn checkpoint(&mut self) -> Result<(), PartitionError> {
        self.write(None).await
    }

    /// Writes the state built so far and, if `complete` is set, marks the generation as complete at that entry.
    async fn write(&mut self, complete: Option<LogIndex>) -> Result<(), PartitionError> {
        let partition = self.partition.clone();
        let _building = partition.building.lock().await;
        self.check_live()?;
        let (site, rows) = (self.site, self.rows.clone());
        let (mut state, mut record) = (self.state.take(), std::mem::take(&mut self.change_record));
        let written = self.blocking(move || {
            let state_now = state.as_mut().ok_or_else(missing_state_error)?;
            let reader = LazyRows::new(&*rows, site);
            let mut batch = GroupBatch::new();
            if state_now.dirty_state().dirty_since.is_some() {
                let writes = catch_panic("checkpoint", || state_now.checkpoint(&reader))?;
                record.record_hours(site, writes.iter().map(|write| write.row));
                for write in writes {
                    batch.write(site, write);
                }
            }
            if let Some(index) = complete {
                record.write(site, ChangeRecord::hours_row(index), &mut batch);
                batch.put(&complete_key(site), Bytes::new());
            }
            rows.commit(batch)?;
            Ok((state, record))
        });
        (self.state, self.change_record) = written.await?;
        Ok(())
    }

    /// Adds the hours that were written before this process resumed the build to the change record.
    async fn record_existing_hours(&mut self) -> Result<(), PartitionError> {
        let (site, rows) = (self.site, self.rows.clone());
        let hours = self.blocking(move || {
            let (first, last) = (HourStart(i64::MIN), HourStart(i64::MAX));
            let mut hours = Vec::new();
            let reader = LazyRows::new(&*rows, site);
            let read = reader.keys(SiteRow::Rows(first), SiteRow::Rows(last), &mut |row| {
                hours.push(row);
                ControlFlow::Continue(())
            });
            read.map_err(SiteMachineError::from)?;
            Ok(hours)
        });
        let hours = hours.await?;
        self.change_record.record_hours(site, hours.into_iter());
        Ok(())
    }

    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, SiteError> + Send + 'static,
    ) -> Result<T, PartitionError> {
        self.outcome(spawn_blocking(work)).await
    }

    async fn outcome<T: 'static>(
        &self,
        work: BlockingTask<Result<T, SiteError>>,
    ) -> Result<T, PartitionError> {
        let done = work.await;
        let done = done.map_err(|_| PartitionError::Stopping(self.partition.group))?;
        done.map_err(|error| self.partition.site_error(self.site, error))
    }

    /// Applies the site's log entries in `next..=to` and writes a checkpoint.
    pub(crate) async fn replay_and_checkpoint(
        &mut self,
        next: LogIndex,
        to: LogIndex,
    ) -> Result<(), PartitionError> {
        self.catch_up(next, to).await?;
        self.checkpoint().await
    }

    async fn catch_up(&mut self, first: LogIndex, to: LogIndex) -> Result<(), PartitionError> {
        let group = self.partition.group;
        let mut next = first;
        while next <= to {
            let last = to.min(LogIndex(next.0 + LOG_ENTRIES_MAX - 1));
            let entries = self.partition.read_log(next, last).await?;
            next = LogIndex(next.0 + entries.len() as u64);
            let slices = slices_of(group, self.site.site, entries)?;
            if !self.apply(slices).await? {
                // Every call starts after a checkpoint, so the checkpoint includes all entries before `first`.
                next = first.max(LogIndex(self.applied().0 + 1));
            }
        }
        Ok(())
    }

    /// Applies the remaining log entries and activates the generation. `after` is the last entry that was replayed from
    /// another source.
    ///
    /// # Errors
    /// Returns [`PartitionError::Log`] if the entries have been purged from the log. In that case the archive has more
    /// entries to replay.
    #[boxed]
    pub async fn finish(mut self, after: LogIndex) -> Result<(), PartitionError> {
        let partition = self.partition.clone();
        let applied = || {
            let applied = partition.applied().0.map(|position| position.index);
            applied.unwrap_or_default()
        };
        // Entries after `after` may have been purged if they contain no site data.
        let mut next = LogIndex(partition.skip_purged_without_data(after).0 + 1);
        while applied().0.saturating_sub(next.0) > FINAL_ENTRIES_MAX {
            let to = applied().min(LogIndex(next.0 + LOG_ENTRIES_MAX));
            self.replay_and_checkpoint(next, to).await?;
            next = LogIndex(to.0 + 1);
        }
        // Do the slow work before pausing the partition.
        if partition.records_changed_hours() {
            self.record_existing_hours().await?;
        }
        partition.persist().await?;
        let _access = partition.acquire_shared().await?;
        let _applying = partition.applying.lock().await;
        self.is_blocking_apply = true;
        self.check_live()?;
        self.catch_up(next, applied()).await?;
        self.write(Some(applied())).await?;
        // Without this sync, a power loss could leave a log that has ended the previous generation and rows that lack
        // this one.
        partition.persist().await?;
        partition.progress.lock().mark_complete(self.site);
        partition.roll_ups.lock().push(self.site);
        Ok(())
    }
}

fn missing_state_error() -> SiteError {
    SiteError::Panicked {
        stage: "build",
        message: "an earlier step failed".to_owned(),
    }
}

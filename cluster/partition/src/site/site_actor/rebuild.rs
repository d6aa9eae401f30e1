//! Loading a site's state, applying slices to it, and rebuilding it from rows and log after a failure.

use std::{
    any::Any,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::atomic::Ordering,
};

use ringtail_proto::{DropReason, LogIndex, Verdict};

use super::SiteActor;
use crate::{
    error::SiteError,
    machine::SiteMachineError,
    rows::change_record::are_all_accepted,
    site::{entry::Slice, lazy_rows::LazyRows},
};

/// The reason why slices could not be applied.
pub(super) enum ApplyFailure {
    /// The in-memory state is behind the entries applied earlier. These entries must be replayed first.
    Behind { from: LogIndex, to: LogIndex },
    /// Applying failed with an error.
    Failed(SiteError),
}

/// The reason why one pass over the slices ended early.
enum ApplyInterruption {
    /// The state was discarded and the entry marked as poisoned. The next pass skips it.
    Poisoned,
    Failed(SiteError),
}

impl SiteActor {
    /// Applies slices, loading the state if necessary. `older` contains the slices that this process applied after the
    /// last checkpoint. If they are needed but not given, this returns [`ApplyFailure::Behind`].
    ///
    /// The loop terminates because each iteration marks one more entry as poisoned.
    pub(super) fn run(
        &mut self,
        older: Option<&[Slice]>,
        slices: &[Slice],
    ) -> Result<Vec<u8>, ApplyFailure> {
        loop {
            if self.state.is_none() {
                match self.load(older) {
                    Ok(()) => {}
                    Err(LoadFailure::Behind { from, to }) => {
                        return Err(ApplyFailure::Behind { from, to });
                    }
                    Err(LoadFailure::Run(ApplyInterruption::Poisoned)) => continue,
                    Err(LoadFailure::Run(ApplyInterruption::Failed(error))) => {
                        return Err(ApplyFailure::Failed(error));
                    }
                }
            }
            match self.apply_slices(slices) {
                Ok(codes) => return Ok(codes),
                Err(ApplyInterruption::Poisoned) => {}
                Err(ApplyInterruption::Failed(error)) => return Err(ApplyFailure::Failed(error)),
            }
        }
    }

    fn load(&mut self, older: Option<&[Slice]>) -> Result<(), LoadFailure> {
        let machine = self.partition.machine.clone();
        let (site, rows) = (self.site, self.rows.clone());
        let rules = self.partition.rules(site);
        let loaded = catch_panic("load", || {
            machine.load(site, &rules, &LazyRows::new(&*rows, site))
        });
        let state = loaded.map_err(|error| LoadFailure::Run(ApplyInterruption::Failed(error)))?;
        let stored = state.applied();
        let applied = self.status.applied();
        if stored >= applied {
            self.state = Some(state);
            return Ok(());
        }
        // Entries between the checkpoint and the first dirty entry belong to other sites and may have been purged.
        let dirty = self.status.read().dirty_since;
        let next = LogIndex(stored.0 + 1);
        let (from, to) = (dirty.map_or(next, |dirty| dirty.max(next)), applied);
        let Some(older) = older else {
            return Err(LoadFailure::Behind { from, to });
        };
        self.state = Some(state);
        self.apply_slices(older).map_err(LoadFailure::Run)?;
        let rebuilt = self.state.as_ref().map(|state| state.applied());
        if rebuilt < Some(applied) {
            self.state = None;
            let message = "replaying them does not reach the site's last applied entry".to_owned();
            let error = SiteError::Log { from, to, message };
            return Err(LoadFailure::Run(ApplyInterruption::Failed(error)));
        }
        Ok(())
    }

    /// Applies slices to the current state, entry by entry.
    fn apply_slices(&mut self, slices: &[Slice]) -> Result<Vec<u8>, ApplyInterruption> {
        let mut codes = Vec::with_capacity(slices.iter().map(Slice::code_count).sum());
        for entry in slices.chunk_by(|left, right| left.at().index == right.at().index) {
            self.apply_entry(entry, &mut codes)?;
        }
        Ok(codes)
    }

    /// Applies all slices of one entry, or applies none and marks the entry as poisoned.
    fn apply_entry(
        &mut self,
        slices: &[Slice],
        codes: &mut Vec<u8>,
    ) -> Result<(), ApplyInterruption> {
        let (Some(state), Some(first)) = (&mut self.state, slices.first()) else {
            return Ok(());
        };
        let at = first.at();
        let count: usize = slices.iter().map(Slice::code_count).sum();
        if state.applied() >= at.index {
            // The rows already include the entry. No client waits for its verdicts, because the process that accepted
            // it has exited.
            codes.extend(std::iter::repeat_n(Verdict::Accepted.code(), count));
            return Ok(());
        }
        if self.poisoned.contains(&at.index) {
            state.skip_poisoned(at);
            let code = Verdict::Dropped(DropReason::Poisoned).code();
            codes.extend(std::iter::repeat_n(code, count));
            self.record_verdicts(slices, codes);
            return Ok(());
        }
        let rows = LazyRows::new(&*self.rows, self.site);
        for slice in slices {
            let outcome = catch_unwind(AssertUnwindSafe(|| state.apply(at, slice.change(), &rows)));
            let message = match outcome {
                Ok(Ok(verdicts)) if verdicts.len() == slice.event_count() => {
                    codes.extend(verdicts.iter().map(|verdict| verdict.code()));
                    if slice.is_command() {
                        codes.push(Verdict::Accepted.code());
                    }
                    continue;
                }
                Ok(Ok(verdicts)) => {
                    let error = SiteError::Verdicts {
                        index: at.index,
                        found: verdicts.len(),
                        expected: slice.event_count(),
                    };
                    self.state = None;
                    return Err(ApplyInterruption::Failed(error));
                }
                Ok(Err(SiteMachineError::Poisoned { message })) => message,
                Ok(Err(error)) => {
                    // The entry may have been partially applied.
                    self.state = None;
                    return Err(ApplyInterruption::Failed(error.into()));
                }
                Err(panic) => panic_message(&*panic),
            };
            self.mark_poisoned(at.index, &message);
            return Err(ApplyInterruption::Poisoned);
        }
        self.record_verdicts(slices, codes);
        Ok(())
    }

    /// Records the verdicts of one entry's slices, which are at the end of `codes`.
    fn record_verdicts(&mut self, slices: &[Slice], codes: &[u8]) {
        let count: usize = slices.iter().map(Slice::code_count).sum();
        let (_, entry_codes) = codes.split_at(codes.len().saturating_sub(count));
        let Some(at) = slices.first().map(Slice::at) else {
            return;
        };
        let needs_record = !are_all_accepted(entry_codes) || !self.verdicts.is_empty();
        if !needs_record
            || !self
                .partition
                .active_generations()
                .is_primary(self.site, at.index)
        {
            return;
        }
        let mut end = codes.len();
        for slice in slices.iter().rev() {
            let start = end.saturating_sub(slice.code_count());
            if let Some(codes) = codes.get(start..end)
                && !slice.is_command()
            {
                let position = slice.position() as u32;
                self.verdicts.record(slice.at().index, position, codes);
            }
            end = start;
        }
    }

    fn mark_poisoned(&mut self, index: LogIndex, message: &str) {
        let (site, group) = (self.site, self.partition.group);
        tracing::error!(%group, %site, %index, message, "aggregate: skipping a poisoned entry");
        metrics::counter!("ringtail_aggregate_poisoned_entries_total").increment(1);
        self.partition
            .counters
            .poisoned
            .fetch_add(1, Ordering::Relaxed);
        self.state = None;
        self.poisoned.insert(index);
    }
}

enum LoadFailure {
    Behind { from: LogIndex, to: LogIndex },
    Run(ApplyInterruption),
}

/// Runs a step of the state machine outside of `apply` and converts a panic into an error, since skipping an entry
/// cannot fix it.
pub(crate) fn catch_panic<T>(
    stage: &'static str,
    step: impl FnOnce() -> Result<T, SiteMachineError>,
) -> Result<T, SiteError> {
    match catch_unwind(AssertUnwindSafe(step)) {
        Ok(result) => Ok(result?),
        Err(panic) => Err(SiteError::Panicked {
            stage,
            message: panic_message(&*panic),
        }),
    }
}

fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(ToString::to_string);
    text.or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "panic without a message".to_owned())
}

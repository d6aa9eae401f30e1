//! The division of people among bins, each of which is sorted and folded within the CPU cache.

use std::{ops::Range, sync::atomic::Ordering::Relaxed};

use super::analyzer::Analyzer;
use crate::ScanError;

/// The number of bins.
pub(super) const BINS: usize = 64;

/// Returns the bin that holds all records of a person.
pub(super) const fn bin_of(person: u64) -> usize {
    person as usize % BINS
}

impl Analyzer<'_> {
    /// Calls `pass` for at least `passes` ranges that cover all bins. A pass that exceeds the memory is repeated for fewer bins.
    pub(super) fn in_passes(
        &self,
        passes: usize,
        mut pass: impl FnMut(&Range<usize>) -> Result<(), ScanError>,
    ) -> Result<(), ScanError> {
        let (mut bins, unlisted_events) = (0..BINS.div_ceil(passes.max(1)), self.unlisted_events());
        while bins.start < BINS {
            let kept_bytes = self.kept.bytes();
            self.unlisted_events.store(unlisted_events, Relaxed);
            match pass(&bins) {
                Ok(()) => bins = bins.end..bins.end + bins.len(),
                Err(ScanError::TooManyEvents)
                    if bins.len() > 1 && self.source.scan.limits.read_bytes_max.is_none() =>
                {
                    self.kept.shrink_to(kept_bytes);
                    self.is_out_of_memory.store(false, Relaxed);
                    bins.end = bins.start + bins.len().div_ceil(3);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Calls `each` for every bin in parallel, and returns the results in the order of the bins.
    pub(super) fn map_bins<T: Send>(
        &self,
        each: impl Fn(usize) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        self.map(&Vec::from_iter(0..BINS), |bin| each(*bin))
    }
}

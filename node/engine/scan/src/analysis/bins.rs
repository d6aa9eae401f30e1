//! The division of people among bins, each of which is sorted and folded within the CPU cache.

use super::analyzer::Analyzer;
use crate::ScanError;

/// The number of bins.
pub(super) const BINS: usize = 64;

/// Returns the bin that holds all records of a person.
pub(super) const fn bin_of(person: u64) -> usize {
    person as usize % BINS
}

impl Analyzer<'_> {
    /// Calls `each` for every bin in parallel, and returns the results in the order of the bins.
    pub(super) fn map_bins<T: Send>(
        &self,
        each: impl Fn(usize) -> Result<T, ScanError> + Sync,
    ) -> Result<Vec<T>, ScanError> {
        self.map(&Vec::from_iter(0..BINS), |bin| each(*bin))
    }
}

//! Historical entries in the form in which a generation build replays them.

use std::collections::BTreeSet;

use ringtail_proto::LogIndex;

use crate::{
    error::SiteError,
    machine::{ApplyAt, SiteChange, SiteMachineState},
    site::{entry::Slice, lazy_rows::LazyRows, site_actor::catch_panic},
};

/// The part of an entry that belongs to the site being built.
pub trait ReplaySlice: Send + 'static {
    /// Returns the index and leader timestamp of the entry.
    fn at(&self) -> ApplyAt;

    /// Returns the change, or `None` if the slice is empty.
    fn change(&self) -> Option<SiteChange<'_>>;

    /// Returns the recorded verdict code of each event, or nothing if the source has none.
    fn codes(&self) -> &[u8] {
        &[]
    }
}

impl ReplaySlice for Slice {
    fn at(&self) -> ApplyAt {
        Self::at(self)
    }

    fn change(&self) -> Option<SiteChange<'_>> {
        Some(Self::change(self))
    }
}

/// Applies an entry unless the state already includes it. The state must be discarded after an error.
pub(crate) fn apply_entry(
    state: &mut dyn SiteMachineState,
    poisoned: &BTreeSet<LogIndex>,
    slices: &[impl ReplaySlice],
    rows: &LazyRows<'_>,
) -> Result<(), (LogIndex, SiteError)> {
    let Some(at) = slices.first().map(ReplaySlice::at) else {
        return Ok(());
    };
    if at.index <= state.applied() {
        return Ok(());
    }
    if poisoned.contains(&at.index) {
        state.skip_poisoned(at);
        return Ok(());
    }
    let applied = catch_panic("build", || {
        for change in slices.iter().filter_map(ReplaySlice::change) {
            state.apply(at, change, rows)?;
        }
        Ok(())
    });
    applied.map_err(|error| (at.index, error))
}

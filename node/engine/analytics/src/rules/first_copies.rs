//! Corrects stored verdicts after an import was undone.

use hashbrown::HashSet;
use ringtail_proto::EventId;

/// The maximum number of remembered ids, which take about 75 MB.
const IDS_MAX: usize = 7_000_000;

/// Finds the first remaining copy of each event in a site's history.
///
/// If two imports overlap, the archive records the second one's events as duplicates. Reports count them once the first
/// import is undone, so readers of the archive must count them too.
#[derive(Debug, Default)]
pub struct FirstCopies(HashSet<u64>);

impl FirstCopies {
    /// Records an accepted or duplicate event, and returns true if it is known to be the first with its id. Beyond the
    /// limit it returns false, so that the stored verdict applies.
    pub fn insert(&mut self, id: EventId) -> bool {
        self.0.len() < IDS_MAX && self.0.insert(id.hash())
    }
}

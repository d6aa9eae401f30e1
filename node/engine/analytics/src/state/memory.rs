//! Estimates of the memory that a site's state takes. They are cheap enough to compute after every entry.

use super::site_state::SiteState;

/// The state of a site without events, with its settings.
const EMPTY_BYTES: usize = size_of::<SiteState>() + 1_000;
/// The maps and tables that exist once the hot state has an event.
const HOT_STATE_BYTES: usize = 2_500;
/// A visitor's run with one segment.
const VISITOR_BYTES: usize = 400;
/// An event in its visit and in the realtime view.
const EVENT_BYTES: usize = 110;
/// An event with its share of a typical visit and of the dictionary.
const JOURNALED_EVENT_BYTES: usize = 300;

impl SiteState {
    /// Returns the approximate memory usage in bytes.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let events = match &self.journal {
            Some(journal) => journal.bytes(),
            None => self.hot_state_bytes(),
        };
        EMPTY_BYTES
            + self.dedup.bytes()
            + self.lines.bytes()
            + self.timed_ids.bytes()
            + self.ledger.bytes()
            + events
    }

    /// Returns the approximate memory that the hot state takes, or would take if it were loaded.
    #[must_use]
    pub fn hot_state_bytes(&self) -> usize {
        match &self.journal {
            Some(journal) => HOT_STATE_BYTES + journal.events() * JOURNALED_EVENT_BYTES,
            None if self.hot_from.is_none() => 0,
            None => {
                HOT_STATE_BYTES
                    + self.runs.visitors() * VISITOR_BYTES
                    + (self.hot_events + self.late.len()) * EVENT_BYTES
                    + self.interner.bytes()
            }
        }
    }
}

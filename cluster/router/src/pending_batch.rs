//! Submissions that share an entry.

use bytes::Bytes;
use hashbrown::HashMap;
use ringtail_proto::{
    Event, SiteId,
    stored::{ImportMark, SiteCommand},
};

use crate::{
    Applied, RouterOptions,
    entry::{EntryKind, UntimedEntry},
    submission::ReplySender,
};

/// The contents of one entry before it is encoded.
pub(crate) enum PendingBatch {
    Events(PendingEvents),
    Command {
        command: SiteCommand,
        reply_sender: ReplySender<Bytes>,
    },
    /// An entry that is already encoded. It is not combined with other submissions.
    Encoded {
        entry: EncodedEntry,
        reply_sender: ReplySender<Bytes>,
    },
}

/// An entry from another node or from the spool.
pub(crate) struct EncodedEntry {
    pub(crate) bytes: UntimedEntry,
    pub(crate) events: usize,
    pub(crate) kind: EntryKind,
}

/// The events of several submissions, grouped by site so that apply wakes each site once.
#[derive(Default)]
pub(crate) struct PendingEvents {
    pub(crate) slices: Vec<SiteSlice>,
    /// The slice to which further live events of a site are added.
    open_slices: HashMap<SiteId, usize>,
    pub(crate) ranges: Vec<SubmissionRange>,
    pub(crate) events: usize,
    bytes: usize,
    /// Imports and live events do not share an entry, because only live events are spooled.
    pub(crate) is_import: bool,
}

pub(crate) struct SiteSlice {
    pub(crate) site: SiteId,
    /// The events of each submission, as received. Merging them is not worth the copy.
    pub(crate) chunks: Vec<Vec<Event>>,
    events: usize,
    pub(crate) import: Option<ImportMark>,
}

/// The position of a submission's events in the batch.
pub(crate) struct SubmissionRange {
    pub(crate) slice: usize,
    pub(crate) first: usize,
    pub(crate) count: usize,
    pub(crate) reply_sender: ReplySender<Applied>,
}

impl PendingEvents {
    pub(crate) fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    pub(crate) fn has_capacity(
        &self,
        events: usize,
        bytes: usize,
        is_import: bool,
        options: &RouterOptions,
    ) -> bool {
        self.is_empty()
            || (self.is_import == is_import
                && self.events + events <= options.batch_events_max
                && self.bytes + bytes <= options.batch_bytes_max)
    }

    pub(crate) fn add(
        &mut self,
        site: SiteId,
        events: Vec<Event>,
        import: Option<ImportMark>,
        bytes: usize,
        reply_sender: ReplySender<Applied>,
    ) {
        self.is_import = import.is_some();
        let count = events.len();
        self.events += count;
        self.bytes += bytes;
        let open = self
            .open_slices
            .get(&site)
            .copied()
            .filter(|_| import.is_none());
        let (slice, first) = match open.and_then(|index| Some((index, self.slices.get_mut(index)?)))
        {
            Some((index, slice)) => {
                let first = slice.events;
                slice.events += count;
                slice.chunks.push(events);
                (index, first)
            }
            None => {
                let index = self.slices.len();
                // An import mark covers only its own events, so later live events start a new slice.
                match &import {
                    None => self.open_slices.insert(site, index),
                    Some(_) => self.open_slices.remove(&site),
                };
                self.slices.push(SiteSlice {
                    site,
                    chunks: vec![events],
                    events: count,
                    import,
                });
                (index, 0)
            }
        };
        self.ranges.push(SubmissionRange {
            slice,
            first,
            count,
            reply_sender,
        });
    }
}

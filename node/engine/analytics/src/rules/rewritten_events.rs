//! A slice of events after rules were applied.

use std::borrow::Cow;

use bytes::Bytes;
use ringtail_proto::{
    DropReason, Verdict,
    stored::{Acquisition, EventBatch, ImportMark, SiteEvents, StoredEvent},
};

use crate::state::{BatchTables, is_invalid_mark};

/// A site's events of one entry after rules were applied, plus the table rows that the rules added. An entry holds the
/// events of many sites, so its tables are shared rather than copied.
#[derive(Clone, Debug)]
pub struct RewrittenEvents<'a> {
    batch: &'a EventBatch,
    events: Cow<'a, SiteEvents>,
    /// Rows that follow those of the batch's tables.
    extra_texts: Vec<Bytes>,
    extra_acquisitions: Vec<Acquisition>,
    /// The positions of the excluded events in the original slice, ascending.
    excluded: Vec<usize>,
}

impl<'a> RewrittenEvents<'a> {
    pub(super) const fn unchanged(batch: &'a EventBatch, events: &'a SiteEvents) -> Self {
        Self {
            batch,
            events: Cow::Borrowed(events),
            extra_texts: Vec::new(),
            extra_acquisitions: Vec::new(),
            excluded: Vec::new(),
        }
    }

    pub(super) fn changed(
        batch: &'a EventBatch,
        events: &'a SiteEvents,
        kept: Vec<StoredEvent>,
        excluded: Vec<usize>,
    ) -> Self {
        let is_broken = |mark: &ImportMark| is_invalid_mark(mark, events.events.len());
        if !excluded.is_empty() && events.import.as_ref().is_some_and(is_broken) {
            // The slice is rejected as a whole. Removing some of its events could make it valid.
            return Self::unchanged(batch, events);
        }
        let import = events.import.as_ref().map(|mark| ImportMark {
            // The mark still covers the same lines of the file, but fewer of them have events.
            lines: kept_lines(&mark.lines, &excluded),
            ..mark.clone()
        });
        Self {
            events: Cow::Owned(SiteEvents {
                site: events.site,
                events: kept,
                import,
            }),
            excluded,
            ..Self::unchanged(batch, events)
        }
    }

    /// Keeps only the events that `is_kept` accepts. It is called with each event's position in the slice.
    pub(crate) fn filter(
        batch: &'a EventBatch,
        events: &'a SiteEvents,
        is_kept: impl Fn(usize, &StoredEvent) -> bool,
    ) -> Self {
        let (mut kept, mut excluded) = (Vec::new(), Vec::new());
        for (position, event) in events.events.iter().enumerate() {
            if is_kept(position, event) {
                kept.push(event.clone())
            } else {
                excluded.push(position)
            }
        }
        Self::changed(batch, events, kept, excluded)
    }

    pub(super) fn with_tables(
        self,
        extra_texts: Vec<Bytes>,
        extra_acquisitions: Vec<Acquisition>,
    ) -> Self {
        Self {
            extra_texts,
            extra_acquisitions,
            ..self
        }
    }

    /// Returns whether the rules left the slice unchanged.
    #[must_use]
    pub const fn is_unchanged(&self) -> bool {
        matches!(self.events, Cow::Borrowed(_))
    }

    /// Returns the events. Their positions refer to the tables of [`Self::to_batch`].
    #[must_use]
    pub fn events(&self) -> &SiteEvents {
        &self.events
    }

    /// Returns the positions of the excluded events in the original slice.
    #[must_use]
    pub fn excluded(&self) -> &[usize] {
        &self.excluded
    }

    /// Copies these events and all tables into a standalone batch. This is meant for event readers. A site's state does
    /// not need a copy.
    #[must_use]
    pub fn to_batch(&self) -> EventBatch {
        let batch = self.batch;
        let mut events = self.events.clone().into_owned();
        for event in &mut events.events {
            // A position beyond the batch's strings was invalid and must not come to refer to an added string.
            if event.user_id_plus_one as usize > batch.texts.len() {
                event.user_id_plus_one = 0;
            }
            // Invalid extras make an event malformed, so their position must stay invalid.
            if event.extras_plus_one as usize > batch.texts.len() {
                event.extras_plus_one = u32::MAX;
            }
        }
        EventBatch {
            texts: [batch.texts.as_slice(), &self.extra_texts].concat(),
            clients: batch.clients.clone(),
            places: batch.places.clone(),
            acquisitions: [batch.acquisitions.as_slice(), &self.extra_acquisitions].concat(),
            sites: vec![events],
        }
    }

    /// Expands the verdicts of the remaining events to one verdict per event of the original slice.
    #[must_use]
    pub fn verdicts(&self, verdicts: Vec<Verdict>) -> Vec<Verdict> {
        if self.excluded.is_empty() {
            return verdicts;
        }
        let mut excluded = self.excluded.iter().copied().peekable();
        let mut kept = verdicts.into_iter();
        let events = self.events.events.len() + self.excluded.len();
        (0..events)
            .filter_map(|position| match excluded.next_if_eq(&position) {
                Some(_) => Some(Verdict::Dropped(DropReason::Erased)),
                None => kept.next(),
            })
            .collect()
    }

    pub(crate) fn tables(&self) -> BatchTables<'_> {
        BatchTables::new(self.batch, &self.extra_texts, &self.extra_acquisitions)
    }
}

/// Returns the line numbers of the events that are kept.
fn kept_lines(lines: &[u32], excluded: &[usize]) -> Vec<u32> {
    let mut excluded = excluded.iter().copied().peekable();
    let kept = lines.iter().enumerate();
    kept.filter(|(position, _)| excluded.next_if_eq(position).is_none())
        .map(|(_, line)| *line)
        .collect()
}

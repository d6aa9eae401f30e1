//! Reads a group's events from the local replica in batches of bounded size.

use std::{sync::Arc, time::Duration};

use prost::Message as _;
use ringtail_history::{
    EventPosition, EventStream, HistoryError, StreamItem, StreamSlice, StreamSource,
};
use ringtail_metadata::MetadataView;
use ringtail_partition::{Ownership, PartitionError, Partitions};
use ringtail_proto::{DropReason, GroupId, SiteId, Verdict, wire::v1};
use tokio::time::Instant;

use super::{SubscriptionService, counted::EventCounter, event};

/// The maximum number of events in a batch.
const BATCH_EVENTS_MAX: usize = 500;
/// The encoded size at which a batch is full. A batch can always hold one event.
const BATCH_BYTES_MAX: usize = 1 << 20;
/// How long to wait for events before returning an empty batch with the group's position.
pub(super) const BATCH_WAIT_MAX: Duration = Duration::from_secs(10);

/// Selects the events to stream from a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StreamRequest {
    pub(super) group: GroupId,
    /// The number of the group's splits that the subscriber knows.
    pub(super) splits: u32,
    /// The site, or `None` for all sites of the group.
    pub(super) site: Option<SiteId>,
    /// Whether events that were not counted are included.
    pub(super) includes_uncounted: bool,
    /// Whether each event also shows how reports count it.
    pub(super) shows_counting: bool,
}

impl StreamRequest {
    /// Returns the group's splits. Fails unless the subscriber and the replica agree on the group's sites.
    fn ownership(self, partitions: &Partitions) -> Result<Arc<Ownership>, PartitionError> {
        let ownership = Some(partitions.ownership(self.group)?);
        ownership
            .filter(|it| it.children.len() == self.splits as usize)
            .ok_or(PartitionError::Split(self.group))
    }
}

/// Consecutive events of one group, in log order.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct SubscriptionBatch {
    pub(super) events: Vec<v1::SubscribedEvent>,
    /// The position up to which all events have been delivered.
    pub(super) through: EventPosition,
}

impl SubscriptionBatch {
    /// Creates a batch that only carries a position.
    pub(super) const fn empty_at(through: EventPosition) -> Self {
        Self {
            events: Vec::new(),
            through,
        }
    }
}

/// Reads batches from the local replica.
pub(super) struct SubscriptionReader {
    metadata_view: Arc<MetadataView>,
    stream: EventStream,
    counter: Option<EventCounter>,
    partitions: Arc<Partitions>,
    request: StreamRequest,
    /// The position up to which events are in returned batches or in the current one.
    position: EventPosition,
    /// The slice being read, which has events after `position`.
    slice: Option<StreamSlice>,
    /// The group's end position when the reader was opened. Reaching it returns a batch immediately.
    initial_end: Option<EventPosition>,
}

/// A batch under construction.
#[derive(Default)]
struct BatchBuilder {
    events: Vec<v1::SubscribedEvent>,
    facts: Vec<event::StoredFacts>,
    bytes: usize,
}

impl BatchBuilder {
    const fn is_full(&self) -> bool {
        self.events.len() >= BATCH_EVENTS_MAX || self.bytes >= BATCH_BYTES_MAX
    }

    fn add(&mut self, (event, facts): (v1::SubscribedEvent, event::StoredFacts)) {
        self.facts.push(facts);
        self.bytes += event.encoded_len();
        self.events.push(event);
    }
}

impl SubscriptionReader {
    /// Returns the current end position of a group.
    pub(super) fn end_position(
        subscriptions: &SubscriptionService,
        request: StreamRequest,
    ) -> Result<EventPosition, HistoryError> {
        let applied = *subscriptions
            .partitions
            .watch_applied(request.group)?
            .borrow();
        request.ownership(&subscriptions.partitions)?;
        let applied = applied.map(|position| position.index);
        Ok(EventPosition::end_of(applied.unwrap_or_default()))
    }

    /// Opens a reader that starts after the given position.
    pub(super) fn open(
        subscriptions: &SubscriptionService,
        request: StreamRequest,
        after: EventPosition,
    ) -> Self {
        let initial_end = Self::end_position(subscriptions, request).ok();
        let source = StreamSource {
            partitions: Arc::clone(&subscriptions.partitions),
            archive: subscriptions.archive_service.archive(),
            permits: Arc::clone(&subscriptions.archive_permits),
        };
        Self {
            metadata_view: Arc::clone(&subscriptions.metadata_view),
            stream: EventStream::new(source, request.group, request.site, after),
            partitions: Arc::clone(&subscriptions.partitions),
            request,
            counter: request
                .site
                .filter(|_| request.shows_counting)
                .map(|site| EventCounter::new(subscriptions, site)),
            position: after,
            slice: None,
            initial_end: initial_end.filter(|initial_end| *initial_end > after),
        }
    }

    /// Releases the buffers that can be read again. Called when the subscriber stalls.
    pub(super) fn passivate(&mut self) {
        self.stream.release_buffers();
        if let Some(counter) = &mut self.counter {
            counter.release_caches();
        }
    }

    /// Returns the next batch as soon as there is an event, or an empty batch after a timeout. The position of an empty
    /// batch may be unchanged.
    pub(super) async fn next(&mut self) -> Result<SubscriptionBatch, HistoryError> {
        let deadline = Instant::now() + BATCH_WAIT_MAX;
        let mut batch = BatchBuilder::default();
        loop {
            self.fill(&mut batch);
            if batch.is_full() {
                break;
            }
            let until = if batch.events.is_empty() {
                deadline
            } else {
                // Only add events that are available without waiting.
                Instant::now()
            };
            let item = self.stream.next(until).await?;
            let ownership = self.request.ownership(&self.partitions)?;
            match item {
                StreamItem::Slice(slice)
                    if slice
                        .events()
                        .is_some_and(|it| ownership.is_foreign(SiteId(it.site))) =>
                {
                    self.position = self.position.max(slice.end());
                }
                StreamItem::Slice(slice) => self.slice = Some(slice),
                StreamItem::Progress(through) => {
                    let was_mid_entry = !self.position.is_end();
                    self.position = self.position.max(through);
                    let has_caught_up = self
                        .initial_end
                        .take_if(|initial_end| *initial_end <= self.position);
                    // Report the end of the entry: a cursor inside an entry cannot resume once that entry is purged.
                    if !batch.events.is_empty()
                        || has_caught_up.is_some()
                        || was_mid_entry && self.position.is_end()
                    {
                        break;
                    }
                }
            }
            if Instant::now() >= deadline {
                break;
            }
        }
        if let Some(counter) = self.counter.as_mut().filter(|_| !batch.events.is_empty()) {
            batch.events = counter.annotate(batch.events, batch.facts).await?;
        }
        Ok(SubscriptionBatch {
            events: batch.events,
            through: self.position,
        })
    }

    /// Moves events from the current slice into the batch until it is full, skipping those that were not requested.
    fn fill(&mut self, batch: &mut BatchBuilder) {
        let Some(slice) = &self.slice else { return };
        let site = slice.events().map(|events| SiteId(events.site));
        let site = site.and_then(|site| self.metadata_view.site(site));
        for (offset, code) in slice.codes.iter().enumerate() {
            let position = slice.position(offset);
            if position <= self.position || !is_included(*code, self.request.includes_uncounted) {
                continue;
            }
            if batch.is_full() {
                return;
            }
            if let Some(event) = event::to_subscribed_event(site.as_deref(), slice, offset) {
                batch.add(event);
            }
            self.position = position;
        }
        self.position = self.position.max(slice.end());
        self.slice = None;
    }
}

/// Returns true if events with this verdict are sent. Erased events and summaries are always omitted.
fn is_included(code: u8, includes_uncounted: bool) -> bool {
    match Verdict::from_code(code) {
        Some(Verdict::Summary | Verdict::Dropped(DropReason::Erased)) => false,
        _ => includes_uncounted || event::is_counted(code),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn erased_events_and_summaries_are_omitted_from_uncounted_events() {
        let code = |reason| Verdict::Dropped(reason).code();
        assert!(!is_included(code(DropReason::Erased), true));
        assert!(!is_included(Verdict::Summary.code(), true));
        assert!(is_included(code(DropReason::ExcludedCountry), true));
    }
}

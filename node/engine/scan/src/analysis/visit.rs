//! One visit and the order of its events.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use ringtail_analytics::{
    Money, NO_VALUE,
    block::{ColumnSet, Details, ENGAGEMENT, EventColumn, HitKind, PAGEVIEW, PASSIVE, VisitBlock},
};

use crate::{
    ScanError, UserLinks,
    refs::{EventRef, ValueRef, VisitRef},
    site_visits::{SiteVisits, row_error_for},
    whole_visits::SegmentRef,
};

/// The period that contains every event.
pub(super) const ALL_TIME: Range<i64> = i64::MIN..i64::MAX;

/// Identifies a visit. Keys are ordered by start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VisitKey {
    /// The time of the first event that is not an engagement event.
    pub start_ms: i64,
    /// The visitor to whom the visit is attributed.
    pub visitor: u64,
}

/// A whole visit. `'w` is the lifetime of its window.
pub(super) struct Visit<'v, 'w> {
    pub(super) key: VisitKey,
    pub(super) attributes: VisitRef,
    pub(super) segments: &'v [SegmentRef<'w>],
    user: Option<u64>,
    visits: &'w SiteVisits,
}

/// An event that is not an engagement event.
#[derive(Clone, Copy, Default)]
pub(super) struct VisitEvent {
    pub(super) time_ms: i64,
    pub(super) block: u32,
    pub(super) position: u32,
    pub(super) is_pageview: bool,
    /// Whether the page or a server caused the event. Such an event is not a step of a person's path.
    pub(super) is_passive: bool,
}

impl VisitEvent {
    pub(super) const fn reference(&self) -> EventRef {
        EventRef::at(self.block, self.position as usize)
    }
}

impl<'v, 'w> Visit<'v, 'w> {
    /// Returns `None` if the segments have only engagement events.
    #[inline]
    pub(super) fn new(
        visits: &'w SiteVisits,
        segments: &'v [SegmentRef<'w>],
        user: Option<u64>,
    ) -> Option<Self> {
        let attributes = VisitRef::from_segments(segments)?;
        let key = VisitKey {
            start_ms: attributes.first_ms,
            visitor: segments.first()?.segment.visitor,
        };
        Some(Self {
            key,
            attributes,
            segments,
            user,
            visits,
        })
    }

    pub(super) fn blocks(&self) -> &'w [Arc<VisitBlock>] {
        &self.visits.blocks
    }

    /// Returns the time of the first event, which may be an engagement event.
    pub(super) fn first_event_ms(&self) -> i64 {
        self.segments.first().map_or(self.key.start_ms, |first| {
            first.time_ms(first.segment.first)
        })
    }

    /// Returns the time of the last event, which may be an engagement event.
    pub(super) fn end_ms(&self) -> i64 {
        self.segments
            .last()
            .map_or(self.key.start_ms, |last| last.time_ms(last.segment.last))
    }

    /// Makes the history fields available.
    pub(super) fn find_history(&mut self) {
        if let Some(first) = self.segments.first() {
            self.attributes.history = self.visits.history(first);
        }
    }

    /// Returns the key of the user, or else the visitor.
    pub(super) fn person(&self) -> u64 {
        self.user
            .or_else(|| Some(self.segments.first()?.segment.owner()))
            .unwrap_or(self.key.visitor)
    }

    /// Returns the person of the event at a time. It differs from [`Self::person`] only on a shared device.
    pub(super) fn person_at(&self, time_ms: i64) -> u64 {
        let shared = self.links_if_shared().zip(self.segments.first());
        shared
            .and_then(|(links, first)| {
                links.user_of_event(self.key.visitor, first.segment.run, time_ms)
            })
            .unwrap_or_else(|| self.person())
    }

    /// Returns the users of a visit on a shared device. A user can occur several times.
    pub(super) fn sharing_users(&self) -> Vec<u64> {
        let shared = self.links_if_shared().zip(self.segments.first());
        shared.map_or_else(Vec::new, |(links, first)| {
            links
                .users_during(self.key.visitor, first.segment.run)
                .chain(self.user)
                .collect()
        })
    }

    /// Divides events of the visit among their people, preserving their order.
    pub(super) fn events_by_person(&self, events: &[VisitEvent]) -> BTreeMap<u64, Vec<VisitEvent>> {
        let mut by_person = BTreeMap::<u64, Vec<VisitEvent>>::new();
        for event in events {
            by_person
                .entry(self.person_at(event.time_ms))
                .or_default()
                .push(*event);
        }
        by_person
    }

    #[inline]
    pub(super) fn is_on_shared_device(&self) -> bool {
        self.user.is_some() && self.links_if_shared().is_some()
    }

    /// Returns the window's links if the visit's device has several users.
    pub(super) fn links_if_shared(&self) -> Option<&UserLinks> {
        let links = self.visits.links.as_deref()?;
        links.is_shared(self.key.visitor).then_some(links)
    }

    /// Returns whether the person can be recognized on another day. It needs the events' details.
    pub(super) fn is_identified(&self) -> bool {
        self.has_lasting_id() || self.user.is_some()
    }

    /// Returns whether the sender chose the visitor id. It needs the events' details.
    pub(super) fn has_lasting_id(&self) -> bool {
        self.segments
            .iter()
            .any(|SegmentRef { block, segment, .. }| {
                let ids = block.segment_values(EventColumn::Details, segment);
                let mut details = ids.filter_map(|id| block.values()?.details(id));
                details.any(|details| details.values_of(HitKind::LASTING).next().is_some())
            })
    }

    /// Decompresses all columns that describe the visit's events.
    pub(super) fn unpack_texts(&self) -> Result<(), ScanError> {
        let mut columns = ColumnSet::default();
        columns.add(&[
            EventColumn::Name,
            EventColumn::Page,
            EventColumn::Hostname,
            EventColumn::Details,
        ]);
        for segment in self.segments {
            segment
                .block
                .unpack(&columns)
                .map_err(row_error_for(segment.block))?;
        }
        Ok(())
    }

    /// Replaces the contents of `events` with the visit's events in a period, in order.
    pub(super) fn list_events(
        &self,
        period: &Range<i64>,
        events: &mut Vec<VisitEvent>,
    ) -> Result<(), ScanError> {
        events.clear();
        let (mut has_ties, mut previous_ms) = (false, i64::MIN);
        for part in self.segments {
            let Some(times) = part.block.column(EventColumn::Time) else {
                continue;
            };
            let kinds = (part.segment.events.0..).zip(part.block.kinds(part.segment));
            let mut time_ms = part.time_ms(part.segment.first);
            for ((position, kind), step_ms) in kinds.zip(times.numbers(part.segment.positions())) {
                time_ms += i64::from(step_ms as i32);
                if *kind != ENGAGEMENT && period.contains(&time_ms) {
                    has_ties |= time_ms == previous_ms;
                    previous_ms = time_ms;
                    events.push(VisitEvent {
                        time_ms,
                        block: part.block_index,
                        position,
                        is_pageview: *kind == PAGEVIEW,
                        is_passive: *kind == PASSIVE,
                    });
                }
            }
        }
        if has_ties {
            self.order_ties(events)?;
        }
        Ok(())
    }

    /// Orders events with equal times by their content. Their stored order follows dictionary ids, which can differ
    /// between replicas.
    #[inline(never)]
    fn order_ties(&self, events: &mut [VisitEvent]) -> Result<(), ScanError> {
        self.unpack_texts()?;
        for tied in events.chunk_by_mut(|one, other| one.time_ms == other.time_ms) {
            tied.sort_by_cached_key(|event| {
                let texts = [EventColumn::Name, EventColumn::Page, EventColumn::Hostname]
                    .map(|column| self.text(event, column));
                // The kinds that a block can omit come last, so that they only order events that are otherwise equal.
                let extras = [
                    HitKind::ORDER,
                    HitKind::CAMPAIGN,
                    HitKind::ITEM,
                    HitKind::SEARCH_TERM,
                    HitKind::TITLE,
                ];
                let extras = extras.map(|kind| self.extras(event, kind).collect::<Vec<_>>());
                (
                    !event.is_pageview,
                    texts,
                    self.properties(event),
                    self.revenue(event),
                    extras,
                )
            });
        }
        Ok(())
    }

    /// Returns an event's name, page or host.
    pub(super) fn text(&self, event: &VisitEvent, column: EventColumn) -> &'w str {
        self.dictionary_text(event, event.reference().value(column, self.blocks()).id)
    }

    /// Returns an event's properties, ordered by name.
    pub(super) fn properties(&self, event: &VisitEvent) -> Vec<(&'w str, &'w str)> {
        let details = self
            .details(event)
            .into_iter()
            .flat_map(|details| &details.values);
        let mut properties: Vec<_> = details
            .filter(|detail| detail.key != NO_VALUE)
            .map(|detail| {
                (
                    self.dictionary_text(event, detail.key),
                    self.dictionary_text(event, detail.value),
                )
            })
            .collect();
        properties.sort_unstable();
        properties
    }

    pub(super) fn extras(
        &self,
        event: &VisitEvent,
        kind: HitKind,
    ) -> impl Iterator<Item = &'w str> {
        let ids = self
            .details(event)
            .into_iter()
            .flat_map(move |details| details.values_of(kind));
        ids.map(|id| self.dictionary_text(event, id))
    }

    pub(super) fn revenue(&self, event: &VisitEvent) -> Option<Money> {
        self.details(event)?.revenue
    }

    /// Returns the mark of the order that an event represents.
    pub(super) fn order_mark(&self, event: &VisitEvent) -> Option<u64> {
        event.reference().order_mark(self.blocks())
    }

    fn details(&self, event: &VisitEvent) -> Option<&'w Details> {
        event.reference().details(self.blocks())
    }

    fn dictionary_text(&self, event: &VisitEvent, id: u32) -> &'w str {
        let values = ValueRef {
            block: event.block,
            id,
        }
        .values(self.blocks());
        values.map_or("", |values| values.text(id))
    }
}

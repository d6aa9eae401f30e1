//! References to a visit and its events for filters and grouping. Each value is paired with the block whose dictionary
//! holds it.

use std::{borrow::Cow, sync::Arc};

use ringtail_analytics::{
    Dimension, Money, NO_VALUE, REMAINDER, ValueId,
    block::{
        Attribute, BlockValues, Detail, Details, EventColumn, EventKind, HitKind, VisitBlock,
        item_field, kind_code, page_hash,
    },
};

use crate::{event_set::EventSet, field::Field, history::history_field, whole_visits::SegmentRef};

/// A reference to a value in a block's dictionary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ValueRef {
    pub(crate) block: u32,
    pub(crate) id: ValueId,
}

/// The attributes of a visit that fields can read.
#[derive(Clone, Copy)]
pub(crate) struct VisitRef {
    /// The time of the first event that is not an engagement event.
    pub(crate) first_ms: i64,
    /// False if nobody is present at the events, which then count without a visit or a visitor.
    pub(crate) is_attended: bool,
    client: ValueRef,
    geo: ValueRef,
    acquisition: ValueRef,
    /// Set by [`Self::find_pages`].
    pub(crate) entry: PageRef,
    exit: PageRef,
    /// The visit's entry in the dictionary of histories.
    pub(crate) history: ValueRef,
}

#[derive(Clone, Copy)]
pub(crate) struct PageRef {
    pub(crate) page: ValueRef,
    pub(crate) hostname: ValueRef,
}

/// A reference to an event. Its fields are looked up on demand.
#[derive(Clone, Copy)]
pub(crate) struct EventRef {
    block: u32,
    /// The position in the block, or `None` for a placeholder event.
    position: Option<usize>,
    /// Overrides the event's own page.
    page: Option<PageRef>,
}

impl ValueRef {
    pub(crate) const NONE: Self = Self {
        block: 0,
        id: NO_VALUE,
    };

    /// Returns the dictionary that holds the value.
    pub(crate) fn values<'a>(&self, blocks: &'a [Arc<VisitBlock>]) -> Option<&'a BlockValues> {
        blocks.get(self.block as usize)?.values()
    }
}

impl VisitRef {
    /// Returns `None` for a visit with only engagement events, which does not count.
    #[inline(always)]
    pub(crate) fn from_segments(segments: &[SegmentRef<'_>]) -> Option<Self> {
        let found = segments
            .iter()
            .find_map(|segment| Some((segment, segment.segment.origin()?)));
        let (segment, first) = found?;
        let value = |attribute: Attribute| {
            let knows =
                |it: &&SegmentRef<'_>| it.segment.knows.get(attribute as usize) == Some(&true);
            let supplier = if segments.len() == 1 {
                segment
            } else {
                segments.iter().find(knows).unwrap_or(segment)
            };
            supplier.value_at(attribute.of(supplier.segment))
        };
        Some(Self {
            first_ms: segment.time_ms(first),
            is_attended: segments.iter().any(|it| it.segment.is_attended()),
            client: value(Attribute::Client),
            geo: value(Attribute::Geo),
            acquisition: value(Attribute::Acquisition),
            entry: PageRef::NONE,
            exit: PageRef::NONE,
            history: ValueRef::NONE,
        })
    }

    /// Returns a placeholder for events that belong to no visit.
    pub(crate) fn without_attributes(first: &SegmentRef<'_>) -> Self {
        Self {
            first_ms: first.time_ms(first.segment.first),
            ..Self::with_attribute(first.value_at(NO_VALUE))
        }
    }

    /// Returns a placeholder with one value in all attribute groups, for conditions that read at most one of them.
    pub(crate) const fn with_attribute(value: ValueRef) -> Self {
        Self {
            first_ms: 0,
            is_attended: false,
            client: value,
            geo: value,
            acquisition: value,
            entry: PageRef::NONE,
            exit: PageRef::NONE,
            history: ValueRef::NONE,
        }
    }

    pub(crate) const fn attribute(&self, attribute: Attribute) -> ValueRef {
        match attribute {
            Attribute::Client => self.client,
            Attribute::Geo => self.geo,
            Attribute::Acquisition => self.acquisition,
        }
    }

    /// Finds the visit's entry page and, if requested, its exit page.
    pub(crate) fn find_pages(&mut self, segments: &[SegmentRef<'_>], with_exit: bool) {
        let entry = segments
            .iter()
            .find_map(|segment| first_or_last_view(segment, false));
        self.entry = entry.unwrap_or(PageRef::NONE);
        if with_exit {
            let exit = segments
                .iter()
                .rev()
                .find_map(|segment| first_or_last_view(segment, true));
            self.exit = exit.unwrap_or(PageRef::NONE);
        }
    }
}

impl PageRef {
    const NONE: Self = Self {
        page: ValueRef::NONE,
        hostname: ValueRef::NONE,
    };
}

/// Returns the first or last page view of a segment, by the same rules as
/// [`EntryExitViews`](ringtail_analytics::block::EntryExitViews).
fn first_or_last_view(segment: &SegmentRef<'_>, is_last: bool) -> Option<PageRef> {
    let block = segment.block;
    let kinds = block.kinds(segment.segment);
    let first = segment.segment.positions().start;
    let is_view = |kind: &u8| *kind == kind_code(EventKind::Pageview);
    let page = |position: usize| block.value(EventColumn::Page, first + position);
    let hostname = |position: usize| block.value(EventColumn::Hostname, first + position);
    let page_ref = |page: ValueId, hostname: ValueId| PageRef {
        page: segment.value_at(page),
        hostname: segment.value_at(hostname),
    };
    if let Some(unlisted) = segment.unlisted() {
        let views = unlisted.views;
        let view = if is_last { views.exit } else { views.entry }?;
        let mut listed = block.times(segment.segment).zip(kinds).enumerate();
        let same = listed.find(|(position, (time, kind))| {
            segment.time_ms(*time) == view.time_ms && page(*position) == view.page && is_view(kind)
        });
        let hostname = same.map_or(NO_VALUE, |(position, _)| hostname(position));
        return Some(page_ref(view.page, hostname));
    }
    let found = if is_last {
        kinds.iter().rposition(is_view)?
    } else {
        kinds.iter().position(is_view)?
    };
    // Page views with the same time are adjacent, with a time difference of zero.
    let (neighbour, later) = if is_last {
        (found.checked_sub(1), found)
    } else {
        (Some(found + 1), found + 1)
    };
    let neighbour = neighbour.and_then(|neighbour| kinds.get(neighbour));
    let is_tied =
        neighbour.is_some_and(is_view) && block.number(EventColumn::Time, first + later) == Some(0);
    let found = if is_tied {
        let times: Vec<u32> = block.times(segment.segment).collect();
        let order = |position: &usize| {
            let page = page(*position);
            let text = block.values().map_or("", |values| values.text(page));
            (page_hash(text), page)
        };
        let tied = (0..kinds.len()).filter(|position| {
            times.get(*position) == times.get(found) && kinds.get(*position).is_some_and(is_view)
        });
        if is_last {
            tied.max_by_key(order)?
        } else {
            tied.min_by_key(order)?
        }
    } else {
        found
    };
    Some(page_ref(page(found), hostname(found)))
}

impl EventRef {
    /// Returns the event at a position in a block.
    pub(crate) const fn at(block: u32, position: usize) -> Self {
        Self {
            block,
            position: Some(position),
            page: None,
        }
    }

    /// Returns a placeholder event that has at most a page.
    pub(crate) const fn placeholder(page: Option<PageRef>) -> Self {
        Self {
            block: 0,
            position: None,
            page,
        }
    }

    /// Returns the set of only this event, or `None` for a placeholder.
    pub(crate) fn as_set(&self) -> Option<EventSet> {
        Some(EventSet::single(self.block, self.position?))
    }

    /// Returns the event's own value in a column, ignoring any page override.
    pub(crate) fn value(&self, column: EventColumn, blocks: &[Arc<VisitBlock>]) -> ValueRef {
        let block = blocks.get(self.block as usize);
        let location = block.zip(self.position);
        ValueRef {
            block: self.block,
            id: location.map_or(NO_VALUE, |(block, position)| block.value(column, position)),
        }
    }

    /// Returns the event's properties, goals and revenue.
    pub(crate) fn details<'a>(&self, blocks: &'a [Arc<VisitBlock>]) -> Option<&'a Details> {
        let value_ref = self.value(EventColumn::Details, blocks);
        value_ref.values(blocks)?.details(value_ref.id)
    }

    /// Returns the mark of the order that the event represents.
    pub(crate) fn order_mark(&self, blocks: &[Arc<VisitBlock>]) -> Option<u64> {
        let id = self.details(blocks)?.values_of(HitKind::ORDER).next()?;
        blocks
            .get(self.block as usize)?
            .values()?
            .text(id)
            .parse()
            .ok()
    }
}

impl Field {
    /// Returns a reference to the field's value. For a property, it refers to the event's details. It is not meaningful
    /// for goals.
    pub(crate) fn value_ref(
        &self,
        visit: &VisitRef,
        event: &EventRef,
        blocks: &[Arc<VisitBlock>],
    ) -> ValueRef {
        let own = |column: EventColumn| event.value(column, blocks);
        match self {
            Self::EntryHostname => visit.entry.hostname,
            Self::ExitHostname => visit.exit.hostname,
            Self::Property(_)
            | Self::PropertyName
            | Self::Revenue
            | Self::Currency
            | Self::Goal
            | Self::Title
            | Self::SearchTerm
            | Self::Item(_)
            | Self::WholeItem
            | Self::OrderMark => own(EventColumn::Details),
            Self::History(_) => visit.history,
            Self::Dimension(dimension) => match dimension {
                Dimension::Page => event
                    .page
                    .map_or_else(|| own(EventColumn::Page), |page| page.page),
                Dimension::Hostname => event
                    .page
                    .map_or_else(|| own(EventColumn::Hostname), |page| page.hostname),
                Dimension::EventName => own(EventColumn::Name),
                Dimension::EntryPage => visit.entry.page,
                Dimension::ExitPage => visit.exit.page,
                _ => match self.attribute() {
                    Some(attribute) => visit.attribute(attribute),
                    None => own(EventColumn::Details),
                },
            },
        }
    }

    /// Resolves a value id to the field's value. For an item field, the id is that of one item.
    pub(crate) fn value<'a>(&self, values: &'a BlockValues, id: ValueId) -> FieldValue<'a> {
        let text = |dimension: Dimension, id: ValueId| match id {
            REMAINDER => FieldValue::Remainder,
            id => FieldValue::Text(values.value(dimension, id)),
        };
        let of_money = |text: fn(Money) -> String| {
            let money = values.details(id).and_then(|details| details.revenue);
            money.map_or(FieldValue::Missing, |money| {
                FieldValue::Text(text(money).into())
            })
        };
        let extra = |kind: HitKind| {
            let value = values
                .details(id)
                .and_then(|details| details.values_of(kind).next());
            value.map_or(FieldValue::Missing, |value| {
                text(Dimension::Property(0), value)
            })
        };
        match self {
            Self::Title => extra(HitKind::TITLE),
            Self::SearchTerm => extra(HitKind::SEARCH_TERM),
            Self::OrderMark => extra(HitKind::ORDER),
            Self::Item(_) | Self::WholeItem if id == REMAINDER => FieldValue::Remainder,
            Self::Item(field) => FieldValue::Text(item_field(values.text(id), *field).into()),
            Self::WholeItem => FieldValue::Text(values.text(id).into()),
            Self::History(field) => FieldValue::Text(history_field(values.text(id), *field).into()),
            Self::Property(key) => {
                let is_key = |known: ValueId| values.text(known) == key.as_str();
                let details = values.details(id).map(|details| details.values.as_slice());
                let mut details = details.unwrap_or_default().iter();
                let is_named = |detail: &&Detail| detail.key != NO_VALUE && is_key(detail.key);
                match details.find(is_named) {
                    None => FieldValue::Missing,
                    Some(found) => text(Dimension::Property(0), found.value),
                }
            }
            Self::Revenue => of_money(Money::amount),
            Self::Currency => of_money(|money| money.currency.as_str().to_owned()),
            Self::EntryHostname | Self::ExitHostname => text(Dimension::Hostname, id),
            Self::Dimension(dimension) => text(*dimension, id),
            Self::Goal | Self::PropertyName => FieldValue::Missing,
        }
    }
}

/// The value of a field for an event or its visit.
pub(crate) enum FieldValue<'a> {
    /// The event has no such property, or no revenue.
    Missing,
    /// The value was folded into the remainder.
    Remainder,
    /// The text, which is empty for "none".
    Text(Cow<'a, str>),
}

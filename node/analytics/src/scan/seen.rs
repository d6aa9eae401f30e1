//! A visit and its events, as filters and breakdowns look at them: each value with the block whose dictionary has it.

use std::{borrow::Cow, sync::Arc};

use crate::{
    Dimension, Money, NO_VALUE, REMAINDER, ValueId,
    rows::event_columns::{EventColumn, number_of},
    visit::{
        applied_event::EventKind,
        details::{Detail, Details},
        views::hash_of,
    },
};

use super::{
    block::{BlockValues, VisitBlock},
    event_set::EventSet,
    field::{Attribute, Field},
    whole_visits::BlockPart,
};

/// A position in the dictionary of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct At {
    pub(super) block: u32,
    pub(super) id: ValueId,
}

/// What fields of a visit read.
#[derive(Clone, Copy)]
pub(super) struct SeenVisit {
    /// Time of the first event that is not engagement.
    pub(super) first_ms: i64,
    client: At,
    place: At,
    acquisition: At,
    /// Known once they are [found](Self::find_pages).
    pub(super) entry: SeenPage,
    exit: SeenPage,
}

#[derive(Clone, Copy)]
pub(super) struct SeenPage {
    pub(super) page: At,
    pub(super) hostname: At,
}

/// An event of a visit: what fields read of it is looked up when they do.
#[derive(Clone, Copy)]
pub(super) struct SeenEvent {
    block: u32,
    /// Among the events of the block; none when nothing is known of it.
    position: Option<usize>,
    /// Stands for its own page.
    page: Option<SeenPage>,
}

impl At {
    const NOWHERE: Self = Self {
        block: 0,
        id: NO_VALUE,
    };

    /// The dictionary that it is a position of.
    pub(super) fn values<'a>(&self, blocks: &'a [Arc<VisitBlock>]) -> Option<&'a BlockValues> {
        blocks.get(self.block as usize)?.values()
    }
}

impl SeenVisit {
    /// None for a visit of engagement alone, which does not count.
    pub(super) fn of(parts: &[BlockPart<'_>]) -> Option<Self> {
        let found = parts
            .iter()
            .find_map(|part| Some((part, part.part.origin()?)));
        let (part, first) = found?;
        Some(Self {
            first_ms: part.time_ms(first),
            client: part.value_at(part.part.client),
            place: part.value_at(part.part.place),
            acquisition: part.value_at(part.part.acquisition),
            entry: SeenPage::NONE,
            exit: SeenPage::NONE,
        })
    }

    pub(super) const fn attribute(&self, attribute: Attribute) -> At {
        match attribute {
            Attribute::Client => self.client,
            Attribute::Place => self.place,
            Attribute::Acquisition => self.acquisition,
        }
    }

    /// Looks for the pages by which the visit enters and ends.
    pub(super) fn find_pages(&mut self, parts: &[BlockPart<'_>], with_exit: bool) {
        let entry = parts.iter().find_map(|part| view(part, false));
        self.entry = entry.unwrap_or(SeenPage::NONE);
        if with_exit {
            let exit = parts.iter().rev().find_map(|part| view(part, true));
            self.exit = exit.unwrap_or(SeenPage::NONE);
        }
    }
}

impl SeenPage {
    const NONE: Self = Self {
        page: At::NOWHERE,
        hostname: At::NOWHERE,
    };
}

/// The first or the latest page view of a part, as [`Views`](crate::visit::views::Views) finds it.
fn view(part: &BlockPart<'_>, is_last: bool) -> Option<SeenPage> {
    let block = part.block;
    let kinds = block.kinds(part.part);
    let first = part.part.positions().start;
    let is_view = |kind: &u8| *kind == number_of(EventKind::Pageview);
    let page = |position: usize| block.value(EventColumn::Page, first + position);
    let hostname = |position: usize| block.value(EventColumn::Hostname, first + position);
    let seen = |page: ValueId, hostname: ValueId| SeenPage {
        page: part.value_at(page),
        hostname: part.value_at(hostname),
    };
    if let Some(unlisted) = part.unlisted() {
        let views = unlisted.views;
        let view = if is_last { views.exit } else { views.entry }?;
        let mut listed = block.times(part.part).zip(kinds).enumerate();
        let same = listed.find(|(position, (time, kind))| {
            part.time_ms(*time) == view.time_ms && page(*position) == view.page && is_view(kind)
        });
        let hostname = same.map_or(NO_VALUE, |(position, _)| hostname(position));
        return Some(seen(view.page, hostname));
    }
    let found = match is_last {
        true => kinds.iter().rposition(is_view)?,
        false => kinds.iter().position(is_view)?,
    };
    // Views of one instant stand side by side: no time is between them.
    let (neighbour, later) = match is_last {
        true => (found.checked_sub(1), found),
        false => (Some(found + 1), found + 1),
    };
    let neighbour = neighbour.and_then(|neighbour| kinds.get(neighbour));
    let is_tied =
        neighbour.is_some_and(is_view) && block.number(EventColumn::Time, first + later) == Some(0);
    let found = match is_tied {
        false => found,
        true => {
            let times: Vec<u32> = block.times(part.part).collect();
            let order = |position: &usize| {
                let page = page(*position);
                let text = block.values().map_or("", |values| values.text(page));
                (hash_of(text), page)
            };
            let tied = (0..kinds.len()).filter(|position| {
                times.get(*position) == times.get(found)
                    && kinds.get(*position).is_some_and(is_view)
            });
            match is_last {
                true => tied.max_by_key(order)?,
                false => tied.min_by_key(order)?,
            }
        }
    };
    Some(seen(page(found), hostname(found)))
}

impl SeenEvent {
    /// The event at a position of a block.
    pub(super) const fn at(block: u32, position: usize) -> Self {
        Self {
            block,
            position: Some(position),
            page: None,
        }
    }

    /// An event of which nothing is known, but its page if there is one.
    pub(super) const fn on(page: Option<SeenPage>) -> Self {
        Self {
            block: 0,
            position: None,
            page,
        }
    }

    /// The set that has it alone; none when nothing is known of it.
    pub(super) fn set(&self) -> Option<EventSet> {
        Some(EventSet::only(self.block, self.position?))
    }

    /// Its own value in a column, whatever page stands for it.
    pub(super) fn value(&self, column: EventColumn, blocks: &[Arc<VisitBlock>]) -> At {
        let block = blocks.get(self.block as usize);
        let place = block.zip(self.position);
        At {
            block: self.block,
            id: place.map_or(NO_VALUE, |(block, position)| block.value(column, position)),
        }
    }

    /// Its properties, goals and money.
    pub(super) fn details<'a>(&self, blocks: &'a [Arc<VisitBlock>]) -> Option<&'a Details> {
        let at = self.value(EventColumn::Details, blocks);
        at.values(blocks)?.details(at.id)
    }
}

impl Field {
    /// Where the value stands; of a property, where the event's details do. Goals have no place.
    pub(super) fn at(
        &self,
        visit: &SeenVisit,
        event: &SeenEvent,
        blocks: &[Arc<VisitBlock>],
    ) -> At {
        let own = |column: EventColumn| event.value(column, blocks);
        match self {
            Self::EntryHostname => visit.entry.hostname,
            Self::ExitHostname => visit.exit.hostname,
            Self::Property(_)
            | Self::PropertyName
            | Self::Revenue
            | Self::Currency
            | Self::Goal => own(EventColumn::Details),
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

    /// What stands at a place.
    pub(super) fn value<'a>(&self, values: &'a BlockValues, id: ValueId) -> Value<'a> {
        let text = |dimension: Dimension, id: ValueId| match id {
            REMAINDER => Value::Folded,
            id => Value::Text(values.value(dimension, id)),
        };
        let of_money = |text: fn(Money) -> String| {
            let money = values.details(id).and_then(|details| details.revenue);
            money.map_or(Value::Missing, |money| Value::Text(text(money).into()))
        };
        match self {
            Self::Property(key) => {
                let is_key = |known: ValueId| values.text(known) == key.as_str();
                let details = values.details(id).map(|details| details.values.as_slice());
                let mut details = details.unwrap_or_default().iter();
                let is_named = |detail: &&Detail| detail.key != NO_VALUE && is_key(detail.key);
                match details.find(is_named) {
                    None => Value::Missing,
                    Some(found) => text(Dimension::Property(0), found.value),
                }
            }
            Self::Revenue => of_money(Money::amount),
            Self::Currency => of_money(|money| money.currency.as_str().to_owned()),
            Self::EntryHostname | Self::ExitHostname => text(Dimension::Hostname, id),
            Self::Dimension(dimension) => text(*dimension, id),
            Self::Goal | Self::PropertyName => Value::Missing,
        }
    }
}

/// What an event or its visit has of a field.
pub(super) enum Value<'a> {
    /// The event lacks the property, or money.
    Missing,
    /// One of many that a cap has put together.
    Folded,
    /// Empty for "none".
    Text(Cow<'a, str>),
}

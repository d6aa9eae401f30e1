//! Dimension hits: the sums of one visit's events in one hour for one value of an event dimension.

use serde::{Deserialize, Serialize};

use crate::{Dimension, Money, ValueId, money};

/// An event dimension, encoded in one byte. Hits in a segment are sorted by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct HitKind(pub(crate) u8);

/// Details of events that have many distinct values, and that few queries read. The order is that of the rows of a joined day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Description {
    /// The title of the page.
    Title,
    /// The text that the visitor searched for.
    SearchTerm,
    /// The products.
    Items,
    /// The samples of LCP, INP and CLS.
    WebVitals,
}

impl Description {
    pub(crate) const ALL: [Self; 4] = [Self::Title, Self::SearchTerm, Self::Items, Self::WebVitals];
}

impl HitKind {
    pub(crate) const PAGE: Self = Self(0);
    pub(crate) const HOSTNAME: Self = Self(1);
    pub(crate) const EVENT_NAME: Self = Self(2);
    /// A goal that the event met.
    pub const GOAL: Self = Self(3);
    /// A property without a slot, which has no cells.
    pub(crate) const UNCOUNTED: Self = Self::property(Dimension::PROPERTY_SLOTS);
    // The following kinds are extras. They have neither keys nor cells, so only scans read them.
    /// The title of the page.
    pub const TITLE: Self = Self(64);
    /// The text that the visitor searched the site for.
    pub const SEARCH_TERM: Self = Self(65);
    /// One product, whose fields [`item_field`](super::extras::item_field) reads.
    pub const ITEM: Self = Self(66);
    /// The mark of the event that represents an order.
    pub const ORDER: Self = Self(67);
    /// The event's visitor id lasts across days. This kind has no value.
    pub const LASTING: Self = Self(68);
    /// LCP, INP and CLS as decimal integers.
    pub const WEB_VITALS: [Self; 3] = [Self(69), Self(70), Self(71)];
    /// The campaign that the event came from, whose fields [`campaign_field`](super::extras::campaign_field) reads.
    pub const CAMPAIGN: Self = Self(72);
    /// The name that the sender gave a shop event.
    pub const SENT_NAME: Self = Self(73);
    /// The sender's exchange rate for revenue that is not an order. See [`parse_rate`](super::extras::parse_rate).
    pub const RATE: Self = Self(74);
    /// The mark of a copy of an order that does not represent the order.
    pub(crate) const COPY: Self = Self(75);
    /// The name of a copy of an order before it was renamed. It gets the name back if the order changes again.
    pub const FORMER_NAME: Self = Self(76);
    /// A goal that such a copy met.
    pub(crate) const FORMER_GOAL: Self = Self(77);
    /// The properties of a copy of an order before it got those that a key has sent.
    pub(crate) const FORMER_PROPERTIES: Self = Self(78);
    /// The event is exempt from the limit on the listed events of a visit. This kind has no value.
    pub(crate) const ALWAYS_LISTED: Self = Self(79);

    pub(crate) const fn has_cells(self) -> bool {
        self.0 < Self::UNCOUNTED.0
    }

    pub(crate) const fn is_extra(self) -> bool {
        self.0 >= Self::TITLE.0
    }

    /// Returns true for the extras that hold arbitrary text, which are subject to the cap on an hour's values.
    pub(crate) const fn is_capped_extra(self) -> bool {
        matches!(
            self,
            Self::TITLE | Self::SEARCH_TERM | Self::ITEM | Self::CAMPAIGN
        )
    }

    /// Returns the description to which this kind belongs.
    pub(crate) fn description(self) -> Option<Description> {
        match self {
            Self::TITLE => Some(Description::Title),
            Self::SEARCH_TERM => Some(Description::SearchTerm),
            Self::ITEM => Some(Description::Items),
            _ => Self::WEB_VITALS
                .contains(&self)
                .then_some(Description::WebVitals),
        }
    }

    pub(crate) const fn property(slot: u8) -> Self {
        Self(4 + slot)
    }

    pub(crate) const fn dimension(self) -> Dimension {
        match self.0 {
            0 => Dimension::Page,
            1 => Dimension::Hostname,
            2 => Dimension::EventName,
            3 => Dimension::Goal,
            slot => Dimension::Property(slot - 4),
        }
    }
}

/// The sums for one dimension value. They can be added in any order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HitSum {
    pub(crate) kind: HitKind,
    pub(crate) value: ValueId,
    /// The number of events with this value, excluding engagement events.
    pub(crate) events: u32,
    pub(crate) pageviews: u32,
    /// The deepest scroll in percent plus one, or 0 if there is none.
    pub(crate) scroll_plus_one: u8,
    pub(crate) engaged_ms: u64,
    /// Boxed to save space, because nearly all hits have no revenue.
    pub(crate) revenue: Option<Box<RevenueSums>>,
}

/// Revenue sums in the order that [`money::add`] maintains.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RevenueSums {
    sums: Vec<Money>,
}

impl HitSum {
    pub(crate) const fn new(kind: HitKind, value: ValueId) -> Self {
        Self {
            kind,
            value,
            events: 0,
            pageviews: 0,
            scroll_plus_one: 0,
            engaged_ms: 0,
            revenue: None,
        }
    }

    pub(crate) const fn key(&self) -> (HitKind, ValueId) {
        (self.kind, self.value)
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.events = self.events.saturating_add(other.events);
        self.pageviews = self.pageviews.saturating_add(other.pageviews);
        self.scroll_plus_one = self.scroll_plus_one.max(other.scroll_plus_one);
        self.engaged_ms = self.engaged_ms.saturating_add(other.engaged_ms);
        for money in other.revenue() {
            self.add_revenue(*money);
        }
    }

    /// Subtracts the events of a part of these sums, and their revenue.
    pub(crate) fn subtract_events(&mut self, part: &Self) {
        self.events = self.events.saturating_sub(part.events);
        self.pageviews = self.pageviews.saturating_sub(part.pageviews);
        if let Some(revenue) = &mut self.revenue {
            for money in part.revenue() {
                money::subtract(&mut revenue.sums, *money);
            }
        }
        self.revenue.take_if(|revenue| revenue.sums.is_empty());
    }

    pub(crate) fn add_revenue(&mut self, money: Money) {
        money::add(&mut self.revenue.get_or_insert_default().sums, money);
    }

    pub(crate) fn revenue(&self) -> &[Money] {
        self.revenue.as_ref().map_or(&[], |revenue| &revenue.sums)
    }
}

/// Selects the dimension hits that a fold needs. Skipping the others makes a single-dimension query of a hot hour
/// cheap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HitSelection {
    /// The hits of all dimensions.
    All,
    /// The hits of one dimension. A visit dimension has none.
    Of(Dimension),
}

impl HitSelection {
    pub(crate) fn include(self, kind: HitKind) -> bool {
        match self {
            Self::All => true,
            Self::Of(dimension) => dimension == kind.dimension(),
        }
    }
}

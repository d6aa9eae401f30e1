//! What filters test and reports break down by.

use ringtail_proto::Text;

use crate::{Dimension, rows::event_columns::EventColumn};

/// Something that an event or its visit has a value of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Field {
    /// A dimension that cells have, too; goals and properties have their own fields.
    Dimension(Dimension),
    /// Host of the visit's first page view.
    EntryHostname,
    /// Host of its last one.
    ExitHostname,
    /// The property of this key.
    Property(Text),
    /// The names of the properties that the event has: any number of them. Filters do not look at it.
    PropertyName,
    /// The event's amount of money, as the shortest decimal text.
    Revenue,
    /// The currency of that amount.
    Currency,
    /// The goals that the event meets: any number of them. The value is a goal's id as decimal text.
    Goal,
}

/// What a visit has from its first event: each is one position of a dictionary, with several fields.
#[derive(Clone, Copy, Debug)]
pub(super) enum Attribute {
    Client,
    Place,
    Acquisition,
}

impl Field {
    /// The attribute of visits that it is a part of.
    pub(super) const fn attribute(&self) -> Option<Attribute> {
        let Self::Dimension(dimension) = self else {
            return None;
        };
        match dimension {
            Dimension::Country | Dimension::Region | Dimension::City => Some(Attribute::Place),
            Dimension::Browser
            | Dimension::BrowserVersion
            | Dimension::Os
            | Dimension::OsVersion
            | Dimension::Device
            | Dimension::Screen
            | Dimension::Language => Some(Attribute::Client),
            Dimension::Referrer
            | Dimension::Source
            | Dimension::Channel
            | Dimension::UtmSource
            | Dimension::UtmMedium
            | Dimension::UtmCampaign
            | Dimension::UtmContent
            | Dimension::UtmTerm => Some(Attribute::Acquisition),
            Dimension::Total
            | Dimension::Page
            | Dimension::Hostname
            | Dimension::EventName
            | Dimension::Goal
            | Dimension::Property(_)
            | Dimension::EntryPage
            | Dimension::ExitPage => None,
        }
    }

    /// True when each event has its own value.
    #[must_use]
    pub const fn is_of_events(&self) -> bool {
        match self {
            Self::Dimension(dimension) => dimension.is_of_events(),
            Self::EntryHostname | Self::ExitHostname => false,
            Self::Property(_)
            | Self::PropertyName
            | Self::Revenue
            | Self::Currency
            | Self::Goal => true,
        }
    }

    /// True when an event has one value or none.
    #[must_use]
    pub const fn is_optional(&self) -> bool {
        matches!(self, Self::Property(_) | Self::Revenue | Self::Currency)
    }

    /// True for the pages by which visits enter or end.
    pub(super) const fn is_of_entries(&self) -> bool {
        matches!(
            self,
            Self::EntryHostname
                | Self::ExitHostname
                | Self::Dimension(Dimension::EntryPage | Dimension::ExitPage)
        )
    }

    /// True for those by which they end.
    pub(super) const fn is_of_exits(&self) -> bool {
        matches!(
            self,
            Self::ExitHostname | Self::Dimension(Dimension::ExitPage)
        )
    }

    /// The column that alone says what an event has of it; none for what visits have, and for goals.
    pub(super) const fn column(&self) -> Option<EventColumn> {
        match self {
            Self::Property(_) | Self::Revenue | Self::Currency => Some(EventColumn::Details),
            Self::Dimension(Dimension::Page) => Some(EventColumn::Page),
            Self::Dimension(Dimension::Hostname) => Some(EventColumn::Hostname),
            Self::Dimension(Dimension::EventName) => Some(EventColumn::Name),
            _ => None,
        }
    }

    /// True for what an event has from its page: whole visits are taken by that of their entry.
    #[must_use]
    pub const fn is_of_pages(&self) -> bool {
        matches!(self, Self::Dimension(Dimension::Page | Dimension::Hostname))
    }
}

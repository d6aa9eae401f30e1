//! The fields that filters test and reports group by.

use ringtail_proto::Text;

use crate::{Dimension, rows::event_columns::EventColumn};

/// A field of an event or of its visit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Field {
    /// A dimension that cells also have. Goals and properties have their own variants.
    Dimension(Dimension),
    /// Host of the visit's first page view.
    EntryHostname,
    /// Host of the visit's last page view.
    ExitHostname,
    /// The property with this key.
    Property(Text),
    /// The names of the event's properties, of which there can be any number. Filters cannot test this field.
    PropertyName,
    /// The event's revenue amount, as the shortest decimal string.
    Revenue,
    /// The currency of that amount.
    Currency,
    /// The goals that the event meets, of which there can be any number. The value is the goal's id in decimal.
    Goal,
}

/// An attribute group that a visit takes from its first event. Each is one dictionary entry with several fields.
#[derive(Clone, Copy, Debug)]
pub(super) enum Attribute {
    Client,
    Geo,
    Acquisition,
}

impl Field {
    /// Returns the visit attribute group that contains this field.
    pub(super) const fn attribute(&self) -> Option<Attribute> {
        let Self::Dimension(dimension) = self else {
            return None;
        };
        match dimension {
            Dimension::Country | Dimension::Region | Dimension::City => Some(Attribute::Geo),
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

    /// Returns whether each event has its own value.
    #[must_use]
    pub const fn is_event_field(&self) -> bool {
        match self {
            Self::Dimension(dimension) => dimension.is_event_dimension(),
            Self::EntryHostname | Self::ExitHostname => false,
            Self::Property(_)
            | Self::PropertyName
            | Self::Revenue
            | Self::Currency
            | Self::Goal => true,
        }
    }

    /// Returns whether an event can lack a value for this field.
    #[must_use]
    pub const fn is_optional(&self) -> bool {
        matches!(self, Self::Property(_) | Self::Revenue | Self::Currency)
    }

    /// Returns whether the field describes the visit's entry or exit page.
    pub(super) const fn is_entry_or_exit_field(&self) -> bool {
        matches!(
            self,
            Self::EntryHostname
                | Self::ExitHostname
                | Self::Dimension(Dimension::EntryPage | Dimension::ExitPage)
        )
    }

    /// Returns whether the field describes the visit's exit page.
    pub(super) const fn is_exit_field(&self) -> bool {
        matches!(
            self,
            Self::ExitHostname | Self::Dimension(Dimension::ExitPage)
        )
    }

    /// Returns the column that determines an event's value. Visit fields and goals have none.
    pub(super) const fn column(&self) -> Option<EventColumn> {
        match self {
            Self::Property(_) | Self::Revenue | Self::Currency => Some(EventColumn::Details),
            Self::Dimension(Dimension::Page) => Some(EventColumn::Page),
            Self::Dimension(Dimension::Hostname) => Some(EventColumn::Hostname),
            Self::Dimension(Dimension::EventName) => Some(EventColumn::Name),
            _ => None,
        }
    }

    /// Returns whether the field comes from the event's page. Visit metrics use the entry page for such fields.
    #[must_use]
    pub const fn is_page_field(&self) -> bool {
        matches!(self, Self::Dimension(Dimension::Page | Dimension::Hostname))
    }
}

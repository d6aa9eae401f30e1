//! The fields that filters test and reports group by.

use ringtail_analytics::{
    Dimension, ItemField,
    block::{Attribute, Description, EventColumn},
};
use ringtail_proto::Text;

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
    /// The title of the page.
    Title,
    /// The text that the visitor searched the site for.
    SearchTerm,
    /// A field of the event's items, of which there can be any number.
    Item(ItemField),
    /// All fields of an item in their stored form. Scans use it to apply several conditions to the same item.
    WholeItem,
    /// The [mark](ringtail_analytics::SaleOrigin::mark) of the event that represents an order.
    OrderMark,
    /// A field that depends on the person's earlier visits. The scan needs [`People`](super::People) with their history.
    History(HistoryField),
}

/// A field of a visit within its person's history. It is empty if the visitor has neither a lasting id nor a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HistoryField {
    /// `new` for the first visit, and `returning` for all others.
    VisitorType,
    /// The number of the visit, counted from 1.
    VisitNumber,
    /// The source of the first visit.
    FirstSource,
}

impl Field {
    /// Returns the visit attribute group that contains this field.
    pub(crate) const fn attribute(&self) -> Option<Attribute> {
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

    /// Returns whether the field describes the client, the location or the acquisition of a visit.
    #[must_use]
    pub const fn is_attribute(&self) -> bool {
        self.attribute().is_some()
    }

    /// Returns whether each segment has a value that does not depend on its events.
    pub(crate) const fn is_segment_field(&self) -> bool {
        self.is_attribute() || self.is_history_field()
    }

    /// Returns whether each event has its own value.
    #[must_use]
    pub const fn is_event_field(&self) -> bool {
        match self {
            Self::Dimension(dimension) => dimension.is_event_dimension(),
            Self::EntryHostname | Self::ExitHostname | Self::History(_) => false,
            Self::Property(_)
            | Self::PropertyName
            | Self::Revenue
            | Self::Currency
            | Self::Goal
            | Self::Title
            | Self::SearchTerm
            | Self::Item(_)
            | Self::WholeItem
            | Self::OrderMark => true,
        }
    }

    /// Returns whether an event can lack a value for this field.
    #[must_use]
    pub const fn is_optional(&self) -> bool {
        matches!(
            self,
            Self::Property(_) | Self::Revenue | Self::Currency | Self::Title | Self::SearchTerm
        )
    }

    /// Returns whether the field belongs to an item.
    #[must_use]
    pub const fn is_item_field(&self) -> bool {
        matches!(self, Self::Item(_))
    }

    /// Returns the description that has the field's values.
    pub(crate) const fn description(&self) -> Option<Description> {
        match self {
            Self::Title => Some(Description::Title),
            Self::SearchTerm => Some(Description::SearchTerm),
            Self::Item(_) | Self::WholeItem => Some(Description::Items),
            _ => None,
        }
    }

    /// Returns whether the field depends on earlier visits.
    #[must_use]
    pub const fn is_history_field(&self) -> bool {
        matches!(self, Self::History(_))
    }

    /// Returns whether the field describes the visit's entry or exit page.
    pub(crate) const fn is_entry_or_exit_field(&self) -> bool {
        matches!(
            self,
            Self::EntryHostname
                | Self::ExitHostname
                | Self::Dimension(Dimension::EntryPage | Dimension::ExitPage)
        )
    }

    /// Returns whether the field describes the visit's exit page.
    pub(crate) const fn is_exit_field(&self) -> bool {
        matches!(
            self,
            Self::ExitHostname | Self::Dimension(Dimension::ExitPage)
        )
    }

    /// Returns the column that determines an event's value. Visit fields and goals have none.
    pub(crate) const fn column(&self) -> Option<EventColumn> {
        match self {
            Self::Property(_)
            | Self::Revenue
            | Self::Currency
            | Self::Title
            | Self::SearchTerm
            | Self::Item(_)
            | Self::WholeItem
            | Self::OrderMark => Some(EventColumn::Details),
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

//! Query dimensions and their names in the API.

use ringtail_analytics::{Dimension, ItemField};
use ringtail_proto::Text;
use ringtail_scan::{Field, HistoryField};

use crate::{
    countries::country_name,
    error::{QueryError, invalid},
};

/// A time dimension, or a dimension of visits or events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum QueryDimension {
    /// `None` selects the default interval for the range.
    Time(Option<Interval>),
    Value(ValueDimension),
}

/// The width of a time bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Interval {
    Minute,
    Hour,
    Day,
    Week,
    Month,
}

/// A dimension of visits or events, and the way its values are displayed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ValueDimension {
    pub(crate) field: Field,
    /// The corresponding cell dimension, if cells are stored for this field.
    pub(crate) dimension: Option<Dimension>,
    /// The name in the query.
    pub(crate) name: String,
    /// True if country codes are displayed as names.
    is_country_name: bool,
}

impl Interval {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Minute => "time:minute",
            Self::Hour => "time:hour",
            Self::Day => "time:day",
            Self::Week => "time:week",
            Self::Month => "time:month",
        }
    }
}

impl QueryDimension {
    /// Parses a dimension name. `property_slot` returns the slot of a property that has cells.
    pub(crate) fn parse(
        name: &str,
        property_slot: &dyn Fn(&str) -> Option<u8>,
    ) -> Result<Self, QueryError> {
        let interval = match name {
            "time" => return Ok(Self::Time(None)),
            "time:minute" => Some(Interval::Minute),
            "time:hour" => Some(Interval::Hour),
            "time:day" => Some(Interval::Day),
            "time:week" => Some(Interval::Week),
            "time:month" => Some(Interval::Month),
            _ => None,
        };
        if let Some(interval) = interval {
            return Ok(Self::Time(Some(interval)));
        }
        if let Some(key) = name.strip_prefix("event:props:") {
            if key.is_empty() {
                return invalid("a property dimension requires a name, such as event:props:plan");
            }
            return Ok(Self::Value(ValueDimension {
                field: Field::Property(Text::from(key)),
                dimension: property_slot(key).map(Dimension::Property),
                name: name.to_owned(),
                is_country_name: false,
            }));
        }
        let without_cells = match name {
            "visit:entry_page_hostname" => Some(Field::EntryHostname),
            "visit:exit_page_hostname" => Some(Field::ExitHostname),
            "event:props" => Some(Field::PropertyName),
            "event:revenue" => Some(Field::Revenue),
            "event:currency" => Some(Field::Currency),
            "event:title" => Some(Field::Title),
            "event:search_term" => Some(Field::SearchTerm),
            "item:id" => Some(Field::Item(ItemField::Id)),
            "item:name" => Some(Field::Item(ItemField::Name)),
            "item:category" => Some(Field::Item(ItemField::Category)),
            "item:variant" => Some(Field::Item(ItemField::Variant)),
            "visit:visitor_type" => Some(Field::History(HistoryField::VisitorType)),
            "visit:number" => Some(Field::History(HistoryField::VisitNumber)),
            "visit:first_source" => Some(Field::History(HistoryField::FirstSource)),
            _ => None,
        };
        if let Some(field) = without_cells {
            return Ok(Self::Value(ValueDimension {
                field,
                dimension: None,
                name: name.to_owned(),
                is_country_name: false,
            }));
        }
        let Some(dimension) = value_dimension(name) else {
            return invalid(format!("dimension {name:?} is unknown"));
        };
        Ok(Self::Value(ValueDimension {
            field: match dimension {
                Dimension::Goal => Field::Goal,
                dimension => Field::Dimension(dimension),
            },
            dimension: Some(dimension),
            name: name.to_owned(),
            is_country_name: name == "visit:country_name",
        }))
    }

    /// Returns the name used in the query.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Time(None) => "time",
            Self::Time(Some(interval)) => interval.name(),
            Self::Value(value) => &value.name,
        }
    }
}

impl ValueDimension {
    /// Returns the display label of a value. The empty value gets the same label as in Plausible.
    pub(crate) fn label(&self, value: &str) -> String {
        if value.is_empty() {
            return self.empty_label().to_owned();
        }
        if self.is_country_name {
            return country_name(value).unwrap_or(value).to_owned();
        }
        value.to_owned()
    }

    /// Returns the names that match a value in a filter: the value itself, the country name for a code, and Plausible's
    /// name for it.
    pub(crate) fn aliases<'a>(&self, value: &'a str) -> impl Iterator<Item = &'a str> {
        let (name, plausible_name) = match &self.field {
            Field::Dimension(Dimension::Country) => (
                country_name(value),
                (value == "US").then_some("United States of America"),
            ),
            Field::Dimension(Dimension::Os) => match value {
                "Linux" => (None, Some("GNU/Linux")),
                "macOS" => (None, Some("Mac")),
                _ => (None, None),
            },
            _ if self.is_version() => (None, split_version(value).map(|(_, version)| version)),
            _ => (None, None),
        };
        [Some(value), name, plausible_name].into_iter().flatten()
    }

    /// Returns true if the values are a browser or operating system with its version.
    pub(crate) const fn is_version(&self) -> bool {
        matches!(
            self.field,
            Field::Dimension(Dimension::BrowserVersion | Dimension::OsVersion)
        )
    }

    /// Returns true if the label of the empty value is a placeholder. The channel `Direct` is a channel like any other.
    pub(crate) const fn is_empty_value_missing(&self) -> bool {
        !matches!(self.field, Field::Dimension(Dimension::Channel))
    }

    fn empty_label(&self) -> &'static str {
        match &self.field {
            Field::Dimension(Dimension::Source | Dimension::Referrer) => "Direct / None",
            Field::Dimension(Dimension::Channel) => "Direct",
            Field::History(_) => "(unknown)",
            field if field.is_optional() => "(none)",
            _ => "(not set)",
        }
    }
}

/// Splits a value such as `Firefox 130.0` into the product and its version number.
pub(crate) fn split_version(value: &str) -> Option<(&str, &str)> {
    let parts = value.rsplit_once(' ');
    parts.filter(|(_, version)| version.starts_with(|first: char| first.is_ascii_digit()))
}

const NAMES: &[(&str, Dimension)] = &[
    ("event:page", Dimension::Page),
    ("event:hostname", Dimension::Hostname),
    ("event:name", Dimension::EventName),
    ("event:goal", Dimension::Goal),
    ("visit:entry_page", Dimension::EntryPage),
    ("visit:exit_page", Dimension::ExitPage),
    ("visit:referrer", Dimension::Referrer),
    ("visit:source", Dimension::Source),
    ("visit:channel", Dimension::Channel),
    ("visit:utm_source", Dimension::UtmSource),
    ("visit:utm_medium", Dimension::UtmMedium),
    ("visit:utm_campaign", Dimension::UtmCampaign),
    ("visit:utm_content", Dimension::UtmContent),
    ("visit:utm_term", Dimension::UtmTerm),
    ("visit:country", Dimension::Country),
    ("visit:country_name", Dimension::Country),
    // Regions are stored by ISO 3166-2 code and cities by name, because the supported databases provide nothing
    // else.
    ("visit:region", Dimension::Region),
    ("visit:region_name", Dimension::Region),
    ("visit:city", Dimension::City),
    ("visit:city_name", Dimension::City),
    ("visit:browser", Dimension::Browser),
    ("visit:browser_version", Dimension::BrowserVersion),
    ("visit:os", Dimension::Os),
    ("visit:os_version", Dimension::OsVersion),
    ("visit:device", Dimension::Device),
    ("visit:screen", Dimension::Screen),
    ("visit:language", Dimension::Language),
];

fn value_dimension(name: &str) -> Option<Dimension> {
    NAMES
        .iter()
        .find_map(|&(known, dimension)| (known == name).then_some(dimension))
}

/// Returns the name of a dimension in queries. The site total and the properties have none.
#[must_use]
pub fn dimension_name(dimension: Dimension) -> Option<&'static str> {
    NAMES
        .iter()
        .find_map(|&(name, known)| (known == dimension).then_some(name))
}

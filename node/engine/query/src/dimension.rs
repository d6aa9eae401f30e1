//! The stored data behind each dimension of the catalogue, and the labels of its values.

use ringtail_analytics::{DAY_MS, Dimension, HOUR_MS, ItemField, Zone};
use ringtail_api_model::{DimensionScope, DimensionValues, StatsDimension};
use ringtail_proto::{Text, UnixMillis};
use ringtail_scan::{Field, HistoryField};

use crate::{
    countries::country_name,
    error::{QueryError, invalid},
};

/// A dimension of consecutive time buckets, or any other dimension.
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

/// A part of the local time that repeats. It is constant within each local hour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cycle {
    Weekday,
    HourOfDay,
}

impl Cycle {
    /// Returns the value at an instant.
    pub(crate) fn position(self, zone: &Zone, at: UnixMillis) -> i64 {
        let local_ms = at.0 + zone.offset_ms(at);
        match self {
            // 1 January 1970 was a Thursday.
            Self::Weekday => (local_ms.div_euclid(DAY_MS) + 3).rem_euclid(7) + 1,
            Self::HourOfDay => local_ms.rem_euclid(DAY_MS) / HOUR_MS,
        }
    }

    /// Returns the value at an instant, as rows hold it.
    pub(crate) fn value(self, zone: &Zone, at: UnixMillis) -> Text {
        Text::from(self.position(zone, at).to_string().as_str())
    }
}

/// A dimension whose values label the rows within a time bucket, and the way they are displayed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ValueDimension {
    /// The field that holds the values. A cycle has the site total here, which has a single value.
    pub(crate) field: Field,
    /// Set if the values come from the time instead of a field.
    pub(crate) cycle: Option<Cycle>,
    /// The corresponding cell dimension, if cells are stored for this field.
    pub(crate) dimension: Option<Dimension>,
    /// The name in the query.
    pub(crate) name: String,
    /// The dimension's entry in the catalogue.
    entry: StatsDimension,
}

/// The origin of a dimension's values.
enum Origin {
    /// Consecutive time buckets.
    Interval(Option<Interval>),
    /// Times that recur.
    Cycle(Cycle),
    /// A dimension that has cells.
    Cells(Dimension),
    /// A field that only a scan can read.
    Scan(Field),
    /// The custom property that the dimension's name selects. It has cells if the site declares it.
    Property,
}

const fn origin(entry: StatsDimension) -> Origin {
    match entry {
        StatsDimension::Time => Origin::Interval(None),
        StatsDimension::Minute => Origin::Interval(Some(Interval::Minute)),
        StatsDimension::Hour => Origin::Interval(Some(Interval::Hour)),
        StatsDimension::Day => Origin::Interval(Some(Interval::Day)),
        StatsDimension::Week => Origin::Interval(Some(Interval::Week)),
        StatsDimension::Month => Origin::Interval(Some(Interval::Month)),
        StatsDimension::Weekday => Origin::Cycle(Cycle::Weekday),
        StatsDimension::HourOfDay => Origin::Cycle(Cycle::HourOfDay),
        StatsDimension::Page => Origin::Cells(Dimension::Page),
        StatsDimension::Hostname => Origin::Cells(Dimension::Hostname),
        StatsDimension::EventName => Origin::Cells(Dimension::EventName),
        StatsDimension::EntryPage => Origin::Cells(Dimension::EntryPage),
        StatsDimension::ExitPage => Origin::Cells(Dimension::ExitPage),
        StatsDimension::Referrer => Origin::Cells(Dimension::Referrer),
        StatsDimension::Source => Origin::Cells(Dimension::Source),
        StatsDimension::Channel => Origin::Cells(Dimension::Channel),
        StatsDimension::UtmSource => Origin::Cells(Dimension::UtmSource),
        StatsDimension::UtmMedium => Origin::Cells(Dimension::UtmMedium),
        StatsDimension::UtmCampaign => Origin::Cells(Dimension::UtmCampaign),
        StatsDimension::UtmContent => Origin::Cells(Dimension::UtmContent),
        StatsDimension::UtmTerm => Origin::Cells(Dimension::UtmTerm),
        StatsDimension::Browser => Origin::Cells(Dimension::Browser),
        StatsDimension::BrowserVersion => Origin::Cells(Dimension::BrowserVersion),
        StatsDimension::Os => Origin::Cells(Dimension::Os),
        StatsDimension::OsVersion => Origin::Cells(Dimension::OsVersion),
        StatsDimension::Device => Origin::Cells(Dimension::Device),
        StatsDimension::Screen => Origin::Cells(Dimension::Screen),
        StatsDimension::Language => Origin::Cells(Dimension::Language),
        StatsDimension::Goal => Origin::Cells(Dimension::Goal),
        StatsDimension::Country | StatsDimension::CountryName => Origin::Cells(Dimension::Country),
        // Regions are stored by ISO 3166-2 code and cities by name, because the supported databases provide nothing
        // else.
        StatsDimension::Region | StatsDimension::RegionName => Origin::Cells(Dimension::Region),
        StatsDimension::City | StatsDimension::CityName => Origin::Cells(Dimension::City),
        StatsDimension::Property => Origin::Property,
        StatsDimension::PropertyName => Origin::Scan(Field::PropertyName),
        StatsDimension::EntryHostname => Origin::Scan(Field::EntryHostname),
        StatsDimension::ExitHostname => Origin::Scan(Field::ExitHostname),
        StatsDimension::Revenue => Origin::Scan(Field::Revenue),
        StatsDimension::Currency => Origin::Scan(Field::Currency),
        StatsDimension::Title => Origin::Scan(Field::Title),
        StatsDimension::SearchTerm => Origin::Scan(Field::SearchTerm),
        StatsDimension::ItemId => Origin::Scan(Field::Item(ItemField::Id)),
        StatsDimension::ItemName => Origin::Scan(Field::Item(ItemField::Name)),
        StatsDimension::ItemCategory => Origin::Scan(Field::Item(ItemField::Category)),
        StatsDimension::ItemVariant => Origin::Scan(Field::Item(ItemField::Variant)),
        StatsDimension::VisitorType => Origin::Scan(Field::History(HistoryField::VisitorType)),
        StatsDimension::VisitNumber => Origin::Scan(Field::History(HistoryField::VisitNumber)),
        StatsDimension::FirstSource => Origin::Scan(Field::History(HistoryField::FirstSource)),
    }
}

impl Interval {
    pub(crate) const fn name(self) -> &'static str {
        let entry = match self {
            Self::Minute => StatsDimension::Minute,
            Self::Hour => StatsDimension::Hour,
            Self::Day => StatsDimension::Day,
            Self::Week => StatsDimension::Week,
            Self::Month => StatsDimension::Month,
        };
        entry.name()
    }
}

impl QueryDimension {
    /// Parses a dimension name. `property_slot` returns the slot of a property that has cells.
    pub(crate) fn parse(
        name: &str,
        property_slot: &dyn Fn(&str) -> Option<u8>,
    ) -> Result<Self, QueryError> {
        let Some(entry) = StatsDimension::from_name(name) else {
            return invalid(format!("dimension {name:?} is unknown"));
        };
        let origin = origin(entry);
        let cycle = match origin {
            Origin::Cycle(cycle) => Some(cycle),
            _ => None,
        };
        let (field, dimension) = match origin {
            Origin::Interval(interval) => return Ok(Self::Time(interval)),
            Origin::Cycle(_) => (Field::Dimension(Dimension::Total), None),
            Origin::Cells(Dimension::Goal) => (Field::Goal, Some(Dimension::Goal)),
            Origin::Cells(dimension) => (Field::Dimension(dimension), Some(dimension)),
            Origin::Scan(field) => (field, None),
            Origin::Property => match StatsDimension::short_name(name) {
                "" => {
                    return invalid(
                        "a property dimension requires a name, such as event:props:plan",
                    );
                }
                key => (
                    Field::Property(Text::from(key)),
                    property_slot(key).map(Dimension::Property),
                ),
            },
        };
        Ok(Self::Value(ValueDimension {
            field,
            cycle,
            dimension,
            name: name.to_owned(),
            entry,
        }))
    }

    /// Returns the dimension if it describes visits, events or items, and `None` if it describes time.
    pub(crate) fn into_attribute(self) -> Option<ValueDimension> {
        match self {
            Self::Value(value) => (value.entry.scope() != DimensionScope::Time).then_some(value),
            Self::Time(_) => None,
        }
    }

    /// Returns the name used in the query.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Time(None) => StatsDimension::Time.name(),
            Self::Time(Some(interval)) => interval.name(),
            Self::Value(value) => &value.name,
        }
    }
}

impl ValueDimension {
    /// Returns the display label of a value. The empty value gets the same label as in Plausible.
    pub(crate) fn label<'a>(&self, value: &'a str) -> &'a str {
        if value.is_empty() {
            return self.empty_label();
        }
        if self.entry == StatsDimension::CountryName {
            return country_name(value).unwrap_or(value);
        }
        value
    }

    /// Returns the names that match a value in a filter: the value itself, the country name for a code, and Plausible's
    /// name for it.
    pub(crate) fn aliases<'a>(&self, value: &'a str) -> impl Iterator<Item = &'a str> {
        let (name, plausible_name) = match &self.field {
            Field::Dimension(Dimension::Country) => (
                country_name(value),
                (value == "US").then_some("United States of America"),
            ),
            // A place whose name is not unique is stored with its region or country.
            Field::Dimension(Dimension::City | Dimension::Region) => {
                (None, value.rsplit_once(", ").map(|(name, _)| name))
            }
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

    /// Returns true if the values are sorted as numbers.
    pub(crate) const fn is_numeric(&self) -> bool {
        matches!(
            self.entry.values(),
            DimensionValues::Integer | DimensionValues::OptionalInteger
        )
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

/// Returns the name of a dimension in queries. The site total and the properties have none.
#[must_use]
pub fn dimension_name(dimension: Dimension) -> Option<&'static str> {
    let has_cells = |entry: &&StatsDimension| matches!(origin(**entry), Origin::Cells(cells) if cells == dimension);
    StatsDimension::ALL
        .iter()
        .find(has_cells)
        .map(|entry| entry.name())
}

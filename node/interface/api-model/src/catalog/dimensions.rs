//! The dimensions of reports.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Declares [`StatsDimension`]. The doc comment of a row is the dimension's public description.
macro_rules! dimensions {
    ($(
        $(#[doc = $doc:literal])+
        $variant:ident = $name:literal, $label:literal, scope: $scope:ident, values: $values:ident;
    )+) => {
        /// A dimension of reports.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum StatsDimension {
            $($(#[doc = $doc])+ $variant,)+
        }

        impl StatsDimension {
            /// All dimensions.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the name in queries, such as `visit:entry_page`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }

            /// Returns the name for people, such as `Entry page`.
            #[must_use]
            pub const fn label(self) -> &'static str {
                match self { $(Self::$variant => $label,)+ }
            }

            /// Returns the definition, in full sentences.
            #[must_use]
            pub const fn description(self) -> &'static str {
                match self { $(Self::$variant => concat!($($doc),+).trim_ascii_start(),)+ }
            }

            /// Returns the thing that has a value of the dimension.
            #[must_use]
            pub const fn scope(self) -> DimensionScope {
                match self { $(Self::$variant => DimensionScope::$scope,)+ }
            }

            /// Returns the form of the values.
            #[must_use]
            pub const fn values(self) -> DimensionValues {
                match self { $(Self::$variant => DimensionValues::$values,)+ }
            }
        }
    };
}

dimensions! {
    /// The time, in an interval that suits the length of the period.
    Time = "time", "Time", scope: Time, values: Text;
    /// The minute.
    Minute = "time:minute", "Minute", scope: Time, values: DateTime;
    /// The hour. An hour that repeats when clocks go back has two rows.
    Hour = "time:hour", "Hour", scope: Time, values: DateTime;
    /// The day.
    Day = "time:day", "Day", scope: Time, values: Date;
    /// The week, as its Monday or the first day of the period.
    Week = "time:week", "Week", scope: Time, values: Date;
    /// The month, as its first day.
    Month = "time:month", "Month", scope: Time, values: Date;
    /// The day of the week, from 1 for Monday to 7 for Sunday. It can be combined with other time dimensions.
    Weekday = "time:weekday", "Weekday", scope: Time, values: Integer;
    /// The hour on the local clock, from 0 to 23. It can be combined with other time dimensions. Like the weekday, it cannot be
    /// filtered on, and needs days that have not expired.
    HourOfDay = "time:hour_of_day", "Hour of day", scope: Time, values: Integer;
    /// The path of the page.
    Page = "event:page", "Page", scope: Event, values: Text;
    /// The host name of the page.
    Hostname = "event:hostname", "Host", scope: Event, values: Text;
    /// The name of the event, which is `pageview` for a page view.
    EventName = "event:name", "Event", scope: Event, values: Text;
    /// The goals that the event reaches.
    Goal = "event:goal", "Goal", scope: Event, values: Text;
    /// The names of the event's custom properties. It cannot be filtered.
    PropertyName = "event:props", "Property name", scope: Event, values: Text;
    /// The value of one custom property. Replace `NAME` with the name of the property.
    Property = "event:props:NAME", "Property", scope: Event, values: Text;
    /// The amount of the event as its shortest decimal text, such as `19.9`.
    Revenue = "event:revenue", "Amount", scope: Event, values: Text;
    /// The ISO 4217 code of the event's amount.
    Currency = "event:currency", "Currency", scope: Event, values: Text;
    /// The title of the page.
    Title = "event:title", "Page title", scope: Event, values: Text;
    /// The text that the visitor searched the site for.
    SearchTerm = "event:search_term", "Search term", scope: Event, values: Text;
    /// The shop's id of the product.
    ItemId = "item:id", "Product ID", scope: Item, values: Text;
    /// The name of the product.
    ItemName = "item:name", "Product", scope: Item, values: Text;
    /// The category of the product.
    ItemCategory = "item:category", "Category", scope: Item, values: Text;
    /// The variant of the product, such as a size.
    ItemVariant = "item:variant", "Variant", scope: Item, values: Text;
    /// The path of the first page viewed.
    EntryPage = "visit:entry_page", "Entry page", scope: Visit, values: Text;
    /// The path of the last page viewed.
    ExitPage = "visit:exit_page", "Exit page", scope: Visit, values: Text;
    /// The host name of the first page viewed.
    EntryHostname = "visit:entry_page_hostname", "Entry host", scope: Visit, values: Text;
    /// The host name of the last page viewed.
    ExitHostname = "visit:exit_page_hostname", "Exit host", scope: Visit, values: Text;
    /// The referring page.
    Referrer = "visit:referrer", "Referrer", scope: Visit, values: Text;
    /// The name of the traffic source.
    Source = "visit:source", "Source", scope: Visit, values: Text;
    /// The kind of traffic source, such as Organic Search.
    Channel = "visit:channel", "Channel", scope: Visit, values: Text;
    /// The parameter `utm_source` of the entry page.
    UtmSource = "visit:utm_source", "UTM source", scope: Visit, values: Text;
    /// The parameter `utm_medium` of the entry page.
    UtmMedium = "visit:utm_medium", "Medium", scope: Visit, values: Text;
    /// The parameter `utm_campaign` of the entry page.
    UtmCampaign = "visit:utm_campaign", "Campaign", scope: Visit, values: Text;
    /// The parameter `utm_content` of the entry page.
    UtmContent = "visit:utm_content", "Content", scope: Visit, values: Text;
    /// The parameter `utm_term` of the entry page.
    UtmTerm = "visit:utm_term", "Term", scope: Visit, values: Text;
    /// The ISO 3166-1 code of the visitor's country.
    Country = "visit:country", "Country", scope: Visit, values: Text;
    /// The English name of the visitor's country.
    CountryName = "visit:country_name", "Country name", scope: Visit, values: Text;
    /// The ISO 3166-2 code of the visitor's region.
    Region = "visit:region", "Region", scope: Visit, values: Text;
    /// The same as `visit:region`, for clients of Plausible.
    RegionName = "visit:region_name", "Region name", scope: Visit, values: Text;
    /// The name of the visitor's city.
    City = "visit:city", "City", scope: Visit, values: Text;
    /// The same as `visit:city`, for clients of Plausible.
    CityName = "visit:city_name", "City name", scope: Visit, values: Text;
    /// The name of the browser.
    Browser = "visit:browser", "Browser", scope: Visit, values: Text;
    /// The browser with its version, such as `Firefox 130.0`.
    BrowserVersion = "visit:browser_version", "Browser version", scope: Visit, values: Text;
    /// The name of the operating system.
    Os = "visit:os", "Operating system", scope: Visit, values: Text;
    /// The operating system with its version.
    OsVersion = "visit:os_version", "Operating system version", scope: Visit, values: Text;
    /// The class of the device, such as Mobile.
    Device = "visit:device", "Device", scope: Visit, values: Text;
    /// The class of the screen's width.
    Screen = "visit:screen", "Screen", scope: Visit, values: Text;
    /// The language of the visitor's browser.
    Language = "visit:language", "Language", scope: Visit, values: Text;
    /// `new` for a person's first visit, and `returning` for all others.
    VisitorType = "visit:visitor_type", "Visitor type", scope: Visit, values: Text;
    /// The number of the visit among those of its person, counted from 1.
    VisitNumber = "visit:number", "Visit number", scope: Visit, values: OptionalInteger;
    /// The source of the person's first visit.
    FirstSource = "visit:first_source", "First source", scope: Visit, values: Text;
}

/// The thing that has a value of a dimension. Times are in the site's time zone and cannot be filtered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DimensionScope {
    /// An instant.
    Time,
    /// An event.
    Event,
    /// An item of an event or order.
    Item,
    /// A visit, whose events all share the value.
    Visit,
}

/// The form of a dimension's values, which are always sent as strings. Integers are sorted as numbers, and an
/// `optional_integer` can also be a placeholder such as `(unknown)`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum DimensionValues {
    /// Any text.
    Text,
    /// A whole number.
    Integer,
    /// A whole number or a placeholder.
    OptionalInteger,
    /// A date, such as `2026-01-31`.
    Date,
    /// A local time, such as `2026-01-31 14:00:00`.
    DateTime,
}

impl StatsDimension {
    /// The start of the name of each [`Self::Property`].
    pub const PROPERTY_PREFIX: &str = "event:props:";

    /// Returns the dimension with this name in queries.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        if name.starts_with(Self::PROPERTY_PREFIX) {
            return Some(Self::Property);
        }
        Self::ALL
            .iter()
            .copied()
            .find(|dimension| dimension.name() == name)
    }

    /// Returns a name without its prefix, such as `source` for `visit:source` and `plan` for `event:props:plan`. The
    /// name of an item dimension keeps its prefix, because `item:name` would be taken for `event:name`.
    #[must_use]
    pub fn short_name(name: &str) -> &str {
        let prefixes = [Self::PROPERTY_PREFIX, "event:", "visit:", "time:"];
        let short = prefixes.iter().find_map(|prefix| name.strip_prefix(prefix));
        short.unwrap_or(name)
    }
}

impl fmt::Display for StatsDimension {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

impl From<StatsDimension> for String {
    fn from(dimension: StatsDimension) -> Self {
        dimension.name().to_owned()
    }
}

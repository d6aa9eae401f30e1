//! Google's dimensions, and the dimensions of the report engine that they are read from.

use jiff::civil::DateTime;
use ringtail_api_model::{DimensionScope, StatsDimension};

use self::DimensionSource::{Campaign, Joined, Property, Stored, Time, Version};
use crate::{
    calendar::{
        TimeGrain::{Day, Hour, IsoWeek, Minute, Month, Year},
        TimePart::{self, Formatted},
    },
    error::{DataApiError, invalid},
};

pub(crate) const NOT_SET: &str = "(not set)";
pub(crate) const CUSTOM_PREFIX: &str = "customEvent:";
pub(crate) const DATE_RANGE: &str = "dateRange";

/// Pairs of a label of the report engine and Google's spelling.
pub(crate) type Spellings = &'static [(&'static str, &'static str)];

/// The origin of a dimension's values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DimensionSource {
    /// A dimension of the engine. The spellings include the label of its missing value.
    Stored(StatsDimension, Spellings),
    /// A custom property, by the name of its dimension.
    Property(String),
    /// A campaign parameter. If it is missing, the visit's channel selects the value.
    Campaign(StatsDimension, Spellings),
    /// The number in a value such as `Firefox 130.0`.
    Version(StatsDimension),
    /// Two dimensions with a separator between them.
    Joined(&'static Self, &'static str, &'static Self),
    Time(TimePart),
    /// The name of the date range.
    RangeName,
}

/// A dimension that a request names.
#[derive(Clone, Debug)]
pub(crate) struct ReportDimension {
    pub(crate) name: String,
    pub(crate) source: DimensionSource,
}

/// The labels of one row of the report engine.
pub(crate) struct EngineLabels<'a> {
    pub(crate) names: &'a [String],
    pub(crate) labels: &'a [String],
    /// The local start of the row's time bucket.
    pub(crate) start: DateTime,
    pub(crate) origin: DateTime,
    pub(crate) range_name: &'a str,
}

const UNCHANGED: Spellings = &[(NOT_SET, NOT_SET)];
pub(crate) const OPTIONAL: Spellings = &[("(none)", NOT_SET)];
#[rustfmt::skip]
const SOURCES: Spellings = &[
    ("Direct / None", "(direct)"), ("(unknown)", NOT_SET), ("Google", "google"), ("Bing", "bing"),
    ("DuckDuckGo", "duckduckgo"), ("Yahoo!", "yahoo"), ("Baidu", "baidu"), ("Yandex", "yandex"),
];
#[rustfmt::skip]
const MEDIA_BY_CHANNEL: Spellings = &[
    ("Direct", "(none)"), ("Organic Search", "organic"), ("Paid Search", "cpc"), ("Referral", "referral"),
    ("Organic Social", "referral"), ("Organic Video", "referral"), ("Organic Shopping", "referral"),
    ("AI Assistants", "referral"),
];
#[rustfmt::skip]
const CAMPAIGNS_BY_CHANNEL: Spellings = &[
    ("Direct", "(direct)"), ("Organic Search", "(organic)"), ("Referral", "(referral)"),
    ("Organic Social", "(referral)"), ("Organic Video", "(referral)"), ("Organic Shopping", "(referral)"),
    ("AI Assistants", "(referral)"),
];
#[rustfmt::skip]
const DEVICES: Spellings = &[(NOT_SET, NOT_SET), ("Desktop", "desktop"), ("Mobile", "mobile"), ("Tablet", "tablet")];

const SOURCE: DimensionSource = Stored(StatsDimension::Source, SOURCES);
const MEDIUM: DimensionSource = Campaign(StatsDimension::UtmMedium, MEDIA_BY_CHANNEL);
const HOST: DimensionSource = Stored(StatsDimension::Hostname, UNCHANGED);
const PAGE: DimensionSource = Stored(StatsDimension::Page, UNCHANGED);

/// The API name, display name and source of each dimension of core reports.
#[rustfmt::skip]
pub(crate) const DIMENSIONS: &[(&str, &str, DimensionSource)] = &[
    ("date", "Date", Time(Formatted("%Y%m%d", Day))),
    ("dateHour", "Date + hour (YYYYMMDDHH)", Time(Formatted("%Y%m%d%H", Hour))),
    ("dateHourMinute", "Date hour and minute", Time(Formatted("%Y%m%d%H%M", Minute))),
    ("year", "Year", Time(Formatted("%Y", Year))),
    ("yearMonth", "Year month", Time(Formatted("%Y%m", Month))),
    ("month", "Month", Time(Formatted("%m", Month))),
    ("yearWeek", "Year week", Time(TimePart::YearWeek)),
    ("week", "Week", Time(TimePart::Week)),
    ("isoYearIsoWeek", "ISO week of ISO year", Time(Formatted("%G%V", IsoWeek))),
    ("isoYear", "ISO year", Time(Formatted("%G", IsoWeek))),
    ("isoWeek", "ISO week of the year", Time(Formatted("%V", IsoWeek))),
    ("day", "Day", Time(Formatted("%d", Day))),
    ("dayOfWeek", "Day of week", Time(Formatted("%w", Day))),
    ("dayOfWeekName", "Day of week name", Time(Formatted("%A", Day))),
    ("hour", "Hour", Time(Formatted("%H", Hour))),
    ("minute", "Minute", Time(Formatted("%M", Minute))),
    ("nthDay", "Nth day", Time(TimePart::NthDay)),
    ("nthMonth", "Nth month", Time(TimePart::NthMonth)),
    ("pagePath", "Page path", PAGE),
    ("pagePathPlusQueryString", "Page path + query string", PAGE),
    ("unifiedPagePathScreen", "Page path and screen class", PAGE),
    ("hostName", "Hostname", HOST),
    ("fullPageUrl", "Full page URL", Joined(&HOST, "", &PAGE)),
    ("pageTitle", "Page title", Stored(StatsDimension::Title, OPTIONAL)),
    ("unifiedScreenName", "Page title and screen name", Stored(StatsDimension::Title, OPTIONAL)),
    ("eventName", "Event name", Stored(StatsDimension::EventName, &[("pageview", "page_view")])),
    ("searchTerm", "Search term", Stored(StatsDimension::SearchTerm, OPTIONAL)),
    ("currencyCode", "Currency", Stored(StatsDimension::Currency, OPTIONAL)),
    ("landingPage", "Landing page", Stored(StatsDimension::EntryPage, UNCHANGED)),
    ("landingPagePlusQueryString", "Landing page + query string", Stored(StatsDimension::EntryPage, UNCHANGED)),
    ("sessionSource", "Session source", SOURCE),
    ("sessionMedium", "Session medium", MEDIUM),
    ("sessionSourceMedium", "Session source / medium", Joined(&SOURCE, " / ", &MEDIUM)),
    ("sessionCampaignName", "Session campaign", Campaign(StatsDimension::UtmCampaign, CAMPAIGNS_BY_CHANNEL)),
    ("sessionDefaultChannelGroup", "Session default channel group", Stored(StatsDimension::Channel, &[])),
    ("sessionDefaultChannelGrouping", "Session default channel grouping", Stored(StatsDimension::Channel, &[])),
    ("sessionPrimaryChannelGroup", "Session primary channel group", Stored(StatsDimension::Channel, &[])),
    ("sessionManualSource", "Session manual source", Stored(StatsDimension::UtmSource, UNCHANGED)),
    ("sessionManualMedium", "Session manual medium", Stored(StatsDimension::UtmMedium, UNCHANGED)),
    ("sessionManualCampaignName", "Session manual campaign name", Stored(StatsDimension::UtmCampaign, UNCHANGED)),
    ("sessionManualAdContent", "Session manual ad content", Stored(StatsDimension::UtmContent, UNCHANGED)),
    ("sessionManualTerm", "Session manual term", Stored(StatsDimension::UtmTerm, UNCHANGED)),
    ("firstUserSource", "First user source", Stored(StatsDimension::FirstSource, SOURCES)),
    ("newVsReturning", "New / returning", Stored(StatsDimension::VisitorType, &[("(unknown)", NOT_SET)])),
    ("country", "Country", Stored(StatsDimension::CountryName, UNCHANGED)),
    ("countryId", "Country ID", Stored(StatsDimension::Country, UNCHANGED)),
    ("region", "Region", Stored(StatsDimension::Region, UNCHANGED)),
    ("city", "City", Stored(StatsDimension::City, UNCHANGED)),
    ("languageCode", "Language code", Stored(StatsDimension::Language, UNCHANGED)),
    ("deviceCategory", "Device category", Stored(StatsDimension::Device, DEVICES)),
    ("browser", "Browser", Stored(StatsDimension::Browser, UNCHANGED)),
    ("browserVersion", "Browser version", Version(StatsDimension::BrowserVersion)),
    ("operatingSystem", "Operating system", Stored(StatsDimension::Os, &[(NOT_SET, NOT_SET), ("macOS", "Macintosh")])),
    ("operatingSystemVersion", "OS version", Version(StatsDimension::OsVersion)),
    ("operatingSystemWithVersion", "Operating system with version", Stored(StatsDimension::OsVersion, UNCHANGED)),
    ("itemId", "Item ID", Stored(StatsDimension::ItemId, UNCHANGED)),
    ("itemName", "Item name", Stored(StatsDimension::ItemName, UNCHANGED)),
    ("itemCategory", "Item category", Stored(StatsDimension::ItemCategory, UNCHANGED)),
    ("itemVariant", "Item variant", Stored(StatsDimension::ItemVariant, UNCHANGED)),
];

impl ReportDimension {
    pub(crate) fn parse(name: &str, is_realtime: bool) -> Result<Self, DataApiError> {
        let known = DIMENSIONS.iter().find(|(known, ..)| *known == name);
        let source = match (known, name.strip_prefix(CUSTOM_PREFIX)) {
            (Some((.., Time(_))), _) if is_realtime => {
                return invalid(format!(
                    "dimension {name:?} is not supported in realtime reports; use minutesAgo"
                ));
            }
            (Some((.., source)), _) => source.clone(),
            (_, Some(key)) if !key.is_empty() => {
                Property(format!("{}{key}", StatsDimension::PROPERTY_PREFIX))
            }
            _ if name == DATE_RANGE => DimensionSource::RangeName,
            _ if name == "minutesAgo" && is_realtime => Time(TimePart::MinutesAgo),
            _ => {
                return invalid(format!(
                    "dimension {name:?} is not supported; getMetadata lists the supported ones"
                ));
            }
        };
        let name = name.to_owned();
        Ok(Self { name, source })
    }
}

impl DimensionSource {
    /// Returns the engine's dimensions that the value depends on, apart from time.
    pub(crate) fn engine_names(&self) -> Vec<&str> {
        match self {
            Stored(dimension, _) | Version(dimension) => vec![dimension.name()],
            Property(name) => vec![name],
            Campaign(dimension, _) => vec![dimension.name(), StatsDimension::Channel.name()],
            Joined(left, _, right) => [left.engine_names(), right.engine_names()].concat(),
            Time(_) | Self::RangeName => Vec::new(),
        }
    }

    /// Returns the catalogue's entry for each of the [`Self::engine_names`].
    pub(crate) fn engine_dimensions(&self) -> impl Iterator<Item = StatsDimension> {
        self.engine_names()
            .into_iter()
            .filter_map(StatsDimension::from_name)
    }

    /// Returns true if one visit can have several values.
    pub(crate) fn is_event_scoped(&self) -> bool {
        self.engine_dimensions()
            .any(|dimension| dimension.scope() != DimensionScope::Visit)
    }

    /// Returns the value of a row, in Google's spelling.
    pub(crate) fn label(&self, row: &EngineLabels<'_>) -> String {
        let label_of = |name: &str| {
            let position = row.names.iter().position(|known| known == name);
            let label = position.and_then(|position| row.labels.get(position));
            label.map_or(NOT_SET, String::as_str)
        };
        let spell = |spellings: Spellings, label: &str| {
            let pair = spellings.iter().find(|(own, _)| *own == label);
            pair.map(|(_, google)| *google)
        };
        let label = match self {
            Stored(dimension, spellings) => {
                let label = label_of(dimension.name());
                spell(spellings, label).unwrap_or(label)
            }
            Property(name) => spell(OPTIONAL, label_of(name)).unwrap_or(label_of(name)),
            Campaign(dimension, by_channel) => match label_of(dimension.name()) {
                NOT_SET => {
                    spell(by_channel, label_of(StatsDimension::Channel.name())).unwrap_or(NOT_SET)
                }
                label => label,
            },
            Version(dimension) => match label_of(dimension.name()).rsplit(' ').next() {
                Some(last) if last.starts_with(|first: char| first.is_ascii_digit()) => last,
                Some("(other)") => "(other)",
                _ => NOT_SET,
            },
            Joined(left, separator, right) => {
                return left.label(row) + separator + &right.label(row);
            }
            Time(part) => return part.label(row.start, row.origin),
            Self::RangeName => row.range_name,
        };
        label.to_owned()
    }
}

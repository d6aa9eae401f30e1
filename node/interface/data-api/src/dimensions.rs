//! Google's dimensions, and the dimensions of the report engine that they are read from.

use std::borrow::Cow;

use jiff::civil::DateTime;

use self::DimensionSource::{Campaign, Joined, Stored, Time, Version};
use crate::{
    calendar::{
        TimeGrain::{Day, Hour, IsoWeek, Minute, Month, Year},
        TimePart::{self, Formatted},
    },
    error::{DataApiError, invalid},
};

pub(crate) const NOT_SET: &str = "(not set)";
pub(crate) const CHANNEL: &str = "visit:channel";
pub(crate) const CUSTOM_PREFIX: &str = "customEvent:";
pub(crate) const DATE_RANGE: &str = "dateRange";

/// Pairs of a label of the report engine and Google's spelling.
pub(crate) type Spellings = &'static [(&'static str, &'static str)];

/// The origin of a dimension's values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DimensionSource {
    /// A dimension of the engine. The spellings include the label of its missing value.
    Stored(Cow<'static, str>, Spellings),
    /// A campaign parameter. If it is missing, the visit's channel selects the value.
    Campaign(&'static str, Spellings),
    /// The number in a value such as `Firefox 130.0`.
    Version(&'static str),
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
const OPTIONAL: Spellings = &[("(none)", NOT_SET)];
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

const SOURCE: DimensionSource = stored("visit:source", SOURCES);
const MEDIUM: DimensionSource = Campaign("visit:utm_medium", MEDIA_BY_CHANNEL);
const HOST: DimensionSource = stored("event:hostname", UNCHANGED);
const PAGE: DimensionSource = stored("event:page", UNCHANGED);

const fn stored(name: &'static str, spellings: Spellings) -> DimensionSource {
    Stored(Cow::Borrowed(name), spellings)
}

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
    ("pageTitle", "Page title", stored("event:title", OPTIONAL)),
    ("unifiedScreenName", "Page title and screen name", stored("event:title", OPTIONAL)),
    ("eventName", "Event name", stored("event:name", &[("pageview", "page_view")])),
    ("searchTerm", "Search term", stored("event:search_term", OPTIONAL)),
    ("currencyCode", "Currency", stored("event:currency", OPTIONAL)),
    ("landingPage", "Landing page", stored("visit:entry_page", UNCHANGED)),
    ("landingPagePlusQueryString", "Landing page + query string", stored("visit:entry_page", UNCHANGED)),
    ("sessionSource", "Session source", SOURCE),
    ("sessionMedium", "Session medium", MEDIUM),
    ("sessionSourceMedium", "Session source / medium", Joined(&SOURCE, " / ", &MEDIUM)),
    ("sessionCampaignName", "Session campaign", Campaign("visit:utm_campaign", CAMPAIGNS_BY_CHANNEL)),
    ("sessionDefaultChannelGroup", "Session default channel group", stored(CHANNEL, &[])),
    ("sessionDefaultChannelGrouping", "Session default channel grouping", stored(CHANNEL, &[])),
    ("sessionPrimaryChannelGroup", "Session primary channel group", stored(CHANNEL, &[])),
    ("sessionManualSource", "Session manual source", stored("visit:utm_source", UNCHANGED)),
    ("sessionManualMedium", "Session manual medium", stored("visit:utm_medium", UNCHANGED)),
    ("sessionManualCampaignName", "Session manual campaign name", stored("visit:utm_campaign", UNCHANGED)),
    ("sessionManualAdContent", "Session manual ad content", stored("visit:utm_content", UNCHANGED)),
    ("sessionManualTerm", "Session manual term", stored("visit:utm_term", UNCHANGED)),
    ("firstUserSource", "First user source", stored("visit:first_source", SOURCES)),
    ("newVsReturning", "New / returning", stored("visit:visitor_type", &[("(unknown)", NOT_SET)])),
    ("country", "Country", stored("visit:country_name", UNCHANGED)),
    ("countryId", "Country ID", stored("visit:country", UNCHANGED)),
    ("region", "Region", stored("visit:region", UNCHANGED)),
    ("city", "City", stored("visit:city", UNCHANGED)),
    ("languageCode", "Language code", stored("visit:language", UNCHANGED)),
    ("deviceCategory", "Device category", stored("visit:device", DEVICES)),
    ("browser", "Browser", stored("visit:browser", UNCHANGED)),
    ("browserVersion", "Browser version", Version("visit:browser_version")),
    ("operatingSystem", "Operating system", stored("visit:os", &[(NOT_SET, NOT_SET), ("macOS", "Macintosh")])),
    ("operatingSystemVersion", "OS version", Version("visit:os_version")),
    ("operatingSystemWithVersion", "Operating system with version", stored("visit:os_version", UNCHANGED)),
    ("itemId", "Item ID", stored("item:id", UNCHANGED)),
    ("itemName", "Item name", stored("item:name", UNCHANGED)),
    ("itemCategory", "Item category", stored("item:category", UNCHANGED)),
    ("itemVariant", "Item variant", stored("item:variant", UNCHANGED)),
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
                Stored(format!("event:props:{key}").into(), OPTIONAL)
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
            Stored(name, _) => vec![name],
            Campaign(name, _) => vec![name, CHANNEL],
            Version(name) => vec![name],
            Joined(left, _, right) => [left.engine_names(), right.engine_names()].concat(),
            Time(_) | Self::RangeName => Vec::new(),
        }
    }

    /// Returns true if one visit can have several values.
    pub(crate) fn is_event_scoped(&self) -> bool {
        let names = self.engine_names();
        names.iter().any(|name| !name.starts_with("visit:"))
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
            Stored(name, spellings) => spell(spellings, label_of(name)).unwrap_or(label_of(name)),
            Campaign(name, by_channel) => match label_of(name) {
                NOT_SET => spell(by_channel, label_of(CHANNEL)).unwrap_or(NOT_SET),
                label => label,
            },
            Version(name) => match label_of(name).rsplit(' ').next() {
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

//! Converts dimension values to the spelling of the site's own events, so that both share a row in reports.

use std::{collections::HashMap, sync::LazyLock};

use ringtail_analytics::Dimension;
use ringtail_gateway::ImportedNames;
use ringtail_table::{Row, column_key};

use crate::{
    columns::{ColumnRole, ExportProduct},
    layout::TableLayout,
};

/// A longer value counts in the remainder.
const VALUE_BYTES_MAX: usize = 2_000;

/// The countries that GA4 names differently.
const COUNTRY_ALIASES: [(&str, &str); 14] = [
    ("CD", "Congo - Kinshasa"),
    ("CG", "Congo - Brazzaville"),
    ("CV", "Cape Verde"),
    ("CZ", "Czech Republic"),
    ("FK", "Falkland Islands (Islas Malvinas)"),
    ("GS", "South Georgia & South Sandwich Islands"),
    ("MM", "Myanmar (Burma)"),
    ("PN", "Pitcairn Islands"),
    ("SH", "St. Helena"),
    ("ST", "São Tomé & Príncipe"),
    ("TR", "Turkey"),
    ("UM", "U.S. Outlying Islands"),
    ("VA", "Vatican City"),
    ("VC", "St. Vincent & Grenadines"),
];

static COUNTRY_CODES: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
    let countries = ringtail_query::countries().chain(COUNTRY_ALIASES);
    countries
        .flat_map(|(code, name)| [code, name].map(|text| (country_key(text), code)))
        .collect()
});

/// Returns the ISO 3166-1 code of a country that is given by its code or its English name.
#[must_use]
pub fn country_code(name: &str) -> Option<&'static str> {
    COUNTRY_CODES.get(&country_key(name)).copied()
}

fn country_key(name: &str) -> String {
    column_key(&name.replace('&', "and").replace("St.", "Saint"))
}

/// The dimension values of one row.
pub(crate) struct RowValues<'a> {
    pub(crate) product: ExportProduct,
    pub(crate) names: &'a ImportedNames,
    pub(crate) layout: &'a TableLayout,
    pub(crate) row: &'a Row,
}

impl RowValues<'_> {
    /// Returns the value of a dimension, or `None` if the row belongs to the remainder.
    pub(crate) fn get(&self, dimension: Dimension) -> Option<String> {
        let cell = self.cell(dimension);
        let value = match (dimension, cell) {
            (_, "(other)") => return None,
            (Dimension::Channel, "") => self.channel()?.to_owned(),
            (Dimension::BrowserVersion, _) => self.with_version(Dimension::Browser, cell),
            (Dimension::OsVersion, _) => self.with_version(Dimension::Os, cell),
            (_, "") => String::new(),
            // GA4 infers these for visits without a `utm_medium`.
            (Dimension::UtmMedium, "organic" | "referral")
                if self.product == ExportProduct::Ga4 =>
            {
                String::new()
            }
            (Dimension::Page | Dimension::EntryPage | Dimension::ExitPage, _) => {
                self.names.page(cell)
            }
            (Dimension::Source, _) => self.names.source(cell),
            (Dimension::Referrer | Dimension::Hostname, _) => ImportedNames::address(cell),
            (Dimension::Country, _) => COUNTRY_CODES
                .get(&country_key(cell))
                .copied()
                .unwrap_or(cell)
                .to_owned(),
            _ => ImportedNames::masked(cell),
        };
        (value.len() <= VALUE_BYTES_MAX).then_some(value)
    }

    /// Returns true for Plausible's engagement events, which reports do not count as events.
    pub(crate) fn is_engagement(&self) -> bool {
        self.product == ExportProduct::Plausible && self.cell(Dimension::EventName) == "engagement"
    }

    fn cell(&self, dimension: Dimension) -> &str {
        let find = |role| {
            self.layout
                .position(role)
                .map(|column| self.row.cell(column))
        };
        let combined = || {
            let both = find(ColumnRole::SourceAndMedium)?;
            let (source, medium) = both.rsplit_once(" / ").unwrap_or((both, both));
            match dimension {
                Dimension::Source => Some(source),
                Dimension::UtmMedium => Some(medium),
                _ => None,
            }
        };
        own_name(
            dimension,
            find(ColumnRole::Value(dimension))
                .or_else(combined)
                .unwrap_or_default(),
        )
    }

    fn channel(&self) -> Option<&'static str> {
        let [source, medium, campaign] = [
            Dimension::Source,
            Dimension::UtmMedium,
            Dimension::UtmCampaign,
        ]
        .map(|dimension| self.cell(dimension));
        (source != "(other)").then(|| self.names.channel(source, medium, campaign))
    }

    fn with_version(&self, family: Dimension, version: &str) -> String {
        format!("{} {version}", self.cell(family)).trim().to_owned()
    }
}

fn own_name(dimension: Dimension, value: &str) -> &str {
    use Dimension::{Browser, Country, Device, EventName, Os, Referrer, Source, UtmCampaign};
    match (dimension, value) {
        (_, "(not set)" | "(none)" | "(direct)" | "(not provided)")
        | (Source | Referrer, "Direct / None")
        | (UtmCampaign, "(organic)" | "(referral)")
        | (Country, "ZZ" | "\0\0") => "",
        (Source, "X (Twitter)") => "Twitter",
        (EventName, "page_view") => "pageview",
        (Device, "desktop" | "Laptop") => "Desktop",
        (Device, "mobile") => "Mobile",
        (Device, "tablet") => "Tablet",
        (Os, "Mac" | "Macintosh") => "macOS",
        (Os, "GNU/Linux") => "Linux",
        (Browser, "Microsoft Edge") => "Edge",
        (Browser, "Internet Explorer") => "IE",
        (Browser, "Samsung Browser") => "Samsung Internet",
        (Browser, "Safari (in-app)") => "Safari",
        (Browser, "YaBrowser") => "Yandex Browser",
        _ => value,
    }
}

//! The site settings that are stored as one JSON record.

use std::net::IpAddr;

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{CurrencyCode, Feature, StoredGuestScope};

/// The settings of a site that need no stored command. Every new setting is a field here.
///
/// Field names are a stored format. Only the settings that were set explicitly are stored, so the default of a released
/// field must never change. Fields that this binary does not know are ignored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SiteConfig {
    /// Whether parts of a page's URL that look like secrets or email addresses are masked.
    pub mask_urls: bool,
    /// The patterns of the pages whose events are dropped, in the syntax of page goals.
    pub excluded_paths: Vec<String>,
    /// The hosts that never count as a source, in addition to the built-in list. Subdomains are included.
    pub ignored_referrers: Vec<String>,
    /// The hosts that count as a source although they are on the built-in list. Subdomains are included.
    pub counted_referrers: Vec<String>,
    /// The IP addresses and networks whose events are dropped.
    pub excluded_addresses: Vec<String>,
    /// The codes of the countries whose events are dropped.
    pub excluded_countries: Vec<String>,
    /// The hosts whose pages' events are dropped. Subdomains are included.
    pub excluded_hosts: Vec<String>,
    /// Whether anyone may view the dashboard.
    pub public: bool,
    /// The limits of the public dashboard, or `None` if it was made public before there were any.
    pub public_scope: Option<StoredGuestScope>,
    /// The origins whose pages may show the dashboard in a frame.
    pub embed_origins: Vec<String>,
    /// Whether senders without a write key may choose their visitor ids.
    pub client_ids: bool,
    /// The ISO 4217 code of the reporting currency, or an empty string.
    pub currency: String,
    /// Whether revenue, orders and refunds count only if they come with a write key.
    pub sales_need_key: bool,
}

impl SiteConfig {
    /// Returns the currency in which sales are reported, if the site has one.
    #[must_use]
    pub fn reporting_currency(&self) -> Option<CurrencyCode> {
        CurrencyCode::parse(self.currency.as_bytes())
    }
}

impl Default for SiteConfig {
    fn default() -> Self {
        Self {
            mask_urls: true,
            excluded_paths: Vec::new(),
            ignored_referrers: Vec::new(),
            counted_referrers: Vec::new(),
            excluded_addresses: Vec::new(),
            excluded_countries: Vec::new(),
            excluded_hosts: Vec::new(),
            public: false,
            public_scope: None,
            embed_origins: Vec::new(),
            client_ids: false,
            currency: String::new(),
            sales_need_key: false,
        }
    }
}

/// The maximum number of entries in a list.
const ENTRIES_MAX: usize = 50;
/// The maximum length of an entry.
const ENTRY_BYTES_MAX: usize = 200;

impl SettingsSchema for SiteConfig {
    const LEVELS: &'static [(&'static str, u32)] = &[
        ("client_ids", Feature::ClientIds.level()),
        ("currency", Feature::ExchangeRates.level()),
        ("sales_need_key", Feature::OrderRecords.level()),
        ("public_scope", Feature::GuestScopes.level()),
    ];

    fn validate(&self) -> Result<(), InvalidSetting> {
        if !self.currency.is_empty() && self.reporting_currency().is_none() {
            return Err(InvalidSetting {
                name: "currency",
                reason: "it must be empty or a code of three letters, such as EUR".to_owned(),
            });
        }
        let is_pattern = |entry: &str| entry.starts_with(['/', '*']) && !entry.contains('?');
        let pattern = "a path pattern without a query, such as /admin/**";
        check_list("excluded_paths", &self.excluded_paths, is_pattern, pattern)?;
        let is_domain = |entry: &str| entry.contains('.') && is_host(entry);
        let host = "a host name in lower case, such as pay.example.com";
        check_list(
            "ignored_referrers",
            &self.ignored_referrers,
            is_domain,
            host,
        )?;
        check_list(
            "counted_referrers",
            &self.counted_referrers,
            is_domain,
            host,
        )?;
        check_list("excluded_hosts", &self.excluded_hosts, is_host, host)?;
        let network = "an IP address or a network, such as 192.0.2.0/24";
        check_list(
            "excluded_addresses",
            &self.excluded_addresses,
            is_network,
            network,
        )?;
        let is_code = |entry: &str| matches!(entry.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z']);
        let code = "a country code, such as DE";
        check_list(
            "excluded_countries",
            &self.excluded_countries,
            is_code,
            code,
        )?;
        let origin = "an origin, such as https://example.com";
        check_list("embed_origins", &self.embed_origins, is_origin, origin)
    }
}

fn is_host(text: &str) -> bool {
    let is_letter = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(is_letter);
    text.split('.').all(is_label)
}

fn is_network(text: &str) -> bool {
    let (address, prefix) = text.split_once('/').unwrap_or((text, "0"));
    match (address.parse::<IpAddr>(), prefix.parse::<u8>()) {
        (Ok(address), Ok(prefix)) => prefix <= if address.is_ipv4() { 32 } else { 128 },
        _ => false,
    }
}

/// Origins are copied into a `Content-Security-Policy` header, so this accepts no wildcards or separators.
fn is_origin(text: &str) -> bool {
    let Some(("http" | "https", authority)) = text.split_once("://") else {
        return false;
    };
    let (host, port) = authority.split_once(':').unwrap_or((authority, "0"));
    is_host(host) && !port.starts_with('+') && port.parse::<u16>().is_ok()
}

fn check_list(
    name: &'static str,
    entries: &[String],
    is_valid: impl Fn(&str) -> bool,
    expected: &str,
) -> Result<(), InvalidSetting> {
    let reason = if entries.len() > ENTRIES_MAX {
        format!("it has more than {ENTRIES_MAX} entries")
    } else if entries.iter().any(|entry| entry.len() > ENTRY_BYTES_MAX) {
        format!("an entry is longer than {ENTRY_BYTES_MAX} bytes")
    } else if let Some(entry) = entries.iter().find(|entry| !is_valid(entry)) {
        format!("{entry:?} is not {expected}")
    } else {
        return Ok(());
    };
    Err(InvalidSetting { name, reason })
}

/// A struct of settings that all have defaults.
///
/// Every field must be serialized, even when it has its default: the serialized default lists the valid names.
pub trait SettingsSchema: Default + Serialize + DeserializeOwned {
    /// The settings that cannot be set until every node has a certain feature level, by name. An older node would ignore
    /// them.
    const LEVELS: &'static [(&'static str, u32)];

    /// Checks the limits that the types of the fields do not express.
    ///
    /// # Errors
    /// Returns the first setting that is out of bounds.
    fn validate(&self) -> Result<(), InvalidSetting>;
}

/// A setting whose value is out of bounds.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{name} is not valid: {reason}")]
pub struct InvalidSetting {
    /// The name of the setting.
    pub name: &'static str,
    /// The limit that the value breaks.
    pub reason: String,
}

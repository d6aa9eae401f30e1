//! The flags for a site's settings, and their display.

use clap::Args;
use ringtail_api_model::SitePatch;
use serde_json::Value;

use super::output::{field_rows, table};

/// Changes to a site's settings. Omitted settings are unchanged. The field names match the API.
#[derive(Args, Clone, Debug, Default, PartialEq)]
pub(super) struct SiteSettings {
    /// The other domains under which the site receives events and can be found, separated by commas. Replaces the list;
    /// "" clears it.
    #[arg(long, value_name = "DOMAINS")]
    aliases: Option<NameList>,
    /// The minutes of inactivity that end a visit, from 1 to 240.
    #[arg(long, value_name = "N")]
    visit_timeout_minutes: Option<u16>,
    /// Up to 16 properties for which totals are precomputed, separated by commas; "" clears the list. Reports can use
    /// any property.
    #[arg(long, value_name = "NAMES")]
    property_keys: Option<NameList>,
    /// The query parameters that remain part of the page, separated by commas; "" clears the list. Campaign parameters
    /// are always read.
    #[arg(long, value_name = "NAMES")]
    allowed_query_parameters: Option<NameList>,
    /// Drop events that come from pages of other hosts.
    #[arg(long, value_name = "true|false")]
    check_origin: Option<bool>,
    /// Additional hosts whose pages may send events, separated by commas; "" clears the list.
    #[arg(long, value_name = "HOSTS")]
    allowed_origins: Option<NameList>,
    /// Drop events that do not state the visitor's consent.
    #[arg(long, value_name = "true|false")]
    require_consent: Option<bool>,
    /// Drop events from browsers that send a do-not-track signal.
    #[arg(long, value_name = "true|false")]
    obey_do_not_track: Option<bool>,
    /// If a sale or goal starts a visit without a source, use the source of the visitor's previous visit within the
    /// last 7 days.
    #[arg(long, value_name = "true|false")]
    keep_source: Option<bool>,
    /// The number of days that individual events and visits are kept; 0 keeps them forever. Older days keep only their
    /// totals and accept no more events. This cannot be undone.
    #[arg(long, value_name = "N")]
    archive_days: Option<u32>,
    /// `false` lets an `--archive-days` from before feature level 7 delete old visits too. This cannot be undone.
    #[arg(long, value_name = "true|false")]
    keep_visits: Option<bool>,
    /// Mask the parts of page URLs that look like secrets or email addresses.
    #[arg(long, value_name = "true|false")]
    mask_urls: Option<bool>,
    /// Patterns of pages whose events are dropped, such as /admin/**, separated by commas; "" clears the list.
    #[arg(long, value_name = "PATTERNS")]
    excluded_paths: Option<NameList>,
    /// Hosts that never count as a source, in addition to the built-in payment and sign-in providers, separated by
    /// commas; "" clears the list.
    #[arg(long, value_name = "HOSTS")]
    ignored_referrers: Option<NameList>,
    /// Hosts that count as a source although they are ignored by default, separated by commas; "" clears the list.
    #[arg(long, value_name = "HOSTS")]
    counted_referrers: Option<NameList>,
    /// IP addresses or networks whose events are dropped, separated by commas; "" clears the list.
    #[arg(long, value_name = "NETWORKS")]
    excluded_addresses: Option<NameList>,
    /// Codes of the countries whose events are dropped, separated by commas; "" clears the list.
    #[arg(long, value_name = "CODES")]
    excluded_countries: Option<NameList>,
    /// Hosts whose pages' events are dropped, separated by commas; "" clears the list.
    #[arg(long, value_name = "HOSTS")]
    excluded_hosts: Option<NameList>,
    /// Let anyone view the dashboard, including revenue.
    #[arg(long, value_name = "true|false")]
    public: Option<bool>,
    /// Origins whose pages may embed the dashboard, separated by commas; "" clears the list.
    #[arg(long, value_name = "ORIGINS")]
    embed_origins: Option<NameList>,
    /// Accept visitor ids from senders without a write key, such as apps and the tracker's cookie mode.
    #[arg(long, value_name = "true|false")]
    client_ids: Option<bool>,
    /// Count revenue, orders and refunds only if they come with a write key.
    #[arg(long, value_name = "true|false")]
    sales_need_key: Option<bool>,
    /// The currency in which sales are reported, such as EUR; "" turns conversion off.
    #[arg(long, value_name = "CODE")]
    currency: Option<String>,
}

impl SiteSettings {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl From<SiteSettings> for SitePatch {
    /// Lists every field, so that a new setting of the API does not compile until it has a flag.
    fn from(flags: SiteSettings) -> Self {
        Self {
            domain: None,
            paused: None,
            timezone: None,
            aliases: flags.aliases.map(|names| names.0),
            visit_timeout_minutes: flags.visit_timeout_minutes,
            property_keys: flags.property_keys.map(|names| names.0),
            allowed_query_parameters: flags.allowed_query_parameters.map(|names| names.0),
            check_origin: flags.check_origin,
            allowed_origins: flags.allowed_origins.map(|names| names.0),
            require_consent: flags.require_consent,
            obey_do_not_track: flags.obey_do_not_track,
            keep_source: flags.keep_source,
            archive_days: flags.archive_days,
            keep_visits: flags.keep_visits,
            mask_urls: flags.mask_urls,
            excluded_paths: flags.excluded_paths.map(|names| names.0),
            ignored_referrers: flags.ignored_referrers.map(|names| names.0),
            counted_referrers: flags.counted_referrers.map(|names| names.0),
            excluded_addresses: flags.excluded_addresses.map(|names| names.0),
            excluded_countries: flags.excluded_countries.map(|names| names.0),
            excluded_hosts: flags.excluded_hosts.map(|names| names.0),
            embed_origins: flags.embed_origins.map(|names| names.0),
            public: flags.public,
            public_scope: None,
            client_ids: flags.client_ids,
            sales_need_key: flags.sales_need_key,
            currency: flags.currency,
        }
    }
}

/// A comma-separated list passed as one argument, so that it can be empty.
#[derive(Clone, Debug, PartialEq)]
struct NameList(Vec<String>);

impl From<&str> for NameList {
    fn from(text: &str) -> Self {
        let names = text.split(',').map(str::trim);
        let names = names.filter(|name| !name.is_empty());
        Self(names.map(str::to_owned).collect())
    }
}

/// Renders all fields of a site as a table.
pub(super) fn render_site(domain: &str, site: &Value) -> String {
    let mut rows = field_rows(site);
    rows.retain(|row| row.first().is_some_and(|name| name != "domain"));
    table(&["domain", domain], &rows)
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::json;

    use super::*;
    use crate::output::text_of;

    #[derive(Parser)]
    struct TestCommand {
        #[command(flatten)]
        settings: SiteSettings,
    }

    #[test]
    fn flags_serialize_to_the_api_fields() {
        let values = json!({
            "aliases": ["shop.example", "www.shop.example"],
            "visit_timeout_minutes": 45,
            "property_keys": ["plan", "size"],
            "allowed_query_parameters": ["q"],
            "check_origin": true,
            "allowed_origins": [],
            "require_consent": true,
            "obey_do_not_track": false,
            "keep_source": true,
            "archive_days": 400,
            "keep_visits": false,
            "mask_urls": false,
            "excluded_paths": ["/admin/**"],
            "ignored_referrers": ["bank.example"],
            "counted_referrers": ["stripe.com"],
            "excluded_addresses": ["192.0.2.0/24"],
            "excluded_countries": ["DE"],
            "excluded_hosts": ["staging.shop.example"],
            "public": true,
            "client_ids": true,
            "currency": "EUR",
            "embed_origins": ["https://shop.example"],
        });
        let values = values.as_object().unwrap();
        let mut line = vec!["set".to_owned()];
        for (name, value) in values {
            let text = match value {
                Value::Array(items) if items.is_empty() => String::new(),
                value => text_of(value),
            };
            line.extend([format!("--{}", name.replace('_', "-")), text]);
        }
        let settings = TestCommand::try_parse_from(line).unwrap().settings;
        assert_eq!(json!(SitePatch::from(settings)), json!(values));
    }
}

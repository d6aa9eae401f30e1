//! What can be set for a site, by flags and for people to read.

use clap::Args;
use ringtail_api_model::SitePatch;
use serde_json::Value;

use super::output::{field_rows, table};

/// What is not named stays. The names are those of the API.
#[derive(Args, Clone, Debug, Default, PartialEq)]
pub(super) struct SiteSettings {
    /// All other names under which its events come and it is found, with commas between; "" for none.
    #[arg(long, value_name = "DOMAINS")]
    aliases: Option<Names>,
    /// Minutes without events that end a visit, 1 to 240.
    #[arg(long, value_name = "N")]
    visit_timeout_minutes: Option<u16>,
    /// Properties of which sums are kept, up to 16, with commas between; "" for none. Reports take any property.
    #[arg(long, value_name = "NAMES")]
    property_keys: Option<Names>,
    /// Query parameters that are kept in pages beside the usual ones, with commas between; "" for none.
    #[arg(long, value_name = "NAMES")]
    allowed_query_parameters: Option<Names>,
    /// Drop events that come from pages of other hosts.
    #[arg(long, value_name = "true|false")]
    check_origin: Option<bool>,
    /// Hosts beside the site's own whose pages may send events, with commas between; "" for none.
    #[arg(long, value_name = "HOSTS")]
    allowed_origins: Option<Names>,
    /// Drop events that do not say that the visitor consents.
    #[arg(long, value_name = "true|false")]
    require_consent: Option<bool>,
    /// Drop events of browsers that ask not to be tracked.
    #[arg(long, value_name = "true|false")]
    obey_do_not_track: Option<bool>,
    /// A sale or goal that opens a visit without a source keeps that of the visitor's last visit, for up to 7 days.
    #[arg(long, value_name = "true|false")]
    keep_source: Option<bool>,
    /// Days that the archive keeps events and visits; 0 keeps them for ever. Reports stay.
    #[arg(long, value_name = "N")]
    archive_days: Option<u32>,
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
        }
    }
}

/// A list as one argument, so that it can be empty.
#[derive(Clone, Debug, PartialEq)]
struct Names(Vec<String>);

impl From<&str> for Names {
    fn from(text: &str) -> Self {
        let names = text.split(',').map(str::trim);
        let names = names.filter(|name| !name.is_empty());
        Self(names.map(str::to_owned).collect())
    }
}

/// All that there is to know of a site.
pub(super) fn described(domain: &str, site: &Value) -> String {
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
    struct Line {
        #[command(flatten)]
        settings: SiteSettings,
    }

    #[test]
    fn flags_say_what_the_api_reads() {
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
        let settings = Line::try_parse_from(line).unwrap().settings;
        assert_eq!(json!(SitePatch::from(settings)), json!(values));
    }
}

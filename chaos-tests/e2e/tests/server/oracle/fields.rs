//! The queryable dimensions of a site: their API names and their columns in `visits.sql`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::filters::{PageScope, quoted};

/// A site with its events and the dimension values that occur in them.
pub(super) struct OracleSite {
    pub(super) domain: &'static str,
    /// The UTC offset of the site's time zone, which has no daylight saving time.
    pub(super) offset_ms: i64,
    /// The last local day with events.
    pub(super) last: jiff::civil::Date,
    /// The counted events, in the format of `ringtail subscribe`.
    pub(super) events: Vec<Value>,
    pub(super) fields: Vec<Field>,
}

/// A dimension other than time.
pub(super) struct Field {
    pub(super) name: String,
    column: &'static str,
    pub(super) is_event_dimension: bool,
    /// The values that occur in events, as reports show them.
    pub(super) values: Vec<String>,
}

/// The dimensions of events, followed by those of visits: API name, SQL column and key in the event.
const EVENT_DIMENSIONS: &[(&str, &str, &str)] = &[
    ("event:page", "page", "page"),
    ("event:hostname", "hostname", "hostname"),
    ("event:name", "name", "name"),
];
const VISIT_DIMENSIONS: &[(&str, &str, &str)] = &[
    ("visit:entry_page", "entry_page", "page"),
    ("visit:exit_page", "exit_page", "page"),
    ("visit:entry_page_hostname", "entry_hostname", "hostname"),
    ("visit:exit_page_hostname", "exit_hostname", "hostname"),
    ("visit:referrer", "referrer", "referrer"),
    ("visit:source", "source", "source"),
    ("visit:channel", "channel", "channel"),
    ("visit:utm_source", "utm_source", "utm_source"),
    ("visit:utm_medium", "utm_medium", "utm_medium"),
    ("visit:utm_campaign", "utm_campaign", "utm_campaign"),
    ("visit:utm_content", "utm_content", "utm_content"),
    ("visit:utm_term", "utm_term", "utm_term"),
    ("visit:country", "country", "country"),
    ("visit:country_name", "country_name", "country_name"),
    ("visit:region", "region", "region"),
    ("visit:region_name", "region", "region"),
    ("visit:city", "city", "city"),
    ("visit:city_name", "city", "city"),
    ("visit:browser", "browser", "browser"),
    (
        "visit:browser_version",
        "browser_version",
        "browser_version",
    ),
    ("visit:os", "os", "os"),
    ("visit:os_version", "os_version", "os_version"),
    ("visit:device", "device", "device"),
    ("visit:screen", "screen", "screen"),
    ("visit:language", "language", "language"),
];

impl OracleSite {
    pub(super) fn new(
        domain: &'static str,
        offset_ms: i64,
        last: jiff::civil::Date,
        mut events: Vec<Value>,
        goals: &[&str],
    ) -> Self {
        // Reports prefix a version with the name of the browser or operating system.
        for event in &mut events {
            for (name, version) in [("browser", "browser_version"), ("os", "os_version")] {
                let parts = [name, version].map(|key| event[key].as_str().unwrap_or_default());
                let whole = parts.join(" ").trim().to_owned();
                if !whole.is_empty() {
                    event[version] = json!(whole);
                }
            }
        }
        let texts = |key: &str, missing_label: &str| {
            let texts = events
                .iter()
                .map(|event| event[key].as_str().unwrap_or(missing_label));
            let texts: BTreeSet<String> = texts.map(str::to_owned).collect();
            texts.into_iter().collect::<Vec<_>>()
        };
        let field = |(name, column, key): &(&str, &'static str, &str), is_event_dimension| Field {
            name: (*name).to_owned(),
            column,
            is_event_dimension,
            values: texts(key, missing_value_label(column)),
        };
        let event_fields = EVENT_DIMENSIONS.iter().map(|named| field(named, true));
        let visit_fields = VISIT_DIMENSIONS.iter().map(|named| field(named, false));
        // Only the product knows all country names, so skip that dimension if the events carry none.
        let visit_fields =
            visit_fields.filter(|field| field.column != "country_name" || field.values.len() > 1);
        let goals = Field {
            name: "event:goal".to_owned(),
            column: "goals",
            is_event_dimension: true,
            values: goals.iter().map(|goal| (*goal).to_owned()).collect(),
        };
        let all_props = events.iter().filter_map(|event| event["props"].as_object());
        let keys: BTreeSet<&String> = all_props.flat_map(|props| props.keys()).collect();
        let properties = keys.into_iter().map(|key| {
            let values = events.iter().map(|event| event["props"][key].as_str());
            let values: BTreeSet<&str> = values.map(|value| value.unwrap_or("(none)")).collect();
            Field {
                name: format!("event:props:{key}"),
                column: "props",
                is_event_dimension: true,
                values: values.into_iter().map(str::to_owned).collect(),
            }
        });
        let money = [("event:revenue", "amount"), ("event:currency", "currency")];
        let money = money.map(|(name, column)| {
            let values = events.iter().map(|event| event["revenue"][column].as_str());
            let values: BTreeSet<&str> = values
                .map(|value| value.map_or("(none)", trim_trailing_zeros))
                .collect();
            Field {
                name: name.to_owned(),
                column,
                is_event_dimension: true,
                values: values.into_iter().map(str::to_owned).collect(),
            }
        });
        Self {
            domain,
            offset_ms,
            last,
            fields: event_fields
                .chain(visit_fields)
                .chain([goals])
                .chain(properties)
                .chain(money)
                .collect(),
            events,
        }
    }

    pub(super) fn field(&self, name: &str) -> &Field {
        self.fields.iter().find(|field| field.name == name).unwrap()
    }
}

/// Removes trailing zeros from a decimal amount.
fn trim_trailing_zeros(text: &str) -> &str {
    if text.contains('.') {
        text.trim_end_matches('0').trim_end_matches('.')
    } else {
        text
    }
}

/// Returns the label that reports show for a missing value.
fn missing_value_label(column: &str) -> &'static str {
    match column {
        "source" | "referrer" => "Direct / None",
        "channel" => "Direct",
        _ => "(not set)",
    }
}

impl Field {
    pub(super) fn new(name: &str, column: &'static str, values: &[&str]) -> Self {
        Self {
            name: name.to_owned(),
            column,
            is_event_dimension: name.starts_with("event:"),
            values: values.iter().map(|value| (*value).to_owned()).collect(),
        }
    }

    /// Returns the SQL expression for the value as reports show it. For goals it is a list per event.
    pub(super) fn sql(&self, page: PageScope) -> String {
        match (self.column, page) {
            ("props" | "amount" | "currency", _) => {
                format!("coalesce({}, '(none)')", self.property().unwrap())
            }
            ("page", PageScope::Entry) => "entry_page".to_owned(),
            ("hostname", PageScope::Entry) => "entry_hostname".to_owned(),
            ("entry_page" | "exit_page" | "entry_hostname" | "exit_hostname", _) => {
                format!("coalesce({}, '(not set)')", self.column)
            }
            _ => self.column.to_owned(),
        }
    }

    /// Returns the SQL expression for a property or revenue field, which is null for events without it. Returns `None`
    /// for other fields.
    pub(super) fn property(&self) -> Option<String> {
        Some(match self.column {
            "amount" => "rtrim(rtrim(printf('%.6f', amount), '0'), '.')".to_owned(),
            "currency" => "currency".to_owned(),
            _ => format!(
                "(props->>{})",
                quoted(self.name.strip_prefix("event:props:")?)
            ),
        })
    }

    /// Returns the placeholder that reports show if the field has no value. Direct traffic is a real channel.
    pub(super) fn missing_label(&self) -> Option<&'static str> {
        (self.column != "channel").then(|| missing_value_label(self.column))
    }

    pub(super) fn is_custom_property(&self) -> bool {
        self.column == "props"
    }

    pub(super) fn is_goal(&self) -> bool {
        self.column == "goals"
    }

    /// Goals, properties and revenue select the visitors who converted, not those who could have converted.
    pub(super) fn is_conversion_dimension(&self) -> bool {
        matches!(self.column, "goals" | "props" | "amount" | "currency")
    }

    /// For metrics of whole visits, these dimensions refer to the entry page.
    pub(super) fn is_page_dimension(&self) -> bool {
        matches!(self.column, "page" | "hostname")
    }
}

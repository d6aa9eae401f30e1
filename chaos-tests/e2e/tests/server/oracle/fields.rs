//! What can be asked about a site: names of the API beside columns of `visits.sql`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::filters::{Page, quoted};

/// A site, and what its events say.
pub(super) struct Site {
    pub(super) domain: &'static str,
    /// Of its zone, which has no summer time.
    pub(super) offset_ms: i64,
    /// Its last local day with events.
    pub(super) last: jiff::civil::Date,
    /// As they were counted, in the shape of `ringtail subscribe`.
    pub(super) events: Vec<Value>,
    pub(super) fields: Vec<Field>,
}

/// A dimension beside time.
pub(super) struct Field {
    pub(super) name: String,
    column: &'static str,
    pub(super) is_of_events: bool,
    /// Values that some event has, as reports show them.
    pub(super) values: Vec<String>,
}

/// Dimensions of events, then those of visits: name, column, and the key that events have it under.
const OF_EVENTS: &[(&str, &str, &str)] = &[
    ("event:page", "page", "page"),
    ("event:hostname", "hostname", "hostname"),
    ("event:name", "name", "name"),
];
const OF_VISITS: &[(&str, &str, &str)] = &[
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

impl Site {
    pub(super) fn new(
        domain: &'static str,
        offset_ms: i64,
        last: jiff::civil::Date,
        mut events: Vec<Value>,
        goals: &[&str],
    ) -> Self {
        // Reports name a version with what it is one of.
        for event in &mut events {
            for (name, version) in [("browser", "browser_version"), ("os", "os_version")] {
                let parts = [name, version].map(|key| event[key].as_str().unwrap_or_default());
                let whole = parts.join(" ").trim().to_owned();
                if !whole.is_empty() {
                    event[version] = json!(whole);
                }
            }
        }
        let texts = |key: &str, nothing: &str| {
            let texts = events
                .iter()
                .map(|event| event[key].as_str().unwrap_or(nothing));
            let texts: BTreeSet<String> = texts.map(str::to_owned).collect();
            texts.into_iter().collect::<Vec<_>>()
        };
        let field = |(name, column, key): &(&str, &'static str, &str), is_of_events| Field {
            name: (*name).to_owned(),
            column,
            is_of_events,
            values: texts(key, nothing(column)),
        };
        let of_events = OF_EVENTS.iter().map(|named| field(named, true));
        let of_visits = OF_VISITS.iter().map(|named| field(named, false));
        // Of all countries nobody but the product knows the names.
        let of_visits =
            of_visits.filter(|field| field.column != "country_name" || field.values.len() > 1);
        let goals = Field {
            name: "event:goal".to_owned(),
            column: "goals",
            is_of_events: true,
            values: goals.iter().map(|goal| (*goal).to_owned()).collect(),
        };
        let said = events.iter().filter_map(|event| event["props"].as_object());
        let keys: BTreeSet<&String> = said.flat_map(|props| props.keys()).collect();
        let properties = keys.into_iter().map(|key| {
            let values = events.iter().map(|event| event["props"][key].as_str());
            let values: BTreeSet<&str> = values.map(|value| value.unwrap_or("(none)")).collect();
            Field {
                name: format!("event:props:{key}"),
                column: "props",
                is_of_events: true,
                values: values.into_iter().map(str::to_owned).collect(),
            }
        });
        let money = [("event:revenue", "amount"), ("event:currency", "currency")];
        let money = money.map(|(name, column)| {
            let values = events.iter().map(|event| event["revenue"][column].as_str());
            let values: BTreeSet<&str> = values
                .map(|value| value.map_or("(none)", shortest))
                .collect();
            Field {
                name: name.to_owned(),
                column,
                is_of_events: true,
                values: values.into_iter().map(str::to_owned).collect(),
            }
        });
        Self {
            domain,
            offset_ms,
            last,
            fields: of_events
                .chain(of_visits)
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

/// An amount without zeros at its end.
fn shortest(text: &str) -> &str {
    match text.contains('.') {
        true => text.trim_end_matches('0').trim_end_matches('.'),
        false => text,
    }
}

/// How reports show that there is no value.
fn nothing(column: &str) -> &'static str {
    match column {
        "source" | "referrer" => "Direct / None",
        "channel" => "Direct",
        _ => "(not set)",
    }
}

impl Field {
    /// The value as reports show it, in SQL. Of goals each event has a list.
    pub(super) fn sql(&self, page: Page) -> String {
        match (self.column, page) {
            ("props" | "amount" | "currency", _) => {
                format!("coalesce({}, '(none)')", self.property().unwrap())
            }
            ("page", Page::Entry) => "entry_page".to_owned(),
            ("hostname", Page::Entry) => "entry_hostname".to_owned(),
            ("entry_page" | "exit_page" | "entry_hostname" | "exit_hostname", _) => {
                format!("coalesce({}, '(not set)')", self.column)
            }
            _ => self.column.to_owned(),
        }
    }

    /// A property or money in SQL, null where the event has none; nothing for other fields.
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

    pub(super) fn is_goal(&self) -> bool {
        self.column == "goals"
    }

    /// Goals, properties and money say who converted, not who might have.
    pub(super) fn is_of_conversions(&self) -> bool {
        matches!(self.column, "goals" | "props" | "amount" | "currency")
    }

    /// Whole visits have these by the page that they enter by.
    pub(super) fn is_of_pages(&self) -> bool {
        matches!(self.column, "page" | "hostname")
    }
}

//! Settings from variables of the environment: `RINGTAIL_ZONE` for `zone`, and so for each.

use std::{ffi::OsString, fmt, path::PathBuf};

use serde_json::{Map, Value};
use strsim::jaro_winkler;

use super::{Config, layers::Origins};

const PREFIX: &str = "RINGTAIL_";
/// Variables of ours that are no settings.
const OTHERS: [&str; 3] = ["TOKEN", "JOIN_TOKEN", "PLANTED_BUG"];
/// From this likeness on a setting is taken for what was meant; 1 is the same word.
const LIKENESS_MIN: f64 = 0.85;

/// A variable that looks like a setting and is none: misspelt, or somebody else's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Stranger {
    name: String,
    value: OsString,
    /// The key of the setting that it resembles.
    meant: Option<String>,
}

impl Stranger {
    /// True for a misspelt `RINGTAIL_REQUIRES_DATA=true`.
    pub(crate) fn requires_data(&self) -> bool {
        self.meant.as_deref() == Some("requires_data") && self.value == "true"
    }
}

impl fmt::Display for Stranger {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.name)?;
        match &self.meant {
            Some(key) => write!(formatter, " (did you mean {}?)", variable_of(key)),
            None => Ok(()),
        }
    }
}

pub(super) fn variable_of(key: &str) -> String {
    format!("{PREFIX}{}", key.to_uppercase())
}

/// Those among all variables that begin as settings do and set nothing.
pub(super) fn strangers(variables: impl Iterator<Item = (OsString, OsString)>) -> Vec<Stranger> {
    let defaults = serde_json::to_value(Config::default());
    let defaults = defaults.ok().and_then(|defaults| match defaults {
        Value::Object(defaults) => Some(defaults),
        _ => None,
    });
    let keys: Vec<String> = defaults.into_iter().flatten().map(|(key, _)| key).collect();
    let mut strangers = Vec::new();
    for (name, value) in variables {
        let Some(bare) = name.to_str().and_then(|name| name.strip_prefix(PREFIX)) else {
            continue;
        };
        let key = bare.to_lowercase();
        if OTHERS.contains(&bare) || keys.iter().any(|known| name == *variable_of(known)) {
            continue;
        }
        let likeness = |known: &String| jaro_winkler(known, &key);
        let nearest = keys
            .iter()
            .max_by(|one, other| likeness(one).total_cmp(&likeness(other)));
        strangers.push(Stranger {
            name: format!("{PREFIX}{bare}"),
            value,
            meant: nearest
                .filter(|known| likeness(known) >= LIKENESS_MIN)
                .cloned(),
        });
    }
    strangers.sort_by(|one, other| one.name.cmp(&other.name));
    strangers
}

/// The configuration with what `variable` knows laid over it.
///
/// # Errors
/// When a value is not what its setting takes.
pub(super) fn over(
    mut config: Config,
    variable: impl Fn(&str) -> Option<OsString>,
    origins: &mut Origins,
) -> Result<Config, String> {
    let defaults: Map<String, Value> = serde_json::to_value(&config)
        .and_then(serde_json::from_value)
        .map_err(|error| error.to_string())?;
    let mut settings = defaults.clone();
    for (key, default) in &defaults {
        let name = variable_of(key);
        let Some(text) = variable(&name) else {
            continue;
        };
        let text = text
            .into_string()
            .map_err(|_| format!("{name} is not UTF-8"))?;
        settings.insert(key.clone(), value(&text, default));
        // At each one, so that an error names its variable.
        config = read(&settings).map_err(|error| format!("{name}: {error}"))?;
        origins.insert(key.clone(), name);
    }
    Ok(config)
}

/// The data directory that the environment names, for commands that read no other setting of the node.
///
/// # Errors
/// When the name is no text.
pub(crate) fn data_directory() -> Result<Option<PathBuf>, String> {
    let name = variable_of("data_directory");
    let variable = |asked: &str| std::env::var_os(asked).filter(|_| asked == name);
    let mut origins = Origins::new();
    let config = over(Config::default(), variable, &mut origins)?;
    Ok((!origins.is_empty()).then_some(config.data_directory))
}

fn read(settings: &Map<String, Value>) -> Result<Config, serde_json::Error> {
    serde_json::from_value(Value::Object(settings.clone()))
}

/// The text as what its setting has by default; what does not fit stays a text, and is refused as one.
fn value(text: &str, default: &Value) -> Value {
    let text = text.trim();
    let parsed = match default {
        Value::Bool(_) => text.parse().ok().map(Value::Bool),
        Value::Number(_) => text.parse::<u64>().ok().map(Value::from),
        Value::Array(_) => list(text),
        _ => None,
    };
    parsed.unwrap_or_else(|| Value::from(unquoted(text)))
}

/// `["a", "b"]`, or `[a, b]`, as a shell leaves it.
fn list(text: &str) -> Option<Value> {
    let inside = text.strip_prefix('[')?.strip_suffix(']')?;
    let parts = inside.split(',').map(str::trim);
    let parts = parts.filter(|part| !part.is_empty());
    Some(parts.map(|part| Value::from(unquoted(part))).collect())
}

fn unquoted(text: &str) -> &str {
    let inside = |quote| text.strip_prefix(quote)?.strip_suffix(quote);
    inside('"').or_else(|| inside('\'')).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn over_defaults(name: &str, text: &str) -> Result<Config, String> {
        let variable = |asked: &str| (asked == name).then(|| OsString::from(text));
        over(Config::default(), variable, &mut Origins::new())
    }

    #[test]
    fn a_variable_sets_what_its_name_says() {
        let check = |name: &str, text: &str, expect: &dyn Fn(&mut Config)| {
            let mut expected = Config::default();
            expect(&mut expected);
            assert_eq!(over_defaults(name, text), Ok(expected), "{name}={text}");
        };
        check("RINGTAIL_ZONE", "12", &|config| {
            config.zone = "12".to_owned()
        });
        check("RINGTAIL_ZONE", "\"a b\"", &|config| {
            config.zone = "a b".to_owned();
        });
        check("RINGTAIL_PARTITIONS", "4", &|config| config.partitions = 4);
        check("RINGTAIL_REQUIRES_DATA", "true", &|config| {
            config.requires_data = true;
        });
        check("RINGTAIL_GRPC_ADDRESS", "[::1]:9", &|config| {
            config.grpc_address = "[::1]:9".parse().unwrap();
        });
        for text in ["[\"a:1\", \"b:2\"]", "[a:1,b:2]"] {
            check("RINGTAIL_MIRROR_NODES", text, &|config| {
                config.mirror_nodes = vec!["a:1".to_owned(), "b:2".to_owned()];
            });
        }
        check("RINGTAIL_TRUSTED_PROXIES", "[]", &|_| {});
        check("RINGTAIL_TOKEN", "secret", &|_| {});
    }

    #[test]
    fn a_value_that_does_not_fit_is_refused_by_the_name_of_its_variable() {
        for (name, text) in [
            ("RINGTAIL_PARTITIONS", "many"),
            ("RINGTAIL_PARTITIONS", "-1"),
            ("RINGTAIL_REQUIRES_DATA", "maybe"),
            ("RINGTAIL_MIRROR_NODES", "a:1"),
            ("RINGTAIL_HTTP_ADDRESS", "nowhere"),
        ] {
            let error = over_defaults(name, text).unwrap_err();
            assert!(error.starts_with(name), "{error}");
        }
    }
    #[test]
    fn a_variable_that_sets_nothing_is_told_with_what_was_meant() {
        let check = |name: &str, expect: Option<&str>| {
            let variable = (OsString::from(name), OsString::from("true"));
            let found = strangers([variable].into_iter());
            let found = found.first().map(ToString::to_string);
            assert_eq!(found.as_deref(), expect, "{name}");
        };
        for known in ["RINGTAIL_ZONE", "RINGTAIL_TOKEN", "RINGTAIL_LOG", "HOME"] {
            check(known, None);
        }
        check(
            "RINGTAIL_REQUIRE_DATA",
            Some("RINGTAIL_REQUIRE_DATA (did you mean RINGTAIL_REQUIRES_DATA?)"),
        );
        check(
            "RINGTAIL_DATA_DIR",
            Some("RINGTAIL_DATA_DIR (did you mean RINGTAIL_DATA_DIRECTORY?)"),
        );
        check("RINGTAIL_EDGE_HTTPS", Some("RINGTAIL_EDGE_HTTPS"));
        check(
            "RINGTAIL_zone",
            Some("RINGTAIL_zone (did you mean RINGTAIL_ZONE?)"),
        );
    }
}

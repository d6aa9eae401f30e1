//! Settings from environment variables, such as `RINGTAIL_ZONE` for `zone`.

use std::{ffi::OsString, fmt, path::PathBuf};

use serde_json::{Map, Value};
use strsim::jaro_winkler;

use super::{Config, layers::SettingOrigins};

const PREFIX: &str = "RINGTAIL_";
/// Ringtail's variables that are not settings, without their prefix.
const NON_SETTING_VARIABLES: [&str; 3] = ["TOKEN", "JOIN_TOKEN", "PLANTED_BUG"];
/// The minimum similarity for suggesting a setting, where 1 means identical.
const SIMILARITY_MIN: f64 = 0.85;

/// A `RINGTAIL_*` variable that matches no setting. It is misspelled or belongs to another program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UnknownVariable {
    name: String,
    value: OsString,
    /// The key of the most similar setting.
    suggestion: Option<String>,
}

impl UnknownVariable {
    /// Returns `true` if this is a misspelled `RINGTAIL_REQUIRES_DATA=true`.
    pub(crate) fn requires_data(&self) -> bool {
        self.suggestion.as_deref() == Some("requires_data") && self.value == "true"
    }
}

impl fmt::Display for UnknownVariable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.name)?;
        match &self.suggestion {
            Some(key) => write!(formatter, " (did you mean {}?)", variable_name(key)),
            None => Ok(()),
        }
    }
}

pub(super) fn variable_name(key: &str) -> String {
    format!("{PREFIX}{}", key.to_uppercase())
}

/// Returns the variables that have the `RINGTAIL_` prefix but match no setting.
pub(super) fn unknown_variables(
    variables: impl Iterator<Item = (OsString, OsString)>,
) -> Vec<UnknownVariable> {
    let defaults = serde_json::to_value(Config::default());
    let defaults = defaults.ok().and_then(|defaults| match defaults {
        Value::Object(defaults) => Some(defaults),
        _ => None,
    });
    let keys: Vec<String> = defaults.into_iter().flatten().map(|(key, _)| key).collect();
    let mut unknown = Vec::new();
    for (name, value) in variables {
        let Some(bare) = name.to_str().and_then(|name| name.strip_prefix(PREFIX)) else {
            continue;
        };
        let key = bare.to_lowercase();
        if NON_SETTING_VARIABLES.contains(&bare)
            || keys.iter().any(|known| name == *variable_name(known))
        {
            continue;
        }
        let similarity = |known: &String| jaro_winkler(known, &key);
        let nearest = keys
            .iter()
            .max_by(|one, other| similarity(one).total_cmp(&similarity(other)));
        unknown.push(UnknownVariable {
            name: format!("{PREFIX}{bare}"),
            value,
            suggestion: nearest
                .filter(|known| similarity(known) >= SIMILARITY_MIN)
                .cloned(),
        });
    }
    unknown.sort_by(|one, other| one.name.cmp(&other.name));
    unknown
}

/// Overrides the configuration with the values that `variable` returns.
///
/// # Errors
///
/// Fails if a value is invalid for its setting.
pub(super) fn apply_overrides(
    mut config: Config,
    variable: impl Fn(&str) -> Option<OsString>,
    origins: &mut SettingOrigins,
) -> Result<Config, String> {
    let defaults: Map<String, Value> = serde_json::to_value(&config)
        .and_then(serde_json::from_value)
        .map_err(|error| error.to_string())?;
    let mut settings = defaults.clone();
    for (key, default) in &defaults {
        let name = variable_name(key);
        let Some(text) = variable(&name) else {
            continue;
        };
        let text = text
            .into_string()
            .map_err(|_| format!("{name} is not UTF-8"))?;
        settings.insert(key.clone(), parse_value(&text, default));
        // Deserialize after each variable so that an error can name it.
        config = read(&settings).map_err(|error| format!("{name}: {error}"))?;
        origins.insert(key.clone(), name);
    }
    Ok(config)
}

/// Returns the data directory set in the environment, for commands that need no other node setting.
///
/// # Errors
///
/// Fails if the value is not UTF-8.
pub(crate) fn data_directory() -> Result<Option<PathBuf>, String> {
    let name = variable_name("data_directory");
    let variable = |requested: &str| std::env::var_os(requested).filter(|_| requested == name);
    let mut origins = SettingOrigins::new();
    let config = apply_overrides(Config::default(), variable, &mut origins)?;
    Ok((!origins.is_empty()).then_some(config.data_directory))
}

fn read(settings: &Map<String, Value>) -> Result<Config, serde_json::Error> {
    serde_json::from_value(Value::Object(settings.clone()))
}

/// Parses `text` as the type of the setting's default. Invalid input stays a string, which deserialization then
/// rejects.
fn parse_value(text: &str, default: &Value) -> Value {
    let text = text.trim();
    let parsed = match default {
        Value::Bool(_) => text.parse().ok().map(Value::Bool),
        Value::Number(_) => text.parse::<u64>().ok().map(Value::from),
        Value::Array(_) => parse_list(text),
        _ => None,
    };
    parsed.unwrap_or_else(|| Value::from(unquoted(text)))
}

/// Parses `["a", "b"]`, or `[a, b]` if a shell has removed the quotes.
fn parse_list(text: &str) -> Option<Value> {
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

    fn config_with_variable(name: &str, text: &str) -> Result<Config, String> {
        let variable = |requested: &str| (requested == name).then(|| OsString::from(text));
        apply_overrides(Config::default(), variable, &mut SettingOrigins::new())
    }

    #[test]
    fn variable_overrides_its_setting() {
        let check = |name: &str, text: &str, update: &dyn Fn(&mut Config)| {
            let mut expected = Config::default();
            update(&mut expected);
            assert_eq!(
                config_with_variable(name, text),
                Ok(expected),
                "{name}={text}"
            );
        };
        check("RINGTAIL_ZONE", "12", &|config| {
            config.zone = "12".to_owned()
        });
        check("RINGTAIL_ZONE", "\"a b\"", &|config| {
            config.zone = "a b".to_owned();
        });
        check("RINGTAIL_PARTITIONS", "5", &|config| config.partitions = 5);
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
    fn invalid_value_error_names_the_variable() {
        for (name, text) in [
            ("RINGTAIL_PARTITIONS", "many"),
            ("RINGTAIL_PARTITIONS", "-1"),
            ("RINGTAIL_REQUIRES_DATA", "maybe"),
            ("RINGTAIL_MIRROR_NODES", "a:1"),
            ("RINGTAIL_HTTP_ADDRESS", "nowhere"),
        ] {
            let error = config_with_variable(name, text).unwrap_err();
            assert!(error.starts_with(name), "{error}");
        }
    }
    #[test]
    fn unknown_variable_is_reported_with_a_suggestion() {
        let check = |name: &str, expected: Option<&str>| {
            let variable = (OsString::from(name), OsString::from("true"));
            let found = unknown_variables([variable].into_iter());
            let found = found.first().map(ToString::to_string);
            assert_eq!(found.as_deref(), expected, "{name}");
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

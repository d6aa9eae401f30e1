//! The `ringtail config` command, which prints all settings as a valid configuration file.

use clap::Args;
use ringtail_cli::{Output, print_note};
use serde_json::{Map, Value, json};

use super::SettingArguments;
use crate::{config::Config, exit::ExitError};

#[derive(Args)]
pub(super) struct ConfigArguments {
    #[command(flatten)]
    settings: SettingArguments,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

impl ConfigArguments {
    pub(super) fn run(self) -> Result<(), ExitError> {
        let loaded = self.settings.layers().load()?;
        for variable in &loaded.unknown_variables {
            print_note(&format!("unknown setting: {variable}"));
        }
        let values = serde_json::to_value(&loaded.config).map_err(ExitError::failure)?;
        let values = values.as_object().cloned().unwrap_or_default();
        let settings = values.into_iter().map(|(key, value)| {
            let origin = loaded.origins.get(&key);
            let setting = json!({"value": value, "from": origin, "meaning": meaning(&key)});
            (key, setting)
        });
        let document = Value::Object(settings.collect());
        let output = Output { is_json: self.json };
        output.print(&document, |document| {
            document.as_object().map(as_toml).unwrap_or_default()
        })
    }
}

/// Formats the settings as TOML. Defaults are commented out so that a newer version can change them.
fn as_toml(settings: &Map<String, Value>) -> String {
    let mut text = String::new();
    for (key, setting) in settings {
        let part = |name: &str| setting.get(name).unwrap_or(&Value::Null);
        let meaning = part("meaning").as_str().unwrap_or_default();
        // JSON strings and arrays are also valid TOML.
        let value = part("value");
        text += &match part("from").as_str() {
            Some(origin) => format!("# {meaning}\n# From {origin}.\n{key} = {value}\n\n"),
            None => format!("# {meaning}\n#{key} = {value}\n\n"),
        };
    }
    text
}

/// Returns the description of a setting.
fn meaning(key: &str) -> &'static str {
    let found = Config::descriptions().find(|(name, _)| *name == key);
    found.map_or("", |(_, description)| description)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_setting_has_a_description_of_one_line() {
        let values = serde_json::to_value(Config::default()).unwrap();
        for key in values.as_object().unwrap().keys() {
            let description = meaning(key);
            assert!(
                description.ends_with('.') && !description.contains('\n'),
                "{key}: {description}"
            );
        }
    }

    #[test]
    fn printed_configuration_round_trips() {
        let config = Config {
            zone: "a \"quoted\" rack".to_owned(),
            mirror_nodes: vec!["a:1".to_owned(), "b:2".to_owned()],
            partitions: 4,
            ..Config::default()
        };
        let values = serde_json::to_value(&config).unwrap();
        let settings = values.as_object().unwrap().iter().map(|(key, value)| {
            let setting = json!({"value": value, "from": "a test", "meaning": ""});
            (key.clone(), setting)
        });
        let text = as_toml(&settings.collect());
        assert_eq!(toml::from_str::<Config>(&text).unwrap(), config, "{text}");
    }
}

//! Generates the settings reference from the doc comments and defaults of [`Config`].

use ringtail_api_model::generated_file::{assert_current, table_cell};

use super::{Config, OBSOLETE_SETTINGS, environment::variable_name};

const INTRODUCTION: &str = r#"# Settings

<!-- Generated from node/server/src/config.rs. Do not edit. -->

Each source overrides the previous one: the defaults, the TOML file given with `--config`, environment variables, and the
flags of `ringtail serve`. Write a list in a variable as `["a", "b"]`. `ringtail config` takes the same flags and prints
every setting with its value and source, in a form that can be used as a configuration file.

An unknown key or invalid value stops the node with exit code 2 before it writes anything. An unknown `RINGTAIL_` variable
is reported on stderr with the closest known name. A misspelled `RINGTAIL_REQUIRES_DATA=true` stops the node if the data
directory has no data yet.

SIGHUP (`systemctl reload ringtail`) reloads the file and the TLS certificate. A change to `log` applies at once. Other
changes are reported on stderr and apply after a restart. An invalid file changes nothing.

A ring holds up to 256 nodes, 1,000,000 sites, 100 goals for each site, and 2,500,000 keys that are not revoked. Each key
takes about 400 bytes of memory on every node.

| Setting and variable | Default | Description |
|---|---|---|
"#;

#[test]
fn generated_settings_reference_is_current() {
    let defaults = serde_json::to_value(Config::default()).unwrap();
    let mut text = INTRODUCTION.to_owned();
    for (name, description) in
        Config::descriptions().filter(|(name, _)| !OBSOLETE_SETTINGS.contains(name))
    {
        let default = match name {
            "threads" => "the number of cores".to_owned(),
            "memory_bytes_max" => "three quarters of the machine or container".to_owned(),
            _ => format!("`{}`", defaults[name]),
        };
        let (variable, description) = (variable_name(name), table_cell(description));
        text += &format!("| `{name}`<br>`{variable}` | {default} | {description} |\n");
    }
    assert_current("ops/docs/reference/settings.md", &text);
}

//! The site settings that are stored as one JSON record.

use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// The settings of a site that need no stored command. Every new setting is a field here.
///
/// Field names are a stored format. Only the settings that were set explicitly are stored, so the default of a released
/// field must never change. Fields that this binary does not know are ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SiteConfig {}

impl SettingsSchema for SiteConfig {
    const LEVELS: &'static [(&'static str, u32)] = &[];

    fn validate(&self) -> Result<(), InvalidSetting> {
        Ok(())
    }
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

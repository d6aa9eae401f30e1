//! The settings record of a site.

use bytes::Bytes;
use ringtail_proto::{Feature, SettingsSchema, SiteConfig};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{
    error::MetadataError,
    fields::NAME_BYTES_MAX,
    records::record::{Record, SiteRecords, Stored},
};

/// The settings of a site that were set explicitly, by name.
///
/// They stay JSON, so that a node keeps the settings of a newer version when it changes another one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct StoredConfig(pub(crate) Map<String, Value>);

impl StoredConfig {
    /// The id of a site's only settings record. The ids of other records start at 1.
    pub(crate) const ID: u64 = 0;

    /// Reads the record of a site. It is empty if no setting was ever changed.
    pub(crate) fn of(records: &SiteRecords) -> Result<Self, MetadataError> {
        match records.get::<Self>(Self::ID) {
            Err(MetadataError::UnknownRecord { .. }) => Ok(Self::default()),
            found => found.map(|found| found.record),
        }
    }

    /// Returns the stored bytes of a site's record, if it has one.
    pub(crate) fn row(records: &SiteRecords) -> Option<&Bytes> {
        records.rows.get(&(Self::KIND.to_owned(), Self::ID))
    }

    /// Returns the typed settings. Missing fields get their defaults and unknown fields are ignored.
    pub(crate) fn parse<S: SettingsSchema>(&self) -> Result<S, MetadataError> {
        S::deserialize(&self.0).map_err(|error| MetadataError::unreadable("site settings", error))
    }

    /// Like [`Self::parse`], but also checks the limits of the settings.
    pub(crate) fn validate<S: SettingsSchema>(&self) -> Result<S, MetadataError> {
        let settings: S = self.parse()?;
        settings
            .validate()
            .map_err(|error| MetadataError::invalid(error.name, error.reason))?;
        Ok(settings)
    }

    /// Sets the settings named in `patch`. A null value restores the default.
    ///
    /// Fails if `S` has no setting of a name, or if a value has the wrong type.
    pub(crate) fn patch<S: SettingsSchema>(
        &mut self,
        patch: &Map<String, Value>,
    ) -> Result<(), MetadataError> {
        let defaults =
            serde_json::to_value(S::default()).expect("settings serialize as a JSON object");
        for (name, value) in patch {
            if defaults.get(name).is_none() {
                let name: String = name.chars().take(NAME_BYTES_MAX).collect();
                return Err(MetadataError::invalid(
                    "setting",
                    format!("{name:?} is unknown"),
                ));
            }
            if value.is_null() {
                self.0.remove(name);
                continue;
            }
            // The setting is parsed alone, because serde's error does not name the field.
            let alone = Map::from_iter([(name.clone(), value.clone())]);
            S::deserialize(&alone)
                .map_err(|error| MetadataError::invalid(name, error.to_string()))?;
            self.0.extend(alone);
        }
        Ok(())
    }
}

impl Record for StoredConfig {
    const KIND: &'static str = "config";
    const COUNT_MAX: usize = 1;
    const FEATURE: Feature = Feature::SiteConfig;

    fn name(&self) -> &str {
        ""
    }

    fn check(&self, _others: &[Stored<Self>]) -> Result<(), MetadataError> {
        self.validate::<SiteConfig>().map(drop)
    }
}

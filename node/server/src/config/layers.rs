//! The sources of settings, in increasing precedence: defaults, a file, the environment and flags.

use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use super::{
    Config, UnknownVariable, acme,
    environment::{self, unknown_variables},
};
use crate::exit::{ExitError, ExitKind};

/// The file, variable or flag that set each non-default setting, by key.
pub(super) type SettingOrigins = BTreeMap<String, String>;

/// The flags of `serve`, which override all other sources.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigFlags {
    /// `--data-dir`
    pub data_directory: Option<PathBuf>,
    /// `--http`
    pub http_address: Option<SocketAddr>,
    /// `--grpc`
    pub grpc_address: Option<SocketAddr>,
    /// `--postgres`
    pub postgres_address: Option<SocketAddr>,
    /// `--peer`
    pub peer_address: Option<SocketAddr>,
    /// `--domain`
    pub domain: Option<String>,
    /// `--tls-cert`
    pub tls_certificate_file: Option<PathBuf>,
    /// `--tls-key`
    pub tls_key_file: Option<PathBuf>,
    /// `--zone`
    pub zone: Option<String>,
}

/// The sources from which the configuration is loaded and reloaded.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConfigLayers {
    /// `--config`
    pub file: Option<PathBuf>,
    /// The other flags.
    pub flags: ConfigFlags,
}

/// A validated configuration and the origins of its values.
pub(crate) struct LoadedConfig {
    pub config: Config,
    pub origins: SettingOrigins,
    /// The `RINGTAIL_*` variables that match no setting.
    pub unknown_variables: Vec<UnknownVariable>,
}

impl ConfigLayers {
    /// Loads and validates the configuration.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, a key is unknown, or a value is invalid.
    pub(crate) fn load(&self) -> Result<LoadedConfig, ExitError> {
        self.load_with(std::env::vars_os().collect())
    }

    /// Like [`Self::load`], with these variables instead of the process's.
    pub(crate) fn load_with(
        &self,
        variables: BTreeMap<OsString, OsString>,
    ) -> Result<LoadedConfig, ExitError> {
        let mut origins = SettingOrigins::new();
        let mut config = match &self.file {
            Some(file) => read(file, &mut origins)?,
            None => Config::default(),
        };
        config = environment::apply_overrides(
            config,
            |name| variables.get(OsStr::new(name)).cloned(),
            &mut origins,
        )
        .map_err(|error| usage_error(format!("configuration: {error}")))?;
        self.flags.apply(&mut config, &mut origins);
        acme::apply_defaults(&mut config, &mut origins);
        config.validate()?;
        Ok(LoadedConfig {
            config,
            origins,
            unknown_variables: unknown_variables(variables.into_iter()),
        })
    }
}

impl ConfigFlags {
    fn apply(&self, config: &mut Config, origins: &mut SettingOrigins) {
        fn set<T: Clone>(
            setting: &mut T,
            value: &Option<T>,
            (key, flag): (&str, &str),
            origins: &mut SettingOrigins,
        ) {
            if let Some(value) = value {
                setting.clone_from(value);
                origins.insert(key.to_owned(), flag.to_owned());
            }
        }
        let from = ("data_directory", "--data-dir");
        set(
            &mut config.data_directory,
            &self.data_directory,
            from,
            origins,
        );
        let from = ("http_address", "--http");
        set(&mut config.http_address, &self.http_address, from, origins);
        let from = ("grpc_address", "--grpc");
        set(&mut config.grpc_address, &self.grpc_address, from, origins);
        let from = ("postgres_address", "--postgres");
        set(
            &mut config.postgres_address,
            &self.postgres_address,
            from,
            origins,
        );
        let from = ("peer_address", "--peer");
        set(&mut config.peer_address, &self.peer_address, from, origins);
        let from = ("domain", "--domain");
        set(&mut config.domain, &self.domain, from, origins);
        let from = ("tls_certificate_file", "--tls-cert");
        let certificate = &mut config.tls_certificate_file;
        set(certificate, &self.tls_certificate_file, from, origins);
        let from = ("tls_key_file", "--tls-key");
        set(&mut config.tls_key_file, &self.tls_key_file, from, origins);
        set(&mut config.zone, &self.zone, ("zone", "--zone"), origins);
    }
}

fn read(file: &Path, origins: &mut SettingOrigins) -> Result<Config, ExitError> {
    let name = file.display();
    let text = fs::read_to_string(file).map_err(|error| {
        usage_error(format!("configuration file {name} cannot be read: {error}"))
    })?;
    let parse_error = |error: toml::de::Error| {
        let error = error.to_string();
        usage_error(format!("configuration file {name}: {}", error.trim_end()))
    };
    let config = toml::from_str(&text).map_err(parse_error)?;
    let keys: toml::Table = toml::from_str(&text).map_err(parse_error)?;
    origins.extend(keys.into_iter().map(|(key, _)| (key, name.to_string())));
    Ok(config)
}

fn usage_error(message: String) -> ExitError {
    ExitError::new(ExitKind::Usage, message)
}

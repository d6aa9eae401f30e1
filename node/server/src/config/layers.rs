//! Where settings come from: defaults, a file, the environment, flags. Each wins over those before it.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use super::{
    Config, Stranger,
    environment::{self, strangers},
};
use crate::exit::{ExitKind, ExitError};

/// By key, where a value comes from that is not the default: a file, a variable, a flag.
pub(super) type Origins = BTreeMap<String, String>;

/// Flags of `serve`, which win over everything else.
#[derive(Clone, Debug, Default)]
pub(crate) struct Flags {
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
    /// `--tls-cert`
    pub tls_certificate_file: Option<PathBuf>,
    /// `--tls-key`
    pub tls_key_file: Option<PathBuf>,
    /// `--zone`
    pub zone: Option<String>,
}

/// What a configuration is read from, now and when it has changed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Layers {
    /// `--config`
    pub file: Option<PathBuf>,
    /// The other flags.
    pub flags: Flags,
}

/// A configuration that was checked.
pub(crate) struct Loaded {
    pub config: Config,
    pub origins: Origins,
    /// Variables that look like settings and are none.
    pub strangers: Vec<Stranger>,
}

impl Layers {
    /// Reads and checks the configuration.
    ///
    /// # Errors
    /// When the file cannot be read, a key is unknown, or a value cannot be meant.
    pub(crate) fn load(&self) -> Result<Loaded, ExitError> {
        let mut origins = Origins::new();
        let mut config = match &self.file {
            Some(file) => read(file, &mut origins)?,
            None => Config::default(),
        };
        config = environment::over(config, |name| std::env::var_os(name), &mut origins)
            .map_err(|error| usage(format!("configuration: {error}")))?;
        self.flags.apply(&mut config, &mut origins);
        config.check()?;
        Ok(Loaded {
            config,
            origins,
            strangers: strangers(std::env::vars_os()),
        })
    }
}

impl Flags {
    fn apply(&self, config: &mut Config, origins: &mut Origins) {
        fn set<T: Clone>(
            setting: &mut T,
            value: &Option<T>,
            (key, flag): (&str, &str),
            origins: &mut Origins,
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
        let from = ("tls_certificate_file", "--tls-cert");
        let certificate = &mut config.tls_certificate_file;
        set(certificate, &self.tls_certificate_file, from, origins);
        let from = ("tls_key_file", "--tls-key");
        set(&mut config.tls_key_file, &self.tls_key_file, from, origins);
        set(&mut config.zone, &self.zone, ("zone", "--zone"), origins);
    }
}

fn read(file: &Path, origins: &mut Origins) -> Result<Config, ExitError> {
    let name = file.display();
    let text = fs::read_to_string(file)
        .map_err(|error| usage(format!("configuration file {name} cannot be read: {error}")))?;
    let wrong = |error: toml::de::Error| {
        let error = error.to_string();
        usage(format!("configuration file {name}: {}", error.trim_end()))
    };
    let config = toml::from_str(&text).map_err(wrong)?;
    let keys: toml::Table = toml::from_str(&text).map_err(wrong)?;
    origins.extend(keys.into_iter().map(|(key, _)| (key, name.to_string())));
    Ok(config)
}

fn usage(message: String) -> ExitError {
    ExitError::new(ExitKind::Usage, message)
}

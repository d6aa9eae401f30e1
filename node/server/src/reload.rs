//! Configuration reload on SIGHUP. The node keeps running even if the reload fails.

use std::{sync::Arc, time::Duration};

use ringtail_runtime::ticker;
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};

use crate::{
    certificate::ServerCertificate,
    config::{Config, ConfigLayers},
    exit::ExitError,
    telemetry::LogFilterHandle,
};

/// The interval at which the certificate files are polled, so that a renewal tool does not need to signal the node.
const CERTIFICATE_INTERVAL: Duration = Duration::from_secs(10);

/// Reloads the log filter and the TLS certificate.
pub(crate) struct ConfigReloader {
    pub(crate) layers: ConfigLayers,
    /// The configuration in effect.
    pub(crate) config: Config,
    pub(crate) logging: LogFilterHandle,
    pub(crate) certificate: Option<Arc<ServerCertificate>>,
}

impl ConfigReloader {
    /// Starts handling SIGHUP for the lifetime of the process.
    pub(crate) fn start(mut self) -> Result<(), ExitError> {
        let mut hangups = signal(SignalKind::hangup()).map_err(ExitError::failure)?;
        let mut polls = ticker(CERTIFICATE_INTERVAL);
        tokio::spawn(async move {
            loop {
                let reloaded = tokio::select! {
                    _ = hangups.recv() => self.reload(),
                    _ = polls.tick() => {
                        self.reload_certificate();
                        Ok(())
                    }
                };
                if let Err(error) = reloaded {
                    tracing::error!(%error, "cannot reload the configuration; keeping the previous one");
                }
            }
        });
        Ok(())
    }

    fn reload(&mut self) -> Result<(), ExitError> {
        let config = self.layers.load()?.config;
        self.logging.set_levels(&config.log)?;
        self.config.log.clone_from(&config.log);
        self.reload_certificate();
        let pending = differences(&self.config, &config).join(", ");
        match pending.as_str() {
            "" => tracing::info!(log = config.log, "reloaded"),
            pending => tracing::warn!(
                pending,
                "reloaded; the pending settings take effect after a restart"
            ),
        }
        Ok(())
    }

    fn reload_certificate(&self) {
        if let Some(ServerCertificate::Files(files)) = self.certificate.as_deref() {
            files.reload();
        }
    }
}

/// Returns the keys whose values differ.
fn differences(one: &Config, other: &Config) -> Vec<String> {
    let [one, other] = [one, other].map(|config| serde_json::to_value(config).unwrap_or_default());
    let Value::Object(one) = one else {
        return Vec::new();
    };
    let changed = one
        .into_iter()
        .filter(|(key, value)| other.get(key) != Some(value));
    changed.map(|(key, _)| key).collect()
}

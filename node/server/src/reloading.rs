//! SIGHUP: what can change while the node runs is read again, and the node goes on whatever comes of it.

use std::{sync::Arc, time::Duration};

use ringtail_runtime::ticker;
use serde_json::Value;
use tokio::signal::unix::{SignalKind, signal};

use crate::{
    certificate::Certificate,
    config::{Config, Layers},
    exit::ExitError,
    telemetry::Logging,
};

/// How often the certificate's files are looked at: whoever renews them need not know of this node.
const CERTIFICATE_INTERVAL: Duration = Duration::from_secs(10);

/// What reads itself again.
pub(crate) struct Reloading {
    pub(crate) layers: Layers,
    /// What the node runs with.
    pub(crate) config: Config,
    pub(crate) logging: Logging,
    pub(crate) certificate: Option<Arc<Certificate>>,
}

impl Reloading {
    /// Listens for the signal from now on, for as long as the process lives.
    pub(crate) fn start(mut self) -> Result<(), ExitError> {
        let mut hangups = signal(SignalKind::hangup()).map_err(ExitError::failure)?;
        let mut looks = ticker(CERTIFICATE_INTERVAL);
        tokio::spawn(async move {
            loop {
                let reloaded = tokio::select! {
                    _ = hangups.recv() => self.reload(),
                    _ = looks.tick() => {
                        self.reload_certificate();
                        Ok(())
                    }
                };
                if let Err(error) = reloaded {
                    tracing::error!(%error, "the configuration stays as it was");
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
        let waiting = differences(&self.config, &config).join(", ");
        match waiting.as_str() {
            "" => tracing::info!(log = config.log, "reloaded"),
            waiting => tracing::warn!(waiting, "reloaded; what waits holds from the next start on"),
        }
        Ok(())
    }

    fn reload_certificate(&self) {
        if let Some(certificate) = &self.certificate {
            certificate.reload();
        }
    }
}

/// The keys whose values differ.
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

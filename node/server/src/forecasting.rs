//! Forecasts, alerts and mailed reports in a node: their settings, their numbers and their duty.

mod routes;

use std::{fs, path::Path, sync::Arc, time::Duration};

use async_trait::async_trait;
use ringtail_forecast::{
    ForecastError, Forecaster, MailOptions, Mailer, Post, Security, Sender, SenderOptions, Source,
    Targets, Webhooks,
};
use ringtail_gateway::Network;
use ringtail_metadata::Site;
use ringtail_proto::{ErrorKind, UnixMillis};
use ringtail_router::Clock;
use tokio::task::JoinHandle;

use crate::{
    api_error::ApiError,
    config::Config,
    exit::{Exit, ExitError},
    services::{Admin, Reports},
    wiring::Node,
};

pub(crate) use routes::configure;

/// Clones are the same.
#[derive(Clone)]
pub(crate) struct Forecasting {
    forecaster: Forecaster,
    post: Arc<Post>,
    interval: Duration,
}

/// The node's reports as forecasts ask them.
struct Numbers {
    reports: Reports,
    clock: Arc<dyn Clock>,
}

impl Forecasting {
    /// Reads the files that the configuration names; nothing is connected or written.
    pub(crate) fn open(config: &Config) -> Result<Self, ExitError> {
        let post = post(config)
            .map_err(|message| ExitError::new(Exit::Usage, format!("configuration: {message}")))?;
        Ok(Self {
            forecaster: Forecaster::default(),
            post: Arc::new(post),
            interval: Duration::from_secs(config.alert_check_seconds),
        })
    }

    /// What the page may offer.
    pub(crate) fn features(&self) -> Vec<&'static str> {
        let mail = self.post.mailer.as_ref().map(|_| "mail");
        ["forecast"].into_iter().chain(mail).collect()
    }

    /// Starts to look after alerts and mailed reports.
    pub(crate) fn start(&self, node: &Node) -> Option<JoinHandle<()>> {
        Some(tokio::spawn(Sender::run(SenderOptions {
            metadata: node.metadata.clone(),
            actor: node.actor().clone(),
            reports: numbers(&node.services.reports, &node.services.admin),
            forecaster: self.forecaster.clone(),
            post: Arc::clone(&self.post),
            interval: self.interval,
        })))
    }
}

fn numbers(reports: &Reports, admin: &Admin) -> Arc<dyn ringtail_forecast::Reports> {
    let (reports, clock) = (reports.clone(), Arc::clone(&admin.clock));
    Arc::new(Numbers { reports, clock })
}

/// The numbers of a site that the caller may read.
fn source(reports: &Reports, admin: &Admin, site: Arc<Site>) -> Result<Source, ApiError> {
    Ok(Source::new(&numbers(reports, admin), site)?)
}

#[async_trait]
impl ringtail_forecast::Reports for Numbers {
    async fn report(&self, site: &Site, query: Vec<u8>) -> Result<Vec<u8>, ForecastError> {
        let report = self.reports.query_unasked(site, query.into()).await;
        report
            .map(Vec::from)
            .map_err(|error| ForecastError::new(error.kind, error.message))
    }

    fn now(&self) -> UnixMillis {
        self.clock.now()
    }
}

fn post(config: &Config) -> Result<Post, String> {
    let networks = config
        .webhook_networks
        .iter()
        .map(|network| network.parse());
    let networks: Result<Vec<Network>, String> = networks.collect();
    let networks = networks.map_err(|error| format!("webhook_networks: {error}"))?;
    let targets =
        Targets::new(move |address| networks.iter().any(|network| network.contains(address)));
    let public_url = Some(config.public_url.clone()).filter(|url| !url.is_empty());
    let is_web = |url: &String| url.starts_with("https://") || url.starts_with("http://");
    if !public_url.as_ref().is_none_or(is_web) {
        return Err("public_url has to begin with https:// or http://".to_owned());
    }
    let mailer = mail_options(config)?.map(Mailer::new).transpose();
    Ok(Post {
        mailer: mailer.map_err(|error| error.message)?,
        webhooks: Webhooks::new(targets),
        public_url,
    })
}

fn mail_options(config: &Config) -> Result<Option<MailOptions>, String> {
    let server = &config.smtp_server;
    if server.is_empty() {
        return Ok(None);
    }
    let parts = server
        .rsplit_once(':')
        .filter(|(host, _)| !host.is_empty() && !host.contains('/'));
    let (host, port) = parts
        .and_then(|(host, port)| Some((host.trim_matches(['[', ']']), port.parse().ok()?)))
        .ok_or_else(|| {
            format!("smtp_server is {server:?}, and has to be HOST:PORT, as mail.example.org:587")
        })?;
    let security = match config.smtp_security.as_str() {
        "starttls" => Security::StartTls,
        "tls" => Security::Tls,
        "none" => Security::None,
        other => {
            return Err(format!(
                "smtp_security is {other:?}, and has to be starttls, tls or none"
            ));
        }
    };
    let read = |key: &str, file: &Path| {
        fs::read_to_string(file).map_err(|error| format!("{key} {}: {error}", file.display()))
    };
    let password = (!config.smtp_user.is_empty())
        .then(|| read("smtp_password_file", &config.smtp_password_file));
    let ca_file = &config.smtp_ca_file;
    let authorities = (!ca_file.as_os_str().is_empty()).then(|| read("smtp_ca_file", ca_file));
    Ok(Some(MailOptions {
        host: host.to_owned(),
        port,
        security,
        login: password
            .transpose()?
            .map(|password| (config.smtp_user.clone(), password.trim_end().to_owned())),
        authorities: authorities.transpose()?.map(String::into_bytes),
        from: config.mail_from.clone(),
    }))
}

impl From<ForecastError> for ApiError {
    fn from(error: ForecastError) -> Self {
        match error.kind {
            ErrorKind::Internal => Self::internal(error),
            kind => Self::new(kind, error),
        }
    }
}

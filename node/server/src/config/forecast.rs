//! Translates the settings for mail, webhooks and alerts into the options of the forecast service.

use std::{fs, path::Path, time::Duration};

use ringtail_notify::{
    MailOptions, Mailer, NotificationTransport, OAuthOptions, SmtpSecret, SmtpSecurity,
    WebhookClient,
};
use ringtail_services::forecast::ForecastService;

use super::Config;
use crate::exit::{ExitError, ExitKind};

/// Reads the configured password and certificate files. It opens no connections and writes nothing.
pub(crate) fn open(config: &Config) -> Result<ForecastService, ExitError> {
    let transport = build_transport(config)
        .map_err(|message| ExitError::new(ExitKind::Usage, format!("configuration: {message}")))?;
    Ok(ForecastService::new(
        transport,
        Duration::from_secs(config.alert_check_seconds),
    ))
}

fn build_transport(config: &Config) -> Result<NotificationTransport, String> {
    let public_url = Some(config.public_url.clone()).filter(|url| !url.is_empty());
    let mailer = mail_options(config)?.map(Mailer::new).transpose();
    Ok(NotificationTransport::new(
        mailer.map_err(|error| error.message)?,
        WebhookClient::new(config.allowed_targets()?),
        public_url,
    ))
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
            format!(
                "smtp_server is {server:?}, but must be HOST:PORT, such as mail.example.org:587"
            )
        })?;
    let security = match config.smtp_security.as_str() {
        "starttls" => SmtpSecurity::StartTls,
        "tls" => SmtpSecurity::Tls,
        "none" => SmtpSecurity::None,
        other => {
            return Err(format!(
                "smtp_security is {other:?}, but must be starttls, tls or none"
            ));
        }
    };
    let ca_file = &config.smtp_ca_file;
    let authorities = (!ca_file.as_os_str().is_empty()).then(|| read("smtp_ca_file", ca_file));
    Ok(Some(MailOptions {
        host: host.to_owned(),
        port,
        security,
        login: smtp_secret(config)?.map(|secret| (config.smtp_user.clone(), secret)),
        authorities: authorities.transpose()?.map(String::into_bytes),
        from: config.mail_from.clone(),
        public_url: Some(config.public_url.clone()).filter(|url| !url.is_empty()),
    }))
}

fn smtp_secret(config: &Config) -> Result<Option<SmtpSecret>, String> {
    let secret_file = &config.smtp_oauth_client_secret_file;
    let are_missing = [
        config.smtp_oauth_token_url.is_empty(),
        config.smtp_oauth_client_id.is_empty(),
        secret_file.as_os_str().is_empty(),
    ];
    if are_missing == [true; 3] {
        let password = (!config.smtp_user.is_empty())
            .then(|| read("smtp_password_file", &config.smtp_password_file));
        return Ok(password
            .transpose()?
            .map(|password| SmtpSecret::Password(password.trim_end().to_owned())));
    }
    if are_missing.contains(&true) || config.smtp_user.is_empty() {
        return Err("XOAUTH2 requires smtp_user, smtp_oauth_token_url, smtp_oauth_client_id and smtp_oauth_client_secret_file".to_owned());
    }
    if !config.smtp_password_file.as_os_str().is_empty() {
        return Err("set either smtp_password_file or smtp_oauth_token_url".to_owned());
    }
    let secret = read("smtp_oauth_client_secret_file", secret_file)?;
    Ok(Some(SmtpSecret::OAuth(OAuthOptions {
        token_url: config.smtp_oauth_token_url.clone(),
        client_id: config.smtp_oauth_client_id.clone(),
        client_secret: secret.trim_end().to_owned(),
        scope: config.smtp_oauth_scope.clone(),
    })))
}

fn read(key: &str, file: &Path) -> Result<String, String> {
    fs::read_to_string(file).map_err(|error| format!("{key} {}: {error}", file.display()))
}

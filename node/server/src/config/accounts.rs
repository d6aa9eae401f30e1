//! Translates the settings for sign-up, single sign-on and proofs of domains into the options of the account service.

use std::{fs, net::SocketAddr};

use ringtail_accounts::{DomainProver, SsoClient, SsoOptions};
use ringtail_api_model::{ApiRoute, SignUpMode};
use ringtail_metadata::Domain;
use ringtail_services::{accounts::AccountOptions, forecast::ForecastService};

use super::Config;
use crate::exit::{ExitError, ExitKind};

/// Reads the client secret, if there is one. It opens no connections and writes nothing.
pub(crate) fn options(
    config: &Config,
    notifications: &ForecastService,
) -> Result<AccountOptions, ExitError> {
    build(config, notifications)
        .map_err(|message| ExitError::new(ExitKind::Usage, format!("configuration: {message}")))
}

/// Returns the URL at which the operator's browser reaches the node that listens on `address`.
pub(crate) fn base_url(config: &Config, address: &str) -> String {
    let scheme = if config.tls_certificate_file.as_os_str().is_empty() {
        "http"
    } else {
        "https"
    };
    public_url(config).unwrap_or_else(|| match address.parse::<SocketAddr>() {
        Ok(address) if address.ip().is_unspecified() => {
            format!("{scheme}://localhost:{}", address.port())
        }
        _ => format!("{scheme}://{address}"),
    })
}

fn build(config: &Config, notifications: &ForecastService) -> Result<AccountOptions, String> {
    let mail = notifications.account_mailer().zip(public_url(config));
    if config.sign_up == SignUpMode::Open && mail.is_none() {
        return Err("sign_up = \"open\" requires smtp_server and public_url".to_owned());
    }
    let parse = |text: &String| {
        text.parse()
            .map_err(|_| format!("dns_servers: {text:?} is not ADDRESS:PORT, such as 192.0.2.1:53"))
    };
    Ok(AccountOptions {
        sign_up: config.sign_up,
        mail,
        sso: sso_options(config)?.map(SsoClient::new).transpose()?,
        prover: DomainProver {
            dns_servers: config
                .dns_servers
                .iter()
                .map(parse)
                .collect::<Result<_, _>>()?,
            targets: config.allowed_targets()?,
        },
        sites_per_team_max: config.sites_per_team_max as usize,
    })
}

fn sso_options(config: &Config) -> Result<Option<SsoOptions>, String> {
    if config.oidc_issuer.is_empty() {
        if config.oidc_required {
            return Err("oidc_required requires oidc_issuer".to_owned());
        }
        return Ok(None);
    }
    let base = public_url(config).filter(|_| !config.oidc_client_id.is_empty());
    let base = base.ok_or("oidc_issuer requires oidc_client_id and public_url")?;
    let file = &config.oidc_client_secret_file;
    let secret = (!file.as_os_str().is_empty())
        .then(|| fs::read_to_string(file))
        .transpose();
    let secret =
        secret.map_err(|error| format!("oidc_client_secret_file {}: {error}", file.display()))?;
    let domain = |name: &String| {
        Domain::parse(name)
            .map(|it| it.to_string())
            .map_err(|error| format!("oidc_domains: {error}"))
    };
    Ok(Some(SsoOptions {
        name: config.oidc_name.clone(),
        issuer: config.oidc_issuer.clone(),
        client_id: config.oidc_client_id.clone(),
        client_secret: secret.map(|secret| secret.trim_end().to_owned()),
        redirect_url: format!("{base}{}", ApiRoute::FinishSso.path()),
        creates_accounts: config.oidc_creates_accounts,
        trusts_addresses: config.oidc_trusts_addresses,
        audiences: config.oidc_audiences.clone(),
        domains: config
            .oidc_domains
            .iter()
            .map(domain)
            .collect::<Result<_, _>>()?,
        is_required: config.oidc_required,
    }))
}

fn public_url(config: &Config) -> Option<String> {
    Some(config.public_url.trim_end_matches('/').to_owned()).filter(|url| !url.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incomplete_settings_are_rejected() {
        let provider = "public_url = 'https://a.test'\noidc_client_id = 'a'\noidc_issuer";
        for (text, expected) in [
            ("sign_up = 'open'", "smtp_server and public_url"),
            ("dns_servers = ['dns.test']", "ADDRESS:PORT"),
            (
                "oidc_issuer = 'https://id.test'",
                "oidc_client_id and public_url",
            ),
            (&format!("{provider} = 'http://id.test'"), "https://"),
            (
                &format!("{provider} = 'https://id.test'\noidc_client_secret_file = '/missing'"),
                "/missing",
            ),
        ] {
            let config: Config = toml::from_str(text).unwrap();
            let error = build(&config, &super::super::forecast::open(&config).unwrap())
                .err()
                .unwrap();
            assert!(error.contains(expected), "{error}");
        }
    }
}

//! The setting `domain`: the defaults that it implies, and the ACME client that it needs.

use std::{fs, net::SocketAddr};

use reqwest::Certificate;
use ringtail_notify::is_loopback_url;
use rustls::pki_types::DnsName;
use url::{Host, Url};

use super::{Config, layers::SettingOrigins};
use crate::acme::AcmeClient;

/// Normalizes `domain`, and derives the settings that no source has set from it.
pub(super) fn apply_defaults(config: &mut Config, origins: &mut SettingOrigins) {
    let Ok(domain) = parse_domain(&config.domain) else {
        return;
    };
    if !origins.contains_key("http_address") {
        config.http_address = SocketAddr::from(([0, 0, 0, 0], 443));
        origins.insert("http_address".to_owned(), "domain".to_owned());
    }
    if config.public_url.is_empty() {
        // The validation uses port 443, so that port leads to the node even if the node listens on another.
        config.public_url = format!("https://{domain}");
        origins.insert("public_url".to_owned(), "domain".to_owned());
    }
    config.domain = domain;
}

pub(super) fn validate(config: &Config) -> Result<(), String> {
    if config.domain.is_empty() {
        return Ok(());
    }
    if !config.tls_certificate_file.as_os_str().is_empty() {
        return Err(
            "domain obtains its own certificate; remove either it or tls_certificate_file"
                .to_owned(),
        );
    }
    parse_domain(&config.domain)?;
    parse_directory(&config.acme_directory)?;
    parse_contact(&config.acme_contact).map(drop)
}

/// Reads `acme_ca_file` and creates the client. It opens no connections.
pub(crate) fn client(config: &Config) -> Result<AcmeClient, String> {
    let directory = parse_directory(&config.acme_directory)?;
    let mut http = reqwest::Client::builder().https_only(true);
    if is_loopback_url(&directory) {
        http = http.no_proxy();
    }
    let file = &config.acme_ca_file;
    let file_error =
        |error: &dyn std::fmt::Display| format!("acme_ca_file {}: {error}", file.display());
    if !file.as_os_str().is_empty() {
        let pem = fs::read(file).map_err(|error| file_error(&error))?;
        let authorities = Certificate::from_pem_bundle(&pem).unwrap_or_default();
        if authorities.is_empty() {
            return Err(file_error(&"the file contains no PEM certificate"));
        }
        http = http.tls_built_in_root_certs(false);
        for authority in authorities {
            http = http.add_root_certificate(authority);
        }
    }
    Ok(AcmeClient {
        domain: config.domain.clone(),
        directory: directory.into(),
        contact: parse_contact(&config.acme_contact)?,
        http: http.build().map_err(|error| file_error(&error))?,
    })
}

/// Returns the name in lower-case ASCII.
fn parse_domain(text: &str) -> Result<String, String> {
    match Host::parse(text.trim_end_matches('.')) {
        Ok(Host::Domain(name))
            if name.contains('.')
                && !name.contains('_')
                && DnsName::try_from(name.as_str()).is_ok() =>
        {
            Ok(name)
        }
        _ => Err(format!(
            "domain is {text:?}, but must be one DNS name, such as stats.example.org"
        )),
    }
}

fn parse_directory(text: &str) -> Result<Url, String> {
    // The ACME library panics on a URL that the `http` crate rejects.
    let is_valid = |url: &Url| url.scheme() == "https" && url.as_str().parse::<http::Uri>().is_ok();
    let url = Url::parse(text).ok().filter(is_valid);
    url.ok_or_else(|| format!("acme_directory is {text:?}, but must be an https:// URL"))
}

fn parse_contact(text: &str) -> Result<Option<String>, String> {
    let is_part = |part: &str| {
        !part.is_empty()
            && part
                .chars()
                .all(|it| it.is_ascii_graphic() && !"@,:<>?".contains(it))
    };
    match text.split_once('@') {
        None if text.is_empty() => Ok(None),
        Some((user, host)) if is_part(user) && is_part(host) => Ok(Some(format!("mailto:{text}"))),
        _ => Err(format!(
            "acme_contact is {text:?}, but must be an email address, such as admin@example.org"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ConfigLayers;

    fn load(variables: &[(&str, &str)]) -> Config {
        let variables = variables
            .iter()
            .map(|&(name, value)| (name.into(), value.into()));
        ConfigLayers::default()
            .load_with(variables.collect())
            .unwrap()
            .config
    }

    #[test]
    fn a_domain_implies_only_the_settings_that_are_not_set() {
        let domain = ("RINGTAIL_DOMAIN", "Stats.Bücher.test.");
        let config = load(&[domain]);
        assert_eq!(config.domain, "stats.xn--bcher-kva.test");
        assert_eq!(config.public_url, "https://stats.xn--bcher-kva.test");
        assert_eq!(config.http_address.to_string(), "0.0.0.0:443");
        let config = load(&[
            domain,
            ("RINGTAIL_HTTP_ADDRESS", "127.0.0.1:8080"),
            ("RINGTAIL_PUBLIC_URL", "https://a.test/b"),
        ]);
        assert_eq!(config.public_url, "https://a.test/b");
        assert_eq!(config.http_address.port(), 8080);
    }

    #[test]
    fn a_domain_is_one_dns_name() {
        for text in [
            "",
            "localhost",
            "https://a.test",
            "a.test:443",
            "*.a.test",
            "a.test,b.test",
            "a..test",
            "a_b.test",
            "192.0.2.1",
            "[::1]",
        ] {
            assert!(parse_domain(text).is_err(), "{text}");
        }
    }
}

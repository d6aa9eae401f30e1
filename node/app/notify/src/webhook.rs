//! Posts to URLs that tenants provide, while preventing requests into the operator's network.

use std::{error::Error, sync::OnceLock, time::Duration};

use jiff::{Timestamp, fmt::rfc2822::DateTimeParser};
use reqwest::{
    Client, StatusCode, Url,
    header::{CONTENT_TYPE, RETRY_AFTER},
};
use serde_json::Value;

use crate::{
    NotifyError, WebhookSecret,
    delivery_error::{DeliveryError, within},
    outbound::AllowedTargets,
};

/// The time limit for one attempt.
pub(crate) const ATTEMPT_MAX: Duration = Duration::from_secs(15);
/// The longest delay that a receiver can request.
const RETRY_AFTER_MAX: Duration = Duration::from_hours(24);

/// A client that posts JSON to webhooks.
pub struct WebhookClient {
    /// Created on first use, because it loads the system's certificates.
    client: OnceLock<Result<Client, DeliveryError>>,
    targets: AllowedTargets,
}

/// Validates a URL without network access. Host names are checked when they are resolved.
fn check_url(targets: &AllowedTargets, address: &str) -> Result<Url, NotifyError> {
    let url = Url::parse(address)
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or_else(|| {
        NotifyError::invalid("webhook must be a URL that starts with https:// or http://")
    })?;
    targets
        .check_literal_address(&url)
        .map_err(|reason| NotifyError::invalid(format!("webhook: {reason}")))?;
    Ok(url)
}

impl WebhookClient {
    /// Creates a client that only reaches `targets`.
    #[must_use]
    pub const fn new(targets: AllowedTargets) -> Self {
        let client = OnceLock::new();
        Self { client, targets }
    }

    fn new_client(&self) -> Result<Client, DeliveryError> {
        self.targets
            .client_builder()
            .build()
            .map_err(|error| DeliveryError::temporary(root_cause(&error)))
    }

    pub(crate) fn check(&self, address: &str) -> Result<Url, NotifyError> {
        check_url(&self.targets, address)
    }

    /// Posts `body`, signed if there is a secret. The response body is never read, and errors omit the URL, which is
    /// often a secret.
    pub(crate) async fn send(
        &self,
        url: Url,
        id: &str,
        body: &Value,
        secret: Option<WebhookSecret>,
        now: Timestamp,
    ) -> Result<(), DeliveryError> {
        let client = self.client.get_or_init(|| self.new_client()).clone()?;
        let (mut request, body) = (client.post(url), body.to_string());
        if let Some(secret) = secret {
            request = request
                .header("webhook-id", id)
                .header("webhook-timestamp", now.as_second())
                .header("webhook-signature", secret.sign(id, now.as_second(), &body));
        }
        let request = request.header(CONTENT_TYPE, "application/json").body(body);
        let response = within(ATTEMPT_MAX, request.send()).await?;
        let response =
            response.map_err(|error| DeliveryError::temporary(root_cause(&error.without_url())))?;
        let status = response.status();
        let message = format!("the webhook responded with {status}");
        let is_busy = matches!(
            status,
            StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS
        );
        if status.is_success() {
            Ok(())
        } else if status.is_redirection() {
            Err(DeliveryError::permanent(format!(
                "{message}; redirects are not followed"
            )))
        } else if status.is_client_error() && !is_busy {
            Err(DeliveryError::permanent(message))
        } else {
            let header = response.headers().get(RETRY_AFTER);
            let wait = header.and_then(|header| parse_retry_after(header.to_str().ok()?, now));
            Err(DeliveryError {
                retry_after: wait.unwrap_or_default(),
                ..DeliveryError::temporary(message)
            })
        }
    }
}

/// Parses a number of seconds or an HTTP date.
fn parse_retry_after(header: &str, now: Timestamp) -> Option<Duration> {
    let wait = match header.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => {
            let date = DateTimeParser::new().parse_timestamp(header).ok()?;
            date.duration_since(now).try_into().ok()?
        }
    };
    Some(wait.min(RETRY_AFTER_MAX))
}

fn root_cause(error: &dyn Error) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use crate::outbound::NOT_PUBLIC;

    use super::*;

    #[test]
    fn retry_after_is_a_bounded_delay_or_date() {
        let now = "2026-01-01T00:00:00Z".parse().unwrap();
        for (header, seconds) in [
            ("3600", Some(3_600)),
            ("18446744073709551615", Some(86_400)),
            ("Thu, 01 Jan 2026 00:02:00 GMT", Some(120)),
            ("Wed, 31 Dec 2025 00:00:00 GMT", None),
            ("-1", None),
            ("soon", None),
        ] {
            assert_eq!(
                parse_retry_after(header, now),
                seconds.map(Duration::from_secs),
                "{header}"
            );
        }
    }

    /// This test only validates strings. It does not resolve names or open connections.
    #[test]
    fn private_addresses_are_rejected_in_any_spelling() {
        let targets = AllowedTargets::new(|address| address == Ipv4Addr::new(10, 1, 2, 3));
        let check = |host: &str| check_url(&targets, &format!("http://{host}/hook")).map(drop);
        for host in [
            "127.0.0.1",
            "127.1",
            "2130706433",
            "0x7f.0.0.1",
            "0177.0.0.1",
            "0.0.0.0",
            "0.1.2.3",
            "10.1.2.4",
            "172.16.0.1",
            "192.168.1.1:8080",
            "169.254.1.1",
            "100.64.0.1",
            "198.18.0.1",
            "224.0.0.1",
            "255.255.255.255",
            "example.org@127.0.0.1",
            "[::1]",
            "[::]",
            "[::ffff:127.0.0.1]",
            "[::127.0.0.1]",
            "[fe80::1]",
            "[fd00::1]",
            "[ff02::1]",
            "[64:ff9b::a00:1]",
            "[2002:a00:1::]",
        ] {
            let rejection = check(host).unwrap_err().message;
            assert!(rejection.ends_with(NOT_PUBLIC), "{host}: {rejection}");
        }
        for host in [
            "example.org",
            "10.1.2.3",
            "172.32.0.1",
            "[2a00::1]",
            "[64:ff9b::ac20:1]",
        ] {
            assert_eq!(check(host), Ok(()), "{host}");
        }
        for address in ["", "example.org", "ftp://example.org", "file:///hook"] {
            assert!(check_url(&targets, address).is_err(), "{address}");
        }
    }
}

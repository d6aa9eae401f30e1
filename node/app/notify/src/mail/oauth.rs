//! Access tokens for XOAUTH2, from the client credentials grant of OAuth 2.0 (RFC 6749, section 4.4).

use std::{error::Error, iter::successors, net::IpAddr, time::Duration};

use reqwest::{Client, Url, redirect::Policy};
use serde_json::Value;
use tokio::{sync::Mutex, time::Instant};

use crate::{DeliveryError, NotifyError, read_body};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
const RESPONSE_BYTES_MAX: usize = 64 << 10;
/// A token is replaced this long before it expires, so that it outlasts the setup of a session.
const EXPIRY_MARGIN: Duration = Duration::from_mins(2);
/// The assumed lifetime of a token whose response gives none.
const LIFETIME_DEFAULT: Duration = Duration::from_mins(10);
const LIFETIME_MAX: Duration = Duration::from_hours(24);

/// The application as which the node requests access tokens.
#[derive(Clone)]
pub struct OAuthOptions {
    /// The token endpoint of the provider.
    pub token_url: String,
    /// The id of the application.
    pub client_id: String,
    /// The secret of the application.
    pub client_secret: String,
    /// The scope to request, or empty for the provider's default.
    pub scope: String,
}

/// Requests access tokens, and caches each until shortly before it expires.
pub(super) struct TokenSource {
    options: OAuthOptions,
    http: Client,
    /// The lock is held during a request, so that concurrent emails share it.
    cached: Mutex<Option<CachedToken>>,
}

struct CachedToken {
    token: String,
    replace_at: Instant,
}

impl TokenSource {
    pub(super) fn new(options: OAuthOptions) -> Result<Self, NotifyError> {
        let is_private =
            |url: &Url| url.scheme() == "https" || (url.scheme() == "http" && is_loopback_url(url));
        let url = Url::parse(&options.token_url).ok().filter(is_private);
        let url = url
            .ok_or_else(|| NotifyError::invalid("smtp_oauth_token_url must be an https:// URL"))?;
        // A redirect could send the secret to another server.
        let mut http = Client::builder()
            .redirect(Policy::none())
            .timeout(REQUEST_TIMEOUT)
            .tls_built_in_root_certs(url.scheme() == "https");
        if is_loopback_url(&url) {
            http = http.no_proxy();
        }
        Ok(Self {
            options,
            http: http.build().map_err(NotifyError::internal)?,
            cached: Mutex::default(),
        })
    }

    pub(super) async fn token(&self) -> Result<String, DeliveryError> {
        let mut cached = self.cached.lock().await;
        if let Some(valid) = cached.as_ref().filter(|it| Instant::now() < it.replace_at) {
            return Ok(valid.token.clone());
        }
        let new = self.request().await.map_err(|error| {
            DeliveryError::temporary(format!("no token from smtp_oauth_token_url: {error}"))
        })?;
        Ok(cached.insert(new).token.clone())
    }

    /// Removes a rejected token from the cache. A new one has the permissions that the operator has granted since.
    pub(super) async fn discard(&self, token: &str) {
        self.cached.lock().await.take_if(|it| it.token == token);
    }

    async fn request(&self) -> Result<CachedToken, String> {
        let mut form = vec![
            ("grant_type", "client_credentials"),
            ("client_id", self.options.client_id.as_str()),
            ("client_secret", self.options.client_secret.as_str()),
        ];
        if !self.options.scope.is_empty() {
            form.push(("scope", self.options.scope.as_str()));
        }
        let request = self.http.post(&self.options.token_url).form(&form);
        let response = request.send().await.map_err(|error| root_cause(&error))?;
        let status = response.status();
        let body = read_body(response, RESPONSE_BYTES_MAX)
            .await
            .map_err(|error| root_cause(&error))?;
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let text = |name: &str| body.get(name).and_then(Value::as_str);
        let Some(token) = text("access_token").filter(|_| status.is_success()) else {
            let reason = text("error_description").or(text("error"));
            return Err(format!(
                "{status}: {}",
                reason.unwrap_or("the response has no access_token")
            ));
        };
        Ok(CachedToken {
            token: token.to_owned(),
            replace_at: Instant::now() + cache_duration(&body),
        })
    }
}

/// Returns true if the URL names this machine. A proxy could not reach it.
#[must_use]
pub fn is_loopback_url(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost"
        || host
            .parse::<IpAddr>()
            .is_ok_and(|address| address.is_loopback())
}

fn cache_duration(response: &Value) -> Duration {
    // Microsoft's older endpoint sends the number as text.
    let seconds = response
        .get("expires_in")
        .and_then(|it| it.as_u64().or_else(|| it.as_str()?.parse().ok()));
    let lifetime = seconds.map_or(LIFETIME_DEFAULT, Duration::from_secs);
    lifetime.min(LIFETIME_MAX).saturating_sub(EXPIRY_MARGIN)
}

fn root_cause(error: &(dyn Error + 'static)) -> String {
    let causes = successors(Some(error), |&error| error.source());
    causes.last().unwrap_or(error).to_string()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_token_is_cached_until_shortly_before_it_expires() {
        for (expires_in, seconds) in [
            (json!(3_600), 3_480),
            (json!("3600"), 3_480),
            (json!(5), 0),
            (json!(null), 480),
            (json!(u64::MAX), 86_280),
        ] {
            assert_eq!(
                cache_duration(&json!({"expires_in": expires_in})).as_secs(),
                seconds
            );
        }
    }

    #[test]
    fn the_secret_never_leaves_the_machine_unencrypted() {
        for (url, expected) in [
            ("http://[::1]:1/token", true),
            ("http://login.test/token", false),
            ("login.test", false),
        ] {
            let source = TokenSource::new(OAuthOptions {
                token_url: url.to_owned(),
                client_id: String::new(),
                client_secret: String::new(),
                scope: String::new(),
            });
            assert_eq!(source.is_ok(), expected, "{url}");
        }
    }
}

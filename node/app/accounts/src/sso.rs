//! Single sign-on with OpenID Connect: the authorization code flow with PKCE.
//!
//! The state, the nonce and the PKCE verifier are derived from one secret in the browser's cookie. Nodes store nothing
//! during the flow, so any node can complete it.

use std::{
    error::Error,
    io,
    time::{Duration, Instant},
};

use openidconnect::{
    AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet, EndpointNotSet,
    EndpointSet, HttpRequest, HttpResponse, IssuerUrl, Nonce, OAuth2TokenResponse as _,
    PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope, TokenResponse as _,
    core::{
        CoreAuthenticationFlow, CoreClient, CoreIdToken, CoreIdTokenClaims, CoreProviderMetadata,
        CoreUserInfoClaims,
    },
};
use reqwest::redirect::Policy;
use tokio::sync::{Mutex, OnceCell};

use crate::{
    EmailAddress,
    secrets::{hash_hex, matches_hash},
};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// How long the provider's configuration and signing keys are cached.
const DISCOVERY_AGE_MAX: Duration = Duration::from_secs(60);

type ProviderClient = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

/// The settings of the provider.
pub struct SsoOptions {
    /// The name on the sign-in button.
    pub name: String,
    /// The issuer URL.
    pub issuer: String,
    /// The client id.
    pub client_id: String,
    /// The client secret, or `None` for a public client.
    pub client_secret: Option<String>,
    /// The URL to which the provider sends the browser back.
    pub redirect_url: String,
    /// Whether a person without an account gets one.
    pub creates_accounts: bool,
}

/// What the provider has confirmed about a person.
#[derive(Debug)]
pub struct SsoClaims {
    /// The provider's id of the person.
    pub subject: String,
    /// The email address, if the provider has verified it.
    pub email: Option<EmailAddress>,
    /// The display name, which may be empty.
    pub name: String,
}

/// A client of one provider. It makes no request until the first sign-in.
pub struct SsoClient {
    /// The settings.
    pub options: SsoOptions,
    issuer: IssuerUrl,
    redirect_url: RedirectUrl,
    http: OnceCell<reqwest::Client>,
    discovered: Mutex<Option<(Instant, Result<ProviderClient, String>)>>,
}

impl SsoClient {
    /// Creates a client.
    ///
    /// # Errors
    /// Returns a message if a URL is invalid, or if the issuer neither uses HTTPS nor is on this machine.
    pub fn new(options: SsoOptions) -> Result<Self, String> {
        let issuer = IssuerUrl::new(options.issuer.clone())
            .map_err(|error| format!("oidc_issuer: {error}"))?;
        let is_local = matches!(
            issuer.url().host_str(),
            Some("localhost" | "127.0.0.1" | "[::1]")
        );
        if issuer.url().scheme() != "https" && !is_local {
            return Err("oidc_issuer must start with https://".to_owned());
        }
        let redirect_url = RedirectUrl::new(options.redirect_url.clone());
        Ok(Self {
            redirect_url: redirect_url.map_err(|error| format!("public_url: {error}"))?,
            options,
            issuer,
            http: OnceCell::new(),
            discovered: Mutex::default(),
        })
    }

    /// Returns the URL of the provider's sign-in page for the flow with this secret.
    ///
    /// # Errors
    /// Returns a message if the provider's configuration cannot be read.
    pub async fn authorization_url(&self, secret: &str) -> Result<String, String> {
        let (state, nonce) = (derive("state", secret), derive("nonce", secret));
        let challenge = PkceCodeChallenge::from_code_verifier_sha256(&verifier(secret));
        let client = self.client().await?;
        let (url, ..) = client
            .authorize_url(
                CoreAuthenticationFlow::AuthorizationCode,
                || CsrfToken::new(state),
                || Nonce::new(nonce),
            )
            .add_scopes(["email", "profile"].map(|scope| Scope::new(scope.to_owned())))
            .set_pkce_challenge(challenge)
            .url();
        Ok(url.into())
    }

    /// Exchanges the code for an ID token, and returns its verified claims.
    ///
    /// # Errors
    /// Returns a message if the state belongs to another browser, or if a request or a check fails.
    pub async fn finish(&self, secret: &str, state: &str, code: &str) -> Result<SsoClaims, String> {
        if !matches_hash(&format!("state {secret}"), state) {
            return Err("the state does not belong to this browser".to_owned());
        }
        let (client, http) = (self.client().await?, |request| self.send(request));
        let exchange = client
            .exchange_code(AuthorizationCode::new(code.to_owned()))
            .map_err(describe)?;
        let tokens = exchange
            .set_pkce_verifier(verifier(secret))
            .request_async(&http)
            .await
            .map_err(describe)?;
        let token = tokens.id_token().ok_or("the provider sent no ID token")?;
        let claims = verified_claims(&client, token, secret)?;
        // Some providers put the address only in their UserInfo response.
        let mut profile = (
            claims.email().cloned(),
            claims.email_verified(),
            claims.name().cloned(),
        );
        if profile.0.is_none() {
            let request = client.user_info(
                tokens.access_token().clone(),
                Some(claims.subject().clone()),
            );
            let user: CoreUserInfoClaims = request
                .map_err(describe)?
                .request_async(&http)
                .await
                .map_err(describe)?;
            profile = (
                user.email().cloned(),
                user.email_verified(),
                user.name().cloned(),
            );
        }
        let (email, is_verified, name) = profile;
        Ok(SsoClaims {
            subject: claims.subject().to_string(),
            email: email
                .filter(|_| is_verified == Some(true))
                .and_then(|email| EmailAddress::parse(&email)),
            name: name
                .and_then(|name| Some(name.get(None)?.to_string()))
                .unwrap_or_default(),
        })
    }

    /// Returns the cached result of the discovery. A failure is cached for a shorter time.
    async fn client(&self) -> Result<ProviderClient, String> {
        let mut cached = self.discovered.lock().await;
        if let Some((at, client)) = &*cached
            && at.elapsed()
                < if client.is_ok() {
                    DISCOVERY_AGE_MAX
                } else {
                    REQUEST_TIMEOUT
                }
        {
            return client.clone();
        }
        let http = |request| self.send(request);
        let provider = CoreProviderMetadata::discover_async(self.issuer.clone(), &http).await;
        let client = provider.map_err(describe).map(|provider| {
            let id = ClientId::new(self.options.client_id.clone());
            let secret = self.options.client_secret.clone().map(ClientSecret::new);
            CoreClient::from_provider_metadata(provider, id, secret)
                .set_redirect_uri(self.redirect_url.clone())
        });
        cached.insert((Instant::now(), client)).1.clone()
    }

    async fn send(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let build = async || {
            reqwest::Client::builder()
                .redirect(Policy::none())
                .timeout(REQUEST_TIMEOUT)
                .build()
        };
        let http = self
            .http
            .get_or_try_init(build)
            .await
            .map_err(io::Error::other)?;
        let request = request.try_into().map_err(io::Error::other)?;
        let response = http.execute(request).await.map_err(io::Error::other)?;
        let mut converted = HttpResponse::default();
        *converted.status_mut() = response.status();
        *converted.headers_mut() = response.headers().clone();
        *converted.body_mut() = ringtail_notify::read_body(response, RESPONSE_BYTES_MAX).await?;
        Ok(converted)
    }
}

/// Verifies the signature, issuer, audience, expiry and nonce of an ID token.
fn verified_claims<'a>(
    client: &ProviderClient,
    token: &'a CoreIdToken,
    secret: &str,
) -> Result<&'a CoreIdTokenClaims, String> {
    token
        .claims(
            &client.id_token_verifier(),
            &Nonce::new(derive("nonce", secret)),
        )
        .map_err(describe)
}

fn derive(purpose: &str, secret: &str) -> String {
    hash_hex(&format!("{purpose} {secret}"))
}

fn verifier(secret: &str) -> PkceCodeVerifier {
    PkceCodeVerifier::new(derive("verifier", secret))
}

/// Returns the message of an error together with those of its causes.
fn describe(error: impl Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| (*cause).source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}

#[cfg(test)]
mod tests {
    use openidconnect::{
        Audience, EmptyAdditionalClaims, StandardClaims, SubjectIdentifier,
        core::{CoreHmacKey, CoreJwsSigningAlgorithm},
    };
    use serde_json::json;

    use super::*;

    const ISSUER: &str = "https://id.test";

    /// Signs a token that differs from a genuine one in `changes`.
    fn token(key: &str, changes: serde_json::Value) -> CoreIdToken {
        let (now, subject) = (
            std::time::SystemTime::now(),
            SubjectIdentifier::new("7".to_owned()),
        );
        let claims = CoreIdTokenClaims::new(
            IssuerUrl::new(ISSUER.to_owned()).unwrap(),
            vec![Audience::new("client".to_owned())],
            (now + Duration::from_secs(600)).into(),
            now.into(),
            StandardClaims::new(subject),
            EmptyAdditionalClaims {},
        );
        let mut claims = json!(claims.set_nonce(Some(Nonce::new(derive("nonce", "flow")))));
        claims
            .as_object_mut()
            .unwrap()
            .extend(changes.as_object().unwrap().clone());
        let (claims, key) = (
            serde_json::from_value(claims).unwrap(),
            CoreHmacKey::new(key),
        );
        CoreIdToken::new(
            claims,
            &key,
            CoreJwsSigningAlgorithm::HmacSha256,
            None,
            None,
        )
        .unwrap()
    }

    #[test]
    fn only_a_genuine_id_token_is_accepted() {
        let provider = json!({"issuer": ISSUER, "authorization_endpoint": ISSUER, "jwks_uri": ISSUER,
            "response_types_supported": ["code"], "subject_types_supported": ["public"],
            "id_token_signing_alg_values_supported": ["HS256", "none"]});
        let provider: CoreProviderMetadata = serde_json::from_value(provider).unwrap();
        let (id, secret) = (
            ClientId::new("client".to_owned()),
            ClientSecret::new("secret".to_owned()),
        );
        let client = CoreClient::from_provider_metadata(provider, id, Some(secret));
        let is_accepted = |token: &CoreIdToken| verified_claims(&client, token, "flow").is_ok();
        let genuine = token("secret", json!({}));
        assert!(is_accepted(&genuine) && !is_accepted(&token("other secret", json!({}))));
        for changes in [
            json!({"iss": "https://evil.test"}),
            json!({"aud": "other"}),
            json!({"exp": 1}),
            json!({"nonce": "other"}),
        ] {
            assert!(!is_accepted(&token("secret", changes.clone())), "{changes}");
        }
        // The header is `{"alg":"none"}`.
        let unsigned = format!(
            "eyJhbGciOiJub25lIn0.{}.",
            genuine.to_string().split('.').nth(1).unwrap()
        );
        assert!(!is_accepted(&unsigned.parse().unwrap()));
    }
}

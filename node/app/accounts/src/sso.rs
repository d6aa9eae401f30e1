//! Single sign-on with OpenID Connect: the authorization code flow with PKCE.
//!
//! The state, the nonce and the PKCE verifier are derived from one secret in the browser's cookie. Nodes store nothing
//! during the flow, so any node can complete it.

mod claims;

use std::{
    error::Error,
    io,
    time::{Duration, Instant},
};

use openidconnect::{
    AuthorizationCode, ClaimsVerificationError, ClientId, ClientSecret, CsrfToken,
    EndpointMaybeSet, EndpointNotSet, EndpointSet, HttpRequest, HttpResponse, IssuerUrl, Nonce,
    OAuth2TokenResponse as _, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, Scope,
    SubjectIdentifier, TokenResponse as _,
    core::{CoreAuthenticationFlow, CoreClient, CoreProviderMetadata, CoreUserInfoClaims},
};
use reqwest::redirect::Policy;
use tokio::sync::{Mutex, OnceCell};

pub use self::claims::SsoClaims;
use self::claims::{ProviderClaims, ProviderToken};
use crate::secrets::{hash_hex, matches_hash};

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
#[derive(Default)]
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
    /// Whether an address counts as verified although the provider does not say so.
    pub trusts_addresses: bool,
    /// The audiences that an ID token may have besides the client.
    pub audiences: Vec<String>,
    /// The domains whose addresses may sign on, in normalized form. An empty list allows all.
    pub domains: Vec<String>,
    /// Whether passwords are turned off.
    pub is_required: bool,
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
        let (state, nonce) = (Self::state(secret), derive("nonce", secret));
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
        let token: ProviderToken = token.to_string().parse().map_err(describe)?;
        let verify = |client: &ProviderClient| {
            verified_claims(client, &token, secret, &self.options.audiences)
                .map(SsoClaims::of_token)
        };
        let mut claims = match verify(&client) {
            // The provider may have replaced its signing key since the discovery.
            Err(ClaimsVerificationError::SignatureVerification(_)) => {
                *self.discovered.lock().await = None;
                verify(&self.client().await?)
            }
            result => result,
        }
        .map_err(describe_verification)?;
        claims.is_verified |= self.options.trusts_addresses;
        // Some providers put the address, or its verification, only in their UserInfo response.
        if claims.verified_email().is_none() {
            let subject = Some(SubjectIdentifier::new(claims.subject.clone()));
            let user: Result<CoreUserInfoClaims, String> = async {
                client
                    .user_info(tokens.access_token().clone(), subject)
                    .map_err(describe)?
                    .request_async(&http)
                    .await
                    .map_err(describe)
            }
            .await;
            claims.add_user_info(user);
            claims.is_verified |= self.options.trusts_addresses;
        }
        Ok(claims)
    }

    /// Returns the `state` parameter of the flow with this secret.
    #[must_use]
    pub fn state(secret: &str) -> String {
        derive("state", secret)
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
    token: &'a ProviderToken,
    secret: &str,
    audiences: &[String],
) -> Result<&'a ProviderClaims, ClaimsVerificationError> {
    let verifier = client
        .id_token_verifier()
        .set_other_audience_verifier_fn(|audience| audiences.contains(audience));
    let claims = token.claims(&verifier, &Nonce::new(derive("nonce", secret)))?;
    match claims.authorized_party() {
        Some(party) if claims.audiences().len() > 1 && party != client.client_id() => {
            Err(ClaimsVerificationError::Other(format!(
                "the token was issued to the client {:?}",
                party.as_str()
            )))
        }
        _ => Ok(claims),
    }
}

fn describe_verification(error: ClaimsVerificationError) -> String {
    match error {
        ClaimsVerificationError::InvalidAudience(_) => {
            format!("{error}; check oidc_client_id and oidc_audiences")
        }
        error => describe(error),
    }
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
        Audience, EmptyAdditionalClaims, StandardClaims,
        core::{CoreHmacKey, CoreIdToken, CoreIdTokenClaims, CoreJwsSigningAlgorithm},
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
        let is_accepted = |token: &CoreIdToken| {
            verified_claims(
                &client,
                &token.to_string().parse().unwrap(),
                "flow",
                &["project".to_owned()],
            )
            .is_ok()
        };
        let genuine = token("secret", json!({}));
        assert!(is_accepted(&genuine) && !is_accepted(&token("other secret", json!({}))));
        assert!(is_accepted(&token(
            "secret",
            json!({"aud": ["client", "project"]})
        )));
        for changes in [
            json!({"iss": "https://evil.test"}),
            json!({"aud": "other"}),
            json!({"aud": "project"}),
            json!({"aud": ["client", "other"]}),
            json!({"aud": ["client", "project"], "azp": "project"}),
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

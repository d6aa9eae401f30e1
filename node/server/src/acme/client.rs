//! The requests to the certificate authority.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use instant_acme::{
    Account, AuthorizationStatus, BodyWrapper, BytesResponse, ChallengeType, Error, HttpClient,
    Identifier, Key, NewOrder, Order, OrderStatus, RetryPolicy,
};
use ringtail_notify::read_body;
use rustls::pki_types::PrivatePkcs8KeyDer;

use super::certificate::IssuedCertificate;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 256 << 10;
const POLLING: RetryPolicy = RetryPolicy::new()
    .backoff(1.5)
    .timeout(Duration::from_secs(90));

/// The SHA-256 digest of a key authorization, which the validation expects to find in a certificate.
pub(super) type ChallengeDigest = [u8; 32];

/// Orders certificates for one domain from one certificate authority.
#[derive(Debug)]
pub(crate) struct AcmeClient {
    pub(crate) domain: String,
    /// The URL of the authority's directory.
    pub(crate) directory: String,
    /// The `mailto:` URL of the account's contact.
    pub(crate) contact: Option<String>,
    pub(crate) http: reqwest::Client,
}

impl AcmeClient {
    /// Returns a new account key in PKCS#8 format.
    pub(super) fn generate_account_key() -> Result<Vec<u8>, Error> {
        Ok(Key::generate_pkcs8()?.1.secret_pkcs8_der().to_vec())
    }

    /// Places an order. Returns its challenge too, unless the authority still accepts an earlier validation.
    pub(super) async fn begin_order(
        &self,
        account_key: Vec<u8>,
    ) -> Result<(Order, Option<ChallengeDigest>), Error> {
        let account = self.account(account_key.into()).await?;
        let identifiers = [Identifier::Dns(self.domain.clone())];
        let mut order = account.new_order(&NewOrder::new(&identifiers)).await?;
        let digest = pending_challenge(&mut order).await?;
        Ok((order, digest))
    }

    /// Asks for the validation, and waits for a certificate with a new key.
    pub(super) async fn finish_order(&self, mut order: Order) -> Result<IssuedCertificate, Error> {
        request_validation(&mut order).await?;
        let status = order.poll_ready(&POLLING).await;
        if !matches!(status, Ok(OrderStatus::Ready)) {
            let error = validation_error(&mut order).await.or(status.err());
            return Err(error.unwrap_or(Error::Str("the reason why the order is invalid")));
        }
        let key = order.finalize().await?;
        Ok(IssuedCertificate {
            domain: self.domain.clone(),
            directory: self.directory.clone(),
            chain: order.poll_certificate(&POLLING).await?,
            key,
        })
    }

    /// Registers the key. An authority that already knows it returns the existing account.
    async fn account(&self, key: PrivatePkcs8KeyDer<'static>) -> Result<Account, Error> {
        let keys = (Key::from_pkcs8_der(key.clone_key())?, key.into());
        let builder = Account::builder_with_http(Box::new(Transport(self.http.clone())));
        let (account, _) = builder
            .create_from_key(keys, self.directory.clone())
            .await?;
        if let Some(contact) = &self.contact {
            account.update_contacts(&[contact.as_str()]).await?;
        }
        Ok(account)
    }
}

/// An order for one name has at most one authorization.
async fn pending_challenge(order: &mut Order) -> Result<Option<ChallengeDigest>, Error> {
    let mut authorizations = order.authorizations();
    let authorization = authorizations.next().await.transpose()?;
    let Some(mut pending) = authorization.filter(|it| it.status == AuthorizationStatus::Pending)
    else {
        return Ok(None);
    };
    let challenge = pending.challenge(ChallengeType::TlsAlpn01);
    let challenge = challenge.ok_or(Error::Unsupported("the TLS-ALPN-01 challenge"))?;
    let digest = challenge.key_authorization().digest();
    ChallengeDigest::try_from(digest.as_ref())
        .map(Some)
        .map_err(|_| Error::Crypto)
}

async fn request_validation(order: &mut Order) -> Result<(), Error> {
    let mut authorizations = order.authorizations();
    if let Some(mut authorization) = authorizations.next().await.transpose()?
        && authorization.status == AuthorizationStatus::Pending
        && let Some(mut challenge) = authorization.challenge(ChallengeType::TlsAlpn01)
    {
        challenge.set_ready().await?;
    }
    Ok(())
}

/// Let's Encrypt gives the reason for a failed validation only in the challenge, and not in the order.
async fn validation_error(order: &mut Order) -> Option<Error> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let state = authorization.refresh().await.ok()?;
    state
        .challenges
        .iter()
        .find_map(|challenge| challenge.error.clone())
        .map(Error::Api)
}

/// Sends the library's requests with limits on their time and on the size of their responses.
struct Transport(reqwest::Client);

impl HttpClient for Transport {
    fn request(
        &self,
        request: http::Request<BodyWrapper<Bytes>>,
    ) -> BoxFuture<'static, Result<BytesResponse, Error>> {
        let (head, body) = request.into_parts();
        let has_body = head.method == http::Method::POST;
        let mut request = self
            .0
            .request(head.method, head.uri.to_string())
            .headers(head.headers)
            .timeout(REQUEST_TIMEOUT);
        if has_body {
            request = request.body(reqwest::Body::wrap(body));
        }
        Box::pin(async move {
            let response = request
                .send()
                .await
                .map_err(|error| Error::Other(error.into()))?;
            let (mut parts, ()) = http::Response::new(()).into_parts();
            parts.status = response.status();
            parts.headers = response.headers().clone();
            let body = read_body(response, RESPONSE_BYTES_MAX).await;
            let body = Bytes::from(body.map_err(|error| Error::Other(error.into()))?);
            Ok(BytesResponse {
                parts,
                body: Box::new(body),
            })
        })
    }
}

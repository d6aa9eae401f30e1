//! Finds or creates the account of a person whom the single sign-on provider has identified.

use ringtail_accounts::{LinkPurpose, SsoClaims, SsoClient, SsoIdentity, User, random_hex};
use ringtail_api_model::{SignUpMode, UserLanguage};
use ringtail_metadata::{NAME_BYTES_MAX, Stored};
use ringtail_proto::ErrorKind;

use super::{AccountService, RequestOrigin, actor_of, anonymous_actor, links::link_url};
use crate::error::ApiError;

const SECOND_FACTOR_MINUTES: i64 = 10;

/// The result of a single sign-on that the provider has confirmed.
pub enum SsoOutcome {
    /// The cookie of a new session.
    SignedIn(String),
    /// The path of the page that asks for the second factor.
    NeedsSecondFactor(String),
    /// The person has no usable account and does not get one.
    NoAccount,
}

impl AccountService {
    /// Returns the provider's URL and a secret, which the browser must present to [`Self::finish_sso`].
    pub async fn start_sso(&self) -> Result<(String, String), ApiError> {
        let secret = random_hex();
        Ok((
            self.sso()?
                .authorization_url(&secret)
                .await
                .map_err(provider_error)?,
            secret,
        ))
    }

    /// Verifies the provider's response and signs the person in.
    pub async fn finish_sso(
        &self,
        secret: &str,
        state: &str,
        code: &str,
        origin: &RequestOrigin,
    ) -> Result<SsoOutcome, ApiError> {
        let (sso, attempt) = (self.sso()?, self.throttles.by_address(origin.address)?);
        let claims = sso
            .finish(secret, state, code)
            .await
            .inspect_err(|_| attempt.keep())
            .map_err(provider_error)?;
        self.catch_up().await?;
        Ok(
            match self
                .user_of(sso, claims)
                .await?
                .filter(|user| !user.record.is_disabled)
            {
                None => SsoOutcome::NoAccount,
                Some(user) if user.record.second_factor.is_some() => {
                    let purpose = LinkPurpose::SecondFactor {
                        user: user.id,
                        epoch: user.record.epoch,
                    };
                    let token = self
                        .create_link(purpose, self.after_minutes(SECOND_FACTOR_MINUTES))
                        .await?;
                    SsoOutcome::NeedsSecondFactor(link_url("", &token))
                }
                Some(user) => SsoOutcome::SignedIn(self.start_session(&user, origin).await?),
            },
        )
    }

    /// Returns the user who is linked to the subject. A new subject is linked by its address, if both the provider and
    /// this service have confirmed that address, and the account has no other subject of the provider.
    async fn user_of(
        &self,
        sso: &SsoClient,
        claims: SsoClaims,
    ) -> Result<Option<Stored<User>>, ApiError> {
        let (directory, issuer) = (self.directory(), &sso.options.issuer);
        if let Some(identity) =
            directory.by_name::<SsoIdentity>(&SsoIdentity::name(issuer, &claims.subject))
        {
            return Ok(directory.get(identity.record.user));
        }
        let Some(email) = claims.email else {
            return Ok(None);
        };
        let is_linked = |user| {
            directory
                .of_user::<SsoIdentity>(user)
                .iter()
                .any(|it| it.record.issuer == *issuer)
        };
        let user = match directory.user_by_email(&email) {
            Some(user) if user.record.is_email_confirmed && !is_linked(user.id) => user,
            None if sso.options.creates_accounts || self.options.sign_up == SignUpMode::Open => {
                let name = claims.name.replace(char::is_control, " ");
                let name = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
                self.create_user(
                    User::new(email, name, UserLanguage::default()),
                    &anonymous_actor(),
                )
                .await?
            }
            _ => return Ok(None),
        };
        let identity = SsoIdentity {
            user: user.id,
            issuer: issuer.clone(),
            subject: claims.subject,
        };
        self.insert(identity, &actor_of(&user)).await?;
        Ok(Some(user))
    }

    fn sso(&self) -> Result<&SsoClient, ApiError> {
        self.options
            .sso
            .as_ref()
            .ok_or_else(|| ApiError::new(ErrorKind::NotFound, "single sign-on is not set up"))
    }
}

fn provider_error(reason: String) -> ApiError {
    tracing::warn!(reason, "single sign-on failed");
    ApiError::new(ErrorKind::Unavailable, "single sign-on failed")
}

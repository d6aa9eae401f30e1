//! Finds, creates or links the account of a person whom the single sign-on provider has identified.

use ringtail_accounts::{
    AccountLink, Invitation, LinkPurpose, SsoClaims, SsoClient, SsoIdentity, User, random_hex,
};
use ringtail_api_model::{MemberRole, Reauthentication, SignUpMode, UserLanguage};
use ringtail_metadata::{Actor, NAME_BYTES_MAX, Stored};
use ringtail_proto::{ErrorKind, Feature};

use super::{
    AccountService, RequestOrigin, actor_of, anonymous_actor,
    emails::CredentialChange,
    links::{invalid_link, link_url},
};
use crate::{access::ApiCaller, error::ApiError};

/// The time for the provider's pages when linking, and for entering the second factor.
const LINK_MINUTES: i64 = 10;

/// The state of a single sign-on, which the browser keeps until it returns from the provider.
pub struct SsoFlow {
    /// The value from which the state, the nonce and the PKCE verifier are derived.
    pub secret: String,
    /// The token of an invitation, or of a link that adds the identity to an account. It is empty for a plain sign-on.
    pub token: String,
}

impl SsoFlow {
    /// Returns the `state` parameter with which the provider sends the browser back.
    pub fn state(&self) -> String {
        SsoClient::state(&self.secret)
    }
}

/// The result of a single sign-on that the provider has confirmed.
pub enum SsoOutcome {
    /// The cookie of a new session.
    SignedIn(String),
    /// The path of the page that asks for the second factor.
    NeedsSecondFactor(String),
    /// The identity now belongs to the account that asked for it.
    Linked,
}

impl AccountService {
    /// Returns the provider's URL and the flow that the browser must present to [`Self::finish_sso`].
    pub async fn start_sso(&self) -> Result<(String, SsoFlow), ApiError> {
        self.start_flow(String::new()).await
    }

    /// Like [`Self::start_sso`], for a sign-on that accepts an invitation.
    pub async fn start_invited_sso(
        &self,
        token: &str,
        origin: &RequestOrigin,
    ) -> Result<(String, SsoFlow), ApiError> {
        let attempt = self.throttles.by_address(origin.address)?;
        self.catch_up().await?;
        self.invitation(token).inspect_err(|_| attempt.keep())?;
        self.start_flow(token.trim().to_owned()).await
    }

    /// Like [`Self::start_sso`], for a sign-on that adds its identity to the caller's account.
    pub async fn start_linking_sso(
        &self,
        caller: &ApiCaller,
        proof: &Reauthentication,
        origin: &RequestOrigin,
    ) -> Result<(String, SsoFlow), ApiError> {
        self.sso()?;
        self.admin
            .metadata_view
            .check_feature(Feature::AccountChanges)?;
        let user = self.reauthenticate(caller, proof, origin).await?;
        let purpose = LinkPurpose::Identity {
            user: user.id,
            epoch: user.record.epoch,
        };
        self.start_flow(
            self.create_link(purpose, self.after_minutes(LINK_MINUTES))
                .await?,
        )
        .await
    }

    async fn start_flow(&self, token: String) -> Result<(String, SsoFlow), ApiError> {
        let secret = random_hex();
        let url = self
            .sso()?
            .authorization_url(&secret)
            .await
            .map_err(|reason| {
                tracing::warn!(reason, "single sign-on failed");
                ApiError::new(ErrorKind::Unavailable, "single sign-on failed")
            })?;
        Ok((url, SsoFlow { secret, token }))
    }

    /// Verifies the provider's response and signs the person in. An error is meant for the log. Its kind is `Forbidden` if
    /// the person has no usable account and does not get one.
    pub async fn finish_sso(
        &self,
        flow: &SsoFlow,
        state: &str,
        code: &str,
        origin: &RequestOrigin,
    ) -> Result<SsoOutcome, ApiError> {
        let (sso, attempt) = (self.sso()?, self.throttles.by_address(origin.address)?);
        let claims = sso
            .finish(&flow.secret, state, code)
            .await
            .inspect_err(|_| attempt.keep());
        let claims = claims.map_err(|reason| ApiError::new(ErrorKind::Unavailable, reason))?;
        self.admit_identity(&claims, &flow.token, origin)
            .await
            .map_err(|error| {
                let email = claims
                    .email
                    .as_ref()
                    .map_or("no address", |email| email.as_str());
                ApiError::new(
                    error.kind,
                    format!("subject {:?} ({email}): {error}", claims.subject),
                )
            })
    }

    async fn admit_identity(
        &self,
        claims: &SsoClaims,
        token: &str,
        origin: &RequestOrigin,
    ) -> Result<SsoOutcome, ApiError> {
        claims.check_domain(&self.sso()?.options).map_err(refused)?;
        self.catch_up().await?;
        if let Some(link) = self.directory().link(token, self.now()) {
            return self
                .link_on_request(&link, claims)
                .await
                .map(|()| SsoOutcome::Linked);
        }
        let mut invitations = Vec::from_iter(
            (!token.is_empty())
                .then(|| self.invitation(token))
                .transpose()?,
        );
        let user = match self.identity(claims)? {
            Some(identity) => self.user(identity.record.user)?,
            None => {
                let user = match self.user_by_address(claims)? {
                    Some(user) => user,
                    None => self.create_sso_user(claims, &mut invitations).await?,
                };
                self.link_identity(&user, claims).await?;
                user
            }
        };
        if user.record.is_disabled {
            return Err(refused("the account is disabled"));
        }
        // A team's owner adds sites to that team by default, so that role needs the invitation's link.
        invitations.retain(|it| !token.is_empty() || it.record.role < MemberRole::Owner);
        for invitation in &invitations {
            let _turn = self.begin_change().await?;
            self.accept_as(&user, invitation).await?;
        }

        if user.record.second_factor.is_none() {
            return Ok(SsoOutcome::SignedIn(
                self.start_session(&user, origin).await?,
            ));
        }
        let purpose = LinkPurpose::SecondFactor {
            user: user.id,
            epoch: user.record.epoch,
        };
        let token = self
            .create_link(purpose, self.after_minutes(LINK_MINUTES))
            .await?;
        Ok(SsoOutcome::NeedsSecondFactor(link_url("", &token)))
    }

    /// Returns the account with the person's address, if both the provider and this service have confirmed that address.
    fn user_by_address(&self, claims: &SsoClaims) -> Result<Option<Stored<User>>, ApiError> {
        let user = claims
            .verified_email()
            .and_then(|email| self.directory().confirmed_user(email));
        // The provider may have given the address to another person.
        if user.as_ref().is_some_and(|user| self.has_sso(user.id))
            && !self.sso()?.options.trusts_addresses
        {
            let reason = "the account with this address has another subject; if it is the same person, run `ringtail user set --unlink-sso`";
            return Err(refused(reason));
        }
        Ok(user)
    }

    /// Creates an account if the settings or an invitation allow it. Adds the invitations that were mailed to a verified address.
    async fn create_sso_user(
        &self,
        claims: &SsoClaims,
        invitations: &mut Vec<Stored<Invitation>>,
    ) -> Result<Stored<User>, ApiError> {
        let opened = invitations
            .first()
            .map(|it| &it.record)
            .filter(|it| self.may_create_account(it));
        let (email, is_confirmed) = match (opened.map(|it| &it.email), &claims.email) {
            // Only its recipient has the token of a mailed invitation.
            (Some(Some(invited)), Some(email)) if invited == email => (email, true),
            (Some(Some(_)), _) => {
                return Err(refused("the invitation was sent to another address"));
            }
            (Some(None), Some(email)) => (email, claims.verified_email().is_some()),
            _ => (claims.require_verified_email().map_err(refused)?, true),
        };
        if invitations.is_empty() && self.options.sign_up == SignUpMode::Invitation {
            *invitations = self.directory().invitations_to(email, self.now());
        }
        let is_open =
            self.sso()?.options.creates_accounts || self.options.sign_up == SignUpMode::Open;
        if !is_open
            && !invitations
                .iter()
                .any(|it| self.may_create_account(&it.record))
        {
            return Err(refused(
                "no account has confirmed this address, it is not invited, and oidc_creates_accounts is off",
            ));
        }
        let name = claims.name.replace(char::is_control, " ");
        let user = User::new(
            email.clone(),
            &name[..name.floor_char_boundary(NAME_BYTES_MAX)],
            UserLanguage::default(),
        );
        self.create_user(
            User {
                is_email_confirmed: is_confirmed,
                ..user
            },
            &anonymous_actor(),
        )
        .await
    }

    async fn link_on_request(
        &self,
        link: &Stored<AccountLink>,
        claims: &SsoClaims,
    ) -> Result<(), ApiError> {
        let (Some(user), LinkPurpose::Identity { .. }) =
            (self.check_link(&link.record)?, &link.record.purpose)
        else {
            return Err(invalid_link());
        };
        if self
            .identity(claims)?
            .is_some_and(|it| it.record.user != user.id)
        {
            return Err(refused("the identity belongs to another account"));
        }
        self.consume::<AccountLink>(link.id).await?;
        self.link_identity(&user, claims).await?;
        self.announce(&user.record, CredentialChange::Identity);
        Ok(())
    }

    /// Replaces the identity of a user.
    async fn link_identity(&self, user: &Stored<User>, claims: &SsoClaims) -> Result<(), ApiError> {
        let identity = SsoIdentity {
            user: user.id,
            issuer: self.sso()?.options.issuer.clone(),
            subject: claims.subject.clone(),
        };
        self.unlink_sso(user.id, &actor_of(user)).await?;
        self.insert(identity, &actor_of(user)).await?;
        Ok(())
    }

    pub(super) async fn unlink_sso(&self, user: u64, by: &Actor) -> Result<(), ApiError> {
        for identity in self.directory().of_user::<SsoIdentity>(user) {
            self.remove::<SsoIdentity>(identity.id, by).await?;
        }
        Ok(())
    }

    /// Returns true if the user has an identity of the configured provider.
    pub(super) fn has_sso(&self, user: u64) -> bool {
        self.sso().is_ok_and(|sso| {
            self.directory()
                .of_user::<SsoIdentity>(user)
                .iter()
                .any(|it| it.record.issuer == sso.options.issuer)
        })
    }

    fn identity(&self, claims: &SsoClaims) -> Result<Option<Stored<SsoIdentity>>, ApiError> {
        Ok(self.directory().by_name(&SsoIdentity::name(
            &self.sso()?.options.issuer,
            &claims.subject,
        )))
    }

    fn sso(&self) -> Result<&SsoClient, ApiError> {
        self.options
            .sso
            .as_ref()
            .ok_or_else(|| ApiError::new(ErrorKind::NotFound, "single sign-on is not set up"))
    }
}

fn refused(reason: impl std::fmt::Display) -> ApiError {
    ApiError::new(ErrorKind::Forbidden, reason)
}

//! Creates and uses the links that work once: for the first operator, for signing up, for setting a password and for confirming an address.

use ringtail_accounts::{AccountLink, EmailAddress, LinkPurpose, LinkToken, MemberTarget, User};
use ringtail_api_model::{
    AccountLinkDocument, AccountLinkKind, AccountLinkResult, AccountLinkUse, EmailLinkRequest,
    ErrorCode, MemberRole, SignUpMode,
};
use ringtail_metadata::{ClusterRecord, Stored};
use ringtail_proto::{ErrorKind, Feature, UnixMillis};

use super::{
    AccountService, RequestOrigin, actor_of, anonymous_actor,
    emails::{AccountEmail, CredentialChange},
    parse_email,
    users::email_taken,
};
use crate::error::ApiError;

const SETUP_MINUTES: i64 = 24 * 60;
/// The lifetime of a link that is mailed on request.
pub(super) const MAILED_LINK_MINUTES: i64 = 30;

impl AccountService {
    /// Returns a new link that creates the first operator, or `None` once the ring has had an operator or a site. The
    /// link appears in the log, so a ring that is in use must not print a new one.
    pub async fn create_setup_link(&self, base_url: &str) -> Result<Option<String>, ApiError> {
        let view = &self.admin.metadata_view;
        if !view.never_had_a_site() || !view.has_feature(Feature::Accounts) || self.has_operator() {
            return Ok(None);
        }
        let token = self
            .create_link(LinkPurpose::Setup, self.after_minutes(SETUP_MINUTES))
            .await?;
        Ok(Some(link_url(base_url, &token)))
    }

    /// Mails a link that creates an account, or a reminder if the address already has one.
    pub fn sign_up(
        &self,
        request: &EmailLinkRequest,
        origin: &RequestOrigin,
    ) -> Result<(), ApiError> {
        self.check_passwords_allowed()?;
        if self.options.sign_up != SignUpMode::Open {
            return Err(sign_up_closed());
        }
        self.mail_in_background(request, origin, async |service, email| {
            Ok(Some(match service.directory().confirmed_user(&email) {
                Some(_) => AccountEmail::AlreadyRegistered,
                None => AccountEmail::SignUp(
                    service
                        .create_mailed_link(LinkPurpose::SignUp(email))
                        .await?,
                ),
            }))
        })
    }

    /// Mails a link that sets a password, if the address has an account.
    pub fn request_password_reset(
        &self,
        request: &EmailLinkRequest,
        origin: &RequestOrigin,
    ) -> Result<(), ApiError> {
        self.check_passwords_allowed()?;
        self.mail_in_background(request, origin, async |service, email| {
            let Some(user) = service
                .directory()
                .user_by_email(&email)
                .filter(|it| !it.record.is_disabled)
            else {
                return Ok(None);
            };
            // Otherwise access to the mailbox would be a way around the provider.
            if user.record.password_hash.is_none() && service.has_sso(user.id) {
                return Ok(Some(AccountEmail::UseSso));
            }
            let purpose = LinkPurpose::Reset {
                user: user.id,
                epoch: user.record.epoch,
                is_mailed: true,
            };
            Ok(Some(AccountEmail::Reset(
                service.create_mailed_link(purpose).await?,
            )))
        })
    }

    pub(super) async fn create_mailed_link(
        &self,
        purpose: LinkPurpose,
    ) -> Result<String, ApiError> {
        self.create_link(purpose, self.after_minutes(MAILED_LINK_MINUTES))
            .await
    }

    /// Stores a link in place of an earlier one with the same purpose, and returns its token.
    pub(super) async fn create_link(
        &self,
        purpose: LinkPurpose,
        expires: UnixMillis,
    ) -> Result<String, ApiError> {
        let (token, format) = LinkToken::new(expires);
        let link = AccountLink { purpose, token };
        if let Some(former) = self.directory().by_name::<AccountLink>(&link.key().name) {
            self.remove::<AccountLink>(former.id, &anonymous_actor())
                .await?;
        }
        Ok(format(self.insert(link, &anonymous_actor()).await?.id))
    }

    /// Describes a link or an invitation without using it.
    pub async fn inspect_link(&self, token: &str) -> Result<AccountLinkDocument, ApiError> {
        self.catch_up().await?;
        if let Some(recipient) = self.directory().pending_recipient(token, self.now()) {
            return Ok(AccountLinkDocument {
                kind: AccountLinkKind::Recipient,
                email: Some(recipient.record.email.to_string()),
                creates_account: false,
                needs_totp: false,
                offer: None,
            });
        }
        let Some(link) = self.directory().link(token, self.now()) else {
            return self.inspect_invitation(token);
        };
        let user = self.check_link(&link.record)?.map(|user| user.record);
        let (kind, email) = match link.record.purpose {
            LinkPurpose::Setup => (AccountLinkKind::Setup, None),
            LinkPurpose::SignUp(email) => (AccountLinkKind::SignUp, Some(email)),
            LinkPurpose::Reset { .. } => (AccountLinkKind::Reset, None),
            LinkPurpose::SecondFactor { .. } => (AccountLinkKind::SecondFactor, None),
            LinkPurpose::EmailChange { email, .. } => (AccountLinkKind::EmailChange, Some(email)),
            LinkPurpose::Identity { .. } => return Err(invalid_link()),
        };
        Ok(AccountLinkDocument {
            kind,
            creates_account: user.is_none(),
            needs_totp: kind != AccountLinkKind::EmailChange
                && user
                    .as_ref()
                    .is_some_and(|user| user.second_factor.is_some()),
            email: email
                .or(user.map(|user| user.email))
                .map(|email| email.to_string()),
            offer: None,
        })
    }

    /// Uses a link or an invitation, and returns the cookie of a new session if it signs in. Invalid input leaves the link usable.
    pub async fn use_link(
        &self,
        input: &AccountLinkUse,
        origin: &RequestOrigin,
    ) -> Result<(AccountLinkResult, Option<String>), ApiError> {
        let attempt = self.throttles.by_address(origin.address)?;
        self.catch_up().await?;
        if let Some(recipient) = self.directory().pending_recipient(&input.token, self.now()) {
            self.confirm_recipient(recipient.id).await?;
            return Ok(Default::default());
        }
        let result = match self.directory().link(&input.token, self.now()) {
            Some(link) => self
                .use_account_link(link, input, origin)
                .await
                .map(|cookie| (AccountLinkResult::default(), cookie)),
            None => self
                .join_with_new_account(input, origin)
                .await
                .map(|(result, cookie)| (result, Some(cookie))),
        };
        result.inspect_err(|_| attempt.keep())
    }

    async fn use_account_link(
        &self,
        link: Stored<AccountLink>,
        input: &AccountLinkUse,
        origin: &RequestOrigin,
    ) -> Result<Option<String>, ApiError> {
        let cookie = match (self.check_link(&link.record)?, link.record.purpose) {
            (Some(user), LinkPurpose::EmailChange { email, .. }) => {
                self.change_email(&user, &email).await?;
                return Ok(None);
            }
            (Some(user), LinkPurpose::Reset { is_mailed, .. }) => {
                let hash = self
                    .hash_password(&user.record, input.password.as_deref().unwrap_or_default())
                    .await?;
                self.check_second_factor(&user, input.totp.as_deref())
                    .await?;
                self.consume::<AccountLink>(link.id).await?;
                // Someone else may have created the account under this address.
                if is_mailed && !user.record.is_email_confirmed {
                    self.unlink_sso(user.id, &actor_of(&user)).await?;
                }
                let change = |user: &mut User| {
                    user.password_hash = Some(hash.clone());
                    user.is_email_confirmed |= is_mailed;
                };
                self.change_credentials(
                    &user,
                    change,
                    &actor_of(&user),
                    (CredentialChange::Password, "used a password link"),
                    origin,
                )
                .await
            }
            (_, LinkPurpose::Identity { .. }) => Err(invalid_link()),
            (Some(user), _) => {
                self.check_second_factor(&user, input.totp.as_deref())
                    .await?;
                self.consume::<AccountLink>(link.id).await?;
                self.start_session(&user, origin).await
            }
            (None, purpose) => {
                let is_setup = matches!(purpose, LinkPurpose::Setup);
                let email = match purpose {
                    LinkPurpose::SignUp(email) => email,
                    _ => parse_email(input.email.as_deref().unwrap_or_default())?,
                };
                let user = self.prepare_user(email, true, input).await?;
                self.consume::<AccountLink>(link.id).await?;
                let user = self.create_user(user, &anonymous_actor()).await?;
                if is_setup {
                    self.set_role(
                        MemberTarget::Service,
                        user.id,
                        MemberRole::Owner,
                        &actor_of(&user),
                    )
                    .await?;
                }
                self.start_session(&user, origin).await
            }
        };
        cookie.map(Some)
    }

    /// Fails if a later change has invalidated the link. Returns the link's user, unless it creates an account.
    pub(super) fn check_link(&self, link: &AccountLink) -> Result<Option<Stored<User>>, ApiError> {
        if matches!(
            link.purpose,
            LinkPurpose::SignUp(_) | LinkPurpose::Reset { .. }
        ) {
            self.check_passwords_allowed()?;
        }
        let is_valid = match &link.purpose {
            LinkPurpose::Setup => !self.has_operator(),
            LinkPurpose::SignUp(email) => {
                self.options.sign_up == SignUpMode::Open
                    && self.directory().confirmed_user(email).is_none()
            }
            LinkPurpose::EmailChange { email, .. }
                if self.directory().confirmed_user(email).is_some() =>
            {
                return Err(email_taken());
            }
            LinkPurpose::Reset { user, epoch, .. }
            | LinkPurpose::SecondFactor { user, epoch }
            | LinkPurpose::EmailChange { user, epoch, .. }
            | LinkPurpose::Identity { user, epoch } => {
                let user = self.directory().get::<User>(*user);
                let user =
                    user.filter(|user| user.record.epoch == *epoch && !user.record.is_disabled);
                return user.map(Some).ok_or_else(invalid_link);
            }
        };
        is_valid.then_some(None).ok_or_else(invalid_link)
    }

    /// Validates the input for a new account, and returns its record.
    pub(super) async fn prepare_user(
        &self,
        email: EmailAddress,
        is_confirmed: bool,
        input: &AccountLinkUse,
    ) -> Result<User, ApiError> {
        let mut user = User::new(
            email,
            input.name.as_deref().unwrap_or_default(),
            input.language,
        );
        user.is_email_confirmed = is_confirmed;
        user.validate()?;
        user.password_hash = Some(
            self.hash_password(&user, input.password.as_deref().unwrap_or_default())
                .await?,
        );
        match self.directory().user_by_email(&user.email) {
            Some(other) if other.record.is_email_confirmed || !is_confirmed => Err(email_taken()),
            _ => Ok(user),
        }
    }

    /// Removes the record of a link. Fails if another request has used the link first.
    pub(super) async fn consume<T: ClusterRecord>(&self, id: u64) -> Result<(), ApiError> {
        self.remove::<T>(id, &anonymous_actor())
            .await?
            .then_some(())
            .ok_or_else(invalid_link)
    }

    fn has_operator(&self) -> bool {
        !self.directory().members(MemberTarget::Service).is_empty()
    }
}

/// Returns the URL of a link. The token is in the fragment, so servers and their logs do not see it.
pub(super) fn link_url(base_url: &str, token: &str) -> String {
    format!("{base_url}/-/link#{token}")
}

pub(super) fn invalid_link() -> ApiError {
    ApiError::new(
        ErrorKind::NotFound,
        "this link has expired or was already used",
    )
    .with_code(ErrorCode::InvalidLink)
}

pub(super) fn sign_up_closed() -> ApiError {
    let error = ApiError::new(
        ErrorKind::Forbidden,
        "accounts cannot be created this way on this service",
    );
    error.with_code(ErrorCode::SignUpClosed)
}

//! The changes that users make to their own accounts.

use ringtail_accounts::{SecondFactor, TotpSecret, TotpUse, User};
use ringtail_api_model::{
    AccountPatch, PasswordChange, Reauthentication, RecoveryCodeList, TotpSetupDocument,
    UserDocument,
};
use ringtail_metadata::{Actor, MetadataError, Stored};
use ringtail_proto::ErrorKind;

use super::{
    AccountService, RequestOrigin,
    emails::CredentialChange,
    sign_in::{as_forbidden, wrong_code},
};
use crate::{access::ApiCaller, error::ApiError};

impl AccountService {
    /// Returns the caller's account, or `None` for a key or link.
    pub fn own_document(&self, caller: &ApiCaller) -> Option<UserDocument> {
        Some(self.user_document(self.directory().get(caller.account()?.user)?))
    }

    /// Changes the caller's name or language.
    pub async fn change_account(
        &self,
        caller: &ApiCaller,
        patch: AccountPatch,
    ) -> Result<UserDocument, ApiError> {
        let (_, user) = self
            .admin
            .access
            .current_session(caller.require_account()?)?;
        let change = |user: &mut User| {
            if let Some(name) = &patch.name {
                name.trim().clone_into(&mut user.name);
            }
            user.language = patch.language.unwrap_or(user.language);
        };
        Ok(self.user_document(
            self.update_user(&user, change, &caller.actor(), "changed the profile")
                .await?,
        ))
    }

    /// Changes the caller's password and ends all sessions. Returns the cookie of a new one.
    pub async fn change_password(
        &self,
        caller: &ApiCaller,
        change: PasswordChange,
        origin: &RequestOrigin,
    ) -> Result<String, ApiError> {
        let PasswordChange {
            password,
            totp,
            new_password,
        } = change;
        self.check_passwords_allowed()?;
        // The new password is checked first, so that a weak one does not use up the code.
        let (_, user) = self
            .admin
            .access
            .current_session(caller.require_account()?)?;
        let attempt = self.throttles.by_address(origin.address)?;
        let hash = self.hash_password(&user.record, &new_password).await;
        attempt.keep();
        let hash = hash?;
        let user = self
            .reauthenticate(caller, &Reauthentication { password, totp }, origin)
            .await?;
        let change = |user: &mut User| user.password_hash = Some(hash.clone());
        self.change_credentials(
            &user,
            change,
            &caller.actor(),
            (CredentialChange::Password, "changed the password"),
            origin,
        )
        .await
    }

    /// Creates a secret for an authenticator app.
    pub async fn start_totp(
        &self,
        caller: &ApiCaller,
        proof: &Reauthentication,
        origin: &RequestOrigin,
    ) -> Result<TotpSetupDocument, ApiError> {
        let (user, secret) = (
            self.reauthenticate(caller, proof, origin).await?,
            TotpSecret::random(),
        );
        let change = |user: &mut User| user.pending_totp = Some(secret.clone());
        self.update_user(
            &user,
            change,
            &caller.actor(),
            "began to set up a second factor",
        )
        .await?;
        Ok(TotpSetupDocument {
            secret: secret.expose().to_owned(),
            url: secret.url(&user.record.email),
        })
    }

    /// Enables the new secret and ends all sessions. Returns the recovery codes and the cookie of a new session.
    pub async fn enable_totp(
        &self,
        caller: &ApiCaller,
        code: &str,
        origin: &RequestOrigin,
    ) -> Result<(RecoveryCodeList, String), ApiError> {
        self.catch_up().await?;
        let (_, user) = self
            .admin
            .access
            .current_session(caller.require_account()?)?;
        let secret = user.record.pending_totp.clone();
        let secret = secret.ok_or_else(|| {
            ApiError::new(ErrorKind::Conflict, "there is no new secret to enable")
        })?;
        let attempt = self.throttles.code(user.id)?;
        let Some(step) = secret.step_of(code, self.now()) else {
            attempt.keep();
            return Err(as_forbidden(wrong_code()));
        };
        // The steps that were used with a former secret do not apply to this one.
        for former in self.directory().of_user::<TotpUse>(user.id) {
            self.remove::<TotpUse>(former.id, &caller.actor()).await?;
        }
        self.use_step(&user, step).await?;
        let (factor, recovery_codes) = SecondFactor::new(secret);
        let change = |user: &mut User| user.second_factor = Some(factor.clone());
        let cookie = self
            .change_credentials(
                &user,
                change,
                &caller.actor(),
                (
                    CredentialChange::SecondFactorEnabled,
                    "enabled a second factor",
                ),
                origin,
            )
            .await?;
        Ok((RecoveryCodeList { recovery_codes }, cookie))
    }

    /// Removes the second factor and ends all sessions. Returns the cookie of a new one.
    pub async fn disable_totp(
        &self,
        caller: &ApiCaller,
        proof: &Reauthentication,
        origin: &RequestOrigin,
    ) -> Result<String, ApiError> {
        let user = self.reauthenticate(caller, proof, origin).await?;
        let change = |user: &mut User| user.second_factor = None;
        self.change_credentials(
            &user,
            change,
            &caller.actor(),
            (
                CredentialChange::SecondFactorRemoved,
                "removed the second factor",
            ),
            origin,
        )
        .await
    }

    /// Replaces the recovery codes.
    pub async fn renew_recovery_codes(
        &self,
        caller: &ApiCaller,
        proof: &Reauthentication,
        origin: &RequestOrigin,
    ) -> Result<RecoveryCodeList, ApiError> {
        let user = self.reauthenticate(caller, proof, origin).await?;
        let factor = user.record.second_factor.clone();
        let factor = factor.ok_or_else(|| {
            ApiError::new(ErrorKind::Conflict, "the account has no second factor")
        })?;
        let (factor, recovery_codes) = SecondFactor::new(factor.secret);
        let change = |user: &mut User| user.second_factor = Some(factor.clone());
        self.update_user(
            &user,
            change,
            &caller.actor(),
            "replaced the recovery codes",
        )
        .await?;
        self.announce(&user.record, CredentialChange::RecoveryCodes);
        Ok(RecoveryCodeList { recovery_codes })
    }

    /// Deletes the caller's account.
    pub async fn delete_account(
        &self,
        caller: &ApiCaller,
        proof: &Reauthentication,
        origin: &RequestOrigin,
    ) -> Result<(), ApiError> {
        // This is checked first, so that a failure does not use up the code.
        self.teams_to_delete(caller.require_account()?.user)?;
        let user = self.reauthenticate(caller, proof, origin).await?;
        self.delete_user(user.id, &caller.actor()).await
    }

    pub(super) async fn hash_password(
        &self,
        user: &User,
        password: &str,
    ) -> Result<String, ApiError> {
        Ok(self
            .admin
            .passwords
            .hash_new(password, &[user.email.as_str(), &user.name])
            .await?)
    }

    /// Changes a credential and revokes all sessions and links in the same write. Returns the cookie of a new session.
    pub(super) async fn change_credentials(
        &self,
        user: &Stored<User>,
        change: impl Fn(&mut User),
        by: &Actor,
        (kind, why): (CredentialChange, &str),
        origin: &RequestOrigin,
    ) -> Result<String, ApiError> {
        let change = |user: &mut User| {
            change(user);
            user.pending_totp = None;
            user.epoch += 1;
        };
        let user = self.update_user(user, change, by, why).await?;
        self.announce(&user.record, kind);
        self.start_session(&user, origin).await
    }

    /// Changes a user. Fails if the sessions were revoked since `user` was read, because the request is then no longer
    /// authorized.
    pub(super) async fn update_user(
        &self,
        user: &Stored<User>,
        change: impl Fn(&mut User),
        by: &Actor,
        why: &str,
    ) -> Result<Stored<User>, ApiError> {
        let checked = |current: &mut User| {
            if current.epoch == user.record.epoch {
                change(current);
                Ok(())
            } else {
                Err(MetadataError::ClusterRecordChanged {
                    kind: "user".to_owned(),
                    id: user.id,
                })
            }
        };
        Ok(self
            .admin
            .metadata
            .update_cluster_record(user.id, checked, by, why)
            .await?)
    }
}

//! Checks credentials, and creates and revokes sessions.

use ringtail_accounts::{Session, SessionCookie, TotpUse, User};
use ringtail_api_model::{AccountSessionDocument, AccountSessionList, ErrorCode, Reauthentication};
use ringtail_metadata::{MetadataError, SharedLinkRef, Stored};
use ringtail_proto::ErrorKind;

use super::{AccountService, RequestOrigin, actor_of, not_found, parse_email};
use crate::{access::ApiCaller, error::ApiError, wire::api_time};

/// The number of sessions of one user. A further sign-in ends the oldest.
const SESSIONS_MAX: usize = 50;
/// How long after signing in a user without a password may make a sensitive change.
const RECENT_SIGN_IN_MS: i64 = 10 * 60_000;

impl AccountService {
    /// Checks an email address, a password and the second factor, and returns the cookie of a new session.
    pub async fn sign_in(
        &self,
        email: &str,
        password: &str,
        totp: Option<&str>,
        origin: &RequestOrigin,
    ) -> Result<String, ApiError> {
        self.check_passwords_allowed()?;
        let email = parse_email(email)?;
        // A client that is over its limit must not cause a request to the leader.
        drop(self.throttles.by_address(origin.address)?);
        self.catch_up().await?;
        let user = self
            .directory()
            .user_by_email(&email)
            .filter(|user| !user.record.is_disabled);
        self.check_password(
            email.as_str(),
            user.as_ref().map(|user| &user.record),
            password,
            origin,
        )
        .await?;
        let user = user.ok_or_else(wrong_password)?;
        self.check_second_factor(&user, totp).await?;
        self.start_session(&user, origin).await
    }

    /// Checks the password of a shared link, and returns the secret that opens the link. Any other secret is returned
    /// unchanged.
    pub async fn unlock_link(
        &self,
        secret: &str,
        password: &str,
        origin: &RequestOrigin,
    ) -> Result<String, ApiError> {
        let view = &self.admin.metadata_view;
        let Some((hash, unlocked)) = SharedLinkRef::password_check(view, secret, self.now()) else {
            return Ok(secret.to_owned());
        };
        self.verify(&hash, Some(&hash), password, origin)
            .await
            .map(|()| unlocked)
    }

    async fn check_password(
        &self,
        email: &str,
        user: Option<&User>,
        password: &str,
        origin: &RequestOrigin,
    ) -> Result<(), ApiError> {
        // With the epoch in the key, setting a new password also ends a lockout.
        let account = format!("{email} {}", user.map_or(0, |user| user.epoch));
        self.verify(
            &account,
            user.and_then(|user| user.password_hash.as_deref()),
            password,
            origin,
        )
        .await
    }

    async fn verify(
        &self,
        account: &str,
        hash: Option<&str>,
        password: &str,
        origin: &RequestOrigin,
    ) -> Result<(), ApiError> {
        let attempt = self.throttles.password(account, origin.address);
        let attempt =
            attempt.and_then(|attempt| self.throttles.password_check(account).map(|()| attempt));
        let attempt = attempt.inspect_err(|_| count_check("throttled"))?;
        if self.admin.passwords.verify(password, hash).await? {
            count_check("right");
            return Ok(());
        }
        attempt.keep();
        count_check("wrong");
        Err(wrong_password())
    }

    /// Checks and uses up a TOTP code or a recovery code, if the user has a second factor.
    pub(super) async fn check_second_factor(
        &self,
        user: &Stored<User>,
        code: Option<&str>,
    ) -> Result<(), ApiError> {
        let Some(factor) = &user.record.second_factor else {
            return Ok(());
        };
        let Some(code) = code.filter(|code| !code.trim().is_empty()) else {
            let error = ApiError::new(
                ErrorKind::Unauthenticated,
                "a code from the authenticator app is required",
            );
            return Err(error.with_code(ErrorCode::TotpRequired));
        };
        let attempt = self.throttles.code(user.id)?;
        let is_valid = match factor.secret.step_of(code, self.now()) {
            Some(step) => self.use_step(user, step).await?,
            None => {
                factor.clone().use_recovery_code(code) && self.use_recovery_code(user, code).await?
            }
        };
        if is_valid {
            return Ok(());
        }
        attempt.keep();
        Err(wrong_code())
    }

    /// Records the use of a time step. Returns `false` if this step or a later one was already used.
    pub(super) async fn use_step(&self, user: &Stored<User>, step: u64) -> Result<bool, ApiError> {
        let actor = actor_of(user);
        let written = match self.directory().of_user::<TotpUse>(user.id).pop() {
            None => {
                self.insert(
                    TotpUse {
                        user: user.id,
                        step,
                    },
                    &actor,
                )
                .await
            }
            Some(last) => {
                let advance = |last: &mut TotpUse| {
                    if std::mem::replace(&mut last.step, step) < step {
                        Ok(())
                    } else {
                        Err(already_used())
                    }
                };
                self.admin
                    .metadata
                    .update_cluster_record(last.id, advance, &actor, "")
                    .await
            }
        };
        is_first_use(written)
    }

    async fn use_recovery_code(&self, user: &Stored<User>, code: &str) -> Result<bool, ApiError> {
        let remove = |user: &mut User| {
            let is_removed = user
                .second_factor
                .as_mut()
                .is_some_and(|factor| factor.use_recovery_code(code));
            is_removed.then_some(()).ok_or_else(already_used)
        };
        let (metadata, actor) = (&self.admin.metadata, actor_of(user));
        is_first_use(
            metadata
                .update_cluster_record(user.id, remove, &actor, "used a recovery code")
                .await,
        )
    }

    /// Checks the credentials of a signed-in user again, and returns the user. A failure has status 403, because the
    /// session itself is still valid.
    pub(super) async fn reauthenticate(
        &self,
        caller: &ApiCaller,
        proof: &Reauthentication,
        origin: &RequestOrigin,
    ) -> Result<Stored<User>, ApiError> {
        self.catch_up().await?;
        let (session, user) = self
            .admin
            .access
            .current_session(caller.require_account()?)?;
        let check = async {
            if user.record.password_hash.is_some() && !self.is_sso_required() {
                let password = proof.password.as_deref().unwrap_or_default();
                self.check_password(
                    user.record.email.as_str(),
                    Some(&user.record),
                    password,
                    origin,
                )
                .await?;
            } else if self.now().0 - session.made_at.0 > RECENT_SIGN_IN_MS {
                let error =
                    ApiError::new(ErrorKind::Forbidden, "sign in again to make this change");
                return Err(error.with_code(ErrorCode::SignInAgain));
            }
            self.check_second_factor(&user, proof.totp.as_deref()).await
        };
        check.await.map_err(as_forbidden)?;
        Ok(user)
    }

    /// Creates a session and returns its cookie.
    pub(super) async fn start_session(
        &self,
        user: &Stored<User>,
        origin: &RequestOrigin,
    ) -> Result<String, ApiError> {
        let (actor, sessions) = (actor_of(user), self.directory().of_user::<Session>(user.id));
        for oldest in sessions.iter().rev().skip(SESSIONS_MAX - 1) {
            self.remove::<Session>(oldest.id, &actor).await?;
        }
        let (session, cookie) = Session::new(user, &origin.user_agent, self.now());
        let session = self.insert(session, &actor).await?;
        tracing::info!(user = user.id, session = session.id, "signed in");
        Ok(cookie)
    }

    /// Revokes the session in a cookie, if it holds one.
    pub async fn sign_out(&self, cookie: &str) -> Result<(), ApiError> {
        let Some(cookie) = SessionCookie::parse(cookie) else {
            return Ok(());
        };
        self.catch_up().await?;
        match self.directory().session(&cookie) {
            Some(session) => self
                .remove::<Session>(session.id, &super::anonymous_actor())
                .await
                .map(drop),
            None => Ok(()),
        }
    }

    /// Lists the caller's valid sessions.
    pub async fn sessions(&self, caller: &ApiCaller) -> Result<AccountSessionList, ApiError> {
        self.catch_up().await?;
        let (current, user) = self
            .admin
            .access
            .current_session(caller.require_account()?)?;
        let sessions = self
            .directory()
            .of_user::<Session>(user.id)
            .into_iter()
            .rev();
        let sessions = sessions.filter(|it| it.record.is_valid(&user.record, self.now()));
        let sessions = sessions.map(|it| AccountSessionDocument {
            id: it.id,
            created: api_time(it.made_at),
            expires: api_time(it.record.expires),
            user_agent: it.record.user_agent,
            current: it.id == current.id,
        });
        Ok(AccountSessionList {
            sessions: sessions.collect(),
        })
    }

    /// Revokes one of the caller's sessions.
    pub async fn revoke_session(&self, caller: &ApiCaller, id: u64) -> Result<(), ApiError> {
        self.catch_up().await?;
        let user = caller.require_account()?.user;
        let session = self
            .directory()
            .get::<Session>(id)
            .filter(|it| it.record.user == user);
        self.remove::<Session>(
            session.ok_or_else(|| not_found("session"))?.id,
            &caller.actor(),
        )
        .await
        .map(drop)
    }

    /// Revokes all sessions of the caller except the current one.
    pub async fn revoke_other_sessions(&self, caller: &ApiCaller) -> Result<(), ApiError> {
        self.catch_up().await?;
        let account = caller.require_account()?;
        for session in self.directory().of_user::<Session>(account.user) {
            if session.id != account.session {
                self.remove::<Session>(session.id, &caller.actor()).await?;
            }
        }
        Ok(())
    }
}

fn count_check(outcome: &'static str) {
    metrics::counter!("ringtail_password_checks_total", "outcome" => outcome).increment(1);
}

fn wrong_password() -> ApiError {
    ApiError::new(
        ErrorKind::Unauthenticated,
        "the email address or password is wrong",
    )
    .with_code(ErrorCode::WrongPassword)
}

pub(super) fn wrong_code() -> ApiError {
    ApiError::new(
        ErrorKind::Unauthenticated,
        "the code is wrong or was already used",
    )
    .with_code(ErrorCode::WrongTotp)
}

pub(super) fn as_forbidden(error: ApiError) -> ApiError {
    match error.kind {
        ErrorKind::Unauthenticated => ApiError {
            kind: ErrorKind::Forbidden,
            ..error
        },
        _ => error,
    }
}

/// Returns the error that also results when two nodes insert the first [`TotpUse`] of a user.
fn already_used() -> MetadataError {
    MetadataError::RecordExists {
        kind: "code".to_owned(),
        id: 0,
    }
}

fn is_first_use<T>(written: Result<T, MetadataError>) -> Result<bool, ApiError> {
    match written {
        Ok(_) => Ok(true),
        Err(MetadataError::RecordExists { .. }) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

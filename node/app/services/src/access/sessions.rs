//! Authenticates the cookie of a browser.

use std::sync::Arc;

use ringtail_accounts::{Session, SessionCookie, User};
use ringtail_metadata::Stored;
use ringtail_proto::ErrorKind;

use super::{AccessControl, AccountCaller, ApiCaller};
use crate::error::ApiError;

impl AccessControl {
    /// Authenticates the value of a cookie, which holds a session, a key or a shared link.
    pub async fn authenticate_cookie(&self, value: &str) -> Result<ApiCaller, ApiError> {
        let Some(cookie) = SessionCookie::parse(value) else {
            return self.authenticate(value);
        };
        self.lease.require_recent().await?;
        if self.directory().session(&cookie).is_none() {
            // Another node may have just created the session.
            self.lease.require_current().await?;
        }
        let session = self.directory().session(&cookie);
        let session = session.filter(|session| session.record.accepts(&cookie, self.now()));
        let session = session.ok_or_else(session_ended)?;
        let user = self.user_of(&session.record)?;
        Ok(ApiCaller::Account(Arc::new(AccountCaller {
            user: user.id,
            session: session.id,
            email: user.record.email.to_string(),
            view: Arc::clone(&self.metadata_view),
        })))
    }

    /// Returns the renewed value of an authenticated cookie.
    pub fn renew_cookie(&self, value: &str) -> String {
        let renewed = SessionCookie::parse(value).and_then(|cookie| {
            let session = self.directory().session(&cookie)?;
            Some(session.record.renew(&cookie, self.now()))
        });
        renewed.unwrap_or_else(|| value.to_owned())
    }

    /// Returns the session and the user of a caller. Fails if the session has ended since it was authenticated.
    pub(crate) fn current_session(
        &self,
        account: &AccountCaller,
    ) -> Result<(Stored<Session>, Stored<User>), ApiError> {
        let session = self
            .directory()
            .get::<Session>(account.session)
            .ok_or_else(session_ended)?;
        let user = self.user_of(&session.record)?;
        Ok((session, user))
    }

    fn user_of(&self, session: &Session) -> Result<Stored<User>, ApiError> {
        let user = self.directory().get::<User>(session.user);
        user.filter(|user| session.is_valid(&user.record, self.now()))
            .ok_or_else(session_ended)
    }
}

fn session_ended() -> ApiError {
    ApiError::new(
        ErrorKind::Unauthenticated,
        "the session has ended; sign in again",
    )
}

//! Sends the emails about accounts, and retries them after temporary failures.
//!
//! A waiting email is only in this node's memory, because the secret of its link must not be stored.

use std::{sync::Arc, time::Duration};

use ringtail_accounts::{EmailAddress, User, random_hex};
use ringtail_api_model::{EmailLinkRequest, ErrorCode, UserLanguage};
use ringtail_proto::ErrorKind;
use ringtail_runtime::Backoff;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    task::JoinHandle,
    time::{sleep, timeout},
};

use super::{
    AccountService, RequestOrigin, conflict,
    emails::{AccountEmail, CredentialChange},
    parse_email,
};
use crate::error::ApiError;

const QUEUED_MAX: usize = 10_000;
const CONNECTIONS_MAX: usize = 64;
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_mins(4));
/// The last attempt is about 24 minutes after the first. That outlasts greylisting, and a link is then still valid.
const ATTEMPTS_MAX: u32 = 13;
/// How long the sender of an invitation waits to hear of a rejected address.
const REJECTION_WAIT: Duration = Duration::from_secs(5);

/// Sends emails through the operator's SMTP server.
#[async_trait::async_trait]
pub trait AccountMailer: Send + Sync {
    /// Makes one attempt to send a plain-text email. `id` is the same in all its attempts.
    async fn send(&self, id: &str, to: &str, subject: &str, text: String) -> Result<(), MailError>;
}

/// The failure of an attempt to send an email.
pub struct MailError {
    /// The reason, for the log.
    pub reason: String,
    /// True if another attempt would fail in the same way.
    pub is_permanent: bool,
}

pub(super) struct MailQueue {
    places: Arc<Semaphore>,
    connections: Semaphore,
}

impl Default for MailQueue {
    fn default() -> Self {
        Self {
            places: Arc::new(Semaphore::new(QUEUED_MAX)),
            connections: Semaphore::new(CONNECTIONS_MAX),
        }
    }
}

impl AccountService {
    /// Composes and sends an email after the response, so that neither the response nor its timing reveals whether the
    /// address has an account.
    pub(super) fn mail_in_background<F>(
        &self,
        request: &EmailLinkRequest,
        origin: &RequestOrigin,
        compose: impl FnOnce(Self, EmailAddress) -> F + Send + 'static,
    ) -> Result<(), ApiError>
    where
        F: Future<Output = Result<Option<AccountEmail>, ApiError>> + Send,
    {
        self.mailer()?;
        let (to, language, service) =
            (parse_email(&request.email)?, request.language, self.clone());
        self.throttles
            .anonymous_email(to.as_str(), origin.address)?;
        let place = self.place_in_queue()?;
        tokio::spawn(async move {
            let send = async {
                service.catch_up().await?;
                match compose(service.clone(), to.clone()).await? {
                    Some(email) => service.deliver(&to, language, &email).await,
                    None => Ok(()),
                }
            };
            if let Err(error) = send.await {
                tracing::warn!(%error, "a requested account email was not sent");
            }
            drop(place);
        });
        Ok(())
    }

    /// Queues an email. Fails if the server rejects it for good within a few seconds.
    pub(super) async fn send_email(
        &self,
        to: &EmailAddress,
        language: UserLanguage,
        email: AccountEmail,
    ) -> Result<(), ApiError> {
        match timeout(REJECTION_WAIT, self.queue_email(to, language, email)?).await {
            Ok(sent) => sent.map_err(ApiError::internal)?,
            Err(_elapsed) => Ok(()),
        }
    }

    /// Tells a user of a change, if the node sends emails and the address is confirmed.
    pub(super) fn announce(&self, user: &User, change: CredentialChange) {
        if self.options.mail.is_none() || !user.is_email_confirmed {
            return;
        }
        let queued = self
            .throttles
            .announcement(user.email.as_str())
            .and_then(|()| {
                self.queue_email(&user.email, user.language, AccountEmail::Changed(change))
            });
        if let Err(error) = queued {
            tracing::warn!(%error, "a user was not told of a changed credential");
        }
    }

    /// Sends an email in the background. Dropping the handle does not cancel it.
    pub(super) fn queue_email(
        &self,
        to: &EmailAddress,
        language: UserLanguage,
        email: AccountEmail,
    ) -> Result<JoinHandle<Result<(), ApiError>>, ApiError> {
        let (place, service, to) = (self.place_in_queue()?, self.clone(), to.clone());
        Ok(tokio::spawn(async move {
            let _place = place;
            service.deliver(&to, language, &email).await
        }))
    }

    fn place_in_queue(&self) -> Result<OwnedSemaphorePermit, ApiError> {
        Arc::clone(&self.mail_queue.places)
            .try_acquire_owned()
            .map_err(|_| {
                ApiError::new(
                    ErrorKind::Overloaded,
                    "too many emails are being sent; try again later",
                )
            })
    }

    async fn deliver(
        &self,
        to: &EmailAddress,
        language: UserLanguage,
        email: &AccountEmail,
    ) -> Result<(), ApiError> {
        let (mailer, base_url) = self.mailer()?;
        let ((subject, text), mut id) = (email.render(language, base_url), random_hex());
        id.truncate(32);
        for attempt in 1..=ATTEMPTS_MAX {
            let connection = self.mail_queue.connections.acquire().await;
            let Err(MailError {
                reason,
                is_permanent,
            }) = mailer.send(&id, to.as_str(), subject, text.clone()).await
            else {
                return Ok(());
            };
            drop(connection);
            let will_retry = !is_permanent && attempt < ATTEMPTS_MAX;
            tracing::warn!(
                reason,
                attempt,
                will_retry,
                "the SMTP server did not accept an account email"
            );
            if !will_retry {
                break;
            }
            sleep(BACKOFF.after(attempt)).await;
        }
        Err(ApiError::new(
            ErrorKind::Unavailable,
            "the email could not be sent; check the address or try again later",
        ))
    }

    pub(super) fn mailer(&self) -> Result<&(Arc<dyn AccountMailer>, String), ApiError> {
        self.options.mail.as_ref().ok_or_else(|| {
            conflict(
                ErrorCode::NoMail,
                "email is not set up; ask your administrator",
            )
        })
    }
}

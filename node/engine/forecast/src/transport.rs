//! Delivery of notices by email and webhook.

use std::{fmt::Display, time::Duration};

use jiff::Timestamp;
use ringtail_metadata::{Alert, MetadataError, Notice, Notifier, Site, Stored};
use ringtail_proto::{ErrorKind, UnixMillis};
use tokio::time::timeout;

use crate::{
    Email, EmailLinks, ForecastError, Mailer, SigningKey, WebhookClient,
    alerting::test_notice,
    format,
    mail::{MailHeaders, parse_address},
    quota::SendQuota,
    unsubscribe, webhook_body,
};

const NO_MAIL: &str =
    "email is not configured on this node; the operator must set smtp_server and mail_from";

/// The channels through which a node delivers notices.
pub struct NotificationTransport {
    /// The mailer, or `None` if no SMTP server is configured.
    pub mailer: Option<Mailer>,
    webhooks: WebhookClient,
    public_url: Option<String>,
    pub(crate) quota: SendQuota,
}

/// A notice together with its origin.
pub(crate) struct OutgoingNotice<'a, T> {
    pub(crate) site: &'a Site,
    pub(crate) owner: &'a Stored<T>,
    pub(crate) notice: &'a Notice,
    /// `None` while a node of the ring is below feature level 7.
    pub(crate) key: Option<&'a SigningKey>,
}

/// The reason why a delivery attempt failed.
#[derive(Clone, Debug)]
pub(crate) struct DeliveryError {
    pub(crate) message: String,
    /// True if retrying would fail in the same way.
    pub(crate) is_permanent: bool,
    /// The delay that the receiver requested before the next attempt.
    pub(crate) retry_after: Duration,
}

impl DeliveryError {
    pub(crate) fn temporary(message: impl Display) -> Self {
        let message = format::sanitize(&message.to_string());
        Self {
            message,
            is_permanent: false,
            retry_after: Duration::ZERO,
        }
    }

    pub(crate) fn permanent(message: impl Display) -> Self {
        Self {
            is_permanent: true,
            ..Self::temporary(message)
        }
    }
}

impl NotificationTransport {
    /// Creates the transport. Without the dashboard's `public_url`, messages have no links.
    #[must_use]
    pub fn new(
        mailer: Option<Mailer>,
        webhooks: WebhookClient,
        public_url: Option<String>,
    ) -> Self {
        Self {
            mailer,
            webhooks,
            public_url,
            quota: SendQuota::default(),
        }
    }

    /// Rejects recipients that this node can never reach.
    ///
    /// # Errors
    ///
    /// Fails if there is no recipient, if an address is invalid or not allowed, or if there are email recipients but no SMTP server.
    pub fn check(&self, record: &impl Notifier) -> Result<(), ForecastError> {
        if record.mail().is_empty() && record.webhook().is_none() {
            return Err(MetadataError::InvalidField {
                field: "mail".to_owned(),
                reason: "an email address or a webhook is required".to_owned(),
            }
            .into());
        }
        if let Some(webhook) = record.webhook() {
            self.webhooks.check(webhook)?;
        }
        for to in record.mail() {
            parse_address(to)?;
        }
        if self.mailer.is_none() && !record.mail().is_empty() {
            Err(ForecastError::new(ErrorKind::Conflict, NO_MAIL))
        } else {
            Ok(())
        }
    }

    /// Posts a test notification to an alert's webhook, once. Returns the reason if the delivery failed.
    ///
    /// # Errors
    ///
    /// Fails if the alert has no webhook, or if the site has used up its attempts for this hour.
    pub async fn send_test(
        &self,
        site: &Site,
        alert: &Stored<Alert>,
        key: Option<&SigningKey>,
        now: UnixMillis,
    ) -> Result<Option<String>, ForecastError> {
        if alert.record.webhook.is_none() {
            return Err(ForecastError::invalid("the alert has no webhook"));
        }
        let now = Timestamp::from_millisecond(now.0)?;
        if !self.quota.try_acquire(site.id, now) {
            let message = "the site has sent too many notifications in this hour";
            return Err(ForecastError::new(ErrorKind::RateLimited, message));
        }
        let outgoing = OutgoingNotice {
            site,
            owner: alert,
            notice: &test_notice(site.id, alert, now),
            key,
        };
        let sent = self.send_webhook(&outgoing, now).await;
        Ok(sent.err().map(|error| error.message))
    }

    /// Sends an email to the recipient with this index in the notice's deliveries.
    pub(crate) async fn send_email<T>(
        &self,
        outgoing: &OutgoingNotice<'_, T>,
        email: &Email,
        (index, to): (usize, &str),
    ) -> Result<(), DeliveryError> {
        let mailer = self
            .mailer
            .as_ref()
            .ok_or_else(|| DeliveryError::temporary(NO_MAIL))?;
        let token = outgoing
            .key
            .map(|key| unsubscribe::token(key, outgoing.site.id, outgoing.owner, to));
        let links = EmailLinks {
            dashboard: self.dashboard_link(outgoing.site),
            unsubscribe: token
                .and_then(|token| self.link(&format!("{}/{token}", unsubscribe::PATH))),
        };
        let id = format!("{}.{index}", outgoing.notice.id);
        let headers = MailHeaders {
            to,
            id: &id,
            date: outgoing.notice.at,
        };
        mailer.send(email, &links, &headers).await
    }

    pub(crate) async fn send_webhook<T: Notifier>(
        &self,
        outgoing: &OutgoingNotice<'_, T>,
        now: Timestamp,
    ) -> Result<(), DeliveryError> {
        let OutgoingNotice {
            site,
            owner,
            notice,
            key,
        } = *outgoing;
        let url = self
            .webhooks
            .check(owner.record.webhook().unwrap_or_default());
        let url = url.map_err(DeliveryError::permanent)?;
        let format = owner
            .record
            .webhook_format()
            .unwrap_or_else(|| webhook_body::infer_format(&url));
        let link = self.dashboard_link(site);
        let body = webhook_body::body(
            format,
            &site.domain.to_string(),
            owner,
            notice,
            link.as_deref(),
        );
        let secret = key.map(|key| key.webhook_secret(site.id, owner));
        self.webhooks
            .send(url, &notice.id, &body, secret, now)
            .await
    }

    fn dashboard_link(&self, site: &Site) -> Option<String> {
        self.link(&format!("/{}", site.domain))
    }

    fn link(&self, path: &str) -> Option<String> {
        let base = self.public_url.as_deref()?;
        Some(format!("{}{path}", base.trim_end_matches('/')))
    }
}

/// Runs one step of an attempt, which fails temporarily if it exceeds its time limit.
pub(crate) async fn within<T>(
    limit: Duration,
    step: impl Future<Output = T>,
) -> Result<T, DeliveryError> {
    let result = timeout(limit, step).await;
    result.map_err(|_elapsed| DeliveryError::temporary(format!("no response within {limit:?}")))
}

//! Delivery of notices by email and webhook.

use jiff::Timestamp;
use ringtail_metadata::{Alert, MetadataError, MetadataView, Notice, Notifier, Site, Stored};
use ringtail_proto::{ErrorKind, QuotaLimit, SiteId, Tenant};

use crate::{
    Email, EmailLinks, Mailer, NotifyError, SigningKey, WebhookClient,
    delivery_error::DeliveryError,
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
    quota: SendQuota,
}

/// A notice together with its origin.
pub struct OutgoingNotice<'a, T> {
    /// The site that the notice is about.
    pub site: &'a Site,
    /// The alert or email report that produced it.
    pub owner: &'a Stored<T>,
    /// The notice.
    pub notice: &'a Notice,
    /// The ring's key, or `None` while a node is too old to store one.
    pub key: Option<&'a SigningKey>,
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
    pub fn check(&self, record: &impl Notifier) -> Result<(), NotifyError> {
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
            Err(NotifyError::new(ErrorKind::Conflict, NO_MAIL))
        } else {
            Ok(())
        }
    }

    /// Counts an attempt and returns true, or returns false if the site has used up its attempts for this hour.
    pub fn try_count_attempt(&self, view: &MetadataView, site: SiteId, now: Timestamp) -> bool {
        let (tenant, quota) = view.share(Tenant::Site(site), QuotaLimit::NOTIFICATIONS_PER_HOUR);
        self.quota
            .try_acquire(tenant, quota.notifications_per_hour, now)
    }

    /// Posts a test notice to an alert's webhook, once. Returns the reason if the delivery failed.
    ///
    /// # Errors
    ///
    /// Fails if the alert has no webhook, or if the site has used up its attempts for this hour.
    pub async fn send_test(
        &self,
        view: &MetadataView,
        outgoing: &OutgoingNotice<'_, Alert>,
    ) -> Result<Option<String>, NotifyError> {
        if outgoing.owner.record.webhook.is_none() {
            return Err(NotifyError::invalid("the alert has no webhook"));
        }
        let now = outgoing.notice.at;
        if !self.try_count_attempt(view, outgoing.site.id, now) {
            let message = "the site has sent too many notifications in this hour";
            return Err(NotifyError::new(ErrorKind::RateLimited, message));
        }
        let sent = self.send_webhook(outgoing, now).await;
        Ok(sent.err().map(|error| error.message))
    }

    /// Sends an email to the recipient with this index in the notice's deliveries.
    ///
    /// # Errors
    ///
    /// Fails if no SMTP server is configured, or if it does not accept the email.
    pub async fn send_email<T>(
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

    /// Posts a notice to the webhook of its record.
    ///
    /// # Errors
    ///
    /// Fails if the webhook may not be reached, or if it does not respond with a success.
    pub async fn send_webhook<T: Notifier>(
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

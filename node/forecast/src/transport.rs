//! Delivery of notices by email and webhook.

use std::{fmt::Display, time::Duration};

use ringtail_metadata::{Notice, Notifier, Stored};
use ringtail_proto::ErrorKind;
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::{Email, ForecastError, Mailer, WebhookClient, format, mail::parse_address};

/// The key of the part of a notice's content that webhooks do not receive.
const INTERNAL_KEY: &str = "internal";

/// The time limit for one delivery attempt.
pub(crate) const ATTEMPT_MAX: Duration = Duration::from_secs(15);
const NO_MAIL: &str =
    "email is not configured on this node; the operator must set smtp_server and mail_from";

/// The channels through which a node delivers notices.
pub struct NotificationTransport {
    /// The mailer, or `None` if no SMTP server is configured.
    pub mailer: Option<Mailer>,
    /// The webhook client.
    pub webhooks: WebhookClient,
    /// The public URL of the dashboard, or `None` if messages should have no link.
    pub public_url: Option<String>,
}

/// The reason why a delivery attempt failed.
#[derive(Clone, Debug)]
pub(crate) struct DeliveryError {
    pub(crate) message: String,
    /// True if retrying would fail in the same way.
    pub(crate) is_permanent: bool,
}

impl DeliveryError {
    pub(crate) fn temporary(message: impl Display) -> Self {
        let message = format::sanitize(&message.to_string());
        Self {
            message,
            is_permanent: false,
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
    /// Rejects recipients that this node can never reach.
    ///
    /// # Errors
    ///
    /// Fails if an address is invalid or not allowed, or if there are email recipients but no SMTP server.
    pub fn check(&self, record: &impl Notifier) -> Result<(), ForecastError> {
        if let Some(webhook) = record.webhook() {
            self.webhooks.check(webhook)?;
        }
        for to in record.mail() {
            parse_address(to)?;
        }
        match self.mailer.is_none() && !record.mail().is_empty() {
            true => Err(ForecastError::new(ErrorKind::Conflict, NO_MAIL)),
            false => Ok(()),
        }
    }

    pub(crate) async fn send_email(
        &self,
        email: &Email,
        to: &str,
        id: &str,
    ) -> Result<(), DeliveryError> {
        let mailer = self
            .mailer
            .as_ref()
            .ok_or_else(|| DeliveryError::temporary(NO_MAIL))?;
        with_attempt_timeout(mailer.send(email, self.link(&email.site).as_deref(), to, id)).await
    }

    pub(crate) async fn send_webhook(
        &self,
        site: &str,
        owner: &Stored<impl Notifier>,
        notice: &Notice,
    ) -> Result<(), DeliveryError> {
        let name = owner.record.name();
        // Chat services display `text` and would interpret `<!channel>` in a page name as a command.
        let text = format!("{site}, {name}: {}", notice.reason);
        let text = text
            .replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;");
        let mut body = json!({
            "id": notice.id,
            "at": notice.at,
            "site": site,
            "alert": {"id": owner.id, "name": name},
            "reason": notice.reason,
            "text": text,
            "url": self.link(site),
        });
        if let (Value::Object(body), Value::Object(content)) = (&mut body, &notice.content) {
            body.extend(content.clone());
            body.remove(INTERNAL_KEY);
        }
        with_attempt_timeout(
            self.webhooks
                .send(owner.record.webhook().unwrap_or_default(), &body),
        )
        .await
    }

    fn link(&self, site: &str) -> Option<String> {
        let base = self.public_url.as_deref()?;
        Some(format!("{}/{site}", base.trim_end_matches('/')))
    }
}

async fn with_attempt_timeout(
    attempt: impl Future<Output = Result<(), DeliveryError>>,
) -> Result<(), DeliveryError> {
    let timed_out = |_elapsed| {
        Err(DeliveryError::temporary(format!(
            "no response within {ATTEMPT_MAX:?}"
        )))
    };
    timeout(ATTEMPT_MAX, attempt)
        .await
        .unwrap_or_else(timed_out)
}

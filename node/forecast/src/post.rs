//! The ways out of a node: mail and webhooks.

use std::{fmt::Display, time::Duration};

use ringtail_metadata::{Notice, Stored, Notifier};
use ringtail_proto::ErrorKind;
use serde_json::{Value, json};
use tokio::time::timeout;

use crate::{ForecastError, Letter, Mailer, Webhooks, mail::address, words};

/// How long one attempt may take.
pub(crate) const ATTEMPT_MAX: Duration = Duration::from_secs(15);
const NO_MAIL: &str = "this node sends no mail: its operator has to set smtp_server and mail_from";

/// How a node reaches people and programs.
pub struct Post {
    /// None without an SMTP server.
    pub mailer: Option<Mailer>,
    /// For programs.
    pub webhooks: Webhooks,
    /// Where people reach the dashboard; none when messages have no link.
    pub public_url: Option<String>,
}

/// Why an attempt failed.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) message: String,
    /// Another attempt would end the same.
    pub(crate) is_lasting: bool,
}

impl Failure {
    pub(crate) fn passing(message: impl Display) -> Self {
        let message = words::plain(&message.to_string());
        Self {
            message,
            is_lasting: false,
        }
    }

    pub(crate) fn lasting(message: impl Display) -> Self {
        Self {
            is_lasting: true,
            ..Self::passing(message)
        }
    }
}

impl Post {
    /// Refuses recipients that this node could never reach.
    ///
    /// # Errors
    /// When an address is none or not allowed, or there is no SMTP server for it.
    pub fn check(&self, record: &impl Notifier) -> Result<(), ForecastError> {
        if let Some(webhook) = record.webhook() {
            self.webhooks.check(webhook)?;
        }
        for to in record.mail() {
            address(to)?;
        }
        match self.mailer.is_none() && !record.mail().is_empty() {
            true => Err(ForecastError::new(ErrorKind::Conflict, NO_MAIL)),
            false => Ok(()),
        }
    }

    pub(crate) async fn mail(&self, letter: &Letter, to: &str, id: &str) -> Result<(), Failure> {
        let mailer = self
            .mailer
            .as_ref()
            .ok_or_else(|| Failure::passing(NO_MAIL))?;
        in_time(mailer.send(letter, self.link(&letter.site).as_deref(), to, id)).await
    }

    pub(crate) async fn hook(
        &self,
        site: &str,
        owner: &Stored<impl Notifier>,
        notice: &Notice,
    ) -> Result<(), Failure> {
        let name = owner.record.name();
        // Chats show `text`, and would read `<!channel>` in a page's name as an order.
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
        }
        in_time(
            self.webhooks
                .post(owner.record.webhook().unwrap_or_default(), &body),
        )
        .await
    }

    fn link(&self, site: &str) -> Option<String> {
        let base = self.public_url.as_deref()?;
        Some(format!("{}/{site}", base.trim_end_matches('/')))
    }
}

async fn in_time(attempt: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    let late = |_elapsed| {
        Err(Failure::passing(format!(
            "no answer came within {ATTEMPT_MAX:?}"
        )))
    };
    timeout(ATTEMPT_MAX, attempt).await.unwrap_or_else(late)
}

//! The emails about accounts. They are plain text, and their subjects contain no user's text.

use std::{sync::Arc, time::Duration};

use ringtail_accounts::EmailAddress;
use ringtail_api_model::{EmailLinkRequest, ErrorCode, InvitationOffer, MemberRole, UserLanguage};
use ringtail_proto::ErrorKind;
use tokio::time::timeout;

use super::{
    AccountService, RequestOrigin, conflict,
    invitations::INVITATION_DAYS,
    links::{MAILED_LINK_MINUTES, link_url},
    parse_email,
};
use crate::error::ApiError;

/// The number of requested emails that a node sends at a time.
pub(super) const CONCURRENT_MAX: usize = 64;
const SEND_TIMEOUT: Duration = Duration::from_secs(25);

/// Sends emails through the operator's SMTP server.
#[async_trait::async_trait]
pub trait AccountMailer: Send + Sync {
    /// Sends one plain-text email, or returns the reason why it was not accepted.
    async fn send(&self, to: &str, subject: &str, text: String) -> Result<(), String>;
}

/// An email, with the token of its link.
pub(super) enum AccountEmail {
    SignUp(String),
    AlreadyRegistered,
    Reset(String),
    Invitation(String, InvitationOffer),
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
        let permit = Arc::clone(&self.mail_permits).try_acquire_owned();
        let permit = permit.map_err(|_| {
            ApiError::new(
                ErrorKind::Overloaded,
                "too many emails are being sent; try again later",
            )
        })?;
        tokio::spawn(async move {
            let send = async {
                service.catch_up().await?;
                match compose(service.clone(), to.clone()).await? {
                    Some(email) => service.send_email(&to, language, &email).await,
                    None => Ok(()),
                }
            };
            if let Err(error) = send.await {
                tracing::warn!(%error, "a requested account email was not sent");
            }
            drop(permit);
        });
        Ok(())
    }

    pub(super) async fn send_email(
        &self,
        to: &EmailAddress,
        language: UserLanguage,
        email: &AccountEmail,
    ) -> Result<(), ApiError> {
        let (mailer, base_url) = self.mailer()?;
        let (subject, text) = email.render(language, base_url);
        let sent = timeout(SEND_TIMEOUT, mailer.send(to.as_str(), subject, text)).await;
        sent.unwrap_or_else(|elapsed| Err(elapsed.to_string()))
            .map_err(|reason| {
                tracing::warn!(reason, "the SMTP server did not accept an account email");
                ApiError::new(
                    ErrorKind::Unavailable,
                    "the email could not be sent; check the address or try again later",
                )
            })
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

impl AccountEmail {
    /// Returns the subject and the text.
    fn render(&self, language: UserLanguage, base_url: &str) -> (&'static str, String) {
        let url = match self {
            Self::SignUp(token) | Self::Reset(token) | Self::Invitation(token, _) => {
                link_url(base_url, token)
            }
            Self::AlreadyRegistered => format!("{base_url}/-/forgot-password"),
        };
        let (subject, opening, closing) = match language {
            UserLanguage::En => self.english(),
            UserLanguage::De => self.german(),
        };
        (subject, format!("{opening}\n\n{url}\n\n{closing}\n"))
    }

    fn english(&self) -> (&'static str, String, String) {
        let unrequested = "If you did not ask for this email, you can ignore it.";
        let closing =
            format!("The link works once, within {MAILED_LINK_MINUTES} minutes. {unrequested}");
        match self {
            Self::SignUp(_) => ("Confirm your email address", "Open this link to create your Ringtail account:".to_owned(), closing),
            Self::Reset(_) => ("Choose a new password", "Open this link to choose a new password for Ringtail:".to_owned(), closing),
            Self::AlreadyRegistered => (
                "You already have an account",
                "This address already has a Ringtail account. If you have forgotten your password, you can reset it here:".to_owned(),
                unrequested.to_owned(),
            ),
            Self::Invitation(_, offer) => {
                let sender = offer.invited_by.as_deref().unwrap_or("The administrator");
                let (name, role) = (target_name(offer), offer.role.name());
                let opening = match offer.team {
                    _ if offer.transfer => format!("{sender} wants to transfer the site {name} to you."),
                    Some(_) => format!("{sender} has invited you to the team \"{name}\" with the role {role}."),
                    None => format!("{sender} has invited you to the site {name} with the role {role}."),
                };
                let closing = format!("The link works once, within {INVITATION_DAYS} days.");
                ("You are invited to Ringtail", format!("{opening} Open this link to accept:"), closing)
            }
        }
    }

    fn german(&self) -> (&'static str, String, String) {
        let unrequested =
            "Falls Sie diese E-Mail nicht angefordert haben, können Sie sie ignorieren.";
        let closing = format!(
            "Der Link ist {MAILED_LINK_MINUTES} Minuten gültig und funktioniert einmal. {unrequested}"
        );
        match self {
            Self::SignUp(_) => ("Bestätigen Sie Ihre E-Mail-Adresse", "Öffnen Sie diesen Link, um Ihr Ringtail-Konto zu erstellen:".to_owned(), closing),
            Self::Reset(_) => ("Wählen Sie ein neues Passwort", "Öffnen Sie diesen Link, um ein neues Passwort für Ringtail zu wählen:".to_owned(), closing),
            Self::AlreadyRegistered => (
                "Sie haben bereits ein Konto",
                "Zu dieser Adresse gibt es bereits ein Ringtail-Konto. Hier können Sie Ihr Passwort zurücksetzen:".to_owned(),
                unrequested.to_owned(),
            ),
            Self::Invitation(_, offer) => {
                let (sender, name) = (offer.invited_by.as_deref().unwrap_or("Die Administration"), target_name(offer));
                let role = match offer.role {
                    MemberRole::Viewer => "Betrachter",
                    MemberRole::Editor => "Bearbeiter",
                    MemberRole::Owner => "Inhaber",
                };
                let opening = match offer.team {
                    _ if offer.transfer => format!("{sender} möchte Ihnen die Website {name} übertragen."),
                    Some(_) => format!("{sender} hat Sie als {role} in das Team „{name}“ eingeladen."),
                    None => format!("{sender} hat Sie als {role} zur Website {name} eingeladen."),
                };
                let closing = format!("Der Link ist {INVITATION_DAYS} Tage gültig und funktioniert einmal.");
                ("Ihre Einladung zu Ringtail", format!("{opening} Öffnen Sie diesen Link, um anzunehmen:"), closing)
            }
        }
    }
}

/// Returns the domain of the site, or the name of the team without the characters from which mail programs make links.
fn target_name(offer: &InvitationOffer) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "&'-+!()".contains(letter);
    let words = offer
        .team
        .iter()
        .flat_map(|name| name.split(|letter| !is_plain(letter)));
    let words: Vec<&str> = words
        .filter(|word| !word.is_empty())
        .chain(offer.site.as_deref())
        .collect();
    words.join(" ")
}

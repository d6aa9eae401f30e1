//! The texts of the emails about accounts. They are plain text, and their subjects contain no user's text.

use ringtail_api_model::{InvitationOffer, MemberRole, UserLanguage};

use super::{
    invitations::INVITATION_DAYS,
    links::{MAILED_LINK_MINUTES, link_url},
};

/// An email, with the token of its link.
pub(super) enum AccountEmail {
    SignUp(String),
    AlreadyRegistered,
    Reset(String),
    /// The response to a request for a password link if the account has only single sign-on.
    UseSso,
    Invitation(String, InvitationOffer),
    NewAddress(String),
    Recipient {
        token: String,
        domain: String,
    },
    Changed(CredentialChange),
}

/// A change of which the user is told.
#[derive(Clone, Copy)]
pub(super) enum CredentialChange {
    Password,
    SecondFactorEnabled,
    SecondFactorRemoved,
    RecoveryCodes,
    Address,
    Identity,
}

impl AccountEmail {
    /// Returns the subject and the text.
    pub(super) fn render(&self, language: UserLanguage, base_url: &str) -> (&'static str, String) {
        let url = match self {
            Self::SignUp(token)
            | Self::Reset(token)
            | Self::Invitation(token, _)
            | Self::NewAddress(token)
            | Self::Recipient { token, .. } => link_url(base_url, token),
            Self::UseSso => format!("{base_url}/-/sign-in"),
            Self::Changed(_) => format!("{base_url}/-/account"),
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
            Self::UseSso => ("Your account uses single sign-on", "Your Ringtail account has no password. Sign in here:".to_owned(), unrequested.to_owned()),
            Self::NewAddress(_) => ("Confirm your new email address", "Open this link to use this address for Ringtail:".to_owned(), closing),
            Self::Recipient { domain, .. } => (
                "Do you want emails from Ringtail?",
                format!("The team of the site {} wants to send you reports and alerts. Open this link to agree:", unlinked(domain)),
                "If you ignore this email, you will receive none of them.".to_owned(),
            ),
            Self::Changed(change) => {
                let subject = match change {
                    CredentialChange::Password => "Your Ringtail password was changed",
                    CredentialChange::SecondFactorEnabled => "A second factor was added to your Ringtail account",
                    CredentialChange::SecondFactorRemoved => "The second factor of your Ringtail account was removed",
                    CredentialChange::RecoveryCodes => "Your Ringtail recovery codes were replaced",
                    CredentialChange::Address => "The email address of your Ringtail account was changed",
                    CredentialChange::Identity => "Single sign-on was linked to your Ringtail account",
                };
                let closing = "If you did not expect this, contact the operator of this service now.";
                (subject, format!("{subject}. You can review your account here:"), closing.to_owned())
            }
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
            Self::UseSso => ("Ihr Konto nutzt Single Sign-on", "Ihr Ringtail-Konto hat kein Passwort. Melden Sie sich hier an:".to_owned(), unrequested.to_owned()),
            Self::NewAddress(_) => ("Bestätigen Sie Ihre neue E-Mail-Adresse", "Öffnen Sie diesen Link, um diese Adresse für Ringtail zu nutzen:".to_owned(), closing),
            Self::Recipient { domain, .. } => (
                "Möchten Sie E-Mails von Ringtail erhalten?",
                format!("Das Team der Website {} möchte Ihnen Berichte und Warnungen senden. Öffnen Sie diesen Link, um zuzustimmen:", unlinked(domain)),
                "Wenn Sie diese E-Mail ignorieren, erhalten Sie nichts davon.".to_owned(),
            ),
            Self::Changed(change) => {
                let subject = match change {
                    CredentialChange::Password => "Ihr Ringtail-Passwort wurde geändert",
                    CredentialChange::SecondFactorEnabled => "Ihrem Ringtail-Konto wurde ein zweiter Faktor hinzugefügt",
                    CredentialChange::SecondFactorRemoved => "Der zweite Faktor Ihres Ringtail-Kontos wurde entfernt",
                    CredentialChange::RecoveryCodes => "Ihre Ringtail-Wiederherstellungscodes wurden ersetzt",
                    CredentialChange::Address => "Die E-Mail-Adresse Ihres Ringtail-Kontos wurde geändert",
                    CredentialChange::Identity => "Ihr Ringtail-Konto wurde mit Single Sign-on verknüpft",
                };
                let closing = "Falls Sie das nicht erwartet haben, wenden Sie sich sofort an den Betreiber dieses Dienstes.";
                (subject, format!("{subject}. Hier können Sie Ihr Konto prüfen:"), closing.to_owned())
            }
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

/// Returns a domain in a form from which mail programs make no link.
fn unlinked(domain: &str) -> String {
    domain.replace('.', "[.]")
}

//! Sends email through the operator's SMTP server. This is the only module that uses lettre.

use lettre::{
    Address, AsyncSmtpTransport, AsyncTransport as _, Message, Tokio1Executor,
    message::{
        Mailbox, MultiPart,
        header::{HeaderName, HeaderValue},
    },
    transport::smtp::{
        authentication::Credentials,
        client::{Certificate, CertificateStore, Tls, TlsParameters},
    },
};

use crate::{Email, ForecastError, format::one_line, transport::DeliveryError};

/// The encryption of the connection to the SMTP server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SmtpSecurity {
    /// Starts in plain text and requires an upgrade with STARTTLS.
    StartTls,
    /// Uses TLS from the start.
    Tls,
    /// No encryption, for a relay on the same machine.
    None,
}

/// The SMTP server and sender settings.
#[derive(Clone)]
pub struct MailOptions {
    /// The host name or address of the server.
    pub host: String,
    /// The port of the server.
    pub port: u16,
    /// The encryption of the connection.
    pub security: SmtpSecurity,
    /// The user name and password.
    pub login: Option<(String, String)>,
    /// CA certificates (PEM) to verify the server with, instead of the system's.
    pub authorities: Option<Vec<u8>>,
    /// The sender, as `stats@example.org` or `Name <stats@example.org>`.
    pub from: String,
}

/// Sends emails, using a new connection for each.
pub struct Mailer {
    transport: AsyncSmtpTransport<Tokio1Executor>,
    from: Mailbox,
}

impl Mailer {
    /// Creates a mailer without connecting to the server.
    ///
    /// # Errors
    ///
    /// Fails if the sender address or the certificates are invalid, or if a password would be sent unencrypted.
    pub fn new(options: MailOptions) -> Result<Self, ForecastError> {
        let from = options.from.parse().map_err(|error| {
            ForecastError::invalid(format!(
                "mail_from {:?} is not a valid sender address: {error}",
                options.from
            ))
        })?;
        let tls = match options.security {
            SmtpSecurity::StartTls => Tls::Required(tls(&options)?),
            SmtpSecurity::Tls => Tls::Wrapper(tls(&options)?),
            SmtpSecurity::None if options.login.is_some() => {
                let message = "smtp_user requires smtp_security starttls or tls; otherwise the password would be sent \
                     unencrypted";
                return Err(ForecastError::invalid(message));
            }
            SmtpSecurity::None => Tls::None,
        };
        let transport = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(options.host);
        let mut transport = transport.port(options.port).tls(tls);
        if let Some((user, password)) = options.login {
            transport = transport.credentials(Credentials::new(user, password));
        }
        Ok(Self {
            transport: transport.build(),
            from,
        })
    }

    /// Sends an email. `id` is the same for every attempt, so that mail clients show duplicates only once.
    pub(crate) async fn send(
        &self,
        email: &Email,
        link: Option<&str>,
        to: &str,
        id: &str,
    ) -> Result<(), DeliveryError> {
        let message = self
            .message(email, link, to, id)
            .map_err(DeliveryError::permanent)?;
        let sent = self.transport.send(message).await;
        sent.map(drop).map_err(|error| {
            // A rejected login is temporary because the operator can fix it. A rejected mailbox is permanent.
            let code = error.status().map(|code| code.to_string());
            match code.is_some_and(|code| code.starts_with("55")) {
                true => DeliveryError::permanent(error),
                false => DeliveryError::temporary(error),
            }
        })
    }

    fn message(
        &self,
        email: &Email,
        link: Option<&str>,
        to: &str,
        id: &str,
    ) -> Result<Message, ForecastError> {
        // This header suppresses out-of-office replies (RFC 3834).
        let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
        Message::builder()
            .from(self.from.clone())
            .to(parse_address(to)?.into())
            .subject(one_line(&email.subject))
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()))
            .multipart(MultiPart::alternative_plain_html(
                email.text(link),
                email.html(link),
            ))
            .map_err(ForecastError::internal)
    }
}

/// Parses one bare address. Rejects the quoted forms, which can contain arbitrary text.
pub(crate) fn parse_address(text: &str) -> Result<Address, ForecastError> {
    let is_forbidden = |character: char| {
        character.is_whitespace() || character.is_control() || "\"<>[],;:".contains(character)
    };
    let address = text.parse().ok().filter(|_| !text.contains(is_forbidden));
    address.ok_or_else(|| {
        ForecastError::invalid(format!(
            "{text:?} is not a valid email address such as name@example.org"
        ))
    })
}

fn tls(options: &MailOptions) -> Result<TlsParameters, ForecastError> {
    let ca_error =
        |error: &dyn std::fmt::Display| ForecastError::invalid(format!("smtp_ca_file: {error}"));
    let mut tls = TlsParameters::builder(options.host.clone());
    if let Some(pem) = &options.authorities {
        if !String::from_utf8_lossy(pem).contains("BEGIN CERTIFICATE") {
            return Err(ca_error(&"the file contains no certificate"));
        }
        let authorities = Certificate::from_pem(pem).map_err(|error| ca_error(&error))?;
        tls = tls
            .certificate_store(CertificateStore::None)
            .add_root_certificate(authorities);
    }
    tls.build_rustls().map_err(|error| ca_error(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_single_bare_address_is_accepted() {
        assert!(parse_address("a.b+c@example.org").is_ok());
        for text in [
            "",
            "example.org",
            "a@example.org, b@example.org",
            "A <a@example.org>",
            "a@example.org\r\nBcc: b@example.org",
            "\"a> b\"@example.org",
            "a@[127.0.0.1]",
        ] {
            assert!(parse_address(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn subject_cannot_inject_a_header() {
        let mailer = Mailer::new(MailOptions {
            host: "127.0.0.1".to_owned(),
            port: 0,
            security: SmtpSecurity::None,
            login: None,
            authorities: None,
            from: "Stats <stats@example.org>".to_owned(),
        });
        let email = Email {
            subject: "a\r\nBcc: b@example.org\r\n\r\nbody".to_owned(),
            site: String::new(),
            title: String::new(),
            blocks: Vec::new(),
            footer: String::new(),
        };
        let message = mailer
            .unwrap()
            .message(&email, None, "a@example.org", "1")
            .unwrap();
        let headers = message.headers().to_string();
        assert!(
            headers.contains("Subject: a  Bcc: b@example.org    body\r\n"),
            "{headers}"
        );
        assert_eq!(message.envelope().to().len(), 1);
    }
}

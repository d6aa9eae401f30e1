//! Sends email through the operator's SMTP server. This is the only module that uses lettre.

mod login;
mod oauth;
mod smtp;

use jiff::Timestamp;
use lettre::{
    Address, Message,
    message::{
        Body, Mailbox, MessageBuilder, MultiPart,
        header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue, MIME_VERSION_1_0},
    },
    transport::smtp::{
        client::{Certificate, CertificateStore, TlsParameters},
        extension::ClientId,
    },
};
use reqwest::Url;

use self::{login::SmtpLogin, smtp::SmtpClient};
use crate::{
    Email, EmailLinks, NotifyError, delivery_error::DeliveryError, untrusted_text::one_line,
};

pub(crate) use self::smtp::ATTEMPT_MAX;
pub use self::{
    login::SmtpSecret,
    oauth::{OAuthOptions, is_loopback_url},
};

/// The longest line of an email, without its line break (RFC 5322, section 2.1.1).
const LINE_BYTES_MAX: usize = 998;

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
    /// The user name and its secret.
    pub login: Option<(String, SmtpSecret)>,
    /// CA certificates (PEM) to verify the server with, instead of the system's.
    pub authorities: Option<Vec<u8>>,
    /// The sender, as `stats@example.org` or `Name <stats@example.org>`.
    pub from: String,
    /// The dashboard's URL, whose host name is sent in `EHLO`. Without one, the sender's domain is used.
    pub public_url: Option<String>,
}

/// The headers of an email. They are the same in every attempt, so that mail clients show a duplicate only once.
pub(crate) struct MailHeaders<'a> {
    pub(crate) to: &'a str,
    pub(crate) id: &'a str,
    pub(crate) date: Timestamp,
}

/// Sends emails, using a new connection for each.
pub struct Mailer {
    client: SmtpClient,
    from: Mailbox,
}

impl Mailer {
    /// Creates a mailer without connecting to the server.
    ///
    /// # Errors
    ///
    /// Fails if the sender address or the certificates are invalid, or if a secret would be sent unencrypted.
    pub fn new(options: MailOptions) -> Result<Self, NotifyError> {
        let mut from: Mailbox = options.from.parse().map_err(|error| {
            NotifyError::invalid(format!(
                "mail_from {:?} is not a valid sender address: {error}",
                options.from
            ))
        })?;
        from.email = with_ascii_domain(&from.email).unwrap_or(from.email);
        let tls = match options.security {
            SmtpSecurity::StartTls | SmtpSecurity::Tls => Some(tls(&options)?),
            SmtpSecurity::None if options.login.is_some() => {
                let message = "smtp_user requires smtp_security starttls or tls; otherwise the password would be sent \
                     unencrypted";
                return Err(NotifyError::invalid(message));
            }
            SmtpSecurity::None => None,
        };
        let client = SmtpClient {
            hello: ClientId::Domain(hello_name(options.public_url.as_deref(), &from.email)),
            host: options.host,
            port: options.port,
            security: options.security,
            tls,
            login: options
                .login
                .map(|(user, secret)| SmtpLogin::new(user, secret))
                .transpose()?,
        };
        Ok(Self { client, from })
    }

    pub(crate) async fn send(
        &self,
        email: &Email,
        links: &EmailLinks,
        headers: &MailHeaders<'_>,
    ) -> Result<(), DeliveryError> {
        let message = self
            .message(email, links, headers)
            .map_err(DeliveryError::permanent)?;
        self.client.send(&message).await
    }

    /// Sends a plain-text email that is not about a site, such as a password link.
    ///
    /// `id` is the local part of the `Message-ID`. Pass the same one in each attempt, so that mail clients show a duplicate
    /// only once.
    ///
    /// # Errors
    ///
    /// Returns the reason if the address is invalid or the server does not accept the email.
    pub async fn send_text(
        &self,
        id: &str,
        to: &str,
        subject: &str,
        text: String,
    ) -> Result<(), DeliveryError> {
        let message = self
            .text_message(id, to, subject, text)
            .map_err(DeliveryError::permanent)?;
        self.client.send(&message).await
    }

    fn text_message(
        &self,
        id: &str,
        to: &str,
        subject: &str,
        text: String,
    ) -> Result<Message, NotifyError> {
        self.builder(id, to, subject)?
            .header(MIME_VERSION_1_0)
            .header(ContentType::TEXT_PLAIN)
            .body(text_body(text))
            .map_err(NotifyError::internal)
    }

    fn builder(&self, id: &str, to: &str, subject: &str) -> Result<MessageBuilder, NotifyError> {
        Ok(Message::builder()
            .from(self.from.clone())
            .to(parse_address(to)?.into())
            .subject(one_line(subject))
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            // This header suppresses out-of-office replies (RFC 3834).
            .raw_header(header("Auto-Submitted", "auto-generated")))
    }

    fn message(
        &self,
        email: &Email,
        links: &EmailLinks,
        headers: &MailHeaders<'_>,
    ) -> Result<Message, NotifyError> {
        let mut message = self
            .builder(headers.id, headers.to, &email.subject)?
            .date(headers.date.into());
        // Parsing encodes the URL as ASCII.
        if let Some(url) = links
            .unsubscribe
            .as_deref()
            .and_then(|url| Url::parse(url).ok())
        {
            message = message.raw_header(header("List-Unsubscribe", &format!("<{url}>")));
            // RFC 8058 allows one-click requests only over HTTPS.
            if url.scheme() == "https" {
                message = message.raw_header(header(
                    "List-Unsubscribe-Post",
                    "List-Unsubscribe=One-Click",
                ));
            }
        }
        let bodies = MultiPart::alternative_plain_html(email.text(links), email.html(links));
        message.multipart(bodies).map_err(NotifyError::internal)
    }
}

/// Leaves the text unencoded if every server accepts it so. lettre would encode any line of more than 76 bytes, which
/// splits a link for readers that do not decode the email.
fn text_body(text: String) -> Body {
    let is_plain = |line: &str| {
        line.len() <= LINE_BYTES_MAX && line.bytes().all(|byte| matches!(byte, b'\t' | b' '..=b'~'))
    };
    if text.lines().all(is_plain) {
        let lines: Vec<&str> = text.lines().collect();
        Body::dangerous_pre_encoded(
            lines.join("\r\n").into_bytes(),
            ContentTransferEncoding::SevenBit,
        )
    } else {
        Body::new(text)
    }
}

fn header(name: &'static str, value: &str) -> HeaderValue {
    HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned())
}

/// Returns a fully qualified host name for `EHLO`. Some relays reject an address or `localhost`.
fn hello_name(public_url: Option<&str>, from: &Address) -> String {
    let url = public_url.and_then(|url| Url::parse(url).ok());
    let host = url
        .as_ref()
        .and_then(Url::domain)
        .filter(|host| host.contains('.'));
    host.unwrap_or(from.domain()).to_owned()
}

/// Converts an internationalized domain to Punycode, which every server accepts.
fn with_ascii_domain(address: &Address) -> Option<Address> {
    Address::new(
        address.user(),
        idna::domain_to_ascii(address.domain()).ok()?,
    )
    .ok()
}

/// Parses one bare address. Rejects the quoted forms, which can contain arbitrary text.
pub(crate) fn parse_address(text: &str) -> Result<Address, NotifyError> {
    let is_forbidden = |character: char| {
        character.is_whitespace() || character.is_control() || "\"<>[],;:".contains(character)
    };
    let address = text.parse().ok().filter(|_| !text.contains(is_forbidden));
    address.as_ref().and_then(with_ascii_domain).ok_or_else(|| {
        NotifyError::invalid(format!(
            "{text:?} is not a valid email address such as name@example.org"
        ))
    })
}

fn tls(options: &MailOptions) -> Result<TlsParameters, NotifyError> {
    let ca_error =
        |error: &dyn std::fmt::Display| NotifyError::invalid(format!("smtp_ca_file: {error}"));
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
    fn greeting_is_a_fully_qualified_ascii_name() {
        let from = parse_address("stats@bücher.example").unwrap();
        for (public_url, expected) in [
            (Some("https://stats.example:8443/a"), "stats.example"),
            (Some("http://localhost:8080"), "xn--bcher-kva.example"),
            (Some("http://127.0.0.1"), "xn--bcher-kva.example"),
            (None, "xn--bcher-kva.example"),
        ] {
            assert_eq!(hello_name(public_url, &from), expected);
        }
    }

    fn mailer() -> Mailer {
        Mailer::new(MailOptions {
            host: "127.0.0.1".to_owned(),
            port: 0,
            security: SmtpSecurity::None,
            login: None,
            authorities: None,
            from: "Stats <stats@example.org>".to_owned(),
            public_url: None,
        })
        .unwrap()
    }

    #[test]
    fn text_email_is_well_formed_and_keeps_its_link_on_one_line() {
        let formatted = |text: String| {
            let message = mailer().text_message("link-7", "a@example.org", "Hello", text);
            String::from_utf8(message.unwrap().formatted()).unwrap()
        };
        let link = format!("https://stats.example/-/link#{}", "a".repeat(90));
        let email = formatted(format!("Open this link:\n\n{link}\n\nThank you.\n"));
        for line in [
            "MIME-Version: 1.0",
            "Message-ID: <link-7@example.org>",
            "Content-Transfer-Encoding: 7bit",
            &link,
        ] {
            assert!(email.split("\r\n").any(|it| it == line), "{line}: {email}");
        }
        for text in ["Grüße".to_owned(), "a".repeat(LINE_BYTES_MAX + 1)] {
            let email = formatted(text);
            assert!(
                email.is_ascii() && email.lines().all(|line| line.len() <= 78),
                "{email}"
            );
        }
    }

    #[test]
    fn subject_cannot_inject_a_header() {
        let email = Email {
            subject: "a\r\nBcc: b@example.org\r\n\r\nbody".to_owned(),
            site: String::new(),
            title: String::new(),
            blocks: Vec::new(),
            footer: String::new(),
        };
        let message = mailer()
            .message(
                &email,
                &EmailLinks::default(),
                &MailHeaders {
                    to: "a@example.org",
                    id: "1",
                    date: Timestamp::UNIX_EPOCH,
                },
            )
            .unwrap();
        let headers = message.headers().to_string();
        assert!(
            headers.contains("Subject: a  Bcc: b@example.org    body\r\n"),
            "{headers}"
        );
        assert!(headers.contains("Date: Thu, 01 Jan 1970"), "{headers}");
        assert_eq!(message.envelope().to().len(), 1);
    }
}

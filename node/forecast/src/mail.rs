//! Mail through the operator's SMTP server: the only code that knows lettre.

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

use crate::{ForecastError, Letter, post::Failure, words::one_line};

/// How the connection to the server is protected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Security {
    /// It begins in the clear and has to be upgraded.
    StartTls,
    /// TLS from its first byte.
    Tls,
    /// Not at all: for a relay on the same machine.
    None,
}

/// Where mail goes.
#[derive(Clone)]
pub struct MailOptions {
    /// Name or address of the server.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// How the connection is protected.
    pub security: Security,
    /// User and password.
    pub login: Option<(String, String)>,
    /// Certificates (PEM) by which the server is known, in place of the system's.
    pub authorities: Option<Vec<u8>>,
    /// `stats@example.org`, or `Name <stats@example.org>`.
    pub from: String,
}

/// Sends letters, each over a connection of its own.
pub struct Mailer {
    transport: AsyncSmtpTransport<Tokio1Executor>,
    from: Mailbox,
}

impl Mailer {
    /// Nothing is connected yet.
    ///
    /// # Errors
    /// When the sender is no address, the certificates are none, or a password would travel in the clear.
    pub fn new(options: MailOptions) -> Result<Self, ForecastError> {
        let from = options.from.parse().map_err(|error| {
            ForecastError::invalid(format!(
                "mail_from {:?} is no sender: {error}",
                options.from
            ))
        })?;
        let tls = match options.security {
            Security::StartTls => Tls::Required(tls(&options)?),
            Security::Tls => Tls::Wrapper(tls(&options)?),
            Security::None if options.login.is_some() => {
                let message = "smtp_user needs smtp_security starttls or tls: its password would be read on the way";
                return Err(ForecastError::invalid(message));
            }
            Security::None => Tls::None,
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

    /// `id` is the same in each attempt: mail programs show a repetition once.
    pub(crate) async fn send(
        &self,
        letter: &Letter,
        link: Option<&str>,
        to: &str,
        id: &str,
    ) -> Result<(), Failure> {
        let message = self
            .message(letter, link, to, id)
            .map_err(Failure::lasting)?;
        let sent = self.transport.send(message).await;
        sent.map(drop).map_err(|error| {
            // A refused login is the operator's to mend; a refused mailbox will not come to be.
            let code = error.status().map(|code| code.to_string());
            match code.is_some_and(|code| code.starts_with("55")) {
                true => Failure::lasting(error),
                false => Failure::passing(error),
            }
        })
    }

    fn message(
        &self,
        letter: &Letter,
        link: Option<&str>,
        to: &str,
        id: &str,
    ) -> Result<Message, ForecastError> {
        // RFC 3834: nobody answers it with a note of absence.
        let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
        Message::builder()
            .from(self.from.clone())
            .to(address(to)?.into())
            .subject(one_line(&letter.subject))
            .message_id(Some(format!("<{id}@{}>", self.from.email.domain())))
            .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()))
            .multipart(MultiPart::alternative_plain_html(
                letter.text(link),
                letter.html(link),
            ))
            .map_err(ForecastError::internal)
    }
}

/// One bare address, without the quoted forms in which anything may stand.
pub(crate) fn address(text: &str) -> Result<Address, ForecastError> {
    let is_odd =
        |sign: char| sign.is_whitespace() || sign.is_control() || "\"<>[],;:".contains(sign);
    let address = text.parse().ok().filter(|_| !text.contains(is_odd));
    address.ok_or_else(|| {
        ForecastError::invalid(format!("{text:?} is no mail address like name@example.org"))
    })
}

fn tls(options: &MailOptions) -> Result<TlsParameters, ForecastError> {
    let wrong =
        |error: &dyn std::fmt::Display| ForecastError::invalid(format!("smtp_ca_file: {error}"));
    let mut tls = TlsParameters::builder(options.host.clone());
    if let Some(pem) = &options.authorities {
        if !String::from_utf8_lossy(pem).contains("BEGIN CERTIFICATE") {
            return Err(wrong(&"it holds no certificate"));
        }
        let authorities = Certificate::from_pem(pem).map_err(|error| wrong(&error))?;
        tls = tls
            .certificate_store(CertificateStore::None)
            .add_root_certificate(authorities);
    }
    tls.build_rustls().map_err(|error| wrong(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_one_address() {
        assert!(address("a.b+c@example.org").is_ok());
        for text in [
            "",
            "example.org",
            "a@example.org, b@example.org",
            "A <a@example.org>",
            "a@example.org\r\nBcc: b@example.org",
            "\"a> b\"@example.org",
            "a@[127.0.0.1]",
        ] {
            assert!(address(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_subject_adds_no_header() {
        let mailer = Mailer::new(MailOptions {
            host: "127.0.0.1".to_owned(),
            port: 0,
            security: Security::None,
            login: None,
            authorities: None,
            from: "Stats <stats@example.org>".to_owned(),
        });
        let letter = Letter {
            subject: "a\r\nBcc: b@example.org\r\n\r\nbody".to_owned(),
            site: String::new(),
            title: String::new(),
            blocks: Vec::new(),
            footer: String::new(),
        };
        let message = mailer
            .unwrap()
            .message(&letter, None, "a@example.org", "1")
            .unwrap();
        let head = message.headers().to_string();
        assert!(
            head.contains("Subject: a  Bcc: b@example.org    body\r\n"),
            "{head}"
        );
        assert_eq!(message.envelope().to().len(), 1);
    }
}

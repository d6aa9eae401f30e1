//! One SMTP session, with a time limit and a classification of errors for each phase.

use std::time::Duration;

use lettre::{
    Message,
    transport::smtp::{
        Error,
        client::{AsyncSmtpConnection, TlsParameters},
        commands::{Data, Mail, Rcpt},
        extension::{ClientId, Extension, MailBodyParameter, MailParameter},
    },
};
use tokio::time::timeout;

use super::{SmtpSecurity, login::SmtpLogin};
use crate::delivery_error::{DeliveryError, within};

/// The time limit for connecting and logging in, and again for the envelope.
const SETUP_MAX: Duration = Duration::from_secs(60);
/// The time that a server may take to accept a message (RFC 5321, section 4.5.3.2.6).
const ACCEPT_MAX: Duration = Duration::from_mins(10);
const QUIT_MAX: Duration = Duration::from_secs(2);
/// The longest duration of a session.
pub(crate) const ATTEMPT_MAX: Duration = SETUP_MAX
    .saturating_mul(2)
    .saturating_add(ACCEPT_MAX)
    .saturating_add(QUIT_MAX);

/// The settings of sessions with one server.
pub(super) struct SmtpClient {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) security: SmtpSecurity,
    pub(super) tls: Option<TlsParameters>,
    pub(super) login: Option<SmtpLogin>,
    /// The name in the `EHLO` command.
    pub(super) hello: ClientId,
}

impl SmtpClient {
    /// Sends a message over a new connection.
    pub(super) async fn send(&self, message: &Message) -> Result<(), DeliveryError> {
        // Even a rejected login or certificate is temporary, because the operator can correct it.
        let set_up = async {
            let mut connection = self.connect().await.map_err(DeliveryError::temporary)?;
            if let Some(login) = &self.login {
                login.authenticate(&mut connection).await?;
            }
            Ok::<_, DeliveryError>(connection)
        };
        let mut connection = within(SETUP_MAX, set_up).await??;
        let outcome = transfer(&mut connection, message).await;
        // The response to `QUIT` does not affect the outcome.
        let _ = timeout(QUIT_MAX, connection.abort()).await;
        outcome
    }

    async fn connect(&self) -> Result<AsyncSmtpConnection, Error> {
        let tls_for = |security| self.tls.clone().filter(|_| self.security == security);
        let server = (self.host.as_str(), self.port);
        let mut connection = AsyncSmtpConnection::connect_tokio1(
            server,
            Some(SETUP_MAX),
            &self.hello,
            tls_for(SmtpSecurity::Tls),
            None,
        )
        .await?;
        if let Some(tls) = tls_for(SmtpSecurity::StartTls) {
            connection.starttls(tls, &self.hello).await?;
        }
        Ok(connection)
    }
}

async fn transfer(
    connection: &mut AsyncSmtpConnection,
    message: &Message,
) -> Result<(), DeliveryError> {
    let envelope = message.envelope();
    let content = message.formatted();
    let mut parameters = Vec::new();
    // Bodies, subjects and domains are encoded as ASCII, so only the local part of an address can need this.
    if !content.is_ascii() {
        if !connection
            .server_info()
            .supports_feature(Extension::SmtpUtfEight)
        {
            return Err(DeliveryError::permanent(
                "the address is not ASCII, and the server does not support SMTPUTF8",
            ));
        }
        parameters = vec![
            MailParameter::SmtpUtfEight,
            MailParameter::Body(MailBodyParameter::EightBitMime),
        ];
    }
    let send_envelope = async {
        connection
            .command(Mail::new(envelope.from().cloned(), parameters))
            .await?;
        for to in envelope.to() {
            connection
                .command(Rcpt::new(to.clone(), Vec::new()))
                .await?;
        }
        connection.command(Data).await
    };
    within(SETUP_MAX, send_envelope).await?.map_err(classify)?;
    match timeout(ACCEPT_MAX, connection.message(&content)).await {
        Ok(response) => response.map(drop).map_err(classify),
        Err(_elapsed) => Err(DeliveryError::permanent(format!(
            "the server did not confirm the email within {ACCEPT_MAX:?}; it may have been delivered and is not sent again"
        ))),
    }
}

/// A 5xx response is permanent, except for 530, which asks for a login or TLS that the operator can configure.
fn classify(error: Error) -> DeliveryError {
    let needs_login = error.status().is_some_and(|code| u16::from(code) == 530);
    if error.is_permanent() && !needs_login {
        DeliveryError::permanent(error)
    } else {
        DeliveryError::temporary(error)
    }
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
        net::TcpListener,
        time::{pause, resume, sleep},
    };

    use super::*;

    /// Sends a message to a server that responds to the line starting with `trigger` with `response`, after `delay`
    /// of virtual time.
    async fn send(
        to: &str,
        trigger: &'static str,
        response: &'static str,
        delay: Duration,
    ) -> Result<(), DeliveryError> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = SmtpClient {
            host: "127.0.0.1".to_owned(),
            port: listener.local_addr().unwrap().port(),
            security: SmtpSecurity::None,
            tls: None,
            login: None,
            hello: ClientId::Domain("stats.example".to_owned()),
        };
        let server = tokio::spawn(async move {
            let (reader, mut writer) = listener.accept().await.unwrap().0.into_split();
            let (mut lines, mut is_in_data) = (BufReader::new(reader).lines(), false);
            writer.write_all(b"220 ready\r\n").await.unwrap();
            while let Ok(Some(line)) = lines.next_line().await {
                if is_in_data && line != "." {
                    continue;
                }
                let mut reply = if line == "DATA" { "354 go" } else { "250 ok" };
                if line.starts_with(trigger) {
                    pause();
                    sleep(delay).await;
                    resume();
                    reply = response;
                }
                is_in_data = reply.starts_with("354");
                let _ = writer.write_all(format!("{reply}\r\n").as_bytes()).await;
            }
        });
        let message = Message::builder()
            .from("a@example.org".parse().unwrap())
            .to(to.parse().unwrap());
        let outcome = client
            .send(&message.body("Hello".to_owned()).unwrap())
            .await;
        server.await.unwrap();
        outcome
    }

    #[tokio::test]
    async fn outcome_depends_on_the_phase_and_the_response() {
        let (sent, retried, failed) = (None, Some(false), Some(true));
        for (trigger, response, minutes, expected) in [
            (".", "250 queued", 9, sent),
            ("QUIT", "221 bye", 9, sent),
            (".", "250 queued", 11, failed),
            (".", "451 later", 0, retried),
            (".", "554 rejected", 0, failed),
            ("EHLO", "554 not now", 0, retried),
            ("MAIL", "530 log in first", 0, retried),
            ("RCPT", "250 ok", 9, retried),
            ("RCPT", "451 greylisted", 0, retried),
            ("RCPT", "501 5.1.3 bad address", 0, failed),
            ("RCPT", "550 no such user", 0, failed),
        ] {
            let outcome = send(
                "b@example.org",
                trigger,
                response,
                Duration::from_mins(minutes),
            )
            .await;
            let is_permanent = outcome.as_ref().err().map(|error| error.is_permanent);
            assert_eq!(is_permanent, expected, "{trigger} {response}: {outcome:?}");
        }
    }

    #[tokio::test]
    async fn address_that_the_server_cannot_take_is_not_retried() {
        let error = send("jörg@example.org", "RCPT", "250 ok", Duration::ZERO)
            .await
            .unwrap_err();
        assert!(
            error.is_permanent && error.message.contains("SMTPUTF8"),
            "{error:?}"
        );
    }
}

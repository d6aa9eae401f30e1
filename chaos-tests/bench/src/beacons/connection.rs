//! An HTTP connection that sends one beacon at a time.

use std::borrow::Cow;

use anyhow::{Context as _, bail, ensure};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tokio_util::either::Either;

pub(super) const TLS_HOST: &str = "localhost";
/// A browser sends about this many beacons over one TLS connection.
const BEACONS_PER_HANDSHAKE: u32 = 3;

/// A server's response to a beacon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BeaconOutcome {
    /// The status is 202, and the event was not dropped.
    Accepted,
    /// The status is 202, and the event was dropped because its site does not exist.
    UnknownSite,
    /// The status is 429 or 503, with `Retry-After`.
    Refused,
}

/// A connection to one server.
pub(super) struct BeaconConnection {
    address: String,
    tls: Option<TlsConnector>,
    stream: Either<TcpStream, TlsStream<TcpStream>>,
    sent: u32,
    response: Vec<u8>,
}

impl BeaconConnection {
    pub(super) async fn open(address: &str, tls: Option<TlsConnector>) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let stream = match &tls {
            Some(tls) => Either::Right(tls.connect(TLS_HOST.try_into()?, stream).await?),
            None => Either::Left(stream),
        };
        Ok(Self {
            tls,
            sent: 0,
            address: address.to_owned(),
            stream,
            response: Vec::new(),
        })
    }

    /// Sends a request and waits for the response. Fails if it is not one of the expected outcomes.
    pub(super) async fn send(&mut self, request: &[u8]) -> anyhow::Result<BeaconOutcome> {
        if self.tls.is_some() && self.sent == BEACONS_PER_HANDSHAKE {
            self.stream.shutdown().await?;
            *self = Self::open(&self.address, self.tls.clone()).await?;
        }
        self.sent += 1;
        self.stream.write_all(request).await?;
        self.response.clear();
        let outcome = loop {
            ensure!(
                self.stream.read_buf(&mut self.response).await? > 0,
                "the server closed a connection"
            );
            if let Some(outcome) = parse_outcome(&self.response)? {
                break outcome;
            }
        };
        // A server that refuses a request without reading its body closes the connection.
        if outcome == BeaconOutcome::Refused && self.is_closing() {
            self.stream = Self::open(&self.address, self.tls.clone()).await?.stream;
        }
        Ok(outcome)
    }

    pub(super) fn last_response(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(&self.response)
    }

    fn is_closing(&self) -> bool {
        let response = self.last_response().to_ascii_lowercase();
        response.contains("\r\nconnection: close\r\n")
    }
}

/// Returns `None` if `response` is incomplete.
fn parse_outcome(response: &[u8]) -> anyhow::Result<Option<BeaconOutcome>> {
    let response = str::from_utf8(response)?.to_ascii_lowercase();
    let Some((head, body)) = response.split_once("\r\n\r\n") else {
        return Ok(None);
    };
    let header = |name| head.lines().find_map(|line| line.strip_prefix(name));
    let length = header("content-length: ").context("the response has no length")?;
    if body.len() < length.parse()? {
        return Ok(None);
    }
    match head.split(' ').nth(1) {
        Some("202") if !head.contains("dropped") => Ok(Some(BeaconOutcome::Accepted)),
        Some("202") if header("x-ringtail-dropped: ") == Some("unknown_site") => {
            Ok(Some(BeaconOutcome::UnknownSite))
        }
        Some("429" | "503") if header("retry-after: ").is_some() => {
            Ok(Some(BeaconOutcome::Refused))
        }
        _ => bail!("a beacon was not accepted: {response}"),
    }
}

#[cfg(test)]
mod tests {
    use super::{BeaconOutcome::*, *};

    fn outcome(head: &str, body: &str) -> anyhow::Result<Option<BeaconOutcome>> {
        parse_outcome(format!("HTTP/1.1 {head}\r\nContent-Length: 2\r\n\r\n{body}").as_bytes())
    }

    #[test]
    fn only_a_complete_202_without_drops_is_accepted() {
        assert_eq!(outcome("202 Accepted", "ok").unwrap(), Some(Accepted));
        assert_eq!(outcome("202 Accepted", "o").unwrap(), None);
        assert_eq!(parse_outcome(b"HTTP/1.1 202 Accepted\r\n").unwrap(), None);
        outcome("202 Accepted\r\nx-ringtail-dropped: bot", "ok").unwrap_err();
        let unknown = outcome("202 Accepted\r\nx-ringtail-dropped: unknown_site", "ok");
        assert_eq!(unknown.unwrap(), Some(UnknownSite));
    }

    #[test]
    fn a_refusal_has_status_429_or_503_and_retry_after() {
        for status in ["429 Too Many Requests", "503 Service Unavailable"] {
            let head = format!("{status}\r\nRetry-After: 1");
            assert_eq!(outcome(&head, "{}").unwrap(), Some(Refused));
            outcome(status, "{}").unwrap_err();
        }
        outcome("500 Internal Server Error\r\nRetry-After: 1", "{}").unwrap_err();
    }
}

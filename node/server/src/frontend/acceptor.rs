//! Setup of client connections: the PROXY header and the TLS handshake.

use std::{future::poll_fn, io, time::Duration};

use futures::{Stream, StreamExt as _, future::ready};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either;
use tonic::transport::server::TcpConnectInfo;

use super::connection::{ClientConnection, ClientStream, ConnectionMonitor};
use crate::{acme::VALIDATION_PROTOCOL, proxy_protocol::ProxyProtocol};

/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 0x16;
/// The time limit for a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The response to a plain HTTP request on a TLS port.
const TLS_REQUIRED_RESPONSE: &[u8] = b"HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\ncontent-length: 72\r\n\
    connection: close\r\n\r\n{\"error\":\"this address speaks TLS: use https\",\"kind\":\"invalid_request\"}\n";

/// Sets up accepted client connections.
#[derive(Clone)]
pub(super) struct ClientAcceptor {
    pub(super) proxies: ProxyProtocol,
    /// The TLS acceptor, or `None` if TLS is disabled.
    pub(super) tls: Option<TlsAcceptor>,
}

impl ClientAcceptor {
    /// Reads the PROXY header and performs the TLS handshake, where they are enabled. Fails if the connection loses its
    /// slot in the meantime.
    pub(super) async fn accept<M: ConnectionMonitor>(
        &self,
        stream: TcpStream,
        monitor: M,
    ) -> io::Result<ClientConnection<M>> {
        let (stream, info) = tokio::select! {
            biased;
            set_up = self.set_up(stream) => set_up?,
            () = poll_fn(|context| monitor.poll_evicted(context)) => return Err(io::ErrorKind::ConnectionAborted.into()),
        };
        Ok(ClientConnection::new(stream, info, monitor))
    }

    async fn set_up(&self, mut stream: TcpStream) -> io::Result<(ClientStream, TcpConnectInfo)> {
        let info = TcpConnectInfo {
            local_addr: stream.local_addr().ok(),
            remote_addr: Some(self.proxies.source(&mut stream).await?),
        };
        stream.set_nodelay(true)?;
        let stream = match &self.tls {
            Some(tls) => timeout(HANDSHAKE_TIMEOUT, negotiate_tls(stream, tls)).await??,
            None => Either::Left(stream),
        };
        Ok((stream, info))
    }

    /// Sets up the connections of a gRPC server, skipping those whose setup fails.
    pub(super) fn connections<M: ConnectionMonitor>(
        self,
        streams: impl Stream<Item = io::Result<(TcpStream, M)>>,
    ) -> impl Stream<Item = io::Result<ClientConnection<M>>> {
        let opened = streams.map(move |stream| {
            let acceptor = self.clone();
            async move {
                let (stream, monitor) = match stream {
                    Ok(accepted) => accepted,
                    Err(error) => return Some(Err(error)),
                };
                match acceptor.accept(stream, monitor).await {
                    Ok(connection) => Some(Ok(connection)),
                    Err(error) => {
                        tracing::debug!(%error, "connection setup failed");
                        None
                    }
                }
            }
        });
        // The connection slots limit the number of setups.
        opened.buffer_unordered(usize::MAX).filter_map(ready)
    }
}

/// Performs the TLS handshake. Clients on the same machine may skip TLS, so that local commands and probes need no host
/// name from the certificate.
async fn negotiate_tls(mut stream: TcpStream, tls: &TlsAcceptor) -> io::Result<ClientStream> {
    let mut first = [0];
    stream.peek(&mut first).await?;
    if first == [HANDSHAKE] {
        let mut stream = tls.accept(stream).await?;
        if stream.get_ref().1.alpn_protocol() == Some(VALIDATION_PROTOCOL) {
            stream.shutdown().await?;
            return Err(io::Error::other(
                "an ACME validation ends with its handshake",
            ));
        }
        return Ok(Either::Right(stream));
    }
    let peer = stream.peer_addr()?.ip();
    if peer.to_canonical().is_loopback() || peer == stream.local_addr()?.ip() {
        return Ok(Either::Left(stream));
    }
    // Read the request first: closing with unread data would make the client miss the response.
    let _ = stream.read(&mut [0; 4_096]).await?;
    stream.write_all(TLS_REQUIRED_RESPONSE).await?;
    stream.shutdown().await?;
    Err(io::Error::other(format!("{peer} connected without TLS")))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;
    use crate::frontend::{
        http_limits::HttpMonitor, partial_request::ClientLimits, slots::ConnectionSlots,
    };

    #[tokio::test]
    async fn grpc_client_address_comes_from_the_proxy_header() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let acceptor = ClientAcceptor {
            proxies: ProxyProtocol::new(Some("127.0.0.0/8".parse().unwrap())),
            tls: None,
        };
        let streams = tokio_stream::wrappers::TcpListenerStream::new(listener);
        let slots = ConnectionSlots::new(8);
        let monitor = || HttpMonitor::new(ClientLimits::default(), slots.acquire().unwrap());
        let streams = streams.map(|stream| Ok((stream?, monitor())));
        let mut connections = std::pin::pin!(acceptor.connections(streams));
        // A connection that breaks off does not affect the others.
        drop(TcpStream::connect(address).await.unwrap());
        let mut broken = TcpStream::connect(address).await.unwrap();
        broken.write_all(b"PROXY nonsense\r\n").await.unwrap();
        let mut client = TcpStream::connect(address).await.unwrap();
        let header = b"PROXY TCP4 192.0.2.7 10.0.0.1 4711 80\r\n";
        client.write_all(header).await.unwrap();
        loop {
            let connection = connections.next().await.unwrap().unwrap();
            let source = connection.source().unwrap();
            if source.ip().is_loopback() {
                continue;
            }
            assert_eq!(source.to_string(), "192.0.2.7:4711");
            break;
        }
    }

    #[test]
    fn tls_required_response_has_the_correct_content_length() {
        let response = std::str::from_utf8(TLS_REQUIRED_RESPONSE).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        let length = format!("content-length: {}\r\n", body.len());
        assert!(head.contains(&length), "{length}");
    }
}

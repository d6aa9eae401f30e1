//! How connections of clients begin: for whom they speak, and whether they are encrypted.

use std::{io, time::Duration};

use futures::{Stream, StreamExt as _, future::ready};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};
use tokio_rustls::TlsAcceptor;
use tokio_util::either::Either;
use tonic::transport::server::TcpConnectInfo;

use super::connection::{ClientStream, Connection};
use crate::proxy_protocol::ProxyProtocol;

/// The first byte of a connection that begins with a handshake of TLS.
const HANDSHAKE: u8 = 0x16;
/// Time for a handshake.
const HANDSHAKE_WAIT_MAX: Duration = Duration::from_secs(10);
/// Connections of gRPC that may be silent at once before others wait.
const SILENT_MAX: usize = 8_192;
/// For whoever speaks HTTP to a port with TLS.
const USE_TLS: &[u8] = b"HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\ncontent-length: 72\r\n\
    connection: close\r\n\r\n{\"error\":\"this address speaks TLS: use https\",\"kind\":\"invalid_request\"}\n";

/// Lets clients in.
#[derive(Clone)]
pub(super) struct Door {
    pub(super) proxies: ProxyProtocol,
    /// None: nothing is encrypted.
    pub(super) tls: Option<TlsAcceptor>,
}

impl Door {
    /// The connection, ready for its first request.
    pub(super) async fn open(&self, mut stream: TcpStream) -> io::Result<Connection> {
        let info = TcpConnectInfo {
            local_addr: stream.local_addr().ok(),
            remote_addr: Some(self.proxies.source(&mut stream).await?),
        };
        stream.set_nodelay(true)?;
        let stream = match &self.tls {
            Some(tls) => timeout(HANDSHAKE_WAIT_MAX, encrypted(stream, tls)).await??,
            None => Either::Left(stream),
        };
        Ok(Connection::new(stream, info))
    }

    /// The connections of a gRPC server; those that break off are left out.
    pub(super) fn connections(
        self,
        streams: impl Stream<Item = io::Result<TcpStream>>,
    ) -> impl Stream<Item = io::Result<Connection>> {
        let opened = streams.map(move |stream| {
            let door = self.clone();
            async move {
                let stream = match stream {
                    Ok(stream) => stream,
                    Err(error) => return Some(Err(error)),
                };
                match door.open(stream).await {
                    Ok(connection) => Some(Ok(connection)),
                    Err(error) => {
                        tracing::debug!(%error, "a connection did not begin");
                        None
                    }
                }
            }
        });
        opened.buffer_unordered(SILENT_MAX).filter_map(ready)
    }
}

/// Whoever is on this machine may do without: commands and probes here need no name that the certificate has.
async fn encrypted(mut stream: TcpStream, tls: &TlsAcceptor) -> io::Result<ClientStream> {
    let mut first = [0];
    stream.peek(&mut first).await?;
    if first == [HANDSHAKE] {
        return tls.accept(stream).await.map(Either::Right);
    }
    let peer = stream.peer_addr()?.ip();
    if peer.to_canonical().is_loopback() || peer == stream.local_addr()?.ip() {
        return Ok(Either::Left(stream));
    }
    // A client that is still being read from would miss the answer.
    let _ = stream.read(&mut [0; 4_096]).await?;
    stream.write_all(USE_TLS).await?;
    stream.shutdown().await?;
    Err(io::Error::other(format!("{peer} does without TLS")))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_grpc_client_is_known_by_its_source() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let door = Door {
            proxies: ProxyProtocol::new(Some("127.0.0.0/8".parse().unwrap())),
            tls: None,
        };
        let streams = tokio_stream::wrappers::TcpListenerStream::new(listener);
        let mut connections = std::pin::pin!(door.connections(streams));
        // The first one breaks off, which ends no other.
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
    fn the_answer_without_tls_is_as_long_as_it_says() {
        let answer = std::str::from_utf8(USE_TLS).unwrap();
        let (head, body) = answer.split_once("\r\n\r\n").unwrap();
        let length = format!("content-length: {}\r\n", body.len());
        assert!(head.contains(&length), "{length}");
    }
}

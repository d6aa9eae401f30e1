//! The PROXY protocol, in which a TCP proxy sends the client's address at the start of a connection.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use ppp::{HeaderResult, v1, v2};
use ringtail_gateway::TrustedProxies;
use tokio::{
    io::AsyncReadExt as _,
    net::TcpStream,
    time::{sleep, timeout},
};

/// The first bytes of a version 1 header, which is one line of text.
const V1_PREFIX: &[u8] = b"PROXY ";
const V1_BYTES_MAX: usize = 107;
/// The length of the fixed part of a version 2 header. It ends with the length of the rest.
const V2_FIXED_BYTES: usize = 16;
/// The delay before looking again at first bytes that may be the start of a header.
const PEEK_INTERVAL: Duration = Duration::from_millis(20);
/// How long a trusted proxy may take to send its header.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);

/// Reads PROXY headers from trusted proxies, if the protocol is enabled.
#[derive(Clone)]
pub(crate) struct ProxyProtocol(Option<Arc<TrustedProxies>>);

impl ProxyProtocol {
    /// Creates a reader for the given proxies. `None` disables the protocol.
    pub(crate) fn new(trusted: Option<TrustedProxies>) -> Self {
        Self(trusted.map(Arc::new))
    }

    /// Consumes the PROXY header, if any, and returns the client's address. A trusted proxy may also connect on its own
    /// behalf, as for health checks.
    pub(crate) async fn source(&self, stream: &mut TcpStream) -> io::Result<SocketAddr> {
        let peer = stream.peer_addr()?;
        let is_trusted = |proxies: &Arc<TrustedProxies>| proxies.trusts(peer.ip());
        if !self.0.as_ref().is_some_and(is_trusted) {
            return Ok(peer);
        }
        let source = timeout(HEADER_TIMEOUT, read(stream)).await??;
        Ok(source.unwrap_or(peer))
    }
}

/// Consumes the header, which may arrive in pieces, and nothing after it.
async fn read(stream: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    let mut buffer = [0; V1_BYTES_MAX];
    loop {
        let peeked = stream.peek(&mut buffer).await?;
        let start = buffer.get(..peeked).unwrap_or_default();
        if start.starts_with(v2::PROTOCOL_PREFIX) {
            return parse(&read_v2(stream).await?);
        }
        if start.starts_with(V1_PREFIX) {
            let line = start.iter().position(|byte| *byte == b'\n');
            return parse(&read_v1(stream, line.map_or(peeked, |end| end + 1)).await?);
        }
        let may_be_header = V1_PREFIX.starts_with(start) || v2::PROTOCOL_PREFIX.starts_with(start);
        if start.is_empty() || !may_be_header {
            return Ok(None);
        }
        sleep(PEEK_INTERVAL).await;
    }
}

/// Reads a line of which `known_bytes` have already arrived.
async fn read_v1(stream: &mut TcpStream, known_bytes: usize) -> io::Result<Vec<u8>> {
    let mut header = vec![0; known_bytes];
    stream.read_exact(&mut header).await?;
    while !header.ends_with(b"\n") && header.len() < V1_BYTES_MAX {
        header.push(stream.read_u8().await?);
    }
    Ok(header)
}

async fn read_v2(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut fixed = [0; V2_FIXED_BYTES];
    stream.read_exact(&mut fixed).await?;
    let [.., high, low] = fixed;
    let mut header = fixed.to_vec();
    let rest = u16::from_be_bytes([high, low]);
    stream.take(rest.into()).read_to_end(&mut header).await?;
    Ok(header)
}

/// Returns the source address in a header, if it has one.
fn parse(bytes: &[u8]) -> io::Result<Option<SocketAddr>> {
    let from = |address: IpAddr, port: u16| Some(SocketAddr::new(address.to_canonical(), port));
    let invalid = |error: String| io::Error::new(io::ErrorKind::InvalidData, error);
    match HeaderResult::parse(bytes) {
        HeaderResult::V1(header) => {
            let header = header.map_err(|error| invalid(error.to_string()))?;
            let source = match header.addresses {
                v1::Addresses::Tcp4(ip) => from(ip.source_address.into(), ip.source_port),
                v1::Addresses::Tcp6(ip) => from(ip.source_address.into(), ip.source_port),
                v1::Addresses::Unknown => None,
            };
            Ok(source)
        }
        HeaderResult::V2(header) => {
            let header = header.map_err(|error| invalid(error.to_string()))?;
            let source = match (header.command, header.addresses) {
                (v2::Command::Local, _) => None,
                (_, v2::Addresses::IPv4(ip)) => from(ip.source_address.into(), ip.source_port),
                (_, v2::Addresses::IPv6(ip)) => from(ip.source_address.into(), ip.source_port),
                _ => None,
            };
            Ok(source)
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::{io::AsyncWriteExt as _, net::TcpListener};

    use super::*;

    /// Sends `sent` over a new connection. Returns the detected source address and the bytes after the header.
    async fn accepted(trusted: &str, sent: &[u8]) -> io::Result<(String, Vec<u8>)> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let mut client = TcpStream::connect(listener.local_addr()?).await?;
        client.write_all(sent).await?;
        client.shutdown().await?;
        let (mut stream, _) = listener.accept().await?;
        let protocol = ProxyProtocol::new(Some(trusted.parse().unwrap()));
        let source = protocol.source(&mut stream).await?;
        let mut remaining = Vec::new();
        stream.read_to_end(&mut remaining).await?;
        Ok((source.ip().to_string(), remaining))
    }

    fn version_2(command: u8, family: u8, addresses: &[u8]) -> Vec<u8> {
        let length = (addresses.len() as u16).to_be_bytes();
        let head = [v2::PROTOCOL_PREFIX, &[0x20 | command, family], &length];
        [&head.concat(), addresses, b"GET /"].concat()
    }

    #[tokio::test]
    async fn trusted_proxy_supplies_the_client_address() {
        let check = async |sent: &[u8], expected: &str| {
            let (source, remaining) = accepted("127.0.0.0/8", sent).await.unwrap();
            assert_eq!(
                (source.as_str(), remaining.as_slice()),
                (expected, b"GET /".as_slice())
            );
        };
        check(b"GET /", "127.0.0.1").await;
        check(
            b"PROXY TCP4 192.0.2.7 10.0.0.1 4711 80\r\nGET /",
            "192.0.2.7",
        )
        .await;
        check(
            b"PROXY TCP6 2001:db8::7 2001:db8::1 4711 80\r\nGET /",
            "2001:db8::7",
        )
        .await;
        check(b"PROXY UNKNOWN\r\nGET /", "127.0.0.1").await;
        let ipv4 = [192, 0, 2, 7, 10, 0, 0, 1, 0x12, 0x67, 0, 80];
        check(&version_2(1, 0x11, &ipv4), "192.0.2.7").await;
        // Append a no-op extension.
        let extended = [ipv4.as_slice(), &[4, 0, 3, 0, 0, 0]].concat();
        check(&version_2(1, 0x11, &extended), "192.0.2.7").await;
        let mut ipv6 = [0; 36];
        ipv6[..4].copy_from_slice(&[0x20, 0x01, 0x0d, 0xb8]);
        ipv6[15] = 7;
        check(&version_2(1, 0x21, &ipv6), "2001:db8::7").await;
        // The proxy's own health check.
        check(&version_2(0, 0x11, &ipv4), "127.0.0.1").await;
    }

    #[tokio::test]
    async fn header_may_be_long_and_arrive_in_pieces() {
        let ipv4 = [192, 0, 2, 7, 10, 0, 0, 1, 0x12, 0x67, 0, 80];
        let long = [ipv4.as_slice(), &[4, 0x10, 0], &[0; 0x1000]].concat();
        let line = b"PROXY TCP4 192.0.2.7 10.0.0.1 4711 80\r\nGET /".to_vec();
        for (sent, expected, rest) in [
            (version_2(1, 0x11, &long), "192.0.2.7", "GET /"),
            (line, "192.0.2.7", "GET /"),
            (
                b"PROPFIND /a HTTP/1.1".to_vec(),
                "127.0.0.1",
                "PROPFIND /a HTTP/1.1",
            ),
        ] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap();
            let send = async {
                let mut client = TcpStream::connect(address).await.unwrap();
                client.set_nodelay(true).unwrap();
                for piece in [&sent[..3], &sent[3..14], &sent[14..18], &sent[18..]] {
                    client.write_all(piece).await.unwrap();
                    sleep(2 * PEEK_INTERVAL).await;
                }
            };
            let receive = async {
                let (mut stream, _) = listener.accept().await.unwrap();
                let protocol = ProxyProtocol::new(Some("127.0.0.0/8".parse().unwrap()));
                let source = protocol.source(&mut stream).await.unwrap();
                let mut remaining = String::new();
                stream.read_to_string(&mut remaining).await.unwrap();
                assert_eq!((&*source.ip().to_string(), &*remaining), (expected, rest));
            };
            tokio::join!(send, receive);
        }
    }

    #[tokio::test]
    async fn untrusted_headers_are_ignored_and_invalid_ones_fail() {
        let sent = b"PROXY TCP4 192.0.2.7 10.0.0.1 4711 80\r\n";
        let (source, remaining) = accepted("10.0.0.0/8", sent).await.unwrap();
        assert_eq!(
            (source.as_str(), remaining.as_slice()),
            ("127.0.0.1", sent.as_slice())
        );
        for broken in [
            b"PROXY TCP4 192.0.2.7".as_slice(),
            b"PROXY TCP4 nowhere 10.0.0.1 4711 80\r\n",
            b"\r\n\r\n\0\r\nQUIT\n\x21\x11\x00\x0c",
        ] {
            assert!(accepted("127.0.0.0/8", broken).await.is_err(), "{broken:?}");
        }
    }
}

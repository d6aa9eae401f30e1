//! The server side of a connection from another node.

use std::{
    io,
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    sync::watch,
    time::sleep,
};
use tokio_rustls::server::TlsStream;
use tonic::transport::server::Connected;

use crate::{PeerIdentity, UnauthenticatedPermit};

/// The time that a connection stays open after a retirement, so that the request for it can be answered.
const RETIREMENT_DELAY: Duration = Duration::from_millis(500);

/// The identity and addresses of a connection's client.
#[derive(Clone, Copy, Debug)]
pub struct PeerInfo {
    /// The node that the client's certificate names. `None` for a node that is joining.
    pub identity: Option<PeerIdentity>,
    /// True if the client addressed the ring from which this one was recovered.
    pub is_former_member: bool,
    /// The client's address.
    pub from: SocketAddr,
    /// The local address that the client connected to.
    pub at: SocketAddr,
}

impl PeerInfo {
    /// Returns true if the addresses indicate that the client is on another machine.
    #[must_use]
    pub fn is_remote(&self) -> bool {
        !self.from.ip().is_loopback() && self.from.ip() != self.at.ip()
    }
}

/// A future that resolves, with the reason, when a connection must be closed.
pub(crate) struct ConnectionLifetime(Pin<Box<dyn Future<Output = &'static str> + Send>>);

impl ConnectionLifetime {
    /// Creates a lifetime that ends with the listener.
    pub(crate) fn until_listener_stops(mut listener: watch::Receiver<()>) -> Self {
        Self(Box::pin(async move {
            while listener.changed().await.is_ok() {}
            "the listener has stopped"
        }))
    }

    /// Fails once the lifetime has ended. Blocked writes check it too, because the server does not read while it cannot
    /// write.
    fn check(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        let Poll::Ready(reason) = self.0.as_mut().poll(context) else {
            return Ok(());
        };
        // A completed future must not be polled again.
        self.0 = Box::pin(std::future::ready(reason));
        Err(io::Error::new(io::ErrorKind::ConnectionAborted, reason))
    }

    /// Additionally ends the lifetime when an authority is retired, which may have issued the client's certificate.
    pub(crate) fn until_retirement(self, mut closing: watch::Receiver<()>) -> Self {
        let retired = async move {
            // The sender lives as long as the listener.
            let _closed = closing.changed().await;
            sleep(RETIREMENT_DELAY).await;
        };
        Self(Box::pin(async move {
            tokio::select! {
                end = self.0 => end,
                () = retired => "the ring's authority was rotated",
            }
        }))
    }

    /// Additionally limits the lifetime to `longest`, and ends it if the permit is evicted.
    pub(crate) fn limit_to(self, longest: Duration, mut permit: UnauthenticatedPermit) -> Self {
        Self(Box::pin(async move {
            tokio::select! {
                end = self.0 => end,
                () = permit.evicted() => "too many connections have no certificate",
                () = sleep(longest) => "a connection without a certificate was open for too long",
            }
        }))
    }
}

/// A connection that has completed its handshake. It is closed with its listener, because streams between nodes never
/// end by themselves.
pub struct PeerStream {
    stream: TlsStream<TcpStream>,
    info: PeerInfo,
    lifetime: ConnectionLifetime,
}

impl PeerStream {
    pub(crate) fn new(
        stream: TlsStream<TcpStream>,
        info: PeerInfo,
        lifetime: ConnectionLifetime,
    ) -> Self {
        Self {
            stream,
            info,
            lifetime,
        }
    }
}

impl Connected for PeerStream {
    type ConnectInfo = PeerInfo;

    fn connect_info(&self) -> PeerInfo {
        self.info
    }
}

impl AsyncRead for PeerStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.lifetime.check(context)?;
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for PeerStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        if written.is_pending() {
            self.lifetime.check(context)?;
        }
        written
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(context);
        if flushed.is_pending() {
            self.lifetime.check(context)?;
        }
        flushed
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

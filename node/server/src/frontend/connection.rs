//! A client connection that tracks the client's address and detects when the client disconnects.

use std::{
    io,
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::server::TlsStream;
use tokio_util::{either::Either, sync::CancellationToken};
use tonic::transport::server::{Connected, TcpConnectInfo};

/// A plain or TLS stream.
pub(super) type ClientStream = Either<TcpStream, TlsStream<TcpStream>>;

/// An accepted client connection.
pub(super) struct ClientConnection {
    stream: ClientStream,
    info: TcpConnectInfo,
    disconnected: CancellationToken,
}

impl ClientConnection {
    pub(super) fn new(stream: ClientStream, info: TcpConnectInfo) -> Self {
        Self {
            stream,
            info,
            disconnected: CancellationToken::new(),
        }
    }

    /// Returns the client's address, taken from the PROXY header if there was one.
    pub(super) const fn source(&self) -> Option<SocketAddr> {
        self.info.remote_addr
    }

    pub(super) const fn is_encrypted(&self) -> bool {
        matches!(self.stream, Either::Right(_))
    }

    /// Returns a token that is cancelled when the client closes its sending side.
    pub(super) fn disconnected(&self) -> CancellationToken {
        self.disconnected.clone()
    }
}

impl Connected for ClientConnection {
    type ConnectInfo = TcpConnectInfo;

    fn connect_info(&self) -> TcpConnectInfo {
        self.info.clone()
    }
}

impl AsyncRead for ClientConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let (before, capacity) = (buffer.filled().len(), buffer.remaining());
        let read = ready!(Pin::new(&mut self.stream).poll_read(context, buffer));
        if capacity > 0 && buffer.filled().len() == before {
            self.disconnected.cancel();
        }
        Poll::Ready(read)
    }
}

impl AsyncWrite for ClientConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffers: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, buffers)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

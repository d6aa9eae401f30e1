//! A client connection that tracks the client's address, detects when the client disconnects, and enforces limits.

use std::{
    io,
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::server::TlsStream;
use tokio_util::{either::Either, sync::CancellationToken};
use tonic::transport::server::TcpConnectInfo;

/// A plain or TLS stream.
pub(super) type ClientStream = Either<TcpStream, TlsStream<TcpStream>>;

/// Decides when a connection has exceeded its limits.
pub(super) trait ConnectionMonitor: Unpin {
    /// Whether the limits are checked when a read blocks. They are always checked on a flush and when a write blocks.
    const IS_CHECKED_ON_READ: bool;

    fn record_read(&mut self, bytes: usize);

    fn record_write(&mut self, bytes: usize);

    /// Resolves when the connection has lost its slot.
    fn poll_evicted(&self, context: &Context<'_>) -> Poll<()>;

    /// Resolves when the connection must be closed, with a last response for the client if there is one.
    fn poll_expired(&mut self, context: &mut Context<'_>) -> Poll<Option<String>>;
}

/// An accepted client connection.
pub(super) struct ClientConnection<M> {
    monitor: M,
    stream: ClientStream,
    info: TcpConnectInfo,
    disconnected: CancellationToken,
    /// Bytes that the next reads return again.
    unread: Bytes,
}

impl<M: ConnectionMonitor> ClientConnection<M> {
    pub(super) fn new(stream: ClientStream, info: TcpConnectInfo, monitor: M) -> Self {
        Self {
            monitor,
            stream,
            info,
            disconnected: CancellationToken::new(),
            unread: Bytes::new(),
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

    pub(super) const fn info(&self) -> &TcpConnectInfo {
        &self.info
    }

    pub(super) const fn monitor(&self) -> &M {
        &self.monitor
    }

    /// Makes the next reads return these bytes, which the monitor has already counted.
    pub(super) fn unread(&mut self, bytes: Bytes) {
        self.unread = bytes;
    }

    /// Fails if the connection has lost its slot. A later eviction wakes the task.
    fn check_slot(&self, context: &Context<'_>) -> io::Result<()> {
        match self.monitor.poll_evicted(context) {
            Poll::Ready(()) => Err(io::ErrorKind::ConnectionAborted.into()),
            Poll::Pending => Ok(()),
        }
    }

    /// Fails a blocked operation once the connection has exceeded its limits.
    fn poll_blocked<T>(&mut self, context: &mut Context<'_>) -> Poll<io::Result<T>> {
        self.check_slot(context)?;
        ready!(self.monitor.poll_expired(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }

    fn finish_write(
        &mut self,
        written: Poll<io::Result<usize>>,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<usize>> {
        match written {
            Poll::Pending => return self.poll_blocked(context),
            Poll::Ready(Ok(bytes)) => self.monitor.record_write(bytes),
            Poll::Ready(Err(_)) => {}
        }
        written
    }
}

impl<M: ConnectionMonitor> AsyncRead for ClientConnection<M> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.check_slot(context)?;
        let (before, capacity) = (buffer.filled().len(), buffer.remaining());
        if !self.unread.is_empty() {
            let bytes = capacity.min(self.unread.len());
            buffer.put_slice(&self.unread.split_to(bytes));
            return Poll::Ready(Ok(()));
        }
        let Poll::Ready(read) = Pin::new(&mut self.stream).poll_read(context, buffer) else {
            return if M::IS_CHECKED_ON_READ {
                self.poll_blocked(context)
            } else {
                Poll::Pending
            };
        };
        match buffer.filled().len() - before {
            0 if capacity > 0 => self.disconnected.cancel(),
            bytes => self.monitor.record_read(bytes),
        }
        Poll::Ready(read)
    }
}

impl<M: ConnectionMonitor> AsyncWrite for ClientConnection<M> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.finish_write(written, context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffers: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, buffers);
        self.finish_write(written, context)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Poll::Ready(flushed) = Pin::new(&mut self.stream).poll_flush(context) else {
            return self.poll_blocked(context);
        };
        self.check_slot(context)?;
        let Poll::Ready(response) = self.monitor.poll_expired(context) else {
            return Poll::Ready(flushed);
        };
        if let Some(response) = response {
            // The response is lost if the socket is full, but then the client is not reading anyway.
            let _ = Pin::new(&mut self.stream).poll_write(context, response.as_bytes());
            let _ = Pin::new(&mut self.stream).poll_shutdown(context);
        }
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match Pin::new(&mut self.stream).poll_shutdown(context) {
            Poll::Pending => self.poll_blocked(context),
            done => done,
        }
    }
}

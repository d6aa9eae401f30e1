//! Connections between simulated hosts: tonic's channels and servers over turmoil's streams.

use std::{
    io,
    net::{IpAddr, Ipv4Addr},
    pin::Pin,
    task::{Context, Poll},
};

use futures::{Stream, stream};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::watch,
};
use tonic::transport::server::Connected;
use turmoil::net::{TcpListener, TcpStream};

/// The port on which nodes listen for peers.
pub(crate) const PEER_PORT: u16 = 7_000;

/// An accepted connection. It closes with its listener, like those between real nodes.
pub(crate) struct SimConnection {
    stream: TcpStream,
    from: IpAddr,
    listener_gone: Pin<Box<dyn Future<Output = ()> + Send>>,
}

/// The address of the host at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SimRemoteAddress(pub(crate) IpAddr);

impl Connected for SimConnection {
    type ConnectInfo = SimRemoteAddress;

    fn connect_info(&self) -> SimRemoteAddress {
        SimRemoteAddress(self.from)
    }
}

/// Listens on all addresses of the current host.
pub(crate) async fn listen() -> io::Result<impl Stream<Item = io::Result<SimConnection>>> {
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, PEER_PORT)).await?;
    let (alive, listening) = watch::channel(());
    let state = (listener, alive, listening);
    Ok(stream::unfold(
        state,
        |(listener, alive, listening)| async {
            let accepted = listener.accept().await;
            let mut gone = listening.clone();
            let accepted = accepted.map(|(stream, from)| SimConnection {
                stream,
                from: from.ip(),
                listener_gone: Box::pin(async move { while gone.changed().await.is_ok() {} }),
            });
            Some((accepted, (listener, alive, listening)))
        },
    ))
}

/// Connects to `host:port`.
pub(crate) async fn connect(address: &str) -> io::Result<TcpStream> {
    let host = address.split(':').next().unwrap_or_default();
    TcpStream::connect((host, PEER_PORT)).await
}

impl AsyncRead for SimConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.listener_gone.as_mut().poll(context).is_ready() {
            return Poll::Ready(Err(io::ErrorKind::ConnectionAborted.into()));
        }
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for SimConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

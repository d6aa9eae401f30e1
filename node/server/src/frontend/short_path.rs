//! Serves a connection for as long as it carries only [plain beacons](PlainBeacons).
//!
//! The first other request moves the connection to actix permanently, with the bytes that were already read. So does a
//! beacon that arrives slowly, which leaves the limits on slow requests in one place.

use std::{
    future::poll_fn,
    io::{self, Write as _},
    mem::MaybeUninit,
    pin::{Pin, pin},
    sync::Arc,
    task::{Context, Poll},
    time::{Duration, SystemTime},
};

use actix_web::{HttpResponse, body::MessageBody as _, http::header::HttpDate};
use ringtail_gateway::{ParseOutcome, PlainBeacons};
use ringtail_membership::{LifecycleState, NodeLifecycle};
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, ReadBuf},
    time::{Instant, timeout_at},
};

use super::{connection::ClientConnection, http_limits::HttpMonitor};

/// How long the rest of a beacon may take. Some browsers send the head and the body separately.
const REST_TIMEOUT: Duration = Duration::from_millis(200);

type Connection = ClientConnection<HttpMonitor>;

pub(super) struct ShortPath {
    pub(super) beacons: PlainBeacons,
    pub(super) health: Arc<NodeLifecycle>,
}

impl ShortPath {
    /// Returns when actix must take over, and fails if the connection has ended.
    pub(super) async fn serve(
        &self,
        connection: &mut Connection,
        stopping: impl Future<Output = ()>,
    ) -> io::Result<()> {
        let (mut received, mut deadline, mut stopping) = (Vec::new(), None, pin!(stopping));
        loop {
            if received.is_empty() {
                tokio::select! {
                    biased;
                    read = poll_fn(|context| poll_more(connection, &mut received, context)) => read?,
                    () = &mut stopping => break,
                }
                if received.is_empty() {
                    return close(connection).await;
                }
            }
            let beacon = match self.beacons.parse(&received, connection.source()) {
                ParseOutcome::Complete(beacon) => beacon,
                ParseOutcome::Other => break,
                ParseOutcome::Partial => {
                    let (before, until) = (
                        received.len(),
                        *deadline.get_or_insert_with(|| Instant::now() + REST_TIMEOUT),
                    );
                    timeout_at(
                        until,
                        poll_fn(|context| poll_more(connection, &mut received, context)),
                    )
                    .await
                    .unwrap_or(Ok(()))?;
                    if received.len() == before {
                        break;
                    }
                    continue;
                }
            };
            // This frees the buffer, so that a waiting or idle connection holds none.
            (received, deadline) = (received.split_off(beacon.bytes), None);
            let (is_last, active) = (
                beacon.is_last,
                connection.monitor().begin_complete_request(),
            );
            let response = beacon.deliver().await;
            drop(active);
            let is_last = is_last || self.health.state() > LifecycleState::Ready;
            connection.write_all(&encode(response, is_last)?).await?;
            connection.flush().await?;
            if is_last {
                return close(connection).await;
            }
        }
        connection.unread(received.into());
        Ok(())
    }
}

/// Appends the next bytes to `received`. It appends none if the client has closed its side.
fn poll_more(
    connection: &mut Connection,
    received: &mut Vec<u8>,
    context: &mut Context<'_>,
) -> Poll<io::Result<()>> {
    let mut buffer = [MaybeUninit::uninit(); 4 << 10];
    let mut buffer = ReadBuf::uninit(&mut buffer);
    if Pin::new(&mut *connection)
        .poll_read(context, &mut buffer)?
        .is_pending()
    {
        // A flush also checks the connection's time limits.
        let _ = Pin::new(connection).poll_flush(context)?;
        return Poll::Pending;
    }
    received.extend_from_slice(buffer.filled());
    Poll::Ready(Ok(()))
}

async fn close(connection: &mut Connection) -> io::Result<()> {
    connection.shutdown().await?;
    Err(io::ErrorKind::NotConnected.into())
}

fn encode(response: HttpResponse, is_last: bool) -> io::Result<Vec<u8>> {
    let (head, body) = response.into_parts();
    let body = body
        .try_into_bytes()
        .map_err(|_| io::Error::other("the body is a stream"))?;
    let mut bytes = Vec::with_capacity(256 + body.len());
    write!(
        bytes,
        "HTTP/1.1 {}\r\ncontent-length: {}\r\ndate: {}\r\n",
        head.status(),
        body.len(),
        HttpDate::from(SystemTime::now())
    )?;
    for (name, value) in head.headers() {
        for part in [name.as_ref(), b": ".as_slice(), value.as_bytes(), b"\r\n"] {
            bytes.extend_from_slice(part);
        }
    }
    bytes.extend_from_slice(if is_last {
        b"connection: close\r\n\r\n"
    } else {
        b"\r\n"
    });
    bytes.extend_from_slice(&body);
    Ok(bytes)
}

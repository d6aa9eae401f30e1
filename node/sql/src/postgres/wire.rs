//! Messages over a connection, of bounded size and in bounded time.

use std::{
    io::{Cursor, Write as _},
    time::Duration,
};

use bytes::BytesMut;
use futures::SinkExt as _;
use pgwire::{
    error::ErrorInfo,
    messages::{DecodeContext, PgWireBackendMessage, PgWireFrontendMessage, ProtocolVersion},
    tokio::server::MaybeTls,
};
use tokio::{
    io::{AsyncReadExt as _, Chain, ReadHalf, WriteHalf, split},
    net::TcpStream,
    time::timeout,
};
use tokio_util::codec::{Decoder, Encoder, FramedRead, FramedWrite};

use crate::{
    error::{Kind, Result, SqlError},
    statement::tokens::TEXT_BYTES_MAX,
};

/// Rows are written in runs of this size.
const WRITE_BYTES: usize = 64 << 10;

pub(super) type Incoming = FramedRead<Chain<Cursor<BytesMut>, ReadHalf<MaybeTls>>, Messages>;

/// Takes messages for the client.
pub(super) struct Outgoing {
    messages: FramedWrite<WriteHalf<MaybeTls>, Messages>,
    /// A client that reads nothing for so long is given up.
    patience: Duration,
    pub(super) is_broken: bool,
}

pub(super) struct Messages(DecodeContext);

/// The two directions of a connection of which `read` has come already.
pub(super) fn open(socket: MaybeTls, read: BytesMut, patience: Duration) -> (Incoming, Outgoing) {
    let codec = || {
        let mut context = DecodeContext::new(ProtocolVersion::PROTOCOL3_0);
        context.awaiting_frontend_ssl = false;
        Messages(context)
    };
    let (reading, writing) = split(socket);
    let incoming = FramedRead::new(Cursor::new(read).chain(reading), codec());
    let mut messages = FramedWrite::new(writing, codec());
    messages.set_backpressure_boundary(WRITE_BYTES);
    let outgoing = Outgoing {
        messages,
        patience,
        is_broken: false,
    };
    (incoming, outgoing)
}

impl Decoder for Messages {
    type Item = PgWireFrontendMessage;
    type Error = SqlError;

    fn decode(&mut self, bytes: &mut BytesMut) -> Result<Option<Self::Item>> {
        // Only the first message has no byte for its type before its length.
        let length = bytes.get(usize::from(!self.0.awaiting_frontend_startup)..);
        let length = length.and_then(<[u8]>::first_chunk).copied();
        if length.is_some_and(|length| u32::from_be_bytes(length) as usize > TEXT_BYTES_MAX) {
            return Err(Kind::Limit.error(format!("a message has at most {TEXT_BYTES_MAX} bytes")));
        }
        let message = PgWireFrontendMessage::decode(bytes, &self.0)?;
        self.0.awaiting_frontend_startup &= message.is_none();
        Ok(message)
    }
}

impl Encoder<PgWireBackendMessage> for Messages {
    type Error = SqlError;

    fn encode(&mut self, message: PgWireBackendMessage, bytes: &mut BytesMut) -> Result<()> {
        Ok(message.encode(bytes)?)
    }
}

impl Outgoing {
    /// The message goes out with the next flush, or earlier.
    pub(super) async fn put(&mut self, message: PgWireBackendMessage) -> Result<()> {
        let put = timeout(self.patience, self.messages.feed(message)).await;
        self.note(put.ok())
    }

    pub(super) async fn flush(&mut self) -> Result<()> {
        let flushed = timeout(self.patience, self.messages.flush()).await;
        self.note(flushed.ok())
    }

    /// Tells of an error after which the conversation goes on.
    pub(super) async fn fail(&mut self, error: &SqlError) -> Result<()> {
        self.put(response("ERROR", error)).await?;
        self.flush().await
    }

    /// Tells why the connection ends.
    pub(super) async fn end(&mut self, error: &SqlError) -> Result<()> {
        self.put(response("FATAL", error)).await?;
        self.flush().await
    }

    fn note(&mut self, outcome: Option<Result<()>>) -> Result<()> {
        let outcome =
            outcome.unwrap_or_else(|| Err(Kind::Cancelled.error("the client does not read")));
        self.is_broken |= outcome.is_err();
        outcome
    }
}

/// Says why a connection is not taken, without waiting for anything.
pub(super) fn turn_away(socket: TcpStream, error: &SqlError) {
    let mut bytes = BytesMut::new();
    if let (Ok(()), Ok(mut socket)) = (
        response("FATAL", error).encode(&mut bytes),
        socket.into_std(),
    ) {
        // Who does not get it sees the connection end.
        let _ = socket.write(&bytes);
    }
}

fn response(severity: &str, error: &SqlError) -> PgWireBackendMessage {
    error.count();
    // A zero would end the text early, and its rest would be read as further fields.
    let message = error.to_string().replace('\0', "\\0");
    let info = ErrorInfo::new(
        severity.to_owned(),
        error.kind.codes().1.to_owned(),
        message,
    );
    PgWireBackendMessage::ErrorResponse(info.into())
}

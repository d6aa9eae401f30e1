//! Reads and writes protocol messages with size and time limits.

use std::{io::Cursor, time::Duration};

use bytes::BytesMut;
use futures::SinkExt as _;
use pgwire::{
    error::ErrorInfo,
    messages::{DecodeContext, PgWireBackendMessage, PgWireFrontendMessage, ProtocolVersion},
    tokio::server::MaybeTls,
};
use tokio::{
    io::{AsyncReadExt as _, Chain, ReadHalf, WriteHalf, split},
    time::timeout,
};
use tokio_util::codec::{Decoder, Encoder, FramedRead, FramedWrite};

use crate::{
    error::{Result, SqlError, SqlErrorKind},
    statement::tokens::TEXT_BYTES_MAX,
};

/// Rows are buffered and written in chunks of this size.
const WRITE_BYTES: usize = 64 << 10;

pub(super) type MessageReader =
    FramedRead<Chain<Cursor<BytesMut>, ReadHalf<MaybeTls>>, MessageCodec>;

/// Writes messages to the client.
pub(super) struct MessageWriter {
    messages: FramedWrite<WriteHalf<MaybeTls>, MessageCodec>,
    /// The connection is closed if the client reads nothing for this long.
    write_timeout: Duration,
    pub(super) is_broken: bool,
}

pub(super) struct MessageCodec(DecodeContext);

/// Splits a socket into a reader and a writer. `buffered` holds the bytes that were already read.
pub(super) fn open(
    socket: MaybeTls,
    buffered: BytesMut,
    write_timeout: Duration,
) -> (MessageReader, MessageWriter) {
    let codec = || {
        let mut context = DecodeContext::new(ProtocolVersion::PROTOCOL3_0);
        context.awaiting_frontend_ssl = false;
        MessageCodec(context)
    };
    let (read_half, write_half) = split(socket);
    let reader = FramedRead::new(Cursor::new(buffered).chain(read_half), codec());
    let mut messages = FramedWrite::new(write_half, codec());
    messages.set_backpressure_boundary(WRITE_BYTES);
    let writer = MessageWriter {
        messages,
        write_timeout,
        is_broken: false,
    };
    (reader, writer)
}

impl Decoder for MessageCodec {
    type Item = PgWireFrontendMessage;
    type Error = SqlError;

    fn decode(&mut self, bytes: &mut BytesMut) -> Result<Option<Self::Item>> {
        // Every message except the first has a type byte before its length.
        let length = bytes.get(usize::from(!self.0.awaiting_frontend_startup)..);
        let length = length.and_then(<[u8]>::first_chunk).copied();
        if length.is_some_and(|length| u32::from_be_bytes(length) as usize > TEXT_BYTES_MAX) {
            return Err(SqlErrorKind::Limit
                .error(format!("a message can have at most {TEXT_BYTES_MAX} bytes")));
        }
        let message = PgWireFrontendMessage::decode(bytes, &self.0)?;
        self.0.awaiting_frontend_startup &= message.is_none();
        Ok(message)
    }
}

impl Encoder<PgWireBackendMessage> for MessageCodec {
    type Error = SqlError;

    fn encode(&mut self, message: PgWireBackendMessage, bytes: &mut BytesMut) -> Result<()> {
        Ok(message.encode(bytes)?)
    }
}

impl MessageWriter {
    /// Buffers a message. It is sent no later than the next flush.
    pub(super) async fn enqueue(&mut self, message: PgWireBackendMessage) -> Result<()> {
        let enqueued = timeout(self.write_timeout, self.messages.feed(message)).await;
        self.record_outcome(enqueued.ok())
    }

    pub(super) async fn flush(&mut self) -> Result<()> {
        let flushed = timeout(self.write_timeout, self.messages.flush()).await;
        self.record_outcome(flushed.ok())
    }

    /// Sends an error after which the connection stays open.
    pub(super) async fn send_error(&mut self, error: &SqlError) -> Result<()> {
        self.enqueue(error_response("ERROR", error)).await?;
        self.flush().await
    }

    /// Sends a fatal error before the connection closes.
    pub(super) async fn send_fatal(&mut self, error: &SqlError) -> Result<()> {
        self.enqueue(error_response("FATAL", error)).await?;
        self.flush().await
    }

    fn record_outcome(&mut self, outcome: Option<Result<()>>) -> Result<()> {
        let outcome = outcome.unwrap_or_else(|| {
            Err(SqlErrorKind::Cancelled.error("timed out waiting for the client to read"))
        });
        self.is_broken |= outcome.is_err();
        outcome
    }
}

fn error_response(severity: &str, error: &SqlError) -> PgWireBackendMessage {
    error.record_metric();
    // A NUL byte would end the message early, and the rest would be parsed as further fields.
    let message = error.to_string().replace('\0', "\\0");
    let info = ErrorInfo::new(
        severity.to_owned(),
        error.kind.codes().1.to_owned(),
        message,
    );
    PgWireBackendMessage::ErrorResponse(info.into())
}

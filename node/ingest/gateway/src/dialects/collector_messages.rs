//! Decompresses the messages of gRPC requests and limits their size.
//!
//! Tonic can do both, but it does not limit the compression ratio, and its errors have no kind.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use http_body::Frame;
use tonic::{
    Code, Status,
    body::Body,
    codegen::{Service, http},
    server::NamedService,
};

use crate::{
    CollectError,
    body::{Encoding, inflate},
};

/// The length of the prefix of a message: a compression flag and the message's length.
const PREFIX_BYTES: usize = 5;
const ENCODING_HEADER: &str = "grpc-encoding";

/// A gRPC service that accepts gzip, and rejects a message above its limits with the kind `too_large`.
#[derive(Clone)]
pub struct LimitedMessages<S> {
    inner: S,
    bytes_max: usize,
    ratio_max: usize,
}

impl<S> LimitedMessages<S> {
    /// Wraps a service. `bytes_max` limits a message before and after decompression, and `ratio_max` limits the ratio
    /// of the two sizes.
    pub const fn new(inner: S, bytes_max: usize, ratio_max: usize) -> Self {
        Self {
            inner,
            bytes_max,
            ratio_max,
        }
    }
}

impl<S: NamedService> NamedService for LimitedMessages<S> {
    const NAME: &'static str = S::NAME;
}

impl<S: Service<http::Request<Body>>> Service<http::Request<Body>> for LimitedMessages<S> {
    type Response = S::Response;
    type Error = S::Error;
    type Future = S::Future;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: http::Request<Body>) -> S::Future {
        let headers = request.headers_mut();
        // The inner service rejects all other encodings.
        let is_gzip = headers.get(ENCODING_HEADER).is_some_and(|it| it == "gzip");
        if is_gzip {
            headers.remove(ENCODING_HEADER);
        }
        let decoder = MessageDecoder::new(is_gzip, self.bytes_max, self.ratio_max);
        let request = request.map(|body| Body::new(DecodedBody { body, decoder }));
        self.inner.call(request)
    }
}

/// A request body whose messages are uncompressed and within the limits.
struct DecodedBody {
    body: Body,
    decoder: MessageDecoder,
}

impl http_body::Body for DecodedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        loop {
            if let Some(output) = self.decoder.next_output().transpose() {
                return Poll::Ready(Some(output.map(Frame::data)));
            }
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.decoder.input = data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                None if !self.decoder.message.is_empty() => {
                    let error = CollectError::malformed("body", "the last message is incomplete");
                    return Poll::Ready(Some(Err(status(&error))));
                }
                end => return Poll::Ready(end),
            }
        }
    }
}

/// Converts the data of a request body. Uncompressed messages pass through without being copied.
struct MessageDecoder {
    is_gzip: bool,
    bytes_max: usize,
    ratio_max: usize,
    /// The data that has arrived but was not processed yet.
    input: Bytes,
    /// The start of the current message, until its prefix or, if it is compressed, all of it has arrived.
    message: BytesMut,
    /// The remaining length of the current message if it is not compressed.
    plain_bytes: usize,
}

impl MessageDecoder {
    fn new(is_gzip: bool, bytes_max: usize, ratio_max: usize) -> Self {
        Self {
            is_gzip,
            bytes_max,
            ratio_max,
            input: Bytes::new(),
            message: BytesMut::new(),
            plain_bytes: 0,
        }
    }

    /// Returns the next part of the converted body, or `None` once the input is used up.
    fn next_output(&mut self) -> Result<Option<Bytes>, Status> {
        if self.plain_bytes > 0 {
            let part = self.input.split_to(self.plain_bytes.min(self.input.len()));
            self.plain_bytes -= part.len();
            return Ok((!part.is_empty()).then_some(part));
        }
        if !self.fill_message(PREFIX_BYTES) {
            return Ok(None);
        }
        let mut prefix = self.message.as_ref();
        let (flag, length) = (prefix.get_u8(), prefix.get_u32() as usize);
        if length > self.bytes_max {
            let bytes_max = self.bytes_max;
            let error = status(&CollectError::BodyTooLarge { bytes_max });
            // Released versions use this code for a message that is too large as it was sent.
            let (message, metadata) = (error.message(), error.metadata().clone());
            return Err(Status::with_metadata(Code::OutOfRange, message, metadata));
        }
        // The inner service rejects an invalid flag.
        if flag != 1 || !self.is_gzip {
            self.plain_bytes = length;
            return Ok(Some(self.message.split().freeze()));
        }
        if !self.fill_message(PREFIX_BYTES + length) {
            return Ok(None);
        }
        let compressed = std::mem::take(&mut self.message).split_off(PREFIX_BYTES);
        let inflated = inflate(&compressed, Encoding::Gzip, self.bytes_max, self.ratio_max);
        let inflated = inflated.map_err(|error| status(&error))?;
        let mut output = BytesMut::with_capacity(PREFIX_BYTES + inflated.len());
        output.put_u8(0);
        output.put_u32(u32::try_from(inflated.len()).unwrap_or(u32::MAX));
        output.put_slice(&inflated);
        Ok(Some(output.freeze()))
    }

    /// Moves input to the current message until that has `bytes`. Returns false if there is too little input.
    fn fill_message(&mut self, bytes: usize) -> bool {
        let missing = bytes.saturating_sub(self.message.len());
        let part = self.input.split_to(missing.min(self.input.len()));
        self.message.put_slice(&part);
        part.len() == missing
    }
}

/// Converts an error to a gRPC status with its kind and retry delay.
pub(super) fn status(error: &CollectError) -> Status {
    let kind = error.kind();
    kind.grpc_status(error.to_string(), error.retry_after_ms())
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::{Compression, write::GzEncoder};
    use proptest::prelude::*;

    use super::*;

    fn framed(flag: u8, content: &[u8]) -> Vec<u8> {
        let length = u32::try_from(content.len()).unwrap().to_be_bytes();
        [[flag].as_slice(), &length, content].concat()
    }

    fn compressed(content: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(content).unwrap();
        framed(1, &encoder.finish().unwrap())
    }

    /// Returns the output up to the first error, and that error's code.
    fn decode(body: &[u8], chunk_bytes: usize) -> (Vec<u8>, Option<Code>) {
        let mut decoder = MessageDecoder::new(true, 1_000, 200);
        let mut output = Vec::new();
        for chunk in body.chunks(chunk_bytes) {
            decoder.input = Bytes::copy_from_slice(chunk);
            while let Some(part) = decoder.next_output().transpose() {
                match part {
                    Ok(part) => output.extend(part),
                    Err(status) => return (output, Some(status.code())),
                }
            }
            assert!(decoder.input.is_empty());
        }
        (output, None)
    }

    #[test]
    fn mixed_messages_are_decoded_at_any_split_up_to_the_first_invalid_one() {
        let (first, last) = (framed(0, b"plain"), framed(0, b""));
        let valid = [first.clone(), compressed(&[7; 1_000]), last.clone()].concat();
        let expected = [first, framed(0, &[7; 1_000]), last].concat();
        for (tail, code) in [
            (Vec::new(), None),
            (framed(0, &[7; 1_001]), Some(Code::OutOfRange)),
            (compressed(&[7; 1_001]), Some(Code::ResourceExhausted)),
            (framed(1, b"not gzip"), Some(Code::InvalidArgument)),
        ] {
            let body = [valid.clone(), tail].concat();
            for chunk_bytes in 1..=body.len().min(100) {
                assert_eq!(decode(&body, chunk_bytes), (expected.clone(), code));
            }
        }
    }

    proptest! {
        #[test]
        fn a_damaged_body_gives_the_same_result_at_any_split(
            changes in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..4),
            chunk_bytes in 1..40_usize,
        ) {
            let mut body = [compressed(b"first"), framed(0, b"second"), compressed(b"")].concat();
            for (position, byte) in changes {
                *position.get_mut(&mut body) = byte;
            }
            prop_assert_eq!(decode(&body, chunk_bytes), decode(&body, body.len()));
        }
    }
}

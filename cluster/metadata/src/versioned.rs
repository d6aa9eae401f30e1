//! The encoding of stored metadata values: a version byte followed by postcard.

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Serialize, de::DeserializeOwned};

use crate::error::MetadataError;

/// The version that this binary writes in front of each entry and row.
pub const FORMAT_VERSION: u8 = 1;

pub(crate) fn encode<T: Serialize>(value: &T) -> Bytes {
    encode_as(FORMAT_VERSION, value)
}

/// Encodes a value with an explicit version.
pub(crate) fn encode_as<T: Serialize>(version: u8, value: &T) -> Bytes {
    let mut bytes = BytesMut::with_capacity(128);
    bytes.put_u8(version);
    let writer = postcard::to_io(value, bytes.writer())
        .expect("the buffer is growable and all metadata types have a known length");
    writer.into_inner().freeze()
}

pub(crate) fn decode<T: DeserializeOwned>(subject: &str, bytes: &[u8]) -> Result<T, MetadataError> {
    decode_as(FORMAT_VERSION, subject, bytes)
}

/// Decodes the output of [`encode_as`].
pub(crate) fn decode_as<T: DeserializeOwned>(
    supported: u8,
    subject: &str,
    bytes: &[u8],
) -> Result<T, MetadataError> {
    let Some((version, body)) = bytes.split_first() else {
        return Err(MetadataError::unreadable(subject, "it is empty"));
    };
    if *version != supported {
        let message = format!("it has version {version}, but this binary supports {supported}");
        return Err(MetadataError::unreadable(subject, message));
    }
    let (value, rest) = postcard::take_from_bytes(body)
        .map_err(|error| MetadataError::unreadable(subject, error))?;
    if rest.is_empty() {
        Ok(value)
    } else {
        let message = format!("it has {} trailing bytes", rest.len());
        Err(MetadataError::unreadable(subject, message))
    }
}

//! A protobuf codec that rejects unknown and unsupported fields. The usual codec skips unknown fields, and a skipped
//! field could have changed the numbers.

use std::marker::PhantomData;

use bytes::Buf;
use prost::{Message, Name};
use prost_reflect::{DynamicMessage, FieldDescriptor, ReflectMessage as _, Value};
use tonic::{
    Status,
    codec::{Codec, DecodeBuf, Decoder},
};
use tonic_prost::ProstEncoder;

use crate::{
    error::{DataApiError, invalid},
    wire::{Unsupported, descriptor},
};

/// Encodes `T` and decodes `U`. The generated service uses this codec.
pub(crate) struct StrictCodec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for StrictCodec<T, U> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<T: Message + 'static, U: Name + Default + 'static> Codec for StrictCodec<T, U> {
    type Encode = T;
    type Decode = U;
    type Encoder = ProstEncoder<T>;
    type Decoder = Self;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::default()
    }

    fn decoder(&mut self) -> Self {
        Self::default()
    }
}

impl<T, U: Name + Default> Decoder for StrictCodec<T, U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        Ok(Some(decode(buffer)?))
    }
}

/// Decodes a message. The decoder limits its depth.
pub(crate) fn decode<M: Name + Default>(bytes: impl Buf) -> Result<M, DataApiError> {
    let message = DynamicMessage::decode(descriptor::<M>(), bytes);
    let message = message.map_err(DataApiError::invalid)?;
    check_fields(&message)?;
    message.transcode_to().map_err(DataApiError::invalid)
}

/// Fails if the field, which a request has set, is declared as unsupported.
pub(crate) fn check_supported(field: &FieldDescriptor) -> Result<(), DataApiError> {
    let kind = field.kind();
    match kind.as_message().map(|message| message.name()) {
        Some(Unsupported::NAME) => invalid(format!("{} is not supported", field.json_name())),
        _ => Ok(()),
    }
}

fn check_fields(message: &DynamicMessage) -> Result<(), DataApiError> {
    if let Some(field) = message.unknown_fields().next() {
        let (number, descriptor) = (field.number(), message.descriptor());
        let name = descriptor.name();
        return invalid(format!("field {number} of {name} is not supported"));
    }
    for (field, value) in message.fields() {
        check_supported(&field)?;
        let items = value.as_list().unwrap_or(std::slice::from_ref(value));
        let mut messages = items.iter().filter_map(Value::as_message);
        messages.try_for_each(check_fields)?;
    }
    Ok(())
}

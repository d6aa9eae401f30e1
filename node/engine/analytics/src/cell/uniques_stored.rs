//! A standalone encoding of visitor sets, used for the minutes in the state's rows.

use super::{
    uniques::{Precision, Uniques},
    wire::{ByteReader, ByteWriter},
};

impl Uniques {
    /// Encodes the set. Equal sets have equal bytes.
    pub(crate) fn to_stored(&self) -> Vec<u8> {
        let mut writer = ByteWriter(Vec::new());
        self.encode(&mut writer);
        writer.0
    }

    /// Decodes the output of [`Self::to_stored`]. Returns `None` if the bytes are corrupt.
    pub(crate) fn from_stored(bytes: &[u8], precision: Precision) -> Option<Self> {
        let mut reader = ByteReader(bytes);
        let set = Self::decode(&mut reader, precision).ok()?;
        reader.0.is_empty().then_some(set)
    }
}

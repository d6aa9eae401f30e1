//! The value that stands for a sealed one in the store.

use bytes::{Buf as _, BufMut as _, Bytes};
use ringtail_archive::{ArchiveError, SealedReader};
use ringtail_proto::stored::ArchiveObject;
use xxhash_rust::xxh3::xxh3_64;

/// Every other value begins with a version byte, and no version is 255. The last byte is the pointer's own version.
const PREFIX: &[u8] = b"\xffRS\x01";

/// The location and the checksum of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pointer {
    pub(crate) file: u64,
    pub(crate) offset: u32,
    pub(crate) bytes: u32,
    pub(crate) checksum: u64,
}

impl Pointer {
    pub(crate) fn encode(self) -> Bytes {
        let mut value = PREFIX.to_vec();
        value.put_u64(self.file);
        value.put_u32(self.offset);
        value.put_u32(self.bytes);
        value.put_u64(self.checksum);
        value.into()
    }

    /// Returns `None` for an ordinary value.
    pub(crate) fn decode(value: &[u8]) -> Option<Self> {
        let mut body = value.strip_prefix(PREFIX)?;
        let pointer = Self {
            file: body.try_get_u64().ok()?,
            offset: body.try_get_u32().ok()?,
            bytes: body.try_get_u32().ok()?,
            checksum: body.try_get_u64().ok()?,
        };
        body.is_empty().then_some(pointer)
    }

    /// Returns true if this pointer stands for the value.
    pub(crate) fn matches(self, value: &[u8]) -> bool {
        value.len() == self.bytes as usize && xxh3_64(value) == self.checksum
    }

    /// Reads the value from its file.
    pub(crate) fn read(
        self,
        reader: &SealedReader,
        object: &ArchiveObject,
    ) -> Result<Bytes, ArchiveError> {
        let start = u64::from(self.offset);
        reader.read(object, start..start + u64::from(self.bytes), |value| {
            self.matches(&value).then_some(value)
        })
    }
}

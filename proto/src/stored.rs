//! The contents of a partition's log: the messages, their version byte, and a batch writer that deduplicates shared
//! attributes.

mod batch_writer;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use prost::Message;

pub use batch_writer::BatchWriter;

pub use v1::*;

use crate::EventId;
use partition_entry::Body;

mod v1 {
    #![allow(
        missing_docs,
        unreachable_pub,
        clippy::all,
        clippy::unwrap_used,
        clippy::indexing_slicing
    )]
    include!("generated/ringtail.stored.v1.rs");
}

/// The version byte of entries that change sites. It also selects the rules for applying them.
pub const ENTRY_VERSION: u8 = 1;
/// The version byte of archive and mirror entries, which older binaries must reject instead of skipping.
const HISTORY_VERSION: u8 = 2;

/// An error decoding a log entry.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    /// No version byte.
    #[error("entry is empty")]
    Empty,
    /// Written by a newer binary.
    #[error("entry has version {found}, but this binary supports up to {HISTORY_VERSION}")]
    Newer {
        /// The version found.
        found: u8,
    },
    /// The bytes are not a valid entry.
    #[error("entry cannot be decoded: {0}")]
    Malformed(#[from] prost::DecodeError),
}

impl StoredEvent {
    /// Returns the event's id.
    #[must_use]
    pub const fn id(&self) -> EventId {
        EventId((self.id_high as u128) << 64 | self.id_low as u128)
    }
}

impl PartitionEntry {
    /// Encodes the entry for the log: the version byte, then the message.
    #[must_use]
    pub fn to_log(&self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(1 + self.encoded_len());
        bytes.put_u8(self.version());
        self.encode(&mut bytes)
            .expect("the buffer grows as it is written");
        bytes.freeze()
    }

    /// Decodes the output of [`Self::to_log`]. Text fields share the input buffer.
    ///
    /// # Errors
    /// Fails if the entry is empty, malformed or newer than this binary.
    pub fn from_log(mut bytes: Bytes) -> Result<Self, EntryError> {
        if bytes.is_empty() {
            return Err(EntryError::Empty);
        }
        match bytes.get_u8() {
            ENTRY_VERSION..=HISTORY_VERSION => Ok(Self::decode(bytes)?),
            found => Err(EntryError::Newer { found }),
        }
    }

    /// Returns the site of each slice or command in the output of [`Self::to_log`], without decoding the events.
    ///
    /// # Errors
    /// Fails if the entry is empty or malformed.
    pub fn sites_of(
        bytes: &[u8],
    ) -> Result<impl Iterator<Item = crate::SiteId> + use<>, EntryError> {
        let entry = EntryOutline::decode(bytes.get(1..).ok_or(EntryError::Empty)?)?;
        let slices = entry.events.unwrap_or_default().sites.into_iter();
        Ok(slices.chain(entry.command).map(|it| crate::SiteId(it.site)))
    }

    const fn version(&self) -> u8 {
        match self.body {
            Some(
                Body::Archive(_)
                | Body::Mirrored(_)
                | Body::TimeReset(_)
                | Body::Generation(_)
                | Body::Split(_),
            ) => HISTORY_VERSION,
            Some(Body::Events(_) | Body::Site(_)) | None => ENTRY_VERSION,
        }
    }
}

/// The fields of a [`PartitionEntry`] that lead to its sites.
#[derive(prost::Message)]
struct EntryOutline {
    #[prost(message, optional, tag = "2")]
    events: Option<BatchOutline>,
    #[prost(message, optional, tag = "3")]
    command: Option<SiteOutline>,
}

#[derive(prost::Message)]
struct BatchOutline {
    #[prost(message, repeated, tag = "5")]
    sites: Vec<SiteOutline>,
}

#[derive(prost::Message)]
struct SiteOutline {
    #[prost(uint64, tag = "1")]
    site: u64,
}

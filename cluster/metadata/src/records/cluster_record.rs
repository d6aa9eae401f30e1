//! Records that belong to the whole ring and have a unique name.
//!
//! Replicas enforce unique names, counts and references when they apply a write, without knowing the kind. Each record
//! has its own version, so writes to different records never conflict, and a write costs O(log n).

use std::{fmt, sync::Arc};

use bytes::Bytes;
use ringtail_proto::{Feature, SiteId};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{error::MetadataError, records::record::Stored};

/// The longest name of a cluster record. Any email address fits.
pub const CLUSTER_RECORD_NAME_BYTES_MAX: usize = 320;

/// A kind of record that belongs to the whole ring. Implementing this trait is all that a new kind needs.
///
/// Records are stored as JSON, so a field with a default can be added later. An older node drops such a field when it
/// updates the record; give it a new [`Self::FEATURE`] if that matters.
pub trait ClusterRecord: Serialize + DeserializeOwned {
    /// The name of the kind. It is stored, and no other kind may have it.
    const KIND: &'static str;
    /// The most records of this kind in a ring.
    const COUNT_MAX: u32;
    /// The feature that all nodes need before a record of this kind is written.
    const FEATURE: Feature = Feature::ClusterRecords;
    /// Whether writes appear in the audit log, with the name of the record.
    const IS_AUDITED: bool = true;

    /// Returns the values under which the record is indexed.
    fn key(&self) -> ClusterRecordKey;

    /// Checks the fields of the record.
    ///
    /// # Errors
    /// Returns [`MetadataError::InvalidField`] for the first invalid field.
    fn validate(&self) -> Result<(), MetadataError>;
}

/// The indexed values of a [`ClusterRecord`]. The order of the fields is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterRecordKey {
    /// Unique within the kind. Names are compared byte by byte, so normalize them first.
    pub name: Arc<str>,
    /// The site with which the record is deleted. It cannot change.
    pub site: Option<SiteId>,
    /// The id of the cluster record, of any kind, with which this one is deleted. It cannot change.
    pub parent: Option<u64>,
}

/// A write of one [`ClusterRecord`]. The order of the variants and fields is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClusterRecordWrite {
    /// Adds a record under the next free id.
    Insert {
        /// The indexed values.
        key: ClusterRecordKey,
        /// The limit of the kind. It is in the log so that replicas of different versions decide alike.
        count_max: u32,
        /// A version byte, then JSON.
        value: Bytes,
    },
    /// Replaces a record, unless it has changed since it was read.
    Update {
        /// The id of the record.
        id: u64,
        /// The version that was read.
        version: u64,
        /// The indexed values, of which only the name may differ from the stored ones.
        key: ClusterRecordKey,
        /// A version byte, then JSON.
        value: Bytes,
    },
    /// Removes a record and its descendants.
    Remove {
        /// The id of the record.
        id: u64,
    },
}

impl ClusterRecordWrite {
    /// Describes the write for the audit log.
    pub(crate) fn describe(&self, kind: &str, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Insert { key, .. } => write!(formatter, "add {kind} {:?}", key.name),
            Self::Update { id, key, .. } => write!(formatter, "change {kind} {id} {:?}", key.name),
            Self::Remove { id } => write!(formatter, "remove {kind} {id}"),
        }
    }
}

/// A cluster record of any kind, as it is stored. The order of the fields is a stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClusterRow {
    pub(crate) id: u64,
    pub(crate) kind: Arc<str>,
    /// Starts at 1 and increases with each update.
    pub(crate) version: u64,
    pub(crate) key: ClusterRecordKey,
    pub(crate) value: Bytes,
}

impl ClusterRow {
    pub(crate) fn parse<T: ClusterRecord>(&self) -> Result<Stored<T>, MetadataError> {
        Stored::from_row(T::KIND, self.id, &self.value)
    }
}

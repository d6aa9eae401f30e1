//! Site records: segments, annotations, shared links, alerts and mailed reports.
//!
//! A writer [computes its change from the latest records](crate::Metadata::put_record), the leader validates the result
//! against the [rules of its kind](Record::check), and the log carries the resulting rows. Replicas store the rows
//! without interpreting them. If the site's records have changed in the meantime, the replicas reject the rows and the
//! writer retries.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_proto::{Feature, UnixMillis};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{error::MetadataError, versioned::FORMAT_VERSION};

/// The maximum stored size of a record, in bytes.
pub const RECORD_BYTES_MAX: usize = 32 << 10;

/// A kind of site record. Records are stored as JSON, so their field names are format and a field with a default can be
/// added later.
pub trait Record: Clone + Serialize + DeserializeOwned {
    /// The kind's name in rows, errors and URLs. Its plural is formed with `s`.
    const KIND: &'static str;
    /// The maximum number of records of this kind per site.
    const COUNT_MAX: usize;
    /// The feature that introduced the kind. An older leader would reject it.
    const FEATURE: Feature = Feature::SiteRecords;

    /// Returns the record's display name.
    fn name(&self) -> &str;

    /// Validates the record.
    ///
    /// # Errors
    /// Fails if the record is invalid or conflicts with the site's other records of this kind.
    fn check(&self, others: &[Stored<Self>]) -> Result<(), MetadataError>;
}

/// A record with its id, creator and creation time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub struct Stored<T> {
    /// A record's id, which is unique within its site and never reused.
    /// The id of a [`ClusterRecord`](crate::ClusterRecord) is unique in the ring.
    #[serde(skip)]
    pub id: u64,
    /// The creator, as shown in the audit log, e.g. `key 3 (deploy)`.
    pub made_by: String,
    /// The creation time.
    pub made_at: UnixMillis,
    pub record: T,
}

/// One row of a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordRow {
    /// The kind of the record.
    pub kind: String,
    /// The id of the record.
    pub id: u64,
    /// The new value, or `None` to remove the record.
    pub value: Option<Vec<u8>>,
}

/// All records of one site.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SiteRecords {
    /// Incremented by each change.
    pub(crate) revision: u64,
    /// The encoded records by kind and id.
    pub(crate) rows: BTreeMap<(String, u64), Bytes>,
}

impl SiteRecords {
    /// Returns the records of a kind, ordered by id.
    ///
    /// # Errors
    /// Fails if a record cannot be decoded.
    pub fn all<T: Record>(&self) -> Result<Vec<Stored<T>>, MetadataError> {
        let (first, last) = ((T::KIND.to_owned(), 0), (T::KIND.to_owned(), u64::MAX));
        let rows = self.rows.range(first..=last);
        rows.map(|((_, id), row)| Stored::from_row(T::KIND, *id, row))
            .collect()
    }

    /// Returns true if the site has a record of this kind.
    #[must_use]
    pub fn has<T: Record>(&self) -> bool {
        self.rows.keys().any(|(kind, _)| kind == T::KIND)
    }

    /// Returns the record with this kind and id.
    ///
    /// # Errors
    /// Fails if the record does not exist or cannot be decoded.
    pub fn get<T: Record>(&self, id: u64) -> Result<Stored<T>, MetadataError> {
        let row = self.rows.get(&(T::KIND.to_owned(), id));
        let row = row.ok_or_else(|| MetadataError::UnknownRecord {
            kind: T::KIND.to_owned(),
            id,
        })?;
        Stored::from_row(T::KIND, id, row)
    }

    /// Returns the stored size of all records.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.rows.values().map(Bytes::len).sum()
    }

    /// Returns the id of the next new record.
    pub(crate) const fn next_id(&self) -> u64 {
        self.revision + 1
    }

    /// Returns the records that result from applying the rows.
    pub(crate) fn with_rows(&self, rows: &[RecordRow]) -> Self {
        let mut next = self.clone();
        next.revision += 1;
        for RecordRow { kind, id, value } in rows {
            let name = (kind.clone(), *id);
            match value {
                Some(value) => next.rows.insert(name, Bytes::copy_from_slice(value)),
                None => next.rows.remove(&name),
            };
        }
        next
    }
}

impl<T: Record> Stored<T> {
    /// Encodes the record as a version byte followed by JSON.
    pub(crate) fn to_row(&self) -> RecordRow {
        RecordRow {
            kind: T::KIND.to_owned(),
            id: self.id,
            value: Some(self.encode()),
        }
    }
}

impl<T: Serialize + DeserializeOwned> Stored<T> {
    /// Returns the stored form: a version byte, then JSON.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut value = vec![FORMAT_VERSION];
        serde_json::to_writer(&mut value, self)
            .expect("writing to memory cannot fail, and all map keys are strings");
        value
    }

    pub(crate) fn from_row(kind: &str, id: u64, row: &[u8]) -> Result<Self, MetadataError> {
        let summary = || format!("{kind} {id}");
        let Some((&FORMAT_VERSION, json)) = row.split_first() else {
            let message = format!("unsupported version {:?}", row.first());
            return Err(MetadataError::unreadable(summary(), message));
        };
        let found: Self = serde_json::from_slice(json)
            .map_err(|error| MetadataError::unreadable(summary(), error))?;
        Ok(Self { id, ..found })
    }
}

/// Fails if another record of the kind has this name.
pub(crate) fn check_name_unique<T: Record>(
    name: &str,
    others: &[Stored<T>],
) -> Result<(), MetadataError> {
    match others.iter().find(|other| other.record.name() == name) {
        Some(other) => Err(MetadataError::RecordExists {
            kind: T::KIND.to_owned(),
            id: other.id,
        }),
        None => Ok(()),
    }
}

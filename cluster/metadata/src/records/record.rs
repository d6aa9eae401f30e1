//! What people keep for a site beside its settings: segments, annotations, shared links, alerts, mailed reports.
//!
//! Who changes a record [decides over the newest ones](crate::Metadata::put_record); the leader holds what comes of it
//! against the [rules of its kind](Record::check), and the log carries rows. Replicas write them as they are, without knowing the
//! kind. If the site's records have changed since the decision, they refuse them, and it is made anew.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_proto::UnixMillis;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{error::MetadataError, feature_level::LEVEL_5, versioned::FORMAT_VERSION};

/// Bytes of a record as it is stored.
pub const RECORD_BYTES_MAX: usize = 32 << 10;

/// A kind of record. It is stored as JSON, so that a field with a default may be added later.
pub trait Record: Clone + Serialize + DeserializeOwned {
    /// The name of the kind, in rows, errors and addresses; its plural has an `s`.
    const KIND: &'static str;
    /// Records of this kind at one site.
    const COUNT_MAX: usize;
    /// The feature level that brings it: a leader below it would refuse the kind.
    const LEVEL: u32 = LEVEL_5;

    /// What people call this one.
    fn name(&self) -> &str;

    /// Holds it against the rules of its kind.
    ///
    /// # Errors
    /// What is wrong with it, by itself or beside the others of its site.
    fn check(&self, others: &[Recorded<Self>]) -> Result<(), MetadataError>;
}

/// A record, with who made it and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded<T> {
    /// Unique among all records of a site, and never used again.
    /// The id of a [`ClusterRecord`](crate::ClusterRecord) is unique in the ring.
    #[serde(skip)]
    pub id: u64,
    /// As the audit log shows it, e.g. `key 3 (deploy)`.
    pub made_by: String,
    /// When.
    pub made_at: UnixMillis,
    /// What it says.
    pub record: T,
}

/// One row of a change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordRow {
    /// The kind of the record.
    pub kind: String,
    /// Its id.
    pub id: u64,
    /// Its new bytes; none removes it.
    pub value: Option<Vec<u8>>,
}

/// All records of one site.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SiteRecords {
    /// Rises with each change.
    pub(crate) revision: u64,
    /// By kind and id.
    pub(crate) rows: BTreeMap<(String, u64), Bytes>,
}

impl SiteRecords {
    /// The records of a kind, by id.
    ///
    /// # Errors
    /// When one cannot be read.
    pub fn all<T: Record>(&self) -> Result<Vec<Recorded<T>>, MetadataError> {
        let (first, last) = ((T::KIND.to_owned(), 0), (T::KIND.to_owned(), u64::MAX));
        let rows = self.rows.range(first..=last);
        rows.map(|((_, id), row)| Recorded::from_row(T::KIND, *id, row))
            .collect()
    }

    /// True when there is a record of this kind.
    #[must_use]
    pub fn has<T: Record>(&self) -> bool {
        self.rows.keys().any(|(kind, _)| kind == T::KIND)
    }

    /// The record of this kind and id.
    ///
    /// # Errors
    /// When there is none, or it cannot be read.
    pub fn get<T: Record>(&self, id: u64) -> Result<Recorded<T>, MetadataError> {
        let row = self.rows.get(&(T::KIND.to_owned(), id));
        let row = row.ok_or_else(|| MetadataError::UnknownRecord {
            kind: T::KIND.to_owned(),
            id,
        })?;
        Recorded::from_row(T::KIND, id, row)
    }

    /// The id that the next new record gets.
    pub(crate) const fn next_id(&self) -> u64 {
        self.revision + 1
    }

    /// These records after a change.
    pub(crate) fn with(&self, rows: &[RecordRow]) -> Self {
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

impl<T: Record> Recorded<T> {
    /// A version byte, then JSON.
    pub(crate) fn to_row(&self) -> RecordRow {
        RecordRow {
            kind: T::KIND.to_owned(),
            id: self.id,
            value: Some(self.encode()),
        }
    }
}

impl<T: Serialize + DeserializeOwned> Recorded<T> {
    /// Returns the stored form: a version byte, then JSON.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut value = vec![FORMAT_VERSION];
        serde_json::to_writer(&mut value, self).expect("memory takes it, and its keys are texts");
        value
    }

    pub(crate) fn from_row(kind: &str, id: u64, row: &[u8]) -> Result<Self, MetadataError> {
        let what = || format!("{kind} {id}");
        let Some((&FORMAT_VERSION, json)) = row.split_first() else {
            let message = format!("its version is {:?}", row.first());
            return Err(MetadataError::unreadable(what(), message));
        };
        let found: Self = serde_json::from_slice(json)
            .map_err(|error| MetadataError::unreadable(what(), error))?;
        Ok(Self { id, ..found })
    }
}

/// Refuses a name that another record of the kind has.
pub(crate) fn name_is_free<T: Record>(
    name: &str,
    others: &[Recorded<T>],
) -> Result<(), MetadataError> {
    match others.iter().find(|other| other.record.name() == name) {
        Some(other) => Err(MetadataError::RecordExists {
            kind: T::KIND.to_owned(),
            id: other.id,
        }),
        None => Ok(()),
    }
}

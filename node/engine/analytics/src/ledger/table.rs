//! Rows of one kind, with the changed ones held in memory until the next checkpoint.
//!
//! A row is a version byte and postcard, which is compressed if it is large. An empty value has no row.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    ops::ControlFlow,
    sync::Arc,
};

use bytes::Bytes;
use ringtail_proto::{RowReader, RowWrite, SiteRow};
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    StateError,
    rows::{
        error::damaged,
        framing::{pack_bytes, pack_plain, strip_version, unpack},
    },
};

const PLAIN_VERSION: u8 = 1;
const PACKED_VERSION: u8 = 2;
const PACKED_BYTES_MIN: usize = 2 << 10;
const COMPRESSION_LEVEL: i32 = 1;
/// The approximate size of a value in memory, relative to its row.
const MEMORY_PER_ROW_BYTE: usize = 8;

/// Rows whose values have the type `T`.
#[derive(Clone, Debug, Default)]
pub(super) struct Table<T> {
    unsaved: BTreeMap<SiteRow, Arc<T>>,
    /// The approximate memory that the stored values of the changed rows take.
    pub(super) loaded_bytes: usize,
}

impl<T: Clone + Default + PartialEq + Serialize + DeserializeOwned> Table<T> {
    pub(super) fn get(&self, row: SiteRow, rows: &dyn RowReader) -> Result<Arc<T>, StateError> {
        self.unsaved
            .get(&row)
            .cloned()
            .map_or_else(|| decode_or_default(row, rows.get(row)?), Ok)
    }

    /// Returns a value for modification, and marks its row as changed.
    pub(super) fn get_mut(
        &mut self,
        row: SiteRow,
        rows: &dyn RowReader,
    ) -> Result<&mut T, StateError> {
        Ok(Arc::make_mut(match self.unsaved.entry(row) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let bytes = rows.get(row)?;
                self.loaded_bytes += bytes.as_ref().map_or(0, Bytes::len) * MEMORY_PER_ROW_BYTE;
                entry.insert(decode_or_default(row, bytes)?)
            }
        }))
    }

    /// Replaces a value without reading it.
    pub(super) fn set(&mut self, row: SiteRow, value: T) {
        self.unsaved.insert(row, Arc::new(value));
    }

    /// Visits the rows `from..=to`, the changed ones first, until `each` breaks.
    pub(super) fn for_each(
        &self,
        (from, to): (SiteRow, SiteRow),
        rows: &dyn RowReader,
        each: &mut dyn FnMut(SiteRow, &T) -> ControlFlow<()>,
    ) -> Result<(), StateError> {
        let mut changed = self.unsaved.range(from..=to);
        if changed.any(|(row, value)| each(*row, value).is_break()) {
            return Ok(());
        }
        let mut outcome = Ok(());
        rows.range(from, to, &mut |row, bytes| {
            if self.unsaved.contains_key(&row) {
                return ControlFlow::Continue(());
            }
            match decode(row, &bytes) {
                Ok(value) => each(row, &value),
                Err(error) => {
                    outcome = Err(error);
                    ControlFlow::Break(())
                }
            }
        })?;
        outcome
    }

    /// Returns the keys of the changed and the stored rows in `from..=to`.
    pub(super) fn keys(
        &self,
        (from, to): (SiteRow, SiteRow),
        rows: &dyn RowReader,
    ) -> Result<BTreeSet<SiteRow>, StateError> {
        let mut keys: BTreeSet<_> = self.unsaved_keys((from, to)).collect();
        rows.range(from, to, &mut |row, _| {
            keys.insert(row);
            ControlFlow::Continue(())
        })?;
        Ok(keys)
    }

    /// Returns the keys of the changed rows in `from..=to`.
    pub(super) fn unsaved_keys(
        &self,
        (from, to): (SiteRow, SiteRow),
    ) -> impl Iterator<Item = SiteRow> {
        self.unsaved.range(from..=to).map(|(row, _)| *row)
    }

    pub(super) fn unsaved_rows(&self) -> usize {
        self.unsaved.len()
    }

    pub(super) fn writes(&self) -> impl Iterator<Item = RowWrite> {
        self.unsaved.iter().map(|(row, value)| RowWrite {
            row: *row,
            value: (**value != T::default()).then(|| encode(value)),
        })
    }
}

fn decode_or_default<T: Default + DeserializeOwned>(
    row: SiteRow,
    bytes: Option<Bytes>,
) -> Result<Arc<T>, StateError> {
    let value = bytes.map(|bytes| decode(row, &bytes));
    Ok(Arc::new(value.transpose()?.unwrap_or_default()))
}

pub(crate) fn encode(value: &impl Serialize) -> Bytes {
    let plain = pack_plain(value);
    let parts = if plain.len() < PACKED_BYTES_MIN {
        [vec![PLAIN_VERSION], plain]
    } else {
        [vec![PACKED_VERSION], pack_bytes(&plain, COMPRESSION_LEVEL)]
    };
    parts.concat().into()
}

pub(crate) fn decode<T: DeserializeOwned>(row: SiteRow, bytes: &[u8]) -> Result<T, StateError> {
    let value = strip_version(bytes, PLAIN_VERSION..=PACKED_VERSION).and_then(|body| {
        if bytes.first() == Some(&PLAIN_VERSION) {
            postcard::from_bytes(body).map_err(damaged)
        } else {
            postcard::from_bytes(&unpack(body)?).map_err(damaged)
        }
    });
    value.map_err(|source| StateError::Row { row, source })
}

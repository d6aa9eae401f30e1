//! Interning of a site's strings and attribute groups: each distinct value gets one id.

use bytes::Bytes;
use hashbrown::HashTable;
use ringtail_proto::{Acquisition, AttributeGroup, ClientInfo, Geo, Text};
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    NO_VALUE, ValueId, Values, growth::reserve_one, values::ChunkedVec, visit::details::Details,
};

/// The write side of [`Values`]. Ids are local to one site's in-memory state. Nothing stored or hashed depends on them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Interner {
    values: Values,
    texts: ValueIndex,
    clients: ValueIndex,
    geos: ValueIndex,
    acquisitions: ValueIndex,
    details: ValueIndex,
    /// Scratch space for the key of an attribute group.
    key: Vec<u8>,
    bytes: usize,
}

/// Maps the bytes of a value to its id.
#[derive(Clone, Debug, Default)]
struct ValueIndex {
    positions: HashTable<ValueId>,
    /// The key bytes of each value. For a string, they share its allocation.
    keys: Vec<Bytes>,
}

impl ValueIndex {
    fn find(&self, hash: u64, key: &[u8]) -> Option<ValueId> {
        let is_same = |id: &ValueId| {
            self.keys
                .get(*id as usize)
                .is_some_and(|known| known == key)
        };
        self.positions.find(hash, is_same).copied()
    }

    fn insert(&mut self, hash: u64, key: Bytes, position: ValueId) {
        reserve_one(&mut self.keys);
        self.keys.push(key);
        let keys = &self.keys;
        self.positions.insert_unique(hash, position, |id| {
            keys.get(*id as usize).map_or(0, |key| xxh3_64(key))
        });
    }
}

impl Interner {
    pub(crate) const fn values(&self) -> &Values {
        &self.values
    }

    /// Returns the approximate memory usage of the values in bytes.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Interns a string from a batch. Invalid UTF-8 is replaced lossily.
    pub(crate) fn text_bytes(&mut self, bytes: &[u8]) -> ValueId {
        // Interned strings are valid UTF-8, so only new bytes need validation.
        let hash = xxh3_64(bytes);
        if let Some(id) = self.texts.find(hash, bytes) {
            return id;
        }
        match std::str::from_utf8(bytes) {
            Ok(text) => self.new_text(hash, text),
            Err(_) => self.text(&String::from_utf8_lossy(bytes)),
        }
    }

    pub(crate) fn text(&mut self, text: &str) -> ValueId {
        let hash = xxh3_64(text.as_bytes());
        match self.texts.find(hash, text.as_bytes()) {
            Some(id) => id,
            None => self.new_text(hash, text),
        }
    }

    fn new_text(&mut self, hash: u64, text: &str) -> ValueId {
        self.bytes += text.len() + 80;
        let text = Text::from(text);
        let key = text.to_bytes();
        let id = self.values.texts.push(text);
        self.texts.insert(hash, key, id);
        id
    }

    pub(crate) fn client(&mut self, client: &ClientInfo) -> ValueId {
        self.client_fields(client.attributes().map(text_bytes))
    }

    pub(crate) fn geo(&mut self, geo: &Geo) -> ValueId {
        self.geo_fields(geo.attributes().map(text_bytes))
    }

    pub(crate) fn acquisition(&mut self, acquisition: &Acquisition) -> ValueId {
        self.acquisition_fields(acquisition.attributes().map(text_bytes))
    }

    /// Interns a modified copy of some details.
    pub(crate) fn change_details(
        &mut self,
        id: ValueId,
        change: impl FnOnce(&mut Details),
    ) -> ValueId {
        let mut details = self.values.details(id).cloned().unwrap_or_default();
        change(&mut details);
        self.details(details)
    }

    /// Interns details whose strings are already in this dictionary. Empty details become `NO_VALUE`.
    pub(crate) fn details(&mut self, details: Details) -> ValueId {
        if details.is_empty() {
            return NO_VALUE;
        }
        let key = &mut self.key;
        key.clear();
        if let Some(money) = details.revenue {
            key.extend_from_slice(money.currency.bytes());
            key.extend_from_slice(&money.amount_micros.to_le_bytes());
            key.extend_from_slice(&money.events.to_le_bytes());
        }
        // The length of the revenue bytes is not a multiple of a detail's length, so keys are unambiguous.
        for detail in &details.values {
            key.push(detail.kind.0);
            key.extend_from_slice(&detail.key.to_le_bytes());
            key.extend_from_slice(&detail.value.to_le_bytes());
        }
        let hash = xxh3_64(key);
        if let Some(id) = self.details.find(hash, key) {
            return id;
        }
        self.bytes += size_of::<Details>() + 2 * key.len() + 48;
        let id = self.values.details.push(details);
        self.details.insert(hash, Bytes::copy_from_slice(key), id);
        id
    }

    /// Interns a client, given as its fields in the order of [`ClientInfo`].
    pub(crate) fn client_fields(&mut self, fields: [&[u8]; ClientInfo::LEN]) -> ValueId {
        let (index, rows) = (&mut self.clients, &mut self.values.clients);
        intern(index, rows, &mut self.key, &mut self.bytes, fields)
    }

    /// Interns a location, given as its fields in the order of [`Geo`].
    pub(crate) fn geo_fields(&mut self, fields: [&[u8]; Geo::LEN]) -> ValueId {
        let (index, rows) = (&mut self.geos, &mut self.values.geos);
        intern(index, rows, &mut self.key, &mut self.bytes, fields)
    }

    /// Interns an acquisition, given as its fields in the order of [`Acquisition`].
    pub(crate) fn acquisition_fields(&mut self, fields: [&[u8]; Acquisition::LEN]) -> ValueId {
        let (index, rows) = (&mut self.acquisitions, &mut self.values.acquisitions);
        intern(index, rows, &mut self.key, &mut self.bytes, fields)
    }
}

fn text_bytes(text: &Text) -> &[u8] {
    text.as_str().as_bytes()
}

/// Interns an attribute group. The key holds all fields, each prefixed with its length. The fields of a new value are
/// slices of the key, so the dictionary does not keep a log entry alive. Fields that differ only in their invalid UTF-8
/// become separate values with equal strings.
fn intern<T: AttributeGroup<N> + Clone, const N: usize>(
    index: &mut ValueIndex,
    rows: &mut ChunkedVec<T>,
    key: &mut Vec<u8>,
    bytes: &mut usize,
    fields: [&[u8]; N],
) -> ValueId {
    key.clear();
    for field in fields {
        key.extend_from_slice(&(field.len() as u32).to_le_bytes());
        key.extend_from_slice(field);
    }
    let hash = xxh3_64(key);
    if let Some(id) = index.find(hash, key) {
        return id;
    }
    let key = Bytes::copy_from_slice(key);
    *bytes += size_of::<T>() + key.len() + 48;
    let mut offset = 0;
    let row = T::from_attributes(fields.map(|field| {
        let start = offset + size_of::<u32>();
        offset = start + field.len();
        Text::from_bytes(key.slice(start..offset))
    }));
    let id = rows.push(row);
    index.insert(hash, key, id);
    id
}

//! The dictionary of a set of rows: strings and attribute groups, each identified by an id.

use std::sync::Arc;

use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};

use crate::{Dictionary, Dimension, ValueId, growth::reserve_one, visit::details::Details};

const CHUNK_BITS: u32 = 7;
const CHUNK_LEN: usize = 1 << CHUNK_BITS;

/// An append-only list in shared chunks: a clone costs one reference per chunk, and an append to a list that was
/// cloned copies at most one chunk.
#[derive(Debug)]
pub(crate) struct ChunkedVec<T> {
    chunks: Vec<Arc<Vec<T>>>,
    len: usize,
}

impl<T> Clone for ChunkedVec<T> {
    fn clone(&self) -> Self {
        Self {
            chunks: self.chunks.clone(),
            len: self.len,
        }
    }
}

impl<T> Default for ChunkedVec<T> {
    fn default() -> Self {
        Self {
            chunks: Vec::new(),
            len: 0,
        }
    }
}

impl<T: Clone> ChunkedVec<T> {
    pub(crate) fn get(&self, position: ValueId) -> Option<&T> {
        self.chunks
            .get((position >> CHUNK_BITS) as usize)?
            .get(position as usize % CHUNK_LEN)
    }

    pub(crate) fn push(&mut self, value: T) -> ValueId {
        if self.len.is_multiple_of(CHUNK_LEN) {
            self.chunks.push(Arc::default());
        }
        let chunk = self.chunks.last_mut().expect("a chunk was just pushed");
        let chunk = Arc::make_mut(chunk);
        reserve_one(chunk);
        chunk.push(value);
        self.len += 1;
        (self.len - 1) as ValueId
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }
}

/// The strings and attribute groups of one set of rows. It is cheap to clone.
///
/// Raw user agents and raw referrers are empty here, because they belong to events and are not counted.
#[derive(Clone, Debug, Default)]
pub struct Values {
    pub(crate) texts: ChunkedVec<Text>,
    pub(crate) clients: ChunkedVec<ClientInfo>,
    pub(crate) geos: ChunkedVec<Geo>,
    pub(crate) acquisitions: ChunkedVec<Acquisition>,
    pub(crate) details: ChunkedVec<Details>,
}

impl Values {
    /// Returns the string with this id: a page, hostname, event name, goal or property value.
    #[must_use]
    #[inline]
    pub fn text(&self, value: ValueId) -> Option<&Text> {
        self.texts.get(value)
    }

    /// Returns the client with this id.
    #[must_use]
    pub fn client(&self, value: ValueId) -> Option<&ClientInfo> {
        self.clients.get(value)
    }

    /// Returns the geographic location with this id.
    #[must_use]
    pub fn geo(&self, value: ValueId) -> Option<&Geo> {
        self.geos.get(value)
    }

    /// Returns the acquisition with this id.
    #[must_use]
    pub fn acquisition(&self, value: ValueId) -> Option<&Acquisition> {
        self.acquisitions.get(value)
    }

    /// Returns the properties, goals and revenue with this id.
    #[inline]
    pub(crate) fn details(&self, value: ValueId) -> Option<&Details> {
        self.details.get(value)
    }
}

impl Dictionary for Values {
    fn text(&self, _dimension: Dimension, id: ValueId) -> Option<Text> {
        Self::text(self, id).cloned()
    }

    fn client(&self, id: ValueId) -> Option<&ClientInfo> {
        Self::client(self, id)
    }

    fn geo(&self, id: ValueId) -> Option<&Geo> {
        Self::geo(self, id)
    }

    fn acquisition(&self, id: ValueId) -> Option<&Acquisition> {
        Self::acquisition(self, id)
    }
}

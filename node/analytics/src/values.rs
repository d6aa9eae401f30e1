//! The dictionary behind rows: texts and attribute groups, each known by its position.

use std::sync::Arc;

use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};

use crate::{Dictionary, Dimension, ValueId, growth::make_room, visit::details::Details};

const CHUNK_BITS: u32 = 7;
const CHUNK_LEN: usize = 1 << CHUNK_BITS;

/// An append-only list in shared chunks: a clone costs one reference per chunk, and an append to a list that was
/// cloned copies at most one chunk.
#[derive(Debug)]
pub(crate) struct Chunked<T> {
    chunks: Vec<Arc<Vec<T>>>,
    len: usize,
}

impl<T> Clone for Chunked<T> {
    fn clone(&self) -> Self {
        Self {
            chunks: self.chunks.clone(),
            len: self.len,
        }
    }
}

impl<T> Default for Chunked<T> {
    fn default() -> Self {
        Self {
            chunks: Vec::new(),
            len: 0,
        }
    }
}

impl<T: Clone> Chunked<T> {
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
        make_room(chunk);
        chunk.push(value);
        self.len += 1;
        (self.len - 1) as ValueId
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &T> {
        self.chunks.iter().flat_map(|chunk| chunk.iter())
    }
}

/// Texts and attribute groups of one set of rows; a cheap handle.
///
/// Raw user agents and raw referrers are empty here: they belong to events, not to what is counted.
#[derive(Clone, Debug, Default)]
pub struct Values {
    pub(crate) texts: Chunked<Text>,
    pub(crate) clients: Chunked<ClientInfo>,
    pub(crate) places: Chunked<Geo>,
    pub(crate) acquisitions: Chunked<Acquisition>,
    pub(crate) details: Chunked<Details>,
}

impl Values {
    /// The text at a position: of a page, hostname, event name, goal or property value.
    #[must_use]
    pub fn text(&self, value: ValueId) -> Option<&Text> {
        self.texts.get(value)
    }

    /// The client at a position.
    #[must_use]
    pub fn client(&self, value: ValueId) -> Option<&ClientInfo> {
        self.clients.get(value)
    }

    /// The place at a position.
    #[must_use]
    pub fn place(&self, value: ValueId) -> Option<&Geo> {
        self.places.get(value)
    }

    /// The acquisition at a position.
    #[must_use]
    pub fn acquisition(&self, value: ValueId) -> Option<&Acquisition> {
        self.acquisitions.get(value)
    }

    /// The properties, goals and money at a position.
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

    fn place(&self, id: ValueId) -> Option<&Geo> {
        Self::place(self, id)
    }

    fn acquisition(&self, id: ValueId) -> Option<&Acquisition> {
        Self::acquisition(self, id)
    }
}

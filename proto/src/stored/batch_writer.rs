//! An encoder that writes an event batch directly into a log entry and stores shared attributes once.

use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use hashbrown::HashMap;
use prost::{Message, encode_length_delimiter, length_delimiter_len};

use super::ENTRY_VERSION;
use crate::{Event, SiteId, Text, UnixMillis, stored};

/// Returns the protobuf key of a length-delimited field.
const fn key(field: u8) -> u8 {
    field << 3 | 2
}

/// Fields of `EventBatch`.
const TEXTS: u8 = key(1);
const CLIENTS: u8 = key(2);
const PLACES: u8 = key(3);
const ACQUISITIONS: u8 = key(4);
const SITES: u8 = key(5);
/// Fields of `SiteEvents`.
const SITE_EVENTS: u8 = key(2);
const SITE_IMPORT: u8 = key(3);
/// Field of `PartitionEntry`.
const ENTRY_EVENTS: u8 = key(2);
/// The maximum encoded size of a leader timestamp, including its key.
const LEADER_TIME_BYTES_MAX: usize = 11;
/// The approximate size of a stored event.
const EVENT_BYTES: usize = 64;

/// Encodes events of any number of sites as one [`stored::EventBatch`].
///
/// Texts and attribute groups are stored once per batch. Groups are compared by address: the pipeline shares one
/// allocation among equal values where it can, and a second copy only costs a few bytes.
///
/// The writer never builds a list of [`stored::StoredEvent`]. That list would be larger than the encoded events, and a
/// large allocation per batch costs more than the encoding.
#[derive(Default)]
pub struct BatchWriter {
    texts: Table<Bytes>,
    clients: Table<usize>,
    places: Table<usize>,
    acquisitions: Table<usize>,
    /// The encoded slices of the sites added so far.
    sites: Vec<u8>,
    /// The slice that is being written.
    slice: Vec<u8>,
    events: usize,
}

/// Deduplicated, encoded rows and their positions.
struct Table<K> {
    positions: HashMap<K, u32>,
    bytes: Vec<u8>,
}

impl<K> Default for Table<K> {
    fn default() -> Self {
        Self {
            positions: HashMap::new(),
            bytes: Vec::new(),
        }
    }
}

impl BatchWriter {
    /// Creates an empty batch.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the number of events added so far.
    #[must_use]
    pub const fn events(&self) -> usize {
        self.events
    }

    /// Adds events of one site. Replies come in the same order.
    ///
    /// The events must stay alive until the batch is finished, because their attribute groups are identified by
    /// address.
    pub fn add(&mut self, site: SiteId, events: &[Event], import: Option<stored::ImportMark>) {
        self.add_all(site, &[events], import);
    }

    /// Like [`Self::add`], for events that are split into several chunks.
    pub fn add_all(
        &mut self,
        site: SiteId,
        chunks: &[impl AsRef<[Event]>],
        import: Option<stored::ImportMark>,
    ) {
        let mut slice = std::mem::take(&mut self.slice);
        slice.clear();
        let head = stored::SiteEvents {
            site: site.0,
            ..stored::SiteEvents::default()
        };
        put_plain(&head, &mut slice);
        for chunk in chunks {
            let events = chunk.as_ref();
            self.events += events.len();
            slice.reserve(events.len() * EVENT_BYTES);
            for event in events {
                put(SITE_EVENTS, &self.event(event), &mut slice);
            }
        }
        if let Some(import) = &import {
            put(SITE_IMPORT, import, &mut slice);
        }
        put_bytes(SITES, &slice, &mut self.sites);
        self.slice = slice;
    }

    /// Encodes the log entry that holds this batch, exactly as [`stored::PartitionEntry::to_log`] would.
    #[must_use]
    pub fn into_log(self, leader_time: UnixMillis) -> Bytes {
        let head = stored::PartitionEntry {
            stamp_ms: leader_time.0,
            body: None,
        };
        let parts = self.parts();
        let len = parts.iter().map(|part| part.len()).sum::<usize>();
        let head_len = head.encoded_len() + length_delimiter_len(len);
        // Reserve capacity so that a leader timestamp can be appended in place.
        let mut bytes = BytesMut::with_capacity(2 + head_len + len + LEADER_TIME_BYTES_MAX);
        bytes.put_u8(ENTRY_VERSION);
        put_plain(&head, &mut bytes);
        bytes.put_u8(ENTRY_EVENTS);
        put_length(len, &mut bytes);
        for part in parts {
            bytes.put_slice(part);
        }
        bytes.freeze()
    }

    /// Returns the batch in decoded form.
    #[must_use]
    pub fn finish(self) -> stored::EventBatch {
        stored::EventBatch::decode(Bytes::from(self.parts().concat()))
            .expect("the batch was just encoded")
    }

    /// Returns the encoded fields of the batch, ordered by field number.
    fn parts(&self) -> [&[u8]; 5] {
        [
            &self.texts.bytes,
            &self.clients.bytes,
            &self.places.bytes,
            &self.acquisitions.bytes,
            &self.sites,
        ]
    }

    fn event(&mut self, event: &Event) -> stored::StoredEvent {
        stored::StoredEvent {
            id_high: (event.id.0 >> 64) as u64,
            id_low: event.id.0 as u64,
            visitor: event.visitor.0,
            visitor_previous: event.visitor_previous.map_or(0, |visitor| visitor.0),
            time_ms: event.time.map_or(0, |time| time.0),
            name: self.text(&event.name),
            page: self.text(&event.page),
            hostname: self.text(&event.hostname),
            client: self.client(event),
            place: self.geo(event),
            acquisition: self.acquisition(event),
            flags: event.flags.0,
            scroll_depth_plus_one: event.scroll_depth.map_or(0, |depth| u32::from(depth) + 1),
            engaged_ms: event.engaged_ms,
            properties: event
                .properties
                .iter()
                .map(|(key, value)| stored::Property {
                    key: self.text(key),
                    value: self.text(value),
                })
                .collect(),
            revenue: event.revenue.map(|revenue| stored::Revenue {
                amount_micros: revenue.amount_micros,
                currency: Bytes::copy_from_slice(revenue.currency.bytes()),
            }),
            user_id_plus_one: event.user_id.as_ref().map_or(0, |user| self.text(user) + 1),
            extras_plus_one: event.extras.as_ref().map_or(0, |json| self.text(json) + 1),
            dropped: event.dropped.map_or(0, |reason| u32::from(reason.code())),
        }
    }

    fn text(&mut self, text: &Text) -> u32 {
        let Table { positions, bytes } = &mut self.texts;
        if let Some(position) = positions.get(text.as_bytes()) {
            return *position;
        }
        let position = positions.len() as u32;
        positions.insert(text.to_bytes(), position);
        put_bytes(TEXTS, text.as_bytes(), bytes);
        position
    }

    fn client(&mut self, event: &Event) -> u32 {
        let client = &event.client;
        self.clients.position(Arc::as_ptr(client) as usize, |rows| {
            put(CLIENTS, &client.to_stored(), rows);
        })
    }

    fn geo(&mut self, event: &Event) -> u32 {
        let geo = &event.geo;
        self.places.position(Arc::as_ptr(geo) as usize, |rows| {
            put(PLACES, &geo.to_stored(), rows);
        })
    }

    fn acquisition(&mut self, event: &Event) -> u32 {
        let acquisition = &event.acquisition;
        let address = Arc::as_ptr(acquisition) as usize;
        self.acquisitions.position(address, |rows| {
            put(ACQUISITIONS, &acquisition.to_stored(), rows);
        })
    }
}

impl Table<usize> {
    /// Returns the position of an attribute group, calling `write` to add its row if it is new.
    fn position(&mut self, address: usize, write: impl FnOnce(&mut Vec<u8>)) -> u32 {
        let next = self.positions.len() as u32;
        *self.positions.entry(address).or_insert_with(|| {
            write(&mut self.bytes);
            next
        })
    }
}

fn put_plain(message: &impl Message, bytes: &mut impl BufMut) {
    message
        .encode(bytes)
        .expect("the buffer grows as it is written");
}

fn put(key: u8, message: &impl Message, bytes: &mut Vec<u8>) {
    bytes.put_u8(key);
    message
        .encode_length_delimited(bytes)
        .expect("the buffer grows as it is written");
}

fn put_bytes(key: u8, value: &[u8], bytes: &mut Vec<u8>) {
    bytes.put_u8(key);
    put_length(value.len(), bytes);
    bytes.put_slice(value);
}

fn put_length(length: usize, bytes: &mut impl BufMut) {
    encode_length_delimiter(length, bytes).expect("the buffer grows as it is written");
}

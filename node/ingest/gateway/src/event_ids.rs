//! Event ids, either supplied by the sender or generated.

use std::{
    hash::Hasher,
    sync::atomic::{AtomicU64, Ordering},
};

use ringtail_proto::EventId;
use siphasher::sip128::{Hasher128, SipHasher13};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

/// Generates ids before routing, so that later stages need only deduplication by id.
///
/// An id is the hash of a counter, keyed with 128 random bits of this process. It is as unlikely to repeat as a random
/// UUID, but needs no system randomness per event.
pub(crate) struct EventIds {
    key: [u8; 16],
    next: AtomicU64,
}

impl EventIds {
    pub(crate) fn new(key: [u8; 16]) -> Self {
        Self {
            key,
            next: AtomicU64::new(0),
        }
    }

    pub(crate) fn next(&self) -> EventId {
        counter_id(&self.key, self.next.fetch_add(1, Ordering::Relaxed))
    }
}

/// Returns the id of the event at `position` for a key.
fn counter_id(key: &[u8; 16], position: u64) -> EventId {
    let mut hasher = SipHasher13::new_with_key(key);
    hasher.write_u64(position);
    random_uuid(&hasher)
}

/// Returns the id of a log line, from a digest of its content and its number among equal lines.
pub(crate) fn log_line_id(key: &[u8; 16], digest: u128, number: u64) -> EventId {
    let mut hasher = SipHasher13::new_with_key(key);
    hasher.write_u128(digest);
    hasher.write_u64(number);
    random_uuid(&hasher)
}

/// Formats a hash as a version 4 (random) UUID.
fn random_uuid(hasher: &SipHasher13) -> EventId {
    as_uuid(u128::from(hasher.finish128()), 4)
}

/// Converts a sender's id to an event id. A UUID is used as it is, and other text is hashed. Returns `None` for empty
/// text.
///
/// The event's name is part of the hash, because an order, its payment and its refund share one order number.
#[must_use]
pub fn parse_event_id(text: &str, name: &str) -> Option<EventId> {
    let text = text.trim();
    if text.is_empty() {
        return None;
    }
    if let Ok(uuid) = uuid::Uuid::try_parse(text) {
        return non_zero_id(EventId(uuid.as_u128()));
    }
    let seed = xxh3_64(name.as_bytes());
    // Version 8 marks a custom UUID.
    Some(as_uuid(xxh3_128_with_seed(text.as_bytes(), seed), 8))
}

/// Returns the id of an event that is identified by these bytes.
pub(crate) fn content_id(content: &[u8]) -> EventId {
    as_uuid(xxh3_128_with_seed(content, 0), 8)
}

/// Returns the stored id of an event without a key on a site that accepts sales only with one. It never has the variant
/// of a standard UUID, so it differs from every such UUID and from every id that is derived from text.
#[must_use]
pub fn keyless_event_id(id: EventId) -> EventId {
    let is_complement_standard = (!id.0 >> 62) & 0x3 == 0x2;
    if is_complement_standard {
        EventId(!content_id(&id.0.to_le_bytes()).0)
    } else {
        EventId(!id.0)
    }
}

/// Returns false for the versions of UUIDs that are random, which include the ids that the gateway generates.
pub(crate) const fn is_guessable(id: EventId) -> bool {
    !matches!(id.0 >> 76 & 0xf, 4 | 7)
}

/// Returns the id unless it is zero, which means that none was sent.
pub(crate) fn non_zero_id(id: EventId) -> Option<EventId> {
    (id.0 != 0).then_some(id)
}

/// Sets the version and variant bits of a hash, so that it is a valid UUID.
const fn as_uuid(hash: u128, version: u128) -> EventId {
    EventId(hash & !(0xf << 76) & !(0x3 << 62) | version << 76 | 0x2 << 62)
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn the_complement_of_a_keyed_id_does_not_become_that_id() {
        let keyed = parse_event_id("1002", "renewal").unwrap();
        let complement = EventId(!keyed.0);
        assert_eq!(keyless_event_id(keyed), complement);
        assert_eq!((keyless_event_id(complement).0 >> 62) & 0x3, 0x1);
        assert_ne!(keyless_event_id(complement), keyed);
    }

    #[test]
    fn ids_are_distinct_version_4_uuids() {
        let ids = EventIds::new([7; 16]);
        let generated: HashSet<EventId> = (0..10_000).map(|_| ids.next()).collect();
        assert_eq!(generated.len(), 10_000);
        let uuid = uuid::Uuid::from_u128(ids.next().0);
        assert_eq!(uuid.get_version_num(), 4);
        assert_ne!(EventIds::new([8; 16]).next(), EventIds::new([7; 16]).next());
    }
}

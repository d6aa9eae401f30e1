//! Ids for events that have none. They depend on the parsed fields, so they survive saving a file with the same values.
//! They are compared with stored ids, so their computation must never change.

use std::net::IpAddr;

use hashbrown::HashMap;
use ringtail_proto::EventId;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed, xxh3_128};

use crate::{Hit, SiteRules, event_ids::log_line_id, salts::Secret};

/// Derives the ids of one chunk's events. Equal events are numbered, so that each of them counts.
pub(super) struct ContentIds {
    key: Secret,
    repeats: HashMap<u128, u64>,
    input: Vec<u8>,
}

impl ContentIds {
    pub(super) fn new(site: &SiteRules) -> Self {
        Self {
            key: u128::from(site.sketch_key).to_le_bytes(),
            repeats: HashMap::new(),
            input: Vec::new(),
        }
    }

    pub(super) fn next(&mut self, hit: &Hit<'_>, sequence: u64) -> EventId {
        self.input.clear();
        match hit.order_id().filter(|_| hit.name == "refund") {
            Some(order_id) => self.add_refund(hit, order_id),
            None => self.add_event(hit, sequence),
        }
        let digest = xxh3_128(&self.input);
        let repeats = self.repeats.entry(digest).or_default();
        *repeats += 1;
        log_line_id(&self.key, digest, *repeats)
    }

    /// Uses only the minute of the time, because spreadsheets drop the seconds.
    fn add_refund(&mut self, hit: &Hit<'_>, order_id: &str) {
        self.add_texts(["refund", order_id]);
        let numbers = [
            hit.time.map_or(0, |time| time.0.div_euclid(60_000)),
            hit.revenue
                .map_or(0, |it| it.amount_micros.saturating_abs()),
        ];
        self.input
            .extend_from_slice(numbers.map(i64::to_le_bytes).as_flattened());
    }

    fn add_event(&mut self, hit: &Hit<'_>, sequence: u64) {
        let [visitor, user] =
            [&hit.visitor, &hit.user_id].map(|id| id.as_deref().unwrap_or_default());
        self.add_texts([
            &hit.name,
            &hit.url,
            &hit.referrer,
            &hit.user_agent,
            visitor,
            user,
        ]);
        let properties = hit
            .properties
            .iter()
            .map(|(key, value)| xxh3_64_with_seed(value.as_bytes(), xxh3_64(key.as_bytes())));
        let numbers = [
            hit.time.map_or(0, |time| time.0.cast_unsigned()),
            sequence,
            hit.revenue.map_or(0, |it| it.amount_micros.cast_unsigned()),
            hit.engaged_ms.into(),
            properties.fold(0, u64::wrapping_add),
            hit.address.map_or(0, address_bucket).into(),
        ];
        self.input
            .extend_from_slice(numbers.map(u64::to_le_bytes).as_flattened());
        if let Some(extras) = &hit.extras {
            let items = extras
                .items
                .iter()
                .flat_map(|item| [&*item.id, &*item.name]);
            let texts = [&*extras.order_id, &*extras.search_term]
                .into_iter()
                .chain(items);
            self.add_texts(texts.filter(|text| !text.is_empty()));
        }
    }

    fn add_texts<'a>(&mut self, texts: impl IntoIterator<Item = &'a str>) {
        for text in texts {
            self.input.extend_from_slice(text.as_bytes());
            self.input.push(0xff);
        }
    }
}

/// Reduces an address to eight bits. The key of the ids is permanent, so a whole address could be recovered from them.
fn address_bucket(address: IpAddr) -> u8 {
    let address = match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    };
    xxh3_64(&address.octets()) as u8
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{EventExtras, UnixMillis};

    use super::*;

    #[test]
    fn refund_id_depends_on_the_order_the_minute_and_the_occurrence() {
        let two_ids = |order_id: &str, time| {
            let mut ids = ContentIds {
                key: [1; 16],
                repeats: HashMap::new(),
                input: Vec::new(),
            };
            let hit = Hit {
                name: "refund".into(),
                time: Some(UnixMillis(time)),
                extras: Some(Box::new(EventExtras {
                    order_id: order_id.into(),
                    ..EventExtras::default()
                })),
                ..Hit::new("example.com", "")
            };
            [ids.next(&hit, 0), ids.next(&hit, 0)]
        };
        let ids = two_ids("1", 0);
        assert_ne!(ids[0], ids[1]);
        assert_eq!(ids, two_ids("1", 59_000));
        assert_ne!(ids, two_ids("1", 60_000));
        assert_ne!(ids, two_ids("2", 0));
    }
}

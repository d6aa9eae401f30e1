//! Ids for events that have none. They depend on the parsed fields, so they survive saving a file in another form.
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
        let digest = xxh3_128(&self.input);
        let repeats = self.repeats.entry(digest).or_default();
        *repeats += 1;
        log_line_id(&self.key, digest, *repeats)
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

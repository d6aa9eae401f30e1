//! Country lookup for addresses, using DB-IP's free database.

use std::{
    net::IpAddr,
    sync::{Arc, LazyLock},
};

use maxminddb::Reader;
use parking_lot::RwLock;
use ringtail_proto::{Geo, Text};
use serde::Deserialize;

const COMPRESSED_DATABASE: &[u8] = include_bytes!("../data/countries/dbip-country.mmdb.zst");

static DATABASE: LazyLock<Reader<Vec<u8>>> = LazyLock::new(|| {
    let bytes = zstd::decode_all(COMPRESSED_DATABASE).ok();
    let reader = bytes.and_then(|bytes| Reader::from_source(bytes).ok());
    reader.expect("the database is compiled in and tested")
});

#[derive(Deserialize)]
struct CountryRecord<'a> {
    country_code: &'a str,
}

/// Looks up countries. All events from a country share one [`Geo`].
pub(crate) struct Countries {
    places: RwLock<Vec<(Text, Arc<Geo>)>>,
    unknown: Arc<Geo>,
}

impl Countries {
    pub(crate) fn new() -> Self {
        Self {
            places: RwLock::new(Vec::new()),
            unknown: Arc::new(Geo::default()),
        }
    }

    /// Decompresses the database, which takes some time.
    pub(crate) fn warm_up() {
        LazyLock::force(&DATABASE);
    }

    /// Returns the value for an unknown location.
    pub(crate) fn unknown(&self) -> Arc<Geo> {
        self.unknown.clone()
    }

    /// Returns the country of an address, or the unknown location for private and unlisted addresses.
    pub(crate) fn place(&self, address: IpAddr) -> Arc<Geo> {
        let found = DATABASE.lookup(address).ok();
        let row = found.and_then(|found| found.decode::<CountryRecord<'_>>().ok().flatten());
        match row {
            Some(row) => self.intern(row.country_code),
            None => self.unknown(),
        }
    }

    fn intern(&self, country: &str) -> Arc<Geo> {
        // Only two capital letters are accepted, so the list cannot grow beyond 676 entries.
        if country.len() != 2 || !country.bytes().all(|letter| letter.is_ascii_uppercase()) {
            return self.unknown();
        }
        let find = |places: &Vec<(Text, Arc<Geo>)>| {
            let position = places.binary_search_by(|(code, _)| code.as_str().cmp(country));
            position.map(|position| places.get(position).map(|(_, place)| place.clone()))
        };
        if let Ok(Some(place)) = find(&self.places.read()) {
            return place;
        }
        let mut places = self.places.write();
        match find(&places) {
            Ok(Some(place)) => place,
            Ok(None) => self.unknown(),
            Err(position) => {
                let country = Text::from(country);
                let place = Arc::new(Geo {
                    country: country.clone(),
                    ..Geo::default()
                });
                places.insert(position, (country, place.clone()));
                place
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_have_countries_and_private_ones_have_none() {
        let countries = Countries::new();
        let check = |address: &str, expected: &str| {
            let place = countries.place(address.parse().unwrap());
            assert_eq!(place.country.as_str(), expected, "{address}");
        };
        check("8.8.8.8", "US");
        check("193.0.6.139", "NL");
        check("2001:4860:4860::8888", "CA");
        check("127.0.0.1", "");
        check("10.1.2.3", "");
        check("::1", "");
    }

    #[test]
    fn one_place_is_shared_by_a_country() {
        let countries = Countries::new();
        let place = |address: &str| countries.place(address.parse().unwrap());
        assert!(Arc::ptr_eq(&place("8.8.8.8"), &place("8.8.4.4")));
        assert!(Arc::ptr_eq(&place("127.0.0.1"), &countries.unknown()));
    }
}

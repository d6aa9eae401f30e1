//! Region and city lookup for addresses, using an MMDB file that the operator supplies.

use std::{fs, io, net::IpAddr, path::Path, sync::Arc};

use hashbrown::HashSet;
use maxminddb::{LookupResult, MaxMindDbError, Reader, WithinOptions};
use quick_cache::sync::Cache;
use ringtail_proto::{Geo, Text};
use serde::Deserialize;

use crate::{agents::truncate, place_names::PlaceNames};

/// The maximum size of the file, which is held in memory.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// The maximum number of bytes stored of the name of a region or a city.
const NAME_BYTES_MAX: usize = 200;
/// The number of decoded records that are cached.
const PLACES_MAX: usize = 1 << 14;

/// A database in the layout of GeoLite2 City or DB-IP City Lite.
pub struct CityDatabase {
    reader: Reader<Vec<u8>>,
    /// The decoded records by their offset in the file.
    places: Cache<usize, Arc<Geo>>,
    names: PlaceNames,
}

/// The reason why a file cannot be used as a [`CityDatabase`].
#[derive(Debug, thiserror::Error)]
pub enum CityDatabaseError {
    /// The file cannot be read.
    #[error("cannot read the file: {0}")]
    Unreadable(#[from] io::Error),
    /// The path names a directory, a device or a very large file.
    #[error("it must be a regular file of at most {FILE_BYTES_MAX} bytes")]
    UnsuitableFile,
    /// The file is not a valid database.
    #[error("the file is damaged, compressed or not in the MMDB format: {0}")]
    Damaged(#[from] MaxMindDbError),
    /// The file is a database of another kind, such as one of countries.
    #[error("the file lists no cities in the layout of GeoLite2 City or DB-IP City Lite")]
    NoCities,
}

impl CityDatabase {
    /// Reads a file into memory and verifies its structure.
    ///
    /// # Errors
    ///
    /// Fails if the file is missing, damaged or not a city database.
    pub fn open(path: &Path) -> Result<Self, CityDatabaseError> {
        let metadata = fs::metadata(path)?;
        if !metadata.is_file() || metadata.len() > FILE_BYTES_MAX {
            return Err(CityDatabaseError::UnsuitableFile);
        }
        let reader = Reader::from_source(fs::read(path)?)?;
        let names = verify(&reader)?;
        Ok(Self {
            reader,
            places: Cache::new(PLACES_MAX),
            names,
        })
    }

    /// Returns the location of an address, or `None` if the database has no country for it.
    pub(crate) fn place(&self, address: IpAddr) -> Option<Arc<Geo>> {
        let found = self.reader.lookup(address.to_canonical()).ok()?;
        let load = || {
            decode(&found)
                .ok()
                .flatten()
                .map(|place| Arc::new(self.names.qualify(place)))
                .ok_or(())
        };
        self.places.get_or_insert_with(&found.offset()?, load).ok()
    }
}

/// Decodes every record. `Reader::verify` is not used, because it rejects published files that have no description.
fn verify(reader: &Reader<Vec<u8>>) -> Result<PlaceNames, CityDatabaseError> {
    // A tree has one more leaf than nodes. The margin allows for subtrees that several networks share.
    let networks_max = (reader.metadata().node_count as usize).saturating_mul(8);
    let options = WithinOptions::default().include_networks_without_data();
    let (mut offsets, mut has_cities) = (HashSet::new(), false);
    let mut names = PlaceNames::default();
    for (count, network) in reader.networks(options)?.enumerate() {
        if count > networks_max {
            return Err(MaxMindDbError::invalid_database("the search tree has a cycle").into());
        }
        let network = network?;
        if offsets.insert(network.offset())
            && let Some(place) = decode(&network)?
        {
            has_cities |= !place.city.is_empty();
            names.add(&place);
        }
    }
    has_cities
        .then_some(names)
        .ok_or(CityDatabaseError::NoCities)
}

/// A record as MaxMind and DB-IP publish it.
#[derive(Default, Deserialize)]
#[serde(default)]
struct NestedRecord<'a> {
    #[serde(borrow)]
    country: Area<'a>,
    /// Ordered from the largest to the smallest.
    subdivisions: Vec<Area<'a>>,
    city: Area<'a>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Area<'a> {
    iso_code: &'a str,
    names: AreaNames<'a>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct AreaNames<'a> {
    en: &'a str,
}

/// A record as the ip-location-db project republishes it.
#[derive(Default, Deserialize)]
#[serde(default)]
struct FlatRecord<'a> {
    country_code: &'a str,
    state1: &'a str,
    city: &'a str,
}

fn decode(found: &LookupResult<'_, Vec<u8>>) -> Result<Option<Geo>, MaxMindDbError> {
    let Ok(Some(record)) = found.decode::<NestedRecord<'_>>() else {
        let record: FlatRecord<'_> = found.decode()?.unwrap_or_default();
        return Ok(location(record.country_code, record.state1, record.city));
    };
    let country = record.country.iso_code;
    // DB-IP City Lite has the names of regions, but not their codes.
    let region = record
        .subdivisions
        .first()
        .map(|region| match region.iso_code {
            "" => region.names.en.to_owned(),
            code => format!("{country}-{code}"),
        });
    Ok(location(
        country,
        &region.unwrap_or_default(),
        record.city.names.en,
    ))
}

fn location(country: &str, region: &str, city: &str) -> Option<Geo> {
    // DB-IP gives private networks the code `ZZ`.
    let is_country = matches!(country.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z']) && country != "ZZ";
    is_country.then(|| Geo {
        country: Text::from(country),
        region: Text::from(truncate(region, NAME_BYTES_MAX)),
        city: Text::from(truncate(city, NAME_BYTES_MAX)),
    })
}

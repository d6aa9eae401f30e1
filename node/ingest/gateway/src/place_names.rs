//! Keeps places with the same name apart, because reports group places by name.

use std::collections::HashMap;

use ringtail_proto::{Geo, Text};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// For the hash of each name in a database, the hash of the area that contains the place, or `None` if there are several.
#[derive(Default)]
pub(crate) struct PlaceNames {
    regions: HashMap<u64, Option<u64>>,
    cities: HashMap<u64, Option<u64>>,
}

impl PlaceNames {
    pub(crate) fn add(&mut self, place: &Geo) {
        let country = xxh3_64(place.country.as_bytes());
        let region = xxh3_64_with_seed(place.region.as_bytes(), country);
        for (names, name, area) in [
            (&mut self.regions, &place.region, country),
            (&mut self.cities, &place.city, region),
        ] {
            names
                .entry(xxh3_64(name.as_bytes()))
                .or_insert(Some(area))
                .take_if(|known| *known != area);
        }
    }

    /// Adds the area to each name that is not unique, as in `London, CA-ON` and `Punjab, IN`.
    pub(crate) fn qualify(&self, place: Geo) -> Geo {
        let Geo {
            country,
            region,
            city,
        } = place;
        let with_area = |names: &HashMap<u64, Option<u64>>, name: Text, area: &str| match names
            .get(&xxh3_64(name.as_bytes()))
        {
            Some(None) if !name.is_empty() => format!("{}, {area}", name.as_str()).into(),
            _ => name,
        };
        let area = if region.starts_with(country.as_str()) {
            region.as_str().to_owned()
        } else {
            [region.as_str(), &country].join(" ")
        };
        Geo {
            city: with_area(&self.cities, city, area.trim_start()),
            region: with_area(&self.regions, region, &country),
            country,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_of_several_places_get_their_area() {
        let cases = [
            (["GB", "GB-ENG", "London"], ["GB-ENG", "London, GB-ENG"]),
            (
                ["CA", "Ontario", "London"],
                ["Ontario", "London, Ontario CA"],
            ),
            (["IN", "Punjab", "Amritsar"], ["Punjab, IN", "Amritsar"]),
            (["PK", "Punjab", ""], ["Punjab, PK", ""]),
            (["DE", "", ""], ["", ""]),
        ];
        let place = |texts: [&str; 3]| {
            let [country, region, city] = texts.map(Text::from);
            Geo {
                country,
                region,
                city,
            }
        };
        let mut names = PlaceNames::default();
        for (texts, _) in cases.iter().chain(&cases) {
            names.add(&place(*texts));
        }
        for (texts, [region, city]) in cases {
            assert_eq!(names.qualify(place(texts)), place([texts[0], region, city]));
        }
    }
}

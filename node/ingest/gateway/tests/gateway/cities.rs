//! The rejection of files that are not city databases. The end-to-end tests use real ones.

use std::{fs, path::Path};

use ringtail_gateway::CityDatabase;

#[test]
fn unsuitable_city_database_is_rejected_with_the_cause() {
    let check = |path: &Path, expected: &str| {
        let error = CityDatabase::open(path).err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
    };
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cities.mmdb");
    check(&file, "cannot read the file");
    check(folder.path(), "must be a regular file");
    let compressed = include_bytes!("../../data/countries/dbip-country.mmdb.zst");
    let countries = zstd::decode_all(&compressed[..]).unwrap();
    for (content, expected) in [
        (&countries[..], "lists no cities"),
        (&countries[..countries.len() / 2], "damaged"),
        (&[], "damaged"),
    ] {
        fs::write(&file, content).unwrap();
        check(&file, expected);
    }
}

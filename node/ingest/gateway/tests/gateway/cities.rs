//! The rejection of files that are not city databases. The end-to-end tests use real ones.

use std::{fs, path::Path};

use ringtail_gateway::CityDatabase;

#[test]
fn unsuitable_city_database_is_rejected_with_the_cause() {
    let error = |path: &Path| CityDatabase::open(path).err().unwrap().to_string();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cities.mmdb");
    ringtail_testkit::assert_wording("missing_city_database", error(&file));
    ringtail_testkit::assert_wording("city_database_is_a_folder", error(folder.path()));
    let compressed = include_bytes!("../../data/countries/dbip-country.mmdb.zst");
    let countries = zstd::decode_all(&compressed[..]).unwrap();
    fs::write(&file, &countries).unwrap();
    ringtail_testkit::assert_wording("city_database_without_cities", error(&file));
    for content in [&countries[..countries.len() / 2], &[]] {
        fs::write(&file, content).unwrap();
        let message = error(&file);
        assert!(message.contains("damaged"), "{message}");
    }
}

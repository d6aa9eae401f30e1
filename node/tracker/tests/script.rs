//! Tests of the tracker properties that the server relies on.
#![allow(clippy::unwrap_used)]

use ringtail_tracker::{
    MATOMO_SCRIPT, PLAUSIBLE_OPTIONS, PLAUSIBLE_SCRIPT, SCRIPT, Tracker, UMAMI_SCRIPT,
    is_tracker_file,
};

#[test]
fn scripts_post_beacons_and_have_compressed_variants() {
    for script in [SCRIPT, PLAUSIBLE_SCRIPT, MATOMO_SCRIPT, UMAMI_SCRIPT] {
        let text = text_of(script);
        assert!(text.contains("/api/event"), "{text}");
        for ending in [".br", ".gz"] {
            let variant = Tracker::get(&format!("{script}{ending}")).unwrap().data;
            assert!(variant.len() < text.len(), "{script}{ending}");
        }
    }
}

#[test]
fn options_placeholder_occurs_once() {
    let text = text_of(PLAUSIBLE_SCRIPT);
    assert_eq!(text.matches(PLAUSIBLE_OPTIONS).count(), 1, "{text}");
}

#[test]
fn only_scripts_and_modules_are_tracker_files() {
    for name in [SCRIPT, "ringtail.full.js", "ringtail.cookie.js"] {
        assert!(is_tracker_file(name), "{name}");
        assert!(Tracker::get(name).is_some(), "{name}");
    }
    for name in [PLAUSIBLE_SCRIPT, "ringtail.js.gz", "licenses.txt"] {
        assert!(!is_tracker_file(name), "{name}");
    }
}

fn text_of(script: &str) -> String {
    let script = Tracker::get(script).unwrap().data;
    String::from_utf8(script.into_owned()).unwrap()
}

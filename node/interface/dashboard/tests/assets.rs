//! Tests of the dashboard properties that the server relies on.
#![allow(clippy::unwrap_used)]

use ringtail_dashboard::{CONTENT_SECURITY_POLICY, Dashboard, INDEX, content_type, is_immutable};

fn page() -> String {
    let page = Dashboard::get(INDEX).unwrap();
    String::from_utf8(page.data.into_owned()).unwrap()
}

#[test]
fn unknown_and_traversing_paths_are_not_found() {
    for path in [
        "nothing.js",
        "assets/",
        "../Cargo.toml",
        "assets/../../Cargo.toml",
        "/index.html",
    ] {
        assert!(Dashboard::get(path).is_none(), "path {path:?}");
    }
}

#[test]
fn the_page_needs_no_inline_script_and_no_other_host() {
    let page = page();
    for (at, _) in page.match_indices("<script") {
        let (tag, rest) = page.split_at(at).1.split_once('>').unwrap();
        assert!(
            tag.contains(" src=\"/") && rest.starts_with("</script"),
            "inline script: {tag}"
        );
    }
    assert!(!page.contains("<style") && !page.contains(" style="));
    assert!(!page.contains("src=\"http") && !page.contains("href=\"http"));
    assert!(CONTENT_SECURITY_POLICY.contains("script-src 'self';"));
}

#[test]
fn referenced_assets_are_embedded_and_immutable() {
    let page = page();
    let named = page.split('"').filter_map(|part| part.strip_prefix('/'));
    let mut seen = 0;
    for path in named.filter(|path| path.starts_with("assets/")) {
        assert!(Dashboard::get(path).is_some(), "{path} is not embedded");
        assert!(is_immutable(path), "{path}");
        seen += 1;
    }
    assert!(
        seen >= 2,
        "the page should reference a script and a style sheet"
    );
    assert!(
        !is_immutable(INDEX),
        "the index page must not be cached forever"
    );
}

#[test]
fn every_file_has_a_content_type_or_is_a_compressed_variant() {
    for path in Dashboard::iter() {
        let plain = path.strip_suffix(".br").or(path.strip_suffix(".gz"));
        match plain {
            Some(plain) => assert!(
                Dashboard::get(plain).is_some(),
                "{path} has no uncompressed original"
            ),
            None => assert!(content_type(&path).is_some(), "{path} has no type"),
        }
    }
}

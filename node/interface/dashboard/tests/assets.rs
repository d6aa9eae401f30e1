//! Tests of the dashboard properties that the server relies on.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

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
    let links = page.split(['<', ' ']).filter_map(|attribute| {
        let (name, value) = attribute.split_once("=\"")?;
        ["src", "href"]
            .contains(&name)
            .then_some(value.split('"').next()?)
    });
    let links: Vec<&str> = links.collect();
    assert!(links.len() >= 2, "no script or style sheet: {links:?}");
    for link in links {
        let path = link.strip_prefix('/').expect("links are absolute");
        assert!(Dashboard::get(path).is_some(), "{path} is not embedded");
        assert!(is_immutable(path), "{path}");
    }
    assert!(
        !is_immutable(INDEX),
        "the index page must not be cached forever"
    );
}

#[test]
fn all_immutable_files_are_under_one_version() {
    let immutable = Dashboard::iter().filter(|path| is_immutable(path));
    let folders = immutable.map(|path| path.rsplit_once('/').unwrap().0.to_owned());
    let folders = Vec::from_iter(BTreeSet::from_iter(folders));
    assert_eq!(folders.len(), 1, "{folders:?}");
    let version = folders[0].strip_prefix("assets/").unwrap();
    assert!(u64::from_str_radix(version, 16).is_ok(), "{version}");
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

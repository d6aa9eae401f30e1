//! Inserts the path of `public_url` into the files that refer to the node by absolute paths.

use std::{cell::RefCell, collections::BTreeMap};

use super::variant::AssetVariant;

thread_local! {
    /// The changed files by base path and original ETag. Clients choose neither, so the size is bounded.
    static FILES: RefCell<BTreeMap<(String, String), Vec<AssetVariant>>> = const { RefCell::new(BTreeMap::new()) };
}

/// Changes the links of the dashboard's page. The dashboard reads the base path from the URL of its script.
pub(super) fn page(variants: Vec<AssetVariant>, base: &str) -> Vec<AssetVariant> {
    insert(variants, "=\"", base, "/assets/")
}

/// Changes the default endpoint of a tracker. The script's own URL cannot supply the base path, because sites serve
/// copies of it from any folder.
pub(super) fn script(variants: Vec<AssetVariant>, base: &str) -> Vec<AssetVariant> {
    insert(variants, ".origin+\"", base, "/api/event\"")
}

fn insert(variants: Vec<AssetVariant>, before: &str, base: &str, after: &str) -> Vec<AssetVariant> {
    if base.is_empty() {
        return variants;
    }
    let Some((etag, bytes)) = variants.iter().find_map(AssetVariant::uncompressed) else {
        return variants;
    };
    let compose = || {
        let (text, original) = (String::from_utf8_lossy(bytes), format!("{before}{after}"));
        if text.contains(&original) {
            AssetVariant::composed(text.replace(&original, &format!("{before}{base}{after}")))
        } else {
            variants.clone()
        }
    };
    let key = (base.to_owned(), etag.to_owned());
    FILES.with_borrow_mut(|files| files.entry(key).or_insert_with(compose).clone())
}

#[cfg(test)]
mod tests {
    use ringtail_tracker::{PLAUSIBLE_SCRIPT, Tracker};

    use super::*;

    #[test]
    fn minified_trackers_get_the_base_path() {
        for name in ["ringtail.js", "ringtail.full.js", PLAUSIBLE_SCRIPT] {
            for base in ["", "/stats", "/a/b"] {
                let variants = script(AssetVariant::embedded::<Tracker>(name), base);
                let plain = variants.iter().find_map(AssetVariant::uncompressed);
                let text = String::from_utf8_lossy(plain.unwrap().1);
                assert!(text.contains(&format!("\"{base}/api/event\"")), "{name}");
            }
        }
    }
}

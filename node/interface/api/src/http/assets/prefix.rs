//! Inserts the path of `public_url` into the files that refer to the node by absolute paths.

use std::{cell::RefCell, collections::BTreeMap};

use super::variant::AssetVariant;

thread_local! {
    /// The changed files by base path and original ETag. Clients choose neither, so the size is bounded.
    static FILES: RefCell<BTreeMap<(String, String), Vec<AssetVariant>>> = const { RefCell::new(BTreeMap::new()) };
}

/// Changes the links of the dashboard's page. The dashboard reads the base path from the URL of its script.
pub(super) fn page(variants: Vec<AssetVariant>, base: &str) -> Vec<AssetVariant> {
    replace(variants, base, "=\"/assets/", &format!("=\"{base}/assets/"))
}

/// Makes a tracker send its events below the base path if it was loaded from there. A site that serves it from another
/// folder of its own host forwards `/api/event`.
pub(super) fn script(variants: Vec<AssetVariant>, base: &str) -> Vec<AssetVariant> {
    let pattern = base.replace('.', "[.]");
    let endpoint = format!(r#".href.match("^[^/]*//[^/]*({pattern}(?=/))?")[0]+"/api/event""#);
    replace(variants, base, r#".origin+"/api/event""#, &endpoint)
}

fn replace(
    variants: Vec<AssetVariant>,
    base: &str,
    original: &str,
    changed: &str,
) -> Vec<AssetVariant> {
    if base.is_empty() {
        return variants;
    }
    let Some((etag, bytes)) = variants.iter().find_map(AssetVariant::uncompressed) else {
        return variants;
    };
    let compose = || {
        let text = String::from_utf8_lossy(bytes);
        if text.contains(original) {
            AssetVariant::composed(text.replace(original, changed))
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
                assert_eq!(
                    text.contains(&format!("({base}(?=/))")),
                    !base.is_empty(),
                    "{name}"
                );
            }
        }
    }
}

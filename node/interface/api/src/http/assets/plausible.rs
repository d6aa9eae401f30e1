//! Plausible's script names. An existing Plausible snippet works after changing only its host.

use std::sync::OnceLock;

use ringtail_tracker::{PLAUSIBLE_OPTIONS, PLAUSIBLE_SCRIPT, Tracker};

use super::variant::AssetVariant;

/// The name parts that enable an option of `plausible.init`. For example, `script.hash.outbound-links.js` has two.
const PARTS: [(&str, &str); 5] = [
    ("hash", r#""hashBasedRouting":true"#),
    ("outbound-links", r#""outboundLinks":true"#),
    ("file-downloads", r#""fileDownloads":true"#),
    ("manual", r#""autoCapturePageviews":false"#),
    ("local", r#""captureOnLocalhost":true"#),
];
/// The name parts for features that are always enabled.
const PARTS_WITHOUT_OPTION: [&str; 6] = [
    "compat",
    "exclusions",
    "pageleave",
    "pageview-props",
    "revenue",
    "tagged-events",
];

/// The index of Plausible's per-site script, `pa-….js`. It follows the indexes of all option sets.
const SITE_SCRIPT_INDEX: usize = 1 << PARTS.len();
/// The default options of a per-site script. The page must call `plausible.init()`.
const SITE_OPTIONS: &str =
    r#""awaitsInit":true,"outboundLinks":true,"fileDownloads":true,"formSubmissions":true"#;

/// The scripts by index, generated and compressed on first use.
static SCRIPTS: [OnceLock<Vec<AssetVariant>>; SITE_SCRIPT_INDEX + 1] =
    [const { OnceLock::new() }; SITE_SCRIPT_INDEX + 1];

/// Returns the variants of the named script, or an empty list if the name is not one of Plausible's.
pub(super) fn script(name: &str) -> Vec<AssetVariant> {
    let found = script_index(name).and_then(|index| Some((index, SCRIPTS.get(index)?)));
    found.map_or_else(Vec::new, |(index, script)| {
        script.get_or_init(|| compose(index)).clone()
    })
}

/// Returns the script index for a name, with one bit for each option.
fn script_index(name: &str) -> Option<usize> {
    let stem = name.strip_suffix(".js")?;
    if stem.starts_with("pa-") || stem.starts_with("plausible-") {
        return Some(SITE_SCRIPT_INDEX);
    }
    let mut parts = stem.split('.');
    if !["script", "plausible", "analytics"].contains(&parts.next()?) {
        return None;
    }
    parts.try_fold(0, |set, part| {
        let option = PARTS.iter().position(|(name, _)| *name == part);
        match option {
            Some(option) => Some(set | 1 << option),
            None => PARTS_WITHOUT_OPTION.contains(&part).then_some(set),
        }
    })
}

fn compose(index: usize) -> Vec<AssetVariant> {
    // The embedded script has no options and is already compressed.
    if index == 0 {
        return AssetVariant::embedded::<Tracker>(PLAUSIBLE_SCRIPT);
    }
    let Some(script) = Tracker::get(PLAUSIBLE_SCRIPT) else {
        return Vec::new();
    };
    let options = format!("{{{}}}", options(index));
    let script = String::from_utf8_lossy(&script.data);
    AssetVariant::composed(script.replacen(PLAUSIBLE_OPTIONS, &options, 1))
}

fn options(index: usize) -> String {
    if index == SITE_SCRIPT_INDEX {
        return SITE_OPTIONS.to_owned();
    }
    let enabled = PARTS.iter().enumerate();
    let enabled = enabled.filter(|(option, _)| index & 1 << option != 0);
    enabled
        .map(|(_, (_, option))| *option)
        .collect::<Vec<_>>()
        .join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_name_selects_options() {
        let check = |name: &str, expected: Option<&str>| {
            let options = script_index(name).map(options);
            assert_eq!(options.as_deref(), expected, "{name}");
        };
        for name in [
            "script.js",
            "plausible.js",
            "analytics.js",
            "script.compat.js",
            "script.tagged-events.revenue.pageview-props.exclusions.js",
        ] {
            check(name, Some(""));
        }
        check("script.hash.js", Some(r#""hashBasedRouting":true"#));
        let both = r#""hashBasedRouting":true,"outboundLinks":true"#;
        check("script.hash.outbound-links.js", Some(both));
        check("plausible.outbound-links.revenue.hash.js", Some(both));
        check(
            "script.manual.local.js",
            Some(r#""autoCapturePageviews":false,"captureOnLocalhost":true"#),
        );
        check("script.file-downloads.js", Some(r#""fileDownloads":true"#));
        check("pa-0qY3de9XxgJYC_q5t8qII.js", Some(SITE_OPTIONS));
        for name in [
            "",
            "script",
            "script.",
            "script..js",
            "script.nothing.js",
            "scripts.js",
            "other.js",
            "script.js.map",
        ] {
            check(name, None);
        }
    }

    #[test]
    fn every_script_is_distinct_and_compressed() {
        let texts = (0..=SITE_SCRIPT_INDEX).map(compose).map(|variants| {
            assert!(variants.len() > 1, "a compressed variant is missing");
            format!("{variants:?}")
        });
        let texts: std::collections::BTreeSet<String> = texts.collect();
        assert_eq!(texts.len(), SITE_SCRIPT_INDEX + 1);
    }
}

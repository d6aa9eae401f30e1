//! Plausible's names for its script: the line that a page has works with another host in it.

use std::sync::OnceLock;

use ringtail_tracker::{PLAUSIBLE_OPTIONS, PLAUSIBLE_SCRIPT, Tracker};

use super::variant::Variant;

/// What a part of a name asks for, as an option of `plausible.init`: `script.hash.outbound-links.js` has two.
const PARTS: [(&str, &str); 5] = [
    ("hash", r#""hashBasedRouting":true"#),
    ("outbound-links", r#""outboundLinks":true"#),
    ("file-downloads", r#""fileDownloads":true"#),
    ("manual", r#""autoCapturePageviews":false"#),
    ("local", r#""captureOnLocalhost":true"#),
];
/// Parts for what this script always does.
const PARTS_WITHOUT_OPTION: [&str; 6] = [
    "compat",
    "exclusions",
    "pageleave",
    "pageview-props",
    "revenue",
    "tagged-events",
];

/// The script that Plausible makes for one site, `pa-….js`, comes after the sets of parts.
const SITE: usize = 1 << PARTS.len();
/// What such a script counts unless its owner decided otherwise. The page calls `plausible.init()`.
const SITE_OPTIONS: &str =
    r#""awaitsInit":true,"outboundLinks":true,"fileDownloads":true,"formSubmissions":true"#;

/// Composed and compressed when they are first asked for.
static SCRIPTS: [OnceLock<Vec<Variant>>; SITE + 1] = [const { OnceLock::new() }; SITE + 1];

/// The script of this name; none when Plausible has no such name.
pub(super) fn script(name: &str) -> Vec<Variant> {
    let found = number_of(name).and_then(|number| Some((number, SCRIPTS.get(number)?)));
    found.map_or_else(Vec::new, |(number, script)| {
        script.get_or_init(|| compose(number)).clone()
    })
}

/// The set of parts in a name, one bit for each.
fn number_of(name: &str) -> Option<usize> {
    let stem = name.strip_suffix(".js")?;
    if stem.starts_with("pa-") || stem.starts_with("plausible-") {
        return Some(SITE);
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

fn compose(number: usize) -> Vec<Variant> {
    // The script as it was built has no options, and lies there compressed.
    if number == 0 {
        return Variant::embedded::<Tracker>(PLAUSIBLE_SCRIPT);
    }
    let Some(script) = Tracker::get(PLAUSIBLE_SCRIPT) else {
        return Vec::new();
    };
    let options = format!("{{{}}}", options(number));
    let script = String::from_utf8_lossy(&script.data);
    Variant::composed(script.replacen(PLAUSIBLE_OPTIONS, &options, 1))
}

fn options(number: usize) -> String {
    if number == SITE {
        return SITE_OPTIONS.to_owned();
    }
    let asked = PARTS.iter().enumerate();
    let asked = asked.filter(|(option, _)| number & 1 << option != 0);
    asked
        .map(|(_, (_, option))| *option)
        .collect::<Vec<_>>()
        .join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stands_for_options() {
        let check = |name: &str, expect: Option<&str>| {
            let options = number_of(name).map(options);
            assert_eq!(options.as_deref(), expect, "{name}");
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
    fn every_script_is_composed_once_and_differs() {
        let texts = (0..=SITE).map(compose).map(|variants| {
            assert!(variants.len() > 1, "compressed, too");
            format!("{variants:?}")
        });
        let texts: std::collections::BTreeSet<String> = texts.collect();
        assert_eq!(texts.len(), SITE + 1);
    }
}

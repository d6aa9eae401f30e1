//! The compiled rules that recognise browsers and operating systems.

use serde::Deserialize;
use ua_parser::{os, user_agent};

const RULES: &str = include_str!("../../data/user-agents/rules.json");

/// The rules in order; the first match wins. The device rules are omitted, because they take half of the memory and no
/// report shows device names.
#[derive(Deserialize)]
struct Rules {
    user_agent_parsers: Vec<user_agent::Parser<'static>>,
    os_parsers: Vec<os::Parser<'static>>,
}

/// Compiles the browser and operating system rules.
pub(super) fn compile() -> (user_agent::Extractor<'static>, os::Extractor<'static>) {
    let invariant = "the rules are compiled in and tested";
    let rules: Rules = serde_json::from_str(RULES).expect(invariant);
    let mut browsers = user_agent::Builder::new();
    // The generic bot rules would match a phone called `M bot 60`. Bots have their own list.
    let is_browser_rule = |rule: &user_agent::Parser<'_>| {
        !["[Bb]ot", "pider"]
            .iter()
            .any(|needle| rule.regex.contains(needle))
    };
    for rule in rules.user_agent_parsers.into_iter().filter(is_browser_rule) {
        browsers = browsers.push(rule).expect(invariant);
    }
    let mut systems = os::Builder::new();
    for rule in rules.os_parsers {
        systems = systems.push(rule).expect(invariant);
    }
    (
        browsers.build().expect(invariant),
        systems.build().expect(invariant),
    )
}

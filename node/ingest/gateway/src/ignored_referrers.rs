//! Referrers that do not count as a source: payment and sign-in providers, and cached copies of the site's pages.

use std::sync::LazyLock;

use hashbrown::HashSet;

use crate::SiteRules;

static BUILT_IN: LazyLock<HashSet<&'static str>> = LazyLock::new(|| {
    let lines = include_str!("../data/referrers/ignored.txt").lines();
    lines
        .filter(|line| !line.starts_with('#'))
        .flat_map(str::split_whitespace)
        .collect()
});

/// Services that serve a copy of `my-shop.example` at the subdomain `my--shop-example`.
const PAGE_CACHES: [&str; 3] = [".cdn.ampproject.org", ".bing-amp.com", ".translate.goog"];

/// Returns true if a site ignores a referring host, which must be in lower case. The longest listed domain decides.
pub(crate) fn is_ignored(host: &str, site: &SiteRules) -> bool {
    if let Some(label) = PAGE_CACHES
        .iter()
        .find_map(|cache| host.strip_suffix(cache))
    {
        let parts: Vec<String> = label
            .split("--")
            .map(|part| part.replace('-', "."))
            .collect();
        if site.is_exact_host(&parts.join("-")) {
            return true;
        }
    }
    let config = site.config();
    let mut domains = std::iter::successors(Some(host), |domain| Some(domain.split_once('.')?.1));
    let decision = domains.find_map(|domain| {
        let is_in = |list: &[String]| list.iter().any(|listed| listed == domain);
        if is_in(&config.counted_referrers) {
            Some(false)
        } else {
            (is_in(&config.ignored_referrers) || BUILT_IN.contains(domain)).then_some(true)
        }
    });
    decision.unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use ringtail_proto::SiteConfig;

    use super::*;
    use crate::SiteRulesInput;

    #[test]
    fn site_extends_and_overrides_the_built_in_list() {
        let config = SiteConfig {
            ignored_referrers: vec!["bank.example".to_owned()],
            counted_referrers: vec!["klarna.com".to_owned(), "blog.bank.example".to_owned()],
            ..SiteConfig::default()
        };
        let site = SiteRules::new(SiteRulesInput {
            hosts: vec!["my-shop.example".to_owned()],
            config: config.into(),
            ..SiteRulesInput::default()
        });
        for (host, expected) in [
            ("hooks.stripe.com", true),
            ("appleid.apple.com", true),
            ("secure.bank.example", true),
            ("www-my--shop-example.cdn.ampproject.org", true),
            ("news-example.cdn.ampproject.org", false),
            ("pay.klarna.com", false),
            ("blog.bank.example", false),
            ("www.google.com", false),
            ("notstripe.com", false),
        ] {
            assert_eq!(is_ignored(host, &site), expected, "{host}");
        }
    }
}

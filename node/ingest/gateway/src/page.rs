//! A page URL, reduced to the parts that may be stored.

mod campaign;

use std::borrow::Cow;

use ringtail_proto::{DropReason, Text, page_name};
use unicode_normalization::UnicodeNormalization as _;
use url::{ParseError, Url};

pub(crate) use self::campaign::{Campaign, Click};
use self::campaign::{FilteredQuery, split_campaign};
use crate::{SiteRules, plain_url::PlainUrl, privacy::mask_segment, site_rules::without_www};

/// The stored parts of a page URL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Page {
    /// In lower case, without port and `www.`.
    pub(crate) hostname: Text,
    /// The path with the site's allowed query parameters and, if the site is hash-routed, the fragment, normalized by
    /// [`page_name`].
    pub(crate) path: Text,
    pub(crate) campaign: Campaign,
}

/// The placeholder host for files and for apps that send only a path. It is the same as in Plausible.
const NO_HOST: &str = "(none)";

impl Page {
    /// Returns the empty page of an event without a URL.
    pub(crate) fn absent() -> Self {
        Self {
            hostname: Text::from_static(NO_HOST),
            ..Self::default()
        }
    }

    /// Parses a URL.
    ///
    /// # Errors
    ///
    /// Returns [`DropReason::Malformed`] if the text is not the URL or path of a page.
    pub(crate) fn parse(
        url: &str,
        rules: &SiteRules,
        is_hash_routed: bool,
    ) -> Result<Self, DropReason> {
        if let Some(plain) = PlainUrl::split(url) {
            return Ok(Self::from_parts(
                plain.host,
                plain.path,
                plain.query,
                ("", false),
                rules,
            ));
        }
        let url = match Url::parse(url) {
            Err(ParseError::RelativeUrlWithoutBase) if !url.trim().is_empty() => {
                Url::parse("file:///").and_then(|root| root.join(url))
            }
            parsed => parsed,
        };
        let url = url.map_err(|_| DropReason::Malformed)?;
        let hostname = match url.host_str().filter(|host| !host.is_empty()) {
            Some(host) => host.to_lowercase(),
            None if url.cannot_be_a_base() => return Err(DropReason::Malformed),
            None => NO_HOST.to_owned(),
        };
        let fragment = (
            url.fragment().unwrap_or_default(),
            is_hash_routed && url.fragment().is_some(),
        );
        let query = url.query().unwrap_or_default();
        Ok(Self::from_parts(
            &hostname,
            url.path(),
            query,
            fragment,
            rules,
        ))
    }

    fn from_parts(
        hostname: &str,
        path: &str,
        query: &str,
        (fragment, is_route): (&str, bool),
        rules: &SiteRules,
    ) -> Self {
        let mut filtered = FilteredQuery::default();
        filtered.read(query, rules);
        // Some tools append a campaign with `&` even if the URL has no query.
        let (path, appended) = split_campaign(path, '&');
        filtered.read_campaign(appended);
        let mask = |path: &str| {
            if rules.config().mask_urls {
                masked_path(path)
            } else {
                path.to_owned()
            }
        };
        let mut path = mask(if path.is_empty() { "/" } else { path });
        if is_route {
            let (route, query) = fragment.split_once('?').unwrap_or((fragment, ""));
            filtered.read(query, rules);
            path.push('#');
            path.push_str(&mask(route));
        } else {
            filtered.read_campaign(
                fragment
                    .split_once('?')
                    .map_or(fragment, |(_, query)| query),
            );
        }
        path.push_str(&filtered.query);
        let path = if rules.keeps_percent_encoding {
            Text::from(path)
        } else {
            match page_name(&path) {
                // A borrowed name is plain ASCII, which needs no copy and no composition.
                Cow::Borrowed(name) => Text::from(name),
                Cow::Owned(_) => Text::from(stored_page_name(&path)),
            }
        };
        Self {
            hostname: Text::from(without_www(hostname.trim_end_matches('.'))),
            path,
            campaign: filtered.campaign(),
        }
    }
}

/// Returns the spelling in which a page or a pattern is stored: [`page_name`], with accents composed (NFC).
#[must_use]
pub fn stored_page_name(page: &str) -> String {
    let name = page_name(page);
    if name.is_ascii() {
        name.into_owned()
    } else {
        name.nfc().collect()
    }
}

/// Masks the parts of a path that look like email addresses or secrets.
pub(crate) fn masked_path(path: &str) -> String {
    let mut masked = String::with_capacity(path.len());
    let mut previous = "";
    for (position, segment) in path.split('/').enumerate() {
        if position > 0 {
            masked.push('/');
        }
        masked.push_str(&mask_segment(segment, previous));
        previous = segment;
    }
    masked
}

#[cfg(test)]
mod tests {
    use super::campaign::CAMPAIGN_CHARS_MAX;
    use super::*;
    use crate::SiteRulesInput;

    fn rules() -> SiteRules {
        SiteRules::new(SiteRulesInput {
            allowed_query_parameters: vec!["q".into(), "page".into()],
            ..SiteRulesInput::default()
        })
    }

    #[test]
    fn a_page_is_its_path_with_the_sites_own_parameters() {
        let check = |url: &str, expected: Option<(&str, &str)>| {
            let page = Page::parse(url, &rules(), false).ok();
            let found = page
                .as_ref()
                .map(|page| (page.hostname.as_str(), page.path.as_str()));
            assert_eq!(found, expected, "{url}");
        };
        check("https://Example.COM", Some(("example.com", "/")));
        check(
            "https://example.com:8443/a/b?x=1#top",
            Some(("example.com", "/a/b")),
        );
        check(
            "https://example.com/s?x=1&q=shoes&page=2&utm_source=a",
            Some(("example.com", "/s?q=shoes&page=2")),
        );
        check("https://example.com/s?q", Some(("example.com", "/s?q=")));
        check(
            "https://example.com/u/jane@example.com/edit",
            Some(("example.com", "/u/[email]/edit")),
        );
        check(
            "https://example.com/r/d41d8cd98f00b204e9800998ecf8427e",
            Some(("example.com", "/r/[token]")),
        );
        check(
            "https://example.com/s?q=jane%40example.com",
            Some(("example.com", "/s?q=[email]")),
        );
        check("https://example.com/a b", Some(("example.com", "/a b")));
        check("https://münchen.de/ü", Some(("xn--mnchen-3ya.de", "/ü")));
        check("https://www.example.com/", Some(("example.com", "/")));
        check("https://www.example.com./", Some(("example.com", "/")));
        check("https://www.com/", Some(("www.com", "/")));
        check(
            "https://user:secret@example.com/",
            Some(("example.com", "/")),
        );
        check("app://Shop/cart", Some(("shop", "/cart")));
        check("https://[2001:db8::1]/", Some(("[2001:db8::1]", "/")));
        check("/blog/a?x=1", Some(("(none)", "/blog/a")));
        check("login", Some(("(none)", "/login")));
        check(
            "file:///app/index.html",
            Some(("(none)", "/app/index.html")),
        );
        check("", None);
        check("https://", None);
        check("data:text/plain,hello", None);
        check("about:blank", None);
    }

    #[test]
    fn page_spellings_are_normalized() {
        let check = |page: &str, expected: &str| {
            let url = format!("https://example.com{page}");
            let page = Page::parse(&url, &rules(), false).unwrap();
            assert_eq!(page.path.as_str(), expected, "{url}");
        };
        check("/caf%c3%a9", "/café");
        check("/caf%C3%A9", "/café");
        check("/café", "/café");
        check("/cafe%CC%81", "/café");
        check("/%7Ejoe", "/~joe");
        check("/~joe", "/~joe");
        check("/ac%2Fdc", "/ac%2Fdc");
        check("/find?q=r%C3%B6te+schuhe", "/find?q=röte schuhe");
        // Latin-1, and invalid escapes.
        check("/caf%E9", "/caf%E9");
        check("/100%", "/100%25");
        check("/a/../b/%2e%2e/c", "/c");
        let older = SiteRules::new(SiteRulesInput {
            keeps_percent_encoding: true,
            ..SiteRulesInput::default()
        });
        let page = Page::parse("https://example.com/café", &older, false).unwrap();
        assert_eq!(page.path.as_str(), "/caf%C3%A9");
    }

    #[test]
    fn fragment_counts_only_for_hash_routed_pages() {
        let check = |url: &str, expected: &str| {
            let page = Page::parse(url, &rules(), true).unwrap();
            assert_eq!(page.path.as_str(), expected);
        };
        check("https://example.com/#/cart", "/#/cart");
        check("https://example.com/#/find?q=a&secret=b", "/#/find?q=a");
        check("https://example.com/#/u/jane@example.com", "/#/u/[email]");
        check("https://example.com/app", "/app");
    }

    #[test]
    fn campaign_values_are_decoded_truncated_and_masked() {
        let read = |query: &str| {
            Page::parse(&format!("https://example.com/?{query}"), &rules(), false)
                .unwrap()
                .campaign
        };
        let campaign = read(
            "utm_source=News+Letter&utm_medium=email&utm_campaign=spring%20sale&utm_content=top&utm_term=a%2Bb",
        );
        assert_eq!(
            [
                &campaign.source,
                &campaign.medium,
                &campaign.name,
                &campaign.content,
                &campaign.term
            ]
            .map(|text| text.as_str()),
            ["News Letter", "email", "spring sale", "top", "a+b"]
        );
        assert_eq!(read("utm_source=a&utm_source=b").source.as_str(), "a");
        assert_eq!(read("utm_term=jane@example.com").term.as_str(), "[email]");
        assert_eq!(
            read(&format!("utm_term={}", "x".repeat(900))).term.len(),
            CAMPAIGN_CHARS_MAX
        );
        assert_eq!(read("utm_term=%FF%00x").term.as_str(), "\u{fffd}x");
        assert_eq!(read("gclid=abc").click, Some(Click::Paid("Google")));
        assert_eq!(
            read("fbclid=abc&gclid=x").click,
            Some(Click::Paid("Google"))
        );
        assert_eq!(
            read("gclid=x&fbclid=abc").click,
            Some(Click::Paid("Google"))
        );
        assert_eq!(read("fbclid=abc").click, Some(Click::Any("Facebook")));
        assert_eq!(read("gclid=").click, None);
        assert_eq!(read(""), Campaign::default());
    }

    #[test]
    fn utm_source_takes_precedence_over_other_source_parameters() {
        let check = |query: &str, source: &str, link: &str| {
            let url = format!("https://example.com/?{query}");
            let campaign = Page::parse(&url, &rules(), false).unwrap().campaign;
            let found = [&campaign.source, &campaign.link].map(|text| text.as_str());
            assert_eq!(found, [source, link], "{query}");
        };
        check("ref=producthunt", "", "producthunt");
        check("ref=a&source=newsletter", "", "newsletter");
        check("source=&ref=a", "", "a");
        check("mtm_source=a", "a", "");
        check("pk_source=a&utm_source=b", "b", "");
        check("piwik_source=a&ref=b", "a", "");
        // A personal code is not a source.
        check("ref=d41d8cd98f00b204e9800998ecf8427e", "", "");
        check("ref=jane%40example.com", "", "");
    }

    #[test]
    fn names_of_parameters_may_be_escaped() {
        let url = "https://example.com/find?utm%5Fsource=a&%71=shoes&gcli%64=x&utm_%6dedium=email";
        let page = Page::parse(url, &rules(), false).unwrap();
        assert_eq!(page.path.as_str(), "/find?q=shoes");
        let campaign = page.campaign;
        assert_eq!(
            [&campaign.source, &campaign.medium].map(|text| text.as_str()),
            ["a", "email"]
        );
        assert_eq!(campaign.click, Some(Click::Paid("Google")));
    }

    #[test]
    fn campaigns_are_read_from_malformed_links() {
        for suffix in [
            "?a=1&amp;utm_source=club&amp;amp;utm_medium=sms",
            "?Utm_Source=club&UTM_medium=sms",
            "?size=m?utm_source=club&utm_medium=sms",
            "&utm_source=club&utm_medium=sms",
            "#utm_source=club&utm_medium=sms&q=x",
            "#reviews?utm_source=club&utm_medium=sms",
            "?utm_source=club#top?utm_source=other&utm_medium=sms",
        ] {
            let page = Page::parse(
                &format!("https://example.com/sale{suffix}"),
                &rules(),
                false,
            )
            .unwrap();
            let found = [&page.path, &page.campaign.source, &page.campaign.medium];
            assert_eq!(
                found.map(|text| text.as_str()),
                ["/sale", "club", "sms"],
                "{suffix}"
            );
        }
        let page = Page::parse("https://example.com/q&a?q=why?not=1", &rules(), false).unwrap();
        assert_eq!(page.path.as_str(), "/q&a?q=why?not=1");
    }

    #[test]
    fn matomo_campaign_parameters_are_recognised() {
        let url = "https://example.com/?mtm_campaign=Spring&pk_kwd=shoes&mtm_medium=email&mtm_content=top";
        let campaign = Page::parse(url, &rules(), false).unwrap().campaign;
        let found = [
            &campaign.name,
            &campaign.term,
            &campaign.medium,
            &campaign.content,
        ];
        assert_eq!(
            found.map(|text| text.as_str()),
            ["Spring", "shoes", "email", "top"]
        );
    }

    #[test]
    fn allowed_parameter_is_not_read_as_a_source() {
        let rules = SiteRules::new(SiteRulesInput {
            allowed_query_parameters: vec!["ref".into()],
            ..SiteRulesInput::default()
        });
        let page = Page::parse("https://example.com/docs?ref=main", &rules, false).unwrap();
        assert_eq!(page.path.as_str(), "/docs?ref=main");
        assert_eq!(page.campaign, Campaign::default());
    }
}

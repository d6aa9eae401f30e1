//! A page URL, reduced to the parts that may be stored.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use ringtail_proto::{DropReason, Text, page_name};
use url::{ParseError, Url};

use crate::{
    SiteRules,
    plain_url::PlainUrl,
    privacy::{mask_emails, mask_for},
    site_rules::without_www,
};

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

/// The campaign parameters of a URL. They are never stored in the path, so a page reached through two campaigns is one
/// page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Campaign {
    pub(crate) source: Text,
    pub(crate) medium: Text,
    pub(crate) name: Text,
    pub(crate) content: Text,
    pub(crate) term: Text,
    /// The value of `source` or `ref`. Empty if a campaign parameter names the source.
    pub(crate) link: Text,
    pub(crate) click: Option<Click>,
}

impl Campaign {
    /// Returns the source that the URL names, or an empty string.
    pub(crate) fn named_source(&self) -> &Text {
        match self.link.is_empty() {
            true => &self.source,
            false => &self.link,
        }
    }
}

/// The network whose click id is in the URL. The id itself identifies a person to that network, so it is not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Click {
    /// A click on an advertisement of this source.
    Paid(&'static str),
    /// A click on any link at this source.
    Any(&'static str),
}

/// Click ids by their parameter. Facebook, Instagram and Pinterest mark every outgoing link, paid or not.
const CLICK_IDS: &[(&str, Click)] = &[
    ("gclid", Click::Paid("Google")),
    ("gbraid", Click::Paid("Google")),
    ("wbraid", Click::Paid("Google")),
    ("dclid", Click::Paid("Google")),
    ("msclkid", Click::Paid("Bing")),
    ("yclid", Click::Paid("Yandex")),
    ("ttclid", Click::Paid("TikTok")),
    ("twclid", Click::Paid("Twitter")),
    ("li_fat_id", Click::Paid("LinkedIn")),
    ("rdt_cid", Click::Paid("Reddit")),
    ("ScCid", Click::Paid("Snapchat")),
    ("fbclid", Click::Any("Facebook")),
    ("igshid", Click::Any("Instagram")),
    ("epik", Click::Any("Pinterest")),
];

/// The placeholder host for files and for apps that send only a path. It is the same as in Plausible.
const NO_HOST: &str = "(none)";

/// The maximum number of characters stored of a campaign value.
const CAMPAIGN_CHARS_MAX: usize = 200;

impl Page {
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
                None,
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
        let fragment = url.fragment().filter(|_| is_hash_routed);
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
        fragment: Option<&str>,
        rules: &SiteRules,
    ) -> Self {
        let mut filtered = FilteredQuery::default();
        filtered.read(query, rules);
        let mut path = masked_path(path);
        if let Some(fragment) = fragment {
            let (route, query) = fragment.split_once('?').unwrap_or((fragment, ""));
            filtered.read(query, rules);
            path.push('#');
            path.push_str(&masked_segments(route));
        }
        path.push_str(&filtered.query);
        let path = match rules.escapes_pages {
            true => Text::from(path),
            false => Text::from(page_name(&path).as_ref()),
        };
        Self {
            hostname: Text::from(without_www(hostname.trim_end_matches('.'))),
            path,
            campaign: filtered.campaign(),
        }
    }
}

/// Masks the path segments that look sensitive. An empty path becomes `/`.
pub(crate) fn masked_path(path: &str) -> String {
    if path.is_empty() {
        return "/".to_owned();
    }
    masked_segments(path)
}

fn masked_segments(path: &str) -> String {
    let mut masked = String::with_capacity(path.len());
    for (position, segment) in path.split('/').enumerate() {
        if position > 0 {
            masked.push('/');
        }
        masked.push_str(mask_for(segment).unwrap_or(segment));
    }
    masked
}

/// The stored parts of a query string.
#[derive(Default)]
struct FilteredQuery {
    query: String,
    campaign: Campaign,
    /// The values of Matomo's parameters, used where the UTM parameters are absent.
    matomo: Campaign,
    source: Text,
    reference: Text,
}

impl FilteredQuery {
    fn read(&mut self, query: &str, rules: &SiteRules) {
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let (raw_name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let name = decoded(raw_name);
            let is_allowed = || {
                let mut allowed = rules.allowed_query_parameters.iter();
                allowed.any(|allowed| *allowed == name || allowed == raw_name)
            };
            if let Some(field) = self.campaign_field(&name) {
                if field.is_empty() {
                    *field = campaign_value(value);
                }
            } else if let Some((_, click)) = CLICK_IDS.iter().find(|(id, _)| *id == name) {
                // A paid click takes precedence over other clicks.
                if !value.is_empty() && !matches!(self.campaign.click, Some(Click::Paid(_))) {
                    self.campaign.click = Some(*click);
                }
            } else if is_allowed() {
                self.query
                    .push(if self.query.is_empty() { '?' } else { '&' });
                self.query.push_str(raw_name);
                self.query.push('=');
                self.query.push_str(mask_for(value).unwrap_or(value));
            } else if let Some(field) = self.link_field(&name) {
                // These parameters often contain personal referral codes.
                if field.is_empty() && mask_for(value).is_none() {
                    *field = campaign_value(value);
                }
            }
        }
    }

    fn campaign_field(&mut self, parameter: &str) -> Option<&mut Text> {
        let (prefix, name) = parameter.split_once('_')?;
        let campaign = match prefix {
            "utm" => &mut self.campaign,
            "mtm" | "matomo" | "pk" | "piwik" => &mut self.matomo,
            _ => return None,
        };
        match name {
            "source" => Some(&mut campaign.source),
            "medium" => Some(&mut campaign.medium),
            "campaign" => Some(&mut campaign.name),
            "content" => Some(&mut campaign.content),
            "term" | "kwd" | "keyword" => Some(&mut campaign.term),
            _ => None,
        }
    }

    fn link_field(&mut self, parameter: &str) -> Option<&mut Text> {
        match parameter {
            "source" => Some(&mut self.source),
            "ref" => Some(&mut self.reference),
            _ => None,
        }
    }

    fn campaign(self) -> Campaign {
        let first = |one: Text, other: Text| if one.is_empty() { other } else { one };
        let (utm, matomo) = (self.campaign, self.matomo);
        let source = first(utm.source, matomo.source);
        let link = first(self.source, self.reference);
        Campaign {
            link: if source.is_empty() {
                link
            } else {
                Text::default()
            },
            source,
            medium: first(utm.medium, matomo.medium),
            name: first(utm.name, matomo.name),
            content: first(utm.content, matomo.content),
            term: first(utm.term, matomo.term),
            click: utm.click,
        }
    }
}

/// Decodes a form-encoded name or value.
fn decoded(raw: &str) -> Cow<'_, str> {
    if !raw.contains('+') {
        return percent_decode_str(raw).decode_utf8_lossy();
    }
    let spaced = raw.replace('+', " ");
    let decoded = percent_decode_str(&spaced).decode_utf8_lossy();
    Cow::Owned(decoded.into_owned())
}

fn campaign_value(raw: &str) -> Text {
    let truncated: String = decoded(raw)
        .trim()
        .chars()
        .filter(|letter| !letter.is_control())
        .take(CAMPAIGN_CHARS_MAX)
        .collect();
    Text::from(mask_emails(&truncated).into_owned())
}

#[cfg(test)]
mod tests {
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
        check("/%7Ejoe", "/~joe");
        check("/~joe", "/~joe");
        check("/ac%2Fdc", "/ac%2Fdc");
        check("/find?q=r%C3%B6te+schuhe", "/find?q=röte schuhe");
        // Latin-1, and invalid escapes.
        check("/caf%E9", "/caf%E9");
        check("/100%", "/100%25");
        check("/a/../b/%2e%2e/c", "/c");
        let older = SiteRules::new(SiteRulesInput {
            escapes_pages: true,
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

//! Derives the source and the channel from the referrer and the campaign in the page URL.

mod explanation;

use std::sync::Arc;

use ringtail_proto::{Acquisition, DropReason, Text, page_name, strings_equal};
use url::Url;

use crate::{
    SiteRules,
    agents::truncate,
    channel::{BuiltInRule, ChannelInput, matching_rule},
    enricher::StepContext,
    ignored_referrers::is_ignored,
    page::{Campaign, Page, masked_path},
    site_rules::without_www,
    sources::{Sources, TrafficSource},
    worker_cache::{CachedAcquisition, WorkerCache},
};

/// The maximum numbers of bytes of a referrer that are examined and that are stored.
const REFERRER_BYTES_MAX: usize = 2_000;
const REFERRER_STORED_BYTES_MAX: usize = 500;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let site = context.site()?;
    let page = context.page()?;
    let referrer = truncate(context.hit.referrer.trim(), REFERRER_BYTES_MAX);
    let campaign = &page.campaign;
    let hash = context.cache_key(&[
        referrer.as_bytes(),
        page.hostname.as_bytes(),
        campaign.source.as_bytes(),
        campaign.medium.as_bytes(),
        campaign.name.as_bytes(),
        campaign.content.as_bytes(),
        campaign.term.as_bytes(),
        campaign.link.as_bytes(),
        &site.instance_id.to_le_bytes(),
    ]);
    let is_same = |cached: &CachedAcquisition| {
        cached.rules_id == site.instance_id
            && strings_equal(&cached.referrer, referrer)
            && cached.page.hostname == page.hostname
            && cached.page.campaign == *campaign
    };
    if let Some(cached) = context.cache.acquisitions.get(hash, is_same) {
        context.builder.acquisition = Some(cached.acquisition.clone());
        return Ok(());
    }
    let sources = &context.enricher.sources;
    let parsed_referrer = Referrer::parse(referrer, &site, &page);
    let is_spam = |parsed_referrer: &Referrer| sources.is_spammer(&parsed_referrer.host);
    if parsed_referrer.as_ref().is_some_and(is_spam) {
        return Err(DropReason::SpamReferrer);
    }
    let acquisition = Arc::new(build_acquisition(sources, campaign, parsed_referrer));
    if referrer.len() <= WorkerCache::KEY_BYTES_MAX {
        let cached = CachedAcquisition {
            rules_id: site.instance_id,
            referrer: referrer.into(),
            page,
            acquisition: acquisition.clone(),
        };
        context.cache.acquisitions.put(hash, cached);
    }
    context.builder.acquisition = Some(acquisition);
    Ok(())
}

/// An external referring page.
struct Referrer {
    host: String,
    path: String,
    raw: String,
}

impl Referrer {
    /// Parses a referrer. Returns `None` for an invalid URL, the site's own pages and ignored referrers, because a
    /// return from them is not an acquisition. A subdomain, such as the site's blog, counts as external unless it is an alias.
    fn parse(referrer: &str, site: &SiteRules, page: &Page) -> Option<Self> {
        let url = Url::parse(referrer).ok()?;
        let host = url
            .host_str()
            .filter(|host| !host.is_empty())?
            .to_lowercase();
        if without_www(&host) == page.hostname.as_str()
            || site.is_exact_host(&host)
            || is_ignored(&host, site)
        {
            return None;
        }
        let path = masked_path(if url.path().is_empty() {
            "/"
        } else {
            url.path()
        });
        let raw = format!("{}://{host}{path}", url.scheme());
        Some(Self { host, path, raw })
    }

    /// Returns the form shown in reports: `example.com/a/b`, or only the host for a front page.
    fn display_name(&self) -> String {
        format!(
            "{}{}",
            without_www(&self.host),
            page_name(self.path.trim_end_matches('/'))
        )
    }
}

/// The source and the channel of an event.
struct Classification {
    source: Text,
    /// Whether the source is in the list of known sources.
    is_listed: bool,
    rule: BuiltInRule,
}

fn classify(sources: &Sources, campaign: &Campaign, referrer: Option<&Referrer>) -> Classification {
    let host = referrer.map_or("", |referrer| referrer.host.as_str());
    let source = resolve_source(sources, campaign, referrer);
    let named = campaign.named_source();
    let source_text = match (named.as_str(), &source) {
        ("", Some(source)) if host.is_empty() => source.name,
        ("", _) => host,
        (named, _) => named,
    };
    let input = ChannelInput {
        source: source_text,
        kind: source.map(|source| source.kind),
        medium: &campaign.medium,
        campaign: &campaign.name,
        has_referrer: referrer.is_some() || !campaign.link.is_empty(),
        is_host: named.is_empty(),
    };
    let source_name = match source {
        Some(source) => Text::from_static(source.name),
        None if named.is_empty() => Text::from(without_www(host)),
        None => named.clone(),
    };
    Classification {
        source: source_name,
        is_listed: source.is_some(),
        rule: resolve_channel(input, campaign, source),
    }
}

fn build_acquisition(
    sources: &Sources,
    campaign: &Campaign,
    referrer: Option<Referrer>,
) -> Acquisition {
    let Classification { source, rule, .. } = classify(sources, campaign, referrer.as_ref());
    let truncated = |text: String| Text::from(truncate(&text, REFERRER_STORED_BYTES_MAX));
    Acquisition {
        referrer: truncated(
            referrer
                .as_ref()
                .map_or_else(String::new, Referrer::display_name),
        ),
        source,
        channel: Text::from_static(rule.channel),
        utm_source: campaign.source.clone(),
        utm_medium: campaign.medium.clone(),
        utm_campaign: campaign.name.clone(),
        utm_content: campaign.content.clone(),
        utm_term: campaign.term.clone(),
        raw_referrer: truncated(referrer.map_or_else(String::new, |referrer| referrer.raw)),
    }
}

/// Returns the source from the campaign, else from the referrer, else from the click id.
fn resolve_source(
    sources: &Sources,
    campaign: &Campaign,
    referrer: Option<&Referrer>,
) -> Option<TrafficSource> {
    let named = campaign.named_source();
    if !named.is_empty() {
        return sources.by_name(named);
    }
    if let Some(referrer) = referrer {
        return sources.by_page(&referrer.host, &referrer.path);
    }
    sources.by_name(campaign.click?.source())
}

/// Returns the rule that gives the channel. A paid click id implies a medium, unless the campaign shows that the id was only copied along
/// with the link.
fn resolve_channel(
    input: ChannelInput<'_>,
    campaign: &Campaign,
    source: Option<TrafficSource>,
) -> BuiltInRule {
    let tagged = matching_rule(input);
    let Some((click, medium)) = campaign
        .click
        .and_then(|click| Some((click, click.medium()?)))
    else {
        return tagged;
    };
    if input.is_host && input.medium.is_empty() {
        return matching_rule(ChannelInput { medium, ..input });
    }
    let is_other_network = source.is_some_and(|source| {
        source.name != click.source() && (source.name, click.source()) != ("YouTube", "Google")
    });
    let is_vague = tagged.channel.starts_with("Organic")
        || matches!(tagged.channel, "Referral" | "Unassigned");
    if is_vague && !is_other_network {
        matching_rule(ChannelInput { medium, ..input })
    } else {
        tagged
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Hit, steps::fixture::StepFixture};

    fn acquire_from<'a>(
        fixture: &StepFixture,
        url: &'a str,
        referrer: &'a str,
    ) -> Arc<Acquisition> {
        let hit = Hit {
            referrer: referrer.into(),
            user_agent: fixture.browser(),
            ..Hit::new("example.com", url)
        };
        fixture.enrich(&hit).unwrap().acquisition
    }

    #[test]
    fn source_and_channel_come_from_campaign_then_referrer_then_click() {
        let fixture = StepFixture::new();
        let check = |query: &str, referrer: &str, expected: [&str; 3]| {
            let acquisition =
                acquire_from(&fixture, &format!("https://example.com/{query}"), referrer);
            let found = [
                &acquisition.source,
                &acquisition.channel,
                &acquisition.referrer,
            ]
            .map(|text| text.as_str());
            assert_eq!(found, expected, "{query} {referrer}");
        };
        check("", "", ["", "Direct", ""]);
        check("", "-", ["", "Direct", ""]);
        check("", "https://example.com/other", ["", "Direct", ""]);
        check("", "https://www.example.com/", ["", "Direct", ""]);
        check(
            "",
            "https://blog.example.com/",
            ["blog.example.com", "Referral", "blog.example.com"],
        );
        check("?ref=producthunt", "", ["producthunt", "Referral", ""]);
        check(
            "?source=newsletter",
            "https://friend.example/",
            ["newsletter", "Email", "friend.example"],
        );
        check("?ref=chatgpt.com", "", ["ChatGPT", "AI Assistants", ""]);
        check(
            "?mtm_source=google&mtm_medium=cpc&ref=x",
            "",
            ["Google", "Paid Search", ""],
        );
        check(
            "",
            "https://friend.example/%C3%BCber",
            ["friend.example", "Referral", "friend.example/über"],
        );
        check(
            "",
            "https://www.google.com/search?q=secret",
            ["Google", "Organic Search", "google.com/search"],
        );
        check(
            "",
            "https://t.co/abc",
            ["Twitter", "Organic Social", "t.co/abc"],
        );
        check(
            "",
            "https://chatgpt.com/",
            ["ChatGPT", "AI Assistants", "chatgpt.com"],
        );
        check(
            "",
            "https://www.youtube.com/watch?v=1",
            ["YouTube", "Organic Video", "youtube.com/watch"],
        );
        check(
            "",
            "https://friend.example/blog/",
            ["friend.example", "Referral", "friend.example/blog"],
        );
        check(
            "",
            "android-app://com.google.android.gm/",
            ["Gmail", "Email", "com.google.android.gm"],
        );
        check(
            "?utm_source=google&utm_medium=cpc",
            "https://friend.example/",
            ["Google", "Paid Search", "friend.example"],
        );
        check(
            "?utm_source=spring-letter&utm_medium=email",
            "",
            ["spring-letter", "Email", ""],
        );
        check(
            "?utm_medium=affiliate",
            "https://friend.example/",
            ["friend.example", "Affiliates", "friend.example"],
        );
        check("?utm_campaign=spring", "", ["", "Unassigned", ""]);
        check("?gclid=x", "", ["Google", "Paid Search", ""]);
        check(
            "?gclid=x",
            "https://www.google.com/",
            ["Google", "Paid Search", "google.com"],
        );
        check(
            "?msclkid=x",
            "https://www.bing.com/",
            ["Bing", "Paid Search", "bing.com"],
        );
        check("?fbclid=x", "", ["Facebook", "Organic Social", ""]);
        check(
            "?fbclid=x&utm_medium=paid_social&utm_source=fb",
            "",
            ["Facebook", "Paid Social", ""],
        );
    }

    #[test]
    fn click_id_does_not_override_the_campaign() {
        let fixture = StepFixture::new();
        for (query, referrer, expected) in [
            ("utm_source=Meta&utm_medium=paid", "", "Paid Social"),
            ("utm_source=google&utm_medium=banner&gclid=1", "", "Display"),
            ("gclid=1&dclid=2", "https://news.example/", "Display"),
            ("gad_campaignid=9", "", "Paid Search"),
            (
                "utm_source=google&utm_medium=search&gclid=1",
                "",
                "Paid Search",
            ),
            (
                "utm_source=youtube&utm_medium=video&gclid=1",
                "",
                "Paid Video",
            ),
            (
                "utm_source=tiktok&utm_medium=social&ttclid=1",
                "",
                "Paid Social",
            ),
            (
                "utm_source=instagram&utm_medium=social&gclid=1",
                "",
                "Organic Social",
            ),
            ("utm_source=mailchimp&msclkid=1", "", "Email"),
            (
                "utm_source=club&utm_medium=affiliate&gclid=1",
                "",
                "Affiliates",
            ),
            ("gclid=1", "https://mail.google.com/", "Paid Other"),
            ("utm_source=club", "", "Referral"),
            ("", "https://mail-order.example/", "Referral"),
        ] {
            let url = format!("https://example.com/?{query}");
            let acquisition = acquire_from(&fixture, &url, referrer);
            assert_eq!(acquisition.channel.as_str(), expected, "{query} {referrer}");
        }
    }

    #[test]
    fn referrer_spam_is_dropped() {
        let fixture = StepFixture::new();
        let check = |referrer: &'static str, expected: Result<(), DropReason>| {
            let hit = Hit {
                referrer: referrer.into(),
                user_agent: fixture.browser(),
                ..Hit::new("example.com", "https://example.com/")
            };
            assert_eq!(fixture.enrich(&hit).map(drop), expected, "{referrer}");
        };
        let spam = Err(DropReason::SpamReferrer);
        check("https://semalt.com/", spam);
        check("http://semalt.semalt.com/crawler.php?u=x", spam);
        check("https://news.grets.store/", spam);
        check("https://friend.example/about/semalt.com", Ok(()));
    }

    #[test]
    fn stored_referrer_has_no_personal_data() {
        let fixture = StepFixture::new();
        let acquisition = acquire_from(
            &fixture,
            "https://example.com/",
            "https://mail.example.net/u/jane@example.net/?session=d41d8cd98f00b204e9800998ecf8427e",
        );
        assert_eq!(acquisition.referrer.as_str(), "mail.example.net/u/[email]");
        assert_eq!(
            acquisition.raw_referrer.as_str(),
            "https://mail.example.net/u/[email]/"
        );
        let long = acquire_from(
            &fixture,
            "https://example.com/",
            &format!("https://a.example/{}", "x/".repeat(5_000)),
        );
        assert!(long.raw_referrer.len() <= REFERRER_STORED_BYTES_MAX);
    }

    #[test]
    fn equal_acquisitions_share_one_allocation() {
        let fixture = StepFixture::new();
        let first = acquire_from(&fixture, "https://example.com/a", "https://t.co/");
        assert!(Arc::ptr_eq(
            &first,
            &acquire_from(&fixture, "https://example.com/b", "https://t.co/")
        ));
        assert!(!Arc::ptr_eq(
            &first,
            &acquire_from(&fixture, "https://example.com/?utm_term=x", "https://t.co/")
        ));
    }
}

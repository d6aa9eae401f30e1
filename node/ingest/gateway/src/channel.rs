//! The channel through which a visitor came: GA4's default channel group, plus AI assistants.
//!
//! The rules and their order follow "[GA4] Default channel group" in Google's Analytics help. The lists of search,
//! social, shopping and video sites are Ringtail's own. A visit without a campaign is classified by its referrer alone.
//! Unlike in GA4, an email medium takes precedence over organic channels, and a source without a medium is a referral.

use crate::sources::SourceKind;

/// The input of the channel rules.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ChannelInput<'a> {
    /// `utm_source`, or the host of the referring page; empty when the visitor came directly.
    pub(crate) source: &'a str,
    /// The kind of the source, if it is known.
    pub(crate) kind: Option<SourceKind>,
    /// `utm_medium`, or the medium that a click id implies.
    pub(crate) medium: &'a str,
    /// `utm_campaign`.
    pub(crate) campaign: &'a str,
    /// True when a page with a host referred the visitor.
    pub(crate) has_referrer: bool,
    /// True when `source` is a host, which is not searched for channel keywords.
    pub(crate) is_host: bool,
}

/// A built-in channel rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BuiltInRule {
    pub(crate) channel: &'static str,
    /// The condition as an English clause.
    pub(crate) condition: &'static str,
}

/// Returns the name of the channel.
pub(crate) fn channel(input: ChannelInput<'_>) -> &'static str {
    matching_rule(input).channel
}

/// Returns the first rule that matches.
pub(crate) fn matching_rule(input: ChannelInput<'_>) -> BuiltInRule {
    let rule = |channel, condition| BuiltInRule { channel, condition };
    let medium = input.medium.trim().to_ascii_lowercase();
    let medium = medium.as_str();
    let source = input.source.trim().to_ascii_lowercase();
    let campaign = input.campaign.to_ascii_lowercase();
    let is_medium = |names: &[&str]| names.contains(&medium);
    let is_kind = |kind: SourceKind| input.kind == Some(kind);
    let is_paid = is_paid_medium(medium);
    let is_shopping = is_kind(SourceKind::Shopping) || is_shopping_campaign(&campaign);

    if source.is_empty()
        && matches!(medium, "" | "(none)" | "(not set)")
        && campaign.is_empty()
        && !input.has_referrer
        || source == "(direct)" && matches!(medium, "" | "(none)" | "(not set)")
    {
        return rule("Direct", "there is no source, medium or referrer");
    }
    if campaign.contains("cross-network") {
        return rule("Cross-network", "the campaign contains “cross-network”");
    }
    if is_paid {
        if is_shopping {
            return rule(
                "Paid Shopping",
                "the medium is paid, and the source is a shopping site or the campaign names a shop",
            );
        }
        match input.kind {
            Some(SourceKind::Search) => {
                return rule(
                    "Paid Search",
                    "the medium is paid and the source is a search engine",
                );
            }
            Some(SourceKind::Social) => {
                return rule(
                    "Paid Social",
                    "the medium is paid and the source is a social network",
                );
            }
            Some(SourceKind::Video) => {
                return rule(
                    "Paid Video",
                    "the medium is paid and the source is a video site",
                );
            }
            _ => {}
        }
    }
    if is_medium(&["display", "banner", "expandable", "interstitial", "cpm"]) {
        return rule("Display", "the medium names display advertising");
    }
    if is_paid || (medium.is_empty() && is_kind(SourceKind::PaidNetwork)) {
        return rule(
            "Paid Other",
            "the medium is paid, or the source is an advertising network",
        );
    }
    if is_email(medium)
        || (medium.is_empty() && input.kind.is_none() && !input.is_host && is_email(&source))
    {
        return rule("Email", "the medium or source names email or a newsletter");
    }
    if is_shopping {
        return rule(
            "Organic Shopping",
            "the source is a shopping site, or the campaign names a shop",
        );
    }
    if is_kind(SourceKind::AiAssistant) {
        return rule("AI Assistants", "the source is an AI assistant");
    }
    if is_kind(SourceKind::Social)
        || is_medium(&[
            "social",
            "social-network",
            "social-media",
            "sm",
            "social network",
            "social media",
        ])
    {
        return rule(
            "Organic Social",
            "the source is a social network, or the medium is social",
        );
    }
    if is_kind(SourceKind::Video) || medium.contains("video") {
        return rule(
            "Organic Video",
            "the source is a video site, or the medium contains “video”",
        );
    }
    if (is_kind(SourceKind::Search) && !is_non_search_medium(medium)) || medium == "organic" {
        return rule(
            "Organic Search",
            "the source is a search engine, or the medium is “organic”",
        );
    }
    if (!input.is_host && is_email(&source)) || (medium.is_empty() && is_kind(SourceKind::Email)) {
        return rule("Email", "the source is an email service or a newsletter");
    }
    if is_medium(&["affiliate", "affiliates"]) {
        return rule("Affiliates", "the medium names affiliates");
    }
    if is_medium(&["referral", "app", "link"]) {
        return rule("Referral", "the medium is “referral”, “app” or “link”");
    }
    if medium == "audio" {
        return rule("Audio", "the medium is “audio”");
    }
    if source == "sms" || medium == "sms" {
        return rule("SMS", "the source or medium is “sms”");
    }
    if medium.ends_with("push")
        || medium.contains("mobile")
        || medium.contains("notification")
        || source == "firebase"
    {
        return rule(
            "Mobile Push Notifications",
            "the medium or source names mobile notifications",
        );
    }
    if medium.is_empty() && (input.has_referrer || !source.is_empty()) {
        return rule(
            "Referral",
            "there is a source but no medium, and no other rule matches",
        );
    }
    rule("Unassigned", "no rule matches the source and medium")
}

/// Extends GA4's `^(.*cp.*|ppc|retargeting|paid.*)$` with other usual words for advertisements.
fn is_paid_medium(medium: &str) -> bool {
    medium.contains("cp")
        || medium.starts_with("paid")
        || (has_word(
            medium,
            &["ads", "paid", "ppc", "remarketing", "retargeting", "sem"],
        ) && !has_word(medium, &["no", "non", "not"]))
}

/// `^(.*(([^a-df-z]|^)shop|shopping).*)$`
fn is_shopping_campaign(campaign: &str) -> bool {
    campaign.contains("shopping")
        || campaign.match_indices("shop").any(|(position, _)| {
            let before = position
                .checked_sub(1)
                .and_then(|before| campaign.as_bytes().get(before));
            before.is_none_or(|letter| !letter.is_ascii_lowercase() || *letter == b'e')
        })
}

/// Returns true for a medium that rules out organic search even if the source is a search engine.
fn is_non_search_medium(medium: &str) -> bool {
    matches!(
        medium,
        "affiliate" | "affiliates" | "referral" | "app" | "link" | "audio" | "sms"
    ) || medium.ends_with("push")
        || medium.contains("notification")
}

/// Returns true for a source or medium that names email, a newsletter or a service that sends them.
fn is_email(text: &str) -> bool {
    const WORDS: [&str; 15] = [
        "activecampaign",
        "beehiiv",
        "brevo",
        "convertkit",
        "edm",
        "email",
        "emails",
        "klaviyo",
        "mailchimp",
        "mailerlite",
        "mailing",
        "mailjet",
        "omnisend",
        "sendgrid",
        "sendinblue",
    ];
    text.contains("newsletter")
        || matches!(text, "mail" | "e-mail" | "e_mail" | "e mail")
        || has_word(text, &WORDS)
}

fn has_word(text: &str, words: &[&str]) -> bool {
    let mut parts = text.split(|letter: char| !letter.is_ascii_alphabetic());
    parts.any(|part| words.contains(&part))
}

#[cfg(test)]
mod tests {
    use super::*;
    use SourceKind::*;

    #[test]
    fn first_matching_rule_wins() {
        let check = |source: &str,
                     kind: Option<SourceKind>,
                     medium: &str,
                     campaign: &str,
                     expected: &str| {
            let input = ChannelInput {
                source,
                kind,
                medium,
                campaign,
                ..ChannelInput::default()
            };
            assert_eq!(channel(input), expected, "{input:?}");
        };
        check("", None, "", "", "Direct");
        check("(direct)", None, "(none)", "", "Direct");
        check(
            "google",
            Some(Search),
            "cpc",
            "spring cross-network",
            "Cross-network",
        );
        check("amazon", Some(Shopping), "cpc", "", "Paid Shopping");
        check(
            "google",
            Some(Search),
            "cpc",
            "summer shopping",
            "Paid Shopping",
        );
        check("google", Some(Search), "cpc", "workshop", "Paid Search");
        check("google", Some(Search), "cpc", "eshop", "Paid Shopping");
        check("google", Some(Search), "CPC", "", "Paid Search");
        check("bing", Some(Search), "ppc", "", "Paid Search");
        check("facebook", Some(Social), "paid-social", "", "Paid Social");
        check("youtube", Some(Video), "cpv", "", "Paid Video");
        check("youtube", Some(Video), "cpc", "", "Paid Video");
        check("somewhere", None, "cpm", "", "Display");
        check("somewhere", None, "banner", "", "Display");
        check("somewhere", None, "retargeting", "", "Paid Other");
        check("amazon", Some(Shopping), "", "", "Organic Shopping");
        check("chatgpt.com", Some(AiAssistant), "", "", "AI Assistants");
        check("facebook", Some(Social), "", "", "Organic Social");
        check("partner", None, "social", "", "Organic Social");
        check("vimeo", Some(Video), "", "", "Organic Video");
        check("partner", None, "video-ad", "", "Organic Video");
        check("google", Some(Search), "", "", "Organic Search");
        check("google", Some(Search), "organic", "", "Organic Search");
        check("partner", None, "organic", "", "Organic Search");
        check("google", Some(Search), "email", "", "Email");
        check("newsletter", None, "email", "", "Email");
        check("e-mail", None, "", "", "Email");
        check("partner", None, "affiliate", "", "Affiliates");
        check("partner", None, "referral", "", "Referral");
        check("spotify", None, "audio", "", "Audio");
        check("sms", None, "", "", "SMS");
        check("crm", None, "sms", "", "SMS");
        check("firebase", None, "", "", "Mobile Push Notifications");
        check("crm", None, "web-push", "", "Mobile Push Notifications");
        check("crm", None, "", "", "Referral");
        check("crm", None, "poster", "", "Unassigned");
        check("Klaviyo", None, "campaign", "", "Email");
        check("weekly-newsletter", None, "", "shop-sale", "Email");
        check("amazon", Some(Shopping), "e_mail", "", "Email");
        check("printer", None, "direct-mail", "", "Unassigned");
        check("facebook", Some(Social), "social_paid", "", "Paid Social");
        check("facebook", Some(Social), "non-paid", "", "Organic Social");
        check("daily-mail", None, "", "", "Referral");
        check("facebook", Some(Social), "unpaid", "", "Organic Social");
        check("", None, "", "spring", "Unassigned");
    }

    #[test]
    fn without_campaign_the_referring_page_decides() {
        let check = |kind: Option<SourceKind>, expected: &str| {
            let input = ChannelInput {
                source: "host",
                kind,
                has_referrer: true,
                ..ChannelInput::default()
            };
            assert_eq!(channel(input), expected, "{kind:?}");
        };
        check(None, "Referral");
        check(Some(Other), "Referral");
        check(Some(Search), "Organic Search");
        check(Some(Email), "Email");
        check(Some(PaidNetwork), "Paid Other");
        check(Some(AiAssistant), "AI Assistants");
    }
}

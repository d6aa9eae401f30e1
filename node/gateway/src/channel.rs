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

/// Returns the name of the channel. The first matching rule wins.
pub(crate) fn channel(input: ChannelInput<'_>) -> &'static str {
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
        return "Direct";
    }
    if campaign.contains("cross-network") {
        return "Cross-network";
    }
    if is_paid {
        if is_shopping {
            return "Paid Shopping";
        }
        match input.kind {
            Some(SourceKind::Search) => return "Paid Search",
            Some(SourceKind::Social) => return "Paid Social",
            Some(SourceKind::Video) => return "Paid Video",
            _ => {}
        }
    }
    if is_medium(&["display", "banner", "expandable", "interstitial", "cpm"]) {
        return "Display";
    }
    if is_paid || (medium.is_empty() && is_kind(SourceKind::PaidNetwork)) {
        return "Paid Other";
    }
    if is_email(medium)
        || (medium.is_empty() && input.kind.is_none() && !input.is_host && is_email(&source))
    {
        return "Email";
    }
    if is_shopping {
        return "Organic Shopping";
    }
    if is_kind(SourceKind::AiAssistant) {
        return "AI Assistants";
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
        return "Organic Social";
    }
    if is_kind(SourceKind::Video) || medium.contains("video") {
        return "Organic Video";
    }
    if (is_kind(SourceKind::Search) && !is_non_search_medium(medium)) || medium == "organic" {
        return "Organic Search";
    }
    if (!input.is_host && is_email(&source)) || (medium.is_empty() && is_kind(SourceKind::Email)) {
        return "Email";
    }
    if is_medium(&["affiliate", "affiliates"]) {
        return "Affiliates";
    }
    if is_medium(&["referral", "app", "link"]) {
        return "Referral";
    }
    if medium == "audio" {
        return "Audio";
    }
    if source == "sms" || medium == "sms" {
        return "SMS";
    }
    if medium.ends_with("push")
        || medium.contains("mobile")
        || medium.contains("notification")
        || source == "firebase"
    {
        return "Mobile Push Notifications";
    }
    if medium.is_empty() && (input.has_referrer || !source.is_empty()) {
        return "Referral";
    }
    "Unassigned"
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

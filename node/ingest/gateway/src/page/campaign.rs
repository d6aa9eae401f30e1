//! Reads the campaign and the site's own parameters from the query of a URL.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use ringtail_proto::Text;

use crate::{
    SiteRules,
    privacy::{mask_emails, mask_value},
};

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
        if self.link.is_empty() {
            &self.source
        } else {
            &self.link
        }
    }
}

/// The network whose click id is in the URL. The id itself identifies a person to that network, so it is not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Click {
    /// A click on an advertisement of this source.
    Paid(&'static str),
    /// A click on a display advertisement of this source.
    Display(&'static str),
    /// A click on any link at this source.
    Any(&'static str),
}

impl Click {
    /// Returns the meaning of every known click id.
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        CLICK_IDS.iter().map(|(_, click)| *click)
    }

    /// Returns the name of the source.
    pub(crate) const fn source(self) -> &'static str {
        match self {
            Self::Paid(name) | Self::Display(name) | Self::Any(name) => name,
        }
    }

    /// Returns the medium that the click implies, if it was paid for.
    pub(crate) const fn medium(self) -> Option<&'static str> {
        match self {
            Self::Paid(_) => Some("cpc"),
            Self::Display(_) => Some("display"),
            Self::Any(_) => None,
        }
    }

    /// Of several click ids in a URL, the first one of the highest rank applies.
    const fn rank(self) -> u8 {
        match self {
            Self::Any(_) => 0,
            Self::Paid(_) => 1,
            Self::Display(_) => 2,
        }
    }
}

/// Click ids by their parameter in lower case. Facebook, Instagram and Pinterest mark every outgoing link, paid or not.
const CLICK_IDS: &[(&str, Click)] = &[
    ("gclid", Click::Paid("Google")),
    ("gbraid", Click::Paid("Google")),
    ("wbraid", Click::Paid("Google")),
    ("gad_source", Click::Paid("Google")),
    ("gad_campaignid", Click::Paid("Google")),
    ("dclid", Click::Display("Google")),
    ("msclkid", Click::Paid("Bing")),
    ("yclid", Click::Paid("Yandex")),
    ("ttclid", Click::Paid("TikTok")),
    ("twclid", Click::Paid("Twitter")),
    ("li_fat_id", Click::Paid("LinkedIn")),
    ("rdt_cid", Click::Paid("Reddit")),
    ("sccid", Click::Paid("Snapchat")),
    ("fbclid", Click::Any("Facebook")),
    ("igshid", Click::Any("Instagram")),
    ("epik", Click::Any("Pinterest")),
];

/// The maximum number of characters stored of a campaign value.
pub(super) const CAMPAIGN_CHARS_MAX: usize = 200;

/// The stored parts of a query string.
#[derive(Default)]
pub(super) struct FilteredQuery {
    pub(super) query: String,
    campaign: Campaign,
    /// The values of Matomo's parameters, used where the UTM parameters are absent.
    matomo: Campaign,
    source: Text,
    reference: Text,
}

impl FilteredQuery {
    /// Reads the campaign and the site's allowed parameters.
    pub(super) fn read(&mut self, query: &str, rules: &SiteRules) {
        for (raw_name, value) in parameters(query) {
            let name = decoded(raw_name);
            if self.read_campaign_parameter(&name, value) {
                continue;
            }
            let mut allowed = rules.allowed_query_parameters.iter();
            if allowed.any(|allowed| *allowed == name || allowed == raw_name) {
                self.query
                    .push(if self.query.is_empty() { '?' } else { '&' });
                self.query.push_str(raw_name);
                self.query.push('=');
                self.query.push_str(&if rules.config().mask_urls {
                    mask_value(value, raw_name)
                } else {
                    Cow::Borrowed(value)
                });
            } else if let Some(field) = self.link_field(&name) {
                // These parameters often contain personal referral codes.
                if field.is_empty() && mask_value(value, "") == value {
                    *field = campaign_value(value);
                }
            }
        }
    }

    /// Reads only the campaign, from text that is not part of the page.
    pub(super) fn read_campaign(&mut self, text: &str) {
        for (name, value) in parameters(text) {
            self.read_campaign_parameter(&decoded(name), value);
        }
    }

    /// Returns false if the parameter is neither a campaign parameter nor a click id.
    fn read_campaign_parameter(&mut self, name: &str, value: &str) -> bool {
        let name = if name.bytes().any(|letter| letter.is_ascii_uppercase()) {
            Cow::Owned(name.to_ascii_lowercase())
        } else {
            Cow::Borrowed(name)
        };
        if let Some(field) = self.campaign_field(&name) {
            if field.is_empty() {
                *field = campaign_value(value);
            }
            return true;
        }
        let Some((_, click)) = CLICK_IDS.iter().find(|(id, _)| *id == name) else {
            return false;
        };
        let is_more_specific = self
            .campaign
            .click
            .is_none_or(|known| known.rank() < click.rank());
        if !value.is_empty() && is_more_specific {
            self.campaign.click = Some(*click);
        }
        true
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

    pub(super) fn campaign(self) -> Campaign {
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

/// Returns the names and values in a query, still encoded.
///
/// Links often have `&amp;` for `&`, or a second `?` where a campaign was appended to a URL that already had a query.
fn parameters(query: &str) -> impl Iterator<Item = (&str, &str)> {
    let pairs = query.split('&').flat_map(|pair| {
        let (first, appended) = split_campaign(pair, '?');
        [first, appended]
    });
    pairs.filter(|pair| !pair.is_empty()).map(|pair| {
        let pair = pair.trim_start_matches("amp;").trim_start_matches("amp%3B");
        pair.split_once('=').unwrap_or((pair, ""))
    })
}

/// Splits at the first `separator` that a UTM parameter or a click id follows. Without one, the second part is empty.
pub(super) fn split_campaign(text: &str, separator: char) -> (&str, &str) {
    let is_campaign = |rest: &str| {
        rest.split_once('=').is_some_and(|(name, _)| {
            name.get(..4)
                .is_some_and(|prefix| prefix.eq_ignore_ascii_case("utm_"))
                || CLICK_IDS
                    .iter()
                    .any(|(id, _)| id.eq_ignore_ascii_case(name))
        })
    };
    let mut splits = text
        .match_indices(separator)
        .filter_map(|(at, _)| Some((text.get(..at)?, text.get(at + 1..)?)));
    splits
        .find(|(_, rest)| is_campaign(rest))
        .unwrap_or((text, ""))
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

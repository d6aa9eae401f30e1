//! Explains a stored source and channel by classifying the stored referrer and campaign again.
//!
//! Click ids and the parameters `source` and `ref` are not stored. If the stored fields alone give another result, the
//! classification is repeated with each value that those could have had.

use std::iter::once;

use ringtail_proto::{Acquisition, Text};

use super::{Referrer, classify};
use crate::{
    Gateway,
    page::{Campaign, Click},
};

impl Gateway {
    /// Describes the rule that gives the stored source, or returns `None` if no rule does.
    #[must_use]
    pub fn explain_source(&self, stored: &Acquisition) -> Option<String> {
        let (campaign, referrer) = inputs(stored);
        let found = classify(&self.enricher.sources, &campaign, referrer.as_ref());
        let (source, utm_source) = (stored.source.as_str(), stored.utm_source.as_str());
        if found.source != stored.source {
            let has_click_id =
                referrer.is_none() && Click::all().any(|click| click.source() == source);
            let click_id = if has_click_id { "a click id or " } else { "" };
            return (utm_source.is_empty() && !source.is_empty()).then(|| {
                format!(
                    "The source probably came from {click_id}the parameter “ref” or “source” in the link, which is not \
                     stored. An import or an earlier list of sources can also have set it."
                )
            });
        }
        let evidence = match (utm_source, referrer) {
            ("", None) => {
                return Some(
                    "The first event had no utm_source and no external referrer.".to_owned(),
                );
            }
            ("", Some(_)) => format!("The referrer was {}", stored.referrer.as_str()),
            (named, _) => format!("The link had utm_source “{named}”"),
        };
        Some(if found.is_listed {
            format!("{evidence}, which the list of known sources names {source}.")
        } else {
            format!("{evidence}, which is not in the list of known sources.")
        })
    }

    /// Returns the channels that the built-in rules can give to the stored source, referrer and campaign, each with a
    /// description of its rule. Those that need the fewest assumptions come first.
    pub fn possible_channels(
        &self,
        stored: &Acquisition,
    ) -> impl Iterator<Item = (&'static str, String)> {
        let (campaign, referrer) = inputs(stored);
        let clicks = once(None).chain(Click::all().map(Some));
        let assumptions = clicks.flat_map(move |click| {
            let link = stored.utm_source.is_empty().then(|| stored.source.clone());
            once(Text::default())
                .chain(link)
                .map(move |link| (click, link))
        });
        assumptions.filter_map(move |(click, link)| {
            let campaign = Campaign { link, click, ..campaign.clone() };
            let found = classify(&self.enricher.sources, &campaign, referrer.as_ref());
            if found.source != stored.source {
                return None;
            }
            let (channel, condition) = (found.rule.channel, found.rule.condition);
            let mut text = format!("The built-in rule for {channel} applies: {condition}.");
            if let Some(medium) = click.and_then(Click::medium) {
                text += &format!(
                    " The link probably had an advertisement's click id, which implies the medium “{medium}” and is not \
                     stored."
                );
            }
            Some((channel, text))
        })
    }
}

fn inputs(stored: &Acquisition) -> (Campaign, Option<Referrer>) {
    let campaign = Campaign {
        source: stored.utm_source.clone(),
        medium: stored.utm_medium.clone(),
        name: stored.utm_campaign.clone(),
        ..Campaign::default()
    };
    let address = stored.referrer.as_str();
    let (host, path) = address.split_at(address.find('/').unwrap_or(address.len()));
    let referrer = (!host.is_empty()).then(|| Referrer {
        host: host.to_owned(),
        path: path.to_owned(),
        raw: String::new(),
    });
    (campaign, referrer)
}

//! Converts the pages and sources in another product's export to the names that live events get.

use std::sync::Arc;

use crate::{
    SiteRules,
    channel::{ChannelInput, channel},
    page::{Page, masked_path},
    privacy::mask_emails,
    site_rules::without_www,
    sources::Sources,
};

/// Normalizes and masks the values of imported totals under a site's settings.
pub struct ImportedNames {
    rules: Arc<SiteRules>,
    sources: Sources,
}

impl ImportedNames {
    /// Creates the converter for a site.
    #[must_use]
    pub const fn new(rules: Arc<SiteRules>) -> Self {
        Self {
            rules,
            sources: Sources::new(),
        }
    }

    /// Returns the stored form of a path or URL. Other text, such as an app's screen name, is only masked.
    #[must_use]
    pub fn page(&self, page: &str) -> String {
        let origin = if page.starts_with('/') {
            "https://host"
        } else {
            ""
        };
        let url = format!("{origin}{page}");
        match Page::parse(&url, &self.rules, true) {
            Ok(parsed) if url.contains("://") => parsed.path.to_string(),
            _ => Self::masked(page),
        }
    }

    /// Returns the name of a source that is given by name or host.
    #[must_use]
    pub fn source(&self, source: &str) -> String {
        match self.sources.by_name(source) {
            Some(known) => known.name.to_owned(),
            None => Self::masked(without_www(source)),
        }
    }

    /// Returns the channel of visits with this source, `utm_medium` and `utm_campaign`.
    #[must_use]
    pub fn channel(&self, source: &str, medium: &str, campaign: &str) -> &'static str {
        channel(ChannelInput {
            source,
            kind: self.sources.by_name(source).map(|source| source.kind),
            medium,
            campaign,
            has_referrer: false,
            is_host: source.contains('.'),
        })
    }

    /// Returns the stored form of a host with an optional path.
    #[must_use]
    pub fn address(address: &str) -> String {
        let address = without_www(address).trim_end_matches('/');
        let (host, path) = address.split_at(address.find('/').unwrap_or(address.len()));
        host.to_lowercase() + &masked_path(path)
    }

    /// Masks the email addresses in a text.
    #[must_use]
    pub fn masked(text: &str) -> String {
        mask_emails(text).into_owned()
    }
}

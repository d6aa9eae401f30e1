//! The gateway's view of the metadata: sites by domain or source, and keys by secret.

use std::sync::Arc;

use ringtail_proto::{SiteId, UnixMillis, Vendor};

use crate::SiteRules;

/// Looks up sites and keys. It is called for every request and must respond from memory.
pub trait SiteLookup: Send + Sync + 'static {
    /// Returns the rules of the site with this domain, ignoring case.
    fn rules(&self, domain: &str) -> Option<Arc<SiteRules>>;

    /// Returns the rules of the site with this id.
    fn rules_by_id(&self, site: SiteId) -> Option<Arc<SiteRules>>;

    /// Returns the source of `site` with this public id. Without a site, returns that of the site that had the id first.
    fn source(&self, vendor: Vendor, public_id: &str, site: Option<SiteId>) -> Option<SourceMatch>;

    /// Returns the site of the source with this secret. `public_id` matters only if the protocol sends both.
    fn site_of_secret(&self, vendor: Vendor, public_id: &str, secret: &str) -> Option<SiteId>;

    /// Returns true if no site has ever been added.
    fn is_empty(&self) -> bool;

    /// Returns the permissions of the key with this secret.
    ///
    /// # Errors
    ///
    /// Returns a message for the client if the secret is rejected.
    fn key(&self, secret: &str, now: UnixMillis) -> Result<KeyGrant, String>;
}

/// The result of looking up a vendor's id.
#[derive(Clone, Debug)]
pub struct SourceMatch {
    /// The site that the source belongs to.
    pub site: Arc<SiteRules>,
    /// True if the source has a secret.
    pub has_secret: bool,
}

/// Splits a site name of the form `VENDOR:ID`, which names a source instead of a domain.
pub(crate) fn split_source_name(name: &str) -> Option<(Vendor, &str)> {
    let (vendor, public_id) = name.split_once(':')?;
    // The number of a property is meant for readers.
    let vendor = Vendor::from_name(vendor).filter(|vendor| *vendor != Vendor::Ga4Property)?;
    Some((vendor, public_id))
}

/// Returns the host of a URL without validating it. The URL may have the escaped slashes of JSON.
pub(crate) fn host_of(url: &str) -> &str {
    let parts = url.split_once("://").or_else(|| url.split_once(r":\/\/"));
    let rest = parts.map_or(url, |(_, rest)| rest);
    let authority = rest.split(['/', '\\', '?', '#']).next().unwrap_or_default();
    let host = authority.rsplit('@').next().unwrap_or_default();
    host.split(':').next().unwrap_or_default()
}

/// A key's permissions for writing events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyGrant {
    /// True for write and admin keys.
    pub may_write: bool,
    /// The only site that the key applies to, or `None` for all sites.
    pub site: Option<SiteId>,
}

impl KeyGrant {
    /// Returns true if the key may write events for this site.
    #[must_use]
    pub fn permits_writing(self, site: SiteId) -> bool {
        self.may_write && self.site.is_none_or(|only| only == site)
    }
}

//! The gateway's view of the metadata: sites by domain, and keys by secret.

use std::sync::Arc;

use ringtail_proto::{SiteId, UnixMillis};

use crate::SiteRules;

/// Looks up sites and keys. It is called for every request and must respond from memory.
pub trait SiteLookup: Send + Sync + 'static {
    /// Returns the rules of the site with this domain, ignoring case.
    fn rules(&self, domain: &str) -> Option<Arc<SiteRules>>;

    /// Returns true if no site has ever been added.
    fn is_empty(&self) -> bool;

    /// Returns the permissions of the key with this secret.
    ///
    /// # Errors
    ///
    /// Returns a message for the client if the secret is rejected.
    fn key(&self, secret: &str, now: UnixMillis) -> Result<KeyGrant, String>;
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

//! Decides which domains a site's own keys and owners may give it.

use ringtail_metadata::{Domain, MetadataView, Site};
use ringtail_proto::ErrorKind;

use crate::{
    access::{ApiCaller, CallerSites},
    error::ApiError,
};

/// Fails unless the caller may give the site this name. The error does not reveal whether the name is taken.
pub(super) fn check(
    view: &MetadataView,
    caller: &ApiCaller,
    site: &Site,
    name: &Domain,
) -> Result<(), ApiError> {
    if caller.sites() == CallerSites::All {
        return Ok(());
    }
    let is_allowed = match view.site_by_domain(name.as_str()) {
        Some(owner) => owner.id == site.id,
        None => {
            let is_below = |own: &Domain| is_subdomain(name.as_str(), own.as_str());
            // An account could also add the name as a site of its own.
            caller.account().is_some()
                || site.domains().any(is_below)
                || view.quota(Some(site.id)).may_claim_domains
        }
    };
    if is_allowed {
        return Ok(());
    }
    let message =
        format!("domain {name} is not available to this site; ask the operator to add it");
    Err(ApiError::new(ErrorKind::Conflict, message))
}

fn is_subdomain(name: &str, parent: &str) -> bool {
    let parent = parent.strip_prefix("www.").unwrap_or(parent);
    // A site with a name such as `shop` does not own the top-level domain.
    parent.contains('.')
        && name
            .strip_suffix(parent)
            .is_some_and(|labels| labels.ends_with('.'))
}

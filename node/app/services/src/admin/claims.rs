//! Decides which domains a site's own keys and owners may give it.

use ringtail_accounts::{Directory, MemberTarget};
use ringtail_api_model::{ErrorCode, MemberRole};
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
            check_proof(view, caller, view.team_of(site.id), name)?;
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

/// Fails if a team other than `team` has proved the domain or one above it, unless the caller is an editor there.
pub(crate) fn check_proof(
    view: &MetadataView,
    caller: &ApiCaller,
    team: Option<u64>,
    name: &str,
) -> Result<(), ApiError> {
    match Directory::new(view).proof_of(name).map(|it| it.record) {
        Some(proof)
            if Some(proof.team) != team
                && caller
                    .require_role(MemberRole::Editor, MemberTarget::Team(proof.team))
                    .is_err() =>
        {
            let message = format!(
                "another team has proved control of {}; prove {name} to use it",
                proof.domain
            );
            Err(ApiError::new(ErrorKind::Conflict, message).with_code(ErrorCode::DomainTaken))
        }
        _ => Ok(()),
    }
}

pub(crate) fn is_subdomain(name: &str, parent: &str) -> bool {
    let parent = parent.strip_prefix("www.").unwrap_or(parent);
    // A site with a name such as `shop` does not own the top-level domain.
    parent.contains('.')
        && name
            .strip_suffix(parent)
            .is_some_and(|labels| labels.ends_with('.'))
}

//! Authentication and authorization of API callers.

mod sign_in_links;
mod sign_in_routing;

use std::sync::Arc;

use ringtail_api_model::{AccessPolicy, CallerScope};
use ringtail_metadata::{Actor, Key, KeyRejection, MetadataView, Scope, SharedLinkRef, Site};
use ringtail_proto::{ErrorKind, SiteId, UnixMillis};
use ringtail_runtime::Clock;

use crate::{error::ApiError, quotas::Shares, wire::api_scope};

pub use sign_in_links::{LIFETIME, SignInLinks};
pub use sign_in_routing::SignInService;

/// Authenticates callers and checks their permissions.
#[derive(Clone)]
pub struct AccessControl {
    /// The metadata in which keys and sites are looked up.
    pub metadata_view: Arc<MetadataView>,
    /// The callers' shares of this node's resources.
    pub shares: Arc<Shares>,
    clock: Arc<dyn Clock>,
}

/// A caller that was authenticated with a key or a shared link.
#[derive(Clone)]
pub enum ApiCaller {
    /// A caller with an API key.
    Key(Arc<Key>),
    /// A shared link, which only grants access to the dashboard of one site.
    Link(SharedLinkRef),
}

impl AccessControl {
    /// Checks the part of an access policy that does not depend on the request body.
    ///
    /// `domain` is the site that the request path names, if any. Without it, only the caller's permission is checked, and
    /// the service checks the site later.
    pub fn authorize(
        &self,
        caller: &ApiCaller,
        policy: AccessPolicy,
        domain: Option<&str>,
    ) -> Result<(), ApiError> {
        let needed = match policy {
            AccessPolicy::Public | AccessPolicy::OptionalWriteKey | AccessPolicy::AnyCaller => {
                return Ok(());
            }
            AccessPolicy::AnyKey if caller.has_key() => return Ok(()),
            AccessPolicy::ViewSite if !caller.has_key() => {
                return domain.map_or(Ok(()), |domain| {
                    self.viewable_site(caller, domain).map(drop)
                });
            }
            AccessPolicy::AnyKey
            | AccessPolicy::ViewSite
            | AccessPolicy::ReadSite
            | AccessPolicy::SqlSession => Scope::Read,
            AccessPolicy::WriteSite => Scope::Write,
            AccessPolicy::AdminSite => Scope::Admin,
            AccessPolicy::AdminGlobal => return caller.require(Scope::Admin, None),
            AccessPolicy::Peer => {
                return Err(ApiError::new(
                    ErrorKind::Forbidden,
                    "only nodes of the ring may make this call",
                ));
            }
        };
        match domain {
            // A key for all sites may name a site that this node has not heard of yet; the service waits for it.
            Some(domain) if caller.require(needed, None).is_err() => {
                self.site(caller, needed, domain).map(drop)
            }
            _ => caller.require(needed, caller.site()),
        }
    }

    pub(crate) fn new(metadata_view: Arc<MetadataView>, clock: Arc<dyn Clock>) -> Self {
        Self {
            shares: Arc::new(Shares::new(Arc::clone(&metadata_view))),
            metadata_view,
            clock,
        }
    }

    pub(crate) fn now(&self) -> UnixMillis {
        self.clock.now()
    }

    /// Counts an administrative change against the quota of the caller's site.
    pub fn count_change(&self, caller: &ApiCaller) -> Result<(), ApiError> {
        self.shares.count_change(caller, self.now())
    }

    fn check_not_suspended(&self, caller: &ApiCaller) -> Result<(), ApiError> {
        let site = caller.site();
        if site.is_none() || !self.metadata_view.quota(site).suspended {
            return Ok(());
        }
        let message = "the site is suspended; contact the operator of this service";
        Err(ApiError::new(ErrorKind::Forbidden, message))
    }

    /// Authenticates the secret of a key or a shared link.
    pub fn authenticate(&self, secret: &str) -> Result<ApiCaller, ApiError> {
        let now = self.clock.now();
        let caller = match SharedLinkRef::from_secret(&self.metadata_view, secret, now) {
            Some(link) => link.map(ApiCaller::Link),
            None => self
                .metadata_view
                .key_by_secret(secret, now)
                .map(ApiCaller::Key),
        };
        let caller =
            caller.map_err(|rejection| ApiError::new(ErrorKind::Unauthenticated, rejection))?;
        self.check_not_suspended(&caller)?;
        Ok(caller)
    }

    /// Returns the site if the caller has the `needed` scope on it. A site outside the caller's reach is reported as
    /// not found.
    pub fn site(
        &self,
        caller: &ApiCaller,
        needed: Scope,
        domain: &str,
    ) -> Result<Arc<Site>, ApiError> {
        let site = self.accessible_site(caller, domain)?;
        caller.require(needed, Some(site.id))?;
        Ok(site)
    }

    /// Returns the site if the caller may view its dashboard, with a read key or a shared link.
    pub fn viewable_site(&self, caller: &ApiCaller, domain: &str) -> Result<Arc<Site>, ApiError> {
        match caller {
            ApiCaller::Key(_) => self.site(caller, Scope::Read, domain),
            ApiCaller::Link(_) => self.accessible_site(caller, domain),
        }
    }

    fn accessible_site(&self, caller: &ApiCaller, domain: &str) -> Result<Arc<Site>, ApiError> {
        let site = self.metadata_view.site_by_domain(domain);
        let is_accessible =
            |site: &Arc<Site>| caller.site().is_none_or(|allowed| allowed == site.id);
        site.filter(is_accessible).ok_or_else(|| {
            ApiError::new(ErrorKind::NotFound, format!("there is no site {domain:?}"))
        })
    }

    /// Returns `true` if the site exists.
    pub(crate) fn site_exists(&self, site: SiteId) -> bool {
        self.metadata_view.site(site).is_some()
    }

    /// Fails if the caller's key or link was revoked, deleted or has expired since it was authenticated, or if its site
    /// was suspended.
    pub fn revalidate(&self, caller: &ApiCaller) -> Result<(), ApiError> {
        self.check_not_suspended(caller)?;
        let now = self.clock.now();
        let id = match caller {
            ApiCaller::Key(key) => key.id,
            ApiCaller::Link(link) if link.is_valid(&self.metadata_view, now) => return Ok(()),
            ApiCaller::Link(_) => {
                let rejection = KeyRejection::InvalidLink;
                return Err(ApiError::new(ErrorKind::Unauthenticated, rejection));
            }
        };
        let rejection = match self.metadata_view.key(id) {
            None => KeyRejection::Unknown,
            Some(key) if key.is_revoked => KeyRejection::Revoked(id),
            Some(key) if key.is_expired(now) => KeyRejection::Expired(id),
            Some(_) => return Ok(()),
        };
        Err(ApiError::new(ErrorKind::Unauthenticated, rejection))
    }

    /// Returns all sites that the caller may read.
    pub fn sites(&self, caller: &ApiCaller) -> Vec<Arc<Site>> {
        match caller.site() {
            Some(site) => self.metadata_view.site(site).into_iter().collect(),
            None => self.metadata_view.sites(),
        }
    }
}

/// Extracts the unverified bearer secret from an `Authorization` header.
pub fn bearer_secret(authorization: Option<&str>) -> Result<&str, ApiError> {
    authorization
        .and_then(|header| {
            let (scheme, secret) = header.split_once(' ')?;
            scheme.eq_ignore_ascii_case("bearer").then(|| secret.trim())
        })
        .ok_or_else(|| {
            let message = "a key is required: `Authorization: Bearer KEY`";
            ApiError::new(ErrorKind::Unauthenticated, message)
        })
}

impl ApiCaller {
    /// Returns the caller's permission.
    pub fn scope(&self) -> CallerScope {
        match self {
            Self::Key(key) => api_scope(key.scope),
            Self::Link(_) => CallerScope::Link,
        }
    }

    /// Fails unless the caller has the `needed` scope on the site, or on all sites if `site` is `None`.
    pub fn require(&self, needed: Scope, site: Option<SiteId>) -> Result<(), ApiError> {
        let key = match self {
            Self::Key(key) => key,
            Self::Link(_) => {
                let message = "a shared link only grants access to its site's dashboard";
                return Err(ApiError::new(ErrorKind::Forbidden, message));
            }
        };
        if key.permits(needed, site) {
            return Ok(());
        }
        let reach = if site.is_some() { "" } else { " for all sites" };
        Err(ApiError::new(
            ErrorKind::Forbidden,
            format!("key {} does not have {needed} permission{reach}", key.id),
        ))
    }

    /// Returns the site that the caller is restricted to, or `None` if it can access all sites.
    pub fn site(&self) -> Option<SiteId> {
        match self {
            Self::Key(key) => key.site,
            Self::Link(link) => Some(link.site),
        }
    }

    /// Returns `false` if the caller used a shared link.
    pub fn has_key(&self) -> bool {
        matches!(self, Self::Key(_))
    }

    /// Returns a name that identifies the caller's key or link.
    pub fn name(&self) -> String {
        match self {
            Self::Key(key) => key.actor_name(),
            Self::Link(link) => format!("link {} of site {}", link.id, link.site),
        }
    }

    /// Returns the caller's identity for the audit log.
    pub fn actor(&self) -> Actor {
        Actor::new(self.name())
    }
}

//! Who calls, and what they may do.

mod sign_in_links;

use std::sync::Arc;

use ringtail_api_model::{AccessPolicy, CallerScope};
use ringtail_metadata::{Actor, MetadataView, Key, KeyRejection, SharedLinkRef, Scope, Site};
use ringtail_proto::{ErrorKind, SiteId};
use ringtail_runtime::Clock;

use crate::{error::ApiError, wire::api_scope};

pub use sign_in_links::{LIFETIME, SignInLinks};

/// Knows the keys.
#[derive(Clone)]
pub struct Access {
    /// The metadata in which keys and sites are looked up.
    pub directory: Arc<MetadataView>,
    clock: Arc<dyn Clock>,
}

/// A caller whose key or link was accepted when it called.
#[derive(Clone)]
pub enum Caller {
    /// A caller with an API key.
    Key(Arc<Key>),
    /// Sees the page of one site, and what only keys open stays shut.
    Link(SharedLinkRef),
}

impl Access {
    /// Checks the part of an access policy that does not depend on the request body.
    ///
    /// `domain` is the site that the request path names, if any. Without it, only the caller's permission is checked, and
    /// the service checks the site later.
    pub fn authorize(
        &self,
        caller: &Caller,
        policy: AccessPolicy,
        domain: Option<&str>,
    ) -> Result<(), ApiError> {
        let needed = match policy {
            AccessPolicy::Public | AccessPolicy::OptionalWriteKey | AccessPolicy::AnyCaller => {
                return Ok(());
            }
            AccessPolicy::AnyKey if caller.has_key() => return Ok(()),
            AccessPolicy::ViewSite if !caller.has_key() => {
                return domain.map_or(Ok(()), |domain| self.shown_site(caller, domain).map(drop));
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

    pub(crate) fn new(directory: Arc<MetadataView>, clock: Arc<dyn Clock>) -> Self {
        Self { directory, clock }
    }

    /// The caller who has this secret, of a key or of a shared link.
    pub fn caller(&self, secret: &str) -> Result<Caller, ApiError> {
        let now = self.clock.now();
        let caller = match SharedLinkRef::from_secret(&self.directory, secret, now) {
            Some(link) => link.map(Caller::Link),
            None => self.directory.key_by_secret(secret, now).map(Caller::Key),
        };
        caller.map_err(|refusal| ApiError::new(ErrorKind::Unauthenticated, refusal))
    }

    /// The site of a domain, when the caller may do that there. To others it looks as if there were none.
    pub fn site(
        &self,
        caller: &Caller,
        needed: Scope,
        domain: &str,
    ) -> Result<Arc<Site>, ApiError> {
        let site = self.reached_site(caller, domain)?;
        caller.require(needed, Some(site.id))?;
        Ok(site)
    }

    /// The site of a domain, when the caller may see its page: with a key that reads it, or with a link to it.
    pub fn shown_site(&self, caller: &Caller, domain: &str) -> Result<Arc<Site>, ApiError> {
        match caller {
            Caller::Key(_) => self.site(caller, Scope::Read, domain),
            Caller::Link(_) => self.reached_site(caller, domain),
        }
    }

    fn reached_site(&self, caller: &Caller, domain: &str) -> Result<Arc<Site>, ApiError> {
        let site = self.directory.site_by_domain(domain);
        let is_reached = |site: &Arc<Site>| caller.site().is_none_or(|reached| reached == site.id);
        site.filter(is_reached).ok_or_else(|| {
            ApiError::new(ErrorKind::NotFound, format!("there is no site {domain:?}"))
        })
    }

    /// True for a site of this ring.
    pub(crate) fn knows(&self, site: SiteId) -> bool {
        self.directory.site(site).is_some()
    }

    /// Refuses a caller whose key or link was revoked, or has expired or gone, since it was accepted.
    pub fn check_still(&self, caller: &Caller) -> Result<(), ApiError> {
        let now = self.clock.now();
        let id = match caller {
            Caller::Key(key) => key.id,
            Caller::Link(link) if link.is_valid(&self.directory, now) => return Ok(()),
            Caller::Link(_) => {
                let refusal = KeyRejection::InvalidLink;
                return Err(ApiError::new(ErrorKind::Unauthenticated, refusal));
            }
        };
        let refusal = match self.directory.key(id) {
            None => KeyRejection::Unknown,
            Some(key) if key.is_revoked => KeyRejection::Revoked(id),
            Some(key) if key.is_expired(now) => KeyRejection::Expired(id),
            Some(_) => return Ok(()),
        };
        Err(ApiError::new(ErrorKind::Unauthenticated, refusal))
    }

    /// All sites that the caller may read.
    pub fn sites(&self, caller: &Caller) -> Vec<Arc<Site>> {
        match caller.site() {
            Some(site) => self.directory.site(site).into_iter().collect(),
            None => self.directory.sites(),
        }
    }
}

/// What an `Authorization` header holds, accepted or not.
pub fn secret_in(authorization: Option<&str>) -> Result<&str, ApiError> {
    authorization
        .and_then(|header| {
            let (scheme, secret) = header.split_once(' ')?;
            scheme.eq_ignore_ascii_case("bearer").then(|| secret.trim())
        })
        .ok_or_else(|| {
            let message = "a key is needed: `Authorization: Bearer KEY`";
            ApiError::new(ErrorKind::Unauthenticated, message)
        })
}

impl Caller {
    /// Returns the caller's permission.
    pub fn scope(&self) -> CallerScope {
        match self {
            Self::Key(key) => api_scope(key.scope),
            Self::Link(_) => CallerScope::Link,
        }
    }

    /// Refuses what the key does not permit; no site asks for all sites.
    pub fn require(&self, needed: Scope, site: Option<SiteId>) -> Result<(), ApiError> {
        let key = match self {
            Self::Key(key) => key,
            Self::Link(_) => {
                let message = "a shared link shows the page of its site and nothing else";
                return Err(ApiError::new(ErrorKind::Forbidden, message));
            }
        };
        if key.permits(needed, site) {
            return Ok(());
        }
        let reach = if site.is_some() {
            ""
        } else {
            " over all sites"
        };
        Err(ApiError::new(
            ErrorKind::Forbidden,
            format!("key {} has no {needed} right{reach}", key.id),
        ))
    }

    /// The only site that the caller reaches; none for all.
    pub fn site(&self) -> Option<SiteId> {
        match self {
            Self::Key(key) => key.site,
            Self::Link(link) => Some(link.site),
        }
    }

    /// False for who came by a shared link.
    pub fn has_key(&self) -> bool {
        matches!(self, Self::Key(_))
    }

    /// What tells the caller's key from others.
    pub fn name(&self) -> String {
        match self {
            Self::Key(key) if key.name.is_empty() => format!("key {}", key.id),
            Self::Key(key) => format!("key {} ({})", key.id, key.name),
            Self::Link(link) => format!("link {} of site {}", link.id, link.site),
        }
    }

    /// The caller's name in the audit log.
    pub fn actor(&self) -> Actor {
        Actor::new(self.name())
    }
}

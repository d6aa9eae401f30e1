//! An authenticated caller and its rights.

use std::sync::Arc;

use ringtail_accounts::{Directory, MemberTarget};
use ringtail_api_model::{CallerScope, MemberRole};
use ringtail_metadata::{Actor, Key, MetadataView, Scope, SharedLinkRef};
use ringtail_proto::{ErrorKind, SiteId};

use crate::{error::ApiError, wire::api_scope};

/// An authenticated caller.
#[derive(Clone)]
pub enum ApiCaller {
    /// A caller with an API key.
    Key(Arc<Key>),
    /// A signed-in user.
    Account(Arc<AccountCaller>),
    /// A shared link, which only grants access to the dashboard of one site.
    Link(SharedLinkRef),
    /// A visitor of a public dashboard, with the same rights as a shared link.
    Public(SiteId),
}

/// A signed-in user. Roles are looked up for each check, so a change applies at once.
pub struct AccountCaller {
    /// The id of the user.
    pub user: u64,
    /// The id of the session.
    pub session: u64,
    pub(super) email: String,
    pub(super) view: Arc<MetadataView>,
}

/// The sites that a caller can reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallerSites {
    /// All sites.
    All,
    /// One site.
    One(SiteId),
    /// The sites of which this user is a member.
    OfUser(u64),
}

impl AccountCaller {
    /// Returns the user's role, which is that of an owner for an operator.
    pub fn role(&self, target: MemberTarget) -> Option<MemberRole> {
        Directory::new(&self.view).role(self.user, target)
    }

    fn require(&self, needed: MemberRole, target: MemberTarget) -> Result<(), ApiError> {
        let message = match target {
            _ if self.role(target) >= Some(needed) => return Ok(()),
            MemberTarget::Service => "this request requires an operator".to_owned(),
            _ => format!("this request requires the role {}", needed.name()),
        };
        Err(ApiError::new(ErrorKind::Forbidden, message))
    }
}

impl ApiCaller {
    /// Returns the caller's permission.
    pub fn scope(&self) -> CallerScope {
        match self {
            Self::Key(key) => api_scope(key.scope),
            Self::Account(_) if self.is_operator() => CallerScope::Admin,
            Self::Account(_) => CallerScope::Account,
            Self::Link(_) | Self::Public(_) => CallerScope::Link,
        }
    }

    /// Fails unless the caller has the `needed` scope on the site, or on all sites if `site` is `None`. An editor has
    /// all scopes.
    pub fn require(&self, needed: Scope, site: Option<SiteId>) -> Result<(), ApiError> {
        let message = match self {
            Self::Key(key) if key.permits(needed, site) => return Ok(()),
            Self::Key(key) => {
                let reach = if site.is_some() { "" } else { " for all sites" };
                format!("key {} does not have {needed} permission{reach}", key.id)
            }
            Self::Account(account) => return account.require(MemberRole::Editor, target_of(site)),
            Self::Link(_) => "a shared link only grants access to its site's dashboard".to_owned(),
            Self::Public(_) => "only the dashboard of this site is public".to_owned(),
        };
        Err(ApiError::new(ErrorKind::Forbidden, message))
    }

    /// Fails unless the caller is an owner or has an admin key, for the site or else for all sites.
    pub fn require_control(&self, site: Option<SiteId>) -> Result<(), ApiError> {
        match self {
            Self::Account(account) => account.require(MemberRole::Owner, target_of(site)),
            _ => self.require(Scope::Admin, site),
        }
    }

    /// Fails unless the caller has at least this role, or an admin key for all sites.
    pub fn require_role(&self, needed: MemberRole, target: MemberTarget) -> Result<(), ApiError> {
        match self {
            Self::Account(account) => account.require(needed, target),
            _ => self.require(Scope::Admin, None),
        }
    }

    /// Returns `true` for an admin key for all sites, and for an account with the same rights.
    pub fn is_operator(&self) -> bool {
        self.require(Scope::Admin, None).is_ok()
    }

    /// Returns the sites that the caller can reach.
    pub fn sites(&self) -> CallerSites {
        match self {
            Self::Key(key) => key.site.map_or(CallerSites::All, CallerSites::One),
            Self::Account(_) if self.is_operator() => CallerSites::All,
            Self::Account(account) => CallerSites::OfUser(account.user),
            Self::Link(SharedLinkRef { site, .. }) | Self::Public(site) => CallerSites::One(*site),
        }
    }

    /// Returns the site of a key or link that is limited to one.
    pub fn only_site(&self) -> Option<SiteId> {
        match self.sites() {
            CallerSites::One(site) => Some(site),
            CallerSites::All | CallerSites::OfUser(_) => None,
        }
    }

    /// Returns the signed-in user, or `None` for a key or link.
    pub fn account(&self) -> Option<&AccountCaller> {
        match self {
            Self::Account(account) => Some(account),
            _ => None,
        }
    }

    /// Returns the signed-in user. Fails for a key or link.
    pub fn require_account(&self) -> Result<&AccountCaller, ApiError> {
        self.account().ok_or_else(|| {
            ApiError::new(
                ErrorKind::Forbidden,
                "this request requires an account, not a key or link",
            )
        })
    }

    /// Returns `true` for a shared link or a public dashboard.
    pub fn is_guest(&self) -> bool {
        matches!(self, Self::Link(_) | Self::Public(_))
    }

    /// Returns a name that identifies the caller. The metadata group reads the id of a key or user from it.
    pub fn name(&self) -> String {
        match self {
            Self::Key(key) => key.actor_name(),
            Self::Account(account) => {
                let kind = if self.is_operator() {
                    "operator"
                } else {
                    "user"
                };
                format!("{kind} {} ({})", account.user, account.email)
            }
            Self::Link(link) => format!("link {} of site {}", link.id, link.site),
            Self::Public(site) => format!("visitor of site {site}"),
        }
    }

    /// Returns the caller's identity for the audit log.
    pub fn actor(&self) -> Actor {
        Actor::new(self.name())
    }
}

fn target_of(site: Option<SiteId>) -> MemberTarget {
    site.map_or(MemberTarget::Service, MemberTarget::Site)
}

//! Authentication and authorization of API callers.

mod caller;
mod guests;
mod lease;
mod sessions;
mod sign_in_links;
mod sign_in_routing;
mod site_lists;

use std::sync::Arc;

use ringtail_accounts::{Directory, MemberTarget, Team};
use ringtail_api_model::{AccessPolicy, ErrorCode, MemberRole};
use ringtail_metadata::{KeyRejection, Metadata, MetadataView, Scope, SharedLinkRef, Site, Stored};
use ringtail_proto::{ErrorKind, SiteId, UnixMillis};
use ringtail_runtime::Clock;

use self::lease::MetadataLease;
use crate::{
    error::ApiError,
    quotas::{RequestTurn, Shares},
};

pub use caller::{AccountCaller, ApiCaller, CallerSites};
pub(crate) use guests::not_shared;
pub use sign_in_links::{LIFETIME, SignInLinks};
pub use sign_in_routing::SignInService;

/// Precedes a domain in the credential of a public dashboard.
const PUBLIC_PREFIX: &str = "public:";

/// Authenticates callers and checks their permissions.
#[derive(Clone)]
pub struct AccessControl {
    /// The metadata in which keys and sites are looked up.
    pub metadata_view: Arc<MetadataView>,
    /// The callers' shares of this node's resources.
    pub shares: Arc<Shares>,
    pub(crate) lease: Arc<MetadataLease>,
    clock: Arc<dyn Clock>,
}

/// The site or team that the path of a request names.
#[derive(Clone, Debug, Default, serde::Deserialize)]
pub struct RequestTarget {
    /// The domain of a site.
    pub domain: Option<String>,
    /// The id of a team.
    pub team: Option<u64>,
}

impl AccessControl {
    pub(crate) fn new(metadata: Metadata, clock: Arc<dyn Clock>) -> Self {
        let metadata_view = metadata.view();
        Self {
            shares: Arc::new(Shares::new(Arc::clone(&metadata_view))),
            metadata_view,
            lease: Arc::new(MetadataLease::new(metadata)),
            clock,
        }
    }

    /// Checks the part of an access policy that does not depend on the request body.
    ///
    /// If the path names no site, only the caller's permission is checked, and the service checks the site later.
    pub fn authorize(
        &self,
        caller: &ApiCaller,
        policy: AccessPolicy,
        target: &RequestTarget,
    ) -> Result<(), ApiError> {
        let domain = target.domain.as_deref();
        let team = |role| {
            self.team(caller, role, target.team.unwrap_or_default())
                .map(drop)
        };
        let forbidden = |message| Err(ApiError::new(ErrorKind::Forbidden, message));
        let (scope, role) = match (policy, caller) {
            (
                AccessPolicy::Public | AccessPolicy::OptionalWriteKey | AccessPolicy::AnyCaller,
                _,
            )
            | (AccessPolicy::AnyKey, ApiCaller::Key(_))
            | (AccessPolicy::AccountOrOperator, ApiCaller::Account(_)) => return Ok(()),
            (AccessPolicy::Peer, _) => {
                return forbidden("only nodes of the ring may make this call");
            }
            (AccessPolicy::AnyKey | AccessPolicy::SqlSession, ApiCaller::Account(_)) => {
                return forbidden("this request requires an API key");
            }
            (AccessPolicy::Account, _) => return caller.require_account().map(drop),
            (AccessPolicy::ViewTeam, _) => return team(MemberRole::Viewer),
            (AccessPolicy::OwnTeam, _) => return team(MemberRole::Owner),
            (AccessPolicy::OwnSite, ApiCaller::Account(_)) | (AccessPolicy::ControlSite, _) => {
                (Scope::Admin, MemberRole::Owner)
            }
            (
                AccessPolicy::AdminGlobal | AccessPolicy::AccountOrOperator | AccessPolicy::OwnSite,
                _,
            ) => {
                return caller.require(Scope::Admin, None);
            }
            (AccessPolicy::ViewSite, ApiCaller::Link(_) | ApiCaller::Public(_)) => {
                return domain.map_or(Ok(()), |domain| {
                    self.viewable_site(caller, domain).map(drop)
                });
            }
            (AccessPolicy::ViewSite, _) => (Scope::Read, MemberRole::Viewer),
            (AccessPolicy::AnyKey | AccessPolicy::ReadSite | AccessPolicy::SqlSession, _) => {
                (Scope::Read, MemberRole::Editor)
            }
            (AccessPolicy::WriteSite, _) => (Scope::Write, MemberRole::Editor),
            (AccessPolicy::AdminSite, _) => (Scope::Admin, MemberRole::Editor),
        };
        match (caller, domain) {
            // A caller for all sites may name a site that this node has not heard of yet; the service waits for it.
            _ if caller.require(scope, None).is_ok() => Ok(()),
            (ApiCaller::Account(_), Some(domain)) => {
                self.site_with_role(caller, role, domain).map(drop)
            }
            (ApiCaller::Account(_), None) => Ok(()),
            (_, Some(domain)) => self.site(caller, scope, domain).map(drop),
            (_, None) => caller.require(scope, caller.only_site()),
        }
    }

    pub(crate) fn now(&self) -> UnixMillis {
        self.clock.now()
    }

    pub(crate) fn directory(&self) -> Directory {
        Directory::new(&self.metadata_view)
    }

    /// Counts an administrative change against the quota of the caller, or of the site that it changes.
    pub fn count_change(&self, caller: &ApiCaller, domain: Option<&str>) -> Result<(), ApiError> {
        let site = domain.and_then(|domain| self.site(caller, Scope::Admin, domain).ok());
        self.shares
            .count_change(caller, site.map(|site| site.id), &*self.clock)
    }

    /// Delays a request while its tenant exceeds its share of the node's time. Fails if the caller's credential has ended meanwhile.
    pub async fn wait_for_turn(
        &self,
        caller: &ApiCaller,
        domain: Option<&str>,
    ) -> Result<Option<RequestTurn>, ApiError> {
        let site = domain.and_then(|domain| self.accessible_site(caller, domain).ok());
        let turn = self
            .shares
            .wait_for_turn(caller, site.map(|site| site.id))
            .await?;
        turn.map(|turn| self.revalidate(caller).map(|()| turn))
            .transpose()
    }

    /// Fails if the site is suspended or deleted.
    fn check_in_service(&self, site: Option<SiteId>) -> Result<(), ApiError> {
        if site.is_some_and(|site| self.metadata_view.is_deleted(site)) {
            return Err(ApiError::new(
                ErrorKind::Unauthenticated,
                "the site was deleted",
            ));
        }
        if site.is_none() || !self.metadata_view.quota(site).suspended {
            return Ok(());
        }
        let message = "the site is suspended; contact the operator of this service";
        Err(ApiError::new(ErrorKind::Forbidden, message))
    }

    /// Authenticates the secret of a key or a shared link, or the name of a public site. It accepts no session.
    pub fn authenticate(&self, secret: &str) -> Result<ApiCaller, ApiError> {
        let (view, now) = (&self.metadata_view, self.clock.now());
        let public = secret
            .strip_prefix(PUBLIC_PREFIX)
            .and_then(|domain| view.site_by_domain(domain));
        let caller = match (
            public.filter(|site| site.config.public),
            SharedLinkRef::from_secret(view, secret, now),
        ) {
            (Some(site), _) => ApiCaller::Public(site.id),
            (None, Some(link)) => ApiCaller::Link(link?),
            (None, None) => ApiCaller::Key(view.key_by_secret(secret, now)?),
        };
        self.check_in_service(caller.only_site())?;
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

    /// Returns the site if the caller is its owner or has an admin key for it.
    pub fn controlled_site(&self, caller: &ApiCaller, domain: &str) -> Result<Arc<Site>, ApiError> {
        let site = self.accessible_site(caller, domain)?;
        caller.require_control(Some(site.id))?;
        Ok(site)
    }

    /// Returns the site if the caller has at least this role on it, or is an operator.
    pub fn site_with_role(
        &self,
        caller: &ApiCaller,
        needed: MemberRole,
        domain: &str,
    ) -> Result<Arc<Site>, ApiError> {
        let site = self.accessible_site(caller, domain)?;
        caller.require_role(needed, MemberTarget::Site(site.id))?;
        Ok(site)
    }

    /// Returns the site if the caller may view its dashboard.
    pub fn viewable_site(&self, caller: &ApiCaller, domain: &str) -> Result<Arc<Site>, ApiError> {
        match caller {
            ApiCaller::Key(_) => self.site(caller, Scope::Read, domain),
            _ => self.accessible_site(caller, domain),
        }
    }

    fn accessible_site(&self, caller: &ApiCaller, domain: &str) -> Result<Arc<Site>, ApiError> {
        let site = self.metadata_view.site_by_domain(domain).filter(|site| {
            self.can_reach(caller, site.id) && !self.metadata_view.is_deleted(site.id)
        });
        let site = site.ok_or_else(|| {
            ApiError::new(ErrorKind::NotFound, format!("there is no site {domain:?}"))
        })?;
        if caller.sites() != CallerSites::All {
            self.check_in_service(Some(site.id))?;
        }
        Ok(site)
    }

    fn can_reach(&self, caller: &ApiCaller, site: SiteId) -> bool {
        match caller.sites() {
            CallerSites::All => true,
            CallerSites::One(own) => own == site,
            CallerSites::OfUser(user) => self
                .directory()
                .role(user, MemberTarget::Site(site))
                .is_some(),
        }
    }

    /// Returns the team if the caller has at least this role in it, or is an operator. A team of which the caller is
    /// not a member is reported as not found.
    pub(crate) fn team(
        &self,
        caller: &ApiCaller,
        needed: MemberRole,
        id: u64,
    ) -> Result<Stored<Team>, ApiError> {
        let (target, unknown) = (MemberTarget::Team(id), || {
            ApiError::new(ErrorKind::NotFound, format!("there is no team {id}"))
        });
        if caller
            .account()
            .is_some_and(|account| account.role(target).is_none())
        {
            return Err(unknown());
        }
        caller.require_role(needed, target)?;
        self.directory().get(id).ok_or_else(unknown)
    }

    /// Returns `true` if the site exists.
    pub(crate) fn site_exists(&self, site: SiteId) -> bool {
        self.metadata_view.site(site).is_some() && !self.metadata_view.is_deleted(site)
    }

    /// Fails if the caller's key, link or session has become invalid since it was authenticated, or if the site of a
    /// key or link was suspended.
    pub fn revalidate(&self, caller: &ApiCaller) -> Result<(), ApiError> {
        self.check_in_service(caller.only_site())?;
        let (view, now) = (&self.metadata_view, self.clock.now());
        let rejection = match caller {
            ApiCaller::Account(account) => return self.current_session(account).map(drop),
            ApiCaller::Link(link) if link.is_valid(view, now) => return Ok(()),
            ApiCaller::Public(site) if view.site(*site).is_some_and(|site| site.config.public) => {
                return Ok(());
            }
            ApiCaller::Link(_) | ApiCaller::Public(_) => KeyRejection::InvalidLink,
            ApiCaller::Key(key) => match view.key(key.id) {
                None => KeyRejection::Unknown,
                Some(key) if key.is_revoked => KeyRejection::Revoked(key.id),
                Some(key) if key.is_expired(now) => KeyRejection::Expired(key.id),
                Some(_) => return Ok(()),
            },
        };
        Err(rejection.into())
    }

    /// Like [`Self::revalidate`], for a stream of one site or of all sites. An account must also still have its role.
    pub(crate) async fn revalidate_stream(
        &self,
        caller: &ApiCaller,
        site: Option<SiteId>,
        role: MemberRole,
    ) -> Result<(), ApiError> {
        if caller.account().is_some() {
            self.lease.require_recent().await?;
            caller.require_role(role, site.map_or(MemberTarget::Service, MemberTarget::Site))?;
            if site.is_some_and(|site| self.metadata_view.is_deleted(site)) {
                return Err(ApiError::new(ErrorKind::NotFound, "the site was deleted"));
            }
            self.check_in_service(site.filter(|_| !caller.is_operator()))?;
        }
        self.revalidate(caller)
    }
}

impl From<KeyRejection> for ApiError {
    fn from(rejection: KeyRejection) -> Self {
        let error = Self::new(ErrorKind::Unauthenticated, rejection);
        match rejection {
            KeyRejection::LinkNeedsPassword => error.with_code(ErrorCode::LinkPasswordRequired),
            _ => error,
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

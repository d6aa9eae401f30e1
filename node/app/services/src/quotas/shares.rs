//! Each tenant's share of the resources that all callers of a node compete for.

use std::{collections::HashMap, pin::pin, sync::Arc, thread::available_parallelism};

use parking_lot::Mutex;
use quick_cache::sync::Cache;
use ringtail_gateway::{Rate, RateBucket};
use ringtail_metadata::{ERASURES_MAX, MetadataView};
use ringtail_proto::{ErrorKind, Quota, QuotaLimit, SiteId, Tenant};
use ringtail_runtime::Clock;
use tokio::sync::Notify;

use super::pacing::{Pacer, QueueFull, QueueKey, RequestTurn, WAITING_MAX};
use crate::{
    access::{ApiCaller, CallerSites},
    error::ApiError,
};

/// The number of tenants whose rate of changes is tracked. An evicted one starts with a full burst.
const CHANGING_TENANTS_MAX: usize = 10_000;

/// A resource of which each tenant gets a share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SharedResource {
    /// Subscriptions and exports.
    Subscriptions,
    /// Streams of current visitors.
    RealtimeStreams,
    /// Authenticated Postgres connections.
    SqlConnections,
    /// Running SQL statements.
    SqlStatements,
    /// SQL statements that wait or are running.
    QueuedSqlStatements,
    /// Chunks of imports that are being processed.
    ImportChunks,
    /// Chunks of imports that wait or are being processed. Each holds its lines in memory.
    QueuedImportChunks,
    /// Imports of daily totals. Each holds a whole export in memory.
    TotalsImports,
    /// Unused sign-in links.
    SignInLinks,
    /// Unfinished erasures.
    Erasures,
    /// Running reports and analyses.
    Reports,
    /// Reports and analyses that wait or are running.
    QueuedReports,
    /// New passwords of shared links. All new passwords wait in one line to be rated.
    LinkPasswords,
}

struct ResourceLimits {
    name: &'static str,
    total: usize,
    /// The share of a key for all sites, or 0 for no limit.
    per_key: u32,
    setting: QuotaLimit,
    per_tenant: fn(&Quota) -> u32,
    rejection: ErrorKind,
}

impl SharedResource {
    #[rustfmt::skip]
    fn limits(self) -> ResourceLimits {
        use ErrorKind::{Overloaded, RateLimited};
        let limits = |name, total, per_key, setting, per_tenant, rejection| ResourceLimits { name, total, per_key, setting, per_tenant, rejection };
        match self {
            Self::Subscriptions => limits("subscriptions and exports", 32, 8, QuotaLimit::SUBSCRIPTIONS, |it| it.subscriptions, Overloaded),
            Self::RealtimeStreams => limits("open streams", 2_000, 0, QuotaLimit::REALTIME_STREAMS, |it| it.realtime_streams, Overloaded),
            Self::SqlConnections => limits("connections", 512, 64, QuotaLimit::SQL_CONNECTIONS, |it| it.sql_connections, Overloaded),
            Self::SqlStatements => limits("running statements", 32, 8, QuotaLimit::SQL_STATEMENTS, |it| it.sql_statements, Overloaded),
            Self::QueuedSqlStatements => limits("running or queued statements", 4_096, 128, QuotaLimit::SQL_STATEMENTS, |it| it.sql_statements.saturating_mul(16), Overloaded),
            Self::ImportChunks => limits("import chunks", 8, 0, QuotaLimit::IMPORT_CHUNKS, |it| it.import_chunks, Overloaded),
            Self::QueuedImportChunks => limits("queued import chunks", 64, 0, QuotaLimit::IMPORT_CHUNKS, |it| it.import_chunks.saturating_mul(4), Overloaded),
            Self::TotalsImports => limits("imports of totals", 2, 0, QuotaLimit::IMPORT_CHUNKS, |_| 1, Overloaded),
            Self::SignInLinks => limits("unused sign-in links", 1_000, 0, QuotaLimit::SIGN_IN_LINKS, |it| it.sign_in_links, RateLimited),
            Self::Erasures => limits("unfinished erasures", ERASURES_MAX, 0, QuotaLimit::ERASURES, |it| it.erasures, RateLimited),
            Self::Reports => limits("running reports", usize::MAX, 0, QuotaLimit::REPORTS, |it| it.reports, RateLimited),
            Self::QueuedReports => limits("running or queued reports", usize::MAX, 0, QuotaLimit::REPORTS, |it| it.reports.saturating_mul(8), RateLimited),
            Self::LinkPasswords => limits("new passwords", usize::MAX, 0, QuotaLimit::CHANGES_PER_MINUTE, |_| 1, RateLimited),
        }
    }
}

/// An amount of a resource: one tenant's part, and the total.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ResourceUse {
    pub(crate) own: usize,
    pub(crate) total: usize,
}

/// The amounts in use, by tenant. The total is under `None`.
#[derive(Default)]
pub(crate) struct Holdings {
    counts: Mutex<HashMap<(SharedResource, Option<Tenant>), usize>>,
    released: Notify,
}

/// One unit of a shared resource. It is released on drop.
pub struct SharePermit {
    holdings: Arc<Holdings>,
    resource: SharedResource,
    tenant: Tenant,
}

/// Grants callers their share of this node's resources.
pub struct Shares {
    metadata_view: Arc<MetadataView>,
    holdings: Arc<Holdings>,
    changes: Cache<Tenant, Arc<RateBucket>>,
    pacer: Pacer,
}

impl Shares {
    pub(crate) fn new(metadata_view: Arc<MetadataView>) -> Self {
        Self {
            metadata_view,
            holdings: Arc::default(),
            changes: Cache::new(CHANGING_TENANTS_MAX),
            pacer: Pacer::new(available_parallelism().map_or(1, usize::from)),
        }
    }

    /// Takes one unit of a resource, for a request about `site`. Fails if the tenant's share or the resource is used up.
    pub fn acquire(
        &self,
        resource: SharedResource,
        caller: &ApiCaller,
        site: Option<SiteId>,
    ) -> Result<SharePermit, ApiError> {
        self.acquire_with_existing_use(resource, caller, site, ResourceUse::default())
    }

    /// Like [`Self::acquire`], for a resource of which `stored` is already in use without permits.
    pub(crate) fn acquire_with_existing_use(
        &self,
        resource: SharedResource,
        caller: &ApiCaller,
        site: Option<SiteId>,
        stored: ResourceUse,
    ) -> Result<SharePermit, ApiError> {
        let (tenant, share) = self.share(resource, caller, site);
        let permit = self.holdings.acquire(resource, tenant, share, stored);
        permit.inspect_err(|_| count_rejection(resource.limits().name))
    }

    /// Waits until the caller can take one unit of a resource.
    pub async fn wait_for(
        &self,
        resource: SharedResource,
        caller: &ApiCaller,
        site: Option<SiteId>,
    ) -> SharePermit {
        let (tenant, share) = self.share(resource, caller, site);
        self.holdings.wait_for(resource, tenant, share).await
    }

    /// Waits until the caller's tenant is within its share of the node's time. The request is charged until the result is dropped.
    pub(crate) async fn wait_for_turn(
        &self,
        caller: &ApiCaller,
        site: Option<SiteId>,
    ) -> Result<Option<RequestTurn>, ApiError> {
        let (tenant, reports) = self.share(SharedResource::Reports, caller, site);
        if reports == 0 || caller.sites() == CallerSites::All {
            return Ok(None);
        }
        let weight = (f64::from(reports) / f64::from(Quota::default().reports)).max(1.0);
        let turn = self
            .pacer
            .admit(
                QueueKey {
                    tenant,
                    is_guest: caller.is_guest(),
                },
                weight,
            )
            .await;
        turn.map_err(|QueueFull| {
            count_rejection("delayed requests");
            let message = format!(
                "this {} already has {WAITING_MAX} delayed requests; send fewer at a time",
                tenant.noun()
            );
            ApiError::new(ErrorKind::RateLimited, message)
        })
    }

    /// Counts an administrative change. Fails if the tenant makes them too fast.
    pub(crate) fn count_change(
        &self,
        caller: &ApiCaller,
        site: Option<SiteId>,
        clock: &dyn Clock,
    ) -> Result<(), ApiError> {
        if caller.sites() == CallerSites::All {
            return Ok(());
        }
        let (tenant, quota) = self
            .metadata_view
            .share(self.payer(caller, site), QuotaLimit::CHANGES_PER_MINUTE);
        let events = quota.changes_per_minute;
        let rate = Rate {
            period_ms: 60_000,
            ..Rate::per_second(events)
        };
        let bucket = self
            .changes
            .get_or_insert_with(&tenant, || Ok::<_, ApiError>(Arc::default()))?;
        bucket.take(rate, clock, 1).map_err(|wait_ms| {
            count_rejection("changes");
            let message = format!(
                "the {} exceeds its quota of {events} changes per minute; retry in {wait_ms} ms",
                tenant.noun()
            );
            ApiError::new(ErrorKind::RateLimited, message)
        })
    }

    fn share(
        &self,
        resource: SharedResource,
        caller: &ApiCaller,
        site: Option<SiteId>,
    ) -> (Tenant, u32) {
        let limits = resource.limits();
        match self
            .metadata_view
            .share(self.payer(caller, site), limits.setting)
        {
            (tenant @ Tenant::Key(_), _) => (tenant, limits.per_key),
            (tenant, quota) => (tenant, (limits.per_tenant)(&quota)),
        }
    }

    /// Returns the narrowest tenant to which a request is charged. Further keys, links or members gain a team nothing.
    fn payer(&self, caller: &ApiCaller, site: Option<SiteId>) -> Tenant {
        match caller {
            ApiCaller::Key(key) => key.site.map_or(Tenant::Key(key.id.0), Tenant::Site),
            ApiCaller::Account(account) => site
                .filter(|site| self.metadata_view.team_of(*site).is_some() && !caller.is_operator())
                .map_or(Tenant::User(account.user), Tenant::Site),
            ApiCaller::Link(link) => Tenant::Site(link.site),
            ApiCaller::Public(site) => Tenant::Site(*site),
        }
    }
}

fn count_rejection(resource: &'static str) {
    metrics::counter!("ringtail_quota_rejections_total", "resource" => resource).increment(1);
}

impl Holdings {
    fn acquire(
        self: &Arc<Self>,
        resource: SharedResource,
        tenant: Tenant,
        share: u32,
        stored: ResourceUse,
    ) -> Result<SharePermit, ApiError> {
        let ResourceLimits {
            name,
            total: total_max,
            rejection,
            ..
        } = resource.limits();
        let mut counts = self.counts.lock();
        let held = |tenant| counts.get(&(resource, tenant)).copied().unwrap_or_default();
        let (own, total) = (stored.own + held(Some(tenant)), stored.total + held(None));
        let has_quota = !matches!(tenant, Tenant::Key(_));
        if share > 0 && own >= share as usize {
            let holder = tenant.noun();
            let message = format!("this {holder} already has {share} {name}, which is its quota");
            return Err(ApiError::new(rejection, message));
        }
        // The last quarter is reserved for tenants that hold nothing, so that a few cannot lock out all others.
        let reserved = if has_quota && own > 0 {
            total_max / 4
        } else {
            0
        };
        if total + reserved >= total_max {
            let message = format!("there are already {total} {name} in total; retry later");
            return Err(ApiError::new(rejection, message));
        }
        for holder in [Some(tenant), None] {
            *counts.entry((resource, holder)).or_default() += 1;
        }
        let holdings = Arc::clone(self);
        Ok(SharePermit {
            holdings,
            resource,
            tenant,
        })
    }

    async fn wait_for(
        self: &Arc<Self>,
        resource: SharedResource,
        tenant: Tenant,
        share: u32,
    ) -> SharePermit {
        loop {
            let mut released = pin!(self.released.notified());
            released.as_mut().enable();
            match self.acquire(resource, tenant, share, ResourceUse::default()) {
                Ok(permit) => return permit,
                Err(_) => released.await,
            }
        }
    }

    /// Takes a unit for a key without a share, in tests that have no metadata.
    #[cfg(test)]
    pub(crate) fn acquire_for_test(
        self: &Arc<Self>,
        resource: SharedResource,
    ) -> Result<SharePermit, ApiError> {
        self.acquire(resource, Tenant::Key(1), 0, ResourceUse::default())
    }
}

impl Drop for SharePermit {
    fn drop(&mut self) {
        let mut counts = self.holdings.counts.lock();
        for key in [Some(self.tenant), None].map(|holder| (self.resource, holder)) {
            match counts.get_mut(&key) {
                Some(count @ 2..) => *count -= 1,
                _ => drop(counts.remove(&key)),
            }
        }
        self.holdings.released.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn an_import_waits_for_its_own_site_and_not_for_another() {
        let holdings = Arc::new(Holdings::default());
        let chunk = |site| {
            Box::pin(holdings.wait_for(SharedResource::ImportChunks, Tenant::Site(SiteId(site)), 1))
        };
        let first = chunk(1).now_or_never().unwrap();
        let mut second = chunk(1);
        assert!(second.as_mut().now_or_never().is_none());
        assert!(chunk(2).now_or_never().is_some());
        assert!(second.as_mut().now_or_never().is_none());
        drop(first);
        assert!(second.now_or_never().is_some());
    }

    #[test]
    fn greedy_sites_leave_room_for_others() {
        let holdings = Arc::new(Holdings::default());
        let take_all = |site| {
            let tenant = Tenant::Site(SiteId(site));
            let take = || {
                holdings.acquire(
                    SharedResource::Subscriptions,
                    tenant,
                    8,
                    ResourceUse::default(),
                )
            };
            Vec::from_iter(std::iter::from_fn(|| take().ok()))
        };
        let permits = Vec::from_iter((1..=12).map(take_all));
        let counts = Vec::from_iter(permits.iter().map(Vec::len));
        assert_eq!(counts, [8, 8, 8, 1, 1, 1, 1, 1, 1, 1, 1, 0]);
        drop(permits);
        assert!(holdings.counts.lock().is_empty());
        assert_eq!(take_all(12).len(), 8);
    }
}

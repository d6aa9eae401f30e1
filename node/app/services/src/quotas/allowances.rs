//! Counts the events that a tenant has used of its monthly limit, whenever the gateway asks.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, stream::FuturesUnordered};
use ringtail_api_model::{MemberRole, TeamUsage};
use ringtail_gateway::{Gateway, MonthlyAllowance};
use ringtail_proto::{QuotaLimit, Tenant, UnixMillis};

use super::{
    QuotaService,
    usage::{month_name, zone},
};
use crate::{access::ApiCaller, error::ApiError};

/// The delay between a request for a count and the count. It lets the events that caused the request be applied.
const COUNT_DELAY: Duration = Duration::from_millis(250);
/// The number of tenants that are counted at a time. Each runs one report at a time.
const CONCURRENT_COUNTS: usize = 8;

impl QuotaService {
    /// Returns how much of its monthly limit a team has used.
    pub async fn team_usage(&self, caller: &ApiCaller, team: u64) -> Result<TeamUsage, ApiError> {
        let view = &self.access.metadata_view;
        self.access.team(caller, MemberRole::Viewer, team)?;
        let (tenant, quota) = view.share(Tenant::Team(team), QuotaLimit::EVENTS_PER_MONTH);
        let shares_limit = |team: &u64| {
            view.tenant_of_limit(Tenant::Team(*team), QuotaLimit::EVENTS_PER_MONTH) == tenant
        };
        let _permit = self
            .reports
            .admit(caller, view.sites_of(Tenant::Team(team)).pop())
            .await?;
        Ok(TeamUsage {
            events: self.count(tenant, u64::MAX).await?.0,
            events_per_month: quota.events_per_month,
            teams: view
                .teams_of(tenant)
                .into_iter()
                .filter(shares_limit)
                .count(),
            suspended: quota.suspended,
        })
    }

    /// Counts the events of the tenants whose monthly allowance on this node is used up or outdated. A tenant with many
    /// sites delays only its own next count.
    pub(crate) async fn refresh_allowances(self, gateway: Arc<Gateway>) {
        let (mut waiting, mut busy, mut counts) = (
            Vec::<Arc<MonthlyAllowance>>::new(),
            HashSet::new(),
            FuturesUnordered::new(),
        );
        let requests = || async {
            gateway.count_requests().wait().await;
            tokio::time::sleep(COUNT_DELAY).await;
            gateway.count_requests().take()
        };
        let mut next_requests = Box::pin(requests());
        loop {
            tokio::select! {
                requested = &mut next_requests => {
                    let known: HashSet<_> = waiting.iter().map(Arc::as_ptr).collect();
                    waiting.extend(requested.into_iter().filter(|it| !known.contains(&Arc::as_ptr(it))));
                    next_requests.set(requests());
                }
                Some(tenant) = counts.next() => {
                    busy.remove(&tenant);
                }
            }
            for allowance in waiting.extract_if(.., |it| {
                busy.len() < CONCURRENT_COUNTS && busy.insert(it.tenant)
            }) {
                counts.push(self.refresh(allowance));
            }
        }
    }

    async fn refresh(&self, allowance: Arc<MonthlyAllowance>) -> Tenant {
        let tenant = allowance.tenant;
        match self.count(tenant, allowance.events_max).await {
            Ok((events, end)) => {
                let nodes = self
                    .access
                    .metadata_view
                    .nodes()
                    .iter()
                    .filter(|node| node.is_member())
                    .count();
                allowance.record_count(events, end, nodes, self.access.now());
            }
            // The tenant's next event requests another count.
            Err(error) => tracing::debug!(?tenant, %error, "cannot count the monthly events"),
        }
        tenant
    }

    /// Returns a tenant's events in the current month of each site, and the earliest end of those months. Fails if a site
    /// cannot be read, unless the others already have `events_max`.
    async fn count(&self, tenant: Tenant, events_max: u64) -> Result<(u64, UnixMillis), ApiError> {
        let view = &self.access.metadata_view;
        let (mut events, mut end_ms) = (self.events_of_former_sites(tenant), i64::MAX);
        let mut failure = None;
        for site in view.sites_sharing_limit(tenant, QuotaLimit::EVENTS_PER_MONTH) {
            let Some(site) = view.site(site).filter(|site| !view.is_deleted(site.id)) else {
                continue;
            };
            let month = self.current_month(&site.timezone);
            match self.usage_with_current_team(&site, month).await {
                Ok(usage) => events += usage.events,
                Err(error) => failure = Some(error),
            }
            let end = month
                .last_of_month()
                .tomorrow()
                .and_then(|day| day.to_zoned(zone(&site.timezone)));
            end_ms = end_ms.min(
                end.map_err(ApiError::internal)?
                    .timestamp()
                    .as_millisecond(),
            );
        }
        failure
            .filter(|_| events < events_max)
            .map_or(Ok((events, UnixMillis(end_ms))), Err)
    }

    fn events_of_former_sites(&self, tenant: Tenant) -> u64 {
        let view = &self.access.metadata_view;
        let teams = view
            .teams_of(tenant)
            .into_iter()
            .map(Tenant::Team)
            .filter(|team| view.tenant_of_limit(*team, QuotaLimit::EVENTS_PER_MONTH) == tenant);
        let records = teams
            .chain([tenant])
            .flat_map(|tenant| view.former_usage(tenant));
        let records: BTreeMap<_, _> = records.map(|it| (it.id, it.record)).collect();
        let counted = records.values().filter(|it| {
            self.has_left(it) && (!it.had_own_limit || tenant == Tenant::Site(it.site))
        });
        counted
            .filter_map(|it| {
                Some(
                    it.months
                        .get(&month_name(self.current_month(&it.timezone)))?
                        .events,
                )
            })
            .sum()
    }
}

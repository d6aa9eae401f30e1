//! Counts the events that a tenant has used of its monthly limit, whenever the gateway asks.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
    time::Duration,
};

use futures::{FutureExt as _, StreamExt as _, stream::FuturesUnordered};
use ringtail_api_model::{MemberRole, TeamUsage};
use ringtail_gateway::{Gateway, MonthlyAllowance};
use ringtail_proto::{QuotaLimit, Tenant, UnixMillis};
use tokio::time::Instant;

use super::{
    QuotaService,
    usage::{month_name, zone},
};
use crate::{access::ApiCaller, error::ApiError};

/// The delay between a request for a count and the count. It lets the events that caused the request be applied.
const COUNT_DELAY: Duration = Duration::from_millis(250);
/// The number of tenants that are counted at a time. Each runs one report at a time.
const CONCURRENT_COUNTS: usize = 8;
/// The number of further counts that may run if they are urgent.
const RESERVED_COUNTS: usize = 4;
/// A count that is not urgent pauses for this multiple of each site's time, so that it does not delay reports.
const PAUSE_FACTOR: u32 = 19;
/// The maximum sum of the pauses in one count.
const PAUSES_MAX: Duration = Duration::from_mins(1);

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
            events: self.count(tenant, None).await?.0,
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
                Some(finished) = counts.next() => {
                    busy.remove(&finished);
                }
            }
            for allowance in waiting.extract_if(.., |it| {
                let reserved = if it.is_spent(self.access.now()) {
                    RESERVED_COUNTS
                } else {
                    0
                };
                busy.len() < CONCURRENT_COUNTS + reserved && busy.insert((it.tenant, it.events_max))
            }) {
                // A new limit must not wait for the count of the previous one.
                let key = (allowance.tenant, allowance.events_max);
                counts.push(self.refresh(allowance).map(move |()| key));
            }
        }
    }

    async fn refresh(&self, allowance: Arc<MonthlyAllowance>) {
        let tenant = allowance.tenant;
        if !allowance.begin_count(self.access.now()) {
            return;
        }
        match self.count(tenant, Some(&allowance)).await {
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
    }

    /// Returns a tenant's events in the current month of each site, and the earliest end of those months. Fails if a site
    /// cannot be read, unless the others already reach the limit of `allowance`.
    async fn count(
        &self,
        tenant: Tenant,
        allowance: Option<&MonthlyAllowance>,
    ) -> Result<(u64, UnixMillis), ApiError> {
        let view = &self.access.metadata_view;
        let current_sites = || {
            let sites = view
                .sites_sharing_limit(tenant, QuotaLimit::EVENTS_PER_MONTH)
                .into_iter();
            sites
                .filter(|site| !view.is_deleted(*site))
                .filter_map(|site| view.site(site))
        };
        let (sites, mut counted, mut end_ms) =
            (Vec::from_iter(current_sites()), BTreeMap::new(), i64::MAX);
        let (mut failure, mut pause) = (None, None);
        for site in &sites {
            if let Some(pause) = pause
                && allowance.is_some_and(|it| !it.is_spent(self.access.now()))
            {
                tokio::time::sleep(pause).await;
            }
            let (month, started) = (self.current_month(&site.timezone), Instant::now());
            match self.usage_with_current_team(site, month).await {
                Ok(usage) => _ = counted.insert(site.id, usage.events),
                Err(error) => failure = Some(error),
            }
            pause = Some(
                (started.elapsed() * PAUSE_FACTOR).min(PAUSES_MAX.div_f64(sites.len() as f64)),
            );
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
        // A site that has left during the count is among the former ones now.
        let events = current_sites()
            .filter_map(|site| counted.get(&site.id))
            .sum::<u64>()
            + self.events_of_former_sites(tenant);
        failure
            .filter(|_| allowance.is_none_or(|it| events < it.events_max))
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

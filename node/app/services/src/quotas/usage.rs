//! The events of sites per month, and their division among the teams that have owned a site.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::{Timestamp, ToSpan as _, civil::Date, tz::TimeZone};
use ringtail_accounts::{MemberTarget, Membership};
use ringtail_api_model::{
    DateRangeSpec, MemberRole, Metric, SiteUsage, StatsDimension, StatsRequest, UsagePage,
    UsageParameters,
};
use ringtail_metadata::{Actor, ClusterRecord as _, EventCounts, FormerUsage, Scope, Site};
use ringtail_proto::{Feature, QuotaLimit, SiteId, Tenant, UnixMillis};

use super::QuotaService;
use crate::{access::ApiCaller, admin::page_size, error::ApiError};

const SITES_DEFAULT: usize = 100;
const SITES_MAX: usize = 1_000;
const CONCURRENT_REPORTS: usize = 4;
/// The number of finished months for which the usage of a deleted or transferred site is kept.
const KEPT_MONTHS: i32 = 12;

impl QuotaService {
    /// Returns the usage of one page of the caller's current and former sites.
    pub async fn usage(
        &self,
        caller: &ApiCaller,
        parameters: &UsageParameters,
    ) -> Result<UsagePage, ApiError> {
        let month = parameters.month.as_deref().map(parse_month).transpose()?;
        let count = page_size(parameters.limit, SITES_DEFAULT, SITES_MAX)?;
        let mut later = self
            .listed_sites(caller, parameters)?
            .into_iter()
            .filter(|site| Some(site.0) > parameters.after);
        let sites: Vec<SiteId> = later.by_ref().take(count).collect();
        let next = later.next().and(sites.last()).map(|site| site.0);
        let entries = stream::iter(sites).map(|site| self.entries(caller, site, month));
        let mut sites: Vec<SiteUsage> = entries.buffered(CONCURRENT_REPORTS).try_concat().await?;
        sites.retain(|entry| parameters.team.is_none_or(|team| entry.team == Some(team)));
        Ok(UsagePage { sites, next })
    }

    fn listed_sites(
        &self,
        caller: &ApiCaller,
        parameters: &UsageParameters,
    ) -> Result<BTreeSet<SiteId>, ApiError> {
        let (access, view) = (&self.access, &self.access.metadata_view);
        let former_sites = |team| {
            view.former_usage(Tenant::Team(team))
                .into_iter()
                .map(|it| it.record.site)
        };
        if let Some(domain) = &parameters.site {
            return Ok([access.site(caller, Scope::Admin, domain)?.id].into());
        }
        if let Some(team) = parameters.team {
            access.team(caller, MemberRole::Editor, team)?;
            return Ok(former_sites(team)
                .chain(view.sites_of(Tenant::Team(team)))
                .collect());
        }
        let sites = access.sites(caller).into_iter().map(|site| site.id);
        let mut sites: BTreeSet<_> = sites
            .filter(|site| caller.require(Scope::Admin, Some(*site)).is_ok())
            .collect();
        if caller.is_operator() {
            sites.extend(view.sites_with_former_usage());
        } else if let Some(account) = caller.account() {
            for membership in access.directory().of_user::<Membership>(account.user) {
                if let MemberTarget::Team(team) = membership.record.target {
                    sites.extend(former_sites(team));
                }
            }
        }
        Ok(sites)
    }

    /// Returns the entries of a site that the caller may see, starting with that of its current team.
    async fn entries(
        &self,
        caller: &ApiCaller,
        site: SiteId,
        month: Option<Date>,
    ) -> Result<Vec<SiteUsage>, ApiError> {
        let (view, mut entries) = (&self.access.metadata_view, Vec::new());
        let entry = |domain: &str, month, counts: EventCounts, team| SiteUsage {
            site: domain.to_owned(),
            month: month_name(month),
            events: counts.events,
            pageviews: counts.pageviews,
            team,
            ..SiteUsage::default()
        };
        if let Some(site) = view
            .site(site)
            .filter(|_| !view.is_deleted(site) && caller.require(Scope::Admin, Some(site)).is_ok())
        {
            let (month, quota) = (
                month.unwrap_or_else(|| self.current_month(&site.timezone)),
                view.quota(Some(site.id)),
            );
            let _permit = self.reports.admit(caller, Some(site.id)).await?;
            let counts = self.usage_with_current_team(&site, month).await?;
            entries.push(SiteUsage {
                events_per_month: quota.events_per_month,
                suspended: quota.suspended,
                ..entry(&site.domain, month, counts, view.team_of(site.id))
            });
        }
        for former in view
            .former_usage(Tenant::Site(site))
            .into_iter()
            .map(|it| it.record)
        {
            let month = month.unwrap_or_else(|| self.current_month(&former.timezone));
            if let Some(counts) = former.months.get(&month_name(month))
                && self.has_left(&former)
                && caller
                    .require_role(MemberRole::Editor, MemberTarget::Team(former.team))
                    .is_ok()
            {
                entries.push(SiteUsage {
                    former: true,
                    ..entry(&former.domain, month, *counts, Some(former.team))
                });
            }
        }
        Ok(entries)
    }

    /// Stores the usage of a site that is about to leave its team.
    pub(crate) async fn keep_usage(&self, site: SiteId, by: &Actor) -> Result<(), ApiError> {
        let view = &self.access.metadata_view;
        let (Some(site), Some(team), true) = (
            view.site(site),
            view.team_of(site),
            view.has_feature(Feature::Tenants),
        ) else {
            return Ok(());
        };
        let current = self.current_month(&site.timezone);
        let tenant = view.tenant_of_limit(Tenant::Site(site.id), QuotaLimit::EVENTS_PER_MONTH);
        let usage = FormerUsage {
            site: site.id,
            domain: site.domain.to_string(),
            timezone: site.timezone.to_string(),
            team,
            sponsor: view
                .sponsor_of(team)
                .filter(|user| tenant == Tenant::User(*user)),
            had_own_limit: tenant == Tenant::Site(site.id),
            months: self
                .months_with_current_team(
                    &site,
                    current.saturating_sub(KEPT_MONTHS.months()),
                    current,
                )
                .await?,
        };
        if let Some(stored) = self
            .access
            .directory()
            .by_name::<FormerUsage>(&usage.key().name)
        {
            let replace = |stored: &mut FormerUsage| {
                stored.clone_from(&usage);
                Ok(())
            };
            self.metadata
                .update_cluster_record(stored.id, replace, by, "")
                .await?;
        } else if !usage.months.is_empty() {
            self.metadata.insert_cluster_record(usage, by, "").await?;
        }
        Ok(())
    }

    pub(super) fn has_left(&self, usage: &FormerUsage) -> bool {
        !self.access.site_exists(usage.site)
            || self.access.metadata_view.team_of(usage.site) != Some(usage.team)
    }

    pub(super) async fn usage_with_current_team(
        &self,
        site: &Site,
        month: Date,
    ) -> Result<EventCounts, ApiError> {
        Ok(self
            .months_with_current_team(site, month, month)
            .await?
            .into_values()
            .next()
            .unwrap_or_default())
    }

    /// Returns a site's events by month, without those that are billed to its former teams.
    async fn months_with_current_team(
        &self,
        site: &Site,
        first: Date,
        last: Date,
    ) -> Result<BTreeMap<String, EventCounts>, ApiError> {
        let days = DateRangeSpec::between([first, last.last_of_month()]);
        let query = StatsRequest::new(
            site.domain.as_str(),
            &[Metric::Events, Metric::Pageviews],
            days,
        );
        let report = self
            .reports
            .query_internal(site, query.by(StatsDimension::Month).without_imports())
            .await?;
        let mut former = self
            .access
            .metadata_view
            .former_usage(Tenant::Site(site.id));
        former.retain(|it| self.has_left(&it.record));
        let mut months = BTreeMap::new();
        for row in report.results {
            let month = month_name(row.label().parse().map_err(ApiError::internal)?);
            let mut counts = EventCounts {
                events: row.count(0),
                pageviews: row.count(1),
            };
            for billed in former.iter().filter_map(|it| it.record.months.get(&month)) {
                counts.events = counts.events.saturating_sub(billed.events);
                counts.pageviews = counts.pageviews.saturating_sub(billed.pageviews);
            }
            months.extend((counts.events > 0).then_some((month, counts)));
        }
        Ok(months)
    }

    pub(super) fn current_month(&self, timezone: &str) -> Date {
        month_at(self.access.now(), &zone(timezone))
    }
}

/// Returns the name of the oldest month whose usage is kept after a site has left its team.
pub(crate) fn oldest_kept_month(now: UnixMillis) -> String {
    month_name(month_at(now, &TimeZone::UTC).saturating_sub(KEPT_MONTHS.months()))
}

fn month_at(time: UnixMillis, zone: &TimeZone) -> Date {
    zone.to_datetime(Timestamp::from_millisecond(time.0).unwrap_or_default())
        .date()
        .first_of_month()
}

pub(super) fn month_name(month: Date) -> String {
    month.strftime("%Y-%m").to_string()
}

pub(super) fn zone(name: &str) -> TimeZone {
    TimeZone::get(name).unwrap_or(TimeZone::UTC)
}

/// Returns the first day of a month such as `2026-05`.
fn parse_month(month: &str) -> Result<Date, ApiError> {
    let first = (month.len() == "2026-05".len()).then(|| format!("{month}-01").parse().ok());
    first
        .flatten()
        .ok_or_else(|| ApiError::invalid("month must have the form 2026-05"))
}

//! The events of sites per month, for billing and for the monthly limit.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use jiff::{Timestamp, civil::Date, tz::TimeZone};
use ringtail_api_model::{
    DateRangeSpec, Metric, SiteUsage, StatsRequest, UsagePage, UsageParameters,
};
use ringtail_gateway::{Gateway, MonthlyAllowance};
use ringtail_metadata::{Scope, Site};
use ringtail_proto::UnixMillis;

use super::QuotaService;
use crate::{access::ApiCaller, admin::page_size, error::ApiError};

const SITES_DEFAULT: usize = 100;
const SITES_MAX: usize = 1_000;
const CONCURRENT_REPORTS: usize = 4;
/// The delay between a request for a count and the count. It lets the events that caused the request be applied.
const COUNT_DELAY: Duration = Duration::from_millis(250);

impl QuotaService {
    /// Returns the usage of one page of the caller's sites.
    pub async fn usage(
        &self,
        caller: &ApiCaller,
        parameters: &UsageParameters,
    ) -> Result<UsagePage, ApiError> {
        let month = parameters.month.as_deref().map(parse_month).transpose()?;
        let count = page_size(parameters.limit, SITES_DEFAULT, SITES_MAX)?;
        let mut sites = match &parameters.site {
            Some(domain) => vec![self.access.site(caller, Scope::Admin, domain)?],
            None => self.access.sites(caller),
        };
        sites.retain(|site| {
            Some(site.id.0) > parameters.after
                && caller.require(Scope::Admin, Some(site.id)).is_ok()
        });
        sites.sort_unstable_by_key(|site| site.id);
        let has_more = sites.len() > count;
        sites.truncate(count);
        let next = sites.last().filter(|_| has_more).map(|site| site.id.0);
        let usages = stream::iter(sites).map(|site| async move {
            self.site_usage(&site, month.unwrap_or_else(|| self.current_month(&site)))
                .await
        });
        let sites = usages.buffered(CONCURRENT_REPORTS).try_collect().await?;
        Ok(UsagePage { sites, next })
    }

    /// Counts the events of the sites whose monthly allowance on this node is used up or outdated.
    pub(crate) async fn refresh_allowances(self, gateway: Arc<Gateway>) {
        loop {
            gateway.count_requests().wait().await;
            tokio::time::sleep(COUNT_DELAY).await;
            let allowances = stream::iter(gateway.count_requests().take());
            let service = &self;
            let refreshed = allowances.for_each_concurrent(CONCURRENT_REPORTS, |allowance| async move {
                // The site's next event requests another count.
                if let Err(error) = service.refresh(&allowance).await {
                    tracing::debug!(site = %allowance.site, %error, "cannot count the site's monthly events");
                }
            });
            refreshed.await;
        }
    }

    async fn refresh(&self, allowance: &MonthlyAllowance) -> Result<(), ApiError> {
        let view = &self.access.metadata_view;
        let Some(site) = view.site(allowance.site) else {
            return Ok(());
        };
        let month = self.current_month(&site);
        let events = self.site_usage(&site, month).await?.events;
        let end = month
            .last_of_month()
            .tomorrow()
            .and_then(|day| day.to_zoned(zone(&site)));
        let end = UnixMillis(
            end.map_err(ApiError::internal)?
                .timestamp()
                .as_millisecond(),
        );
        let nodes = view.nodes().iter().filter(|node| node.is_member()).count();
        allowance.record_count(events, end, nodes, self.access.now());
        Ok(())
    }

    async fn site_usage(&self, site: &Site, month: Date) -> Result<SiteUsage, ApiError> {
        let days = DateRangeSpec::between([month, month.last_of_month()]);
        let query = StatsRequest::new(
            site.domain.as_str(),
            &[Metric::Events, Metric::Pageviews],
            days,
        );
        let totals = self
            .reports
            .query_internal(site, query.without_imports())
            .await?
            .results
            .pop();
        let totals =
            totals.ok_or_else(|| ApiError::internal("a report without dimensions has no row"))?;
        let quota = self.access.metadata_view.quota(Some(site.id));
        Ok(SiteUsage {
            site: site.domain.to_string(),
            month: month.strftime("%Y-%m").to_string(),
            events: totals.count(0),
            pageviews: totals.count(1),
            events_per_month: quota.events_per_month,
            suspended: quota.suspended,
        })
    }

    fn current_month(&self, site: &Site) -> Date {
        let now = Timestamp::from_millisecond(self.access.now().0).unwrap_or_default();
        zone(site).to_datetime(now).date().first_of_month()
    }
}

fn zone(site: &Site) -> TimeZone {
    TimeZone::get(&site.timezone).unwrap_or(TimeZone::UTC)
}

/// Returns the first day of a month such as `2026-05`.
fn parse_month(month: &str) -> Result<Date, ApiError> {
    let first = (month.len() == "2026-05".len()).then(|| format!("{month}-01").parse().ok());
    first
        .flatten()
        .ok_or_else(|| ApiError::invalid("month must have the form 2026-05"))
}

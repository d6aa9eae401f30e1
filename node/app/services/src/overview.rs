//! The figures of all of a caller's sites, for the home page.

use futures::{StreamExt as _, stream};
use jiff::{Timestamp, ToSpan as _, civil::Date, tz::TimeZone};
use ringtail_api_model::{
    DateRangeSpec, Metric, MetricCell, OverviewFigures, OverviewPage, OverviewParameters,
    PageParameters, SiteOverview, StatsDimension, StatsRequest, StatsRow, TrackingState,
};
use ringtail_metadata::Site;
use ringtail_proto::ErrorKind;

use crate::{
    access::ApiCaller, access::not_shared, error::ApiError, paging::PageRequest,
    reports::ReportService,
};

const DAYS_DEFAULT: u32 = 7;
const DAYS_MAX: u32 = 90;
const SITES_MAX: usize = 250;
const CONCURRENT_SITES: usize = 8;
/// The number of days from which a site's usual traffic is estimated, unless the period is longer.
const HISTORY_DAYS: u32 = 28;
/// With this many visitors on a usual day, a day without any has a probability below 1%.
const STOPPED_VISITORS_MIN: u64 = 5;

impl ReportService {
    /// Returns one page of the sites that the caller may view. A site whose reports fail is marked as unavailable.
    pub async fn overview(
        &self,
        caller: &ApiCaller,
        parameters: OverviewParameters,
    ) -> Result<OverviewPage, ApiError> {
        let OverviewParameters {
            days,
            search,
            after,
            limit,
        } = parameters;
        if self
            .access
            .guest_scope(caller)?
            .is_some_and(|scope| scope.hide_sales || scope.segment.is_some())
        {
            return Err(not_shared("the totals and sales of the whole site"));
        }
        let days = days.unwrap_or(DAYS_DEFAULT);
        if !(1..=DAYS_MAX).contains(&days) {
            return Err(ApiError::invalid(format!(
                "days is {days}, but must be between 1 and {DAYS_MAX}"
            )));
        }
        let request = PageRequest::with_limits(
            &PageParameters {
                search,
                after,
                limit,
            },
            SITES_MAX,
            SITES_MAX,
        )?;
        let (sites, next) = self
            .access
            .site_page(self.access.site_ids(caller), request)
            .await?;
        let sites = stream::iter(sites).map(|site| async move {
            let empty = |tracking| SiteOverview {
                domain: site.domain.to_string(),
                tracking,
                current: OverviewFigures::default(),
                previous: OverviewFigures::default(),
                series: vec![0; days as usize],
            };
            if self.access.metadata_view.quota(Some(site.id)).suspended {
                empty(TrackingState::Suspended)
            } else {
                self.site_overview(caller, &site, days)
                    .await
                    .unwrap_or_else(|_| empty(TrackingState::Unavailable))
            }
        });
        let sites = sites.buffered(CONCURRENT_SITES).collect().await;
        Ok(OverviewPage { sites, next })
    }

    async fn site_overview(
        &self,
        caller: &ApiCaller,
        site: &Site,
        days: u32,
    ) -> Result<SiteOverview, ApiError> {
        let _permit = self.admit(caller, Some(site.id)).await?;
        let totals = match self
            .totals(
                site,
                days,
                &[Metric::Visitors, Metric::TotalRevenue, Metric::NetRevenue],
            )
            .await
        {
            // The site's retention has deleted some of its orders.
            Err(error) if error.kind == ErrorKind::InvalidRequest => {
                self.totals(site, days, &[Metric::Visitors, Metric::TotalRevenue])
                    .await?
            }
            totals => totals?,
        };
        // A site without orders shows the revenue of its events.
        let has_orders = totals.cell(2).is_some();
        let revenue_column = if has_orders { 2 } else { 1 };
        let range = self.last_days(site, days.max(HISTORY_DAYS))?;
        let daily = StatsRequest::new(
            site.domain.as_str(),
            &[Metric::Visitors],
            DateRangeSpec::between(range),
        );
        let daily = self
            .query_internal(site, daily.by(StatsDimension::Day))
            .await?
            .results;
        let visitors_on = |day: Date| {
            let day = [day.to_string()];
            daily
                .iter()
                .find(|row| row.dimensions == day)
                .map_or(0, |row| row.count(0))
        };
        let [first, last] = range;
        let history: Vec<u64> = first
            .series(1.day())
            .take_while(|day| *day <= last)
            .map(visitors_on)
            .collect();
        let tracking = match history.iter().any(|visitors| *visitors > 0) {
            _ if site.is_paused => TrackingState::Paused,
            true if has_stopped(&history) => TrackingState::Stopped,
            true => TrackingState::Active,
            false if self.events(site, DateRangeSpec::named("all")).await? > 0 => {
                TrackingState::Stopped
            }
            false => TrackingState::Waiting,
        };
        Ok(SiteOverview {
            domain: site.domain.to_string(),
            tracking,
            current: figures(&totals.metrics, revenue_column),
            previous: totals
                .comparison
                .map(|it| figures(&it.metrics, revenue_column))
                .unwrap_or_default(),
            series: history
                .iter()
                .skip(history.len().saturating_sub(days as usize))
                .copied()
                .collect(),
        })
    }

    /// Returns the totals of some metrics, compared with the previous period.
    async fn totals(
        &self,
        site: &Site,
        days: u32,
        metrics: &[Metric],
    ) -> Result<StatsRow, ApiError> {
        let range = DateRangeSpec::between(self.last_days(site, days)?);
        let mut query = StatsRequest::new(site.domain.as_str(), metrics, range);
        query.include.compare = Some(DateRangeSpec::named("previous_period"));
        let totals = self.query_internal(site, query).await?.results.pop();
        totals.ok_or_else(|| ApiError::internal("a report without dimensions has no row"))
    }

    /// Returns the number of counted events in a period.
    pub(crate) async fn events(
        &self,
        site: &Site,
        date_range: DateRangeSpec,
    ) -> Result<u64, ApiError> {
        let query = StatsRequest::new(site.domain.as_str(), &[Metric::Events], date_range);
        let rows = self
            .query_internal(site, query.without_imports())
            .await?
            .results;
        Ok(rows.first().map_or(0, |row| row.count(0)))
    }

    /// Returns the first and last day of a period that ends today in the site's time zone.
    pub(crate) fn last_days(&self, site: &Site, days: u32) -> Result<[Date; 2], ApiError> {
        let now = Timestamp::from_millisecond(self.access.now().0).map_err(ApiError::internal)?;
        let today = TimeZone::get(&site.timezone)
            .unwrap_or(TimeZone::UTC)
            .to_datetime(now)
            .date();
        Ok([today.saturating_sub((i64::from(days) - 1).days()), today])
    }
}

/// Returns `true` if the days without visitors at the end include yesterday and are too many to be chance.
fn has_stopped(history: &[u64]) -> bool {
    let silent_days = history
        .iter()
        .rev()
        .take_while(|visitors| **visitors == 0)
        .count();
    let days_before = history
        .iter()
        .skip_while(|visitors| **visitors == 0)
        .count()
        .saturating_sub(silent_days);
    // Today has only begun, so it does not count as a silent day.
    let expected = history.iter().sum::<u64>() * silent_days.saturating_sub(1) as u64
        / days_before.max(1) as u64;
    expected >= STOPPED_VISITORS_MIN
}

fn figures(metrics: &[Option<MetricCell>], revenue_column: usize) -> OverviewFigures {
    let cell = |index: usize| metrics.get(index)?.as_ref();
    let amounts = cell(revenue_column)
        .map(MetricCell::amounts)
        .unwrap_or_default();
    OverviewFigures {
        visitors: cell(0).and_then(MetricCell::count).unwrap_or_default(),
        sales: amounts
            .iter()
            .map(|amount| (amount.currency.clone(), amount.value))
            .collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_means_stopped_only_if_visitors_were_expected() {
        for (history, expected) in [
            (&[900, 900, 0][..], false),
            (&[900, 900, 0, 0], true),
            (&[0, 0, 0, 0, 0, 6, 0, 0], true),
            (&[1, 0, 2, 1, 0, 0], false),
            (&[1, 0, 2, 1, 0, 0, 0, 0, 0, 0], true),
            (&[900, 0, 0, 1], false),
        ] {
            assert_eq!(has_stopped(history), expected, "{history:?}");
        }
    }
}

//! Reads a site's counts on one node through the product's reports.

use std::collections::BTreeMap;

use ringtail_analytics::SiteView;
use ringtail_partition::{Partitions, ViewAt};
use ringtail_proto::{Generation, LogIndex, SiteGeneration, SiteId, Tenant, UnixMillis};
use ringtail_query::{
    ReplicaPosition, ReplicaView, ReportEngine, ReportMemory, SiteInfo, parse_query,
};
use serde_json::Value;

use super::clock::EPOCH_MS;
use ringtail_harness::{
    checkers::{PageCounts, SiteCounts},
    report_queries,
    workload::WorkloadSite,
};

/// The plan's events are in the 48 hours before the simulation starts. These days cover them in every time zone.
const DAYS: [&str; 2] = ["2025-06-12", "2025-06-16"];

/// A view of one site on one node at one moment.
pub(crate) struct SimSiteView<'a> {
    site: &'a WorkloadSite,
    info: SiteInfo,
    view: ViewAt<SiteView>,
}

impl<'a> SimSiteView<'a> {
    pub(crate) async fn capture(
        partitions: &Partitions,
        id: SiteId,
        site: &'a WorkloadSite,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            site,
            info: SiteInfo {
                currency: None,
                id,
                tenant: Tenant::Site(id),
                domain: site.domain.clone(),
                timezone: site.timezone.to_owned(),
                generation: Generation(0),
                switches: 0,
            },
            view: partitions.view(SiteGeneration::first(id)).await?,
        })
    }

    /// Returns the log index up to which the group's entries are included in the counts.
    pub(crate) fn index(&self) -> LogIndex {
        self.view.index
    }

    pub(crate) fn pending_late(&self) -> usize {
        self.view.view.pending_late()
    }

    pub(crate) fn events(&self) -> anyhow::Result<u64> {
        report_queries::parse_total(&self.query(&["events"], &[])?)
    }

    pub(crate) fn orders(&self) -> anyhow::Result<u64> {
        report_queries::parse_total(&self.query(&["orders"], &[])?)
    }

    pub(crate) fn pages(&self) -> anyhow::Result<BTreeMap<(String, String), PageCounts>> {
        let response = self.query(&report_queries::PAGE_METRICS, &["event:page"])?;
        report_queries::parse_pages(self.site, &response)
    }

    pub(crate) fn site_counts(&self) -> anyhow::Result<SiteCounts> {
        let total = self.query(&report_queries::SITE_METRICS, &[])?;
        let hours = self.query(&report_queries::SITE_METRICS, &["time:hour"])?;
        report_queries::parse_site_counts(&total, &hours)
    }

    fn query(&self, metrics: &[&str], dimensions: &[&str]) -> anyhow::Result<Value> {
        let days = DAYS.map(str::to_owned);
        let query = report_queries::report_query(self.site, &days, metrics, dimensions);
        let request = parse_query(query.to_string().as_bytes())?;
        let now = UnixMillis(EPOCH_MS);
        let ViewAt {
            view,
            reader,
            index,
            leader_time,
            ..
        } = &self.view;
        let position = ReplicaPosition {
            index: *index,
            leader_time: *leader_time,
            is_fresh: true,
        };
        let replica = ReplicaView {
            source: view,
            rows: reader,
            position,
        };
        let response = ReportEngine::new(ReportMemory {
            query_bytes_max: 1 << 30,
            cache_bytes_max: 0,
        })
        .query(&request, &self.info, replica, now, &|| false)?;
        Ok(serde_json::to_value(response)?)
    }
}

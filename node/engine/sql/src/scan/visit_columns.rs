//! The columns that describe the visit of a row. They are looked up in the site's state by visitor and time.

use std::sync::Arc;

use datafusion::arrow::array::{ArrayRef, Int64Array, StringViewArray};
use quick_cache::{Weighter, sync::Cache};
use ringtail_analytics::{FoundVisit, HourVisits, VisitFinder};
use ringtail_proto::{Acquisition, HourStart, SiteId, Text, UnixMillis, VisitorId};

use super::{GroupScan, convert::site_runs};
use crate::{
    error::{Result, unavailable},
    tables::{
        columns::{ColumnSource, VisitColumn},
        revenue::Amounts,
    },
};

/// The number of visit segments that the scan of a group keeps between batches, at about 130 bytes each.
const CACHED_SEGMENTS_MAX: u64 = 256 << 10;

type HourKey = (SiteId, HourStart);
/// A row's own visitor, and its visit unless the row is a late event that was not merged yet.
pub(super) type RowVisit = (VisitorId, Option<FoundVisit>);

/// The hours that a scan has read most recently. A busy hour is needed for many batches.
pub(super) struct HourVisitsCache(Cache<HourKey, Arc<HourVisits>, SegmentCount>);

#[derive(Clone)]
struct SegmentCount;

impl Weighter<HourKey, Arc<HourVisits>> for SegmentCount {
    fn weight(&self, _: &HourKey, hour: &Arc<HourVisits>) -> u64 {
        // The weight is capped so that the cache accepts large hours. It then holds at most four of them.
        (hour.segment_count() as u64 + 2).min(CACHED_SEGMENTS_MAX / 4)
    }
}

impl HourVisitsCache {
    pub(super) fn new() -> Self {
        // A small estimate of the number of items gives a single shard, which has the whole capacity.
        Self(Cache::with_weighter(32, CACHED_SEGMENTS_MAX, SegmentCount))
    }
}

impl GroupScan {
    /// Returns the visit of each row. The rows are sorted by site.
    pub(super) async fn find_visits(
        &self,
        sites: &[u64],
        visitors: &[u64],
        times: &[i64],
    ) -> Result<Vec<RowVisit>> {
        let mut found = Vec::with_capacity(sites.len());
        let mut sources = self.columns.iter().map(|column| column.source);
        let has_revenue =
            sources.any(|it| matches!(it, ColumnSource::Visit(VisitColumn::Revenue(_))));
        let mut keys = visitors.iter().zip(times);
        for (site, rows) in site_runs(sites) {
            let snapshot = self.snapshot(site).await?;
            let mut finder = VisitFinder::new(&snapshot.view, |hour| {
                let read = || {
                    let mut visits = snapshot.view.hour_visits(hour, &snapshot.reader)?;
                    if let Some(target) = self.reporting_currency(site).filter(|_| has_revenue) {
                        visits.convert_revenue(&target, &snapshot.view, &snapshot.reader)?;
                    }
                    Ok(visits)
                };
                let cache = &self.hour_visits.0;
                cache.get_or_insert_with(&(site, hour), || read().map(Arc::new))
            })
            .with_revenue(has_revenue);
            for (visitor, time) in keys.by_ref().take(rows) {
                let visit = finder.find(VisitorId(*visitor), UnixMillis(*time));
                found.push((VisitorId(*visitor), visit.map_err(unavailable)?));
            }
        }
        Ok(found)
    }
}

/// Returns one column of the visits that [`GroupScan::find_visits`] has found.
pub(super) fn values(column: VisitColumn, rows: &[RowVisit]) -> ArrayRef {
    let visits = || rows.iter().map(|(_, visit)| visit.as_ref());
    let texts = |select: fn(&Acquisition) -> &Text| -> ArrayRef {
        let texts = visits().map(|visit| Some(&**select(visit?.acquisition.as_ref()?)));
        let texts = texts.map(|text: Option<&str>| text.filter(|text| !text.is_empty()));
        Arc::new(texts.collect::<StringViewArray>())
    };
    match column {
        VisitColumn::Id => {
            let ids = visits().map(|visit| Some(visit?.id?.cast_signed()));
            Arc::new(ids.collect::<Int64Array>())
        }
        VisitColumn::Visitor | VisitColumn::Buyer => {
            let visitors = rows.iter().map(|(own, visit)| {
                let counted = visit.as_ref().map_or(Some(*own), |visit| visit.visitor);
                Some(
                    counted
                        .or(matches!(column, VisitColumn::Buyer).then_some(*own))?
                        .0
                        .cast_signed(),
                )
            });
            Arc::new(visitors.collect::<Int64Array>())
        }
        VisitColumn::Source => texts(|acquisition| &acquisition.source),
        VisitColumn::Channel => texts(|acquisition| &acquisition.channel),
        VisitColumn::Campaign => texts(|acquisition| &acquisition.utm_campaign),
        VisitColumn::Revenue(part) => part.values(visits().map(amounts)),
    }
}

fn amounts(visit: Option<&FoundVisit>) -> Amounts {
    let mut amounts = Amounts::new();
    for money in visit.iter().flat_map(|visit| &visit.revenue) {
        let code = money.currency.as_str().to_owned();
        *amounts.entry(code).or_default() += i128::from(money.amount_micros);
    }
    amounts
}

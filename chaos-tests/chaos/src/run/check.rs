//! Compares one node's counts with the clients' ledger.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use parking_lot::Mutex;

use super::CountReader;
use ringtail_harness::{
    checkers::{Violation, check_pages, check_site_counts, predict_counts},
    workload::{EventLedger, WorkloadSite},
};

/// Late events are merged after at most five minutes.
const MERGE_TIMEOUT: Duration = Duration::from_secs(6 * 60);

/// The result of checking one node.
#[derive(Debug)]
pub(crate) struct NodeCheckResult {
    /// The violated guarantees.
    pub(crate) violations: Vec<Violation>,
    /// The numbers of the batches that are counted.
    pub(crate) present: BTreeSet<u64>,
}

impl CountReader {
    /// Compares the counts of each page and each site with the ledger. The node must have received its last event.
    pub(crate) async fn check(
        &self,
        http: &str,
        sites: &[WorkloadSite],
        ledger: &Mutex<EventLedger>,
    ) -> anyhow::Result<NodeCheckResult> {
        self.wait_until_merged(http, sites, MERGE_TIMEOUT).await?;
        let mut pages = BTreeMap::new();
        let mut numbers = Vec::new();
        for site in sites {
            pages.extend(self.pages(http, site).await?);
            numbers.push(self.site_counts(http, site).await?);
        }
        let ledger = ledger.lock();
        let (mut violations, present) = check_pages(&ledger, &pages);
        let counted = ledger.entries().map(|entry| &entry.batch);
        let counted = counted.filter(|batch| present.contains(&batch.number));
        let counted: Vec<_> = counted.collect();
        for (site, numbers) in sites.iter().zip(numbers) {
            let predicted = predict_counts(site, counted.iter().copied());
            violations.extend(check_site_counts(&site.domain, &predicted, &numbers));
        }
        Ok(NodeCheckResult {
            violations,
            present,
        })
    }
}

//! A reader that continuously rotates through the nodes and checks that counts never decrease.

use std::{collections::BTreeMap, time::Duration};

use tokio::{
    sync::{oneshot, watch},
    time::sleep,
};

use crate::run::CountReader;
use ringtail_harness::{
    checkers::{MonotonicChecker, Violation},
    workload::{NodeEndpoint, WorkloadSite},
};

/// The interval between two rounds of queries.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The results of the monotonic read check.
#[derive(Debug, Default)]
pub(crate) struct MonotonicReadResult {
    /// The decreases that were observed.
    pub(crate) violations: Vec<Violation>,
    /// The number of responses. A node that is down or behind gives none.
    pub(crate) responses: u64,
}

/// Queries each site's event count, each time on another node, until it is stopped. The consistency token of each
/// response is sent to the next node.
pub(crate) async fn watch_counts(
    reader: CountReader,
    sites: Vec<WorkloadSite>,
    mut endpoints: watch::Receiver<Vec<NodeEndpoint>>,
    mut stopped: oneshot::Receiver<()>,
) -> MonotonicReadResult {
    let mut monotonic = MonotonicChecker::default();
    let mut consistency_tokens: BTreeMap<String, String> = BTreeMap::new();
    let mut result = MonotonicReadResult::default();
    let mut rotation = 0_usize;
    loop {
        let up = endpoints.borrow_and_update().clone();
        for site in &sites {
            rotation += 1;
            let Some(node) = rotation
                .checked_rem(up.len())
                .and_then(|index| up.get(index))
            else {
                continue;
            };
            let consistency_token = consistency_tokens.get(&site.domain).map(String::as_str);
            if let Ok((count, consistency_token)) = reader
                .events_since(&node.http, site, consistency_token)
                .await
            {
                result.responses += 1;
                monotonic.observe(&site.domain, count);
                consistency_tokens.insert(site.domain.clone(), consistency_token);
            }
        }
        // With three sites and three nodes, each site would otherwise always be queried on the same node.
        rotation += 1;
        tokio::select! {
            () = sleep(POLL_INTERVAL) => {}
            _ = &mut stopped => break,
        }
    }
    result.violations = monotonic.violations().to_vec();
    result
}

//! Prometheus gauges for the ring and this node's groups.

use std::time::Duration;

use ringtail_membership::HealthSummary;
use ringtail_raft::Group;
use ringtail_runtime::JobRunner;

use super::overview::ClusterOverview;

const INTERVAL: Duration = Duration::from_secs(5);

/// Starts the job that updates the gauges.
pub(crate) fn export_ring_metrics(jobs: &mut JobRunner, ring: ClusterOverview) {
    jobs.call_every("ring gauges", INTERVAL, move || {
        let groups = ring.raft.groups();
        let led = groups.iter().filter(|group| group.is_leader());
        let leaderless = groups.iter().filter(|group| group.leader().is_none());
        let lag = led.clone().map(replica_lag_max).max().unwrap_or(0);
        metrics::gauge!("ringtail_replicate_groups_led").set(led.count() as f64);
        metrics::gauge!("ringtail_replicate_leaderless_groups").set(leaderless.count() as f64);
        metrics::gauge!("ringtail_replicate_lag_entries").set(lag as f64);
        let input = ring.health_input();
        let condition = HealthSummary::assess(&input).condition();
        metrics::gauge!("ringtail_replicate_underreplicated_groups")
            .set(input.under_replicated as f64);
        metrics::gauge!("ringtail_replicate_ring_condition").set(f64::from(condition as u8));
    });
}

/// Returns the largest replica lag of a group that this node leads. A replica with an unknown position is assumed to
/// lack the whole log.
fn replica_lag_max(group: &Group) -> u64 {
    let metrics = group.metrics();
    let last = metrics.last.unwrap_or_default().0;
    let purged = metrics.purged.map_or(0, |purged| purged.index.0);
    let replication = group.replication().unwrap_or_default();
    let lags = replication.values().map(|matched| {
        let matched = matched.map_or(purged, |index| index.0);
        last.saturating_sub(matched)
    });
    lags.max().unwrap_or(0)
}

//! Prometheus gauges for the ring and this node's groups.

use std::time::Duration;

use ringtail_raft::Group;
use ringtail_runtime::JobRunner;

use super::{health::HealthSummary, overview::ClusterOverview};

const INTERVAL: Duration = Duration::from_secs(5);

/// Starts the job that updates the gauges, and the number of failing sites that this node reports.
pub(crate) fn export_ring_metrics(jobs: &mut JobRunner, ring: ClusterOverview) {
    jobs.call_every("ring gauges", INTERVAL, move || {
        let groups = ring.raft.groups();
        let led = groups.iter().filter(|group| group.is_leader());
        let leaderless = groups.iter().filter(|group| group.leader().is_none());
        let lag = led.clone().map(replica_lag_max).max().unwrap_or(0);
        metrics::gauge!("ringtail_replicate_groups_led").set(led.count() as f64);
        metrics::gauge!("ringtail_replicate_leaderless_groups").set(leaderless.count() as f64);
        metrics::gauge!("ringtail_replicate_lag_entries").set(lag as f64);
        let failing = ring
            .partitions
            .status()
            .into_iter()
            .map(|it| it.failing_sites as u64)
            .sum();
        ring.health
            .node_health
            .update_site_faults(|faults| faults.failing_sites = failing);
        let is_healthy = ring.replica_faults(ring.health.node).is_healthy();
        metrics::gauge!("ringtail_replicate_replicas_healthy").set(f64::from(is_healthy));
        let backup_seconds = ring
            .backup_age
            .last()
            .map_or(0, |last| last.began.0 / 1_000);
        metrics::gauge!("ringtail_backup_last_good_unix_seconds").set(backup_seconds as f64);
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

//! How the ring and the groups of this node are, in numbers for Prometheus.

use std::time::Duration;

use ringtail_membership::HealthSummary;
use ringtail_raft::Group;
use ringtail_runtime::JobRunner;

use super::overview::Overview;

const INTERVAL: Duration = Duration::from_secs(5);

/// Starts the job that updates the gauges.
pub(crate) fn measure_ring(jobs: &mut JobRunner, ring: Overview) {
    jobs.call_every("ring gauges", INTERVAL, move || {
        let groups = ring.raft.groups();
        let led = groups.iter().filter(|group| group.is_leader());
        let leaderless = groups.iter().filter(|group| group.leader().is_none());
        let lag = led.clone().map(lag_of).max().unwrap_or(0);
        metrics::gauge!("ringtail_replicate_groups_led").set(led.count() as f64);
        metrics::gauge!("ringtail_replicate_leaderless_groups").set(leaderless.count() as f64);
        metrics::gauge!("ringtail_replicate_lag_entries").set(lag as f64);
        let known = ring.known();
        let condition = HealthSummary::assess(&known).condition();
        metrics::gauge!("ringtail_replicate_underreplicated_groups")
            .set(known.under_replicated as f64);
        metrics::gauge!("ringtail_replicate_ring_condition").set(f64::from(condition as u8));
    });
}

/// What the replica lacks that lacks most, of a group that this node leads. One of which nothing is known lacks all that
/// the log holds.
fn lag_of(group: &Group) -> u64 {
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

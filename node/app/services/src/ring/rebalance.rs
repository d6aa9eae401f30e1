//! Measures the load and the size of the partitions, and stores them when that improves the placement.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use ringtail_metadata::{Actor, PartitionWeights, reconcile::is_rebalance_worthwhile};
use ringtail_proto::{Feature, GroupId, NodeId, wire::peer::NodeLookRequest};
use ringtail_ring::{GroupWeight, GroupWeights};
use ringtail_runtime::Clock;

use super::cluster_status::{ClusterPoller, ClusterStatus};

/// The number of intervals whose rates are kept. By default they span a day, so that partitions do not follow the time of day.
const RATES_MAX: usize = 24;
/// The number of intervals before the first decision. Their median ignores a single import.
const RATES_MIN: usize = 3;

/// Runs until it is aborted. Only the leader of the metadata group measures.
pub(crate) async fn rebalance_by_weight(
    poller: ClusterPoller,
    clock: Arc<dyn Clock>,
    interval: Duration,
    actor: Actor,
) {
    let (mut ticks, mut measurements) = (
        clock.job_timer("rebalance", interval),
        Measurements::default(),
    );
    let (metadata, view) = (&poller.metadata, poller.metadata.view());
    loop {
        ticks.tick().await;
        if !metadata.is_leader()
            || !view.has_feature(Feature::WeightedPlacement)
            || view.split().is_some()
        {
            measurements = Measurements::default();
            continue;
        }
        let status = poller
            .poll_with(NodeLookRequest {
                sites: Vec::new(),
                includes_sizes: true,
            })
            .await;
        if let Some(weights) = measurements.add(&status, view.partition_count(), clock.elapsed())
            && view
                .placement()
                .iter()
                .all(|(group, placement)| placement.is_converged(*group))
            && is_rebalance_worthwhile(&view, &weights)
        {
            let change = |stored: &mut PartitionWeights| stored.partitions.clone_from(&weights);
            match metadata
                .change_single_record(change, &actor, "uneven load")
                .await
            {
                Ok(_) => tracing::info!(?weights, "placement: rebalancing by load and size"),
                Err(error) => {
                    tracing::warn!(%error, "placement: cannot store the weights of the partitions")
                }
            }
        }
    }
}

#[derive(Default)]
struct Measurements {
    /// The time of the last poll, and each replica's number of events at that time.
    counted_at: Duration,
    counts: BTreeMap<(GroupId, NodeId), u64>,
    /// The events per second in the latest intervals, oldest first.
    rates: BTreeMap<GroupId, VecDeque<u64>>,
}

impl Measurements {
    /// Adds a poll. Returns the weights if those of all partitions are known.
    fn add(
        &mut self,
        status: &ClusterStatus,
        partitions: u32,
        now: Duration,
    ) -> Option<GroupWeights> {
        // A split has divided the load of a partition.
        if self.rates.len() != partitions as usize {
            *self = Self::default();
        }
        let elapsed_ms =
            ((now - std::mem::replace(&mut self.counted_at, now)).as_millis() as u64).max(1);
        let (earlier, mut weights) = (std::mem::take(&mut self.counts), GroupWeights::new());
        for group in (1..=partitions).map(GroupId) {
            let replicas = status.group_replicas(group);
            self.counts.extend(
                replicas
                    .iter()
                    .map(|(node, it)| ((group, *node), it.events)),
            );
            // A replica that has restarted counts from 0 again.
            let added = replicas
                .iter()
                .filter_map(|(node, it)| it.events.checked_sub(*earlier.get(&(group, *node))?));
            let rates = self.rates.entry(group).or_default();
            rates.extend(
                added
                    .max()
                    .map(|events| events.saturating_mul(1_000) / elapsed_ms),
            );
            rates.drain(..rates.len().saturating_sub(RATES_MAX));
            if let Some(bytes) = replicas.values().map(|it| it.disk_bytes).max()
                && rates.len() >= RATES_MIN
            {
                let events_per_second = *Vec::from(rates.clone())
                    .select_nth_unstable(rates.len() / 2)
                    .1;
                weights.insert(
                    group,
                    GroupWeight {
                        events_per_second,
                        bytes,
                    },
                );
            }
        }
        (weights.len() == partitions as usize).then_some(weights)
    }
}

#[cfg(test)]
mod tests {
    use ringtail_proto::wire::peer::{GroupLook, NodeLookReply};

    use super::*;

    #[test]
    fn the_rate_ignores_a_restart_and_a_single_burst() {
        let mut measurements = Measurements::default();
        let polls = [
            (0, 5_000),
            (10, 6_000),
            (20, 300),
            (30, 900_300),
            (40, 901_500),
        ];
        let weights = polls.map(|(seconds, events)| {
            let groups = vec![GroupLook {
                group: 1,
                events,
                disk_bytes: 7,
                ..GroupLook::default()
            }];
            let nodes = [(
                NodeId(1),
                Ok(NodeLookReply {
                    groups,
                    ..NodeLookReply::default()
                }),
            )]
            .into();
            measurements
                .add(&ClusterStatus { nodes }, 1, Duration::from_secs(seconds))?
                .remove(&GroupId(1))
        });
        let expected = GroupWeight {
            events_per_second: 120,
            bytes: 7,
        };
        assert_eq!(weights, [None, None, None, None, Some(expected)]);
    }
}

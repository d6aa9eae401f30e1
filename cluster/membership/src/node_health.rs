//! The node health that determines whether a node should lead: its clock, which provides leader timestamps; its free
//! disk space, without which it cannot accept events; the faults of its replicas; and whether it is shutting down.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use futures::future::join_all;
use parking_lot::Mutex;
use ringtail_checkpoint::FreeSpace;
use ringtail_peers::{PeerState, Peers};
use ringtail_proto::{
    GroupId, NodeId, UnixMillis,
    wire::peer::{LeavingRequest, VitalsReply, look_client::LookClient},
};
use ringtail_router::IngestGate;
use ringtail_runtime::{Clock, ticker};
use tokio::time::timeout;

use crate::{
    lifecycle::{LifecycleState, NodeLifecycle},
    membership_guard::MembershipGuard,
    replica_faults::{ReplicaFaults, SiteFaults},
};

/// The maximum clock offset from the other nodes. A node beyond it only leads if no other node can.
const OFFSET_MS_MAX: i64 = 500;
/// The interval between health polls.
const INTERVAL: Duration = Duration::from_secs(5);
/// The maximum round-trip time. A slower response is too imprecise to measure the clock offset.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(300);
/// How long a measurement remains valid.
const MEASUREMENT_TTL: Duration = Duration::from_secs(60);
/// The number of consecutive polls in which a peer must fail to connect to this node. One is normal after a restart.
const UNREACHABLE_POLLS_MIN: u32 = 2;
/// How long a stopping node waits for its peers to acknowledge the shutdown notice.
const SHUTDOWN_NOTICE_TIMEOUT: Duration = Duration::from_millis(500);

/// Tracks the health of this node and the last reported health of its peers.
pub struct NodeHealthMonitor {
    node: NodeId,
    clock: Arc<dyn Clock>,
    gate: Arc<IngestGate>,
    health: Arc<NodeLifecycle>,
    free_space: Arc<dyn FreeSpace>,
    /// The free disk space that this node needs to purge erased data from its store.
    erasure_required_bytes: AtomicU64,
    replica_faults: Mutex<ReplicaFaults>,
    site_faults: Mutex<SiteFaults>,
    samples: Mutex<BTreeMap<NodeId, HealthSample>>,
}

#[derive(Clone, Default)]
struct HealthSample {
    /// How far the peer's clock is ahead of this node's, or `None` if it was not measured.
    offset_ms: Option<i64>,
    is_storage_full: bool,
    is_stopping: bool,
    is_unfit: bool,
    /// The number of consecutive polls in which the peer could not connect to this node.
    unreachable_polls: u32,
    replica_faults: ReplicaFaults,
    site_faults: SiteFaults,
    erasure_required_bytes: u64,
    disk_free_bytes: Option<u64>,
    spool_files: u64,
    missing_files: MissingArchiveFiles,
    failures: ExportFailures,
    at: Duration,
}

/// The errors of a node's mirror and archive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExportFailures {
    /// The current mirror error.
    pub mirror: Option<String>,
    /// The current archive error.
    pub archive: Option<String>,
}

/// The numbers of archive files that a node's replicas lack.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MissingArchiveFiles {
    /// The files that the node is still trying to copy.
    pub waiting: u64,
    /// The files that no peer has.
    pub lost: u64,
}

impl NodeHealthMonitor {
    /// Creates the tracker. It knows no other node until the first poll.
    pub fn new(
        node: NodeId,
        clock: Arc<dyn Clock>,
        gate: Arc<IngestGate>,
        health: Arc<NodeLifecycle>,
        free_space: Arc<dyn FreeSpace>,
    ) -> Self {
        Self {
            node,
            clock,
            gate,
            health,
            free_space,
            erasure_required_bytes: AtomicU64::new(0),
            replica_faults: Mutex::default(),
            site_faults: Mutex::default(),
            samples: Mutex::default(),
        }
    }

    /// Polls the peers' health periodically. Runs until aborted.
    pub async fn run(self: Arc<Self>, peers: Peers, membership_guard: Arc<MembershipGuard>) {
        let mut ticks = ticker(INTERVAL);
        loop {
            ticks.tick().await;
            let reachable = peers.nodes().into_iter();
            let reachable = reachable.filter(|node| peers.state(*node) == PeerState::Reached);
            join_all(reachable.map(|node| self.poll(&peers, &membership_guard, node))).await;
            let known = peers.nodes();
            self.samples.lock().retain(|node, _| known.contains(node));
            if let Some(own_ms) = self.own_offset_ms() {
                let seconds = own_ms as f64 / 1_000.0;
                metrics::gauge!("ringtail_replicate_clock_offset_seconds").set(seconds);
                // The metric's former name, which dashboards may still use.
                metrics::gauge!("ringtail_replicate_clock_offset_ms").set(own_ms as f64);
            }
        }
    }

    async fn poll(&self, peers: &Peers, membership_guard: &MembershipGuard, node: NodeId) {
        let begin = self.clock.elapsed();
        let result = timeout(ROUND_TRIP_MAX, membership_guard.poll(peers, node)).await;
        let round_trip = self.clock.elapsed().saturating_sub(begin);
        let now = self.clock.now();
        if let (Ok(Some(reply)), true) = (result, round_trip < ROUND_TRIP_MAX) {
            let half_ms = round_trip.as_millis() as i64 / 2;
            let offset_ms = reply.unix_ms.saturating_add(half_ms).saturating_sub(now.0);
            self.record(node, offset_ms, &reply);
        }
    }

    fn record(&self, node: NodeId, offset_ms: i64, reply: &VitalsReply) {
        let previous = self.recent_sample(node).unwrap_or_default();
        let sample = HealthSample {
            offset_ms: Some(offset_ms),
            is_unfit: reply.is_unfit,
            unreachable_polls: if reply.is_caller_unreachable {
                previous.unreachable_polls.saturating_add(1)
            } else {
                0
            },
            replica_faults: reply.into(),
            site_faults: reply.into(),
            is_storage_full: reply.is_storage_full,
            is_stopping: reply.is_stopping,
            erasure_required_bytes: reply.erasing_wants_bytes,
            disk_free_bytes: reply.disk_free_bytes,
            spool_files: reply.spool_files,
            missing_files: MissingArchiveFiles {
                waiting: reply.archive_files_waiting,
                lost: reply.archive_files_lost,
            },
            failures: ExportFailures {
                mirror: non_empty(&reply.mirror_failure),
                archive: non_empty(&reply.archive_failure),
            },
            at: self.clock.elapsed(),
        };
        self.samples.lock().insert(node, sample);
    }

    /// Returns this node's health as reported to its peers.
    pub fn local_health(&self) -> VitalsReply {
        let (faults, site_faults) = (self.own_faults(), self.site_faults(self.node));
        let ids = |groups: BTreeSet<GroupId>| groups.into_iter().map(|group| group.0).collect();
        VitalsReply {
            unix_ms: self.clock.now().0,
            is_unfit: self.is_unfit(),
            damaged_groups: ids(faults.damaged),
            incomplete_groups: ids(faults.incomplete),
            has_damaged_log: faults.has_damaged_log,
            is_unreachable: faults.is_unreachable,
            failing_sites: site_faults.failing_sites,
            differing_groups: ids(site_faults.differing),
            is_storage_full: self.gate.is_storage_full(),
            is_stopping: self.is_stopping(),
            erasing_wants_bytes: self.erasure_required_bytes.load(Ordering::Relaxed),
            disk_free_bytes: self.free_space.free_bytes().ok(),
            ..VitalsReply::default()
        }
    }

    fn is_unfit(&self) -> bool {
        self.clock.is_jump_pending() || !self.own_faults().is_healthy()
    }

    fn own_faults(&self) -> ReplicaFaults {
        ReplicaFaults {
            is_unreachable: self.is_unreachable_for_a_peer(),
            ..self.replica_faults.lock().clone()
        }
    }

    /// Returns true if this node's replicas are not healthy, and those of another node are. Only then does it help to
    /// send requests elsewhere.
    pub fn is_worse_than_a_peer(&self) -> bool {
        let is_better = |sample: &HealthSample| {
            self.is_recent(sample) && !sample.is_stopping && sample.replica_faults.is_healthy()
        };
        !self.own_faults().is_healthy() && self.samples.lock().values().any(is_better)
    }

    /// Changes the faults that this node reports of its sites.
    pub fn update_site_faults(&self, update: impl FnOnce(&mut SiteFaults)) {
        update(&mut self.site_faults.lock());
    }

    /// Returns the faults that a node has last reported of its sites.
    pub fn site_faults(&self, node: NodeId) -> SiteFaults {
        if node == self.node {
            self.site_faults.lock().clone()
        } else {
            self.recent_sample(node).unwrap_or_default().site_faults
        }
    }

    fn is_stopping(&self) -> bool {
        self.health.state() >= LifecycleState::Draining
    }

    /// Returns `true` if a peer that this node reaches cannot connect to this node.
    fn is_unreachable_for_a_peer(&self) -> bool {
        let samples = self.samples.lock();
        let mut recent = samples.values().filter(|sample| self.is_recent(sample));
        recent.any(|sample| sample.unreachable_polls >= UNREACHABLE_POLLS_MIN)
    }

    pub(crate) fn set_replica_faults(&self, faults: ReplicaFaults) {
        *self.replica_faults.lock() = faults;
    }

    /// Returns the faults of a node's replicas, or `None` if the node has not reported recently.
    pub fn replica_faults(&self, node: NodeId) -> Option<ReplicaFaults> {
        if node == self.node {
            Some(self.own_faults())
        } else {
            Some(self.recent_sample(node)?.replica_faults)
        }
    }

    /// Records the free disk space that an erasure is waiting for on this node, or 0 if there is enough.
    pub fn set_erasure_required_bytes(&self, bytes: u64) {
        self.erasure_required_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Returns the free disk space that an erasure is waiting for on a node, or 0 if it is not waiting or its health is
    /// unknown.
    pub fn erasure_required_bytes(&self, node: NodeId) -> u64 {
        if node == self.node {
            return self.local_health().erasing_wants_bytes;
        }
        let sample = self.recent_sample(node);
        sample.map_or(0, |sample| sample.erasure_required_bytes)
    }

    /// Notifies the peers that this node is shutting down, ahead of their next poll.
    pub async fn announce_shutdown(&self, peers: &Peers) {
        let channels = peers
            .nodes()
            .into_iter()
            .filter_map(|node| peers.channel(node));
        let notifications = channels.map(async |channel| {
            let reply = LookClient::new(channel).leaving(LeavingRequest {}).await;
            if let Err(status) = reply {
                tracing::debug!(%status, "cannot notify a peer of the shutdown");
            }
        });
        // Peers that miss the notice find out at their next poll.
        let _ = timeout(SHUTDOWN_NOTICE_TIMEOUT, join_all(notifications)).await;
    }

    /// Records that a peer is shutting down.
    pub fn record_shutdown(&self, node: NodeId) {
        let sample = HealthSample {
            is_stopping: true,
            at: self.clock.elapsed(),
            ..self.recent_sample(node).unwrap_or_default()
        };
        self.samples.lock().insert(node, sample);
    }

    /// Returns `false` if the node was last known to be unhealthy in any of the ways that this module tracks.
    pub(crate) fn may_lead(&self, node: NodeId) -> bool {
        !self.is_clock_skewed(node) && !self.declines_to_lead(node)
    }

    fn declines_to_lead(&self, node: NodeId) -> bool {
        if node == self.node {
            return self.gate.is_storage_full() || self.is_stopping() || self.is_unfit();
        }
        self.recent_sample(node)
            .is_some_and(|sample| sample.is_storage_full || sample.is_stopping || sample.is_unfit)
    }

    /// Returns `true` if the node's disk is known to be too full to accept events.
    pub fn is_full(&self, node: NodeId) -> bool {
        if node == self.node {
            self.gate.is_storage_full()
        } else {
            self.recent_sample(node)
                .is_some_and(|sample| sample.is_storage_full)
        }
    }

    /// Returns the free space on a node's data disk, if known.
    pub fn disk_free_bytes(&self, node: NodeId) -> Option<u64> {
        if node == self.node {
            self.free_space.free_bytes().ok()
        } else {
            self.recent_sample(node)?.disk_free_bytes
        }
    }

    /// Returns the number of spool files that a peer last reported.
    pub fn spool_files(&self, node: NodeId) -> u64 {
        self.recent_sample(node)
            .map_or(0, |sample| sample.spool_files)
    }

    /// Returns the archive files that a peer last reported as missing.
    pub fn missing_files(&self, node: NodeId) -> MissingArchiveFiles {
        self.recent_sample(node).unwrap_or_default().missing_files
    }

    /// Returns the mirror and archive errors that a peer reported.
    pub fn failures(&self, node: NodeId) -> ExportFailures {
        let sample = self.recent_sample(node);
        sample.map_or_else(ExportFailures::default, |sample| sample.failures)
    }

    /// Returns when a node last reported its health, by the local clock, or `None` if it has not done so since this
    /// node started.
    pub fn last_response_time(&self, node: NodeId) -> Option<UnixMillis> {
        let now = self.clock.now();
        if node == self.node {
            return Some(now);
        }
        let sample = self.samples.lock().get(&node).cloned()?;
        let ago = self.clock.elapsed().saturating_sub(sample.at);
        Some(UnixMillis(now.0.saturating_sub(ago.as_millis() as i64)))
    }

    /// Returns the latest measurement of a node, unless it has expired.
    fn recent_sample(&self, node: NodeId) -> Option<HealthSample> {
        let sample = self.samples.lock().get(&node).cloned();
        sample.filter(|sample| self.is_recent(sample))
    }

    fn is_recent(&self, sample: &HealthSample) -> bool {
        self.clock.elapsed().saturating_sub(sample.at) < MEASUREMENT_TTL
    }

    /// Returns how far a node's clock is ahead of this node's, or `None` without a recent measurement.
    pub fn offset_ms(&self, node: NodeId) -> Option<i64> {
        self.offsets().get(&node).copied()
    }

    /// Returns the number of nodes, including this one, whose clocks agree with this node's.
    pub(crate) fn agreeing_clocks(&self) -> usize {
        let offsets = self.offsets().into_values();
        offsets
            .filter(|offset_ms| offset_ms.saturating_abs() <= OFFSET_MS_MAX)
            .count()
    }

    /// Returns how far this node's clock is ahead of its peers' clocks.
    fn own_offset_ms(&self) -> Option<i64> {
        offset_from_others(self.node, &self.offsets())
    }

    /// Returns `true` if a node's clock is too far from its peers' clocks, and `false` if there are no measurements.
    fn is_clock_skewed(&self, node: NodeId) -> bool {
        offset_from_others(node, &self.offsets())
            .is_some_and(|offset_ms| offset_ms.saturating_abs() > OFFSET_MS_MAX)
    }

    /// Returns the offsets of all clocks relative to this node's.
    fn offsets(&self) -> BTreeMap<NodeId, i64> {
        let sample = self.samples.lock();
        let recent = sample.iter().filter(|(_, sample)| self.is_recent(sample));
        let others = recent.filter_map(|(node, sample)| Some((*node, sample.offset_ms?)));
        others.chain([(self.node, 0)]).collect()
    }
}

/// Returns a node's clock offset from the median of the other clocks. With two middle values, the closer one is used,
/// in the node's favor.
fn offset_from_others(node: NodeId, offsets: &BTreeMap<NodeId, i64>) -> Option<i64> {
    let own_ms = *offsets.get(&node)?;
    let others = offsets.iter().filter(|(other, _)| **other != node);
    let mut differences: Vec<i64> = others
        .map(|(_, other_ms)| own_ms.saturating_sub(*other_ms))
        .collect();
    differences.sort_unstable();
    let middle = differences.len().checked_sub(1)? / 2;
    let middles = differences.get(middle..=differences.len() / 2)?;
    middles
        .iter()
        .copied()
        .min_by_key(|offset_ms| offset_ms.saturating_abs())
}

fn non_empty(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use std::io;

    use ringtail_runtime::FixedClock;

    use super::*;

    fn check(offsets: &[(u64, i64)], skewed: &[u64]) {
        let offsets = offsets
            .iter()
            .map(|(node, ms)| (NodeId(*node), *ms))
            .collect();
        let is_skewed = |node: &&NodeId| {
            offset_from_others(**node, &offsets)
                .is_some_and(|ms: i64| ms.saturating_abs() > OFFSET_MS_MAX)
        };
        let found: Vec<u64> = offsets
            .keys()
            .filter(is_skewed)
            .map(|node| node.0)
            .collect();
        assert_eq!(found, skewed, "{offsets:?}");
    }

    #[test]
    fn outlier_clock_is_detected_from_any_node() {
        check(&[(1, 0), (2, 10), (3, -20)], &[]);
        check(&[(1, 0), (2, 5_000), (3, 5_010)], &[1]);
        check(&[(1, 0), (2, 20), (3, 180_000)], &[3]);
        check(&[(1, 0), (2, 20), (3, -180_000)], &[3]);
        check(&[(1, 0), (2, 20), (3, -600), (4, 10), (5, 0)], &[3]);
        // With two nodes, the wrong clock cannot be identified.
        check(&[(1, 0), (2, 5_000)], &[1, 2]);
        check(&[(1, 0)], &[]);
        // The same holds for three clocks that all disagree.
        check(&[(1, 0), (2, i64::MAX), (3, i64::MIN)], &[1, 2, 3]);
    }

    struct Disk;

    impl FreeSpace for Disk {
        fn free_bytes(&self) -> io::Result<u64> {
            Ok(7)
        }
    }

    fn node_health(clock: &Arc<FixedClock>) -> NodeHealthMonitor {
        let (gate, health) = (Arc::default(), Arc::default());
        NodeHealthMonitor::new(NodeId(1), clock.clone(), gate, health, Arc::new(Disk))
    }

    fn health_reply(is_storage_full: bool, is_stopping: bool) -> VitalsReply {
        VitalsReply {
            is_storage_full,
            is_stopping,
            ..VitalsReply::default()
        }
    }

    fn eligibility(monitor: &NodeHealthMonitor) -> [bool; 3] {
        [1, 2, 3].map(|node| monitor.may_lead(NodeId(node)))
    }

    #[test]
    fn old_measurements_expire() {
        let clock = Arc::new(FixedClock::new(UnixMillis(100_000)));
        let monitor = node_health(&clock);
        for node in [2, 3] {
            monitor.record(NodeId(node), 5_000, &health_reply(false, false));
        }
        assert!(monitor.is_clock_skewed(NodeId(1)) && !monitor.is_clock_skewed(NodeId(2)));
        assert_eq!(monitor.own_offset_ms(), Some(-5_000));
        assert_eq!(monitor.offset_ms(NodeId(2)), Some(5_000));
        clock.advance(Duration::from_secs(61));
        assert!(!monitor.is_clock_skewed(NodeId(1)));
        assert_eq!(monitor.own_offset_ms(), None);
    }

    #[test]
    fn unresponsive_node_keeps_its_response_time_but_not_its_disk_space() {
        let clock = Arc::new(FixedClock::new(UnixMillis(100_000)));
        let monitor = node_health(&clock);
        let reply = VitalsReply {
            disk_free_bytes: Some(5),
            ..VitalsReply::default()
        };
        monitor.record(NodeId(2), 0, &reply);
        let disks = |monitor: &NodeHealthMonitor| {
            [1, 2, 3].map(|node| monitor.disk_free_bytes(NodeId(node)))
        };
        assert_eq!(disks(&monitor), [Some(7), Some(5), None]);
        clock.advance(Duration::from_secs(300));
        assert_eq!(disks(&monitor), [Some(7), None, None]);
        let response_times = [1, 2, 3].map(|node| monitor.last_response_time(NodeId(node)));
        let expected = [Some(UnixMillis(400_000)), Some(UnixMillis(100_000)), None];
        assert_eq!(response_times, expected);
    }

    #[test]
    fn node_does_not_lead_while_it_is_damaged_or_a_peer_cannot_connect_to_it() {
        let monitor = node_health(&Arc::new(FixedClock::new(UnixMillis(100_000))));
        let reply = VitalsReply {
            is_caller_unreachable: true,
            damaged_groups: vec![4],
            is_unfit: true,
            ..VitalsReply::default()
        };
        monitor.record(NodeId(2), 0, &reply);
        assert_eq!(eligibility(&monitor), [true, false, true]);
        monitor.record(NodeId(2), 0, &reply);
        // Node 3 is in the same state, and the peers that can connect to it learn that from its reply.
        monitor.record(NodeId(3), 0, &monitor.local_health());
        assert_eq!(eligibility(&monitor), [false, false, false]);
        monitor.record(NodeId(2), 0, &VitalsReply::default());
        assert_eq!(eligibility(&monitor), [true, true, false]);
    }

    #[test]
    fn every_fault_of_a_replica_ends_leadership_and_reaches_the_peers() {
        let faults: [fn(&mut ReplicaFaults); 4] = [
            |faults| faults.damaged = [GroupId(1)].into(),
            |faults| faults.incomplete = [GroupId(1)].into(),
            |faults| faults.has_damaged_log = true,
            |faults| faults.lacks_archive_files = true,
        ];
        for add_fault in faults {
            let monitor = node_health(&Arc::new(FixedClock::new(UnixMillis(100_000))));
            let mut faults = ReplicaFaults::default();
            add_fault(&mut faults);
            monitor.set_replica_faults(faults.clone());
            let reply = VitalsReply {
                archive_files_waiting: faults.lacks_archive_files.into(),
                ..monitor.local_health()
            };
            monitor.record(NodeId(2), 0, &reply);
            assert_eq!(monitor.replica_faults(NodeId(2)), Some(faults));
            assert_eq!(eligibility(&monitor), [false, false, true]);
            assert!(!monitor.is_worse_than_a_peer());
            monitor.record(NodeId(3), 0, &VitalsReply::default());
            assert!(monitor.is_worse_than_a_peer());
        }
    }

    #[test]
    fn node_with_a_full_disk_does_not_lead() {
        let clock = Arc::new(FixedClock::new(UnixMillis(100_000)));
        let monitor = node_health(&clock);
        monitor.record(NodeId(2), 0, &health_reply(true, false));
        monitor.record(NodeId(3), 0, &health_reply(false, false));
        assert_eq!(eligibility(&monitor), [true, false, true]);
        let full =
            |monitor: &NodeHealthMonitor| [1, 2, 3].map(|node| monitor.is_full(NodeId(node)));
        assert_eq!(full(&monitor), [false, true, false]);
        monitor.gate.set_storage_full(true);
        assert_eq!(full(&monitor), [true, true, false]);
        monitor.record(NodeId(2), 0, &health_reply(false, false));
        assert_eq!(eligibility(&monitor), [false, true, true]);
        monitor.record(NodeId(3), 0, &health_reply(true, false));
        clock.advance(Duration::from_secs(61));
        monitor.gate.set_storage_full(false);
        assert_eq!(eligibility(&monitor), [true, true, true]);
    }

    #[test]
    fn a_node_that_is_about_to_stop_does_not_lead() {
        let clock = Arc::new(FixedClock::new(UnixMillis(100_000)));
        let monitor = node_health(&clock);
        monitor.record(NodeId(2), 40, &health_reply(false, false));
        // A shutdown notice does not change the clock measurement.
        monitor.record_shutdown(NodeId(2));
        assert_eq!(eligibility(&monitor), [true, false, true]);
        assert_eq!(monitor.offset_ms(NodeId(2)), Some(40));
        monitor.record_shutdown(NodeId(3));
        assert_eq!(monitor.offset_ms(NodeId(3)), None);
        // The next measurement shows that the node is back.
        monitor.record(NodeId(2), 0, &health_reply(false, false));
        monitor.record(NodeId(3), 0, &health_reply(false, true));
        assert_eq!(eligibility(&monitor), [true, true, false]);
        monitor.health.advance(LifecycleState::Draining);
        assert!(monitor.local_health().is_stopping);
        assert_eq!(eligibility(&monitor), [false, true, false]);
    }
}

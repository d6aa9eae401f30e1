//! What decides whether a node should lead: its clock, which stamps what a leader writes, its disk, without which a
//! leader takes nothing, and whether it is about to stop.

use std::{
    collections::BTreeMap,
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
    NodeId, UnixMillis,
    wire::peer::{LeavingRequest, VitalsReply, look_client::LookClient},
};
use ringtail_router::IngestGate;
use ringtail_runtime::{Clock, ticker};
use tokio::time::timeout;

use crate::{
    lifecycle::{Health, NodeState},
    standing::Standing,
};

/// How far a clock may be from the others'. A node beyond it leads nothing while somebody else can.
const OFFSET_MS_MAX: i64 = 500;
/// How often the others are asked.
const INTERVAL: Duration = Duration::from_secs(5);
/// An answer that took longer says too little about the time at which it was given.
const ROUND_TRIP_MAX: Duration = Duration::from_millis(300);
/// What was measured is believed for so long.
const BELIEVED_FOR: Duration = Duration::from_secs(60);
/// How long a node that stops waits for the others to take note of it.
const LEAVING_WAIT_MAX: Duration = Duration::from_millis(500);

/// How the other nodes are, as they told this one, and how it is itself.
pub struct Vitals {
    node: NodeId,
    clock: Arc<dyn Clock>,
    gate: Arc<IngestGate>,
    health: Arc<Health>,
    free: Arc<dyn FreeSpace>,
    /// What has to be free before this node can erase what was removed from its store.
    erasing_wants_bytes: AtomicU64,
    measured: Mutex<BTreeMap<NodeId, Measured>>,
}

#[derive(Clone, Default)]
struct Measured {
    /// By how much it is ahead of this node's; none when that was not measured.
    offset_ms: Option<i64>,
    is_storage_full: bool,
    is_stopping: bool,
    erasing_wants_bytes: u64,
    disk_free_bytes: Option<u64>,
    failures: Failures,
    at: Duration,
}

/// Why a node leaves undone what is done behind the log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Failures {
    /// Of its mirror.
    pub mirror: Option<String>,
    /// Of its archive.
    pub archive: Option<String>,
}

impl Vitals {
    /// Creates the tracker. It knows no other node until the first poll.
    pub fn new(
        node: NodeId,
        clock: Arc<dyn Clock>,
        gate: Arc<IngestGate>,
        health: Arc<Health>,
        free: Arc<dyn FreeSpace>,
    ) -> Self {
        Self {
            node,
            clock,
            gate,
            health,
            free,
            erasing_wants_bytes: AtomicU64::new(0),
            measured: Mutex::default(),
        }
    }

    /// Runs until it is aborted.
    pub async fn measure(self: Arc<Self>, peers: Peers, standing: Arc<Standing>) {
        let mut ticks = ticker(INTERVAL);
        loop {
            ticks.tick().await;
            let reached = peers.nodes().into_iter();
            let reached = reached.filter(|node| peers.state(*node) == PeerState::Reached);
            join_all(reached.map(|node| self.ask(&peers, &standing, node))).await;
            let known = peers.nodes();
            self.measured.lock().retain(|node, _| known.contains(node));
            if let Some(own_ms) = self.own_offset_ms() {
                let seconds = own_ms as f64 / 1_000.0;
                metrics::gauge!("ringtail_replicate_clock_offset_seconds").set(seconds);
                // Its former name, which dashboards may still ask for.
                metrics::gauge!("ringtail_replicate_clock_offset_ms").set(own_ms as f64);
            }
        }
    }

    async fn ask(&self, peers: &Peers, standing: &Standing, node: NodeId) {
        let begin = self.clock.elapsed();
        let asked = timeout(ROUND_TRIP_MAX, standing.ask(peers, node)).await;
        let round_trip = self.clock.elapsed().saturating_sub(begin);
        let now = self.clock.now();
        if let (Ok(Some(told)), true) = (asked, round_trip < ROUND_TRIP_MAX) {
            let half_ms = round_trip.as_millis() as i64 / 2;
            let offset_ms = told.unix_ms.saturating_add(half_ms).saturating_sub(now.0);
            self.note(node, offset_ms, &told);
        }
    }

    fn note(&self, node: NodeId, offset_ms: i64, told: &VitalsReply) {
        let measured = Measured {
            offset_ms: Some(offset_ms),
            is_storage_full: told.is_storage_full,
            is_stopping: told.is_stopping,
            erasing_wants_bytes: told.erasing_wants_bytes,
            disk_free_bytes: told.disk_free_bytes,
            failures: Failures {
                mirror: some(&told.mirror_failure),
                archive: some(&told.archive_failure),
            },
            at: self.clock.elapsed(),
        };
        self.measured.lock().insert(node, measured);
    }

    /// This node, as it tells the others.
    pub fn own(&self) -> VitalsReply {
        VitalsReply {
            unix_ms: self.clock.now().0,
            is_storage_full: self.gate.is_storage_full(),
            is_stopping: self.health.state() >= NodeState::Draining,
            erasing_wants_bytes: self.erasing_wants_bytes.load(Ordering::Relaxed),
            disk_free_bytes: self.free.free_bytes().ok(),
            ..VitalsReply::default()
        }
    }

    /// Takes note of the room that erasing needs on this node's disk; 0 when it has it.
    pub fn note_erasing_wants(&self, bytes: u64) {
        self.erasing_wants_bytes.store(bytes, Ordering::Relaxed);
    }

    /// What has to be free on a node's disk before it can go on erasing; 0 when it does not wait for that, or nothing is
    /// known of it.
    pub fn erasing_wants_bytes(&self, node: NodeId) -> u64 {
        if node == self.node {
            return self.own().erasing_wants_bytes;
        }
        let measured = self.believed(node);
        measured.map_or(0, |measured| measured.erasing_wants_bytes)
    }

    /// Tells the others that this node is about to stop, before they measure it.
    pub async fn take_leave(&self, peers: &Peers) {
        let channels = peers
            .nodes()
            .into_iter()
            .filter_map(|node| peers.channel(node));
        let telling = channels.map(async |channel| {
            let told = LookClient::new(channel).leaving(LeavingRequest {}).await;
            if let Err(status) = told {
                tracing::debug!(%status, "a node does not know that this one stops");
            }
        });
        // Whom it does not reach now finds out when it measures.
        let _ = timeout(LEAVING_WAIT_MAX, join_all(telling)).await;
    }

    /// A node has said that it is about to stop.
    pub fn note_leaving(&self, node: NodeId) {
        let measured = Measured {
            is_stopping: true,
            at: self.clock.elapsed(),
            ..self.believed(node).unwrap_or_default()
        };
        self.measured.lock().insert(node, measured);
    }

    /// False for a node whose clock is off, whose disk is full or that is about to stop, as long as nothing newer is known
    /// of it.
    pub(crate) fn may_lead(&self, node: NodeId) -> bool {
        !self.is_off(node) && !self.has_no_room_or_time(node)
    }

    fn has_no_room_or_time(&self, node: NodeId) -> bool {
        if node == self.node {
            let own = self.own();
            return own.is_storage_full || own.is_stopping;
        }
        self.believed(node)
            .is_some_and(|measured| measured.is_storage_full || measured.is_stopping)
    }

    /// True for a node whose disk has no room for events, as far as is known.
    pub fn is_full(&self, node: NodeId) -> bool {
        match node == self.node {
            true => self.gate.is_storage_full(),
            false => self
                .believed(node)
                .is_some_and(|measured| measured.is_storage_full),
        }
    }

    /// What is free on the disk of a node's data, as far as is known.
    pub fn disk_free_bytes(&self, node: NodeId) -> Option<u64> {
        match node == self.node {
            true => self.free.free_bytes().ok(),
            false => self.believed(node)?.disk_free_bytes,
        }
    }

    /// What another node has told of its failures.
    pub fn failures(&self, node: NodeId) -> Failures {
        let measured = self.believed(node);
        measured.map_or_else(Failures::default, |measured| measured.failures)
    }

    /// When a node last told how it is, by this one's clock; none when it has not since this one was started.
    pub fn answered(&self, node: NodeId) -> Option<UnixMillis> {
        let now = self.clock.now();
        if node == self.node {
            return Some(now);
        }
        let measured = self.measured.lock().get(&node).cloned()?;
        let ago = self.clock.elapsed().saturating_sub(measured.at);
        Some(UnixMillis(now.0.saturating_sub(ago.as_millis() as i64)))
    }

    /// What was measured of a node, unless that is too long ago.
    fn believed(&self, node: NodeId) -> Option<Measured> {
        let measured = self.measured.lock().get(&node).cloned();
        measured.filter(|measured| self.is_believed(measured))
    }

    fn is_believed(&self, measured: &Measured) -> bool {
        self.clock.elapsed().saturating_sub(measured.at) < BELIEVED_FOR
    }

    /// By how much a node's clock is ahead of this node's; none when that was not measured of late.
    pub fn offset_ms(&self, node: NodeId) -> Option<i64> {
        self.offsets().get(&node).copied()
    }

    /// By how much this node's clock is ahead of the others'.
    fn own_offset_ms(&self) -> Option<i64> {
        offset_from_others(self.node, &self.offsets())
    }

    /// True when a node's clock is too far from those of its peers. Nobody is while nothing is known.
    fn is_off(&self, node: NodeId) -> bool {
        offset_from_others(node, &self.offsets())
            .is_some_and(|offset_ms| offset_ms.saturating_abs() > OFFSET_MS_MAX)
    }

    /// All clocks, relative to this node's.
    fn offsets(&self) -> BTreeMap<NodeId, i64> {
        let measured = self.measured.lock();
        let believed = measured
            .iter()
            .filter(|(_, measured)| self.is_believed(measured));
        let others = believed.filter_map(|(node, measured)| Some((*node, measured.offset_ms?)));
        others.chain([(self.node, 0)]).collect()
    }
}

/// How far a node's clock is from the median of the others'; of two in the middle the one counts that is closer to it:
/// in doubt a clock is right.
fn offset_from_others(node: NodeId, offsets: &BTreeMap<NodeId, i64>) -> Option<i64> {
    let own_ms = *offsets.get(&node)?;
    let others = offsets.iter().filter(|(other, _)| **other != node);
    let mut apart: Vec<i64> = others
        .map(|(_, other_ms)| own_ms.saturating_sub(*other_ms))
        .collect();
    apart.sort_unstable();
    let middle = apart.len().checked_sub(1)? / 2;
    let middles = apart.get(middle..=apart.len() / 2)?;
    middles
        .iter()
        .copied()
        .min_by_key(|offset_ms| offset_ms.saturating_abs())
}

fn some(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use std::{
        io,
        sync::atomic::{AtomicU64, Ordering},
    };

    use super::*;

    fn check(offsets: &[(u64, i64)], off: &[u64]) {
        let offsets = offsets
            .iter()
            .map(|(node, ms)| (NodeId(*node), *ms))
            .collect();
        let is_off = |node: &&NodeId| {
            offset_from_others(**node, &offsets)
                .is_some_and(|ms: i64| ms.saturating_abs() > OFFSET_MS_MAX)
        };
        let found: Vec<u64> = offsets.keys().filter(is_off).map(|node| node.0).collect();
        assert_eq!(found, off, "{offsets:?}");
    }

    #[test]
    fn the_one_clock_that_is_apart_is_off_whoever_measures() {
        check(&[(1, 0), (2, 10), (3, -20)], &[]);
        check(&[(1, 0), (2, 5_000), (3, 5_010)], &[1]);
        check(&[(1, 0), (2, 20), (3, 180_000)], &[3]);
        check(&[(1, 0), (2, 20), (3, -180_000)], &[3]);
        check(&[(1, 0), (2, 20), (3, -600), (4, 10), (5, 0)], &[3]);
        // Of two nobody knows which is wrong.
        check(&[(1, 0), (2, 5_000)], &[1, 2]);
        check(&[(1, 0)], &[]);
        // Of three that all disagree neither.
        check(&[(1, 0), (2, i64::MAX), (3, i64::MIN)], &[1, 2, 3]);
    }

    struct Told(AtomicU64);

    impl Clock for Told {
        fn now(&self) -> UnixMillis {
            UnixMillis(1_000 * self.0.load(Ordering::Relaxed) as i64)
        }

        fn elapsed(&self) -> Duration {
            Duration::from_secs(self.0.load(Ordering::Relaxed))
        }
    }

    struct Disk;

    impl FreeSpace for Disk {
        fn free_bytes(&self) -> io::Result<u64> {
            Ok(7)
        }
    }

    fn vitals(clock: &Arc<Told>) -> Vitals {
        let (gate, health) = (Arc::default(), Arc::default());
        Vitals::new(NodeId(1), clock.clone(), gate, health, Arc::new(Disk))
    }

    fn told(is_storage_full: bool, is_stopping: bool) -> VitalsReply {
        VitalsReply {
            is_storage_full,
            is_stopping,
            ..VitalsReply::default()
        }
    }

    fn leading(vitals: &Vitals) -> [bool; 3] {
        [1, 2, 3].map(|node| vitals.may_lead(NodeId(node)))
    }

    #[test]
    fn what_was_measured_long_ago_counts_no_longer() {
        let clock = Arc::new(Told(AtomicU64::new(100)));
        let vitals = vitals(&clock);
        for node in [2, 3] {
            vitals.note(NodeId(node), 5_000, &told(false, false));
        }
        assert!(vitals.is_off(NodeId(1)) && !vitals.is_off(NodeId(2)));
        assert_eq!(vitals.own_offset_ms(), Some(-5_000));
        assert_eq!(vitals.offset_ms(NodeId(2)), Some(5_000));
        clock.0.store(161, Ordering::Relaxed);
        assert!(!vitals.is_off(NodeId(1)));
        assert_eq!(vitals.own_offset_ms(), None);
    }

    #[test]
    fn of_a_silent_node_its_last_answer_is_known_and_its_disk_no_longer() {
        let clock = Arc::new(Told(AtomicU64::new(100)));
        let vitals = vitals(&clock);
        let told = VitalsReply {
            disk_free_bytes: Some(5),
            ..VitalsReply::default()
        };
        vitals.note(NodeId(2), 0, &told);
        let disks = |vitals: &Vitals| [1, 2, 3].map(|node| vitals.disk_free_bytes(NodeId(node)));
        assert_eq!(disks(&vitals), [Some(7), Some(5), None]);
        clock.0.store(400, Ordering::Relaxed);
        assert_eq!(disks(&vitals), [Some(7), None, None]);
        let answered = [1, 2, 3].map(|node| vitals.answered(NodeId(node)));
        let expect = [Some(UnixMillis(400_000)), Some(UnixMillis(100_000)), None];
        assert_eq!(answered, expect);
    }

    #[test]
    fn a_node_without_room_does_not_lead() {
        let clock = Arc::new(Told(AtomicU64::new(100)));
        let vitals = vitals(&clock);
        vitals.note(NodeId(2), 0, &told(true, false));
        vitals.note(NodeId(3), 0, &told(false, false));
        assert_eq!(leading(&vitals), [true, false, true]);
        let full = |vitals: &Vitals| [1, 2, 3].map(|node| vitals.is_full(NodeId(node)));
        assert_eq!(full(&vitals), [false, true, false]);
        vitals.gate.set_storage_full(true);
        assert_eq!(full(&vitals), [true, true, false]);
        vitals.note(NodeId(2), 0, &told(false, false));
        assert_eq!(leading(&vitals), [false, true, true]);
        vitals.note(NodeId(3), 0, &told(true, false));
        clock.0.store(161, Ordering::Relaxed);
        vitals.gate.set_storage_full(false);
        assert_eq!(leading(&vitals), [true, true, true]);
    }

    #[test]
    fn a_node_that_is_about_to_stop_does_not_lead() {
        let clock = Arc::new(Told(AtomicU64::new(100)));
        let vitals = vitals(&clock);
        vitals.note(NodeId(2), 40, &told(false, false));
        // By its own word, which says nothing about its clock.
        vitals.note_leaving(NodeId(2));
        assert_eq!(leading(&vitals), [true, false, true]);
        assert_eq!(vitals.offset_ms(NodeId(2)), Some(40));
        vitals.note_leaving(NodeId(3));
        assert_eq!(vitals.offset_ms(NodeId(3)), None);
        // It is back, as the next measurement tells.
        vitals.note(NodeId(2), 0, &told(false, false));
        vitals.note(NodeId(3), 0, &told(false, true));
        assert_eq!(leading(&vitals), [true, true, false]);
        vitals.health.advance(NodeState::Draining);
        assert!(vitals.own().is_stopping);
        assert_eq!(leading(&vitals), [false, true, false]);
    }
}

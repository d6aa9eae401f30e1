//! A simulated machine: the state of a node that outlives its process.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use parking_lot::Mutex;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use ringtail_checkpoint::MemoryStore;
use ringtail_log::FaultDisk;
use ringtail_proto::NodeId;

use super::clock::SimClock;

/// A simulated machine.
pub(crate) struct SimHost {
    /// The host's number. Its name is `node-NUMBER`.
    pub(crate) number: u64,
    pub(crate) clock: SimClock,
    pub(crate) has_slow_copies: bool,
    /// The checkpoint store, an in-memory store that loses unpersisted writes on power loss.
    pub(crate) store: MemoryStore,
    /// The virtual time of one log write and sync, in microseconds.
    pub(crate) sync_us: AtomicU64,
    disk: Mutex<FaultDisk>,
    is_full: AtomicBool,
    identity: Mutex<Option<SimIdentity>>,
}

/// The identity that a node persists when it joins.
#[derive(Clone)]
pub(crate) struct SimIdentity {
    pub(crate) node: NodeId,
    pub(crate) peers: BTreeMap<NodeId, String>,
}

impl SimHost {
    pub(crate) fn new(number: u64, seed: u64, has_slow_copies: bool) -> Arc<Self> {
        Arc::new(Self {
            number,
            has_slow_copies,
            clock: SimClock::new(seed ^ number << 32),
            store: MemoryStore::new(),
            sync_us: AtomicU64::new(1_000),
            disk: Mutex::default(),
            is_full: AtomicBool::new(false),
            identity: Mutex::default(),
        })
    }

    pub(crate) fn name(&self) -> String {
        format!("node-{}", self.number)
    }

    pub(crate) fn disk(&self) -> FaultDisk {
        self.disk.lock().clone()
    }

    pub(crate) fn identity(&self) -> Option<SimIdentity> {
        self.identity.lock().clone()
    }

    pub(crate) fn set_identity(&self, identity: SimIdentity) {
        *self.identity.lock() = Some(identity);
    }

    /// Makes the disk completely full, or frees it again.
    pub(crate) fn set_full(&self, is_full: bool) {
        self.is_full.store(is_full, Ordering::Relaxed);
        self.disk().set_free_bytes(is_full.then_some(0));
    }

    pub(crate) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }

    /// Loses some or all unsynced data, as chosen by the seed. The host's process must already be stopped.
    pub(crate) fn lose_power(&self, seed: u64) {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut disk = self.disk.lock();
        *disk = if random.random_bool(0.5) {
            disk.lose_power(random.random())
        } else {
            disk.lose_power_and_everything_unsynced()
        };
        drop(disk);
        self.store
            .crash(random.random_range(0..=self.store.unpersisted()));
        self.set_full(false);
    }
}

impl SimHost {
    pub(crate) fn set_sync_us(&self, sync_us: u64) {
        self.sync_us.store(sync_us, Ordering::Relaxed);
    }

    /// Makes the disk report syncs without performing them.
    pub(crate) fn lie_about_syncs(&self) {
        self.disk().lie_about_syncs();
    }
}

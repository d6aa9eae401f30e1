//! What statements may take: places and memory, by key and by node. The modules bound what the memory pool does not see.

pub(crate) mod expansion;
pub(crate) mod growth;
pub(crate) mod interrupt;
pub(crate) mod window;

use std::{
    collections::HashMap,
    fmt,
    sync::{
        Arc, Weak,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use datafusion::{
    common::{Result as EngineResult, resources_err},
    execution::{
        disk_manager::{DiskManagerBuilder, DiskManagerMode},
        memory_pool::{MemoryLimit, MemoryPool, MemoryReservation},
        runtime_env::{RuntimeEnv, RuntimeEnvBuilder},
    },
};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::error::{Kind, Result, unavailable};

/// Statements that run at once on a node; others wait.
const RUNNING_MAX: usize = 32;
const RUNNING_OF_KEY_MAX: usize = 8;
/// Statements of a key that run or wait.
const ASKED_OF_KEY_MAX: usize = 128;
/// Connections of a key to a node, by the Postgres protocol.
const CONNECTIONS_OF_KEY_MAX: usize = 64;

/// The shares of all keys that are in use.
pub(crate) struct Shares {
    running: Arc<Semaphore>,
    memory: Arc<Budget>,
    keys: Mutex<HashMap<u64, Weak<Share>>>,
}

/// What one key has of a node.
pub(crate) struct Share {
    asked: Arc<Semaphore>,
    running: Arc<Semaphore>,
    connections: Arc<Semaphore>,
    memory: Arc<Budget>,
}

/// A place of a statement or a connection, until it is dropped.
pub(crate) struct Place {
    pub(crate) share: Arc<Share>,
    gauge: metrics::Gauge,
    _permits: Vec<OwnedSemaphorePermit>,
}

impl Shares {
    pub(crate) fn new(memory_bytes_max: usize) -> Self {
        Self {
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            memory: Budget::new(memory_bytes_max, None),
            keys: Mutex::default(),
        }
    }

    pub(crate) fn of(&self, key: u64) -> Arc<Share> {
        let mut keys = self.keys.lock();
        if let Some(share) = keys.get(&key).and_then(Weak::upgrade) {
            return share;
        }
        keys.retain(|_, share| share.strong_count() > 0);
        let share = Arc::new(Share {
            asked: Arc::new(Semaphore::new(ASKED_OF_KEY_MAX)),
            running: Arc::new(Semaphore::new(RUNNING_OF_KEY_MAX)),
            connections: Arc::new(Semaphore::new(CONNECTIONS_OF_KEY_MAX)),
            memory: Budget::new(self.memory.bytes_max / 2, Some(Arc::clone(&self.memory))),
        });
        keys.insert(key, Arc::downgrade(&share));
        share
    }

    /// Waits until a statement of a key may run.
    pub(crate) async fn run(&self, key: u64) -> Result<Place> {
        let share = self.of(key);
        let asked = Arc::clone(&share.asked).try_acquire_owned().map_err(|_| {
            Kind::Overloaded.error(format!(
                "{ASKED_OF_KEY_MAX} statements of this key run or wait on this node already"
            ))
        })?;
        let mut permits = vec![asked];
        for places in [&share.running, &self.running] {
            let permit = Arc::clone(places).acquire_owned().await;
            permits.push(permit.map_err(unavailable)?);
        }
        let gauge = metrics::gauge!("ringtail_sql_statements_running");
        Ok(Place::new(share, permits, gauge))
    }

    pub(crate) fn connect(&self, key: u64) -> Result<Place> {
        let share = self.of(key);
        let permit = Arc::clone(&share.connections).try_acquire_owned();
        let permit = permit.map_err(|_| {
            Kind::Overloaded.error(format!(
                "this key has {CONNECTIONS_OF_KEY_MAX} connections to this node already"
            ))
        })?;
        let gauge = metrics::gauge!("ringtail_sql_connections");
        Ok(Place::new(share, vec![permit], gauge))
    }
}

impl Share {
    /// Where the key's statements run: within its memory, and without a disk to spill to.
    pub(crate) fn environment(self: &Arc<Self>) -> EngineResult<Arc<RuntimeEnv>> {
        let no_disk = DiskManagerBuilder::default().with_mode(DiskManagerMode::Disabled);
        RuntimeEnvBuilder::new()
            .with_memory_pool(Arc::clone(self) as Arc<dyn MemoryPool>)
            .with_disk_manager_builder(no_disk)
            .build_arc()
    }
}

impl Place {
    fn new(share: Arc<Share>, permits: Vec<OwnedSemaphorePermit>, gauge: metrics::Gauge) -> Self {
        gauge.increment(1);
        Self {
            share,
            gauge,
            _permits: permits,
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.gauge.decrement(1);
    }
}

/// Bytes that count against a limit, and against that of a larger whole.
struct Budget {
    bytes_max: usize,
    used: AtomicUsize,
    whole: Option<Arc<Self>>,
}

impl Budget {
    fn new(bytes_max: usize, whole: Option<Arc<Self>>) -> Arc<Self> {
        Arc::new(Self {
            bytes_max,
            used: AtomicUsize::new(0),
            whole,
        })
    }

    /// Takes the bytes in any case; false when they do not fit.
    fn take(&self, bytes: usize) -> bool {
        let fits = self.used.fetch_add(bytes, Relaxed).saturating_add(bytes) <= self.bytes_max;
        self.whole.as_ref().is_none_or(|whole| whole.take(bytes)) && fits
    }

    fn give_back(&self, bytes: usize) {
        self.used.fetch_sub(bytes, Relaxed);
        if let Some(whole) = &self.whole {
            whole.give_back(bytes);
        }
    }
}

impl MemoryPool for Share {
    fn name(&self) -> &str {
        "key"
    }

    fn grow(&self, _: &MemoryReservation, bytes: usize) {
        self.memory.take(bytes);
    }

    fn shrink(&self, _: &MemoryReservation, bytes: usize) {
        self.memory.give_back(bytes);
    }

    fn try_grow(&self, _: &MemoryReservation, bytes: usize) -> EngineResult<()> {
        if self.memory.take(bytes) {
            return Ok(());
        }
        self.memory.give_back(bytes);
        resources_err!("{self}")
    }

    fn reserved(&self) -> usize {
        self.memory.used.load(Relaxed)
    }

    fn memory_limit(&self) -> MemoryLimit {
        MemoryLimit::Finite(self.memory.bytes_max)
    }
}

impl fmt::Display for Share {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (used, most) = (self.reserved(), self.memory.bytes_max);
        write!(formatter, "{used} of the key's {most} bytes are used")
    }
}

impl fmt::Debug for Share {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

#[cfg(test)]
mod tests {
    use datafusion::execution::memory_pool::MemoryConsumer;
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn a_key_gets_half_of_the_memory_and_all_keys_the_whole() {
        let shares = Shares::new(100);
        let [first, same, second, third] = [1, 1, 2, 3].map(|key| {
            let pool: Arc<dyn MemoryPool> = shares.of(key);
            MemoryConsumer::new("test").register(&pool)
        });
        first.try_grow(50).unwrap();
        same.try_grow(1).unwrap_err();
        second.try_grow(50).unwrap();
        third.try_grow(1).unwrap_err();
        drop(first);
        third.try_grow(50).unwrap();
    }

    #[test]
    fn a_key_that_fills_its_places_waits_and_no_other() {
        let shares = Shares::new(0);
        let run = |key| shares.run(key).now_or_never().map(Result::unwrap);
        let mut places: Vec<Place> = std::iter::from_fn(|| run(1)).collect();
        assert_eq!(places.len(), RUNNING_OF_KEY_MAX);
        assert!(run(2).is_some());
        places.pop();
        assert!(run(1).is_some());
    }
}

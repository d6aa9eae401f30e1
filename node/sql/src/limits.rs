//! Concurrency and memory limits for statements, per key and per node. All keys of a site count as one. The submodules bound the resources that the
//! memory pool does not track.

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

use crate::error::{Result, SqlErrorKind, unavailable};

/// The maximum number of concurrently running statements on a node. Others wait.
const RUNNING_MAX: usize = 32;
const RUNNING_PER_KEY_MAX: usize = 8;
/// The maximum number of running and waiting statements per key.
const PENDING_PER_KEY_MAX: usize = 128;

/// The quotas of the node and of all active keys.
pub(crate) struct Quotas {
    running: Arc<Semaphore>,
    memory: Arc<MemoryBudget>,
    keys: Mutex<HashMap<u64, Weak<KeyQuota>>>,
}

/// The quota of one key on this node.
pub(crate) struct KeyQuota {
    pending: Arc<Semaphore>,
    running: Arc<Semaphore>,
    memory: Arc<MemoryBudget>,
}

/// A permit for a statement. It is released on drop.
pub(crate) struct QuotaPermit {
    pub(crate) quota: Arc<KeyQuota>,
    gauge: metrics::Gauge,
    _permits: Vec<OwnedSemaphorePermit>,
}

impl Quotas {
    pub(crate) fn new(memory_bytes_max: usize) -> Self {
        Self {
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            memory: MemoryBudget::new(memory_bytes_max, None),
            keys: Mutex::default(),
        }
    }

    pub(crate) fn for_key(&self, key: u64) -> Arc<KeyQuota> {
        let mut keys = self.keys.lock();
        if let Some(quota) = keys.get(&key).and_then(Weak::upgrade) {
            return quota;
        }
        keys.retain(|_, quota| quota.strong_count() > 0);
        let quota = Arc::new(KeyQuota {
            pending: Arc::new(Semaphore::new(PENDING_PER_KEY_MAX)),
            running: Arc::new(Semaphore::new(RUNNING_PER_KEY_MAX)),
            memory: MemoryBudget::new(self.memory.bytes_max / 2, Some(Arc::clone(&self.memory))),
        });
        keys.insert(key, Arc::downgrade(&quota));
        quota
    }

    /// Waits until a statement of this key may run.
    pub(crate) async fn admit_statement(&self, key: u64) -> Result<QuotaPermit> {
        let quota = self.for_key(key);
        let pending = Arc::clone(&quota.pending).try_acquire_owned().map_err(|_| {
            SqlErrorKind::Overloaded.error(format!(
                "this key or its site already has {PENDING_PER_KEY_MAX} running or queued statements on this node"
            ))
        })?;
        let mut permits = vec![pending];
        for slots in [&quota.running, &self.running] {
            let permit = Arc::clone(slots).acquire_owned().await;
            permits.push(permit.map_err(unavailable)?);
        }
        let gauge = metrics::gauge!("ringtail_sql_statements_running");
        Ok(QuotaPermit::new(quota, permits, gauge))
    }
}

impl KeyQuota {
    /// Returns the runtime environment for the key's statements, with its memory limit and with spilling to disk
    /// disabled.
    pub(crate) fn environment(self: &Arc<Self>) -> EngineResult<Arc<RuntimeEnv>> {
        let no_disk = DiskManagerBuilder::default().with_mode(DiskManagerMode::Disabled);
        RuntimeEnvBuilder::new()
            .with_memory_pool(Arc::clone(self) as Arc<dyn MemoryPool>)
            .with_disk_manager_builder(no_disk)
            .build_arc()
    }
}

impl QuotaPermit {
    fn new(
        quota: Arc<KeyQuota>,
        permits: Vec<OwnedSemaphorePermit>,
        gauge: metrics::Gauge,
    ) -> Self {
        gauge.increment(1);
        Self {
            quota,
            gauge,
            _permits: permits,
        }
    }
}

impl Drop for QuotaPermit {
    fn drop(&mut self) {
        self.gauge.decrement(1);
    }
}

/// A memory budget. Usage also counts against the parent budget, if any.
struct MemoryBudget {
    bytes_max: usize,
    used: AtomicUsize,
    parent: Option<Arc<Self>>,
}

impl MemoryBudget {
    fn new(bytes_max: usize, parent: Option<Arc<Self>>) -> Arc<Self> {
        Arc::new(Self {
            bytes_max,
            used: AtomicUsize::new(0),
            parent,
        })
    }

    /// Reserves the bytes unconditionally. Returns false if that exceeds a limit.
    fn reserve(&self, bytes: usize) -> bool {
        let fits = self.used.fetch_add(bytes, Relaxed).saturating_add(bytes) <= self.bytes_max;
        self.parent
            .as_ref()
            .is_none_or(|parent| parent.reserve(bytes))
            && fits
    }

    fn release(&self, bytes: usize) {
        self.used.fetch_sub(bytes, Relaxed);
        if let Some(parent) = &self.parent {
            parent.release(bytes);
        }
    }
}

impl MemoryPool for KeyQuota {
    fn name(&self) -> &str {
        "key"
    }

    fn grow(&self, _: &MemoryReservation, bytes: usize) {
        self.memory.reserve(bytes);
    }

    fn shrink(&self, _: &MemoryReservation, bytes: usize) {
        self.memory.release(bytes);
    }

    fn try_grow(&self, _: &MemoryReservation, bytes: usize) -> EngineResult<()> {
        if self.memory.reserve(bytes) {
            return Ok(());
        }
        self.memory.release(bytes);
        resources_err!("{self}")
    }

    fn reserved(&self) -> usize {
        self.memory.used.load(Relaxed)
    }

    fn memory_limit(&self) -> MemoryLimit {
        MemoryLimit::Finite(self.memory.bytes_max)
    }
}

impl fmt::Display for KeyQuota {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (used, limit) = (self.reserved(), self.memory.bytes_max);
        write!(formatter, "{used} of the key's {limit} bytes are in use")
    }
}

impl fmt::Debug for KeyQuota {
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
    fn key_is_limited_to_half_of_the_node_memory() {
        let quotas = Quotas::new(100);
        let [first, same, second, third] = [1, 1, 2, 3].map(|key| {
            let pool: Arc<dyn MemoryPool> = quotas.for_key(key);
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
    fn key_at_its_limit_waits_without_blocking_others() {
        let quotas = Quotas::new(0);
        let run = |key| {
            quotas
                .admit_statement(key)
                .now_or_never()
                .map(Result::unwrap)
        };
        let mut permits: Vec<QuotaPermit> = std::iter::from_fn(|| run(1)).collect();
        assert_eq!(permits.len(), RUNNING_PER_KEY_MAX);
        assert!(run(2).is_some());
        permits.pop();
        assert!(run(1).is_some());
    }
}

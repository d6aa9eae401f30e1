//! The memory limits of statements, per tenant and per node. A tenant is a site with all its keys, or a key for all
//! sites. The submodules bound the resources that the memory pool does not track.

pub(crate) mod expansion;
pub(crate) mod growth;
pub(crate) mod interrupt;
pub(crate) mod window;

use std::{
    collections::HashMap,
    fmt,
    sync::{Arc, Weak},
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
use ringtail_proto::MemoryBudget;

use crate::{SqlCaller, error::Result};

/// The memory pools of the node and of all active tenants.
pub(crate) struct MemoryPools {
    node: Arc<MemoryBudget>,
    tenant_bytes_max: usize,
    tenants: Mutex<HashMap<u64, Weak<TenantPool>>>,
}

/// The memory pool of one tenant on this node.
pub(crate) struct TenantPool {
    memory: Arc<MemoryBudget>,
}

/// A permit for a running statement. It is released on drop.
pub(crate) struct StatementPermit {
    pub(crate) pool: Arc<TenantPool>,
    gauge: metrics::Gauge,
    _share: Box<dyn Send + Sync>,
}

impl MemoryPools {
    /// Creates the pools, which together take at most `bytes_max` of the memory for queries.
    pub(crate) fn new(queries: &Arc<MemoryBudget>, bytes_max: usize) -> Self {
        Self {
            node: queries.child(bytes_max),
            // Reports must be able to run beside the statements of one tenant.
            tenant_bytes_max: (bytes_max / 2).min(queries.bytes_max() / 4 * 3),
            tenants: Mutex::default(),
        }
    }

    pub(crate) fn for_tenant(&self, tenant: u64) -> Arc<TenantPool> {
        let mut tenants = self.tenants.lock();
        if let Some(pool) = tenants.get(&tenant).and_then(Weak::upgrade) {
            return pool;
        }
        tenants.retain(|_, pool| pool.strong_count() > 0);
        let pool = Arc::new(TenantPool {
            memory: self.node.child(self.tenant_bytes_max),
        });
        tenants.insert(tenant, Arc::downgrade(&pool));
        pool
    }
}

impl TenantPool {
    /// Returns the runtime environment for the tenant's statements, with its memory limit and with spilling to disk
    /// disabled.
    pub(crate) fn environment(self: &Arc<Self>) -> EngineResult<Arc<RuntimeEnv>> {
        let no_disk = DiskManagerBuilder::default().with_mode(DiskManagerMode::Disabled);
        RuntimeEnvBuilder::new()
            .with_memory_pool(Arc::clone(self) as Arc<dyn MemoryPool>)
            .with_disk_manager_builder(no_disk)
            .build_arc()
    }
}

impl StatementPermit {
    /// Waits until a statement of the caller may run.
    pub(crate) async fn acquire(caller: &dyn SqlCaller, pools: &MemoryPools) -> Result<Self> {
        let share = caller.admit_statement().await?;
        let gauge = metrics::gauge!("ringtail_sql_statements_running");
        gauge.increment(1);
        Ok(Self {
            pool: pools.for_tenant(caller.tenant()),
            gauge,
            _share: share,
        })
    }
}

impl Drop for StatementPermit {
    fn drop(&mut self) {
        self.gauge.decrement(1);
    }
}

impl MemoryPool for TenantPool {
    fn name(&self) -> &str {
        "tenant"
    }

    fn grow(&self, _: &MemoryReservation, bytes: usize) {
        self.memory.add(bytes);
    }

    fn shrink(&self, _: &MemoryReservation, bytes: usize) {
        self.memory.release(bytes);
    }

    fn try_grow(&self, _: &MemoryReservation, bytes: usize) -> EngineResult<()> {
        if self.memory.try_add(bytes) {
            return Ok(());
        }
        resources_err!("{self}")
    }

    fn reserved(&self) -> usize {
        self.memory.used()
    }

    fn memory_limit(&self) -> MemoryLimit {
        MemoryLimit::Finite(self.memory.bytes_max())
    }
}

impl fmt::Display for TenantPool {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (used, limit) = (self.reserved(), self.memory.bytes_max());
        write!(
            formatter,
            "{used} of the {limit} bytes of this key or its site are in use"
        )
    }
}

impl fmt::Debug for TenantPool {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

#[cfg(test)]
mod tests {
    use datafusion::execution::memory_pool::MemoryConsumer;

    use super::*;

    #[test]
    fn tenant_is_limited_to_half_of_the_node_memory() {
        let pools = MemoryPools::new(&MemoryBudget::new(1_000), 100);
        let [first, same, second, third] = [1, 1, 2, 3].map(|tenant| {
            let pool: Arc<dyn MemoryPool> = pools.for_tenant(tenant);
            MemoryConsumer::new("test").register(&pool)
        });
        first.try_grow(50).unwrap();
        same.try_grow(1).unwrap_err();
        second.try_grow(50).unwrap();
        third.try_grow(1).unwrap_err();
        drop(first);
        third.try_grow(50).unwrap();
    }
}

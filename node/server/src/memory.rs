//! The node's memory limit: its default, its division, and the job that enforces it.
//!
//! Most buffers and caches have small fixed bounds. The sites use the remaining memory, so their budget shrinks when
//! the process approaches the limit.

mod system;

use std::{sync::Arc, time::Duration};

use ringtail_archive::{ArchiveOptions, StoreLocation};
use ringtail_checkpoint::EmbeddedOptions;
use ringtail_history::HistoryOptions;
use ringtail_log::LogOptions;
use ringtail_partition::Partitions;
use ringtail_query::ReportMemory;
use ringtail_runtime::JobRunner;

/// The memory of a busy node that does not shrink with the limit: code, rules, connections and buffers.
const FIXED_BYTES: u64 = 384 << 20;
/// The memory that archiving and compaction can take faster than the sites release theirs.
const RESERVE_BYTES: u64 = 320 << 20;
/// The lowest limit, which leaves the sites some room beside the fixed memory.
pub(crate) const LIMIT_MIN: u64 = 512 << 20;
/// The default if the system does not state its memory.
const FALLBACK_LIMIT: u64 = 4 << 30;
/// Smaller memtables would be flushed into too many files.
const MEMTABLE_BYTES_MIN: u64 = 1 << 20;
/// A smaller cache would not hold the entries that are being replicated and applied.
const LOG_CACHE_BYTES_MIN: u64 = 512 << 10;
/// This is sufficient for the dashboards of a few hundred sites.
const REPORT_CACHE_BYTES_MAX: u64 = 512 << 20;
/// With less memory, the reports of one dashboard could not run concurrently.
const QUERY_BYTES_MIN: u64 = 128 << 20;
/// One pending request is allowed for each 384 KiB of the limit. Unless it is a plain beacon, it takes about 30 KiB with its connection.
const BYTES_PER_PENDING_REQUEST: u64 = 384 << 10;
const INTERVAL: Duration = Duration::from_millis(500);

/// The memory limit of a node, in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MemoryLimit(pub(crate) u64);

impl MemoryLimit {
    /// Returns three quarters of the memory of the machine or container. The rest is left to the page cache.
    pub(crate) fn default_bytes() -> u64 {
        system::memory_bytes().map_or(FALLBACK_LIMIT, |bytes| (bytes / 4 * 3).max(LIMIT_MIN))
    }

    /// Returns the largest budget of the sites. It is far below the limit, because evicted sites leave gaps in the heaps
    /// of their threads that other threads cannot use.
    pub(crate) const fn sites_bytes(self) -> u64 {
        self.variable_bytes() / 5 * 2
    }

    /// Returns the memory that the sites and the caches share.
    const fn variable_bytes(self) -> u64 {
        self.0.saturating_sub(FIXED_BYTES)
    }

    /// Returns the part `1 / divisor` of the variable memory, divided among `groups`.
    fn share_per_group(self, divisor: u64, groups: u32) -> u64 {
        self.variable_bytes() / divisor / u64::from(groups.max(1))
    }

    /// Returns the number of collection requests that may wait for their outcome. Half of the connections stay
    /// available, so that further requests get a refusal instead of a closed connection.
    pub(crate) fn pending_requests_max(self, connections_max: u64) -> usize {
        (self.0 / BYTES_PER_PENDING_REQUEST).min(connections_max / 2) as usize
    }

    /// Returns the options of the log, which has one cache for each of `groups`.
    pub(crate) fn log_options(self, groups: u32) -> LogOptions {
        let defaults = LogOptions::default();
        let cache_bytes = self.share_per_group(64, groups);
        LogOptions {
            group_cache_bytes_max: cache_bytes
                .clamp(LOG_CACHE_BYTES_MIN, defaults.group_cache_bytes_max),
            ..defaults
        }
    }

    /// Returns the options of the store, which has one memtable for each of `groups`.
    pub(crate) fn store_options(self, groups: u32) -> EmbeddedOptions {
        let defaults = EmbeddedOptions::default();
        let memtable_bytes = self.share_per_group(24, groups);
        EmbeddedOptions {
            cache_bytes: self.variable_bytes() / 32,
            memtable_bytes_max: memtable_bytes
                .clamp(MEMTABLE_BYTES_MIN, defaults.memtable_bytes_max),
            ..defaults
        }
    }

    /// Returns the memory of queries and of their caches. The sites' budget shrinks while queries use all of theirs.
    pub(crate) fn report_memory(self) -> ReportMemory {
        ReportMemory {
            query_bytes_max: (self.variable_bytes() / 2).max(QUERY_BYTES_MIN) as usize,
            cache_bytes_max: (self.variable_bytes() / 8).min(REPORT_CACHE_BYTES_MAX) as usize,
        }
    }

    /// Returns the options of the archive, which caches the objects that replays read.
    pub(crate) fn archive_options(self, location: StoreLocation) -> ArchiveOptions {
        let defaults = ArchiveOptions::new(location);
        ArchiveOptions {
            cached_bytes_max: (self.variable_bytes() / 32).min(defaults.cached_bytes_max),
            ..defaults
        }
    }

    /// Returns the archiver's options. Its defaults assume several gigabytes, and shrink with the limit.
    pub(crate) fn history_options(self) -> HistoryOptions {
        let mut options = HistoryOptions::default();
        let gibibytes = usize::try_from(self.0 >> 30).unwrap_or(usize::MAX);
        options.concurrent_groups_max = gibibytes.clamp(1, options.concurrent_groups_max);
        options.builds_max = gibibytes.max(1);
        options.batch_bytes_max = options.batch_bytes_max.min(self.0 / 128);
        options.archive_log_bytes_max = options.archive_log_bytes_max.min(options.batch_bytes_max);
        options.sealed_file_bytes_max = options.sealed_file_bytes_max.min(self.0 / 128);
        options.merge.rows_max = options.merge.rows_max.min(self.0 / 4_096);
        options
    }

    /// Starts the job that adapts the sites' budget to the resident memory of the process.
    pub(crate) fn enforce(self, jobs: &mut JobRunner, partitions: Arc<Partitions>) {
        metrics::gauge!("ringtail_memory_limit_bytes").set(self.0 as f64);
        jobs.call_every("memory limit", INTERVAL, move || {
            let budget = partitions.memory();
            if let Some(resident) = system::resident_bytes() {
                budget.set_limit(self.next_budget(resident, budget.limit(), budget.used()));
            }
            metrics::gauge!("ringtail_aggregate_memory_bytes").set(budget.used() as f64);
            metrics::gauge!("ringtail_aggregate_memory_budget_bytes").set(budget.limit() as f64);
        });
    }

    /// Returns the next budget of the sites. It changes slowly and has a floor, because the allocator returns freed
    /// memory to the system only after a delay, or reuses it instead.
    fn next_budget(self, resident: u64, budget: u64, used: u64) -> u64 {
        let resident_max = self.0 - RESERVE_BYTES.clamp(self.0 / 8, self.0 / 3);
        let next = if resident > resident_max {
            // Lower the budget again only after usage has fallen below it.
            budget.min(used + used / 8 - used / 32)
        } else if resident < resident_max - self.0 / 16 {
            budget + self.0 / 128
        } else {
            budget
        };
        next.clamp(self.sites_bytes() / 2, self.sites_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;
    const LIMIT: MemoryLimit = MemoryLimit(1_024 * MIB);

    /// Returns the resident memory and the budget in MiB after one minute at full usage.
    fn settle(budget_mib: u64, other_mib: u64) -> (u64, u64) {
        let (mut budget, mut resident) = (budget_mib * MIB, 0);
        for _ in 0..120 {
            let used = budget / 8 * 7;
            resident = other_mib * MIB + used;
            budget = LIMIT.next_budget(resident, budget, used);
        }
        (resident / MIB, budget / MIB)
    }

    #[test]
    fn budget_shrinks_under_memory_pressure_and_recovers() {
        assert_eq!(settle(256, 200).1, 256);
        let (resident, budget) = settle(256, 500);
        assert!((640..=704).contains(&resident), "{resident}");
        assert_eq!(settle(budget, 200).1, 256);
    }

    #[test]
    fn caches_shrink_with_the_limit() {
        let caches = |limit: MemoryLimit| {
            let (store, log) = (limit.store_options(16), limit.log_options(16));
            let archive = limit.archive_options(StoreLocation::Local("archive".into()));
            let per_group = store.memtable_bytes_max + log.group_cache_bytes_max;
            let reports = limit.report_memory().cache_bytes_max as u64;
            (store.cache_bytes + 16 * per_group + archive.cached_bytes_max + reports) / MIB
        };
        assert_eq!(caches(MemoryLimit(LIMIT_MIN)), 48);
        assert_eq!(caches(LIMIT), 156);
        assert_eq!(caches(MemoryLimit(8_192 * MIB)), 1_044);
    }

    #[test]
    fn pending_requests_are_limited_by_memory_and_connections() {
        assert_eq!(LIMIT.pending_requests_max(50_000), 2_730);
        assert_eq!(LIMIT.pending_requests_max(1_000), 500);
    }

    #[test]
    fn budget_does_not_fall_below_half() {
        assert_eq!(settle(256, 2_000).1, 128);
    }
}

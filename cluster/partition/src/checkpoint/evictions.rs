//! The choice of the sites that free their memory.

use std::cmp::Reverse;

use ringtail_proto::SiteGeneration;

use crate::{
    checkpoint::maintenance_plan::{MaintenanceInput, is_backing_off},
    options::PartitionOptions,
    site::site_status::SiteStatusSnapshot,
};

/// A smaller hot state is not worth an early checkpoint.
const RELEASABLE_BYTES_MIN: u64 = 32 << 10;
/// A larger site that is in use is not passivated for memory, because its next event would have to load it again.
const BUSY_BYTES_MAX: u64 = 1 << 20;
/// A site is in use for this long after a message.
const BUSY_MS: u64 = 2_000;

type Site = (SiteGeneration, SiteStatusSnapshot);

/// The sites to evict.
#[derive(Default)]
pub(super) struct Evictions<'a> {
    /// Dirty sites to write, so that they unload their hot state or can be passivated.
    pub(super) checkpoints: Vec<&'a Site>,
    /// Sites to passivate, least recently used first, with the time of their last use.
    pub(super) passivations: Vec<(SiteGeneration, u64)>,
}

impl<'a> Evictions<'a> {
    /// Selects the clean sites that have been idle for long. If memory is short, it adds the largest hot states that no
    /// query needs. If that is not enough or there are too many sites, it adds the least recently used ones.
    pub(super) fn select(
        statuses: &'a [Site],
        input: MaintenanceInput,
        options: &PartitionOptions,
    ) -> Self {
        let mut evictions = Self::default();
        let candidates = statuses.iter();
        let mut candidates: Vec<&Site> = candidates
            .filter(|(_, status)| status.dirty_since.is_none() || !is_backing_off(status, input))
            .collect();
        let total: u64 = statuses.iter().map(|(_, status)| status.memory_bytes).sum();
        let mut bytes = (total as f64 * input.memory_excess) as u64;
        if bytes > 0 {
            bytes = evictions.unload(&candidates, bytes);
        }
        // Evict an extra eighth of the limit, so that not every new site triggers an eviction.
        let mut count = if statuses.len() > input.sites_max {
            statuses.len() - input.sites_max + input.sites_max / 8
        } else {
            0
        };
        let unused_ms =
            |status: &SiteStatusSnapshot| input.now_ms.saturating_sub(status.used_at_ms);
        let is_idle = |status: &SiteStatusSnapshot| {
            status.dirty_since.is_none() && unused_ms(status) >= options.site_idle_ms_max
        };
        if bytes == 0 && count == 0 {
            candidates.retain(|(_, status)| is_idle(status));
        }
        candidates.sort_unstable_by_key(|(site, status)| (status.used_at_ms, *site));
        for candidate @ (site, status) in candidates {
            let is_busy = status.memory_bytes > BUSY_BYTES_MAX && unused_ms(status) < BUSY_MS;
            if count > 0 || (bytes > 0 && !is_busy) || is_idle(status) {
                evictions
                    .checkpoints
                    .extend(status.dirty_since.map(|_| candidate));
                evictions.passivations.push((*site, status.used_at_ms));
                count = count.saturating_sub(1);
                bytes = bytes.saturating_sub(status.memory_bytes);
            }
        }
        evictions
    }

    /// Selects hot states of up to `bytes` to unload, largest first. Returns the bytes that remain to be freed.
    fn unload(&mut self, candidates: &[&'a Site], mut bytes: u64) -> u64 {
        let mut loaded = candidates.to_vec();
        loaded.retain(|(_, status)| {
            status.dirty_since.is_some() && status.releasable_bytes >= RELEASABLE_BYTES_MIN
        });
        loaded.sort_unstable_by_key(|(site, status)| (Reverse(status.releasable_bytes), *site));
        for candidate @ (_, status) in loaded {
            if bytes == 0 {
                break;
            }
            self.checkpoints.push(candidate);
            bytes = bytes.saturating_sub(status.releasable_bytes);
        }
        bytes
    }
}

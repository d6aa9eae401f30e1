//! A per-worker cache, so that equal strings are parsed once and share one allocation.

use std::{net::IpAddr, sync::Arc};

use parking_lot::Mutex;
use ringtail_proto::{Acquisition, ClientInfo, Geo, Text};

use crate::{SiteRules, agents::Agent, page::Page};

/// A direct-mapped table. An entry lives until another one needs its slot, so memory is bounded.
pub(crate) struct DirectMappedTable<V> {
    slots: Box<[Option<(u64, V)>]>,
}

impl<V> DirectMappedTable<V> {
    fn new(slots: usize) -> Self {
        Self {
            slots: (0..slots).map(|_| None).collect(),
        }
    }

    /// Returns the value with this hash, if `is_same` confirms the match.
    pub(crate) fn get(&self, hash: u64, is_same: impl FnOnce(&V) -> bool) -> Option<&V> {
        match self.slots.get(self.slot(hash))? {
            Some((cached_hash, value)) if *cached_hash == hash && is_same(value) => Some(value),
            _ => None,
        }
    }

    pub(crate) fn put(&mut self, hash: u64, value: V) {
        let slot = self.slot(hash);
        if let Some(entry) = self.slots.get_mut(slot) {
            *entry = Some((hash, value));
        }
    }

    fn slot(&self, hash: u64) -> usize {
        (hash % self.slots.len() as u64) as usize
    }

    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.slots.iter().flatten().count()
    }
}

/// A cached combination of user agent, screen class and language.
pub(crate) struct CachedClient {
    pub(crate) user_agent: Text,
    pub(crate) language: Text,
    pub(crate) screen: &'static str,
    pub(crate) agent: Arc<Agent>,
    pub(crate) client: Arc<ClientInfo>,
}

/// A cached page URL.
pub(crate) struct CachedPage {
    /// The `instance_id` of the [`SiteRules`] under which the entry was computed.
    pub(crate) rules_id: u64,
    pub(crate) is_hash_routed: bool,
    pub(crate) url: Box<str>,
    pub(crate) page: Arc<Page>,
}

/// A cached acquisition for a referrer and a page.
pub(crate) struct CachedAcquisition {
    /// The `instance_id` of the [`SiteRules`] under which the entry was computed.
    pub(crate) rules_id: u64,
    pub(crate) referrer: Box<str>,
    pub(crate) page: Arc<Page>,
    pub(crate) acquisition: Arc<Acquisition>,
}

/// The tables of one worker. They are sized for the working set of a batch stream, and take a few hundred KiB when
/// filled with typical values.
pub(crate) struct WorkerCache {
    pub(crate) site: Option<(Box<str>, Arc<SiteRules>)>,
    pub(crate) clients: DirectMappedTable<CachedClient>,
    pub(crate) pages: DirectMappedTable<CachedPage>,
    pub(crate) acquisitions: DirectMappedTable<CachedAcquisition>,
    pub(crate) places: DirectMappedTable<(IpAddr, Arc<Geo>)>,
    pub(crate) strings: DirectMappedTable<Text>,
}

impl WorkerCache {
    /// Longer strings are not cached.
    pub(crate) const KEY_BYTES_MAX: usize = 512;
    pub(crate) const ENTRIES: usize = 1024;

    fn new() -> Self {
        Self {
            site: None,
            clients: DirectMappedTable::new(Self::ENTRIES),
            pages: DirectMappedTable::new(Self::ENTRIES),
            acquisitions: DirectMappedTable::new(Self::ENTRIES),
            places: DirectMappedTable::new(Self::ENTRIES),
            strings: DirectMappedTable::new(Self::ENTRIES),
        }
    }

    /// Interns a short string, so that it shares the allocation of an earlier equal one.
    pub(crate) fn intern(&mut self, seed: u64, text: &str) -> Text {
        if text.is_empty() {
            return Text::default();
        }
        if text.len() > 64 {
            return Text::from(text);
        }
        let hash = xxhash_rust::xxh3::xxh3_64_with_seed(text.as_bytes(), seed);
        if let Some(cached) = self.strings.get(hash, |cached| cached.as_str() == text) {
            return cached.clone();
        }
        let interned = Text::from(text);
        self.strings.put(hash, interned.clone());
        interned
    }
}

/// A pool of idle caches. A request takes one, uses it without a lock, and returns it.
pub(crate) struct WorkerCachePool {
    idle: Mutex<Vec<WorkerCache>>,
}

impl WorkerCachePool {
    /// The maximum number of idle caches. More exist only while more threads enrich at the same time.
    const IDLE_MAX: usize = 8;

    pub(crate) fn new() -> Self {
        Self {
            idle: Mutex::new(Vec::new()),
        }
    }

    /// Runs `action` with a cache. The cached site is cleared afterwards, so that changed settings apply to the next
    /// request.
    pub(crate) fn with<R>(&self, action: impl FnOnce(&mut WorkerCache) -> R) -> R {
        let taken = self.idle.lock().pop();
        let mut cache = taken.unwrap_or_else(WorkerCache::new);
        let result = action(&mut cache);
        cache.site = None;
        let mut idle = self.idle.lock();
        if idle.len() < Self::IDLE_MAX {
            idle.push(cache);
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_never_holds_more_than_its_slots() {
        let mut table = DirectMappedTable::new(16);
        for value in 0..10_000_u64 {
            table.put(value, value);
            assert_eq!(table.get(value, |cached| *cached == value), Some(&value));
        }
        assert_eq!(table.len(), 16);
    }

    #[test]
    fn equal_words_share_one_allocation() {
        let mut cache = WorkerCache::new();
        let first = cache.intern(1, "pageview");
        let second = cache.intern(1, "pageview");
        assert_eq!(first.as_ptr(), second.as_ptr());
        assert_eq!(cache.intern(1, "").as_str(), "");
    }
}

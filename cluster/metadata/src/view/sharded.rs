//! A sharded map for many readers and one writer.

use std::{
    borrow::Borrow,
    hash::{BuildHasher, Hash},
};

use hashbrown::{DefaultHashBuilder, HashMap};
use parking_lot::RwLock;

/// The number of shards. With this many, readers rarely contend with the writer, and a resize moves few entries.
const SHARDS: usize = 64;

/// A map split into [`SHARDS`] shards, each with a lock that is held only for one lookup or change.
pub(crate) struct Sharded<K, V> {
    hasher: DefaultHashBuilder,
    shards: Box<[RwLock<HashMap<K, V>>]>,
}

impl<K: Hash + Eq, V: Clone> Sharded<K, V> {
    pub(crate) fn new() -> Self {
        Self {
            hasher: DefaultHashBuilder::default(),
            shards: (0..SHARDS).map(|_| RwLock::default()).collect(),
        }
    }

    pub(crate) fn get<Q>(&self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        self.shard(key).read().get(key).cloned()
    }

    pub(crate) fn insert(&self, key: K, value: V) -> Option<V> {
        self.shard(&key).write().insert(key, value)
    }

    pub(crate) fn remove<Q>(&self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
        Q: Hash + Eq + ?Sized,
    {
        self.shard(key).write().remove(key)
    }

    pub(crate) fn len(&self) -> usize {
        self.shards.iter().map(|shard| shard.read().len()).sum()
    }

    /// Returns all values in arbitrary order.
    pub(crate) fn values(&self) -> Vec<V> {
        let mut values = Vec::with_capacity(self.len());
        for shard in &self.shards {
            values.extend(shard.read().values().cloned());
        }
        values
    }

    /// Returns the keys whose values match, in arbitrary order.
    pub(crate) fn keys_where(&self, matches: impl Fn(&V) -> bool) -> Vec<K>
    where
        K: Copy,
    {
        let mut keys = Vec::new();
        for shard in &self.shards {
            let shard = shard.read();
            keys.extend(
                shard
                    .iter()
                    .filter(|(_, value)| matches(value))
                    .map(|(key, _)| *key),
            );
        }
        keys
    }

    /// Visits each value in place. Writes to a shard wait while it is being visited.
    pub(crate) fn for_each(&self, mut visit: impl FnMut(&V)) {
        for shard in &self.shards {
            shard.read().values().for_each(&mut visit);
        }
    }

    fn shard<Q: Hash + ?Sized>(&self, key: &Q) -> &RwLock<HashMap<K, V>> {
        // The low bits select the bucket within a shard, so the shard is selected by the high bits.
        let position = (self.hasher.hash_one(key) >> 32) as usize % SHARDS;
        self.shards
            .get(position)
            .expect("the remainder is below the number of shards")
    }
}

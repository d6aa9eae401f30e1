//! The keys in the view, and the times at which they were last used.

use std::sync::{
    Arc,
    atomic::{AtomicI64, Ordering},
};

use ringtail_proto::{Feature, SiteId, UnixMillis};

use super::{KeyEntry, MetadataView};
use crate::{
    access::key::{Key, KeyRejection, Secret, SecretHash},
    ids::KeyId,
};

/// The last-use time of a key that was never used.
const NEVER: i64 = i64::MIN;

impl KeyEntry {
    fn with_last_use(self) -> Arc<Key> {
        let used = self.used.load(Ordering::Relaxed);
        let written = self.key.last_used.map_or(NEVER, |time| time.0);
        if used <= written {
            return self.key;
        }
        let mut key = Arc::unwrap_or_clone(self.key);
        key.last_used = Some(UnixMillis(used));
        Arc::new(key)
    }
}

impl MetadataView {
    /// Returns the key for a secret that a client sent, and records its use.
    ///
    /// # Errors
    /// Fails if no key has this secret, or if the key is revoked or has expired.
    pub fn key_by_secret(&self, secret: &str, now: UnixMillis) -> Result<Arc<Key>, KeyRejection> {
        if !Secret::has_valid_length(secret) {
            return Err(KeyRejection::Unknown);
        }
        let entry = self
            .tables()
            .secrets
            .get(&SecretHash::of(secret))
            .and_then(|key| self.tables().keys.get(&key))
            .ok_or(KeyRejection::Unknown)?;
        if entry.key.is_revoked {
            return Err(KeyRejection::Revoked(entry.key.id));
        }
        if entry.key.is_expired(now) {
            return Err(KeyRejection::Expired(entry.key.id));
        }
        entry.used.fetch_max(now.0, Ordering::Relaxed);
        Ok(entry.key)
    }

    /// Returns the key with this id, including its last use.
    #[must_use]
    pub fn key(&self, key: KeyId) -> Option<Arc<Key>> {
        self.tables().keys.get(&key).map(KeyEntry::with_last_use)
    }

    /// Returns the id of the key whose secret has this hash, even if the key is revoked or has expired.
    #[must_use]
    pub fn key_of_hash(&self, hash: &SecretHash) -> Option<KeyId> {
        self.tables().secrets.get(hash)
    }

    /// Returns a site's keys, ordered by id and including their last use.
    #[must_use]
    pub fn keys_of(&self, site: SiteId) -> Vec<Arc<Key>> {
        self.keys_after(Some(site), KeyId(0), usize::MAX).0
    }

    /// Returns the key that an actor stands for. Returns `None` without parent keys, because older nodes ignore that key when
    /// they apply a command.
    #[must_use]
    pub fn key_of_actor(&self, actor: &str) -> Option<Arc<Key>> {
        let id = Key::id_of_actor(actor).filter(|_| self.has_feature(Feature::ParentKeys));
        self.stored_key(id?)
    }

    /// Returns the revoked key that is evicted first.
    pub(crate) fn oldest_revoked_key(&self) -> Option<KeyId> {
        self.tables().key_index.lock().oldest_revoked()
    }

    /// Returns all keys, ordered by id and including their last use. There may be millions.
    #[must_use]
    pub fn keys(&self) -> Vec<Arc<Key>> {
        self.keys_after(None, KeyId(0), usize::MAX).0
    }

    /// Returns up to `count_max` keys after an id, of one site or of all sites, including their last use. Also returns
    /// the id to continue after if there are more.
    #[must_use]
    pub fn keys_after(
        &self,
        site: Option<SiteId>,
        after: KeyId,
        count_max: usize,
    ) -> (Vec<Arc<Key>>, Option<KeyId>) {
        let first = KeyId(after.0.saturating_add(1));
        let (index, one_more) = (&self.tables().key_index, count_max.saturating_add(1));
        let mut keys = index.lock().ids_from(site, first, one_more);
        let has_more = keys.len() > count_max;
        keys.truncate(count_max);
        let last = keys.last().copied().filter(|_| has_more);
        let keys = keys.into_iter().filter_map(|key| self.key(key)).collect();
        (keys, last)
    }

    /// Returns the number of keys, including revoked ones.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.tables().key_count.load(Ordering::Relaxed)
    }

    /// Returns up to `max` key uses that are not persisted yet, starting with the keys whose persisted use is oldest.
    /// Scans all keys.
    #[must_use]
    pub fn unwritten_uses(&self, max: usize) -> Vec<(KeyId, UnixMillis)> {
        let mut uses = Vec::new();
        self.tables().keys.for_each(|entry| {
            let used = entry.used.load(Ordering::Relaxed);
            let written = entry.key.last_used.map_or(NEVER, |time| time.0);
            if used > written {
                uses.push((written, entry.key.id, UnixMillis(used)));
            }
        });
        uses.sort_unstable();
        uses.truncate(max);
        let uses = uses.into_iter().map(|(_, key, used)| (key, used));
        uses.collect()
    }

    /// Returns the key as it is stored, without uses that are not persisted yet.
    pub(crate) fn stored_key(&self, key: KeyId) -> Option<Arc<Key>> {
        self.tables().keys.get(&key).map(|entry| entry.key)
    }

    pub(crate) fn put_key(&self, key: Arc<Key>) {
        let written = key.last_used.map_or(NEVER, |time| time.0);
        let former = self.tables().keys.get(&key.id);
        let used = match &former {
            Some(former) => Arc::clone(&former.used),
            None => Arc::new(AtomicI64::new(NEVER)),
        };
        used.fetch_max(written, Ordering::Relaxed);
        let (id, hash) = (key.id, key.secret_hash);
        self.tables().key_index.lock().put(&key);
        self.tables().keys.insert(id, KeyEntry { key, used });
        self.tables().secrets.insert(hash, id);
        if former.is_none() {
            self.tables().key_count.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn remove_key(&self, key: KeyId) {
        if let Some(former) = self.tables().keys.remove(&key) {
            self.tables().secrets.remove(&former.key.secret_hash);
            self.tables().key_index.lock().remove(&former.key);
            self.tables().key_count.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

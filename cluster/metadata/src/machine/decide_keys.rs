//! The rules for adding, using and revoking keys.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_proto::{SiteId, UnixMillis};

use crate::{
    access::{audit::AuditRecord, key::Key},
    error::MetadataError,
    ids::KeyId,
    machine::{
        command::CommandOutcome,
        decide::max_by_id,
        decision::{Change, CommandRules, Decision, is_at_limit},
        rows::Head,
    },
};

impl CommandRules<'_> {
    /// Adds a key. It cannot outlive the key that creates it, unless that is a permanent key for all sites. The operator
    /// must be able to replace such a key without revoking the keys of all merchants.
    pub(crate) fn add_key(
        &self,
        head: &mut Head,
        actor: &str,
        mut key: Key,
    ) -> Result<Decision, MetadataError> {
        let max = self.limits()?.keys_max;
        if let Some(site) = key.site {
            self.site(site)?;
        }
        if let Some(key) = self.view.key_of_hash(&key.secret_hash) {
            return Err(MetadataError::KeyExists { key });
        }
        let mut evicted = None;
        let creator = self.view.key_of_actor(actor);
        if let Some(parent) = creator.filter(|it| it.site.is_some() || it.expires.is_some()) {
            if parent.is_revoked {
                return Err(MetadataError::invalid(
                    "key",
                    "the key that creates it is revoked",
                ));
            }
            key.parent = Some(parent.id);
            key.expires = key.expires.into_iter().chain(parent.expires).min();
            if let Some(site) = parent.site {
                evicted = self.key_to_evict(site)?;
            }
        }
        if let Some(site) = key
            .site
            .filter(|_| AuditRecord::share_of_user(actor).is_some())
        {
            evicted = self.key_to_evict(site)?;
        }
        if evicted.is_none() && is_at_limit(self.view.key_count(), max) {
            let revoked = self.view.oldest_revoked_key();
            evicted = Some(revoked.ok_or(MetadataError::TooManyKeys { max })?);
        }
        head.last_key += 1;
        key.id = KeyId(head.last_key);
        let outcome = CommandOutcome::Key(key.id);
        let mut changes = Vec::from_iter(evicted.map(Change::RemoveKey));
        changes.push(Change::Key(Arc::new(key)));
        Ok(Decision { outcome, changes })
    }

    /// Returns the key to evict if the site has reached its key quota. Fails if all its keys are valid.
    fn key_to_evict(&self, site: SiteId) -> Result<Option<KeyId>, MetadataError> {
        let (keys, max) = (self.view.keys_of(site), self.view.quota(Some(site)).keys);
        if max == 0 || !is_at_limit(keys.len(), max) {
            return Ok(None);
        }
        let mut invalid = keys
            .iter()
            .filter(|key| key.is_revoked || key.is_expired(self.at));
        let oldest = invalid
            .next()
            .ok_or(MetadataError::TooManySiteKeys { max })?;
        Ok(Some(oldest.id))
    }

    /// Revokes a key and all keys that descend from it.
    pub(crate) fn revoke_key(&self, id: KeyId) -> Result<Decision, MetadataError> {
        let key = self
            .view
            .stored_key(id)
            .ok_or(MetadataError::UnknownKey { key: id })?;
        let candidates = match (key.site, key.expires) {
            (None, None) => Vec::new(),
            (site, _) => self.view.keys_after(site, id, usize::MAX).0,
        };
        // A key has a higher id than its parent, so one pass in the order of ids finds all descendants.
        let mut revoked = BTreeSet::from([id]);
        for key in candidates {
            if key.parent.is_some_and(|parent| revoked.contains(&parent)) {
                revoked.insert(key.id);
            }
        }
        let keys = revoked
            .into_iter()
            .filter_map(|id| self.view.stored_key(id));
        let changes = keys.map(|key| {
            Change::Key(Arc::new(Key {
                is_revoked: true,
                ..Key::clone(&key)
            }))
        });
        Ok(Decision {
            outcome: CommandOutcome::Key(id),
            changes: changes.collect(),
        })
    }

    pub(crate) fn touch_keys(
        &self,
        used: &[(KeyId, UnixMillis)],
    ) -> Result<Decision, MetadataError> {
        let mut changes = Vec::with_capacity(used.len());
        for (id, time) in max_by_id(used) {
            // The key may have been evicted since its use was recorded.
            let Some(key) = self.view.stored_key(id) else {
                continue;
            };
            if key.last_used < Some(time) {
                let last_used = Some(time);
                changes.push(Change::Key(Arc::new(Key {
                    last_used,
                    ..Key::clone(&key)
                })));
            }
        }
        Ok(Decision {
            outcome: CommandOutcome::Done,
            changes,
        })
    }
}

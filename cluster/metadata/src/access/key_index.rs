//! Secondary indexes for finding keys without a secret. A ring can have millions of keys.

use std::collections::BTreeSet;

use ringtail_proto::SiteId;

use crate::{access::key::Key, ids::KeyId};

/// The ids of all keys, of the keys of each site, and of the revoked keys.
#[derive(Default)]
pub(crate) struct KeyIndex {
    all: BTreeSet<KeyId>,
    by_site: BTreeSet<(SiteId, KeyId)>,
    revoked: BTreeSet<KeyId>,
}

impl KeyIndex {
    pub(crate) fn put(&mut self, key: &Key) {
        self.all.insert(key.id);
        if let Some(site) = key.site {
            self.by_site.insert((site, key.id));
        }
        if key.is_revoked {
            self.revoked.insert(key.id);
        }
    }

    pub(crate) fn remove(&mut self, key: &Key) {
        self.all.remove(&key.id);
        if let Some(site) = key.site {
            self.by_site.remove(&(site, key.id));
        }
        self.revoked.remove(&key.id);
    }

    /// Returns up to `count_max` ids starting at `first`, of one site or of all sites, in creation order.
    pub(crate) fn ids_from(
        &self,
        site: Option<SiteId>,
        first: KeyId,
        count_max: usize,
    ) -> Vec<KeyId> {
        match site {
            Some(site) => {
                let of_site = self.by_site.range((site, first)..=(site, KeyId(u64::MAX)));
                of_site.map(|(_, key)| *key).take(count_max).collect()
            }
            None => self.all.range(first..).take(count_max).copied().collect(),
        }
    }

    pub(crate) fn oldest_revoked(&self) -> Option<KeyId> {
        self.revoked.first().copied()
    }
}

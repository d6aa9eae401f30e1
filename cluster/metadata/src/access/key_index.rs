//! Keys by what they are looked for when nobody has a secret: a ring may have millions.

use std::collections::BTreeSet;

use ringtail_proto::SiteId;

use crate::{access::key::Key, ids::KeyId};

/// Ids of keys, also by their site, and of those that are revoked.
#[derive(Default)]
pub(crate) struct KeyIndex {
    all: BTreeSet<KeyId>,
    of_sites: BTreeSet<(SiteId, KeyId)>,
    revoked: BTreeSet<KeyId>,
}

impl KeyIndex {
    pub(crate) fn put(&mut self, key: &Key) {
        self.all.insert(key.id);
        if let Some(site) = key.site {
            self.of_sites.insert((site, key.id));
        }
        if key.is_revoked {
            self.revoked.insert(key.id);
        }
    }

    pub(crate) fn forget(&mut self, key: &Key) {
        self.all.remove(&key.id);
        if let Some(site) = key.site {
            self.of_sites.remove(&(site, key.id));
        }
        self.revoked.remove(&key.id);
    }

    /// Up to so many from an id on, of a site or of all, in the order of their making.
    pub(crate) fn from(&self, site: Option<SiteId>, first: KeyId, count_max: usize) -> Vec<KeyId> {
        match site {
            Some(site) => {
                let of_site = self.of_sites.range((site, first)..=(site, KeyId(u64::MAX)));
                of_site.map(|(_, key)| *key).take(count_max).collect()
            }
            None => self.all.range(first..).take(count_max).copied().collect(),
        }
    }

    pub(crate) fn oldest_revoked(&self) -> Option<KeyId> {
        self.revoked.first().copied()
    }
}

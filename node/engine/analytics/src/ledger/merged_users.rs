//! The user ids that aliases have merged into one user.
//!
//! Aliases are resolved for each query, so the result does not depend on their order of arrival. One without a key can
//! only replace an id that no key has named, so it never merges two users of a shop's server.

use std::collections::BTreeSet;

use super::Link;
use crate::id_hash::{IdMap, IdSet};

/// A statement that a user had another id before. Those with a key sort first, and then the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alias {
    /// Whether the alias has only come without a key.
    pub is_unverified: bool,
    pub(super) time_ms: i64,
    pub(super) former: u64,
    pub(super) user: u64,
}

/// The merged users of a site, by the keys of their ids.
#[derive(Debug, Default)]
pub struct MergedUsers {
    /// The id that replaces each former one.
    replacements: IdMap<u64, u64>,
    /// The ids that an alias without a key names as former ones.
    disputed: IdSet<u64>,
}

impl MergedUsers {
    /// Resolves the aliases among some links, which must include the verified links of their former ids.
    #[must_use]
    pub fn resolve(links: &[Link]) -> Self {
        let mut aliases =
            Vec::from_iter(links.iter().filter_map(|(link, user)| link.as_alias(*user)));
        aliases.sort_unstable();
        let unverified = aliases.iter().filter(|alias| alias.is_unverified);
        let mut replaceable: IdSet<u64> = unverified.map(|alias| alias.former).collect();
        let mut merged = Self {
            disputed: replaceable.clone(),
            ..Self::default()
        };
        for (_, user) in links.iter().filter(|(link, _)| link.is_verified()) {
            replaceable.remove(user);
        }
        for alias in aliases {
            let user = merged.find(alias.user);
            // The customers of a shared computer all replace the same anonymous id, so only its first alias counts.
            if alias.former == user || merged.replacements.contains_key(&alias.former) {
                continue;
            }
            if !alias.is_unverified || replaceable.contains(&alias.former) {
                merged.replacements.insert(alias.former, user);
            }
        }
        for former in Vec::from_iter(merged.replacements.keys().copied()) {
            merged.find(former);
        }
        merged
    }

    /// Returns the end of a chain of replacements, and points the ids along the chain directly at it.
    fn find(&mut self, mut key: u64) -> u64 {
        let mut current = key;
        while let Some(next) = self.replacements.get(&current) {
            current = *next;
        }
        while let Some(next) = self.replacements.get_mut(&key) {
            key = std::mem::replace(next, current);
        }
        current
    }

    /// Returns the key under which reports count a user.
    #[must_use]
    pub fn current(&self, user: u64) -> u64 {
        self.replacements.get(&user).copied().unwrap_or(user)
    }

    /// Returns true if a link of a user decides whether an alias counts.
    #[must_use]
    pub fn depends_on(&self, (link, user): Link) -> bool {
        link.is_verified() && self.disputed.contains(&user)
    }

    /// Returns the keys of a user's other ids.
    #[must_use]
    pub fn other_ids(&self, user: u64) -> BTreeSet<u64> {
        let current = self.current(user);
        let replaced = self.replacements.iter().filter(|(_, to)| **to == current);
        let all = replaced.map(|(former, _)| *former).chain([current]);
        all.filter(|key| *key != user).collect()
    }
}

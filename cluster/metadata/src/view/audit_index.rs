//! The numbers of the stored audit records, by the site whose key caused them.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_proto::SiteId;

/// Selects the audit records to evict, so that one site cannot push out the records of others.
#[derive(Default)]
pub(crate) struct AuditIndex {
    all: BTreeMap<u64, Option<SiteId>>,
    by_site: BTreeMap<SiteId, BTreeSet<u64>>,
}

impl AuditIndex {
    pub(crate) fn insert(&mut self, number: u64, site: Option<SiteId>) {
        self.all.insert(number, site);
        if let Some(site) = site {
            self.by_site.entry(site).or_default().insert(number);
        }
    }

    /// Removes and returns the oldest record of a site that has more than `records_max`.
    pub(crate) fn evict_of_site(&mut self, site: SiteId, records_max: usize) -> Option<u64> {
        let own = self.by_site.get(&site)?;
        let oldest = *own.first().filter(|_| own.len() > records_max)?;
        self.remove(oldest)
    }

    /// Removes and returns a record if there are more than `records_max`. It is the oldest of the site with the most
    /// records if that site has over a hundredth of the log, and otherwise the oldest of all.
    pub(crate) fn evict(&mut self, records_max: usize) -> Option<u64> {
        let oldest = self.first().filter(|_| self.all.len() > records_max)?;
        let largest = self.by_site.values().max_by_key(|own| own.len());
        let largest = largest.filter(|own| own.len() > records_max / 100);
        self.remove(
            largest
                .and_then(|own| own.first().copied())
                .unwrap_or(oldest),
        )
    }

    pub(crate) fn first(&self) -> Option<u64> {
        self.all.keys().next().copied()
    }

    /// Returns the number of the oldest of the latest `count` records.
    pub(crate) fn first_of_latest(&self, count: usize) -> Option<u64> {
        self.all.keys().rev().take(count).min().copied()
    }

    fn remove(&mut self, number: u64) -> Option<u64> {
        if let Some(site) = self.all.remove(&number)?
            && let Some(own) = self.by_site.get_mut(&site)
            && own.remove(&number)
            && own.is_empty()
        {
            self.by_site.remove(&site);
        }
        Some(number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_sites_do_not_evict_the_records_of_the_operator() {
        let mut index = AuditIndex::default();
        for number in 0..5_000 {
            index.insert(number, (number >= 50).then_some(SiteId(number % 30)));
            index.evict(1_000);
        }
        assert_eq!(index.all.len(), 1_000);
        assert!((0..50).all(|number| index.all.contains_key(&number)));

        // Once no site is large, age decides.
        for number in 5_000..6_000 {
            index.insert(number, None);
            index.evict(1_000);
        }
        assert_eq!(index.first(), Some(5_000));
    }
}

//! The in-memory indexes of the cluster records.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::{
        Bound::{Excluded, Included, Unbounded},
        Range,
    },
    sync::Arc,
};

use parking_lot::RwLock;
use ringtail_proto::SiteId;

use crate::{
    error::MetadataError,
    records::{
        cluster_record::{ClusterRecord, ClusterRow},
        operations::SINGLE,
        record::Stored,
    },
};

/// All [`ClusterRecord`]s, by id, name, site and parent. Records are parsed outside of the lock.
///
/// A snapshot replaces this value, so get it from the [`MetadataView`](crate::MetadataView) for each request.
#[derive(Debug, Default)]
pub struct ClusterRecords(RwLock<Indexes>);

#[derive(Debug, Default)]
struct Indexes {
    /// Ids start at 1 and are never reused.
    last_id: u64,
    rows: BTreeMap<u64, Arc<ClusterRow>>,
    kinds: BTreeMap<Arc<str>, KindIndex>,
}

#[derive(Debug, Default)]
struct KindIndex {
    by_name: BTreeMap<Arc<str>, u64>,
    by_owner: BTreeSet<(Owner, u64)>,
}

/// A site or record whose deletion also deletes the records that refer to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Owner {
    Site(SiteId),
    Record(u64),
}

impl ClusterRecords {
    /// Returns the record with this id.
    ///
    /// # Errors
    /// Fails if the kind has no such record, or if it cannot be parsed.
    pub fn get<T: ClusterRecord>(&self, id: u64) -> Result<Stored<T>, MetadataError> {
        self.row(T::KIND, id)?.parse()
    }

    /// Returns the record with exactly this name, if there is one.
    ///
    /// # Errors
    /// Fails if the record cannot be parsed.
    pub fn by_name<T: ClusterRecord>(
        &self,
        name: &str,
    ) -> Result<Option<Stored<T>>, MetadataError> {
        self.row_by_name(T::KIND, name)
            .map(|row| row.parse())
            .transpose()
    }

    /// Returns the only record of a kind that has at most one.
    ///
    /// # Errors
    /// Fails if the record cannot be parsed.
    pub fn single<T: ClusterRecord>(&self) -> Result<Option<Stored<T>>, MetadataError> {
        self.by_name(SINGLE)
    }

    /// Returns up to `count_max` records whose names sort after `after`, in that order. Pass `""` for the first page.
    ///
    /// # Errors
    /// Fails if a record cannot be parsed.
    pub fn list<T: ClusterRecord>(
        &self,
        after: &str,
        count_max: usize,
    ) -> Result<Vec<Stored<T>>, MetadataError> {
        self.select(|index| {
            let names = index.by_name.range::<str, _>((Excluded(after), Unbounded));
            names.map(|(_, id)| *id).take(count_max).collect()
        })
    }

    /// Like [`Self::list`], for the names that start with `prefix`.
    ///
    /// # Errors
    /// Fails if a record cannot be parsed.
    pub fn with_prefix<T: ClusterRecord>(
        &self,
        prefix: &str,
        after: &str,
        count_max: usize,
    ) -> Result<Vec<Stored<T>>, MetadataError> {
        let start = if after < prefix {
            Included(prefix)
        } else {
            Excluded(after)
        };
        self.select(|index| {
            let names = index.by_name.range::<str, _>((start, Unbounded));
            let names = names.take_while(|(name, _)| name.starts_with(prefix));
            names.map(|(_, id)| *id).take(count_max).collect()
        })
    }

    /// Returns up to `count_max` records of a site with ids above `after`, by id. Pass 0 for the first page.
    ///
    /// # Errors
    /// Fails if a record cannot be parsed.
    pub fn of_site<T: ClusterRecord>(
        &self,
        site: SiteId,
        after: u64,
        count_max: usize,
    ) -> Result<Vec<Stored<T>>, MetadataError> {
        self.select(|index| {
            index
                .owned_by(Owner::Site(site), after)
                .take(count_max)
                .collect()
        })
    }

    /// Returns up to `count_max` children of a record with ids above `after`, by id. Pass 0 for the first page.
    ///
    /// # Errors
    /// Fails if a record cannot be parsed.
    pub fn of_parent<T: ClusterRecord>(
        &self,
        parent: u64,
        after: u64,
        count_max: usize,
    ) -> Result<Vec<Stored<T>>, MetadataError> {
        self.select(|index| {
            index
                .owned_by(Owner::Record(parent), after)
                .take(count_max)
                .collect()
        })
    }

    /// Returns the number of records of a kind.
    #[must_use]
    pub fn count(&self, kind: &str) -> usize {
        self.0
            .read()
            .kinds
            .get(kind)
            .map_or(0, |index| index.by_name.len())
    }

    fn select<T: ClusterRecord>(
        &self,
        ids: impl FnOnce(&KindIndex) -> Vec<u64>,
    ) -> Result<Vec<Stored<T>>, MetadataError> {
        let indexes = self.0.read();
        let ids = indexes.kinds.get(T::KIND).map(ids).unwrap_or_default();
        let rows: Vec<_> = ids
            .iter()
            .filter_map(|id| indexes.rows.get(id).cloned())
            .collect();
        drop(indexes);
        rows.iter().map(|row| row.parse()).collect()
    }

    pub(crate) fn row(&self, kind: &str, id: u64) -> Result<Arc<ClusterRow>, MetadataError> {
        let row = self.0.read().rows.get(&id).cloned();
        row.filter(|row| *row.kind == *kind)
            .ok_or_else(|| MetadataError::UnknownRecord {
                kind: kind.to_owned(),
                id,
            })
    }

    pub(crate) fn row_by_name(&self, kind: &str, name: &str) -> Option<Arc<ClusterRow>> {
        let indexes = self.0.read();
        let id = indexes.kinds.get(kind)?.by_name.get(name)?;
        indexes.rows.get(id).cloned()
    }

    /// Returns the sites of the records whose names are in a range and match.
    pub(crate) fn sites_by_name(
        &self,
        kind: &str,
        names: Range<&str>,
        matches: impl Fn(&str) -> bool,
    ) -> Vec<SiteId> {
        let indexes = self.0.read();
        let range = (Included(names.start), Excluded(names.end));
        let index = indexes.kinds.get(kind).into_iter();
        let rows = index.flat_map(|index| index.by_name.range::<str, _>(range));
        rows.filter(|(name, _)| matches(name))
            .filter_map(|(_, id)| indexes.rows.get(id)?.key.site)
            .collect()
    }

    pub(crate) fn has_child(&self, kind: &str, parent: u64) -> bool {
        let indexes = self.0.read();
        let index = indexes.kinds.get(kind);
        index.is_some_and(|index| index.owned_by(Owner::Record(parent), 0).next().is_some())
    }

    pub(crate) fn contains(&self, id: u64) -> bool {
        self.0.read().rows.contains_key(&id)
    }

    /// Returns the ids of all records that refer to an owner, directly or through their parents.
    pub(crate) fn descendants(&self, owner: Owner) -> BTreeSet<u64> {
        let indexes = self.0.read();
        let (mut found, mut pending) = (BTreeSet::new(), vec![owner]);
        while let Some(owner) = pending.pop() {
            let owned = indexes
                .kinds
                .values()
                .flat_map(|index| index.owned_by(owner, 0));
            pending.extend(owned.filter(|id| found.insert(*id)).map(Owner::Record));
        }
        found
    }

    pub(crate) fn last_id(&self) -> u64 {
        self.0.read().last_id
    }

    pub(crate) fn set_last_id(&self, id: u64) {
        self.0.write().last_id = id;
    }

    pub(super) fn put(&self, mut row: ClusterRow) -> Arc<ClusterRow> {
        let mut indexes = self.0.write();
        indexes.remove(row.id);
        // All rows of a kind share one allocation for its name.
        if let Some((kind, _)) = indexes.kinds.get_key_value(&row.kind) {
            row.kind = Arc::clone(kind);
        }
        let index = indexes.kinds.entry(Arc::clone(&row.kind)).or_default();
        index.by_name.insert(Arc::clone(&row.key.name), row.id);
        index
            .by_owner
            .extend(owners(&row).map(|owner| (owner, row.id)));
        let row = Arc::new(row);
        indexes.rows.insert(row.id, Arc::clone(&row));
        row
    }

    pub(super) fn remove(&self, id: u64) -> Option<Arc<ClusterRow>> {
        self.0.write().remove(id)
    }
}

impl Indexes {
    fn remove(&mut self, id: u64) -> Option<Arc<ClusterRow>> {
        let row = self.rows.remove(&id)?;
        if let Some(index) = self.kinds.get_mut(&row.kind) {
            index.by_name.remove(&row.key.name);
            for owner in owners(&row) {
                index.by_owner.remove(&(owner, id));
            }
        }
        Some(row)
    }
}

impl KindIndex {
    fn owned_by(&self, owner: Owner, after: u64) -> impl Iterator<Item = u64> {
        let range = (Excluded((owner, after)), Included((owner, u64::MAX)));
        self.by_owner.range(range).map(|(_, id)| *id)
    }
}

fn owners(row: &ClusterRow) -> impl Iterator<Item = Owner> {
    let site = row.key.site.map(Owner::Site);
    site.into_iter().chain(row.key.parent.map(Owner::Record))
}

//! A replica with its archive.

use std::{
    collections::BTreeMap,
    fs,
    ops::ControlFlow,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use ringtail_archive::{ArchiveOptions, SealedReader, StoreLocation};
use ringtail_checkpoint::{GroupBatch, GroupKey, GroupStore as _, MemoryStore, StoreError};
use ringtail_proto::{
    GroupId, HourStart, LogIndex, SiteGeneration, SiteId, SiteRow, UnixMillis,
    stored::ArchiveObject,
};
use ringtail_sealed::{FileOrigin, RowSearch, RowSet, SealedGroup, SealedStore};
use tempfile::TempDir;

pub(crate) const APPLIED: LogIndex = LogIndex(1_000);
pub(crate) const CACHE_BYTES: u64 = 2 << 20;
pub(crate) const VALUE_BYTES: usize = 40 << 10;

/// Returns the key of a site's first hour on a day of 1970.
pub(crate) const fn key(site: u64, day: i64) -> GroupKey {
    GroupKey::Site(
        SiteGeneration::first(SiteId(site)),
        SiteRow::Rows(HourStart(day * UnixMillis::DAY)),
    )
}

pub(crate) fn value(byte: u8) -> Bytes {
    vec![byte; VALUE_BYTES].into()
}

pub(crate) struct Replica {
    pub(crate) disk: MemoryStore,
    pub(crate) store: Arc<SealedStore>,
    pub(crate) cache: TempDir,
    archive: PathBuf,
}

impl Replica {
    pub(crate) fn local(archive: &Path) -> Self {
        Self::new(archive, StoreLocation::Local(archive.into()))
    }

    /// Creates a replica that reads from `location` the files that it writes to `archive`.
    pub(crate) fn new(archive: &Path, location: StoreLocation) -> Self {
        let (disk, cache) = (MemoryStore::new(), tempfile::tempdir().unwrap());
        let reader = SealedReader::new(
            Some(&ArchiveOptions::new(location)),
            cache.path().into(),
            CACHE_BYTES,
        )
        .unwrap();
        Self {
            store: Arc::new(SealedStore::new(Arc::new(disk.clone()), reader)),
            disk,
            cache,
            archive: archive.into(),
        }
    }

    pub(crate) fn group(&self) -> SealedGroup {
        self.store.sealed_group(GroupId(1)).unwrap()
    }

    pub(crate) fn set(&self, key: &GroupKey, value: Option<Bytes>) {
        let mut batch = GroupBatch::new();
        match value {
            Some(value) => batch.put(key, value),
            None => batch.remove(key),
        }
        self.group().commit(batch).unwrap();
    }

    /// Writes a different value for each of the first days of each site, and returns all rows.
    pub(crate) fn fill(&self, sites: u64, days: i64) -> BTreeMap<GroupKey, Bytes> {
        let keys = (1..=sites).flat_map(|site| (0..days).map(move |day| key(site, day)));
        keys.zip(0_u32..)
            .for_each(|(key, number)| self.set(&key, Some(value(number as u8))));
        self.rows().unwrap()
    }

    pub(crate) fn rows(&self) -> Result<BTreeMap<GroupKey, Bytes>, StoreError> {
        let mut rows = BTreeMap::new();
        self.group()
            .snapshot()
            .range(&key(0, 0), &key(u64::MAX, 0), &mut |key, value| {
                rows.insert(key, value);
                ControlFlow::Continue(())
            })?;
        Ok(rows)
    }

    /// Returns the number of rows whose values are in the store.
    pub(crate) fn unsealed(&self) -> usize {
        let stored = self.group().snapshot().rows_after(None, u64::MAX).unwrap();
        stored
            .iter()
            .filter(|(_, value)| value.len() == VALUE_BYTES)
            .count()
    }

    /// Returns the sets of the unsealed rows of January and February.
    pub(crate) fn search(&self, file_bytes_max: u64) -> Vec<RowSet> {
        let march = UnixMillis(59 * UnixMillis::DAY);
        let (mut search, mut sets) = (
            RowSearch::new(
                &[SiteGeneration::MIN..=SiteGeneration::MAX],
                march,
                file_bytes_max,
            ),
            Vec::new(),
        );
        while !search.is_finished() {
            sets.extend(search.step(&self.group()).unwrap());
        }
        sets
    }

    pub(crate) fn write_file(&self, rows: RowSet, number: u64) -> Option<ArchiveObject> {
        let built = self
            .group()
            .build(
                rows,
                FileOrigin {
                    applied: LogIndex(number),
                    term: 2,
                },
            )
            .unwrap()?;
        let path = self.path(&built.object);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, built.bytes).unwrap();
        Some(built.object)
    }

    /// Writes and adopts the files for January and February, with numbers from 1.
    pub(crate) fn seal(&self, file_bytes_max: u64) -> Vec<ArchiveObject> {
        let files = self
            .search(file_bytes_max)
            .into_iter()
            .zip(1..)
            .filter_map(|(rows, number)| self.write_file(rows, number));
        files
            .inspect(|file| self.group().adopt(file, APPLIED).unwrap())
            .collect()
    }

    pub(crate) fn path(&self, object: &ArchiveObject) -> PathBuf {
        self.archive
            .join(std::str::from_utf8(&object.path).unwrap())
    }
}

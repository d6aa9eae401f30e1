//! Reading of change records to find the rows that must be mirrored.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    sync::Arc,
};

use bytes::Bytes;
use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_partition::ChangeRecord;
use ringtail_proto::{LogIndex, SiteGeneration, SiteRow};
use ringtail_runtime::spawn_blocking;

use crate::MirroringError;

/// The sites with changes that the mirror does not have yet.
#[derive(Debug, Default)]
pub(crate) struct PendingChanges {
    pub(crate) sites: Vec<SiteChanges>,
    /// The site after which to resume reading, or `None` if the end of the group was reached.
    pub(crate) resume_after: Option<SiteGeneration>,
    /// The lowest index of a change record above the replicated mirror progress.
    pub(crate) lowest_kept: Option<LogIndex>,
}

/// The combined change records of one site.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SiteChanges {
    pub(crate) site: SiteGeneration,
    /// The lowest and highest index of the unmirrored change records, or `None` if there are none.
    pub(crate) entries: Option<(LogIndex, LogIndex)>,
    /// Encoded keys of rows that changed.
    pub(crate) changed: BTreeSet<Bytes>,
}

impl SiteChanges {
    /// Creates the value for a site without change records.
    pub(crate) const fn empty(site: SiteGeneration) -> Self {
        Self {
            site,
            entries: None,
            changed: BTreeSet::new(),
        }
    }
}

/// Selects the change records to read.
#[derive(Clone, Debug)]
pub(crate) struct ChangeFilter {
    /// Only sites after this one are read.
    pub(crate) after: Option<SiteGeneration>,
    /// The index up to which each site is already mirrored.
    pub(crate) written: Arc<BTreeMap<SiteGeneration, LogIndex>>,
    /// The mirror progress that all replicas know.
    pub(crate) mirrored: Option<LogIndex>,
    /// The number of keys beyond which no further site is read.
    pub(crate) keys_max: usize,
}

/// Reads the change records of as many sites as the key limit allows, but at least one.
pub(crate) async fn read(
    rows: Arc<dyn GroupSnapshot>,
    record_filter: ChangeFilter,
) -> Result<PendingChanges, MirroringError> {
    let read = spawn_blocking(move || collect(&*rows, &record_filter)).await;
    Ok(read.map_err(|_| MirroringError::Stopping)??)
}

fn collect(
    rows: &dyn GroupSnapshot,
    record_filter: &ChangeFilter,
) -> Result<PendingChanges, StoreError> {
    let mut changes = PendingChanges::default();
    let mut keys = 0;
    let mut failed = None;
    let (first, last) = (
        match record_filter.after {
            Some(site) => GroupKey::Site(site, SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX)),
            None => GroupKey::Site(SiteGeneration::MIN, SiteRow::ChangeRecord(LogIndex(0), 0)),
        },
        GroupKey::Site(
            SiteGeneration::MAX,
            SiteRow::ChangeRecord(LogIndex(u64::MAX), u32::MAX),
        ),
    );
    rows.range(&first, &last, &mut |key, value| {
        // Records of other kinds are for the archive. They are kept longer and contain no additional information.
        let GroupKey::Site(site, SiteRow::ChangeRecord(index, 0)) = key else {
            return ControlFlow::Continue(());
        };
        let is_next = changes.sites.last().is_none_or(|known| known.site != site);
        if is_next && keys > record_filter.keys_max {
            changes.resume_after = changes.sites.last().map(|known| known.site);
            return ControlFlow::Break(());
        }
        if record_filter
            .mirrored
            .is_none_or(|mirrored| index > mirrored)
        {
            let lowest = changes
                .lowest_kept
                .map_or(index, |lowest| lowest.min(index));
            changes.lowest_kept = Some(lowest);
        }
        if record_filter
            .written
            .get(&site)
            .is_some_and(|written| *written >= index)
        {
            return ControlFlow::Continue(());
        }
        match ChangeRecord::decode(&value) {
            Ok(record) => {
                let before = changes.add(site, index, record.changed);
                keys += before;
                ControlFlow::Continue(())
            }
            Err(error) => {
                failed = Some(error);
                ControlFlow::Break(())
            }
        }
    })?;
    failed.map_or(Ok(changes), Err)
}

impl PendingChanges {
    /// Adds the keys of a change record and returns the number of new keys.
    fn add(&mut self, site: SiteGeneration, index: LogIndex, changed: BTreeSet<Bytes>) -> usize {
        if self.sites.last().is_none_or(|known| known.site != site) {
            self.sites.push(SiteChanges::empty(site));
        }
        let Some(known) = self.sites.last_mut() else {
            return 0;
        };
        let before = known.changed.len();
        let (first, last) = known.entries.unwrap_or((index, index));
        known.entries = Some((first.min(index), last.max(index)));
        known.changed.extend(changed);
        known.changed.len() - before
    }
}

#[cfg(test)]
mod tests {
    use ringtail_checkpoint::{CheckpointStore as _, GroupBatch, MemoryStore};
    use ringtail_proto::{GroupId, HourStart, SiteId};

    use super::*;

    fn site(number: u64) -> SiteGeneration {
        SiteGeneration::first(SiteId(number))
    }

    fn key(number: u64, hour: i64) -> Bytes {
        GroupKey::Site(site(number), SiteRow::HourRollup(HourStart(hour))).encode()
    }

    /// Creates rows with one change record for each (site, index, rollup hour) tuple.
    fn rows(records: &[(u64, u64, i64)]) -> Arc<dyn GroupSnapshot> {
        let rows = MemoryStore::default()
            .group(GroupId(1))
            .expect("the in-memory store cannot fail");
        let mut batch = GroupBatch::new();
        for (number, index, hour) in records {
            let record = ChangeRecord {
                changed: [key(*number, *hour)].into(),
                ..ChangeRecord::default()
            };
            let value =
                postcard::to_extend(&record, vec![1]).expect("the in-memory store cannot fail");
            let row = SiteRow::ChangeRecord(LogIndex(*index), 0);
            batch.put(&GroupKey::Site(site(*number), row), value.into());
        }
        rows.commit(batch).expect("the in-memory store cannot fail");
        rows.snapshot()
    }

    fn filter(written: &[(u64, u64)]) -> ChangeFilter {
        let written = written.iter();
        let written = written.map(|(number, index)| (site(*number), LogIndex(*index)));
        ChangeFilter {
            after: None,
            written: Arc::new(written.collect()),
            mirrored: Some(LogIndex(4)),
            keys_max: 100,
        }
    }

    #[test]
    fn unmirrored_change_records_of_a_site_are_combined() {
        let rows = rows(&[(1, 3, 1), (1, 5, 1), (1, 9, 2), (2, 7, 1), (3, 8, 1)]);
        let changes =
            collect(&*rows, &filter(&[(1, 3), (2, 7)])).expect("the change records are valid");
        let expect = [
            SiteChanges {
                site: site(1),
                entries: Some((LogIndex(5), LogIndex(9))),
                changed: [key(1, 1), key(1, 2)].into(),
            },
            SiteChanges {
                site: site(3),
                entries: Some((LogIndex(8), LogIndex(8))),
                changed: [key(3, 1)].into(),
            },
        ];
        assert_eq!(changes.sites, expect);
        assert_eq!(changes.lowest_kept, Some(LogIndex(5)));
        assert_eq!(changes.resume_after, None);
    }

    #[test]
    fn sites_are_read_in_batches_and_never_split() {
        let rows = rows(&[(1, 3, 1), (1, 5, 2), (2, 7, 1), (3, 8, 1), (3, 9, 2)]);
        let mut record_filter = ChangeFilter {
            keys_max: 1,
            ..filter(&[])
        };
        let mut batches = Vec::new();
        loop {
            let changes = collect(&*rows, &record_filter).expect("the change records are valid");
            let sites = changes.sites.iter();
            batches.push(
                sites
                    .map(|entry| (entry.site.site.0, entry.changed.len()))
                    .collect::<Vec<_>>(),
            );
            match changes.resume_after {
                Some(site) => record_filter.after = Some(site),
                None => break,
            }
        }
        assert_eq!(batches, [vec![(1, 2)], vec![(2, 1), (3, 2)]]);
    }
}

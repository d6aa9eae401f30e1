//! The manifest of a group's archive. It is part of the replicated state, and only log entries change it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::{Buf as _, BufMut, Bytes, BytesMut};
use prost::Message as _;
use ringtail_checkpoint::{GroupKey, GroupSnapshot, RawRow, StoreError};
use ringtail_proto::{
    GroupId, LogIndex, NodeId, SiteId, UnixMillis,
    stored::{ArchiveChange, ArchiveObject, CarriedRemoval, Seal},
};
use ringtail_raft::LogPosition;

use crate::{
    error::PartitionError,
    rows::{
        codec::{RowChange, corrupt, for_each_row, index_row, read_index, strip_version},
        durable_index_row::DurableIndexRow,
    },
};

const VERSION: u8 = 1;
/// The row that stores the last archived position, encoded like the durable index.
const ARCHIVED_KEY: GroupKey = GroupKey::named("archive");
/// The row that stores the start of the archive.
const START_KEY: GroupKey = GroupKey::named("archive-began");
/// The row that counts the changes that required replaced objects to be deleted immediately.
const PURGES_KEY: GroupKey = GroupKey::named("archive-purges");
/// The row that stores the index up to which all visits are archived.
const VISITS_KEY: GroupKey = GroupKey::named("archive-visits");
/// The key prefix, which an object's path follows.
const OBJECT_PREFIX: &[u8] = b"archive/";
/// The key prefix, which a removal's site id and removal id follow.
const REMOVAL_PREFIX: &[u8] = b"archive-removal/";

/// The point in the log where a group's archive starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ArchiveStart {
    /// Entries up to this index may be missing from the archive. It is 0 if the group is archived from its first entry.
    pub after: LogIndex,
    /// The leader timestamp of the first archived entry.
    pub leader_time: UnixMillis,
}

impl ArchiveStart {
    fn encode(self) -> Bytes {
        let mut value = BytesMut::with_capacity(17);
        value.put_u8(VERSION);
        value.put_u64(self.after.0);
        value.put_i64(self.leader_time.0);
        value.freeze()
    }

    fn decode(value: &Bytes) -> Result<Self, StoreError> {
        let mut body = strip_version(value, VERSION)?;
        match (body.try_get_u64(), body.try_get_i64()) {
            (Ok(after), Ok(leader_time)) if body.is_empty() => Ok(Self {
                after: LogIndex(after),
                leader_time: UnixMillis(leader_time),
            }),
            _ => Err(corrupt("row `archive-began` has an invalid length")),
        }
    }
}

/// The progress of removals, keyed by site and removal id.
pub type RemovalProgressMap = BTreeMap<(SiteId, u64), CarriedRemoval>;

/// The archive's objects and the position up to which they contain the group's entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Manifest {
    archived: Option<DurableIndexRow>,
    start: Option<ArchiveStart>,
    /// Shared with readers. A change copies the map only if a reader still holds it.
    objects: Arc<BTreeMap<Bytes, ArchiveObject>>,
    /// The first log index of each object, keyed by its table, its last index and its path.
    log_order: BTreeMap<(i32, u64, Bytes), u64>,
    object_bytes: u64,
    removal_progress: Arc<RemovalProgressMap>,
    purges: u64,
    visits: Option<LogIndex>,
}

impl Manifest {
    /// Loads the manifest from the group's rows.
    pub(crate) fn load(group: GroupId, rows: &dyn GroupSnapshot) -> Result<Self, PartitionError> {
        let mut manifest = Self::default();
        if let Some(archived) = rows.get(&ARCHIVED_KEY)? {
            manifest.archived = Some(DurableIndexRow::decode(group, archived)?);
        }
        if let Some(start) = rows.get(&START_KEY)? {
            manifest.start = Some(ArchiveStart::decode(&start)?);
        }
        for_each_row(rows, OBJECT_PREFIX, &mut |key, value| {
            manifest.insert(read_object(&key, &value)?);
            Ok(())
        })?;
        let mut removal_progress = BTreeMap::new();
        for_each_row(rows, REMOVAL_PREFIX, &mut |_, value| {
            let removal = CarriedRemoval::decode(strip_version(&value, VERSION)?);
            let removal = removal.map_err(|error| corrupt(error.to_string()))?;
            removal_progress.insert((SiteId(removal.site), removal.removal), removal);
            Ok(())
        })?;
        manifest.removal_progress = Arc::new(removal_progress);
        if let Some(purges) = rows.get(&PURGES_KEY)? {
            manifest.purges = read_index(&purges)?.0;
        }
        if let Some(visits) = rows.get(&VISITS_KEY)? {
            manifest.visits = Some(read_index(&visits)?);
        }
        Ok(manifest)
    }

    /// Returns the position up to which all entries are archived.
    pub(crate) const fn archived(&self) -> Option<&DurableIndexRow> {
        self.archived.as_ref()
    }

    /// Returns the start of the archive, or `None` if nothing has been archived yet.
    pub(crate) const fn start(&self) -> Option<ArchiveStart> {
        self.start
    }

    /// Returns all objects, keyed by path.
    pub(crate) const fn objects(&self) -> &Arc<BTreeMap<Bytes, ArchiveObject>> {
        &self.objects
    }

    /// Returns the total size of the objects.
    pub(crate) const fn object_bytes(&self) -> u64 {
        self.object_bytes
    }

    /// Returns the objects of a folder, and those of the same table that lie between them in the log.
    pub(crate) fn spanned_by(&self, folder: &str) -> impl Iterator<Item = &ArchiveObject> {
        let span = self
            .objects
            .range(Bytes::from(folder.to_owned())..)
            .take_while(|(path, _)| path.starts_with(folder.as_bytes()))
            .map(|(_, it)| (it.table, it.first_index, it.last_index))
            .reduce(|(table, first, last), (_, start, end)| {
                (table, first.min(start), last.max(end))
            });
        span.into_iter()
            .flat_map(|(table, first, last)| self.covering(table, first, last))
            .filter_map(|path| self.objects.get(path))
    }

    /// Returns the progress of row removals.
    pub(crate) const fn removal_progress(&self) -> &Arc<RemovalProgressMap> {
        &self.removal_progress
    }

    /// Returns the number of changes that required replaced objects to be deleted immediately.
    pub(crate) const fn purges(&self) -> u64 {
        self.purges
    }

    /// Returns the index up to which changes to visits are archived, or `None` before the first full export of visits.
    pub(crate) const fn visits(&self) -> Option<LogIndex> {
        self.visits
    }

    /// Applies a change that was proposed in `term`. Returns the changed rows, or `None` if the change has no effect.
    pub(crate) fn apply(&mut self, term: u64, change: &ArchiveChange) -> Option<Vec<RowChange>> {
        if change.term != term || !self.is_valid(change) {
            return None;
        }
        let mut rows = Vec::new();
        for path in &change.removed {
            self.remove(path);
            rows.push((object_key(path), None));
        }
        for object in &change.added {
            self.insert(object.clone());
            rows.push((object_key(&object.path), Some(encode_row(object))));
        }
        for removal in &change.carried {
            rows.push(self.record_removal(removal));
        }
        if change.purges {
            self.purges += 1;
            rows.push((PURGES_KEY, Some(index_row(LogIndex(self.purges)))));
        }
        if let Some(visits) = change.visits_index.map(LogIndex) {
            self.visits = match visits {
                LogIndex(0) => None,
                visits => self.visits.max(Some(visits)),
            };
            rows.push((VISITS_KEY, self.visits.map(index_row)));
        }
        if let Some(range) = &change.seal {
            if let Some(after) = range.began_index.filter(|_| self.archived.is_none()) {
                let start = ArchiveStart {
                    after: LogIndex(after),
                    leader_time: UnixMillis(range.began_ms),
                };
                rows.push((START_KEY, Some(start.encode())));
                self.start = Some(start);
            }
            let archived = archived_row(range);
            rows.push((ARCHIVED_KEY, Some(archived.encode())));
            self.archived = Some(archived);
        }
        Some(rows)
    }

    fn insert(&mut self, object: ArchiveObject) {
        self.remove(&object.path);
        self.object_bytes = self.object_bytes.saturating_add(object.bytes);
        self.log_order.insert(
            (object.table, object.last_index, object.path.clone()),
            object.first_index,
        );
        Arc::make_mut(&mut self.objects).insert(object.path.clone(), object);
    }

    fn remove(&mut self, path: &Bytes) {
        if let Some(object) = Arc::make_mut(&mut self.objects).remove(path) {
            self.object_bytes = self.object_bytes.saturating_sub(object.bytes);
            self.log_order
                .remove(&(object.table, object.last_index, object.path));
        }
    }

    /// Returns the paths of a table's objects that cover any entry in `first..=last`. Objects that end earlier are not visited.
    fn covering(&self, table: i32, first: u64, last: u64) -> impl Iterator<Item = &Bytes> {
        self.log_order
            .range((table, first, Bytes::new())..)
            .take_while(move |((other, ..), _)| *other == table)
            .filter(move |(_, start)| **start <= last)
            .map(|((.., path), _)| path)
    }

    fn record_removal(&mut self, removal: &CarriedRemoval) -> RowChange {
        let removal_progress = Arc::make_mut(&mut self.removal_progress);
        let name = (SiteId(removal.site), removal.removal);
        let before = removal_progress.remove(&name);
        let value = (!removal.is_over).then(|| {
            let has_taken = before.is_some_and(|before| before.has_taken);
            let now = CarriedRemoval {
                has_taken: removal.has_taken || has_taken,
                ..*removal
            };
            removal_progress.insert(name, now);
            encode_row(&now)
        });
        (removal_key(removal), value)
    }

    fn is_valid(&self, change: &ArchiveChange) -> bool {
        let follows = change.seal.as_ref().is_none_or(|range| {
            let after = self.archived.as_ref().map(|row| row.position.index);
            range.index > range.after_index
                && after.is_none_or(|after| after == LogIndex(range.after_index))
        });
        let mut removed = change.removed.iter();
        let mut added = change.added.iter().map(|object| &object.path);
        follows
            && removed.all(|path| self.objects.contains_key(path))
            && added.all(|path| path.len() <= PATH_BYTES_MAX && !self.objects.contains_key(path))
            && !self.would_overlap(change)
    }

    /// Returns true if two objects of a table would cover the same entries, which would make it impossible to read them
    /// in log order.
    fn would_overlap(&self, change: &ArchiveChange) -> bool {
        let removed: BTreeSet<&Bytes> = change.removed.iter().collect();
        change.added.iter().enumerate().any(|(position, added)| {
            let (table, first, last) = (added.table, added.first_index, added.last_index);
            let mut later = change.added.iter().skip(position + 1);
            // An object without a table covers no entries.
            table != 0
                && (self
                    .covering(table, first, last)
                    .any(|path| !removed.contains(path))
                    || later.any(|it| {
                        it.table == table && it.first_index <= last && first <= it.last_index
                    }))
        })
    }
}

/// The maximum path length. The path and its prefix must fit into a row name.
pub(crate) const PATH_BYTES_MAX: usize =
    ringtail_checkpoint::GROUP_NAME_BYTES_MAX - OBJECT_PREFIX.len();

fn archived_row(range: &Seal) -> DurableIndexRow {
    DurableIndexRow {
        position: LogPosition {
            term: range.term,
            node: NodeId(range.node),
            index: LogIndex(range.index),
        },
        leader_time: UnixMillis(range.stamp_ms),
        membership: (!range.membership.is_empty()).then(|| range.membership.clone()),
    }
}

/// Returns a row that permanently marks a site's archive as missing its oldest entries, so that no generation is built
/// from it.
pub(crate) fn truncated_archive_row(site: SiteId) -> RawRow {
    /// The id of the removal that enforces a site's archive retention period.
    const RETENTION: u64 = 0;
    let removal = CarriedRemoval {
        site: site.0,
        removal: RETENTION,
        has_taken: true,
        ..CarriedRemoval::default()
    };
    (removal_key(&removal).encode(), encode_row(&removal))
}

fn removal_key(removal: &CarriedRemoval) -> GroupKey {
    let site = removal.site.to_be_bytes();
    GroupKey::Group(
        [REMOVAL_PREFIX, &site, &removal.removal.to_be_bytes()]
            .concat()
            .into(),
    )
}

fn object_key(path: &[u8]) -> GroupKey {
    GroupKey::Group([OBJECT_PREFIX, path].concat().into())
}

fn encode_row(message: &impl prost::Message) -> Bytes {
    let mut value = BytesMut::with_capacity(1 + message.encoded_len());
    value.put_u8(VERSION);
    value.put_slice(&message.encode_to_vec());
    value.freeze()
}

fn read_object(key: &GroupKey, value: &Bytes) -> Result<ArchiveObject, StoreError> {
    let object = ArchiveObject::decode(strip_version(value, VERSION)?);
    let object = object.map_err(|error| corrupt(error.to_string()))?;
    if object_key(&object.path) == *key {
        Ok(object)
    } else {
        Err(corrupt("an object is stored under a different path"))
    }
}

#[cfg(test)]
mod tests;

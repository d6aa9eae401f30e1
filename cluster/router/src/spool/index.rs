//! The in-memory index of the spool's files. It does no I/O.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::{HashMap, HashSet};
use ringtail_proto::{GroupId, NodeId, UnixMillis};

use super::{directory::FileKey, file::Header};

/// The maximum number of finished files that are remembered. The copy of a forgotten one is merely forwarded again.
const FINISHED_MAX: usize = 100_000;

/// The state of a file according to its owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwnFileState {
    /// The owner has yet to forward the file.
    Pending,
    /// The events are in their log, or were never acknowledged.
    Finished,
    /// The file is damaged or missing, or was finished before the owner's last start. Only a copy can make sure that
    /// its events are counted.
    Unknown,
}

/// The number and total size of either own files or copies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    pub(crate) files: usize,
    pub(crate) bytes: u64,
}

impl Usage {
    fn add(&mut self, bytes: u64) {
        self.files += 1;
        self.bytes += bytes;
    }

    fn subtract(&mut self, bytes: u64) {
        self.files = self.files.saturating_sub(1);
        self.bytes = self.bytes.saturating_sub(bytes);
    }

    pub(crate) const fn has_capacity(&self, bytes: u64, files_max: usize, bytes_max: u64) -> bool {
        self.files < files_max && self.bytes.saturating_add(bytes) <= bytes_max
    }
}

/// The files in the spool, and those of them that this node has yet to forward.
pub(crate) struct SpoolIndex {
    node: NodeId,
    files: BTreeMap<FileKey, Header>,
    /// Own files and adopted copies, by group.
    waiting: BTreeMap<GroupId, BTreeSet<FileKey>>,
    own: Usage,
    copies: Usage,
    /// Own files that are being written. A holder that polls in the meantime must retain its copy.
    writing: HashSet<u64>,
    /// Own files whose copies are known to be unnecessary.
    finished: BTreeSet<u64>,
    /// The node that holds the copy of each own file.
    holders: HashMap<u64, NodeId>,
    next_file: u64,
}

impl SpoolIndex {
    pub(crate) fn new(node: NodeId) -> Self {
        Self {
            node,
            files: BTreeMap::new(),
            waiting: BTreeMap::new(),
            own: Usage::default(),
            copies: Usage::default(),
            writing: HashSet::new(),
            finished: BTreeSet::new(),
            holders: HashMap::new(),
            next_file: 1,
        }
    }

    pub(crate) const fn own(&self) -> Usage {
        self.own
    }

    pub(crate) const fn copies(&self) -> Usage {
        self.copies
    }

    const fn is_own(&self, key: FileKey) -> bool {
        key.owner.0 == self.node.0
    }

    /// Allocates a file number greater than all earlier ones. The clock makes it greater than those of earlier runs,
    /// too.
    pub(crate) fn next_file(&mut self, now: UnixMillis) -> FileKey {
        let file = self.next_file.max(now.0.max(1) as u64);
        self.next_file = file + 1;
        FileKey {
            owner: self.node,
            file,
        }
    }

    /// Reserves space for a file that is about to be written.
    pub(crate) fn reserve(&mut self, key: FileKey, bytes: u64) {
        if self.is_own(key) {
            self.own.add(bytes);
            self.writing.insert(key.file);
        } else {
            self.copies.add(bytes)
        }
    }

    /// Releases the reservation of a file that could not be written.
    pub(crate) fn cancel_reservation(&mut self, key: FileKey, bytes: u64) {
        if self.is_own(key) {
            self.writing.remove(&key.file);
        }
        self.mark_finished(key);
        self.release(key, bytes);
    }

    fn release(&mut self, key: FileKey, bytes: u64) {
        if self.is_own(key) {
            self.own.subtract(bytes)
        } else {
            self.copies.subtract(bytes)
        }
    }

    /// Records that a reserved file is on disk.
    pub(crate) fn insert(&mut self, key: FileKey, file: Header) {
        if self.is_own(key) {
            self.writing.remove(&key.file);
            self.next_file = self.next_file.max(key.file.saturating_add(1));
            self.waiting.entry(file.group).or_default().insert(key);
        }
        if let Some(replaced) = self.files.insert(key, file) {
            self.release(key, replaced.file_bytes());
        }
    }

    pub(crate) fn get(&self, key: FileKey) -> Option<&Header> {
        self.files.get(&key)
    }

    /// Removes a file and returns the number of its events, if it was in the index.
    pub(crate) fn remove(&mut self, key: FileKey) -> Option<usize> {
        let file = self.files.remove(&key)?;
        self.release(key, file.file_bytes());
        if let Some(waiting) = self.waiting.get_mut(&file.group) {
            waiting.remove(&key);
            if waiting.is_empty() {
                self.waiting.remove(&file.group);
            }
        }
        Some(file.events)
    }

    /// Records that the copy of a file is no longer needed.
    pub(crate) fn mark_finished(&mut self, key: FileKey) {
        if self.is_own(key) && self.finished.insert(key.file) && self.finished.len() > FINISHED_MAX
        {
            self.finished.pop_first();
        }
    }

    /// Keeps the number of a damaged file from being allocated again.
    pub(crate) fn skip_number(&mut self, key: FileKey) {
        if self.is_own(key) {
            self.next_file = self.next_file.max(key.file.saturating_add(1));
        }
    }

    pub(crate) fn own_state(&self, file: u64) -> OwnFileState {
        let owner = self.node;
        if self.writing.contains(&file) || self.files.contains_key(&FileKey { owner, file }) {
            OwnFileState::Pending
        } else if self.finished.contains(&file) {
            OwnFileState::Finished
        } else {
            OwnFileState::Unknown
        }
    }

    pub(crate) fn set_holder(&mut self, key: FileKey, holder: NodeId) {
        self.holders.insert(key.file, holder);
    }

    pub(crate) fn take_holder(&mut self, key: FileKey) -> Option<NodeId> {
        if self.is_own(key) {
            self.holders.remove(&key.file)
        } else {
            None
        }
    }

    /// Makes this node responsible for forwarding a copy.
    pub(crate) fn adopt(&mut self, key: FileKey) -> bool {
        match self.files.get(&key) {
            Some(file) => self.waiting.entry(file.group).or_default().insert(key),
            None => false,
        }
    }

    /// Returns the groups that have pending files.
    pub(crate) fn groups(&self) -> Vec<GroupId> {
        self.waiting.keys().copied().collect()
    }

    /// Returns the oldest pending files of a group, ordered by owner first.
    pub(crate) fn oldest(&self, group: GroupId, files_max: usize) -> Vec<FileKey> {
        let waiting = self.waiting.get(&group).into_iter().flatten();
        waiting.take(files_max).copied().collect()
    }

    /// Returns the number of files that this node has yet to forward.
    pub(crate) fn files_waiting(&self) -> usize {
        self.writing.len() + self.waiting.values().map(BTreeSet::len).sum::<usize>()
    }

    pub(crate) fn is_drained(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Returns the receive time of the oldest own file.
    pub(crate) fn oldest_received(&self) -> Option<UnixMillis> {
        let own = self.waiting.values().filter_map(BTreeSet::first);
        own.filter_map(|key| self.files.get(key))
            .map(|file| file.received)
            .min()
    }

    /// Returns the receive time of the oldest file, including copies. Returns the minimum time while a file is being
    /// written, because its time is unknown.
    pub(crate) fn oldest_of_all(&self) -> Option<UnixMillis> {
        if self.writing.is_empty() {
            self.files.values().map(|file| file.received).min()
        } else {
            Some(UnixMillis(i64::MIN))
        }
    }

    /// Returns the copies of other nodes' files that this node has not adopted, by owner.
    pub(crate) fn copies_by_owner(&self, files_max: usize) -> BTreeMap<NodeId, Vec<u64>> {
        let mut copies: BTreeMap<NodeId, Vec<u64>> = BTreeMap::new();
        for (key, file) in &self.files {
            let is_adopted = self
                .waiting
                .get(&file.group)
                .is_some_and(|waiting| waiting.contains(key));
            if self.is_own(*key) || is_adopted {
                continue;
            }
            let owner_files = copies.entry(key.owner).or_default();
            if owner_files.len() < files_max {
                owner_files.push(key.file);
            }
        }
        copies
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spool::SpooledEntry;

    const NODE: NodeId = NodeId(1);

    fn header() -> Header {
        let entry = SpooledEntry {
            group: GroupId(3),
            received: UnixMillis(5),
            events: 2,
            bytes: bytes::Bytes::from_static(b"entry"),
        };
        Header::decode(&entry.encode()).expect("it was just encoded")
    }

    #[test]
    fn copy_is_needed_from_reservation_until_events_are_logged() {
        let mut index = SpoolIndex::new(NODE);
        let key = index.next_file(UnixMillis(100));
        assert_eq!(index.own_state(key.file), OwnFileState::Unknown);
        index.reserve(key, header().file_bytes());
        assert_eq!(
            index.own_state(key.file),
            OwnFileState::Pending,
            "the local write is still in progress"
        );
        index.insert(key, header());
        assert_eq!(index.own_state(key.file), OwnFileState::Pending);
        assert_eq!(index.remove(key), Some(2));
        assert_eq!(index.own_state(key.file), OwnFileState::Unknown);
        index.mark_finished(key);
        assert_eq!(index.own_state(key.file), OwnFileState::Finished);
        assert_eq!(index.own(), Usage::default());
    }

    #[test]
    fn a_file_that_could_not_be_written_needs_no_copy() {
        let mut index = SpoolIndex::new(NODE);
        let key = index.next_file(UnixMillis(100));
        index.reserve(key, 50);
        index.cancel_reservation(key, 50);
        assert_eq!(index.own_state(key.file), OwnFileState::Finished);
        assert_eq!(index.own(), Usage::default());
    }
}

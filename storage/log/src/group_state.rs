//! The in-memory state of one group's log: the disk location of each entry, and the payloads of the most recent ones.
//!
//! This module uses no disk, queue or lock. Each retained entry takes 20 bytes, so millions fit in memory.

use std::collections::VecDeque;

use bytes::Bytes;
use ringtail_proto::{LogIndex, NodeId};

use crate::position::{GroupLogEntry, Position, Vote};
use crate::segment::SegmentId;

/// The location of an entry's record on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) segment: SegmentId,
    pub(crate) offset: u32,
    pub(crate) payload_bytes: u32,
}

/// The metadata of an entry, without its payload.
#[derive(Clone, Copy, Debug)]
struct EntrySlot {
    /// The offset is `u32::MAX` until the writer has written the record.
    location: Location,
    /// The truncation count when the entry was appended. A reported location applies only if its count matches.
    truncations: u32,
    tag: u8,
}

const NOT_ON_DISK: u32 = u32::MAX;

/// Entries from `first` on were proposed by this leader.
#[derive(Clone, Copy, Debug)]
struct LeaderRun {
    first: u64,
    term: u64,
    node: NodeId,
}

/// The place from which one entry is read.
#[derive(Clone, Debug)]
pub(crate) enum EntrySource {
    Memory(GroupLogEntry),
    Disk(Position, Location),
}

impl EntrySource {
    pub(crate) fn payload_bytes(&self) -> u64 {
        match self {
            Self::Memory(entry) => entry.payload.len() as u64,
            Self::Disk(_, location) => u64::from(location.payload_bytes),
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct GroupState {
    /// Index of the first slot; meaningless for a group that never had an entry.
    first: u64,
    slots: VecDeque<EntrySlot>,
    leaders: VecDeque<LeaderRun>,
    /// Payloads of the last `cache.len()` slots.
    cache: VecDeque<Bytes>,
    cache_bytes: u64,
    truncations: u32,
    /// False until the group has an entry or a purge point. While false, the first entry may have any index.
    has_started: bool,
    pub(crate) purged: Option<Position>,
    pub(crate) vote: Option<Vote>,
    pub(crate) committed: Option<Position>,
    /// The last log position when the group left this node.
    pub(crate) forgotten: Option<Position>,
    /// True while `committed` is newer than the value passed to the writer.
    pub(crate) committed_is_unwritten: bool,
}

impl GroupState {
    /// Returns the index that must be appended next, or `None` if any index is allowed.
    pub(crate) fn next(&self) -> Option<u64> {
        self.has_started
            .then_some(self.first + self.slots.len() as u64)
    }

    /// Returns the position of the first retained entry.
    pub(crate) fn first_entry(&self) -> Option<Position> {
        self.position(self.first)
    }

    /// Returns the position of the last retained entry.
    pub(crate) fn last_entry(&self) -> Option<Position> {
        self.position(self.next()?.checked_sub(1)?)
    }

    /// Returns the position of the last entry, or of the purge point if no entry follows it.
    pub(crate) fn last(&self) -> Option<Position> {
        self.last_entry().or(self.purged)
    }

    pub(crate) fn truncations(&self) -> u32 {
        self.truncations
    }

    fn position(&self, index: u64) -> Option<Position> {
        let offset = index.checked_sub(self.first)?;
        self.slots.get(usize::try_from(offset).ok()?)?;
        let run = self
            .leaders
            .iter()
            .rev()
            .find(|run| run.first <= index)
            .expect("each slot is covered by a leader run");
        Some(Position {
            term: run.term,
            node: run.node,
            index: LogIndex(index),
        })
    }

    /// Adds an entry that is not on disk yet; the caller has checked its index against [`Self::next`].
    pub(crate) fn push(&mut self, entry: &GroupLogEntry) {
        let location = Location {
            segment: SegmentId(0),
            offset: NOT_ON_DISK,
            payload_bytes: entry.payload.len() as u32,
        };
        self.push_slot(entry.position, entry.tag, location);
        self.cache_bytes += entry.payload.len() as u64;
        self.cache.push_back(entry.payload.clone());
    }

    /// Adds an entry found on disk by recovery; its bytes stay there.
    pub(crate) fn push_recovered(&mut self, position: Position, tag: u8, location: Location) {
        self.push_slot(position, tag, location);
        self.drop_cache();
    }

    fn push_slot(&mut self, position: Position, tag: u8, location: Location) {
        let index = position.index.0;
        if self.slots.is_empty() {
            self.first = index;
            self.leaders.clear();
        }
        self.has_started = true;
        let is_same_leader = self
            .leaders
            .back()
            .is_some_and(|run| run.term == position.term && run.node == position.node);
        if !is_same_leader {
            self.leaders.push_back(LeaderRun {
                first: index,
                term: position.term,
                node: position.node,
            });
        }
        self.slots.push_back(EntrySlot {
            location,
            truncations: self.truncations,
            tag,
        });
    }

    /// Removes the entries at and above the index.
    pub(crate) fn truncate(&mut self, first_removed: LogIndex) {
        let kept = first_removed.0.saturating_sub(self.first) as usize;
        if kept >= self.slots.len() {
            return;
        }
        self.truncations += 1;
        for _ in kept..self.slots.len() {
            self.slots.pop_back();
            if let Some(payload) = self.cache.pop_back() {
                self.cache_bytes -= payload.len() as u64;
            }
        }
        self.leaders.retain(|run| run.first < first_removed.0);
    }

    /// Handles a truncation during recovery that begins before the first known entry, in a segment that was already
    /// removed. The replacing entries start at the truncation point.
    pub(crate) fn start_below(&mut self, first_removed: LogIndex) {
        let after_purged = self.purged.map_or(0, |purged| purged.index.0 + 1);
        let first = first_removed.0.max(after_purged);
        if self.has_started && first < self.first {
            self.truncations += 1;
            self.slots.clear();
            self.leaders.clear();
            self.drop_cache();
            self.first = first;
        }
    }

    /// Removes the entries up to the position; the log starts after it from now on.
    pub(crate) fn purge(&mut self, upto: Position) {
        if self.purged.is_some_and(|purged| purged.index >= upto.index) {
            return;
        }
        let index = upto.index.0;
        if self.next().is_none_or(|next| next <= index) {
            self.slots.clear();
            self.leaders.clear();
            self.drop_cache();
            self.first = index + 1;
        } else {
            let removed = (index + 1).saturating_sub(self.first) as usize;
            let removed_of_cache = self.cache.len().saturating_sub(self.slots.len() - removed);
            for payload in self.cache.drain(..removed_of_cache) {
                self.cache_bytes -= payload.len() as u64;
            }
            self.slots.drain(..removed);
            self.first = self.first.max(index + 1);
            while self
                .leaders
                .get(1)
                .is_some_and(|run| run.first <= self.first)
            {
                self.leaders.pop_front();
            }
        }
        self.has_started = true;
        self.purged = Some(upto);
    }

    /// Removes everything except the vote and the last position, which keep elections safe.
    pub(crate) fn forget(&mut self, last: Position) {
        *self = Self {
            // In-flight writes must not be mistaken for entries appended later.
            truncations: self.truncations + 1,
            vote: self.vote,
            forgotten: self.forgotten.max(Some(last)),
            ..Self::default()
        };
    }

    /// Starts the log of a group whose earlier entries were in segments that are gone.
    pub(crate) fn start_at(&mut self, next: LogIndex) {
        self.first = next.0;
        self.has_started = true;
    }

    /// Records the disk location of an entry, unless the entry has since been removed.
    pub(crate) fn locate(&mut self, index: LogIndex, truncations: u32, location: Location) {
        let Some(offset) = index.0.checked_sub(self.first) else {
            return;
        };
        if let Some(slot) = self.slots.get_mut(offset as usize)
            && slot.truncations == truncations
        {
            slot.location = location;
        }
    }

    /// Evicts the oldest payloads until the cache is within the limit. Payloads that are not yet on disk stay.
    pub(crate) fn shrink_cache(&mut self, bytes_max: u64) {
        while self.cache_bytes > bytes_max {
            let oldest = self.slots.len() - self.cache.len();
            let is_on_disk = self
                .slots
                .get(oldest)
                .is_some_and(|slot| slot.location.offset != NOT_ON_DISK);
            if !is_on_disk {
                return;
            }
            if let Some(payload) = self.cache.pop_front() {
                self.cache_bytes -= payload.len() as u64;
            }
        }
    }

    fn drop_cache(&mut self) {
        self.cache.clear();
        self.cache_bytes = 0;
    }

    /// Returns true if every retained entry from the index on is in memory.
    pub(crate) fn is_cached_from(&self, index: LogIndex) -> bool {
        let cached_from = self.first + (self.slots.len() - self.cache.len()) as u64;
        index.0.max(self.first) >= cached_from
    }

    /// Returns the sources of the retained entries in `[from, to)`, limited to `bytes_max` but at least one.
    pub(crate) fn sources(&self, from: LogIndex, to: LogIndex, bytes_max: u64) -> Vec<EntrySource> {
        let mut sources = Vec::new();
        let end = to.0.min(self.first + self.slots.len() as u64);
        let uncached = self.slots.len() - self.cache.len();
        let mut bytes = 0;
        for index in from.0.max(self.first)..end {
            let offset = (index - self.first) as usize;
            let (Some(slot), Some(position)) = (self.slots.get(offset), self.position(index))
            else {
                break;
            };
            let cached = offset
                .checked_sub(uncached)
                .and_then(|offset| self.cache.get(offset));
            let source = match cached {
                Some(payload) => EntrySource::Memory(GroupLogEntry {
                    position,
                    tag: slot.tag,
                    payload: payload.clone(),
                }),
                None => EntrySource::Disk(position, slot.location),
            };
            bytes += source.payload_bytes();
            if bytes > bytes_max && !sources.is_empty() {
                break;
            }
            sources.push(source);
        }
        sources
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(term: u64, index: u64) -> GroupLogEntry {
        let position = Position {
            term,
            node: NodeId(1),
            index: LogIndex(index),
        };
        GroupLogEntry {
            position,
            tag: 1,
            payload: Bytes::from(vec![0; 10]),
        }
    }

    fn state(entries: &[(u64, u64)]) -> GroupState {
        let mut state = GroupState::default();
        for (term, index) in entries {
            state.push(&entry(*term, *index));
        }
        state
    }

    fn mark_written(state: &mut GroupState, index: u64) {
        let location = Location {
            segment: SegmentId(1),
            offset: 32,
            payload_bytes: 10,
        };
        state.locate(LogIndex(index), state.truncations(), location);
    }

    fn printed(state: &GroupState) -> String {
        state
            .sources(LogIndex(0), LogIndex(u64::MAX), u64::MAX)
            .into_iter()
            .map(|source| match source {
                EntrySource::Memory(entry) => format!("{} ", entry.position),
                EntrySource::Disk(position, _) => format!("({position}) "),
            })
            .collect()
    }

    #[test]
    fn truncated_entries_are_replaced_by_those_of_a_new_leader() {
        let mut state = state(&[(1, 1), (1, 2), (1, 3)]);
        state.truncate(LogIndex(2));
        state.push(&entry(2, 2));
        assert_eq!(printed(&state), "1@T1-N1 2@T2-N1 ");
        assert_eq!(state.next(), Some(3));
    }

    #[test]
    fn location_of_a_truncated_entry_is_not_applied_to_its_replacement() {
        let mut state = state(&[(1, 1), (1, 2)]);
        let before = state.truncations();
        state.truncate(LogIndex(2));
        state.push(&entry(2, 2));
        let location = Location {
            segment: SegmentId(1),
            offset: 99,
            payload_bytes: 10,
        };
        state.locate(LogIndex(1), before, location);
        state.locate(LogIndex(2), before, location);
        state.shrink_cache(0);
        assert_eq!(printed(&state), "(1@T1-N1) 2@T2-N1 ");
    }

    #[test]
    fn entries_not_on_disk_stay_in_memory() {
        let mut state = state(&[(1, 1), (1, 2), (1, 3)]);
        mark_written(&mut state, 1);
        state.shrink_cache(0);
        assert_eq!(printed(&state), "(1@T1-N1) 2@T1-N1 3@T1-N1 ");
        assert!(state.is_cached_from(LogIndex(2)));
        assert!(!state.is_cached_from(LogIndex(1)));
    }

    #[test]
    fn purge_keeps_later_entries_and_their_leader() {
        let mut state = state(&[(1, 1), (1, 2), (3, 3), (3, 4)]);
        state.purge(entry(3, 3).position);
        assert_eq!(printed(&state), "4@T3-N1 ");
        assert_eq!(state.purged, Some(entry(3, 3).position));
        state.purge(entry(5, 9).position);
        assert_eq!(printed(&state), "");
        assert_eq!(state.next(), Some(10));
    }

    #[test]
    fn purge_point_never_decreases() {
        let mut state = state(&[(1, 1), (1, 2)]);
        state.purge(entry(1, 2).position);
        state.purge(entry(1, 1).position);
        assert_eq!(state.purged, Some(entry(1, 2).position));
    }

    #[test]
    fn forget_keeps_the_vote_and_the_last_position() {
        let mut state = state(&[(1, 7), (1, 8), (1, 9)]);
        let vote = Some(Vote {
            term: 1,
            node: NodeId(1),
            is_committed: false,
        });
        state.vote = vote;
        state.purge(entry(1, 7).position);
        let before = state.truncations();
        let last = entry(1, 9).position;
        state.forget(last);
        assert_eq!((state.next(), state.purged, state.vote), (None, None, vote));
        assert_eq!(state.forgotten, Some(last));
        state.push(&entry(2, 3));
        let location = Location {
            segment: SegmentId(1),
            offset: 99,
            payload_bytes: 10,
        };
        state.locate(LogIndex(3), before, location);
        state.shrink_cache(0);
        assert_eq!(printed(&state), "3@T2-N1 ");
    }

    #[test]
    fn read_stops_at_its_limit_but_returns_at_least_one_entry() {
        let state = state(&[(1, 1), (1, 2), (1, 3)]);
        let check = |bytes_max, expect| {
            let sources = state.sources(LogIndex(1), LogIndex(4), bytes_max);
            assert_eq!(sources.len(), expect, "{bytes_max}");
        };
        check(0, 1);
        check(20, 2);
        check(29, 2);
        check(30, 3);
    }
}

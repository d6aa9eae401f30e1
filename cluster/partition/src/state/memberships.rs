//! A lookup from a log index to the group membership in effect at that index.

use std::collections::VecDeque;

use bytes::Bytes;
use ringtail_proto::LogIndex;

/// The membership at the durable index and all later memberships.
#[derive(Debug, Default)]
pub(crate) struct Memberships {
    entries: VecDeque<(LogIndex, Bytes)>,
}

impl Memberships {
    /// Appends a membership. `index` is the index of its entry, or a later index at which it was still in effect.
    pub(crate) fn record(&mut self, index: LogIndex, membership: Bytes) {
        self.entries.push_back((index, membership));
    }

    /// Returns the membership in effect at an entry.
    pub(crate) fn at(&self, index: LogIndex) -> Option<Bytes> {
        let mut entries = self.entries.iter().rev();
        let (_, membership) = entries.find(|(first, _)| *first <= index)?;
        Some(membership.clone())
    }

    /// Removes memberships that were superseded at or before the durable index.
    pub(crate) fn forget_below(&mut self, durable_index: LogIndex) {
        while self
            .entries
            .get(1)
            .is_some_and(|(next, _)| *next <= durable_index)
        {
            self.entries.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookup_returns_last_membership_at_or_below_the_index() {
        let mut memberships = Memberships::default();
        assert_eq!(memberships.at(LogIndex(5)), None);
        for (index, name) in [(2, "a"), (5, "b"), (9, "c")] {
            memberships.record(LogIndex(index), Bytes::from_static(name.as_bytes()));
        }
        let check = |memberships: &Memberships, expect: &str| {
            let found = [1, 2, 4, 5, 8, 9, 10].map(|index| memberships.at(LogIndex(index)));
            let found = found.map(|found| found.unwrap_or(Bytes::from_static(b"-")));
            assert_eq!(found.concat(), expect.as_bytes());
        };
        check(&memberships, "-aabbcc");
        memberships.forget_below(LogIndex(4));
        check(&memberships, "-aabbcc");
        memberships.forget_below(LogIndex(8));
        check(&memberships, "---bbcc");
    }
}

//! The part of a group's replicated history that records its splits.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_checkpoint::{GroupKey, GroupSnapshot, StoreError};
use ringtail_proto::{
    GroupId, LogIndex, SiteId,
    stored::{SplitChange, SplitPhase},
};
use ringtail_ring::SlotSet;
use serde::{Deserialize, Serialize};

use crate::rows::{
    codec::{corrupt, strip_version},
    complete_generations, generations,
};

const VERSION: u8 = 1;

/// The splits of a group. A group that has taken part in none has no row, and accepts every site.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ownership {
    /// The slots that the group ignores, although its log, rows and archive may still have their sites.
    pub foreign: SlotSet,
    /// The group's children, each with the last entry that it has inherited.
    pub children: BTreeMap<GroupId, LogIndex>,
    phase: i32,
}

impl Ownership {
    /// The key of the row.
    pub const KEY: GroupKey = GroupKey::named("splits");

    pub(crate) fn of_child(slots: &SlotSet) -> Self {
        Self {
            foreign: SlotSet::matching(|it| !slots.contains(it)),
            children: BTreeMap::new(),
            phase: SplitPhase::Dividing.into(),
        }
    }

    pub(crate) fn load(rows: &dyn GroupSnapshot) -> Result<Self, StoreError> {
        rows.get(&Self::KEY)?
            .map_or_else(|| Ok(Self::default()), |it| Self::decode(&it))
    }

    /// Decodes the row.
    ///
    /// # Errors
    /// Fails if it is damaged or has a newer version.
    pub fn decode(value: &Bytes) -> Result<Self, StoreError> {
        postcard::from_bytes(&strip_version(value, VERSION)?).map_err(corrupt)
    }

    pub(crate) fn encode(&self) -> Bytes {
        postcard::to_extend(self, vec![VERSION])
            .expect("serializing to a Vec cannot fail")
            .into()
    }

    /// Returns the group's phase in its latest split.
    #[must_use]
    pub fn phase(&self) -> SplitPhase {
        SplitPhase::try_from(self.phase).unwrap_or_default()
    }

    /// Returns true if the group is a child that has not finished writing its own archive files.
    #[must_use]
    pub fn is_new_child(&self) -> bool {
        self.phase() == SplitPhase::Dividing && self.children.is_empty()
    }

    /// Returns the latest child.
    #[must_use]
    pub fn last_child(&self) -> Option<GroupId> {
        self.children.keys().next_back().copied()
    }

    /// Returns true if the group ignores a site.
    #[must_use]
    pub fn is_foreign(&self, site: SiteId) -> bool {
        self.foreign.has_site(site)
    }

    /// Returns true if an encoded key is that of a row about a site that the group ignores.
    pub(crate) fn is_foreign_row(&self, key: &[u8]) -> Result<bool, StoreError> {
        Ok(site_of_row(&GroupKey::decode(key)?).is_some_and(|it| self.is_foreign(it)))
    }

    pub(crate) fn next_phase(&self) -> SplitPhase {
        match self.phase() {
            SplitPhase::Idle => SplitPhase::HandingOver,
            SplitPhase::HandingOver => SplitPhase::Sharing,
            SplitPhase::Sharing => SplitPhase::Dividing,
            SplitPhase::Dividing => SplitPhase::Idle,
        }
    }

    /// Returns the state after a change, or `None` if the change is outdated.
    pub(crate) fn after(&self, index: LogIndex, change: &SplitChange) -> Option<Self> {
        let (child, last) = (
            GroupId(change.child),
            self.last_child().unwrap_or(GroupId(0)),
        );
        let mut next = Self {
            phase: change.phase,
            ..self.clone()
        };
        let is_current = if change.phase() == SplitPhase::HandingOver {
            next.foreign.extend(&SlotSet(change.slots.to_vec()));
            next.children.insert(child, index);
            child > last
        } else {
            child == last
        };
        (is_current && change.phase() == self.next_phase()).then_some(next)
    }
}

/// Returns the site that a row belongs to, or whose generations it describes.
fn site_of_row(key: &GroupKey) -> Option<SiteId> {
    match key {
        GroupKey::Site(site, _) => Some(site.site),
        GroupKey::Group(_) => {
            generations::site_of(key).or_else(|| Some(complete_generations::site_of(key)?.site))
        }
    }
}

#[cfg(test)]
mod tests {
    use SplitPhase::{Dividing, HandingOver, Idle, Sharing};

    use super::*;

    #[test]
    fn only_the_next_phase_of_the_latest_split_takes_effect() {
        let steps =
            Vec::from_iter([2, 3].into_iter().flat_map(|child| {
                [HandingOver, Sharing, Dividing, Idle].map(|phase| (child, phase))
            }));
        let change = |(child, phase): (u8, SplitPhase)| SplitChange {
            group: 1,
            phase: phase.into(),
            child: child.into(),
            slots: vec![1 << child].into(),
        };
        let mut state = Ownership::default();
        for (number, step) in steps.iter().enumerate() {
            state = state
                .after(LogIndex(number as u64), &change(*step))
                .expect("the step is due");
            assert!(
                steps
                    .iter()
                    .take(number + 1)
                    .all(|it| state.after(LogIndex(99), &change(*it)).is_none())
            );
        }
        assert_eq!(state.encode(), [1, 1, 0b1100, 2, 2, 0, 3, 4, 0].as_slice());
        assert_eq!(Ownership::decode(&state.encode()).ok(), Some(state));
    }
}

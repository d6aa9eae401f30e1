//! The table from slots to groups.

use std::collections::BTreeMap;

use ringtail_proto::{GroupId, SiteId, Slot};
use serde::{Deserialize, Serialize};

use crate::SlotSet;

/// The group of each of the 4,096 slots. Using a table instead of a formula lets one group be split later without
/// moving the sites of the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<GroupId>", into = "Vec<GroupId>")]
pub struct SlotTable {
    /// One group for each slot.
    groups: Vec<GroupId>,
}

/// An error creating a slot table.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SlotTableError {
    /// The table does not have one group per slot.
    #[error("slot table has {found} slots, {expected} are needed")]
    Length {
        /// Slots found.
        found: usize,
        /// Slots needed.
        expected: usize,
    },
    /// A slot is assigned to group 0, which holds the metadata.
    #[error("slot {0} belongs to the metadata group")]
    Metadata(Slot),
    /// The number of partitions is zero or exceeds the number of slots.
    #[error("invalid number of partitions {0}: must be between 1 and {max}", max = SiteId::SLOTS)]
    Groups(u32),
}

impl SlotTable {
    /// Spreads the slots evenly over partitions `1..=groups`, assigning adjacent slots to different groups.
    ///
    /// # Errors
    /// Fails if `groups` is zero or exceeds the number of slots.
    pub fn even(groups: u32) -> Result<Self, SlotTableError> {
        if groups == 0 || groups > u32::from(SiteId::SLOTS) {
            return Err(SlotTableError::Groups(groups));
        }
        let group_of = |slot: u16| GroupId(u32::from(slot) % groups + 1);
        Ok(Self {
            groups: (0..SiteId::SLOTS).map(group_of).collect(),
        })
    }

    /// Returns the group of a site.
    #[must_use]
    pub fn group_of(&self, site: SiteId) -> GroupId {
        self.group_of_slot(site.slot())
    }

    /// Returns the group of a slot.
    #[must_use]
    pub fn group_of_slot(&self, slot: Slot) -> GroupId {
        *self
            .groups
            .get(usize::from(slot.0))
            .expect("a table has every slot and slots come from sites")
    }

    /// Returns every second slot of a group.
    #[must_use]
    pub fn half_of(&self, group: GroupId) -> SlotSet {
        let mut turns = [false, true].into_iter().cycle();
        SlotSet::matching(|slot| self.group_of_slot(slot) == group && turns.next() == Some(true))
    }

    /// Gives slots to a partition.
    pub fn assign(&mut self, slots: &SlotSet, partition: GroupId) {
        for (slot, group) in (0..).map(Slot).zip(&mut self.groups) {
            if slots.contains(slot) {
                *group = partition;
            }
        }
    }

    /// Returns the number of slots of each partition that has any.
    #[must_use]
    pub fn partitions(&self) -> BTreeMap<GroupId, usize> {
        let mut partitions = BTreeMap::new();
        for group in &self.groups {
            *partitions.entry(*group).or_default() += 1;
        }
        partitions
    }
}

impl TryFrom<Vec<GroupId>> for SlotTable {
    type Error = SlotTableError;

    fn try_from(groups: Vec<GroupId>) -> Result<Self, SlotTableError> {
        let expected = usize::from(SiteId::SLOTS);
        if groups.len() != expected {
            return Err(SlotTableError::Length {
                found: groups.len(),
                expected,
            });
        }
        match groups.iter().position(|group| *group == GroupId(0)) {
            Some(slot) => Err(SlotTableError::Metadata(Slot(slot as u16))),
            None => Ok(Self { groups }),
        }
    }
}

impl From<SlotTable> for Vec<GroupId> {
    fn from(table: SlotTable) -> Self {
        table.groups
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_spread_evenly_over_any_number_of_groups() {
        for groups in [1, 3, 16, 100, 4096] {
            let partitions = SlotTable::even(groups).expect("possible").partitions();
            assert_eq!(partitions.len(), groups as usize);
            assert_eq!(partitions.first_key_value().map(|(id, _)| id.0), Some(1));
            let least = partitions.values().min().expect("not empty");
            let most = partitions.values().max().expect("not empty");
            assert!(most - least <= 1, "{groups} groups: {least} to {most}");
        }
        assert_eq!(SlotTable::even(0), Err(SlotTableError::Groups(0)));
        assert_eq!(SlotTable::even(4097), Err(SlotTableError::Groups(4097)));
    }

    #[test]
    fn the_mapping_from_sites_to_groups_is_stable() {
        let table = SlotTable::even(16).expect("possible");
        let groups = [1, 2, 3, u64::MAX].map(|site| table.group_of(SiteId(site)).0);
        // These values must never change, because a site that moves to another group loses its state.
        assert_eq!(groups, [15, 4, 14, 4]);
    }

    #[test]
    fn an_invalid_table_is_rejected() {
        let right: Vec<GroupId> = SlotTable::even(4).expect("possible").into();
        let mut metadata = right.clone();
        metadata.splice(7..8, [GroupId(0)]);
        assert_eq!(
            SlotTable::try_from(metadata),
            Err(SlotTableError::Metadata(Slot(7)))
        );
        let mut short = right.clone();
        short.pop();
        assert_eq!(
            SlotTable::try_from(short),
            Err(SlotTableError::Length {
                found: 4095,
                expected: 4096
            })
        );
        assert!(SlotTable::try_from(right).is_ok());
    }
}

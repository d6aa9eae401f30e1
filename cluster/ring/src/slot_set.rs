//! A set of slots.

use ringtail_proto::{SiteId, Slot};
use serde::{Deserialize, Serialize};

/// A set of slots, as a bitmap that ends with its last slot. The lowest bit of the first byte is slot 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotSet(pub Vec<u8>);

impl SlotSet {
    /// Returns the slots that satisfy a predicate.
    pub fn matching(mut predicate: impl FnMut(Slot) -> bool) -> Self {
        let mut byte = |first: u16| {
            (0..8)
                .map(|bit| u8::from(predicate(Slot(first + bit))) << bit)
                .sum()
        };
        let mut bytes = Vec::from_iter((0..SiteId::SLOTS).step_by(8).map(&mut byte));
        while bytes.pop_if(|last| *last == 0).is_some() {}
        Self(bytes)
    }

    /// Returns true if the set has no slot.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns true if the set has this slot.
    #[must_use]
    pub fn contains(&self, slot: Slot) -> bool {
        self.0
            .get(usize::from(slot.0 / 8))
            .is_some_and(|byte| byte >> (slot.0 % 8) & 1 == 1)
    }

    /// Returns true if the set has the slot of a site.
    #[must_use]
    pub fn has_site(&self, site: SiteId) -> bool {
        !self.is_empty() && self.contains(site.slot())
    }

    /// Adds the slots of another set.
    pub fn extend(&mut self, other: &Self) {
        *self = Self::matching(|slot| self.contains(slot) || other.contains(slot));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bitmap_is_stable() {
        let mut slots = SlotSet::matching(|slot| slot.0 == 9);
        slots.extend(&SlotSet(vec![0b101, 0, 0]));
        assert_eq!(slots.0, [0b101, 0b10]);
        assert_eq!(
            [0, 1, 9, 4_095].map(|it| slots.contains(Slot(it))),
            [true, false, true, false]
        );
        assert!(SlotSet::matching(|_| false).is_empty());
    }
}

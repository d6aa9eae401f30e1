//! Optional event data: properties, goals, extras and revenue.

use serde::Deserialize;
use smallvec::SmallVec;

use super::{hit_sum::HitKind, remap::Remap};
use crate::{Money, NO_VALUE, ValueId};

/// The data of an event besides its name and page. Equal details within a site share one dictionary entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
pub struct Details {
    /// The goals that the event met when it was applied, its properties with distinct keys, and its extras.
    pub values: SmallVec<[Detail; 2]>,
    /// The revenue of the event.
    pub revenue: Option<Money>,
}

/// A property, a goal or an extra. Only a property has a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
pub struct Detail {
    /// The dimension in which it is counted. Properties without a slot share a kind that is not counted.
    pub kind: HitKind,
    /// The id of the key of a property.
    pub key: ValueId,
    /// The id of the value.
    pub value: ValueId,
}

impl Details {
    pub(crate) fn is_empty(&self) -> bool {
        self.values.is_empty() && self.revenue.is_none()
    }

    /// Adds a value without a key.
    pub(crate) fn add(&mut self, kind: HitKind, value: ValueId) {
        self.values.push(Detail {
            kind,
            key: NO_VALUE,
            value,
        });
    }

    pub(crate) fn has(&self, kind: HitKind) -> bool {
        self.values.iter().any(|detail| detail.kind == kind)
    }

    /// Returns true if the event has revenue or represents an order.
    #[must_use]
    pub fn is_of_sale(&self) -> bool {
        self.revenue.is_some() || self.has(HitKind::ORDER)
    }

    pub(crate) fn remove(&mut self, kind: HitKind) {
        self.values.retain(|detail| detail.kind != kind);
    }

    pub(crate) fn change_kind(&mut self, from: HitKind, to: HitKind) {
        for detail in self.values.iter_mut().filter(|detail| detail.kind == from) {
            detail.kind = to;
        }
    }

    /// Returns the ids of the values of one kind.
    #[inline]
    pub fn values_of(&self, kind: HitKind) -> impl Iterator<Item = ValueId> {
        let details = self.values.iter();
        details
            .filter(move |detail| detail.kind == kind)
            .map(|detail| detail.value)
    }

    /// Returns a copy with translated value ids.
    pub(crate) fn remapped(&self, remap: &mut dyn Remap) -> Self {
        self.remapped_if(remap, |_| true)
    }

    /// Like [`Self::remapped`], but keeps only the values of some kinds.
    pub(crate) fn remapped_if(
        &self,
        remap: &mut dyn Remap,
        is_kept: impl Fn(HitKind) -> bool,
    ) -> Self {
        let kept = self.values.iter().filter(|detail| is_kept(detail.kind));
        let values = kept.map(|detail| Detail {
            kind: detail.kind,
            key: remap.text(HitKind::UNCOUNTED, detail.key),
            value: remap.text(detail.kind, detail.value),
        });
        Self {
            values: values.collect(),
            revenue: self.revenue,
        }
    }
}

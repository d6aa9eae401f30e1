//! The translation of value ids between dictionaries.

use super::hit_sum::HitKind;
use crate::ValueId;

/// Maps each value id to another one.
pub(crate) trait Remap {
    fn text(&mut self, kind: HitKind, value: ValueId) -> ValueId;
    fn client(&mut self, value: ValueId) -> ValueId;
    fn geo(&mut self, value: ValueId) -> ValueId;
    fn acquisition(&mut self, value: ValueId) -> ValueId;
    fn details(&mut self, value: ValueId) -> ValueId;
}

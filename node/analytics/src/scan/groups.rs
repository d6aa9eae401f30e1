//! One number for each combination of values that events have.

use std::sync::Arc;

use hashbrown::HashMap;
use ringtail_proto::Text;
use smallvec::SmallVec;

use crate::rows::columns::PackedColumn;

use super::{
    block::VisitBlock,
    field::{Attribute, Field},
    goals::Goals,
    names::Names,
    seen::{SeenEvent, SeenVisit},
};

/// The numbers of an event's combinations: several where it meets several goals, none where it meets none.
pub(super) type GroupList = SmallVec<[u32; 4]>;

/// A list of one.
pub(super) fn only(group: u32) -> GroupList {
    GroupList::from_buf_and_len([group; 4], 1)
}

/// The numbers of the values, by field.
type Key = SmallVec<[u32; 4]>;

/// The combinations of the values of some fields.
pub(super) struct Groups {
    names: Vec<Names>,
    /// That of the first field.
    attribute: Option<Attribute>,
    /// Only several fields need them: else a value's number is that of the group.
    keys: Vec<Key>,
    by_key: HashMap<Key, u32>,
}

impl Groups {
    pub(super) fn new(fields: &[Field], goals: &Goals) -> Self {
        let names = fields.iter().map(|field| Names::new(field.clone(), goals));
        Self {
            names: names.collect(),
            attribute: fields.first().and_then(Field::attribute),
            keys: Vec::new(),
            by_key: HashMap::new(),
        }
    }

    /// The column of a block that alone says of which group an event is, if there is one.
    pub(super) fn column<'a>(
        &self,
        block: u32,
        blocks: &'a [Arc<VisitBlock>],
    ) -> Option<&'a PackedColumn> {
        match self.names.as_slice() {
            [names] => names.column(block, blocks),
            _ => None,
        }
    }

    /// The group of a value in that column.
    pub(super) fn of_value(&mut self, block: u32, value: u32, blocks: &[Arc<VisitBlock>]) -> u32 {
        let names = self.names.first_mut();
        names.map_or(0, |names| names.of_value(block, value, blocks))
    }

    /// Prepares for all events of a block.
    pub(super) fn learn(&mut self, block: u32, blocks: &[Arc<VisitBlock>]) {
        self.names
            .iter_mut()
            .for_each(|names| names.learn(block, blocks));
    }

    /// The groups of an event.
    #[inline(always)]
    pub(super) fn of(
        &mut self,
        visit: &SeenVisit,
        event: &SeenEvent,
        goals: &mut Goals,
        blocks: &[Arc<VisitBlock>],
    ) -> GroupList {
        match (self.names.as_mut_slice(), self.attribute) {
            ([], _) => only(0),
            ([names], Some(attribute)) => only(names.number(visit.attribute(attribute), blocks)),
            _ => self.of_any(visit, event, goals, blocks),
        }
    }

    fn of_any(
        &mut self,
        visit: &SeenVisit,
        event: &SeenEvent,
        goals: &mut Goals,
        blocks: &[Arc<VisitBlock>],
    ) -> GroupList {
        match self.names.as_mut_slice() {
            [names] => names.of(visit, event, goals, blocks),
            all => {
                let mut keys: SmallVec<[Key; 1]> = SmallVec::new();
                keys.push(Key::new());
                for names in all {
                    let values = names.of(visit, event, goals, blocks);
                    if let ([value], [key]) = (values.as_slice(), keys.as_mut_slice()) {
                        key.push(*value);
                        continue;
                    }
                    let combined = keys.iter().flat_map(|key| {
                        values.iter().map(|value| {
                            let mut key = key.clone();
                            key.push(*value);
                            key
                        })
                    });
                    keys = combined.collect();
                }
                keys.into_iter().map(|key| self.number(key)).collect()
            }
        }
    }

    fn number(&mut self, key: Key) -> u32 {
        let next = self.keys.len() as u32;
        let keys = &mut self.keys;
        *self.by_key.entry(key).or_insert_with_key(|key| {
            keys.push(key.clone());
            next
        })
    }

    /// The texts of a group, one for each field; none for values that a cap has put together.
    pub(super) fn values(&self, group: u32) -> Vec<Option<Text>> {
        match self.names.as_slice() {
            [] => Vec::new(),
            [names] => vec![names.text(group)],
            all => {
                let key = self.keys.get(group as usize).into_iter().flatten();
                all.iter()
                    .zip(key)
                    .map(|(names, name)| names.text(*name))
                    .collect()
            }
        }
    }
}

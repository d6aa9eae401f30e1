//! Assigns one number to each distinct value of a field across all blocks.

use std::sync::Arc;

use ringtail_analytics::{
    NO_VALUE,
    block::{PackedColumn, TextTable, VisitBlock, decode_id},
};
use ringtail_proto::Text;

use crate::{
    field::Field,
    goals::GoalMatcher,
    groups::{GroupList, single_group},
    refs::{EventRef, FieldValue, ValueRef, VisitRef},
    value_cache::ValueCache,
};

/// The number that represents the values folded into the remainder.
pub(crate) const REMAINDER_NUMBER: u32 = 0;

/// The distinct values of one field.
pub(crate) struct FieldValues {
    pub(crate) field: Field,
    pub(crate) texts: TextTable,
    cache: ValueCache<u32>,
}

impl FieldValues {
    pub(crate) fn new(field: Field, goals: &GoalMatcher) -> Self {
        let mut texts = TextTable::default();
        // The first entry is reserved for the remainder.
        texts.push("");
        if field == Field::Goal {
            goals.ids().for_each(|id| {
                texts.push(&id.to_string());
            });
        }
        Self {
            field,
            texts,
            cache: ValueCache::default(),
        }
    }

    pub(crate) fn forget_blocks(&mut self) {
        self.cache = ValueCache::default();
    }

    /// Returns the column of a block that holds each event's value, if there is one.
    pub(crate) fn column<'a>(
        &self,
        block: u32,
        blocks: &'a [Arc<VisitBlock>],
    ) -> Option<&'a PackedColumn> {
        let column = self
            .field
            .column()
            .filter(|_| !self.field.is_item_field())?;
        blocks.get(block as usize)?.column(column)
    }

    /// Returns the number of a value in that column.
    pub(crate) fn number_for_stored(
        &mut self,
        block: u32,
        value: u32,
        blocks: &[Arc<VisitBlock>],
    ) -> u32 {
        let id = decode_id(value);
        self.number(ValueRef { block, id }, blocks)
    }

    /// Numbers all values of a block in dictionary order, which reads memory sequentially.
    pub(crate) fn preload(&mut self, block: u32, blocks: &[Arc<VisitBlock>]) {
        let values = self.column(block, blocks);
        for &value in values.map(PackedColumn::occurring).unwrap_or_default() {
            self.number_for_stored(block, value, blocks);
        }
    }

    /// Returns the numbers of an event's values.
    pub(crate) fn for_event(
        &mut self,
        visit: &VisitRef,
        event: &EventRef,
        goals: &mut GoalMatcher,
        blocks: &[Arc<VisitBlock>],
    ) -> GroupList {
        if self.field == Field::Goal {
            let Some(event) = event.as_set() else {
                return GroupList::new();
            };
            let met =
                (0..goals.len()).filter(|goal| !goals.matching(*goal, event, blocks).is_empty());
            return met.map(|goal| goal as u32 + 1).collect();
        }
        let value_ref = self.field.value_ref(visit, event, blocks);
        if self.field != Field::PropertyName {
            return single_group(self.number(value_ref, blocks));
        }
        let values = value_ref.values(blocks);
        let details = values.and_then(|values| values.details(value_ref.id));
        let details = details.into_iter().flat_map(|details| &details.values);
        let keys = details.filter(|detail| detail.key != NO_VALUE);
        keys.map(|detail| {
            let key = ValueRef {
                id: detail.key,
                ..value_ref
            };
            self.cache.get_or_insert_with(key, || {
                self.texts.intern(values.map_or("", |it| it.text(key.id)))
            })
        })
        .collect()
    }

    /// Returns the number of a referenced value.
    #[inline]
    pub(crate) fn number(&mut self, value_ref: ValueRef, blocks: &[Arc<VisitBlock>]) -> u32 {
        self.cache.get_or_insert_with(value_ref, || {
            let values = value_ref.values(blocks);
            let value = values.map(|values| self.field.value(values, value_ref.id));
            match value {
                Some(FieldValue::Remainder) => REMAINDER_NUMBER,
                Some(FieldValue::Text(text)) => self.texts.intern(&text),
                _ => self.texts.intern(""),
            }
        })
    }

    /// Returns the text of a number, or `None` for [`REMAINDER_NUMBER`].
    pub(crate) fn text(&self, name: u32) -> Option<Text> {
        match name {
            REMAINDER_NUMBER => None,
            name => Some(Text::from(self.texts.get(name))),
        }
    }
}

//! One number for each distinct value of a field, whatever block it is in.

use std::sync::Arc;

use ringtail_proto::Text;

use crate::{
    NO_VALUE,
    rows::{columns::PackedColumn, hour_columns::value_of, texts::Texts},
};

use super::{
    block::VisitBlock,
    field::Field,
    goals::Goals,
    groups::{GroupList, only},
    memo::Memo,
    seen::{At, SeenEvent, SeenVisit, Value},
};

/// The number of values that a cap has folded together.
pub(super) const FOLDED: u32 = 0;

/// The values of one field.
pub(super) struct Names {
    field: Field,
    texts: Texts,
    known: Memo<u32>,
}

impl Names {
    pub(super) fn new(field: Field, goals: &Goals) -> Self {
        let mut texts = Texts::default();
        // The first one is that of folded values.
        texts.push("");
        if field == Field::Goal {
            goals.ids().for_each(|id| {
                texts.push(&id.to_string());
            });
        }
        Self {
            field,
            texts,
            known: Memo::default(),
        }
    }

    /// The column of a block that has a value for each event, if there is one.
    pub(super) fn column<'a>(
        &self,
        block: u32,
        blocks: &'a [Arc<VisitBlock>],
    ) -> Option<&'a PackedColumn> {
        let column = self.field.column()?;
        blocks.get(block as usize)?.column(column)
    }

    /// The number of a value in that column.
    pub(super) fn of_value(&mut self, block: u32, value: u32, blocks: &[Arc<VisitBlock>]) -> u32 {
        let id = value_of(value);
        self.number(At { block, id }, blocks)
    }

    /// Numbers all values of a block in their order, in which neighbours lie side by side.
    pub(super) fn learn(&mut self, block: u32, blocks: &[Arc<VisitBlock>]) {
        let values = self.column(block, blocks);
        let occurs = values.map(PackedColumn::occurring).unwrap_or_default();
        for (value, _) in (0..).zip(occurs).filter(|(_, occurs)| *occurs) {
            self.of_value(block, value, blocks);
        }
    }

    /// The numbers of the event's values.
    pub(super) fn of(
        &mut self,
        visit: &SeenVisit,
        event: &SeenEvent,
        goals: &mut Goals,
        blocks: &[Arc<VisitBlock>],
    ) -> GroupList {
        if self.field == Field::Goal {
            let Some(event) = event.set() else {
                return GroupList::new();
            };
            let met = (0..goals.len()).filter(|goal| !goals.among(*goal, event, blocks).is_empty());
            return met.map(|goal| goal as u32 + 1).collect();
        }
        let at = self.field.at(visit, event, blocks);
        if self.field != Field::PropertyName {
            return only(self.number(at, blocks));
        }
        let values = at.values(blocks);
        let details = values.and_then(|values| values.details(at.id));
        let details = details.into_iter().flat_map(|details| &details.values);
        let keys = details.filter(|detail| detail.key != NO_VALUE);
        keys.filter_map(|detail| Some(values?.text(detail.key)))
            .map(|key| self.texts.number(key))
            .collect()
    }

    /// The number of what stands at a place.
    #[inline]
    pub(super) fn number(&mut self, at: At, blocks: &[Arc<VisitBlock>]) -> u32 {
        self.known.get(at, || {
            let values = at.values(blocks);
            let value = values.map(|values| self.field.value(values, at.id));
            match value {
                Some(Value::Folded) => FOLDED,
                Some(Value::Text(text)) => self.texts.number(&text),
                _ => self.texts.number(""),
            }
        })
    }

    /// The text of a number; none for [`FOLDED`].
    pub(super) fn text(&self, name: u32) -> Option<Text> {
        match name {
            FOLDED => None,
            name => Some(Text::from(self.texts.get(name))),
        }
    }
}

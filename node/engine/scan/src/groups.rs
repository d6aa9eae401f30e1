//! Group ids: one for each combination of field values.

use std::sync::Arc;

use hashbrown::HashMap;
use ringtail_analytics::{
    NO_VALUE,
    block::{
        Attribute, Details, EventColumn, HitKind, PackedColumn, TextTable, VisitBlock, item_field,
    },
};
use ringtail_proto::Text;
use smallvec::SmallVec;

use crate::{
    event_set::{EventSet, MatchBitmaps},
    field::Field,
    field_values::FieldValues,
    filter::Filter,
    goals::GoalMatcher,
    refs::{EventRef, ValueRef, VisitRef},
    site_visits::SiteVisits,
    value_cache::ValueCache,
    whole_visits::SegmentRef,
};

/// The group ids of an event. When grouping by goal, an event has one per goal that it meets, possibly none.
pub(crate) type GroupList = SmallVec<[u32; 4]>;

/// Returns a list with a single group.
pub(crate) fn single_group(group: u32) -> GroupList {
    GroupList::from_buf_and_len([group; 4], 1)
}

/// The value number for each field.
type GroupKey = SmallVec<[u32; 4]>;

/// The distinct combinations of the values of the grouping fields.
pub(crate) struct Groups {
    fields: Vec<FieldValues>,
    /// The attribute group of the first field.
    attribute: Option<Attribute>,
    /// Used only with several fields. With one field, the value's number is the group id.
    keys: Vec<GroupKey>,
    by_key: HashMap<GroupKey, u32>,
    /// The conditions on single items with their cached results, if a field belongs to items.
    item_filter: Option<(Filter, ValueCache<bool>)>,
    /// Whether a field is the goal, and whether one is the name of a property. An event without any then has no group.
    is_by_goal: bool,
    is_by_property_name: bool,
    with_properties: MatchBitmaps,
}

impl Groups {
    pub(crate) fn new(fields: &[Field], filter: &Filter, goals: &GoalMatcher) -> Self {
        let field_values = fields
            .iter()
            .map(|field| FieldValues::new(field.clone(), goals));
        Self {
            fields: field_values.collect(),
            attribute: fields.first().and_then(Field::attribute),
            is_by_goal: fields.contains(&Field::Goal),
            is_by_property_name: fields.contains(&Field::PropertyName),
            with_properties: MatchBitmaps::default(),
            keys: Vec::new(),
            by_key: HashMap::new(),
            item_filter: fields
                .iter()
                .any(Field::is_item_field)
                .then(|| (filter.split_items().0, ValueCache::default())),
        }
    }

    /// Drops the results that refer to the blocks of a window. The groups keep their numbers.
    pub(crate) fn forget_blocks(&mut self) {
        self.fields.iter_mut().for_each(FieldValues::forget_blocks);
        self.with_properties = MatchBitmaps::default();
        if let Some((_, cache)) = &mut self.item_filter {
            *cache = ValueCache::default();
        }
    }

    /// Returns whether [`Self::grouped`] can remove events.
    pub(crate) const fn can_omit_events(&self) -> bool {
        self.is_by_goal || self.is_by_property_name
    }

    /// Removes the events that are known to have no group from a set.
    #[inline]
    pub(crate) fn grouped(
        &mut self,
        events: EventSet,
        goals: &mut GoalMatcher,
        blocks: &[Arc<VisitBlock>],
    ) -> EventSet {
        if self.is_by_goal {
            goals.matching_any(events, blocks)
        } else if self.is_by_property_name {
            self.with_properties.matching(events, || {
                let has_property =
                    |details: &Details| details.values.iter().any(|it| it.key != NO_VALUE);
                blocks
                    .get(events.block as usize)
                    .map_or_else(Vec::new, |block| block.details_bitmap(has_property))
            })
        } else {
            events
        }
    }

    /// Returns the distinct values of each field.
    pub(crate) fn texts(&self) -> impl Iterator<Item = &TextTable> {
        self.fields.iter().map(|field| &field.texts)
    }

    /// Returns the column of a block that alone determines an event's group, if there is one.
    pub(crate) fn column<'a>(
        &self,
        block: u32,
        blocks: &'a [Arc<VisitBlock>],
    ) -> Option<&'a PackedColumn> {
        match self.fields.as_slice() {
            [field_values] => field_values.column(block, blocks),
            _ => None,
        }
    }

    /// Returns the group of a value in that column.
    pub(crate) fn for_value(&mut self, block: u32, value: u32, blocks: &[Arc<VisitBlock>]) -> u32 {
        let field_values = self.fields.first_mut();
        field_values.map_or(0, |field_values| {
            field_values.number_for_stored(block, value, blocks)
        })
    }

    /// Returns the group of a visit of one segment. There must be no field, or one [segment field](Field::is_segment_field).
    #[inline(always)]
    pub(crate) fn for_segment(&mut self, visit: &SegmentRef<'_>, window: &SiteVisits) -> u32 {
        self.fields.first_mut().map_or(0, |field_values| {
            let value = self.attribute.map_or_else(
                || window.history(visit),
                |it| visit.value_at(it.of(visit.segment)),
            );
            field_values.number(value, &window.blocks)
        })
    }

    /// Resolves all values of a block in advance.
    pub(crate) fn preload(&mut self, block: u32, blocks: &[Arc<VisitBlock>]) {
        self.fields
            .iter_mut()
            .for_each(|field_values| field_values.preload(block, blocks));
    }

    /// Returns the groups of an event.
    #[inline(always)]
    pub(crate) fn for_event(
        &mut self,
        visit: &VisitRef,
        event: &EventRef,
        goals: &mut GoalMatcher,
        blocks: &[Arc<VisitBlock>],
    ) -> GroupList {
        match (self.fields.as_mut_slice(), self.attribute) {
            ([], _) => single_group(0),
            ([field_values], Some(attribute)) => {
                single_group(field_values.number(visit.attribute(attribute), blocks))
            }
            _ if self.item_filter.is_some() => self.for_items(visit, event, goals, blocks),
            _ => self.for_event_slow(visit, event, None, goals, blocks),
        }
    }

    /// Returns the distinct groups of an event's matching items.
    fn for_items(
        &mut self,
        visit: &VisitRef,
        event: &EventRef,
        goals: &mut GoalMatcher,
        blocks: &[Arc<VisitBlock>],
    ) -> GroupList {
        let mut groups = GroupList::new();
        let block = event.value(EventColumn::Details, blocks).block;
        let details = event.details(blocks).into_iter();
        for id in details.flat_map(|details| details.values_of(HitKind::ITEM)) {
            let item = ValueRef { block, id };
            let text = || item.values(blocks).map_or("", |values| values.text(id));
            let is_match = self.item_filter.as_mut().is_some_and(|(filter, cache)| {
                cache.get_or_insert_with(item, || {
                    filter.matches_item(&|field| item_field(text(), field))
                })
            });
            if is_match {
                groups.extend(self.for_event_slow(visit, event, Some(item), goals, blocks));
            }
        }
        groups.sort_unstable();
        groups.dedup();
        groups
    }

    fn for_event_slow(
        &mut self,
        visit: &VisitRef,
        event: &EventRef,
        item: Option<ValueRef>,
        goals: &mut GoalMatcher,
        blocks: &[Arc<VisitBlock>],
    ) -> GroupList {
        let mut numbers = |values: &mut FieldValues| match item {
            Some(item) if values.field.is_item_field() => single_group(values.number(item, blocks)),
            _ => values.for_event(visit, event, goals, blocks),
        };
        match self.fields.as_mut_slice() {
            [field_values] => numbers(field_values),
            all => {
                let mut keys: SmallVec<[GroupKey; 1]> = SmallVec::new();
                keys.push(GroupKey::new());
                for field_values in all {
                    let values = numbers(field_values);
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
                keys.into_iter().map(|key| self.intern(key)).collect()
            }
        }
    }

    fn intern(&mut self, key: GroupKey) -> u32 {
        let next = self.keys.len() as u32;
        let keys = &mut self.keys;
        *self.by_key.entry(key).or_insert_with_key(|key| {
            keys.push(key.clone());
            next
        })
    }

    /// Returns a group's value for each field, or `None` for values folded into the remainder.
    pub(crate) fn values(&self, group: u32) -> Vec<Option<Text>> {
        match self.fields.as_slice() {
            [] => Vec::new(),
            [field_values] => vec![field_values.text(group)],
            all => {
                let key = self.keys.get(group as usize).into_iter().flatten();
                all.iter()
                    .zip(key)
                    .map(|(field_values, name)| field_values.text(*name))
                    .collect()
            }
        }
    }
}

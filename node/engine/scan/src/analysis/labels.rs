//! Numbers for the values that an analysis groups by. All windows share them.
//!
//! The numbers depend on the timing of threads, so results must be ordered by the values themselves.

use std::{
    hash::Hash,
    sync::{Mutex, PoisonError},
};

use hashbrown::HashMap;
use ringtail_analytics::{
    Dimension, REMAINDER,
    block::{EventColumn, IdMap},
};
use ringtail_proto::Text;
use xxhash_rust::xxh3::xxh3_64;

use super::{
    analyzer::Analyzer,
    visit::{Visit, VisitEvent},
    window::Window,
};
use crate::{
    Field, Filter,
    goals::GoalMatcher,
    groups::{GroupList, Groups},
    refs::{EventRef, ValueRef},
    value_cache::ValueCache,
};

/// A number that no label has.
pub(super) const NO_LABEL: u32 = u32::MAX;
/// The approximate memory that a label takes, with its row in the result.
const LABEL_BYTES: usize = 512;

/// Returns the label of a value. The argument is `None` for values that were folded into the remainder.
type ValueLabel<'a> = dyn Fn(Option<&str>) -> String + Sync + 'a;

/// A field to group by.
pub struct Grouping<'a> {
    /// The field.
    pub field: Field,
    /// Returns the label of a value. The argument is `None` for values that were folded into the remainder.
    pub label: Box<ValueLabel<'a>>,
}

/// A step of a visit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum VisitStep {
    /// A view of the page with this path.
    Page(Text),
    /// Another event with this name.
    Event(Text),
}

/// The distinct labels of an analysis, numbered from 0.
pub(super) struct Labels<'a, L> {
    analyzer: &'a Analyzer<'a>,
    numbers: Mutex<HashMap<L, u32>>,
}

fn by_number<L>(numbers: HashMap<L, u32>) -> Vec<L> {
    let mut labels = Vec::from_iter(numbers);
    labels.sort_unstable_by_key(|(_, number)| *number);
    labels.into_iter().map(|(label, _)| label).collect()
}

impl<'a, L: Hash + Eq> Labels<'a, L> {
    pub(super) fn new(analyzer: &'a Analyzer<'a>) -> Self {
        Self {
            analyzer,
            numbers: Mutex::default(),
        }
    }

    /// Returns the number of a label, and adds the label if it is new.
    pub(super) fn number(&self, label: L) -> u32 {
        let mut numbers = self.numbers.lock().unwrap_or_else(PoisonError::into_inner);
        let next = numbers.len() as u32;
        *numbers.entry(label).or_insert_with(|| {
            self.analyzer.track_memory(LABEL_BYTES);
            next
        })
    }

    /// Translates a window's own number for a value. `known` caches the translations, so the lock is rarely taken.
    #[inline]
    pub(super) fn translate(
        &self,
        known: &mut Vec<u32>,
        local: u32,
        label: impl FnOnce() -> L,
    ) -> u32 {
        let local = local as usize;
        if known.len() <= local {
            known.resize(local + 1, NO_LABEL);
        }
        let number = known.get_mut(local).expect("the vector was resized above");
        if *number == NO_LABEL {
            *number = self.number(label());
        }
        *number
    }

    /// Returns the labels so far, in the order of their numbers.
    pub(super) fn to_list(&self) -> Vec<L>
    where
        L: Clone,
    {
        by_number(
            self.numbers
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .clone(),
        )
    }

    /// Returns the labels in the order of their numbers.
    pub(super) fn into_list(self) -> Vec<L> {
        by_number(
            self.numbers
                .into_inner()
                .unwrap_or_else(PoisonError::into_inner),
        )
    }

    /// Replaces the keys of rows with their labels. The order is arbitrary.
    pub(super) fn name_rows<R>(self, mut rows: HashMap<u32, R>) -> Vec<(L, R)> {
        let labels = (0..).zip(self.into_list());
        labels
            .filter_map(|(number, label)| Some((label, rows.remove(&number)?)))
            .collect()
    }
}

/// Finds the groups of visits and events in one window.
pub(super) struct GroupLabeler<'a> {
    grouping: &'a Grouping<'a>,
    labels: &'a Labels<'a, String>,
    groups: Groups,
    goals: GoalMatcher,
    known: Vec<u32>,
}

impl<'a> GroupLabeler<'a> {
    pub(super) fn new(
        window: &mut Window<'_>,
        grouping: &'a Grouping<'a>,
        labels: &'a Labels<'a, String>,
    ) -> Self {
        let (fields, goals) = (std::slice::from_ref(&grouping.field), window.goal_matcher());
        window.require_fields(fields);
        Self {
            grouping,
            labels,
            groups: Groups::new(fields, &Filter::everything(), &goals),
            goals,
            known: Vec::new(),
        }
    }

    /// Returns the groups of an event, of which goals and items can give any number. A field of visits needs no event.
    pub(super) fn groups(
        &mut self,
        visit: &Visit<'_, '_>,
        event: Option<&VisitEvent>,
    ) -> GroupList {
        let event = event.map_or(EventRef::placeholder(None), VisitEvent::reference);
        let mut groups =
            self.groups
                .for_event(&visit.attributes, &event, &mut self.goals, visit.blocks());
        for group in &mut groups {
            let label =
                || (self.grouping.label)(self.groups.values(*group).pop().flatten().as_deref());
            *group = self.labels.translate(&mut self.known, *group, label);
        }
        groups
    }

    /// Like [`Self::groups`], for a field that has exactly one value.
    pub(super) fn group(&mut self, visit: &Visit<'_, '_>, event: Option<&VisitEvent>) -> u32 {
        self.groups(visit, event)
            .first()
            .copied()
            .unwrap_or(NO_LABEL)
    }
}

/// Finds the [`VisitStep`] of events in one window.
pub(super) struct StepLabeler<'a> {
    labels: &'a Labels<'a, VisitStep>,
    pages: ValueCache<u32>,
    names: ValueCache<u32>,
    /// The labels by a 64-bit hash of the step, which is far cheaper to look up than its text.
    by_hash: IdMap<u64, u32>,
}

impl<'a> StepLabeler<'a> {
    pub(super) fn new(window: &mut Window<'_>, labels: &'a Labels<'a, VisitStep>) -> Self {
        window.require_fields(&[Dimension::Page, Dimension::EventName].map(Field::Dimension));
        Self {
            labels,
            pages: ValueCache::default(),
            names: ValueCache::default(),
            by_hash: IdMap::default(),
        }
    }

    #[inline]
    pub(super) fn step(&mut self, visit: &Visit<'_, '_>, event: &VisitEvent) -> u32 {
        let value = step_value(visit, event);
        let cache = if event.is_pageview {
            &mut self.pages
        } else {
            &mut self.names
        };
        cache.get_or_insert_with(value, || {
            look_up(
                self.labels,
                &mut self.by_hash,
                visit,
                value,
                event.is_pageview,
            )
        })
    }

    /// Returns the index and step of the first of the `later` events whose step differs from that of `event`. Few events of a
    /// block are looked up this way, so the results are not cached.
    #[inline]
    pub(super) fn next_different(
        &mut self,
        visit: &Visit<'_, '_>,
        event: &VisitEvent,
        later: impl Iterator<Item = (usize, VisitEvent)>,
    ) -> Option<(usize, u32)> {
        later
            .filter(|(_, other)| !other.is_passive)
            .find_map(|(index, other)| {
                let (own, value) = (step_value(visit, event), step_value(visit, &other));
                let mut step = |value| {
                    look_up(
                        self.labels,
                        &mut self.by_hash,
                        visit,
                        value,
                        other.is_pageview,
                    )
                };
                let is_same = (own == value
                    || own.block != value.block
                        && step_text(visit, own) == step_text(visit, value))
                    && event.is_pageview == other.is_pageview;
                (!is_same).then(|| (index, step(value)))
            })
    }
}

#[inline]
fn step_value(visit: &Visit<'_, '_>, event: &VisitEvent) -> ValueRef {
    let column = if event.is_pageview {
        EventColumn::Page
    } else {
        EventColumn::Name
    };
    event.reference().value(column, visit.blocks())
}

fn step_text<'w>(visit: &Visit<'_, 'w>, value: ValueRef) -> &'w str {
    let values = value
        .values(visit.blocks())
        .filter(|_| value.id != REMAINDER);
    values.map_or("(other)", |values| values.text(value.id))
}

fn look_up(
    labels: &Labels<'_, VisitStep>,
    by_hash: &mut IdMap<u64, u32>,
    visit: &Visit<'_, '_>,
    value: ValueRef,
    is_page: bool,
) -> u32 {
    let text = step_text(visit, value);
    let step = if is_page {
        VisitStep::Page
    } else {
        VisitStep::Event
    };
    *by_hash
        .entry(xxh3_64(text.as_bytes()) ^ u64::from(is_page))
        .or_insert_with(|| labels.number(step(text.into())))
}

//! Numbers the entry pages of visits and the combinations of their profiles.

use std::sync::{Arc, Mutex, PoisonError};

use hashbrown::HashMap;
use ringtail_analytics::{
    Dimension,
    block::{Attribute, TextTable, VisitBlock},
};

use super::{
    super::{analyzer::Analyzer, labels::Labels, visit::Visit, window::Window},
    facets::{Facets, PROFILES, Profile},
};
use crate::{
    Field, Filter,
    goals::GoalMatcher,
    groups::Groups,
    refs::{EventRef, ValueRef},
    value_cache::ValueCache,
};

/// The approximate memory of a combination and of a page, with their sums.
const COMBINATION_BYTES: usize = 250;
const PAGE_BYTES: usize = 600;

/// The numbers that all windows share.
pub(super) struct SharedLabels<'a> {
    analyzer: &'a Analyzer<'a>,
    profiles: Labels<'a, Profile>,
    numbers: Mutex<(HashMap<[u32; 3], u32>, TextTable)>,
}

impl<'a> SharedLabels<'a> {
    pub(super) fn new(analyzer: &'a Analyzer<'a>) -> Self {
        Self {
            analyzer,
            profiles: Labels::new(analyzer),
            numbers: Mutex::default(),
        }
    }

    /// Returns the segments of the visits so far.
    pub(super) fn facets(&self) -> Facets {
        let (numbers, pages) = &*self.numbers.lock().unwrap_or_else(PoisonError::into_inner);
        let mut combinations = vec![[0; 3]; numbers.len()];
        for (&labels, &number) in numbers {
            if let Some(combination) = combinations.get_mut(number as usize) {
                *combination = labels;
            }
        }
        Facets::new(
            self.profiles.to_list(),
            &combinations,
            &Vec::from_iter(pages.iter()),
        )
    }
}

/// Labels the visits of a window. Their numbers are assigned at its end, which takes the shared lock only once.
pub(super) struct VisitLabeler<'a> {
    shared: &'a SharedLabels<'a>,
    profiles: [ProfileLabeler; 3],
    /// The profiles and the entry page of each visit.
    visits: Vec<([u32; 3], ValueRef)>,
}

impl<'a> VisitLabeler<'a> {
    pub(super) fn new(window: &mut Window<'_>, shared: &'a SharedLabels<'a>) -> Self {
        window.require_fields(&[Field::Dimension(Dimension::EntryPage)]);
        Self {
            shared,
            profiles: std::array::from_fn(|index| ProfileLabeler::new(window, index)),
            visits: Vec::with_capacity(window.visits.segment_count()),
        }
    }

    #[inline]
    pub(super) fn add(&mut self, visit: &Visit<'_, '_>) {
        let ([source, client, country], labels) = (&mut self.profiles, &self.shared.profiles);
        let profiles = [
            source.label(visit, labels),
            client.label(visit, labels),
            country.label(visit, labels),
        ];
        self.visits.push((profiles, visit.attributes.entry.page));
    }

    /// Returns the numbers of the combination and of the page of each added visit.
    pub(super) fn finish(self, blocks: &[Arc<VisitBlock>]) -> Vec<(u32, u32)> {
        let mut page_numbers = ValueCache::default();
        for (_, page) in &self.visits {
            page_numbers.get_or_insert_with(*page, || 0);
        }
        let (combinations, pages) = &mut *self
            .shared
            .numbers
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let bytes = |combinations: usize, pages: &TextTable| {
            combinations * COMBINATION_BYTES + pages.iter().len() * PAGE_BYTES + 2 * pages.bytes()
        };
        let bytes_before = bytes(combinations.len(), pages);
        // In this order, the dictionaries are read sequentially.
        for (page, number) in page_numbers.iter_mut() {
            *number = pages.intern(page.values(blocks).map_or("", |it| it.text(page.id)));
        }
        let numbers = Vec::from_iter(self.visits.iter().map(|(profiles, page)| {
            let next = combinations.len() as u32;
            (
                *combinations.entry(*profiles).or_insert(next),
                page_numbers.get_or_insert_with(*page, || 0),
            )
        }));
        self.shared
            .analyzer
            .track_memory(bytes(combinations.len(), pages) - bytes_before);
        numbers
    }
}

/// Finds one profile, with a cache by dictionary entry.
struct ProfileLabeler {
    index: usize,
    attribute: Attribute,
    cache: ValueCache<u32>,
    groups: Groups,
    goals: GoalMatcher,
    known: Vec<u32>,
}

impl ProfileLabeler {
    fn new(window: &mut Window<'_>, index: usize) -> Self {
        let dimensions = PROFILES.get(index).copied().unwrap_or_default();
        let fields: Vec<_> = dimensions.iter().copied().map(Field::Dimension).collect();
        window.require_fields(&fields);
        let goals = GoalMatcher::new(&[]);
        Self {
            index,
            attribute: fields
                .first()
                .and_then(Field::attribute)
                .expect("a stored profile consists of attributes"),
            cache: ValueCache::default(),
            groups: Groups::new(&fields, &Filter::everything(), &goals),
            goals,
            known: Vec::new(),
        }
    }

    #[inline(always)]
    fn label(&mut self, visit: &Visit<'_, '_>, labels: &Labels<'_, Profile>) -> u32 {
        self.cache
            .get_or_insert_with(visit.attributes.attribute(self.attribute), || {
                let groups = self.groups.for_event(
                    &visit.attributes,
                    &EventRef::placeholder(None),
                    &mut self.goals,
                    visit.blocks(),
                );
                let group = groups.first().copied().unwrap_or_default();
                labels.translate(&mut self.known, group, || {
                    (self.index, self.groups.values(group))
                })
            })
    }
}

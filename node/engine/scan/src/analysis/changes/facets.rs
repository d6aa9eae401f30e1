//! The segments that can explain a change.
//!
//! A visit has one label for each of five profiles. Every segment is a set of labels of one profile, so a pass over the
//! visits updates five sums instead of one for each facet.

use std::collections::BTreeMap;

use hashbrown::HashMap;
use ringtail_analytics::Dimension::{
    self, Browser, BrowserVersion, Channel, Country, Device, EntryPage, Os, Source, UtmCampaign,
};
use ringtail_proto::Text;

use super::super::{labels::Labels, visit::Visit, window::Window};
use crate::{
    Field, Filter, goals::GoalMatcher, groups::Groups, refs::EventRef, value_cache::ValueCache,
};

/// The dimensions of each profile. Except in the last, they are stored in one dictionary entry.
const PROFILES: [&[Dimension]; PROFILE_COUNT] = [
    &[Source, Channel, UtmCampaign],
    &[Os, Device, Browser, BrowserVersion],
    &[Country],
    &[EntryPage],
    &[Source, Os, Device, Country],
];
pub(super) const PROFILE_COUNT: usize = 5;

/// The dimensions that define segments, each with a factor on its score. The factors make the more useful name win if two
/// segments have nearly the same visits, as "iPhone" and "Safari 18" can.
pub(super) const FACETS: [(&[Dimension], f64); 15] = [
    (&[Source], 1.2),
    (&[Source, Channel], 1.15),
    (&[Channel], 1.0),
    (&[UtmCampaign], 1.1),
    (&[Os, Device], 1.18),
    (&[Os], 1.0),
    (&[Device], 1.05),
    (&[Browser], 0.98),
    (&[BrowserVersion], 0.9),
    (&[Country], 1.02),
    (&[EntryPage], 1.01),
    (&[Device, Country], 0.85),
    (&[Os, Country], 0.8),
    (&[Source, Device], 0.85),
    (&[Source, Country], 0.85),
];

/// The index of a profile and its values. A value is `None` if it was folded into the remainder.
pub(super) type Profile = (usize, Vec<Option<Text>>);

/// The visits that have certain values.
pub(super) struct Segment {
    pub(super) values: Vec<(Dimension, Text)>,
    pub(super) preference: f64,
    /// The position among all segments.
    pub(super) index: usize,
    /// The index into [`FACETS`].
    pub(super) facet: usize,
    /// The labels of the profiles that have the values.
    pub(super) labels: Vec<usize>,
}

/// Returns the segments of all facets, in an order that does not depend on the labels' numbers.
pub(super) fn segments(profiles: &[Profile]) -> Vec<Segment> {
    let mut ordered: Vec<_> = profiles.iter().zip(0..).collect();
    ordered.sort_unstable();
    let mut segments = Vec::new();
    for (facet, (dimensions, preference)) in FACETS.into_iter().enumerate() {
        let own_profile = PROFILES
            .iter()
            .position(|profile| dimensions.iter().all(|it| profile.contains(it)));
        let mut members: BTreeMap<Vec<Text>, Vec<usize>> = BTreeMap::new();
        for ((profile, values), label) in ordered
            .iter()
            .filter(|((profile, _), _)| Some(*profile) == own_profile)
        {
            let value_of = |dimension: &Dimension| {
                let value = values
                    .get(
                        PROFILES
                            .get(*profile)?
                            .iter()
                            .position(|it| it == dimension)?,
                    )?
                    .clone()?;
                // Direct traffic is a cause that a reader can act on, but a missing campaign or country is not.
                (!value.is_empty() || matches!(dimension, Source | Channel)).then_some(value)
            };
            if let Some(values) = dimensions.iter().map(value_of).collect() {
                members.entry(values).or_default().push(*label);
            }
        }
        segments.extend(members.into_iter().zip(segments.len()..).map(
            |((values, labels), index)| Segment {
                index,
                values: dimensions.iter().copied().zip(values).collect(),
                preference,
                facet,
                labels,
            },
        ));
    }
    segments
}

/// Finds the profiles of a window's visits.
pub(super) struct VisitLabeler {
    profiles: [ProfileLabeler; PROFILE_COUNT],
    /// The label of the last profile, keyed by those of the first three, which contain its values.
    combined: HashMap<[u32; 3], u32>,
}

impl VisitLabeler {
    pub(super) fn new(window: &mut Window<'_>) -> Self {
        Self {
            profiles: std::array::from_fn(|index| ProfileLabeler::new(window, index)),
            combined: HashMap::new(),
        }
    }

    /// Returns the label of each profile.
    #[inline]
    pub(super) fn labels(
        &mut self,
        visit: &Visit<'_, '_>,
        labels: &Labels<'_, Profile>,
    ) -> [u32; PROFILE_COUNT] {
        let [stored @ .., last] = &mut self.profiles;
        let [source, client, country, page] = stored
            .each_mut()
            .map(|profile| profile.stored_label(visit, labels));
        let combined = self
            .combined
            .entry([source, client, country])
            .or_insert_with(|| last.finder.label(visit, labels));
        [source, client, country, page, *combined]
    }
}

/// Finds one profile, with a cache by dictionary entry.
struct ProfileLabeler {
    first_field: Field,
    cache: ValueCache<u32>,
    finder: ProfileFinder,
}

/// Finds one profile from the texts of its values.
struct ProfileFinder {
    index: usize,
    groups: Groups,
    goals: GoalMatcher,
    known: Vec<u32>,
}

impl ProfileLabeler {
    fn new(window: &mut Window<'_>, index: usize) -> Self {
        let dimensions = PROFILES.get(index).copied().unwrap_or_default();
        let fields: Vec<_> = dimensions.iter().copied().map(Field::Dimension).collect();
        window.require_fields(&fields);
        let goals = window.goal_matcher();
        let groups = Groups::new(&fields, &Filter::everything(), &goals);
        Self {
            first_field: fields
                .into_iter()
                .next()
                .expect("every profile has a dimension"),
            cache: ValueCache::default(),
            finder: ProfileFinder {
                index,
                groups,
                goals,
                known: Vec::new(),
            },
        }
    }

    /// Returns the label of a profile that is stored in one dictionary entry.
    #[inline]
    fn stored_label(&mut self, visit: &Visit<'_, '_>, labels: &Labels<'_, Profile>) -> u32 {
        let entry = self.first_field.value_ref(
            &visit.attributes,
            &EventRef::placeholder(None),
            visit.blocks(),
        );
        self.cache
            .get_or_insert_with(entry, || self.finder.label(visit, labels))
    }
}

impl ProfileFinder {
    fn label(&mut self, visit: &Visit<'_, '_>, labels: &Labels<'_, Profile>) -> u32 {
        let event = EventRef::placeholder(None);
        let groups =
            self.groups
                .for_event(&visit.attributes, &event, &mut self.goals, visit.blocks());
        let group = groups.first().copied().unwrap_or_default();
        labels.translate(&mut self.known, group, || {
            (self.index, self.groups.values(group))
        })
    }
}

//! The segments that can explain a change.
//!
//! A visit has one label for each of four profiles, and one for its entry page. Every segment is a set of labels of one profile,
//! or a single page. A pass over the visits therefore updates only two sums: that of the page, and that of the combination of profiles.

use std::collections::BTreeMap;

use hashbrown::HashMap;
use ringtail_analytics::Dimension::{
    self, Browser, BrowserVersion, Channel, Country, Device, EntryPage, Os, Source, UtmCampaign,
};
use ringtail_proto::Text;

/// The dimensions of each profile. Except in the last, they are stored in one dictionary entry.
pub(super) const PROFILES: [&[Dimension]; 4] = [
    &[Source, Channel, UtmCampaign],
    &[Os, Device, Browser, BrowserVersion],
    &[Country],
    &[Source, Os, Device, Country],
];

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

/// The labels of all visits and the segments that they form. The profiles have the first labels, and the pages the others.
pub(super) struct Facets {
    /// The number and the labels of each combination of profiles, in an order that does not depend on those numbers.
    pub(super) combinations: Vec<(usize, [usize; PROFILES.len()])>,
    pub(super) first_page: usize,
    pub(super) label_count: usize,
    /// The segments of all facets, also in such an order.
    pub(super) segments: Vec<Segment>,
}

impl Facets {
    /// Adds the last profile to each combination of the others, and forms the segments.
    pub(super) fn new(
        mut profiles: Vec<Profile>,
        combinations: &[[u32; 3]],
        pages: &[&str],
    ) -> Self {
        let mut ordered = Vec::from_iter(profiles.iter().zip(0..));
        ordered.sort_unstable();
        // The values that a profile passes on to the last one are its first, so the profiles that share them are adjacent.
        let shared = |(index, values): &Profile| {
            Vec::from_iter(values.iter().take(if *index == 1 { 2 } else { 1 }).cloned())
        };
        let (mut places, mut parts) = (vec![(0, 0); profiles.len()], Vec::new());
        for (rank, (profile, label)) in (0_u32..).zip(ordered) {
            let part = shared(profile);
            if parts.last() != Some(&part) {
                parts.push(part);
            }
            if let Some(place) = places.get_mut::<usize>(label) {
                *place = (rank, parts.len() - 1);
            }
        }
        let place = |label: u32| places.get(label as usize).copied().unwrap_or_default();
        let mut ordered = Vec::from_iter(combinations.iter().copied().enumerate());
        ordered.sort_by_cached_key(|(_, labels)| {
            labels
                .iter()
                .fold(0, |key, it| key << 32 | u128::from(place(*it).0))
        });
        let mut last_labels = HashMap::new();
        let combinations = Vec::from_iter(ordered.into_iter().map(|(number, labels)| {
            let last = last_labels
                .entry(labels.map(|it| place(it).1))
                .or_insert_with_key(|own| {
                    let values = own.iter().filter_map(|part| parts.get(*part)).flatten();
                    profiles.push((PROFILES.len() - 1, values.cloned().collect()));
                    profiles.len() - 1
                });
            let [source, client, country] = labels.map(|it| it as usize);
            (number, [source, client, country, *last])
        }));
        Self {
            combinations,
            first_page: profiles.len(),
            label_count: profiles.len() + pages.len(),
            segments: segments(&profiles, pages),
        }
    }

    /// Returns a value for each combination by its number, which `of` computes from its labels.
    pub(super) fn by_combination<T: Clone>(&self, of: impl Fn(&[usize]) -> T) -> Vec<T> {
        let mut values = vec![of(&[]); self.combinations.len()];
        for (number, labels) in &self.combinations {
            if let Some(value) = values.get_mut(*number) {
                *value = of(labels);
            }
        }
        values
    }
}

fn segments(profiles: &[Profile], pages: &[&str]) -> Vec<Segment> {
    let mut ordered: Vec<_> = profiles.iter().zip(0..).collect();
    ordered.sort_unstable();
    let mut segments = Vec::new();
    for (facet, (dimensions, preference)) in FACETS.into_iter().enumerate() {
        let mut add = |values, labels| {
            segments.push(Segment {
                index: segments.len(),
                values,
                preference,
                facet,
                labels,
            })
        };
        let Some((own, all)) = PROFILES
            .into_iter()
            .enumerate()
            .find(|(_, all)| dimensions.iter().all(|it| all.contains(it)))
        else {
            let mut pages = Vec::from_iter(
                pages
                    .iter()
                    .copied()
                    .zip(profiles.len()..)
                    .filter(|(page, _)| !page.is_empty()),
            );
            pages.sort_unstable();
            for (page, label) in pages {
                add(vec![(EntryPage, page.into())], vec![label]);
            }
            continue;
        };
        let mut members: BTreeMap<Vec<&Text>, Vec<usize>> = BTreeMap::new();
        for ((_, values), label) in ordered.iter().filter(|((profile, _), _)| *profile == own) {
            let value_of = |dimension: &Dimension| {
                let value = values
                    .get(all.iter().position(|it| it == dimension)?)?
                    .as_ref()?;
                // Direct traffic is a cause that a reader can act on, but a missing campaign or country is not.
                (!value.is_empty() || matches!(dimension, Source | Channel)).then_some(value)
            };
            if let Some(values) = dimensions.iter().map(value_of).collect() {
                members.entry(values).or_default().push(*label);
            }
        }
        for (values, labels) in members {
            add(
                dimensions
                    .iter()
                    .copied()
                    .zip(values.into_iter().cloned())
                    .collect(),
                labels,
            );
        }
    }
    segments
}

//! All visits of one hour, ready to be folded.

use ringtail_proto::{Acquisition, ClientInfo, Geo, Text, VisitorId};

use crate::{
    Dimension, DimensionHit, HitSelection, Money, ValueId, Values, VisitHour, VisitTotals, cell,
    visit::{
        derive::{VisitFacts, VisitStart},
        sums::EventSums,
    },
};

/// The rows of one local hour with their dictionary. Both hot state and stored rows are converted to this form for
/// folding.
#[derive(Clone, Debug, Default)]
pub struct HourRows {
    values: Values,
    remainder_counts: RemainderCounts,
    visits: Vec<VisitRow>,
    hits: Vec<DimensionHit>,
    money: Vec<Money>,
}

#[derive(Clone, Copy, Debug)]
struct VisitRow {
    visitor: VisitorId,
    events: u32,
    pageviews: u32,
    start: Option<VisitTotals>,
    is_visit: bool,
    client: ValueId,
    geo: ValueId,
    acquisition: ValueId,
    entry_page: ValueId,
    exit_page: ValueId,
    /// The start offsets of this row's hits and revenue.
    hits: usize,
    money: usize,
}

/// The number of values per table that were folded into the remainder of an hour.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct RemainderCounts {
    /// Counts by [`crate::visit::hit_sum::HitKind`].
    pub(crate) texts: Vec<(u8, u64)>,
    pub(crate) clients: u64,
    pub(crate) geos: u64,
    pub(crate) acquisitions: u64,
}

impl HourRows {
    pub(crate) fn new(values: Values, remainder_counts: RemainderCounts) -> Self {
        Self {
            values,
            remainder_counts,
            ..Self::default()
        }
    }

    /// Adds a visit's segment for this hour.
    pub(crate) fn push(&mut self, sums: &EventSums, facts: &VisitFacts, selection: HitSelection) {
        self.visits.push(VisitRow {
            visitor: facts.visitor_id(),
            events: sums.events,
            pageviews: sums.pageviews,
            start: facts.start.totals(),
            is_visit: facts.start != VisitStart::Never,
            client: facts.client,
            geo: facts.geo,
            acquisition: facts.acquisition,
            entry_page: facts.entry_page,
            exit_page: facts.exit_page,
            hits: self.hits.len(),
            money: self.money.len(),
        });
        self.money.extend_from_slice(&sums.revenue);
        for hit in &sums.hits {
            if !selection.include(hit.kind) {
                continue;
            }
            let facts = facts.for_hit(hit.key());
            self.hits.push(DimensionHit {
                dimension: hit.kind.dimension(),
                value: hit.value,
                events: hit.events,
                pageviews: hit.pageviews,
                is_first: facts.is_first,
                scroll_depth: facts.scroll_plus_one.checked_sub(1),
                engaged_ms: hit.engaged_ms,
                revenue: hit.revenue().to_vec(),
            });
        }
    }

    /// Removes all rows but keeps the dictionary.
    pub(crate) fn clear(&mut self) {
        self.visits.clear();
        self.hits.clear();
        self.money.clear();
    }

    /// Returns an iterator over the rows.
    pub fn iter(&self) -> impl Iterator<Item = VisitHour<'_>> {
        let ends = self
            .visits
            .iter()
            .skip(1)
            .map(|row| (row.hits, row.money))
            .chain([(self.hits.len(), self.money.len())]);
        self.visits
            .iter()
            .zip(ends)
            .map(|(row, (hits, money))| VisitHour {
                visitor: row.visitor,
                events: row.events,
                pageviews: row.pageviews,
                start: row.start,
                is_visit: row.is_visit,
                client: row.client,
                geo: row.geo,
                acquisition: row.acquisition,
                entry_page: row.entry_page,
                exit_page: row.exit_page,
                revenue: self.money.get(row.money..money).unwrap_or_default(),
                hits: self.hits.get(row.hits..hits).unwrap_or_default(),
            })
    }

    /// Returns the number of visits with a segment in the hour.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.visits.len()
    }

    /// Returns whether no visit has a segment in the hour.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.visits.is_empty()
    }
}

impl cell::Dictionary for HourRows {
    fn text(&self, _dimension: Dimension, id: ValueId) -> Option<Text> {
        self.values.text(id).cloned()
    }

    fn client(&self, id: ValueId) -> Option<&ClientInfo> {
        self.values.client(id)
    }

    fn geo(&self, id: ValueId) -> Option<&Geo> {
        self.values.geo(id)
    }

    fn acquisition(&self, id: ValueId) -> Option<&Acquisition> {
        self.values.acquisition(id)
    }

    fn remainder_values(&self, dimension: Dimension) -> u64 {
        self.remainder_counts.for_dimension(dimension)
    }
}

impl RemainderCounts {
    /// Returns the number of values in the remainder of a dimension.
    pub(crate) fn for_dimension(&self, dimension: Dimension) -> u64 {
        match dimension {
            Dimension::Total => 0,
            Dimension::Country | Dimension::Region | Dimension::City => self.geos,
            Dimension::Browser
            | Dimension::BrowserVersion
            | Dimension::Os
            | Dimension::OsVersion
            | Dimension::Device
            | Dimension::Screen
            | Dimension::Language => self.clients,
            Dimension::EntryPage | Dimension::ExitPage | Dimension::Page => self.for_kind(0),
            Dimension::Hostname => self.for_kind(1),
            Dimension::EventName => self.for_kind(2),
            Dimension::Goal => self.for_kind(3),
            Dimension::Property(slot) => self.for_kind(4 + slot),
            _ => self.acquisitions,
        }
    }

    fn for_kind(&self, kind: u8) -> u64 {
        self.texts
            .iter()
            .find(|(known, _)| *known == kind)
            .map_or(0, |(_, values)| *values)
    }

    pub(crate) fn add_kind(&mut self, kind: u8, values: u64) {
        match self.texts.iter_mut().find(|(known, _)| *known == kind) {
            Some((_, sum)) => *sum += values,
            None => {
                self.texts.push((kind, values));
                self.texts.sort_unstable();
            }
        }
    }

    /// Adds the counts of another set. The sets may overlap, so the sum is an upper bound.
    pub(crate) fn merge(&mut self, other: &Self) {
        for (kind, values) in &other.texts {
            self.add_kind(*kind, *values);
        }
        self.clients += other.clients;
        self.geos += other.geos;
        self.acquisitions += other.acquisitions;
    }
}

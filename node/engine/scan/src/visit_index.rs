//! An index of a site's visits by visitor, from which a query reads only the people of its period.
//!
//! It consists of a few parts, each for a range of time. The older a part is, the larger it is and the less often it
//! changes, so a new day rebuilds only the small ones.

mod entries;
mod visitor_filter;

use std::{hint::black_box, ops::Range, sync::Arc};

use ringtail_analytics::{
    DAY_MS, HOUR_MS,
    block::{TextTable, VisitorEntry},
};
use ringtail_proto::{Reservation, UnixMillis};

use self::{entries::read_entries, visitor_filter::VisitorFilter};
use crate::{
    ScanError, ScanSource,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
};

/// The latest stored hours are often rewritten, because of late events and ongoing visits.
const STABLE_AFTER_MS: i64 = 6 * HOUR_MS;

/// For each part but the newest, the minimum age of its end and the step in which that end advances, in days. The
/// oldest part is beyond the reach of late events.
const PART_ENDS: [(i64, i64); 3] = [(32, 32), (1, 8), (0, 1)];
/// The mean number of visits between two entries of a part's directory.
const VISITS_PER_SLOT: usize = 4;

/// A visit, or events of one visitor that belong to no visit. Its source is `None` if that was folded into the remainder.
pub(crate) type IndexedVisit<'a> = (VisitorEntry, Option<&'a str>);

/// The segments of some days.
struct IndexPart {
    /// Sorted by owner and then by time.
    visits: Vec<VisitorEntry>,
    /// The start of the earliest run.
    first_ms: i64,
    /// The position of the first visit of each slot, followed by the number of visits. Visitor ids are hashes, so a
    /// lookup takes constant time.
    directory: Vec<u32>,
    sources: TextTable,
    memory: Reservation,
}

impl Derived for IndexPart {
    fn reserved_bytes(&self) -> usize {
        self.memory.bytes()
    }
}

const fn slot_of(owner: u64, slots: usize) -> usize {
    ((owner as u128 * slots as u128) >> u64::BITS) as usize
}

impl IndexPart {
    fn build(
        source: &ScanSource<'_>,
        range: Range<i64>,
        visitors: Option<&VisitorFilter>,
        bytes_max: usize,
    ) -> Result<Self, ScanError> {
        let memory = source.cache.memory.child(bytes_max).reservation();
        let (mut visits, sources) = read_entries(
            source,
            &range,
            |owner| visitors.is_none_or(|it| it.may_contain(owner)),
            &memory,
        )?;
        visits.sort_unstable_by_key(|visit| visit.owner);
        for own in visits.chunk_by_mut(|one, other| one.owner == other.owner) {
            own.sort_unstable_by_key(VisitorEntry::run);
        }
        let slots = visits.len() / VISITS_PER_SLOT + 1;
        let mut directory = Vec::with_capacity(slots + 1);
        for (position, visit) in (0..).zip(&visits) {
            directory.resize(slot_of(visit.owner, slots) + 1, position);
        }
        directory.resize(slots + 1, visits.len() as u32);
        memory.grow(ENTRY_BYTES + size_of_val(directory.as_slice()))?;
        Ok(Self {
            first_ms: visits.iter().map(|it| it.run().0).fold(i64::MAX, i64::min),
            visits,
            directory,
            sources,
            memory,
        })
    }

    fn slot(&self, owner: u64) -> Option<&[VisitorEntry]> {
        let slot = slot_of(owner, self.directory.len() - 1);
        self.visits
            .get(*self.directory.get(slot)? as usize..*self.directory.get(slot + 1)? as usize)
    }
}

/// The stored visits of a site.
pub(crate) struct VisitIndex {
    parts: Vec<Arc<IndexPart>>,
    /// Whether the index covers all visitors, and not only those of one query.
    pub(crate) has_everyone: bool,
}

impl VisitIndex {
    /// Returns the cached index. If that would take over half of the memory, it reads the site's history for the people that
    /// `add_people` adds.
    pub(crate) fn load(
        source: &ScanSource<'_>,
        add_people: impl FnOnce(&VisitorFilter) -> Result<(), ScanError>,
    ) -> Result<Self, ScanError> {
        match Self::of_everyone(source) {
            Err(ScanError::TooManyEvents) if source.limits.read_bytes_max.is_none() => {}
            result => return result,
        }
        let visitors = VisitorFilter::new(source)?;
        add_people(&visitors)?;
        let part = IndexPart::build(source, i64::MIN..i64::MAX, Some(&visitors), usize::MAX)?;
        Ok(Self {
            parts: vec![Arc::new(part)],
            has_everyone: false,
        })
    }

    fn of_everyone(source: &ScanSource<'_>) -> Result<Self, ScanError> {
        let mut bytes_left = source.cache.memory.bytes_max() / 2;
        let stable_day = (source.view.hot_from().0.max(0) - STABLE_AFTER_MS).div_euclid(DAY_MS);
        let ends = PART_ENDS.map(|(age, step)| {
            source
                .view
                .zone()
                .day_of(UnixMillis(
                    (stable_day - age).div_euclid(step) * step * DAY_MS,
                ))
                .0
        });
        let (mut parts, mut start) = (Vec::new(), source.view.visits_from_ms());
        for end in ends.into_iter().chain([i64::MAX]) {
            if start < end {
                let key = DerivedKey::VisitIndex(
                    start..end,
                    source.view.version(UnixMillis(start), UnixMillis(end)),
                );
                let part = source.cached(key, || {
                    IndexPart::build(source, start..end, None, bytes_left)
                })?;
                bytes_left = bytes_left.saturating_sub(part.reserved_bytes());
                parts.push(part);
                start = end;
            }
        }
        Ok(Self {
            parts,
            has_everyone: true,
        })
    }

    pub(crate) fn reserved_bytes(&self) -> usize {
        self.parts.iter().map(|it| it.reserved_bytes()).sum()
    }

    fn parts_until(&self, until_ms: i64) -> impl Iterator<Item = &Arc<IndexPart>> {
        self.parts.iter().filter(move |it| it.first_ms <= until_ms)
    }

    /// Loads the entries of some visitors into the CPU cache. A short loop lets the loads overlap, whereas each lookup would wait for its own.
    pub(crate) fn prefetch(&self, owners: &[u64], until_ms: i64) {
        for part in self.parts_until(until_ms) {
            let slots = Vec::from_iter(owners.iter().filter_map(|owner| part.slot(*owner)));
            let ends = slots.iter().filter_map(|slot| {
                Some(slot.first()?.owner ^ slot.get(slot.len() / 2)?.owner ^ slot.last()?.owner)
            });
            black_box(ends.fold(0, u64::wrapping_add));
        }
    }

    /// Replaces the contents of `visits` with those of some visitors, in order. It omits the runs that begin after `until_ms`.
    pub(crate) fn find_visits<'a>(
        &'a self,
        owners: &[u64],
        until_ms: i64,
        visits: &mut Vec<IndexedVisit<'a>>,
    ) {
        visits.clear();
        for &owner in owners {
            for part in self.parts_until(until_ms) {
                let slot = part.slot(owner).unwrap_or_default();
                let later = slot
                    .get(slot.partition_point(|it| it.owner < owner)..)
                    .unwrap_or_default();
                let own = later
                    .iter()
                    .take_while(|it| it.owner == owner && it.run().0 <= until_ms);
                visits.extend(own.map(|it| {
                    (
                        *it,
                        (it.source() > 0).then(|| part.sources.get(it.source())),
                    )
                }));
            }
        }
        // The stable sort merges the sorted lists of the visitors.
        visits.sort_by_key(|(it, _)| it.visit_key());
        visits.dedup_by(|(segment, source), (visit, own_source)| {
            let is_same = segment.visit_key() == visit.visit_key();
            if is_same && visit.merge(segment) {
                *own_source = *source;
            }
            is_same
        });
        visits.retain(|(it, _)| it.has_origin());
    }
}

//! An index of a site's visits by visitor, from which a query reads only the people of its period.
//!
//! It consists of a few parts, each for a range of time. The older a part is, the larger it is and the less often it
//! changes, so a new day rebuilds only the small ones.

use std::{hint::black_box, ops::Range, sync::Arc};

use ringtail_analytics::{
    DAY_MS,
    block::{IdSet, absent_id},
};
use ringtail_proto::{Reservation, UnixMillis};

use crate::{
    ScanError, ScanSource, UserLinks,
    analysis::read_indexed_visits,
    cache::{Derived, DerivedKey, ENTRY_BYTES},
    windows::stable_end_ms,
};

/// For each part but the newest, the minimum age of its end and the step in which that end advances, in days. The
/// oldest part is beyond the reach of late events.
const PART_ENDS: [(i64, i64); 3] = [(32, 32), (1, 8), (0, 1)];
/// The mean number of visits between two entries of a part's directory.
const VISITS_PER_SLOT: usize = 4;

/// A visit, or events of one visitor that belong to no visit.
#[derive(Clone, Copy)]
pub(crate) struct IndexedVisit {
    /// See [`BlockSegment::owner`](ringtail_analytics::block::BlockSegment::owner).
    pub(crate) owner: u64,
    pub(crate) run_first_ms: i64,
    /// The length of the run, up to 49 days.
    pub(crate) run_ms: u32,
    /// The number of the source in its part, and the flags below.
    pub(crate) source_and_flags: u32,
}

impl IndexedVisit {
    pub(crate) const ATTENDED: u32 = 1 << 31;
    pub(crate) const ABSENT: u32 = 1 << 30;
    pub(crate) const LASTING_ID: u32 = 1 << 29;
    /// The visit is not the first of its run.
    pub(crate) const CONTINUES_RUN: u32 = 1 << 28;

    pub(crate) const fn has(&self, flag: u32) -> bool {
        self.source_and_flags & flag != 0
    }

    /// Returns the visitor to whom the run is attributed.
    pub(crate) const fn visitor(&self) -> u64 {
        if self.has(Self::ABSENT) {
            absent_id(self.owner)
        } else {
            self.owner
        }
    }

    pub(crate) const fn run(&self) -> (i64, i64) {
        (self.run_first_ms, self.run_first_ms + self.run_ms as i64)
    }
}

/// The visits that overlap a range.
struct IndexPart {
    /// Sorted by owner and then by time.
    visits: Vec<IndexedVisit>,
    /// The position of the first visit of each slot, followed by the number of visits. Visitor ids are hashes, so a
    /// lookup takes constant time.
    directory: Vec<u32>,
    /// A source is `None` if it was folded into the remainder.
    sources: Vec<Option<String>>,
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
        visitors: Option<&IdSet<u64>>,
        bytes_max: usize,
    ) -> Result<Self, ScanError> {
        let memory = source.cache.memory.child(bytes_max).reservation();
        let (mut visits, sources) = read_indexed_visits(source, range, visitors, &memory)?;
        // Two sorts by one integer are faster than one by both.
        visits.sort_unstable_by_key(|visit| visit.owner);
        for own in visits.chunk_by_mut(|one, other| one.owner == other.owner) {
            own.sort_unstable_by_key(|visit| visit.run_first_ms);
        }
        let slots = visits.len() / VISITS_PER_SLOT + 1;
        let mut directory = Vec::with_capacity(slots + 1);
        for (position, visit) in (0..).zip(&visits) {
            directory.resize(slot_of(visit.owner, slots) + 1, position);
        }
        directory.resize(slots + 1, visits.len() as u32);
        let texts: usize = sources
            .iter()
            .flatten()
            .map(|it| size_of_val(it) + it.len())
            .sum();
        memory.grow(ENTRY_BYTES + texts + size_of_val(directory.as_slice()))?;
        Ok(Self {
            visits,
            directory,
            sources,
            memory,
        })
    }

    fn slot(&self, owner: u64) -> Option<&[IndexedVisit]> {
        let slot = slot_of(owner, self.directory.len() - 1);
        self.visits
            .get(*self.directory.get(slot)? as usize..*self.directory.get(slot + 1)? as usize)
    }
}

/// All stored visits of a site.
pub(crate) struct VisitIndex(Vec<Arc<IndexPart>>);

impl VisitIndex {
    /// Returns the cached index. If that would take over half of the memory, it reads the site's history for `people` alone.
    pub(crate) fn load(
        source: &ScanSource<'_>,
        links: &UserLinks,
        people: impl FnOnce() -> Result<IdSet<u64>, ScanError>,
    ) -> Result<Self, ScanError> {
        match Self::of_everyone(source) {
            Err(ScanError::TooManyEvents) if source.limits.read_bytes_max.is_none() => {}
            result => return result,
        }
        let visitors = IdSet::from_iter(
            people()?
                .into_iter()
                .flat_map(|person| links.visitors_of(person).chain([person])),
        );
        let _memory = source.reserve(visitors.capacity() * size_of::<u64>())?;
        let part = IndexPart::build(source, i64::MIN..i64::MAX, Some(&visitors), usize::MAX)?;
        Ok(Self(vec![Arc::new(part)]))
    }

    fn of_everyone(source: &ScanSource<'_>) -> Result<Self, ScanError> {
        let mut bytes_left = source.cache.memory.bytes_max() / 2;
        let stable_day = stable_end_ms(source).div_euclid(DAY_MS);
        let ends = PART_ENDS
            .map(|(age, step)| ((stable_day - age).div_euclid(step) * step).saturating_mul(DAY_MS));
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
        Ok(Self(parts))
    }

    /// Loads the entries of some visitors into the CPU cache. A short loop lets the loads overlap, whereas each lookup would wait for its own.
    pub(crate) fn prefetch(&self, owners: &[u64]) {
        for part in &self.0 {
            let slots = Vec::from_iter(owners.iter().filter_map(|owner| part.slot(*owner)));
            let ends = slots.iter().filter_map(|slot| {
                Some(slot.first()?.owner ^ slot.get(slot.len() / 2)?.owner ^ slot.last()?.owner)
            });
            black_box(ends.fold(0, u64::wrapping_add));
        }
    }

    /// Calls `each` with the visits of a visitor and their sources, in no particular order. A visit can occur twice.
    #[inline]
    pub(crate) fn for_each_visit<'a>(
        &'a self,
        owner: u64,
        mut each: impl FnMut(&'a IndexedVisit, Option<&'a str>),
    ) {
        for part in &self.0 {
            let slot = part.slot(owner).unwrap_or_default();
            let later = slot
                .get(slot.partition_point(|visit| visit.owner < owner)..)
                .unwrap_or_default();
            for visit in later.iter().take_while(|visit| visit.owner == owner) {
                let source = part
                    .sources
                    .get((visit.source_and_flags % IndexedVisit::CONTINUES_RUN) as usize);
                each(visit, source.and_then(Option::as_deref));
            }
        }
    }
}

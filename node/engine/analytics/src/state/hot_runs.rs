//! The event runs held in memory, in chunks that are shared with views.

use std::{hash::BuildHasher, sync::Arc};

use ringtail_proto::HourStart;
use smallvec::SmallVec;

use crate::{
    Values,
    id_hash::{IdHash, IdMap},
    visit::{applied_event::AppliedEvent, derive::visits, event_run::EventRun, remap::Remap},
};

/// The number of chunks of a site that has outgrown a single chunk.
const CHUNKS: usize = 64;
/// A site with more visitors in memory is split into chunks.
const SINGLE_CHUNK_VISITORS_MAX: usize = 512;

/// The runs of some visitors, keyed by the visitor id under which each run was first seen (its *home*).
pub(crate) type RunChunk = IdMap<u64, SmallVec<[EventRun; 1]>>;

/// All event runs in memory. Chunks are reference-counted, and a chunk is copied on write if a view still holds it.
#[derive(Clone, Debug)]
pub(crate) struct HotRuns {
    chunks: Vec<Arc<RunChunk>>,
    /// Maps every other visitor id of a run to its home.
    links: IdMap<u64, SmallVec<[u64; 1]>>,
    visitors: usize,
}

/// The location of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RunLocation {
    home: u64,
    position: usize,
}

/// The result of adding an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AddOutcome {
    /// The event was added to a run.
    InRun {
        /// The run's hours before the hot window, whose stored rows are now stale.
        stale: SmallVec<[HourStart; 2]>,
    },
    /// The event may join runs that are only in the store, so it must wait for the next checkpoint.
    NeedsStore,
}

impl Default for HotRuns {
    fn default() -> Self {
        Self {
            chunks: vec![Arc::default()],
            links: IdMap::default(),
            visitors: 0,
        }
    }
}

impl HotRuns {
    pub(crate) fn chunks(&self) -> &[Arc<RunChunk>] {
        &self.chunks
    }

    pub(crate) const fn visitors(&self) -> usize {
        self.visitors
    }

    /// Returns whether there are few enough runs to store them in the site row.
    pub(crate) const fn is_small(&self) -> bool {
        self.chunks.len() == 1
    }

    /// Returns the runs that changed since they were last written, with their homes.
    pub(crate) fn unwritten(&self) -> impl Iterator<Item = (u64, &EventRun)> {
        self.with_homes()
            .filter(|(_, run)| run.written_in.is_none())
    }

    /// Marks all unwritten runs as written in this hot row.
    pub(crate) fn set_written(&mut self, slot: u8) {
        for position in 0..self.chunks.len() {
            let has_unwritten = self.chunks.get(position).is_some_and(|chunk| {
                let mut runs = chunk.values().flatten();
                runs.any(|run| run.written_in.is_none())
            });
            if has_unwritten {
                for run in self.chunk_mut(position).values_mut().flatten() {
                    run.written_in.get_or_insert(slot);
                }
            }
        }
    }

    /// Marks all runs as unwritten, so that they are written again.
    pub(crate) fn set_unwritten(&mut self) {
        self.for_each_mut(|run| run.written_in = None);
    }

    pub(crate) fn with_homes(&self) -> impl Iterator<Item = (u64, &EventRun)> {
        self.chunks
            .iter()
            .flat_map(|chunk| chunk.iter())
            .flat_map(|(home, runs)| runs.iter().map(|run| (*home, run)))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &EventRun> {
        self.chunks
            .iter()
            .flat_map(|chunk| chunk.values().flatten())
    }

    /// Returns all runs with their locations, which stay valid until a run is added or removed.
    pub(crate) fn with_locations(&self) -> impl Iterator<Item = (RunLocation, &EventRun)> {
        self.chunks
            .iter()
            .flat_map(|chunk| chunk.iter())
            .flat_map(|(home, runs)| {
                let runs = runs.iter().enumerate();
                runs.map(|(position, run)| {
                    let home = *home;
                    (RunLocation { home, position }, run)
                })
            })
    }

    pub(crate) fn get(&self, location: RunLocation) -> Option<&EventRun> {
        self.bucket(location.home).get(location.position)
    }

    pub(crate) fn get_mut(&mut self, location: RunLocation) -> Option<&mut EventRun> {
        let chunk = self.chunk_of(location.home);
        self.chunk_mut(chunk)
            .get_mut(&location.home)?
            .get_mut(location.position)
    }

    /// Returns the run that contains a visitor's event.
    pub(crate) fn containing_mut(&mut self, visitor: u64, time_ms: i64) -> Option<&mut EventRun> {
        let location = self.homes(visitor).into_iter().find_map(|home| {
            let mut runs = self.bucket(home).iter();
            let position = runs.position(|run| run.covers(&[visitor], time_ms, time_ms))?;
            Some(RunLocation { home, position })
        })?;
        self.get_mut(location)
    }

    /// Returns the runs that have one of these visitor ids, possibly with duplicates.
    pub(crate) fn for_visitor(&self, ids: &[u64]) -> impl Iterator<Item = &EventRun> {
        ids.iter().flat_map(move |id| {
            let runs = self.homes(*id).into_iter();
            let runs = runs.flat_map(|home| self.bucket(home));
            runs.filter(|run| run.ids.contains(id))
        })
    }

    /// Returns whether a visit takes its attributes from this event.
    pub(crate) fn opens_visit(&self, event: &AppliedEvent) -> bool {
        let opened = Some((event.time_ms, event.id));
        self.for_visitor(&[event.visitor])
            .flat_map(visits)
            .any(|visit| visit.origin().map(|it| (it.time_ms, it.id)) == opened)
    }

    /// Adds an event. Unless `is_store_loaded` is set, nothing changes if the event could connect a run that begins
    /// before the hot window to runs in the store.
    pub(crate) fn add(
        &mut self,
        hour: HourStart,
        event: &AppliedEvent,
        timeout_ms: i64,
        hot_from: HourStart,
        is_store_loaded: bool,
        values: &Values,
    ) -> AddOutcome {
        if let Some(added) = self.add_to_only_run(hour, event, timeout_ms, hot_from, values) {
            return added;
        }
        let mut ids: SmallVec<[u64; 4]> = event.ids().collect();
        let (mut first_ms, mut last_ms) = (event.begins_ms, event.time_ms);
        let found = self.connected_runs(&mut ids, &mut first_ms, &mut last_ms, timeout_ms);
        if !is_store_loaded && self.may_join_stored(&found, &ids, timeout_ms, hot_from) {
            return AddOutcome::NeedsStore;
        }
        let home = found
            .first()
            .map_or(event.visitor, |location| location.home);
        let mut run = self.take_all(found, values);
        match &mut run {
            Some(run) => run.add(hour, event, values),
            None => run = Some(EventRun::from_event(hour, event, values)),
        }
        let run = run.expect("both arms above produce a run");
        let stale = stale_hours(&run, hot_from);
        self.insert(home, run);
        AddOutcome::InRun { stale }
    }

    /// Brings a stored run into memory. Runs that were separate when stored stay separate until an event joins them.
    pub(crate) fn adopt(&mut self, run: EventRun) {
        self.insert(run.visitor(), run);
    }

    /// Returns the combined visitor ids and time span of an event and all runs that it would join.
    pub(crate) fn span_with(
        &self,
        event: &AppliedEvent,
        timeout_ms: i64,
    ) -> (SmallVec<[u64; 4]>, i64, i64) {
        let mut ids: SmallVec<[u64; 4]> = event.ids().collect();
        let (mut first_ms, mut last_ms) = (event.begins_ms, event.time_ms);
        self.connected_runs(&mut ids, &mut first_ms, &mut last_ms, timeout_ms);
        (ids, first_ms, last_ms)
    }

    /// Returns whether an in-memory run supersedes the stored run with these ids and this span.
    pub(crate) fn covers(&self, ids: &[u64], first_ms: i64, last_ms: i64) -> bool {
        ids.iter().any(|id| {
            self.homes(*id).into_iter().any(|home| {
                self.bucket(home)
                    .iter()
                    .any(|run| run.covers(ids, first_ms, last_ms))
            })
        })
    }

    /// Removes the runs for which `should_evict` returns `true`, which are those that no event in the hot window can
    /// join any more.
    pub(crate) fn evict(&mut self, mut should_evict: impl FnMut(&EventRun) -> bool) {
        let mut is_any_evicted = false;
        for position in 0..self.chunks.len() {
            let Some(chunk) = self.chunks.get(position) else {
                continue;
            };
            if !chunk.values().flatten().any(&mut should_evict) {
                continue;
            }
            is_any_evicted = true;
            let chunk = self.chunk_mut(position);
            chunk.retain(|_, runs| {
                runs.retain(|run| !should_evict(run));
                !runs.is_empty()
            });
            if chunk.is_empty() {
                *chunk = RunChunk::default();
            }
        }
        if is_any_evicted {
            self.rebuild_links();
            self.shrink();
        }
    }

    /// Modifies every run in place.
    pub(crate) fn for_each_mut(&mut self, mut change: impl FnMut(&mut EventRun)) {
        for position in 0..self.chunks.len() {
            for run in self.chunk_mut(position).values_mut().flatten() {
                change(run);
            }
        }
    }

    /// Restores a run under the home with which it was stored.
    pub(crate) fn restore(&mut self, home: u64, run: EventRun) {
        self.insert(home, run);
    }

    /// Translates the value ids of all runs to another dictionary. Stored rows are not affected.
    pub(crate) fn translate(&mut self, remap: &mut dyn Remap) {
        self.for_each_mut(|run| {
            for segment in &mut run.segments {
                segment.remap(remap);
            }
        });
    }

    /// Handles the common case in which the visitor has a single run, close to the event, and nothing else can be
    /// joined.
    fn add_to_only_run(
        &mut self,
        hour: HourStart,
        event: &AppliedEvent,
        timeout_ms: i64,
        hot_from: HourStart,
        values: &Values,
    ) -> Option<AddOutcome> {
        if !self.links.is_empty() && event.ids().any(|id| self.has_other_home(id, event.visitor)) {
            return None;
        }
        if event.visitor_previous != 0
            && event.visitor_previous != event.visitor
            && self.contains_home(event.visitor_previous)
        {
            return None;
        }
        let chunk = self.chunk_of(event.visitor);
        let known = self.chunks.get(chunk)?.get(&event.visitor)?;
        let [run] = known.as_slice() else {
            return None;
        };
        let has_same_ids =
            run.ids.len() == event.ids().count() && event.ids().all(|id| run.ids.contains(&id));
        if !has_same_ids || !run.is_near(event.begins_ms, event.time_ms, timeout_ms) {
            return None;
        }
        let runs = self.chunk_mut(chunk).get_mut(&event.visitor)?;
        let run = runs.first_mut()?;
        run.add(hour, event, values);
        let stale = stale_hours(run, hot_from);
        Some(AddOutcome::InRun { stale })
    }

    /// Returns all runs connected to these ids and this span, widening both until no more runs are found.
    fn connected_runs(
        &self,
        ids: &mut SmallVec<[u64; 4]>,
        first_ms: &mut i64,
        last_ms: &mut i64,
        timeout_ms: i64,
    ) -> SmallVec<[RunLocation; 2]> {
        let mut found: SmallVec<[RunLocation; 2]> = SmallVec::new();
        loop {
            let next = ids
                .iter()
                .flat_map(|id| self.homes(*id))
                .flat_map(|home| {
                    let runs = self.bucket(home).iter().enumerate();
                    runs.map(move |(position, run)| (RunLocation { home, position }, run))
                })
                .find(|(location, run)| {
                    !found.contains(location)
                        && run.is_near(*first_ms, *last_ms, timeout_ms)
                        && run.ids.iter().any(|id| ids.contains(id))
                });
            let Some((location, run)) = next else {
                return found;
            };
            found.push(location);
            *first_ms = run.first_ms().min(*first_ms);
            *last_ms = run.last_ms().max(*last_ms);
            for id in &run.ids {
                if !ids.contains(id) {
                    ids.push(*id);
                }
            }
        }
    }

    /// Returns whether a run that starts early enough to border stored runs gains a visitor id that could connect it to
    /// one.
    fn may_join_stored(
        &self,
        found: &[RunLocation],
        ids: &[u64],
        timeout_ms: i64,
        hot_from: HourStart,
    ) -> bool {
        found
            .iter()
            .filter_map(|location| self.get(*location))
            .any(|run| {
                run.first_ms().saturating_sub(timeout_ms) < hot_from.0 && run.ids.len() < ids.len()
            })
    }

    fn take_all(
        &mut self,
        mut found: SmallVec<[RunLocation; 2]>,
        values: &Values,
    ) -> Option<EventRun> {
        // Remove from the back, so that positions within a home stay valid.
        found.sort_by_key(|location| std::cmp::Reverse((location.home, location.position)));
        let mut merged: Option<EventRun> = None;
        for location in found {
            let chunk = self.chunk_of(location.home);
            let bucket = self.chunk_mut(chunk);
            let Some(runs) = bucket.get_mut(&location.home) else {
                continue;
            };
            let run = runs.remove(location.position);
            if runs.is_empty() {
                bucket.remove(&location.home);
                self.visitors -= 1;
            }
            match &mut merged {
                Some(merged) => merged.merge(run, values),
                None => merged = Some(run),
            }
        }
        merged
    }

    fn insert(&mut self, home: u64, run: EventRun) {
        for id in &run.ids {
            if *id != home {
                let homes = self.links.entry(*id).or_default();
                if !homes.contains(&home) {
                    homes.push(home);
                }
            }
        }
        let chunk = self.chunk_of(home);
        let runs = self.chunk_mut(chunk).entry(home).or_default();
        let is_new = runs.is_empty();
        runs.push(run);
        self.visitors += usize::from(is_new);
        if self.chunks.len() == 1 && self.visitors > SINGLE_CHUNK_VISITORS_MAX {
            self.rechunk(CHUNKS);
        }
    }

    /// Returns to a single chunk when few visitors are left.
    fn shrink(&mut self) {
        if self.chunks.len() > 1 && self.visitors < SINGLE_CHUNK_VISITORS_MAX / 4 {
            self.rechunk(1);
        }
    }

    fn rechunk(&mut self, chunks: usize) {
        let old = std::mem::take(&mut self.chunks);
        self.chunks = (0..chunks).map(|_| Arc::default()).collect();
        for chunk in old {
            for (home, runs) in Arc::unwrap_or_clone(chunk) {
                let position = self.chunk_of(home);
                self.chunk_mut(position).insert(home, runs);
            }
        }
    }

    fn rebuild_links(&mut self) {
        let mut links: IdMap<u64, SmallVec<[u64; 1]>> = IdMap::default();
        let mut visitors = 0;
        for (home, runs) in self.chunks.iter().flat_map(|chunk| chunk.iter()) {
            visitors += 1;
            for id in runs.iter().flat_map(|run| &run.ids) {
                if id != home {
                    let homes = links.entry(*id).or_default();
                    if !homes.contains(home) {
                        homes.push(*home);
                    }
                }
            }
        }
        self.links = links;
        self.visitors = visitors;
    }

    /// Returns the homes under which runs with this id can be found.
    fn homes(&self, id: u64) -> SmallVec<[u64; 2]> {
        let mut homes: SmallVec<[u64; 2]> = SmallVec::new();
        homes.push(id);
        if let Some(linked) = self.links.get(&id) {
            homes.extend(linked.iter().copied().filter(|home| *home != id));
        }
        homes
    }

    fn has_other_home(&self, id: u64, home: u64) -> bool {
        self.links
            .get(&id)
            .is_some_and(|homes| homes.iter().any(|known| *known != home))
    }

    fn contains_home(&self, home: u64) -> bool {
        !self.bucket(home).is_empty()
    }

    fn bucket(&self, home: u64) -> &[EventRun] {
        self.chunks
            .get(self.chunk_of(home))
            .and_then(|chunk| chunk.get(&home))
            .map_or(&[], |runs| runs.as_slice())
    }

    fn chunk_of(&self, home: u64) -> usize {
        // Use the middle bits, because the hashbrown map inside the chunk uses the lowest and the highest bits of the
        // same hash.
        (IdHash.hash_one(home) >> 32) as usize % self.chunks.len()
    }

    fn chunk_mut(&mut self, position: usize) -> &mut RunChunk {
        let chunk = self
            .chunks
            .get_mut(position)
            .expect("positions come from chunk_of or from 0..chunks.len()");
        Arc::make_mut(chunk)
    }
}

fn stale_hours(run: &EventRun, hot_from: HourStart) -> SmallVec<[HourStart; 2]> {
    run.segments
        .iter()
        .map(|segment| segment.hour)
        .take_while(|hour| *hour < hot_from)
        .collect()
}

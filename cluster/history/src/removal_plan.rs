//! Planning of which objects may contain rows to remove.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    ops::RangeInclusive,
    sync::{Arc, Weak},
};

use bytes::Bytes;
use ringtail_archive::{ArchiveSelection, TableKind};
use ringtail_partition::{ArchiveManifest, RemovalProgressMap, folder_of};
use ringtail_proto::{
    LogIndex, SiteId, UnixMillis,
    stored::{ArchiveObject, ArchiveTable, CarriedRemoval},
};

use crate::Removal;

/// The maximum number of removal progress updates in one log entry.
const PROGRESS_UPDATES_MAX: usize = 4_096;

/// A removal's site and its id within that site.
pub(crate) type RemovalKey = (SiteId, u64);

/// The objects known to contain no rows to remove, keyed by path, with the cutoff time for each removal.
pub(crate) type ClearedObjects = BTreeMap<Bytes, BTreeMap<RemovalKey, UnixMillis>>;

/// The inputs of a plan, other than the cleared objects. Equal inputs give the same plan.
pub(crate) struct PlanInputs {
    removals: BTreeMap<RemovalKey, UnixMillis>,
    archived: Option<LogIndex>,
    objects: Weak<BTreeMap<Bytes, ArchiveObject>>,
    progress: Weak<RemovalProgressMap>,
}

impl PlanInputs {
    pub(crate) fn new(removals: &[Removal], manifest: &ArchiveManifest) -> Self {
        let removals = removals.iter();
        let removals = removals.map(|removal| (removal.key(), removal.before));
        Self {
            removals: removals.collect(),
            archived: manifest.archived,
            objects: Arc::downgrade(&manifest.objects),
            progress: Arc::downgrade(&manifest.removal_progress),
        }
    }
}

/// `Arc::make_mut` gives a weakly referenced map a new address, so comparing pointers detects a change. A strong reference would
/// force a copy.
impl PartialEq for PlanInputs {
    fn eq(&self, other: &Self) -> bool {
        Weak::ptr_eq(&self.objects, &other.objects)
            && Weak::ptr_eq(&self.progress, &other.progress)
            && (&self.removals, self.archived) == (&other.removals, other.archived)
    }
}

/// The objects and removals that a plan compares. Objects are immutable, so the result of an earlier empty plan holds for all other pairs.
pub(crate) struct PlanScope {
    /// The removals that are compared with all objects.
    removals: Vec<Removal>,
    /// The folders whose objects are compared with all removals.
    folders: BTreeSet<String>,
}

impl PlanScope {
    pub(crate) fn complete(removals: &[Removal]) -> Self {
        Self {
            removals: removals.to_vec(),
            folders: BTreeSet::new(),
        }
    }

    /// Returns the scope after an empty plan with the inputs `earlier`. `folders` are those that have changed since.
    pub(crate) fn after(
        earlier: &PlanInputs,
        removals: &[Removal],
        folders: BTreeSet<String>,
    ) -> Self {
        // A plan compares nothing until the group has archived entries.
        let was_compared = |it: &Removal| {
            earlier.archived.is_some() && earlier.removals.get(&it.key()) == Some(&it.before)
        };
        // Erasures are compared with all objects, so that their completion does not depend on change tracking.
        let removals = removals
            .iter()
            .filter(|it| it.is_urgent || !was_compared(it));
        Self {
            removals: removals.cloned().collect(),
            folders,
        }
    }

    /// Returns the objects to compare, sorted by path.
    fn objects<'a>(&self, manifest: &'a ArchiveManifest) -> Vec<&'a ArchiveObject> {
        if !self.removals.is_empty() {
            return manifest.objects.values().collect();
        }
        let in_folders = self.folders.iter().flat_map(|folder| {
            let from_folder = manifest.objects.range(Bytes::from(folder.clone())..);
            from_folder.take_while(|(path, _)| path.starts_with(folder.as_bytes()))
        });
        in_folders.map(|(_, object)| object).collect()
    }
}

/// The work needed to remove all requested rows from the archive.
#[derive(Default)]
pub(crate) struct RemovalPlan {
    /// The objects to scan, sorted by path.
    pub(crate) candidates: Vec<Candidate>,
    /// Progress updates for removals that are complete but not recorded yet, or recorded and no longer requested.
    pub(crate) progress: Vec<CarriedRemoval>,
}

/// An object that may contain rows to remove.
pub(crate) struct Candidate {
    pub(crate) object: ArchiveObject,
    /// The applicable removals, each with a selection that includes all its rows.
    pub(crate) removals: Vec<(Removal, ArchiveSelection)>,
}

impl RemovalPlan {
    pub(crate) fn new(
        removals: &[Removal],
        manifest: &ArchiveManifest,
        cleared: &ClearedObjects,
        scope: &PlanScope,
    ) -> Self {
        let Some(archived) = manifest.archived else {
            return Self::default();
        };
        let latest = removals.iter().map(|it| it.before.0).max();
        // Sealed files follow the rows of the store instead.
        let objects = latest.into_iter().flat_map(|before| {
            scope
                .objects(manifest)
                .into_iter()
                .filter(move |it| it.first_ms < before && it.table() != ArchiveTable::Sealed)
        });
        let candidates = objects.filter_map(|object| {
            let cleared = cleared.get(&object.path);
            let removals = if scope.folders.contains(&folder_of(&object.path)) {
                removals
            } else {
                &scope.removals
            };
            Candidate::new(object, removals, &manifest.removal_progress, cleared)
        });
        let candidates: Vec<Candidate> = candidates.collect();
        let pending: BTreeSet<RemovalKey> = candidates
            .iter()
            .flat_map(|candidate| candidate.removals.iter().map(|(removal, _)| removal.key()))
            .collect();
        let scanned: BTreeSet<RemovalKey> = cleared
            .values()
            .flat_map(|cleared| cleared.keys().copied())
            .collect();
        let requested: BTreeSet<RemovalKey> = removals.iter().map(Removal::key).collect();
        let done = removals.iter().filter_map(|removal| {
            let name = removal.key();
            let is_recorded = manifest
                .removal_progress
                .get(&name)
                .is_some_and(|recorded| {
                    (recorded.through_index, recorded.before_ms) == (archived.0, removal.before.0)
                });
            // A result that follows from the objects' ranges alone does not have to be recorded.
            let needs_record = removal.is_urgent || scanned.contains(&name);
            let is_due = needs_record && !is_recorded && !pending.contains(&name);
            is_due.then_some(CarriedRemoval {
                site: removal.site.0,
                removal: removal.name,
                through_index: archived.0,
                before_ms: removal.before.0,
                ..CarriedRemoval::default()
            })
        });
        let finished = manifest.removal_progress.iter().filter(|(name, progress)| {
            // The fact that a site's history is truncated must outlast the removal.
            let is_permanent = Removal::GAPS.contains(&name.1) && progress.has_taken;
            !requested.contains(*name) && !is_permanent
        });
        let finished = finished.map(|(_, progress)| CarriedRemoval {
            is_over: true,
            ..*progress
        });
        let progress = done.chain(finished).take(PROGRESS_UPDATES_MAX).collect();
        Self {
            candidates,
            progress,
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.candidates.is_empty() && self.progress.is_empty()
    }
}

impl Candidate {
    fn new(
        object: &ArchiveObject,
        removals: &[Removal],
        progress: &RemovalProgressMap,
        cleared: Option<&BTreeMap<RemovalKey, UnixMillis>>,
    ) -> Option<Self> {
        let table = TableKind::from_stored(object.table);
        let select = |removal: &Removal| {
            let name = removal.key();
            let cleared = cleared.and_then(|cleared| cleared.get(&name));
            if cleared.is_some_and(|before| *before >= removal.before) || !removal.applies_to(table)
            {
                return None;
            }
            let selection = ArchiveSelection {
                site: Some(removal.site),
                times: unchecked_times(removal, progress.get(&name), object),
                ..ArchiveSelection::default()
            };
            let may_hold = !selection.times.is_empty() && selection.may_match(object);
            may_hold.then(|| (removal.clone(), selection))
        };
        let removals: Vec<_> = removals.iter().filter_map(select).collect();
        (!removals.is_empty()).then(|| Self {
            object: object.clone(),
            removals,
        })
    }
}

/// Returns the time range in which an object may still contain rows to remove.
fn unchecked_times(
    removal: &Removal,
    recorded: Option<&CarriedRemoval>,
    object: &ArchiveObject,
) -> RangeInclusive<UnixMillis> {
    let recorded = recorded.filter(|recorded| object.last_index <= recorded.through_index);
    let first = recorded.map_or(i64::MIN, |recorded| recorded.before_ms);
    UnixMillis(first)..=UnixMillis(removal.before.0.saturating_sub(1))
}

impl fmt::Display for RemovalPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (candidates, progress) = (self.candidates.len(), self.progress.len());
        write!(
            formatter,
            "scan {candidates} objects, record {progress} removals"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RemovedRows;

    /// Returns an object for sites 1 to 5 with the given index and time ranges.
    fn object(path: &'static str, indexes: (u64, u64), times: (i64, i64)) -> ArchiveObject {
        ArchiveObject {
            path: Bytes::from_static(path.as_bytes()),
            table: TableKind::Events.to_stored() as i32,
            first_index: indexes.0,
            last_index: indexes.1,
            first_ms: times.0,
            last_ms: times.1,
            first_site: 1,
            last_site: 5,
            ..ArchiveObject::default()
        }
    }

    fn plan(
        (site, before, is_urgent): (u64, i64, bool),
        recorded: Option<(u64, i64)>,
        cleared: &[&'static str],
    ) -> String {
        let objects = [
            object("a", (1, 10), (100, 199)),
            object("b", (11, 20), (200, 299)),
            object("c", (21, 30), (50, 399)),
        ];
        let removal = Removal {
            site: SiteId(site),
            name: 3,
            before: UnixMillis(before),
            rows: RemovedRows::EventsAndVisits,
            is_urgent,
        };
        let recorded = recorded.map(|(through_index, before_ms)| CarriedRemoval {
            site,
            removal: 3,
            through_index,
            before_ms,
            ..CarriedRemoval::default()
        });
        let manifest = ArchiveManifest {
            objects: Arc::new(objects.map(|object| (object.path.clone(), object)).into()),
            archived: Some(LogIndex(30)),
            removal_progress: Arc::new(
                recorded
                    .map(|recorded| (removal.key(), recorded))
                    .into_iter()
                    .collect(),
            ),
            ..ArchiveManifest::default()
        };
        let cleared = cleared.iter().map(|path| {
            let of_path = BTreeMap::from([(removal.key(), removal.before)]);
            (Bytes::from_static(path.as_bytes()), of_path)
        });
        let removals = std::slice::from_ref(&removal);
        let plan = RemovalPlan::new(
            removals,
            &manifest,
            &cleared.collect(),
            &PlanScope::complete(removals),
        );
        let candidates = plan
            .candidates
            .iter()
            .map(|candidate| &candidate.object.path[..]);
        let candidates =
            String::from_utf8_lossy(&candidates.collect::<Vec<_>>().concat()).into_owned();
        let progress = plan.progress.iter();
        let progress = progress.map(|progress| {
            if progress.is_over {
                "over".to_owned()
            } else {
                format!("{} {}", progress.through_index, progress.before_ms)
            }
        });
        format!("{candidates}|{}", progress.collect::<String>())
    }

    #[test]
    fn after_an_empty_plan_only_changed_folders_and_changed_removals_are_compared() {
        let removal = |site, before, is_urgent| Removal {
            site: SiteId(site),
            name: 3,
            before: UnixMillis(before),
            rows: RemovedRows::EventsAndVisits,
            is_urgent,
        };
        // Every object matches every removal, so the candidates show which pairs were compared.
        let objects = ["a/1", "b/1", "b/2", "c/1"]
            .map(|path| (path.into(), object(path, (1, 10), (100, 199))));
        let manifest = ArchiveManifest {
            objects: Arc::new(objects.into()),
            archived: Some(LogIndex(10)),
            ..ArchiveManifest::default()
        };
        let (unchanged, unarchived) = (
            [removal(1, 150, false), removal(2, 150, false)],
            ArchiveManifest::default(),
        );
        for (earlier, second, expected) in [
            (&manifest, removal(2, 150, false), &[2, 2][..]),
            (&manifest, removal(2, 160, false), &[1, 2, 2, 1]),
            (&manifest, removal(3, 150, false), &[1, 2, 2, 1]),
            (&manifest, removal(2, 150, true), &[1, 2, 2, 1]),
            (&unarchived, removal(2, 150, false), &[2, 2, 2, 2]),
        ] {
            let removals = [removal(1, 150, false), second];
            let scope = PlanScope::after(
                &PlanInputs::new(&unchanged, earlier),
                &removals,
                ["b/".to_owned()].into(),
            );
            let plan = RemovalPlan::new(&removals, &manifest, &ClearedObjects::new(), &scope);
            assert_eq!(
                Vec::from_iter(plan.candidates.iter().map(|it| it.removals.len())),
                expected
            );
        }
    }

    #[test]
    fn only_objects_that_may_contain_matching_rows_are_scanned() {
        for (removal, recorded, cleared, expect) in [
            ((1, 250, false), None, &[][..], "abc|"),
            ((1, 150, false), None, &[], "ac|"),
            ((6, 250, false), None, &[], "|"),
            ((6, 250, true), None, &[], "|30 250"),
            ((1, 250, false), None, &["a", "c"], "b|"),
            ((1, 250, false), None, &["a", "b", "c"], "|30 250"),
            ((1, 250, false), Some((30, 250)), &[], "|"),
            // A day later, only objects with newly expired rows are scanned.
            ((1, 350, false), Some((30, 250)), &[], "bc|"),
            ((1, 450, false), Some((30, 300)), &[], "c|"),
            // Objects that were archived since then are scanned too.
            ((1, 250, true), Some((20, 250)), &[], "c|"),
            ((1, 40, true), Some((20, 40)), &[], "|30 40"),
        ] {
            let found = plan(removal, recorded, cleared);
            assert_eq!(found, expect, "{removal:?} {recorded:?} {cleared:?}");
        }
    }
}

//! In which objects rows may be that have to go.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    ops::RangeInclusive,
    sync::Arc,
};

use bytes::Bytes;
use ringtail_archive::{ArchiveSelection, TableKind};
use ringtail_partition::{ArchiveManifest, RemovalProgressMap};
use ringtail_proto::{
    LogIndex, SiteId, UnixMillis,
    stored::{ArchiveObject, CarriedRemoval},
};

use crate::Removal;

/// Removals that one entry notes.
const CARRIED_MAX: usize = 4_096;

/// A removal's site and its name there.
pub(crate) type Name = (SiteId, u64);

/// Objects that have no such rows any more, by path: of which removals, and before which time.
pub(crate) type Cleared = BTreeMap<Bytes, BTreeMap<Name, UnixMillis>>;

/// What a plan follows from, apart from what was cleared: as long as it is the same, so is the plan.
pub(crate) struct PlanInputs {
    removals: Vec<(Name, UnixMillis)>,
    sealed: Option<LogIndex>,
    objects: Arc<BTreeMap<Bytes, ArchiveObject>>,
    carried: Arc<RemovalProgressMap>,
}

impl PlanInputs {
    pub(crate) fn new(removals: &[Removal], manifest: &ArchiveManifest) -> Self {
        let removals = removals.iter();
        let removals = removals.map(|removal| (removal.full_name(), removal.before));
        Self {
            removals: removals.collect(),
            sealed: manifest.archived,
            objects: Arc::clone(&manifest.objects),
            carried: Arc::clone(&manifest.removal_progress),
        }
    }
}

/// A manifest that changed has other maps: nobody changes one that is held.
impl PartialEq for PlanInputs {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.objects, &other.objects)
            && Arc::ptr_eq(&self.carried, &other.carried)
            && (&self.removals, self.sealed) == (&other.removals, other.sealed)
    }
}

/// What is to be done so that the archive has no row that has to go.
#[derive(Default)]
pub(crate) struct RemovalPlan {
    /// In the order of their paths.
    pub(crate) suspects: Vec<Suspect>,
    /// What is carried out and not noted yet, or noted and over.
    pub(crate) carried: Vec<CarriedRemoval>,
}

/// An object that may hold such rows.
pub(crate) struct Suspect {
    pub(crate) object: ArchiveObject,
    /// Each with the rows among which its own are.
    pub(crate) removals: Vec<(Removal, ArchiveSelection)>,
}

impl RemovalPlan {
    pub(crate) fn new(removals: &[Removal], manifest: &ArchiveManifest, cleared: &Cleared) -> Self {
        let Some(sealed) = manifest.archived else {
            return Self::default();
        };
        let objects = manifest.objects.values();
        let suspects = objects.filter_map(|object| {
            let cleared = cleared.get(&object.path);
            Suspect::new(object, removals, &manifest.removal_progress, cleared)
        });
        let suspects: Vec<Suspect> = suspects.collect();
        let open: BTreeSet<Name> = suspects
            .iter()
            .flat_map(|suspect| {
                suspect
                    .removals
                    .iter()
                    .map(|(removal, _)| removal.full_name())
            })
            .collect();
        let looked_for: BTreeSet<Name> = cleared
            .values()
            .flat_map(|cleared| cleared.keys().copied())
            .collect();
        let wanted: BTreeSet<Name> = removals.iter().map(Removal::full_name).collect();
        let done = removals.iter().filter_map(|removal| {
            let name = removal.full_name();
            let is_noted = manifest.removal_progress.get(&name).is_some_and(|noted| {
                (noted.through_index, noted.before_ms) == (sealed.0, removal.before.0)
            });
            // What spans alone tell need not be remembered.
            let is_news = removal.is_urgent || looked_for.contains(&name);
            let is_due = is_news && !is_noted && !open.contains(&name);
            is_due.then_some(CarriedRemoval {
                site: removal.site.0,
                removal: removal.name,
                through_index: sealed.0,
                before_ms: removal.before.0,
                ..CarriedRemoval::default()
            })
        });
        let over = manifest.removal_progress.iter().filter(|(name, carried)| {
            // That a site's past is not all there any more has to be known for ever.
            let is_lasting = name.1 == Removal::RETENTION && carried.has_taken;
            !wanted.contains(*name) && !is_lasting
        });
        let over = over.map(|(_, carried)| CarriedRemoval {
            is_over: true,
            ..*carried
        });
        let carried = done.chain(over).take(CARRIED_MAX).collect();
        Self { suspects, carried }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.suspects.is_empty() && self.carried.is_empty()
    }
}

impl Suspect {
    fn new(
        object: &ArchiveObject,
        removals: &[Removal],
        carried: &RemovalProgressMap,
        cleared: Option<&BTreeMap<Name, UnixMillis>>,
    ) -> Option<Self> {
        let table = TableKind::from_stored(object.table);
        let suspicion = |removal: &Removal| {
            let name = removal.full_name();
            let cleared = cleared.and_then(|cleared| cleared.get(&name));
            if cleared.is_some_and(|before| *before >= removal.before) || !removal.means(table) {
                return None;
            }
            let selection = ArchiveSelection {
                site: Some(removal.site),
                times: times(removal, carried.get(&name), object),
                ..ArchiveSelection::default()
            };
            let may_hold = !selection.times.is_empty() && selection.may_match(object);
            may_hold.then(|| (removal.clone(), selection))
        };
        let removals: Vec<_> = removals.iter().filter_map(suspicion).collect();
        let object = object.clone();
        (!removals.is_empty()).then_some(Self { object, removals })
    }
}

/// Of which times an object may still have rows that have to go.
fn times(
    removal: &Removal,
    noted: Option<&CarriedRemoval>,
    object: &ArchiveObject,
) -> RangeInclusive<UnixMillis> {
    let noted = noted.filter(|noted| object.last_index <= noted.through_index);
    let first = noted.map_or(i64::MIN, |noted| noted.before_ms);
    UnixMillis(first)..=UnixMillis(removal.before.0.saturating_sub(1))
}

impl fmt::Display for RemovalPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (suspects, carried) = (self.suspects.len(), self.carried.len());
        write!(
            formatter,
            "look through {suspects} objects, note {carried} removals"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RemovedRows;

    /// An object of sites 1 to 5, of entries and times from one to another.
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
        noted: Option<(u64, i64)>,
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
            rows: RemovedRows::Past,
            is_urgent,
        };
        let noted = noted.map(|(through_index, before_ms)| CarriedRemoval {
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
                noted
                    .map(|noted| (removal.full_name(), noted))
                    .into_iter()
                    .collect(),
            ),
            ..ArchiveManifest::default()
        };
        let cleared = cleared.iter().map(|path| {
            let of_path = BTreeMap::from([(removal.full_name(), removal.before)]);
            (Bytes::from_static(path.as_bytes()), of_path)
        });
        let plan = RemovalPlan::new(
            std::slice::from_ref(&removal),
            &manifest,
            &cleared.collect(),
        );
        let suspects = plan.suspects.iter().map(|suspect| &suspect.object.path[..]);
        let suspects = String::from_utf8_lossy(&suspects.collect::<Vec<_>>().concat()).into_owned();
        let carried = plan.carried.iter();
        let carried = carried.map(|carried| match carried.is_over {
            true => "over".to_owned(),
            false => format!("{} {}", carried.through_index, carried.before_ms),
        });
        format!("{suspects}|{}", carried.collect::<String>())
    }

    #[test]
    fn only_objects_that_may_hold_such_rows_are_looked_through() {
        for (removal, noted, cleared, expect) in [
            ((1, 250, false), None, &[][..], "abc|"),
            ((1, 150, false), None, &[], "ac|"),
            ((6, 250, false), None, &[], "|"),
            ((6, 250, true), None, &[], "|30 250"),
            ((1, 250, false), None, &["a", "c"], "b|"),
            ((1, 250, false), None, &["a", "b", "c"], "|30 250"),
            ((1, 250, false), Some((30, 250)), &[], "|"),
            // A day later, only what the day may have aged.
            ((1, 350, false), Some((30, 250)), &[], "bc|"),
            ((1, 450, false), Some((30, 300)), &[], "c|"),
            // And what was sealed since.
            ((1, 250, true), Some((20, 250)), &[], "c|"),
            ((1, 40, true), Some((20, 40)), &[], "|30 40"),
        ] {
            let found = plan(removal, noted, cleared);
            assert_eq!(found, expect, "{removal:?} {noted:?} {cleared:?}");
        }
    }
}

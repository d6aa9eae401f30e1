//! Objects that nobody names are deleted, once nobody can read them any more.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use ringtail_archive::{ObjectPath, OrphanPlan};
use ringtail_proto::GroupId;

use crate::{
    Archivist, HistoryError,
    archivist::ArchiveRound,
    work::{GroupWork, is_time},
};

/// What took the place of an object may be missing here: so long the object is kept to make that again.
const KEPT_BACK_MAX: Duration = Duration::from_secs(24 * 3_600);

impl Archivist {
    /// In a shared archive the group's leader cleans up, in its own each node. An object goes when nobody has named it for
    /// the grace that readers of a replaced one have, and when no change that would name it can come any more. After a purge
    /// nobody has a grace: any of them may hold what has to be gone.
    pub(crate) async fn clean(
        &self,
        group: GroupId,
        leading_term: Option<u64>,
        work: &mut GroupWork,
        round: &mut ArchiveRound,
    ) -> Result<(), HistoryError> {
        if self.archive.options().location.is_shared() && leading_term.is_none() {
            work.unnamed.clear();
            return Ok(());
        }
        let interval = Duration::from_millis(self.options.clean_interval_ms);
        let manifest = self.partitions.archive_manifest(group)?;
        let purges = !self.has_purged(group, manifest.purges);
        if !is_time(&mut work.cleaned, interval) && !purges {
            return Ok(());
        }
        let Some(term) = leading_term.or(manifest.decided_term) else {
            return Ok(());
        };
        let mut plan = OrphanPlan::find(&self.archive, group, &manifest.objects, term).await?;
        let missing = self.partitions.missing_objects(group)?;
        let missing: Vec<ObjectPath> = missing.iter().filter_map(ObjectPath::from_object).collect();
        let kept_back = keep_back(&mut plan, work, &missing);
        if !purges {
            self.keep_young(&mut plan, work);
        }
        let is_purge = purges && plan.undecided == 0 && kept_back == 0;
        let is_deleted =
            plan.objects.is_empty() || self.delete(group, leading_term, plan, work, round).await?;
        if is_purge && is_deleted {
            self.purged.lock().insert(group, manifest.purges);
        }
        Ok(())
    }

    /// True when everything is deleted here that had to go at once.
    pub(crate) fn has_purged(&self, group: GroupId, purges: u64) -> bool {
        let purged = self.purged.lock().get(&group).copied();
        purged.unwrap_or_default() >= purges
    }

    /// False when this node does not lead any more and deleted nothing.
    async fn delete(
        &self,
        group: GroupId,
        leading_term: Option<u64>,
        mut plan: OrphanPlan,
        work: &mut GroupWork,
        round: &mut ArchiveRound,
    ) -> Result<bool, HistoryError> {
        if let Some(term) = leading_term {
            // Changes of this term that are not decided stand before this one in the log.
            if !self.settle_term(group, term).await? {
                return Ok(false);
            }
        }
        let named = self.partitions.archive_manifest(group)?.objects;
        plan.objects
            .retain(|object| !named.contains_key(object.path.as_bytes()));
        tracing::info!(%group, %plan, "archive: cleaning up");
        for object in &plan.objects {
            self.archive.delete(&object.path).await?;
            work.unnamed.remove(&object.path);
            round.deletes += 1;
            metrics::counter!("ringtail_archive_deleted_objects_total").increment(1);
        }
        Ok(true)
    }

    /// Takes out of the plan what somebody may still read.
    fn keep_young(&self, plan: &mut OrphanPlan, work: &GroupWork) {
        let grace = Duration::from_millis(self.options.grace_ms);
        plan.objects.retain(|object| {
            let since = work.unnamed.get(&object.path);
            since.is_none_or(|since| since.elapsed() >= grace)
        });
    }
}

/// Takes out of the plan what a missing object may be made again of, for a while; returns how many objects that are.
fn keep_back(plan: &mut OrphanPlan, work: &mut GroupWork, missing: &[ObjectPath]) -> usize {
    let found: BTreeSet<&String> = plan.objects.iter().map(|object| &object.path).collect();
    work.unnamed.retain(|path, _| found.contains(path));
    let before = plan.objects.len();
    plan.objects.retain(|object| {
        let since = work.unnamed.entry(object.path.clone());
        let since = *since.or_insert_with(Instant::now);
        let path = ObjectPath::parse(&object.path);
        let is_needed = path.is_some_and(|path| missing.iter().any(|other| path.overlaps(other)));
        !is_needed || since.elapsed() >= KEPT_BACK_MAX
    });
    before - plan.objects.len()
}

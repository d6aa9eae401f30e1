//! An object that nobody has any more is made again from those whose place it took.
//!
//! A leader that merges objects or takes rows out of one deletes nothing for a while, and neither do the others before they have
//! what takes the place. So when the leader's disk is lost in between, what it was made of is still there, and equal rows make
//! equal objects.

use bytes::Bytes;
use ringtail_archive::{BuiltObject, ObjectPath, OrphanPlan, RewriteOutcome, merge, rewrite};
use ringtail_proto::{GroupId, stored::ArchiveObject};
use ringtail_runtime::spawn_blocking;

use crate::{Archivist, HistoryError};

impl Archivist {
    /// False when what lies here does not give it.
    pub(crate) async fn remake(
        &self,
        group: GroupId,
        object: &ArchiveObject,
    ) -> Result<bool, HistoryError> {
        let Some(path) = ObjectPath::from_object(object) else {
            return Ok(false);
        };
        // It holds objects in memory, as merges do.
        let _turn = self.merging.acquire().await;
        let manifest = self.partitions.archive_manifest(group)?;
        let replaced = OrphanPlan::find(&self.archive, group, &manifest.objects, u64::MAX).await?;
        let replaced = replaced.objects.into_iter().filter_map(|listed| {
            let found = ObjectPath::parse(&listed.path)?;
            found.overlaps(&path).then_some(found)
        });
        let replaced: Vec<ObjectPath> = replaced.collect();
        let around = |old: &&ObjectPath| old.first <= path.first && path.last <= old.last;
        for old in replaced.iter().filter(around) {
            let removals = self.removals_of(group)?;
            let (old, bytes) = self.archive.get_unreferenced(old).await?;
            let rewritten = spawn_blocking(move || {
                rewrite(&old, bytes, &|row| {
                    !removals.iter().any(|removal| removal.takes(row))
                })
            });
            let rewritten = rewritten.await.map_err(|_| HistoryError::Stopping)??;
            if let RewriteOutcome::Changed { built, .. } = rewritten
                && self.put_if_same(object, built).await?
            {
                return Ok(true);
            }
        }
        let mut inputs: Vec<(ArchiveObject, Bytes)> = Vec::new();
        for old in largest_within(&path, replaced) {
            inputs.push(self.archive.get_unreferenced(&old).await?);
        }
        if inputs.len() < 2 {
            return Ok(false);
        }
        let merged = spawn_blocking(move || merge(&inputs));
        let merged = merged.await.map_err(|_| HistoryError::Stopping)??;
        self.put_if_same(object, merged).await
    }

    /// Stores what was made again if it is what the manifest means.
    pub(crate) async fn put_if_same(
        &self,
        object: &ArchiveObject,
        built: BuiltObject,
    ) -> Result<bool, HistoryError> {
        if built.object.hash != object.hash {
            return Ok(false);
        }
        let again = BuiltObject {
            object: object.clone(),
            bytes: built.bytes,
        };
        self.archive.put(&again).await?;
        Ok(true)
    }
}

/// Objects of which each holds entries of its own; those that were merged before give way to what they became.
fn largest_within(path: &ObjectPath, mut replaced: Vec<ObjectPath>) -> Vec<ObjectPath> {
    replaced.retain(|old| path.first <= old.first && old.last <= path.last);
    replaced.sort_by_key(|old| (old.first, std::cmp::Reverse(old.last)));
    let mut largest: Vec<ObjectPath> = Vec::new();
    for old in replaced {
        if largest.last().is_none_or(|last| last.last < old.first) {
            largest.push(old);
        }
    }
    largest
}

//! Recreation of a lost object from the objects that it replaced.
//!
//! A leader that merges objects or removes rows keeps the old objects for a while, and other nodes keep them until they
//! have the replacement. If the leader's disk is lost in between, the inputs therefore still exist, and equal rows
//! produce equal objects.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ringtail_archive::{BuiltObject, ObjectPath, OrphanPlan, RewriteOutcome, merge, rewrite};
use ringtail_proto::{GroupId, stored::ArchiveObject};

use crate::{
    Archiver, HistoryError, division::without_foreign_sites, own_thread::spawn_on_own_thread,
};

impl Archiver {
    /// Recreates an object from local replaced objects. Returns false if they do not reproduce it.
    pub(crate) async fn rebuild_from_replaced(
        &self,
        group: GroupId,
        object: &ArchiveObject,
    ) -> Result<bool, HistoryError> {
        let Some(path) = ObjectPath::from_object(object) else {
            return Ok(false);
        };
        // This holds objects in memory, like a merge.
        let _permit = self.rewrite_permit.acquire().await;
        let manifest = self.partitions.archive_manifest(group)?;
        let replaced = OrphanPlan::find(&self.archive, group, &manifest.objects, u64::MAX).await?;
        let replaced = replaced.objects.into_iter().filter_map(|listed| {
            let found = ObjectPath::parse(&listed.path)?;
            found.overlaps(&path).then_some(found)
        });
        let replaced: Vec<ObjectPath> = replaced.collect();
        let covers = |old: &&ObjectPath| old.first <= path.first && path.last <= old.last;
        for old in replaced.iter().filter(covers) {
            let removals = self.removals_of(group)?;
            let (old, bytes) = self.archive.get_unreferenced(old).await?;
            let rewritten = spawn_on_own_thread(move || {
                rewrite(&old, bytes, &|row| {
                    !removals.iter().any(|removal| removal.matches(row))
                })
            });
            let rewritten = rewritten.await.map_err(|_| HistoryError::Stopping)??;
            if let RewriteOutcome::Changed { built, .. } = rewritten
                && self.put_if_hash_matches(object, built).await?
            {
                return Ok(true);
            }
        }
        if self.repeat_division(object, &path).await? {
            return Ok(true);
        }
        let mut inputs: Vec<(ArchiveObject, Bytes)> = Vec::new();
        for old in largest_within(&path, replaced) {
            inputs.push(self.archive.get_unreferenced(&old).await?);
        }
        if inputs.len() < 2 {
            return Ok(false);
        }
        let merged = spawn_on_own_thread(move || merge(&inputs));
        let merged = merged.await.map_err(|_| HistoryError::Stopping)??;
        self.put_if_hash_matches(object, merged).await
    }

    /// Recreates an object that a split has made from one of its group or of that group's parent.
    async fn repeat_division(
        &self,
        object: &ArchiveObject,
        path: &ObjectPath,
    ) -> Result<bool, HistoryError> {
        let group = path.group;
        let Some(ownership) = self
            .partitions
            .ownership(group)
            .ok()
            .filter(|it| !it.foreign.is_empty())
        else {
            return Ok(false);
        };
        for source in self.partitions.parent_of(group).into_iter().chain([group]) {
            for listed in OrphanPlan::find(&self.archive, source, &BTreeMap::new(), u64::MAX)
                .await?
                .objects
            {
                let covers = |old: &ObjectPath| {
                    old != path
                        && old.table == path.table
                        && old.first <= path.first
                        && path.last <= old.last
                };
                let Some(old) = ObjectPath::parse(&listed.path).filter(covers) else {
                    continue;
                };
                let (old, bytes) = self.archive.get_unreferenced(&old).await?;
                if let RewriteOutcome::Changed { built, .. } =
                    without_foreign_sites(group, Arc::clone(&ownership), old, bytes).await?
                    && self.put_if_hash_matches(object, built).await?
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Stores a recreated object if its hash matches the manifest.
    pub(crate) async fn put_if_hash_matches(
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

/// Selects non-overlapping objects within the range of `path`, preferring a merged object to its inputs.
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

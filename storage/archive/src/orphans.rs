//! Orphans, which are objects that no manifest references. They result from archive entries that were rejected, from
//! replaced objects, and from uploads whose leader failed.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use bytes::Bytes;
use futures::TryStreamExt;
use ringtail_proto::{GroupId, stored::ArchiveObject};
use ringtail_runtime::boxed;

use crate::{
    archive::{Archive, ListedObject},
    error::ArchiveError,
    object_path::group_and_term,
    sealed::SealedPath,
    table::TableKind,
};

/// The objects that may be deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrphanPlan {
    /// The orphans, sorted by path.
    pub objects: Vec<ListedObject>,
    /// The number of unreferenced objects of later terms, which may still be added to the manifest.
    pub undecided: usize,
}

impl OrphanPlan {
    /// Lists a group's objects that are not in its manifest and were built in `decided_term` or earlier.
    ///
    /// The manifest must include everything committed in those terms, so that the listed objects can never be
    /// referenced. Objects with unrecognized paths are ignored.
    ///
    /// # Errors
    /// Fails if the store cannot be listed.
    #[boxed]
    pub async fn find(
        archive: &Archive,
        group: GroupId,
        manifest: &BTreeMap<Bytes, ArchiveObject>,
        decided_term: u64,
    ) -> Result<Self, ArchiveError> {
        let tables = TableKind::ALL.map(|table| format!("v1/table={table}/group={group}"));
        let folders = tables
            .into_iter()
            .chain([SealedPath::folder(group)])
            .collect();
        Self::find_in(&folders, archive, group, manifest, decided_term).await
    }

    /// Like [`Self::find`], but lists only some folders.
    ///
    /// # Errors
    /// Fails if the store cannot be listed.
    #[boxed]
    pub async fn find_in(
        folders: &BTreeSet<String>,
        archive: &Archive,
        group: GroupId,
        manifest: &BTreeMap<Bytes, ArchiveObject>,
        decided_term: u64,
    ) -> Result<Self, ArchiveError> {
        let mut plan = Self::default();
        for folder in folders {
            let mut listed = std::pin::pin!(archive.list(folder));
            while let Some(object) = listed.try_next().await? {
                let origin = group_and_term(object.path.as_bytes());
                let Some((_, term)) = origin.filter(|(owner, _)| {
                    *owner == group && !manifest.contains_key(object.path.as_bytes())
                }) else {
                    continue;
                };
                if term <= decided_term {
                    plan.objects.push(object)
                } else {
                    plan.undecided += 1
                }
            }
        }
        // An unmounted disk also lists no objects, but must be reported as an error.
        archive.check_mounted().await?;
        plan.objects.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(plan)
    }
}

impl fmt::Display for OrphanPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes: u64 = self.objects.iter().map(|object| object.bytes).sum();
        let count = self.objects.len();
        write!(formatter, "delete {count} objects of {bytes} bytes")?;
        for object in &self.objects {
            write!(formatter, "\n  {}", object.path)?;
        }
        Ok(())
    }
}

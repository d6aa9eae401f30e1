//! The folders of the archive in which a manifest has changed, so that periodic work can skip the others.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::atomic::{AtomicU64, Ordering::Relaxed},
};

/// A point in the history of a replica's manifest. The default precedes all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ManifestRevision(u64);

impl ManifestRevision {
    fn next() -> Self {
        // The counter is shared, so that revisions stay ordered when a snapshot replaces the manifest.
        static NEXT: AtomicU64 = AtomicU64::new(1);
        Self(NEXT.fetch_add(1, Relaxed))
    }
}

/// The changes to a manifest after some revision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangedFolders {
    /// The folders in which objects were added or removed, each with a final slash. `None` means that any folder may have changed.
    pub folders: Option<BTreeSet<String>>,
    /// The present revision.
    pub revision: ManifestRevision,
}

/// The last change of each folder since the manifest was loaded.
#[derive(Debug)]
pub(crate) struct FolderChanges {
    loaded: ManifestRevision,
    folders: BTreeMap<String, ManifestRevision>,
}

impl Default for FolderChanges {
    fn default() -> Self {
        Self {
            loaded: ManifestRevision::next(),
            folders: BTreeMap::new(),
        }
    }
}

impl FolderChanges {
    pub(crate) fn record(&mut self, path: &[u8]) {
        self.folders
            .insert(folder_of(path), ManifestRevision::next());
    }

    pub(crate) fn after(&self, revision: ManifestRevision) -> ChangedFolders {
        let changed = self
            .folders
            .iter()
            .filter(|(_, changed)| **changed > revision);
        ChangedFolders {
            folders: (revision > self.loaded)
                .then(|| changed.map(|(folder, _)| folder.clone()).collect()),
            revision: ManifestRevision::next(),
        }
    }
}

/// Returns an object's path without the file name.
#[must_use]
pub fn folder_of(path: &[u8]) -> String {
    String::from_utf8_lossy(path)
        .trim_end_matches(|letter| letter != '/')
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_later_changes_are_returned_until_the_manifest_is_loaded_again() {
        let mut changes = FolderChanges::default();
        changes.record(b"v1/old/file");
        let first = changes.after(ManifestRevision::default());
        assert_eq!(first.folders, None);
        changes.record(b"v1/new/file");
        let second = changes.after(first.revision);
        assert_eq!(second.folders, Some(["v1/new/".to_owned()].into()));
        assert_eq!(
            changes.after(second.revision).folders,
            Some(BTreeSet::new())
        );
        assert_eq!(
            FolderChanges::default().after(second.revision).folders,
            None
        );
    }
}

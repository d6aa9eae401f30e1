//! Deletion of a backup and of the parts that only it references.

use std::collections::HashSet;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_runtime::boxed;

use super::{
    BackupLease, BackupStore,
    part::{PARTS, hash_from_path},
    path_of,
};
use crate::error::ArchiveError;

/// The number of parts that are deleted concurrently.
const CONCURRENCY: usize = 16;
/// The number of parts deleted between lease renewals, which stop a process that was suspended and lost its lease.
const PARTS_PER_RENEWAL: usize = 256;

/// A summary of the data removed with a backup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DeletedParts {
    /// The number of parts that no other backup references, including those of unfinished backups.
    pub parts: u64,
    /// The total size of those parts in bytes.
    pub bytes: u64,
}

impl BackupStore {
    /// Deletes a backup and every part that no other backup references.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Busy`] while a backup is being written. Fails without deleting anything if another
    /// backup cannot be read, because its parts are then unknown. After a later error, the next deletion removes the
    /// remaining parts.
    #[boxed]
    pub async fn delete_backup(&self, name: &str) -> Result<DeletedParts, ArchiveError> {
        let lease = self.begin_deleting(name).await?;
        let deleted = self.delete_with_lease(name, &lease).await;
        lease.release().await;
        deleted
    }

    async fn delete_with_lease(
        &self,
        name: &str,
        lease: &BackupLease,
    ) -> Result<DeletedParts, ArchiveError> {
        let names = self.names().await?;
        if !names.iter().any(|other| other == name) {
            return Err(ArchiveError::Missing {
                path: path_of(name),
            });
        }
        let mut needed = HashSet::new();
        for other in names.iter().filter(|other| *other != name) {
            for group in &self.manifest(other).await?.groups {
                needed.insert(group.listing.hash);
                let listing = self.listing(group).await?;
                needed.extend(listing.parts().map(|part| part.hash));
            }
        }
        // Delete the manifest first, so that a backup with missing parts is never listed.
        self.store.delete(&path_of(name)).await?;
        let is_needed = |path: &str| hash_from_path(path).is_none_or(|hash| needed.contains(&hash));
        let unneeded = self.store.list(PARTS).try_filter(|part| {
            let is_unneeded = !is_needed(&part.path);
            std::future::ready(is_unneeded)
        });
        let mut batches = std::pin::pin!(unneeded.chunks(PARTS_PER_RENEWAL));
        let mut deleted = DeletedParts::default();
        while let Some(batch) = batches.next().await {
            lease.renew().await?;
            let deleting = stream::iter(batch).map(|part| async {
                let part = part?;
                self.store.delete(&part.path).await?;
                Ok::<_, ArchiveError>(part.bytes)
            });
            let mut deleting = std::pin::pin!(deleting.buffer_unordered(CONCURRENCY));
            while let Some(bytes) = deleting.try_next().await? {
                deleted.parts += 1;
                deleted.bytes += bytes;
            }
        }
        Ok(deleted)
    }
}

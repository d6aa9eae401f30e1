//! The end of a backup, and of the parts that only it needed.

use std::collections::HashSet;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use ringtail_runtime::boxed;

use super::{
    BackupPlace, Lease,
    part::{PARTS, hash_of},
    path_of,
};
use crate::error::ArchiveError;

/// Parts that are deleted at once.
const AT_ONCE: usize = 16;
/// Parts that are deleted before the lease is looked at again: whoever slept meanwhile must not go on.
const TURN_PARTS: usize = 256;

/// What a deletion took away.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Deleted {
    /// Parts that no other backup needs; those of backups that were never finished are among them.
    pub parts: u64,
    /// Their size.
    pub bytes: u64,
}

impl BackupPlace {
    /// Deletes a backup and every part that no other one names.
    ///
    /// # Errors
    /// [`ArchiveError::Busy`] while a backup is being written. When another backup cannot be read: then nothing is deleted,
    /// since nobody knows which parts it needs. After a later error what is left is deleted with the next one.
    #[boxed]
    pub async fn delete_backup(&self, name: &str) -> Result<Deleted, ArchiveError> {
        let lease = self.begin_deleting(name).await?;
        let deleted = self.delete_alone(name, &lease).await;
        lease.release().await;
        deleted
    }

    async fn delete_alone(&self, name: &str, lease: &Lease) -> Result<Deleted, ArchiveError> {
        let names = self.names().await?;
        if !names.iter().any(|other| other == name) {
            return Err(ArchiveError::Missing {
                path: path_of(name),
            });
        }
        let mut needed = HashSet::new();
        for other in names.iter().filter(|other| *other != name) {
            for group in &self.catalogue(other).await?.groups {
                needed.insert(group.listing.hash);
                let listing = self.listing(group).await?;
                needed.extend(listing.parts().map(|part| part.hash));
            }
        }
        // First the catalogue: a backup without parts must not look like one.
        self.store.delete(&path_of(name)).await?;
        let is_needed = |path: &str| hash_of(path).is_none_or(|hash| needed.contains(&hash));
        let unneeded = self.store.list(PARTS).try_filter(|part| {
            let is_unneeded = !is_needed(&part.path);
            std::future::ready(is_unneeded)
        });
        let mut turns = std::pin::pin!(unneeded.chunks(TURN_PARTS));
        let mut deleted = Deleted::default();
        while let Some(turn) = turns.next().await {
            lease.renew().await?;
            let deleting = stream::iter(turn).map(|part| async {
                let part = part?;
                self.store.delete(&part.path).await?;
                Ok::<_, ArchiveError>(part.bytes)
            });
            let mut deleting = std::pin::pin!(deleting.buffer_unordered(AT_ONCE));
            while let Some(bytes) = deleting.try_next().await? {
                deleted.parts += 1;
                deleted.bytes += bytes;
            }
        }
        Ok(deleted)
    }
}

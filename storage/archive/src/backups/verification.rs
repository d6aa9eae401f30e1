//! Verification of every part of a backup.

use futures::{StreamExt as _, stream};
use ringtail_runtime::boxed;

use super::{BackupPart, BackupStore, GroupBackup};
use crate::error::ArchiveError;

/// The number of parts that are read concurrently. Each is held in memory.
const CONCURRENCY: usize = 4;

/// The result of verifying a backup.
#[derive(Debug, Default)]
pub struct VerifiedBackup {
    /// The number of parts that were checked.
    pub parts: u64,
    /// The parts that are missing or damaged.
    pub errors: Vec<(BackupPart, ArchiveError)>,
}

impl BackupStore {
    /// Reads and verifies every part of a backup.
    ///
    /// # Errors
    /// Fails if the manifest cannot be read or the store stays unavailable.
    #[boxed]
    pub async fn verify(&self, name: &str) -> Result<VerifiedBackup, ArchiveError> {
        self.verify_groups(&self.manifest(name).await?.groups).await
    }

    /// Reads and verifies every part of these groups, which need not be in a finished backup.
    ///
    /// # Errors
    /// Fails if the store stays unavailable.
    #[boxed]
    pub async fn verify_groups(
        &self,
        groups: &[GroupBackup],
    ) -> Result<VerifiedBackup, ArchiveError> {
        let mut verified = VerifiedBackup::default();
        for group in groups {
            let listing = match self.listing(group).await {
                Ok(listing) => listing,
                Err(error) => {
                    verified.record(group.listing, Err(error))?;
                    continue;
                }
            };
            let parts: Vec<BackupPart> = listing.parts().copied().collect();
            let reads = stream::iter(parts).map(|part| async move {
                let read = self.get(&part).await;
                (part, read.map(drop))
            });
            let mut reads = std::pin::pin!(reads.buffer_unordered(CONCURRENCY));
            while let Some((part, read)) = reads.next().await {
                verified.record(part, read)?;
            }
        }
        Ok(verified)
    }

    /// Deletes those of the parts that are damaged, so that the next backup writes them again.
    ///
    /// # Errors
    /// Returns [`ArchiveError::Busy`] while a backup is being written, because it may reuse them. Also fails if the
    /// store stays unavailable or rejects the request.
    #[boxed]
    pub async fn remove_damaged(&self, parts: &[BackupPart]) -> Result<(), ArchiveError> {
        let lease = self.begin_deleting("damaged").await?;
        let removed = self.remove_with_lease(parts).await;
        lease.release().await;
        removed
    }

    async fn remove_with_lease(&self, parts: &[BackupPart]) -> Result<(), ArchiveError> {
        for part in parts {
            match self.get(part).await {
                Err(ArchiveError::Damaged { .. }) => self.store.delete(&part.path()).await?,
                Ok(_) | Err(ArchiveError::Missing { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

impl VerifiedBackup {
    fn record(
        &mut self,
        part: BackupPart,
        read: Result<(), ArchiveError>,
    ) -> Result<(), ArchiveError> {
        self.parts += 1;
        match read {
            Ok(()) => {}
            Err(error @ (ArchiveError::Missing { .. } | ArchiveError::Damaged { .. })) => {
                self.errors.push((part, error));
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

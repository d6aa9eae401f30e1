//! Is a backup what was written, down to its last part?

use futures::{StreamExt as _, stream};
use ringtail_runtime::boxed;

use super::{BackupPlace, Part};
use crate::error::ArchiveError;

/// Parts that are read at once: each is in memory for a while.
const AT_ONCE: usize = 4;

/// What was found of a backup.
#[derive(Debug, Default)]
pub struct VerifiedBackup {
    /// Parts that were read.
    pub parts: u64,
    /// Those that are missing or something else than was written.
    pub errors: Vec<(Part, ArchiveError)>,
}

impl BackupPlace {
    /// Reads every part of a backup.
    ///
    /// # Errors
    /// When its catalogue cannot be read, or the store stays unavailable.
    #[boxed]
    pub async fn verify(&self, name: &str) -> Result<VerifiedBackup, ArchiveError> {
        let mut verified = VerifiedBackup::default();
        for group in self.catalogue(name).await?.groups {
            let listing = match self.listing(&group).await {
                Ok(listing) => listing,
                Err(error) => {
                    verified.note(group.listing, Err(error))?;
                    continue;
                }
            };
            let parts: Vec<Part> = listing.parts().copied().collect();
            let reading = stream::iter(parts).map(|part| async move {
                let read = self.get(&part).await;
                (part, read.map(drop))
            });
            let mut reading = std::pin::pin!(reading.buffer_unordered(AT_ONCE));
            while let Some((part, read)) = reading.next().await {
                verified.note(part, read)?;
            }
        }
        Ok(verified)
    }

    /// Takes away what lies in the place of these parts and is something else, so that the next backup writes them again.
    ///
    /// # Errors
    /// [`ArchiveError::Busy`] while a backup is being written, which may count on them; or when the store stays unavailable
    /// or refuses.
    #[boxed]
    pub async fn remove_damaged(&self, parts: &[Part]) -> Result<(), ArchiveError> {
        let lease = self.begin_deleting("damaged").await?;
        let removed = self.remove_alone(parts).await;
        lease.release().await;
        removed
    }

    async fn remove_alone(&self, parts: &[Part]) -> Result<(), ArchiveError> {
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
    fn note(&mut self, part: Part, read: Result<(), ArchiveError>) -> Result<(), ArchiveError> {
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

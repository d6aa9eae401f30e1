//! Verification of the parts of a backup.

use std::collections::HashSet;

use futures::{StreamExt as _, stream};
use ringtail_runtime::boxed;

use super::{BackupPart, BackupStore, GroupBackup};
use crate::error::ArchiveError;

/// The number of parts that are read concurrently. Each is held in memory.
const CONCURRENCY: usize = 4;
/// The period in which new backups read each of their reused parts once.
const RECHECK_PERIOD_MS: i64 = 30 * 86_400_000;
/// The size up to which reused parts are read before they are due. A small backup is therefore always read completely.
const RECHECK_BYTES_MIN: u64 = 16 << 20;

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
        let (parts, verified) = self.parts_of(&self.manifest(name).await?.groups).await?;
        self.verify_parts(parts, verified).await
    }

    /// Verifies the groups of an unfinished backup. Reads the parts that the latest backup lacks, and the others that are due.
    ///
    /// # Errors
    /// Fails if the store is unavailable.
    #[boxed]
    pub async fn verify_new(
        &self,
        groups: &[GroupBackup],
        began_ms: i64,
    ) -> Result<VerifiedBackup, ArchiveError> {
        let (mut parts, verified) = self.parts_of(groups).await?;
        // Without a readable predecessor, every part counts as new.
        if let Some(name) = self.names().await?.last()
            && let Ok(previous) = self.manifest(name).await
            && previous.began_ms <= began_ms
        {
            let known: HashSet<BackupPart> = self
                .parts_of(&previous.groups)
                .await?
                .0
                .into_iter()
                .collect();
            let reused = parts.extract_if(.., |part| known.contains(part)).collect();
            parts.extend(due_parts(reused, previous.began_ms, began_ms));
        }
        self.verify_parts(parts, verified).await
    }

    /// Returns the parts of these groups, and the errors of their listings.
    async fn parts_of(
        &self,
        groups: &[GroupBackup],
    ) -> Result<(Vec<BackupPart>, VerifiedBackup), ArchiveError> {
        let (mut parts, mut verified) = (Vec::new(), VerifiedBackup::default());
        for group in groups {
            match self.listing(group).await {
                Ok(listing) => parts.extend(listing.parts().copied()),
                Err(error) => verified.record(group.listing, Err(error))?,
            }
        }
        Ok((parts, verified))
    }

    async fn verify_parts(
        &self,
        parts: Vec<BackupPart>,
        mut verified: VerifiedBackup,
    ) -> Result<VerifiedBackup, ArchiveError> {
        let reads =
            stream::iter(parts).map(|part| async move { (part, self.get(&part).await.map(drop)) });
        let mut reads = std::pin::pin!(reads.buffer_unordered(CONCURRENCY));
        while let Some((part, read)) = reads.next().await {
            verified.record(part, read)?;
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

/// Returns the parts that have become due between two backups. A part's hash determines its time within each period, so no state is needed.
fn due_parts(mut parts: Vec<BackupPart>, previous_ms: i64, now_ms: i64) -> Vec<BackupPart> {
    let due_after_ms = |part: &BackupPart| {
        let hash = part
            .hash
            .first_chunk()
            .copied()
            .map_or(0, i64::from_le_bytes);
        (hash % RECHECK_PERIOD_MS - previous_ms % RECHECK_PERIOD_MS).rem_euclid(RECHECK_PERIOD_MS)
    };
    parts.sort_by_key(due_after_ms);
    let mut bytes = 0;
    parts.retain(|part| {
        bytes += part.bytes;
        bytes <= RECHECK_BYTES_MIN || due_after_ms(part) < now_ms.saturating_sub(previous_ms)
    });
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn daily_backups_read_each_reused_part_once_per_period() {
        let part = |number: u32| BackupPart {
            bytes: 32 << 20,
            ..BackupPart::for_bytes(&number.to_le_bytes())
        };
        let (parts, mut read) = (Vec::from_iter((0..3_000).map(part)), HashSet::new());
        for day in 20_007..20_037 {
            let due = due_parts(parts.clone(), day * 86_400_000, (day + 1) * 86_400_000);
            assert!(due.len() < 150, "{}", due.len());
            assert!(due.into_iter().all(|part| read.insert(part)));
        }
        assert_eq!(read.len(), parts.len());
    }
}

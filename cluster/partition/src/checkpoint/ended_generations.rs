//! Cleanup of generations that have ended.

use std::ops::ControlFlow;

use ringtail_checkpoint::{GroupBatch, GroupKey, GroupStore, SiteReader, StoreError};
use ringtail_proto::{RowReader as _, SiteGeneration, SiteRow};
use ringtail_runtime::spawn_blocking;

use crate::{
    error::PartitionError, partition::Partition, rows::complete_generations::complete_key,
};

/// The maximum number of rows removed in one batch.
const BATCH_ROWS_MAX: usize = 1_024;

impl Partition {
    /// Removes the rows of ended generations and returns their number. The durable index has passed the last entry of
    /// these generations, so their state is in the rows and their actors no longer write. Their change records are kept
    /// until the archive and the mirror have processed them.
    pub(crate) async fn remove_ended(&self) -> Result<usize, PartitionError> {
        let mut removed = 0;
        let ended = self.progress.lock().removable_generations();
        for site in ended {
            self.sites.remove(site);
            let mut next = Some(SiteRow::Site);
            while let Some(first) = next {
                // A build that has not yet noticed that its generation ended waits for this lock and writes no rows
                // afterwards.
                let _building = self.building.lock().await;
                let rows = self.rows();
                let done = spawn_blocking(move || remove_rows(&*rows, site, first)).await;
                let (batch, resume_at) =
                    done.map_err(|_| PartitionError::Stopping(self.group))??;
                removed += batch;
                next = resume_at;
            }
            self.progress.lock().mark_removed(site);
        }
        Ok(removed)
    }
}

/// Removes one batch of rows, starting at `first`. Returns the number of removed rows and the row at which to resume.
fn remove_rows(
    rows: &dyn GroupStore,
    site: SiteGeneration,
    first: SiteRow,
) -> Result<(usize, Option<SiteRow>), StoreError> {
    let mut batch = GroupBatch::new();
    let (mut removed, mut resume_at) = (0, None);
    let reader = SiteReader::new(rows.snapshot(), site);
    let read = reader.keys(first, SiteRow::LAST, &mut |row| {
        if removed == BATCH_ROWS_MAX {
            resume_at = Some(row);
            return ControlFlow::Break(());
        }
        if !matches!(row, SiteRow::ChangeRecord(..)) {
            batch.remove(&GroupKey::Site(site, row));
            removed += 1;
        }
        ControlFlow::Continue(())
    });
    read.map_err(|error| StoreError::Corrupt {
        message: error.to_string(),
    })?;
    if resume_at.is_none() {
        batch.remove(&complete_key(site));
    }
    rows.commit(batch)?;
    Ok((removed, resume_at))
}

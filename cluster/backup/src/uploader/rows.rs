//! Uploads a partition's rows, without reading the ranges that are unchanged since this node's previous backup.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_archive::BackupPart;
use ringtail_partition::GroupSnapshotView;
use ringtail_proto::GroupId;

use super::{PartWriter, Uploader, bytes_of};
use crate::BackupError;

/// The size of one read. It is small, because the rows beyond the end of a part may not be needed.
const STEP_BYTES: u64 = 256 << 10;

/// The parts in which this node last stored each partition's rows, by the last key of the preceding part.
#[derive(Default)]
pub struct KnownParts(Mutex<BTreeMap<GroupId, Arc<BTreeMap<Bytes, KnownPart>>>>);

#[derive(Clone)]
struct KnownPart {
    last_key: Bytes,
    fingerprint: u128,
    part: BackupPart,
}

impl Uploader {
    pub(super) async fn upload_rows(
        &self,
        snapshot: &GroupSnapshotView,
        known: &KnownParts,
    ) -> Result<Vec<BackupPart>, BackupError> {
        let previous = known
            .0
            .lock()
            .get(&snapshot.group)
            .cloned()
            .unwrap_or_default();
        let (mut writer, mut current, mut after) =
            (PartWriter::new(self), BTreeMap::new(), Bytes::new());
        loop {
            if let Some(old) = previous.get(&after)
                && snapshot
                    .fingerprint(after.clone(), old.last_key.clone())
                    .await?
                    == Some(old.fingerprint)
                && self.location.contains(&old.part).await?
            {
                self.progress.record_part(old.part.bytes, false);
                metrics::counter!("ringtail_backup_skipped_bytes_total").increment(old.part.bytes);
                writer.parts.push(old.part);
                current.insert(after, old.clone());
                after = old.last_key.clone();
                continue;
            }
            let Some(last_key) = fill_part(&mut writer, snapshot, after.clone()).await? else {
                break;
            };
            writer.store().await?;
            let fingerprint = snapshot
                .fingerprint(after.clone(), last_key.clone())
                .await?;
            if let Some((fingerprint, &part)) = fingerprint.zip(writer.parts.last()) {
                current.insert(
                    after,
                    KnownPart {
                        last_key: last_key.clone(),
                        fingerprint,
                        part,
                    },
                );
            }
            after = last_key;
        }
        known.0.lock().insert(snapshot.group, Arc::new(current));
        writer.finish().await
    }
}

/// Adds the rows after a key until the part is full, and returns its last key. Returns `None` if the rows end first.
async fn fill_part(
    writer: &mut PartWriter<'_>,
    snapshot: &GroupSnapshotView,
    mut after: Bytes,
) -> Result<Option<Bytes>, BackupError> {
    loop {
        let mut rows = snapshot.rows_after(Some(after), STEP_BYTES).await?;
        let end = rows.iter().position(|row| writer.packer.push(row));
        rows.truncate(end.map_or(usize::MAX, |last| last + 1));
        // Throttle even for parts that are already stored, because reading them competes with ingest for the disk.
        snapshot.throttle(bytes_of(&rows)).await;
        let Some((last_key, _)) = rows.last() else {
            return Ok(None);
        };
        // A key that shares the memory of its block would keep all of it.
        after = Bytes::copy_from_slice(last_key);
        if end.is_some() {
            return Ok(Some(after));
        }
    }
}

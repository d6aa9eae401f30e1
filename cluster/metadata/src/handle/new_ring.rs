//! Restores another ring's metadata into a new ring. Sites, keys, generations and the audit log are kept; nodes are
//! not.

use std::collections::BTreeMap;

use bytes::Bytes;
use ringtail_checkpoint::{CheckpointStore, GroupBatch, GroupKey, RawRow};
use ringtail_proto::UnixMillis;
use ringtail_raft::{LogPosition, SnapshotSource};

use crate::{
    access::audit::AuditRecord,
    error::MetadataError,
    handle::metadata::Metadata,
    ids::ClusterId,
    machine::rows::{self, Head, RowFamily, site_from_row, site_to_row},
    ring::{cluster::Cluster, group_placement::METADATA_GROUP, ring_state::RingState},
    site::{
        Site,
        erasure::{Erasure, ErasureStage},
    },
    versioned::encode,
};

/// The log position and time of a consistent snapshot of the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetadataSnapshotView {
    /// The last entry in the snapshot.
    pub position: LogPosition,
    /// The time of that entry.
    pub at: UnixMillis,
}

/// The parameters of a new ring that is restored from another ring's metadata.
#[derive(Clone, Debug)]
pub struct NewRing {
    /// The new ring's id.
    pub cluster: ClusterId,
    /// The membership of group 0, as encoded by the Raft adapter.
    pub membership: Bytes,
    /// The time of the restore.
    pub at: UnixMillis,
    /// A description of the source, for the audit log.
    pub audit_summary: String,
}

impl Metadata {
    /// Returns a consistent snapshot of all rows of group 0, which includes every command executed before the call.
    ///
    /// # Errors
    /// Fails if no leader is found in time or the ring is not bootstrapped.
    pub async fn consistent_snapshot(
        &self,
    ) -> Result<(MetadataSnapshotView, Box<dyn SnapshotSource>), MetadataError> {
        self.read_barrier().await?;
        let (durable_index, at, source) = self.machine.snapshot_source_with_time();
        let position = durable_index
            .position
            .ok_or(MetadataError::NotInitialised)?;
        Ok((MetadataSnapshotView { position, at }, Box::new(source)))
    }
}

/// Converts a row of group 0 from a backup for use in a new ring. Returns `None` for node-specific rows. Call
/// [`begin_new_ring`] once all rows are stored.
///
/// # Errors
/// Fails if the row is not in this binary's format.
pub fn row_for_new_ring((key, value): RawRow) -> Result<Option<RawRow>, MetadataError> {
    let name = match GroupKey::decode(&key).map_err(MetadataError::storage)? {
        GroupKey::Group(name) => name,
        GroupKey::Site(..) => {
            return Err(MetadataError::unreadable("row", "it is a site-scoped row"));
        }
    };
    let is_node_specific = [RowFamily::Nodes, RowFamily::Tokens, RowFamily::Placements]
        .iter()
        .any(|family| name.starts_with(family.prefix()));
    if is_node_specific {
        return Ok(None);
    }
    // In a backup, the metadata is slightly newer than the partitions.
    if name.starts_with(RowFamily::Sites.prefix()) {
        // The restored logs may lack settings that were confirmed as delivered.
        let site = Site {
            delivered_revision: 0,
            ..site_from_row(&value)?
        };
        return Ok(Some((key, site_to_row(&site))));
    }
    if name.starts_with(RowFamily::Erasures.prefix()) {
        let erasure = reset_clearing(rows::erasure_from_row(&value)?);
        return Ok(Some((key, rows::erasure_to_row(&erasure))));
    }
    Ok(Some((key, value)))
}

/// Resets an erasure's clearing progress. The new nodes have cleared nothing, and their rows may predate the clearing
/// on the old nodes. They may even predate an in-place erasure, so the site's leader has to confirm that.
fn reset_clearing(erasure: Erasure) -> Erasure {
    let stage = match erasure.stage {
        ErasureStage::Clearing | ErasureStage::Done(_) if erasure.in_place.is_some() => {
            ErasureStage::Resolved
        }
        ErasureStage::Done(_) => ErasureStage::Clearing,
        stage => stage,
    };
    Erasure {
        stage,
        cleared: BTreeMap::new(),
        ..erasure
    }
}

/// Turns the rows in the store into those of a new ring, and returns the feature level that they require.
///
/// # Errors
/// Fails if rows are missing or cannot be read or written.
pub fn begin_new_ring(store: &dyn CheckpointStore, ring: NewRing) -> Result<u32, MetadataError> {
    let group = store.group(METADATA_GROUP);
    let group = group.map_err(MetadataError::storage)?;
    let found = group.snapshot();
    let cluster = rows::read_cluster(&*found)?;
    let cluster = cluster.ok_or(MetadataError::NotInitialised)?;
    let head: Option<Head> = rows::read(&*found, "head row", &rows::HEAD)?;
    let mut head = head.ok_or(MetadataError::NotInitialised)?;
    let before = rows::read_ring(&*found)?;
    let before = before.unwrap_or_default();
    let position = head.position.map(LogPosition::from);
    let record = AuditRecord {
        index: position.map(|position| position.index).unwrap_or_default(),
        at: UnixMillis(head.at.0.max(ring.at.0)),
        who: "ringtail restore".to_owned(),
        why: String::new(),
        what: ring.audit_summary,
        refused: None,
        site: None,
    };
    let mut batch = GroupBatch::new();
    batch.put(
        &rows::audit_row(head.audit_next),
        rows::audit_to_row(&record),
    );
    head.audit_next += 1;
    head.at = record.at;
    batch.put(&rows::HEAD, encode(&head));
    batch.put(
        &rows::CLUSTER,
        rows::cluster_to_row(&Cluster {
            id: ring.cluster,
            ..cluster
        }),
    );
    let state = RingState {
        last_node: 0,
        last_token: 0,
        ..before
    };
    batch.put(&rows::RING, rows::ring_to_row(&state));
    batch.put(&rows::MEMBERSHIP, rows::membership_to_row(&ring.membership));
    group.commit(batch).map_err(MetadataError::storage)?;
    Ok(before.feature_gate)
}

#[cfg(test)]
mod tests {
    use ringtail_proto::{NodeId, SiteId};

    use super::*;
    use crate::{
        domain::Domain,
        ids::ErasureId,
        site::erasure::{ErasureLocation, ErasureSubject, InPlaceChange},
    };

    #[test]
    fn restored_erasures_must_be_cleared_again_by_the_new_nodes() {
        let erasure = |stage, in_place| Erasure {
            id: ErasureId(3),
            site: SiteId(7),
            domain: Domain::parse("shop.example").expect("a domain"),
            subject: ErasureSubject::Visitor(vec![1]),
            requested_at: UnixMillis(5),
            visitors: Vec::new(),
            shared_devices: Vec::new(),
            other_user_ids: Vec::new(),
            until: UnixMillis(6),
            generation: 1,
            stage,
            cleared: [(NodeId(1), [(ErasureLocation::Log, UnixMillis(8))].into())].into(),
            in_place,
        };
        let change = Some(InPlaceChange {
            generation: 0,
            index: ringtail_proto::LogIndex(4),
            hours: [].into(),
        });
        for (stage, in_place, expect) in [
            (
                ErasureStage::Done(UnixMillis(9)),
                None,
                ErasureStage::Clearing,
            ),
            (ErasureStage::Clearing, None, ErasureStage::Clearing),
            (ErasureStage::Building, None, ErasureStage::Building),
            (
                ErasureStage::Done(UnixMillis(9)),
                change.clone(),
                ErasureStage::Resolved,
            ),
            (ErasureStage::Clearing, change, ErasureStage::Resolved),
        ] {
            let key = rows::erasure_row(ErasureId(3)).encode();
            let row =
                row_for_new_ring((key.clone(), rows::erasure_to_row(&erasure(stage, in_place))));
            let (kept, value) = row
                .expect("the row is valid")
                .expect("the row is not node-specific");
            let found = rows::erasure_from_row(&value).expect("just encoded");
            assert_eq!(
                (kept, found.stage, found.cleared),
                (key, expect, BTreeMap::new())
            );
        }
    }
}

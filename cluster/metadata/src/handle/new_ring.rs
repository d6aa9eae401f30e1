//! The metadata of a ring that begins with those of another one: its sites, keys, generations and audit log, none of its
//! nodes.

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
    machine::rows::{self, Family, Head, site_from_row, site_to_row},
    ring::{cluster::Cluster, group_placement::METADATA_GROUP, ring_state::RingState},
    site::{
        Site,
        erasure::{Erasure, ErasureStage},
    },
    versioned::{decode, encode},
};

/// Where the metadata are that a cut holds, and when that was.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MetadataCut {
    /// The last entry.
    pub position: LogPosition,
    /// Its time.
    pub at: UnixMillis,
}

/// What a ring is that begins with the metadata of another one.
#[derive(Clone, Debug)]
pub struct NewRing {
    /// Its id.
    pub cluster: ClusterId,
    /// Who is in group 0, as the raft adapter encodes it.
    pub membership: Bytes,
    /// When it begins.
    pub at: UnixMillis,
    /// Where it comes from, for the audit log.
    pub what: String,
}

impl Metadata {
    /// All rows of group 0 at one entry, with everything that was carried out before the call.
    ///
    /// # Errors
    /// When no leader is heard in time, or the ring has not begun.
    pub async fn cut(&self) -> Result<(MetadataCut, Box<dyn SnapshotSource>), MetadataError> {
        self.read_barrier().await?;
        let (floor, at, source) = self.machine.rows_and_time();
        let position = floor.position.ok_or(MetadataError::NotInitialised)?;
        Ok((MetadataCut { position, at }, Box::new(source)))
    }
}

/// A row of group 0 as a backup has it, for another ring to begin with; none for what is about nodes. Once all are in their
/// place [`begin_new_ring`] is due.
///
/// # Errors
/// When the row is not what this binary writes.
pub fn row_of_new_ring((key, value): RawRow) -> Result<Option<RawRow>, MetadataError> {
    let name = match GroupKey::decode(&key).map_err(MetadataError::storage)? {
        GroupKey::Group(name) => name,
        GroupKey::Site(..) => return Err(MetadataError::unreadable("row", "it is of a site")),
    };
    let is_of_nodes = [Family::Nodes, Family::Tokens, Family::Placements]
        .iter()
        .any(|family| name.starts_with(family.prefix()));
    if is_of_nodes {
        return Ok(None);
    }
    // The metadata are a little newer than the partitions.
    if name.starts_with(Family::Sites.prefix()) {
        // Logs may lack settings that they were told of.
        let site = Site {
            settled_revision: 0,
            ..site_from_row(&value)?
        };
        return Ok(Some((key, site_to_row(&site))));
    }
    if name.starts_with(Family::Erasures.prefix()) {
        let erasure = uncleared(decode("erasure row", &value)?);
        return Ok(Some((key, encode(&erasure))));
    }
    Ok(Some((key, value)))
}

/// No node of the new ring has cleared anything, and their rows may be of a time before the old ones did.
fn uncleared(erasure: Erasure) -> Erasure {
    let stage = match erasure.stage {
        ErasureStage::Done(_) => ErasureStage::Clearing,
        stage => stage,
    };
    Erasure {
        stage,
        cleared: BTreeMap::new(),
        ..erasure
    }
}

/// Makes the rows that are in the store those of a new ring; tells which features of the log they count on.
///
/// # Errors
/// When rows are missing or cannot be read or written.
pub fn begin_new_ring(store: &dyn CheckpointStore, ring: NewRing) -> Result<u32, MetadataError> {
    let group = store.group(METADATA_GROUP);
    let group = group.map_err(MetadataError::storage)?;
    let found = group.snapshot();
    let cluster: Option<Cluster> = rows::read(&*found, "cluster row", &rows::CLUSTER)?;
    let cluster = cluster.ok_or(MetadataError::NotInitialised)?;
    let head: Option<Head> = rows::read(&*found, "head row", &rows::HEAD)?;
    let mut head = head.ok_or(MetadataError::NotInitialised)?;
    let before: Option<RingState> = rows::read(&*found, "ring row", &rows::RING)?;
    let before = before.unwrap_or_default();
    let position = head.position.map(LogPosition::from);
    let record = AuditRecord {
        index: position.map(|position| position.index).unwrap_or_default(),
        at: UnixMillis(head.at.0.max(ring.at.0)),
        who: "ringtail restore".to_owned(),
        why: String::new(),
        what: ring.what,
        refused: None,
    };
    let mut batch = GroupBatch::new();
    batch.put(&rows::audit_row(head.audit_next), encode(&record));
    head.audit_next += 1;
    head.at = record.at;
    batch.put(&rows::HEAD, encode(&head));
    batch.put(
        &rows::CLUSTER,
        encode(&Cluster {
            id: ring.cluster,
            ..cluster
        }),
    );
    let state = RingState {
        last_node: 0,
        last_token: 0,
        ..before
    };
    batch.put(&rows::RING, encode(&state));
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
        site::erasure::{ErasurePlace, ErasureSubject},
    };

    #[test]
    fn nodes_of_a_new_ring_have_cleared_nothing_of_whom_the_old_ones_erased() {
        let erasure = |stage| Erasure {
            id: ErasureId(3),
            site: SiteId(7),
            domain: Domain::parse("shop.example").expect("a domain"),
            subject: ErasureSubject::Visitor(vec![1]),
            asked: UnixMillis(5),
            visitors: Vec::new(),
            until: UnixMillis(6),
            generation: 1,
            stage,
            cleared: [(NodeId(1), [(ErasurePlace::Log, UnixMillis(8))].into())].into(),
        };
        for (stage, expect) in [
            (ErasureStage::Done(UnixMillis(9)), ErasureStage::Clearing),
            (ErasureStage::Clearing, ErasureStage::Clearing),
            (ErasureStage::Building, ErasureStage::Building),
        ] {
            let key = rows::erasure_row(ErasureId(3)).encode();
            let row = row_of_new_ring((key.clone(), encode(&erasure(stage))));
            let (kept, value) = row.expect("a row of ours").expect("it is of no node");
            let found: Erasure = decode("erasure row", &value).expect("just encoded");
            assert_eq!(
                (kept, found.stage, found.cleared),
                (key, expect, BTreeMap::new())
            );
        }
    }
}

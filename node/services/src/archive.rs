//! The archive for operators: what it holds, whether that is what it should be, and to seal before its time.

mod erased_rows;
mod removals;
mod store;
mod wishes;

use std::{future::ready, sync::Arc};

use futures::{StreamExt as _, stream};
use ringtail_api_model::{
    ArchiveCheckDocument, ArchiveDocument, ArchiveObjectDocument, ArchiveRunDocument,
    GroupArchiveDocument, ObjectCheckDocument,
};
use ringtail_archive::{Archive as Store, ArchiveError, TableKind, VerifiedObject, verify};
use ringtail_history::Archiver;
use ringtail_metadata::Scope;
use ringtail_partition::Partitions;
use ringtail_proto::{ErrorKind, GroupId, UnixMillis, stored::ArchiveObject};

use crate::{
    access::{Access, Caller},
    error::ApiError,
    wire::api_time,
};

pub use erased_rows::withouts;
pub use store::Past;

/// Objects that are read at once to verify them: each is in memory for a while.
const VERIFIED_AT_ONCE: usize = 2;

/// Tells of the archive of the groups that this node has replicas of.
#[derive(Clone)]
pub struct Archive {
    /// Checks the permissions of callers.
    pub access: Access,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) past: Past,
}

impl Archive {
    /// How far each group is archived, and the objects.
    pub fn document(&self, caller: &Caller) -> Result<ArchiveDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let mut groups = Vec::new();
        for group in self.partitions.hosted() {
            // One that leaves this node right now has nothing to tell.
            let Ok(state) = self.partitions.archive_state(group) else {
                continue;
            };
            let objects = self.partitions.archive_objects(group).unwrap_or_default();
            groups.push(GroupArchiveDocument {
                group: group.0,
                sealed: state.archived.map(|index| index.0),
                settled: state.checkpointed.map(|index| index.0),
                unsealed: state.first_unarchived.map(|index| index.0),
                objects: objects.iter().map(object_document).collect(),
            });
        }
        Ok(ArchiveDocument {
            location: self.past.location(),
            is_reached: self.past.is_reached(),
            groups,
        })
    }

    /// Seals what is settled of the groups that this node leads.
    pub async fn seal(&self, caller: &Caller) -> Result<ArchiveRunDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.reached()?;
        let archivist = self.past.archivist().ok_or_else(not_reached)?;
        let round = archivist.run_once(true).await;
        Ok(ArchiveRunDocument {
            seals: round.archived_ranges,
            visits: round.visits,
            copies: round.copies,
            merges: round.merges,
            failures: round.failures,
        })
    }

    /// Reads all objects and says what is wrong with them.
    pub async fn verify(&self, caller: &Caller) -> Result<ArchiveCheckDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let archive = self.reached()?;
        let verified = stream::iter(self.all_objects()).map(|object| {
            let (archive, archivist) = (Arc::clone(&archive), self.past.archivist());
            async move {
                let verified = verify(&archive, &object).await;
                // One that was merged away meanwhile is nobody's any more.
                let is_wanted = verified.is_ok() || self.names(&object);
                is_wanted.then(|| verdict(verified, archivist.as_deref(), &object))
            }
        });
        let verified = verified.buffer_unordered(VERIFIED_AT_ONCE);
        let objects: Vec<ObjectCheckDocument> = verified.filter_map(ready).collect().await;
        Ok(ArchiveCheckDocument {
            wrong: objects
                .iter()
                .filter(|object| object.error.is_some())
                .count(),
            objects,
        })
    }

    fn all_objects(&self) -> Vec<ArchiveObject> {
        let objects = |group: GroupId| self.partitions.archive_objects(group).ok();
        let groups = self.partitions.hosted().into_iter();
        groups.filter_map(objects).flatten().collect()
    }

    fn names(&self, object: &ArchiveObject) -> bool {
        let manifest = |group: GroupId| self.partitions.archive_manifest(group).ok();
        let groups = self.partitions.hosted().into_iter();
        let mut manifests = groups.filter_map(manifest);
        manifests.any(|manifest| manifest.objects.contains_key(&object.path))
    }

    fn reached(&self) -> Result<Arc<Store>, ApiError> {
        if self.past.is_archived() {
            return self.past.archive().ok_or_else(not_reached);
        }
        Err(ApiError::new(
            ErrorKind::NotFound,
            "this node archives nothing: `archive` in its configuration is `none`",
        ))
    }
}

fn not_reached() -> ApiError {
    ApiError::new(
        ErrorKind::Unavailable,
        "the archive cannot be reached now; nothing is lost, the log waits for it",
    )
}

/// Where nodes have archives of their own, what is damaged or missing here is got again from another node.
fn verdict(
    verified: Result<VerifiedObject, ArchiveError>,
    archivist: Option<&Archiver>,
    object: &ArchiveObject,
) -> ObjectCheckDocument {
    let is_replaced = match (&verified, archivist) {
        (Err(ArchiveError::Damaged { .. } | ArchiveError::Missing { .. }), Some(archivist)) => {
            archivist.report_damaged(object).unwrap_or_default()
        }
        _ => false,
    };
    ObjectCheckDocument {
        object: object_document(object),
        error: verified.err().map(|error| error.to_string()),
        is_replaced,
    }
}

fn object_document(object: &ArchiveObject) -> ArchiveObjectDocument {
    ArchiveObjectDocument {
        path: String::from_utf8_lossy(&object.path).into_owned(),
        table: TableKind::from_stored(object.table).map(|table| table.name().to_owned()),
        rows: object.rows,
        bytes: object.bytes,
        first_index: object.first_index,
        last_index: object.last_index,
        from: api_time(UnixMillis(object.first_ms)),
        to: api_time(UnixMillis(object.last_ms)),
    }
}

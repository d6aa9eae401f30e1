//! Archive administration: listing and verifying objects, and archiving on demand.

mod desired_generations;
mod erased_rows;
mod former_groups;
mod removals;
mod sealing;
mod store;

use std::{collections::BTreeSet, future::ready, sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use ringtail_api_model::{
    ArchiveCheckDocument, ArchiveDocument, ArchiveObjectDocument, ArchiveRunDocument,
    GroupArchiveDocument, ObjectCheckDocument,
};
use ringtail_archive::{Archive, ArchiveError, TableKind, verify};
use ringtail_history::Archiver;
use ringtail_metadata::Scope;
use ringtail_partition::Partitions;
use ringtail_proto::{
    ErrorKind, GroupId, UnixMillis,
    stored::{ArchiveObject, ArchiveTable, SplitPhase},
};
use tokio::time::{Instant, sleep};

use crate::{
    access::{AccessControl, ApiCaller},
    error::ApiError,
    wire::api_time,
};

pub use erased_rows::exclusions;
pub(crate) use erased_rows::index_keys;
pub(crate) use former_groups::FormerGroups;
pub use sealing::SealedHistory;
pub use store::ArchiveService;

/// The maximum number of objects verified concurrently. Each is held in memory.
const CONCURRENT_VERIFICATIONS_MAX: usize = 2;
/// How long a verification waits for objects that this node has yet to copy from a peer.
const COPY_WAIT_MAX: Duration = Duration::from_secs(10);
const COPY_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Administers the archive of the groups that this node hosts.
#[derive(Clone)]
pub struct ArchiveAdminService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) archive_service: ArchiveService,
}

impl ArchiveAdminService {
    /// Returns the archiving progress and the objects of each group.
    pub fn document(&self, caller: &ApiCaller) -> Result<ArchiveDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let mut groups = Vec::new();
        for group in self.partitions.hosted() {
            // Skip a group that is being removed from this node.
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
        // After a recovery, partitions can repeat a split that the metadata has finished.
        let is_dividing = self.partitions.hosted().into_iter().any(|group| {
            self.partitions
                .ownership(group)
                .is_ok_and(|it| it.phase() != SplitPhase::Idle)
        });
        Ok(ArchiveDocument {
            location: self.archive_service.location(),
            is_reached: self.archive_service.is_reachable(),
            has_repeated_rows: is_dividing
                || self
                    .access
                    .metadata_view
                    .split()
                    .is_some_and(|it| it.stage > ringtail_metadata::SplitStage::Copying),
            groups,
        })
    }

    /// Archives all checkpointed entries of the groups that this node leads.
    pub async fn archive_now(&self, caller: &ApiCaller) -> Result<ArchiveRunDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.require_archive()?;
        let archiver = self
            .archive_service
            .archiver()
            .ok_or_else(unreachable_error)?;
        let round = archiver.run_once(true).await;
        Ok(ArchiveRunDocument {
            seals: round.archived_ranges,
            visits: round.visits,
            copies: round.copies,
            merges: round.merges,
            failures: round.failures,
        })
    }

    /// Reads and verifies all objects, and returns the result for each.
    pub async fn verify(&self, caller: &ApiCaller) -> Result<ArchiveCheckDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let archive = self.require_archive()?;
        let objects = self.all_objects();
        self.wait_for_copies(&objects).await;
        let verified = stream::iter(objects).map(|object| {
            let (archive, archiver) = (Arc::clone(&archive), self.archive_service.archiver());
            async move {
                let verified = match object.table() {
                    ArchiveTable::Sealed => archive.scrub(&object).await,
                    _ => verify(&archive, &object).await.map(drop),
                };
                // An object that was merged away in the meantime is not an error.
                let is_relevant = verified.is_ok() || self.is_referenced(&object);
                is_relevant.then(|| verification_document(verified, archiver.as_deref(), &object))
            }
        });
        let verified = verified.buffer_unordered(CONCURRENT_VERIFICATIONS_MAX);
        let objects: Vec<ObjectCheckDocument> = verified.filter_map(ready).collect().await;
        Ok(ArchiveCheckDocument {
            wrong: objects
                .iter()
                .filter(|object| object.error.is_some())
                .count(),
            objects,
        })
    }

    /// Waits until this node has fetched `objects`. The manifest lists an object as soon as the leader has written it,
    /// so a healthy follower lacks the newest ones for a moment.
    async fn wait_for_copies(&self, objects: &[ArchiveObject]) {
        let paths: BTreeSet<_> = objects.iter().map(|object| &object.path).collect();
        let is_waiting = |group: GroupId| {
            let missing = self.partitions.missing_objects(group).unwrap_or_default();
            missing.iter().any(|object| paths.contains(&object.path))
        };
        let deadline = Instant::now() + COPY_WAIT_MAX;
        while self.partitions.hosted().into_iter().any(is_waiting) && Instant::now() < deadline {
            sleep(COPY_POLL_INTERVAL).await;
        }
    }

    fn all_objects(&self) -> Vec<ArchiveObject> {
        let objects = |group: GroupId| self.partitions.archive_objects(group).ok();
        let groups = self.partitions.hosted().into_iter();
        groups.filter_map(objects).flatten().collect()
    }

    fn is_referenced(&self, object: &ArchiveObject) -> bool {
        let manifest = |group: GroupId| self.partitions.archive_manifest(group).ok();
        let groups = self.partitions.hosted().into_iter();
        let mut manifests = groups.filter_map(manifest);
        manifests.any(|manifest| manifest.objects.contains_key(&object.path))
    }

    fn require_archive(&self) -> Result<Arc<Archive>, ApiError> {
        if self.archive_service.is_enabled() {
            return self.archive_service.archive().ok_or_else(unreachable_error);
        }
        Err(ApiError::new(
            ErrorKind::NotFound,
            "the archive is disabled on this node: `archive` is `none`",
        ))
    }
}

fn unreachable_error() -> ApiError {
    ApiError::new(
        ErrorKind::Unavailable,
        "the archive is unreachable; no data is lost, because the log is retained until it is back",
    )
}

/// Returns an object's verification result as JSON. With local archives, a damaged or missing object is scheduled for
/// repair from another node.
fn verification_document(
    verified: Result<(), ArchiveError>,
    archiver: Option<&Archiver>,
    object: &ArchiveObject,
) -> ObjectCheckDocument {
    let is_replaced = match (&verified, archiver) {
        (Err(ArchiveError::Damaged { .. } | ArchiveError::Missing { .. }), Some(archiver)) => {
            archiver.schedule_repair(object).unwrap_or_default()
        }
        _ => false,
    };
    ObjectCheckDocument {
        object: object_document(object),
        error: verified.err().map(|error| error.to_string()),
        is_replaced,
    }
}

pub(crate) fn object_document(object: &ArchiveObject) -> ArchiveObjectDocument {
    ArchiveObjectDocument {
        path: String::from_utf8_lossy(&object.path).into_owned(),
        table: match object.table() {
            ArchiveTable::Sealed => Some("sealed".to_owned()),
            _ => TableKind::from_stored(object.table).map(|table| table.name().to_owned()),
        },
        rows: object.rows,
        bytes: object.bytes,
        first_index: object.first_index,
        last_index: object.last_index,
        from: api_time(UnixMillis(object.first_ms)),
        to: api_time(UnixMillis(object.last_ms)),
    }
}

//! The repair of archive files of which the ring has no intact copy. Each group's leader handles its own files, and the
//! other replicas copy them from it.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_api_model::{ArchiveRepair, ArchiveRepairDocument, LostFileDocument, LostFileOutcome};
use ringtail_archive::{ArchiveError, BackupPart, BackupStore, BuiltObject, StoreLocation};
use ringtail_metadata::Scope;
use ringtail_proto::{
    ErrorKind, Feature, NodeId, SiteId, stored::ArchiveObject, wire::peer::RepairArchiveRequest,
};

use super::ScrubService;
use crate::{ApiError, access::ApiCaller, archive::object_document};

/// The most files that one node handles for one request.
const FILES_MAX: usize = 1_000;

impl ScrubService {
    /// Lists, restores or gives up the lost files of all groups.
    pub async fn repair_archive(
        &self,
        caller: &ApiCaller,
        repair: ArchiveRepair,
    ) -> Result<ArchiveRepairDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        if repair.accept_loss {
            // A node from before this feature would delete the record of the loss.
            self.deps
                .metadata
                .view()
                .check_feature(Feature::KeptVisits)?;
        }
        let request = RepairArchiveRequest {
            backups: repair.from.unwrap_or_default(),
            accepts_loss: repair.accept_loss,
        };
        backup_location(&request)?;
        let status = self.poller.poll().await;
        let mut leaders = BTreeSet::new();
        for group in self.deps.partitions.slots().partitions().into_keys() {
            let unknown = || {
                format!(
                    "group {group}: {}",
                    status.explain_unknown_leader(group, &self.compared_nodes(group))
                )
            };
            let leader = status.leader_of(group);
            leaders.insert(
                leader
                    .ok_or_else(|| ApiError::new(ErrorKind::Unavailable, unknown()))?
                    .0,
            );
        }
        let mut files = BTreeMap::new();
        let mut requests = vec![request];
        if repair.accept_loss {
            tracing::warn!(by = caller.name(), "archive: the loss of files is accepted");
            // A file is not given up while the scheduled backups have it.
            requests.splice(..0, self.request_to_scheduled_backups().await?);
        }
        for request in &requests {
            for node in &leaders {
                for file in self.repair_archive_at(*node, request).await? {
                    files.insert(file.object.path.clone(), file);
                }
            }
        }
        let files = files.into_values().collect();
        Ok(ArchiveRepairDocument { files })
    }

    /// Returns the request that fetches files from the scheduled backups, or `None` if there are none.
    async fn request_to_scheduled_backups(&self) -> Result<Option<RepairArchiveRequest>, ApiError> {
        let Some(schedule) = &self.deps.backup_schedule else {
            return Ok(None);
        };
        match BackupStore::open(crate::backups::parse_location(&schedule.to)?).await {
            Ok(_) => Ok(Some(RepairArchiveRequest {
                backups: schedule.to.clone(),
                accepts_loss: false,
            })),
            Err(ArchiveError::NoBackups { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    async fn repair_archive_at(
        &self,
        node: NodeId,
        request: &RepairArchiveRequest,
    ) -> Result<Vec<LostFileDocument>, ApiError> {
        let failed = |status: tonic::Status| {
            ApiError::new(
                ErrorKind::Unavailable,
                format!("node {node}: {}", status.message()),
            )
        };
        let Some(mut client) = self.client(node).map_err(failed)? else {
            return self.repair_own_archive(request).await;
        };
        let reply = client
            .repair_archive(request.clone())
            .await
            .map_err(failed)?;
        serde_json::from_slice(&reply.get_ref().files).map_err(ApiError::internal)
    }

    /// Handles the lost files of the groups that this node leads.
    pub(super) async fn repair_own_archive(
        &self,
        request: &RepairArchiveRequest,
    ) -> Result<Vec<LostFileDocument>, ApiError> {
        let backups = match backup_location(request)? {
            Some(location) => Some(BackupStore::open(location).await?),
            None => None,
        };
        let (partitions, mut files) = (&self.deps.partitions, Vec::new());
        let Some(archiver) = self.deps.archive.archiver() else {
            return Ok(files);
        };
        for group in partitions
            .hosted()
            .into_iter()
            .filter(|it| partitions.is_leader(*it))
        {
            let (lost, all_sites) = (self.deps.archive.lost_objects(group), self.sites_of(group));
            for object in lost.into_iter().take(FILES_MAX - files.len()) {
                let range = SiteId(object.first_site)..=SiteId(object.last_site);
                let sites: Vec<SiteId> = all_sites
                    .iter()
                    .copied()
                    .filter(|it| range.contains(it))
                    .collect();
                let outcome = if self.ensure_intact(&object, backups.as_ref()).await? {
                    LostFileOutcome::Restored
                } else if request.accepts_loss
                    && archiver
                        .accept_loss(group, &object, &sites)
                        .await
                        .map_err(ApiError::internal)?
                {
                    tracing::warn!(%group, path = ?object.path, "archive: gave up a lost file");
                    LostFileOutcome::GivenUp
                } else {
                    LostFileOutcome::Lost
                };
                files.push(LostFileDocument {
                    object: object_document(&object),
                    sites: sites.len(),
                    outcome,
                });
            }
        }
        Ok(files)
    }

    /// Copies a file from the backups unless it is intact. Returns false if there is no intact copy.
    async fn ensure_intact(
        &self,
        object: &ArchiveObject,
        backups: Option<&BackupStore>,
    ) -> Result<bool, ApiError> {
        let Some(archive) = self.deps.archive.archive() else {
            return Ok(false);
        };
        // A file that was put back counts as lost until the archiver's next round, and must not be given up.
        match archive.scrub(object).await {
            Ok(()) => return Ok(true),
            Err(ArchiveError::Missing { .. } | ArchiveError::Damaged { .. }) => {}
            Err(error) => return Err(error.into()),
        }
        let Some(backups) = backups else {
            return Ok(false);
        };
        // The parts of all backups are addressed by the same hash that the archive's manifest has.
        let part = BackupPart {
            hash: object.hash[..].try_into().map_err(ApiError::internal)?,
            bytes: object.bytes,
        };
        let bytes = match backups.get(&part).await {
            Err(ArchiveError::Missing { .. } | ArchiveError::Damaged { .. }) => return Ok(false),
            bytes => bytes?,
        };
        let object = object.clone();
        archive.put(&BuiltObject { object, bytes }).await?;
        Ok(true)
    }
}

fn backup_location(request: &RepairArchiveRequest) -> Result<Option<StoreLocation>, ApiError> {
    let url = Some(&request.backups).filter(|url| !url.is_empty());
    url.map(|url| crate::backups::parse_location(url))
        .transpose()
}

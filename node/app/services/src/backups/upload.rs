//! The upload of the groups that this node leads to a backup.

use std::{sync::Arc, time::Duration};

use futures::{
    StreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use ringtail_archive::{ArchiveError, BackupStore, GroupBackup, StoreLocation};
use ringtail_backup::{BackupError, KnownParts, UploadProgress, UploadTotals, Uploader};
use ringtail_partition::Partitions;
use ringtail_proto::{ErrorKind, GroupId};
use tokio::time::sleep;

use crate::{archive::ArchiveService, error::ApiError};

/// The interval between progress updates.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

/// Uploads the groups that this node leads.
#[derive(Clone)]
pub(crate) struct GroupUploader {
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) archive_service: ArchiveService,
    /// The ID of the cluster that the backups belong to.
    pub(crate) cluster: Arc<str>,
    pub(crate) known_parts: Arc<KnownParts>,
}

/// A request to upload one group.
#[derive(Clone, Debug)]
pub(crate) struct GroupUploadRequest {
    pub(crate) group: GroupId,
    /// The destination URL as the operator entered it.
    pub(crate) to: String,
    pub(crate) name: String,
}

/// A progress update of an upload.
#[derive(Clone, Debug)]
pub(crate) struct UploadUpdate {
    pub(crate) written: UploadTotals,
    /// The result, which is only set in the final update.
    pub(crate) backup: Option<GroupBackup>,
}

/// A stream of progress updates. It ends after an error.
pub(crate) type UploadUpdates = BoxStream<'static, Result<UploadUpdate, ApiError>>;

type UploadFuture = BoxFuture<'static, Result<GroupBackup, BackupError>>;

impl GroupUploader {
    /// Uploads a consistent snapshot of a group. Dropping the stream cancels the upload.
    pub(crate) fn upload(&self, request: GroupUploadRequest) -> UploadUpdates {
        let progress = Arc::new(UploadProgress::default());
        let (uploads, counted) = (self.clone(), Arc::clone(&progress));
        let uploading: UploadFuture =
            Box::pin(async move { uploads.upload_group(request, counted).await });
        let updates = stream::unfold(Some(uploading), move |uploading| {
            let progress = Arc::clone(&progress);
            async move {
                let mut uploading = uploading?;
                tokio::select! {
                    backup = &mut uploading => {
                        let update = backup.map(|backup| UploadUpdate {
                            written: progress.totals(),
                            backup: Some(backup),
                        });
                        Some((update.map_err(ApiError::from), None))
                    }
                    () = sleep(PROGRESS_INTERVAL) => {
                        let written = progress.totals();
                        Some((Ok(UploadUpdate { written, backup: None }), Some(uploading)))
                    }
                }
            }
        });
        updates.boxed()
    }

    async fn upload_group(
        &self,
        request: GroupUploadRequest,
        progress: Arc<UploadProgress>,
    ) -> Result<GroupBackup, BackupError> {
        let location = StoreLocation::parse(&request.to)?;
        let store = BackupStore::open_for(location, &self.cluster).await?;
        // The same path may refer to a different directory on each node.
        store.check_writing(&request.name).await?;
        let snapshot = self.partitions.snapshot_view(request.group).await?;
        let uploader = Uploader {
            location: store,
            progress,
        };
        let archive = self.archive_service.archive();
        uploader
            .upload_partition(snapshot, archive.as_deref(), &self.known_parts)
            .await
    }
}

impl From<ArchiveError> for ApiError {
    fn from(error: ArchiveError) -> Self {
        BackupError::from(error).into()
    }
}

impl From<BackupError> for ApiError {
    fn from(error: BackupError) -> Self {
        match error.kind() {
            // Keep the details: only operators see this error, and they need the affected parts and the reason.
            ErrorKind::Internal => {
                tracing::error!(%error, "backup: cannot upload a group");
                Self::new(ErrorKind::Internal, error)
            }
            kind => Self::new(kind, error),
        }
    }
}

//! What this node stores of a backup: the groups that it leads.

use std::{sync::Arc, time::Duration};

use futures::{
    StreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use ringtail_archive::{ArchiveError, BackupStore, GroupBackup, StoreLocation};
use ringtail_backup::{BackupError, UploadProgress, Uploader, UploadTotals};
use ringtail_partition::Partitions;
use ringtail_proto::{ErrorKind, GroupId};
use tokio::time::sleep;

use crate::{archive::Past, error::ApiError};

/// How often it is told how far it is.
const TELL_INTERVAL: Duration = Duration::from_secs(1);

/// Stores groups that this node leads.
#[derive(Clone)]
pub(crate) struct Uploads {
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) past: Past,
    /// Whose backups these are.
    pub(crate) cluster: Arc<str>,
}

/// What is to be stored.
#[derive(Clone, Debug)]
pub(crate) struct Wanted {
    pub(crate) group: GroupId,
    /// As the operator named it.
    pub(crate) to: String,
    pub(crate) name: String,
}

/// How far it is.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) written: UploadTotals,
    /// There in the end.
    pub(crate) backup: Option<GroupBackup>,
}

/// What is told; an error is the last one.
pub(crate) type Steps = BoxStream<'static, Result<Step, ApiError>>;

type Uploading = BoxFuture<'static, Result<GroupBackup, BackupError>>;

impl Uploads {
    /// Stores a group as it is now; ends when nobody listens any more.
    pub(crate) fn upload(&self, wanted: Wanted) -> Steps {
        let progress = Arc::new(UploadProgress::default());
        let (uploads, counted) = (self.clone(), Arc::clone(&progress));
        let uploading: Uploading =
            Box::pin(async move { uploads.upload_group(wanted, counted).await });
        let steps = stream::unfold(Some(uploading), move |uploading| {
            let progress = Arc::clone(&progress);
            async move {
                let mut uploading = uploading?;
                tokio::select! {
                    backup = &mut uploading => {
                        let step = backup.map(|backup| Step {
                            written: progress.totals(),
                            backup: Some(backup),
                        });
                        Some((step.map_err(ApiError::from), None))
                    }
                    () = sleep(TELL_INTERVAL) => {
                        let written = progress.totals();
                        Some((Ok(Step { written, backup: None }), Some(uploading)))
                    }
                }
            }
        });
        steps.boxed()
    }

    async fn upload_group(
        &self,
        wanted: Wanted,
        progress: Arc<UploadProgress>,
    ) -> Result<GroupBackup, BackupError> {
        let location = StoreLocation::parse(&wanted.to)?;
        let place = BackupStore::open_for(location, &self.cluster).await?;
        // A directory may be another one on each node.
        place.check_writing(&wanted.name).await?;
        let cut = self.partitions.snapshot_view(wanted.group).await?;
        let uploader = Uploader { location: place, progress };
        let archive = self.past.archive();
        uploader.upload_partition(cut, archive.as_deref()).await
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
            // Operators alone see it, and it names parts and reasons that they need.
            ErrorKind::Internal => {
                tracing::error!(%error, "backup: a group cannot be stored");
                Self::new(ErrorKind::Internal, error)
            }
            kind => Self::new(kind, error),
        }
    }
}

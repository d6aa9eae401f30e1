//! The request with which a leader makes another replica release a file.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use async_trait::async_trait;
use ringtail_proto::{
    GroupId, LogIndex, NodeId,
    stored::ArchiveObject,
    wire::peer::{
        ReleaseFileReply, ReleaseFileRequest,
        sealed_files_client::SealedFilesClient,
        sealed_files_server::{SealedFiles, SealedFilesServer},
    },
};
use ringtail_sealed::file_number;
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::GroupFiles;
use crate::Archiver;

/// A release that takes longer continues, and a later request confirms it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns true if the node confirms that it has released the file.
pub(super) async fn request_release(
    files: &GroupFiles<'_>,
    node: NodeId,
    object: &ArchiveObject,
    index: LogIndex,
) -> bool {
    let Some(channel) = (files.sealing.channels)(node) else {
        return false;
    };
    let request = ReleaseFileRequest {
        group: files.group.0,
        path: object.path.clone(),
        index: index.0,
    };
    let reply = timeout(
        RESPONSE_TIMEOUT,
        SealedFilesClient::new(channel).release(request),
    )
    .await;
    tracing::debug!(group = %files.group, %node, file = file_number(object), ?reply, "archive: requested a release");
    matches!(reply, Ok(Ok(reply)) if reply.get_ref().is_released)
}

/// The gRPC service that releases files on this node.
#[derive(Clone)]
pub struct SealedFilesService {
    /// The archiver, once the archive has been opened.
    pub archiver: Arc<OnceLock<Arc<Archiver>>>,
}

impl SealedFilesService {
    /// Returns the service. Add it only to a server that is restricted to the nodes of the ring.
    #[must_use]
    pub fn server(self) -> SealedFilesServer<Self> {
        SealedFilesServer::new(self)
    }
}

#[async_trait]
impl SealedFiles for SealedFilesService {
    async fn release(
        &self,
        request: Request<ReleaseFileRequest>,
    ) -> Result<Response<ReleaseFileReply>, Status> {
        let ReleaseFileRequest { group, path, index } = request.into_inner();
        let archiver = self
            .archiver
            .get()
            .ok_or_else(|| Status::unavailable("the archive is not open"))?;
        let released = archiver
            .release_sealed(GroupId(group), &path, LogIndex(index))
            .await;
        let is_released = released.map_err(|error| Status::unavailable(error.to_string()))?;
        Ok(Response::new(ReleaseFileReply { is_released }))
    }
}

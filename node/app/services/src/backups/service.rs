//! The peer service that uploads this node's groups for a backup coordinated by another node.

use futures::{StreamExt as _, stream::BoxStream};
use ringtail_proto::{
    GroupId,
    wire::peer::{
        UploadReply, UploadRequest,
        backups_server::{Backups, BackupsServer},
    },
};
use tonic::{Request, Response, Status};

use super::{
    GroupUploader,
    upload::{GroupUploadRequest, UploadUpdate},
};

/// Handles upload requests from other nodes of the ring.
pub(crate) struct PeerBackupService(pub(crate) GroupUploader);

impl PeerBackupService {
    pub(crate) fn server(self) -> BackupsServer<Self> {
        BackupsServer::new(self)
    }
}

#[tonic::async_trait]
impl Backups for PeerBackupService {
    type UploadStream = BoxStream<'static, Result<UploadReply, Status>>;

    async fn upload(
        &self,
        request: Request<UploadRequest>,
    ) -> Result<Response<Self::UploadStream>, Status> {
        let UploadRequest { group, to, name } = request.into_inner();
        let group = GroupId(group);
        let updates = self.0.upload(GroupUploadRequest { group, to, name });
        let replies = updates.map(|update| reply(update?));
        Ok(Response::new(replies.boxed()))
    }
}

fn reply(update: UploadUpdate) -> Result<UploadReply, Status> {
    let backup = update.backup.map(|backup| serde_json::to_vec(&backup));
    let backup = backup.transpose();
    let backup = backup.map_err(|error| Status::internal(error.to_string()))?;
    Ok(UploadReply {
        parts: update.written.parts,
        bytes: update.written.bytes,
        new_parts: update.written.new_parts,
        new_bytes: update.written.new_bytes,
        backup: backup.unwrap_or_default().into(),
    })
}

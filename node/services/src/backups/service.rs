//! Stores groups that this node leads for another node's backup.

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
    Uploads,
    upload::{Step, Wanted},
};

/// Answers nodes of the ring.
pub(crate) struct UploadsService(pub(crate) Uploads);

impl UploadsService {
    pub(crate) fn server(self) -> BackupsServer<Self> {
        BackupsServer::new(self)
    }
}

#[tonic::async_trait]
impl Backups for UploadsService {
    type UploadStream = BoxStream<'static, Result<UploadReply, Status>>;

    async fn upload(
        &self,
        request: Request<UploadRequest>,
    ) -> Result<Response<Self::UploadStream>, Status> {
        let UploadRequest { group, to, name } = request.into_inner();
        let group = GroupId(group);
        let steps = self.0.upload(Wanted { group, to, name });
        let replies = steps.map(|step| reply(step?));
        Ok(Response::new(replies.boxed()))
    }
}

fn reply(step: Step) -> Result<UploadReply, Status> {
    let backup = step.backup.map(|backup| serde_json::to_vec(&backup));
    let backup = backup.transpose();
    let backup = backup.map_err(|error| Status::internal(error.to_string()))?;
    Ok(UploadReply {
        parts: step.written.parts,
        bytes: step.written.bytes,
        new_parts: step.written.new_parts,
        new_bytes: step.written.new_bytes,
        backup: backup.unwrap_or_default().into(),
    })
}

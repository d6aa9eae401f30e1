//! The hashing and repair of the metadata. Its group cannot be closed, so its rows are replaced while it runs.

use std::time::Instant;

use futures::{FutureExt as _, TryStreamExt as _, future::BoxFuture};
use ringtail_checkpoint::RawRow;
use ringtail_metadata::{METADATA_GROUP, Metadata};
use ringtail_proto::{
    LogIndex,
    wire::peer::{HashSitesReply, ReadMetadataRequest},
};
use ringtail_runtime::spawn_background;
use tokio::time::timeout;
use tonic::Status;

use super::{
    ScrubService,
    peer_service::{MARKER_TIMEOUT, site_hash},
    store_repair::blocking,
};
use crate::ApiError;

impl ScrubService {
    /// Returns the future of the metadata's hash. It changes so rarely that replicas are at one index without a marker.
    pub(super) async fn begin_hashing_metadata(
        &self,
        index_min: LogIndex,
    ) -> Result<BoxFuture<'static, Result<HashSitesReply, Status>>, Status> {
        let mut applied = self.deps.metadata.changes();
        // The coordinator leaves out a replica that is still behind.
        drop(
            timeout(
                MARKER_TIMEOUT,
                applied.wait_for(|index| *index >= index_min),
            )
            .await,
        );
        let ((index, rows), commit) = (self.deps.metadata.local_rows(), self.deps.commit);
        let hashing = spawn_background(move || {
            let started = Instant::now();
            let hash = Metadata::hash_rows(&*rows).ok();
            HashSitesReply {
                index: index.0,
                commit: commit.to_owned(),
                hashes: vec![site_hash(0, 0, hash.map(Into::into))],
                took_micros: started.elapsed().as_micros() as u64,
            }
        });
        Ok(async { Ok(hashing.await.map_err(ApiError::internal)?) }.boxed())
    }

    /// Returns this node's rows for a peer, unless they are damaged too.
    pub(super) async fn intact_metadata(&self) -> Result<Vec<RawRow>, Status> {
        if self.deps.store.is_damaged(METADATA_GROUP) {
            return Err(Status::unavailable("the leader's metadata is damaged"));
        }
        let (_, rows) = self.deps.metadata.local_rows();
        Ok(blocking(move || rows.named_rows()).await?)
    }

    /// Replaces the rows by those of the leader, or on a single node by their second copy.
    pub(super) async fn repair_metadata(&self) -> Result<(), Status> {
        let rows = if self.is_only_replica(METADATA_GROUP) {
            self.named_copy(METADATA_GROUP).await?
        } else {
            self.metadata_of_leader().await?
        };
        let metadata = self.deps.metadata.clone();
        Ok(blocking(move || metadata.replace_rows(rows)).await?)
    }

    async fn metadata_of_leader(&self) -> Result<Vec<RawRow>, Status> {
        let leader = self
            .deps
            .raft
            .group(METADATA_GROUP)
            .and_then(|group| group.leader());
        let client = leader
            .map(|leader| self.client(leader))
            .transpose()?
            .flatten();
        let mut client =
            client.ok_or_else(|| Status::unavailable("no other node leads the metadata yet"))?;
        let rows = client
            .read_metadata(ReadMetadataRequest {})
            .await?
            .into_inner();
        rows.map_ok(|row| (row.key, row.value)).try_collect().await
    }
}

//! The peer service `Scrub`, through which a coordinator has other nodes check their data.

use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::{
    FutureExt as _, StreamExt as _,
    future::BoxFuture,
    stream::{self, BoxStream},
};
use ringtail_metadata::METADATA_GROUP;
use ringtail_partition::{PartitionCopy, ReplicaHash};
use ringtail_proto::{
    GroupId, LogIndex, NodeId, SiteId,
    stored::ArchiveChange,
    wire::peer::{
        self,
        scrub_client::ScrubClient,
        scrub_server::{Scrub, ScrubServer},
    },
};
use ringtail_runtime::spawn_background;
use tokio::time::timeout;
use tonic::{Request, Response, Status, transport::Channel};

use super::{ScrubService, Throttle, comparison::STEP_SITES};
use crate::ApiError;

/// The time for which a replica waits for the marker. One that lags more is left out.
pub(super) const MARKER_TIMEOUT: Duration = Duration::from_secs(10);

impl ScrubService {
    pub(crate) fn server(self) -> ScrubServer<Self> {
        ScrubServer::new(self)
    }

    /// Returns the client for another node, or `None` for this node.
    pub(crate) fn client(&self, node: NodeId) -> Result<Option<ScrubClient<Channel>>, Status> {
        if node == self.deps.identity.node {
            return Ok(None);
        }
        let channel = self.deps.peers.channel(node);
        let channel =
            channel.ok_or_else(|| Status::unavailable("the node's address is unknown"))?;
        Ok(Some(ScrubClient::new(channel)))
    }

    /// Starts to wait for the marker, and proposes it if asked to. Returns the future of the hashes.
    pub(super) async fn begin_hashing(
        &self,
        request: peer::HashSitesRequest,
    ) -> Result<BoxFuture<'static, Result<peer::HashSitesReply, Status>>, Status> {
        if request.sites.len() > STEP_SITES {
            return Err(Status::invalid_argument(format!(
                "at most {STEP_SITES} sites are hashed at once"
            )));
        }
        let (partitions, group) = (&self.deps.partitions, GroupId(request.group));
        if group == METADATA_GROUP {
            return self
                .begin_hashing_metadata(LogIndex(request.after_index))
                .await;
        }
        let (has_sites, commit) = (!request.sites.is_empty(), self.deps.commit);
        let sites = request.sites.into_iter().map(SiteId).collect();
        let copy = partitions.request_copy(group, LogIndex(request.after_index), sites);
        let copy = copy.map_err(ApiError::from)?;
        let late = || Status::unavailable("the replica did not reach the marker in time");
        if request.proposes {
            // An empty change has no effect, and all released versions can apply it.
            let marker = partitions.change_archive(group, ArchiveChange::default());
            let proposed = timeout(MARKER_TIMEOUT, marker).await.map_err(|_| late())?;
            proposed.map_err(ApiError::from)?;
        }
        let hashing = async move {
            let copy = timeout(MARKER_TIMEOUT, copy).await;
            let copy = copy.ok().and_then(Result::ok).ok_or_else(late)?;
            let reply = spawn_background(move || hash(copy, has_sites, commit)).await;
            reply.map_err(|_| Status::unavailable("the node is stopping"))?
        };
        Ok(hashing.boxed())
    }

    pub(super) fn mark_damaged(&self, group: GroupId) -> Result<(), Status> {
        if group != METADATA_GROUP {
            self.deps.partitions.group(group).map_err(ApiError::from)?;
        }
        tracing::error!(%group, "scrub: the replica differs from the majority");
        self.deps.store.mark_damaged(group);
        Ok(())
    }

    /// Checks the log, or the files of a group, without pauses.
    pub(super) async fn check_now(&self, group: Option<GroupId>) -> Vec<String> {
        let throttle = &mut Throttle::unlimited();
        let Some(group) = group else {
            return self.check_log(throttle).await;
        };
        // One read of a shared archive is enough.
        let reads_archive = self.deps.archive.is_local() || self.deps.partitions.is_leader(group);
        self.check_group(group, reads_archive, throttle).await
    }
}

fn hash(
    copy: PartitionCopy,
    has_sites: bool,
    commit: &str,
) -> Result<peer::HashSitesReply, Status> {
    let (started, index) = (Instant::now(), copy.index.0);
    let hashes = if has_sites {
        let hashes = copy.hashes().into_iter().map(|(site, hash)| {
            // A replica without a hash would count as damaged.
            if let Err(error) = &hash
                && error.lacks_sealed_file()
            {
                return Err(Status::unavailable(error.to_string()));
            }
            let hash = hash
                .inspect_err(|error| tracing::warn!(%site, %error, "scrub: cannot hash a site"));
            Ok(site_hash(site.site.0, site.generation.0, hash.ok()))
        });
        hashes.collect::<Result<_, _>>()?
    } else {
        let mut hasher = blake3::Hasher::new();
        for object in copy.objects.values() {
            hasher.update(&object.path).update(&object.hash);
        }
        vec![site_hash(
            0,
            0,
            Some((*hasher.finalize().as_bytes()).into()),
        )]
    };
    Ok(peer::HashSitesReply {
        index,
        commit: commit.to_owned(),
        hashes,
        took_micros: started.elapsed().as_micros() as u64,
    })
}

pub(super) fn site_hash(site: u64, generation: u32, hash: Option<ReplicaHash>) -> peer::SiteHash {
    let bytes = |hash: Option<[u8; 32]>| hash.map(Bytes::from_owner).unwrap_or_default();
    peer::SiteHash {
        site,
        generation,
        exact: bytes(hash.map(|hash| hash.exact)),
        totals: bytes(hash.map(|hash| hash.totals)),
        has_folded_values: hash.is_some_and(|hash| hash.has_folded_values),
    }
}

#[tonic::async_trait]
impl Scrub for ScrubService {
    type HashSitesStream = BoxStream<'static, Result<peer::HashSitesReply, Status>>;
    type ReadMetadataStream = BoxStream<'static, Result<peer::MetadataRow, Status>>;

    async fn hash_sites(
        &self,
        request: Request<peer::HashSitesRequest>,
    ) -> Result<Response<Self::HashSitesStream>, Status> {
        let hashing = self.begin_hashing(request.into_inner()).await?;
        Ok(Response::new(hashing.into_stream().boxed()))
    }

    async fn read_metadata(
        &self,
        _: Request<peer::ReadMetadataRequest>,
    ) -> Result<Response<Self::ReadMetadataStream>, Status> {
        let rows = self.intact_metadata().await?.into_iter();
        let rows = rows.map(|(key, value)| Ok(peer::MetadataRow { key, value }));
        Ok(Response::new(stream::iter(rows).boxed()))
    }

    async fn report_damage(
        &self,
        request: Request<peer::ReportDamageRequest>,
    ) -> Result<Response<peer::ReportDamageReply>, Status> {
        self.mark_damaged(GroupId(request.get_ref().group))?;
        Ok(Response::new(peer::ReportDamageReply {}))
    }

    async fn check_files(
        &self,
        request: Request<peer::CheckFilesRequest>,
    ) -> Result<Response<peer::CheckFilesReply>, Status> {
        let findings = self.check_now(request.get_ref().group.map(GroupId)).await;
        Ok(Response::new(peer::CheckFilesReply { findings }))
    }

    async fn repair_archive(
        &self,
        request: Request<peer::RepairArchiveRequest>,
    ) -> Result<Response<peer::RepairArchiveReply>, Status> {
        let files = self.repair_own_archive(request.get_ref()).await?;
        let files = serde_json::to_vec(&files)
            .map_err(ApiError::internal)?
            .into();
        Ok(Response::new(peer::RepairArchiveReply { files }))
    }
}

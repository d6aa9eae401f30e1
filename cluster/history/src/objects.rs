//! Transfer of objects between nodes, for rings in which each node has its own archive.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream, stream::BoxStream};
use ringtail_archive::{Archive, ArchiveError, group_and_term};
use ringtail_peers::Peers;
use ringtail_proto::{
    NodeId,
    stored::ArchiveObject,
    wire::peer::{
        FetchObjectReply, FetchObjectRequest,
        objects_client::ObjectsClient,
        objects_server::{Objects, ObjectsServer},
    },
};
use tonic::{Request, Response, Status};

/// The maximum number of object bytes in one message.
const CHUNK_BYTES: usize = 256 << 10;

/// The peers from which objects can be fetched.
#[async_trait]
pub trait ObjectPeers: Send + Sync + 'static {
    /// Returns the nodes to try, in order.
    fn nodes(&self) -> Vec<NodeId>;

    /// Fetches the bytes of an object from a node.
    ///
    /// # Errors
    /// Fails if the node does not respond or does not have the object.
    async fn fetch(
        &self,
        node: NodeId,
        object: &ArchiveObject,
    ) -> Result<BoxStream<'static, Result<Bytes, Status>>, Status>;
}

/// Fetches objects from the other nodes of the ring.
pub struct PeerObjects {
    /// The connections to the other nodes.
    pub peers: Peers,
}

#[async_trait]
impl ObjectPeers for PeerObjects {
    fn nodes(&self) -> Vec<NodeId> {
        self.peers.nodes().into_iter().collect()
    }

    async fn fetch(
        &self,
        node: NodeId,
        object: &ArchiveObject,
    ) -> Result<BoxStream<'static, Result<Bytes, Status>>, Status> {
        let channel = self.peers.channel(node);
        let channel = channel.ok_or_else(|| Status::unavailable("its address is not known"))?;
        let request = FetchObjectRequest {
            path: object.path.clone(),
            hash: object.hash.clone(),
            bytes: object.bytes,
        };
        let reply = ObjectsClient::new(channel).fetch(request).await?;
        let object_chunks = reply.into_inner().map_ok(|reply| reply.bytes);
        Ok(object_chunks.boxed())
    }
}

/// The gRPC service that serves this node's objects of any group to its peers.
#[derive(Clone)]
pub struct ObjectsService {
    /// The local archive.
    pub archive: Arc<Archive>,
}

impl ObjectsService {
    /// Returns the service. Add it only to a server that is restricted to the nodes of the ring.
    #[must_use]
    pub fn server(self) -> ObjectsServer<Self> {
        ObjectsServer::new(self)
    }
}

#[async_trait]
impl Objects for ObjectsService {
    type FetchStream = BoxStream<'static, Result<FetchObjectReply, Status>>;

    async fn fetch(
        &self,
        request: Request<FetchObjectRequest>,
    ) -> Result<Response<Self::FetchStream>, Status> {
        let FetchObjectRequest { path, hash, bytes } = request.into_inner();
        if group_and_term(&path).is_none() {
            return Err(Status::invalid_argument("invalid object path"));
        }
        let object = ArchiveObject {
            path,
            hash,
            bytes,
            ..ArchiveObject::default()
        };
        let found = self.archive.get(&object).await;
        let found = found.map_err(|error| to_status(&error))?;
        Ok(Response::new(chunks(found).boxed()))
    }
}

fn chunks(bytes: Bytes) -> impl futures::Stream<Item = Result<FetchObjectReply, Status>> {
    let offsets = (0..bytes.len()).step_by(CHUNK_BYTES);
    let object_chunks = offsets.map(move |start| {
        let end = bytes.len().min(start + CHUNK_BYTES);
        Ok(FetchObjectReply {
            bytes: bytes.slice(start..end),
        })
    });
    stream::iter(object_chunks)
}

fn to_status(error: &ArchiveError) -> Status {
    match error {
        ArchiveError::Missing { .. } => Status::not_found(error.to_string()),
        ArchiveError::Damaged { .. } => Status::data_loss(error.to_string()),
        other => Status::unavailable(other.to_string()),
    }
}

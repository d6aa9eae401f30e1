//! Cancel requests. A client sends one on a new connection, which a load balancer may give to any node, so the cancel
//! key names the node of the statement.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures::future::join_all;
use parking_lot::Mutex;
use ringtail_proto::{
    NodeId,
    wire::peer::{
        CancelStatementReply, CancelStatementRequest, statements_client::StatementsClient,
        statements_server::Statements,
    },
};
use tokio::{sync::Notify, time::timeout};
use tonic::{Request, Response, Status};

use crate::{
    RingAccess,
    error::{Result, SqlErrorKind},
};

/// The low bits of the process id in a cancel key are those of the node's id. The other 53 bits of the key are random.
const NODE_MASK: u64 = (1 << 10) - 1;
/// The time limit for another node's response.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(5);

/// The process id and the secret that identify a connection.
type CancelKey = (i32, i32);

/// The cancellation signals of this node's connections.
#[derive(Default)]
pub(crate) struct CancelRegistry(Mutex<HashMap<CancelKey, Arc<Notify>>>);

/// Registers a connection for cancel requests until it is dropped.
pub(super) struct CancelRegistration<'a> {
    registry: &'a CancelRegistry,
    pub(super) key: CancelKey,
    pub(super) signal: Arc<Notify>,
}

impl CancelRegistry {
    pub(super) fn register(&self, node: NodeId) -> Result<CancelRegistration<'_>> {
        let random = getrandom::u64().map_err(|error| SqlErrorKind::Internal.error(error))?;
        let process = ((random >> 33) & !NODE_MASK) | (node.0 & NODE_MASK);
        let key = (process as i32, random as i32);
        let signal = Arc::new(Notify::new());
        self.0.lock().insert(key, Arc::clone(&signal));
        Ok(CancelRegistration {
            registry: self,
            key,
            signal,
        })
    }

    /// Cancels the running statement of the connection with this key, on whichever node it is.
    pub(super) async fn cancel_in_ring(&self, ring: &RingAccess, key: CancelKey) {
        if self.cancel_locally(key) {
            return;
        }
        let (process, secret) = key;
        let nodes = ring.peers.nodes().into_iter();
        let owners = nodes.filter(|node| node.0 & NODE_MASK == process as u64 & NODE_MASK);
        let channels = owners.filter_map(|node| ring.peers.channel(node));
        let calls = channels.map(|channel| async move {
            let request = CancelStatementRequest { process, secret };
            StatementsClient::new(channel).cancel(request).await
        });
        // The protocol has no response to a cancel request, so a failure cannot be reported.
        let _ = timeout(FORWARD_TIMEOUT, join_all(calls)).await;
    }

    /// Returns `true` if this node has a connection with this key.
    fn cancel_locally(&self, key: CancelKey) -> bool {
        let signal = self.0.lock().get(&key).cloned();
        signal.inspect(|signal| signal.notify_waiters()).is_some()
    }
}

#[tonic::async_trait]
impl Statements for CancelRegistry {
    async fn cancel(
        &self,
        request: Request<CancelStatementRequest>,
    ) -> std::result::Result<Response<CancelStatementReply>, Status> {
        let CancelStatementRequest { process, secret } = request.into_inner();
        self.cancel_locally((process, secret));
        Ok(Response::new(CancelStatementReply {}))
    }
}

impl Drop for CancelRegistration<'_> {
    fn drop(&mut self) {
        self.registry.0.lock().remove(&self.key);
    }
}

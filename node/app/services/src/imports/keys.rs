//! The keys that hash visitors in imports. The metadata leader creates them and sends them to all nodes.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use ringtail_gateway::ImportKey;
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{
    ErrorKind, ImportPeriod, LogIndex, NodeId, SiteId,
    wire::peer::{self, queries_client::QueriesClient},
};
use ringtail_query::ReadPosition;
use tokio::{task::spawn_blocking, time::timeout};
use tonic::transport::Channel;

use super::ImportService;
use crate::{
    error::ApiError,
    read_path::{ResponseFuture, to_wire},
};

/// The time limit for sending a new key to the other nodes. It is shorter than that of the call that asked for the key.
const SEND_KEY_TIMEOUT: Duration = Duration::from_secs(1);

impl ImportService {
    /// Ensures that this node has the site's import key, so that visitors get the same hash on every node. A node that
    /// has missed a new key fetches it from the metadata leader.
    pub(super) async fn ensure_import_key(&self, site: SiteId) -> Result<(), ApiError> {
        let period = self.gateway.import_period();
        if self.gateway.holds_import_key(site, period) {
            return Ok(());
        }
        let Some(issuer) = self.key_issuer()? else {
            return self.issue_import_key(site, period).await.map(drop);
        };
        let request = peer::ImportKeyRequest {
            site: site.0,
            source: Bytes::from(period.to_string()),
        };
        let response = self.peers.call_one(issuer, |mut client| {
            Box::pin(async move { client.import_key(request).await })
        });
        self.store_import_key(site, period, &response.await?.key)
            .await
    }

    /// Stores a key that the metadata leader created, unless this node already has one for the period.
    pub(crate) async fn store_import_key(
        &self,
        site: SiteId,
        period: ImportPeriod,
        key: &[u8],
    ) -> Result<(), ApiError> {
        let key: [u8; 16] = key
            .try_into()
            .map_err(|_| ApiError::invalid("the import key does not have 16 bytes"))?;
        let gateway = Arc::clone(&self.gateway);
        spawn_blocking(move || gateway.adopt_import_key(site, period, ImportKey::from_bytes(key)))
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::invalid)
    }

    /// Returns the node that creates import keys, or `None` if it is this node.
    fn key_issuer(&self) -> Result<Option<NodeId>, ApiError> {
        let leader = self.local.leader(METADATA_GROUP);
        let leader = leader.ok_or_else(|| {
            let message = "cannot create an import key: the metadata group has no leader";
            ApiError::new(ErrorKind::Unavailable, message)
        })?;
        Ok((leader != self.local.node()).then_some(leader))
    }

    /// Returns a site's import key if this node creates the keys. Older nodes send an import name instead of a period.
    pub(crate) async fn local_import_key(
        &self,
        site: SiteId,
        requested: &str,
    ) -> Result<ImportKey, ApiError> {
        if let Some(issuer) = self.key_issuer()? {
            let message = format!("import keys are created by node {issuer}");
            return Err(ApiError::new(ErrorKind::Unavailable, message));
        }
        let period = ImportPeriod::parse(requested).unwrap_or_else(|| self.gateway.import_period());
        self.issue_import_key(site, period).await
    }

    /// Returns a site's import key, creating it on first use.
    ///
    /// The call that creates a key tries to send it to the other nodes before it returns. They would otherwise learn it
    /// only with the next salt sync. A change of leader before then would lose it, and repeated lines would count again.
    async fn issue_import_key(
        &self,
        site: SiteId,
        period: ImportPeriod,
    ) -> Result<ImportKey, ApiError> {
        let is_new = !self.gateway.holds_import_key(site, period);
        let gateway = Arc::clone(&self.gateway);
        let key = spawn_blocking(move || gateway.import_key(site, period))
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::invalid)?;
        if is_new {
            let request = peer::StoreImportKeyRequest {
                site: site.0,
                period: period.to_string(),
                key: Bytes::copy_from_slice(&key.to_bytes()),
            };
            let store = |mut client: QueriesClient<Channel>| -> ResponseFuture<_> {
                let request = request.clone();
                Box::pin(async move { client.store_import_key(request).await })
            };
            let sending = self.peers.notify_all(site, "a new import key", store);
            if timeout(SEND_KEY_TIMEOUT, sending).await.is_err() {
                tracing::warn!(%site, "not all nodes have confirmed a new import key");
            }
        }
        Ok(key)
    }

    /// Makes the import's events visible on every replica.
    pub(super) async fn finish_on_all_nodes(
        &self,
        site: SiteId,
        source: &str,
        index: LogIndex,
    ) -> Result<(), ApiError> {
        let read_position = ReadPosition {
            index,
            ..ReadPosition::default()
        };
        let request = peer::FinishImportRequest {
            site: site.0,
            source: Bytes::copy_from_slice(source.as_bytes()),
            seen: Some(to_wire(read_position)),
        };
        let local = self.finish_locally(site, read_position);
        let finish = |mut client: QueriesClient<Channel>| -> ResponseFuture<_> {
            let request = request.clone();
            Box::pin(async move { client.finish_import(request).await })
        };
        // A node that misses this merges the late events on its own within minutes.
        let remote = self.peers.notify_all(site, "a finished import", finish);
        tokio::join!(local, remote).0
    }

    /// Makes all events up to `read_position` visible on the local replica.
    pub(crate) async fn finish_locally(
        &self,
        site: SiteId,
        read_position: ReadPosition,
    ) -> Result<(), ApiError> {
        if self.local.hosts(site) {
            self.local.merge_late(site, read_position).await
        } else {
            Ok(())
        }
    }
}

//! The keys that hash visitors in imports. The metadata leader creates them, and importing nodes fetch them.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_gateway::ImportKey;
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{ErrorKind, ImportPeriod, LogIndex, NodeId, SiteId, wire::peer};
use ringtail_query::ReadPosition;
use tokio::task::spawn_blocking;

use super::ImportService;
use crate::{error::ApiError, read_path::to_wire};

impl ImportService {
    /// Ensures that this node has the site's import key, so that visitors get the same hash on every node. The metadata
    /// leader creates the keys and distributes them along with the salts.
    pub(super) async fn ensure_import_key(&self, site: SiteId) -> Result<(), ApiError> {
        let period = self.gateway.import_period();
        if self.gateway.holds_import_key(site, period) {
            return Ok(());
        }
        let Some(issuer) = self.key_issuer()? else {
            return Ok(());
        };
        let request = peer::ImportKeyRequest {
            site: site.0,
            source: Bytes::from(period.to_string()),
        };
        let response = self.peers.call_one(issuer, |mut client| {
            Box::pin(async move { client.import_key(request).await })
        });
        let key: [u8; 16] = (&*response.await?.key)
            .try_into()
            .map_err(|_| ApiError::internal("the import key does not have 16 bytes"))?;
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
        let gateway = Arc::clone(&self.gateway);
        let period = ImportPeriod::parse(requested).unwrap_or_else(|| gateway.import_period());
        spawn_blocking(move || gateway.import_key(site, period))
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::invalid)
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
        tokio::join!(local, self.peers.finish_import(&request)).0
    }

    /// Makes all events up to `read_position` visible on the local replica.
    pub(crate) async fn finish_locally(
        &self,
        site: SiteId,
        read_position: ReadPosition,
    ) -> Result<(), ApiError> {
        match self.local.hosts(site) {
            true => self.local.merge_late(site, read_position).await,
            false => Ok(()),
        }
    }
}

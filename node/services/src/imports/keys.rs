//! The keys of imports: made by one node, held by all that take lines.

use std::sync::Arc;

use bytes::Bytes;
use ringtail_gateway::ImportKey;
use ringtail_metadata::METADATA_GROUP;
use ringtail_proto::{ErrorKind, ImportPeriod, LogIndex, NodeId, SiteId, wire::peer};
use ringtail_query::ReadPosition;
use tokio::task::spawn_blocking;

use super::Imports;
use crate::{error::ApiError, read_path::to_wire};

impl Imports {
    /// Visitors have one hash whichever node takes the lines: the leader of the metadata makes all keys, as it makes all
    /// salts, and the others take them over with the salts.
    pub(super) async fn agree_on_key(&self, site: SiteId) -> Result<(), ApiError> {
        let period = self.gateway.import_period();
        if self.gateway.holds_import_key(site, period) {
            return Ok(());
        }
        let Some(keeper) = self.keeper()? else {
            return Ok(());
        };
        let request = peer::ImportKeyRequest {
            site: site.0,
            source: Bytes::from(period.to_string()),
        };
        let asked = self.peers.ask_one(keeper, |mut client| {
            Box::pin(async move { client.import_key(request).await })
        });
        let key: [u8; 16] = (&*asked.await?.key)
            .try_into()
            .map_err(|_| ApiError::internal("an import's key has another length than 16 bytes"))?;
        let gateway = Arc::clone(&self.gateway);
        spawn_blocking(move || gateway.adopt_import_key(site, period, ImportKey::from_bytes(key)))
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::invalid)
    }

    /// The node that makes the keys; none when it is this one.
    fn keeper(&self) -> Result<Option<NodeId>, ApiError> {
        let leader = self.local.leader(METADATA_GROUP);
        let leader = leader.ok_or_else(|| {
            let message = "nobody leads the metadata, who makes the keys of imports";
            ApiError::new(ErrorKind::Unavailable, message)
        })?;
        Ok((leader != self.local.node()).then_some(leader))
    }

    /// The key of a site's imports, if this node makes them. Nodes of an earlier version name an import instead of a
    /// period.
    pub(crate) async fn key_here(&self, site: SiteId, asked: &str) -> Result<ImportKey, ApiError> {
        if let Some(keeper) = self.keeper()? {
            let message = format!("node {keeper} makes the keys of imports");
            return Err(ApiError::new(ErrorKind::Unavailable, message));
        }
        let gateway = Arc::clone(&self.gateway);
        let period = ImportPeriod::parse(asked).unwrap_or_else(|| gateway.import_period());
        spawn_blocking(move || gateway.import_key(site, period))
            .await
            .map_err(ApiError::internal)?
            .map_err(ApiError::invalid)
    }

    /// Every replica shows the import's events from now on.
    pub(super) async fn finish_everywhere(
        &self,
        site: SiteId,
        source: &str,
        index: LogIndex,
    ) -> Result<(), ApiError> {
        let seen = ReadPosition {
            index,
            ..ReadPosition::default()
        };
        let request = peer::FinishImportRequest {
            site: site.0,
            source: Bytes::copy_from_slice(source.as_bytes()),
            seen: Some(to_wire(seen)),
        };
        let here = self.finish_here(site, seen);
        tokio::join!(here, self.peers.finish_import(&request)).0
    }

    /// This node's replica shows all events up to what was seen.
    pub(crate) async fn finish_here(&self, site: SiteId, seen: ReadPosition) -> Result<(), ApiError> {
        match self.local.holds(site) {
            true => self.local.merge_late(site, seen).await,
            false => Ok(()),
        }
    }
}

//! Lookup of an import's current position.

use bytes::Bytes;
use ringtail_access_log::ImportPosition;
use ringtail_proto::{LogIndex, SiteId, wire::peer};
use tokio::time::Instant;

use super::ImportService;
use crate::{error::ApiError, read_path::SMALL_READ_TIMEOUT};

/// The position of an import, and the log index of the site's partition at which it was read.
pub(crate) struct ImportCursor {
    /// The position up to which the file is imported.
    pub(crate) position: ImportPosition,
    pub(crate) index: LogIndex,
}

impl ImportService {
    /// Reads an import's position from the partition's leader, so that it includes all acknowledged lines.
    pub(super) async fn cursor(
        &self,
        site: SiteId,
        source: &str,
    ) -> Result<ImportCursor, ApiError> {
        match self.local_cursor(site, source).await {
            Err(error) if error.allows_failover() => {}
            local => return local,
        }
        let deadline = Instant::now() + SMALL_READ_TIMEOUT;
        let call = self.peers.call_replicas(site, deadline, |mut client| {
            let request = peer::ImportPositionRequest {
                site: site.0,
                source: Bytes::copy_from_slice(source.as_bytes()),
            };
            Box::pin(async move { client.import_position(request).await })
        });
        let reply = call.await?;
        let position = ImportPosition {
            lines: reply.lines,
            hash: parse_hash(&reply.hash)?,
        };
        Ok(ImportCursor {
            position,
            index: LogIndex(reply.index),
        })
    }

    /// Reads an import's position locally. Fails unless this node leads the site's partition.
    pub(crate) async fn local_cursor(
        &self,
        site: SiteId,
        source: &str,
    ) -> Result<ImportCursor, ApiError> {
        let view_at = self.local.linearizable_view(site).await?;
        let position = match view_at.view.import(source.as_bytes()) {
            Some(progress) => ImportPosition {
                lines: progress.last_line,
                hash: parse_hash(&progress.prefix_hash)?,
            },
            None => ImportPosition::default(),
        };
        Ok(ImportCursor {
            position,
            index: view_at.index,
        })
    }
}

fn parse_hash(bytes: &[u8]) -> Result<[u8; 32], ApiError> {
    let hash = bytes.try_into();
    hash.map_err(|_| ApiError::internal("the import hash does not have 32 bytes"))
}

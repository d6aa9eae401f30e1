//! Import of access logs. Chunks of lines from a client become batches in the partition's log, each marked with its
//! import position.

mod batches;
mod counts;
mod cursor;
mod keys;

use std::sync::Arc;

use bytes::Bytes;
use ringtail_access_log::ImportPosition;
use ringtail_api_model::ImportChunkReceipt;
use ringtail_gateway::{Gateway, ImportOptions, Importer, LogPattern};
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::{LEVEL_5, Scope, Site};
use ringtail_proto::{
    ErrorKind, SiteId, Verdict,
    stored::{SiteCommand, site_command::Change},
};
use ringtail_router::{Router, Submission};
use tokio::task::spawn_blocking;

use self::batches::{ImportBatch, build_batches, end_of_lines};
use crate::{
    access::{AccessControl, ApiCaller},
    error::ApiError,
    ingest::mark_rules,
    quotas::SharedResource,
    read_path::{LocalReplicas, PeerReplicas},
};

pub(crate) use self::counts::ImportCounts;

const SOURCE_BYTES_MAX: usize = 128;

/// Imports access logs.
#[derive(Clone)]
pub struct ImportService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    health: Arc<NodeLifecycle>,
    gateway: Arc<Gateway>,
    router: Router,
    local: LocalReplicas,
    peers: PeerReplicas,
}

/// A chunk of complete lines that follows an import position.
pub struct LogChunk {
    /// The position in the file after which the chunk begins.
    pub after: ImportPosition,
    /// The lines of the chunk.
    pub bytes: Bytes,
    /// The number of leading lines that come from earlier in the log. They are only used to determine the format.
    pub recalled_lines: usize,
    /// The log format, if the client specified one.
    pub format: Option<LogPattern>,
    /// Whether lines for other hosts are imported too.
    pub takes_all_hosts: bool,
    /// Whether this is a dry run, which stores nothing.
    pub is_dry_run: bool,
}

impl LogChunk {
    /// Splits the chunk into the previously imported lines and the new ones.
    fn split(&self) -> (Bytes, Bytes) {
        let mut lines = self.bytes.clone();
        let recalled = lines.split_to(end_of_lines(&lines, self.recalled_lines));
        (recalled, lines)
    }
}

impl ImportService {
    pub(crate) fn new(
        access: AccessControl,
        health: Arc<NodeLifecycle>,
        gateway: Arc<Gateway>,
        router: Router,
        local: LocalReplicas,
        peers: PeerReplicas,
    ) -> Self {
        Self {
            access,
            health,
            gateway,
            router,
            local,
            peers,
        }
    }

    /// Returns the current position of an import. A new import is at the beginning.
    pub async fn start(
        &self,
        caller: &ApiCaller,
        domain: &str,
        source: &str,
    ) -> Result<ImportPosition, ApiError> {
        let site = self.site(caller, domain, source)?;
        Ok(self.cursor(site.id, source).await?.position)
    }

    /// Imports a chunk, which must follow the import's current position. Returns once its events are applied.
    pub async fn import_chunk(
        &self,
        caller: &ApiCaller,
        domain: &str,
        source: &str,
        chunk: LogChunk,
    ) -> Result<ImportChunkReceipt, ApiError> {
        let site = self.site(caller, domain, source)?;
        let shares = &self.access.shares;
        let _queued = shares.acquire(SharedResource::QueuedImportChunks, caller)?;
        let _permit = shares.wait_for(SharedResource::ImportChunks, caller).await;
        let position = match chunk.is_dry_run {
            true => chunk.after,
            false => self.cursor(site.id, source).await?.position,
        };
        if position != chunk.after {
            let message = format!(
                "import {source} is at line {}, but the chunk follows line {} of a different file or order",
                position.lines, chunk.after.lines
            );
            return Err(ApiError::new(ErrorKind::Conflict, message));
        }
        let importer = self.importer(&site, source, &chunk).await?;
        let source = Bytes::copy_from_slice(source.as_bytes());
        let is_dry_run = chunk.is_dry_run;
        let (batches, mut counts) =
            spawn_blocking(move || build_batches(importer, &source, &chunk))
                .await
                .map_err(ApiError::internal)?;
        // Only the first chunk is checked: unrecognized lines later in a log do not stop the import.
        if position.lines == 0
            && let Some(error) = counts.format_error()
        {
            return Err(ApiError::invalid(error));
        }
        if !is_dry_run {
            return self.submit(site.id, batches, counts).await;
        }
        for event in batches.iter().flat_map(|batch| &batch.events) {
            counts.count(event.dropped.map_or(Verdict::Accepted, Verdict::Dropped));
        }
        Ok(counts.into())
    }

    /// Finishes an import and merges its events into their hours. The import can be continued later.
    pub async fn finish(
        &self,
        caller: &ApiCaller,
        domain: &str,
        source: &str,
    ) -> Result<ImportPosition, ApiError> {
        let site = self.site(caller, domain, source)?;
        let command = SiteCommand {
            site: site.id.0,
            change: Some(Change::ImportFinished(Bytes::copy_from_slice(
                source.as_bytes(),
            ))),
        };
        self.router.command(site.id, command)?.applied().await?;
        let cursor = self.cursor(site.id, source).await?;
        self.finish_on_all_nodes(site.id, source, cursor.index)
            .await?;
        Ok(cursor.position)
    }

    fn site(&self, caller: &ApiCaller, domain: &str, source: &str) -> Result<Arc<Site>, ApiError> {
        self.health.require_ready()?;
        check_source(source)?;
        self.access.site(caller, Scope::Write, domain)
    }

    /// Validates the site and the import source in a peer request. An unknown site is rejected as retryable, because it
    /// may be new.
    pub(crate) fn validate_peer_request<'a>(
        &self,
        site: SiteId,
        source: &'a [u8],
    ) -> Result<&'a str, ApiError> {
        let source = str::from_utf8(source)
            .map_err(|_| ApiError::invalid("the import source is not UTF-8"))?;
        check_source(source)?;
        if self.access.site_exists(site) {
            return Ok(source);
        }
        let message = format!("site {site} is not known on this node");
        Err(ApiError::new(ErrorKind::Unavailable, message))
    }

    async fn importer(
        &self,
        site: &Site,
        source: &str,
        chunk: &LogChunk,
    ) -> Result<Importer, ApiError> {
        let domain = site.domain.to_string();
        let rules = self.gateway.site(&domain).ok_or_else(|| {
            let message = format!("site {domain} does not accept events yet");
            ApiError::new(ErrorKind::Unavailable, message)
        })?;
        let options = ImportOptions {
            format: chunk.format.clone(),
            takes_all_hosts: chunk.takes_all_hosts,
            has_line_ids: self.access.metadata_view.is_feature_level_enabled(LEVEL_5),
        };
        if chunk.is_dry_run {
            return Ok(self.gateway.dry_run_importer(rules, options));
        }
        if let Some(reason) = self.gateway.import_rejection(&rules) {
            let message =
                format!("the quota of site {domain} does not allow more events ({reason})");
            return Err(ApiError::new(ErrorKind::Forbidden, message));
        }
        self.ensure_import_key(site.id).await?;
        self.gateway
            .importer(rules, source, options)
            .map_err(ApiError::invalid)
    }

    /// Submits the batches in order and waits for all verdicts.
    async fn submit(
        &self,
        site: SiteId,
        mut batches: Vec<ImportBatch>,
        mut counts: ImportCounts,
    ) -> Result<ImportChunkReceipt, ApiError> {
        for batch in &mut batches {
            mark_rules(&mut batch.events, &self.access.metadata_view);
        }
        let submissions = batches
            .into_iter()
            .map(|batch| self.router.submit(site, batch.events, Some(batch.mark)))
            .collect::<Result<Vec<Submission>, _>>()?;
        for submission in submissions {
            let verdicts = submission.applied().await?.verdicts().ok_or_else(|| {
                let message = "the lines were written, but their counts are unknown; query the import's position";
                ApiError::new(ErrorKind::InDoubt, message)
            })?;
            for verdict in verdicts {
                counts.count(verdict);
            }
        }
        Ok(counts.into())
    }
}

fn check_source(source: &str) -> Result<(), ApiError> {
    if source.is_empty() || source.len() > SOURCE_BYTES_MAX {
        let message = format!("the import source must have 1 to {SOURCE_BYTES_MAX} bytes");
        return Err(ApiError::invalid(message));
    }
    Ok(())
}

//! Imports. Chunks of a file become batches in the partition's log, each marked with its import and position. This
//! file handles access logs.

mod batches;
mod counts;
mod cursor;
mod event_batches;
mod event_file;
mod history;
mod keys;
mod totals;
mod undo;
mod upload;

use std::sync::Arc;

use bytes::Bytes;
use ringtail_access_log::ImportPosition;
use ringtail_api_model::ImportChunkReceipt;
use ringtail_gateway::{Gateway, ImportOptions, Importer, LogPattern, SiteRules};
use ringtail_membership::NodeLifecycle;
use ringtail_metadata::{ImportKind, Scope, Site};
use ringtail_proto::{
    ErrorKind, Feature, SiteId,
    stored::{SiteCommand, site_command::Change},
};
use ringtail_router::{Router, Submission};
use tokio::task::spawn_blocking;

use self::{
    batches::{ImportBatch, build_batches, end_of_lines},
    history::ImportUpdate,
};
use crate::{
    access::{AccessControl, ApiCaller},
    erasure::ErasureService,
    error::ApiError,
    ingest::mark_rules,
    quotas::SharedResource,
    read_path::{LocalReplicas, PeerReplicas},
};

pub(crate) use self::{counts::ImportCounts, undo::undone_sources};

const SOURCE_BYTES_MAX: usize = 128;

/// Imports files, and lists and undoes the imports.
#[derive(Clone)]
pub struct ImportService {
    /// Checks the permissions of callers.
    pub access: AccessControl,
    erasures: ErasureService,
    health: Arc<NodeLifecycle>,
    gateway: Arc<Gateway>,
    router: Router,
    local: LocalReplicas,
    peers: PeerReplicas,
}

/// A chunk of complete lines that follows an import position.
pub struct LogChunk {
    /// The name of the file.
    pub name: Option<String>,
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
        erasures: ErasureService,
        health: Arc<NodeLifecycle>,
        gateway: Arc<Gateway>,
        router: Router,
        local: LocalReplicas,
        peers: PeerReplicas,
    ) -> Self {
        Self {
            access: erasures.access.clone(),
            erasures,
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
        let source = &self.current_source(site.id, source)?;
        let position = self.cursor(site.id, source).await?.position;
        // A log that was imported below feature level 7 is listed when it is seen again, so that it can be undone.
        if position.lines > 0 {
            let update = ImportUpdate {
                is_finished: true,
                ..ImportUpdate::new(ImportKind::AccessLog, source)
            };
            self.ensure_listed(caller, site.id, update).await?;
        }
        Ok(position)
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
        let source = &self.current_source(site.id, source)?;
        let shares = &self.access.shares;
        let _queued = shares.acquire(SharedResource::QueuedImportChunks, caller, Some(site.id))?;
        let _permit = shares
            .wait_for(SharedResource::ImportChunks, caller, Some(site.id))
            .await;
        let position = if chunk.is_dry_run {
            chunk.after
        } else {
            self.cursor(site.id, source).await?.position
        };
        if position != chunk.after {
            let message = format!(
                "import {source} is at line {}, but the chunk follows line {} of a different file or order",
                position.lines, chunk.after.lines
            );
            return Err(ApiError::new(ErrorKind::Conflict, message));
        }
        let importer = self.importer(&site, source, &chunk).await?;
        let mark_source = Bytes::copy_from_slice(source.as_bytes());
        let (is_dry_run, name) = (chunk.is_dry_run, chunk.name.clone());
        let (batches, mut counts) =
            spawn_blocking(move || build_batches(importer, &mark_source, &chunk))
                .await
                .map_err(ApiError::internal)?;
        // Only the first chunk is checked: unrecognized lines later in a log do not stop the import.
        if position.lines == 0
            && let Some(error) = counts.format_error()
        {
            return Err(ApiError::invalid(error));
        }
        if !is_dry_run {
            let mut update = ImportUpdate {
                name: name.as_deref().unwrap_or(source),
                format: counts.form.unwrap_or_default(),
                ..ImportUpdate::new(ImportKind::AccessLog, source)
            };
            batches.iter().for_each(|batch| update.cover(&batch.events));
            self.ensure_listed(caller, site.id, update).await?;
            let receipt = self.submit(site.id, batches, counts).await?;
            update.added = receipt.accepted;
            self.update_listing(caller, site.id, update).await;
            return Ok(receipt);
        }
        batches
            .iter()
            .for_each(|batch| counts.count_unsubmitted(&batch.events));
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
        let source = &self.current_source(site.id, source)?;
        let position = self.make_visible(&site, source).await?;
        if position.lines > 0 {
            let update = ImportUpdate {
                is_finished: true,
                ..ImportUpdate::new(ImportKind::AccessLog, source)
            };
            self.update_listing(caller, site.id, update).await;
        }
        Ok(position)
    }

    /// Merges an import's events into their hours on all replicas.
    async fn make_visible(&self, site: &Site, source: &str) -> Result<ImportPosition, ApiError> {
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
        let rules = self.prepare(site, chunk.is_dry_run).await?;
        let options = ImportOptions {
            format: chunk.format.clone(),
            takes_all_hosts: chunk.takes_all_hosts,
            has_line_ids: self.access.metadata_view.has_feature(Feature::LineIds),
        };
        if chunk.is_dry_run {
            return Ok(self.gateway.dry_run_importer(rules, options));
        }
        self.gateway
            .importer(rules, source, options)
            .map_err(ApiError::invalid)
    }

    /// Returns the site's rules. Unless this is a dry run, it checks the quota and fetches the import key.
    async fn prepare(&self, site: &Site, is_dry_run: bool) -> Result<Arc<SiteRules>, ApiError> {
        let domain = site.domain.to_string();
        let rules = self.gateway.site(&domain).ok_or_else(|| {
            let message = format!("site {domain} does not accept events yet");
            ApiError::new(ErrorKind::Unavailable, message)
        })?;
        if is_dry_run {
            return Ok(rules);
        }
        if let Some(reason) = self.gateway.import_rejection(&rules) {
            let message =
                format!("the quota of site {domain} does not allow more events ({reason})");
            return Err(ApiError::new(ErrorKind::Forbidden, message));
        }
        self.ensure_import_key(site.id).await?;
        Ok(rules)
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
            counts.count_verdicts(submission).await?;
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

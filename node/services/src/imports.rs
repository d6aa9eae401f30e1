//! Imports of access logs: from a client's chunks of lines to marked batches in the partition's log.

mod batches;
mod counts;
mod keys;
mod reached;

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
use tokio::{sync::Semaphore, task::spawn_blocking};

use self::batches::{Batch, batches_of, end_of_lines};
use crate::{
    access::{Access, Caller},
    error::ApiError,
    ingest::mark_rules,
    read_path::{LocalReplicas, PeerReplicas},
};

pub(crate) use self::counts::ImportCounts;

/// Chunks that are worked on at once, on this node.
const CHUNKS_MAX: usize = 8;
const SOURCE_BYTES_MAX: usize = 128;

/// Takes imports.
#[derive(Clone)]
pub struct Imports {
    /// Checks the permissions of callers.
    pub access: Access,
    health: Arc<NodeLifecycle>,
    gateway: Arc<Gateway>,
    router: Router,
    local: LocalReplicas,
    peers: PeerReplicas,
    chunks: Arc<Semaphore>,
}

/// Whole lines that follow a position.
pub struct ImportChunk {
    /// The position in the file after which the chunk begins.
    pub after: ImportPosition,
    /// The lines of the chunk.
    pub bytes: Bytes,
    /// So many of the lines stand before the position, or near it: they say how to read the others.
    pub recalled_lines: usize,
    /// The log format, if the client specified one.
    pub format: Option<LogPattern>,
    /// Lines of other hosts count, too.
    pub takes_all_hosts: bool,
    /// Nothing is stored.
    pub is_trial: bool,
}

impl ImportChunk {
    /// The lines that were imported before, and the new ones.
    fn split(&self) -> (Bytes, Bytes) {
        let mut lines = self.bytes.clone();
        let recalled = lines.split_to(end_of_lines(&lines, self.recalled_lines));
        (recalled, lines)
    }
}

impl Imports {
    pub(crate) fn new(
        access: Access,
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
            chunks: Arc::new(Semaphore::new(CHUNKS_MAX)),
        }
    }

    /// Where an import stands; at the beginning when it is new.
    pub async fn start(
        &self,
        caller: &Caller,
        domain: &str,
        source: &str,
    ) -> Result<ImportPosition, ApiError> {
        let site = self.site(caller, domain, source)?;
        Ok(self.reached(site.id, source).await?.position)
    }

    /// Takes lines, which have to follow where the import stands; answers when they are applied.
    pub async fn lines(
        &self,
        caller: &Caller,
        domain: &str,
        source: &str,
        chunk: ImportChunk,
    ) -> Result<ImportChunkReceipt, ApiError> {
        let site = self.site(caller, domain, source)?;
        let _permit = self.chunks.acquire().await.map_err(ApiError::internal)?;
        let position = match chunk.is_trial {
            true => chunk.after,
            false => self.reached(site.id, source).await?.position,
        };
        if position != chunk.after {
            let message = format!(
                "the import {source} stands at line {}, the lines follow line {} of another file or order",
                position.lines, chunk.after.lines
            );
            return Err(ApiError::new(ErrorKind::Conflict, message));
        }
        let importer = self.importer(&site, source, &chunk).await?;
        let source = Bytes::copy_from_slice(source.as_bytes());
        let is_trial = chunk.is_trial;
        let (batches, mut counts) = spawn_blocking(move || batches_of(importer, &source, &chunk))
            .await
            .map_err(ApiError::internal)?;
        // Later on, some lines of another kind are no reason to stop.
        if position.lines == 0
            && let Some(complaint) = counts.complaint()
        {
            return Err(ApiError::invalid(complaint));
        }
        if !is_trial {
            return self.submit(site.id, batches, counts).await;
        }
        for event in batches.iter().flat_map(|batch| &batch.events) {
            counts.count(event.dropped.map_or(Verdict::Accepted, Verdict::Dropped));
        }
        Ok(counts.into())
    }

    /// Ends an import for now: everything is merged into the hours it belongs to.
    pub async fn finish(
        &self,
        caller: &Caller,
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
        let reached = self.reached(site.id, source).await?;
        self.finish_everywhere(site.id, source, reached.index)
            .await?;
        Ok(reached.position)
    }

    fn site(&self, caller: &Caller, domain: &str, source: &str) -> Result<Arc<Site>, ApiError> {
        self.health.require_ready()?;
        check_source(source)?;
        self.access.site(caller, Scope::Write, domain)
    }

    /// The source of an import as another node names it. Nothing is kept for what is no site, and a site that is not known
    /// here may be news.
    pub(crate) fn checked<'a>(&self, site: SiteId, source: &'a [u8]) -> Result<&'a str, ApiError> {
        let source = str::from_utf8(source).map_err(|_| ApiError::invalid("a source is text"))?;
        check_source(source)?;
        if self.access.knows(site) {
            return Ok(source);
        }
        let message = format!("site {site} is not known here");
        Err(ApiError::new(ErrorKind::Unavailable, message))
    }

    async fn importer(
        &self,
        site: &Site,
        source: &str,
        chunk: &ImportChunk,
    ) -> Result<Importer, ApiError> {
        let domain = site.domain.to_string();
        let rules = self.gateway.site(&domain).ok_or_else(|| {
            let message = format!("site {domain} does not take events yet");
            ApiError::new(ErrorKind::Unavailable, message)
        })?;
        let options = ImportOptions {
            format: chunk.format.clone(),
            takes_all_hosts: chunk.takes_all_hosts,
            has_line_ids: self.access.directory.is_feature_level_enabled(LEVEL_5),
        };
        if chunk.is_trial {
            return Ok(self.gateway.dry_run_importer(rules, options));
        }
        self.agree_on_key(site.id).await?;
        self.gateway
            .importer(rules, source, options)
            .map_err(ApiError::invalid)
    }

    /// Sends the batches in order and waits for all verdicts.
    async fn submit(
        &self,
        site: SiteId,
        mut batches: Vec<Batch>,
        mut counts: ImportCounts,
    ) -> Result<ImportChunkReceipt, ApiError> {
        for batch in &mut batches {
            mark_rules(&mut batch.events, &self.access.directory);
        }
        let submissions = batches
            .into_iter()
            .map(|batch| self.router.submit(site, batch.events, Some(batch.mark)))
            .collect::<Result<Vec<Submission>, _>>()?;
        for submission in submissions {
            let verdicts = submission.applied().await?.verdicts().ok_or_else(|| {
                let message = "the lines are written, but what was counted is not known: ask where the import stands";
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
        let message = format!("a source has 1 to {SOURCE_BYTES_MAX} bytes");
        return Err(ApiError::invalid(message));
    }
    Ok(())
}

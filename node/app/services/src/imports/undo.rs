//! Undoing an import of events is an erasure whose subject is the import's source. The site's rules exclude that source
//! permanently, so a later import of the same file gets another one.

use std::collections::{BTreeMap, BTreeSet};

use ringtail_access_log::default_source;
use ringtail_analytics::RuleSet;
use ringtail_api_model::{ImportDocument, ImportState};
use ringtail_metadata::{
    Erasure, ErasureLocation, ErasureStage, ErasureSubject, ImportKind, ImportRecord, MetadataView,
    Scope,
};
use ringtail_proto::{ErrorKind, SiteId, subject_hash};

use super::{ImportService, history::document};
use crate::{access::ApiCaller, admin::AUDIT_REASON, error::ApiError};

/// The time without a response after which an undo no longer waits for a node. The node catches up when it returns.
const DOWN_AFTER_MS: i64 = 15_000;

/// The undos of a site, by the hashes of their sources.
#[derive(Default)]
pub(super) struct UndoProgress {
    excluded: BTreeSet<u64>,
    running: BTreeSet<u64>,
    failures: BTreeMap<u64, String>,
}

impl UndoProgress {
    /// Returns the state of an import, and the reason why its undo has failed.
    pub(super) fn state_of(&self, import: &ImportRecord) -> (ImportState, Option<String>) {
        let source = source_hash(&import.source);
        if self.running.contains(&source) {
            return (ImportState::Undoing, None);
        }
        if import.is_removed || self.excluded.contains(&source) {
            return (ImportState::Undone, None);
        }
        let state = if import.is_finished {
            ImportState::Finished
        } else {
            ImportState::Unfinished
        };
        (state, self.failures.get(&source).cloned())
    }
}

impl ImportService {
    /// Starts to undo an import. Repeating the request returns its state.
    pub async fn undo(
        &self,
        caller: &ApiCaller,
        domain: &str,
        id: &str,
    ) -> Result<ImportDocument, ApiError> {
        let metadata = &self.erasures.metadata;
        metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?;
        let imports = self.records(site.id)?;
        let import = imports.iter().find(|it| id.parse() == Ok(it.id)).cloned();
        let mut import = import.ok_or_else(|| {
            ApiError::new(ErrorKind::NotFound, format!("there is no import {id:?}"))
        })?;
        match self.undo_progress(site.id)?.state_of(&import.record).0 {
            ImportState::Undoing | ImportState::Undone => {}
            _ if import.record.kind.has_events() => {
                let copies = imports
                    .iter()
                    .filter(|it| it.id > import.id && is_copy(&it.record, &import.record));
                let sources = copies
                    .chain([&import])
                    .map(|it| source_hash(&it.record.source))
                    .collect();
                self.erasures.erase_imports(caller, &site, sources).await?;
            }
            _ => {
                self.remove_totals(&site, &import.record.source).await?;
                let remove = |record| ImportRecord {
                    is_removed: true,
                    ..record
                };
                import = metadata
                    .update_record(site.id, import.id, remove, &caller.actor(), AUDIT_REASON)
                    .await?;
            }
        }
        Ok(document(import, &self.undo_progress(site.id)?))
    }

    /// Returns the source under which a file is imported now. Fails during an undo, because the old generation would
    /// still decide which events are duplicates.
    pub(super) fn current_source(&self, site: SiteId, requested: &str) -> Result<String, ApiError> {
        let undos = self.undo_progress(site)?;
        if !undos.running.is_empty() {
            let message = "an import of this site is being undone; try again when the list of imports shows it as undone";
            return Err(ApiError::new(ErrorKind::Conflict, message));
        }
        let mut source = requested.to_owned();
        while undos.excluded.contains(&source_hash(&source)) {
            source = default_source(source.as_bytes());
        }
        Ok(source)
    }

    pub(super) fn undo_progress(&self, site: SiteId) -> Result<UndoProgress, ApiError> {
        let view = &self.access.metadata_view;
        let mut undos = UndoProgress::default();
        for erasure in view.erasures().iter().filter(|it| it.site == site) {
            let ErasureSubject::Imports(sources) = &erasure.subject else {
                continue;
            };
            if let ErasureStage::Rejected(reason) = &erasure.stage {
                undos
                    .failures
                    .extend(sources.iter().map(|source| (*source, reason.clone())));
            } else if erasure.is_open() && !self.is_out_of_archive(erasure) {
                undos.running.extend(sources);
            }
        }
        undos.excluded = undone_sources(view, site)?;
        Ok(undos)
    }

    /// Returns true if no running node can still export the erased events.
    fn is_out_of_archive(&self, erasure: &Erasure) -> bool {
        let last_response = |node| self.erasures.node_health.last_response_time(node);
        let now_ms = last_response(self.local.node()).map_or(0, |now| now.0);
        let nodes = self.access.metadata_view.nodes();
        nodes.iter().filter(|node| node.is_member()).all(|node| {
            erasure.is_cleared(node.id, ErasureLocation::Archive)
                || last_response(node.id).is_none_or(|last| last.0 < now_ms - DOWN_AFTER_MS)
        })
    }
}

/// Returns the hashes of the sources that the site's serving generation excludes.
pub(crate) fn undone_sources(view: &MetadataView, site: SiteId) -> Result<BTreeSet<u64>, ApiError> {
    let Some(generations) = view.generation_set(site) else {
        return Ok(BTreeSet::new());
    };
    let rules =
        RuleSet::decode_or_default(&generations.serving.rules).map_err(ApiError::internal)?;
    Ok(rules.excluded_imports().collect())
}

/// Returns true if a later import read the same events in another form. They would replace the undone ones.
fn is_copy(later: &ImportRecord, original: &ImportRecord) -> bool {
    // An order is a duplicate even if its amount differs. A log line is a duplicate only if its content is equal.
    if original.kind == ImportKind::Events {
        return later.digest.is_some() && later.digest == original.digest;
    }
    later.count == 0
        && later.span.is_some()
        && (later.kind, later.span) == (original.kind, original.span)
}

fn source_hash(source: &str) -> u64 {
    subject_hash::import(source.as_bytes())
}

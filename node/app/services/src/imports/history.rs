//! The list of a site's imports.

use std::collections::BTreeMap;

use ringtail_api_model::{ImportDocument, ImportList, ImportedFileKind};
use ringtail_metadata::{ImportKind, ImportRecord, Scope, Stored};
use ringtail_proto::{Event, Feature, SiteId, UnixMillis};

use super::{ImportService, undo::UndoProgress};
use crate::{access::ApiCaller, error::ApiError, wire::api_time};

/// The progress that one request has made. See [`ImportRecord`] for the fields.
#[derive(Clone, Copy)]
pub(super) struct ImportUpdate<'a> {
    pub(super) source: &'a str,
    pub(super) kind: ImportKind,
    pub(super) name: &'a str,
    pub(super) format: &'a str,
    /// The number of new events, or the number of all rows of a file of totals.
    pub(super) added: u64,
    pub(super) span: Option<(UnixMillis, UnixMillis)>,
    pub(super) digest: Option<u64>,
    pub(super) options: &'a [(&'static str, String)],
    pub(super) is_finished: bool,
}

impl<'a> ImportUpdate<'a> {
    pub(super) const fn new(kind: ImportKind, source: &'a str) -> Self {
        Self {
            source,
            kind,
            name: source,
            format: "",
            added: 0,
            digest: None,
            options: &[],
            span: None,
            is_finished: false,
        }
    }

    /// Extends the span to the times of the events.
    pub(super) fn cover(&mut self, events: &[Event]) {
        let times = events.iter().filter_map(|event| event.time);
        self.span = times
            .map(|time| (time, time))
            .chain(self.span)
            .reduce(join_spans);
    }

    fn apply(&self, record: &mut ImportRecord) {
        record.count = if self.kind.has_events() {
            record.count.saturating_add(self.added)
        } else {
            record.count.max(self.added)
        };
        record.span = record.span.into_iter().chain(self.span).reduce(join_spans);
        record.digest = self.digest;
        for (name, value) in self.options {
            record
                .options
                .entry((*name).to_owned())
                .or_insert_with(|| value.clone());
        }
        record.is_finished = self.is_finished;
        record.is_removed = false;
    }
}

impl ImportService {
    /// Returns the site's imports, newest first.
    pub async fn list(&self, caller: &ApiCaller, domain: &str) -> Result<ImportList, ApiError> {
        self.erasures.metadata.read_barrier().await?;
        let site = self.access.site(caller, Scope::Admin, domain)?.id;
        let undos = self.undo_progress(site)?;
        let imports = self.records(site)?.into_iter().rev();
        Ok(ImportList {
            imports: imports.map(|import| document(import, &undos)).collect(),
        })
    }

    pub(super) fn records(&self, site: SiteId) -> Result<Vec<Stored<ImportRecord>>, ApiError> {
        Ok(self.access.metadata_view.records(site).all()?)
    }

    /// Fails if the file was imported with other options, because its events would be doubled or stay unchanged.
    pub(super) fn check_options(
        &self,
        site: SiteId,
        update: ImportUpdate<'_>,
    ) -> Result<(), ApiError> {
        let imports = self.records(site)?;
        let Some(earlier) = imports.iter().find(|it| it.record.source == update.source) else {
            return Ok(());
        };
        for (name, value) in update.options {
            if let Some(used) = earlier.record.options.get(*name).filter(|it| *it != value) {
                return Err(ApiError::invalid(format!(
                    "this file was already imported with the {name} {used}; to use {value}, undo import {} first",
                    earlier.id
                )));
            }
        }
        Ok(())
    }

    /// Adds an import to the list or updates it, and returns its id.
    pub(super) async fn record_progress(
        &self,
        caller: &ApiCaller,
        site: SiteId,
        update: ImportUpdate<'_>,
    ) -> Result<String, ApiError> {
        let new = ImportRecord {
            source: update.source.to_owned(),
            kind: update.kind,
            name: ImportRecord::label(update.name),
            format: ImportRecord::label(update.format),
            count: 0,
            digest: None,
            options: BTreeMap::new(),
            span: None,
            is_finished: false,
            is_removed: false,
        };
        let (metadata, actor) = (&self.erasures.metadata, caller.actor());
        let id = metadata
            .upsert_import(site, &new, |record| update.apply(record), &actor)
            .await?;
        Ok(id.to_string())
    }

    /// Lists an import before its first events are stored, so that it can always be undone. Returns its id, or `None`
    /// below feature level 7.
    pub(super) async fn ensure_listed(
        &self,
        caller: &ApiCaller,
        site: SiteId,
        update: ImportUpdate<'_>,
    ) -> Result<Option<String>, ApiError> {
        if !self
            .access
            .metadata_view
            .has_feature(Feature::ImportRecords)
        {
            return Ok(None);
        }
        let mut imports = self.records(site)?.into_iter();
        match imports
            .find(|it| (it.record.kind, &*it.record.source) == (update.kind, update.source))
        {
            Some(known) => Ok(Some(known.id.to_string())),
            None => self.record_progress(caller, site, update).await.map(Some),
        }
    }

    /// Updates the list after events were stored. A failure is only logged, because a repeated request would count
    /// those events as duplicates and could not correct the list.
    pub(super) async fn update_listing(
        &self,
        caller: &ApiCaller,
        site: SiteId,
        update: ImportUpdate<'_>,
    ) {
        if self
            .access
            .metadata_view
            .has_feature(Feature::ImportRecords)
            && let Err(error) = self.record_progress(caller, site, update).await
        {
            tracing::warn!(%site, %error, "cannot update the list of imports");
        }
    }
}

pub(super) fn document(import: Stored<ImportRecord>, undos: &UndoProgress) -> ImportDocument {
    let record = import.record;
    let (state, undo_error) = undos.state_of(&record);
    ImportDocument {
        id: import.id.to_string(),
        kind: match record.kind {
            ImportKind::Events => ImportedFileKind::Events,
            ImportKind::AccessLog => ImportedFileKind::AccessLog,
            ImportKind::Plausible => ImportedFileKind::Plausible,
            ImportKind::Ga4 => ImportedFileKind::Ga4,
        },
        name: record.name,
        format: record.format,
        started: api_time(import.made_at),
        count: record.count,
        from: record.span.map(|(from, _)| api_time(from)),
        to: record.span.map(|(_, to)| api_time(to)),
        state,
        undo_error,
    }
}

fn join_spans<T: Ord>(one: (T, T), other: (T, T)) -> (T, T) {
    (one.0.min(other.0), one.1.max(other.1))
}

//! The import of a file of events, one chunk per request.

use std::collections::VecDeque;

use bytes::Bytes;
use jiff::tz::TimeZone;
use ringtail_access_log::default_source;
use ringtail_api_model::{
    EventChunkParameters, EventChunkReceipt, ImportChunkReceipt, LineProblemDocument,
};
use ringtail_event_file::FileOptions;
use ringtail_gateway::{EventFileChunk, EventFileImporter};
use ringtail_metadata::{ImportKind, Scope, Site};
use ringtail_proto::{CurrencyCode, ErrorKind, Event, Feature};
use ringtail_router::Submission;
use ringtail_table::{Notation, TableError};

use super::{
    ImportCounts, ImportService, check_source, event_batches::EventBatches, history::ImportUpdate,
    upload::Upload,
};
use crate::{access::ApiCaller, error::ApiError, ingest::mark_rules, quotas::SharedResource};

/// The maximum number of batches that wait for their verdicts. It leaves room for the site's live events.
const PENDING_BATCHES_MAX: usize = 8;

/// The work of one request.
struct ChunkImport<'a> {
    service: &'a ImportService,
    caller: &'a ApiCaller,
    site: &'a Site,
    upload: Upload,
    update: ImportUpdate<'a>,
    is_dry_run: bool,
    pending: VecDeque<Submission>,
    counts: ImportCounts,
}

impl ImportService {
    /// Imports a chunk and returns once its events are applied. Repeating a request adds nothing.
    pub async fn import_events(
        &self,
        caller: &ApiCaller,
        request: &EventChunkParameters,
        bytes: Bytes,
    ) -> Result<EventChunkReceipt, ApiError> {
        self.health.require_ready()?;
        let site = self.access.site(caller, Scope::Write, &request.site)?;
        self.access
            .metadata_view
            .check_feature(Feature::EventFiles)?;
        let shares = &self.access.shares;
        let _queued = shares.acquire(SharedResource::QueuedImportChunks, caller, Some(site.id))?;
        let _permit = shares
            .wait_for(SharedResource::ImportChunks, caller, Some(site.id))
            .await;
        let importer = self.event_importer(&site, request).await?;
        let upload = self.open_upload(&site, request, &bytes).await?;
        let batches = EventBatches::spawn(importer, bytes, upload.file.clone(), request.last);
        let source = upload.source.clone();
        let import = ChunkImport {
            service: self,
            caller,
            site: &site,
            upload,
            update: ImportUpdate {
                name: &request.name,
                ..ImportUpdate::new(ImportKind::Events, &source)
            },
            is_dry_run: request.dry_run,
            pending: VecDeque::new(),
            counts: ImportCounts::default(),
        };
        import.run(batches).await
    }

    /// Continues an upload, or starts one. Files with the same first chunk belong to the same import.
    async fn open_upload(
        &self,
        site: &Site,
        request: &EventChunkParameters,
        bytes: &[u8],
    ) -> Result<Upload, ApiError> {
        let Some(cursor) = &request.cursor else {
            self.erasures.metadata.read_barrier().await?;
            let source =
                self.current_source(site.id, &format!("events-{}", default_source(bytes)))?;
            let position = self.cursor(site.id, &source).await?.position;
            return Ok(Upload::new(source, position));
        };
        let upload = Upload::decode(cursor)?;
        check_source(&upload.source)?;
        if self.current_source(site.id, &upload.source)? == upload.source {
            Ok(upload)
        } else {
            Err(ApiError::new(
                ErrorKind::Conflict,
                "the import was undone while it was running",
            ))
        }
    }

    async fn event_importer(
        &self,
        site: &Site,
        request: &EventChunkParameters,
    ) -> Result<EventFileImporter, ApiError> {
        let rules = self.prepare(site, request.dry_run).await?;
        let currency = request.currency.as_ref().map(|code| {
            CurrencyCode::parse(code.as_bytes())
                .ok_or_else(|| ApiError::invalid("the currency must be a code such as EUR"))
        });
        let date_order = request.date_order.as_deref().map(str::parse).transpose();
        let decimal_mark = request.decimal_mark.as_deref().map(str::parse).transpose();
        let options = FileOptions {
            zone: TimeZone::get(&site.timezone).map_err(ApiError::internal)?,
            notation: Notation {
                date_order: date_order.map_err(ApiError::invalid)?,
                decimal_mark: decimal_mark.map_err(ApiError::invalid)?,
            },
            currency: currency.transpose()?,
            site_currency: rules.config().reporting_currency(),
            has_order_records: rules.has_order_records(),
        };
        let importer = self.gateway.event_file_importer(
            rules,
            options,
            ringtail_totals::country_code,
            request.dry_run,
        );
        importer.map_err(ApiError::invalid)
    }
}

impl ChunkImport<'_> {
    async fn run(mut self, mut batches: EventBatches) -> Result<EventChunkReceipt, ApiError> {
        // Nothing is stored before the first events have shown that the file is readable.
        let first = if self.upload.has_events {
            None
        } else {
            Some(self.begin(batches.outcome().await?).await?)
        };
        while let Some(events) = batches.next().await {
            self.submit(events).await?;
        }
        let chunk = match first {
            Some(chunk) => chunk,
            None => batches.outcome().await?,
        };
        self.upload.digest = self.upload.digest.wrapping_add(chunk.tally.digest);
        self.upload.file = Some(chunk.end.cursor.clone());
        self.wait_for_verdicts(0).await?;
        // The next chunk's batches record the progress. The last chunk needs a mark of its own.
        if chunk.end.is_finished {
            self.submit(Vec::new()).await?;
            self.wait_for_verdicts(0).await?;
        }
        self.conclude(&chunk).await
    }

    async fn begin(&mut self, chunk: EventFileChunk) -> Result<EventFileChunk, ApiError> {
        check_readable(&chunk)?;
        self.upload.has_events = chunk.tally.events > 0;
        self.update.format = chunk.end.cursor.format();
        let options = chunk.end.cursor.applied_options();
        let update = ImportUpdate {
            options: &options,
            ..self.update
        };
        self.service.check_options(self.site.id, update)?;
        if self.upload.has_events && !self.is_dry_run {
            self.upload.import = self
                .service
                .ensure_listed(self.caller, self.site.id, update)
                .await?;
        }
        Ok(chunk)
    }

    fn is_storing(&self) -> bool {
        !self.is_dry_run && self.upload.import.is_some() && !self.upload.is_in_imported_prefix()
    }

    async fn submit(&mut self, mut events: Vec<Event>) -> Result<(), ApiError> {
        if !self.is_storing() {
            self.counts.count_unsubmitted(&events);
            return Ok(());
        }
        self.wait_for_verdicts(PENDING_BATCHES_MAX - 1).await?;
        self.update.cover(&events);
        mark_rules(&mut events, &self.service.access.metadata_view);
        let mark = self.upload.next_mark(events.len());
        self.pending.push_back(
            self.service
                .router
                .submit(self.site.id, events, Some(mark))?,
        );
        Ok(())
    }

    async fn wait_for_verdicts(&mut self, pending_max: usize) -> Result<(), ApiError> {
        while self.pending.len() > pending_max
            && let Some(submission) = self.pending.pop_front()
        {
            self.counts.count_verdicts(submission).await?;
        }
        Ok(())
    }

    /// Updates the list, finishes the import after its last chunk, and returns the receipt.
    async fn conclude(mut self, chunk: &EventFileChunk) -> Result<EventChunkReceipt, ApiError> {
        let mut receipt = receipt(chunk, std::mem::take(&mut self.counts).into());
        self.upload.compare_prefix(&chunk.end, &mut receipt);
        let is_finished = chunk.end.is_finished && self.upload.file.is_some();
        let options = chunk.end.cursor.applied_options();
        let update = ImportUpdate {
            added: receipt.accepted,
            digest: is_finished.then_some(self.upload.digest),
            options: &options,
            is_finished,
            ..self.update
        };
        // A later chunk can be the first that depends on an option.
        self.service.check_options(self.site.id, update)?;
        if self.is_storing() {
            self.service
                .update_listing(self.caller, self.site.id, update)
                .await;
            if is_finished {
                self.service
                    .make_visible(self.site, &self.upload.source)
                    .await?;
            }
        }
        receipt.next = (!is_finished)
            .then(|| self.upload.next_chunk())
            .transpose()?;
        receipt.import = self.upload.import;
        Ok(receipt)
    }
}

/// Fails if more than three quarters of the records are invalid.
fn check_readable(chunk: &EventFileChunk) -> Result<(), ApiError> {
    let (invalid, records) = (chunk.tally.invalid(), chunk.tally.records());
    match chunk
        .tally
        .errors
        .first()
        .filter(|_| invalid * 4 > records * 3)
    {
        None => Ok(()),
        Some(first) => Err(ApiError::invalid(format!(
            "{first} ({invalid} of {records} records are invalid in the format \"{}\", so nothing was imported)",
            chunk.end.cursor.format()
        ))),
    }
}

fn receipt(chunk: &EventFileChunk, mut verdicts: ImportChunkReceipt) -> EventChunkReceipt {
    for (reason, count) in &chunk.tally.skipped {
        *verdicts.dropped.entry((*reason).to_owned()).or_default() += count;
    }
    let document = |problem: &TableError| LineProblemDocument {
        line: problem.line,
        cause: problem.cause.clone(),
    };
    EventChunkReceipt {
        import: None,
        format: chunk.end.cursor.format().to_owned(),
        next: None,
        accepted: verdicts.accepted,
        duplicates: verdicts.duplicates,
        dropped: verdicts.dropped,
        errors: chunk.tally.errors.iter().map(document).collect(),
        warnings: chunk.tally.warnings.iter().map(document).collect(),
        ignored_columns: chunk.end.ignored_columns.clone(),
    }
}

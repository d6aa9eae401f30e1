//! Turns chunks of an event file into events with their original times.

mod content_ids;
mod digest;
mod hits;
mod stated_fields;
mod tally;

use std::sync::Arc;

use ringtail_event_file::{ChunkEnd, FileCursor, FileOptions, FileRecord, read_chunk};
use ringtail_proto::{DropReason, Event, EventFlags, UnixMillis};
use ringtail_table::TableError;

pub use self::tally::RecordTally;
use self::{content_ids::ContentIds, stated_fields::StatedFields, tally::RecordRejection};
use super::keys::ImportKeys;
use crate::{
    Gateway, Hit, SaltsError, SiteRules, enricher::EnrichMode, ignored_fields::OptionalField,
    pipeline, request_context::RequestContext, steps::limits, worker_cache::WorkerCache,
};

/// Returns the code of a country that is given by its code or its name.
type CountryLookup = fn(&str) -> Option<&'static str>;

/// Reads one chunk of an event file for a site.
pub struct EventFileImporter {
    gateway: Arc<Gateway>,
    site: Arc<SiteRules>,
    options: FileOptions,
    keys: ImportKeys,
    country_code: CountryLookup,
}

/// The result of a chunk, apart from its events.
#[derive(Debug)]
pub struct EventFileChunk {
    /// The position after the chunk.
    pub end: ChunkEnd,
    /// The outcomes of its records.
    pub tally: RecordTally,
}

/// The state that the records of a chunk share.
struct RecordEnricher<'a> {
    importer: &'a EventFileImporter,
    cache: &'a mut WorkerCache,
    now: UnixMillis,
    ids: ContentIds,
    stated: StatedFields,
    tally: RecordTally,
}

impl Gateway {
    /// Creates an importer for a chunk. A dry run uses keys that are not stored.
    ///
    /// # Errors
    ///
    /// Returns a [`SaltsError`] if the site's import key cannot be stored.
    pub fn event_file_importer(
        self: &Arc<Self>,
        site: Arc<SiteRules>,
        options: FileOptions,
        country_code: CountryLookup,
        is_dry_run: bool,
    ) -> Result<EventFileImporter, SaltsError> {
        let keys = if is_dry_run {
            ImportKeys::random()
        } else {
            ImportKeys::load(&self.enricher, site.id())?
        };
        Ok(EventFileImporter {
            gateway: Arc::clone(self),
            site,
            options,
            keys,
            country_code,
        })
    }
}

impl EventFileImporter {
    /// Passes the events of a chunk to `sink`. This is CPU-bound, so run it outside the threads that serve requests.
    ///
    /// # Errors
    ///
    /// See [`read_chunk`].
    pub fn read(
        &self,
        chunk: &[u8],
        cursor: Option<FileCursor>,
        is_last: bool,
        sink: &mut dyn FnMut(Event),
    ) -> Result<EventFileChunk, TableError> {
        let enricher = &self.gateway.enricher;
        enricher.caches.with(|cache| {
            cache.site = Some((self.site.domain().into(), self.site.clone()));
            let mut records = RecordEnricher {
                importer: self,
                cache,
                now: enricher.clock.now(),
                ids: ContentIds::new(&self.site),
                stated: StatedFields::new(self.country_code),
                tally: RecordTally::default(),
            };
            let end = read_chunk(
                chunk,
                cursor,
                is_last,
                &self.options,
                &mut |line, record| match records.convert(line, record) {
                    Ok(event) => {
                        records.tally.count(&event);
                        sink(event);
                    }
                    Err(rejection) => records.tally.reject(line, rejection),
                },
            )?;
            let mut tally = records.tally;
            tally.errors.sort_by_key(|error| error.line);
            enricher.counters.hits.event_file.increment(tally.records());
            Ok(EventFileChunk { end, tally })
        })
    }
}

impl RecordEnricher<'_> {
    fn convert(&mut self, line: u64, record: FileRecord<'_>) -> Result<Event, RecordRejection> {
        let EventFileImporter { site, options, .. } = self.importer;
        match record {
            FileRecord::Skipped(reason) => Err(RecordRejection::Skipped(reason)),
            FileRecord::Invalid(cause) => Err(cause.into()),
            FileRecord::Warning(cause) => Err(RecordRejection::Warning(cause)),
            FileRecord::Api(json) => {
                let context = RequestContext::default();
                self.enrich(
                    line,
                    hits::from_json(json, site.domain(), &context, options)?,
                    0,
                )
            }
            FileRecord::Event(stated) => {
                let mut hit = hits::from_event(&stated, site.domain())?;
                if let Some(uncorrected) = &stated.uncorrected {
                    let uncorrected = hits::from_event(uncorrected, site.domain())?;
                    hit.id = uncorrected
                        .id
                        .or_else(|| Some(self.ids.next(&uncorrected, stated.sequence)));
                }
                let mut event = self.enrich(line, hit, stated.sequence)?;
                self.stated.apply(&stated, &mut event)?;
                let mut excluded = site.config().excluded_countries.iter();
                if excluded.any(|code| code == event.geo.country.as_str()) {
                    Err(RecordRejection::Skipped(DropReason::ExcludedCountry.name()))
                } else {
                    Ok(event)
                }
            }
        }
    }

    fn enrich(
        &mut self,
        line: u64,
        mut hit: Hit<'_>,
        sequence: u64,
    ) -> Result<Event, RecordRejection> {
        // A live event is kept without its revenue. A file can be corrected, but only if the event is not stored.
        if hit.ignored_fields.contains(OptionalField::Revenue) {
            return Err("revenue: must have a valid amount and currency"
                .to_owned()
                .into());
        }
        hit.signals.consent.get_or_insert(true);
        hit.is_tested_for_bots = !hit.user_agent.is_empty();
        hit.id = hit.id.or_else(|| Some(self.ids.next(&hit, sequence)));
        let (key, previous) = self.importer.keys.at(hit.time.unwrap_or(self.now));
        let (enricher, mode) = (
            &self.importer.gateway.enricher,
            EnrichMode::EventImport { key, previous },
        );
        let enriched = pipeline::enrich(enricher, self.cache, &hit, self.now, mode);
        let mut enriched = enriched.map_err(|reason| match limits::explain(&hit, reason) {
            Some((field, problem)) => format!("{field}: {problem}").into(),
            None => RecordRejection::Skipped(reason.name()),
        })?;
        self.tally.warn(line, enriched.ignored_fields);
        enriched.event.flags.0 |= EventFlags::NAMES_LINE | EventFlags::FROM_EVENT_FILE;
        Ok(enriched.event)
    }
}

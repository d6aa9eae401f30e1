//! Turns chunks of an access log into events with their original times.

mod event_file;
mod keys;
mod repeat_counter;

use std::{borrow::Cow, collections::BTreeMap, net::IpAddr, sync::Arc};

use ringtail_access_log::{Line, LogPattern, LogReader, ParseError};
use ringtail_proto::{DropReason, Event, EventFlags, UnixMillis};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

pub use self::event_file::{EventFileChunk, EventFileImporter, RecordTally};
use self::{keys::ImportKeys, repeat_counter::RepeatCounter};
use crate::{
    Hit, SaltsError, SiteRules,
    enricher::{EnrichMode, Enricher},
    event_ids::log_line_id,
    gateway::Gateway,
    pipeline,
    worker_cache::WorkerCache,
};

/// The maximum number of other hosts that are reported by name. The rest are only counted.
const OTHER_HOSTS_MAX: usize = 100;
/// The maximum number of equal lines with one timestamp that are identified by their repeat count. Further ones come
/// from a machine and are identified by their line number.
const REPEATS_MAX: u32 = 100;

/// One import into one site.
pub struct Importer {
    gateway: Arc<Gateway>,
    site: Arc<SiteRules>,
    options: ImportOptions,
    keys: ImportKeys,
    source: u64,
    reader: LogReader,
    repeat_counter: RepeatCounter,
    other_hosts: BTreeMap<String, u64>,
    /// The last host that was looked up, and whether it belongs to the site.
    last_host: (String, bool),
    /// A reusable buffer for the fields of a line that are hashed.
    hash_input: Vec<u8>,
}

/// Options for reading the lines of an import.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// The format of the lines. If it is `None`, the format is detected.
    pub format: Option<LogPattern>,
    /// True if lines of other hosts also count for this site.
    pub takes_all_hosts: bool,
    /// True if events are flagged as having ids derived from their lines. Every node must support that flag.
    pub has_line_ids: bool,
}

/// The result of a chunk. Every line either becomes an event or is skipped.
#[derive(Debug, Default)]
pub struct ImportChunk {
    /// The page views in line order. A bot's page view has its drop reason set and is submitted to be stored for
    /// reprocessing; its verdict reports the drop.
    pub events: Vec<Event>,
    /// The line index of each event within the chunk.
    pub event_lines: Vec<u32>,
    /// The index of each skipped line within the chunk, with the reason.
    pub skipped: Vec<(u32, LineSkipReason)>,
    /// The number of lines in the chunk.
    pub lines: u32,
}

/// The reason why a line does not become an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineSkipReason {
    /// The line is empty.
    Blank,
    /// The line is a comment, a directive or a header.
    Comment,
    /// The request was for another host.
    OtherHost,
    /// The request is not counted.
    Dropped(DropReason),
}

impl LineSkipReason {
    /// Returns the name used in responses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Blank => "blank",
            Self::Comment => "comment",
            Self::OtherHost => "other_host",
            Self::Dropped(reason) => reason.name(),
        }
    }

    /// Returns true if the line should describe a request but could not be parsed.
    #[must_use]
    pub const fn is_parse_error(self) -> bool {
        matches!(
            self,
            Self::Dropped(DropReason::Malformed | DropReason::TooLong)
        )
    }
}

impl From<ParseError> for LineSkipReason {
    fn from(error: ParseError) -> Self {
        match error {
            ParseError::Blank => Self::Blank,
            ParseError::Comment => Self::Comment,
            ParseError::Malformed => Self::Dropped(DropReason::Malformed),
            ParseError::TooLong => Self::Dropped(DropReason::TooLong),
        }
    }
}

impl Importer {
    fn new(
        gateway: Arc<Gateway>,
        site: Arc<SiteRules>,
        source: &str,
        keys: ImportKeys,
        options: ImportOptions,
    ) -> Self {
        Self {
            gateway,
            site,
            keys,
            source: xxh3_64(source.as_bytes()),
            reader: LogReader::new(options.format.clone()),
            options,
            repeat_counter: RepeatCounter::default(),
            other_hosts: BTreeMap::new(),
            last_host: (String::new(), true),
            hash_input: Vec::new(),
        }
    }

    /// Returns the name of the log format, once a line has been parsed.
    #[must_use]
    pub const fn format(&self) -> Option<&'static str> {
        self.reader.format()
    }

    /// Describes the fields that an unparsed line is missing, if that can be determined.
    #[must_use]
    pub fn missing_fields(&self, line: &[u8]) -> Option<String> {
        self.reader.missing_fields(line)
    }

    /// Returns true if event ids are derived from their lines.
    #[must_use]
    pub const fn has_line_ids(&self) -> bool {
        self.options.has_line_ids
    }

    /// Returns the hosts whose lines were skipped, with the number of lines of each.
    #[must_use]
    pub const fn other_hosts(&self) -> &BTreeMap<String, u64> {
        &self.other_hosts
    }

    /// Reads lines that were already imported, to restore the state that later lines depend on: the column names and
    /// the repeat counts.
    pub fn replay(&mut self, lines: &[u8]) {
        for line in split_lines(lines) {
            if let Ok(line) = self.reader.read(line)
                && line.is_page_view()
                && self.accepts_host(&line.host)
            {
                self.identify(&line);
            }
        }
        self.other_hosts.clear();
    }

    /// Converts complete lines to events. `first_line` is the one-based number of the first line in the log. This is
    /// CPU-bound and takes no locks, so run it outside the threads that serve requests.
    #[must_use]
    pub fn enrich(&mut self, lines: &[u8], first_line: u64) -> ImportChunk {
        let gateway = Arc::clone(&self.gateway);
        let enricher = &gateway.enricher;
        enricher.caches.with(|cache| {
            cache.site = Some((self.site.domain().into(), self.site.clone()));
            let mut chunk = ImportChunk::default();
            for line in split_lines(lines) {
                let number = first_line.saturating_add(u64::from(chunk.lines));
                match self.read(enricher, cache, line, number) {
                    Ok(event) => {
                        chunk.events.push(event);
                        chunk.event_lines.push(chunk.lines);
                    }
                    Err(skip_reason) => chunk.skipped.push((chunk.lines, skip_reason)),
                }
                chunk.lines += 1;
            }
            enricher
                .counters
                .hits
                .access_log
                .increment(u64::from(chunk.lines));
            chunk
        })
    }

    fn read(
        &mut self,
        enricher: &Enricher,
        cache: &mut WorkerCache,
        line: &[u8],
        number: u64,
    ) -> Result<Event, LineSkipReason> {
        let read = self.reader.read(line).map_err(LineSkipReason::from);
        let read = read.and_then(|line| {
            if line.is_page_view() {
                Ok(line)
            } else {
                Err(LineSkipReason::Dropped(DropReason::NotAPageview))
            }
        });
        let line = read.inspect_err(|skip_reason| {
            if let LineSkipReason::Dropped(reason) = skip_reason {
                enricher.counters.dropped(*reason, 1);
            }
        })?;
        if !self.accepts_host(&line.host) {
            return Err(LineSkipReason::OtherHost);
        }
        let identity = self.identify(&line);
        let (key, previous) = self.keys.at(line.time);
        let mut hit = self.hit(&line);
        hit.id = Some(match identity.repeats {
            ..REPEATS_MAX => log_line_id(key, identity.digest, identity.repeats.into()),
            _ => log_line_id(key, identity.digest ^ u128::from(self.source), number),
        });
        // Offset the times so that one client's views with the same timestamp stay in line order.
        let rest_of_second = 999 - line.time.0.rem_euclid(1_000);
        let offset_ms = i64::from(identity.views).min(rest_of_second);
        hit.time = Some(UnixMillis(line.time.0.saturating_add(offset_ms)));
        let mode = EnrichMode::Import { key, previous };
        let enriched = pipeline::enrich(enricher, cache, &hit, enricher.clock.now(), mode);
        let mut event = enriched.map_err(LineSkipReason::Dropped)?.event;
        if self.options.has_line_ids {
            event.flags.0 |= EventFlags::NAMES_LINE;
        }
        Ok(event)
    }

    /// Counts a page view among those with the same timestamp.
    fn identify(&mut self, line: &Line<'_>) -> ViewIdentity {
        let hash_input = &mut self.hash_input;
        hash_input.clear();
        match line.address {
            Some(IpAddr::V4(address)) => hash_input.extend(address.octets()),
            Some(IpAddr::V6(address)) => hash_input.extend(address.octets()),
            None => hash_input.extend(line.name.as_bytes()),
        }
        let separator = 0xff;
        hash_input.push(separator);
        hash_input.extend(line.user_agent.as_deref().unwrap_or_default().as_bytes());
        let views = self.repeat_counter.count(line.time, xxh3_64(hash_input));
        hash_input.push(separator);
        hash_input.extend(line.time.0.to_le_bytes());
        hash_input.extend(line.target.as_bytes());
        hash_input.push(separator);
        hash_input.extend(line.referrer.as_deref().unwrap_or_default().as_bytes());
        let digest = xxh3_128(hash_input);
        ViewIdentity {
            digest,
            repeats: self.repeat_counter.count(line.time, digest as u64),
            views,
        }
    }

    fn hit<'a>(&'a self, line: &'a Line<'a>) -> Hit<'a> {
        let host = if is_public_name(&line.host) {
            &*line.host
        } else {
            self.site.domain()
        };
        let slash = if line.target.starts_with('/') {
            ""
        } else {
            "/"
        };
        let user_agent = line.user_agent.as_deref();
        // If the server logged a name instead of an address, the name identifies the visitor.
        let visitor = line.address.is_none().then(|| match user_agent {
            Some(user_agent) => Cow::Owned(format!("{} {user_agent}", line.name)),
            None => Cow::Borrowed(line.name.as_ref()),
        });
        Hit {
            referrer: Cow::Borrowed(line.referrer.as_deref().unwrap_or_default()),
            user_agent: Cow::Borrowed(user_agent.unwrap_or_default()),
            address: line.address,
            visitor,
            // The common format has no user agent, so bots cannot be detected.
            is_tested_for_bots: user_agent.is_some(),
            signals: crate::PrivacySignals {
                do_not_track: false,
                consent: Some(true),
            },
            ..Hit::new(
                self.site.domain(),
                format!("https://{host}{slash}{}", line.target),
            )
        }
    }

    /// Returns true if a line's host belongs to the site or is not a public name. Many servers log an internal name.
    fn accepts_host(&mut self, host: &str) -> bool {
        if self.options.takes_all_hosts || !is_public_name(host) {
            return true;
        }
        if self.last_host.0 != host {
            let lower = host.to_ascii_lowercase();
            let is_own = match self.gateway.site(&lower) {
                Some(site) => site.id() == self.site.id(),
                None => self.site.owns_host(&lower),
            };
            self.last_host = (host.to_owned(), is_own);
        }
        if !self.last_host.1 {
            // Scanners send arbitrary host names, so the list is limited.
            let has_capacity = self.other_hosts.len() < OTHER_HOSTS_MAX;
            let host = host.to_ascii_lowercase();
            if has_capacity || self.other_hosts.contains_key(&host) {
                *self.other_hosts.entry(host).or_default() += 1;
            }
        }
        self.last_host.1
    }
}

/// The identity of a page view among those with the same timestamp.
struct ViewIdentity {
    /// A hash of the client, the request and the time.
    digest: u128,
    /// The number of earlier equal lines.
    repeats: u32,
    /// The number of earlier views by the same client.
    views: u32,
}

fn split_lines(lines: &[u8]) -> impl Iterator<Item = &[u8]> {
    let is_empty = lines.is_empty();
    let lines = lines.strip_suffix(b"\n").unwrap_or(lines);
    lines
        .split(|byte| *byte == b'\n')
        .skip(usize::from(is_empty))
}

/// Returns false for addresses, `_` and names without a dot.
fn is_public_name(host: &str) -> bool {
    host.contains('.') && !host.starts_with('[') && host.parse::<IpAddr>().is_err()
}

impl Gateway {
    /// Starts or resumes an import of an access log into a site. `source` distinguishes it from other imports.
    ///
    /// # Errors
    ///
    /// Returns a [`SaltsError`] if the site's import key cannot be stored.
    pub fn importer(
        self: &Arc<Self>,
        site: Arc<SiteRules>,
        source: &str,
        options: ImportOptions,
    ) -> Result<Importer, SaltsError> {
        let keys = ImportKeys::load(&self.enricher, site.id())?;
        Ok(Importer::new(Arc::clone(self), site, source, keys, options))
    }

    /// Creates an importer for a dry run, which stores nothing.
    #[must_use]
    pub fn dry_run_importer(
        self: &Arc<Self>,
        site: Arc<SiteRules>,
        options: ImportOptions,
    ) -> Importer {
        Importer::new(Arc::clone(self), site, "", ImportKeys::random(), options)
    }
}

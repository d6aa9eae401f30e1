//! Turns chunks of an access log into events with their original times.

mod keys;
mod moments;

use std::{borrow::Cow, collections::BTreeMap, net::IpAddr, sync::Arc};

use ringtail_access_log::{Line, LogReader, LogPattern, ParseError};
use ringtail_proto::{DropReason, Event, EventFlags, UnixMillis};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

use self::{keys::Keys, moments::Moments};
use crate::{
    Hit, SaltsError, SiteRules,
    enricher::{Enricher, Mode},
    event_ids::id_of_line,
    gateway::Gateway,
    memo::Memo,
    pipeline,
};

/// Names of other hosts that are told; the others are only counted.
const OTHER_HOSTS_MAX: usize = 100;
/// More equal lines of one moment are a machine's: they are told apart by their place in the log, not by their number.
const REPEATS_MAX: u32 = 100;

/// One import into one site.
pub struct Importer {
    gateway: Arc<Gateway>,
    site: Arc<SiteRules>,
    options: ImportOptions,
    keys: Keys,
    source: u64,
    reader: LogReader,
    moments: Moments,
    other_hosts: BTreeMap<String, u64>,
    /// The last host that was looked up, and whether it is the site's.
    known_host: (String, bool),
    /// Where the facts of a line are put together.
    facts: Vec<u8>,
}

/// How lines are read.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// The form of the lines; without it, it is recognised.
    pub format: Option<LogPattern>,
    /// Lines of other hosts count for this site, too.
    pub takes_all_hosts: bool,
    /// Events say that their ids name lines: every node has to know what that means.
    pub names_lines: bool,
}

/// What became of a chunk: every line is either an event or left out.
#[derive(Debug, Default)]
pub struct ImportChunk {
    /// Page views, in the order of their lines. A robot's has its reason set and travels on to be kept for repair:
    /// its verdict will say so.
    pub events: Vec<Event>,
    /// The line of each event, counted from the chunk's first.
    pub event_lines: Vec<u32>,
    /// The other lines, counted from the chunk's first, with their reasons.
    pub left_out: Vec<(u32, LineLeftOut)>,
    /// Lines in the chunk.
    pub lines: u32,
}

/// Why a line is no event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LineLeftOut {
    /// Nothing stands in it.
    Blank,
    /// It tells about the log.
    Comment,
    /// Another site was asked.
    OtherHost,
    /// What it says is not counted.
    Dropped(DropReason),
}

impl LineLeftOut {
    /// Its name in answers.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Blank => "blank",
            Self::Comment => "comment",
            Self::OtherHost => "other_host",
            Self::Dropped(reason) => reason.name(),
        }
    }

    /// True for a line that ought to say something, and is not understood.
    #[must_use]
    pub const fn is_unread(self) -> bool {
        matches!(
            self,
            Self::Dropped(DropReason::Malformed | DropReason::TooLong)
        )
    }
}

impl From<ParseError> for LineLeftOut {
    fn from(unread: ParseError) -> Self {
        match unread {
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
        keys: Keys,
        options: ImportOptions,
    ) -> Self {
        Self {
            gateway,
            site,
            keys,
            source: xxh3_64(source.as_bytes()),
            reader: LogReader::new(options.format.clone()),
            options,
            moments: Moments::default(),
            other_hosts: BTreeMap::new(),
            known_host: (String::new(), true),
            facts: Vec::new(),
        }
    }

    /// The form of the lines, once one was understood.
    #[must_use]
    pub const fn form(&self) -> Option<&'static str> {
        self.reader.format()
    }

    /// What a line that is not understood lacks, where that can be said.
    #[must_use]
    pub fn lack(&self, line: &[u8]) -> Option<String> {
        self.reader.missing_fields(line)
    }

    /// True when the ids of events name their lines.
    #[must_use]
    pub const fn names_lines(&self) -> bool {
        self.options.names_lines
    }

    /// Hosts whose lines were left out, and how many lines each.
    #[must_use]
    pub const fn other_hosts(&self) -> &BTreeMap<String, u64> {
        &self.other_hosts
    }

    /// Reads lines that were imported before, for what they say about those that follow: the names of columns, and which
    /// lines are repeated.
    pub fn recall(&mut self, lines: &[u8]) {
        for line in split_lines(lines) {
            if let Ok(line) = self.reader.read(line)
                && line.is_page_view()
                && self.is_asked(&line.host)
            {
                self.place(&line);
            }
        }
        self.other_hosts.clear();
    }

    /// Reads whole lines, of which the first has this number in the log, from 1. Takes processor time, no locks: run it
    /// beside the threads that answer requests.
    #[must_use]
    pub fn enrich(&mut self, lines: &[u8], first_line: u64) -> ImportChunk {
        let gateway = Arc::clone(&self.gateway);
        let enricher = &gateway.enricher;
        enricher.memos.with(|memo| {
            memo.site = Some((self.site.domain().into(), self.site.clone()));
            let mut chunk = ImportChunk::default();
            for line in split_lines(lines) {
                let number = first_line.saturating_add(u64::from(chunk.lines));
                match self.read(enricher, memo, line, number) {
                    Ok(event) => {
                        chunk.events.push(event);
                        chunk.event_lines.push(chunk.lines);
                    }
                    Err(left_out) => chunk.left_out.push((chunk.lines, left_out)),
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
        memo: &mut Memo,
        line: &[u8],
        number: u64,
    ) -> Result<Event, LineLeftOut> {
        let read = self.reader.read(line).map_err(LineLeftOut::from);
        let read = read.and_then(|line| match line.is_page_view() {
            true => Ok(line),
            false => Err(LineLeftOut::Dropped(DropReason::NotAPageview)),
        });
        let line = read.inspect_err(|left_out| {
            if let LineLeftOut::Dropped(reason) = left_out {
                enricher.counters.dropped(*reason, 1);
            }
        })?;
        if !self.is_asked(&line.host) {
            return Err(LineLeftOut::OtherHost);
        }
        let place = self.place(&line);
        let (key, previous) = self.keys.at(line.time);
        let mut hit = self.hit(&line);
        hit.id = Some(match place.repeats {
            ..REPEATS_MAX => id_of_line(key, place.digest, place.repeats.into()),
            _ => id_of_line(key, place.digest ^ u128::from(self.source), number),
        });
        // Views of one client within one moment keep the order of their lines.
        let rest_of_second = 999 - line.time.0.rem_euclid(1_000);
        let behind = i64::from(place.views).min(rest_of_second);
        hit.time = Some(UnixMillis(line.time.0.saturating_add(behind)));
        let mode = Mode::Import { key, previous };
        let enriched = pipeline::enrich(enricher, memo, &hit, enricher.clock.now(), mode);
        let mut event = enriched.map_err(LineLeftOut::Dropped)?.event;
        if self.options.names_lines {
            event.flags.0 |= EventFlags::NAMES_LINE;
        }
        Ok(event)
    }

    /// Counts a page view among those of its moment.
    fn place(&mut self, line: &Line<'_>) -> Place {
        let facts = &mut self.facts;
        facts.clear();
        match line.address {
            Some(IpAddr::V4(address)) => facts.extend(address.octets()),
            Some(IpAddr::V6(address)) => facts.extend(address.octets()),
            None => facts.extend(line.name.as_bytes()),
        }
        let separator = 0xff;
        facts.push(separator);
        facts.extend(line.user_agent.as_deref().unwrap_or_default().as_bytes());
        let views = self.moments.count(line.time, xxh3_64(facts));
        facts.push(separator);
        facts.extend(line.time.0.to_le_bytes());
        facts.extend(line.target.as_bytes());
        facts.push(separator);
        facts.extend(line.referrer.as_deref().unwrap_or_default().as_bytes());
        let digest = xxh3_128(facts);
        Place {
            digest,
            repeats: self.moments.count(line.time, digest as u64),
            views,
        }
    }

    fn hit<'a>(&'a self, line: &'a Line<'a>) -> Hit<'a> {
        let host = match is_public_name(&line.host) {
            true => &*line.host,
            false => self.site.domain(),
        };
        let slash = if line.target.starts_with('/') {
            ""
        } else {
            "/"
        };
        let user_agent = line.user_agent.as_deref();
        // Where the server wrote a name instead of the address, the name stands for it.
        let visitor = line.address.is_none().then(|| match user_agent {
            Some(user_agent) => Cow::Owned(format!("{} {user_agent}", line.name)),
            None => Cow::Borrowed(line.name.as_ref()),
        });
        Hit {
            referrer: Cow::Borrowed(line.referrer.as_deref().unwrap_or_default()),
            user_agent: Cow::Borrowed(user_agent.unwrap_or_default()),
            address: line.address,
            visitor,
            // The common format records no user agent, so nothing can be said about robots.
            is_tested_for_bots: user_agent.is_some(),
            signals: crate::Signals {
                do_not_track: false,
                consent: Some(true),
            },
            ..Hit::new(
                self.site.domain(),
                format!("https://{host}{slash}{}", line.target),
            )
        }
    }

    /// True when a line's host is the site's, or says nothing: many servers log a name of their own.
    fn is_asked(&mut self, host: &str) -> bool {
        if self.options.takes_all_hosts || !is_public_name(host) {
            return true;
        }
        if self.known_host.0 != host {
            let lower = host.to_ascii_lowercase();
            let is_own = match self.gateway.site(&lower) {
                Some(site) => site.id() == self.site.id(),
                None => self.site.owns_host(&lower),
            };
            self.known_host = (host.to_owned(), is_own);
        }
        if !self.known_host.1 {
            // Scanners name hosts that there never were.
            let is_told = self.other_hosts.len() < OTHER_HOSTS_MAX;
            let host = host.to_ascii_lowercase();
            if is_told || self.other_hosts.contains_key(&host) {
                *self.other_hosts.entry(host).or_default() += 1;
            }
        }
        self.known_host.1
    }
}

/// A page view among those of its moment.
struct Place {
    /// Who asked for what, and when.
    digest: u128,
    /// How many equal lines came before.
    repeats: u32,
    /// How many views of the same client came before.
    views: u32,
}

fn split_lines(lines: &[u8]) -> impl Iterator<Item = &[u8]> {
    let is_none = lines.is_empty();
    let lines = lines.strip_suffix(b"\n").unwrap_or(lines);
    lines
        .split(|byte| *byte == b'\n')
        .skip(usize::from(is_none))
}

/// False for addresses, `_`, and names without a dot.
fn is_public_name(host: &str) -> bool {
    host.contains('.') && !host.starts_with('[') && host.parse::<IpAddr>().is_err()
}

impl Gateway {
    /// Begins or resumes an import of an access log into a site. The source tells it from other imports.
    ///
    /// # Errors
    /// [`SaltsError`] when the key of the site's imports cannot be kept.
    pub fn importer(
        self: &Arc<Self>,
        site: Arc<SiteRules>,
        source: &str,
        options: ImportOptions,
    ) -> Result<Importer, SaltsError> {
        let keys = Keys::of(&self.enricher, site.id())?;
        Ok(Importer::new(Arc::clone(self), site, source, keys, options))
    }

    /// An import that shows what it would do. Nothing of it lasts.
    #[must_use]
    pub fn trial_importer(
        self: &Arc<Self>,
        site: Arc<SiteRules>,
        options: ImportOptions,
    ) -> Importer {
        Importer::new(Arc::clone(self), site, "", Keys::random(), options)
    }
}

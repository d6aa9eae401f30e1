//! The choice between looking up the users of a query's period, and loading all users of the site into the cache.
//!
//! Lookups need neither time nor memory for other people, but every query repeats them. All links are therefore loaded once the
//! lookups have cost a good part of that, if they fit.

use std::{
    ops::ControlFlow,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use ringtail_analytics::{Link, LinkIndex, LinkReach, Summary, VisitorHistory};
use ringtail_proto::RowReader;

use super::{
    LinkSource, UserLinks,
    loaded::{LINK_BYTES, LoadedLinks},
};
use crate::{
    ScanError, ScanSource,
    cache::{Derived, DerivedKey, LinksVersion},
};

/// All links are loaded once the lookups reach the number of links divided by this value.
const LINKS_PER_LOOKUP: usize = 8;
/// The bytes that a scan reads in the time of a lookup.
const LOOKUP_READ_BYTES: usize = 4_000;
/// The number of summaries whose users are looked up together.
const SUMMARIES_PER_BATCH: usize = 256;
/// The number of parts in which all links are read. It must be a power of two.
const KEY_RANGES: u64 = 8;
/// The number of links between two checks of the limits.
const LINKS_PER_CHECK: usize = 64;

/// The number of lookups in a site's link index since all links were last loaded.
#[derive(Debug)]
pub struct LookupCount {
    /// The estimated number of the site's links.
    links: usize,
    lookups: AtomicUsize,
}

impl Derived for LookupCount {
    fn reserved_bytes(&self) -> usize {
        0
    }
}

impl LookupCount {
    /// Creates a count of zero.
    ///
    /// # Errors
    /// Fails if a row cannot be read.
    pub fn new(index: &LinkIndex, rows: &dyn RowReader) -> Result<Self, ScanError> {
        Ok(Self {
            links: index.estimate_links(rows)?,
            lookups: AtomicUsize::new(0),
        })
    }

    /// Counts lookups. Returns true if all links should be loaded instead, and probably fit into `bytes_max`.
    pub fn add(&self, lookups: usize, bytes_max: usize) -> bool {
        self.fits(bytes_max)
            && self.lookups.fetch_add(lookups, Relaxed) + lookups >= self.links / LINKS_PER_LOOKUP
    }

    /// Begins a new count, after an attempt to load all links.
    pub fn reset(&self) {
        self.lookups.store(0, Relaxed);
    }

    const fn fits(&self, bytes_max: usize) -> bool {
        self.links < bytes_max / LINK_BYTES
    }
}

/// One query's access to the links of a site.
pub struct SiteLinks {
    all: OnceLock<Arc<UserLinks>>,
    /// Present unless `all` was set from the start.
    index: Option<(LinkIndex, Arc<LookupCount>)>,
}

impl SiteLinks {
    /// Prepares the access. For a site without an index, it loads all links.
    ///
    /// # Errors
    /// Fails if a limit is reached, a row cannot be read, or the query is cancelled.
    pub fn open(source: &ScanSource<'_>) -> Result<Self, ScanError> {
        source.check()?;
        let since = source.view.link_changes_since();
        let with_all = |all| Self {
            all: OnceLock::from(all),
            index: None,
        };
        if let Some(cached) = source.get_cached(DerivedKey::AllLinks(LinksVersion::Since(since)))
            && let Some(all) = with_changes(cached, source)?
        {
            return Ok(with_all(all));
        }
        let Some(index) = source.view.link_index(source.rows)? else {
            return load_all(source).map(with_all);
        };
        let count = source.cached(DerivedKey::LookupCount(since), || {
            LookupCount::new(&index, source.rows)
        })?;
        Ok(Self {
            all: OnceLock::new(),
            index: Some((index, count)),
        })
    }

    /// Returns all links if they are loaded.
    pub(crate) fn all(&self) -> Option<&Arc<UserLinks>> {
        self.all.get()
    }

    /// Returns links that cover at least some visitor ids and user keys.
    ///
    /// # Errors
    /// Fails if a limit is reached, a row cannot be read, or the query is cancelled.
    pub fn of(
        &self,
        source: &ScanSource<'_>,
        ids: impl IntoIterator<Item = u64>,
        reach: LinkReach,
    ) -> Result<Arc<UserLinks>, ScanError> {
        if let Some(all) = self.all() {
            return Ok(Arc::clone(all));
        }
        let (index, count) = self
            .index
            .as_ref()
            .expect("all links are loaded if there is no index");
        let ids = Vec::from_iter(ids);
        if count.add(ids.len(), source.limits.links_bytes_max)
            && let Some(all) = self.try_load_all(source)?
        {
            return Ok(Arc::clone(all));
        }
        source.count_read(ids.len() * LOOKUP_READ_BYTES)?;
        let links = LinkSource {
            view: source.view,
            rows: source.rows,
            memory: &source.cache.memory,
            is_cancelled: source.is_cancelled,
        };
        let (requested, found) = (ids.len(), links.look_up(index, ids, reach)?);
        // One id can have thousands of links.
        let further = (found.reserved_bytes() / LINK_BYTES).saturating_sub(requested);
        count.lookups.fetch_add(further, Relaxed);
        source.count_read(further * LOOKUP_READ_BYTES)?;
        let found = Arc::new(found);
        // The index is damaged, so each further lookup would read all links again.
        if found.loaded.is_complete {
            _ = self.all.set(Arc::clone(&found));
        }
        Ok(found)
    }

    /// Loads and returns all links if they fit.
    pub(crate) fn try_load_all(
        &self,
        source: &ScanSource<'_>,
    ) -> Result<Option<&Arc<UserLinks>>, ScanError> {
        if let Some((_, count)) = &self.index
            && count.fits(source.limits.links_bytes_max)
        {
            // A large load exceeds the limit of a short query, which then restarts as a long one.
            source.count_read(count.links * LOOKUP_READ_BYTES / LINKS_PER_LOOKUP)?;
            match load_all(source) {
                Err(ScanError::TooManyEvents) if source.limits.read_bytes_max.is_none() => {}
                all => _ = self.all.set(all?),
            }
            count.reset();
        }
        Ok(self.all())
    }

    /// Visits the summaries of visitors with their people, in no particular order.
    pub(crate) fn for_each_history(
        &self,
        source: &ScanSource<'_>,
        mut each: impl FnMut(u64, &Summary, &VisitorHistory) -> Result<(), ScanError>,
    ) -> Result<(), ScanError> {
        let mut visit = |summaries: &[Summary]| {
            let links = self.of(
                source,
                summaries.iter().map(|it| it.user().unwrap_or(it.visitor)),
                LinkReach::Users,
            )?;
            let mut histories = summaries.iter().filter_map(|it| Some((it, it.history()?)));
            histories.try_for_each(|(it, history)| {
                each(links.person_of(it.visitor, history), it, history)
            })
        };
        let (mut batch, mut outcome) = (Vec::new(), Ok(()));
        source
            .view
            .for_each_history(source.rows, &mut |summary, _| {
                if self.all().is_some() {
                    outcome = visit(std::slice::from_ref(summary));
                } else {
                    batch.push(summary.clone());
                    if batch.len() == SUMMARIES_PER_BATCH {
                        outcome = visit(&std::mem::take(&mut batch));
                    }
                }
                if outcome.is_ok() {
                    ControlFlow::Continue(())
                } else {
                    ControlFlow::Break(())
                }
            })?;
        outcome.and_then(|()| visit(&batch))
    }
}

/// Returns all links of a site through the cache.
fn load_all(source: &ScanSource<'_>) -> Result<Arc<UserLinks>, ScanError> {
    let load = |version| {
        let all = source.cached(DerivedKey::AllLinks(version), || {
            // A long query finishes loading even after a timeout, so that a retry finds the links in the cache.
            let must_finish =
                source.limits.read_bytes_max.is_none() && matches!(version, LinksVersion::Since(_));
            read_all(source, &|| (source.is_cancelled)() && !must_finish)
        })?;
        with_changes(all, source)
    };
    match load(LinksVersion::Since(source.view.link_changes_since()))? {
        Some(links) => Ok(links),
        None => Ok(load(LinksVersion::At(source.view.ledger_version()))?
            .expect("links of the view's own version have no changes")),
    }
}

/// Reads all links of a site on the query's threads.
fn read_all(
    source: &ScanSource<'_>,
    is_cancelled: &(dyn Fn() -> bool + Sync),
) -> Result<LoadedLinks, ScanError> {
    let ScanSource { view, rows, .. } = *source;
    let budget = source
        .cache
        .memory
        .child(source.limits.read_bytes_max.unwrap_or(usize::MAX));
    let (memory, step) = (budget.reservation(), u64::MAX / KEY_RANGES + 1);
    let source = ScanSource {
        is_cancelled,
        read_bytes: 0.into(),
        ..*source
    };
    let parts = source.map(
        &Vec::from_iter((0..KEY_RANGES).map(|it| it * step)),
        |&first| {
            let mut links = Vec::new();
            view.for_each_link_in(first..=first + (step - 1), rows, &mut |link| {
                links.push(link);
                if links.len().is_multiple_of(LINKS_PER_CHECK) {
                    memory.grow(LINKS_PER_CHECK * size_of_val(&link))?;
                    source.check()?;
                }
                Ok::<_, ScanError>(())
            })?;
            Ok(links)
        },
    )?;
    let count = parts.iter().map(Vec::len).sum();
    memory.resize(count * 2 * size_of::<Link>())?;
    let mut links = Vec::with_capacity(count);
    parts.into_iter().for_each(|part| links.extend(part));
    LinkSource {
        view,
        rows,
        memory: &budget,
        is_cancelled,
    }
    .resolve(links, true, memory)
}

/// Adds the changes of a site to links that were read earlier. Returns `None` if those are no longer of use.
fn with_changes(
    all: Arc<LoadedLinks>,
    source: &ScanSource<'_>,
) -> Result<Option<Arc<UserLinks>>, ScanError> {
    let changed = all.changes(source.view, source.rows)?;
    Ok(changed.map(|changed| Arc::new(UserLinks::new(all, changed, source.view))))
}

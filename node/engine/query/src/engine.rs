//! The resources that the queries of a node share, and the choice of the lane in which a query runs.

use std::{
    sync::{Arc, Mutex, OnceLock, TryLockError},
    thread::{scope, sleep},
    time::{Duration, Instant},
};

use ringtail_analytics::SiteView;
use ringtail_proto::{MemoryBudget, RowReader};
use ringtail_runtime::{pause_for_urgent, processor_time, run_in_background, run_urgent};
use ringtail_scan::{Filter, LinkSource, ScanCache, ScanError, ScanLimits, UserLinks};
use rustix::process::setpriority_process;

use crate::{
    QueryError, ReplicaView, SiteInfo,
    cache::TableCache,
    cells::CellReader,
    count_visits::VisitCounter,
    lane::{ScanLane, processors},
    processor_shares::ProcessorShares,
    result_cache::ResultCache,
};

/// Larger windows would leave threads idle in a scan of a million events.
const WINDOW_BYTES_MAX: usize = 64 << 20;
/// The size of the data that a query of the fast lane may read.
const FAST_READ_BYTES_MAX: usize = 96 << 20;
/// The approximate decompressed size of an event without properties.
const EVENT_BYTES: usize = 48;
/// The niceness of a tenant that has exceeded its share. Its queries fill every idle moment, so they must yield at once.
const NICENESS_MAX: i32 = 19;
const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// A query waits for memory for at most 20 seconds.
const MEMORY_POLLS_MAX: usize = 1_000;

/// The memory of a [`ReportEngine`].
#[derive(Clone, Copy, Debug)]
pub struct ReportMemory {
    /// The budget of all running queries. The part that they leave unused holds data that is derived from visits.
    pub query_bytes_max: usize,
    /// The total size of the caches of rollups, hours and results.
    pub cache_bytes_max: usize,
}

/// Answers queries for all sites of a node. It is cheap to share.
pub struct ReportEngine {
    /// Ranges with at most this many events are counted exactly, even without `include.exact`. The default is 500,000.
    pub exact_events_max: u64,
    /// The decompressed size of the visits that a thread holds at a time.
    pub window_bytes: usize,
    /// The memory in which a scan counts distinct visitors and users.
    pub ids_bytes_max: usize,
    /// The size up to which all links of a site can be cached. Queries look up the users of a larger site.
    pub links_bytes_max: usize,
    tables: TableCache,
    scans: ScanCache,
    /// The part of the budget for compiled patterns, which a query also holds while it waits.
    patterns: Arc<MemoryBudget>,
    /// The part of the budget for the links of exports. An export can take hours, so no query waits for this memory.
    exports: Arc<MemoryBudget>,
    results: ResultCache,
    pub(crate) fast: ScanLane,
    throttled: ScanLane,
    slow: ScanLane,
    shares: ProcessorShares,
    /// Held by the query that runs again after it has exceeded the memory budget.
    retry_turn: Mutex<()>,
}

/// A query that needs a lane.
pub(crate) struct LaneRequest<'a> {
    pub(crate) site: &'a SiteInfo,
    pub(crate) replica: ReplicaView<'a>,
    /// All filters of the query.
    pub(crate) filters: &'a [Filter],
    /// Whether the query is known to exceed the limits of the fast lane.
    pub(crate) is_large: bool,
    pub(crate) is_cancelled: &'a (dyn Fn() -> bool + Sync),
}

impl ReportEngine {
    /// Creates an engine.
    #[must_use]
    pub fn new(
        ReportMemory {
            query_bytes_max,
            cache_bytes_max,
        }: ReportMemory,
    ) -> Self {
        let slow = ScanLane::slow();
        let scans = ScanCache::new(cache_bytes_max / 8 * 5, query_bytes_max);
        Self {
            exact_events_max: 500_000,
            window_bytes: (query_bytes_max / 8 / slow.limits.threads.max(2)).min(WINDOW_BYTES_MAX),
            ids_bytes_max: query_bytes_max / 5 * 3,
            links_bytes_max: query_bytes_max / 3,
            tables: TableCache::new(cache_bytes_max as u64 / 4),
            patterns: scans.memory().child(query_bytes_max / 2),
            exports: scans.memory().child(query_bytes_max),
            scans,
            results: ResultCache::new(cache_bytes_max as u64 / 8),
            fast: ScanLane::fast(),
            throttled: ScanLane::throttled(),
            slow,
            shares: ProcessorShares::new(processors()),
            retry_turn: Mutex::default(),
        }
    }

    /// Returns the memory budget of the node's queries.
    #[must_use]
    pub const fn memory(&self) -> &Arc<MemoryBudget> {
        self.scans.memory()
    }

    /// Loads all links of a site without a link index for an export. They count towards the memory for queries until they are
    /// dropped. Returns `None` if they alone exceed it.
    ///
    /// # Errors
    /// Fails if queries or other exports use the memory, or if rows cannot be read.
    pub fn links_for_export(
        &self,
        view: &SiteView,
        rows: &dyn RowReader,
    ) -> Result<Option<UserLinks>, QueryError> {
        let (bytes_max, source) = (
            self.memory().bytes_max(),
            LinkSource {
                view,
                rows,
                memory: &self.exports,
                is_cancelled: &|| false,
            },
        );
        match source.load_all() {
            // Loading takes more memory than holding the links, so the share of exports is checked afterwards.
            Ok(links) if self.exports.used() <= bytes_max / 2 => Ok(Some(links)),
            Err(ScanError::Rows(error)) => Err(error.into()),
            Ok(_) => Err(QueryError::MemoryInUse),
            Err(_) => match source.bytes_of_all()? {
                bytes if bytes > bytes_max => Ok(None),
                _ => Err(QueryError::MemoryInUse),
            },
        }
    }

    /// Lowers the limit on the rows of a report before pagination.
    pub fn limit_rows(&mut self, rows_max: usize) {
        for limits in [
            &mut self.fast.limits,
            &mut self.throttled.limits,
            &mut self.slow.limits,
        ] {
            limits.rows_max = limits.rows_max.min(rows_max);
        }
    }

    pub(crate) const fn cell_reader<'a>(
        &'a self,
        site: &SiteInfo,
        replica: ReplicaView<'a>,
    ) -> CellReader<'a> {
        CellReader {
            site: site.id,
            source: replica.source,
            rows: replica.rows,
            cache: &self.tables,
        }
    }

    /// Runs `work` in the fast lane. If it exceeds that lane's limits, it runs again at low priority, so that it does not
    /// slow down ingest or small queries. If it then exceeds the memory budget, it waits for the other queries.
    pub(crate) fn run_in_lanes<T: Send>(
        &self,
        request: &LaneRequest<'_>,
        work: impl Fn(&VisitCounter<'_>) -> Result<T, QueryError> + Sync,
    ) -> Result<T, QueryError> {
        let patterns = self.patterns.reservation();
        patterns
            .grow(request.filters.iter().map(Filter::memory_bytes).sum())
            .map_err(|_| QueryError::MemoryInUse)?;
        let attempt = |attempt| self.attempt(request, attempt, false, &work);
        match (!request.is_large).then(|| self.run_small(request, &work)) {
            None | Some(Err(QueryError::TooManyEvents | QueryError::TooManyRows(_))) => {}
            Some(result) => return result,
        }
        match run_in_background(|| attempt(Attempt::Slow)) {
            Err(QueryError::TooManyEvents) => {}
            result => return result,
        }
        let bytes_max = self.memory().bytes_max();
        let is_busy = || {
            self.scans.release_unused() > self.patterns.used() + self.exports.used() + bytes_max / 4
        };
        let is_alone = || self.scans.release_unused() <= patterns.bytes() + bytes_max / 32;
        for _ in (0..MEMORY_POLLS_MAX).take_while(|_| !(request.is_cancelled)()) {
            let turn = self.retry_turn.try_lock();
            if !matches!(turn, Err(TryLockError::WouldBlock)) && !is_busy() {
                return match run_in_background(|| attempt(Attempt::Last)) {
                    Err(QueryError::TooManyEvents) if !is_alone() => Err(QueryError::MemoryInUse),
                    result => result,
                };
            }
            drop(turn);
            sleep(MEMORY_POLL_INTERVAL);
        }
        Err(QueryError::MemoryInUse)
    }

    /// Makes the first attempt, at low priority if the tenant has exceeded its share of the CPU time.
    fn run_small<T: Send>(
        &self,
        request: &LaneRequest<'_>,
        work: impl Fn(&VisitCounter<'_>) -> T + Sync,
    ) -> T {
        let tenant = request.site.tenant;
        let has_priority = self.shares.has_priority(tenant, Instant::now());
        let attempt = || {
            let (started, before) = (Instant::now(), processor_time());
            let result = self.attempt(request, Attempt::Fast, has_priority, &work);
            let used = processor_time().saturating_sub(before);
            self.shares.charge(tenant, used, started..Instant::now());
            result
        };
        if has_priority {
            run_urgent(attempt)
        } else {
            run_in_background(|| {
                // If the system refuses, the thread keeps the priority of other background work.
                _ = setpriority_process(None, NICENESS_MAX);
                attempt()
            })
        }
    }

    fn attempt<T>(
        &self,
        request: &LaneRequest<'_>,
        attempt: Attempt,
        has_priority: bool,
        work: impl Fn(&VisitCounter<'_>) -> T,
    ) -> T {
        let lane = match attempt {
            Attempt::Fast if has_priority => &self.fast,
            Attempt::Fast => &self.throttled,
            Attempt::Slow | Attempt::Last => &self.slow,
        };
        // One thread holds fewer windows and rows.
        let threads = if attempt == Attempt::Last {
            1
        } else {
            lane.limits.threads
        };
        let conditions: usize = request.filters.iter().map(Filter::conditions).sum();
        let read_bytes_max =
            (lane.limits.tests_max / conditions.max(1)).saturating_mul(EVENT_BYTES);
        work(&VisitCounter {
            site: request.site,
            source: request.replica.source,
            rows: request.replica.rows,
            scans: &self.scans,
            results: &self.results,
            permit: OnceLock::new(),
            lane,
            limits: ScanLimits {
                rows_max: lane.limits.rows_max,
                read_bytes_max: (attempt == Attempt::Fast)
                    .then_some(read_bytes_max.min(FAST_READ_BYTES_MAX)),
                window_bytes: self.window_bytes.max(1),
                ids_bytes_max: self.ids_bytes_max / threads,
                links_bytes_max: self.links_bytes_max,
            },
            exact_events_max: self.exact_events_max,
            attempt,
            is_cancelled: request.is_cancelled,
            poll: &|| {
                if !has_priority {
                    pause_for_urgent();
                }
                (request.is_cancelled)()
            },
            run_on_threads: &|work| {
                scope(|scope| {
                    for _ in 1..threads {
                        scope.spawn(work);
                    }
                    work();
                });
            },
        })
    }
}

/// The attempts to run a query, in order.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Attempt {
    /// Within the limits of the fast lane.
    Fast,
    /// In the slow lane.
    Slow,
    /// In the slow lane, while other queries use little memory.
    Last,
}

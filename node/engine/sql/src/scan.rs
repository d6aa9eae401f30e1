//! Scans the rows of a table group by group, from the local replica or from a node that hosts one.

mod convert;
mod events;
pub(crate) mod exec;
mod extras;
mod people;
pub(crate) mod remote;
mod roles;
mod sale_row;
mod sales;
mod visit_columns;
mod visits;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use datafusion::arrow::{array::RecordBatch, datatypes::SchemaRef};
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use jiff::tz::TimeZone;
use ringtail_analytics::{HOUR_MS, SiteView};
use ringtail_archive::{Archive, ArchiveSelection, TableKind};
use ringtail_metadata::Site;
use ringtail_partition::{ArchiveManifest, ViewAt};
use ringtail_proto::{GroupId, LogIndex, SiteId, UnixMillis, stored::ArchiveObject};
use serde::{Deserialize, Serialize};
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep},
};

use crate::{
    RingAccess,
    error::{Result, SqlErrorKind, unavailable},
    tables::columns::{self, Column, Rowset},
};

/// How long to wait for a usable replica of a group. This allows for several elections.
const REPLICA_WAIT_MAX: Duration = Duration::from_secs(10);
const REPLICA_RETRY: Duration = Duration::from_millis(200);
/// The number of objects or sites that are opened ahead of their readers.
const PREFETCH_COUNT: usize = 4;
/// The maximum number of concurrently replayed objects. Each is held in memory in full.
const REPLAYS_MAX: usize = 2;

/// A chunk of rows, produced by the thread that reads it.
pub(crate) type Chunk = BoxStream<'static, Result<RecordBatch>>;
/// A queue of chunks that any number of threads can consume.
pub(crate) type Chunks = BoxStream<'static, Result<Chunk>>;

/// The description of a scan. It is sent between nodes, which trust each other: `sites` is already restricted to those
/// that the caller may read.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ScanSpec {
    pub(crate) rowset: Rowset,
    /// Columns are identified by name, so that nodes of different versions agree.
    pub(crate) columns: Vec<String>,
    /// The time zone of timestamp columns.
    pub(crate) zone: Arc<str>,
    pub(crate) sites: BTreeMap<GroupId, Vec<SiteId>>,
    /// The first and last millisecond. The scan may also return rows outside this range.
    pub(crate) times: (i64, i64),
    pub(crate) partitions: usize,
}

/// Performs the scans for all statements on a node.
pub(crate) struct Scanner {
    pub(crate) ring: Arc<RingAccess>,
    replays: Arc<Semaphore>,
}

/// A scan of one group on the local replica.
struct GroupScan {
    scanner: Arc<Scanner>,
    group: GroupId,
    /// The scan includes all entries up to this index.
    applied: LogIndex,
    columns: Vec<&'static Column>,
    schema: SchemaRef,
    sites: BTreeMap<SiteId, (Arc<Site>, TimeZone)>,
    times: (i64, i64),
    hour_visits: visit_columns::HourVisitsCache,
    user_links: people::UserLinksCache,
}

impl ScanSpec {
    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("strings and numbers serialize to JSON")
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self> {
        let scan: Self =
            serde_json::from_slice(bytes).map_err(|error| SqlErrorKind::Protocol.error(error))?;
        if scan.known_columns().len() == scan.columns.len() {
            Ok(scan)
        } else {
            Err(unavailable(
                "this node does not support all requested columns",
            ))
        }
    }

    pub(crate) fn schema(&self) -> SchemaRef {
        columns::schema(self.known_columns(), &self.zone)
    }

    /// Returns this scan restricted to `groups`.
    pub(crate) fn for_groups(&self, groups: &[GroupId]) -> Self {
        let mut part = self.clone();
        part.sites.retain(|group, _| groups.contains(group));
        part
    }

    fn known_columns(&self) -> Vec<&'static Column> {
        let all = self.rowset.columns();
        let named = |name: &String| all.iter().find(|column| column.name == name);
        self.columns.iter().filter_map(named).collect()
    }
}

impl Scanner {
    pub(crate) fn new(ring: Arc<RingAccess>) -> Self {
        let replays = Arc::new(Semaphore::new(REPLAYS_MAX));
        Self { ring, replays }
    }

    /// Returns all rows of a scan.
    pub(crate) fn chunks(self: &Arc<Self>, scan: Arc<ScanSpec>) -> Chunks {
        let scanner = Arc::clone(self);
        let groups: Vec<GroupId> = scan.sites.keys().copied().collect();
        let opened = stream::iter(groups)
            .then(move |group| Arc::clone(&scanner).open(Arc::clone(&scan), group));
        opened.try_flatten().boxed()
    }

    /// Opens the scan of one group, trying each node that hosts it in turn.
    async fn open(self: Arc<Self>, scan: Arc<ScanSpec>, group: GroupId) -> Result<Chunks> {
        let deadline = Instant::now() + REPLICA_WAIT_MAX;
        loop {
            let mut reason = None;
            for node in self.ring.hosts_of(group) {
                let opened = if node == self.ring.node {
                    self.open_local(&scan, group).await
                } else {
                    remote::open(&self.ring, node, scan.for_groups(&[group])).await
                };
                match opened {
                    Err(error) if error.kind == SqlErrorKind::Unavailable => {
                        reason.get_or_insert(error)
                    }
                    opened => return opened,
                };
            }
            if Instant::now() >= deadline {
                let unreachable_error =
                    || unavailable(format!("no node that hosts partition {group} is reachable"));
                return Err(reason.unwrap_or_else(unreachable_error));
            }
            sleep(REPLICA_RETRY).await;
        }
    }

    /// Opens the scan on the local replica. If another replica may be more suitable, fails before the first row.
    async fn open_local(self: &Arc<Self>, scan: &ScanSpec, group: GroupId) -> Result<Chunks> {
        let sites = scan.sites.get(&group).into_iter().flatten().map(|id| {
            let unknown = || unavailable(format!("site {id} is unknown to this node"));
            let site = self.ring.metadata.site(*id).ok_or_else(unknown)?;
            let zone = TimeZone::get(&site.timezone).unwrap_or(TimeZone::UTC);
            Ok((site.id, (site, zone)))
        });
        let group_scan = Arc::new(GroupScan {
            scanner: Arc::clone(self),
            group,
            applied: self.ring.host.caught_up(group).await?,
            columns: scan.known_columns(),
            schema: scan.schema(),
            sites: sites.collect::<Result<_>>()?,
            times: scan.times,
            hour_visits: visit_columns::HourVisitsCache::new(),
            user_links: people::UserLinksCache::default(),
        });
        let missing = self.ring.partitions.missing_objects(group);
        let missing = missing.map_err(unavailable)?;
        let is_needed = |object: &ArchiveObject| {
            let has_visits = TableKind::from_stored(object.table) == Some(TableKind::Visits);
            (!has_visits || matches!(scan.rowset, Rowset::Visits)) && group_scan.may_read(object)
        };
        // Without another host, the scan itself finds out whether the object is readable.
        if missing.iter().any(is_needed) && self.ring.hosts_of(group).len() > 1 {
            return Err(unavailable(format!(
                "an archive file of partition {group} is damaged or has not been copied to this node yet"
            )));
        }
        match scan.rowset {
            Rowset::Events => events::chunks(&group_scan),
            Rowset::Visits => visits::chunks(&group_scan),
            Rowset::Orders | Rowset::Items => Ok(sales::chunks(&group_scan, scan.rowset)),
        }
    }
}

impl GroupScan {
    fn ring(&self) -> &RingAccess {
        &self.scanner.ring
    }

    /// Returns true if the scan has one of these columns.
    fn selects(&self, names: &[&str]) -> bool {
        self.columns
            .iter()
            .any(|column| names.contains(&column.name))
    }

    /// Returns the state of a site's serving generation.
    async fn snapshot(&self, site: SiteId) -> Result<ViewAt<SiteView>> {
        let serving = self.ring().metadata.serving(site);
        self.ring()
            .partitions
            .view(serving)
            .await
            .map_err(unavailable)
    }

    fn manifest(&self) -> Result<ArchiveManifest> {
        let manifest = self.ring().partitions.archive_manifest(self.group);
        self.check_sites()?;
        manifest.map_err(unavailable)
    }

    /// Fails if one of the sites has left the group, whose archive and log then lack its events.
    fn check_sites(&self) -> Result<()> {
        self.ring()
            .partitions
            .check_sites(self.group, self.sites.keys().copied())
            .map_err(unavailable)
    }

    /// Returns false if the object has none of the scan's sites and days.
    fn may_read(&self, object: &ArchiveObject) -> bool {
        // A visit can begin an hour before its events.
        let is_in_range = self.times.0.saturating_sub(HOUR_MS) <= object.last_ms
            && object.first_ms <= self.times.1;
        let mut sites = self
            .sites
            .range(SiteId(object.first_site)..=SiteId(object.last_site));
        // The events of a reprocessed site are replayed in log order, regardless of their time.
        sites.any(|(site, _)| is_in_range || self.ring().metadata.generation_set(*site).is_some())
    }

    /// Returns the site if the scan has only one, in which case only its Parquet pages are read.
    fn only_site(&self) -> Option<SiteId> {
        let first = self.sites.keys().next().copied();
        first.filter(|_| self.sites.len() == 1)
    }

    /// Returns the objects of a table that may contain matching rows, with the row selection.
    fn objects(
        &self,
        manifest: &ArchiveManifest,
        table: TableKind,
        from_ms: i64,
    ) -> SelectedObjects {
        let selection = ArchiveSelection {
            site: self.only_site(),
            times: UnixMillis(from_ms)..=UnixMillis(self.times.1),
            ..ArchiveSelection::default()
        };
        let objects = manifest.objects.values().filter(|object| {
            let sites = SiteId(object.first_site)..=SiteId(object.last_site);
            TableKind::from_stored(object.table) == Some(table)
                && selection.may_match(object)
                && self.sites.range(sites).next().is_some()
        });
        SelectedObjects {
            table,
            objects: objects.cloned().collect(),
            selection,
        }
    }
}

/// The archive objects that a scan reads.
struct SelectedObjects {
    table: TableKind,
    objects: Vec<ArchiveObject>,
    selection: ArchiveSelection,
}

impl SelectedObjects {
    /// Returns a chunk for each row group, with the given columns in the archive's format. The columns `with_extras`
    /// are read only from objects that have extras.
    fn chunks(
        &self,
        archive: &Arc<Archive>,
        columns: &[&'static str],
        with_extras: &'static [&'static str],
    ) -> Chunks {
        let scans = self.objects.iter().map(|object| {
            let (object, selection) = (object.clone(), self.selection.clone());
            let (archive, table, mut columns) = (Arc::clone(archive), self.table, columns.to_vec());
            async move {
                if archive.may_have_extras(table, &object).await? {
                    columns.extend(with_extras);
                }
                archive.scan(table, object, selection, columns).await
            }
        });
        let objects = stream::iter(scans.collect::<Vec<_>>()).buffered(PREFETCH_COUNT);
        let groups = objects.map_ok(|groups| {
            stream::iter(groups).map(|rows| Ok(rows.map_err(unavailable).boxed()))
        });
        groups.map_err(unavailable).try_flatten().boxed()
    }
}

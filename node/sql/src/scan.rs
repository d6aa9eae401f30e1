//! Rows of `events` and `visits`, group by group: from the replica here, or from a node that holds one.

mod convert;
mod events;
pub(crate) mod exec;
pub(crate) mod remote;
mod visits;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use datafusion::arrow::{array::RecordBatch, datatypes::SchemaRef};
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use jiff::tz::TimeZone;
use ringtail_archive::{Archive, ArchiveSelection, TableKind};
use ringtail_metadata::Site;
use ringtail_partition::ArchiveManifest;
use ringtail_proto::{GroupId, LogIndex, SiteId, UnixMillis, stored::ArchiveObject};
use serde::{Deserialize, Serialize};
use tokio::{
    sync::Semaphore,
    time::{Instant, sleep},
};

use crate::{
    Ring,
    error::{Kind, Result, unavailable},
    tables::columns::{self, Column, Rowset},
};

/// So long a group may be without a replica that can answer: some elections.
const REPLICA_WAIT_MAX: Duration = Duration::from_secs(10);
const REPLICA_RETRY: Duration = Duration::from_millis(200);
/// Objects or sites that are opened ahead of their readers.
const AHEAD: usize = 4;
/// Objects that are replayed at once, each whole in memory.
const REPLAYS_MAX: usize = 2;

/// Some rows, made by the thread that takes them.
pub(crate) type Piece = BoxStream<'static, Result<RecordBatch>>;
/// Work for any number of threads.
pub(crate) type Pieces = BoxStream<'static, Result<Piece>>;

/// What is to be read. It travels between nodes, which trust each other: the caller's rights are in `sites` already.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Scan {
    pub(crate) rowset: Rowset,
    /// By name, so that nodes of two versions agree.
    pub(crate) columns: Vec<String>,
    /// That of the instants.
    pub(crate) zone: Arc<str>,
    pub(crate) sites: BTreeMap<GroupId, Vec<SiteId>>,
    /// First and last millisecond; rows of other times may come, too.
    pub(crate) times: (i64, i64),
    pub(crate) partitions: usize,
}

/// Reads for the statements of a node.
pub(crate) struct Scanner {
    pub(crate) ring: Arc<Ring>,
    replays: Arc<Semaphore>,
}

/// A scan of one group at the replica here.
struct GroupScan {
    scanner: Arc<Scanner>,
    group: GroupId,
    /// Everything up to here is read.
    applied: LogIndex,
    columns: Vec<&'static Column>,
    schema: SchemaRef,
    sites: BTreeMap<SiteId, (Arc<Site>, TimeZone)>,
    times: (i64, i64),
}

impl Scan {
    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("texts and numbers are JSON")
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self> {
        let scan: Self =
            serde_json::from_slice(bytes).map_err(|error| Kind::Protocol.error(error))?;
        match scan.known_columns().len() == scan.columns.len() {
            true => Ok(scan),
            false => Err(unavailable("this node does not know all of the columns")),
        }
    }

    pub(crate) fn schema(&self) -> SchemaRef {
        columns::schema(self.known_columns(), &self.zone)
    }

    /// The same of some of its groups.
    pub(crate) fn of_groups(&self, groups: &[GroupId]) -> Self {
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
    pub(crate) fn new(ring: Arc<Ring>) -> Self {
        let replays = Arc::new(Semaphore::new(REPLAYS_MAX));
        Self { ring, replays }
    }

    /// All rows of a scan.
    pub(crate) fn pieces(self: &Arc<Self>, scan: Arc<Scan>) -> Pieces {
        let scanner = Arc::clone(self);
        let groups: Vec<GroupId> = scan.sites.keys().copied().collect();
        let opened = stream::iter(groups)
            .then(move |group| Arc::clone(&scanner).open(Arc::clone(&scan), group));
        opened.try_flatten().boxed()
    }

    /// Asks one holder after the other.
    async fn open(self: Arc<Self>, scan: Arc<Scan>, group: GroupId) -> Result<Pieces> {
        let until = Instant::now() + REPLICA_WAIT_MAX;
        loop {
            let mut reason = None;
            for node in self.ring.holders(group) {
                let opened = match node == self.ring.node {
                    true => self.open_here(&scan, group).await,
                    false => remote::open(&self.ring, node, scan.of_groups(&[group])).await,
                };
                match opened {
                    Err(error) if error.kind == Kind::Unavailable => reason.get_or_insert(error),
                    opened => return opened,
                };
            }
            if Instant::now() >= until {
                let nobody = || unavailable(format!("no node with partition {group} is reached"));
                return Err(reason.unwrap_or_else(nobody));
            }
            sleep(REPLICA_RETRY).await;
        }
    }

    /// Fails before the first row where another replica may do better.
    async fn open_here(self: &Arc<Self>, scan: &Scan, group: GroupId) -> Result<Pieces> {
        let sites = scan.sites.get(&group).into_iter().flatten().map(|id| {
            let unknown = || unavailable(format!("this node does not know site {id}"));
            let site = self.ring.directory.site(*id).ok_or_else(unknown)?;
            let zone = TimeZone::get(&site.timezone).unwrap_or(TimeZone::UTC);
            Ok((site.id, (site, zone)))
        });
        let here = Arc::new(GroupScan {
            scanner: Arc::clone(self),
            group,
            applied: self.ring.host.caught_up(group).await?,
            columns: scan.known_columns(),
            schema: scan.schema(),
            sites: sites.collect::<Result<_>>()?,
            times: scan.times,
        });
        if !self
            .ring
            .partitions
            .missing_objects(group)
            .map_err(unavailable)?
            .is_empty()
        {
            return Err(unavailable(format!(
                "the newest objects of partition {group} are not copied to this node yet"
            )));
        }
        match scan.rowset {
            Rowset::Events => events::pieces(&here),
            Rowset::Visits => visits::pieces(&here),
        }
    }
}

impl GroupScan {
    fn ring(&self) -> &Ring {
        &self.scanner.ring
    }

    fn manifest(&self) -> Result<ArchiveManifest> {
        let manifest = self.ring().partitions.archive_manifest(self.group);
        manifest.map_err(unavailable)
    }

    /// The site when there is only one: then its pages alone are read.
    fn only_site(&self) -> Option<SiteId> {
        let first = self.sites.keys().next().copied();
        first.filter(|_| self.sites.len() == 1)
    }

    /// The objects of a table that may hold wanted rows, and what is wanted of them.
    fn objects(&self, manifest: &ArchiveManifest, table: TableKind, from_ms: i64) -> Objects {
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
        Objects {
            table,
            objects: objects.cloned().collect(),
            selection,
        }
    }
}

/// Objects of the archive that a scan reads.
struct Objects {
    table: TableKind,
    objects: Vec<ArchiveObject>,
    selection: ArchiveSelection,
}

impl Objects {
    /// A piece for each row group, with these columns as the archive has them.
    fn pieces(&self, archive: &Arc<Archive>, columns: &[&'static str]) -> Pieces {
        let scans = self.objects.iter().map(|object| {
            let (object, selection) = (object.clone(), self.selection.clone());
            Arc::clone(archive).scan(self.table, object, selection, columns.to_vec())
        });
        let objects = stream::iter(scans.collect::<Vec<_>>()).buffered(AHEAD);
        let groups = objects.map_ok(|groups| {
            stream::iter(groups).map(|rows| Ok(rows.map_err(unavailable).boxed()))
        });
        groups.map_err(unavailable).try_flatten().boxed()
    }
}

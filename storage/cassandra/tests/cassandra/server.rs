//! The server that the tests share, and what they do with it.

use std::{
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::TryStreamExt;
use ringtail_cassandra::{CassandraOptions, Mirror, MirrorError, MirroredRow, Replication, init};
use ringtail_proto::{HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};
use ringtail_testkit::cassandra::{LocalCassandra, Options};
use scylla::client::{session::Session, session_builder::SessionBuilder};
use tokio::runtime::Runtime;
use uuid::Uuid;

pub(crate) const KEYSPACE: &str = "ringtail_test";
pub(crate) const CLUSTER: Uuid = Uuid::from_u128(7);

/// Longer than anything that a test waits for on a slow and busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(240);

/// Changed rows of a site, by their names.
pub(crate) type Changes = Vec<(SiteRow, Option<Bytes>)>;

pub(crate) struct Server {
    pub(crate) cassandra: LocalCassandra,
    pub(crate) runtime: Runtime,
}

impl Server {
    /// With a keyspace for the cluster.
    pub(crate) fn start(nodes: u8) -> anyhow::Result<Self> {
        let options = Options {
            nodes: nodes.into(),
            ..Options::default()
        };
        let server = Self {
            cassandra: LocalCassandra::start(&options.with("auto_snapshot", "false"))?,
            runtime: Runtime::new()?,
        };
        server.runtime.block_on(init(
            &server.options(),
            &Replication::Everywhere(nodes),
            CLUSTER,
        ))?;
        Ok(server)
    }

    pub(crate) fn options(&self) -> CassandraOptions {
        CassandraOptions {
            nodes: self
                .cassandra
                .addresses()
                .iter()
                .map(ToString::to_string)
                .collect(),
            keyspace: KEYSPACE.to_owned(),
            // A busy machine is slow, which is not what most tests are about.
            request_timeout: Duration::from_secs(20),
            connect_timeout: Duration::from_secs(20),
            ..CassandraOptions::default()
        }
    }

    pub(crate) fn open(&self) -> Result<Mirror, MirrorError> {
        self.runtime.block_on(Mirror::open(self.options(), CLUSTER))
    }

    /// A session that does as it is told.
    pub(crate) fn session(&self) -> Session {
        let builder = SessionBuilder::new().known_node_addr(self.cassandra.addresses()[0]);
        self.runtime.block_on(builder.build()).unwrap()
    }

    pub(crate) fn session_as(&self, user: &str, password: &str) -> Session {
        let builder = SessionBuilder::new()
            .known_node_addr(self.cassandra.addresses()[0])
            .user(user, password);
        self.runtime.block_on(builder.build()).unwrap()
    }

    pub(crate) fn run(&self, session: &Session, text: &str) {
        self.runtime
            .block_on(session.query_unpaged(text, ()))
            .unwrap();
    }

    pub(crate) fn mirror(&self) -> Mirror {
        self.open().unwrap()
    }

    /// Writes, again and again while the server does not answer.
    pub(crate) fn write(
        &self,
        mirror: &Mirror,
        site: SiteGeneration,
        at: u64,
        changes: &Changes,
    ) -> Result<(), MirrorError> {
        let started = Instant::now();
        loop {
            match self.write_once(mirror, site, at, changes) {
                Err(error) if error.is_outage() && started.elapsed() < PATIENCE => {
                    thread::sleep(Duration::from_millis(50));
                }
                outcome => return outcome,
            }
        }
    }

    /// Writes rows as of an entry, and a site row that names it.
    pub(crate) fn write_once(
        &self,
        mirror: &Mirror,
        site: SiteGeneration,
        at: u64,
        changes: &Changes,
    ) -> Result<(), MirrorError> {
        self.runtime.block_on(async {
            let mut write = mirror.writer().begin(site, LogIndex(at))?;
            write.put(changes.clone()).await?;
            write.finish(Bytes::from(at.to_string())).await
        })
    }

    /// The rows of a site, sorted, without its site row; and the entry that this names.
    pub(crate) fn read_all(
        &self,
        mirror: &Mirror,
        site: SiteGeneration,
    ) -> (u64, Vec<(SiteRow, Bytes)>) {
        let read = mirror.reader().site(site).try_collect();
        let rows: Vec<MirroredRow> = self.runtime.block_on(read).unwrap();
        let rows = rows.into_iter().map(|row| (row.row, row.value.unwrap()));
        let mut rows: Vec<(SiteRow, Bytes)> = rows.collect();
        rows.sort();
        let (row, named) = rows.remove(0);
        assert_eq!(row, SiteRow::Site);
        let named = String::from_utf8(named.to_vec()).unwrap();
        (named.parse().unwrap(), rows)
    }
}

/// The site of a test.
pub(crate) const fn site(number: u64) -> SiteGeneration {
    SiteGeneration::first(SiteId(number))
}

/// The page of an hour of the n-th day.
pub(crate) fn page(day: i64) -> SiteRow {
    SiteRow::HourRollup(HourStart(day * 86_400_000 + 7_200_000))
}

pub(crate) fn value(text: impl Into<String>) -> Option<Bytes> {
    Some(Bytes::from(text.into()))
}

/// Polls until it is so.
pub(crate) fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let started = Instant::now();
    while !is_so() {
        assert!(started.elapsed() < PATIENCE, "in vain: {what}");
        thread::sleep(Duration::from_millis(50));
    }
}

//! The server that the tests share, and helpers for using it.

use std::{
    thread,
    time::{Duration, Instant},
};

use bytes::Bytes;
use futures::TryStreamExt;
use ringtail_cassandra::{CassandraOptions, Mirror, MirrorError, MirroredRow, Replication, init};
use ringtail_proto::{HourStart, LogIndex, SiteGeneration, SiteId, SiteRow};
use ringtail_testkit::cassandra::{LocalCassandra, LocalCassandraOptions};
use scylla::client::{session::Session, session_builder::SessionBuilder};
use tokio::runtime::Runtime;
use uuid::Uuid;

pub(crate) const KEYSPACE: &str = "ringtail_test";
pub(crate) const CLUSTER: Uuid = Uuid::from_u128(7);

/// Longer than any wait of a test on a slow and busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(240);

/// Changed rows of a site, by key.
pub(crate) type Changes = Vec<(SiteRow, Option<Bytes>)>;

pub(crate) struct Server {
    pub(crate) cassandra: LocalCassandra,
    pub(crate) runtime: Runtime,
}

impl Server {
    /// Starts the servers and initializes a keyspace for the cluster.
    pub(crate) fn start(nodes: u8) -> anyhow::Result<Self> {
        let options = LocalCassandraOptions {
            nodes: nodes.into(),
            ..LocalCassandraOptions::default()
        };
        let server = Self {
            cassandra: LocalCassandra::start(&options.with("auto_snapshot", "false"))?,
            runtime: Runtime::new()?,
        };
        server.runtime.block_on(server.wait_for_gossip())?;
        server.runtime.block_on(init(
            &server.options(),
            &Replication::Everywhere(nodes),
            CLUSTER,
        ))?;
        Ok(server)
    }

    /// Waits until every server knows all the others. A server responds to CQL before it does.
    async fn wait_for_gossip(&self) -> anyhow::Result<()> {
        let (addresses, started) = (self.cassandra.addresses(), Instant::now());
        for address in &addresses {
            // A new session gets its list of servers from the one that it is given.
            let builder = SessionBuilder::new().known_node_addr(*address);
            loop {
                let session = builder.build().await;
                let known = session.map(|it| it.get_cluster_state().get_nodes_info().len());
                if known.as_ref().is_ok_and(|known| *known == addresses.len()) {
                    break;
                }
                anyhow::ensure!(
                    started.elapsed() < TIMEOUT,
                    "{address} knows {known:?} servers"
                );
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
        Ok(())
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
            // Use long timeouts, so that a busy machine does not fail unrelated tests.
            request_timeout: Duration::from_secs(20),
            connect_timeout: Duration::from_secs(20),
            ..CassandraOptions::default()
        }
    }

    pub(crate) fn open(&self) -> Result<Mirror, MirrorError> {
        self.runtime.block_on(Mirror::open(self.options(), CLUSTER))
    }

    /// Returns a plain driver session for raw CQL.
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

    /// Writes rows, retrying while the server does not respond.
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
                Err(error) if error.is_outage() && started.elapsed() < TIMEOUT => {
                    thread::sleep(Duration::from_millis(50));
                }
                outcome => return outcome,
            }
        }
    }

    /// Writes rows as of a log index, and a site row that contains the index.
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

    /// Returns the index stored in the site row, and the site's other rows in sorted order.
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
        let (row, site_index) = rows.remove(0);
        assert_eq!(row, SiteRow::Site);
        let site_index = String::from_utf8(site_index.to_vec()).unwrap();
        (site_index.parse().unwrap(), rows)
    }
}

/// Returns the first generation of a test site.
pub(crate) const fn site(number: u64) -> SiteGeneration {
    SiteGeneration::first(SiteId(number))
}

/// Returns the key of an hour rollup on the given day.
pub(crate) fn rollup(day: i64) -> SiteRow {
    SiteRow::HourRollup(HourStart(day * 86_400_000 + 7_200_000))
}

pub(crate) fn value(text: impl Into<String>) -> Option<Bytes> {
    Some(Bytes::from(text.into()))
}

/// Polls until the condition holds.
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    let started = Instant::now();
    while !condition() {
        assert!(
            started.elapsed() < TIMEOUT,
            "timed out waiting until {description}"
        );
        thread::sleep(Duration::from_millis(50));
    }
}

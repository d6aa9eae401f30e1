//! The Cassandra that the tests share, and nodes that mirror in it.

use std::{
    process::{Command, Output},
    thread,
    time::{Duration, Instant},
};

use ringtail_cassandra::{CassandraOptions, Mirror};
use ringtail_testkit::cassandra::{LocalCassandra, LocalCassandraOptions};
use scylla::{client::session_builder::SessionBuilder, response::query_result::QueryResult};
use serde_json::Value;
use tokio::runtime::Runtime;
use uuid::Uuid;

use crate::support::TestNode;

/// Longer than anything here takes on a slow and busy machine.
pub(crate) const PATIENCE: Duration = Duration::from_secs(240);
/// Between two looks at something that takes its time.
pub(crate) const LOOK: Duration = Duration::from_millis(100);

pub(crate) struct Shared {
    pub(crate) cassandra: LocalCassandra,
    pub(crate) runtime: Runtime,
}

/// What a node is told.
pub(crate) type Environment = Vec<(&'static str, String)>;

impl Shared {
    pub(crate) fn start() -> anyhow::Result<Self> {
        let options = LocalCassandraOptions::default().with("auto_snapshot", "false");
        Ok(Self {
            cassandra: LocalCassandra::start(&options)?,
            runtime: Runtime::new()?,
        })
    }

    /// What nodes are told so that they mirror in a keyspace.
    pub(crate) fn environment(&self, keyspace: &str) -> Environment {
        let nodes = self.cassandra.addresses();
        let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
        vec![
            ("RINGTAIL_MIRROR_NODES", format!("{nodes:?}")),
            ("RINGTAIL_MIRROR_KEYSPACE", keyspace.to_owned()),
            ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1".to_owned()),
        ]
    }

    /// A ring's mirror, as a reader of its own sees it.
    pub(crate) fn mirror(&self, node: &TestNode, keyspace: &str) -> Mirror {
        let nodes = self.cassandra.addresses();
        let options = CassandraOptions {
            nodes: nodes.iter().map(ToString::to_string).collect(),
            keyspace: keyspace.to_owned(),
            request_timeout: Duration::from_secs(20),
            connect_timeout: Duration::from_secs(20),
            ..CassandraOptions::default()
        };
        let opened = Mirror::open(options, self.cluster(node));
        self.runtime.block_on(opened).unwrap()
    }

    /// The ring of a node.
    pub(crate) fn cluster(&self, node: &TestNode) -> Uuid {
        let cluster = &self.status(node)["node"]["cluster"];
        cluster.as_str().unwrap().parse().unwrap()
    }

    /// Does what CQL says.
    pub(crate) fn run(&self, text: &str) -> QueryResult {
        let address = self.cassandra.addresses()[0];
        self.runtime.block_on(async {
            let builder = SessionBuilder::new().known_node_addr(address);
            builder
                .build()
                .await
                .unwrap()
                .query_unpaged(text, ())
                .await
                .unwrap()
        })
    }

    /// The tables of a keyspace.
    pub(crate) fn tables(&self, keyspace: &str) -> Vec<String> {
        let text = format!(
            "SELECT table_name FROM system_schema.tables WHERE keyspace_name = '{keyspace}'"
        );
        let rows = self.run(&text).into_rows_result().unwrap();
        let names = rows.rows::<(String,)>().unwrap();
        names.map(|name| name.unwrap().0).collect()
    }

    pub(crate) fn status(&self, node: &TestNode) -> Value {
        let asked = node.admin(reqwest::Method::GET, "/api/v1/status", Value::Null);
        self.runtime.block_on(asked)
    }

    /// Waits until the mirror of a node, as its status tells, is so.
    pub(crate) fn until_mirror(&self, node: &TestNode, what: &str, is_so: impl Fn(&Value) -> bool) {
        let begin = Instant::now();
        loop {
            let mirror = &self.status(node)["mirror"];
            if is_so(mirror) {
                return;
            }
            assert!(begin.elapsed() < PATIENCE, "not {what}: {mirror:#}");
            thread::sleep(LOOK);
        }
    }
}

/// Starts a node with this environment.
pub(crate) fn start(environment: &Environment) -> TestNode {
    TestNode::start_with(tempfile::tempdir().unwrap(), &[], &plain(environment))
}

/// Starts a node that joins another one's ring.
pub(crate) fn start_joining(node: &TestNode, environment: &Environment) -> TestNode {
    node.start_joining_with(&plain(environment))
}

pub(crate) fn plain(environment: &Environment) -> Vec<(&'static str, &str)> {
    let plain = environment.iter();
    plain.map(|(name, value)| (*name, value.as_str())).collect()
}

/// `ringtail store init` for the ring of a node.
pub(crate) fn store_init(node: &TestNode, environment: &Environment) -> Output {
    Command::new(crate::support::binary())
        .args(["store", "init", "--replication", "1", "--data-dir"])
        .arg(node.data.path())
        .envs(plain(environment))
        .output()
        .unwrap()
}

pub(crate) fn assert_success(output: &Output) {
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}");
}

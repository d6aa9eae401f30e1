//! The Cassandra instance that the tests share, and helpers to start nodes that mirror to it.

use std::{process::Output, time::Duration};

use anyhow::ensure;
use ringtail_cassandra::{CassandraOptions, Mirror};
use ringtail_e2e::{binary_command, block_for};
use ringtail_testkit::cassandra::{LocalCassandra, LocalCassandraOptions};
use scylla::{client::session_builder::SessionBuilder, response::query_result::QueryResult};
use serde_json::Value;
use tokio::runtime::Runtime;
use uuid::Uuid;

use crate::support::TestNode;

pub(crate) struct MirrorFixture {
    pub(crate) cassandra: LocalCassandra,
    pub(crate) runtime: Runtime,
}

/// Environment variables for a node.
pub(crate) type Environment = Vec<(&'static str, String)>;

impl MirrorFixture {
    pub(crate) fn start() -> anyhow::Result<Self> {
        let options = LocalCassandraOptions::default().with("auto_snapshot", "false");
        Ok(Self {
            cassandra: LocalCassandra::start(&options)?,
            runtime: Runtime::new()?,
        })
    }

    /// Returns the environment that makes a node mirror to `keyspace`.
    pub(crate) fn environment(&self, keyspace: &str) -> Environment {
        let nodes = self.cassandra.addresses();
        let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
        vec![
            ("RINGTAIL_MIRROR_NODES", format!("{nodes:?}")),
            ("RINGTAIL_MIRROR_KEYSPACE", keyspace.to_owned()),
            ("RINGTAIL_CHECKPOINT_DIRTY_SECONDS_MAX", "1".to_owned()),
        ]
    }

    /// Opens a separate connection to the mirror of the node's ring.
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

    /// Returns the id of the node's ring.
    pub(crate) fn cluster(&self, node: &TestNode) -> Uuid {
        let cluster = &self.status(node)["node"]["cluster"];
        cluster.as_str().unwrap().parse().unwrap()
    }

    /// Executes a CQL statement.
    pub(crate) fn execute_cql(&self, text: &str) -> QueryResult {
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

    /// Returns the table names of a keyspace.
    pub(crate) fn tables(&self, keyspace: &str) -> Vec<String> {
        let text = format!(
            "SELECT table_name FROM system_schema.tables WHERE keyspace_name = '{keyspace}'"
        );
        let rows = self.execute_cql(&text).into_rows_result().unwrap();
        let names = rows.rows::<(String,)>().unwrap();
        names.map(|name| name.unwrap().0).collect()
    }

    pub(crate) fn status(&self, node: &TestNode) -> Value {
        let request = node.admin(reqwest::Method::GET, "/api/v1/status", Value::Null);
        self.runtime.block_on(request)
    }

    /// Waits until the mirror section of the node's status satisfies `predicate`.
    pub(crate) fn wait_for_mirror(
        &self,
        node: &TestNode,
        description: &str,
        predicate: impl Fn(&Value) -> bool,
    ) {
        block_for(|| {
            let mirror = &self.status(node)["mirror"];
            ensure!(
                predicate(mirror),
                "timed out waiting for the mirror ({description}): {mirror:#}"
            );
            Ok(())
        });
    }
}

/// Starts a node with this environment.
pub(crate) fn start(environment: &Environment) -> TestNode {
    TestNode::start_with(
        tempfile::tempdir().unwrap(),
        &[],
        &borrow_environment(environment),
    )
}

/// Starts a node that joins another one's ring.
pub(crate) fn start_joining(node: &TestNode, environment: &Environment) -> TestNode {
    node.start_joining_with(&borrow_environment(environment))
}

pub(crate) fn borrow_environment(environment: &Environment) -> Vec<(&'static str, &str)> {
    let plain = environment.iter();
    plain.map(|(name, value)| (*name, value.as_str())).collect()
}

/// Runs `ringtail store init` for the node's ring.
pub(crate) fn store_init(node: &TestNode, environment: &Environment) -> Output {
    binary_command()
        .args(["store", "init", "--replication", "1", "--data-dir"])
        .arg(node.data.path())
        .envs(borrow_environment(environment))
        .output()
        .unwrap()
}

pub(crate) fn assert_success(output: &Output) {
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{printed}");
}

//! Nodes in the test's own process. They have the real wiring and listeners, and a clock that the test can move.
//!
//! `cargo xtask check` runs only the tests that use these. A test needs a process to send signals, to restart a node, to
//! form a ring, or to read logs or Prometheus metrics.

use std::{sync::Arc, time::Duration};

use ringtail_runtime::AdjustableClock;
use ringtail_server::InProcessNode;

use crate::{NodeHandle, PARTITIONS, TestNode, log_filter};

/// Where a test's node runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Host {
    /// In the test's process.
    InProcess,
    /// In a process of its own.
    Process,
}

impl TestNode {
    /// Starts a node in this process and waits until it is ready.
    pub fn in_process() -> Self {
        Self::in_process_with(&[])
    }

    /// Like [`Self::in_process`], with settings in the form of environment variables.
    pub fn in_process_with(environment: &[(&str, &str)]) -> Self {
        let data = tempfile::tempdir().unwrap();
        let (partitions, log) = (PARTITIONS.to_string(), log_filter());
        let defaults = [
            ("RINGTAIL_DATA_DIRECTORY", data.path().to_str().unwrap()),
            ("RINGTAIL_HTTP_ADDRESS", "127.0.0.1:0"),
            ("RINGTAIL_GRPC_ADDRESS", "127.0.0.1:0"),
            ("RINGTAIL_POSTGRES_ADDRESS", "127.0.0.1:0"),
            ("RINGTAIL_PEER_ADDRESS", "127.0.0.1:0"),
            ("RINGTAIL_PARTITIONS", &partitions),
            ("RINGTAIL_LOG", &log),
            // The test's clients cannot close their connections while the test waits for the node to stop.
            ("RINGTAIL_DRAIN_SECONDS_MAX", "0"),
        ];
        let clock = Arc::new(AdjustableClock::default());
        let node = InProcessNode::start(&[&defaults, environment].concat(), clock.clone()).unwrap();
        let ready_line = node.ready_line.to_string();
        Self::new(
            NodeHandle::InProcess { _node: node, clock },
            data,
            &ready_line,
        )
    }

    /// Starts a node without data, for fixtures that both kinds of tests use.
    pub fn start_on(host: Host, environment: &[(&str, &str)]) -> Self {
        match host {
            Host::InProcess => Self::in_process_with(environment),
            Host::Process => Self::start_with(tempfile::tempdir().unwrap(), &[], environment),
        }
    }

    /// Moves the node's clock forward, and runs one round of the background jobs. The mirror and the sender of
    /// alerts keep their own pace.
    pub async fn advance(&self, duration: Duration) {
        self.clock().advance(duration).await;
    }

    /// Runs one round of a background job, such as `checkpoint`, `archive`, `retention` or `erasure`.
    pub async fn run_job(&self, name: &str) {
        assert!(self.clock().run_job(name).await, "no job is named {name}");
    }

    fn clock(&self) -> &AdjustableClock {
        match &self.handle {
            NodeHandle::InProcess { clock, .. } => clock,
            NodeHandle::Process(_) => {
                panic!("only a node in the test's process has an adjustable clock")
            }
        }
    }
}

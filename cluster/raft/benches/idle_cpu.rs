//! A benchmark of the CPU cost of idle groups. Prints one line of JSON.
//!
//! Usage: `cargo bench -p ringtail-raft --bench idle_cpu -- [--seconds N]`; Cargo's own `--bench` is ignored. Requires
//! Linux, because it reads each thread's CPU time in nanoseconds from its `schedstat` file in `/proc`.
#![allow(clippy::print_stdout, clippy::unwrap_used)]

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bytes::Bytes;
use ringtail_log::{LocalDisk, LogOptions, SegmentLog};
use ringtail_proto::{GroupId, NodeId};
use ringtail_raft::{
    CommittedEntry, DurableIndex, Machine, MachineError, PeerTransport, RaftNode, RaftOptions,
    SnapshotSink, SnapshotSource,
};

/// The metadata group and sixteen partitions.
const GROUPS: u32 = 17;

struct NoMachine;

#[async_trait]
impl Machine for NoMachine {
    async fn durable_index(&self) -> Result<DurableIndex, MachineError> {
        Ok(DurableIndex::default())
    }

    async fn apply(&self, entries: Vec<CommittedEntry>) -> Result<Vec<Bytes>, MachineError> {
        Ok(vec![Bytes::new(); entries.len()])
    }

    async fn snapshot(&self) -> Result<(DurableIndex, Box<dyn SnapshotSource>), MachineError> {
        Err(MachineError::new("the benchmark machine has no rows"))
    }

    async fn receive_snapshot(&self) -> Result<Box<dyn SnapshotSink>, MachineError> {
        Err(MachineError::new(
            "the benchmark machine does not store rows",
        ))
    }
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() {
    let seconds = seconds();
    let scratch = tempfile::tempdir().unwrap();
    let start = Instant::now();
    let (log, _) =
        SegmentLog::open(Arc::new(LocalDisk), scratch.path(), LogOptions::default()).unwrap();
    let node = RaftNode::start(RaftOptions::new(NodeId(1)), log, PeerTransport::none()).unwrap();
    for number in 0..GROUPS {
        let group = node
            .open_group(GroupId(number), Arc::new(NoMachine))
            .await
            .unwrap();
        group.initialize_single().await.unwrap();
        group.ready().await.unwrap();
    }
    let ready_ms = start.elapsed().as_secs_f64() * 1e3;
    let before = cpu_nanoseconds();
    let idle = Instant::now();
    tokio::time::sleep(Duration::from_secs(seconds)).await;
    let spent = (cpu_nanoseconds() - before) as f64 / 1e9;
    let percent = spent / idle.elapsed().as_secs_f64() * 100.0;
    println!(
        "{{\"benchmark\":\"idle_cpu\",\"groups\":{GROUPS},\"seconds\":{seconds},\
         \"core_percent\":{percent:.2},\"goal_core_percent_max\":2.0,\"ready_ms\":{ready_ms:.1}}}"
    );
    node.shutdown().await.unwrap();
}

fn seconds() -> u64 {
    let mut arguments = std::env::args().skip_while(|argument| argument != "--seconds");
    arguments
        .nth(1)
        .map_or(10, |seconds| seconds.parse().unwrap())
}

/// Returns the total CPU time of all threads of this process.
fn cpu_nanoseconds() -> u64 {
    let threads = std::fs::read_dir("/proc/self/task").unwrap();
    threads
        .map(|thread| {
            let statistics = std::fs::read_to_string(thread.unwrap().path().join("schedstat"));
            let statistics = statistics.unwrap();
            let on_cpu = statistics.split(' ').next().unwrap();
            on_cpu.parse::<u64>().unwrap()
        })
        .sum()
}

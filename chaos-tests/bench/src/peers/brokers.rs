//! Three Kafka brokers on loopback, each of which is also a KRaft controller.

use std::{fs, path::Path, time::Duration};

use anyhow::Context as _;
use futures::future::try_join_all;
use tempfile::TempDir;

use super::java::JavaProcess;
use crate::{fixture::free_addresses, probe};

const BROKERS: usize = 3;
/// Any 16 bytes in Base64.
const CLUSTER_ID: &str = "cmluZ3RhaWwtYmVuY2gtMQ";
/// The heap and garbage collector options of Kafka's start scripts.
const JVM_OPTIONS: [&str; 7] = [
    "-Xms1G",
    "-Xmx1G",
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
    "-XX:MaxInlineLevel=15",
];

/// The running brokers.
pub(super) struct KafkaBrokers {
    // The processes are dropped before their folder.
    processes: Vec<JavaProcess>,
    pub(super) folder: TempDir,
    /// The addresses for clients.
    pub(super) addresses: Vec<String>,
}

impl KafkaBrokers {
    /// Starts the brokers with fresh data on the current directory's file system. Does not wait until they are ready.
    pub(super) async fn start() -> anyhow::Result<Self> {
        let folder = tempfile::tempdir_in(".")?;
        let mut addresses = free_addresses(2 * BROKERS)?;
        let controllers = addresses.split_off(BROKERS);
        let voters = controllers.iter().enumerate();
        let voters: Vec<String> = voters
            .map(|(id, address)| format!("{id}@{address}"))
            .collect();
        let voters = voters.join(",");
        let listeners = addresses.iter().zip(&controllers).enumerate();
        let starting = listeners.map(|(id, (address, controller))| {
            let data = folder.path().join(format!("broker{id}"));
            let settings = format!(
                "process.roles=broker,controller\n\
                 node.id={id}\n\
                 controller.quorum.voters={voters}\n\
                 controller.listener.names=CONTROLLER\n\
                 listeners=PLAINTEXT://{address},CONTROLLER://{controller}\n\
                 auto.create.topics.enable=false\n\
                 log.dirs={}\n",
                data.display()
            );
            async move { start_broker(&data, &settings).await }
        });
        Ok(Self {
            processes: try_join_all(starting).await?,
            folder,
            addresses,
        })
    }

    /// Returns the total CPU time of the brokers.
    pub(super) fn processor_time(&self) -> anyhow::Result<Duration> {
        let ids = self.processes.iter().map(|process| process.child.id());
        ids.map(|id| probe::processor_time(id.context("a broker has exited")?))
            .sum()
    }

    /// Fails with its log if a broker has exited.
    pub(super) fn check_running(&mut self) -> anyhow::Result<()> {
        for process in &mut self.processes {
            if let Some(status) = process.child.try_wait()? {
                return Err(process.error(&format!("a broker ended with {status}")));
            }
        }
        Ok(())
    }

    /// Stops the brokers and removes their data.
    pub(super) async fn shut_down(mut self) -> anyhow::Result<()> {
        for process in &mut self.processes {
            process.child.kill().await?;
        }
        Ok(self.folder.close()?)
    }
}

/// Formats a broker's data directory and starts the broker.
async fn start_broker(data: &Path, settings: &str) -> anyhow::Result<JavaProcess> {
    let (file, log) = (
        data.with_extension("properties"),
        data.with_extension("log"),
    );
    fs::write(&file, settings)?;
    let file = file.to_str().context("the folder's name is not UTF-8")?;
    let format = [
        "kafka.tools.StorageTool",
        "format",
        "-t",
        CLUSTER_ID,
        "-c",
        file,
    ];
    let mut formatting = JavaProcess::spawn(format, log.clone())?;
    if !formatting.child.wait().await?.success() {
        return Err(formatting.error("cannot format a broker's data directory"));
    }
    JavaProcess::spawn(JVM_OPTIONS.into_iter().chain(["kafka.Kafka", file]), log)
}

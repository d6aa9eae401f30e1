//! Controls `Producers.java`, which sends events to Kafka.

use std::{
    fs::File,
    io::{BufWriter, Write as _},
    path::PathBuf,
    time::Duration,
};

use anyhow::{Context as _, bail};
use ringtail_proto::wire::v1::Event;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines},
    process::{ChildStdin, ChildStdout},
    time::timeout,
};
use uuid::Uuid;

use super::{PARTITIONS, brokers::KafkaBrokers, java::JavaProcess};
use crate::beacons::generator::CONNECTIONS;

const PROGRAM: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/peers/Producers.java");
/// Longer than the start of the brokers or any command takes.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(600);

/// The result of sending the staged events once.
pub(super) struct KafkaRound {
    /// The number of acknowledged events.
    pub(super) events: u64,
    pub(super) requests: u64,
    pub(super) took: Duration,
}

/// As many producers as the beacon generator has connections.
pub(super) struct KafkaProducers {
    process: JavaProcess,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    events_file: PathBuf,
    /// Kafka's version.
    pub(super) version: String,
}

impl KafkaProducers {
    /// Waits for the brokers, creates the topic and starts the producers.
    pub(super) async fn start(brokers: &KafkaBrokers) -> anyhow::Result<Self> {
        let arguments = [
            PROGRAM.to_owned(),
            brokers.addresses.join(","),
            PARTITIONS.to_string(),
            CONNECTIONS.to_string(),
        ];
        let folder = brokers.folder.path();
        let mut process = JavaProcess::spawn(arguments, folder.join("producers.log"))?;
        let pipes = process.child.stdin.take().zip(process.child.stdout.take());
        let (input, output) = pipes.context("the producers have no pipes")?;
        let mut producers = Self {
            process,
            input,
            output: BufReader::new(output).lines(),
            events_file: folder.join("events.tsv"),
            version: String::new(),
        };
        producers.version = producers.read_answer().await?;
        Ok(producers)
    }

    /// Replaces the events that `send` sends. An event's key is its site, and its value is its fields between tabs.
    pub(super) fn stage(
        &self,
        events: impl Iterator<Item = (String, Event)>,
    ) -> anyhow::Result<()> {
        let mut file = BufWriter::new(File::create(&self.events_file)?);
        for (site, event) in events {
            let id = Uuid::from_slice(&event.id)?.simple();
            let fields = [
                event.name,
                event.url,
                event.referrer,
                event.visitor,
                event.ip,
                event.user_agent,
            ];
            writeln!(file, "{site}\t{id}\t{}", fields.join("\t"))?;
        }
        Ok(file.flush()?)
    }

    /// Sends the staged events with `batch` events in each request, and waits for all acknowledgements.
    pub(super) async fn send(&mut self, batch: usize) -> anyhow::Result<KafkaRound> {
        let command = format!("send {batch} {}", self.events_file.display());
        let answer = self.run(&command).await?;
        let numbers: Result<Vec<u64>, _> = answer.split(' ').map(str::parse).collect();
        let Ok(&[events, requests, micros]) = numbers.as_deref() else {
            bail!("the producers printed {answer:?} instead of three numbers");
        };
        Ok(KafkaRound {
            events,
            requests,
            took: Duration::from_micros(micros),
        })
    }

    /// Returns the number of events that all three brokers have.
    pub(super) async fn stored_events(&mut self) -> anyhow::Result<u64> {
        Ok(self.run("count").await?.parse()?)
    }

    pub(super) async fn shut_down(mut self) -> anyhow::Result<()> {
        Ok(self.process.child.kill().await?)
    }

    async fn run(&mut self, command: &str) -> anyhow::Result<String> {
        self.input
            .write_all(format!("{command}\n").as_bytes())
            .await?;
        self.read_answer().await
    }

    async fn read_answer(&mut self) -> anyhow::Result<String> {
        let line = timeout(ANSWER_TIMEOUT, self.output.next_line()).await;
        let line = line.map_err(|_| self.process.error("the producers did not answer in time"))?;
        line?.ok_or_else(|| self.process.error("the producers have exited"))
    }
}

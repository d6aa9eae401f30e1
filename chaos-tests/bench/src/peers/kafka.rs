//! The CPU cost of storing events in Kafka, after the brokers' JVMs have warmed up.

use anyhow::ensure;
use ringtail_proto::wire::v1::Event;

use super::{IngestCost, brokers::KafkaBrokers, producers::KafkaProducers};

/// The measurements of one load.
pub(super) struct KafkaCost {
    pub(super) cost: IngestCost,
    pub(super) events_per_request: f64,
    /// The CPU time per event in microseconds in each round of the warm-up, which shows whether it was long enough.
    pub(super) warm_up_micros: Vec<f64>,
}

/// Three brokers, their producers, and the number of events that they must have.
pub(super) struct KafkaFixture {
    pub(super) producers: KafkaProducers,
    brokers: KafkaBrokers,
    acknowledged: u64,
}

impl KafkaFixture {
    pub(super) async fn start() -> anyhow::Result<Self> {
        let mut brokers = KafkaBrokers::start().await?;
        let producers = KafkaProducers::start(&brokers).await;
        brokers.check_running()?;
        Ok(Self {
            producers: producers?,
            brokers,
            acknowledged: 0,
        })
    }

    /// Repeats the events of the given sites until at least `warm_up_events` are sent, and then measures one more round.
    pub(super) async fn measure(
        &mut self,
        events: impl Iterator<Item = (String, Event)>,
        batch: usize,
        warm_up_events: u64,
    ) -> anyhow::Result<KafkaCost> {
        self.producers.stage(events)?;
        let warm_from = self.acknowledged + warm_up_events;
        let mut warm_up_micros = Vec::new();
        loop {
            let is_warm = self.acknowledged >= warm_from;
            let before = self.brokers.processor_time()?;
            let round = self.producers.send(batch).await;
            self.brokers.check_running()?;
            let round = round?;
            ensure!(round.events > 0, "there are no events to send");
            // The brokers acknowledge an event once all replicas in sync have it, so no work remains.
            let processor = self.brokers.processor_time()? - before;
            self.acknowledged += round.events;
            let cost = IngestCost {
                events: round.events,
                events_per_second: round.events as f64 / round.took.as_secs_f64(),
                micros: processor.as_secs_f64() * 1e6 / round.events as f64,
            };
            if is_warm {
                return Ok(KafkaCost {
                    cost,
                    events_per_request: round.events as f64 / round.requests as f64,
                    warm_up_micros,
                });
            }
            warm_up_micros.push(cost.micros);
        }
    }

    /// Checks that the brokers have exactly the acknowledged events, and stops them.
    pub(super) async fn finish(mut self) -> anyhow::Result<()> {
        let stored = self.producers.stored_events().await?;
        ensure!(
            stored == self.acknowledged,
            "Kafka stores {stored} of {} events",
            self.acknowledged
        );
        self.producers.shut_down().await?;
        self.brokers.shut_down().await
    }
}

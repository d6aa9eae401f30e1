//! The clients' record of each event that they sent and its outcome.

use std::collections::{BTreeMap, HashMap};

use uuid::Uuid;

use super::WorkloadBatch;
use crate::client::BatchResponse;

/// The outcome of an event, as known to the client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EventOutcome {
    /// No response arrived. The event may or may not be counted.
    Unknown,
    /// The node acknowledged the event.
    Acknowledged,
    /// The node dropped the event for this reason.
    Rejected(String),
}

/// A batch that was sent at least once.
#[derive(Clone, Debug)]
pub struct LedgerEntry {
    /// The batch that was sent.
    pub batch: WorkloadBatch,
    /// The number of times it was sent.
    pub attempts: u32,
}

/// Every batch that was sent, and the outcome of each event.
#[derive(Debug, Default)]
pub struct EventLedger {
    entries: BTreeMap<u64, LedgerEntry>,
    outcomes: HashMap<Uuid, EventOutcome>,
    acknowledged_batches: u64,
    duplicates: u64,
}

impl EventLedger {
    /// Records an attempt before it is made. From then on its events are unknown rather than absent.
    pub fn record_attempt(&mut self, batch: &WorkloadBatch) {
        let entry = self
            .entries
            .entry(batch.number)
            .or_insert_with(|| LedgerEntry {
                batch: batch.clone(),
                attempts: 0,
            });
        entry.attempts += 1;
        for event in &batch.events {
            self.outcomes
                .entry(event.id)
                .or_insert(EventOutcome::Unknown);
        }
    }

    /// Records a response. An event that was acknowledged once stays acknowledged.
    pub fn record_response(&mut self, batch: &WorkloadBatch, response: &BatchResponse) {
        self.acknowledged_batches += 1;
        self.duplicates += response.duplicate;
        for (position, event) in batch.events.iter().enumerate() {
            let rejected = response
                .dropped
                .iter()
                .find(|(dropped, _)| *dropped == position);
            let outcome = self
                .outcomes
                .entry(event.id)
                .or_insert(EventOutcome::Unknown);
            match rejected {
                _ if *outcome == EventOutcome::Acknowledged => {}
                Some((_, reason)) => *outcome = EventOutcome::Rejected(reason.clone()),
                None => *outcome = EventOutcome::Acknowledged,
            }
        }
    }

    /// Returns all batches in plan order.
    pub fn entries(&self) -> impl Iterator<Item = &LedgerEntry> {
        self.entries.values()
    }

    /// Returns the outcome of an event, which is unknown if it was never sent.
    #[must_use]
    pub fn outcome(&self, id: Uuid) -> &EventOutcome {
        self.outcomes.get(&id).unwrap_or(&EventOutcome::Unknown)
    }

    /// Returns the number of responses so far.
    #[must_use]
    pub fn acknowledged_batches(&self) -> u64 {
        self.acknowledged_batches
    }

    /// Returns the number of events that a node reported as duplicates, which shows how much the retries tested.
    #[must_use]
    pub fn duplicates(&self) -> u64 {
        self.duplicates
    }

    /// Returns the number of events with this outcome.
    #[must_use]
    pub fn count(&self, outcome: &EventOutcome) -> usize {
        self.outcomes
            .values()
            .filter(|known| *known == outcome)
            .count()
    }
}

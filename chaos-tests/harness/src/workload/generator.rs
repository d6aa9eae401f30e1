//! The workload plan: an endless, seeded sequence of batches.

use super::{PlannedEvent, PlannedEventName, WorkloadBatch, WorkloadSite};
use jiff::{SignedDuration, Timestamp};
use rand::{Rng, RngCore, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The shape of the workload.
#[derive(Clone, Debug)]
pub struct WorkloadOptions {
    /// The seed that determines the whole plan.
    pub seed: u64,
    /// The sites that receive events.
    pub sites: Vec<WorkloadSite>,
    /// The number of distinct visitors per site. The product's counts are exact up to 256.
    pub visitors_per_site: u32,
    /// The maximum number of events per batch.
    pub events_per_batch_max: usize,
    /// The latest event time. The plan covers the 48 hours before it.
    pub until: Timestamp,
    /// The number of hours before `until` that count as recent. No event in the last hour is late.
    pub recent_hours: i64,
    /// The percentage of batches in the recent hours. The rest are late.
    pub recent_percent: u32,
    /// The percentage of batches that are retried until they get a response.
    pub retried_percent: u32,
    /// The percentage of batches whose response the client loses.
    pub lost_response_percent: u32,
}

impl WorkloadOptions {
    /// Creates options for three sites with 200 visitors each and 60% recent batches.
    #[must_use]
    pub fn new(seed: u64, until: Timestamp) -> Self {
        Self {
            seed,
            sites: WorkloadSite::standard_sites(),
            visitors_per_site: 200,
            events_per_batch_max: 12,
            until,
            recent_hours: 2,
            recent_percent: 60,
            retried_percent: 60,
            lost_response_percent: 8,
        }
    }
}

/// Yields the batches of a plan. Equal options yield equal plans.
#[derive(Clone, Debug)]
pub struct WorkloadGenerator {
    options: WorkloadOptions,
    random: ChaCha8Rng,
    number: u64,
}

impl WorkloadGenerator {
    /// Creates the generator for these options.
    #[must_use]
    pub fn new(options: WorkloadOptions) -> Self {
        let random = ChaCha8Rng::seed_from_u64(options.seed);
        Self {
            options,
            random,
            number: 0,
        }
    }

    fn percent(&mut self, percent: u32) -> bool {
        self.random.random_range(0..100) < percent
    }

    /// Chooses the hour of a batch, in hours before the end of the plan.
    fn hours_back(&mut self) -> i64 {
        if self.percent(self.options.recent_percent) {
            self.random.random_range(0..self.options.recent_hours)
        } else {
            self.random.random_range(self.options.recent_hours..47)
        }
    }

    fn event(&mut self, hours_back: i64) -> PlannedEvent {
        let milliseconds = hours_back * 3_600_000 + self.random.random_range(0..3_600_000);
        let mut id = [0; 16];
        self.random.fill_bytes(&mut id);
        let is_custom = self.percent(15);
        PlannedEvent {
            id: uuid::Builder::from_random_bytes(id).into_uuid(),
            visitor: self.random.random_range(0..self.options.visitors_per_site),
            name: if is_custom {
                PlannedEventName::Custom
            } else {
                PlannedEventName::Pageview
            },
            time: self.options.until - SignedDuration::from_millis(milliseconds),
        }
    }
}

impl Iterator for WorkloadGenerator {
    type Item = WorkloadBatch;

    fn next(&mut self) -> Option<WorkloadBatch> {
        let site = self.random.random_range(0..self.options.sites.len());
        let domain = self.options.sites.get(site)?.domain.clone();
        let size = self
            .random
            .random_range(1..=self.options.events_per_batch_max);
        let hours_back = self.hours_back();
        let events = (0..size).map(|_| self.event(hours_back)).collect();
        let number = self.number;
        self.number += 1;
        Some(WorkloadBatch {
            number,
            domain,
            events,
            is_retried: self.percent(self.options.retried_percent),
            loses_response: self.percent(self.options.lost_response_percent),
        })
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    fn plan(seed: u64) -> Vec<WorkloadBatch> {
        let until = Timestamp::from_second(1_750_000_000).unwrap();
        WorkloadGenerator::new(WorkloadOptions::new(seed, until))
            .take(200)
            .collect()
    }

    #[test]
    fn plan_is_determined_by_its_seed() {
        let ids = |seed| -> Vec<Uuid> {
            plan(seed)
                .iter()
                .flat_map(|batch| &batch.events)
                .map(|event| event.id)
                .collect()
        };
        assert_eq!(ids(7), ids(7));
        assert_ne!(ids(7), ids(8));
        assert!(ids(7).iter().all(|id| id.get_version_num() == 4));
    }

    #[test]
    fn events_of_a_batch_are_within_one_hour_and_before_the_plans_end() {
        let until = Timestamp::from_second(1_750_000_000).unwrap();
        for batch in plan(3) {
            let ages: Vec<i64> = batch
                .events
                .iter()
                .map(|event| event.time.duration_until(until).as_secs() / 3600)
                .collect();
            let newest = ages.iter().min().copied().unwrap();
            let oldest = ages.iter().max().copied().unwrap();
            assert!(
                oldest - newest <= 1 && (0..48).contains(&oldest),
                "{ages:?}"
            );
        }
    }
}

//! The gateway's counters. The handles are created once, because a lookup by name would cost more than the increment.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicU64, Ordering},
};

use metrics::{Counter, counter};
use parking_lot::Mutex;
use ringtail_proto::{DropReason, SiteId, Vendor};

use crate::{IgnoredFields, ignored_fields::OptionalField};

pub(crate) struct Counters {
    dropped: Vec<Counter>,
    stored_drops_shed: Counter,
    /// The number of dropped events that were shed instead of stored, by site.
    drops_not_stored: Mutex<BTreeMap<SiteId, u64>>,
    rejected: Vec<(&'static str, Counter)>,
    ignored_fields: [(AtomicU64, Counter); OptionalField::ALL.len()],
    pub(crate) hits: DialectCounters,
}

/// The number of parsed events, by interface.
pub(crate) struct DialectCounters {
    pub(crate) grpc: Counter,
    pub(crate) access_log: Counter,
    pub(crate) event_file: Counter,
    /// The dialects of other products share their routes, so they are counted by vendor.
    vendors: Vec<(Vendor, Counter)>,
}

/// Registers the counter of the events that arrive through an interface. Each HTTP dialect holds its own.
pub(crate) fn events_counter(interface: &'static str) -> Counter {
    counter!("ringtail_collect_events_total", "interface" => interface)
}

const REJECTION_KINDS: [&str; 12] = [
    "invalid_request",
    "unauthenticated",
    "forbidden",
    "not_found",
    "conflict",
    "too_large",
    "rate_limited",
    "overloaded",
    "storage_full",
    "unavailable",
    "in_doubt",
    "internal",
];

impl Counters {
    pub(crate) fn new() -> Self {
        Self {
            dropped: DropReason::ALL
                .iter()
                .map(|reason| counter!("ringtail_enrich_dropped_total", "reason" => reason.name()))
                .collect(),
            stored_drops_shed: counter!("ringtail_enrich_stored_drops_shed_total"),
            drops_not_stored: Mutex::default(),
            rejected: REJECTION_KINDS
                .iter()
                .map(|kind| {
                    (
                        *kind,
                        counter!("ringtail_collect_refused_total", "kind" => *kind),
                    )
                })
                .collect(),
            ignored_fields: OptionalField::ALL.map(|field| {
                let counter = counter!("ringtail_collect_left_out_total", "part" => field.name());
                (AtomicU64::new(0), counter)
            }),
            hits: DialectCounters {
                grpc: events_counter("grpc"),
                access_log: events_counter("access_log"),
                event_file: events_counter("event_file"),
                vendors: Vendor::ALL
                    .into_iter()
                    .filter(|vendor| *vendor != Vendor::Ga4Property)
                    .map(|vendor| (vendor, events_counter(vendor.name())))
                    .collect(),
            },
        }
    }

    pub(crate) fn dropped(&self, reason: DropReason, events: u64) {
        // Codes start at 1 and have no gaps; the test below checks that.
        let position = usize::from(reason.code()).wrapping_sub(1);
        if let Some(counter) = self.dropped.get(position) {
            counter.increment(events);
        }
    }

    pub(crate) fn sdk_events(&self, vendor: Vendor, events: usize) {
        if let Some((_, counter)) = self.hits.vendors.iter().find(|(known, _)| *known == vendor) {
            counter.increment(events as u64);
        }
    }

    pub(crate) fn stored_drop_shed(&self, site: SiteId) {
        self.stored_drops_shed.increment(1);
        *self.drops_not_stored.lock().entry(site).or_default() += 1;
    }

    pub(crate) fn drops_not_stored(&self) -> BTreeMap<SiteId, u64> {
        self.drops_not_stored.lock().clone()
    }

    pub(crate) fn ignored_fields(&self, ignored_fields: IgnoredFields) {
        for field in ignored_fields.fields() {
            if let Some((events, counter)) = self.ignored_fields.get(field as usize) {
                events.fetch_add(1, Ordering::Relaxed);
                counter.increment(1);
            }
        }
    }

    /// Returns the number of events since startup that were accepted with an ignored field, by field name.
    pub(crate) fn events_with_ignored_fields(&self) -> BTreeMap<&'static str, u64> {
        let counted = OptionalField::ALL.iter().zip(&self.ignored_fields);
        let counted =
            counted.map(|(field, (events, _))| (field.name(), events.load(Ordering::Relaxed)));
        counted.filter(|(_, events)| *events > 0).collect()
    }

    pub(crate) fn rejected(&self, kind: ringtail_proto::ErrorKind) {
        if let Some((_, counter)) = self.rejected.iter().find(|(name, _)| *name == kind.name()) {
            counter.increment(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_has_the_counter_at_its_code() {
        for (position, reason) in DropReason::ALL.iter().enumerate() {
            assert_eq!(usize::from(reason.code()), position + 1, "{reason}");
        }
    }
}

//! Compares a node's counts with the clients' record of sent events.

mod visits;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    time::Duration,
};

use ringtail_probe::SentEvents;
pub use visits::{HourCounts, SiteCounts, predict_counts};

use crate::workload::{EventLedger, EventOutcome, LedgerEntry};

/// The counts of one page.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageCounts {
    /// Events, excluding engagement.
    pub events: u64,
    /// Page views.
    pub pageviews: u64,
}

/// A violated guarantee.
#[derive(Clone, Debug, PartialEq)]
pub enum Violation {
    /// An acknowledged batch is not counted, or only in part.
    AcknowledgedLost {
        /// The batch number.
        batch: u64,
        /// The counts that were sent.
        sent: PageCounts,
        /// The counts that the node reports.
        counted: PageCounts,
    },
    /// A batch is counted more than once.
    CountedTwice {
        /// The batch number.
        batch: u64,
        /// The counts that were sent.
        sent: PageCounts,
        /// The counts that the node reports.
        counted: PageCounts,
    },
    /// A batch is counted in part, although the events of one request must be counted together or not at all.
    CountedInPart {
        /// The batch number.
        batch: u64,
        /// The counts that were sent.
        sent: PageCounts,
        /// The counts that the node reports.
        counted: PageCounts,
    },
    /// A page is counted that no client sent.
    NeverSent {
        /// The domain and path of the page.
        page: String,
    },
    /// A planned event was rejected.
    Rejected {
        /// The batch number.
        batch: u64,
        /// The reason that the node gave.
        reason: String,
    },
    /// A site's counts differ from those predicted for the batches that were counted.
    WrongCounts {
        /// The site's domain.
        domain: String,
        /// The counts that differ: the totals or one hour.
        of: String,
        /// The predicted counts.
        predicted: String,
        /// The counts that the node reports.
        counted: String,
    },
    /// A count decreased although events were only added.
    CountFell {
        /// The site's domain.
        domain: String,
        /// The earlier count.
        before: u64,
        /// The later count.
        after: u64,
    },
    /// A restart took too long.
    SlowRestart {
        /// The duration of the restart.
        took: Duration,
    },
    /// The count of a probe's site does not match the acknowledged events.
    WrongProbeCount {
        /// The site's domain.
        domain: String,
        /// The number of acknowledged events.
        acknowledged: u64,
        /// The number of events that no node accepted. They may or may not be counted.
        failed: u64,
        /// The count that the node reports.
        counted: u64,
    },
    /// Two replicas have different states at the same log index.
    Diverged {
        /// The group id.
        group: u64,
        /// The log index.
        index: u64,
        /// The ids of the two nodes.
        nodes: (u64, u64),
        /// The sites whose states differ.
        sites: Vec<String>,
    },
    /// After a fault was healed, some partition did not acknowledge by quorum in time.
    NotLive {
        /// The name of the fault.
        fault: &'static str,
        /// The time waited.
        waited: Duration,
    },
    /// A violation on one of several nodes.
    OnNode {
        /// The node's name.
        node: String,
        /// The violation on that node.
        violation: Box<Violation>,
    },
}

impl Violation {
    /// Attributes the violation to one node.
    #[must_use]
    pub fn on_node(self, node: &str) -> Self {
        Self::OnNode {
            node: node.to_owned(),
            violation: Box::new(self),
        }
    }

    /// Returns a machine-readable name for the kind of violation.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::AcknowledgedLost { .. } => "acknowledged_lost",
            Self::CountedTwice { .. } => "counted_twice",
            Self::CountedInPart { .. } => "counted_in_part",
            Self::NeverSent { .. } => "never_sent",
            Self::Rejected { .. } => "refused",
            Self::WrongCounts { .. } => "numbers",
            Self::CountFell { .. } => "count_fell",
            Self::SlowRestart { .. } => "slow_restart",
            Self::WrongProbeCount { .. } => "probes",
            Self::Diverged { .. } => "diverged",
            Self::NotLive { .. } => "not_live",
            Self::OnNode { violation, .. } => violation.kind(),
        }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AcknowledgedLost {
                batch,
                sent,
                counted,
            } => write!(
                formatter,
                "batch {batch} was acknowledged with {sent:?}, but the node counts {counted:?}"
            ),
            Self::CountedTwice {
                batch,
                sent,
                counted,
            } => {
                write!(
                    formatter,
                    "batch {batch} has {sent:?}, but the node counts {counted:?}"
                )
            }
            Self::CountedInPart {
                batch,
                sent,
                counted,
            } => write!(
                formatter,
                "unknown batch {batch} holds {sent:?}, counted in part: {counted:?}"
            ),
            Self::NeverSent { page } => write!(formatter, "{page} is counted but was never sent"),
            Self::Rejected { batch, reason } => {
                write!(
                    formatter,
                    "an event of batch {batch} was rejected: {reason}"
                )
            }
            Self::WrongCounts {
                domain,
                of: scope,
                predicted,
                counted,
            } => write!(
                formatter,
                "{scope} of {domain}: predicted {predicted}, counted {counted}"
            ),
            Self::CountFell {
                domain,
                before,
                after,
            } => {
                write!(
                    formatter,
                    "events of {domain} fell from {before} to {after}"
                )
            }
            Self::SlowRestart { took } => write!(formatter, "a restart took {took:?}"),
            Self::WrongProbeCount {
                domain,
                acknowledged,
                failed,
                counted,
            } => write!(
                formatter,
                "{domain}: {acknowledged} probes acknowledged, {failed} failed, counted {counted}"
            ),
            Self::Diverged {
                group,
                index,
                nodes: (one, other),
                sites,
            } => write!(
                formatter,
                "group {group} at index {index}: nodes {one} and {other} differ in sites {}",
                sites.join(", ")
            ),
            Self::NotLive { fault, waited } => {
                write!(formatter, "not live {waited:?} after {fault} was healed")
            }
            Self::OnNode { node, violation } => write!(formatter, "{node}: {violation}"),
        }
    }
}

/// Checks that acknowledged batches are counted exactly once and unknown batches at most once.
///
/// `counted` holds the counts of each (domain, page). Returns the violations and the numbers of the counted batches,
/// from which each site's counts can be predicted.
#[must_use]
pub fn check_pages(
    ledger: &EventLedger,
    counted: &BTreeMap<(String, String), PageCounts>,
) -> (Vec<Violation>, BTreeSet<u64>) {
    let mut violations = Vec::new();
    let mut present = BTreeSet::new();
    let mut known = BTreeSet::new();
    for entry in ledger.entries() {
        let batch = &entry.batch;
        let page = (batch.domain.clone(), batch.page());
        let counts = counted.get(&page).copied().unwrap_or_default();
        known.insert(page);
        if counts.events > 0 {
            present.insert(batch.number);
        }
        violations.extend(check_batch(ledger, entry, counts));
    }
    for (domain, page) in counted.keys().filter(|page| !known.contains(*page)) {
        violations.push(Violation::NeverSent {
            page: format!("{domain}{page}"),
        });
    }
    (violations, present)
}

fn check_batch(
    ledger: &EventLedger,
    entry: &LedgerEntry,
    counted: PageCounts,
) -> Option<Violation> {
    let number = entry.batch.number;
    let sent = PageCounts {
        events: entry.batch.events.len() as u64,
        pageviews: entry.batch.pageviews(),
    };
    let mut is_acknowledged = false;
    for event in &entry.batch.events {
        match ledger.outcome(event.id) {
            EventOutcome::Rejected(reason) => {
                return Some(Violation::Rejected {
                    batch: number,
                    reason: reason.clone(),
                });
            }
            EventOutcome::Acknowledged => is_acknowledged = true,
            EventOutcome::Unknown => {}
        }
    }
    let check = |sent, counted| {
        let acknowledged = if is_acknowledged { sent } else { 0 };
        let unknown = sent - acknowledged;
        SentEvents {
            acknowledged,
            unknown,
        }
        .check(counted)
    };
    let found = [
        check(sent.events, counted.events),
        check(sent.pageviews, counted.pageviews),
    ];
    // The events of one request are counted together or not at all.
    let is_whole = counted == sent || counted == PageCounts::default();
    if is_whole && found.iter().all(|found| found.is_empty()) {
        return None;
    }
    let (batch, is_more) = (number, found.iter().any(|found| found.doubled > 0));
    Some(match (is_more, is_acknowledged) {
        (true, _) => Violation::CountedTwice {
            batch,
            sent,
            counted,
        },
        (false, true) => Violation::AcknowledgedLost {
            batch,
            sent,
            counted,
        },
        (false, false) => Violation::CountedInPart {
            batch,
            sent,
            counted,
        },
    })
}

/// Compares a site's counts with the predicted ones, by hour and in total.
#[must_use]
pub fn check_site_counts(
    domain: &str,
    predicted: &SiteCounts,
    counted: &SiteCounts,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut differ = |scope: String, predicted: String, counted: String| {
        violations.push(Violation::WrongCounts {
            domain: domain.to_owned(),
            of: scope,
            predicted,
            counted,
        });
    };
    if predicted.total != counted.total {
        differ(
            "totals".to_owned(),
            format!("{:?}", predicted.total),
            format!("{:?}", counted.total),
        );
    }
    let hours: BTreeSet<&String> = predicted.hours.keys().chain(counted.hours.keys()).collect();
    for hour in hours {
        let left = predicted.hours.get(hour).copied().unwrap_or_default();
        let right = counted.hours.get(hour).copied().unwrap_or_default();
        if left != right {
            differ(
                format!("hour {hour}"),
                format!("{left:?}"),
                format!("{right:?}"),
            );
        }
    }
    violations
}

/// Tracks repeated counts of each site and reports any decrease as a violation.
#[derive(Debug, Default)]
pub struct MonotonicChecker {
    last: BTreeMap<String, u64>,
    violations: Vec<Violation>,
}

impl MonotonicChecker {
    /// Records a count.
    pub fn observe(&mut self, domain: &str, count: u64) {
        let last = self.last.entry(domain.to_owned()).or_default();
        if count < *last {
            self.violations.push(Violation::CountFell {
                domain: domain.to_owned(),
                before: *last,
                after: count,
            });
        }
        *last = count;
    }

    /// Returns the violations found so far.
    #[must_use]
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;
    use crate::{
        client::BatchResponse,
        workload::{WorkloadBatch, WorkloadGenerator, WorkloadOptions},
    };

    fn batch() -> WorkloadBatch {
        let options = WorkloadOptions::new(1, Timestamp::from_second(1_750_000_000).unwrap());
        WorkloadGenerator::new(options)
            .find(|batch| batch.events.len() > 3)
            .unwrap()
    }

    fn check(is_acknowledged: bool, counted: impl Fn(PageCounts) -> PageCounts) -> Vec<Violation> {
        let batch = batch();
        let mut ledger = EventLedger::default();
        ledger.record_attempt(&batch);
        if is_acknowledged {
            let accepted = batch.events.len() as u64;
            ledger.record_response(
                &batch,
                &BatchResponse {
                    accepted,
                    duplicate: 0,
                    dropped: Vec::new(),
                },
            );
        }
        let sent = PageCounts {
            events: batch.events.len() as u64,
            pageviews: batch.pageviews(),
        };
        let pages = BTreeMap::from([((batch.domain.clone(), batch.page()), counted(sent))]);
        check_pages(&ledger, &pages).0
    }

    #[test]
    fn acknowledged_events_count_exactly_once() {
        let none = |_| PageCounts::default();
        let twice = |sent: PageCounts| PageCounts {
            events: 2 * sent.events,
            pageviews: 2 * sent.pageviews,
        };
        assert_eq!(check(true, |sent| sent), []);
        assert!(matches!(
            check(true, none)[..],
            [Violation::AcknowledgedLost { .. }]
        ));
        assert!(matches!(
            check(true, twice)[..],
            [Violation::CountedTwice { .. }]
        ));
    }

    #[test]
    fn unknown_events_count_at_most_once() {
        let some = |sent: PageCounts| PageCounts {
            events: sent.events - 1,
            ..sent
        };
        let more = |sent: PageCounts| PageCounts {
            events: sent.events + 1,
            ..sent
        };
        assert_eq!(check(false, |sent| sent), []);
        assert_eq!(check(false, |_| PageCounts::default()), []);
        assert!(matches!(
            check(false, some)[..],
            [Violation::CountedInPart { .. }]
        ));
        assert!(matches!(
            check(false, more)[..],
            [Violation::CountedTwice { .. }]
        ));
    }

    #[test]
    fn decreasing_count_is_detected() {
        let mut monotonic = MonotonicChecker::default();
        for count in [1, 5, 5, 4] {
            monotonic.observe("a.example", count);
        }
        assert!(matches!(
            monotonic.violations(),
            [Violation::CountFell {
                before: 5,
                after: 4,
                ..
            }]
        ));
    }
}

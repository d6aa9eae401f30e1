//! The results of rounds of faults.

use std::{collections::BTreeMap, fmt, time::Duration};

use serde_json::{Value, json};

use super::FaultKind;
use ringtail_harness::checkers::Violation;

/// The maximum number of violations that are printed. The rest are only counted.
const PRINTED_MAX: usize = 30;

/// The measurements for one kind of fault.
#[derive(Clone, Debug, Default)]
pub struct FaultStats {
    /// For each injection, the longest time in which some partition acknowledged nothing by quorum.
    pub gaps: Vec<Duration>,
    /// For each injection, the time from the end of the heal until every partition had acknowledged by quorum.
    pub recoveries: Vec<Duration>,
    /// The number of probes sent during the faults.
    pub probes: u64,
    /// The number of probes that were spooled.
    pub spooled: u64,
    /// The number of probes that no node accepted.
    pub failed: u64,
    /// The number of times that liveness was not restored in time.
    pub violations: u64,
}

/// The accumulated results of all rounds.
#[derive(Debug, Default)]
pub struct ChaosReport {
    /// The seed of the first round.
    pub seed: u64,
    /// The number of completed rounds.
    pub rounds: u64,
    /// A description of how the nodes were connected.
    pub sandbox: &'static str,
    /// The measurements by kind of fault.
    pub rows: BTreeMap<FaultKind, FaultStats>,
    /// The kinds of fault that cannot be injected here, with the reasons.
    pub skipped: Vec<(FaultKind, &'static str)>,
    /// The number of acknowledged events of the workload.
    pub acknowledged: usize,
    /// The number of events that got no response.
    pub unknown: usize,
    /// The number of duplicates that the ring detected.
    pub duplicates: u64,
    /// The number of query responses that were compared with earlier ones.
    pub reads: u64,
    /// The violated guarantees.
    pub violations: Vec<Violation>,
}

impl ChaosReport {
    /// Returns the report as JSON.
    #[must_use]
    pub fn json(&self) -> Value {
        let rows = self.rows.iter().map(|(kind, row)| {
            json!({
                "fault": kind.name(),
                "times": row.gaps.len(),
                "gaps_ms": milliseconds(&row.gaps),
                "recoveries_ms": milliseconds(&row.recoveries),
                "probes": row.probes,
                "spooled": row.spooled,
                "failed": row.failed,
                "violations": row.violations,
            })
        });
        let violations = self
            .violations
            .iter()
            .map(|violation| json!({"kind": violation.kind(), "text": violation.to_string()}));
        let skipped = self.skipped.iter();
        json!({
            "seed": self.seed,
            "rounds": self.rounds,
            "place": self.sandbox,
            "faults": rows.collect::<Vec<_>>(),
            "left_out": skipped.map(|(kind, _)| kind.name()).collect::<Vec<_>>(),
            "acknowledged": self.acknowledged,
            "unknown": self.unknown,
            "duplicates": self.duplicates,
            "reads": self.reads,
            "violations": violations.collect::<Vec<_>>(),
        })
    }
}

fn milliseconds(durations: &[Duration]) -> Vec<u64> {
    let milliseconds = durations.iter().map(|duration| whole_ms(*duration));
    milliseconds.collect()
}

fn whole_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Returns a percentile in milliseconds, by the nearest-rank method.
fn percentile(durations: &[Duration], percent: usize) -> u64 {
    let mut sorted = durations.to_vec();
    sorted.sort_unstable();
    let rank = (sorted.len() * percent).div_ceil(100).max(1);
    sorted.get(rank - 1).copied().map_or(0, whole_ms)
}

impl fmt::Display for ChaosReport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            formatter,
            "seed {}, {} rounds, {}: {} events acknowledged, {} unknown, {} duplicates found, {} reads",
            self.seed,
            self.rounds,
            self.sandbox,
            self.acknowledged,
            self.unknown,
            self.duplicates,
            self.reads
        )?;
        writeln!(
            formatter,
            "{:<20}{:>6}{:>9}{:>9}{:>9}{:>11}{:>8}{:>9}{:>8}{:>11}",
            "fault",
            "times",
            "gap p50",
            "p99",
            "max ms",
            "healed max",
            "probes",
            "spooled",
            "failed",
            "violations"
        )?;
        for (kind, row) in &self.rows {
            writeln!(
                formatter,
                "{:<20}{:>6}{:>9}{:>9}{:>9}{:>11}{:>8}{:>9}{:>8}{:>11}",
                kind.name(),
                row.gaps.len(),
                percentile(&row.gaps, 50),
                percentile(&row.gaps, 99),
                percentile(&row.gaps, 100),
                percentile(&row.recoveries, 100),
                row.probes,
                row.spooled,
                row.failed,
                row.violations
            )?;
        }
        for (kind, reason) in &self.skipped {
            writeln!(formatter, "{:<20}skipped: {reason}", kind.name())?;
        }
        for violation in self.violations.iter().take(PRINTED_MAX) {
            writeln!(formatter, "  {violation}")?;
        }
        writeln!(formatter, "{} violations", self.violations.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_observed_values() {
        let durations: Vec<Duration> = (1..=200).rev().map(Duration::from_millis).collect();
        assert_eq!(percentile(&durations, 50), 100);
        assert_eq!(percentile(&durations, 99), 198);
        assert_eq!(percentile(&durations, 100), 200);
        assert_eq!(percentile(&[], 50), 0);
    }
}

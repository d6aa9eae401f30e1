//! The schedule of a run's faults. It is generated from the seed alone, before anything runs.

use std::{fmt, ops::Range, time::Duration};

use rand::{Rng, SeedableRng, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;

/// The number of nodes that bootstrap the ring.
pub(crate) const NODES: u64 = 3;
/// The node that joins later in some runs.
pub(crate) const LATE_NODE: u64 = NODES + 1;

/// A fault, or the end of one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SimFault {
    /// The process is killed. Its writes survive, synced or not.
    Kill(u64),
    /// The machine loses power. Only synced data is sure to survive.
    LosePower(u64),
    /// The machine loses power and drops off the network at the same moment, so its peers see no connection reset.
    Vanish(u64),
    /// The process is started.
    Start(u64),
    /// Two hosts cannot reach each other.
    Cut(u64, u64),
    /// Messages of the first host do not reach the second.
    CutOneWay(u64, u64),
    /// Messages between two hosts are held back.
    Hold(u64, u64),
    /// The link between two hosts is restored.
    Heal(u64, u64),
    /// Messages between two hosts take the given number of milliseconds.
    Delay(u64, u64, u64),
    /// A host's clock is skewed by the given number of milliseconds.
    Skew(u64, i64),
    /// A host's system clock is off by the given number of days.
    JumpClock(u64, i64),
    /// A file of a stopped node's log is deleted, truncated or has a flipped bit, as the given seed decides.
    DamageLog(u64, u64),
    /// The same happens to its incoming snapshots, and to those of its spool files that have a copy.
    DamageFiles(u64, u64),
    /// A stopped node loses the rows of its partitions.
    LoseStore(u64),
    /// From now on syncs of a host's disk fail.
    FailSyncs(u64),
    /// Each sync of a host's disk takes the given number of microseconds.
    SlowDisk(u64, u64),
    /// A host's disk is full.
    FillDisk(u64),
    /// A host's disk has space again.
    FreeSpace(u64),
    /// A new node joins.
    Join,
    /// A node is drained.
    Drain(u64),
}

impl fmt::Display for SimFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(node) => write!(formatter, "kill {node}"),
            Self::LosePower(node) => write!(formatter, "power loss of {node}"),
            Self::Vanish(node) => write!(formatter, "{node} vanishes"),
            Self::Start(node) => write!(formatter, "start {node}"),
            Self::Cut(one, other) => write!(formatter, "cut {one}-{other}"),
            Self::CutOneWay(from, to) => write!(formatter, "cut {from}->{to}"),
            Self::Hold(one, other) => write!(formatter, "hold {one}-{other}"),
            Self::Heal(one, other) => write!(formatter, "heal {one}-{other}"),
            Self::Delay(one, other, ms) => write!(formatter, "delay {one}-{other} {ms} ms"),
            Self::Skew(node, ms) => write!(formatter, "clock of {node} {ms:+} ms"),
            Self::JumpClock(node, days) => write!(formatter, "clock of {node} {days:+} days"),
            Self::DamageLog(node, _) => write!(formatter, "log of {node} is damaged"),
            Self::DamageFiles(node, _) => {
                write!(formatter, "spool and snapshots of {node} are damaged")
            }
            Self::LoseStore(node) => write!(formatter, "store of {node} is lost"),
            Self::FailSyncs(node) => write!(formatter, "syncs of {node} fail"),
            Self::SlowDisk(node, us) => write!(formatter, "disk of {node} takes {us} us"),
            Self::FillDisk(node) => write!(formatter, "disk of {node} is full"),
            Self::FreeSpace(node) => write!(formatter, "disk of {node} has free space"),
            Self::Join => formatter.write_str("a node joins"),
            Self::Drain(node) => write!(formatter, "drain {node}"),
        }
    }
}

/// All faults of a run in time order. After the last one everything is healed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultPlan {
    /// The faults with their times, measured from when the ring has converged.
    pub faults: Vec<(Duration, SimFault)>,
    /// The time at which everything is healed.
    pub end: Duration,
    /// The maximum message latency on a healthy link.
    pub latency_ms_max: u64,
    /// Whether a snapshot takes longer than the time between two purges of the log.
    pub has_slow_copies: bool,
    /// Whether partitions split during the faults.
    pub has_splits: bool,
    /// Whether the ring archives its log and seals its stored hours.
    pub has_sealing: bool,
}

impl fmt::Display for FaultPlan {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "messages take up to {} ms", self.latency_ms_max)?;
        if self.has_slow_copies {
            writeln!(formatter, "snapshots are slow")?;
        }
        if self.has_sealing {
            writeln!(formatter, "history is sealed")?;
        }
        if self.has_splits {
            writeln!(formatter, "partitions split")?;
        }
        for (at, fault) in &self.faults {
            writeln!(formatter, "{:>7.3} {fault}", at.as_secs_f64())?;
        }
        writeln!(
            formatter,
            "{:>7.3} all faults are healed",
            self.end.as_secs_f64()
        )
    }
}

/// Faults that start together, and the actions that end them.
struct Episode {
    duration: Duration,
    begin: Vec<SimFault>,
    end: Vec<SimFault>,
}

impl FaultPlan {
    /// Generates the plan for a seed.
    #[must_use]
    pub fn new(seed: u64, duration: Duration) -> Self {
        let mut rng = PlanRng(ChaCha8Rng::seed_from_u64(seed ^ 0x00fa_0175));
        let mut faults = Vec::new();
        // Host faults and network faults are scheduled independently and may overlap.
        for episode in [
            PlanRng::host_episode as fn(&mut PlanRng) -> Episode,
            PlanRng::link_episode,
        ] {
            let mut now = rng.ms(500..3_000);
            while now < duration {
                let Episode {
                    duration: time,
                    begin,
                    end,
                } = episode(&mut rng);
                faults.extend(begin.into_iter().map(|fault| (now, fault)));
                now += time;
                faults.extend(end.into_iter().map(|fault| (now, fault)));
                now += rng.ms(200..4_000);
            }
        }
        match seed % 4 {
            1 => faults.push((rng.ms(1_000..8_000), SimFault::Join)),
            3 => {
                faults.push((rng.ms(1_000..5_000), SimFault::Join));
                let leaving = rng.0.random_range(1..=NODES);
                faults.push((rng.ms(9_000..15_000), SimFault::Drain(leaving)));
            }
            _ => {}
        }
        let latency_ms_max = rng.pick(&[1, 2, 5, 20]);
        let mut faults = rng.with_damage(faults);
        faults.extend(rng.clock_jump(duration));
        faults.sort_by_key(|(at, _)| *at);
        let last = faults.last().map_or(duration, |(at, _)| *at);
        Self {
            faults,
            end: last.max(duration) + Duration::from_millis(500),
            latency_ms_max,
            has_splits: seed % 3 == 1,
            has_sealing: matches!(seed % 5, 1..=3),
            has_slow_copies: seed % 3 == 1,
        }
    }
}

struct PlanRng(ChaCha8Rng);

impl PlanRng {
    fn ms(&mut self, range: Range<u64>) -> Duration {
        Duration::from_millis(self.0.random_range(range))
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices
            .choose(&mut self.0)
            .expect("the list of choices is not empty")
    }

    fn node(&mut self) -> u64 {
        self.0.random_range(1..=NODES)
    }

    fn others(node: u64) -> impl Iterator<Item = u64> {
        (1..=LATE_NODE).filter(move |other| *other != node)
    }

    /// Adds damage before the starts of one node. Damage to two nodes could destroy the last copy of an entry.
    fn with_damage(&mut self, faults: Vec<(Duration, SimFault)>) -> Vec<(Duration, SimFault)> {
        let (node, mut all) = (self.node(), Vec::new());
        for (at, fault) in faults {
            if fault == SimFault::Start(node) {
                all.push((at, SimFault::DamageFiles(node, self.0.random())));
                match self.0.random_range(0..4) {
                    0..=1 => all.push((at, SimFault::DamageLog(node, self.0.random()))),
                    2 => all.push((at, SimFault::LoseStore(node))),
                    _ => {}
                }
            }
            all.push((at, fault));
        }
        all
    }

    fn clock_jump(&mut self, duration: Duration) -> [(Duration, SimFault); 2] {
        let (node, days) = (self.node(), self.pick(&[-365, -30, 30, 365]));
        let begin = duration.mul_f64(self.0.random_range(0.0..0.7));
        let end = begin + self.ms(500..6_000);
        [
            (begin, SimFault::JumpClock(node, days)),
            (end, SimFault::JumpClock(node, 0)),
        ]
    }

    fn host_episode(&mut self) -> Episode {
        let node = self.node();
        let (begin, end, duration) = match self.0.random_range(0..12) {
            // The restart may be immediate or late.
            0..=1 => (
                vec![SimFault::Kill(node)],
                vec![SimFault::Start(node)],
                self.ms(5..3_000),
            ),
            2..=3 => (
                vec![SimFault::LosePower(node)],
                vec![SimFault::Start(node)],
                self.ms(5..300),
            ),
            4 => (
                vec![SimFault::LosePower(node)],
                vec![SimFault::Start(node)],
                self.ms(1_500..6_000),
            ),
            5 => (
                vec![SimFault::Vanish(node)],
                vec![SimFault::Start(node)],
                self.ms(500..5_000),
            ),
            6 => {
                let all = 1..=NODES;
                let begin = all.clone().map(SimFault::LosePower).collect();
                (begin, all.map(SimFault::Start).collect(), self.ms(5..2_000))
            }
            7 => {
                let other = node % NODES + 1;
                let begin = vec![SimFault::LosePower(node), SimFault::LosePower(other)];
                let end = vec![SimFault::Start(other), SimFault::Start(node)];
                (begin, end, self.ms(100..4_000))
            }
            8 => {
                let skew = self.0.random_range(-240_000..=240_000);
                (
                    vec![SimFault::Skew(node, skew)],
                    Vec::new(),
                    self.ms(500..2_000),
                )
            }
            9 => {
                let end = vec![SimFault::LosePower(node), SimFault::Start(node)];
                (vec![SimFault::FailSyncs(node)], end, self.ms(200..3_000))
            }
            10 => {
                let end = vec![SimFault::SlowDisk(node, 1_000)];
                let us = self.pick(&[5_000, 30_000, 120_000]);
                (
                    vec![SimFault::SlowDisk(node, us)],
                    end,
                    self.ms(1_000..5_000),
                )
            }
            _ => (
                vec![SimFault::FillDisk(node)],
                vec![SimFault::FreeSpace(node)],
                self.ms(500..4_000),
            ),
        };
        Episode {
            duration,
            begin,
            end,
        }
    }

    fn link_episode(&mut self) -> Episode {
        let one = self.node();
        let other = one % NODES + 1;
        let heal_all = |node: u64| Self::others(node).map(move |other| SimFault::Heal(node, other));
        let (begin, end, duration): (Vec<SimFault>, Vec<SimFault>, _) =
            match self.0.random_range(0..9) {
                // A partial partition of one pair: the third node reaches both.
                0..=1 => (
                    vec![SimFault::Cut(one, other)],
                    vec![SimFault::Heal(one, other)],
                    self.ms(300..6_000),
                ),
                2..=3 => (
                    Self::others(one)
                        .map(|other| SimFault::Cut(one, other))
                        .collect(),
                    heal_all(one).collect(),
                    self.ms(300..6_000),
                ),
                4 => (
                    vec![SimFault::CutOneWay(one, other)],
                    vec![SimFault::Heal(one, other)],
                    self.ms(300..5_000),
                ),
                5 => (
                    Self::others(one)
                        .map(|other| SimFault::CutOneWay(one, other))
                        .collect(),
                    heal_all(one).collect(),
                    self.ms(300..5_000),
                ),
                6..=7 => (
                    Self::others(one)
                        .map(|other| SimFault::Hold(one, other))
                        .collect(),
                    heal_all(one).collect(),
                    self.ms(100..4_000),
                ),
                _ => (
                    vec![SimFault::Delay(one, other, self.0.random_range(20..400))],
                    vec![SimFault::Heal(one, other)],
                    self.ms(1_000..5_000),
                ),
            };
        Episode {
            duration,
            begin,
            end,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plan_is_determined_by_its_seed() {
        let plan = |seed| FaultPlan::new(seed, Duration::from_secs(20));
        assert_eq!(plan(5), plan(5));
        assert_ne!(plan(5), plan(9));
    }

    #[test]
    fn every_stopped_node_is_restarted() {
        for seed in 0..200 {
            let plan = FaultPlan::new(seed, Duration::from_secs(20));
            let mut down = std::collections::BTreeSet::new();
            for (_, fault) in &plan.faults {
                match fault {
                    SimFault::Kill(node) | SimFault::LosePower(node) | SimFault::Vanish(node) => {
                        down.insert(*node);
                    }
                    SimFault::Start(node) => {
                        down.remove(node);
                    }
                    _ => {}
                }
            }
            assert!(down.is_empty(), "{seed}: {plan}");
        }
    }
}

//! The faults that can be injected into a ring.

mod bucket;
mod clock;
mod damaged_archive;
mod damaged_log;
mod damaged_spool;
mod damaged_store;
mod disk;
mod freeze;
mod greedy_tenant;
mod kill;
mod lost_majority;
mod membership;
mod partition;
mod several_nodes;
mod slow_copy;
mod split;

use std::time::Duration;

use async_trait::async_trait;
use rand::{Rng, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use ringtail_harness::file_damage::FileDamage;
use ringtail_testkit::tools::FAKETIME;
use tokio::time::sleep;

use super::{TestRing, sandbox::Sandbox};

/// A fault that is injected, held for a while and healed.
#[async_trait]
pub trait RingFault: Send {
    /// Injects the fault.
    ///
    /// # Errors
    /// Fails if the fault cannot be injected or a node misbehaves in a way that no checker covers.
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()>;

    /// Keeps the fault in effect for `duration`.
    ///
    /// # Errors
    /// Same as [`Self::inject`].
    async fn hold(&mut self, _ring: &mut TestRing, duration: Duration) -> anyhow::Result<()> {
        sleep(duration).await;
        Ok(())
    }

    /// Heals the fault.
    ///
    /// # Errors
    /// Same as [`Self::inject`].
    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()>;
}

/// The kinds of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultKind {
    /// No fault. This provides the baseline figures.
    NoFault,
    /// SIGKILL of the metadata leader, which is restarted at once.
    KillLeader,
    /// SIGKILL of the metadata leader, which is restarted seconds later.
    KillLeaderLate,
    /// SIGKILL of another node, which is restarted at once.
    KillFollower,
    /// SIGKILL of another node, which is restarted seconds later.
    KillFollowerLate,
    /// SIGKILL of all nodes, which are restarted at once.
    KillAll,
    /// SIGKILL of all nodes, which are restarted seconds later.
    KillAllLate,
    /// SIGKILL of all nodes while one disk is frozen. They are restarted at once.
    KillAllUnsynced,
    /// One node is isolated from all others.
    CutOff,
    /// One node can send but not receive, or the reverse.
    CutOneWay,
    /// Two nodes cannot reach each other, but both reach the rest.
    CutPair,
    /// One node is repeatedly isolated and reconnected.
    Flapping,
    /// All nodes are isolated so that all events are spooled. Then all are killed, so that only the disks hold the
    /// events.
    CutAllKillAll,
    /// Repeated SIGSTOP and SIGCONT of one node.
    FreezePulses,
    /// The disk of one node is frozen most of the time.
    SlowDisk,
    /// The disk of one node has less free space than the reserve.
    FullDisk,
    /// The disk of one node is completely full. The node may also be killed.
    NoByteLeft,
    /// The disks of all nodes are completely full. The nodes may also be killed.
    NoByteLeftOnAnyNode,
    /// The archive's bucket rejects all requests.
    BucketRejects,
    /// The clock of one node is minutes off.
    ClockSkew,
    /// The clocks of all running nodes are 30 days ahead or behind for some seconds.
    ClockJump,
    /// A node is killed, and its newest log segment is deleted, truncated or has a flipped bit.
    DamagedLog,
    /// The archive files of a running node are deleted, truncated or have a flipped bit.
    DamagedArchive,
    /// A node is killed, and one file of its store is deleted, truncated or has a flipped bit.
    DamagedStore,
    /// A node is killed while it spools, and the spool files that have a copy are damaged in one of these ways.
    DamagedSpool,
    /// A node loses its store and is refilled slowly. It is killed during the copy, and its incoming files are damaged.
    SlowCopy,
    /// A node joins, and another one is drained, stopped and removed.
    JoinAndDrain,
    /// All nodes are gracefully restarted, one after another.
    RollingRestart,
    /// A node loses its disk and is replaced by a new node. The old one is removed.
    LostData,
    /// A node is removed while it keeps running.
    RemovedKeepsRunning,
    /// A node's data directory is reverted to an older copy.
    OldCopy,
    /// Two voters of a group are lost permanently, and a new ring is recovered from the other nodes.
    LostMajority,
    /// The ring grows to five nodes in three zones, and all nodes of the largest zone are killed.
    LostZone,
    /// The ring grows to five nodes with five replicas, and two nodes are lost permanently.
    TwoOfFiveLost,
    /// One account with 1,000 sites in several teams uses every shared resource of a node.
    GreedyTenant,
    /// Two partitions split.
    Split,
    /// Two partitions split, and a node is killed during each split.
    SplitAndKill,
    /// The ring grows to six nodes and 16 partitions, and a node is killed during each split. It stays that large, so this fault runs
    /// only on request.
    Growth,
}

impl FaultKind {
    /// The kinds of fault that run by default.
    pub const ALL: [Self; 37] = [
        Self::NoFault,
        Self::KillLeader,
        Self::KillLeaderLate,
        Self::KillFollower,
        Self::KillFollowerLate,
        Self::KillAll,
        Self::KillAllLate,
        Self::KillAllUnsynced,
        Self::CutOff,
        Self::CutOneWay,
        Self::CutPair,
        Self::Flapping,
        Self::CutAllKillAll,
        Self::FreezePulses,
        Self::SlowDisk,
        Self::FullDisk,
        Self::NoByteLeft,
        Self::NoByteLeftOnAnyNode,
        Self::BucketRejects,
        Self::ClockSkew,
        Self::ClockJump,
        Self::DamagedLog,
        Self::DamagedArchive,
        Self::DamagedStore,
        Self::DamagedSpool,
        Self::SlowCopy,
        Self::JoinAndDrain,
        Self::RollingRestart,
        Self::LostData,
        Self::RemovedKeepsRunning,
        Self::OldCopy,
        Self::LostMajority,
        Self::LostZone,
        Self::TwoOfFiveLost,
        Self::GreedyTenant,
        Self::Split,
        Self::SplitAndKill,
    ];

    /// Returns the name used on the command line and in the report.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::NoFault => "calm",
            Self::KillLeader => "kill-leader",
            Self::KillLeaderLate => "kill-leader-late",
            Self::KillFollower => "kill-follower",
            Self::KillFollowerLate => "kill-follower-late",
            Self::KillAll => "kill-all",
            Self::KillAllLate => "kill-all-late",
            Self::KillAllUnsynced => "kill-all-unsynced",
            Self::CutOff => "cut-off",
            Self::CutOneWay => "cut-one-way",
            Self::CutPair => "cut-pair",
            Self::Flapping => "flapping",
            Self::CutAllKillAll => "cut-all-kill-all",
            Self::FreezePulses => "freeze-pulses",
            Self::SlowDisk => "slow-disk",
            Self::FullDisk => "full-disk",
            Self::NoByteLeft => "no-byte-left",
            Self::NoByteLeftOnAnyNode => "no-byte-left-anywhere",
            Self::BucketRejects => "bucket-refuses",
            Self::ClockSkew => "clock-skew",
            Self::ClockJump => "clock-jump",
            Self::DamagedLog => "damaged-log",
            Self::DamagedArchive => "damaged-archive",
            Self::DamagedStore => "damaged-store",
            Self::DamagedSpool => "damaged-spool",
            Self::SlowCopy => "slow-copy",
            Self::JoinAndDrain => "join-and-drain",
            Self::RollingRestart => "rolling-restart",
            Self::LostData => "lost-data",
            Self::RemovedKeepsRunning => "removed-runs-on",
            Self::OldCopy => "old-copy",
            Self::LostMajority => "lost-majority",
            Self::LostZone => "lost-zone",
            Self::TwoOfFiveLost => "two-of-five-lost",
            Self::GreedyTenant => "greedy-tenant",
            Self::Split => "split",
            Self::SplitAndKill => "split-and-kill",
            Self::Growth => "growth",
        }
    }

    /// Returns the kind with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .chain([Self::Growth])
            .find(|kind| kind.name() == name)
    }

    /// Returns why the fault cannot be injected in this sandbox, or `None` if it can.
    #[must_use]
    pub fn unavailable_reason(self, sandbox: Sandbox) -> Option<&'static str> {
        match self {
            Self::SlowDisk
            | Self::FullDisk
            | Self::NoByteLeft
            | Self::NoByteLeftOnAnyNode
            | Self::KillAllUnsynced
                if !sandbox.has_disks() =>
            {
                Some("needs root, to mount a disk for each node")
            }
            Self::BucketRejects if sandbox != Sandbox::Loopback => {
                Some("needs --loopback, where all nodes reach the same bucket")
            }
            Self::DamagedArchive if sandbox == Sandbox::Loopback => {
                Some("needs namespaces, where each node archives to its own disk")
            }
            Self::ClockSkew | Self::ClockJump if FAKETIME.find().is_none() => {
                Some("needs libfaketime; on Debian: apt-get install libfaketime")
            }
            _ => None,
        }
    }

    /// Returns whether every partition must acknowledge by quorum even before the fault is healed.
    pub(super) fn must_stay_live(self) -> bool {
        matches!(
            self,
            Self::LostZone | Self::TwoOfFiveLost | Self::GreedyTenant
        )
    }

    /// Returns the minimum and maximum duration of the fault in milliseconds.
    pub(super) fn duration_range_ms(self) -> (u64, u64) {
        match self {
            Self::KillLeader | Self::KillFollower | Self::KillAll => (0, 0),
            Self::JoinAndDrain
            | Self::RollingRestart
            | Self::LostData
            | Self::RemovedKeepsRunning => (0, 0),
            Self::KillAllUnsynced => (300, 900),
            Self::NoFault | Self::FreezePulses | Self::SlowDisk | Self::Flapping => (4_000, 8_000),
            Self::BucketRejects | Self::OldCopy => (6_000, 10_000),
            _ => (2_500, 6_000),
        }
    }

    /// Creates a fault of this kind with a randomly chosen target.
    pub(super) fn create(self, random: &mut ChaCha8Rng, slowdown_max: u32) -> Box<dyn RingFault> {
        let victim = random.random_range(0..u8::MAX);
        let coin_flip = random.random_bool(0.5);
        match self {
            Self::NoFault => Box::new(NoFault),
            Self::KillLeader | Self::KillLeaderLate => Box::new(kill::KillNodes::leader()),
            Self::KillFollower | Self::KillFollowerLate => {
                Box::new(kill::KillNodes::follower(victim))
            }
            Self::KillAll | Self::KillAllLate => Box::new(kill::KillNodes::all()),
            Self::KillAllUnsynced => Box::new(kill::KillAllUnsynced),
            Self::CutOff => Box::new(partition::NetworkPartition::isolate(victim)),
            Self::CutOneWay => Box::new(partition::NetworkPartition::one_way(victim, coin_flip)),
            Self::CutPair => Box::new(partition::NetworkPartition::pair(victim)),
            Self::Flapping => Box::new(partition::FlappingLink::new(victim)),
            Self::CutAllKillAll => Box::new(partition::CutAllKillAll),
            Self::FreezePulses => Box::new(freeze::FreezePulses::new(victim)),
            Self::SlowDisk => Box::new(disk::SlowDisk::new(victim)),
            Self::FullDisk => Box::new(disk::FullDisk::below_reserve(victim)),
            Self::NoByteLeft => Box::new(disk::FullDisk::to_the_last_byte(Some(victim), coin_flip)),
            Self::NoByteLeftOnAnyNode => {
                Box::new(disk::FullDisk::to_the_last_byte(None, coin_flip))
            }
            Self::BucketRejects => Box::new(bucket::BucketRejection::new(coin_flip)),
            Self::ClockSkew => {
                let minutes = random.random_range(1..=4);
                Box::new(clock::ClockSkew::new(
                    victim,
                    if coin_flip { minutes } else { -minutes },
                ))
            }
            Self::ClockJump => Box::new(clock::ClockJump::new(coin_flip)),
            Self::DamagedLog => Box::new(damaged_log::DamagedLog::new(victim, random)),
            Self::DamagedArchive => Box::new(damaged_archive::DamagedArchive::new(victim, random)),
            Self::DamagedStore => Box::new(damaged_store::DamagedStore {
                number: victim,
                random: ChaCha8Rng::from_rng(random),
            }),
            Self::DamagedSpool => Box::new(damaged_spool::DamagedSpool(FileDamage::choose(random))),
            Self::SlowCopy => Box::new(slow_copy::SlowCopy {
                number: victim,
                damage: FileDamage::choose(random),
            }),
            Self::JoinAndDrain => Box::new(membership::JoinAndDrain::new(victim)),
            Self::RollingRestart => Box::new(membership::RollingRestart),
            Self::LostData => Box::new(membership::LostData::new(victim, coin_flip)),
            Self::RemovedKeepsRunning => {
                Box::new(membership::RemovedKeepsRunning::new(victim, coin_flip))
            }
            Self::LostZone => Box::new(several_nodes::LostZone::default()),
            Self::TwoOfFiveLost => Box::new(several_nodes::TwoOfFiveLost::new(victim)),
            Self::Split | Self::SplitAndKill | Self::Growth => Box::new(split::Splits {
                victim: (self != Self::Split).then_some(victim),
                adds_nodes: self == Self::Growth,
            }),
            Self::GreedyTenant => Box::new(greedy_tenant::GreedyTenant::new(victim, slowdown_max)),
            Self::LostMajority => Box::new(lost_majority::LostMajority::new(victim)),
            Self::OldCopy => Box::new(membership::OldCopy::new(victim, coin_flip)),
        }
    }
}

/// Maps a random number to one of the slots.
fn pick(slots: &[u8], number: u8) -> anyhow::Result<u8> {
    let index = usize::from(number).checked_rem(slots.len());
    let slot = index.and_then(|index| slots.get(index));
    slot.copied()
        .ok_or_else(|| anyhow::anyhow!("there is no node to target"))
}

struct NoFault;

#[async_trait]
impl RingFault for NoFault {
    async fn inject(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }

    async fn heal(&mut self, _ring: &mut TestRing) -> anyhow::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_a_unique_name() {
        for kind in FaultKind::ALL {
            assert_eq!(FaultKind::from_name(kind.name()), Some(kind));
        }
        assert_eq!(FaultKind::from_name("earthquake"), None);
    }
}

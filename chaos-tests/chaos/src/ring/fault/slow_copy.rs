//! A replica whose copy is interrupted, and takes longer than the time between two purges of the log.

use std::{fs, time::Duration};

use anyhow::bail;
use async_trait::async_trait;
use ringtail_harness::{data_files::files_below, file_damage::FileDamage};
use tokio::time::{Instant, sleep};

use super::{RingFault, TestRing, pick};
use crate::ring::{cluster::POLL_INTERVAL, verification::wait_until_verified};

const SETTING: &str = "RINGTAIL_SNAPSHOT_BYTES_PER_SECOND_MAX";
const BYTES_PER_SECOND: u64 = 64 << 10;
/// An incoming snapshot of this size has more than its header.
const ARRIVED_BYTES_MIN: u64 = 16 << 10;
/// The time after a start in which a snapshot must begin to arrive.
const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(30);
/// A small snapshot can be installed before the kill.
const ATTEMPTS_MAX: u32 = 4;

/// Throttles the snapshots of all nodes, restarts one node without its store, kills it while it receives a snapshot, and
/// damages the part that has arrived.
pub(super) struct SlowCopy {
    pub(super) number: u8,
    pub(super) damage: FileDamage,
}

#[async_trait]
impl RingFault for SlowCopy {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        for member in ring.members.values_mut() {
            member
                .options
                .environment
                .push((SETTING.to_owned(), BYTES_PER_SECOND.to_string()));
        }
        ring.rolling_restart().await?;
        let victim = pick(&ring.slots(), self.number)?;
        let options = ring.member(victim)?.options.clone();
        let arriving = || {
            let mut files = files_below(&options.data_dir.join("snapshots"), ".arriving");
            files.retain(|file| fs::metadata(file).is_ok_and(|it| it.len() >= ARRIVED_BYTES_MIN));
            files
        };
        for _ in 0..ATTEMPTS_MAX {
            ring.kill(victim).await?;
            fs::remove_dir_all(options.data_dir.join("store"))?;
            let started = Instant::now();
            let arrival = async {
                while arriving().is_empty() && started.elapsed() < ARRIVAL_TIMEOUT {
                    sleep(POLL_INTERVAL).await;
                }
            };
            options.start_and_kill(arrival).await?;
            let files = arriving();
            if !files.is_empty() {
                return files.iter().try_for_each(|file| self.damage.apply(file));
            }
            ring.start_all().await?;
        }
        bail!("no kill interrupted a snapshot; raise --history-lines")
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.start_all().await?;
        wait_until_verified(ring).await?;
        for member in ring.members.values_mut() {
            member
                .options
                .environment
                .retain(|(name, _)| name != SETTING);
        }
        ring.rolling_restart().await
    }
}

//! A node whose store is damaged while it is down.

use anyhow::Context as _;
use async_trait::async_trait;
use rand::seq::IndexedRandom as _;
use rand_chacha::ChaCha8Rng;
use ringtail_harness::{data_files::files_below, file_damage::FileDamage};

use super::{RingFault, TestRing, pick};
use crate::ring::verification::wait_until_verified;

/// Parts of the paths of journals, tables, lists of tables, markers and the copy of the named rows.
const KINDS: [&str; 6] = [
    ".jnl",
    "/tables/",
    "/keyspaces/",
    "/current",
    "/engine/version",
    "/named-rows",
];

/// Kills a node and damages one file of its store. The node must start again and repair itself.
pub(super) struct DamagedStore {
    pub(super) number: u8,
    pub(super) random: ChaCha8Rng,
}

#[async_trait]
impl RingFault for DamagedStore {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let (victim, random) = (pick(&ring.slots(), self.number)?, &mut self.random);
        ring.kill(victim).await?;
        let kind = KINDS.choose(random).context("there are kinds of file")?;
        let files = files_below(&ring.member(victim)?.options.data_dir, kind);
        let file = files
            .choose(random)
            .with_context(|| format!("no path contains {kind}"))?;
        FileDamage::choose(random).apply(file)
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        ring.start_all().await?;
        wait_until_verified(ring).await
    }
}

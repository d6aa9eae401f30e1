//! Nodes whose clocks are wrong.

use std::{fs, path::Path};

use anyhow::Context;
use async_trait::async_trait;
use ringtail_testkit::tools::FAKETIME;
use tempfile::TempDir;

use super::{RingFault, TestRing, pick};

/// Restarts a node with a shifted wall clock. Its monotonic clock is unaffected.
pub(super) struct ClockSkew {
    number: u8,
    minutes: i32,
    victim: Option<u8>,
}

impl ClockSkew {
    pub(super) fn new(number: u8, minutes: i32) -> Self {
        Self {
            number,
            minutes,
            victim: None,
        }
    }
}

#[async_trait]
impl RingFault for ClockSkew {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let victim = pick(&ring.slots(), self.number)?;
        let environment = shifted_clock("FAKETIME", format!("{:+}m", self.minutes))?;
        self.victim = Some(victim);
        restart(ring, victim, environment).await
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        match self.victim.take() {
            Some(victim) => restart(ring, victim, Vec::new()).await,
            None => Ok(()),
        }
    }
}

/// Shifts the wall clocks of all nodes while they run. Events must keep their true time.
pub(super) struct ClockJump {
    is_forward: bool,
    /// The directory of the file from which the nodes read their shift.
    folder: Option<TempDir>,
}

impl ClockJump {
    pub(super) const fn new(is_forward: bool) -> Self {
        Self {
            is_forward,
            folder: None,
        }
    }
}

#[async_trait]
impl RingFault for ClockJump {
    async fn inject(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let file = self.folder.insert(TempDir::new()?).path().join("shift");
        write_shift(&file, "+0")?;
        let mut environment = shifted_clock("FAKETIME_TIMESTAMP_FILE", file.display().to_string())?;
        environment.push(("FAKETIME_CACHE_DURATION".to_owned(), "1".to_owned()));
        for slot in ring.slots() {
            restart(ring, slot, environment.clone()).await?;
        }
        write_shift(&file, if self.is_forward { "+30d" } else { "-30d" })
    }

    async fn heal(&mut self, ring: &mut TestRing) -> anyhow::Result<()> {
        let Some(folder) = self.folder.take() else {
            return Ok(());
        };
        write_shift(&folder.path().join("shift"), "+0")?;
        for slot in ring.slots() {
            restart(ring, slot, Vec::new()).await?;
        }
        Ok(())
    }
}

/// Replaces the file atomically, because the nodes may read it at any moment.
fn write_shift(file: &Path, shift: &str) -> anyhow::Result<()> {
    let new = file.with_extension("new");
    fs::write(&new, format!("{shift}\n"))?;
    Ok(fs::rename(new, file)?)
}

/// Returns the environment that loads libfaketime with one setting.
fn shifted_clock(name: &str, value: String) -> anyhow::Result<Vec<(String, String)>> {
    let library = FAKETIME.find().context("libfaketime is missing")?;
    let environment = [
        ("LD_PRELOAD", library.display().to_string()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned()),
        (name, value),
    ];
    Ok(environment
        .map(|(name, value)| (name.to_owned(), value))
        .into())
}

async fn restart(
    ring: &mut TestRing,
    slot: u8,
    environment: Vec<(String, String)>,
) -> anyhow::Result<()> {
    let member = ring
        .members
        .get_mut(&slot)
        .context("the slot has no node")?;
    let options = &mut member.options.environment;
    options.retain(|(name, _)| name != "LD_PRELOAD" && !name.starts_with("FAKETIME"));
    options.extend(environment);
    ring.terminate(slot).await?;
    ring.start(&[slot]).await
}

//! Backs up a ring and restores it as a single node.

use std::path::Path;

use anyhow::{Context as _, ensure};
use ringtail_harness::process::{TestNodeOptions, WorkloadNode};
use tokio::process::Command;

use super::TestRing;

/// Starts a node from a new backup of the ring. The backup and the node's data are kept in `folder`.
pub(super) async fn start_from_backup(
    ring: &TestRing,
    folder: &Path,
) -> anyhow::Result<WorkloadNode> {
    let first = ring.slots().first().copied().context("a ring has nodes")?;
    let (node, url) = (
        ring.node(first)?,
        format!("file://{}/backups", folder.display()),
    );
    node.command_json_as(ring.token(), &["backup", "--to", &url])
        .await?;
    let mut options = TestNodeOptions::new(folder.join("restored"))?;
    options.binary.clone_from(&node.options().binary);
    let mut restore = Command::new(&options.binary);
    restore.args(["restore", "--from", &url, "--data-dir"]);
    let restored = restore.arg(&options.data_dir).output().await?;
    ensure!(
        restored.status.success(),
        "the backup cannot be restored: {}",
        String::from_utf8_lossy(&restored.stderr)
    );
    WorkloadNode::start(options).await
}

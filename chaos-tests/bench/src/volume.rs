//! A small ext4 file system in an image file, whose unsynced bytes can be dropped to simulate a power failure.
//!
//! Data that the file system has not yet written to the image (no `fsync`, no writeback) is only in memory. A copy of
//! the image taken at the moment of the failure has the contents that a disk would have, and is mounted in place of the
//! original.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, bail};

const BYTES: u64 = 512 << 20;

/// A mounted image file.
pub(super) struct LoopVolume {
    image: PathBuf,
    mount: PathBuf,
}

impl LoopVolume {
    /// Creates and mounts a volume under a folder.
    ///
    /// # Errors
    /// Fails if mounting is not permitted.
    pub(super) fn create(folder: &Path, name: &str) -> anyhow::Result<Self> {
        let folder = std::path::absolute(folder)?;
        let volume = Self {
            image: folder.join(format!("{name}.image")),
            mount: folder.join(name),
        };
        File::create(&volume.image)?.set_len(BYTES)?;
        fs::create_dir(&volume.mount)?;
        run("mkfs.ext4", &["-q", "-F"], &[&volume.image])?;
        volume.mount()?;
        Ok(volume)
    }

    /// Returns the mount point.
    pub(super) fn path(&self) -> &Path {
        &self.mount
    }

    /// Reverts the volume to the data that reached the disk. No file on it may be open.
    ///
    /// # Errors
    /// Fails if it cannot be mounted again.
    pub(super) fn drop_unsynced(&self) -> anyhow::Result<()> {
        let copy = self.image.with_extension("cut");
        run("cp", &["--sparse=always"], &[&self.image, &copy])?;
        run("umount", &[], &[&self.mount])?;
        fs::rename(copy, &self.image)?;
        self.mount()
    }

    fn mount(&self) -> anyhow::Result<()> {
        run("mount", &["-o", "loop"], &[&self.image, &self.mount])
            .context("this benchmark needs root and loop devices")
    }
}

impl Drop for LoopVolume {
    fn drop(&mut self) {
        // The volume is mounted unless mounting failed. Unmount lazily, because after a failure a process may still be
        // exiting.
        let _ = run("umount", &["--lazy"], &[&self.mount]);
    }
}

fn run(program: &str, options: &[&str], paths: &[&Path]) -> anyhow::Result<()> {
    let mut command = Command::new(program);
    let output = command.args(options).args(paths).output();
    let output = output.with_context(|| format!("cannot start {program}"))?;
    if !output.status.success() {
        let printed = String::from_utf8_lossy(&output.stderr);
        bail!("{program}: {}", printed.trim());
    }
    Ok(())
}

//! Isolation for a run: network, mounts and processes that are invisible outside and end with the run.
//!
//! The harness re-executes itself in new namespaces. However it exits, the kernel releases the nodes, the bridge and
//! the mounted volumes. Only its folder remains if it is killed, and the next run removes that.

use std::{
    fs,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use anyhow::{Context, bail};

/// Set inside the namespaces. Its value is the outer process id, which names the folder.
const INSIDE_VARIABLE: &str = "RINGTAIL_CHAOS_INSIDE";
/// The prefix of every run's folder. The process id and a random suffix follow.
const FOLDER_PREFIX: &str = "ringtail-chaos-";
/// Set if the user is root only inside a user namespace. The value is ignored.
const MAPPED_VARIABLE: &str = "RINGTAIL_CHAOS_MAPPED";
/// Flags for non-root users: a user namespace permits creating the other namespaces.
const MAP_USER: [&str; 2] = ["--user", "--map-root-user"];
const UNSHARE: [&str; 7] = [
    "--net",
    "--mount",
    "--pid",
    "--fork",
    "--kill-child",
    "--mount-proc",
    "--",
];

/// The isolation in which a run takes place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sandbox {
    /// The run has its own namespaces.
    Namespaces {
        /// Whether each node can have its own file system. Mounting one requires real root.
        has_disks: bool,
    },
    /// The run uses the machine's loopback, because namespaces are not permitted or are disabled.
    Loopback,
}

impl Sandbox {
    /// Returns whether a node's disk can be full or slow without affecting the others.
    #[must_use]
    pub const fn has_disks(self) -> bool {
        matches!(self, Self::Namespaces { has_disks: true })
    }

    /// Returns a description for the report.
    #[must_use]
    pub const fn describe(self) -> &'static str {
        match self {
            Self::Namespaces { has_disks: true } => "a network namespace and a disk for each node",
            Self::Namespaces { has_disks: false } => "a network namespace for each node",
            Self::Loopback => "loopback with a proxy before each node",
        }
    }
}

/// Re-executes this process in new namespaces, if that is permitted and `use_namespaces` is set.
///
/// # Errors
/// Fails if the process cannot be re-executed.
pub fn enter(use_namespaces: bool) -> anyhow::Result<Sandbox> {
    if std::env::var_os(INSIDE_VARIABLE).is_some() {
        prepare()?;
        let has_disks = std::env::var_os(MAPPED_VARIABLE).is_none();
        return Ok(Sandbox::Namespaces { has_disks });
    }
    remove_stale_folders();
    if !use_namespaces {
        return Ok(Sandbox::Loopback);
    }
    let mut unshare = Command::new("unshare");
    if is_permitted(&[]) {
        unshare.env_remove(MAPPED_VARIABLE);
    } else if is_permitted(&MAP_USER) {
        unshare.env(MAPPED_VARIABLE, "1").args(MAP_USER);
    } else {
        return Ok(Sandbox::Loopback);
    }
    let failure = unshare
        .args(UNSHARE)
        .arg(std::env::current_exe()?)
        .args(std::env::args_os().skip(1))
        .env(INSIDE_VARIABLE, std::process::id().to_string())
        .exec();
    Err(failure).context("cannot start in namespaces")
}

/// Creates a folder for one run, which is removed on drop.
///
/// # Errors
/// Fails if the folder cannot be created.
pub fn folder() -> anyhow::Result<tempfile::TempDir> {
    let owner = std::env::var(INSIDE_VARIABLE).unwrap_or_else(|_| std::process::id().to_string());
    let prefix = format!("{FOLDER_PREFIX}{owner}-");
    Ok(tempfile::Builder::new().prefix(&prefix).tempdir()?)
}

/// Saves the node logs of a failed round, because everything else is removed with its folder.
///
/// # Errors
/// Fails if the logs cannot be copied.
pub fn save_node_logs(folder: &Path, seed: u64) -> anyhow::Result<PathBuf> {
    let kept = std::env::temp_dir().join(format!("ringtail-chaos-seed-{seed}"));
    fs::create_dir_all(&kept)?;
    for entry in fs::read_dir(folder)?.flatten() {
        let file = entry.path();
        if file
            .extension()
            .is_some_and(|extension| extension == "stderr")
        {
            fs::copy(&file, kept.join(entry.file_name()))?;
        }
    }
    Ok(kept)
}

/// Runs a system program to completion.
///
/// # Errors
/// Fails if the program is missing or fails. The error includes its stderr.
pub(super) fn run_program(program: &str, arguments: &[&str]) -> anyhow::Result<()> {
    let output = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("cannot start {program}"))?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        bail!("`{program} {}`: {}", arguments.join(" "), stderr.trim());
    }
    Ok(())
}

/// Brings up loopback in the empty network namespace, and hides the names of network namespaces from the outside.
fn prepare() -> anyhow::Result<()> {
    if fs::create_dir_all("/run/netns").is_err() {
        // `/run` belongs to the real root user. Its contents are not needed here, so mount over it.
        run_program("mount", &["-t", "tmpfs", "ringtail-chaos", "/run"])?;
        fs::create_dir_all("/run/netns")?;
    }
    run_program("mount", &["-t", "tmpfs", "ringtail-chaos", "/run/netns"])?;
    run_program("ip", &["link", "set", "lo", "up"])
}

fn is_permitted(user: &[&str]) -> bool {
    let mut probe = Command::new("unshare");
    probe
        .args(user)
        .args(UNSHARE)
        .args(["ip", "link", "add", "rt-probe", "type", "bridge"])
        .stdin(Stdio::null());
    probe.output().is_ok_and(|output| output.status.success())
}

/// Removes folders of runs that were killed.
fn remove_stale_folders() {
    let Ok(entries) = fs::read_dir(std::env::temp_dir()) else {
        return;
    };
    for entry in entries.flatten() {
        if owner(&entry.path()).is_some_and(|pid| !Path::new(&format!("/proc/{pid}")).exists()) {
            // Errors are ignored: another run may be removing it too, and nothing depends on it.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

/// Returns the process id in the name of a run's folder.
fn owner(folder: &Path) -> Option<u32> {
    let name = folder.file_name()?.to_str()?;
    let (pid, _) = name.strip_prefix(FOLDER_PREFIX)?.split_once('-')?;
    pid.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_name_identifies_its_owner() {
        let owner = |name: &str| owner(Path::new(name));
        assert_eq!(owner("/tmp/ringtail-chaos-17-abc"), Some(17));
        assert_eq!(owner("/tmp/ringtail-chaos-x-abc"), None);
        assert_eq!(owner("/tmp/other-17-abc"), None);
    }
}

//! A Java process with Kafka's jars on its class path.

use std::{
    ffi::OsStr,
    fs::{self, File},
    path::PathBuf,
    process::Stdio,
};

use anyhow::{Context as _, anyhow};
use tokio::process::{Child, Command};

/// The number of lines of a process's log that an error includes.
const LOG_LINES_MAX: usize = 20;

/// A running process. Dropping it kills the process.
pub(super) struct JavaProcess {
    pub(super) child: Child,
    log: PathBuf,
}

impl JavaProcess {
    /// Starts `java` with pipes for its input and output. Its stderr goes to the file `log`.
    pub(super) fn spawn(
        arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
        log: PathBuf,
    ) -> anyhow::Result<Self> {
        let child = Command::new("java")
            .arg("-cp")
            .arg(jars()?.join("*"))
            .arg("-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(File::create(&log)?)
            .kill_on_drop(true)
            .spawn()
            .context("cannot start java; on Debian: apt-get install openjdk-17-jdk-headless")?;
        Ok(Self { child, log })
    }

    /// Returns an error with the message and the end of the process's log.
    pub(super) fn error(&self, message: &str) -> anyhow::Error {
        let log = fs::read_to_string(&self.log).unwrap_or_else(|error| error.to_string());
        let skipped = log.lines().count().saturating_sub(LOG_LINES_MAX);
        let lines: Vec<&str> = log.lines().skip(skipped).collect();
        anyhow!("{message}: {}", lines.join("\n"))
    }
}

/// Returns the folder with Kafka's jars.
pub(super) fn jars() -> anyhow::Result<PathBuf> {
    let folder = std::env::var_os("KAFKA_JARS");
    let folder = folder.context("KAFKA_JARS is not set; run `cargo xtask bench peers`")?;
    Ok(folder.into())
}

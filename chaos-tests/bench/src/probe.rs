//! Measurements of the machine and of processes: CPU time, memory and disk sync latency.

use std::{
    fs::{self, OpenOptions},
    io::Write,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use hdrhistogram::Histogram;
use rustix::process::{Resource, getrlimit, setrlimit};
use tokio::time::sleep;

/// Servers count as idle below this fraction of one core.
const IDLE_CORES_MAX: f64 = 0.12;
/// The window over which idleness is measured.
const IDLE_WINDOW: Duration = Duration::from_millis(500);
/// The maximum time for servers to become idle.
const IDLE_TIMEOUT: Duration = Duration::from_secs(180);

/// Returns the CPU time that a process has used, over all its threads.
///
/// # Errors
/// Fails if the process has exited.
pub(super) fn processor_time(pid: u32) -> anyhow::Result<Duration> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, fields) = stat
        .rsplit_once(')')
        .context("/proc/PID/stat has no process name")?;
    let field = |number: usize| -> anyhow::Result<u64> {
        let text = fields
            .split_whitespace()
            .nth(number)
            .context("/proc/PID/stat is short")?;
        Ok(text.parse()?)
    };
    // Fields 14 and 15 of the line: user and system time; the state is field 3.
    let ticks = field(11)? + field(12)?;
    let per_second = rustix::param::clock_ticks_per_second();
    Ok(Duration::from_secs_f64(ticks as f64 / per_second as f64))
}

/// Returns the CPU time that the hypervisor has withheld from this machine since it started.
pub(super) fn stolen_time() -> anyhow::Result<Duration> {
    /// The position of `steal` among the words of the first line.
    const STEAL_FIELD: usize = 8;
    let statistics = fs::read_to_string("/proc/stat")?;
    let ticks = statistics.split_whitespace().nth(STEAL_FIELD);
    let ticks: f64 = ticks.context("/proc/stat has no stolen time")?.parse()?;
    let ticks_per_second = rustix::param::clock_ticks_per_second() as f64;
    Ok(Duration::from_secs_f64(ticks / ticks_per_second))
}

/// Raises this process's limit on open files as far as the system allows.
pub(super) fn raise_file_limit() -> anyhow::Result<()> {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    Ok(setrlimit(Resource::Nofile, limit)?)
}

/// Waits until the CPU time of some servers has almost stopped growing.
///
/// # Errors
/// Fails if the servers stay busy.
pub(super) async fn wait_until_idle(
    processor_time: impl Fn() -> anyhow::Result<Duration>,
) -> anyhow::Result<()> {
    let started = Instant::now();
    loop {
        let before = processor_time()?;
        sleep(IDLE_WINDOW).await;
        let used = processor_time()? - before;
        if used < IDLE_WINDOW.mul_f64(IDLE_CORES_MAX) {
            return Ok(());
        }
        ensure!(
            started.elapsed() < IDLE_TIMEOUT,
            "the servers did not become idle"
        );
    }
}

/// Returns the resident memory of a process in bytes.
///
/// # Errors
/// Fails if the process has exited.
pub(super) fn resident_bytes(pid: u32) -> anyhow::Result<u64> {
    status_bytes(pid, "VmRSS:")
}

/// Returns the most resident memory that a process has had, in bytes.
///
/// # Errors
/// Fails if the process has exited.
pub(super) fn peak_resident_bytes(pid: u32) -> anyhow::Result<u64> {
    status_bytes(pid, "VmHWM:")
}

fn status_bytes(pid: u32, label: &str) -> anyhow::Result<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix(label));
    let kibibytes = line
        .and_then(|line| line.split_whitespace().next())
        .with_context(|| format!("/proc/PID/status has no line {label:?}"))?;
    Ok(kibibytes.parse::<u64>()? * 1024)
}

/// Returns the total size of all files under a folder.
///
/// # Errors
/// Fails if the folder cannot be listed.
pub(super) fn folder_bytes(folder: &Path) -> anyhow::Result<u64> {
    let mut bytes = 0;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let metadata = entry.metadata()?;
        bytes += if metadata.is_dir() {
            folder_bytes(&entry.path())?
        } else {
            metadata.len()
        };
    }
    Ok(bytes)
}

/// Measures the latency of `write(4 KiB)` plus `fdatasync` in a folder, in microseconds.
///
/// # Errors
/// Fails if the folder is not writable.
pub(super) fn sync_latency(folder: &Path, rounds: u32) -> anyhow::Result<Histogram<u64>> {
    let path = folder.join("sync-probe");
    let mut file = OpenOptions::new().create(true).append(true).open(&path)?;
    let mut latency = microseconds();
    for _ in 0..rounds {
        let started = Instant::now();
        file.write_all(&[7; 4096])?;
        file.sync_data()?;
        record(&mut latency, started.elapsed());
    }
    fs::remove_file(&path)?;
    Ok(latency)
}

/// Creates a histogram of microseconds with a maximum of one minute.
pub(super) fn microseconds() -> Histogram<u64> {
    Histogram::new_with_max(60_000_000, 3).expect("the bounds are in order")
}

/// Records a duration, clamped to the histogram's maximum.
pub(super) fn record(histogram: &mut Histogram<u64>, took: Duration) {
    histogram.saturating_record(u64::try_from(took.as_micros()).unwrap_or(u64::MAX));
}

/// Returns a quantile in milliseconds.
pub(super) fn milliseconds(histogram: &Histogram<u64>, quantile: f64) -> f64 {
    histogram.value_at_quantile(quantile) as f64 / 1000.0
}

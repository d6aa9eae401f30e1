//! Runs cases in parallel, each in its own process group, and reports their results.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{ExitStatus, Stdio},
    sync::mpsc::{RecvTimeoutError, Sender, channel},
    thread,
    time::{Duration, Instant},
};

use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process_group};

use super::{
    case::Case,
    cpu_time,
    idle_cpu::{self, IdleCpu},
    selection::Suite,
};
use crate::{
    children,
    interrupts::Interrupts,
    tools::{SKIPPED_MARKER, STOPPED_MARKER},
};

/// The exit code of a test program with a failed test.
const TESTS_FAILED_CODE: i32 = 101;
/// The interval between progress lines.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(30);

/// The settings for running cases.
pub(super) struct Pool {
    /// The number of cases that run at the same time.
    pub(super) concurrency: usize,
    /// The number of further cases that may start while the CPUs are idle.
    pub(super) extra_when_idle: usize,
    /// A case that runs longer than this is considered stuck.
    pub(super) timeout: Duration,
    /// The directory for the output of running cases.
    pub(super) folder: PathBuf,
}

/// The result of a finished case.
pub(super) struct CaseResult {
    pub(super) suite: Suite,
    pub(super) package: String,
    pub(super) name: String,
    pub(super) duration: Duration,
    /// The processor time of the case and of the processes that it waited for.
    pub(super) cpu_time: Duration,
    /// The reason for the failure, or `None` if the case passed.
    pub(super) failure: Option<String>,
    /// The reason that the test gave for not running on this machine.
    pub(super) skip_reason: Option<String>,
}

/// A case whose process is running.
struct RunningCase {
    suite: Suite,
    package: String,
    name: String,
    /// The command line for rerunning the case manually.
    rerun_command: String,
    /// The file that receives the case's output.
    output_path: PathBuf,
    group: Pid,
    started: Instant,
    is_stuck: bool,
}

/// The number, the processor time and the status of a case that has ended.
type Exit = (usize, Duration, io::Result<ExitStatus>);

impl Pool {
    /// Runs all cases. Those that must run alone come last, one at a time. Failures are printed immediately.
    pub(super) fn run(
        &self,
        cases: Vec<Case>,
        interrupts: &Interrupts,
    ) -> anyhow::Result<Vec<CaseResult>> {
        fs::create_dir_all(&self.folder).with_context(|| self.folder.display().to_string())?;
        let (alone, together): (Vec<Case>, Vec<Case>) =
            cases.into_iter().partition(|case| case.is_alone);
        let mut results =
            self.run_concurrently(self.concurrency, self.extra_when_idle, together, interrupts)?;
        results.extend(self.run_concurrently(1, 0, alone, interrupts)?);
        Ok(results)
    }

    fn run_concurrently(
        &self,
        concurrency: usize,
        extra_when_idle: usize,
        cases: Vec<Case>,
        interrupts: &Interrupts,
    ) -> anyhow::Result<Vec<CaseResult>> {
        let count = cases.len();
        let mut waiting = cases.into_iter().enumerate();
        let mut running: BTreeMap<usize, RunningCase> = BTreeMap::new();
        let mut results = Vec::new();
        let mut last_progress = Instant::now();
        let (sender, exits) = channel();
        let mut idle_cpu = IdleCpu::new();
        loop {
            let limit = if idle_cpu.has_capacity() {
                (running.len() + 1).clamp(concurrency, concurrency + extra_when_idle)
            } else {
                concurrency
            };
            while running.len() < limit
                && let Some((number, case)) = waiting.next()
            {
                running.insert(number, self.start(number, case, &sender)?);
            }
            if running.is_empty() {
                return Ok(results);
            }
            match exits.recv_timeout(idle_cpu::PERIOD) {
                Ok((number, cpu_time, status)) => {
                    let case = running
                        .remove(&number)
                        .context("the finished case is not in the list of running cases")?;
                    results.push(self.finish(case, cpu_time, status?)?);
                }
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {}
            }
            if let Err(interrupted) = interrupts.pause(Duration::ZERO) {
                for case in running.values() {
                    kill_process_group(case.group, Signal::KILL)?;
                }
                return Err(interrupted.into());
            }
            for case in running.values_mut() {
                if !case.is_stuck && case.started.elapsed() > self.timeout {
                    case.is_stuck = true;
                    kill_process_group(case.group, Signal::KILL)?;
                }
            }
            if last_progress.elapsed() > PROGRESS_INTERVAL {
                last_progress = Instant::now();
                let names: Vec<&str> = running.values().map(|case| case.name.as_str()).collect();
                eprintln!(
                    "{} of {count} tests done, running: {}",
                    results.len(),
                    names.join(", ")
                );
            }
        }
    }

    fn start(
        &self,
        number: usize,
        case: Case,
        exits: &Sender<Exit>,
    ) -> anyhow::Result<RunningCase> {
        let Case {
            suite,
            package,
            name,
            mut command,
            rerun_command,
            ..
        } = case;
        let output_path = output_file(&self.folder, &package, &name);
        let output =
            File::create(&output_path).with_context(|| output_path.display().to_string())?;
        command
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            .process_group(0);
        let started = Instant::now();
        let mut child = command.spawn().with_context(|| rerun_command.clone())?;
        let group = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        let exits = exits.clone();
        thread::spawn(move || {
            // The receiver is gone after an interrupt.
            let _ = exits.send((number, cpu_time::at_exit(&child), child.wait()));
        });
        Ok(RunningCase {
            suite,
            package,
            name,
            rerun_command,
            output_path,
            group: group.context("the test has an invalid process id")?,
            started,
            is_stuck: false,
        })
    }

    fn finish(
        &self,
        case: RunningCase,
        cpu_time: Duration,
        status: ExitStatus,
    ) -> anyhow::Result<CaseResult> {
        let duration = case.started.elapsed();
        let left = children::kill_group(case.group)?;
        let status = (!case.is_stuck).then_some(status);
        let RunningCase {
            suite,
            package,
            name,
            rerun_command,
            output_path,
            ..
        } = case;
        let output = String::from_utf8_lossy(&fs::read(&output_path)?).into_owned();
        let (status, skip_reason) = apply_markers(status, &output);
        let failure = failure(status, self.timeout, &left);
        if let Some(failure) = &failure {
            eprintln!(
                "\n--- FAILED {package} {name}: {failure}\n{}\n--- rerun with: {rerun_command}\n",
                output.trim_end()
            );
        }
        fs::remove_file(&output_path)?;
        Ok(CaseResult {
            suite,
            package,
            name,
            duration,
            cpu_time,
            failure,
            skip_reason,
        })
    }
}

/// Returns the output file of a case. Separators in module paths and directories are replaced to get a valid file name.
fn output_file(folder: &Path, package: &str, name: &str) -> PathBuf {
    let name = format!("{package}-{name}").replace(|letter: char| !letter.is_alphanumeric(), "_");
    folder.join(format!("{name}.txt"))
}

/// Returns the status that counts, and the reason that the test gave for not running.
///
/// A test that stops early exits like one that fails. It has passed only if nothing else in its process has panicked.
fn apply_markers(status: Option<ExitStatus>, output: &str) -> (Option<ExitStatus>, Option<String>) {
    let after = |marker| {
        output
            .lines()
            .find_map(|line| Some(line.split_once(marker)?.1.to_owned()))
    };
    let has_failed_quietly = status.and_then(|status| status.code()) == Some(TESTS_FAILED_CODE)
        && !output.contains("panicked at");
    match after(STOPPED_MARKER) {
        Some(reason) if has_failed_quietly => (Some(ExitStatus::default()), Some(reason)),
        _ => (status, after(SKIPPED_MARKER)),
    }
}

fn failure(status: Option<ExitStatus>, timeout: Duration, left: &[String]) -> Option<String> {
    let exit_failure = match status {
        None => Some(format!("killed after running for {} s", timeout.as_secs())),
        Some(status) if !status.success() => Some(format!("ended with {status}")),
        Some(_) => None,
    };
    // Do not also report the leftover processes of a test that has already failed.
    if exit_failure.is_some() || left.is_empty() {
        return exit_failure;
    }
    Some(format!("left processes running: {}", left.join(", ")))
}

#[cfg(test)]
mod tests {
    use std::{os::unix::process::ExitStatusExt as _, process::Command};

    use super::*;

    fn case(name: &str, script: &str) -> Case {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Case {
            suite: Suite::Unit,
            package: "folder/package".to_owned(),
            name: name.to_owned(),
            is_alone: false,
            command,
            rerun_command: script.to_owned(),
        }
    }

    /// Returns the name and failure of each case, in order of completion.
    fn run(concurrency: usize, cases: Vec<Case>) -> Vec<(String, Option<String>)> {
        let results = run_pool(concurrency, cases).into_iter();
        results.map(|case| (case.name, case.failure)).collect()
    }

    fn run_pool(concurrency: usize, cases: Vec<Case>) -> Vec<CaseResult> {
        children::adopt_orphans().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let pool = Pool {
            concurrency,
            extra_when_idle: 0,
            timeout: Duration::from_secs(20),
            folder: folder.path().to_owned(),
        };
        let results = pool.run(cases, &Interrupts::listen().unwrap()).unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        results
    }

    fn is_running(id: &str) -> bool {
        Path::new("/proc").join(id.trim()).exists()
    }

    #[test]
    fn cases_run_in_parallel_and_exclusive_ones_run_last() {
        let folder = tempfile::tempdir().unwrap();
        let (left, right) = (folder.path().join("left"), folder.path().join("right"));
        let meet = |own: &Path, other: &Path| {
            let (own, other) = (own.display(), other.display());
            format!("touch {own}; until [ -e {other} ]; do sleep 0.01; done")
        };
        let lone = format!("[ -e {} ] && [ -e {} ]", left.display(), right.display());
        let mut cases = vec![
            case("lone", &lone),
            case("left", &meet(&left, &right)),
            case("right", &meet(&right, &left)),
        ];
        cases[0].is_alone = true;
        let results = run(2, cases);
        assert!(
            results.iter().all(|(_, failure)| failure.is_none()),
            "{results:?}"
        );
        assert_eq!(results[2].0, "lone");
    }

    #[test]
    fn a_skip_is_read_from_the_output() {
        let skips = case(
            "skips",
            "echo 'test full_disk ... TEST SKIPPED: needs root' >&2",
        );
        let results = run_pool(1, vec![skips, case("passes", "echo ok")]);
        assert_eq!(results[0].skip_reason.as_deref(), Some("needs root"));
        assert_eq!(results[1].skip_reason, None);
    }

    #[test]
    fn only_a_test_that_stopped_may_exit_with_an_error() {
        for (marker, code, rest, passes) in [
            (STOPPED_MARKER, 101, "", true),
            (
                STOPPED_MARKER,
                101,
                "thread 'other' panicked at a.rs",
                false,
            ),
            (STOPPED_MARKER, 1, "", false),
            (SKIPPED_MARKER, 101, "", false),
        ] {
            let output = format!("{marker}needs psql\n{rest}");
            let (status, reason) = apply_markers(Some(ExitStatus::from_raw(code << 8)), &output);
            assert_eq!(status.unwrap().success(), passes, "{code} {rest}");
            assert!(!passes || reason.unwrap() == "needs psql");
        }
    }

    #[test]
    fn exit_status_and_leftover_processes_are_failures() {
        let folder = tempfile::tempdir().unwrap();
        let id = folder.path().join("id");
        // The child is named `sh` until it has started `sleep`.
        let started = "until grep -qx sleep /proc/$!/comm; do sleep 0.01; done";
        let leaks = format!("sleep 600 & echo $! > {}; {started}", id.display());
        let results = run(1, vec![case("fails", "exit 3"), case("forgets", &leaks)]);
        let failure = |number: usize| results[number].1.clone().unwrap();
        assert_eq!(failure(0), "ended with exit status: 3");
        let id = fs::read_to_string(id).unwrap();
        assert_eq!(
            failure(1),
            format!("left processes running: sleep ({})", id.trim())
        );
        assert!(!is_running(&id));
    }
}

//! Runs cases side by side, each as a process group of its own, and says how each ended.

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

use super::case::Case;
use crate::{children, interrupts::Interrupts};

/// How often is looked for stuck cases and for somebody who wants an end.
const LOOK: Duration = Duration::from_secs(1);
/// Between two lines that tell what runs.
const NEWS: Duration = Duration::from_secs(30);
/// The text that `ringtail_testkit::skip` prints before the reason.
const SKIP_MARKER: &str = "TEST SKIPPED: ";

/// How cases are run.
pub(super) struct Pool {
    /// How many at once.
    pub(super) places: usize,
    /// After this a case is stuck.
    pub(super) lasting_max: Duration,
    /// Where what they write is kept until they have ended.
    pub(super) folder: PathBuf,
}

/// A case that has ended.
pub(super) struct Ended {
    pub(super) package: String,
    pub(super) name: String,
    pub(super) took: Duration,
    /// Why it failed.
    pub(super) failure: Option<String>,
    /// The reason that the test gave for not running on this machine.
    pub(super) skip_reason: Option<String>,
}

/// A case whose process runs.
struct Running {
    package: String,
    name: String,
    /// Runs it once more by hand.
    again: String,
    /// What it writes.
    said: PathBuf,
    group: Pid,
    started: Instant,
    is_stuck: bool,
}

type Exit = (usize, io::Result<ExitStatus>);

impl Pool {
    /// Runs all; those that must be alone come last, one by one. Prints what failed as soon as it has.
    pub(super) fn run(
        &self,
        cases: Vec<Case>,
        interrupts: &Interrupts,
    ) -> anyhow::Result<Vec<Ended>> {
        fs::create_dir_all(&self.folder).with_context(|| self.folder.display().to_string())?;
        let (alone, together): (Vec<Case>, Vec<Case>) =
            cases.into_iter().partition(|case| case.is_alone);
        let mut ended = self.run_at_once(self.places, together, interrupts)?;
        ended.extend(self.run_at_once(1, alone, interrupts)?);
        Ok(ended)
    }

    fn run_at_once(
        &self,
        places: usize,
        cases: Vec<Case>,
        interrupts: &Interrupts,
    ) -> anyhow::Result<Vec<Ended>> {
        let count = cases.len();
        let mut waiting = cases.into_iter().enumerate();
        let mut running: BTreeMap<usize, Running> = BTreeMap::new();
        let mut ended = Vec::new();
        let mut told = Instant::now();
        let (sender, exits) = channel();
        loop {
            while running.len() < places
                && let Some((number, case)) = waiting.next()
            {
                running.insert(number, self.start(number, case, &sender)?);
            }
            if running.is_empty() {
                return Ok(ended);
            }
            match exits.recv_timeout(LOOK) {
                Ok((number, status)) => {
                    let case = running.remove(&number).context("it was started")?;
                    ended.push(self.end(case, status?)?);
                }
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {}
            }
            if let Err(asked) = interrupts.pause(Duration::ZERO) {
                for case in running.values() {
                    kill_process_group(case.group, Signal::KILL)?;
                }
                return Err(asked.into());
            }
            for case in running.values_mut() {
                if !case.is_stuck && case.started.elapsed() > self.lasting_max {
                    case.is_stuck = true;
                    kill_process_group(case.group, Signal::KILL)?;
                }
            }
            if told.elapsed() > NEWS {
                told = Instant::now();
                let names: Vec<&str> = running.values().map(|case| case.name.as_str()).collect();
                eprintln!(
                    "{} of {count} tests done, running: {}",
                    ended.len(),
                    names.join(", ")
                );
            }
        }
    }

    fn start(&self, number: usize, case: Case, exits: &Sender<Exit>) -> anyhow::Result<Running> {
        let Case {
            package,
            name,
            mut command,
            again,
            ..
        } = case;
        let said = output_of(&self.folder, &package, &name);
        let output = File::create(&said).with_context(|| said.display().to_string())?;
        command
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            .process_group(0);
        let started = Instant::now();
        let mut child = command.spawn().with_context(|| again.clone())?;
        let group = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        let exits = exits.clone();
        thread::spawn(move || {
            // Nobody listens after an interrupt.
            let _ = exits.send((number, child.wait()));
        });
        Ok(Running {
            package,
            name,
            again,
            said,
            group: group.context("a process that runs has an id")?,
            started,
            is_stuck: false,
        })
    }

    fn end(&self, case: Running, status: ExitStatus) -> anyhow::Result<Ended> {
        let took = case.started.elapsed();
        let left = children::end_group(case.group)?;
        let status = (!case.is_stuck).then_some(status);
        let failure = failure(status, self.lasting_max, &left);
        let Running {
            package,
            name,
            again,
            said,
            ..
        } = case;
        let output = String::from_utf8_lossy(&fs::read(&said)?).into_owned();
        let skip_reason = output
            .lines()
            .find_map(|line| Some(line.split_once(SKIP_MARKER)?.1.to_owned()));
        if let Some(failure) = &failure {
            eprintln!(
                "\n--- FAILED {package} {name}: {failure}\n{}\n--- again: {again}\n",
                output.trim_end()
            );
        }
        fs::remove_file(&said)?;
        Ok(Ended {
            package,
            name,
            took,
            failure,
            skip_reason,
        })
    }
}

/// Tests are named by modules, and what is no crate by its folder: neither is the name of a file.
fn output_of(folder: &Path, package: &str, name: &str) -> PathBuf {
    let name = format!("{package}-{name}").replace(|letter: char| !letter.is_alphanumeric(), "_");
    folder.join(format!("{name}.txt"))
}

fn failure(status: Option<ExitStatus>, lasting_max: Duration, left: &[String]) -> Option<String> {
    let ending = match status {
        None => Some(format!("stuck for {} s, ended now", lasting_max.as_secs())),
        Some(status) if !status.success() => Some(format!("ended with {status}")),
        Some(_) => None,
    };
    // What a test that failed has started is not its fault.
    if ending.is_some() || left.is_empty() {
        return ending;
    }
    Some(format!("left processes behind: {}", left.join(", ")))
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn case(name: &str, script: &str) -> Case {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        Case {
            package: "folder/package".to_owned(),
            name: name.to_owned(),
            is_alone: false,
            command,
            again: script.to_owned(),
        }
    }

    /// Name and failure of each case, in the order in which they ended.
    fn run(places: usize, cases: Vec<Case>) -> Vec<(String, Option<String>)> {
        let ended = run_pool(places, cases).into_iter();
        ended.map(|case| (case.name, case.failure)).collect()
    }

    fn run_pool(places: usize, cases: Vec<Case>) -> Vec<Ended> {
        children::adopt_orphans().unwrap();
        let folder = tempfile::tempdir().unwrap();
        let pool = Pool {
            places,
            lasting_max: Duration::from_secs(20),
            folder: folder.path().to_owned(),
        };
        let ended = pool.run(cases, &Interrupts::listen().unwrap()).unwrap();
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
        ended
    }

    fn is_running(id: &str) -> bool {
        Path::new("/proc").join(id.trim()).exists()
    }

    #[test]
    fn cases_run_beside_each_other_and_the_lone_one_after_them() {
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
        let ended = run(2, cases);
        assert!(
            ended.iter().all(|(_, failure)| failure.is_none()),
            "{ended:?}"
        );
        assert_eq!(ended[2].0, "lone");
    }

    #[test]
    fn a_skip_is_read_from_the_output() {
        let skips = case(
            "skips",
            "echo 'test full_disk ... TEST SKIPPED: needs root' >&2",
        );
        let ended = run_pool(1, vec![skips, case("passes", "echo ok")]);
        assert_eq!(ended[0].skip_reason.as_deref(), Some("needs root"));
        assert_eq!(ended[1].skip_reason, None);
    }

    #[test]
    fn the_skip_marker_is_the_one_that_the_testkit_prints() {
        let source = include_str!("../../../../storage/testkit/src/skip.rs");
        assert!(source.contains(&format!("\"{SKIP_MARKER}{{reason}}")));
    }

    #[test]
    fn a_failure_tells_its_status_and_a_process_left_behind_is_one() {
        let folder = tempfile::tempdir().unwrap();
        let id = folder.path().join("id");
        let forgets = format!("sleep 600 & echo $! > {}", id.display());
        let ended = run(1, vec![case("fails", "exit 3"), case("forgets", &forgets)]);
        let failure = |number: usize| ended[number].1.clone().unwrap();
        assert_eq!(failure(0), "ended with exit status: 3");
        let id = fs::read_to_string(id).unwrap();
        assert_eq!(
            failure(1),
            format!("left processes behind: sleep ({})", id.trim())
        );
        assert!(!is_running(&id));
    }
}

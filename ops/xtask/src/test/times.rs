//! Reports test durations and uses them to order the next run.

use std::{collections::BTreeMap, fmt, fs, path::Path, time::Duration};

use anyhow::Context;

use super::{case::Case, pool::CaseResult, selection::Suite};

/// The number of slowest tests to list.
const SLOWEST: usize = 20;

/// Displays the tests that took the most processor time, and the totals per suite. On a machine with few cores, processor
/// time decides the length of a run.
pub(super) struct Times<'a>(pub(super) &'a [CaseResult]);

impl fmt::Display for Times<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "     CPU   elapsed")?;
        let mut row = |cpu_time: Duration, duration: Duration, name: String| {
            writeln!(
                formatter,
                "{:6.1} s  {:6.1} s  {name}",
                cpu_time.as_secs_f64(),
                duration.as_secs_f64()
            )
        };
        let mut slowest: Vec<&CaseResult> = self.0.iter().collect();
        slowest.sort_by_key(|case| std::cmp::Reverse(case.cpu_time));
        for case in slowest.into_iter().take(SLOWEST) {
            row(
                case.cpu_time,
                case.duration,
                format!("{} {}", case.package, case.name),
            )?;
        }
        let mut suites: BTreeMap<Suite, (usize, Duration, Duration)> = BTreeMap::new();
        for case in self.0 {
            let (count, cpu_time, duration) = suites.entry(case.suite).or_default();
            *count += 1;
            *cpu_time += case.cpu_time;
            *duration += case.duration;
        }
        for (suite, (count, cpu_time, duration)) in suites {
            row(cpu_time, duration, format!("all {count} of {suite}"))?;
        }
        Ok(())
    }
}

/// The duration of each test's last successful run, in milliseconds.
type RecordedTimes = BTreeMap<String, u64>;

/// Sorts the cases by their last duration, slowest first, so that no slow test runs alone at the end. Cases without a
/// recorded time come first.
pub(super) fn slowest_first(cases: &mut [Case], file: &Path) {
    let recorded = read(file);
    cases.sort_by_key(|case| {
        let duration = recorded.get(&format!("{} {}", case.package, case.name));
        std::cmp::Reverse(duration.copied().unwrap_or(u64::MAX))
    });
}

/// Records the durations of the cases that passed.
pub(super) fn record(ended: &[CaseResult], file: &Path) -> anyhow::Result<()> {
    let mut recorded = read(file);
    for case in ended
        .iter()
        .filter(|case| case.failure.is_none() && case.skip_reason.is_none())
    {
        let duration = u64::try_from(case.duration.as_millis())?;
        recorded.insert(format!("{} {}", case.package, case.name), duration);
    }
    fs::write(file, serde_json::to_vec(&recorded)?).with_context(|| file.display().to_string())
}

/// Reads the recorded durations. A missing or invalid file counts as empty.
fn read(file: &Path) -> RecordedTimes {
    let text = fs::read(file).unwrap_or_default();
    serde_json::from_slice(&text).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn new_tests_start_first_and_then_the_slowest() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("times");
        let ended = |name: &str, seconds, failure: Option<&str>| CaseResult {
            suite: Suite::Unit,
            package: "log".to_owned(),
            name: name.to_owned(),
            duration: Duration::from_secs(seconds),
            cpu_time: Duration::from_secs(seconds) / 2,
            failure: failure.map(str::to_owned),
            skip_reason: None,
        };
        record(&[ended("quick", 1, None), ended("slow", 5, None)], &file)
            .expect("the times are written");
        record(&[ended("quick", 9, Some("stuck"))], &file).expect("the times are written");
        let mut cases = ["quick", "new", "slow"].map(|name| Case {
            suite: Suite::Unit,
            package: "log".to_owned(),
            name: name.to_owned(),
            is_alone: false,
            command: Command::new("true"),
            rerun_command: String::new(),
        });
        slowest_first(&mut cases, &file);
        assert_eq!(cases.map(|case| case.name), ["new", "slow", "quick"]);
    }

    #[test]
    fn the_slowest_come_first_and_suites_are_summed() {
        let ended = |package: &str, name: &str, seconds| CaseResult {
            suite: Suite::Unit,
            package: package.to_owned(),
            name: name.to_owned(),
            duration: Duration::from_secs(seconds),
            cpu_time: Duration::from_secs(seconds) / 2,
            failure: None,
            skip_reason: None,
        };
        let cases = [
            ended("log", "quick", 1),
            ended("raft", "slow", 5),
            ended("log", "slower", 7),
        ];
        let expected = "     CPU   elapsed
   3.5 s     7.0 s  log slower
   2.5 s     5.0 s  raft slow
   0.5 s     1.0 s  log quick
   6.5 s    13.0 s  all 3 of unit
";
        assert_eq!(Times(&cases).to_string(), expected);
    }
}

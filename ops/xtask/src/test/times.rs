//! Reports test durations and uses them to order the next run.

use std::{collections::BTreeMap, fmt, fs, path::Path, time::Duration};

use anyhow::Context;

use super::{case::Case, pool::CaseResult};

/// The number of slowest tests to list.
const SLOWEST: usize = 20;

/// Displays the slowest tests and the total time per crate.
pub(super) struct Times<'a>(pub(super) &'a [CaseResult]);

impl fmt::Display for Times<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut slowest: Vec<&CaseResult> = self.0.iter().collect();
        slowest.sort_by_key(|case| std::cmp::Reverse(case.duration));
        writeln!(formatter, "slowest tests")?;
        for case in slowest.into_iter().take(SLOWEST) {
            let seconds = case.duration.as_secs_f64();
            writeln!(formatter, "{seconds:8.1} s  {} {}", case.package, case.name)?;
        }
        let mut packages: BTreeMap<&str, (usize, Duration)> = BTreeMap::new();
        for case in self.0 {
            let (count, duration) = packages.entry(&case.package).or_default();
            *count += 1;
            *duration += case.duration;
        }
        let mut packages: Vec<_> = packages.into_iter().collect();
        packages.sort_by_key(|(_, (_, duration))| std::cmp::Reverse(*duration));
        writeln!(formatter, "\nsum of test times by crate")?;
        for (package, (count, duration)) in packages {
            let seconds = duration.as_secs_f64();
            writeln!(formatter, "{seconds:8.1} s  {package}, {count} tests")?;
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

    use super::{super::Suite, *};

    #[test]
    fn new_tests_start_first_and_then_the_slowest() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("times");
        let ended = |name: &str, seconds, failure: Option<&str>| CaseResult {
            suite: Suite::Unit,
            package: "log".to_owned(),
            name: name.to_owned(),
            duration: Duration::from_secs(seconds),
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
    fn the_slowest_come_first_and_crates_are_summed() {
        let ended = |package: &str, name: &str, seconds| CaseResult {
            suite: Suite::Unit,
            package: package.to_owned(),
            name: name.to_owned(),
            duration: Duration::from_secs(seconds),
            failure: None,
            skip_reason: None,
        };
        let cases = [
            ended("log", "quick", 1),
            ended("raft", "slow", 5),
            ended("log", "slower", 7),
        ];
        let expected = "slowest tests
     7.0 s  log slower
     5.0 s  raft slow
     1.0 s  log quick

sum of test times by crate
     8.0 s  log, 2 tests
     5.0 s  raft, 1 tests
";
        assert_eq!(Times(&cases).to_string(), expected);
    }
}

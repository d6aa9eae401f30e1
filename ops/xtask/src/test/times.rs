//! Where the time of the tests went, and what that means for the next run.

use std::{collections::BTreeMap, fmt, fs, path::Path, time::Duration};

use anyhow::Context;

use super::{case::Case, pool::Ended};

/// So many of the slowest are named.
const SLOWEST: usize = 20;

/// The slowest tests, and the sum for each crate.
pub(super) struct Times<'a>(pub(super) &'a [Ended]);

impl fmt::Display for Times<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut slowest: Vec<&Ended> = self.0.iter().collect();
        slowest.sort_by_key(|case| std::cmp::Reverse(case.took));
        writeln!(formatter, "slowest tests")?;
        for case in slowest.into_iter().take(SLOWEST) {
            let seconds = case.took.as_secs_f64();
            writeln!(formatter, "{seconds:8.1} s  {} {}", case.package, case.name)?;
        }
        let mut packages: BTreeMap<&str, (usize, Duration)> = BTreeMap::new();
        for case in self.0 {
            let (count, took) = packages.entry(&case.package).or_default();
            *count += 1;
            *took += case.took;
        }
        let mut packages: Vec<_> = packages.into_iter().collect();
        packages.sort_by_key(|(_, (_, took))| std::cmp::Reverse(*took));
        writeln!(formatter, "\nby crate, as if one after the other")?;
        for (package, (count, took)) in packages {
            let seconds = took.as_secs_f64();
            writeln!(formatter, "{seconds:8.1} s  {package}, {count} tests")?;
        }
        Ok(())
    }
}

/// Milliseconds that each test took when it last ended well.
type Noted = BTreeMap<String, u64>;

/// Puts those first that took longest the last time, so that none of them is left alone at the end; before them those that
/// were never timed.
pub(super) fn slowest_first(cases: &mut [Case], noted: &Path) {
    let noted = read(noted);
    cases.sort_by_key(|case| {
        let took = noted.get(&format!("{} {}", case.package, case.name));
        std::cmp::Reverse(took.copied().unwrap_or(u64::MAX))
    });
}

/// Notes how long these took.
pub(super) fn note(ended: &[Ended], file: &Path) -> anyhow::Result<()> {
    let mut noted = read(file);
    for case in ended.iter().filter(|case| case.failure.is_none()) {
        let took = u64::try_from(case.took.as_millis())?;
        noted.insert(format!("{} {}", case.package, case.name), took);
    }
    fs::write(file, serde_json::to_vec(&noted)?).with_context(|| file.display().to_string())
}

/// Without a file, or with one that is no such list, nothing is known.
fn read(file: &Path) -> Noted {
    let text = fs::read(file).unwrap_or_default();
    serde_json::from_slice(&text).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn the_slowest_of_the_last_run_begin_first_and_new_ones_before_them() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("times");
        let ended = |name: &str, seconds, failure: Option<&str>| Ended {
            package: "log".to_owned(),
            name: name.to_owned(),
            took: Duration::from_secs(seconds),
            failure: failure.map(str::to_owned),
            skip_reason: None,
        };
        note(&[ended("quick", 1, None), ended("slow", 5, None)], &file).expect("it is written");
        note(&[ended("quick", 9, Some("stuck"))], &file).expect("it is written");
        let mut cases = ["quick", "new", "slow"].map(|name| Case {
            package: "log".to_owned(),
            name: name.to_owned(),
            is_alone: false,
            command: Command::new("true"),
            again: String::new(),
        });
        slowest_first(&mut cases, &file);
        assert_eq!(cases.map(|case| case.name), ["new", "slow", "quick"]);
    }

    #[test]
    fn the_slowest_come_first_and_crates_are_summed() {
        let ended = |package: &str, name: &str, seconds| Ended {
            package: package.to_owned(),
            name: name.to_owned(),
            took: Duration::from_secs(seconds),
            failure: None,
            skip_reason: None,
        };
        let cases = [
            ended("log", "quick", 1),
            ended("raft", "slow", 5),
            ended("log", "slower", 7),
        ];
        let expect = "slowest tests
     7.0 s  log slower
     5.0 s  raft slow
     1.0 s  log quick

by crate, as if one after the other
     8.0 s  log, 2 tests
     5.0 s  raft, 1 tests
";
        assert_eq!(Times(&cases).to_string(), expect);
    }
}

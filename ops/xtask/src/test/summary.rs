//! The end of a run's output: the tests that were left out, skipped or failed.

use std::{collections::BTreeMap, fmt};

use super::{
    pool::CaseResult,
    selection::{Candidate, Suite},
};

/// The results of one run.
#[derive(Default)]
pub(super) struct Summary {
    /// The test processes. Checks have their own table.
    pub(super) ended: Vec<CaseResult>,
    /// The slow tests that the run did not include.
    pub(super) left_out: Vec<Candidate>,
}

impl Summary {
    /// Returns the name and the reason of each skipped test.
    pub(super) fn skipped(&self) -> Vec<String> {
        let passed = self.ended.iter().filter(|case| case.failure.is_none());
        passed
            .filter_map(|case| {
                Some(format!(
                    "{} {}: {}",
                    case.package,
                    case.name,
                    case.skip_reason.as_ref()?
                ))
            })
            .collect()
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut suites: BTreeMap<Suite, Vec<&str>> = BTreeMap::new();
        for test in &self.left_out {
            suites.entry(test.suite).or_default().push(&test.name);
        }
        for (suite, names) in suites {
            writeln!(
                formatter,
                "left out; run with `cargo xtask test --full --only {suite}`"
            )?;
            for name in names {
                writeln!(formatter, "    {name}")?;
            }
        }
        let skipped = self.skipped();
        for test in &skipped {
            writeln!(formatter, "SKIPPED {test}")?;
        }
        let failed = self
            .ended
            .iter()
            .filter(|case| case.failure.is_some())
            .count();
        write!(
            formatter,
            "{} passed, {failed} failed, {} skipped, {} left out",
            self.ended.len() - failed - skipped.len(),
            skipped.len(),
            self.left_out.len()
        )
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_skipped_test_is_listed_with_its_reason_and_does_not_count_as_passed() {
        let ended = |name: &str, failure: Option<&str>, skip_reason: Option<&str>| CaseResult {
            package: "log".to_owned(),
            name: name.to_owned(),
            duration: Duration::ZERO,
            failure: failure.map(str::to_owned),
            skip_reason: skip_reason.map(str::to_owned),
        };
        let summary = Summary {
            ended: vec![
                ended("append", None, None),
                ended("full_disk", None, Some("needs root")),
                ended("replay", Some("exit status 1"), Some("needs root")),
            ],
            left_out: vec![Candidate {
                suite: Suite::Chaos,
                name: "chaos partition".to_owned(),
                is_slow: true,
            }],
        };
        let expected = "left out; run with `cargo xtask test --full --only chaos`
    chaos partition
SKIPPED log full_disk: needs root
1 passed, 1 failed, 1 skipped, 1 left out";
        assert_eq!(summary.to_string(), expected);
    }
}

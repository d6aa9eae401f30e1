//! The end of a run's output: the tests that were left out, skipped or failed.

use std::{collections::BTreeMap, fmt};

use super::{
    pool::CaseResult,
    selection::{Candidate, Suite},
};

/// The results of one run.
pub(super) struct Summary {
    pub(super) ended: Vec<CaseResult>,
    /// The slow tests that the run did not include.
    pub(super) left_out: Vec<Candidate>,
}

impl Summary {
    /// Returns the suite and the reason of each skipped test.
    pub(super) fn skipped(&self) -> impl Iterator<Item = (Suite, &str)> {
        let passed = self.ended.iter().filter(|case| case.failure.is_none());
        passed.filter_map(|case| Some((case.suite, case.skip_reason.as_deref()?)))
    }

    /// Returns the summary of `cargo xtask check`, which skips tests by design.
    pub(super) fn of_short_run(&self) -> String {
        let (passed, failed, skipped) = self.counts();
        format!(
            "{passed} passed, {failed} failed; {skipped} need other processes or root, and are left to `cargo xtask test`"
        )
    }

    /// Returns the numbers of passed, failed and skipped tests.
    fn counts(&self) -> (usize, usize, usize) {
        let failures = self.ended.iter().filter(|case| case.failure.is_some());
        let (failed, skipped) = (failures.count(), self.skipped().count());
        (self.ended.len() - failed - skipped, failed, skipped)
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (suite, count) in tally(self.left_out.iter().map(|test| test.suite)) {
            writeln!(
                formatter,
                "left out {count:3} of {suite}: slow; run `cargo xtask test --full --only {suite}`"
            )?;
        }
        for ((suite, reason), count) in tally(self.skipped()) {
            writeln!(formatter, "SKIPPED  {count:3} of {suite}: {reason}")?;
        }
        let (passed, failed, skipped) = self.counts();
        if skipped > 0 {
            writeln!(formatter, "`cargo xtask setup` installs missing tools")?;
        }
        write!(
            formatter,
            "{passed} passed, {failed} failed, {skipped} skipped, {} left out",
            self.left_out.len()
        )
    }
}

fn tally<K: Ord>(keys: impl Iterator<Item = K>) -> BTreeMap<K, usize> {
    let mut counts = BTreeMap::new();
    for key in keys {
        *counts.entry(key).or_default() += 1;
    }
    counts
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn skipped_tests_are_listed_by_suite_and_reason_and_do_not_count_as_passed() {
        let ended = |suite, failure: Option<&str>, skip_reason: Option<&str>| CaseResult {
            suite,
            package: "log".to_owned(),
            name: "append".to_owned(),
            duration: Duration::ZERO,
            cpu_time: Duration::ZERO,
            failure: failure.map(str::to_owned),
            skip_reason: skip_reason.map(str::to_owned),
        };
        let summary = Summary {
            ended: vec![
                ended(Suite::Unit, None, None),
                ended(Suite::E2e, None, Some("needs psql")),
                ended(Suite::E2e, None, Some("needs psql")),
                ended(Suite::Cassandra, None, Some("needs mvn")),
                ended(Suite::Unit, Some("exit status 1"), Some("needs root")),
            ],
            left_out: vec![Candidate {
                suite: Suite::Chaos,
                name: "chaos partition".to_owned(),
                is_slow: true,
            }],
        };
        let expected = "left out   1 of chaos: slow; run `cargo xtask test --full --only chaos`
SKIPPED    2 of e2e: needs psql
SKIPPED    1 of cassandra: needs mvn
`cargo xtask setup` installs missing tools
1 passed, 1 failed, 3 skipped, 1 left out";
        assert_eq!(summary.to_string(), expected);
    }
}

//! The options of `cargo xtask test`, which decide the tests that run.

use std::fmt;

use anyhow::ensure;
use clap::ValueEnum;

use crate::compile::Scope;

/// A group of tests that can run on its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(crate) enum Suite {
    /// The tests in each crate's `src` folder, and documentation examples.
    Unit,
    /// The tests in each product crate's `tests` folder.
    Integration,
    /// The build and the unit tests of the dashboard and the tracker.
    Web,
    /// The dashboard and the tracker in Chromium.
    Browser,
    /// The examples in the manual.
    Manual,
    /// Whole nodes, in the test's process or in their own, alone and in rings.
    E2e,
    /// Real nodes under load and faults.
    Chaos,
    /// A simulated ring under faults.
    Sim,
    /// The store and the mirror in a real Cassandra.
    Cassandra,
    /// The Debian package and the containers.
    Package,
    /// The binary outside the repository, and `cargo install`.
    Install,
    /// HAProxy, Keepalived, the Helm chart, the Prometheus rules and the Grafana dashboard.
    Ops,
    /// The recipes for DuckDB, ClickHouse, Spark and Trino.
    Engines,
    /// Clients in other languages and other vendors' SDKs, against a real node.
    Sdk,
}

impl fmt::Display for Suite {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = self.to_possible_value().ok_or(fmt::Error)?;
        formatter.write_str(value.get_name())
    }
}

/// The tests to run.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct Selection {
    /// Runs only the tests whose crate or name contains one of these texts, including slow tests.
    pub(crate) filters: Vec<String>,
    /// Also runs the slow tests. Without this option, the slow suites run only a smoke test.
    #[arg(long)]
    pub(crate) full: bool,
    /// Runs only these suites.
    #[arg(long, value_name = "SUITE", value_delimiter = ',')]
    pub(crate) only: Vec<Suite>,
    /// Short for `--only unit,install`: the unit tests and one run of a real node.
    #[arg(long, conflicts_with_all = ["full", "only"])]
    pub(crate) quick: bool,
    /// Fails if a test is skipped because the machine cannot run it.
    #[arg(long)]
    pub(crate) deny_skips: bool,
    /// Builds and tests only these crates, such as `ringtail-query`.
    #[arg(long = "package", short, value_name = "CRATE", value_delimiter = ',')]
    pub(crate) packages: Vec<String>,
    /// Leaves out the tests that start a node's process or a tool.
    #[arg(skip)]
    pub(crate) is_in_process_only: bool,
}

/// One test, as the selection sees it.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) suite: Suite,
    /// The name that filters match. For a Rust test it starts with the crate's name.
    pub(super) name: String,
    pub(super) is_slow: bool,
}

impl Selection {
    /// Returns true if tests of this suite may run.
    pub(super) fn includes(&self, suite: Suite) -> bool {
        if self.quick {
            matches!(suite, Suite::Unit | Suite::Install)
        } else {
            self.only.is_empty() || self.only.contains(&suite)
        }
    }

    /// Returns the crates to build.
    pub(super) fn scope(&self) -> Scope<'_> {
        if self.packages.is_empty() {
            Scope::Workspace
        } else {
            Scope::Packages(&self.packages)
        }
    }

    /// Returns true if the tests of this crate may run.
    pub(super) fn includes_package(&self, name: &str) -> bool {
        self.packages.is_empty() || self.packages.iter().any(|package| package == name)
    }

    /// Returns true if this test runs.
    pub(super) fn selects(&self, test: &Candidate) -> bool {
        let is_requested = if self.filters.is_empty() {
            self.full || !test.is_slow
        } else {
            self.filters.iter().any(|text| test.name.contains(text))
        };
        self.includes(test.suite) && is_requested
    }

    /// Returns true if this test does not run only because it is slow.
    pub(super) fn leaves_out(&self, test: &Candidate) -> bool {
        self.includes(test.suite) && self.filters.is_empty() && !self.selects(test)
    }

    /// Fails if a filter or a suite selects no test, because a mistyped name must not pass.
    ///
    /// Without filters and crates, every included suite must have a test, so a suite cannot lose its smoke test unnoticed.
    pub(super) fn ensure_matches(&self, tests: &[Candidate]) -> anyhow::Result<()> {
        let selected = || tests.iter().filter(|test| self.selects(test));
        for text in &self.filters {
            ensure!(
                selected().any(|test| test.name.contains(text)),
                "no test of the selected suites has {text:?} in its name"
            );
        }
        for &suite in Suite::value_variants() {
            let is_required =
                self.filters.is_empty() && self.packages.is_empty() && self.includes(suite);
            ensure!(
                !is_required || selected().any(|test| test.suite == suite),
                "the suite {suite} has no test to run"
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        selection: Selection,
    }

    fn parse(line: &str) -> Selection {
        CommandLine::parse_from(format!("test {line}").split_whitespace()).selection
    }

    fn tests() -> [Candidate; 3] {
        [
            (Suite::Unit, "log append", false),
            (Suite::Chaos, "chaos kill", false),
            (Suite::Chaos, "chaos partition", true),
        ]
        .map(|(suite, name, is_slow)| Candidate {
            suite,
            name: name.to_owned(),
            is_slow,
        })
    }

    #[test]
    fn slow_tests_run_with_full_or_by_name_and_are_otherwise_left_out() {
        for (line, selected, left_out) in [
            ("", [true, true, false], 1),
            ("--full", [true, true, true], 0),
            ("--quick", [true, false, false], 0),
            ("--only chaos", [false, true, false], 1),
            ("--only chaos,sim --full", [false, true, true], 0),
            ("partition append", [true, false, true], 0),
        ] {
            let selection = parse(line);
            assert_eq!(
                tests().map(|test| selection.selects(&test)),
                selected,
                "{line}"
            );
            let count = tests()
                .iter()
                .filter(|test| selection.leaves_out(test))
                .count();
            assert_eq!(count, left_out, "{line}");
        }
    }

    #[test]
    fn a_selector_that_matches_no_test_is_an_error() {
        let check = |line| {
            parse(line)
                .ensure_matches(&tests())
                .map_err(|error| error.to_string())
        };
        assert_eq!(check("--only unit,chaos"), Ok(()));
        assert_eq!(check("kill"), Ok(()));
        assert_eq!(
            check("--only unit,sim").unwrap_err(),
            "the suite sim has no test to run"
        );
        assert!(check("kill typo").unwrap_err().contains("typo"));
        assert!(check("--only unit kill").unwrap_err().contains("kill"));
    }
}

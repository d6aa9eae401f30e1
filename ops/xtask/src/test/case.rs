//! Test cases: a single test of a test program, or a command that counts as one test.

use std::process::Command;

use super::{
    programs::Program,
    selection::{Selection, Suite},
};

/// A process whose exit status is the test result.
pub(super) struct Case {
    pub(super) suite: Suite,
    /// The crate name, or the directory if the test is not part of a crate.
    pub(super) package: String,
    pub(super) name: String,
    /// True if no other case may run at the same time.
    pub(super) is_alone: bool,
    pub(super) command: Command,
    /// The command line for rerunning the case manually.
    pub(super) rerun_command: String,
}

/// Returns one case per test of a program, or a single case if its tests share a server.
pub(super) fn cases(program: &Program, selection: &Selection) -> Vec<Case> {
    let case = |name: &str, arguments: &[&str], rerun_command: String| {
        let mut command = Command::new(&program.path);
        command
            .args(["--exact", "--include-ignored", "--nocapture"])
            .args(arguments)
            .current_dir(&program.folder)
            .env("CARGO_MANIFEST_DIR", &program.folder);
        Case {
            suite: program.settings.suite,
            package: program.package.clone(),
            name: name.to_owned(),
            is_alone: program.settings.is_alone,
            command,
            rerun_command,
        }
    };
    let (selected, others): (Vec<_>, Vec<_>) = program
        .candidates()
        .partition(|(_, test)| selection.selects(test));
    if program.settings.is_shared && !selected.is_empty() {
        let skips: Vec<&str> = others
            .iter()
            .flat_map(|(name, _)| ["--skip", name])
            .collect();
        let name = format!(
            "{} of {} tests with a shared server",
            selected.len(),
            program.tests.len()
        );
        return vec![case(
            &name,
            &skips,
            "cargo xtask test NAME_OF_THE_FAILED_TEST".to_owned(),
        )];
    }
    let tests = selected.into_iter();
    tests
        .map(|(name, _)| case(name, &[name], format!("cargo xtask test {name}")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{super::programs::ProgramSettings, *};

    /// Returns the arguments of each process, after the three that all have.
    fn arguments(is_shared: bool, selection: &Selection) -> Vec<String> {
        let program = Program {
            package: "store".to_owned(),
            path: "tests".into(),
            folder: ".".into(),
            tests: [("read", false), ("write", false), ("outage", true)]
                .map(|(name, is_slow)| (name.to_owned(), is_slow))
                .into(),
            settings: ProgramSettings {
                suite: Suite::Cassandra,
                is_shared,
                is_alone: false,
            },
        };
        let line = |case: &Case| {
            let words: Vec<_> = case
                .command
                .get_args()
                .skip(3)
                .map(|word| word.to_string_lossy())
                .collect();
            words.join(" ")
        };
        cases(&program, selection).iter().map(line).collect()
    }

    #[test]
    fn tests_that_share_a_server_run_in_one_process_without_the_unselected_ones() {
        let default = Selection::default();
        assert_eq!(arguments(false, &default), ["read", "write"]);
        assert_eq!(arguments(true, &default), ["--skip outage"]);
        let other_suite = Selection {
            only: vec![Suite::Unit],
            ..default
        };
        assert!(arguments(true, &other_suite).is_empty());
    }
}

//! `cargo xtask test`: runs the selected tests, then reports their times and the tests that did not run.
//!
//! Like cargo-nextest, this runner gives each test its own process. Compiling nextest would add minutes to every fresh
//! machine's first run, and it would not cover skips at run time, servers that tests share, or the tests outside Rust.

mod browser;
mod case;
mod checks;
mod cpu_time;
mod examples;
mod idle_cpu;
mod pool;
mod programs;
mod selection;
mod summary;
mod times;

use std::{thread, time::Duration};

use anyhow::{Context, ensure};

use crate::{
    build, children,
    compile::{self, Build},
    interrupts::Interrupts,
    steps::{Skipped, Steps},
    tools::{FULL_SIZE, IN_PROCESS_ONLY, SKIPPED_MARKER},
    workspace::{FRONT_ENDS, Workspace},
};
use case::Case;
use checks::{CHECKS, Tier, WEB_FILES};
use pool::{CaseResult, Pool};
use selection::Candidate;
pub(crate) use selection::{Selection, Suite};
use summary::Summary;
use times::Times;

/// Tests spend most of their time waiting for elections, timers and disks.
const TESTS_PER_CORE: usize = 2;
/// While the CPUs are idle, this many times more tests may start. The slowest tests start first, and most of them only wait.
const IDLE_FACTOR: usize = 3;
/// Several times the duration of the slowest default test on two cores. A test that hangs must be killed, and its output
/// printed, well before CI reaches its own limit.
const TEST_TIMEOUT: Duration = Duration::from_secs(12 * 60);
/// The timeout of a run that includes slow tests, one of which builds the product again.
const SLOW_TEST_TIMEOUT: Duration = Duration::from_secs(40 * 60);

/// Runs the selected tests. A failure does not stop the run, so that one run reports all failures.
pub(crate) fn test(workspace: &Workspace, selection: &Selection) -> anyhow::Result<()> {
    children::adopt_orphans()?;
    let mut steps = Steps::new("test").deny_skips(selection.deny_skips);
    let web_files = WEB_FILES.candidate();
    if selection.packages.is_empty() && selection.selects(&web_files) {
        steps.run(&web_files.name, || (WEB_FILES.run)(workspace));
    }
    match compile::step(workspace, &selection.scope(), &mut steps) {
        Some(build) => run_tests(workspace, &build, selection, &mut steps)?,
        None => steps.blocked("tests", "the build failed"),
    }
    steps.finish()
}

/// Runs the selected tests of a build as one of `steps`, and prints their summary.
pub(crate) fn run_tests(
    workspace: &Workspace,
    build: &Build,
    selection: &Selection,
    steps: &mut Steps,
) -> anyhow::Result<()> {
    let (mut candidates, cases) = plan(workspace, build, selection)?;
    selection.ensure_matches(&candidates)?;
    let is_selected_and_slow = |test: &Candidate| test.is_slow && selection.selects(test);
    let timeout = if candidates.iter().any(is_selected_and_slow) {
        SLOW_TEST_TIMEOUT
    } else {
        TEST_TIMEOUT
    };
    candidates.retain(|test| selection.leaves_out(test));
    steps.run("tests", || {
        let summary = Summary {
            ended: run_all(workspace, cases, timeout)?,
            left_out: candidates,
        };
        if selection.is_in_process_only {
            println!("\n{}", summary.of_short_run());
        } else {
            println!("\n{}\n{summary}", Times(&summary.ended));
        }
        check_all_passed(&summary.ended)?;
        let skipped = summary.skipped().count();
        ensure!(
            skipped == 0 || !selection.deny_skips,
            "{skipped} tests were skipped, which --deny-skips forbids"
        );
        Ok(())
    });
    Ok(())
}

/// Checks the OpenAPI document, the dashboard's API types, the licence notices and the references.
///
/// Each generator is a unit test whose name starts with `generated_`. With `RINGTAIL_UPDATE=1` it rewrites its files.
pub(crate) fn generated_files(workspace: &Workspace, build: &Build) -> anyhow::Result<()> {
    let selection = Selection {
        filters: vec!["::generated_".to_owned()],
        only: vec![Suite::Unit],
        ..Selection::default()
    };
    let (candidates, cases) = plan(workspace, build, &selection)?;
    selection.ensure_matches(&candidates)?;
    check_all_passed(&run_all(workspace, cases, TEST_TIMEOUT)?)
}

/// `cargo xtask run-check`: runs one check in this process.
pub(crate) fn run_check(workspace: &Workspace, name: &str) -> anyhow::Result<()> {
    let check = CHECKS.iter().find(|check| check.candidate().name == name);
    match (check
        .with_context(|| format!("no check is named {name:?}"))?
        .run)(workspace)
    {
        Err(reason) if reason.is::<Skipped>() => {
            println!("{SKIPPED_MARKER}{reason}");
            Ok(())
        }
        result => result,
    }
}

/// `cargo xtask ops` and `cargo xtask engines`: runs one suite's slow checks without building the Rust tests.
pub(crate) fn slow_checks(
    workspace: &Workspace,
    suite: Suite,
    injects_faults: bool,
) -> anyhow::Result<()> {
    children::adopt_orphans()?;
    build::small_binary(workspace)?;
    let tier = if injects_faults {
        Tier::InjectedFaults
    } else {
        Tier::Slow
    };
    let mut steps = Steps::new("test");
    for check in CHECKS {
        if (check.suite, check.tier) == (suite, tier) {
            steps.run(&check.candidate().name, || (check.run)(workspace));
        }
    }
    steps.finish()
}

/// Returns every test of the selected crates, and the processes that run the selected ones.
fn plan(
    workspace: &Workspace,
    build: &Build,
    selection: &Selection,
) -> anyhow::Result<(Vec<Candidate>, Vec<Case>)> {
    let (mut candidates, mut cases) = (Vec::new(), Vec::new());
    let mut others = Vec::new();
    if selection.packages.is_empty() {
        candidates.push(WEB_FILES.candidate());
        others = browser::cases(workspace)?;
        for check in CHECKS {
            others.push((check.candidate(), check.case(workspace)));
        }
    }
    for case in examples::cases(workspace, selection)? {
        let candidate = Candidate {
            suite: case.suite,
            name: format!("{} {}", case.package, case.name),
            is_slow: false,
        };
        others.push((candidate, case));
    }
    for (candidate, case) in others {
        if selection.selects(&candidate) {
            cases.push(case);
        }
        candidates.push(candidate);
    }
    for program in programs::of(workspace, build)? {
        if selection.includes_package(&program.package) {
            candidates.extend(program.candidates().map(|(_, candidate)| candidate));
            cases.extend(case::cases(&program, selection));
        }
    }
    // Without recorded times, the suites with servers start first.
    cases.sort_by_key(|case| std::cmp::Reverse(case.suite));
    for case in &mut cases {
        case.command.env("RINGTAIL_BIN", workspace.binary("debug"));
        // The tests import a small part of the packages that they install, and Python compiles that part on demand.
        case.command.env("PIP_COMPILE", "0");
        if selection.is_in_process_only {
            case.command.env(IN_PROCESS_ONLY, "1");
        }
        if selection.full {
            case.command.env(FULL_SIZE, "1");
        }
    }
    Ok((candidates, cases))
}

/// Runs the cases until all have finished or an interrupt arrives.
fn run_all(
    workspace: &Workspace,
    mut cases: Vec<Case>,
    timeout: Duration,
) -> anyhow::Result<Vec<CaseResult>> {
    if cases
        .iter()
        .any(|case| matches!(case.suite, Suite::Web | Suite::Browser))
    {
        install_front_ends(workspace)?;
    }
    let times_file = workspace.target.join("test-times.json");
    times::slowest_first(&mut cases, &times_file);
    let concurrency = TESTS_PER_CORE * thread::available_parallelism()?.get();
    let pool = Pool {
        concurrency,
        extra_when_idle: IDLE_FACTOR * concurrency,
        timeout,
        folder: workspace.target.join("test-output"),
    };
    // Each test has its own process group, so ctrl-C only reaches this process.
    let results = pool.run(cases, &Interrupts::listen()?)?;
    times::record(&results, &times_file)?;
    Ok(results)
}

/// Installs the npm packages before the cases that share them start. Without Node.js, each case reports its own skip.
fn install_front_ends(workspace: &Workspace) -> anyhow::Result<()> {
    for front_end in FRONT_ENDS {
        match build::install_npm_packages(&workspace.root.join(front_end)) {
            Err(error) if error.is::<Skipped>() => break,
            result => result?,
        }
    }
    Ok(())
}

fn check_all_passed(results: &[CaseResult]) -> anyhow::Result<()> {
    let failed: Vec<String> = results
        .iter()
        .filter(|case| case.failure.is_some())
        .map(|case| format!("{} {}", case.package, case.name))
        .collect();
    ensure!(
        failed.is_empty(),
        "{} of {} tests failed:\n{}",
        failed.len(),
        results.len(),
        failed.join("\n")
    );
    Ok(())
}

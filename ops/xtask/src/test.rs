//! `cargo xtask test`: runs the selected tests, then reports their times and the tests that did not run.
//!
//! Like cargo-nextest, this runner gives each test its own process. Compiling nextest would add minutes to every fresh
//! machine's first run, and it would not cover skips at run time, servers that tests share, or the tests outside Rust.

mod case;
mod checks;
mod examples;
mod idle_cpu;
mod pool;
mod programs;
mod selection;
mod summary;
mod times;

use std::{thread, time::Duration};

use anyhow::ensure;

use crate::{
    build, children, interrupts::Interrupts, prerequisites, run::command, steps::Steps,
    workspace::Workspace,
};
use case::Case;
use checks::{AFTER_BUILD, BEFORE_BUILD, Check, Tier};
use pool::{CaseResult, Pool};
use programs::Program;
use selection::Candidate;
pub(crate) use selection::{Selection, Suite};
use summary::Summary;
use times::Times;

/// Tests spend most of their time waiting for elections, timers and disks.
const TESTS_PER_CORE: usize = 2;
/// Several times the duration of the slowest test on two cores.
const TEST_TIMEOUT: Duration = Duration::from_secs(40 * 60);

/// Runs the selected tests. A failure does not stop the run, so that one run reports all failures.
pub(crate) fn test(workspace: &Workspace, selection: &Selection) -> anyhow::Result<()> {
    children::adopt_orphans()?;
    let mut steps = Steps::new("test");
    let mut summary = Summary::default();
    steps.run("prerequisites", || install_prerequisites(selection));
    run_checks(workspace, BEFORE_BUILD, selection, &mut steps);
    let mut programs = Vec::new();
    let is_built = steps.run("build", || {
        programs = programs::build(workspace)?;
        Ok(())
    });
    if is_built {
        let (candidates, cases) = plan(workspace, &programs, selection)?;
        selection.ensure_matches(&candidates)?;
        let left_out = candidates
            .into_iter()
            .filter(|test| selection.leaves_out(test));
        summary.left_out = left_out.collect();
        steps.run("tests", || {
            summary.ended = run_all(workspace, cases)?;
            check_all_passed(&summary.ended)
        });
        run_checks(workspace, AFTER_BUILD, selection, &mut steps);
        println!("\n{}\n{summary}", Times(&summary.ended));
    } else {
        steps.blocked("tests", "the build failed");
    }
    let skipped = summary.skipped().len() + steps.skipped();
    steps.finish()?;
    ensure!(
        skipped == 0 || !selection.deny_skips,
        "{skipped} tests were skipped, which --deny-skips forbids"
    );
    Ok(())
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
    for check in AFTER_BUILD {
        if (check.suite, check.tier) == (suite, tier) {
            steps.run(&check.candidate().name, || (check.run)(workspace));
        }
    }
    steps.finish()
}

fn install_prerequisites(selection: &Selection) -> anyhow::Result<()> {
    if selection.includes(Suite::Chaos) {
        prerequisites::for_chaos();
    }
    if selection.includes(Suite::E2e) {
        prerequisites::for_sql_clients()?;
        prerequisites::for_differential_test()?;
        prerequisites::for_domain_proofs()?;
    }
    if selection.includes(Suite::Cassandra) {
        prerequisites::for_cassandra()?;
    }
    if selection.includes(Suite::Browser) {
        prerequisites::for_browser_tests()?;
    }
    Ok(())
}

fn run_checks(workspace: &Workspace, checks: &[Check], selection: &Selection, steps: &mut Steps) {
    for check in checks {
        let candidate = check.candidate();
        if selection.selects(&candidate) {
            steps.run(&candidate.name, || (check.run)(workspace));
        }
    }
}

/// Returns every test that exists, and the processes that run the selected ones.
fn plan(
    workspace: &Workspace,
    programs: &[Program],
    selection: &Selection,
) -> anyhow::Result<(Vec<Candidate>, Vec<Case>)> {
    let checks = BEFORE_BUILD.iter().chain(AFTER_BUILD);
    let mut candidates: Vec<Candidate> = checks.map(Check::candidate).collect();
    let mut cases = Vec::new();
    // The browser tests take minutes, so they start first even if no times are recorded yet.
    let examples = examples::cases(workspace)?
        .into_iter()
        .map(|case| (Suite::Unit, case));
    for (suite, case) in [(Suite::Browser, browser_tests(workspace))]
        .into_iter()
        .chain(examples)
    {
        let name = format!("{} {}", case.package, case.name);
        let candidate = Candidate {
            suite,
            name,
            is_slow: false,
        };
        if selection.selects(&candidate) {
            if suite == Suite::Browser {
                // The browser tests also build the tracker's npm package.
                for front_end in crate::workspace::FRONT_ENDS {
                    build::install_npm_packages(&workspace.root.join(front_end))?;
                }
            }
            cases.push(case);
        }
        candidates.push(candidate);
    }
    // Start the slowest first: tests that share a server, then tests with real nodes.
    let mut programs: Vec<&Program> = programs.iter().collect();
    programs.sort_by_key(|program| std::cmp::Reverse(program.settings.suite));
    for program in programs {
        candidates.extend(program.candidates().map(|(_, candidate)| candidate));
        cases.extend(case::cases(program, selection));
    }
    for case in &mut cases {
        case.command.env("RINGTAIL_BIN", workspace.binary("debug"));
    }
    Ok((candidates, cases))
}

/// Runs the cases until all have finished or an interrupt arrives.
fn run_all(workspace: &Workspace, mut cases: Vec<Case>) -> anyhow::Result<Vec<CaseResult>> {
    let times_file = workspace.target.join("test-times.json");
    times::slowest_first(&mut cases, &times_file);
    let concurrency = TESTS_PER_CORE * thread::available_parallelism()?.get();
    let pool = Pool {
        concurrency,
        extra_when_idle: concurrency,
        timeout: TEST_TIMEOUT,
        folder: workspace.target.join("test-output"),
    };
    // Each test has its own process group, so ctrl-C only reaches this process.
    let results = pool.run(cases, &Interrupts::listen()?)?;
    times::record(&results, &times_file)?;
    Ok(results)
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

/// Returns the case that tests the dashboard in a real browser against a real node.
fn browser_tests(workspace: &Workspace) -> Case {
    let folder = "node/interface/dashboard";
    let mut npm = command(
        &workspace.root.join(folder),
        "npm",
        &["run", "test:browser"],
    );
    npm.env("CHROMIUM", prerequisites::CHROMIUM);
    Case {
        package: folder.to_owned(),
        name: "browser tests".to_owned(),
        is_alone: false,
        command: npm,
        rerun_command: "cargo xtask test --only browser".to_owned(),
    }
}

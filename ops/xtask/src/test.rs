//! `cargo xtask test`: every test there is, then where the time went.

mod case;
mod examples;
mod pool;
mod programs;
mod times;

use std::{path::Path, process::Command, thread, time::Duration};

use anyhow::ensure;

use crate::{
    build, children, install,
    interrupts::Interrupts,
    package, prerequisites,
    run::{command, run},
    steps::Steps,
    workspace::{FRONT_ENDS, Workspace},
};
use case::Case;
use pool::{Ended, Pool};
use programs::Program;
use times::Times;

/// Most tests wait most of the time: for elections, timers and disks.
const TESTS_PER_CORE: usize = 2;
/// Several times what the slowest takes on two cores.
const LASTING_MAX: Duration = Duration::from_secs(40 * 60);

/// Runs every test; goes on after a failure, so that one run tells all.
pub(crate) fn test(workspace: &Workspace) -> anyhow::Result<()> {
    children::adopt_orphans()?;
    let mut steps = Steps::new("test");
    let mut ended = Vec::new();
    steps.run("prerequisites", prerequisites::for_tests);
    steps.run("web files", || build::front_ends(workspace));
    for front_end in FRONT_ENDS {
        steps.run(&format!("{front_end}: unit tests"), || {
            run(&mut npm(workspace, front_end, "test"))
        });
    }
    if steps.run("build", || build::tests(workspace)) {
        steps.run("tests", || {
            let programs = programs::programs(workspace, &["--lib", "--bins", "--tests"])?;
            let mut cases = cases(workspace, &programs);
            case::mark_alone(&mut cases, workspace.packages()?)?;
            cases.extend(examples::cases(workspace)?);
            // They last minutes, also where no times are noted yet.
            cases.insert(0, browser_tests(workspace));
            ended = run_all(workspace, cases)?;
            all_went_well(&ended)
        });
        steps.run("package and containers", || package::check(workspace));
        steps.run("installation", || install::installed(workspace));
    } else {
        steps.skip("tests, package and installation", "the build failed");
    }
    finish(steps, &ended)
}

/// One program of tests on real nodes, and the test of it that tells whether the whole chain works.
const END_TO_END: (&str, &str) = (
    "server",
    "api::an_event_can_be_followed_from_beacon_to_visit",
);

/// Answers within minutes: unit tests of all crates, and a real node that is asked for what it was sent.
pub(crate) fn quick(workspace: &Workspace) -> anyhow::Result<()> {
    children::adopt_orphans()?;
    let mut steps = Steps::new("test");
    let mut programs = Vec::new();
    let mut ended = Vec::new();
    let (program, test) = END_TO_END;
    let is_built = steps.run("build", || {
        programs = programs::programs(workspace, &["--lib", "--bins", "--test", program])?;
        for program in programs.iter_mut().filter(|program| program.is_integration) {
            program.tests.retain(|name| name == test);
            ensure!(!program.tests.is_empty(), "there is no test {test}");
        }
        Ok(())
    });
    if is_built {
        steps.run("tests", || {
            ended = run_all(workspace, cases(workspace, &programs))?;
            all_went_well(&ended)
        });
    } else {
        steps.skip("tests", "the build failed");
    }
    finish(steps, &ended)
}

/// What is run of these programs.
fn cases(workspace: &Workspace, programs: &[Program]) -> Vec<Case> {
    // What lasts longest begins first: servers that tests share, then real nodes.
    let mut programs: Vec<&Program> = programs.iter().collect();
    programs.sort_by_key(|program| (!program.is_shared, !program.is_integration));
    let mut cases: Vec<Case> = programs.into_iter().flat_map(case::cases).collect();
    for case in &mut cases {
        case.command.env("RINGTAIL_BIN", workspace.binary("debug"));
    }
    cases
}

/// Runs the cases until all have ended or somebody wants an end.
fn run_all(workspace: &Workspace, mut cases: Vec<Case>) -> anyhow::Result<Vec<Ended>> {
    let noted = workspace.target.join("test-times.json");
    times::slowest_first(&mut cases, &noted);
    let pool = Pool {
        places: TESTS_PER_CORE * thread::available_parallelism()?.get(),
        lasting_max: LASTING_MAX,
        folder: workspace.target.join("test-output"),
    };
    // The tests are process groups of their own, so ctrl-C reaches us alone.
    let ended = pool.run(cases, &Interrupts::listen()?)?;
    times::note(&ended, &noted)?;
    Ok(ended)
}

fn all_went_well(ended: &[Ended]) -> anyhow::Result<()> {
    let failed: Vec<String> = ended
        .iter()
        .filter(|case| case.failure.is_some())
        .map(|case| format!("{} {}", case.package, case.name))
        .collect();
    ensure!(
        failed.is_empty(),
        "{} of {} tests failed:\n{}",
        failed.len(),
        ended.len(),
        failed.join("\n")
    );
    Ok(())
}

fn finish(steps: Steps, ended: &[Ended]) -> anyhow::Result<()> {
    println!("\n{}", Times(ended));
    steps.finish()
}

/// The dashboard in a real browser before a real node.
fn browser_tests(workspace: &Workspace) -> Case {
    let folder = "node/dashboard";
    Case {
        package: folder.to_owned(),
        name: "browser tests".to_owned(),
        is_alone: false,
        command: npm(workspace, folder, "test:browser"),
        again: format!("cd {folder} && RINGTAIL_BIN=… npm run test:browser"),
    }
}

fn npm(workspace: &Workspace, front_end: &str, script: &str) -> Command {
    let folder: &Path = &workspace.root.join(front_end);
    let mut npm = command(folder, "npm", &["run", script]);
    npm.env("RINGTAIL_BIN", workspace.binary("debug"))
        .env("CHROMIUM", prerequisites::CHROMIUM);
    npm
}

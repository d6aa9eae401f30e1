//! The `main` function of test programs (`harness = false`) whose tests share a server that is slow to start.
//!
//! The standard harness has no hook for stopping a server after the last test, so these programs use `libtest-mimic`.

use std::{
    process::ExitCode,
    sync::{Arc, Mutex},
};

use libtest_mimic::{Arguments, Trial};

/// The name and the body of a test.
pub type SharedTest<S> = (&'static str, fn(&mut S));

/// Tests that run one after another against the same server.
pub struct TestGroup<S: 'static> {
    /// The prefix of the test names.
    pub name: &'static str,
    /// Starts the server. Dropping the value stops it.
    pub start: fn() -> anyhow::Result<S>,
    /// Tests that always run.
    pub smoke: &'static [SharedTest<S>],
    /// Tests that are ignored by default.
    pub slow: &'static [SharedTest<S>],
}

/// Runs the tests that the command line selects. A server starts only when a selected test needs it.
pub fn run<S: Send>(groups: &[TestGroup<S>]) -> ExitCode {
    run_with(Arguments::from_args(), groups)
}

fn run_with<S: Send>(mut arguments: Arguments, groups: &[TestGroup<S>]) -> ExitCode {
    arguments.test_threads = Some(1);
    let idle: Arc<Mutex<Option<(&str, S)>>> = Arc::default();
    let mut trials = Vec::new();
    for group in groups {
        let (group_name, start) = (group.name, group.start);
        let smoke = group.smoke.iter().map(|test| (test, false));
        let slow = group.slow.iter().map(|test| (test, true));
        for (&(name, test), is_slow) in smoke.chain(slow) {
            let idle = idle.clone();
            let trial = Trial::test(format!("{group_name}::{name}"), move || {
                let previous = idle.lock().unwrap().take();
                let mut server = match previous.filter(|(owner, _)| *owner == group_name) {
                    Some((_, server)) => server,
                    None => start().map_err(|error| format!("cannot start: {error:#}"))?,
                };
                // A panic drops the server, because a failed test may have left it frozen.
                test(&mut server);
                *idle.lock().unwrap() = Some((group_name, server));
                Ok(())
            });
            trials.push(trial.with_ignored_flag(is_slow));
        }
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each test records how many tests had used its server before.
    static EARLIER_USES: Mutex<Vec<u32>> = Mutex::new(Vec::new());

    fn passes(uses: &mut u32) {
        EARLIER_USES.lock().unwrap().push(*uses);
        *uses += 1;
    }

    fn fails(uses: &mut u32) {
        passes(uses);
        panic!("this failure is expected");
    }

    #[test]
    fn a_server_is_reused_until_a_test_fails_or_the_group_changes() {
        let groups = [
            TestGroup {
                name: "first",
                start: || Ok(0),
                smoke: &[("a", passes), ("b", passes)],
                slow: &[("c", fails), ("d", passes)],
            },
            TestGroup {
                name: "second",
                start: || Ok(0),
                smoke: &[("e", passes)],
                slow: &[],
            },
        ];
        let check = |include_ignored, code, uses: &[u32]| {
            let arguments = Arguments {
                include_ignored,
                ..Arguments::default()
            };
            assert_eq!(run_with(arguments, &groups), code);
            assert_eq!(std::mem::take(&mut *EARLIER_USES.lock().unwrap()), uses);
        };
        check(false, ExitCode::SUCCESS, &[0, 1, 0]);
        check(true, ExitCode::from(101), &[0, 1, 2, 0, 0]);
    }
}

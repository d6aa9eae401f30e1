//! Runs a list of named steps and then prints a table of their outcomes and durations.

use std::{
    fmt,
    time::{Duration, Instant},
};

use anyhow::bail;

use crate::children;

/// The error with which a step reports that this machine cannot run it. The step counts as skipped, not as failed.
#[derive(Debug)]
pub(crate) struct Skipped(String);

impl Skipped {
    /// Creates the error of a step that lacks a tool or a permission.
    pub(crate) fn needs(missing: &str) -> Self {
        Self(format!("needs {missing}"))
    }
}

impl fmt::Display for Skipped {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for Skipped {}

/// The steps that have run so far.
pub(crate) struct Steps {
    title: &'static str,
    /// A check that runs after each step.
    check: fn() -> anyhow::Result<()>,
    denies_skips: bool,
    done: Vec<Step>,
}

struct Step {
    name: String,
    duration: Duration,
    outcome: Outcome,
}

enum Outcome {
    Passed,
    Failed(String),
    /// The step cannot run on this machine, which does not fail the run.
    Skipped(String),
}

impl Steps {
    /// Creates an empty list.
    pub(crate) fn new(title: &'static str) -> Self {
        Self {
            title,
            check: children::check_no_leftovers,
            denies_skips: false,
            done: Vec::new(),
        }
    }

    /// Sets whether a skipped step fails the run.
    pub(crate) fn deny_skips(self, denies_skips: bool) -> Self {
        Self {
            denies_skips,
            ..self
        }
    }

    /// Runs a step and returns true if it succeeded. A failure is recorded and does not stop later steps.
    pub(crate) fn run(&mut self, name: &str, step: impl FnOnce() -> anyhow::Result<()>) -> bool {
        eprintln!("\n=== {}: {name}", self.title);
        let started = Instant::now();
        let result = step().and_then(|()| (self.check)());
        let is_success = result.is_ok();
        let outcome = match result {
            Ok(()) => Outcome::Passed,
            Err(error) if error.is::<Skipped>() => Outcome::Skipped(error.to_string()),
            Err(error) => {
                eprintln!("FAILED {name}: {error:#}");
                Outcome::Failed(format!("{error:#}"))
            }
        };
        self.record(name, started.elapsed(), outcome);
        is_success
    }

    /// Records a step as failed because an earlier step that it depends on failed.
    pub(crate) fn blocked(&mut self, name: &str, reason: &str) {
        let outcome = Outcome::Failed(format!("not run: {reason}"));
        self.record(name, Duration::ZERO, outcome);
    }

    fn skipped(&self) -> usize {
        let is_skipped = |step: &&Step| matches!(step.outcome, Outcome::Skipped(_));
        self.done.iter().filter(is_skipped).count()
    }

    fn record(&mut self, name: &str, duration: Duration, outcome: Outcome) {
        self.done.push(Step {
            name: name.to_owned(),
            duration,
            outcome,
        });
    }

    /// Prints the table. Fails if any step failed.
    pub(crate) fn finish(self) -> anyhow::Result<()> {
        println!("\n{self}");
        let failed = self
            .done
            .iter()
            .filter(|step| matches!(step.outcome, Outcome::Failed(_)))
            .count();
        if failed > 0 {
            bail!("{failed} of {} steps failed", self.done.len());
        }
        let skipped = self.skipped();
        if skipped > 0 && self.denies_skips {
            bail!("{skipped} steps were skipped, which --deny-skips forbids");
        }
        Ok(())
    }
}

impl fmt::Display for Steps {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self
            .done
            .iter()
            .map(|step| step.name.len())
            .max()
            .unwrap_or(0);
        for step in &self.done {
            let (status, reason) = match &step.outcome {
                Outcome::Passed => ("ok", None),
                Outcome::Failed(reason) => ("FAILED", Some(reason)),
                Outcome::Skipped(reason) => ("SKIPPED", Some(reason)),
            };
            let seconds = step.duration.as_secs_f64();
            writeln!(
                formatter,
                "{:width$}  {status:7} {seconds:8.1} s",
                step.name
            )?;
            if let Some(reason) = reason {
                writeln!(formatter, "{:width$}  {reason}", "")?;
            }
        }
        let total: Duration = self.done.iter().map(|step| step.duration).sum();
        write!(
            formatter,
            "{:width$}          {:8.1} s",
            "total",
            total.as_secs_f64()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_failed_step_fails_the_run_and_later_steps_still_run() {
        // Disable the leftover check, because this process's children belong to other tests.
        let mut steps = Steps {
            check: || Ok(()),
            ..Steps::new("test")
        };
        assert!(!steps.run("first", || bail!("broken")));
        assert!(steps.run("second", || Ok(())));
        assert!(!steps.run("third", || bail!(Skipped::needs("a tool"))));
        assert_eq!(steps.skipped(), 1);
        let table = steps.to_string();
        assert!(table.contains("first   FAILED"), "{table}");
        assert!(table.contains("second  ok"), "{table}");
        assert!(table.contains("third   SKIPPED"), "{table}");
        let error = steps.finish().expect_err("a step failed");
        assert_eq!(error.to_string(), "1 of 3 steps failed");
    }

    #[test]
    fn a_skipped_step_fails_the_run_only_if_skips_are_denied() {
        for denies_skips in [false, true] {
            let mut steps = Steps::new("test").deny_skips(denies_skips);
            steps.run("chart", || bail!(Skipped::needs("Helm")));
            assert_eq!(steps.finish().is_err(), denies_skips);
        }
    }
}
